"""Record two runs without faults, derive the faults from them, and run the workload with each."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from textwrap import indent
from typing import NamedTuple

from kcm_lite.api._codec.secretvalues import redact
from kcm_lite.sim._manifests.kinds import CustomKind
from kcm_lite.sim.faults.types import DropWatch, WatchLag
from kcm_lite.testing._search.runs import Run
from kcm_lite.testing._search.states import Baseline, Snapshot, step_name
from kcm_lite.testing._search.workload import Limits, Player, RunFailed, Step

_ATTEMPTS = 3
"""The runs in which a fault can fire. In real time, the number of writes can vary."""

_SHOWN_LINES, _SHOWN_COLUMNS = 8, 300
_GO_STACK_FRAME = re.compile(r"^.*\n\t.*\.(go|s):\d+.*\n", re.MULTILINE)


class Inconclusive(Exception):
    """The runs without faults provide nothing to compare with."""


class Outcome(NamedTuple):
    """The result of a run with a fault.

    Attributes:
        fault: What happened to the operator, or an empty string if the fault never fired.
        step: The last step that was performed.
        problem: The differences or the error, or an empty string if the run passed.
        output: The end of the operator's output.
    """

    fault: str
    step: int
    problem: str
    output: str


class Search:
    """The runs of one operator with one workload.

    Args:
        new_run: Creates a run from a random seed, and the stack that will clean it up.

    Attributes:
        faults: The name of each fault, which is also the value of ``replay`` that selects it.
        idle_watches: The watched resources that never changed, so that no fault can affect them.
    """

    def __init__(
        self,
        new_run: Callable[[int, ExitStack], Run],
        setup: Sequence[Step],
        steps: Sequence[Step],
        ignore: Sequence[str],
        limits: Limits,
    ) -> None:
        self._new_run, self._setup, self._steps, self._limits = new_run, setup, steps, limits
        first, second = self._run_without_faults(0), self._run_without_faults(1)
        self._writes = min(len(player.run.wire.written) for player in (first, second))
        self.kinds = first.kinds | second.kinds
        self.baseline = Baseline(first.snapshots, second.snapshots, ignore)
        for step in range(len(steps) + 1):
            self._require_expected(second, step)
        self._confirmed_steps: set[int] = set()
        watched = first.run.wire.watched & second.run.wire.watched
        self.idle_watches = sorted(watched - first.changed)
        self.faults = [f"crash:{n}" for n in range(1, self._writes + 1)]
        for resource in sorted(watched & first.changed):
            self.faults += [f"drop:{resource}", f"lag:{resource}"]

    @contextmanager
    def _player(self, seed: int, limits: Limits, *, restarts: bool) -> Iterator[Player]:
        with ExitStack() as cleanup:
            run = self._new_run(seed, cleanup)
            # An operator may copy a resourceVersion, so those must differ between runs too.
            run.cluster.server.store.revision += 1000 * seed
            yield Player(run, limits, restarts=restarts)

    def _run_without_faults(self, seed: int, last_step: int | None = None) -> Player:
        """Play the workload. If ``last_step`` is given, stop there and wait until the timeout."""
        with self._player(seed, self._limits, restarts=False) as player:
            try:
                player.set_up(self._setup)
                for step in [None, *self._steps[:last_step]]:
                    if step is not None:
                        player.perform(step)
                    player.settle(lambda snapshots: len(snapshots) - 1 != last_step)
            except Exception as error:
                where = step_name(len(player.snapshots)) if player.run.starts else "setup"
                if isinstance(error, RunFailed):
                    message = f"without any fault, in {where}, {error}{_output(player)}"
                    raise Inconclusive(message) from None
                error.add_note(f"This happened in {where} of a run without faults.")
                raise
            if last_step is None and not player.run.wire.written:
                hint = "check that the workload creates objects that it reconciles"
                raise Inconclusive(f"the operator wrote nothing; {hint}{_output(player)}")
            return player

    def _differences(self, player: Player, snapshots: Sequence[Snapshot]) -> str:
        found = self.baseline.differences(snapshots, self.kinds | player.kinds, player.secrets)
        lines = [_clipped(line.removesuffix(": ")) for line in found[:_SHOWN_LINES]]
        if more := found[_SHOWN_LINES:]:
            lines.append(f"and {len(more)} more")
        return "\n".join(lines)

    def _require_expected(self, player: Player, step: int) -> None:
        if found := self._differences(player, player.snapshots[: step + 1]):
            raise Inconclusive(
                f"runs without any fault differ after {step_name(step)}:\n{indent(found, '  ')}\n"
                "If the operator had not finished, increase quiet. If the difference is harmless,"
                " add the object or the field to ignore."
            )

    def run(self, fault: str) -> Outcome:
        """Run the workload with a fault.

        Raises:
            Inconclusive: The run differs from the expected state, but so does one without a fault.
        """
        for _ in range(_ATTEMPTS):
            if (outcome := self._attempt(fault)).fault:
                break
        if outcome.problem and outcome.step not in self._confirmed_steps:
            # This run waited for longer than those that recorded the expected state.
            self._require_expected(self._run_without_faults(0, outcome.step), outcome.step)
            self._confirmed_steps.add(outcome.step)
        return outcome

    def _attempt(self, fault: str) -> Outcome:
        kind, _, target = fault.partition(":")
        limits, seconds, watch = self._limits, self._limits.quiet / 2, CustomKind(target)
        if kind != "crash":  # each write may have to wait for a delayed event
            timeout = limits.timeout + seconds * self._writes
            limits = limits._replace(quiet=limits.quiet + seconds, timeout=timeout)
        with self._player(0, limits, restarts=True) as player:
            cluster, wire, step, problem = player.run.cluster, player.run.wire, 0, ""
            wire.crash_after = int(target) if kind == "crash" else 0
            try:
                player.set_up(self._setup)
                if kind == "lag":
                    cluster.inject(WatchLag(resource=watch, seconds=seconds))
                while True:
                    player.settle(lambda snapshots: not self._differences(player, snapshots))
                    problem = self._differences(player, player.snapshots)
                    if problem or step == len(self._steps):
                        break
                    if kind == "drop":
                        cluster.inject(DropWatch(resource=watch, expired=True, lasts=seconds))
                    step += 1
                    player.perform(self._steps[step - 1])
            except Exception as error:  # including an assertion in a step, or a controller's bug
                text = error if isinstance(error, RunFailed) else f"{type(error).__name__}: {error}"
                problem = redact(str(text), player.secrets)
            what = ""
            if 0 < wire.crash_after <= len(wire.written):
                what = f"a crash after write {target} ({wire.written[wire.crash_after - 1]})"
            elif kind != "crash" and any(active.fired for active in cluster.faults.added):
                what = f"a {'dropped' if kind == 'drop' else 'lagging'} watch of {target}"
            return Outcome(what, step, problem, _output(player))


def _clipped(line: str) -> str:
    """Omit the middle of a long line, because a structured log has the error at the end."""
    line, half = line.replace("\n", "\\n"), _SHOWN_COLUMNS // 2  # a value can have several lines
    return line if len(line) <= _SHOWN_COLUMNS else f"{line[:half]}...{line[-half:]}"


def _output(player: Player) -> str:
    """Return the end of the operator's output, as a paragraph to append to a message."""
    lines = _GO_STACK_FRAME.sub("", redact(player.run.output(), player.secrets)).splitlines()
    shown = [f"  | {_clipped(line)}" for line in lines[-_SHOWN_LINES:]]
    return "\n".join(["", "The operator's last output:", *shown]) if lines else ""
