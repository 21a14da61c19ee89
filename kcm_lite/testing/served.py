"""Run ``kcm-lite serve`` in a subprocess for the duration of a test.

>>> with served("deploy/") as cluster:                                      # doctest: +SKIP
...     subprocess.run(["kubectl", f"--kubeconfig={cluster.kubeconfig}", "get", "pods"])
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from kcm_lite.sim.faults.types import Fault
from kcm_lite.testing.server.cluster import Served as Served
from kcm_lite.testing.server.cluster import serving


@contextmanager
def served(
    *paths: str | Path, speed: float | str = 1.0, _faults: Sequence[Fault] = (), **options: object
) -> Iterator[Served]:
    """Serve a cluster on localhost until the ``with`` block exits.

    Unlike the ``kcm_served`` fixture, this function does not reconfigure clients, so pass the
    kubeconfig to each client explicitly.

    Args:
        paths: Manifest files, directories or a scenario to load at startup.
        speed: Simulated seconds per real second. ``max`` runs as fast as clients can keep up.
        options: Other options of ``kcm-lite serve``, such as ``nodes=5``. A list repeats an option.

    Raises:
        RuntimeError: The server did not start, died, or skipped a check although
            ``skipped_checks="error"`` is set. The message includes its output.
    """
    with serving(paths, {"speed": speed, **options}, _faults) as cluster:
        yield cluster
