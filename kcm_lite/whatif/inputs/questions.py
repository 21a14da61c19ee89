"""The options of ``kcm-lite simulate``, and the combinations in which they are valid.

The what-if options, such as ``--set-image`` and ``--fail``, apply to one workload, the *target*.
"""

from dataclasses import dataclass
from fractions import Fraction

from kcm_lite.api.batch import CronJob
from kcm_lite.api.meta import Object
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.manifests.workloadkinds import (
    BATCH,
    LONG_RUNNING,
    ROLLING,
    SCALABLE,
    WORKLOADS,
)
from kcm_lite.sim.waiting.limits import (
    Span,
)


@dataclass(frozen=True)
class WhatIf:
    """The what-if options. Each field matches the flag of the same name and is None if unset."""

    target: str | None = None
    set_image: tuple[str, ...] = ()
    scale: int | None = None
    at: float | None = None
    fail_ready: Fraction | None = None
    start: Span | None = None
    ready: Span | None = None
    exit_code: int | None = None
    fail: Fraction | None = None
    duration: Span | None = None
    do: tuple[str, ...] = ()
    crash: float | None = None
    fail_pull: bool | None = None


NO_WHAT_IF = WhatIf()


@dataclass(frozen=True)
class Options:
    """The command-line options of ``kcm-lite simulate``.

    Attributes:
        paths: Files, directories, or ``-`` for standard input.
        scenario: A scenario file to run against the manifests.
        until: Seconds to simulate. Defaults to the scenario's duration, or at least 60.
        questions: The what-if options.
        node_cpu: Allocatable CPUs per node.
        node_memory: Allocatable memory per node.
        node_pods: Maximum number of pods per node.
        node_label: Node label keys, each with values to assign round-robin.
        apply: The paths of the manifests to apply once those in ``paths`` have settled.
        apply_with: The tool that applies them: ``kubectl``, ``helm`` or ``helm3``.
        fail_on: The values of ``--fail-on``, which select the checks that decide the exit code.
        accept: The file that lists the accepted findings.
    """

    paths: tuple[str, ...]
    scenario: str | None = None
    until: float | None = None
    seed: int | None = None
    nodes: int | None = None
    release: str | None = None
    qps: float | None = None
    burst: int | None = None
    questions: WhatIf = NO_WHAT_IF
    node_cpu: str | None = None
    node_memory: str | None = None
    node_pods: str | None = None
    node_label: tuple[tuple[str, tuple[str, ...]], ...] = ()
    apply: tuple[str, ...] = ()
    apply_with: str | None = None
    fail_on: tuple[str, ...] = ()
    accept: str | None = None


SUPPORTED_KINDS: dict[str, tuple[type[Object], ...]] = {
    "set_image": (*ROLLING, CronJob),
    "scale": SCALABLE,
    "fail_ready": LONG_RUNNING,
    "start": WORKLOADS,
    "ready": LONG_RUNNING,
    "exit_code": BATCH,
    "fail": BATCH,
    "duration": BATCH,
    "do": WORKLOADS,
    "crash": LONG_RUNNING,
    "fail_pull": WORKLOADS,
}
"""The workload kinds that each option supports."""

TIMED = {"set_image", "scale", "do"}
"""The options that take effect at the time given by ``--at``."""


def flag(name: str) -> str:
    """Return the command-line flag for an option name."""
    return f"--{name.replace('_', '-')}"


def options_set(questions: WhatIf) -> list[str]:
    """Return the names of the options that are set, excluding ``target`` and ``at``."""
    return [name for name in SUPPORTED_KINDS if getattr(questions, name) not in (None, ())]


def validate_apply(options: Options) -> None:
    """Validate the options that belong to ``--apply``, before any file is read.

    Raises:
        BadInput: Standard input is named twice, or an option requires ``--apply``.
    """
    if options.apply.count("-") + ("-" in options.paths) > 1:
        text = "standard input (-) can be read only once; save one of the inputs to a file"
        raise BadInput([Problem("--apply", text)])
    for name in ("apply_with", "accept"):
        if getattr(options, name) is not None and not options.apply:
            raise BadInput([Problem(flag(name), "this option requires --apply")])


def validate_what_if(questions: WhatIf, *, scenario: bool, upgrade: bool = False) -> None:
    """Validate the combination of options, independently of the manifests.

    Raises:
        BadInput: A what-if option is used with a scenario, or without an option that it requires.
    """
    names = options_set(questions)
    extra = [name for name in ("target", "at") if getattr(questions, name) is not None]
    problems = []
    if scenario:
        where = (
            "this option cannot be used with a scenario; "
            "edit the scenario's actions or kubelet section instead"
        )
        problems = [Problem(flag(name), where) for name in [*names, *extra, *["apply"] * upgrade]]
    elif questions.target is not None and not names:
        text = f"this option requires one of {', '.join(map(flag, SUPPORTED_KINDS))}"
        problems.append(Problem("--target", text))
    if not scenario and questions.at is not None and not (upgrade or TIMED & {*names}):
        text = "this option requires --apply, --set-image, --scale or --do"
        problems.append(Problem("--at", text))
    if questions.fail is not None and questions.exit_code == 0:
        problems.append(Problem("--fail", "failing pods need a nonzero --exit-code"))
    if problems:
        raise BadInput(problems)
