"""Explain why volumes hold a pod back, and what to do about it."""

from collections.abc import Iterator, Sequence, Set

from kcm_lite.api.core import Event, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import OpenObject, controller_of
from kcm_lite.api.objects.storage import (
    NO_PROVISIONER,
    VOLUME_ATTACHMENT,
    allows_multi_attach,
    claim_class,
    pod_claims,
    request_of,
    spec_of,
)
from kcm_lite.api.scheduling.volumes import mismatch
from kcm_lite.controllers.podgc import OUT_OF_SERVICE
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.wording import first_names
from kcm_lite.sim.scheduler.filters import (
    CLAIM_IN_USE,
    NO_VOLUMES,
    VOLUME_AFFINITY_MISMATCH,
    VOLUME_ZONE_MISMATCH,
)
from kcm_lite.sim.storage.scheduling import (
    UNBOUND_IMMEDIATE,
    allows,
    claims_of,
    class_of,
    zones_of,
)
from kcm_lite.sim.storage.state import is_bound
from kcm_lite.trace import ApiWrite

RECREATE = "use strategy: {type: Recreate} to terminate the old pod first"
OWN_CLAIMS = "give each pod its own PVC with a StatefulSet, or use ReadWriteMany"
NOTICEABLE = 30.0  # seconds of waiting for a volume that are worth reporting


def remedy_for_sharing(pods: Sequence[Pod]) -> str:
    """Return what to do about pods that compete for a PVC."""
    owners = (controller_of(pod) for pod in pods)
    sets = {ref.name for ref in owners if ref is not None and ref.kind == "ReplicaSet"}
    rollout = len(sets) == len(pods) == 2 and len({s.rpartition("-")[0] for s in sets}) == 1
    return RECREATE if rollout else OWN_CLAIMS


def _out_of_service(node: str) -> str:
    taint = f"{OUT_OF_SERVICE}=nodeshutdown:NoExecute"
    return f"once {node} is known to be shut down, taint it with {taint}"


# ---- pods that are not scheduled


def binding_problem(cluster: Engine, pod: Pod) -> str:
    """Describe the PVCs that must still be bound after the scheduler has chosen a pod's node."""
    if pod.metadata.uid not in cluster.scheduler.assumed:
        return ""
    names = [claim.metadata.name for claim in claims_of(cluster.storage, pod).delayed]
    return f"waiting for PVC {', '.join(names)} to be bound" if names else ""


def volume_hints(cluster: Engine, pod: Pod, reasons: Set[str]) -> Iterator[str]:
    """Yield the cause and remedy for each PVC that keeps a pod from being scheduled."""
    storage = cluster.storage
    for name, source in pod_claims(pod):
        key = f"{pod.metadata.namespace}/{name}"
        if (claim := storage.claims.get(key)) is None:
            if "ephemeral" not in source and not storage.assumption(key):
                yield f"create the PVC {name}, or correct claimName in the volume {source['name']}"
        elif claim.metadata.deletion_timestamp is not None:
            yield f"create the PVC {name} again after the pods that use it have been deleted"
        elif CLAIM_IN_USE in reasons and "ReadWriteOncePod" in claim.spec.access_modes:
            yield _exclusive_hint(cluster, pod, name)
        elif storage.assumption(key):
            continue
        elif error := cluster.driver.error_of(key):
            yield error
        elif not is_bound(claim):
            if reasons & {UNBOUND_IMMEDIATE, NO_VOLUMES}:
                yield from _unbound_hints(cluster, claim)
        elif (volume := storage.volumes.get(claim.spec.volume_name)) is None:
            yield f"restore the volume {claim.spec.volume_name}, or replace the PVC {name}"
        elif reasons & {VOLUME_AFFINITY_MISMATCH, VOLUME_ZONE_MISMATCH}:
            yield from _location_hints(cluster, name, volume)


def _exclusive_hint(cluster: Engine, pod: Pod, name: str) -> str:
    users = (
        state.pod
        for state in cluster.kubelets.pods.values()
        if state.place is not None and state.pod.metadata.namespace == pod.metadata.namespace
        if any(used == name for used, _ in pod_claims(state.pod))
    )
    if (user := next(users, None)) is None:
        return f"PVC {name} is ReadWriteOncePod"
    remedy = _remedy(cluster, user.spec.node_name, [user, pod])
    return f"PVC {name} is ReadWriteOncePod, and {user.metadata.name} is using it; {remedy}"


def _remedy(cluster: Engine, node: str, pods: Sequence[Pod]) -> str:
    machine = cluster.machines.by_name.get(node)
    return _out_of_service(node) if machine and machine.frozen else remedy_for_sharing(pods)


def _unbound_hints(cluster: Engine, claim: PersistentVolumeClaim) -> Iterator[str]:
    storage, name = cluster.storage, claim_class(claim)
    nodes, storage_class = cluster.machines.by_name.values(), class_of(storage, claim)
    if named := claim.spec.volume_name:
        volume = storage.volumes.get(named)
        why = "it does not exist" if volume is None else mismatch(volume, claim)
        subject = f"PVC {claim.metadata.name} cannot be bound to the volume {named}"
        yield f"{subject}: {why or 'it belongs to another PVC'}"
    elif storage_class is not None and storage_class.extra.get("provisioner") != NO_PROVISIONER:
        if not any(allows(storage_class, machine.labels) for machine in nodes):
            yield (
                f"no node matches allowedTopologies of the StorageClass {name}; "
                "add the labels with --node-label"
            )
    elif volume := next(storage.candidates(claim), None):
        yield from _location_hints(cluster, claim.metadata.name, volume)
    else:
        requested = f"{request_of(claim)}, {' and '.join(claim.spec.access_modes)}"
        kind = f"of the StorageClass {name}" if name else "without a StorageClass"
        other = next(storage.unclaimed(name), None)
        detail = ""
        if other is not None:
            why = mismatch(other, claim) or "its labels do not match the selector"
            detail = f" ({other.metadata.name}: {why})"
        yield (
            f"no available volume {kind} offers {requested}{detail}; "
            "add a PersistentVolume, or use a StorageClass with a provisioner"
        )


def _location_hints(cluster: Engine, claim: str, volume: OpenObject) -> Iterator[str]:
    nodes = cluster.scheduler.volumes.nodes_for(volume)
    if nodes is None or len(nodes) == len(cluster.machines.by_name):
        return
    required = (spec_of(volume).get("nodeAffinity") or {}).get("required") or {}
    rules = [
        f"{each['key']}={','.join(each['values'])}"
        for term in required.get("nodeSelectorTerms") or ()
        for each in term.get("matchExpressions") or ()
        if each.get("operator") == "In"
    ]
    rules += [f"{key}={','.join(values)}" for key, values in zones_of(volume).items()]
    text = f"the volume {volume.metadata.name} for PVC {claim} is restricted to "
    text += f"nodes with {', '.join(dict.fromkeys(rules))}" if rules else "some nodes"
    if not nodes:
        yield f"{text}, and there are none; add one with --node-label or a Node manifest"
    else:
        names = [name for name in cluster.machines.by_name if name in nodes]
        yield f"{text} ({first_names(names)}); make room for the pod there, or add such a node"


# ---- pods that do not start


def _holder(cluster: Engine, pod: Pod) -> tuple[str, str, list[Pod]] | None:
    """Return the PVC that a pod waits for, the node it is attached to, and its users there."""
    kubelets, mounts = cluster.kubelets, cluster.kubelets.mounts
    obstacle = mounts.obstacle(pod)
    if obstacle is None or not obstacle.attachment:
        return None
    volume = mounts.volume_of(obstacle.claim)
    if volume is None or allows_multi_attach(volume):
        return None
    claim = obstacle.claim.partition("/")[2]
    for node, attached in mounts.attached.items():
        if obstacle.attachment in attached:
            users = mounts.users_of(obstacle.claim).items()
            return claim, node, [kubelets.pods[uid].pod for uid, where in users if where == node]
    for attachment in map(spec_of, cluster.objects(VOLUME_ATTACHMENT)):  # on a deleted node
        source, node = attachment.get("source") or {}, attachment.get("nodeName", "")
        name = source.get("persistentVolumeName")
        if name == volume.metadata.name and node_problem(cluster, node):
            return claim, node, []
    return None


def node_problem(cluster: Engine, node: str) -> str:
    """Return what is wrong with a node, or an empty string if its kubelet is running."""
    machine = cluster.machines.by_name.get(node)
    return "no longer exists" if machine is None else "is unreachable" if machine.frozen else ""


def mount_problem(cluster: Engine, pod: Pod) -> str:
    """Return why the PVCs of a scheduled pod are not mounted, or an empty string."""
    if (obstacle := cluster.kubelets.mounts.obstacle(pod)) is None:
        return ""
    if (holder := _holder(cluster, pod)) is None:
        waiting = f"waiting for the volume of PVC {obstacle.claim.partition('/')[2]} to be attached"
        return obstacle.message.rpartition("]: ")[2] or waiting
    claim, node, users = holder
    text = f"Multi-Attach error: the volume of PVC {claim} is still attached to {node}"
    if lost := node_problem(cluster, node):
        return f"{text}, which {lost}"
    return f"{text}, where {users[0].metadata.name} is using it" if users else text


def attachment_lines(cluster: Engine) -> list[str]:
    """Return remedies for the volumes on failed nodes, and report long waits for a volume."""
    if not cluster.storage.volumes:
        return []
    return [*dict.fromkeys(_stranded(cluster)), *_long_waits(cluster)]


def _stranded(cluster: Engine) -> Iterator[str]:
    nodes, mounts = cluster.machines.by_name, cluster.kubelets.mounts
    for state in cluster.kubelets.pods.values() if any(m.frozen for m in nodes.values()) else ():
        node = state.pod.spec.node_name
        if not state.demands.claims or node not in nodes:
            continue
        if state.deleting and nodes[node].frozen and mounts.attached.get(node):
            yield (
                f"the terminating pods on {node} keep their volumes attached while it is "
                f"unreachable; {_out_of_service(node)}"
            )
        elif state.started is None and (holder := _holder(cluster, state.pod)):
            _, other, users = holder
            if other in nodes and nodes[other].frozen and not users:
                yield (
                    f"the volumes on {other} are detached by force six minutes after their pods "
                    f"were deleted; to skip the wait, {_out_of_service(other)}"
                )


def _long_waits(cluster: Engine) -> Iterator[str]:
    since: dict[str, float] = {}
    waits = []
    for write in cluster.trace.of(ApiWrite):
        obj = write.new
        if isinstance(obj, Event) and obj.message.startswith("Multi-Attach error"):
            since.setdefault(obj.involved_object.uid, write.t)
        elif since and isinstance(obj, Pod) and obj.status.phase == "Running":
            began = since.pop(obj.metadata.uid, write.t)
            if write.t - began >= NOTICEABLE:
                waits.append((write.t - began, began, obj.metadata.name))
    if waits:
        seconds, began, name = max(waits)
        more = f"; {len(waits)} pods waited in all" if len(waits) > 1 else ""
        yield (
            f"{name} waited {seconds:.1f} s from {stamp(began)} for its volume to be detached from "
            f"another node (Multi-Attach error){more}"
        )
