"""Find the unschedulable pods of a dump that may get a node without anyone's help."""

import re
from collections.abc import Iterator, Sequence
from datetime import datetime

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.meta import Condition, Object, object_key
from kcm_lite.api.objects.conditions import find_condition, is_ready
from kcm_lite.api.scheduling.resources import pod_requests
from kcm_lite.controllers.deployment.limits import EPOCH, min_available, wanted
from kcm_lite.controllers.deployment.status import DONE, PROGRESSING
from kcm_lite.controllers.deployment.templates import HASH_LABEL
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.manifests.exported import deployment_of
from kcm_lite.sim.report.history import grouped, is_owned_by, owner_uid

_PROVISIONING = ("unbound immediate PersistentVolumeClaims", "waiting for ephemeral volume")
_OCCUPIED = re.compile(
    r"Insufficient |Too many pods|free ports|anti-affinity rules|spread constraints(?! \(missing)"
    "|max volume count|no available disk|ReadWriteOncePod"
)
"""The reasons of the scheduler's filters that another pod can cure by leaving."""

_HOPELESS = re.compile(r"0/(\d+) nodes are available: \1 Preemption is not helpful")
"""Since Kubernetes 1.34, this also tells that a pod requests more than any node has."""


def why_unschedulable(pod: Pod) -> str:
    """Return what the scheduler has said about a pod, if it has found no node."""
    if (scheduled := _scheduled(pod)).status != "False":
        return ""
    why = (scheduled.message or scheduled.reason).partition(". ")[0]
    return f"Pod/{pod.metadata.name} was unschedulable ({why.rstrip('.')})"


def rollout_of(pod: Pod) -> str:
    """Return the key of the Deployment that has made a pod, or an empty string."""
    namespace, name = deployment_of(pod)
    return f"{namespace}/{name}" if name and HASH_LABEL in pod.metadata.labels else ""


def waiting_pods(saved: Sequence[Object]) -> Iterator[str]:
    """Yield the key of each pod that may wait for a retry, preemption, a volume or a peer."""
    deployments = {object_key(obj): obj for obj in saved if isinstance(obj, Deployment)}
    sets = {obj.metadata.uid: obj for obj in saved if isinstance(obj, ReplicaSet)}
    revisions = grouped(sets.values(), owner_uid)
    pods = (obj for obj in saved if isinstance(obj, Pod))
    for key, peers in grouped(pods, lambda pod: rollout_of(pod) or owner_uid(pod)).items():
        placed = [pod for pod in peers if key and pod.spec.node_name and not is_pod_terminal(pod)]
        will_end = any(pod.metadata.deletion_timestamp or is_owned_by(pod, Job) for pod in placed)
        for pod in filter(why_unschedulable, peers):
            owner = deployments.get(key) or sets.get(owner_uid(pod))
            history = revisions.get(owner.metadata.uid, []) if owner else []
            scheduled = _scheduled(pod)
            lacks_room = _blames_other_pods(scheduled.message)
            if (
                scheduled.reason == "SchedulerError"
                or pod.status.nominated_node_name
                or any(text in scheduled.message for text in _PROVISIONING)
                or (lacks_room and will_end)
                or (lacks_room and rollout_of(pod) and _makes_room(pod, placed, owner, history))
            ):
                yield object_key(pod)


def _blames_other_pods(message: str) -> bool:
    return bool(_OCCUPIED.search(message)) and not _HOPELESS.search(message)


def _makes_room(pod: Pod, placed: list[Pod], owner: Object | None, sets: list[ReplicaSet]) -> bool:
    """Return whether a rollout is going to delete an old pod, or may just have deleted one."""
    updated = [peer for peer in placed if owner_uid(peer) == owner_uid(pod)]
    old = [peer.spec for peer in placed if owner_uid(peer) != owner_uid(pod)]
    if old and _can_proceed(owner, placed, updated):
        return True

    # The scheduler takes a moment to retry a pod, during which its message is out of date.
    if isinstance(owner, Deployment):
        progress = find_condition(owner.status.conditions, PROGRESSING)
        has_deleted_none = not updated and len(placed) >= wanted(owner)
        if has_deleted_none or (progress and progress.reason == DONE):
            return False
    old = old or [rs.spec.template.spec for rs in sets if rs.metadata.uid != owner_uid(pod)]
    if old:
        return any(_fits_in_place_of(pod.spec, spec) for spec in old)
    return any(_scheduling_time(peer) > _scheduling_time(pod) for peer in updated)


def _can_proceed(owner: Object | None, placed: list[Pod], updated: list[Pod]) -> bool:
    if isinstance(owner, Deployment):
        return len(placed) > min_available(owner)
    # The rollout's limits are unknown, so only a new pod that is on its way shows progress.
    if isinstance(owner, ReplicaSet):
        return owner.status.available_replicas < len(updated)
    return not all(map(is_ready, updated))


def _fits_in_place_of(new: PodSpec, old: PodSpec) -> bool:
    """Return whether a pod selects the same nodes as another, and requests no more."""
    if (new.node_selector, new.affinity) != (old.node_selector, old.affinity):
        return False
    freed = {name: amount.nanos for name, amount in pod_requests(old).items()}
    return all(amount.nanos <= freed.get(name, 0) for name, amount in pod_requests(new).items())


def _scheduling_time(pod: Pod) -> datetime:
    return _scheduled(pod).last_transition_time or EPOCH


def _scheduled(pod: Pod) -> Condition:
    return find_condition(pod.status.conditions, "PodScheduled") or Condition()
