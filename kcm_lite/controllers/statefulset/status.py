"""Calculate and update a StatefulSet's status.

See: upstream ``computeReplicaStatus``, ``completeRollingUpdate``, ``updateStatefulSetStatus``.
"""

from collections.abc import Iterable
from datetime import datetime
from typing import Any

from kcm_lite.api.apps import StatefulSet, StatefulSetStatus
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import object_key, replace
from kcm_lite.controllers.statefulset.identity import revision_of
from kcm_lite.controllers.statefulset.types import StatefulSetController, SyncState, wrote
from kcm_lite.reconcile.podutil import (
    find_min_next_availability_check,
    is_pod_available,
    is_pod_ready,
    pod_ready_condition,
)
from kcm_lite.reconcile.retry import DEFAULT_RETRY, retry_on_conflict

COMPARED = (
    *("replicas", "ready_replicas", "available_replicas", "current_replicas", "updated_replicas"),
    *("current_revision", "update_revision"),
)
"""The fields that trigger a status update when they change."""


def is_created(pod: Pod) -> bool:
    """Whether a pod exists on the API server. A pod built only in memory has no phase."""
    return pod.status.phase != ""


def is_running_and_ready(pod: Pod) -> bool:
    """Whether a pod is running and ready."""
    return pod.status.phase == "Running" and is_pod_ready(pod)


def calculate_status(view: SyncState, pods: Iterable[Pod]) -> StatefulSetStatus:
    """Count the existing pods by readiness, availability and revision.

    A terminating pod counts as ready until it becomes unready, but it no longer counts toward
    either revision.
    """
    current, update = view.current.metadata.name, view.update.metadata.name
    counts: dict[str, Any] = dict.fromkeys(COMPARED[:5], 0)
    for pod in pods:
        counts["replicas"] += is_created(pod)
        if is_running_and_ready(pod):
            counts["ready_replicas"] += 1
            wait = view.sts.spec.min_ready_seconds
            counts["available_replicas"] += is_pod_available(pod, wait, view.now)
        if is_created(pod) and pod.metadata.deletion_timestamp is None:
            counts["current_replicas"] += revision_of(pod) == current
            counts["updated_replicas"] += revision_of(pod) == update
    return StatefulSetStatus(
        observed_generation=view.sts.metadata.generation,
        current_revision=current,
        update_revision=update,
        collision_count=view.collisions,
        **counts,
    )


def completed(sts: StatefulSet, status: StatefulSetStatus) -> StatefulSetStatus:
    """Return the status, making the update revision current if all pods are updated and ready."""
    counts = {status.updated_replicas, status.ready_replicas, status.replicas}
    if counts != {sts.spec.replicas}:
        return status
    return replace(
        status, current_replicas=status.updated_replicas, current_revision=status.update_revision
    )


async def update_status(
    ssc: StatefulSetController, sts: StatefulSet, status: StatefulSetStatus
) -> None:
    """Write the status if it changed, retrying on conflict.

    Raises:
        Exception: The error from the last attempt.
    """
    before = sts.status
    if (
        status.observed_generation <= before.observed_generation
        and status.conditions in ((), before.conditions)
        and all(getattr(status, field) == getattr(before, field) for field in COMPARED)
    ):
        return
    if ssc.gates.keep_conditions and not status.conditions:
        status = replace(status, conditions=before.conditions)

    async def attempt(retrying: bool) -> None:
        latest = (ssc.sets.indexer.get(object_key(sts)) if retrying else None) or sts
        stored = await ssc.client.update_status(replace(latest, status=status))
        wrote(ssc, latest, "statefulsets.apps", stored)

    await retry_on_conflict(ssc.clock, DEFAULT_RETRY, attempt)


def plan_availability_check(
    ssc: StatefulSetController,
    sts: StatefulSet,
    status: StatefulSetStatus,
    pods: Iterable[Pod],
    evaluated: datetime,
) -> None:
    """Requeue the StatefulSet for when the next ready pod reaches ``minReadySeconds``."""
    wait = sts.spec.min_ready_seconds
    if wait <= 0 or status.ready_replicas == status.available_replicas:
        return
    ready = (pod_ready_condition(pod) for pod in pods)
    since = [c.last_transition_time for c in ready if c is not None and c.status == "True"]
    due = find_min_next_availability_check(since, wait, evaluated, ssc.clock)
    ssc.queue.add_after(object_key(sts), wait if due is None else due)
