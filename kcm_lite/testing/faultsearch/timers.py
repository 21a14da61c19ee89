"""The timers of an operator in virtual time, which show whether it may have a schedule."""

import sys
from asyncio import Future
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from functools import partial
from math import inf
from typing import Any

from kcm_lite.clock import VirtualClock
from kcm_lite.eventloop import Handle, spin

PROCESS: ContextVar[int | None] = ContextVar("process", default=None)
"""The operator's process whose code is running, if any."""

LATENESS = 1.0
"""The seconds by which a late timer is delayed."""

_WRAPPERS = ("asyncio.", "kcm_lite.sim.faults.process")
_RARE_RENEWALS = 3600.0


class Timers:
    """Observes the timers that an operator sets, apart from those for its watches and its Lease.

    Attributes:
        count: How many it has set.
        renews_rarely: Whether the small manager renews its Lease only once per hour. It has no
            rival, and a renewal every two seconds takes 98% of the CPU time of an idle day.
        late_for: The times just before which a timer is late.
    """

    def __init__(self, clock: VirtualClock) -> None:
        self.count, self.renews_rarely = 0, False
        self.late_for: Sequence[float] = ()
        self._clock = clock
        self._timers: list[Any] = []
        for name in ("call_at", "call_later", "sleep"):
            setattr(clock, name, partial(self._set, getattr(clock, name)))

    def are_pending(self) -> bool:
        """Return whether any of the timers is still to fire."""
        now = self._clock.time()
        self._timers = [timer for timer in self._timers if _is_pending(timer, now)]
        return bool(self._timers)

    def _set(self, method: Callable[..., Any], *args: Any, **options: Any) -> Any:
        if PROCESS.get() is None or (args and args[0] == inf):
            return method(*args, **options)
        frame: Any = sys._getframe(1)
        is_sleep = frame.f_code.co_name == "sleep"
        while (module := frame.f_globals.get("__name__", "")).startswith(_WRAPPERS):
            frame = frame.f_back
        caller = f"{module}.{frame.f_code.co_name}"
        if self.renews_rarely and is_sleep and caller.endswith(".leaderelection.renew"):
            args = (_RARE_RENEWALS, *args[1:])
        # A task such as gather(sleep(60)) has no frame of the operator that created it.
        if frame.f_code is not spin.__code__ and not _can_start_work(module):
            return method(*args, **options)
        if self.late_for and args:
            due = args[0] + (0 if method.__name__ == "call_at" else self._clock.time())
            if any(0.5 < (time - due) / LATENESS < 1.5 for time in self.late_for):
                args = (args[0] + LATENESS, *args[1:])
        self.count += 1
        self._timers.append(timer := method(*args, **options))
        return timer


def _is_pending(timer: Future[None] | Handle, now: float) -> bool:
    if isinstance(timer, Future):
        return not timer.done()
    return timer.when() > now and not timer.cancelled()


def _can_start_work(module: str) -> bool:
    """Return whether a module's timers count. A downloaded project has its own package name."""
    if module.startswith("kcm_lite.") and not module.startswith("kcm_lite.mini."):
        return module.endswith((".workqueue", ".ticks"))
    return not module.endswith((".informer", ".leaderelection"))
