"""Count a workload's total and available pods over the course of a simulation."""

from __future__ import annotations

from typing import NamedTuple

from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.apps import Deployment
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.report.deployments import measure
from kcm_lite.trace import ApiWrite


class Count(NamedTuple):
    """The pod counts from time ``t`` onward, excluding terminating pods."""

    t: float
    pods: int
    available: int


def pod_counts(cluster: Cluster, ref: str, namespace: str = "") -> list[Count]:
    """Return the pod counts over time for the workload ``kind/name``.

    A Deployment's pod is available once it has been ready for ``minReadySeconds``. For other
    workloads, a pod counts as available as soon as it is ready.

    Raises:
        LookupError: The workload never existed.
        ValueError: ``ref`` is not in the form ``kind/name``.
    """
    resource, where, name = cluster.locate(ref, namespace)
    if resource.type is Deployment:
        found = measure(cluster.trace, f"{where}/{name}")
        return [Count(p.t, p.pods, p.available) for p in found.points]
    uid, out = "", list[Count]()
    pods: dict[str, bool] = {}  # availability by pod UID
    for w in cluster.trace.of(ApiWrite):
        obj = w.new if w.new is not None else w.old
        if obj is None or w.code >= 300:
            continue
        meta = obj.metadata
        if isinstance(obj, resource.type) and (meta.namespace, meta.name) == (where, name):
            uid = meta.uid
            out = out or [Count(w.t, 0, 0)]
        elif isinstance(obj, Pod) and uid:
            owner = controller_of(obj)
            if w.new is not None and owner is not None and owner.uid == uid and is_pod_active(obj):
                pods[meta.uid] = is_ready(obj)
            elif pods.pop(meta.uid, None) is None:
                continue
            now = Count(w.t, len(pods), sum(pods.values()))
            if now[1:] != out[-1][1:]:
                out.append(now)
    if not out:
        raise LookupError(f"no {resource.kind} {where}/{name} in this run")
    return out
