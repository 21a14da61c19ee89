"""Interrupt a manager that never gives control back to the simulator.

Suppose that a batch in ``create_pods`` is empty. Its loop then never waits for anything, so
virtual time stands still, and no limit within the simulation can end the run. A timer for CPU time
therefore looks at the simulation every second, and raises `Endless` in the manager's own frame if
nothing has moved. A busy machine cannot trigger it.

A browser, Windows and a second thread have no such timer, so there we count the iterations of the
manager's loops instead. That needs Python 3.12.
"""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from types import FrameType

from kcm_lite.notebook._rules.lines import Line, is_readers, running_lines
from kcm_lite.sim._sandbox import current_connection

CPU_SECONDS = 1.0
ITERATIONS = 200_000
LOOKS = 3
"""The manager is stuck if this many looks in a row find the same state."""

Look = Callable[[FrameType | None], None]


class Endless(SystemExit):
    """The manager would never finish. Neither a worker nor asyncio catches a `SystemExit`."""

    def __init__(self, problem: str, lines: list[Line]) -> None:
        super().__init__(problem)
        self.lines = lines


@contextmanager
def watchdog(progress: Callable[[], object]) -> Iterator[None]:
    """Raise `Endless` in a block if the result of ``progress`` stops changing."""
    states: list[object] = []

    def look(frame: FrameType | None) -> None:
        states.append((progress(), len(sys.modules)))  # a first import can take seconds
        if states[-LOOKS:].count(states[-1]) == LOOKS and (lines := running_lines(frame)):
            raise Endless("is in an endless loop that never waits", lines)

    with _periodically(look), _without_real_sleep():
        yield


def _periodically(look: Look) -> AbstractContextManager[None]:
    has_timer = sys.platform not in ("emscripten", "win32")
    if has_timer and threading.current_thread() is threading.main_thread():
        return _by_cpu_time(look)
    if hasattr(sys, "monitoring"):
        return _by_iterations(look)
    return nullcontext()


@contextmanager
def _by_cpu_time(look: Look) -> Iterator[None]:
    handler = signal.signal(signal.SIGVTALRM, lambda _, frame: look(frame))
    timer = signal.setitimer(signal.ITIMER_VIRTUAL, CPU_SECONDS, CPU_SECONDS)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, *timer)
        signal.signal(signal.SIGVTALRM, handler)


@contextmanager
def _by_iterations(look: Look) -> Iterator[None]:
    monitoring = vars(sys)["monitoring"]
    iterations = 0

    def count(*_: object) -> object:
        nonlocal iterations
        frame = sys._getframe(1)
        if not is_readers(frame):
            return monitoring.DISABLE  # so that the simulator runs at full speed
        iterations += 1
        if iterations % ITERATIONS == 0:
            look(frame)
        return None

    tool = next(number for number in range(5, -1, -1) if monitoring.get_tool(number) is None)
    monitoring.use_tool_id(tool, "kcm-lite")
    monitoring.register_callback(tool, monitoring.events.JUMP, count)
    monitoring.set_events(tool, monitoring.events.JUMP)
    try:
        yield
    finally:
        monitoring.set_events(tool, 0)
        monitoring.register_callback(tool, monitoring.events.JUMP, None)
        monitoring.free_tool_id(tool)


@contextmanager
def _without_real_sleep() -> Iterator[None]:
    """A backoff that uses `time.sleep` would take hours, and no CPU time."""
    real_sleep = time.sleep

    def sleep(seconds: float) -> None:
        if current_connection() and asyncio._get_running_loop():  # `to_thread` has no loop
            problem = "calls time.sleep, which stops all of its tasks; use asyncio.sleep or requeue"
            raise Endless(problem, running_lines(sys._getframe()))
        real_sleep(seconds)

    vars(time)["sleep"] = sleep
    try:
        yield
    finally:
        vars(time)["sleep"] = real_sleep
