"""Measure the CPU time of `wait` and `plot`, relative to a `run_for` of the same length.

    python benchmarks/library.py [PODS]

The workloads have PODS pods, by default 1,000, and then a tenth as many. The Deployment is created
and updated, and one in twenty of the Job's pods fails. Each figure is the fastest of five runs,
so it leaves out the imports. The exit status is 1 if a target is missed.
"""

import gc
import sys
import time
from collections.abc import Callable
from typing import Any

from kcm_lite import Cluster, plot, workload

MAX_WAIT = 1.2
MAX_PLOT = 0.5
MAX_GROWTH = 15
FAILURES = {"match": {"owner": "Job", "share": "5%"}, "exit": {"after": "3s..9s", "code": 1}}


def new_cluster(kind: str, pods: int) -> Cluster:
    if kind == "Job":
        manifest = workload(
            kind, "app", completions=pods, parallelism=pods // 10, backoffLimit=pods
        )
    else:
        manifest = workload(kind, "app", replicas=pods)
    manifest["spec"]["template"]["spec"]["containers"][0] |= {
        "env": [{"name": "MODE", "value": "production"}],
        "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}},
        "readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 5},
    }
    cluster = Cluster(nodes=20, job_duration=10, profile={"overrides": [FAILURES]})
    cluster.apply(manifest)
    return cluster


def cpu_seconds(function: Callable[..., object], *args: Any) -> float:
    gc.collect()
    started = time.process_time()
    function(*args)
    return time.process_time() - started


def measure(kind: str, pods: int) -> tuple[float, float, float]:
    """Return the CPU seconds of run_for, wait and plot."""
    ref = f"{kind}/app"
    with new_cluster(kind, pods) as waiting, new_cluster(kind, pods) as running:
        wait = cpu_seconds(waiting.wait, ref)
        run = cpu_seconds(running.run_for, waiting.now)
        if kind == "Deployment":
            waiting.set_image(ref, "app:2")
            running.set_image(ref, "app:2")
            wait += cpu_seconds(waiting.wait, ref)
            run += cpu_seconds(running.run_for, waiting.now - running.now)
        return run, wait, cpu_seconds(plot, waiting, ref)


def fastest(kind: str, pods: int) -> list[float]:
    return [min(times) for times in zip(*(measure(kind, pods) for _ in range(5)), strict=True)]


def main() -> int:
    pods = int(sys.argv[1]) if sys.argv[1:] else 1000
    missed = False
    print("workload    run_for  wait/run  plot/run  growth of wait  growth of plot")
    for kind in ("Deployment", "ReplicaSet", "Job"):
        run, wait, draw = fastest(kind, pods)
        _, small_wait, small_draw = fastest(kind, pods // 10)
        growth = wait / small_wait, draw / small_draw
        print(
            f"{kind:<10} {run:6.2f} s {wait / run:9.2f} {draw / run:9.2f} "
            f"{growth[0]:15.1f} {growth[1]:15.1f}"
        )
        missed |= wait > MAX_WAIT * run or draw > MAX_PLOT * run or max(growth) > MAX_GROWTH
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
