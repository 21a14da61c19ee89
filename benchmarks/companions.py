"""Measure how a rollout's CPU time grows with a Service, a disruption budget or a larger workload.

    python benchmarks/companions.py [--large | --sizes 100 1000] [--repeat 3] [--json FILE]

Each run creates a workload and updates its image with the default client rate limits, so its pods
change one at a time and every change triggers a sync. Each row compares two runs. The exit status
is 1 if a ratio exceeds its target.
"""

import argparse
from collections.abc import Sequence
from statistics import fmean
from typing import Any, NamedTuple

from runs import apart, costs, finish

LABELS = {"app.kubernetes.io/name": "web", "app.kubernetes.io/instance": "shop"}
PROBE = {"httpGet": {"path": "/healthz", "port": "http"}, "periodSeconds": 5}
CONTAINER = {
    "name": "web",
    "image": "web:1",
    "ports": [{"name": "http", "containerPort": 8080}, {"name": "metrics", "containerPort": 9090}],
    "readinessProbe": PROBE,
    "livenessProbe": PROBE,
    "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}},
}
PORTS = [
    {"name": "http", "port": 80, "targetPort": "http"},
    {"name": "metrics", "port": 9090, "targetPort": "metrics"},
]
SERVICE, PDB, QUOTA = "Service", "PodDisruptionBudget", "ResourceQuota"
COMPANIONS: dict[str, tuple[str, dict[str, Any]]] = {
    SERVICE: ("v1", {"selector": LABELS, "ports": PORTS}),
    PDB: ("policy/v1", {"selector": {"matchLabels": LABELS}, "maxUnavailable": 1}),
    QUOTA: ("v1", {"hard": {"pods": "1M"}}),
}
CLAIM = {
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


class Rollout(NamedTuple):
    """A workload, its number of pods, and the kinds of the objects that accompany it."""

    kind: str
    pods: int
    beside: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " + ".join([f"{self.kind} {self.pods:,}", *self.beside]).replace(PDB, "PDB")


type Comparison = tuple[Rollout, Rollout, float | None]
"""A rollout, its baseline, and the target for the ratio of their CPU times."""

USUAL: list[Comparison] = [
    (Rollout("Deployment", 1_000, (SERVICE,)), Rollout("Deployment", 1_000), 3),
    (Rollout("Deployment", 800, (SERVICE, PDB)), Rollout("Deployment", 800), 4),
    (Rollout("StatefulSet", 400, (SERVICE,)), Rollout("StatefulSet", 100, (SERVICE,)), 5),
    (Rollout("DaemonSet", 400), Rollout("DaemonSet", 100), 5),
    (Rollout("Deployment", 1_000, (QUOTA,)), Rollout("Deployment", 1_000), None),
]
LARGE: list[Comparison] = [
    (Rollout("Deployment", 10_000, (SERVICE,)), Rollout("Deployment", 10_000), None),
    (Rollout("Deployment", 8_000, (SERVICE, PDB)), Rollout("Deployment", 8_000), None),
    (Rollout("StatefulSet", 1_000, (SERVICE,)), Rollout("StatefulSet", 100, (SERVICE,)), None),
    (Rollout("DaemonSet", 1_000), Rollout("DaemonSet", 100), None),
]


def sized(sizes: Sequence[int]) -> list[Comparison]:
    """Compare a Deployment of each size with and without each accompanying object."""
    return [
        (Rollout("Deployment", pods, (kind,)), Rollout("Deployment", pods), None)
        for pods in sizes
        for kind in COMPANIONS
    ]


def manifests(rollout: Rollout) -> list[dict[str, Any]]:
    """Return the manifests of the accompanying objects and of the workload."""
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [CONTAINER]}}
    spec: dict[str, Any] = {"selector": {"matchLabels": LABELS}, "template": template}
    if rollout.kind != "DaemonSet":
        spec["replicas"] = rollout.pods
    if rollout.kind == "StatefulSet":
        spec |= {"serviceName": "web", "volumeClaimTemplates": [CLAIM]}
    specs = {kind: COMPANIONS[kind] for kind in rollout.beside} | {rollout.kind: ("apps/v1", spec)}
    meta = {"name": "web", "labels": LABELS}
    return [
        {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}
        for kind, (version, spec) in specs.items()
    ]


def rolled(rollout: Rollout) -> dict[str, Any]:
    """Create a workload and update its image, and report the cost."""
    from kcm_lite.sim.cluster import Cluster

    def run(rollout: Rollout) -> Cluster:
        per_node = rollout.kind == "DaemonSet"
        nodes = rollout.pods if per_node else max(3, rollout.pods // 30)
        cluster, name = Cluster(nodes=nodes, detail=False), f"{rollout.kind.lower()}/web"
        for manifest in manifests(rollout):
            cluster.apply(manifest)
        cluster.settle(until=360_000)
        cluster.set_image(name, {"*": "web:2"})
        cluster.settle(until=720_000)
        status = cluster.object(name).status
        updated = status.updated_number_scheduled if per_node else status.updated_replicas
        assert updated == rollout.pods
        return cluster

    run(rollout._replace(pods=3)).close()  # one-time costs would make the ratios look better
    return {"rollout": str(rollout), "pods": rollout.pods, **costs(lambda: run(rollout))}


def averaged(runs: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Return a result with the mean CPU time. The minimum would favor the shorter of two runs."""
    return {**runs[0], "cpu": fmean(run["cpu"] for run in runs)}


def main() -> int:
    """Measure and print the table."""
    options = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    sizes = options.add_mutually_exclusive_group()
    sizes.add_argument("--large", action="store_true", help="use ten times the smaller size")
    sizes.add_argument("--sizes", type=int, nargs="+", help="roll Deployments of these sizes")
    options.add_argument("--repeat", type=int, default=3)
    options.add_argument("--json", metavar="FILE")
    args = options.parse_args()
    runs: list[dict[str, Any]] = []
    missed = False
    print(f"{'rollout':<34} {'cpu s':>6}  {'baseline':<26} {'cpu s':>6} {'ratio':>6} {'target':>6}")
    for rollout, baseline, target in LARGE if args.large else sized(args.sizes or ()) or USUAL:
        # Alternate the two runs, so that a change in the machine's speed affects both.
        pairs = [(apart(rolled, rollout), apart(rolled, baseline)) for _ in range(args.repeat)]
        run, base = (averaged(side) for side in zip(*pairs, strict=True))
        run["ratio"] = ratio = run["cpu"] / base["cpu"]
        missed |= target is not None and ratio > target
        runs += [run, base]
        print(
            f"{rollout!s:<34} {run['cpu']:>6.2f}  {baseline!s:<26} {base['cpu']:>6.2f}"
            f" {ratio:>6.1f} {target or '':>6}",
            flush=True,
        )
    return finish(args.json, runs, "pods", {}) or int(missed)


if __name__ == "__main__":
    raise SystemExit(main())
