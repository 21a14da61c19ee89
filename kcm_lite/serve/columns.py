"""The table columns that ``kubectl get`` shows for each kind.

See: kubernetes ``pkg/printers/internalversion/printers.go``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from kcm_lite.api.meta import LabelSelector
from kcm_lite.api.scalars import parse_time
from kcm_lite.api.selectors import format_label_selector
from kcm_lite.api.serial import convert
from kcm_lite.sim.report.tables import age

JSON = Mapping[str, Any]
Cells = tuple[Any, ...]

NONE, UNSET, UNKNOWN = "<none>", "<unset>", "<unknown>"


class Row(NamedTuple):
    """An object in wire format, with the current time for computing ages."""

    obj: JSON
    now: datetime

    @property
    def spec(self) -> JSON:
        """The object's spec, or an empty mapping."""
        return self.obj.get("spec") or {}

    @property
    def status(self) -> JSON:
        """The object's status, or an empty mapping."""
        return self.obj.get("status") or {}

    def since(self, time: Any) -> str:
        """Format the time elapsed since a timestamp."""
        return age(parse_time(time), self.now) if time else UNKNOWN

    @property
    def age(self) -> str:
        """The time since the object was created."""
        return self.since(self.obj["metadata"].get("creationTimestamp"))


def plain_name(row: Row) -> str:
    """Return the name of an object."""
    return str(row.obj["metadata"].get("name", ""))


class View(NamedTuple):
    """The table layout for a kind.

    Attributes:
        columns: The headings after the name, such as ``Ready, Desired:integer, Age | Images``.
            Columns after the bar appear only with ``-o wide``.
        cells: Returns the values for those columns.
        name: Returns the value for the first column.
    """

    columns: str
    cells: Callable[[Row], Cells]
    name: Callable[[Row], str] = plain_name


def marked_name(row: Row) -> str:
    """Return a StorageClass or IngressClass name, adding ``(default)`` if it is the default."""
    notes = row.obj["metadata"].get("annotations") or {}
    marks = [value for key, value in notes.items() if key.endswith("/is-default-class")]
    return plain_name(row) + " (default)" * ("true" in marks)


def labels_of(labels: JSON | None) -> str:
    """Return labels as kubectl prints them."""
    return ",".join(f"{key}={value}" for key, value in sorted((labels or {}).items())) or NONE


def selector_of(selector: JSON | None) -> str:
    """Return a label selector as kubectl prints it."""
    return format_label_selector(convert(selector, LabelSelector) if selector else None)


def containers(template: JSON) -> tuple[str, str]:
    """Return the names and the images of a template's containers."""
    found: Sequence[JSON] = ((template.get("spec") or {}).get("containers")) or ()
    return ",".join(c["name"] for c in found), ",".join(c.get("image", "") for c in found)


def workload(spec: JSON) -> Cells:
    """Return a workload's containers, images and selector."""
    selector = spec.get("selector")
    text = selector_of(selector)
    if isinstance(selector, Mapping) and not {"matchLabels", "matchExpressions"} & selector.keys():
        text = labels_of(selector)  # a ReplicationController's selector is a plain map
    return (*containers(spec.get("template") or {}), text)


def ports(found: Iterable[JSON]) -> str:
    """Return the ports of a Service."""
    out = []
    for port in found:
        node = f":{port['nodePort']}" if port.get("nodePort") else ""
        out.append(f"{port['port']}{node}/{port.get('protocol', 'TCP')}")
    return ",".join(out) or NONE


def _external(row: Row) -> str:
    spec = row.spec
    given = ",".join(spec.get("externalIPs") or ())
    match spec.get("type"):
        case "LoadBalancer":
            ingress = (row.status.get("loadBalancer") or {}).get("ingress") or ()
            found = ",".join(one.get("ip") or one.get("hostname", "") for one in ingress)
            return ",".join(filter(None, (found, given))) or "<pending>"
        case "ExternalName":
            return str(spec.get("externalName", ""))
        case _:
            return given or NONE


MODES = {
    "ReadWriteOnce": "RWO",
    "ReadOnlyMany": "ROX",
    "ReadWriteMany": "RWX",
    "ReadWriteOncePod": "RWOP",
}


def modes(found: Iterable[str] | None) -> str:
    """Return abbreviated access modes, such as ``RWO``."""
    return ",".join(MODES[mode] for mode in MODES if mode in (found or ()))


def _claim(row: Row) -> Cells:
    spec, status = row.spec, row.status
    phase = "Terminating" if row.obj["metadata"].get("deletionTimestamp") else status.get("phase")
    volume, bound = spec.get("volumeName") or "", status if spec.get("volumeName") else {}
    return (
        phase or "",
        volume,
        (bound.get("capacity") or {}).get("storage", "0" if volume else ""),
        modes(bound.get("accessModes")),
        spec.get("storageClassName") or "",
        spec.get("volumeAttributesClassName") or UNSET,
        row.age,
        spec.get("volumeMode") or UNSET,
    )


def _volume(row: Row) -> Cells:
    spec, status, ref = row.spec, row.status, row.spec.get("claimRef") or {}
    phase = "Terminating" if row.obj["metadata"].get("deletionTimestamp") else status.get("phase")
    return (
        (spec.get("capacity") or {}).get("storage", "0"),
        modes(spec.get("accessModes")),
        spec.get("persistentVolumeReclaimPolicy", ""),
        phase or "",
        f"{ref.get('namespace', '')}/{ref['name']}" if ref else "",
        spec.get("storageClassName") or "",
        spec.get("volumeAttributesClassName") or UNSET,
        status.get("reason", ""),
        row.age,
        spec.get("volumeMode") or UNSET,
    )


def _node(row: Row) -> Cells:
    status, info = row.status, row.status.get("nodeInfo") or {}
    ready = [c["status"] for c in status.get("conditions") or () if c["type"] == "Ready"]
    state = ("Ready" if ready[0] == "True" else "NotReady") if ready else "Unknown"
    prefix = "node-role.kubernetes.io/"
    marks = row.obj["metadata"].get("labels") or {}
    roles = sorted(key.removeprefix(prefix) for key in marks if key.startswith(prefix))
    places = {a["type"]: a["address"] for a in status.get("addresses") or ()}
    kernel, machine = info.get("kernelVersion") or UNKNOWN, info.get("architecture")
    return (
        state + (",SchedulingDisabled" if row.spec.get("unschedulable") else ""),
        ",".join(roles) or NONE,
        row.age,
        info.get("kubeletVersion", ""),
        places.get("InternalIP", NONE),
        places.get("ExternalIP", NONE),
        info.get("osImage") or UNKNOWN,
        f"{kernel} ({machine})" if machine else kernel,
        info.get("containerRuntimeVersion") or UNKNOWN,
    )


def _cron_job(row: Row) -> Cells:
    spec, job = row.spec, (row.spec.get("jobTemplate") or {}).get("spec") or {}
    last = row.status.get("lastScheduleTime")
    return (
        spec.get("schedule", ""),
        spec.get("timeZone") or NONE,
        UNSET if spec.get("suspend") is None else str(spec["suspend"]),
        len(row.status.get("active") or ()),
        row.since(last) if last else NONE,
        row.age,
        *workload(job),
    )


def _daemon_set(row: Row) -> Cells:
    status, template = row.status, row.spec.get("template") or {}
    names = ("desiredNumberScheduled", "currentNumberScheduled", "numberReady")
    more = ("updatedNumberScheduled", "numberAvailable")
    numbers = [status.get(name, 0) for name in (*names, *more)]
    chosen = labels_of((template.get("spec") or {}).get("nodeSelector"))
    return (*numbers, chosen, row.age, *workload(row.spec))


def _replicas(row: Row) -> Cells:
    counts = (row.status.get("replicas", 0), row.status.get("readyReplicas", 0))
    return (row.spec.get("replicas", 0), *counts, row.age, *workload(row.spec))


def _deployment(row: Row) -> Cells:
    status = row.status
    ready = f"{status.get('readyReplicas', 0)}/{row.spec.get('replicas', 0)}"
    counts = (status.get("updatedReplicas", 0), status.get("availableReplicas", 0))
    return (ready, *counts, row.age, *workload(row.spec))


def _stateful_set(row: Row) -> Cells:
    ready = f"{row.status.get('readyReplicas', 0)}/{row.spec.get('replicas', 0)}"
    return (ready, row.age, *containers(row.spec.get("template") or {}))


def _budget(row: Row) -> Cells:
    wanted = [row.spec.get(name) for name in ("minAvailable", "maxUnavailable")]
    texts = ["N/A" if value is None else str(value) for value in wanted]
    return (*texts, row.status.get("disruptionsAllowed", 0), row.age)


def _ingress(row: Row) -> Cells:
    spec = row.spec
    hosts = ",".join(rule["host"] for rule in spec.get("rules") or () if rule.get("host"))
    found = (row.status.get("loadBalancer") or {}).get("ingress") or ()
    address = ",".join(one.get("ip") or one.get("hostname", "") for one in found)
    ports = "80, 443" if spec.get("tls") else "80"
    return (spec.get("ingressClassName") or NONE, hosts or "*", address, ports, row.age)


def _role_binding(row: Row) -> Cells:
    ref, people = row.obj["roleRef"], row.obj.get("subjects") or ()
    by_kind: dict[str, list[str]] = {"User": [], "Group": [], "ServiceAccount": []}
    for one in people:
        name = one["name"]
        if one["kind"] == "ServiceAccount":
            name = f"{one.get('namespace', '')}/{name}"
        by_kind.setdefault(one["kind"], []).append(name)
    lists = [", ".join(by_kind[kind]) for kind in ("User", "Group", "ServiceAccount")]
    return (f"{ref['kind']}/{ref['name']}", row.age, *lists)


def _ingress_class(row: Row) -> Cells:
    text = NONE
    if ref := row.spec.get("parameters"):
        group = f".{ref['apiGroup']}" if ref.get("apiGroup") is not None else ""
        text = f"{ref.get('kind', '')}{group}/{ref.get('name', '')}"
    return row.spec.get("controller", ""), text, row.age


def _storage_class(row: Row) -> Cells:
    obj = row.obj
    return (
        obj.get("provisioner", ""),
        obj.get("reclaimPolicy") or "Delete",
        obj.get("volumeBindingMode") or "Immediate",
        bool(obj.get("allowVolumeExpansion")),
        row.age,
    )


_WORKLOAD = "Age | Containers, Images, Selector"
_REPLICAS = View(f"Desired:integer, Current:integer, Ready:integer, {_WORKLOAD}", _replicas)
_BINDING = View("Role, Age | Users, Groups, ServiceAccounts", _role_binding)
_HOOKS = View("Webhooks:integer, Age", lambda r: (len(r.obj.get("webhooks") or ()), r.age))

VIEWS: Mapping[str, View] = {
    "ClusterRoleBinding": _BINDING,
    "ConfigMap": View(
        "Data, Age",
        lambda r: (len(r.obj.get("data") or ()) + len(r.obj.get("binaryData") or ()), r.age),
    ),
    "CronJob": View(
        f"Schedule, Timezone, Suspend:boolean, Active:integer, Last Schedule, {_WORKLOAD}",
        _cron_job,
    ),
    "DaemonSet": View(
        "Desired:integer, Current:integer, Ready:integer, Up-to-date:integer, Available:integer,"
        f" Node Selector, {_WORKLOAD}",
        _daemon_set,
    ),
    "Deployment": View(f"Ready, Up-to-date, Available, {_WORKLOAD}", _deployment),
    "Ingress": View("Class, Hosts, Address, Ports, Age", _ingress),
    "IngressClass": View("Controller, Parameters, Age", _ingress_class, marked_name),
    "Lease": View("Holder, Age", lambda r: (r.spec.get("holderIdentity") or "", r.age)),
    "MutatingWebhookConfiguration": _HOOKS,
    "Namespace": View("Status, Age", lambda r: (r.status.get("phase", ""), r.age)),
    "NetworkPolicy": View(
        "Pod-Selector, Age", lambda r: (selector_of(r.spec.get("podSelector") or {}), r.age)
    ),
    "Node": View(
        "Status, Roles, Age, Version |"
        " Internal-IP, External-IP, OS-Image, Kernel-Version, Container-Runtime",
        _node,
    ),
    "PersistentVolume": View(
        "Capacity, Access Modes, Reclaim Policy, Status, Claim, StorageClass,"
        " VolumeAttributesClass, Reason, Age | VolumeMode",
        _volume,
    ),
    "PersistentVolumeClaim": View(
        "Status, Volume, Capacity, Access Modes, StorageClass, VolumeAttributesClass, Age"
        " | VolumeMode",
        _claim,
    ),
    "PodDisruptionBudget": View(
        "Min Available, Max Unavailable, Allowed Disruptions:integer, Age", _budget
    ),
    "PriorityClass": View(
        "Value:integer, Global-Default:boolean, Age, PreemptionPolicy",
        lambda r: (
            r.obj.get("value", 0),
            bool(r.obj.get("globalDefault")),
            r.age,
            r.obj.get("preemptionPolicy", ""),
        ),
    ),
    "ReplicaSet": _REPLICAS,
    "ReplicationController": _REPLICAS,
    "RoleBinding": _BINDING,
    "Secret": View(
        "Type, Data, Age", lambda r: (r.obj.get("type", ""), len(r.obj.get("data") or ()), r.age)
    ),
    "Service": View(
        "Type, Cluster-IP, External-IP, Port(s), Age | Selector",
        lambda r: (
            r.spec.get("type", ""),
            r.spec.get("clusterIP") or NONE,
            _external(r),
            ports(r.spec.get("ports") or ()),
            r.age,
            labels_of(r.spec.get("selector")),
        ),
    ),
    "ServiceAccount": View("Age", lambda r: (r.age,)),
    "StatefulSet": View("Ready, Age | Containers, Images", _stateful_set),
    "StorageClass": View(
        "Provisioner, ReclaimPolicy, VolumeBindingMode, AllowVolumeExpansion, Age",
        _storage_class,
        marked_name,
    ),
    "ValidatingWebhookConfiguration": _HOOKS,
}
"""Layouts computed from the wire format. See also `kcm_lite.serve.storedcolumns`."""
