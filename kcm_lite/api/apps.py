"""Workload objects of the ``apps`` group. See: k8s.io/api ``apps/v1``."""

from typing import Any, ClassVar

from kcm_lite.api.core import PodTemplateSpec, VolumeClaimTemplate
from kcm_lite.api.golang import parse_int
from kcm_lite.api.intstr import IntOrString
from kcm_lite.api.meta import Condition, Int32, LabelSelector, Object, Struct

REPLICA_FAILURE = "ReplicaFailure"
"""The ReplicaSet and Deployment condition that reports a failure to create or delete pods."""

RECREATE, ROLLING_UPDATE = "Recreate", "RollingUpdate"
ROLLBACK_TO = "deprecated.deployment.rollback.to"
"""The annotation that requests a rollback. Its value is the target revision number."""


class ReplicaSetSpec(Struct, frozen=True, kw_only=True):
    """The desired state of a ReplicaSet: replica count, selector and pod template."""

    replicas: Int32 | None = None
    min_ready_seconds: Int32 = 0
    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()


class ReplicaSetStatus(Struct, frozen=True, kw_only=True):
    """The observed state of a ReplicaSet. ``replicas`` is serialized even when it is zero."""

    KEPT: ClassVar[tuple[str, ...]] = ("replicas",)

    replicas: Int32 = 0
    fully_labeled_replicas: Int32 = 0
    ready_replicas: Int32 = 0
    available_replicas: Int32 = 0
    terminating_replicas: Int32 | None = None
    observed_generation: int = 0
    conditions: tuple[Condition, ...] = ()


class ReplicaSet(Object, frozen=True, kw_only=True):
    """A workload that maintains the desired number of identical pods."""

    API_VERSION: ClassVar[str] = "apps/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: ReplicaSetSpec = ReplicaSetSpec()
    status: ReplicaSetStatus = ReplicaSetStatus()


class RollingUpdateDeployment(Struct, frozen=True, kw_only=True):
    """The surge and unavailability limits of a rolling update, as pod counts or percentages."""

    max_unavailable: IntOrString | None = None
    max_surge: IntOrString | None = None


class DeploymentStrategy(Struct, frozen=True, kw_only=True):
    """The strategy for replacing old pods: RollingUpdate or Recreate."""

    type: str = ""
    rolling_update: RollingUpdateDeployment | None = None


class DeploymentSpec(Struct, frozen=True, kw_only=True):
    """The desired state of a Deployment: replica count, pod template and update strategy."""

    KEPT: ClassVar[tuple[str, ...]] = ("strategy",)

    replicas: Int32 | None = None
    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    strategy: DeploymentStrategy = DeploymentStrategy()
    min_ready_seconds: Int32 = 0
    revision_history_limit: Int32 | None = None
    paused: bool = False
    progress_deadline_seconds: Int32 | None = None


class DeploymentStatus(Struct, frozen=True, kw_only=True):
    """The observed state of a Deployment, aggregated over its ReplicaSets."""

    observed_generation: int = 0
    replicas: Int32 = 0
    updated_replicas: Int32 = 0
    ready_replicas: Int32 = 0
    available_replicas: Int32 = 0
    unavailable_replicas: Int32 = 0
    terminating_replicas: Int32 | None = None
    conditions: tuple[Condition, ...] = ()
    collision_count: Int32 | None = None


class Deployment(Object, frozen=True, kw_only=True):
    """A workload that runs identical pods and rolls out changes to their template."""

    API_VERSION: ClassVar[str] = "apps/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: DeploymentSpec = DeploymentSpec()
    status: DeploymentStatus = DeploymentStatus()


class StatefulSetOrdinals(Struct, frozen=True, kw_only=True):
    """The ordinal of a StatefulSet's first pod."""

    KEPT: ClassVar[tuple[str, ...]] = ("start",)

    start: Int32 = 0


class RollingUpdateStatefulSet(Struct, frozen=True, kw_only=True):
    """The lowest ordinal to update, and how many pods can be unavailable during the update."""

    partition: Int32 | None = None
    max_unavailable: IntOrString | None = None


class StatefulSetUpdateStrategy(Struct, frozen=True, kw_only=True):
    """The strategy for replacing old pods: RollingUpdate or OnDelete."""

    type: str = ""
    rolling_update: RollingUpdateStatefulSet | None = None


class ClaimRetentionPolicy(Struct, frozen=True, kw_only=True):
    """Whether to retain or delete PersistentVolumeClaims on StatefulSet deletion or scale-down."""

    when_deleted: str = ""
    when_scaled: str = ""


class StatefulSetSpec(Struct, frozen=True, kw_only=True):
    """The desired state of a StatefulSet: replicas, pod and volume templates, update strategy."""

    KEPT: ClassVar[tuple[str, ...]] = ("service_name", "update_strategy")

    replicas: Int32 | None = None
    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    volume_claim_templates: tuple[VolumeClaimTemplate, ...] = ()
    service_name: str = ""
    pod_management_policy: str = ""
    update_strategy: StatefulSetUpdateStrategy = StatefulSetUpdateStrategy()
    revision_history_limit: Int32 | None = None
    min_ready_seconds: Int32 = 0
    persistent_volume_claim_retention_policy: ClaimRetentionPolicy | None = None
    ordinals: StatefulSetOrdinals | None = None


class StatefulSetStatus(Struct, frozen=True, kw_only=True):
    """The observed state of a StatefulSet, including its current and update revisions."""

    KEPT: ClassVar[tuple[str, ...]] = ("replicas", "available_replicas")

    observed_generation: int = 0
    replicas: Int32 = 0
    ready_replicas: Int32 = 0
    current_replicas: Int32 = 0
    updated_replicas: Int32 = 0
    current_revision: str = ""
    update_revision: str = ""
    collision_count: Int32 | None = None
    conditions: tuple[Condition, ...] = ()
    available_replicas: Int32 = 0


class StatefulSet(Object, frozen=True, kw_only=True):
    """A workload whose pods have stable names, and optionally their own volumes."""

    API_VERSION: ClassVar[str] = "apps/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: StatefulSetSpec = StatefulSetSpec()
    status: StatefulSetStatus = StatefulSetStatus()


class RollingUpdateDaemonSet(Struct, frozen=True, kw_only=True):
    """How many nodes can have an unavailable pod or a surge pod, as counts or percentages."""

    max_unavailable: IntOrString | None = None
    max_surge: IntOrString | None = None


class DaemonSetUpdateStrategy(Struct, frozen=True, kw_only=True):
    """The strategy for replacing old pods: RollingUpdate or OnDelete."""

    type: str = ""
    rolling_update: RollingUpdateDaemonSet | None = None


class DaemonSetSpec(Struct, frozen=True, kw_only=True):
    """The desired state of a DaemonSet: selector, pod template and update strategy."""

    KEPT: ClassVar[tuple[str, ...]] = ("update_strategy",)

    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    update_strategy: DaemonSetUpdateStrategy = DaemonSetUpdateStrategy()
    min_ready_seconds: Int32 = 0
    revision_history_limit: Int32 | None = None


class DaemonSetStatus(Struct, frozen=True, kw_only=True):
    """The observed state of a DaemonSet, expressed as node counts."""

    KEPT: ClassVar[tuple[str, ...]] = (
        "current_number_scheduled",
        "number_misscheduled",
        "desired_number_scheduled",
        "number_ready",
    )

    current_number_scheduled: Int32 = 0
    number_misscheduled: Int32 = 0
    desired_number_scheduled: Int32 = 0
    number_ready: Int32 = 0
    observed_generation: int = 0
    updated_number_scheduled: Int32 = 0
    number_available: Int32 = 0
    number_unavailable: Int32 = 0
    collision_count: Int32 | None = None
    conditions: tuple[Condition, ...] = ()


class DaemonSet(Object, frozen=True, kw_only=True):
    """A workload that runs one pod on every eligible node."""

    API_VERSION: ClassVar[str] = "apps/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: DaemonSetSpec = DaemonSetSpec()
    status: DaemonSetStatus = DaemonSetStatus()


class ControllerRevision(Object, frozen=True, kw_only=True):
    """An immutable pod template snapshot, used to roll back StatefulSets and DaemonSets."""

    API_VERSION: ClassVar[str] = "apps/v1"

    KEPT: ClassVar[tuple[str, ...]] = ("revision",)

    data: Any = None
    revision: int = 0


TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
"""The annotation in which the API server counts changes to a DaemonSet's pod template."""


def template_generation(ds: DaemonSet) -> int | None:
    """Return the template generation: 0 if it is unset, or None if it is not an integer."""
    text = ds.metadata.annotations.get(TEMPLATE_GENERATION)
    try:
        return 0 if text is None else parse_int(text)
    except ValueError:
        return None
