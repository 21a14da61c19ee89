"""The built-in controllers, and the feature gates that select a Kubernetes version's behavior.

Importing this module registers the controllers.
"""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import TypeVar

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import (
    Namespace,
    Node,
    PersistentVolumeClaim,
    Pod,
    ReplicationController,
    ResourceQuota,
)
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.services import Endpoints, Service, ServiceAccount
from kcm_lite.controllers import (
    _bootstrap,
    _certificates,
    _nodeipam,
    _nodettl,
    _volume,
    disruption,
    endpoints,
    namespace,
    podgc,
    replication,
    resourcequota,
    rootcacertpublisher,
    serviceaccount,
    serviceaccounttoken,
    tainteviction,
    ttlafterfinished,
)
from kcm_lite.controllers import endpointslicemirroring as mirroring
from kcm_lite.controllers._volume import claimprotection
from kcm_lite.controllers.cronjob import handlers as cronjob
from kcm_lite.controllers.daemonset import sync as daemonset
from kcm_lite.controllers.daemonset import types as daemonset_types
from kcm_lite.controllers.deployment import sync as deployment
from kcm_lite.controllers.deployment import types as deployment_types
from kcm_lite.controllers.endpointslice import handlers as endpointslice
from kcm_lite.controllers.garbagecollector import attempts
from kcm_lite.controllers.garbagecollector import sync as garbagecollector
from kcm_lite.controllers.horizontalpodautoscaler import sync as autoscaler
from kcm_lite.controllers.horizontalpodautoscaler import types as autoscaler_types
from kcm_lite.controllers.job import sync as job
from kcm_lite.controllers.job import types as job_types
from kcm_lite.controllers.nodelifecycle import handlers as nodelifecycle
from kcm_lite.controllers.nodelifecycle import types as nodelifecycle_types
from kcm_lite.controllers.registry import _ALL_BUILDS as _ALL_BUILDS
from kcm_lite.controllers.registry import _REPLACEABLE, CONTROLLERS, register_controller
from kcm_lite.controllers.replicaset import sync as replicaset
from kcm_lite.controllers.replicaset import types as replicaset_types
from kcm_lite.controllers.statefulset import sync as statefulset
from kcm_lite.controllers.statefulset import types as statefulset_types
from kcm_lite.reconcile._ondemand import Trigger, on_demand
from kcm_lite.reconcile.loop import METRICS_TODAY, MetricsGates

# Importing CONTROLLERS from here guarantees that it includes the built-in controllers.
__all__ = ["CONTROLLERS", "RELEASE_1_22", "TODAY", "Gates"]

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Gates:
    """The feature gates of all controllers. The defaults match Kubernetes v1.36."""

    replica_set: replicaset_types.ReplicaSetGates = replicaset_types.TODAY
    deployment: deployment_types.DeploymentGates = deployment_types.TODAY
    job: job_types.JobGates = job_types.TODAY
    metrics: MetricsGates = METRICS_TODAY
    namespace: namespace.NamespaceGates = namespace.TODAY
    stateful_set: statefulset_types.StatefulSetGates = statefulset_types.TODAY
    autoscaler: autoscaler_types.AutoscalerGates = autoscaler_types.TODAY
    daemon_set: daemonset_types.DaemonSetGates = daemonset_types.TODAY
    _endpoints: endpoints._EndpointsGates = endpoints._EndpointsGates()  # noqa: RUF009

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
    namespace=namespace.RELEASE_1_22,
    stateful_set=statefulset_types.RELEASE_1_22,
    autoscaler=autoscaler_types.RELEASE_1_22,
    daemon_set=daemonset_types.RELEASE_1_22,
    _endpoints=endpoints._EndpointsGates(any_port_order=False),
)


# A cluster builds the controllers in this order, which is also the order of their event handlers.
register_controller(
    "persistentvolumeclaim-protection-controller",
    claimprotection.build,
    agent=claimprotection.AGENT,
    kind=PersistentVolumeClaim,
    queue="pvcprotection",
)
register_controller("cronjob-controller", cronjob.build, kind=CronJob, queue="cronjob")
register_controller(
    "daemonset-controller",
    daemonset.build,
    agent=daemonset_types.AGENT,
    kind=DaemonSet,
    queue="daemonset",
)
register_controller("deployment-controller", deployment.build, kind=Deployment, queue="deployment")
register_controller(
    "disruption-controller", disruption.build, kind=PodDisruptionBudget, queue=disruption.QUEUE
)
register_controller(
    "endpoints-controller",
    endpoints.build,
    agent=endpoints.AGENT,
    kind=Endpoints,
    queue=endpoints.QUEUE,
    flags=(endpoints.WORKERS, endpoints.PERIOD),
)
register_controller(
    "endpointslice-controller",
    endpointslice.build,
    kind=Service,
    queue=endpointslice.QUEUE,
    flags=(endpointslice.WORKERS, endpointslice.MOST, endpointslice.PERIOD),
)
register_controller(
    "endpointslice-mirroring-controller",
    mirroring.build,
    agent=mirroring.AGENT,
    kind=Endpoints,
    queue=mirroring.QUEUE,
    flags=(mirroring.WORKERS, mirroring.MOST, mirroring.PERIOD),
)
register_controller(
    "horizontal-pod-autoscaler-controller",
    autoscaler.build,
    agent=autoscaler_types.AGENT,
    kind=HorizontalPodAutoscaler,
    queue="horizontalpodautoscaler",
    flags=(
        "horizontal-pod-autoscaler-sync-period",
        "horizontal-pod-autoscaler-downscale-stabilization",
        "horizontal-pod-autoscaler-tolerance",
        "horizontal-pod-autoscaler-cpu-initialization-period",
        "horizontal-pod-autoscaler-initial-readiness-delay",
    ),
)
register_controller("job-controller", job.build, kind=Job, queue="job")
register_controller(
    "namespace-controller",
    namespace.build,
    kind=Namespace,
    queue=namespace.QUEUE,
    flags=(namespace.WORKERS, namespace.PERIOD),
)
register_controller(
    "node-lifecycle-controller",
    nodelifecycle.build,
    agent=nodelifecycle_types.AGENT,
    kind=Node,
    queue=nodelifecycle_types.QUEUE,
    flags=nodelifecycle.FLAGS,
)
register_controller(
    "pod-garbage-collector-controller",
    podgc.build,
    agent=podgc.AGENT,
    kind=Pod,
    flags=(podgc.THRESHOLD,),
)
register_controller("replicaset-controller", replicaset.build, kind=ReplicaSet, queue="replicaset")
register_controller(
    "replicationcontroller-controller",
    replication.build,
    agent=replication.REPLICATION_CONTROLLER.agent,
    kind=ReplicationController,
    queue=replication.REPLICATION_CONTROLLER.queue,
)
register_controller(
    "root-ca-certificate-publisher-controller",
    rootcacertpublisher.build,
    agent=rootcacertpublisher.AGENT,
    queue=rootcacertpublisher.QUEUE,
)
register_controller(
    "serviceaccount-controller",
    serviceaccount.build,
    agent=serviceaccount.AGENT,
    kind=ServiceAccount,
)
register_controller(
    "serviceaccount-token-controller",
    serviceaccounttoken.build,
    agent=serviceaccounttoken.AGENT,
    queue=serviceaccounttoken.QUEUE,
)
register_controller(
    "statefulset-controller", statefulset.build, kind=StatefulSet, queue="statefulset"
)
register_controller(
    "taint-eviction-controller",
    tainteviction.build,
    agent=tainteviction.AGENT,
    queue=tainteviction.QUEUE,
)
register_controller("ttl-after-finished-controller", ttlafterfinished.build, kind=Job)
_first_added = len(CONTROLLERS)
register_controller(
    "clusterrole-aggregation-controller",
    on_demand(
        "kcm_lite.controllers._clusterroleaggregation:build",
        Trigger("rbac.authorization.k8s.io/v1", "ClusterRole"),
    ),
    queue="ClusterRoleAggregator",
)
register_controller(
    "ttl-controller",
    # Simulated nodes register with their TTL, so that a simulation needs no writes for it.
    on_demand(
        "kcm_lite.controllers._nodettl:build",
        Trigger("v1", "Node", _nodettl.lacks_ttl, on_update=True),
    ),
    queue=_nodettl.QUEUE,
)
_bootstrap.register()
_certificates.register()
_nodeipam.register()
_volume.register()
_REPLACEABLE.update([*CONTROLLERS.values()][_first_added:])
# These come last because they watch every kind, and share the informers that the others create.
register_controller(
    "resourcequota-controller",
    resourcequota.build,
    kind=ResourceQuota,
    queue=resourcequota.QUEUE,
    flags=(resourcequota.WORKERS, resourcequota.PERIOD),
)
register_controller("garbage-collector-controller", garbagecollector.build, agent=attempts.NAME)
