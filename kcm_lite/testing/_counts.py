"""Count the pods of every object that has had one name."""

from __future__ import annotations

from kcm_lite.sim._library.lookup import is_custom, kind_with_article
from kcm_lite.sim._loader.whatif import WORKLOADS
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.report._common.history import accepted_writes
from kcm_lite.sim.report._common.podhistory import PodHistory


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
