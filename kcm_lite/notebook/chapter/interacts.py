"""Make a widget of ipywidgets' ``interact`` report a slow or failed run, as `explore` does."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from kcm_lite.notebook.guard.cells import Stopped
from kcm_lite.viz.explorer import RUNNING, STOPPED


@contextmanager
def reporting(callbacks: Iterable[object], load_error: BaseException | None) -> Iterator[None]:
    """Let the ``interact`` behind some callbacks show an error in place of its result.

    If the package has not loaded, a run would show the result of its earlier code as current.
    """
    from ipywidgets import interactive

    owners = (getattr(callback, "__self__", None) for callback in callbacks)
    functions = {owner: owner.f for owner in owners if isinstance(owner, interactive)}
    for owner, function in functions.items():
        owner.f = partial(_run, owner, function, load_error)
    try:
        yield
    finally:
        for owner, function in functions.items():
            owner.f = function


def _run(
    owner: Any, function: Callable[..., Any], load_error: BaseException | None, /, **values: Any
) -> Any:
    __tracebackhide__ = True
    from ipywidgets import HTML

    if load_error:
        raise load_error
    status = HTML(RUNNING)
    try:
        owner.children += (status,)
        return function(**values)
    except Stopped:  # it has its own message
        raise
    except KeyboardInterrupt:
        raise Stopped(STOPPED) from None
    finally:
        owner.children = [child for child in owner.children if child is not status]
        for widget in status, status.layout, status.style:
            widget.close()
