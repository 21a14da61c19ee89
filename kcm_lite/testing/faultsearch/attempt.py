"""Play the whole workload once with a fault, and collect the differences that appear."""

import re
from collections.abc import Callable, Collection, Sequence
from traceback import walk_tb
from typing import NamedTuple

from kcm_lite.api.codec.secretvalues import redact
from kcm_lite.eventloop import spin
from kcm_lite.sim.faults.types import DropWatch, WatchLag
from kcm_lite.sim.manifests.kinds import CustomKind
from kcm_lite.testing.faultsearch.differences import Difference
from kcm_lite.testing.faultsearch.faults import Fault
from kcm_lite.testing.faultsearch.generated import step_name
from kcm_lite.testing.faultsearch.states import Snapshots
from kcm_lite.testing.faultsearch.workload import NeedsWebhook, Player, RunFailed, Step, left_out

type Compare = Callable[[Player, Snapshots], list[Difference]]

_SHOWN_LINES, _SHOWN_PER_OBJECT, _SHOWN_COLUMNS = 8, 4, 300
_GO_STACK_FRAME = re.compile(r"^.*\n\t.*\.(go|s):\d+.*\n", re.MULTILINE)
_OVERLAP = (
    "lasts until the operator's schedule is due, and a correct operator may skip what it missed;"
    " do not advance time in that step"
)


class Finding(NamedTuple):
    """A difference or an error, and the step after which it first appeared."""

    step: int
    difference: Difference


class Result(NamedTuple):
    """What one run has shown.

    Attributes:
        fault: What happened to the operator, or an empty string if the fault never fired.
        output: The end of the operator's output.
    """

    fault: str
    findings: Sequence[Finding]
    output: str


class NeedsOperator(Exception):
    """A step cannot be performed while the operator is down or has a stale cache."""

    def __init__(self, step: int, reason: str) -> None:
        super().__init__(f"{step_name(step)} {reason}")
        self.step = step


class Attempt:
    """One run with a fault.

    Args:
        compare: Returns the differences of the last snapshot.
        fault: The fault.
        affected: The steps in which the operator is down or misses events.
        checks: The steps that change nothing.
        lag: The duration of a lag or a drop, in seconds.
    """

    def __init__(
        self,
        player: Player,
        compare: Compare,
        fault: Fault,
        affected: range,
        checks: Collection[int],
        lag: float,
    ) -> None:
        self._player, self._compare, self._fault, self._lag = player, compare, fault, lag
        self._affected, self._checks = affected, checks
        self._findings: list[Finding] = []

    def play(self, setup: Sequence[Step], steps: Sequence[Step]) -> Result:
        """Play the workload to its end, unless an error prevents that.

        Raises:
            NeedsOperator: The fault is not possible with this workload.
        """
        player = self._player
        try:
            player.set_up(setup)
            for number, step in enumerate([None, *steps]):
                start = player.now
                self._inject(number)
                self._begin(step)
                if step is left_out:
                    continue
                if number in self._fault.outage[:1]:
                    player.wait_until_stopped()
                    if not player.is_stopped:
                        break
                if number in self._affected[:-1]:
                    player.pause(1)
                    continue
                if number in self._affected:
                    if self._wait_for_a_held_event():
                        start = player.now
                    self._end_fault()
                end = player.now
                agrees = player.settle(lambda snapshots: not self._new_differences(snapshots))
                new = [] if agrees else self._new_differences(player.snapshots)
                self._findings += [Finding(number, difference) for difference in new]
                if new and player.windows:
                    due = player.windows[number].activations
                    if number in self._affected and any(start < time < end for time in due):
                        raise NeedsOperator(number, _OVERLAP)
                    break  # the next step would start late
        except NeedsWebhook:
            raise NeedsOperator(player.step, "needs the operator's webhooks") from None
        except NeedsOperator:
            raise
        except Exception as error:  # including a controller's bug
            self._findings.append(finding_of(error, player))
        wire = player.run.wire
        trigger = wire.crashed_at or wire.failed_call
        fired = trigger or wire.has_held or self._fault.kind == "down"
        if fired or any(active.fired for active in player.run.cluster.faults.added):
            description = self._fault.describe(trigger, self._affected)
            if omitted := [str(n) for n, step in enumerate(steps, 1) if step is left_out]:
                description += f" (without step{'s' if omitted[1:] else ''} {', '.join(omitted)})"
            return Result(description, self._findings, output_of(player))
        return Result("", self._findings, output_of(player))

    def _inject(self, step: int) -> None:
        """Start the fault if it is due before this step."""
        player, (kind, resource, number, position, outage) = self._player, self._fault
        wire, inject = player.run.wire, player.run.cluster.inject
        match kind:
            case "crash" | "crash-before" if step == 0:
                wire.crash_point, wire.crash_before = position, kind == "crash-before"
            case "late-restart" if step == outage[0]:
                wire.crash_point, wire.crash = len(wire.written) + position, player.stop_operator
            case "error" if step == 0:
                wire.fail_write(position)
            case "fail" if step == 0:
                wire.failure_point = number or 0
            case "lag" if step == 0:
                inject(WatchLag(resource=CustomKind(resource), seconds=self._lag))
            case "drop" if step > 0:
                inject(DropWatch(resource=CustomKind(resource), expired=True, lasts=self._lag))
            case "down" if step == number:
                player.stop_operator()
            case "expire" | "stale" if step == number:
                wire.hold_events(resource)
            case "stale-writes" if step == number:
                wire.hold_after_write = resource

    def _begin(self, step: Step | None) -> None:
        player, wire = self._player, self._player.run.wire
        is_error_pending = self._fault.kind == "error" and not wire.failed_call
        try:
            player.begin(step)
        except RunFailed, NeedsWebhook:
            raise
        except Exception as error:
            if step is None or _is_from_a_controller(error):
                raise
            is_check = player.step in self._checks
            if is_check and player.is_stopped and player.step in self._affected[:-1]:
                return  # the outage is meant to reach the steps after this check
            finding = finding_of(error, player)
            # A step that checks its own result may not wait for the retry of a write.
            if player.step in self._affected or (is_error_pending and wire.failed_call):
                reason = f"fails until the operator has caught up ({finding.difference})"
                raise NeedsOperator(player.step, reason) from None
            if not isinstance(error, AssertionError):
                raise
            self._findings.append(finding)  # the next step does not depend on a check

    def _wait_for_a_held_event(self) -> bool:
        """Wait for a resource that changes only on schedule. Return whether that was necessary."""
        player, began = self._player, self._player.now
        if player.windows and not player.is_stopped:
            while not player.run.wire.has_held and player.now < player.windows[player.step].opens:
                player.wait_until(player.now + self._lag)
        return player.now > began

    def _end_fault(self) -> None:
        player, wire = self._player, self._player.run.wire
        if self._fault.family == "stale":
            player.pause(2)  # the second sync can come from a slow timer
            wire.release_events()
            return
        player.pause(1)
        if player.is_stopped:
            player.resume_operator()
        else:
            wire.discard_events()

    def _new_differences(self, snapshots: Snapshots) -> list[Difference]:
        known = {finding.difference for finding in self._findings}
        return [each for each in self._compare(self._player, snapshots) if each not in known]


def _is_from_a_controller(error: Exception) -> bool:
    """Return whether a step raised this error only because it advanced the clock."""
    return any(frame.f_code is spin.__code__ for frame, _ in walk_tb(error.__traceback__))


def finding_of(error: Exception, player: Player) -> Finding:
    """Describe an error in a run."""
    name = type(error).__name__
    text = redact(
        str(error) if isinstance(error, RunFailed) else f"{name}: {error}", player.secrets
    )
    return Finding(max(player.step, 0), Difference("", name, text=text.removesuffix(": ")))


def _clipped(line: str) -> str:
    """Omit the middle of a long line, because a structured log has the error at the end."""
    line, half = line.replace("\n", "\\n"), _SHOWN_COLUMNS // 2  # a value can have several lines
    return line if len(line) <= _SHOWN_COLUMNS else f"{line[:half]}...{line[-half:]}"


def describe(differences: Sequence[Difference]) -> str:
    """Return each error, and the first few differences of the first few objects, indented."""
    lines: list[str] = []
    objects: dict[str, list[str]] = {}
    for each in differences:
        if each.label:
            objects.setdefault(each.label, []).append(_clipped(str(each)))
        else:
            lines += str(each).splitlines()
    for label, found in list(objects.items())[:_SHOWN_LINES]:
        lines += found[:_SHOWN_PER_OBJECT]
        if more := found[_SHOWN_PER_OBJECT:]:
            lines.append(f"{label}: and {len(more)} more")
    if others := list(objects)[_SHOWN_LINES:]:
        lines.append(_clipped(f"and differences in {', '.join(others)}"))
    return "\n".join(f"  {line}" for line in lines)


def output_of(player: Player) -> str:
    """Return the end of the operator's output, as a paragraph to append to a message."""
    lines = _GO_STACK_FRAME.sub("", redact(player.run.output(), player.secrets)).splitlines()
    shown = [f"  | {_clipped(line)}" for line in lines[-_SHOWN_LINES:]]
    return "\n".join(["", "The operator's last output:", *shown]) if lines else ""
