"""Record a block of code, and show its steps."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from kcm_lite.util.values import plain_arguments
from kcm_lite.viz.jupyter import current_shell

if TYPE_CHECKING:
    from kcm_lite.sim import Sandbox
    from kcm_lite.viz.film.beats import Run


@plain_arguments
@contextmanager
def step_through(
    sandbox: Sandbox,
    title: str = "",
    *,
    start: float = 0.0,
    desired: int | None = None,
    only_writes: bool = False,
) -> Iterator[None]:
    """Show what a manager does during a ``with`` block, beside the lines that cause it.

    Run the whole story in the block, because the manager's parts are found while its code runs. The
    picture follows one manager at a time, and leaves out Leases, Events and nodes. It shows at most
    60 steps. An exception becomes the last step, and is then raised as usual.

    Args:
        sandbox: The sandbox whose time advances in the block.
        title: A sentence that says what to look for.
        start: The time of the first step to show, in seconds.
        desired: The desired number of pods, for the last step. By default, that step compares each
            ReplicaSet, Deployment and Job with its spec.
        only_writes: Leave out the steps of the informers, the queue and the workers.
    """
    from kcm_lite.api.codec.secretvalues import redact
    from kcm_lite.notebook.steps import narration, picture, recorder

    recording, previous = recorder.Recorder(sandbox, start), sys.gettrace()
    error = None
    sys.settrace(recording.trace)
    try:
        yield
    except Exception as raised:
        error = raised
    finally:
        sys.settrace(previous)
    recording.finish(error)
    if steps := narration.steps_of(recording.moments, only_writes):
        renderer(
            picture.draw(
                title, recording.first, steps, desired, lambda t: redact(t, recording.secrets)
            )
        )
    else:
        print(f"There are no steps to show, because nothing happened after {start:g} s.")
    if error:
        raise error


def _show_in_jupyter(run: Run) -> None:
    from kcm_lite.viz.film.page import Film

    text = "\n".join([run.title, *(f"{beat.t:7.3f} s  {beat.say}" for beat in run.beats)]).lstrip(
        "\n"
    )
    if current_shell() is None:
        print(text)
        return
    from IPython.display import display

    html = Film([run], "manager", LABEL, invite=run.title)._repr_html_()
    display({"text/html": html, "text/plain": text}, raw=True)


LABEL = "Steps of your manager: the API server, the manager's parts, and the line of code that runs"
renderer: Callable[[Run], None] = _show_in_jupyter
"""Shows a recording. The static site replaces it."""
