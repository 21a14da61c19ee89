"""The table of controllers, which starts out with the built-in ones.

Each is imported only when it is built, so the table repeats its user agent, queue and flags.
"""

from collections import ChainMap
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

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
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.storage import has_ephemeral_volume
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.services import Endpoints, Service, ServiceAccount
from kcm_lite.controllers.nodettl import lacks_ttl
from kcm_lite.reconcile.lazy import LazyBuild, Trigger
from kcm_lite.reconcile.loop import ControllerContext, Run

type Build = Callable[[ControllerContext], Run]


@dataclass(frozen=True, slots=True)
class Controller:
    """A controller's registration data. See `register_controller` for the fields."""

    name: str
    agent: str
    kind: type[Object] | None = None
    queue: str = ""
    flags: tuple[str, ...] = ()


REGISTERED: dict[str, Controller] = {}
"""The controllers by name, in registration order."""

CONTROLLERS: dict[str, Build] = {}
"""The build function of each controller, by the name used in ``--controllers``.

Like `REGISTERED`, it omits the two bootstrap token controllers, which ``*`` does not enable.
"""

# These also have the controllers that run only if they are named. Programs rely on ``*`` enabling
# all of CONTROLLERS.
ALL_REGISTERED: ChainMap[str, Controller] = ChainMap(REGISTERED, {})
ALL_BUILDS: ChainMap[str, Build] = ChainMap(CONTROLLERS, {})


def _add(
    name: str,
    module: str,
    *triggers: Trigger,
    agent: str = "",
    flags: str = "",
    opt_in: bool = False,
    **fields: Any,
) -> None:
    """Register the ``build`` function of a module. The flags are separated by spaces."""
    name = f"{name}-controller"
    controller = Controller(name, agent or name, flags=tuple(flags.split()), **fields)
    ALL_REGISTERED.maps[opt_in][name] = controller
    ALL_BUILDS.maps[opt_in][name] = LazyBuild(f"kcm_lite.controllers.{module}:build", *triggers)


_CSRS = Trigger("certificates.k8s.io/v1", "CertificateSigningRequest")
_VOLUMES = Trigger("v1", "PersistentVolume")
_SIGNERS = ("", "-kubelet-serving", "-kubelet-client", "-kube-apiserver-client", "-legacy-unknown")

# A cluster builds the controllers in this order, which is also the order of their event handlers.
_add(
    "persistentvolumeclaim-protection",
    "volume.claimprotection",
    agent="pvc-protection-controller",
    kind=PersistentVolumeClaim,
    queue="pvcprotection",
)
_add("cronjob", "cronjob.handlers", kind=CronJob, queue="cronjob")
_add(
    "daemonset", "daemonset.sync", agent="daemon-set-controller", kind=DaemonSet, queue="daemonset"
)
_add("deployment", "deployment.sync", kind=Deployment, queue="deployment")
_add(
    "disruption",
    "disruption",
    kind=PodDisruptionBudget,
    queue="disruption",
    flags="concurrent-disruption-syncs",
)
_add(
    "endpoints",
    "endpoints",
    agent="endpoint-controller",
    kind=Endpoints,
    queue="endpoint",
    flags="concurrent-endpoint-syncs endpoint-updates-batch-period",
)
_add(
    "endpointslice",
    "endpointslice.handlers",
    kind=Service,
    queue="endpoint_slice",
    flags="concurrent-service-endpoint-syncs max-endpoints-per-slice"
    " endpointslice-updates-batch-period",
)
_add(
    "endpointslice-mirroring",
    "endpointslicemirroring",
    agent="endpointslicemirroring-controller",
    kind=Endpoints,
    queue="endpoint_slice_mirroring",
    flags="mirroring-concurrent-service-endpoint-syncs mirroring-max-endpoints-per-subset"
    " mirroring-endpointslice-updates-batch-period",
)
_add(
    "horizontal-pod-autoscaler",
    "horizontalpodautoscaler.sync",
    agent="horizontal-pod-autoscaler",
    kind=HorizontalPodAutoscaler,
    queue="horizontalpodautoscaler",
    flags="horizontal-pod-autoscaler-sync-period horizontal-pod-autoscaler-downscale-stabilization"
    " horizontal-pod-autoscaler-tolerance horizontal-pod-autoscaler-cpu-initialization-period"
    " horizontal-pod-autoscaler-initial-readiness-delay",
)
_add("job", "job.sync", kind=Job, queue="job")
_add(
    "namespace",
    "namespace",
    kind=Namespace,
    queue="namespace",
    flags="concurrent-namespace-syncs namespace-sync-period",
)
_add(
    "node-lifecycle",
    "nodelifecycle.handlers",
    agent="node-controller",
    kind=Node,
    queue="node_lifecycle_controller",
    flags="node-monitor-period node-startup-grace-period node-monitor-grace-period"
    " node-eviction-rate secondary-node-eviction-rate large-cluster-size-threshold"
    " unhealthy-zone-threshold",
)
_add(
    "pod-garbage-collector",
    "podgc",
    agent="pod-garbage-collector",
    kind=Pod,
    flags="terminated-pod-gc-threshold",
)
_add("replicaset", "replicaset.sync", kind=ReplicaSet, queue="replicaset")
_add(
    "replicationcontroller",
    "replication",
    agent="replication-controller",
    kind=ReplicationController,
    queue="replicationmanager",
)
_add(
    "root-ca-certificate-publisher",
    "rootcacertpublisher",
    agent="root-ca-cert-publisher",
    queue="root_ca_cert_publisher",
)
_add("serviceaccount", "serviceaccount", agent="service-account-controller", kind=ServiceAccount)
_add(
    "serviceaccount-token",
    "serviceaccounttoken",
    agent="tokens-controller",
    queue="serviceaccount_tokens_service",
)
_add("statefulset", "statefulset.sync", kind=StatefulSet, queue="statefulset")
_add("taint-eviction", "tainteviction", agent="node-controller", queue="noexec_taint_node")
_add("ttl-after-finished", "ttlafterfinished", kind=Job)

_add(
    "clusterrole-aggregation",
    "clusterroleaggregation",
    Trigger("rbac.authorization.k8s.io/v1", "ClusterRole"),
    queue="ClusterRoleAggregator",
)
# Simulated nodes register with their TTL, so that a simulation needs no writes for it.
_add("ttl", "nodettl", Trigger("v1", "Node", lacks_ttl, on_update=True), queue="ttlcontroller")
_add(
    "bootstrap-signer",
    "bootstrap.signer",
    Trigger("v1", "ConfigMap", lambda config_map: config_map.metadata.name == "cluster-info"),
    agent="bootstrap-signer",
    queue="bootstrap_signer_queue",
    opt_in=True,
)
_add(
    "token-cleaner",
    "bootstrap.cleaner",
    Trigger("v1", "Secret"),
    agent="token-cleaner",
    queue="token_cleaner",
    opt_in=True,
)
_add(
    "certificatesigningrequest-signing",
    "certificates",
    agent="certificate-controller",
    queue="certificate",
    flags="cluster-signing-duration "
    + " ".join(f"cluster-signing{s}-cert-file cluster-signing{s}-key-file" for s in _SIGNERS),
)
_add(
    "certificatesigningrequest-approving",
    "certificates.approver",
    _CSRS,
    agent="certificate-controller",
    queue="certificate",
)
_add(
    "certificatesigningrequest-cleaner",
    "certificates.cleaner",
    _CSRS,
    agent="certificate-controller",
)
_add(
    "node-ipam",
    "nodeipam",
    agent="node-controller",
    queue="cidrallocator_node",
    flags="allocate-node-cidrs cidr-allocator-type cluster-cidr node-cidr-mask-size"
    " node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6 service-cluster-ip-range",
)
_add(
    "ephemeral-volume",
    "volume.ephemeral",
    Trigger("v1", "Pod", has_ephemeral_volume),
    queue="ephemeral_volume",
    flags="concurrent-ephemeralvolume-syncs",
)
_add(
    "persistentvolume-attach-detach",
    "volume.attachdetach.handlers",
    _VOLUMES,
    agent="attachdetach-controller",
    queue="attachdetach",
    flags="disable-force-detach-on-timeout disable-attach-detach-reconcile-sync",
)
# PVCs are not a trigger: without volumes or classes, a simulation assumes that they are bound.
_add(
    "persistentvolume-binder",
    "volume.binder.handlers",
    _VOLUMES,
    Trigger("storage.k8s.io/v1", "StorageClass"),
    agent="persistent-volume-binder",
    kind=PersistentVolumeClaim,
    queue="claims",
    flags="pvclaimbinder-sync-period enable-dynamic-provisioning",
)
_add(
    "persistentvolume-expander",
    "volume.expander",
    _VOLUMES,
    agent="expand-controller",
    queue="volume_expand",
)
_add(
    "persistentvolume-protection",
    "volume.protection",
    _VOLUMES,
    agent="pv-protection-controller",
    queue="pvprotection",
)

# These come last because they watch every kind, and share the informers that the others create.
_add(
    "resourcequota",
    "resourcequota",
    kind=ResourceQuota,
    queue="resourcequota_primary",
    flags="concurrent-resource-quota-syncs resource-quota-sync-period",
)
_add("garbage-collector", "garbagecollector.sync", agent="generic-garbage-collector")
