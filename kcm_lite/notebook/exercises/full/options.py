"""Checkers for the exercises of *Options to config*."""

import copy
import itertools
import reprlib
from collections.abc import Iterable, Iterator
from contextlib import closing
from typing import Any, NamedTuple

from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.groups import KubeControllerManagerOptions
from kcm_lite.manager.options import new_options
from kcm_lite.manager.registry import known_names
from kcm_lite.manager.start import run
from kcm_lite.manager.validation import Problem
from kcm_lite.notebook.answers import Answer, Feedback, Mistake, unwrapped
from kcm_lite.notebook.exercises.full.shared import manager_context, parse_options, pods_created
from kcm_lite.notebook.plots import Plot
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.sim.report.wording import first_names
from kcm_lite.trace import SyncStart

WORKERS = "concurrent-replicaset-syncs"
MAX_WORKERS = 100
REPLICAS = 3
REPLICA_SETS = 12


def _command_lines() -> Iterator[tuple[str, tuple[str, ...], str]]:
    """Yield a command line, the flags in it that must be rejected, and a hint for a mistake."""
    hint = "Report only the flags whose name contains `concurrent` and whose value is below 1."
    yield f"--{WORKERS}=0", (WORKERS,), hint
    yield f"--{WORKERS}=-2", (WORKERS,), "A negative count starts no workers either."
    yield (
        f"--concurrent-deployment-syncs=0 --{WORKERS}=0",
        ("concurrent-deployment-syncs", WORKERS),
        "Check every worker count, and keep going after the first problem.",
    )
    yield (
        f"--concurrent_rc_syncs=0 --mirroring-concurrent-service-endpoint-syncs=0 --{WORKERS}=0",
        ("concurrent_rc_syncs", "mirroring-concurrent-service-endpoint-syncs", WORKERS),
        "Look for `concurrent` anywhere in the flag's name.",
    )
    others = [name for name in flags_of(new_options()) if "concurrent" in name and name != WORKERS]
    hint = "Apply one rule to every flag in `values`, instead of listing names or numbers."
    for number, name in enumerate(others):
        yield f"--{name}={-number} --{WORKERS}=0", (name, WORKERS), hint
    yield f"--{WORKERS}=1 --concurrent-job-syncs=500", (), "Any worker count from 1 up is valid."


def check_validate_workers(validate: Answer) -> Feedback:
    plot = None
    for args, invalid, hint in _command_lines():
        options = parse_options(["--controllers=deployment,replicaset", *args.split()])
        values = {name: flag.value for name, flag in flags_of(options).items()}
        result = validate(copy.deepcopy(values), known_names())
        problems = list(itertools.islice(result, 1000)) if isinstance(result, Iterable) else None
        if problems is None or not all(isinstance(problem, Problem) for problem in problems):
            raise Mistake(
                f"for {args}, your function returned {reprlib.repr(result)}. Return a list "
                "of Problem objects, which is empty if the flags are valid."
            )
        if not all(problem.message and problem.flag in values for problem in problems):
            raise Mistake(
                "each Problem needs a message and then the flag's name without leading dashes, "
                f'as in Problem("must be at least 1", "{WORKERS}").'
            )
        if problems:
            reported = sorted(problem.flag for problem in problems)
            if reported != sorted(invalid):
                shown = first_names(reported)
                raise Mistake(
                    f"for {args}, you reported {len(reported)} invalid flag(s) ({shown}); "
                    f"expected {', '.join(invalid) or 'none'}. {hint}"
                )
            continue
        points = _run_deployment(options)
        created = points[-1][1]
        series = {"pods created": points if created else [(0, 0), (5, 0)]}
        caption = f"With {args}, the Deployment gets {created} of its {REPLICAS} pods."
        plot = Plot.lines(series, caption, x="time (s)", reference=("desired", REPLICAS))
        if invalid:
            raise Mistake(
                f"you accepted {args}. The manager started without an error, but created "
                f"{created} of {REPLICAS} pods, because no worker processed the queue. {hint}",
                plot,
            )
    return Feedback(
        True,
        "you rejected every worker count below 1 and accepted a single worker, which created all "
        f"{REPLICAS} pods.",
        plot,
    )


def _run_deployment(options: KubeControllerManagerOptions) -> list[tuple[float, int]]:
    with closing(Cluster(controllers=(), detail=False)) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=REPLICAS))
        cluster.clock.run(run(manager_context(cluster, options)))
        cluster.run_for(5)
        return pods_created(cluster)


class _Sources(NamedTuple):
    """A file and flags, the flags that alone have the same effect, and a hint."""

    label: str
    file: dict[str, Any]
    args: str
    equivalent: str
    hint: str


TWO_WORKERS = {"ReplicaSetController": {"ConcurrentRSSyncs": 2}}
SOURCES = (
    _Sources(
        "file",
        TWO_WORKERS,
        "",
        f"--{WORKERS}=2",
        "Build a component config from the file, and pass it to `new_options`.",
    ),
    _Sources(
        "flag overrides file",
        TWO_WORKERS,
        f"--{WORKERS}=5",
        f"--{WORKERS}=5",
        "Parse the flags last: a flag overrides the file even if its value equals the default.",
    ),
    _Sources(
        "file and flag combined",
        {
            "Generic": {"MinResyncPeriod": "1h"},
            "KubeCloudShared": {"CloudProvider": {"Name": "external"}},
        },
        f"--{WORKERS}=8",
        f"--{WORKERS}=8 --min-resync-period=1h --cloud-provider=external",
        "Apply the whole file with `set_defaults` and `to_internal`, and then all of the flags.",
    ),
    _Sources(
        "several groups",
        {
            "ReplicaSetController": {"ConcurrentRSSyncs": 3},
            "JobController": {"ConcurrentJobSyncs": 9},
            "DeploymentController": {"ConcurrentDeploymentSyncs": 7},
            "GarbageCollectorController": {"EnableGarbageCollector": False},
        },
        "--concurrent-job-syncs 4",
        f"--{WORKERS}=3 --concurrent-job-syncs=4 --concurrent-deployment-syncs=7 "
        "--enable-garbage-collector=false",
        "The file can set any field of any group, and `args` can contain any flag.",
    ),
    _Sources("defaults", {}, "", "", "Start from a new component config on every call."),
)


def check_load_options(load: Answer) -> Feedback:
    series = {}
    for case in SOURCES:
        options = load(copy.deepcopy(case.file), case.args.split())
        if not isinstance(options, KubeControllerManagerOptions):
            raise Mistake(
                f"your function returned {type(options).__name__}. Return the options from "
                "`new_options`, which `parse` modifies in place."
            )
        count = options.replica_set_controller.concurrent_rs_syncs
        if type(count) is not int or count > MAX_WORKERS:
            raise Mistake(f"your options ask for {count!r} workers. {case.hint}")
        expected = parse_options(case.equivalent.split())
        workers, points = _run_replica_sets(options)
        actual = flags_of(options)
        for name, flag in flags_of(expected).items():
            if actual[name].value != flag.value:
                raise Mistake(
                    f"with the file {case.file} and {case.args or 'no flags'}, --{name} is "
                    f"{actual[name].value!r} but should be {flag.value!r}. "
                    f"The ReplicaSet controller ran {workers} workers. {case.hint}",
                    _plot({"expected": _run_replica_sets(expected)[1], "your options": points}),
                )
        series[f"{case.label}: {workers} workers"] = points
    return Feedback(
        True, "flags override the file, and the file overrides the defaults.", _plot(series)
    )


MISSPELLED: dict[str, dict[str, Any]] = {
    "qsp": {"Generic": {"MinResyncPeriod": "1h", "ClientConnection": {"qsp": 50.0}}},
    "ConcurrentSyncs": {"JobController": {"ConcurrentSyncs": 2}},
    "ReplicasetController": {"ReplicasetController": {"ConcurrentRSSyncs": 2}},
}


def check_load_strictly(load: Answer) -> Feedback:
    """Check the order of the sources, and that unknown fields are errors."""
    feedback = check_load_options(load)
    for name, file in MISSPELLED.items():
        try:
            unwrapped(load)(copy.deepcopy(file), [])
            result = f"ignored the misspelled field {name!r}, so the default stays in effect"
        except Exception as error:
            if name in str(error):
                continue
            result = f"raised {reprlib.repr(error)}"
        raise Mistake(
            f"with the file {file}, your function {result}. Raise a ValueError that names the "
            "unknown field, at any depth.",
            feedback.plot,
        )
    return Feedback(True, f"{feedback.message} Misspelled fields are rejected.", feedback.plot)


def _run_replica_sets(options: KubeControllerManagerOptions) -> tuple[int, list[tuple[float, int]]]:
    """Return the number of workers that synced a ReplicaSet, and the pods created over time."""
    options = copy.deepcopy(options)
    options.generic.controllers = ["replicaset"]
    with closing(Cluster(controllers=())) as cluster:
        for i in range(REPLICA_SETS):
            cluster.apply(workload("ReplicaSet", f"web-{i}", replicas=1))
        cluster.clock.run(run(manager_context(cluster, options)))
        cluster.run_for(1)
        return len({sync.worker for sync in cluster.trace.of(SyncStart)}), pods_created(cluster)


def _plot(series: dict[str, list[tuple[float, int]]]) -> Plot:
    caption = f"{REPLICA_SETS} ReplicaSets need one pod each; each worker creates one pod per step."
    return Plot.lines(series, caption, x="time (s)", y="pods created")


EXERCISES = {
    "validate_workers": check_validate_workers,
    "load_strictly": check_load_strictly,
}
