"""The feature gates that select a Kubernetes version's behavior in all controllers."""

from dataclasses import dataclass, fields

from kcm_lite.controllers.deployment import types as deployment_types
from kcm_lite.controllers.job import types as job_types
from kcm_lite.controllers.replicaset import types as replicaset_types
from kcm_lite.controllers.setup import gates
from kcm_lite.controllers.setup.builtin import CONTROLLERS
from kcm_lite.reconcile.loop import METRICS_TODAY, MetricsGates

__all__ = ["CONTROLLERS", "RELEASE_1_22", "TODAY", "Gates"]


@dataclass(frozen=True, slots=True)
class Gates:
    """The feature gates of all controllers. The defaults match Kubernetes v1.36."""

    replica_set: replicaset_types.ReplicaSetGates = replicaset_types.TODAY
    deployment: deployment_types.DeploymentGates = deployment_types.TODAY
    job: job_types.JobGates = job_types.TODAY
    metrics: MetricsGates = METRICS_TODAY
    namespace: gates.NamespaceGates = gates.NAMESPACE
    stateful_set: gates.StatefulSetGates = gates.STATEFUL_SET
    autoscaler: gates.AutoscalerGates = gates.AUTOSCALER
    daemon_set: gates.DaemonSetGates = gates.DAEMON_SET
    _endpoints: gates.EndpointsGates = gates.ENDPOINTS
    _node_lifecycle: gates.NodeLifecycleGates = gates.NODE_LIFECYCLE
    _claim_protection: gates.ClaimProtectionGates = gates.CLAIM_PROTECTION
    _cron_job: gates.CronJobGates = gates.CRON_JOB

    def of[T](self, switches: type[T], /) -> T:
        """Return the feature gates of the given type, or their defaults if none are set."""
        for part in fields(self):
            if isinstance(value := getattr(self, part.name), switches):
                return value
        return switches()


TODAY = Gates()  # the v1.36 defaults
RELEASE_1_22 = Gates(
    replicaset_types.RELEASE_1_22,
    deployment_types.RELEASE_1_22,
    job_types.RELEASE_1_22,
    MetricsGates(limiter="rate_limiter_use"),
    namespace=gates.NAMESPACE_1_22,
    stateful_set=gates.STATEFUL_SET_1_22,
    autoscaler=gates.AUTOSCALER_1_22,
    daemon_set=gates.DAEMON_SET_1_22,
    _endpoints=gates.ENDPOINTS_1_22,
    _node_lifecycle=gates.NODE_LIFECYCLE_1_22,
)
