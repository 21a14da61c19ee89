"""The search as an assertion: its arguments, its progress and its report."""

from __future__ import annotations

import math
import sys
import time
import warnings
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import ExitStack
from datetime import timedelta
from pathlib import Path
from textwrap import indent
from typing import Any

from kcm_lite._extras import install_hint
from kcm_lite._progress import ProgressLine
from kcm_lite.controllers._setup.builtin import ALL_BUILDS
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.nodes.profile import parse_profile
from kcm_lite.testing._search.runs import Run, VirtualRun
from kcm_lite.testing._search.search import Inconclusive, Outcome, Search
from kcm_lite.testing._search.states import step_name
from kcm_lite.testing._search.workload import Limits, OutOfTime, Step

Operator = Sequence[str | Path] | str | Callable[..., Awaitable[object]]

_LOG_INTERVAL = 30.0
"""Seconds between progress lines if standard error is not a terminal."""


def assert_fault_tolerant(
    operator: Operator,
    workload: Step | Sequence[Step],
    *,
    setup: Step | Sequence[Step] = (),
    ignore: str | Sequence[str] = (),
    replay: str | None = None,
    budget: float = 1800.0,
    quiet: float | None = None,
    timeout: float | None = None,
    controllers: Sequence[str] | None = None,
    profile: Mapping[str, Any] | None = None,
) -> str:
    """Search for a crash or a watch fault that changes the outcome of an operator's work.

    The workload runs twice without faults, and then once for each fault: a crash after each of the
    operator's writes, and each of its watches dropped or lagging. Every run has a new cluster, and
    must reach the same state after each step.

    Args:
        operator: A command as a list, which runs in real time with ``KUBECONFIG`` set. Or, in
            virtual time, the name of a registered controller, or an ``async`` function that takes
            a connection, as for `Sandbox.start`.
        workload: The steps. A step is YAML text, the `Path` of a manifest file or directory, or a
            function that takes the `Cluster`. The operator settles before the next step.
        setup: Steps to perform before the operator starts, such as applying its CRDs.
        ignore: Objects and fields not to compare, such as ``ConfigMap/audit-*`` or
            ``status.attempts``.
        replay: The only fault to inject, as a finding names it, such as ``crash:3``.
        budget: The time limit for the whole search, in real seconds.
        quiet: The seconds without a change after which the operator has settled. Defaults to 3 in
            real time, and to 30 in virtual time.
        timeout: The seconds in which the operator must finish a step. Defaults to 30 in real time,
            and to 1,200 in virtual time.
        controllers: The other controllers to run. Defaults to those of a `Cluster`, or of a
            `Sandbox` if the operator is a function.
        profile: Pod behavior, as for `Cluster`.

    Returns:
        A summary of the faults that were injected, and of the fields that were not compared.

    Raises:
        AssertionError: A fault changed the outcome, or the search could not be completed.
        ValueError: An argument is invalid.
    """
    __tracebackhide__ = True
    virtual = isinstance(operator, str) or callable(operator)
    default_quiet, default_timeout = (30.0, 1200.0) if virtual else (3.0, 30.0)
    quiet = default_quiet if quiet is None else quiet
    timeout = default_timeout if timeout is None else timeout
    for name, seconds in {"budget": budget, "quiet": quiet, "timeout": timeout}.items():
        if not isinstance(seconds, int | float) or not 0 < seconds < math.inf:
            raise ValueError(f"{name}: got {seconds!r}, want a positive number of seconds")
    new_run = _run_factory(operator, controllers=controllers, profile=parse_profile(profile))
    steps = _steps("setup", setup), _steps("workload", workload)
    patterns = [ignore] if isinstance(ignore, str) else ignore
    faults: list[str] = []
    outcomes: dict[str, Outcome] = {}
    progress, unfinished = _Progress(), ""
    try:
        progress.show("recording two runs without faults")
        limits = Limits(quiet, timeout, time.monotonic() + budget)
        search = Search(new_run, *steps, patterns, limits)
        if replay is not None and replay not in search.faults:
            raise ValueError(f"replay: got {replay!r}, want one of {', '.join(search.faults)}")
        faults = search.faults if replay is None else [replay]
        for number, fault in enumerate(faults, 1):
            failed = sum(bool(outcome.problem) for outcome in outcomes.values())
            progress.show(f"fault {number} of {len(faults)} ({fault}), {failed} failed so far")
            outcomes[fault] = search.run(fault)
    except Inconclusive as error:
        unfinished = str(error)
    except OutOfTime:
        when = f"after {len(outcomes)} of {len(faults)} faults" if faults else "before any fault"
        unfinished = f"its budget of {budget:g} s ran out {when}; increase budget"
    finally:
        progress.clear()
    if report := _failures(outcomes, unfinished):
        raise AssertionError(report)
    if replay is not None:
        warnings.warn(f"kcm-lite: only {replay} was tested; remove replay", stacklevel=2)
    return _summary(search, faults)


def _steps(argument: str, given: Step | Sequence[Step]) -> list[Step]:
    steps: list[Any] = [*given] if isinstance(given, list | tuple) else [given]
    for i, step in enumerate(steps):
        if not (isinstance(step, str | Path) or callable(step)):
            want = "YAML text, a Path or a function that takes the cluster"
            raise ValueError(f"{argument}[{i}]: got {type(step).__name__}, want {want}")
        if isinstance(step, str) and ":" not in step:
            raise ValueError(f"{argument}[{i}]: this is not YAML; pass a file name as a Path")
    return steps


def _run_factory(operator: Operator, **options: Any) -> Callable[[int, ExitStack], Run]:
    """Return a function that creates a run. Each seed has its own UIDs, names and dates."""
    if isinstance(operator, str) or callable(operator):
        if isinstance(operator, str) and not {operator, f"{operator}-controller"} & {*ALL_BUILDS}:
            raise ValueError(
                f'operator: no controller named "{operator}" is registered; to run a command, pass'
                ' a list, such as ["kopf", "run", "handlers.py"]'
            )
        shift = timedelta(days=1, seconds=3661)
        return lambda seed, cleanup: VirtualRun(
            operator, cleanup, seed=seed, start=START + seed * shift, **options
        )
    if not isinstance(operator, list | tuple) or not operator:
        want = "a command as a list, a controller's name or an async function"
        raise ValueError(f"operator: got {operator!r}, want {want}")
    if sys.platform == "win32":
        raise ValueError("operator: a command needs process groups, which Windows lacks; use WSL")
    try:
        from kcm_lite.testing._search.external import ExternalRun
    except ModuleNotFoundError as error:
        error.add_note(f"Testing a command requires the serve extra: {install_hint('serve')}")
        raise
    return lambda seed, cleanup: ExternalRun(operator, cleanup, seed=seed, **options)


class _Progress:
    """Rewrites one line on a terminal, and otherwise prints a line occasionally."""

    def __init__(self) -> None:
        self._line, self._due = ProgressLine(sys.stderr), time.monotonic() + _LOG_INTERVAL
        self.clear = self._line.clear

    def show(self, text: str) -> None:
        if sys.stderr.isatty():
            self._line.show(f"kcm-lite: {text}\x1b[K")
        elif time.monotonic() >= self._due:
            self._due = time.monotonic() + _LOG_INTERVAL
            sys.stderr.write(f"kcm-lite: {text}\n")


def _failures(outcomes: Mapping[str, Outcome], unfinished: str) -> str:
    """Describe the findings and the gaps in the search. Equal findings are shown together."""
    findings: dict[tuple[int, str], list[str]] = {}
    for fault, outcome in outcomes.items():
        if outcome.problem:
            findings.setdefault((outcome.step, outcome.problem), []).append(fault)
    paragraphs = []
    if findings:
        failed = sum(map(len, findings.values()))
        paragraphs.append(f"{failed} of {len(outcomes)} faults changed the outcome.")
    for (step, problem), (fault, *others) in findings.items():
        outcome = outcomes[fault]
        same = f"\nThe same result: {', '.join(others)}" if others else ""
        paragraphs.append(
            f"With {outcome.fault or f'{fault}, which had not fired yet'}, after {step_name(step)}:"
            f"\n{indent(problem, '  ')}{outcome.output}{same}"
            f'\nTo run only this fault, add replay="{fault}"'
        )
    if unfired := [fault for fault, o in outcomes.items() if not (o.fault or o.problem)]:
        why = "the operator's writes or watches vary between runs"
        paragraphs.append(f"The search is incomplete: {', '.join(unfired)} never fired; {why}.")
    if unfinished:
        paragraphs.append(f"The search is incomplete: {unfinished}")
    return "\n\n".join(paragraphs)


def _summary(search: Search, faults: Sequence[str]) -> str:
    crashes = sum(fault.startswith("crash:") for fault in faults)
    counts = f"crashes: {crashes}, watch faults: {len(faults) - crashes}"
    lines = [f"No fault changed the outcome ({counts})."]
    if search.idle_watches:
        lines.append(f"Watches without events, not tested: {', '.join(search.idle_watches)}")
    if generated := search.baseline.generated_fields(search.kinds):
        lines += ["Values that differ between runs without faults:", *map("  {}".format, generated)]
    return "\n".join(lines)
