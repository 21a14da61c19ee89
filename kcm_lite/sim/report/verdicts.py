"""Classify a workload as complete, progressing or failing by comparing its status and spec."""

from typing import Any

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import Job, is_condition_true
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.controllers.deployment.limits import deployment_complete

VERDICTS = ("complete", "progressing", "failing")
FAILURES = frozenset({"ReplicaFailure"})


def verdict_of(obj: Object | None) -> str | None:
    """Return an object's verdict, or None if it is missing or its kind has no verdict."""
    if isinstance(obj, ReplicaSet | ReplicationController):
        return _replicas(obj)
    if isinstance(obj, Deployment):
        return _deployment(obj)
    if isinstance(obj, StatefulSet):
        return _stateful_set(obj)
    if isinstance(obj, DaemonSet):
        return _daemon_set(obj)
    if isinstance(obj, Job):
        return _job(obj)
    if isinstance(obj, Pod):
        return _pod(obj)
    return None


def _replicas(obj: ReplicaSet | ReplicationController) -> str:
    status: Any = obj.status
    if any(c.type in FAILURES and c.status == "True" for c in status.conditions):
        return "failing"
    desired = 1 if obj.spec.replicas is None else obj.spec.replicas
    current = status.observed_generation >= obj.metadata.generation
    counts = (status.replicas, status.ready_replicas, status.available_replicas)
    return "complete" if current and counts == (desired,) * 3 else "progressing"


def _stateful_set(sts: StatefulSet) -> str:
    """Check that all pods are available, and that those at or above the partition are updated."""
    status, desired = sts.status, sts.spec.replicas or 0
    strategy = sts.spec.update_strategy
    partition = (strategy.rolling_update.partition or 0) if strategy.rolling_update else 0
    due = 0 if strategy.type == "OnDelete" else max(0, desired - partition)
    counts = (status.replicas, status.ready_replicas, status.available_replicas)
    current = status.observed_generation >= sts.metadata.generation
    done = current and counts == (desired,) * 3 and status.updated_replicas >= due
    return "complete" if done else "progressing"


def _daemon_set(ds: DaemonSet) -> str:
    """Check that every eligible node runs an available, up-to-date pod."""
    status, due = ds.status, ds.spec.update_strategy.type == "RollingUpdate"
    desired = status.desired_number_scheduled
    current = status.observed_generation >= ds.metadata.generation
    new = status.updated_number_scheduled == desired or not due
    done = current and new and status.number_available == desired and not status.number_misscheduled
    return "complete" if done else "progressing"


def _job(job: Job) -> str:
    if is_condition_true(job, "Complete"):
        return "complete"
    failing = is_condition_true(job, "Failed") or is_condition_true(job, "FailureTarget")
    return "failing" if failing else "progressing"


def _deployment(d: Deployment) -> str:
    conditions = {c.type: c.status for c in d.status.conditions}
    if conditions.get("Progressing") == "False" or conditions.get("ReplicaFailure") == "True":
        return "failing"
    return "complete" if deployment_complete(d, d.status) else "progressing"


def _pod(pod: Pod) -> str:
    if pod.status.phase == "Failed":
        return "failing"
    return "complete" if pod.status.phase == "Succeeded" or is_ready(pod) else "progressing"
