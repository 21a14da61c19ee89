"""The search as an assertion: its arguments, its progress and its report."""

import math
import sys
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from pathlib import Path
from threading import Event
from typing import Any

from kcm_lite.api.meta import Object
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.sim.arguments import warn
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.nodes.profile import parse_profile
from kcm_lite.testing.faultsearch import report
from kcm_lite.testing.faultsearch.faults import Fault, alternate
from kcm_lite.testing.faultsearch.fields import Ignored
from kcm_lite.testing.faultsearch.isolation import isolated_steps
from kcm_lite.testing.faultsearch.runs import Run, VirtualRun
from kcm_lite.testing.faultsearch.search import Inconclusive, Map, Outcome, Search
from kcm_lite.testing.faultsearch.workload import Limits, OutOfTime, Step
from kcm_lite.util.extras import install_hint
from kcm_lite.util.progress import ProgressLine
from kcm_lite.util.values import plain_arguments

type Operator = Sequence[str | Path] | str | Callable[..., Awaitable[object]]

_LOG_INTERVAL = 30.0
"""Seconds between progress lines if standard error is not a terminal."""


@plain_arguments
def assert_fault_tolerant(
    operator: Operator,
    workload: Step | Sequence[Step],
    *,
    setup: Step | Sequence[Step] = (),
    ignore: str | Sequence[str] = (),
    replay: str | Sequence[str] | None = None,
    budget: float = 1800.0,
    quiet: float | None = None,
    timeout: float | None = None,
    controllers: Sequence[str] | None = None,
    profile: Mapping[str, Any] | None = None,
    parallel: int = 1,
    outside: Mapping[str, object] | None = None,
) -> str:
    """Search for a crash, a failed write or a watch fault that changes an operator's outcome.

    The workload runs twice without faults, and then once for each fault: a crash after each of the
    operator's writes, status 500 for each of them, an outage during each step, and each of its
    watches dropped, expired, lagging or stale. Each crash and each stale cache is also combined
    with each later step. Every run has a new cluster, and must reach the same state after each
    step. During the search, this process has a kubeconfig without a cluster, so kubectl in a step
    fails instead of reaching your own cluster.

    Args:
        operator: A command as a list, which runs in real time with ``KUBECONFIG`` set. Or, in
            virtual time, the name of a registered controller, or an ``async`` function that takes
            a connection, as for `Sandbox.start`.
        workload: The steps. A step is YAML text, the `Path` of a manifest file or directory, a
            dictionary, a list of dictionaries, or a function that takes the `Cluster`. The
            operator settles before the next step.
        setup: Steps to perform before the operator starts, such as applying its CRDs.
        ignore: Objects and fields not to compare, such as ``ConfigMap/audit-*`` or
            ``status.attempts``.
        replay: The only faults to inject, as a report names them, such as ``crash:3,down:2``. A
            list works too.
        budget: The time limit for the whole search, in real seconds.
        quiet: The seconds without a change after which the operator has settled. Defaults to 3 in
            real time, and to 30 in virtual time.
        timeout: The seconds in which the operator must finish a step. Defaults to 30 in real time,
            and to 1,200 in virtual time. There, the search also waits for the operator's timers,
            for a day or for this long, whichever is longer.
        controllers: The other controllers to run. Defaults to those of a `Cluster`, or of a
            `Sandbox` if the operator is a function.
        profile: Pod behavior, as for `Cluster`.
        parallel: How many runs of a command to perform concurrently. The command must not need a
            fixed port or file, and the steps are called from several threads.
        outside: Fakes of the services that an operator in virtual time calls, by name, such as
            ``{"dns": dns}``. Their public attributes are compared, and are restored after each run.
            The operator also crashes after each call of a method that changes them, and
            calls fail with `ConnectionError`, one in each run.

    Returns:
        A summary of the faults that were injected, and of what was not compared.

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
    if not isinstance(parallel, int) or parallel < 1:
        raise ValueError(f"parallel: got {parallel!r}, want a positive whole number")
    if virtual and parallel > 1:
        raise ValueError(
            f"parallel: got {parallel}, but only the runs of a command can be concurrent, because"
            " a run in virtual time never waits; remove parallel"
        )
    if not isinstance(outside, Mapping | None):
        want = 'fakes by name, such as {"dns": dns}'
        raise ValueError(f"outside: got {type(outside).__name__}, want {want}")
    if outside and not virtual:
        raise ValueError(
            "outside: a command runs in another process, so it cannot call a fake; pass the"
            " operator as an async function, or check the service in a step"
        )
    new_run = _run_factory(
        operator, outside or {}, controllers=controllers, profile=parse_profile(profile)
    )
    steps = _steps("setup", setup), _steps("workload", workload)
    ignored = Ignored([ignore] if isinstance(ignore, str) else ignore)
    names = None if replay is None else _fault_names(replay)
    limits = Limits(quiet, timeout, time.monotonic() + budget, Event())
    search: Search | None = None
    outcomes: dict[Fault, Outcome] = {}
    # On a busy machine, a short search in virtual time must not add lines to a notebook's output.
    progress, unfinished = _Progress(time.process_time if virtual else time.monotonic), ""
    try:
        with isolated_steps(), _workers(parallel, limits.cancelled) as run_all:
            progress.show("recording two runs without faults")
            search = Search(new_run, *steps, ignored, limits, run_all)
            outcomes = {fault: Outcome() for fault in _selected(search.faults, names)}
            _test_all(search, outcomes, run_all, progress)
    except Inconclusive as error:
        unfinished = str(error)
    except OutOfTime:
        done = sum(outcome.is_complete for outcome in outcomes.values())
        when = f"after {done} of {len(outcomes)} faults" if outcomes else "before any fault"
        unfinished = f"its budget of {budget:g} s ran out {when}; increase budget"
    finally:
        progress.clear()
    failures, gaps = report.failures(outcomes), report.gaps(outcomes, unfinished)
    unconfirmed = report.unconfirmed(search, outcomes)
    if failures or gaps or search is None:
        untested = report.skipped(outcomes) + (search.timetable.notes if search else [])
        raise AssertionError("\n\n".join(failures + unconfirmed + untested + gaps))
    if unconfirmed:  # a passing test does not show the summary
        warn("kcm-lite: " + "\n\n".join(unconfirmed), UserWarning)
    if names is not None:
        tested = f"{', '.join(names)} {'were' if names[1:] else 'was'} tested"
        warn(f"kcm-lite: only {tested}; remove replay", UserWarning)
    return "\n\n".join([report.summary(search, outcomes), *unconfirmed])


def _test_all(
    search: Search, outcomes: Mapping[Fault, Outcome], run_all: Map, progress: _Progress
) -> None:
    faults = alternate(outcomes)

    def test(index: int) -> None:
        fault, failed = faults[index], sum(bool(each.failure) for each in outcomes.values())
        progress.show(f"fault {index + 1} of {len(faults)} ({fault}), {failed} failed so far")
        search.test(fault, outcomes[fault])

    for _ in run_all(test, range(len(faults))):
        pass


@contextmanager
def _workers(count: int, cancelled: Event) -> Iterator[Map]:
    """Yield a `map` with this many threads. An error or Ctrl-C ends the runs in all of them."""
    if count == 1:
        yield map
        return
    with ThreadPoolExecutor(count) as pool:
        try:
            yield pool.map
        finally:
            cancelled.set()


def _fault_names(replay: str | Sequence[str]) -> list[str]:
    given = [replay] if isinstance(replay, str) else replay
    are_strings = isinstance(given, list | tuple) and all(isinstance(text, str) for text in given)
    if are_strings and (names := " ".join(given).replace(",", " ").split()):
        return list(dict.fromkeys(names))
    raise ValueError(f'replay: got {replay!r}, want the names of faults, such as "crash:1,down:2"')


def _selected(faults: Sequence[Fault], names: Sequence[str] | None) -> list[Fault]:
    known = [str(fault) for fault in faults]
    for name in names or ():
        if name not in known:
            raise ValueError(f"replay: got {name!r}, want one of {', '.join(known)}")
    return [fault for fault in faults if names is None or str(fault) in names]


def _steps(argument: str, given: Step | Sequence[Step]) -> list[Step]:
    steps: list[Any] = [*given] if isinstance(given, list | tuple) else [given]
    for i, step in enumerate(steps):
        if not (isinstance(step, str | Path) or callable(step) or _is_manifests(step)):
            want = "YAML text, a Path, dictionaries or a function that takes the cluster"
            raise ValueError(f"{argument}[{i}]: got {type(step).__name__}, want {want}")
        if isinstance(step, str) and ":" not in step:
            raise ValueError(f"{argument}[{i}]: this is not YAML; pass a file name as a Path")
    return steps


def _is_manifests(step: object) -> bool:
    """Return whether a step is an object for `Cluster.apply`, or a list of them."""
    objects = step if isinstance(step, list | tuple) else [step]
    return bool(objects) and all(isinstance(obj, Mapping | Object) for obj in objects)


def _run_factory(
    operator: Operator, outside: Mapping[str, object], **options: Any
) -> Callable[[int, timedelta, ExitStack], Run]:
    """Return a function that creates a run. Each seed has its own UIDs and names."""
    if isinstance(operator, str) or callable(operator):
        if isinstance(operator, str) and not {operator, f"{operator}-controller"} & {*ALL_BUILDS}:
            raise ValueError(
                f'operator: no controller named "{operator}" is registered; to run a command, pass'
                ' a list, such as ["kopf", "run", "handlers.py"]'
            )
        return lambda seed, shift, cleanup: VirtualRun(
            operator, cleanup, outside, seed=seed, start=START + shift, **options
        )
    if not isinstance(operator, list | tuple) or not operator:
        want = "a command as a list, a controller's name or an async function"
        raise ValueError(f"operator: got {operator!r}, want {want}")
    if sys.platform == "win32":
        raise ValueError("operator: a command needs process groups, which Windows lacks; use WSL")
    try:
        from kcm_lite.testing.faultsearch.external import ExternalRun
    except ModuleNotFoundError as error:
        error.add_note(f"Testing a command needs {error.name}; {install_hint('serve')}")
        raise
    return lambda seed, _, cleanup: ExternalRun(operator, cleanup, seed=seed, **options)


class _Progress:
    """Rewrites one line on a terminal, and otherwise prints a line occasionally."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._line, self._due = ProgressLine(sys.stderr), clock() + _LOG_INTERVAL
        self.clear = self._line.clear

    def show(self, text: str) -> None:
        if sys.stderr.isatty():
            self._line.show(f"kcm-lite: {text}\x1b[K")
        elif self._clock() >= self._due:
            self._due = self._clock() + _LOG_INTERVAL
            sys.stderr.write(f"kcm-lite: {text}\n")
