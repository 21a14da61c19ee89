"""Record what a controller decided and why, where upstream would write a log message."""

from typing import Protocol

from kcm_lite.clock import Clock
from kcm_lite.trace import Decision, Trace


class Traced(Protocol):
    """A `ControlLoop`, or a controller's state."""

    @property
    def clock(self) -> Clock: ...

    @property
    def trace(self) -> Trace | None: ...


def record_decision(
    source: Traced,
    controller: str,
    key: str,
    what: str,
    reason: str,
    subject: str = "",
    data: object = None,
) -> None:
    """Write a `Decision` if the trace is detailed. The subject defaults to the key."""
    trace = source.trace
    if trace is not None and trace.detail:
        now = source.clock.time()
        trace.write(Decision(now, controller, key, what, subject or key, reason, data))
