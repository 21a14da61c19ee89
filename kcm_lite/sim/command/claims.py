"""Detect ReadWriteOnce volumes that pods on different nodes use concurrently.

Volume attachment is not simulated, so these pods start normally. In a real cluster, the second pod
would wait for the first to release the volume.
"""

from __future__ import annotations

from kcm_lite.api.claims import PersistentVolumeClaim
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.trace import ApiWrite

ALONE = {"ReadWriteOnce", "ReadWriteOncePod"}


def shared_claims(cluster: Cluster) -> list[str]:
    """Return a warning for each ReadWriteOnce PVC that several nodes used concurrently."""
    alone = {
        (claim.metadata.namespace, claim.metadata.name)
        for claim in cluster.objects(PersistentVolumeClaim, namespace="")
        if {*claim.spec.access_modes} <= ALONE
    }
    users: dict[tuple[str, str], dict[str, Pod]] = {key: {} for key in alone}
    found: dict[tuple[str, str], str] = {}
    for write in cluster.trace.of(ApiWrite, resource="pods") if alone else ():
        pod = write.new if write.new is not None else write.old
        if not isinstance(pod, Pod) or not pod.spec.node_name:
            continue
        for key in _claims_of(pod) & alone - found.keys():
            if write.new is None or is_pod_terminal(pod):
                users[key].pop(pod.metadata.uid, None)
                continue
            users[key][pod.metadata.uid] = pod
            if len({user.spec.node_name for user in users[key].values()}) > 1:
                found[key] = _told(key[1], [*users[key].values()], write.t)
    return [found[key] for key in sorted(found)]


def _claims_of(pod: Pod) -> set[tuple[str, str]]:
    sources = (volume.get("persistentVolumeClaim") for volume in pod.spec.volumes)
    return {(pod.metadata.namespace, source["claimName"]) for source in sources if source}


def _told(claim: str, pods: list[Pod], when: float) -> str:
    first, second = (f"{pod.metadata.name} on {pod.spec.node_name}" for pod in pods[-2:])
    line = (
        f"PVC {claim} is ReadWriteOnce, but {second} needs it at {stamp(when)} while {first} "
        "is using it; with most volume types, the new pod would be blocked (Multi-Attach error)"
    )
    owners = [ref for pod in pods if (ref := controller_of(pod)) is not None]
    if len({ref.uid for ref in owners if ref.kind == "ReplicaSet"}) > 1:
        line += "; use strategy: {type: Recreate} to terminate the old pod first"
    return line
