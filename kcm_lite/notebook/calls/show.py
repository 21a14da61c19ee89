"""Record a block of code, and show its calls."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from kcm_lite.util import edits
from kcm_lite.viz.jupyter import current_shell

if TYPE_CHECKING:
    from kcm_lite.notebook.calls.recording import Calls
    from kcm_lite.sim.cluster import Cluster


@contextmanager
def follow_calls(
    cluster: Cluster, *, unfold: str | Iterable[str] = (), show: bool = True, workers: bool = False
) -> Iterator[Calls]:
    """Record what the full manager calls during a ``with`` block, under Kubernetes' Go names.

    The tree covers startup and the ReplicaSet, Deployment and Job controllers. Each event handler
    and each sync is a root, and repeated calls are merged. A notebook shows an interactive tree,
    and a script prints text. Recording does not change the run, and stops after 20,000 calls.

    After the block, the value of the ``with`` statement shows the tree again, and its ``rows`` is a
    list for ``pd.DataFrame`` with one dictionary for each call, including repeats. The keys are
    ``time``, ``depth``, ``name``, ``file`` (the path in Kubernetes), ``arguments``, ``result``,
    ``controller``, ``requests`` (how many API requests it sent itself) and ``python``.

    Args:
        cluster: The cluster whose time advances in the block.
        unfold: The Go functions at which to unfold the tree, such as ``"manageReplicas"``. By
            default, text is fully unfolded, and so is a small interactive tree. ``"processJob"``
            also adds the syncs of the controller that deletes a finished Job after its TTL.
        show: Whether to show the tree when the block ends. Without it, only warnings are printed.
        workers: Whether to show each sync inside its worker's ``processNextWorkItem``, between
            ``Get`` and ``Done``. That root has the time at which the worker received the key.

    Raises:
        TypeError: ``cluster`` is not a `Cluster`.
        ValueError: The tree cannot have a function with a name in ``unfold``.
        RuntimeError: Another ``follow_calls`` block is running.
    """
    from kcm_lite.notebook.calls import recorder, recording
    from kcm_lite.sim import Cluster, Sandbox

    if isinstance(cluster, Sandbox):
        raise TypeError("follow_calls records the full manager; for a Sandbox, use step_through")
    if not isinstance(cluster, Cluster):
        raise TypeError(f"follow_calls needs a Cluster, but got a {type(cluster).__name__}")
    if edits.FAST_PATHS_BYPASSED:
        raise RuntimeError("follow_calls is already recording; end that block first")
    names = (unfold,) if isinstance(unfold, str) else tuple(unfold)
    recording.check_names(names, workers=workers)
    omitted = recording.omitted_names(names, workers=workers)
    calls = recording.Calls(cluster, names, omitted)
    tracer = recorder.Recorder(cluster.clock, omitted)
    tracer.start()
    try:
        yield calls
    finally:
        tracer.stop()
        calls.collect(tracer)
        if show:
            renderer(calls)
        elif calls.notes:
            print(*calls.notes, sep="\n")


def _show_in_jupyter(calls: Calls) -> None:
    if current_shell() is None:
        print(calls)
        return
    from IPython.display import display

    display(calls)


renderer: Callable[[Calls], None] = _show_in_jupyter
"""Shows a recording. The static site replaces it."""
