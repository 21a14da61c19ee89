"""Summarize the arguments and the result of a call in a few words.

A summary has names, counts, delays and errors, but never the content of an object. The tables are
keyed by a Go function's name, with or without its type, and read the Python function's arguments.
"""

import asyncio
from collections.abc import Callable, Mapping
from datetime import datetime
from functools import partial
from typing import Any

from kcm_lite.api.apps import DeploymentStatus, ReplicaSet, ReplicaSetStatus
from kcm_lite.api.core import Pod, ReplicationControllerStatus
from kcm_lite.api.meta import Condition, Object, controller_of
from kcm_lite.client.cache import Tombstone
from kcm_lite.controllers.deployment.revisions import next_revision
from kcm_lite.controllers.job.handlers import SYNC_BATCH_PERIOD
from kcm_lite.controllers.job.indexes import format_indexes
from kcm_lite.controllers.job.types import OrphanKey
from kcm_lite.notebook.calls.names import GoFunction
from kcm_lite.sim.report.wording import counted

UNKNOWN = "?"
"""Stands for a summary that cannot be made, because a reader has changed the function."""

REPLICA_QUEUES = ("replicaset", "replicationmanager")
QUEUES = (*REPLICA_QUEUES, "deployment", "job", "job_orphan_pod")


class Values:
    """A call's arguments as attributes, and the cluster's time as ``clock_time``."""

    def __init__(self, arguments: Mapping[str, Any], clock_time: datetime) -> None:
        self._arguments = dict(arguments)
        self.clock_time = clock_time

    def __getattr__(self, name: str) -> Any:
        try:
            return self._arguments[name]
        except KeyError:
            raise AttributeError(name) from None


def brief(value: Any) -> str:
    """Return the default summary of a value, in Go's words for Booleans."""
    match value:
        case None:
            return ""
        case bool():
            return str(value).lower()
        case int() | str():
            return str(value)
        case float():
            return f"{round(value, 3):g} s"
        case asyncio.CancelledError():
            return "canceled"
        case BaseException():
            return f"error: {value}"
        case Tombstone():
            return f"tombstone of {brief(value.obj)}"
        case Object():
            return value.metadata.name
        case OrphanKey():
            return value.name or "a Job's pods"
        case Condition():
            return f"{value.type}, {value.reason}"
        case ReplicaSetStatus() | ReplicationControllerStatus():
            return f"replicas {value.replicas}, ready {value.ready_replicas}"
        case DeploymentStatus():
            counts = value.replicas, value.updated_replicas, value.available_replicas
            return "replicas {}, updated {}, available {}".format(*counts)
        case [*objects] if all(isinstance(each, Object) for each in objects):
            return _objects(objects)
        case tuple():
            return ", ".join(filter(None, map(brief, value)))
    return ""


def _objects(objects: list[Any]) -> str:
    if not objects:
        return "none"
    return counted(len(objects), "pod" if isinstance(objects[0], Pod) else objects[0].KIND)


def _names(objects: list[Any]) -> str:
    names = [brief(each) for each in objects]
    if len(names) > 3:
        return f"{', '.join(names[:2])} and {len(names) - 2} more"
    return ", ".join(names) or "none"


def _or_nil(values: Values, result: object) -> str:
    return brief(result) or "nil"


def _nothing(values: Values, result: object) -> str:
    return ""


def _change(values: Values) -> str:
    """Name an updated object, and the most important difference from its previous version."""
    old, new = values.old, values.cur
    if old.metadata.resource_version == new.metadata.resource_version:
        change = "resync"
    elif new.metadata.deletion_timestamp and not old.metadata.deletion_timestamp:
        change = "now terminating"
    elif controller_of(old) != controller_of(new):
        change = "adopted" if controller_of(new) else "orphaned"
    elif old.metadata.labels != new.metadata.labels:
        change = "labels"
    elif old.metadata.finalizers != new.metadata.finalizers:
        change = "finalizers"
    elif old.spec != new.spec:
        change = "scheduled" if isinstance(new, Pod) and not old.spec.node_name else "spec"
    elif isinstance(new, Pod) and old.status.phase != new.status.phase:
        change = f"now {new.status.phase}"
    elif old.status != new.status:
        change = "status"
    else:
        change = "metadata"
    return f"{brief(new)}: {change}"


def _remaining(values: Values, result: object) -> str:
    if _creations(values) > 1:
        return ""  # each of upstream's calls leaves another count
    counts = values.self.get(values.key)
    return "no expectations" if counts is None else f"add {counts.add}, del {counts.dele}"


def _creations(values: Values) -> int:
    """One ``lower_expectations`` stands for a ``CreationObserved`` for each missing pod."""
    return int(getattr(values, "add", 1))


def _job_status(values: Values) -> str:
    status = values.view.status
    counts = {"active": status.active, "succeeded": status.succeeded, "failed": status.failed}
    if (uncounted := status.uncounted_terminated_pods) is not None:
        counts["uncounted"] = len(uncounted.succeeded) + len(uncounted.failed)
    return ", ".join(f"{name} {count}" for name, count in counts.items() if count) or "no pods"


def _scaling(values: Values) -> str:
    before = values.rs.spec.replicas
    change = f"stays at {before}" if before == values.size else f"{before} to {values.size}"
    return f"{brief(values.rs)}, {change}"


def _new_and_old(values: Values, result: tuple[ReplicaSet | None, list[ReplicaSet]]) -> str:
    new, old = result
    return f"{'1' if new else 'no'} new, {len(old)} old"


def _indexes(intervals: Any) -> str:
    return format_indexes(intervals) or "none"


def _failure(values: Values) -> bool:
    # For a pod failure policy, upstream calls newCondition directly.
    return bool(values.type == "FailureTarget" and values.reason != "PodFailurePolicy")


def _is_pod(values: Values) -> bool:
    return isinstance(values.obj, Pod)


def _is_replica_set(values: Values) -> bool:
    return isinstance(values.obj, ReplicaSet)


CONDITIONS: dict[str, Callable[[Values], bool]] = {
    # One Python function has several names, or also serves other controllers.
    "AdoptPod": _is_pod,
    "ReleasePod": _is_pod,
    "AdoptReplicaSet": _is_replica_set,
    "ReleaseReplicaSet": _is_replica_set,
    "AddEventHandler": lambda v: isinstance(v.on_delete, partial),  # not those of a fast path
    "AddRateLimited": lambda v: v.self.name in QUEUES,
    "enqueueSyncJobBatched": lambda v: hasattr(v, "job") or v.seconds == SYNC_BATCH_PERIOD,
    "newFailureCondition": _failure,
    "newSuccessCondition": lambda v: v.reason == "CompletionsReached",
    "newReplicaSetController": lambda v: v.kind.type is ReplicaSet,
    "ReplicaSetController.Run": lambda v: v.self.name == "replicaset-controller",
    "DeploymentController.Run": lambda v: v.self.name == "deployment-controller",
    "Controller.Run": lambda v: v.self.name == "job-controller",
    "ReplicaSetController.processNextWorkItem": lambda v: v.queue.name in REPLICA_QUEUES,
    "DeploymentController.processNextWorkItem": lambda v: v.queue.name == "deployment",
    "Controller.processNextWorkItem": lambda v: v.queue.name == "job",
    "processNextOrphanPod": lambda v: v.queue.name == "job_orphan_pod",
    # Upstream checks before the call, and ours returns early.
    "CreationObserved": lambda v: _creations(v) > 0,
    "matchPodFailurePolicy": lambda v: v.policy is not None,
    "removeTrackingFinalizerFromPods": lambda v: bool(v.pods),
    "resolveControllerRef": lambda v: v.ref is not None,
}
"""When a Python call stands for the Go function. By default, it always does."""

ARGUMENTS: dict[str, Callable[[Values], Any]] = {
    # Startup
    "NewControllerManagerCommand": lambda v: " ".join(v.args),
    "leaderElectAndRun": lambda v: v.lease,
    "IsControllerEnabled": lambda v: v.name,
    "BuildController": lambda v: v.descriptor.name,
    "AddEventHandler": lambda v: v.self.kind.KIND,
    "ReplicaSetController.Run": lambda v: v.self.name,
    "DeploymentController.Run": lambda v: v.self.name,
    "Controller.Run": lambda v: v.self.name,
    # The work queue
    "Add": lambda v: v.item,
    "AddAfter": lambda v: (v.item, float(getattr(v, "seconds", 0))),
    "Forget": lambda v: v.item,
    "Done": lambda v: v.item,
    "processNextWorkItem": lambda v: f"worker {v.worker}",
    "processNextOrphanPod": lambda v: f"worker {v.worker}",
    "AddRateLimited": lambda v: v.item,
    "TypedItemExponentialFailureRateLimiter.When": lambda v: "per key",
    "TypedBucketRateLimiter.When": lambda v: "token bucket",
    # Expectations
    "ExpectCreations": lambda v: v.n,
    "ControllerExpectations.ExpectDeletions": lambda v: v.n,
    # An iterator would be used up by counting it.
    "ExpectDeletions": lambda v: len(v.uids) if isinstance(v.uids, list) else UNKNOWN,
    "SetExpectations": lambda v: f"add {v.add}, del {v.dele}",
    "LowerExpectations": lambda v: f"add {min(abs(v.add), 1)}, del {abs(v.dele)}",
    "UIDTrackingControllerExpectations.DeletionObserved": lambda v: v.uid,
    "Fulfilled": lambda v: f"add {v.self.add}, del {v.self.dele}",
    # Ownership and pods
    "ClaimObject": lambda v: v.obj,
    "AdoptPod": lambda v: v.obj,
    "ReleasePod": lambda v: v.obj,
    "AdoptReplicaSet": lambda v: v.obj,
    "ReleaseReplicaSet": lambda v: v.obj,
    "CreatePodsWithGenerateName": lambda v: v.generate_name,
    "DeletePod": lambda v: v.name,
    "PatchPod": lambda v: v.name,
    "PatchReplicaSet": lambda v: v.rs,
    # Event handlers
    "addPod": lambda v: v.pod,
    "addRS": lambda v: v.rs,
    "addReplicaSet": lambda v: v.rs,
    "addDeployment": lambda v: v.d,
    "addJob": lambda v: v.job,
    "updatePod": _change,
    "updateRS": _change,
    "updateReplicaSet": _change,
    "updateDeployment": _change,
    "updateJob": _change,
    "deletePod": lambda v: v.obj,
    "deleteRS": lambda v: v.obj,
    "deleteReplicaSet": lambda v: v.obj,
    "deleteDeployment": lambda v: v.obj,
    "deleteJob": lambda v: v.obj,
    "resolveControllerRef": lambda v: f"{v.ref.kind} {v.ref.name}",
    # ReplicaSet
    "syncReplicaSet": lambda v: v.key,
    "manageReplicas": lambda v: f"{len(v.found.pods)} active, {v.rs.spec.replicas} desired",
    "slowStartBatch": lambda v: v.count,
    "getPodsToDelete": lambda v: f"{v.diff} of {len(v.pods)}",
    # Job
    "enqueueSyncJobImmediately": lambda v: v.item,
    "processJob": lambda v: v.key,
    "processTTL": lambda v: v.job,
    "syncJob": lambda v: v.key,
    "syncOrphanPod": lambda v: v.key,
    "handleSingleOrphanPod": lambda v: v.pod,
    "manageJob": lambda v: f"{len(v.view.active)} active, {v.view.succeeded} succeeded",
    "activePodsForRemoval": lambda v: f"at least {v.at_least}",
    "getRemainingTime": lambda v: counted(v.record.failures, "failure"),
    "deleteActivePods": lambda v: v.view.active,
    "matchPodFailurePolicy": lambda v: v.pod,
    "canRemoveFinalizer": lambda v: (v.pod, v.pod.status.phase),
    "removeTrackingFinalizerFromPods": lambda v: v.pods,
    "updateJobStatus": _job_status,
    "recordJobFinished": lambda v: v.view.end,
    # Deployment
    "syncDeployment": lambda v: v.key,
    "checkPausedConditions": lambda v: "paused" if v.view.d.spec.paused else "not paused",
    "getAllReplicaSetsAndSyncRevision": lambda v: "create if missing" if v.create else "",
    "getNewReplicaSet": lambda v: f"revision {next_revision(v.old)}",
    "scaleReplicaSet": _scaling,
    "rollback": lambda v: f"revision {v.wish}",
    "rollbackToTemplate": lambda v: v.rs,
}
"""The arguments to show. By default, there are none."""

RESULTS: dict[str, Callable[[Values, Any], Any]] = {
    "BuildControllers": lambda v, built: counted(len(built), "controller"),
    "BuildController": lambda v, run: "built" if run else "skipped",
    "CreationObserved": _remaining,
    "DeletionObserved": _remaining,
    "resolveControllerRef": _or_nil,
    "getPodReplicaSets": lambda v, found: _names(found),
    "getPodJobs": lambda v, found: _names(found),
    "getDeploymentsForReplicaSet": lambda v, found: _names(found),
    "ClaimObject": lambda v, owned: "owned" if owned else "not owned",
    "GetPodFromTemplate": _nothing,
    "getPodsToDelete": lambda v, pods: _names(pods),
    "activePodsForRemoval": lambda v, pods: _names(pods),
    "updateReplicaSetStatus": lambda v, rs: "unchanged" if rs is v.rs else "",
    "getNewFinishedPods": lambda v, pods: f"{len(pods[0])} succeeded, {len(pods[1])} failed",
    "newBackoffRecord": lambda v, record: counted(record.failures, "failure"),
    "processTTL": lambda v, expired: "expired" if expired else "nil",
    "getFailJobMessage": _or_nil,
    "pastActiveDeadline": lambda v, deadline: deadline is not None and deadline <= v.clock_time,
    "matchPodFailurePolicy": lambda v, match: match.action or "no rule",
    "matchSuccessPolicy": lambda v, message: message or False,
    "calculateSucceededIndexes": lambda v, indexes: _indexes(indexes[1]),
    "calculateFailedIndexes": lambda v, indexes: _indexes(indexes),
    "firstPendingIndexes": lambda v, indexes: ", ".join(map(str, indexes)) or "none",
    "getAllReplicaSetsAndSyncRevision": _new_and_old,
    "scaleReplicaSet": _nothing,
    "getRollbackTo": _or_nil,
    "getNewReplicaSet": _or_nil,
    "FindActiveOrLatest": _or_nil,
}
"""What to show of a return value. By default, that is the whole value."""


def applies(function: GoFunction, values: Values) -> bool:
    """Return whether a Python call with these arguments stands for the Go function."""
    condition = _entry(CONDITIONS, function)
    try:
        return condition is None or condition(values)
    except Exception:
        return False


def repeats(function: GoFunction, values: Values) -> int:
    """Return for how many calls of the Go function a Python call stands."""
    return _creations(values) if function.name == "CreationObserved" else 1


def arguments(function: GoFunction, values: Values) -> str:
    """Summarize a call's arguments."""
    select = _entry(ARGUMENTS, function)
    return "" if select is None else _safely(lambda: select(values))


def result(function: GoFunction, values: Values, value: object) -> str:
    """Summarize what a call returned or raised."""
    select = _entry(RESULTS, function)
    if select is None or isinstance(value, BaseException):
        return _safely(lambda: value)
    return _safely(lambda: select(values, value))


def _entry[T](table: Mapping[str, T], function: GoFunction) -> T | None:
    return table.get(function.full_name) or table.get(function.name)


def _safely(select: Callable[[], object]) -> str:
    """An exception in a trace function would be raised in the controller, and change the run."""
    try:
        return brief(select())
    except Exception:
        return UNKNOWN
