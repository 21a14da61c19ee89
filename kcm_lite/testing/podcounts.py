"""Count a workload's total and available pods over the course of a simulation."""

from typing import NamedTuple

from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.engine.lookup import is_custom, kind_with_article
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.manifests.workloadkinds import WORKLOADS
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.report.podhistory import PodHistory


class Count(NamedTuple):
    """The pod counts from time ``t`` onward, excluding terminating pods."""

    t: float
    pods: int
    available: int


def pod_counts(cluster: Cluster, ref: str, namespace: str = "") -> list[Count]:
    """Return the pod counts over time for the workload ``kind/name``.

    The pods of its descendants count too, such as those of a CronJob's Jobs or of a custom
    resource's Deployment. So do the pods of an earlier object with the same name.

    A pod is available once it has been ready for ``minReadySeconds``.

    Raises:
        LookupError: The workload never existed.
        ValueError: ``ref`` is not in the form ``kind/name``, or its kind has no pods.
    """
    return [Count(*count) for count in counts_of(cluster, cluster.locate(ref, namespace))]


def counts_of(cluster: Cluster, target: Target) -> list[tuple[float, int, int]]:
    """Return the time, the active pods and the available pods after each change."""
    resource, namespace, name = target
    created: dict[str, float] = {}
    names = set()
    for write, obj in accepted_writes(cluster.trace, resource=resource.name):
        names.add(f"{obj.metadata.namespace}/{obj.metadata.name}")
        if (obj.metadata.namespace, obj.metadata.name) == (namespace, name):
            created.setdefault(obj.metadata.uid, write.t)
    if not created:
        hint = nearest(f"{namespace}/{name}", sorted(names))
        raise LookupError(f"no {resource.kind} {namespace}/{name} in this run{hint}")
    counts = [(min(created.values()), 0, 0)]
    history = PodHistory(cluster.trace, cluster.now)
    for t, pods, _, available in history.totals(created):
        if (pods, available) == counts[-1][1:]:
            continue
        if t == counts[-1][0]:
            counts.pop()
        counts.append((t, pods, available))
    has_pods = any(pods for _, pods, _ in counts)
    if not has_pods and resource.type not in WORKLOADS and not is_custom(resource):
        raise ValueError(
            f"{kind_with_article(resource)} owns no pods; name a workload, such as "
            '"deployment/web", or count pods by their labels with assert_expected'
        )
    return counts
