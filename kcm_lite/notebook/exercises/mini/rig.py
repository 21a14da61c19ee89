"""What the checks share that run the reader's package in a sandbox."""

import asyncio
import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing, contextmanager, suppress
from copy import deepcopy
from functools import partial
from typing import Any

from kcm_lite.clock import RunLimit
from kcm_lite.mini import client, controller, informer, manager, options, ownership, pods, workqueue
from kcm_lite.notebook.answers import (
    Answer,
    Checker,
    Feedback,
    Mistake,
    explain_error,
    unwrapped,
)
from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.guard.watchdog import without_real_sleep
from kcm_lite.notebook.package import loading
from kcm_lite.sim import Sandbox
from kcm_lite.workbook.cells import NO_STAMP

FLAGS = "--leader-elect=false", "--kube-api-qps=1000"
MAX_DEPTH = 10
"""No answer has more tasks that await each other in turn."""
BUSY = "Sync only after a watch event, or at a known time with `queue.add_after`."
TIGHTENED = "If your notebook's task does not ask for this, the exercise has since been tightened."


def lookup(name: str) -> Any:
    """Return a name from the reader's package, whose classes differ from the shipped ones."""
    shipped = client, controller, informer, manager, options, ownership, pods, workqueue
    names = loading.current or {k: v for module in shipped for k, v in vars(module).items()}
    if name not in names:
        raise Mistake(f"your package does not define `{name}` yet. Run the cells above first.")
    return names[name]


def simulated(success: str, is_async: bool = True) -> Callable[[Callable[[Answer], None]], Checker]:
    """Make a checker from a function that raises `Mistake`."""
    return lambda simulate: partial(_check, simulate, success, is_async=is_async)


def in_virtual_time(
    success: str, is_async: bool = True
) -> Callable[[Callable[[Any, Answer], Awaitable[None]]], Checker]:
    """Make a checker from a coroutine that takes a connection and the answer."""

    def simulate(story: Callable[[Any, Answer], Awaitable[None]], function: Answer) -> None:
        with new_sandbox(controllers=[], nodes=0) as sandbox:
            try:
                sandbox.call(lambda connection: asyncio.wait_for(story(connection, function), 1e5))
            except RunLimit, TimeoutError:
                raise Mistake(
                    "your function does not return. Check its loops and delays."
                ) from None

    return lambda story: partial(_check, partial(simulate, story), success, is_async=is_async)


def is_first_format() -> bool:
    """Return whether the reader's notebook is from before some exercises were corrected."""
    return kernel.opened is not None and kernel.opened.page.saved.stamp == NO_STAMP


def _check(
    simulate: Callable[[Answer], None], success: str, function: Answer, is_async: bool = True
) -> Feedback:
    if inspect.iscoroutinefunction(function) != is_async:
        keyword = "async def" if is_async else "def"
        raise Mistake(f"this exercise needs a function defined with `{keyword}`.")
    try:
        simulate(unwrapped(function))
    except Mistake:
        raise
    except RunLimit:
        raise Mistake(f"your code is in a busy loop. {BUSY}") from None
    except Exception as error:
        return explain_error(error)
    return Feedback(True, success)


@contextmanager
def trying(case: str) -> Iterator[None]:
    """Name the case if the reader's code fails in a block."""
    try:
        yield
    except NotImplementedError, RunLimit:
        raise
    except Mistake as mistake:
        raise Mistake(f"{mistake}\n{case}") from None
    except Exception as error:
        feedback = explain_error(error)
        raise Mistake(f"{feedback.message}\n{case}", traceback=feedback.traceback) from None


@contextmanager
def tightened() -> Iterator[None]:
    """Mark the checks that a reader's stored copy of the notebook may not ask for."""
    try:
        yield
    except Mistake as mistake:
        if not is_first_format():
            raise
        raise Mistake(f"{mistake}\n{TIGHTENED}") from None


@contextmanager
def new_sandbox(**options: Any) -> Iterator[Sandbox]:
    sandbox = Sandbox(**options)
    sandbox.clock._limit_steps = 50_000  # the default takes a minute to reach in a browser
    with without_real_sleep(), closing(sandbox):
        try:
            yield sandbox
        except SystemExit:  # such as the watchdog's
            _unwind(sandbox)
            raise


def _unwind(sandbox: Sandbox) -> None:
    """End all tasks. A `SystemExit` stops the event loop again in each task that it reaches."""
    tasks = list(sandbox.clock._tasks)
    for task in tasks:
        task.cancel()
    for _ in range(MAX_DEPTH):
        with suppress(BaseException):
            sandbox.clock.run_for(0)
    for task in tasks:
        if task.done() and not task.cancelled():
            task.exception()  # or else asyncio would log it


def guarded(sync: Answer, max_syncs: int) -> Answer:
    """Wrap a sync function. A worker logs a `Mistake` as a bug, which ends the simulation."""
    syncs: Counter[str] = Counter()

    async def wrapper(controller: Any, key: str) -> None:
        syncs[key] += 1
        if syncs[key] > max_syncs:
            raise Mistake(f"{key} was synced over {max_syncs} times, which is a busy loop. {BUSY}")
        cached = controller.cache.get(key)
        before = deepcopy(cached)
        await sync(controller, key)
        if cached != before:
            advice = "The informer cache is shared, so change a copy, as `changed` does."
            raise Mistake(f"your sync modified the cached {controller.kind}. {advice}")

    return wrapper
