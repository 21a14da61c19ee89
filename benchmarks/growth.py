"""Measure how the CPU time of each operation grows when a workload is ten times as large.

    python benchmarks/growth.py [WORKLOAD ...] [--repeat 3]

The two sizes alternate, each in a new process, and each figure is the fastest of its runs. The exit
status is 1 if an operation costs more than twelve times as much at the larger size. Operations that
take under 10 ms even then are not judged.

See book/reference/performance.md for results.
"""

import argparse
import gc
import io
import json
import time
from collections.abc import Callable, Iterator
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from runs import apart

from kcm_lite import Cluster, Sandbox, plot, to_pandas, workload
from kcm_lite.cli import main as kcm_lite
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config

MAX_GROWTH = 12
SHORTEST = 0.01

type Manifest = dict[str, Any]
type Operations = Iterator[tuple[str, Callable[[], object]]]


class Case(NamedTuple):
    """Workloads that are created, and then updated unless they run to completion.

    Attributes:
        seconds: How long to simulate. With 0, the run lasts until the workloads are complete.
    """

    manifests: list[Manifest]
    nodes: int = 20
    seconds: int = 0


def apps(kind: str, count: int, **spec: Any) -> list[Manifest]:
    return [workload(kind, f"app-{number}", **spec) for number in range(count)]


def jobs(count: int, completions: int, command: str = "sleep 5") -> list[Manifest]:
    return apps("Job", count, command=command, completions=completions, parallelism=10)


def stateful_sets(count: int, replicas: int) -> list[Manifest]:
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"metadata": {"name": "data"}, "spec": storage}
    return apps("StatefulSet", count, replicas=replicas, volumeClaimTemplates=[claim])


def cron_jobs(count: int, command: str = "sleep 5") -> list[Manifest]:
    def every_minute(job: Manifest) -> Manifest:
        spec = {"schedule": "* * * * *", "jobTemplate": {"spec": job["spec"]}}
        return job | {"kind": "CronJob", "spec": spec}

    return [every_minute(job) for job in jobs(count, 1, command)]


def autoscaled(count: int) -> list[Manifest]:
    """Return Deployments in one namespace, each with a HorizontalPodAutoscaler."""
    manifests = apps("Deployment", count, replicas=3)
    for deployment in manifests[:]:
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        container["resources"] = {"requests": {"cpu": "100m"}}
        name = deployment["metadata"]["name"]
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
        manifests.append(
            {
                "apiVersion": "autoscaling/v2",
                "kind": "HorizontalPodAutoscaler",
                "metadata": {"name": name},
                "spec": {"scaleTargetRef": target, "minReplicas": 3, "maxReplicas": 6},
            }
        )
    return manifests


def ref_of(manifest: Manifest) -> str:
    return f"{manifest['kind']}/{manifest['metadata']['name']}"


def is_updated(manifest: Manifest) -> bool:
    return manifest["kind"] not in ("Job", "CronJob")


def play(cluster: Cluster, case: Case) -> None:
    """Create the workloads and wait for each. Then update one at a time, and wait for it."""
    cluster.apply(case.manifests)
    if case.seconds:
        cluster.run_for(case.seconds)
        return
    for manifest in case.manifests:
        cluster.wait(ref_of(manifest), timeout="10d")
    for manifest in filter(is_updated, case.manifests):
        cluster.set_image(ref_of(manifest), "app:2")
        cluster.wait(ref_of(manifest), timeout="10d")


def library(cluster: Cluster, case: Case, name: str) -> Operations:
    ref = ref_of(case.manifests[0])
    yield name, partial(play, cluster, case)
    yield "plot", partial(plot, cluster, ref)
    yield "to_pandas", lambda: [to_pandas(cluster, t) for t in (ref, "pods", "events", "writes")]
    yield "explain", lambda: str(cluster.explain(ref))
    yield "timeline", lambda: str(cluster.timeline())


def simulate(*arguments: object) -> None:
    with redirect_stdout(io.StringIO()) as report:
        status = kcm_lite(["simulate", *map(str, arguments)])
    assert status == 0, report.getvalue()


def command(case: Case, folder: Path) -> Operations:
    """Update all workloads together, and write every report."""
    old, new = folder / "old.json", folder / "new.json"
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": case.manifests})
    old.write_text(text, encoding="utf-8")
    new.write_text(text.replace("app:1", "app:2"), encoding="utf-8")
    arguments = [old, "--nodes", case.nodes, "--until", case.seconds or "10d"]
    if is_updated(case.manifests[0]):
        arguments += ["--apply", new]
    reports = [f"--{form}={folder / form}" for form in ("json", "html", "markdown")]
    yield "simulate", partial(simulate, *arguments, *reports)


def full_manager(case: Case, folder: Path) -> Operations:
    with Cluster(nodes=case.nodes) as cluster:
        yield from library(cluster, case, "Cluster")
    yield from command(case, folder)


def small_manager(case: Case, folder: Path) -> Operations:
    with Sandbox(nodes=case.nodes).start(run, new_config()) as sandbox:
        yield from library(sandbox, case, "Sandbox")


def unavailable(case: Case, folder: Path) -> Operations:
    """Keep a Deployment unavailable for the same time, for each of three causes."""
    (manifest,) = case.manifests

    def never_ready() -> None:
        with Cluster(profile={"neverReady": True}) as cluster:
            play(cluster, case)

    def crash_loop() -> None:
        with Cluster() as cluster:
            play(cluster, case._replace(manifests=apps("Deployment", 1, command="sleep 5; exit 1")))

    def no_capacity() -> None:
        with Cluster(nodes=1, node={"allocatable": {"pods": 2}}) as cluster:
            cluster.apply(manifest)
            cluster.wait(ref_of(manifest))
            cluster.scale(ref_of(manifest), 3)
            cluster.run_for(case.seconds)

    yield "never ready", never_ready
    yield "crash loop", crash_loop
    yield "no capacity", no_capacity


def rollouts(case: Case, folder: Path) -> Operations:
    """Apply each version of a Deployment as soon as the previous one has rolled out."""

    def loop() -> None:
        with Cluster(nodes=case.nodes) as cluster:
            for manifest in case.manifests:
                cluster.apply(manifest)
                cluster.wait(ref_of(manifest))

    yield "apply, wait", loop


def versions(count: int) -> list[Manifest]:
    spec: Manifest = {"replicas": 3, "revisionHistoryLimit": 2}
    return [workload("Deployment", "web", image=f"app:{n}", **spec) for n in range(count)]


def scenario(case: Case, folder: Path) -> Operations:
    """Update one Deployment every ten seconds, with three assertions about each."""
    actions, assertions = [], []
    for number, manifest in enumerate(case.manifests):
        at, name, ref = 200 + 10 * number, manifest["metadata"]["name"], ref_of(manifest)
        change = {"do": "setImage", "kind": "Deployment", "name": name, "image": "app:2"}
        actions.append({"at": at, **change})
        assertions += [
            {"at": at + 9, "object": ref, "path": "status.observedGeneration", "equals": 2},
            {"object": ref, "verdict": "complete"},
            {"object": ref, "path": "status.updatedReplicas", "equals": 3},
        ]
        manifest["metadata"]["namespace"] = "growth"
    document = {"id": "growth", "objects": case.manifests, "actions": actions, "expect": assertions}
    path = folder / "scenario.json"
    path.write_text(json.dumps(document | {"until": at + 60}), encoding="utf-8")
    yield "simulate", partial(simulate, path)


WORKLOADS: dict[str, tuple[int, Callable[[Case, Path], Operations], Callable[[int], Case]]] = {
    "deployments": (50, full_manager, lambda n: Case(apps("Deployment", n, replicas=10))),
    "replicas": (1000, full_manager, lambda n: Case(apps("Deployment", 1, replicas=n))),
    "completions": (2000, full_manager, lambda n: Case(jobs(1, n))),
    "jobs": (50, full_manager, lambda n: Case(jobs(n, 10))),
    "statefulsets": (30, full_manager, lambda n: Case(stateful_sets(n, 3))),
    "ordinals": (50, full_manager, lambda n: Case(stateful_sets(1, n))),
    "daemonsets": (10, full_manager, lambda n: Case(apps("DaemonSet", n))),
    "nodes": (100, full_manager, lambda n: Case(apps("DaemonSet", 1), nodes=n)),
    "cronjobs": (20, full_manager, lambda n: Case(cron_jobs(n), seconds=600)),
    "minutes": (240, full_manager, lambda n: Case(cron_jobs(1), seconds=60 * n)),
    "active-jobs": (
        60,
        command,
        lambda n: Case(cron_jobs(1, "sleep infinity"), seconds=60 * n),
    ),
    "autoscalers": (4, command, lambda n: Case(autoscaled(n), seconds=600)),
    "unavailable-minutes": (60, unavailable, lambda n: Case(apps("Deployment", 1), seconds=60 * n)),
    "rollouts": (10, rollouts, lambda n: Case(versions(n))),
    "scenario": (50, scenario, lambda n: Case(apps("Deployment", n, replicas=3))),
    "small-deployments": (10, small_manager, lambda n: Case(apps("Deployment", n, replicas=10))),
    "small-completions": (200, small_manager, lambda n: Case(jobs(1, n))),
}
"""The usual size of each workload, what is timed, and the workload at a size."""


def measure(name: str, size: int) -> dict[str, float]:
    """Return the CPU seconds of each operation."""
    _, operations, case = WORKLOADS[name]
    seconds = {}
    for each in 2, size:  # the first run pays for the imports
        with TemporaryDirectory() as folder:
            for operation, function in operations(case(each), Path(folder)):
                gc.collect()
                started = time.process_time()
                function()
                seconds[operation] = time.process_time() - started
    return seconds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("names", nargs="*", metavar="WORKLOAD", help=", ".join(WORKLOADS))
    parser.add_argument("--repeat", type=int, default=3)
    args = parser.parse_args()
    if unknown := [name for name in args.names if name not in WORKLOADS]:
        parser.error(f"unknown workload {unknown[0]}; available: {', '.join(WORKLOADS)}")
    has_missed = False
    print(f"{'workload':<24} {'operation':<13} {'cpu s':>7} {'10 times':>8} {'growth':>6}")
    for name in args.names or WORKLOADS:
        size = WORKLOADS[name][0]
        rounds = [[apart(measure, name, n) for n in (size, 10 * size)] for _ in range(args.repeat)]
        for operation in rounds[0][0]:
            usual, large = (min(pair[side][operation] for pair in rounds) for side in (0, 1))
            is_miss = large > max(MAX_GROWTH * usual, SHORTEST)
            has_missed |= is_miss
            figures = f"{usual:7.3f} {large:8.3f} {large / usual:6.1f}{'  missed' * is_miss}"
            print(f"{f'{size} {name}':<24} {operation:<13} {figures}", flush=True)
    return int(has_missed)


if __name__ == "__main__":
    raise SystemExit(main())
