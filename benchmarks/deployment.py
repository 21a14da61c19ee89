"""Measure a Deployment rollout, and compare it with a real control plane and with SimPy.

    python benchmarks/deployment.py [--sizes 1000 3000 10000] [--repeat 3] [--json FILE]

A run creates a Deployment, waits until all pods are available, changes the image, and waits until
the last old pod is deleted. maxSurge and maxUnavailable are both 25%. Client rate limiting is
disabled, and only writes are traced.

Each run uses a new process, so that its peak memory is measured separately. The run with the lowest
CPU time is reported. The simulation uses one thread, so CPU time approximates the elapsed time on
an idle machine.

``real`` is the recorded time of a v1.36.2 control plane with fake kubelets for the same task.
SimPy's event rate is measured as a baseline. A write costs more than a SimPy event, because it also
involves validation, storage, watch delivery, a cache update and a response.
"""

import time
from collections.abc import Callable, Generator
from typing import Any

from runs import HEAD, apart, best, costs, finish, parser, print_row, web

AIMS = {1_000: (1.5, 300.0), 3_000: (5.0, 300.0)}
GROWTH = 1.3
"""The maximum ratio of the time per pod at 10,000 pods to that at 1,000."""

REAL = {
    1_000: {"20 qps, the default": 150.0, "1000 qps": 14.0},
    3_000: {"1000 qps": 44.0},
}
"""The seconds that a real control plane took, by replica count and client rate limit."""


def created_and_rolled(pods: int) -> dict[str, Any]:
    """Create a Deployment and roll out a new image, and return the combined cost."""
    from kcm_lite.sim.cluster import Cluster

    def done(status: Any) -> bool:
        counts = {status.replicas, status.updated_replicas, status.available_replicas}
        observed = status.observed_generation == 2
        return observed and counts == {pods} and not status.terminating_replicas

    def run() -> Cluster:
        cluster = Cluster(nodes=max(3, pods // 100), qps=0, detail=False)
        manifest = web("Deployment", pods)
        cluster.apply(manifest)
        _run_until(cluster, lambda status: status.available_replicas == pods)
        manifest["spec"]["template"]["spec"]["containers"][0]["image"] = "web:2"
        cluster.apply(manifest)
        _run_until(cluster, done)
        return cluster

    return {"pods": pods, **costs(run)}


def _run_until(cluster: Any, done: Callable[[Any], bool]) -> None:
    while not done(cluster.object("deploy/web").status):
        cluster.run_for(0.25)
        assert cluster.now < 600, "the rollout does not end"


def simpy_events_per_second(processes: int = 2_000, steps: int = 100) -> float:
    """Return SimPy's event rate for processes that only sleep."""
    import simpy

    env = simpy.Environment()

    def wait(number: int) -> Generator[Any, Any]:
        for _ in range(steps):
            yield env.timeout(1 + number % 7)

    for number in range(processes):
        env.process(wait(number))
    busy = time.process_time()
    env.run()
    return processes * steps / (time.process_time() - busy)


def main() -> int:
    """Run the benchmark, print the table, and return 1 if a target is missed."""
    args = parser(__doc__, [1_000, 3_000, 10_000]).parse_args()
    runs: list[dict[str, Any]] = []
    print(HEAD)
    for pods in args.sizes:
        run = best(args.repeat, created_and_rolled, pods)
        print_row(run, (runs or [run])[0])
        runs.append(run)
        for limit, seconds in REAL.get(pods, {}).items():
            times = seconds / run["cpu"]
            print(f"         real, {limit}: {seconds:g} s, {times:.0f} times as long")
    events = max(apart(simpy_events_per_second) for _ in range(args.repeat))
    print(f"SimPy: {events:,.0f} bare events a second")
    return finish(args.json, runs, "pods", AIMS, GROWTH, simpy_events_per_second=events)


if __name__ == "__main__":
    raise SystemExit(main())
