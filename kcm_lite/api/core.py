"""Types of the core API group, such as pods, nodes, namespaces, PVCs, quotas and events.

Pod types model only the fields that controllers and simulated nodes read. Other fields are
preserved as raw data.
See: k8s.io/api ``core/v1``.
"""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

import msgspec

from kcm_lite.api.meta import (
    Condition,
    Int32,
    LabelSelector,
    MicroTime,
    Object,
    ObjectMeta,
    OpenStruct,
    QuantityText,
    Struct,
    Time,
)
from kcm_lite.api.objects.rawfields import RAW, raw_fields, store


class ContainerPort(OpenStruct, frozen=True, kw_only=True):
    """A port that a container listens on."""

    KEPT: ClassVar[tuple[str, ...]] = ("container_port",)

    name: str = ""
    container_port: Int32 = 0
    host_port: Int32 = 0
    protocol: str = ""
    host_ip: str = msgspec.field(default="", name="hostIP")


class ResourceRequirements(OpenStruct, frozen=True, kw_only=True):
    """A container's resource requests and limits, as quantities."""

    limits: Mapping[str, QuantityText] = {}
    requests: Mapping[str, QuantityText] = {}


@raw_fields
class Container(OpenStruct, frozen=True, kw_only=True, repr_omit_defaults=True):
    """A container in a pod.

    ``command``, ``args``, ``env``, ``env_from`` and ``volume_mounts`` are lists as in a manifest,
    or None if they are not set. ``extra`` holds them, and any other field, under their JSON names.
    """

    KEPT: ClassVar[tuple[str, ...]] = ("name",)

    name: str = ""
    image: str = ""
    ports: tuple[ContainerPort, ...] = ()
    resources: ResourceRequirements = ResourceRequirements()
    restart_policy: str | None = None
    termination_message_path: str = ""
    termination_message_policy: str = ""
    image_pull_policy: str = ""
    command: Sequence[str] | None = RAW
    args: Sequence[str] | None = RAW
    env: Sequence[Mapping[str, Any]] | None = RAW
    env_from: Sequence[Mapping[str, Any]] | None = RAW
    volume_mounts: Sequence[Mapping[str, Any]] | None = RAW

    def __post_init__(self) -> None:
        store(self)


class Toleration(Struct, frozen=True, kw_only=True):
    """Allows a pod to tolerate a matching taint, optionally for a limited time."""

    key: str = ""
    operator: str = ""
    value: str = ""
    effect: str = ""
    toleration_seconds: int | None = None


class PodSpec(OpenStruct, frozen=True, kw_only=True, cache_hash=True):
    """The desired state of a pod, including its containers and scheduling constraints."""

    SHARED: ClassVar[bool] = True  # pods created from one template share the instance

    containers: tuple[Container, ...] = ()
    init_containers: tuple[Container, ...] = ()
    restart_policy: str = ""
    termination_grace_period_seconds: int | None = None
    active_deadline_seconds: int | None = None
    dns_policy: str = ""
    node_name: str = ""
    node_selector: Mapping[str, str] = {}
    service_account_name: str = ""
    service_account: str = msgspec.field(default="", name="serviceAccount")
    security_context: Mapping[str, Any] | None = None
    scheduler_name: str = ""
    affinity: Mapping[str, Any] | None = None
    tolerations: tuple[Toleration, ...] = ()
    hostname: str = ""
    subdomain: str = ""
    host_network: bool = False
    volumes: tuple[Mapping[str, Any], ...] = ()
    enable_service_links: bool | None = None
    readiness_gates: tuple[Mapping[str, Any], ...] = ()
    scheduling_gates: tuple[Mapping[str, Any], ...] = ()
    priority: Int32 | None = None
    preemption_policy: str | None = None


class ContainerStateRunning(Struct, frozen=True, kw_only=True):
    """The start time of a running container."""

    started_at: Time | None = None


class ContainerStateTerminated(Struct, frozen=True, kw_only=True):
    """The exit code, reason and timestamps of a terminated container."""

    KEPT: ClassVar[tuple[str, ...]] = ("exit_code",)

    exit_code: Int32 = 0
    signal: Int32 = 0
    reason: str = ""
    message: str = ""
    started_at: Time | None = None
    finished_at: Time | None = None
    container_id: str = msgspec.field(default="", name="containerID")


class ContainerState(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A container's state: waiting, running or terminated."""

    waiting: Mapping[str, Any] | None = None
    running: ContainerStateRunning | None = None
    terminated: ContainerStateTerminated | None = None


class ContainerStatus(OpenStruct, frozen=True, kw_only=True, cache_hash=True):
    """A container's status, as reported by the kubelet."""

    KEPT: ClassVar[tuple[str, ...]] = ("name", "ready", "restart_count", "image", "image_id")

    name: str = ""
    state: ContainerState = ContainerState()
    last_state: ContainerState = ContainerState()
    ready: bool = False
    restart_count: Int32 = 0
    image: str = ""
    image_id: str = msgspec.field(default="", name="imageID")
    container_id: str = msgspec.field(default="", name="containerID")
    started: bool | None = None


class PodIP(Struct, frozen=True, kw_only=True):
    """An IP address of a pod or its node."""

    KEPT: ClassVar[tuple[str, ...]] = ("ip",)

    ip: str = ""


class PodStatus(OpenStruct, frozen=True, kw_only=True):
    """The observed state of a pod: phase, conditions and container statuses."""

    observed_generation: int = 0
    phase: str = ""
    conditions: tuple[Condition, ...] = ()
    message: str = ""
    reason: str = ""
    nominated_node_name: str = ""
    host_ip: str = msgspec.field(default="", name="hostIP")
    host_ips: tuple[PodIP, ...] = msgspec.field(default=(), name="hostIPs")
    pod_ip: str = msgspec.field(default="", name="podIP")
    pod_ips: tuple[PodIP, ...] = msgspec.field(default=(), name="podIPs")
    start_time: Time | None = None
    init_container_statuses: tuple[ContainerStatus, ...] = ()
    container_statuses: tuple[ContainerStatus, ...] = ()
    qos_class: str = ""


class Pod(Object, frozen=True, kw_only=True):
    """A group of containers on one node, and the unit that workload controllers manage."""

    API_VERSION: ClassVar[str] = "v1"

    spec: PodSpec = PodSpec()
    status: PodStatus = PodStatus()


class PodTemplateSpec(Struct, frozen=True, kw_only=True):
    """The template from which a workload controller creates pods."""

    metadata: ObjectMeta = ObjectMeta()
    spec: PodSpec = PodSpec()


class ReplicationControllerSpec(Struct, frozen=True, kw_only=True):
    """The desired state of a ReplicationController: replica count, selector and pod template."""

    replicas: Int32 | None = None
    min_ready_seconds: Int32 = 0
    selector: Mapping[str, str] = {}
    template: PodTemplateSpec | None = None


class ReplicationControllerStatus(Struct, frozen=True, kw_only=True):
    """The observed state of a ReplicationController."""

    KEPT: ClassVar[tuple[str, ...]] = ("replicas",)

    replicas: Int32 = 0
    fully_labeled_replicas: Int32 = 0
    ready_replicas: Int32 = 0
    available_replicas: Int32 = 0
    observed_generation: int = 0
    conditions: tuple[Condition, ...] = ()


class ReplicationController(Object, frozen=True, kw_only=True):
    """The predecessor of ReplicaSet. Its selector is a plain map of labels."""

    API_VERSION: ClassVar[str] = "v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: ReplicationControllerSpec = ReplicationControllerSpec()
    status: ReplicationControllerStatus = ReplicationControllerStatus()


class Taint(Struct, frozen=True, kw_only=True):
    """A node property that repels pods that do not tolerate it."""

    KEPT: ClassVar[tuple[str, ...]] = ("key", "effect")

    key: str = ""
    value: str = ""
    effect: str = ""
    time_added: Time | None = None


class NodeSpec(OpenStruct, frozen=True, kw_only=True):
    """A node's taints, and whether it is schedulable."""

    unschedulable: bool = False
    taints: tuple[Taint, ...] = ()


class NodeStatus(OpenStruct, frozen=True, kw_only=True):
    """A node's capacity, allocatable resources and conditions."""

    capacity: Mapping[str, QuantityText] = {}
    allocatable: Mapping[str, QuantityText] = {}
    phase: str = ""
    conditions: tuple[Condition, ...] = ()


class Node(Object, frozen=True, kw_only=True):
    """A machine that runs pods."""

    API_VERSION: ClassVar[str] = "v1"

    spec: NodeSpec = NodeSpec()
    status: NodeStatus = NodeStatus()


class NamespaceSpec(Struct, frozen=True, kw_only=True):
    """The finalizers that must be removed before a namespace can be deleted."""

    finalizers: tuple[str, ...] = ()


class NamespaceStatus(Struct, frozen=True, kw_only=True):
    """A namespace's phase (Active or Terminating) and conditions."""

    phase: str = ""
    conditions: tuple[Condition, ...] = ()


class Namespace(Object, frozen=True, kw_only=True):
    """A scope within which object names must be unique."""

    API_VERSION: ClassVar[str] = "v1"

    spec: NamespaceSpec = NamespaceSpec()
    status: NamespaceStatus = NamespaceStatus()


class ObjectReference(Struct, frozen=True, kw_only=True):
    """A reference to another API object."""

    kind: str = ""
    namespace: str = ""
    name: str = ""
    uid: str = ""
    api_version: str = ""
    resource_version: str = ""
    field_path: str = ""


class EventSource(Struct, frozen=True, kw_only=True):
    """The component that reports an event."""

    component: str = ""
    host: str = ""


class EventSeries(Struct, frozen=True, kw_only=True):
    """The count and last observed time of a recurring event."""

    count: Int32 = 0
    last_observed_time: MicroTime | None = None


class Event(Object, frozen=True, kw_only=True):
    """A report of something that happened to an object, as shown by ``kubectl describe``."""

    KEPT: ClassVar[tuple[str, ...]] = ("reporting_component", "reporting_instance")

    API_VERSION: ClassVar[str] = "v1"

    involved_object: ObjectReference = ObjectReference()
    reason: str = ""
    message: str = ""
    source: EventSource = EventSource()
    first_timestamp: Time | None = None
    last_timestamp: Time | None = None
    count: Int32 = 0
    type: str = ""
    event_time: MicroTime | None = None
    series: EventSeries | None = None
    action: str = ""
    related: ObjectReference | None = None
    reporting_component: str = ""
    reporting_instance: str = ""


class ResourceQuotaSpec(Struct, frozen=True, kw_only=True):
    """How much of each resource a namespace may use; values are quantities."""

    hard: Mapping[str, QuantityText] = {}
    scopes: tuple[str, ...] = ()
    scope_selector: Mapping[str, Any] | None = None


class ResourceQuotaStatus(Struct, frozen=True, kw_only=True):
    """A quota's enforced limits and current usage."""

    hard: Mapping[str, QuantityText] = {}
    used: Mapping[str, QuantityText] = {}


class ResourceQuota(Object, frozen=True, kw_only=True):
    """A limit on a namespace's total resource usage, enforced during admission."""

    API_VERSION: ClassVar[str] = "v1"

    spec: ResourceQuotaSpec = ResourceQuotaSpec()
    status: ResourceQuotaStatus = ResourceQuotaStatus()


class LimitRangeItem(Struct, frozen=True, kw_only=True):
    """Resource bounds and defaults for a Container, Pod or PersistentVolumeClaim."""

    KEPT: ClassVar[tuple[str, ...]] = ("type",)

    type: str = ""
    max: Mapping[str, QuantityText] = {}
    min: Mapping[str, QuantityText] = {}
    default: Mapping[str, QuantityText] = {}
    default_request: Mapping[str, QuantityText] = {}
    max_limit_request_ratio: Mapping[str, QuantityText] = {}


class LimitRangeSpec(Struct, frozen=True, kw_only=True):
    """The list of constraints in a LimitRange."""

    KEPT: ClassVar[tuple[str, ...]] = ("limits",)

    limits: tuple[LimitRangeItem, ...] = ()


class LimitRange(Object, frozen=True, kw_only=True):
    """Defaults and bounds for the resource requests and limits in a namespace."""

    API_VERSION: ClassVar[str] = "v1"

    spec: LimitRangeSpec = LimitRangeSpec()


class ConfigMap(Object, frozen=True, kw_only=True):
    """Key-value data that pods can read as files or environment variables."""

    API_VERSION: ClassVar[str] = "v1"

    data: Mapping[str, str] = {}
    binary_data: Mapping[str, str] = {}
    immutable: bool | None = None


class Binding(Object, frozen=True, kw_only=True):
    """A scheduler's request to assign a pod to a node."""

    API_VERSION: ClassVar[str] = "v1"

    target: ObjectReference = ObjectReference()


# --- container fields that are stored as raw JSON and decoded only for validation ----------------


class FieldRef(Struct, frozen=True, kw_only=True):
    """A reference to a field of the pod."""

    api_version: str = "v1"
    field_path: str = ""


class ResourceRef(Struct, frozen=True, kw_only=True):
    """A reference to a container's resource request or limit."""

    container_name: str = ""
    resource: str = ""
    divisor: QuantityText | None = None


class KeyRef(Struct, frozen=True, kw_only=True):
    """A reference to a key in a ConfigMap or Secret."""

    name: str = ""
    key: str = ""


class FileRef(Struct, frozen=True, kw_only=True):
    """A reference to a key in a file on a volume."""

    volume_name: str = ""
    path: str = ""
    key: str = ""


class EnvSource(Struct, frozen=True, kw_only=True):
    """The source of an environment variable's value. Exactly one field must be set."""

    field_ref: FieldRef | None = None
    resource_field_ref: ResourceRef | None = None
    config_map_key_ref: KeyRef | None = None
    secret_key_ref: KeyRef | None = None
    file_key_ref: FileRef | None = None


class EnvVar(Struct, frozen=True, kw_only=True):
    """An environment variable."""

    name: str = ""
    value: str = ""
    value_from: EnvSource | None = None


class EnvFrom(Struct, frozen=True, kw_only=True):
    """A ConfigMap or Secret whose keys all become environment variables."""

    prefix: str = ""
    config_map_ref: KeyRef | None = None
    secret_ref: KeyRef | None = None


class VolumeMount(Struct, frozen=True, kw_only=True):
    """A pod volume and its mount path in the container."""

    name: str = ""
    mount_path: str = ""
    read_only: bool = False
    sub_path: str = ""
    sub_path_expr: str = ""
    mount_propagation: str | None = None
    recursive_read_only: str | None = None


class VolumeDevice(Struct, frozen=True, kw_only=True):
    """A pod volume exposed as a raw block device."""

    name: str = ""
    device_path: str = ""


class ExecAction(Struct, frozen=True, kw_only=True):
    """Run a command in the container."""

    command: tuple[str, ...] = ()


class Header(Struct, frozen=True, kw_only=True):
    """An HTTP request header."""

    name: str = ""


class HTTPGetAction(Struct, frozen=True, kw_only=True):
    """Send an HTTP GET request to the container."""

    port: int | str = 0
    scheme: str = "HTTP"
    http_headers: tuple[Header, ...] = ()


class PortAction(Struct, frozen=True, kw_only=True):
    """Open a TCP connection to a port, or run a gRPC health check against it."""

    port: int | str = 0


class SleepAction(Struct, frozen=True, kw_only=True):
    """Sleep for a number of seconds."""

    seconds: int = 0


class Handler(Struct, frozen=True, kw_only=True):
    """The action of a probe or lifecycle hook. Exactly one field must be set."""

    exec: ExecAction | None = None
    http_get: HTTPGetAction | None = None
    tcp_socket: PortAction | None = None
    grpc: PortAction | None = None
    sleep: SleepAction | None = None


class Probe(Handler, frozen=True, kw_only=True):
    """A startup, readiness or liveness check that the kubelet runs against a container."""

    initial_delay_seconds: int = 0
    timeout_seconds: int = 0
    period_seconds: int = 0
    success_threshold: int = 0
    failure_threshold: int = 0
    termination_grace_period_seconds: int | None = None


class Lifecycle(Struct, frozen=True, kw_only=True):
    """Hooks that run after a container starts and before it is stopped."""

    post_start: Handler | None = None
    pre_stop: Handler | None = None


class Parts(Struct, frozen=True, kw_only=True):
    """The raw container fields that validation decodes and checks."""

    env: tuple[EnvVar, ...] = ()
    env_from: tuple[EnvFrom, ...] = ()
    volume_mounts: tuple[VolumeMount, ...] = ()
    volume_devices: tuple[VolumeDevice, ...] = ()
    lifecycle: Lifecycle | None = None
    liveness_probe: Probe | None = None
    readiness_probe: Probe | None = None
    startup_probe: Probe | None = None


# --- PersistentVolumeClaims (PVCs) ---------------------------------------------------------------


PROTECTION = "kubernetes.io/pvc-protection"
"""The finalizer that blocks deletion of a PVC while a pod uses it."""


class VolumeResourceRequirements(Struct, frozen=True, kw_only=True):
    """A PVC's storage requests and limits, as quantities."""

    limits: Mapping[str, QuantityText] = {}
    requests: Mapping[str, QuantityText] = {}


class PersistentVolumeClaimSpec(Struct, frozen=True, kw_only=True):
    """The size, access modes and class of the storage that a PVC requests."""

    KEPT: ClassVar[tuple[str, ...]] = ("resources",)

    access_modes: tuple[str, ...] = ()
    selector: LabelSelector | None = None
    resources: VolumeResourceRequirements = VolumeResourceRequirements()
    volume_name: str = ""
    storage_class_name: str | None = None
    volume_mode: str | None = None
    data_source: Mapping[str, Any] | None = None
    data_source_ref: Mapping[str, Any] | None = None
    volume_attributes_class_name: str | None = None


class PersistentVolumeClaimStatus(OpenStruct, frozen=True, kw_only=True):
    """The observed state of a PVC."""

    phase: str = ""
    access_modes: tuple[str, ...] = ()
    capacity: Mapping[str, QuantityText] = {}
    conditions: tuple[Condition, ...] = ()


class PersistentVolumeClaim(Object, frozen=True, kw_only=True):
    """A request for storage, which can outlive the pods that use it."""

    API_VERSION: ClassVar[str] = "v1"
    KEPT: ClassVar[tuple[str, ...]] = ("spec", "status")

    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: PersistentVolumeClaimStatus = PersistentVolumeClaimStatus()


class VolumeClaimTemplate(Struct, frozen=True, kw_only=True):
    """The template for each StatefulSet pod's PVC. It is serialized with a PVC's ``kind``."""

    KEPT: ClassVar[tuple[str, ...]] = ("api_version", "kind", "spec", "status")

    api_version: str = PersistentVolumeClaim.API_VERSION
    kind: str = PersistentVolumeClaim.KIND
    metadata: ObjectMeta = ObjectMeta()
    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: PersistentVolumeClaimStatus = PersistentVolumeClaimStatus()
