"""Event handlers that enqueue StatefulSets.

See: upstream ``stateful_set.go``.
"""

from __future__ import annotations

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.client.cache import Tombstone, key_of, last_state
from kcm_lite.controllers.statefulset.types import StatefulSetController
from kcm_lite.reconcile._owners import controlling_owner, potential_adopters
from kcm_lite.reconcile.podutil import is_pod_ready


def set_changed(ssc: StatefulSetController, obj: StatefulSet | Tombstone[StatefulSet]) -> None:
    """Enqueue a StatefulSet that was added, updated or deleted."""
    ssc.queue.add(key_of(obj))


def wake(ssc: StatefulSetController, obj: Object) -> None:
    """Enqueue the StatefulSet that owns an object."""
    if (sts := controlling_owner(obj, ssc.sets)) is not None:
        ssc.queue.add(object_key(sts))


def wake_for_orphan(ssc: StatefulSetController, pod: Pod) -> None:
    """Enqueue the StatefulSets that could adopt an orphan."""
    for sts in potential_adopters(pod, ssc.sets):
        ssc.queue.add(object_key(sts))


def add_pod(ssc: StatefulSetController, pod: Pod, initial: bool = False) -> None:
    """Enqueue a new pod's StatefulSet, or the StatefulSets that could adopt the pod."""
    if pod.metadata.deletion_timestamp is not None or controller_of(pod) is not None:
        wake(ssc, pod)
    else:
        wake_for_orphan(ssc, pod)


def delete_pod(ssc: StatefulSetController, obj: Pod | Tombstone[Pod]) -> None:
    """Enqueue a deleted pod's StatefulSet. Orphans are ignored."""
    wake(ssc, last_state(obj))


def update_pod(ssc: StatefulSetController, old: Pod, cur: Pod) -> None:
    """Enqueue the StatefulSet of an updated pod.

    If the pod has just become ready, also schedule a sync for the time when it becomes available.
    """
    before, after = old.metadata, cur.metadata
    if before.resource_version == after.resource_version:
        return  # a resync, not a change
    old_ref, ref = controller_of(old), controller_of(cur)
    if old_ref != ref:
        wake(ssc, old)
    if ref is None:
        if before.labels != after.labels or old_ref is not None:
            wake_for_orphan(ssc, cur)
        return
    sts = controlling_owner(cur, ssc.sets)
    if sts is None:
        return
    key, wait = object_key(sts), sts.spec.min_ready_seconds
    ssc.queue.add(key)
    if wait > 0 and not is_pod_ready(old) and is_pod_ready(cur):
        ssc.queue.add_after(key, wait)
