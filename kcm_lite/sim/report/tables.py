"""Objects as ``kubectl get`` shows them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.paths import value_at
from kcm_lite.api.scheme import BY_NAME, Resource
from kcm_lite.api.serial import to_wire
from kcm_lite.sim.input.durations import age as age_text
from kcm_lite.sim.report.services import endpoints_cells, service_cells, slice_cells
from kcm_lite.sim.report.verdicts import is_ready

Row = tuple[str, ...]


@dataclass(frozen=True)
class Table:
    """A table that prints with aligned columns.

    Attributes:
        columns: The headings, in capitals.
        rows: The rows, each with one string per column.
    """

    columns: Row
    rows: tuple[Row, ...]

    def __str__(self) -> str:
        if not self.rows:
            return "No resources found."
        lines = [self.columns, *self.rows]
        widths = [max(len(line[i]) for line in lines) for i in range(len(self.columns))]
        return "\n".join(
            "   ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
            for line in lines
        )

    def __repr__(self) -> str:
        return str(self)

    def __iter__(self) -> Iterator[dict[str, str]]:
        return (dict(zip(self.columns, row, strict=True)) for row in self.rows)

    def __len__(self) -> int:
        return len(self.rows)


def table(
    resource: Resource, objects: Iterable[Object], now: datetime, *, wide: bool = False
) -> Table:
    """Build a table for objects of one kind.

    Args:
        resource: The kind of the objects.
        objects: The objects, in display order.
        now: The current time, used to compute ages.
        wide: Whether to include the ``-o wide`` columns.
    """
    kind = resource.kind if BY_NAME[resource.kind.lower()] is resource else resource.name
    columns, cells = VIEWS.get(kind) or _registered(resource.columns)
    more, more_cells = WIDE.get(kind, NOTHING) if wide else NOTHING
    rows = tuple((*cells(o, now), *more_cells(o, now)) for o in objects)
    return Table((*columns, *more), rows)


Cells = Callable[[Any, datetime], Row]


def age(time: datetime | None, now: datetime) -> str:
    """Format the time elapsed since a timestamp."""
    return age_text((now - time).total_seconds()) if time is not None else "<unknown>"


def _age(obj: Object, now: datetime) -> str:
    return age(obj.metadata.creation_timestamp, now)


def _named(columns: Row, cells: Callable[[Any, datetime], tuple[object, ...]]) -> tuple[Row, Cells]:
    """Return a view that begins with the name and ends with the age."""

    def all_cells(obj: Any, now: datetime) -> Row:
        return obj.metadata.name, *map(str, cells(obj, now)), _age(obj, now)

    return ("NAME", *columns, "AGE"), all_cells


def _pod(pod: Any, now: datetime) -> tuple[object, ...]:
    sidecars = _sidecars(pod)
    first, rest = pod.status.init_container_statuses, pod.status.container_statuses
    beside = [s for s in first if s.name in sidecars]
    ready = sum(s.ready for s in beside if s.started) + sum(s.ready for s in rest)
    started = not _held_up(pod) or _is_true(pod, "Initialized")
    counted = [*beside, *rest] if started else first
    restarts = str(sum(s.restart_count for s in counted))
    ends = [s.last_state.terminated for s in counted if s.last_state.terminated is not None]
    times = [end.finished_at for end in ends if end.finished_at is not None]
    if times and restarts != "0":
        restarts += f" ({age(max(times), now)} ago)"
    return f"{ready}/{len(pod.spec.containers) + len(sidecars)}", pod_status(pod), restarts


def _sidecars(pod: Any) -> frozenset[str]:
    return frozenset(c.name for c in pod.spec.init_containers if c.restart_policy == "Always")


def _is_true(pod: Any, condition: str) -> bool:
    return any(c.type == condition and c.status == "True" for c in pod.status.conditions)


def pod_status(pod: Any) -> str:
    """Return the value of kubectl's STATUS column for a pod."""
    status = pod.status
    reason = status.reason or status.phase or "Unknown"
    if any(c.reason == "SchedulingGated" for c in status.conditions if c.type == "PodScheduled"):
        reason = "SchedulingGated"
    held_up = _held_up(pod)
    if not held_up or _is_true(pod, "Initialized"):
        reason = _of_containers(pod, held_up or reason)
    else:
        reason = held_up
    if pod.metadata.deletion_timestamp is None:
        return reason
    if status.reason == "NodeLost":
        return "Unknown"
    return reason if status.phase in ("Failed", "Succeeded") else "Terminating"


def _held_up(pod: Any) -> str:
    """Return the progress of the init containers, or an empty string if they have finished."""
    sidecars = _sidecars(pod)
    for i, status in enumerate(pod.status.init_container_statuses):
        ended, waiting = status.state.terminated, status.state.waiting or {}
        if (ended is not None and ended.exit_code == 0) or (
            status.name in sidecars and status.started
        ):
            continue
        if ended is not None:
            return f"Init:{_how(ended)}"
        if waiting.get("reason") not in (None, "", "PodInitializing"):
            return f"Init:{waiting['reason']}"
        return f"Init:{i}/{len(pod.spec.init_containers)}"
    return ""


def _of_containers(pod: Any, reason: str) -> str:
    """Derive a pod's status from its container states, falling back to ``reason``."""
    failed, running = "", False
    for status in reversed(pod.status.container_statuses):
        waiting, ended = status.state.waiting or {}, status.state.terminated
        if waiting.get("reason"):
            reason = waiting["reason"]
        elif ended is not None:
            reason = _how(ended)
            failed = reason if ended.exit_code else failed
        else:
            running = running or status.ready
    if reason != "Completed":
        return reason
    if running and is_ready(pod):
        return "Running"
    return failed or ("NotReady" if running else reason)


def _how(ended: Any) -> str:
    """Return a container's termination reason."""
    code = f"Signal:{ended.signal}" if ended.signal else f"ExitCode:{ended.exit_code}"
    return ended.reason or code


def _pod_wide(pod: Any, now: datetime) -> Row:
    return pod.status.pod_ip or "<none>", pod.spec.node_name or "<none>"


def _deployment(d: Any, now: datetime) -> tuple[object, ...]:
    status = d.status
    ready = f"{status.ready_replicas}/{1 if d.spec.replicas is None else d.spec.replicas}"
    return ready, status.updated_replicas, status.available_replicas


def _stateful_set(sts: Any, now: datetime) -> tuple[object, ...]:
    return (f"{sts.status.ready_replicas}/{sts.spec.replicas}",)


def _daemon_set(ds: Any, now: datetime) -> tuple[object, ...]:
    status, selector = ds.status, ds.spec.template.spec.node_selector
    return (
        status.desired_number_scheduled,
        status.current_number_scheduled,
        status.number_ready,
        status.updated_number_scheduled,
        status.number_available,
        ",".join(f"{key}={selector[key]}" for key in sorted(selector)) or "<none>",
    )


def _claim(claim: Any, now: datetime) -> tuple[object, ...]:
    spec, status = claim.spec, claim.status
    modes = [ACCESS_MODES.get(mode, mode) for mode in status.access_modes]
    size = status.capacity.get("storage", "") if spec.volume_name else ""
    phase = status.phase if claim.metadata.deletion_timestamp is None else "Terminating"
    return phase, spec.volume_name, size, ",".join(modes), spec.storage_class_name or ""


ACCESS_MODES = {
    "ReadWriteOnce": "RWO",
    "ReadOnlyMany": "ROX",
    "ReadWriteMany": "RWX",
    "ReadWriteOncePod": "RWOP",
}


def _replicas(obj: Any, now: datetime) -> tuple[object, ...]:
    wanted = 1 if obj.spec.replicas is None else obj.spec.replicas
    return wanted, obj.status.replicas, obj.status.ready_replicas


def _job(job: Any, now: datetime) -> tuple[object, ...]:
    spec, status = job.spec, job.status
    wanted = str(spec.completions)
    if spec.completions is None:
        wanted = f"1 of {spec.parallelism}" if (spec.parallelism or 0) > 1 else "1"
    took = ""
    if status.start_time is not None:
        took = age(status.start_time, status.completion_time or now)
    return job_status(job), f"{status.succeeded}/{wanted}", took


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


def _node(node: Any, now: datetime) -> Row:
    status = "Ready" if is_ready(node) else "NotReady"
    if node.spec.unschedulable:
        status += ",SchedulingDisabled"
    info = node.status.extra.get("nodeInfo", {})
    return node.metadata.name, status, "<none>", _age(node, now), info.get("kubeletVersion", "")


def _quota(obj: Any, now: datetime) -> tuple[object, ...]:
    used, hard = obj.status.used, obj.status.hard
    cells = {k: f"{k}: {used.get(k, 0)}/{hard[k]}" for k in sorted(hard)}
    limits = [text for k, text in cells.items() if k.startswith("limits.")]
    return ", ".join(text for text in cells.values() if text not in limits), ", ".join(limits)


def _event(event: Any, now: datetime) -> Row:
    about = event.involved_object
    last = age(event.last_timestamp or event.event_time, now)
    message = event.message if event.count <= 1 else f"{event.message} (x{event.count})"
    return last, event.type, event.reason, f"{about.kind.lower()}/{about.name}", message


def _cron_job(obj: Any, now: datetime) -> tuple[object, ...]:
    spec, status = obj.spec, obj.status
    last = age(status.last_schedule_time, now) if status.last_schedule_time else "<none>"
    return spec.schedule, spec.time_zone or "<none>", bool(spec.suspend), len(status.active), last


def _autoscaler(obj: Any, now: datetime) -> tuple[object, ...]:
    ref, status = obj.spec.scale_target_ref, obj.status
    least = obj.spec.min_replicas
    targets = metrics_text(obj)
    bounds = "<unset>" if least is None else least, obj.spec.max_replicas
    return f"{ref.kind}/{ref.name}", targets, *bounds, status.current_replicas


def metrics_text(hpa: Any) -> str:
    """Return kubectl's TARGETS column for an HPA, with current and target values."""
    out, most = [], 2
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
    more = f" + {len(out) - most} more..." if len(out) > most else ""
    return ", ".join(out[:most]) + more if out else "<none>"


def _metric(target: Any, current: Any) -> str:
    """Return a metric's value and target."""
    for name, sign in (("average_utilization", "%"), ("average_value", ""), ("value", "")):
        if (wanted := getattr(target, name)) is not None:
            now = getattr(current, name) if current is not None else None
            return f"{'<unknown>' if now is None else f'{now}{sign}'}/{wanted}{sign}"
    return "<auto>"


def _revision(obj: Any, now: datetime) -> tuple[object, ...]:
    ref = controller_of(obj)
    if ref is None:
        return "<none>", obj.revision
    group = ref.api_version.rpartition("/")[0]
    return f"{ref.kind.lower()}{group and '.'}{group}/{ref.name}", obj.revision


def _registered(columns: tuple[tuple[str, str], ...]) -> tuple[Row, Cells]:
    """Return the view that a kind was registered with."""
    paths = [path for _, path in columns]
    headings = tuple(heading for heading, _ in columns)
    return _named(headings, lambda obj, now: tuple(_cell(value_at(obj, path)) for path in paths))


def _cell(value: object) -> object:
    return "<none>" if value is None else to_wire(value)


DEFAULT = _registered(())
NOTHING: tuple[Row, Cells] = ((), lambda obj, now: ())
VIEWS: dict[str, tuple[Row, Cells]] = {
    "ConfigMap": _named(("DATA",), lambda o, now: (len(o.data) + len(o.binary_data),)),
    "ControllerRevision": _named(("CONTROLLER", "REVISION"), _revision),
    "DaemonSet": _named(
        ("DESIRED", "CURRENT", "READY", "UP-TO-DATE", "AVAILABLE", "NODE SELECTOR"), _daemon_set
    ),
    "CronJob": _named(("SCHEDULE", "TIMEZONE", "SUSPEND", "ACTIVE", "LAST SCHEDULE"), _cron_job),
    "Deployment": _named(("READY", "UP-TO-DATE", "AVAILABLE"), _deployment),
    "Endpoints": _named(("ENDPOINTS",), lambda o, now: endpoints_cells(o)),
    "EndpointSlice": _named(("ADDRESSTYPE", "PORTS", "ENDPOINTS"), lambda o, now: slice_cells(o)),
    "Event": (("LAST SEEN", "TYPE", "REASON", "OBJECT", "MESSAGE"), _event),
    "HorizontalPodAutoscaler": _named(
        ("REFERENCE", "TARGETS", "MINPODS", "MAXPODS", "REPLICAS"), _autoscaler
    ),
    "Lease": _named(("HOLDER",), lambda o, now: (o.spec.holder_identity or "",)),
    "Job": _named(("STATUS", "COMPLETIONS", "DURATION"), _job),
    "Namespace": _named(("STATUS",), lambda o, now: (o.status.phase,)),
    "Node": (("NAME", "STATUS", "ROLES", "AGE", "VERSION"), _node),
    "PersistentVolumeClaim": _named(
        ("STATUS", "VOLUME", "CAPACITY", "ACCESS MODES", "STORAGECLASS"), _claim
    ),
    "Pod": _named(("READY", "STATUS", "RESTARTS"), _pod),
    "ReplicaSet": _named(("DESIRED", "CURRENT", "READY"), _replicas),
    "ReplicationController": _named(("DESIRED", "CURRENT", "READY"), _replicas),
    "ResourceQuota": _named(("REQUEST", "LIMIT"), _quota),
    "Service": _named(
        ("TYPE", "CLUSTER-IP", "EXTERNAL-IP", "PORT(S)"), lambda o, now: service_cells(o)
    ),
    "ServiceAccount": _named(("SECRETS",), lambda o, now: (len(o.secrets),)),
    "StatefulSet": _named(("READY",), _stateful_set),
}
WIDE: dict[str, tuple[Row, Cells]] = {"Pod": (("IP", "NODE"), _pod_wide)}
