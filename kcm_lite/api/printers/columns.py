"""The columns that ``kubectl get`` shows for each kind.

See: upstream ``pkg/printers/internalversion/printers.go``, and ``tableconvertor`` in
k8s.io/apiextensions-apiserver.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import encode, to_wire
from kcm_lite.api.golang import to_json
from kcm_lite.api.objects.paths import jsonpath, value_at
from kcm_lite.api.printers import cells
from kcm_lite.api.printers.cells import JSON, NONE, UNKNOWN, UNSET, Row
from kcm_lite.api.scheme import Resource

Cell = Callable[[Row], Any]


class Column(NamedTuple):
    """A table column. One with a ``priority`` above 0 appears only with ``-o wide``."""

    name: str
    cell: Cell
    type: str = "string"
    priority: int = 0
    format: str = ""


def columns_of(
    resource: Resource, printer_columns: Sequence[JSON] | None = None
) -> Sequence[Column]:
    """Return the columns for a kind.

    Args:
        resource: The kind.
        printer_columns: For a custom resource, its version's ``additionalPrinterColumns``.
            Defaults to those of the storage version.
    """
    stored = (e.crd_version for e in resource._served or () if not e.storage_version)
    if printer_columns is None and (version := next(stored, None)):
        printer_columns = version.get("additionalPrinterColumns") or ()
    if printer_columns is not None:
        return NAME, *map(_crd_column, printer_columns or [CRD_AGE])
    if not resource.columns and type_of(resource.api_version, resource.kind):
        return BUILT_IN.get(resource.kind, DEFAULT)
    return NAME, *(Column(name, _text(path, NONE)) for name, path in resource.columns), AGE


# ---- custom resources

CRD_AGE = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
"""The column of a CRD that declares none."""


def _crd_column(column: JSON) -> Column:
    cell = partial(_crd_cell, column["jsonPath"], column["type"])
    priority, format = column.get("priority") or 0, column.get("format") or ""
    return Column(column["name"], cell, column["type"], priority, format)


def _crd_cell(path: str, type: str, row: Row) -> Any:
    """Return the first match for a path, or None if it does not have the column's type."""
    # Unset metadata fields have zero values in the struct, and must not match.
    in_body = path.startswith((".spec", ".status"))
    found = jsonpath(row.obj if in_body else encode(row.obj), path)
    if not found:
        return None
    match type, value := to_wire(found[0]):
        case "string", _:
            return value if isinstance(value, str) else to_json(value)
        case _, bool():
            return value if type == "boolean" else None
        case "integer", int() | float():
            return int(value)
        case "number", int() | float():
            return value
        case "date", str():
            try:
                return row.since(value)
            except DecodeError:
                return "<invalid>"
    return None


# ---- ways to read a cell


def _field(path: str, default: Any = "") -> Cell:
    return lambda row: row.get(path, default)


def _text(path: str, default: str) -> Cell:
    return lambda row: default if value_at(row.obj, path) is None else str(row.get(path))


def _formatted(path: str, format: Callable[[Any], str], default: str = NONE) -> Cell:
    return lambda row: format(value) if (value := row.get(path)) else default


def _count(*paths: str) -> Cell:
    return lambda row: sum(len(row.get(path)) for path in paths)


def _first(path: str, default: str = "") -> Cell:
    return lambda row: next(iter(row.all(path)), default)


def _joined(path: str, default: str = "") -> Cell:
    return lambda row: ",".join(row.all(path)) or default


def _abbreviated(path: str, default: str) -> Cell:
    return lambda row: cells.abbreviate(row.all(path)) or default


def _reference(path: str, first: str, second: str, default: str = "") -> Cell:
    return _formatted(path, lambda ref: f"{ref.get(first, '')}/{ref.get(second, '')}", default)


def _since(*paths: str, default: str = UNKNOWN) -> Cell:
    """Show the age of the first timestamp that is set."""

    def cell(row: Row) -> str:
        for path in paths:
            if time := value_at(row.obj, path):
                return row.since(time)
        return default

    return cell


def _if_bound(cell: Cell) -> Cell:
    return lambda row: cell(row) if row.get("spec.volumeName") else ""


def _integer(name: str, path: str) -> Column:
    return Column(name, _field(path, 0), "integer")


def _boolean(name: str, path: str, *, default: bool = False) -> Column:
    return Column(name, _field(path, default), "boolean")


def _wide(name: str, cell: Cell) -> Column:
    return Column(name, cell, priority=1)


def _containers(template: str, priority: int = 1) -> tuple[Column, Column]:
    return (
        Column("Containers", _joined(f".{template}.spec.containers[*].name"), priority=priority),
        Column("Images", _joined(f".{template}.spec.containers[*].image"), priority=priority),
    )


# ---- built-in kinds. Some numeric columns have the type "string", as they do upstream.

NAME = Column("Name", lambda row: row.obj.metadata.name, format="name")
AGE = Column("Age", lambda row: cells.age(row.obj.metadata.creation_timestamp, row.now))

DEFAULT = (NAME, Column("Created At", _field("metadata.creationTimestamp"), "date"))
"""The columns of a built-in kind that `BUILT_IN` does not list."""

_CLASS_NAME = NAME._replace(cell=cells.class_name)
_CONTAINERS = _containers("spec.template")
_SELECTOR = _wide("Selector", _formatted("spec.selector", cells.format_selector))
_MAP_SELECTOR = _wide("Selector", _formatted("spec.selector", cells.format_labels))
_READY = Column("Ready", lambda r: f"{r.get('status.readyReplicas')}/{r.get('spec.replicas', 1)}")
_REPLICAS = (
    Column("Desired", _field("spec.replicas", 1), "integer"),
    _integer("Current", "status.replicas"),
    _integer("Ready", "status.readyReplicas"),
)
_VOLUME_CLASSES = (
    Column("StorageClass", cells.storage_class),
    Column("VolumeAttributesClass", _field("spec.volumeAttributesClassName", UNSET)),
)
_VOLUME_MODE = _wide("VolumeMode", _field("spec.volumeMode", UNSET))
_PARAM_KIND = Column("ParamKind", _reference("spec.paramKind", "apiVersion", "kind", UNSET))
_POLICY_BINDING = (
    Column("PolicyName", _field("spec.policyName")),
    Column("ParamRef", cells.param_ref),
    AGE,
)
_ROLE_BINDING = (
    Column("Role", _reference("roleRef", "kind", "name")),
    AGE,
    _wide("Users", partial(cells.subjects, kind="User")),
    _wide("Groups", partial(cells.subjects, kind="Group")),
    _wide("ServiceAccounts", partial(cells.subjects, kind="ServiceAccount")),
)
_WEBHOOKS = (Column("Webhooks", _count("webhooks"), "integer"), AGE)
_QUEUING = "spec.limited.limitResponse.queuing"
_FIRST_SEEN = ("firstTimestamp", "eventTime")

_COLUMNS: Mapping[str, Sequence[Column]] = {
    "APIService": (
        Column("Service", _reference("spec.service", "namespace", "name", "Local")),
        Column("Available", cells.availability),
        AGE,
    ),
    "CertificateSigningRequest": (
        AGE,
        Column("SignerName", _field("spec.signerName", NONE)),
        Column("Requestor", _field("spec.username")),
        Column("RequestedDuration", _formatted("spec.expirationSeconds", cells.human_duration)),
        Column("Condition", cells.signing_state),
    ),
    "ClusterRoleBinding": _ROLE_BINDING,
    "ComponentStatus": (
        Column("Status", cells.component_health),
        Column("Message", _first('.conditions[?(@.type=="Healthy")].message')),
        Column("Error", _first('.conditions[?(@.type=="Healthy")].error')),
    ),
    "ConfigMap": (Column("Data", _count("data", "binaryData")), AGE),
    "ControllerRevision": (
        Column("Controller", cells.controller),
        Column("Revision", _field("revision")),
        AGE,
    ),
    "CronJob": (
        Column("Schedule", _field("spec.schedule")),
        Column("Timezone", _field("spec.timeZone", NONE)),
        Column("Suspend", _text("spec.suspend", UNSET), "boolean"),
        Column("Active", _count("status.active"), "integer"),
        Column("Last Schedule", _since("status.lastScheduleTime", default=NONE)),
        AGE,
        *_containers("spec.jobTemplate.spec.template"),
        _wide("Selector", _formatted("spec.jobTemplate.spec.selector", cells.format_selector)),
    ),
    "CSIDriver": (
        _boolean("AttachRequired", "spec.attachRequired", default=True),
        _boolean("PodInfoOnMount", "spec.podInfoOnMount"),
        _boolean("StorageCapacity", "spec.storageCapacity"),
        Column("TokenRequests", _joined(".spec.tokenRequests[*].audience", UNSET)),
        _boolean("RequiresRepublish", "spec.requiresRepublish"),
        Column("Modes", _joined(".spec.volumeLifecycleModes[*]", NONE)),
        AGE,
    ),
    "CSINode": (Column("Drivers", _count("spec.drivers"), "integer"), AGE),
    "DaemonSet": (
        _integer("Desired", "status.desiredNumberScheduled"),
        _integer("Current", "status.currentNumberScheduled"),
        _integer("Ready", "status.numberReady"),
        _integer("Up-to-date", "status.updatedNumberScheduled"),
        _integer("Available", "status.numberAvailable"),
        Column("Node Selector", _formatted("spec.template.spec.nodeSelector", cells.format_labels)),
        AGE,
        *_CONTAINERS,
        _SELECTOR,
    ),
    "Deployment": (
        _READY,
        Column("Up-to-date", _field("status.updatedReplicas")),
        Column("Available", _field("status.availableReplicas")),
        AGE,
        *_CONTAINERS,
        _SELECTOR,
    ),
    "DeviceClass": (AGE,),
    "Endpoints": (Column("Endpoints", cells.endpoints), AGE),
    "EndpointSlice": (
        Column("AddressType", _field("addressType")),
        Column("Ports", cells.slice_ports),
        Column("Endpoints", _abbreviated(".endpoints[*].addresses[*]", UNSET)),
        AGE,
    ),
    "Event": (
        Column("Last Seen", _since("series.lastObservedTime", "lastTimestamp", *_FIRST_SEEN)),
        Column("Type", _field("type")),
        Column("Reason", _field("reason")),
        Column("Object", cells.event_object),
        _wide("Subobject", _field("involvedObject.fieldPath")),
        _wide("Source", cells.event_source),
        Column("Message", lambda row: row.get("message").strip()),
        _wide("First Seen", _since(*_FIRST_SEEN)),
        _wide("Count", lambda row: row.get("series.count") or row.get("count") or 1),
        NAME._replace(priority=1),
    ),
    "FlowSchema": (
        Column("PriorityLevel", _field("spec.priorityLevelConfiguration.name")),
        Column("MatchingPrecedence", _field("spec.matchingPrecedence", 0)),
        Column("DistinguisherMethod", _field("spec.distinguisherMethod.type", NONE)),
        AGE,
        Column("MissingPL", lambda row: row.condition("Dangling") or "?"),
    ),
    "HorizontalPodAutoscaler": (
        Column("Reference", _reference("spec.scaleTargetRef", "kind", "name")),
        Column("Targets", lambda row: cells.hpa_targets(row.obj)),
        Column("MinPods", _text("spec.minReplicas", UNSET)),
        Column("MaxPods", _field("spec.maxReplicas")),
        Column("Replicas", _field("status.currentReplicas")),
        AGE,
    ),
    "Ingress": (
        Column("Class", _field("spec.ingressClassName", NONE)),
        Column("Hosts", _abbreviated(".spec.rules[*].host", "*")),
        Column("Address", cells.load_balancer),
        Column("Ports", lambda row: "80, 443" if row.get("spec.tls") else "80"),
        AGE,
    ),
    "IngressClass": (
        _CLASS_NAME,
        Column("Controller", _field("spec.controller")),
        Column("Parameters", cells.ingress_parameters),
        AGE,
    ),
    "IPAddress": (Column("ParentRef", cells.parent_ref),),
    "Job": (
        Column("Status", lambda row: cells.job_status(row.obj)),
        Column("Completions", cells.job_completions),
        Column("Duration", cells.job_duration),
        AGE,
        *_CONTAINERS,
        _SELECTOR,
    ),
    "Lease": (Column("Holder", _field("spec.holderIdentity")), AGE),
    "MutatingAdmissionPolicy": (
        Column("Mutations", _count("spec.mutations"), "integer"),
        _PARAM_KIND,
        AGE,
    ),
    "MutatingAdmissionPolicyBinding": _POLICY_BINDING,
    "MutatingWebhookConfiguration": _WEBHOOKS,
    "Namespace": (Column("Status", _field("status.phase")), AGE),
    "NetworkPolicy": (
        Column("Pod-Selector", _formatted("spec.podSelector", cells.format_selector)),
        AGE,
    ),
    "Node": (
        Column("Status", cells.node_status),
        Column("Roles", cells.node_roles),
        AGE,
        Column("Version", _field("status.nodeInfo.kubeletVersion")),
        _wide("Internal-IP", _first('.status.addresses[?(@.type=="InternalIP")].address', NONE)),
        _wide("External-IP", _first('.status.addresses[?(@.type=="ExternalIP")].address', NONE)),
        _wide("OS-Image", _field("status.nodeInfo.osImage", UNKNOWN)),
        _wide("Kernel-Version", cells.kernel_version),
        _wide("Container-Runtime", _field("status.nodeInfo.containerRuntimeVersion", UNKNOWN)),
    ),
    "PersistentVolume": (
        Column("Capacity", _field("spec.capacity.storage", "0")),
        Column("Access Modes", _formatted("spec.accessModes", cells.format_access_modes, "")),
        Column("Reclaim Policy", _field("spec.persistentVolumeReclaimPolicy")),
        Column("Status", cells.volume_phase),
        Column("Claim", _reference("spec.claimRef", "namespace", "name")),
        *_VOLUME_CLASSES,
        Column("Reason", _field("status.reason")),
        AGE,
        _VOLUME_MODE,
    ),
    "PersistentVolumeClaim": (
        Column("Status", cells.volume_phase),
        Column("Volume", _field("spec.volumeName")),
        Column("Capacity", _if_bound(_field("status.capacity.storage", "0"))),
        Column(
            "Access Modes",
            _if_bound(_formatted("status.accessModes", cells.format_access_modes, "")),
        ),
        *_VOLUME_CLASSES,
        AGE,
        _VOLUME_MODE,
    ),
    "Pod": (
        Column("Ready", cells.ready_containers),
        Column("Status", lambda row: cells.pod_status(row.obj)),
        Column("Restarts", cells.restarts),
        AGE,
        _wide("IP", lambda row: row.obj.status.pod_ip or NONE),
        _wide("Node", lambda row: row.obj.spec.node_name or NONE),
        _wide("Nominated Node", lambda row: row.obj.status.nominated_node_name or NONE),
        _wide("Readiness Gates", cells.readiness_gates),
    ),
    "PodDisruptionBudget": (
        Column("Min Available", _text("spec.minAvailable", "N/A")),
        Column("Max Unavailable", _text("spec.maxUnavailable", "N/A")),
        _integer("Allowed Disruptions", "status.disruptionsAllowed"),
        AGE,
    ),
    "PodTemplate": (
        *_containers("template", priority=0),
        Column("Pod Labels", _formatted("template.metadata.labels", cells.format_labels)),
    ),
    "PriorityClass": (
        _integer("Value", "value"),
        _boolean("Global-Default", "globalDefault"),
        AGE,
        Column("PreemptionPolicy", _field("preemptionPolicy")),
    ),
    "PriorityLevelConfiguration": (
        Column("Type", _field("spec.type")),
        Column("NominalConcurrencyShares", _field("spec.limited.nominalConcurrencyShares", NONE)),
        Column("Queues", _field(f"{_QUEUING}.queues", NONE)),
        Column("HandSize", _field(f"{_QUEUING}.handSize", NONE)),
        Column("QueueLengthLimit", _field(f"{_QUEUING}.queueLengthLimit", NONE)),
        AGE,
    ),
    "ReplicaSet": (*_REPLICAS, AGE, *_CONTAINERS, _SELECTOR),
    "ReplicationController": (*_REPLICAS, AGE, *_CONTAINERS, _MAP_SELECTOR),
    "ResourceClaim": (Column("State", cells.resource_claim_state), AGE),
    "ResourceClaimTemplate": (AGE,),
    "ResourceQuota": (
        Column("Request", partial(cells.quota_usage, limits=False)),
        Column("Limit", partial(cells.quota_usage, limits=True)),
        AGE,
    ),
    "ResourceSlice": (
        Column("Node", _field("spec.nodeName")),
        Column("Driver", _field("spec.driver")),
        Column("Pool", _field("spec.pool.name")),
        AGE,
    ),
    "RoleBinding": _ROLE_BINDING,
    "RuntimeClass": (Column("Handler", _field("handler")), AGE),
    "Scale": (_integer("Desired", "spec.replicas"), _integer("Available", "status.replicas"), AGE),
    "Secret": (Column("Type", _field("type")), Column("Data", _count("data")), AGE),
    "Service": (
        Column("Type", _field("spec.type")),
        Column("Cluster-IP", _field("spec.clusterIP", NONE)),
        Column("External-IP", cells.external_ip),
        Column("Port(s)", _formatted("spec.ports", cells.format_ports)),
        AGE,
        _MAP_SELECTOR,
    ),
    "ServiceAccount": (AGE,),
    "ServiceCIDR": (Column("CIDRs", _joined(".spec.cidrs[*]")), AGE),
    "StatefulSet": (_READY, AGE, *_CONTAINERS),
    "StorageClass": (
        _CLASS_NAME,
        Column("Provisioner", _field("provisioner")),
        Column("ReclaimPolicy", _field("reclaimPolicy", "Delete")),
        Column("VolumeBindingMode", _field("volumeBindingMode", "Immediate")),
        Column("AllowVolumeExpansion", _field("allowVolumeExpansion", False)),
        AGE,
    ),
    "ValidatingAdmissionPolicy": (
        Column("Validations", _count("spec.validations"), "integer"),
        _PARAM_KIND,
        AGE,
    ),
    "ValidatingAdmissionPolicyBinding": _POLICY_BINDING,
    "ValidatingWebhookConfiguration": _WEBHOOKS,
    "VolumeAttachment": (
        Column("Attacher", _field("spec.attacher"), format="name"),
        Column("PV", _field("spec.source.persistentVolumeName")),
        Column("Node", _field("spec.nodeName")),
        _boolean("Attached", "status.attached"),
        AGE,
    ),
    "VolumeAttributesClass": (Column("DriverName", _field("driverName")), AGE),
}
BUILT_IN = {
    kind: columns if any(c.name == "Name" for c in columns) else (NAME, *columns)
    for kind, columns in _COLUMNS.items()
}
"""The columns by kind. The name comes first, unless the kind has its own name column."""
