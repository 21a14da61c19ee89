"""Measure the time and memory needed to start the pods of a ReplicaSet.

    python benchmarks/replicaset.py [--sizes 100 1000 10000] [--pods-per-node 100] [--repeat 3]
                                    [--json FILE]

A run lasts from the creation of the ReplicaSet until its status reports that all pods are ready.
Client rate limiting is disabled, and only writes are traced.

Each run uses a new process, so that its peak memory is measured separately. The run with the lowest
CPU time is reported. The simulation uses one thread, so CPU time approximates the elapsed time on
an idle machine.

To compare the time per pod in a large cluster with that in a cluster one tenth the size, run:

    python benchmarks/replicaset.py --sizes 15000 150000 --pods-per-node 30 --repeat 1
"""

from typing import Any

from runs import HEAD, best, costs, finish, parser, print_row, web

AIMS = {1_000: (0.5, 400.0), 10_000: (5.0, 400.0), 150_000: (30.0, 800.0)}
GROWTH = 1.2
"""The maximum ratio of the time per pod to that at the previous size, for 10,000 pods or more."""


def all_ready(pods: int, pods_per_node: int) -> dict[str, Any]:
    """Create a ReplicaSet and run the cluster until all its pods are ready."""
    from kcm_lite.sim.cluster import Cluster

    def run() -> Cluster:
        cluster = Cluster(nodes=max(3, pods // pods_per_node), qps=0, detail=False)
        cluster.apply(web("ReplicaSet", pods))
        while cluster.object("rs/web").status.ready_replicas < pods:
            cluster.run_for(0.25)
            assert cluster.now < 600, "the pods never get ready"
        return cluster

    return {"pods": pods, **costs(run)}


def main() -> int:
    """Run the benchmark, print the table, and return 1 if a target is missed."""
    options = parser(__doc__, [100, 1_000, 10_000])
    options.add_argument("--pods-per-node", type=int, default=100)
    args = options.parse_args()
    runs: list[dict[str, Any]] = []
    print(HEAD)
    for pods in args.sizes:
        run = best(args.repeat, all_ready, pods, args.pods_per_node)
        print_row(run, (runs or [run])[-1])
        runs.append(run)
    return finish(args.json, runs, "pods", AIMS, GROWTH)


if __name__ == "__main__":
    raise SystemExit(main())
