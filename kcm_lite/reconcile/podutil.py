"""Pod state predicates, and an index of pods by controller.

See: chapter *ReplicaSet in depth*; upstream ``pkg/api/v1/pod`` and ``controller_utils.go``.
"""

from collections.abc import Iterable
from datetime import datetime

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Condition, Object, OwnerReference, controller_of
from kcm_lite.api.objects.conditions import find_condition, is_ready
from kcm_lite.api.objects.timestamps import add_seconds
from kcm_lite.api.selectors import Selector
from kcm_lite.client.cache import Indexer
from kcm_lite.clock import Clock

TERMINAL = ("Succeeded", "Failed")


def is_pod_terminal(pod: Pod) -> bool:
    """Return whether all of the pod's containers have stopped and will not be restarted."""
    return pod.status.phase in TERMINAL


def is_pod_active(pod: Pod) -> bool:
    """Return whether the pod has neither finished nor been marked for deletion."""
    return pod.metadata.deletion_timestamp is None and pod.status.phase not in TERMINAL


def is_pod_terminating(pod: Pod) -> bool:
    """Return whether the pod is marked for deletion but has not finished yet."""
    return pod.metadata.deletion_timestamp is not None and pod.status.phase not in TERMINAL


def pod_ready_condition(pod: Pod) -> Condition | None:
    """Return the pod's Ready condition (the first, if there are several)."""
    return find_condition(pod.status.conditions, "Ready")


def is_pod_ready(pod: Pod) -> bool:
    """Return whether the pod's Ready condition is True."""
    return is_ready(pod)


def is_pod_available(pod: Pod, min_ready_seconds: int, now: datetime) -> bool:
    """Return whether the pod has been ready for at least ``min_ready_seconds``."""
    condition = pod_ready_condition(pod)
    if condition is None or condition.status != "True":
        return False
    if min_ready_seconds == 0:
        return True
    since = condition.last_transition_time
    return since is not None and (now - since).total_seconds() >= min_ready_seconds


def next_availability_check(
    ready_since: datetime | None, min_ready_seconds: int, now: datetime
) -> float | None:
    """Return the seconds until a pod becomes available, or None if there is nothing to wait for."""
    if ready_since is None or min_ready_seconds <= 0:
        return None
    due = (add_seconds(ready_since, min_ready_seconds) - now).total_seconds()
    return due if due > 0 else None


def find_min_next_availability_check(
    ready_since: Iterable[datetime | None],
    min_ready_seconds: int,
    evaluated: datetime,
    clock: Clock,
) -> float | None:
    """Return the number of seconds until the next of these ready pods becomes available.

    Args:
        ready_since: The time at which each pod became ready.
        min_ready_seconds: How long a pod must be ready before it is available.
        evaluated: The time at which the owner's status was computed. If a pod has become
            available since then, the result is 0.
        clock: The clock that is used to compute the remaining delay.
    """
    waiting = [
        since
        for since in ready_since
        if next_availability_check(since, min_ready_seconds, evaluated) is not None
    ]
    if not waiting:
        return None
    first = min(since for since in waiting if since is not None)
    return next_availability_check(first, min_ready_seconds, clock.now()) or 0.0


POD_CONTROLLER_INDEX = "podController"
"""Name of the index that finds the pods of one controller, and the orphans of a namespace."""


def pod_controller_index_key(namespace: str, ref: OwnerReference | None) -> str:
    """Return the index key for a controller's pods, or for the orphans if ``ref`` is None."""
    return namespace if ref is None else f"{namespace}/{ref.kind}/{ref.name}/{ref.uid}"


def index_by_pod_controller(pod: Pod) -> tuple[str, ...]:
    """Return the pod's single key in the `POD_CONTROLLER_INDEX` index."""
    return (pod_controller_index_key(pod.metadata.namespace, controller_of(pod)),)


def filter_pods_by_owner(indexer: Indexer[Pod], owner: Object, *, orphans: bool) -> list[Pod]:
    """Return the pods that ``owner`` controls, and optionally the orphans in its namespace."""
    meta = owner.metadata
    ref = OwnerReference(kind=owner.KIND, name=meta.name, uid=meta.uid)
    key = pod_controller_index_key(meta.namespace, ref)
    pods = indexer.by_index(POD_CONTROLLER_INDEX, key)
    if orphans:
        pods += indexer.by_index(POD_CONTROLLER_INDEX, meta.namespace)
    return pods


def filter_active_pods(pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods that have neither finished nor been marked for deletion."""
    return [
        pod
        for pod in pods
        if pod.metadata.deletion_timestamp is None and pod.status.phase not in TERMINAL
    ]


def filter_terminating_pods(pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods that are marked for deletion but have not finished yet."""
    return [
        pod
        for pod in pods
        if pod.metadata.deletion_timestamp is not None and pod.status.phase not in TERMINAL
    ]


def filter_claimed_pods(owner: Object, selector: Selector, pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods that ``owner`` controls and selects."""
    claimed = []
    for pod in pods:
        ref = controller_of(pod)
        mine = ref is not None and ref.uid == owner.metadata.uid
        if mine and selector.matches(pod.metadata.labels):
            claimed.append(pod)
    return claimed
