# Generated from book/kubernetes/14_deployment_status.ipynb by tools/tangle.py; edit it there.

"""Compute a Deployment's status: its replica counts and its three conditions.

See: chapter *Deployment status and the progress deadline*; upstream ``progress.go`` and
``calculateStatus``.
"""

from collections.abc import Sequence
from datetime import datetime

from kcm_lite.api.apps import REPLICA_FAILURE, Deployment, DeploymentStatus, ReplicaSet
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Condition, object_key, replace
from kcm_lite.api.objects import conditions as _conditions
from kcm_lite.controllers.deployment.limits import (
    EPOCH,
    UNLIMITED,
    available,
    deployment_complete,
    deployment_progressing,
    max_unavailable,
    total,
    wanted,
)
from kcm_lite.controllers.deployment.types import DeploymentController, SyncState, decide

# %% book/kubernetes/14_deployment_status.ipynb#1c263180
AVAILABLE, PROGRESSING = "Available", "Progressing"

FOUND, NEW, UPDATED = "FoundNewReplicaSet", "NewReplicaSetCreated", "ReplicaSetUpdated"
DONE, TIMED_OUT = "NewReplicaSetAvailable", "ProgressDeadlineExceeded"
CREATE_FAILED = "ReplicaSetCreateError"
PAUSED, RESUMED = "DeploymentPaused", "DeploymentResumed"


def condition(now: datetime, type: str, status: str, reason: str, message: str) -> Condition:
    """Return a condition with both timestamps set to ``now``."""
    return Condition(
        type=type,
        status=status,
        last_update_time=now,
        last_transition_time=now,
        reason=reason,
        message=message,
    )


def find_condition(status: DeploymentStatus, type: str) -> Condition | None:
    """Return the condition of the given type, or None."""
    return _conditions.find_condition(status.conditions, type)


# %% book/kubernetes/14_deployment_status.ipynb#bddd16c8
def without_condition(status: DeploymentStatus, type: str) -> DeploymentStatus:
    """Return the status with all conditions of the given type removed."""
    return replace(status, conditions=tuple(c for c in status.conditions if c.type != type))


def with_condition(status: DeploymentStatus, change: Condition) -> DeploymentStatus:
    """Return the status with a condition set, unless its status and reason are unchanged.

    The last transition time is preserved if only the reason changes.
    """
    current = find_condition(status, change.type)
    if current is not None and current.status == change.status:
        if current.reason == change.reason:
            return status
        change = replace(change, last_transition_time=current.last_transition_time)
    rest = without_condition(status, change.type)
    return replace(rest, conditions=(*rest.conditions, change))


# %% book/kubernetes/14_deployment_status.ipynb#28841a83
def calculate_status(
    d: Deployment,
    new: ReplicaSet | None,
    old: Sequence[ReplicaSet],
    now: datetime,
    *,
    terminating: bool = True,
) -> DeploymentStatus:
    """Compute the Deployment's status from the statuses of its ReplicaSets.

    Args:
        terminating: Also count terminating pods.
    """
    sets = [*old] if new is None else [*old, new]
    available_replicas = available(sets)
    status = DeploymentStatus(
        observed_generation=d.metadata.generation,
        replicas=sum(rs.status.replicas for rs in sets),
        updated_replicas=0 if new is None else new.status.replicas,
        ready_replicas=sum(rs.status.ready_replicas for rs in sets),
        available_replicas=available_replicas,
        unavailable_replicas=max(total(sets) - available_replicas, 0),
        terminating_replicas=count_terminating(sets) if terminating else None,
        conditions=d.status.conditions,
        collision_count=d.status.collision_count,
    )

    if available_replicas >= wanted(d) - max_unavailable(d):
        message = "Deployment has minimum availability."
        availability = condition(now, AVAILABLE, "True", "MinimumReplicasAvailable", message)
    else:
        message = "Deployment does not have minimum availability."
        availability = condition(now, AVAILABLE, "False", "MinimumReplicasUnavailable", message)
    return with_condition(status, availability)


# %% book/kubernetes/14_deployment_status.ipynb#4bbf7036
def count_terminating(sets: Sequence[ReplicaSet]) -> int | None:
    """Count the terminating pods. Return None if a synced ReplicaSet does not report its count."""
    counts = [
        rs.status.terminating_replicas
        for rs in sets
        if rs.status.observed_generation or rs.status.terminating_replicas is not None
    ]
    return None if None in counts else sum(n for n in counts if n is not None)


# %% book/kubernetes/14_deployment_status.ipynb#d18aac86
def replica_failure(new: ReplicaSet | None, old: Sequence[ReplicaSet]) -> Condition | None:
    """Return a ReplicaFailure condition to copy, checking the new ReplicaSet first."""
    for rs in [*([] if new is None else [new]), *old]:
        if c := _conditions.find_condition(rs.status.conditions, REPLICA_FAILURE):
            return replace(c, last_update_time=c.last_transition_time)
    return None


# %% book/kubernetes/14_deployment_status.ipynb#9fd59339
def has_progress_deadline(d: Deployment) -> bool:
    """Return whether the Deployment has a progress deadline."""
    return d.spec.progress_deadline_seconds not in (None, UNLIMITED)


def deployment_timed_out(d: Deployment, status: DeploymentStatus, now: datetime) -> bool:
    """Return whether the time since the last progress exceeds the deadline."""
    current, deadline = find_condition(status, PROGRESSING), d.spec.progress_deadline_seconds
    if not has_progress_deadline(d) or deadline is None or current is None:
        return False
    if current.reason in (DONE, TIMED_OUT):
        return current.reason == TIMED_OUT
    return (now - (current.last_update_time or EPOCH)).total_seconds() > deadline


# %% book/kubernetes/14_deployment_status.ipynb#9b7f6aa9
def estimate_progress(
    d: Deployment, status: DeploymentStatus, new: ReplicaSet | None, now: datetime
) -> DeploymentStatus:
    """Update the Progressing condition to show that the rollout is complete, active or stuck."""
    if not has_progress_deadline(d):
        return without_condition(status, PROGRESSING)
    current = find_condition(d.status, PROGRESSING)
    was_done = current is not None and current.reason == DONE
    if was_done and status.replicas == status.updated_replicas:
        return status  # no rollout is under way
    subject: Deployment | ReplicaSet = d if new is None else new
    name = f"{subject.KIND} {quote(subject.metadata.name)}"
    timestamp = now.replace(microsecond=0)
    if deployment_complete(d, status):
        text = f"{name} has successfully progressed."
        return with_condition(status, condition(timestamp, PROGRESSING, "True", DONE, text))
    if deployment_progressing(d, status):
        text = f"{name} is progressing."
        change = condition(timestamp, PROGRESSING, "True", UPDATED, text)
        if current is not None and current.status == "True":
            change = replace(change, last_transition_time=current.last_transition_time)
        # Replace the condition, because setting the same reason would keep its lastUpdateTime.
        return with_condition(without_condition(status, PROGRESSING), change)
    if deployment_timed_out(d, status, now):
        text = f"{name} has timed out progressing."
        return with_condition(status, condition(timestamp, PROGRESSING, "False", TIMED_OUT, text))
    return status


# %% book/kubernetes/14_deployment_status.ipynb#1f74e03a
async def sync_rollout_status(
    dc: DeploymentController, view: SyncState, new: ReplicaSet | None, old: Sequence[ReplicaSet]
) -> None:
    """Write the rollout's status if it has changed. Otherwise requeue for the progress deadline.

    Raises:
        StatusError: The write was rejected.
    """
    d = view.d
    now = dc.clock.now()
    terminating = dc.gates.terminating_replicas
    status = calculate_status(d, new, old, dc.clock.timestamp(), terminating=terminating)
    status = estimate_progress(d, status, new, now)
    failure = replica_failure(new, old)
    if failure is not None:
        status = with_condition(status, failure)
    else:
        status = without_condition(status, REPLICA_FAILURE)
    if status == d.status:
        requeue_stuck_deployment(dc, d, status)
    else:
        record_timeout(dc, d, status, now)
        await dc.client.update_status(replace(d, status=status))


async def sync_deployment_status(
    dc: DeploymentController, view: SyncState, new: ReplicaSet | None, old: Sequence[ReplicaSet]
) -> None:
    """Update the replica counts and the Available condition, without evaluating progress."""
    terminating = dc.gates.terminating_replicas
    status = calculate_status(view.d, new, old, dc.clock.timestamp(), terminating=terminating)
    if status != view.d.status:
        await dc.client.update_status(replace(view.d, status=status))


# %% book/kubernetes/14_deployment_status.ipynb#7653f8b7
def requeue_stuck_deployment(
    dc: DeploymentController, d: Deployment, status: DeploymentStatus
) -> None:
    """Schedule a sync for just after the deadline, in case no watch event triggers one."""
    current = find_condition(d.status, PROGRESSING)
    deadline = d.spec.progress_deadline_seconds
    if not has_progress_deadline(d) or deadline is None or current is None:
        return
    if deployment_complete(d, status) or current.reason == TIMED_OUT:
        return
    since = current.last_update_time or EPOCH
    left = (since - dc.clock.now()).total_seconds() + deadline
    if left < 1 and current.reason == DONE:  # it cannot time out, so there is no hurry
        dc.queue.add_after(object_key(d), 60)
        return
    decide(dc, d, "requeue", d, f"no progress: the progress deadline expires in {left:g} s")
    if left < 1:  # it is about to pass, so retry with backoff until it has
        dc.queue.add_rate_limited(object_key(d))
    else:
        dc.queue.add_after(object_key(d), left + 1)


def record_timeout(
    dc: DeploymentController, d: Deployment, status: DeploymentStatus, now: datetime
) -> None:
    """Record in the trace when the progress deadline is first exceeded."""
    before = find_condition(d.status, PROGRESSING)
    after = find_condition(status, PROGRESSING)
    if before is None or after is None:
        return
    if before.reason != TIMED_OUT and after.reason == TIMED_OUT:
        elapsed = (now - (before.last_update_time or EPOCH)).total_seconds()
        limit = d.spec.progress_deadline_seconds
        decide(dc, d, "deadline", d, f"no progress for {elapsed:g} s; the deadline is {limit} s")
