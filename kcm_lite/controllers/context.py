"""The built-in controllers, and the feature gates that select a Kubernetes version's behavior.

Each controller's ``wiring`` module calls `register_controller`. Importing that module here makes
the controller part of the default set.
"""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import TypeVar

from kcm_lite.controllers.claimprotection.wiring import build as build_claim_protection
from kcm_lite.controllers.cronjob.wiring import build as build_cron_job
from kcm_lite.controllers.daemonset import types as daemonset_types
from kcm_lite.controllers.daemonset.wiring import build as build_daemon_set
from kcm_lite.controllers.deployment import types as deployment_types
from kcm_lite.controllers.deployment.wiring import build as build_deployment
from kcm_lite.controllers.disruption.wiring import build as build_disruption
from kcm_lite.controllers.endpoints.wiring import build as build_endpoints
from kcm_lite.controllers.endpointslice.wiring import build as build_endpoint_slice
from kcm_lite.controllers.endpointslicemirroring.wiring import build as build_mirroring
from kcm_lite.controllers.horizontalpodautoscaler import types as autoscaler_types
from kcm_lite.controllers.horizontalpodautoscaler.wiring import build as build_autoscaler
from kcm_lite.controllers.job import types as job_types
from kcm_lite.controllers.job.wiring import build as build_job
from kcm_lite.controllers.namespace import types as namespace_types
from kcm_lite.controllers.namespace.wiring import build as build_namespace
from kcm_lite.controllers.nodelifecycle.wiring import build as build_node_lifecycle
from kcm_lite.controllers.podgc.wiring import build as build_pod_gc
from kcm_lite.controllers.registry import (
    CONTROLLERS,
    METRICS_TODAY,
    ControllerContext,
    DebugHandler,
    Idle,
    MetricsGates,
    Run,
    Told,
    new_client,
    told,
)
from kcm_lite.controllers.replicaset import types as replicaset_types
from kcm_lite.controllers.replicaset.wiring import build as build_replica_set
from kcm_lite.controllers.replication.wiring import build as build_replication_manager
from kcm_lite.controllers.rootcacertpublisher.wiring import build as build_root_ca_publisher
from kcm_lite.controllers.serviceaccount.wiring import build as build_service_account
from kcm_lite.controllers.serviceaccounttoken.wiring import build as build_token_controller
from kcm_lite.controllers.statefulset import types as statefulset_types
from kcm_lite.controllers.statefulset.wiring import build as build_stateful_set
from kcm_lite.controllers.tainteviction.wiring import build as build_taint_eviction
from kcm_lite.controllers.ttlafterfinished.wiring import build as build_ttl_after_finished

# isort: split
# These come last because they watch every kind, and share the informers that the others create.
from kcm_lite.controllers.resourcequota.wiring import build as build_resource_quota

# isort: split
from kcm_lite.controllers.garbagecollector.wiring import build as build_garbage_collector

__all__ = [
    "CONTROLLERS",
    "RELEASE_1_22",
    "TODAY",
    "ControllerContext",
    "DebugHandler",
    "Gates",
    "Idle",
    "MetricsGates",
    "Run",
    "Told",
    "build_autoscaler",
    "build_claim_protection",
    "build_cron_job",
    "build_daemon_set",
    "build_deployment",
    "build_disruption",
    "build_endpoint_slice",
    "build_endpoints",
    "build_garbage_collector",
    "build_job",
    "build_mirroring",
    "build_namespace",
    "build_node_lifecycle",
    "build_pod_gc",
    "build_replica_set",
    "build_replication_manager",
    "build_resource_quota",
    "build_root_ca_publisher",
    "build_service_account",
    "build_stateful_set",
    "build_taint_eviction",
    "build_token_controller",
    "build_ttl_after_finished",
    "new_client",
    "told",
]

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Gates:
    """The feature gates of all controllers. The defaults match Kubernetes v1.36."""

    replica_set: replicaset_types.ReplicaSetGates = replicaset_types.TODAY
    deployment: deployment_types.DeploymentGates = deployment_types.TODAY
    job: job_types.JobGates = job_types.TODAY
    metrics: MetricsGates = METRICS_TODAY
    namespace: namespace_types.NamespaceGates = namespace_types.TODAY
    stateful_set: statefulset_types.StatefulSetGates = statefulset_types.TODAY
    autoscaler: autoscaler_types.AutoscalerGates = autoscaler_types.TODAY
    daemon_set: daemonset_types.DaemonSetGates = daemonset_types.TODAY

    def of(self, switches: type[T], /) -> T:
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
    namespace=namespace_types.RELEASE_1_22,
    stateful_set=statefulset_types.RELEASE_1_22,
    autoscaler=autoscaler_types.RELEASE_1_22,
    daemon_set=daemonset_types.RELEASE_1_22,
)
