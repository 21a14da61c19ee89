"""Measure the overhead that a Service, a disruption budget or a quota adds to a rollout.

    python benchmarks/companions.py [--sizes 100 1000] [--repeat 3] [--json FILE]

A Deployment is created and updated with the default client rate limits, so its pods change one at a
time. As in Kubernetes, the controllers for these objects examine all matching pods after each
change, so their cost grows quadratically with the replica count.

See book/performance.md for results.
"""

from __future__ import annotations

from typing import Any

from runs import best, costs, finish, parser, web

LABELS = {"app": "web"}
COMPANIONS: dict[str, tuple[str, dict[str, Any]]] = {
    "Service": ("v1", {"selector": LABELS, "ports": [{"port": 80}]}),
    "PodDisruptionBudget": (
        "policy/v1",
        {"selector": {"matchLabels": LABELS}, "maxUnavailable": 1},
    ),
    "ResourceQuota": ("v1", {"hard": {"pods": "1M"}}),
}


def rolled(pods: int, kind: str) -> dict[str, Any]:
    """Create and update a Deployment, together with an object of the given kind, if any."""
    from kcm_lite.sim.cluster import Cluster

    def run() -> Cluster:
        cluster = Cluster(nodes=max(3, pods // 30), detail=False)
        if kind:
            version, spec = COMPANIONS[kind]
            meta = {"name": "web"}
            cluster.apply({"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec})
        cluster.apply(web("Deployment", pods))
        cluster.settle(until=36_000)
        cluster.set_image("deployment/web", {"*": "web:2"})
        cluster.settle(until=72_000)
        assert cluster.object("deployment/web").status.updated_replicas == pods
        return cluster

    return {"pods": pods, "beside": kind, **costs(run)}


def main() -> int:
    """Measure and print the table."""
    args = parser(__doc__, [100, 1_000]).parse_args()
    runs: list[dict[str, Any]] = []
    print(f"{'pods':>7}  {'beside':<20} {'cpu s':>7} {'MB':>5} {'ratio':>6}")
    for pods in args.sizes:
        found = [best(args.repeat, rolled, pods, kind) for kind in ("", *COMPANIONS)]
        for run in found:
            print(
                f"{pods:>7,}  {run['beside'] or 'nothing':<20} {run['cpu']:>7.2f}"
                f" {run['megabytes']:>5.0f} {run['cpu'] / found[0]['cpu']:>6.1f}"
            )
        runs += found
    return finish(args.json, runs, "pods", {})


if __name__ == "__main__":
    raise SystemExit(main())
