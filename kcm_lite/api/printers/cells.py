"""Compute the table cells that are more than a field's value. `columns` arranges them in columns.

See: upstream ``pkg/printers/internalversion/printers.go``.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from kcm_lite.api.codec.scalars import parse_time
from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import LabelSelector, controller_of
from kcm_lite.api.objects.conditions import has_condition, is_ready
from kcm_lite.api.objects.paths import jsonpath, value_at
from kcm_lite.api.objects.quota import STORAGE_CLASS_ANNOTATION
from kcm_lite.api.selectors import format_label_selector, selector_text

JSON = Mapping[str, Any]

NONE, UNSET, UNKNOWN = "<none>", "<unset>", "<unknown>"
MAX_LISTED = 3
"""The number of addresses, ports or hosts that a cell lists."""


class Row(NamedTuple):
    """An object, with the current time for computing ages."""

    obj: Any
    now: datetime

    def get(self, path: str, default: Any = "") -> Any:
        """Return a field in wire format, or ``default`` if it is unset or an empty string."""
        value = value_at(self.obj, path)
        return default if value is None or value == "" else to_wire(value)

    def all(self, path: str) -> list[Any]:
        """Return the matches for a JSONPath, without empty strings."""
        return [value for value in jsonpath(self.obj, path) if value != ""]

    def condition(self, type: str) -> str:
        """Return the status of a condition, or an empty string if the object does not have it."""
        return next(iter(self.all(f'.status.conditions[?(@.type=="{type}")].status')), "")

    def since(self, time: datetime | str | None) -> str:
        """Format the time elapsed since a timestamp."""
        if not time:
            return UNKNOWN
        return age(parse_time(time) if isinstance(time, str) else time, self.now)


def human_duration(seconds: float) -> str:
    """Return a duration as kubectl shows it: ``5s``, ``2m10s``, ``12m``, ``3h5m``, ``2d17h``."""
    s = int(seconds)
    if s < 120:
        return "<invalid>" if s < -1 else f"{max(s, 0)}s"
    minutes, hours, days = s // 60, s // 3600, s // 86400
    for limit, number, unit, rest, small in (
        (10, minutes, "m", s % 60, "s"),
        (180, minutes, "m", 0, ""),
        (8 * 60, hours, "h", minutes % 60, "m"),
        (48 * 60, hours, "h", 0, ""),
        (8 * 24 * 60, days, "d", hours % 24, "h"),
        (2 * 365 * 24 * 60, days, "d", 0, ""),
        (8 * 365 * 24 * 60, days // 365, "y", days % 365, "d"),
    ):
        if minutes < limit:
            return f"{number}{unit}{rest}{small}" if rest else f"{number}{unit}"
    return f"{days // 365}y"


def age(time: datetime | None, now: datetime) -> str:
    """Format the time elapsed since a timestamp."""
    return human_duration((now - time).total_seconds()) if time is not None else UNKNOWN


def format_labels(labels: JSON | None) -> str:
    """Return labels as kubectl prints them."""
    return ",".join(f"{key}={value}" for key, value in sorted((labels or {}).items())) or NONE


def format_selector(selector: JSON | None) -> str:
    """Return a label selector as kubectl prints it."""
    return format_label_selector(convert(selector, LabelSelector) if selector else None)


def abbreviate(items: Sequence[str], limit: int = MAX_LISTED, separator: str = ",") -> str:
    """Join the first items of a list, and say how many more there are."""
    shown, more = separator.join(items[:limit]), len(items) - limit
    return f"{shown} + {more} more..." if more > 0 else shown


def class_name(row: Row) -> str:
    """Return a StorageClass or IngressClass name, adding ``(default)`` if it is the default."""
    annotations = row.get("metadata.annotations", {})
    values = [value for key, value in annotations.items() if key.endswith("/is-default-class")]
    return f"{row.get('metadata.name')}{' (default)' if 'true' in values else ''}"


# ---- pods


def ready_containers(row: Row) -> str:
    """Return the ready and total numbers of a pod's containers, including sidecars."""
    status, sidecars = row.obj.status, _sidecars(row.obj)
    started = [s for s in status.init_container_statuses if s.name in sidecars and s.started]
    ready = sum(s.ready for s in (*started, *status.container_statuses))
    return f"{ready}/{len(row.obj.spec.containers) + len(sidecars)}"


def restarts(row: Row) -> str:
    """Return a pod's restart count. Init containers count only until it is initialized."""
    pod = row.obj
    counted = pod.status.init_container_statuses
    if not _init_status(pod) or has_condition(pod, "Initialized"):
        counted = [s for s in counted if s.name in _sidecars(pod)]
        counted += pod.status.container_statuses
    count = sum(s.restart_count for s in counted)
    if count and (times := jsonpath(counted, "[*].lastState.terminated.finishedAt")):
        return f"{count} ({row.since(max(times))} ago)"
    return str(count)


def readiness_gates(row: Row) -> str:
    """Return the passed and total numbers of a pod's readiness gates."""
    gates = [gate["conditionType"] for gate in row.get("spec.readinessGates")]
    return f"{sum(has_condition(row.obj, gate) for gate in gates)}/{len(gates)}" if gates else NONE


def _sidecars(pod: Pod) -> frozenset[str]:
    return frozenset(c.name for c in pod.spec.init_containers if c.restart_policy == "Always")


def pod_status(pod: Pod) -> str:
    """Return the value of kubectl's STATUS column for a pod."""
    status = pod.status
    reason = status.reason or status.phase or "Unknown"
    if any(c.reason == "SchedulingGated" for c in status.conditions if c.type == "PodScheduled"):
        reason = "SchedulingGated"
    initializing = _init_status(pod)
    if not initializing or has_condition(pod, "Initialized"):
        reason = _containers_status(pod, initializing or reason)
    else:
        reason = initializing
    if pod.metadata.deletion_timestamp is None:
        return reason
    if status.reason == "NodeLost":
        return "Unknown"
    return reason if status.phase in ("Failed", "Succeeded") else "Terminating"


def _init_status(pod: Pod) -> str:
    """Return the progress of the init containers, or an empty string if they have finished."""
    for i, status in enumerate(pod.status.init_container_statuses):
        terminated, waiting = status.state.terminated, status.state.waiting or {}
        if (terminated is not None and terminated.exit_code == 0) or (
            status.started and status.name in _sidecars(pod)
        ):
            continue
        if terminated is not None:
            return f"Init:{_termination_reason(terminated)}"
        if waiting.get("reason") not in (None, "", "PodInitializing"):
            return f"Init:{waiting['reason']}"
        return f"Init:{i}/{len(pod.spec.init_containers)}"
    return ""


def _containers_status(pod: Pod, reason: str) -> str:
    """Derive a pod's status from its container states, falling back to ``reason``."""
    failed, running = "", False
    for status in reversed(pod.status.container_statuses):
        waiting, terminated = status.state.waiting or {}, status.state.terminated
        if waiting.get("reason"):
            reason = waiting["reason"]
        elif terminated is not None:
            reason = _termination_reason(terminated)
            failed = reason if terminated.exit_code else failed
        else:
            running = running or status.ready
    if reason != "Completed":
        return reason
    if running and is_ready(pod):
        return "Running"
    return failed or ("NotReady" if running else reason)


def _termination_reason(terminated: Any) -> str:
    """Return a container's termination reason."""
    code = (
        f"Signal:{terminated.signal}" if terminated.signal else f"ExitCode:{terminated.exit_code}"
    )
    return terminated.reason or code


# ---- workloads


def job_status(job: Any) -> str:
    """Return the value of kubectl's STATUS column for a Job."""
    held = {c.type for c in job.status.conditions if c.status == "True"}
    for kind in ("Complete", "Failed"):
        if kind in held:
            return kind
    if job.metadata.deletion_timestamp is not None:
        return "Terminating"
    for kind in ("Suspended", "FailureTarget", "SuccessCriteriaMet"):
        if kind in held:
            return kind
    return "Running"


def job_completions(row: Row) -> str:
    """Return a Job's succeeded and required numbers of pods."""
    parallelism = row.get("spec.parallelism", 0)
    required = row.get("spec.completions", f"1 of {parallelism}" if parallelism > 1 else 1)
    return f"{row.obj.status.succeeded}/{required}"


def job_duration(row: Row) -> str:
    """Return how long a Job ran, or has been running."""
    status = row.obj.status
    return age(status.start_time, status.completion_time or row.now) if status.start_time else ""


def controller(row: Row) -> str:
    """Return an object's controller, as in ``daemonset.apps/logs``."""
    ref = controller_of(row.obj)
    if ref is None:
        return NONE
    group = ref.api_version.rpartition("/")[0]
    return f"{ref.kind.lower()}{group and '.'}{group}/{ref.name}"


def hpa_targets(hpa: Any) -> str:
    """Return kubectl's TARGETS column for an HPA, with current and target values."""
    out = []
    for i, metric in enumerate(hpa.spec.metrics):
        known = hpa.status.current_metrics[i : i + 1]
        field = metric.type[0].lower() + metric.type[1:]
        field = "container_resource" if field == "containerResource" else field
        target = getattr(metric, field).target
        status = getattr(known[0], field) if known else None
        resource = metric.resource or metric.container_resource
        name = f"{resource.name}: " if resource is not None else ""
        shared = target.average_value is not None and metric.type in ("Object", "External")
        text = _metric(target, status.current if status else None)
        out.append(f"{name}{text}{' (avg)' if shared else ''}")
    return abbreviate(out, 2, ", ") or NONE


def _metric(target: Any, current: Any) -> str:
    """Return a metric's value and target."""
    for name, sign in (("average_utilization", "%"), ("average_value", ""), ("value", "")):
        if (desired := getattr(target, name)) is not None:
            now = getattr(current, name) if current is not None else None
            return f"{'<unknown>' if now is None else f'{now}{sign}'}/{desired}{sign}"
    return "<auto>"


# ---- networking


def format_ports(found: Iterable[JSON]) -> str:
    """Return the ports of a Service."""
    out = []
    for port in found:
        node = f":{port['nodePort']}" if port.get("nodePort") else ""
        out.append(f"{port['port']}{node}/{port.get('protocol', 'TCP')}")
    return ",".join(out) or NONE


def load_balancer(row: Row) -> str:
    """Return the load balancer addresses of a Service or Ingress."""
    points = row.get("status.loadBalancer.ingress", ())
    return ",".join(sorted({p.get("ip") or p.get("hostname") or "" for p in points} - {""}))


def external_ip(row: Row) -> str:
    """Return the addresses at which a Service is reachable from outside the cluster."""
    addresses = row.get("spec.externalIPs", ())
    match row.get("spec.type"):
        case "LoadBalancer":
            return ",".join(filter(None, (load_balancer(row), *addresses))) or "<pending>"
        case "ExternalName":
            return str(row.get("spec.externalName"))
        case _:
            return ",".join(addresses) or NONE


def endpoints(row: Row) -> str:
    """Return the ready addresses of an Endpoints object, with their ports."""
    found: list[str] = []
    for subset in row.obj.subsets:
        ips = [address.ip for address in subset.addresses]
        hosts = [f"[{ip}]" if ":" in ip else ip for ip in ips]
        found += [f"{host}:{port.port}" for port in subset.ports for host in hosts] or ips
    return abbreviate(found) if row.obj.subsets else NONE


def slice_ports(row: Row) -> str:
    """Return the ports of an EndpointSlice. A port without a number is shown by name."""
    return abbreviate([str(port.port or port.name or "") for port in row.obj.ports]) or UNSET


def ingress_parameters(row: Row) -> str:
    """Return the object that holds an IngressClass's parameters."""
    if not (ref := row.get("spec.parameters")):
        return NONE
    group = f".{ref['apiGroup']}" if ref.get("apiGroup") is not None else ""
    return f"{ref.get('kind', '')}{group}/{ref.get('name', '')}"


def parent_ref(row: Row) -> str:
    """Return the object that an IPAddress is allocated to."""
    ref = row.get("spec.parentRef", {})
    resource = ".".join(filter(None, (ref.get("resource"), ref.get("group")))).lower()
    return "/".join(filter(None, (resource, ref.get("namespace"), ref.get("name")))) or NONE


# ---- storage and devices

ACCESS_MODES = {
    "ReadWriteOnce": "RWO",
    "ReadOnlyMany": "ROX",
    "ReadWriteMany": "RWX",
    "ReadWriteOncePod": "RWOP",
}


def format_access_modes(found: Iterable[str] | None) -> str:
    """Return abbreviated access modes, such as ``RWO``."""
    return ",".join(ACCESS_MODES[mode] for mode in ACCESS_MODES if mode in (found or ()))


def volume_phase(row: Row) -> str:
    """Return the phase of a PersistentVolume or PersistentVolumeClaim."""
    phase: str = row.get("status.phase", "Pending")
    return "Terminating" if row.get("metadata.deletionTimestamp") else phase


def storage_class(row: Row) -> str:
    """Return the storage class of a PersistentVolume or PersistentVolumeClaim."""
    annotations = row.get("metadata.annotations", {})
    return str(annotations.get(STORAGE_CLASS_ANNOTATION, row.get("spec.storageClassName")))


def resource_claim_state(row: Row) -> str:
    """Return the states of a ResourceClaim."""
    states = ["deleted"] if row.get("metadata.deletionTimestamp") else []
    if row.get("status.allocation"):
        states += ["allocated", "reserved"] if row.get("status.reservedFor") else ["allocated"]
    return ",".join(states) or "pending"


# ---- nodes, components and events


def node_status(row: Row) -> str:
    """Return whether a node is ready, and whether it is cordoned."""
    status = {"True": "Ready", "": "Unknown"}.get(row.condition("Ready"), "NotReady")
    return f"{status},SchedulingDisabled" if row.get("spec.unschedulable") else status


def node_roles(row: Row) -> str:
    """Return the roles in a node's labels."""
    labels, prefix = row.get("metadata.labels", {}), "node-role.kubernetes.io/"
    roles = {key.removeprefix(prefix) for key in labels if key.startswith(prefix)}
    roles.add(labels.get("kubernetes.io/role", ""))
    return ",".join(sorted(roles - {""})) or NONE


def kernel_version(row: Row) -> str:
    """Return a node's kernel version and architecture."""
    kernel = str(row.get("status.nodeInfo.kernelVersion", UNKNOWN))
    architecture = row.get("status.nodeInfo.architecture")
    return f"{kernel} ({architecture})" if architecture else kernel


def component_health(row: Row) -> str:
    """Return the health of a ComponentStatus."""
    status = "".join(row.all('.conditions[?(@.type=="Healthy")].status'))
    return {"True": "Healthy", "": "Unknown"}.get(status, "Unhealthy")


def availability(row: Row) -> str:
    """Return whether an APIService is available, and if not, why."""
    status = row.condition("Available") or "Unknown"
    reasons = row.all('.status.conditions[?(@.type=="Available")].reason')
    return f"{status} ({reasons[0]})" if reasons and status != "True" else status


def event_object(row: Row) -> str:
    """Return the object that an Event is about."""
    kind, name = str(row.get("involvedObject.kind")).lower(), row.get("involvedObject.name")
    return f"{kind}/{name}" if name else kind


def event_source(row: Row) -> str:
    """Return the component and host that reported an Event."""
    component = row.get("source.component") or row.get("reportingComponent")
    host = row.get("source.host") or row.get("reportingInstance")
    return ", ".join(filter(None, (component, host)))


# ---- policies and access control


def quota_usage(row: Row, *, limits: bool) -> str:
    """Return a ResourceQuota's usage of either its ``limits.*`` resources or all the others."""
    used, hard = row.obj.status.used, row.obj.status.hard
    names = [name for name in sorted(hard) if name.startswith("limits.") == limits]
    return ", ".join(f"{name}: {used.get(name, 0)}/{hard[name]}" for name in names)


def subjects(row: Row, kind: str) -> str:
    """Return a role binding's subjects of one kind."""
    return ", ".join(
        f"{s.get('namespace', '')}/{s['name']}" if kind == "ServiceAccount" else s["name"]
        for s in row.all(f'.subjects[?(@.kind=="{kind}")]')
    )


def signing_state(row: Row) -> str:
    """Return the state of a CertificateSigningRequest."""
    types = row.all(".status.conditions[*].type")
    state = next((name for name in ("Denied", "Approved") if name in types), "Pending")
    return state + ",Failed" * ("Failed" in types) + ",Issued" * bool(row.get("status.certificate"))


def param_ref(row: Row) -> str:
    """Return the name or selector of an admission policy binding's parameters."""
    if name := row.get("spec.paramRef.name"):
        return f"{row.get('spec.paramRef.namespace', '*')}/{name}"
    selector = row.get("spec.paramRef.selector", None)
    return UNSET if selector is None else selector_text(convert(selector, LabelSelector))
