"""What an object's status can say, and whether it is recent enough to be believed."""

from typing import Any

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.core import Pod
from kcm_lite.api.objects.paths import value_at
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.manifests.workloadkinds import LONG_RUNNING

CONDITIONS = {
    "Deployment": "Available Progressing ReplicaFailure",
    "ReplicaSet": "ReplicaFailure",
    "ReplicationController": "ReplicaFailure",
    "Job": "Complete Failed Suspended FailureTarget SuccessCriteriaMet",
    "Pod": "Ready ContainersReady Initialized PodScheduled PodReadyToStartContainers "
    "DisruptionTarget Pending Running Succeeded Failed",
}
"""The condition types and phases of pods and workloads. The other workloads have none."""


def has_finished(obj: Any) -> bool:
    """Return whether an object is a Job or a pod whose status is final."""
    if isinstance(obj, Pod):
        return is_pod_terminal(obj)
    return isinstance(obj, Job) and is_job_finished(obj)


def is_observed(obj: Any) -> bool:
    """Return False if an object's status is known to describe an earlier spec."""
    observed = value_at(obj, "status.observedGeneration") or 0
    reports_it = observed or isinstance(obj, LONG_RUNNING)
    return not reports_it or observed >= obj.metadata.generation or has_finished(obj)


def reported_ready(workload: Any) -> int:
    """Return the number of ready pods according to the status of a replicated workload."""
    status = workload.status
    return int(status.number_ready if isinstance(workload, DaemonSet) else status.ready_replicas)
