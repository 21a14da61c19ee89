"""The faults that two runs without faults suggest, and their names."""

from collections.abc import Iterable, Iterator
from itertools import zip_longest
from typing import NamedTuple

from kcm_lite.testing.faultsearch.generated import step_name
from kcm_lite.testing.faultsearch.workload import Player


class Fault(NamedTuple):
    """A fault.

    Attributes:
        kind: One of the keys of `_DESCRIPTIONS`.
        number: The write of a crash or an error, the call that fails, or else the step. A drop
            or a lag affects every step.
        position: How many writes the operator has made at that write. For a late restart, only
            those in the step count.
        outage: For a late restart, the steps from the crash to the restart.
    """

    kind: str
    resource: str = ""
    number: int | None = None
    position: int = 0
    outage: range = range(0)

    def __str__(self) -> str:
        """Return the value of ``replay`` that selects this fault."""
        parts = self.kind, self.resource, self.number, *self.outage[-1:]
        return ":".join(str(part) for part in parts if part not in ("", None))

    @property
    def family(self) -> str:
        """The kind, without the suffix of a variant."""
        return self.kind.partition("-")[0]

    @property
    def steps(self) -> range:
        """The steps in which the operator is down or misses events."""
        if self.number is not None and self.family in ("down", "expire", "stale"):
            return range(self.number, self.number + 1)
        return self.outage

    def describe(self, write: str, steps: range) -> str:
        """Describe the fault as it was injected.

        Args:
            write: The last write before a crash, or the write or call that failed.
            steps: The steps in which the operator was down or missed events.
        """
        first, last = (step_name(end(steps, default=0)) for end in (min, max))
        during = f"during {last}" if first == last else f"from {first} to {last}"
        return _DESCRIPTIONS[self.kind].format(
            **self._asdict(), step=last, during=during, write=write
        )


_DESCRIPTIONS = {
    "crash": "a crash after write {number} ({write})",
    "crash-before": "a crash before write {number} (after {write})",
    "drop": "a dropped watch of {resource}",
    "lag": "a lagging watch of {resource}",
    "down": "the operator down during {step}",
    "expire": "a watch of {resource} that misses {step}, ends normally and then gets 410 Gone",
    "stale": "a cache of {resource} that is stale {during}",
    "stale-writes": "a cache of {resource} that misses the operator's own writes {during}",
    "late-restart": "a crash after write {number} ({write}) and no restart until the end of {step}",
    "error": "status 500 for write {number} ({write})",
    "fail": "a ConnectionError from call {number} ({write})",
}


def find_faults(first: Player, second: Player, positions: Iterable[int]) -> list[Fault]:
    """List the faults that would have fired in both of two runs, grouped by kind.

    Args:
        positions: Those of the first run's writes, in the order in which to number them.
    """
    ours, theirs = first.run.wire, second.run.wire
    writes = list(enumerate((p for p in positions if p <= len(theirs.written)), 1))
    faults = [Fault("crash", "", n, position) for n, position in writes]
    # A timestamp can record that work is done, like any other field.
    for n, position in writes:
        if position in ours.after_heartbeat & theirs.after_heartbeat:
            faults.append(Fault("crash-before", "", n, position))
    for resource in sorted(ours.watched & theirs.watched & {*first.changed}):
        faults.append(Fault("drop", resource))
        if any(resource in activity.observed for activity in first.activity.values()):
            faults.append(Fault("lag", resource))
    for step, activity in first.activity.items():
        if step:
            faults.append(Fault("down", number=step))
        for resource in sorted(activity.changed & second.activity[step].changed):
            if step:
                faults += [Fault("expire", resource, step), Fault("stale", resource, step)]
            # A cache that is stale from the start would hide the object that the operator updates.
            hides_input = step == 0 or resource in activity.submitted
            if hides_input and resource in activity.own & second.activity[step].own:
                faults.append(Fault("stale-writes", resource, step))
    faults += _late_restarts(first, second, writes)
    faults += [Fault("error", "", n, p) for n, p in writes if p in ours.requests]
    faults += [Fault("fail", number=n) for n in sorted(ours.failure_points) if n <= theirs.calls]
    return sorted(faults, key=lambda fault: list(_DESCRIPTIONS).index(fault.kind))


def _late_restarts(first: Player, second: Player, writes: list[tuple[int, int]]) -> Iterator[Fault]:
    """After each write, keep the operator down until the end of each later change."""
    numbers = {position: n for n, position in writes}
    for step, activity in first.activity.items():
        last_steps = [s for s, each in first.activity.items() if s > step and not each.is_check]
        if first.windows:  # with a schedule, only leaks are reported
            last_steps = [s for s in last_steps if first.activity[s].has_deletions]
        for count, position in enumerate(activity.writes[: len(second.activity[step].writes)], 1):
            if position in numbers:
                for last in last_steps:
                    yield Fault("late-restart", "", numbers[position], count, range(step, last + 1))


def alternate(faults: Iterable[Fault]) -> list[Fault]:
    """Take one fault of each kind in turn, so that a short budget tries all kinds."""
    families: dict[str, list[Fault]] = {}
    for fault in faults:
        families.setdefault(fault.family, []).append(fault)
    return [fault for turn in zip_longest(*families.values()) for fault in turn if fault]
