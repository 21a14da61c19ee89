"""The faults that you can inject through `Cluster`, `run_scenario` or a scenario file.

>>> CrashManager(after_write=3, restart_after=1.0)
CrashManager(at=0.0, after_write=3, restart_after=1.0)

In a scenario file::

    faults:
    - {fault: callError, error: conflict, resource: jobs, verb: update, rate: 20%, until: 60}
    - {fault: crashManager, afterWrite: 7, restartAfter: 1}

See *Scenario file reference* for the keys of each fault. In Python, the keys are written in
snake_case, and ``for`` is called ``lasts``.
"""

# ruff: noqa: RUF009 - `key` returns a `field`

from collections.abc import Iterator, Mapping
from dataclasses import MISSING, dataclass, field, fields
from typing import Any, ClassVar

from kcm_lite.sim.input.chance import Exponential, Range, Times, rate, times
from kcm_lite.sim.input.check import (
    BadInput,
    Check,
    Problem,
    anything,
    boolean,
    choice,
    integer,
    mapping,
    number,
    offset,
    optional,
    record,
    string,
    strings,
    which_node,
)
from kcm_lite.sim.input.durations import duration
from kcm_lite.sim.manifests.kinds import CustomKind, check_kind
from kcm_lite.util.values import plain

VERBS = ("create", "get", "list", "update", "patch", "delete", "deletecollection")
ERRORS: Mapping[str, str] = {
    "conflict": "409 Conflict; applies only to updates, patches and deletes",
    "throttled": "429 Too Many Requests, with a Retry-After header",
    "internal": "500 Internal Server Error",
    "timeout": "504 Gateway Timeout; the request has no effect",
    "timeoutAfterWrite": "504 Gateway Timeout, although the request takes effect",
    "unreachable": "the connection is refused",
    "reset": "the connection is reset after the request takes effect",
}
"""The errors that `CallError` can inject, with their descriptions."""

NAMES = {"lasts": "for"}


def camel(name: str) -> str:
    """Return the scenario key for a Python field name."""
    first, *rest = name.split("_")
    return NAMES.get(name) or first + "".join(map(str.capitalize, rest))


def resource(value: Any, path: str, problems: list[Problem]) -> str:
    """Validate a kind and return its plural resource name."""
    if isinstance(value, CustomKind):
        return value
    name = string(value, path, problems)
    found = check_kind(name, path, problems) if name else None
    return found.name if found is not None else ""


def key(check: Check, default: Any = MISSING) -> Any:
    """Return a dataclass field that is validated and converted when the fault is created."""
    return field(default=default, metadata={"check": check})


@dataclass(frozen=True, kw_only=True)
class Fault:
    """The base class of all faults.

    Attributes:
        at: The start time, in seconds. If it has passed, the fault starts immediately.
        after_write: Start right after the manager's nth committed write instead.

    Raises:
        BadInput: A value is invalid.
    """

    fault: ClassVar[str] = ""
    at: float = key(duration, 0.0)
    after_write: int | None = key(optional(integer(1)), None)

    def __post_init__(self) -> None:
        problems: list[Problem] = []
        for f in fields(self):
            if (value := getattr(self, f.name)) is not f.default:
                checked = f.metadata["check"](plain(value), camel(f.name), problems)
                object.__setattr__(self, f.name, checked)
        if not problems:
            problems.extend(self.contradictions())
        if problems:
            raise BadInput(problems)

    def contradictions(self) -> Iterator[Problem]:
        """Yield a problem for each invalid combination of values."""
        if self.after_write is not None and self.at:
            yield Problem("afterWrite", 'this key cannot be combined with "at"; remove one of them')


@dataclass(frozen=True, kw_only=True)
class Window(Fault):
    """A fault that lasts for a period of time, by default until the end of the run.

    Attributes:
        until: The end time, in seconds.
        lasts: The duration, in seconds. Scenario files call this key ``for``.
    """

    until: float | None = key(optional(duration), None)
    lasts: float | None = key(optional(duration), None)
    must_end: ClassVar[bool] = False

    def contradictions(self) -> Iterator[Problem]:
        """Yield a problem for each invalid combination of values."""
        yield from super().contradictions()
        if self.until is not None and self.lasts is not None:
            yield Problem("for", 'this key cannot be combined with "until"; remove one of them')
        if self.until is not None and self.until < self.at:
            yield Problem(
                "until", f"got {self.until:g}, want the fault's start time ({self.at:g}) or later"
            )
        if self.must_end and self.until is None and self.lasts is None:
            yield Problem("for", 'this fault requires an end time; set "for" or "until"')

    def end(self, now: float) -> float | None:
        """Return the end time if the fault starts at ``now``, or None if it never ends."""
        return self.until if self.lasts is None else now + self.lasts


@dataclass(frozen=True, kw_only=True)
class CallError(Window):
    """Makes API requests fail with one of the `ERRORS`."""

    fault = "callError"
    error: str = key(choice(*ERRORS))
    rate: float = key(rate, 1.0)
    times: int | None = key(optional(integer(1)), None)
    after: float = key(number, 34.0)
    retry_after: int = key(integer(1), 1)
    resource: str | None = key(optional(resource), None)
    verb: str | None = key(optional(choice(*VERBS)), None)
    agent: str | None = key(optional(string), None)


@dataclass(frozen=True, kw_only=True)
class Latency(Window):
    """Changes the latency of API requests or watch events."""

    fault = "latency"
    call: Times | None = key(optional(times), None)
    watch: Times | None = key(optional(times), None)
    resource: str | None = key(optional(resource), None)
    verb: str | None = key(optional(choice(*VERBS)), None)
    agent: str | None = key(optional(string), None)

    def contradictions(self) -> Iterator[Problem]:
        """Yield a problem for each invalid combination of values."""
        yield from super().contradictions()
        if self.call is None and self.watch is None:
            yield Problem("call", 'the latency is missing; set "call", "watch" or both')
        if self.call is None and (self.verb or self.agent):
            yield Problem(
                "verb" if self.verb else "agent",
                'this key can only be used with "call"; add "call" or remove this key',
            )


@dataclass(frozen=True, kw_only=True)
class WatchLag(Window):
    """Delays watch events."""

    fault = "watchLag"
    seconds: Times = key(times)
    resource: str | None = key(optional(resource), None)


@dataclass(frozen=True, kw_only=True)
class StallWatch(Window):
    """Holds back watch events until the fault ends, and then delivers them all.

    Attributes:
        open_only: Stall only the watches that are open when the fault starts, as a dead connection
            does. A client that reconnects receives events again.
    """

    fault, must_end = "stallWatch", True
    resource: str | None = key(optional(resource), None)
    open_only: bool = key(boolean, False)


@dataclass(frozen=True, kw_only=True)
class DropWatch(Window):
    """Closes open watches. If the fault has an end time, new watches fail until then."""

    fault = "dropWatch"
    expired: bool = key(boolean, False)
    resource: str | None = key(optional(resource), None)


@dataclass(frozen=True, kw_only=True)
class DuplicateEvents(Window):
    """Delivers watch events twice."""

    fault = "duplicateEvents"
    rate: float = key(rate, 1.0)
    resource: str | None = key(optional(resource), None)


@dataclass(frozen=True, kw_only=True)
class StaleCache(Window):
    """Makes a manager that starts during the fault read from a frozen API server replica.

    Attributes:
        behind: How many seconds the replica lags behind when the fault starts.
        versions: Additional lag, as a number of ``resourceVersion`` increments.
    """

    fault, must_end = "staleCache", True
    behind: float = key(duration, 0.0)
    versions: int = key(integer(0), 0)


@dataclass(frozen=True, kw_only=True)
class CrashManager(Fault):
    """Kills the manager. Requests that have not reached the API server are lost."""

    fault = "crashManager"
    restart_after: float | None = key(optional(duration), 1.0)


@dataclass(frozen=True, kw_only=True)
class LoseLease(Fault):
    """Fails over to a new manager, optionally while the old one is still running."""

    fault = "loseLease"
    taken_over_after: float = key(duration, 2.0)
    overlap: float = key(duration, 0.0)


@dataclass(frozen=True, kw_only=True)
class NodeDeath(Fault):
    """Fails a node, so that its kubelet stops reporting status and terminating pods."""

    fault = "nodeDeath"
    node: int | str = key(which_node)
    return_after: float | None = key(optional(duration), None)
    detected_after: float = key(duration, 50.0)
    evicted_after: float = key(duration, 350.0)

    def contradictions(self) -> Iterator[Problem]:
        """Yield a problem for each invalid combination of values."""
        yield from super().contradictions()
        if self.evicted_after < self.detected_after:
            want = f"detectedAfter ({self.detected_after:g}) or more"
            yield Problem("evictedAfter", f"got {self.evicted_after:g}, want {want}")


@dataclass(frozen=True, kw_only=True)
class ClockSkew(Window):
    """Shifts the manager's wall clock."""

    fault = "clockSkew"
    ahead: float = key(offset)


@dataclass(frozen=True, kw_only=True)
class PodChaos(Window):
    """Repeatedly picks a random pod and fails it, deletes it, evicts it or makes it unready."""

    fault = "podChaos"
    every: Times = key(times)
    effect: str = key(choice("fail", "delete", "evict", "notReady"), "fail")
    selector: Mapping[str, str] | None = key(optional(strings), None)
    namespace: str = key(string, "")

    def contradictions(self) -> Iterator[Problem]:
        """Yield a problem for each invalid combination of values."""
        yield from super().contradictions()
        if self.every in (0, Range(0, 0), Exponential(0)):
            yield Problem("every", "got 0, want more than 0 seconds")


KINDS: Mapping[str, type[Fault]] = {
    kind.fault: kind
    for kind in (
        CallError,
        Latency,
        WatchLag,
        StallWatch,
        DropWatch,
        DuplicateEvents,
        StaleCache,
        CrashManager,
        LoseLease,
        NodeDeath,
        ClockSkew,
        PodChaos,
    )
}
"""The fault classes, by their names in scenario files."""


def keys_of(kind: type[Fault]) -> tuple[str, ...]:
    """Return the keys that a fault accepts in a scenario file."""
    return tuple(camel(f.name) for f in fields(kind))


def required_of(kind: type[Fault]) -> tuple[str, ...]:
    """Return a fault's required keys."""
    return tuple(camel(f.name) for f in fields(kind) if f.default is MISSING)


def make(kind: type[Fault], raw: Mapping[str, Any]) -> Fault:
    """Create a fault from the keys and values in a scenario file.

    Raises:
        BadInput: A value is invalid.
    """
    python = {camel(f.name): f.name for f in fields(kind)}
    return kind(**{python[k]: v for k, v in raw.items()})


def check_fault(
    value: Any, path: str, problems: list[Problem], *, action: bool = False
) -> Fault | None:
    """Parse a fault that is listed under ``faults`` or ``actions``.

    Returns:
        The fault, or None if it is invalid.
    """
    before, word = len(problems), "do" if action else "fault"
    raw = mapping(value, path, problems)
    name = raw.get(word)
    kind = KINDS.get(name) if isinstance(name, str) else None
    if kind is None:
        choice(*sorted(KINDS))(name, f"{path}.{word}", problems)
        return None
    known = dict.fromkeys((word, *keys_of(kind)), anything)  # `make` validates the values
    # The error for a missing key asks that key's check which values it accepts.
    known |= {camel(f.name): f.metadata["check"] for f in fields(kind) if camel(f.name) not in raw}
    required = required_of(kind)
    if action:
        del known["afterWrite"]
        required = ("at", *required)
    given = record(known, required=required)(raw, path, problems)
    if len(problems) == before:
        del given[word]
        try:
            return make(kind, given)
        except BadInput as error:
            problems.extend(Problem(f"{path}.{p.path}", p.message) for p in error.problems)
    return None
