"""A human-readable timeline, with lines such as ``00:02.0  ReplicaSet/web: 3 pods ready``.

The timeline is built only from the trace. Similar events in quick succession share one line.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any

import msgspec

from kcm_lite.api.codec.redaction import hide_empty_keys, redact
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Event, Node, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Object, OpenObject, controller_of, replace
from kcm_lite.api.names import ALPHABET
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.objects.storage import (
    BIND_COMPLETED,
    BOUND_BY_CONTROLLER,
    CONTROLLER_MANAGED_ATTACH,
    SELECTED_NODE,
    STORAGE_PROVISIONER,
    VOLUME_ATTACHMENT,
    spec_of,
)
from kcm_lite.api.services import Endpoints, EndpointSlice, ServiceAccount
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.controllers.nodelifecycle.health import NODE_LEASES
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.wording import counted, format_taint
from kcm_lite.trace import ApiWrite, Note, Record, Refusal, Trace
from kcm_lite.util.escaping import escape

CLOSE = 0.5  # similar events within this many seconds are merged
SILENT_AGENTS = frozenset({"cluster", "kube-apiserver"})
SILENT_SOURCES = frozenset({"cluster", "reflector"})
TOLD_ANYWAY = frozenset({"FailedCreate", "FailedDelete"})  # these duplicate a rejected request
MADE_UP = re.compile(rf'("[^"]*)-[{ALPHABET}]{{5}}(?=")')  # a generated name in a message
COUNTS = {
    "active": "active",
    "succeeded": "succeeded",
    "failed": "failed",
    "replicas": "replicas",
    "ready_replicas": "ready",
    "available_replicas": "available",
    "terminating_replicas": "terminating",
    "desired_number_scheduled": "desired",
    "updated_number_scheduled": "updated",
    "number_ready": "ready",
    "number_available": "available",
}


class Line(msgspec.Struct):
    """A line of the timeline.

    Attributes:
        t: The time of the first event, in seconds.
        end: The time of the last event, in seconds.
        subject: The affected object, such as ``ReplicaSet/web``.
        what: The message, in which ``{pods}`` is replaced with the pod count.
        count: The number of merged events.
        outside: Whether the event is a user action or an injected fault.
    """

    t: float
    end: float
    subject: str
    what: str
    count: int = 1
    outside: bool = False

    @property
    def text(self) -> str:
        """The line without its time."""
        what = self.what
        if "{pods}" in what:
            what = what.replace("{pods}", counted(self.count))
        elif self.count > 1:
            what += f" (x{self.count})"
        return f"{self.subject}: {what}" if self.subject else what

    def __str__(self) -> str:
        until = f" (until {stamp(self.end)})" if self.end - self.t >= 0.1 else ""
        return f"{stamp(self.t)}  {escape(self.text)}{until}"


class Happening(msgspec.Struct, frozen=True):
    """A timeline event. If ``replaces`` is set, only the last event of a burst is shown."""

    subject: str
    what: str
    replaces: str = ""


class Timeline(tuple[Line, ...]):
    """Timeline entries in chronological order, printed one per line."""

    __slots__ = ()

    def __str__(self) -> str:
        return "\n".join(map(str, self))

    def __repr__(self) -> str:
        return str(self)


def timeline(trace: Trace, *, start: float = 0.0) -> Timeline:
    """Return the lines of a run from ``start`` seconds on, oldest first."""
    lines: list[Line] = []
    open_lines: dict[tuple[str, str], Line] = {}
    rejected = {(refusal.t, refusal.message) for refusal in trace.of(Refusal)}
    faults: set[int] = set()  # the faults that have started
    for record in trace.records:
        outside = _is_external(record, faults)
        if record.t < start or (
            isinstance(record, ApiWrite) and (record.t, record.message) in rejected
        ):  # report a user's rejected request only once, with kubectl's message
            continue
        for happening in happenings(record):
            key = (happening.subject, happening.replaces or happening.what)
            line = open_lines.get(key)
            if line is not None and record.t - line.end <= CLOSE:
                line.end = record.t
                if happening.replaces:
                    line.t, line.what = record.t, happening.what
                else:
                    line.count += 1
            else:
                line = Line(record.t, record.t, happening.subject, happening.what, outside=outside)
                open_lines[key] = line
                lines.append(line)
    return Timeline(sorted(lines, key=lambda line: line.t))


def _is_external(record: Record, faults: set[int]) -> bool:
    """Return whether a record is a user action or the start of a fault."""
    if isinstance(record, Refusal):
        return True
    if isinstance(record, ApiWrite):
        return record.agent == "user" and record.t > 0
    if not isinstance(record, Note) or record.source in SILENT_SOURCES:
        return False
    if not isinstance(record.data, Mapping) or "number" not in record.data:
        return True
    known = len(faults)
    faults.add(record.data["number"])
    return len(faults) > known


def name_of(obj: Object) -> str:
    """Return ``Kind/name``."""
    return f"{obj.KIND}/{obj.metadata.name}"


def happenings(record: Record) -> Iterator[Happening]:
    """Yield the timeline events for a trace record."""
    if isinstance(record, Note):
        if record.source not in SILENT_SOURCES:
            yield Happening("", f"{record.source}: {record.text}")
    elif isinstance(record, Refusal):
        yield Happening("", f"{record.action}: {record.text}")
    elif isinstance(record, ApiWrite) and record.agent not in SILENT_AGENTS:
        if record.code >= 300:
            if record.code != 409:  # conflicts are routine and are retried
                what = f"{record.verb} {record.resource} rejected with {record.code}"
                yield Happening(record.agent, f"{what}: {bare(record.message)}")
        else:
            yield from _write(record)


def bare(message: str) -> str:
    """Mask generated name suffixes so that equivalent messages compare equal."""
    return MADE_UP.sub(r"\1-...", message)


def _write(w: ApiWrite) -> Iterator[Happening]:
    old, new = w.old, w.new
    obj = new if new is not None else old
    if obj is None or old is new or is_heartbeat(obj):
        return
    if w.agent != "user" and is_furniture(obj):
        return
    if isinstance(obj, Pod):
        if isinstance(old, Pod) and isinstance(new, Pod):
            yield from _pod(w, old, new)
        else:
            yield _of_pod(obj, f"{{pods}} created by {w.agent}" if new else "{pods} removed")
    elif isinstance(obj, Event):
        if isinstance(new, Event) and new.type != "Normal" and new.reason not in TOLD_ANYWAY:
            involved = new.involved_object
            yield Happening(f"{involved.kind}/{involved.name}", f"{new.reason}: {new.message}")
    elif w.agent != "user" and (steps := _storage_steps(old, new)) is not None:
        yield from steps
    elif new is None:
        how = f"deleted by {w.agent}" if w.verb == "delete" else f"removed ({w.agent})"
        yield Happening(name_of(obj), how)
    elif old is None:
        replicas = getattr(getattr(new, "spec", None), "replicas", None)
        size = "" if replicas is None else f", replicas {replicas}"
        yield Happening(name_of(obj), f"created by {w.agent}{size}")
    elif new.metadata.deletion_timestamp and not old.metadata.deletion_timestamp:
        waits = f", waiting for {', '.join(f)}" if (f := new.metadata.finalizers) else ""
        yield Happening(name_of(obj), f"deletion requested by {w.agent}{waits}")
    elif isinstance(old, Node) and isinstance(new, Node) and w.subresource == "status":
        if is_ready(new) != is_ready(old):
            yield Happening(name_of(obj), "ready" if is_ready(new) else "no longer ready")
    elif w.subresource == "status":
        yield from _status(old, new)
    elif isinstance(old, Lease) and isinstance(new, Lease):
        before, after = old.spec.holder_identity, new.spec.holder_identity
        if before != after:  # omit renewals
            text = f"holder changed from {before or '<none>'} to {after or '<none>'}"
            yield Happening(name_of(obj), text)
    elif isinstance(new, EndpointSlice) and w.agent != "user":
        yield Happening(name_of(obj), _endpoint_counts(new), replaces="endpoints")
    else:
        if isinstance(old, Node) and isinstance(new, Node):
            yield from _taints(w.agent, old, new)
            new = replace(new, spec=replace(new.spec, taints=old.spec.taints))
        if changes := _changes(old, new):
            yield Happening(name_of(obj), f"{w.agent} sets {changes}")


def _storage_steps(old: Object | None, new: Object | None) -> list[Happening] | None:
    """Describe a write that binds or attaches a volume. Return None for any other write."""
    obj = new or old
    if isinstance(obj, VOLUME_ATTACHMENT):
        spec = spec_of(obj)
        volume = f"PersistentVolume/{(spec.get('source') or {}).get('persistentVolumeName')}"
        if new is None:
            return [Happening(volume, f"detached from {spec.get('nodeName')}")]
        attached = old is not None and (obj.status or {}).get("attached")
        return [Happening(volume, f"attached to {spec.get('nodeName')}")] if attached else []
    if old is None or new is None:
        return None
    added = new.metadata.annotations.keys() - old.metadata.annotations.keys()
    if isinstance(new, PersistentVolumeClaim) and BIND_COMPLETED in added:
        return [Happening(name_of(new), f"bound to {new.spec.volume_name}")]
    if SELECTED_NODE in added:
        node = new.metadata.annotations[SELECTED_NODE]
        return [Happening(name_of(new), f"needs a volume for {node}")]
    routine = {CONTROLLER_MANAGED_ATTACH, STORAGE_PROVISIONER, BOUND_BY_CONTROLLER}
    return [] if added & routine else None


def _taints(agent: str, old: Node, new: Node) -> Iterator[Happening]:
    """Yield an event for each taint that was added or removed."""
    before, after = (dict.fromkeys(map(format_taint, node.spec.taints)) for node in (old, new))
    for taint in (t for t in after if t not in before):
        yield Happening(name_of(new), f"{agent} adds the taint {taint}")
    for taint in (t for t in before if t not in after):
        yield Happening(name_of(new), f"{agent} removes the taint {taint}")


def is_heartbeat(obj: Object) -> bool:
    """Return whether an object is a node's heartbeat Lease."""
    return isinstance(obj, Lease) and obj.metadata.namespace == NODE_LEASES


def _pod(w: ApiWrite, old: Pod, new: Pod) -> Iterator[Happening]:
    before, after = controller_of(old), controller_of(new)
    if before != after:
        if before is not None:
            yield Happening(f"{before.kind}/{before.name}", f"releases Pod/{new.metadata.name}")
        if after is not None:
            yield Happening(f"{after.kind}/{after.name}", f"adopts Pod/{new.metadata.name}")
    if new.metadata.deletion_timestamp and not old.metadata.deletion_timestamp:
        yield _of_pod(new, f"{{pods}} being deleted ({w.agent})")
    if new.spec.node_name and not old.spec.node_name:
        yield _of_pod(new, "{pods} scheduled")
    if new.status.phase != old.status.phase:
        yield _of_pod(new, f"{{pods}} {new.status.phase}")
    elif _restarts(new) > _restarts(old):
        yield _of_pod(new, "{pods} restarted")
    if is_ready(new) != is_ready(old) and new.status.phase == "Running":
        yield _of_pod(new, "{pods} ready" if is_ready(new) else "{pods} no longer ready")
    deletion_changed = new.metadata.deletion_timestamp != old.metadata.deletion_timestamp
    if w.agent == "user" and not deletion_changed and (changes := _changes(old, new)):
        yield Happening(name_of(new), f"{w.agent} sets {changes}")


def _of_pod(pod: Pod, what: str) -> Happening:
    ref = controller_of(pod)
    if ref is not None:
        return Happening(f"{ref.kind}/{ref.name}", what)
    return Happening(name_of(pod), what.replace("{pods} ", ""))


def _restarts(pod: Pod) -> int:
    return sum(s.restart_count for s in pod.status.container_statuses)


def _status(old: Any, new: Any) -> Iterator[Happening]:
    counts = [
        f"{text} {_count(getattr(new.status, field))}"
        for field, text in COUNTS.items()
        if hasattr(new.status, field)
        if field != "terminating_replicas" or new.status.terminating_replicas
    ]
    if any(getattr(new.status, f, None) != getattr(old.status, f, None) for f in COUNTS):
        yield Happening(name_of(new), f"status: {', '.join(counts)}", replaces="status")
    before = {c.type: c.status for c in getattr(old.status, "conditions", ())}
    after = getattr(new.status, "conditions", ())
    for c in after:
        if before.get(c.type) != c.status:
            yield Happening(name_of(new), f"condition {c.type} is {c.status} ({c.reason})")
    left = {c.type for c in after}
    for kind in before:
        if kind not in left:
            yield Happening(name_of(new), f"condition {kind} removed")
    if hasattr(new.status, "used") and new.status.used != old.status.used:
        used = ", ".join(f"{k} {v} of {new.status.hard.get(k)}" for k, v in new.status.used.items())
        yield Happening(name_of(new), f"used: {used}", replaces="used")


def _count(value: Any) -> int:
    """Return a status count. A CronJob's ``active`` field is a list rather than a number."""
    return len(value) if isinstance(value, tuple) else value or 0


NOISE = ("metadata.resourceVersion", "metadata.generation", "status.")


def _changes(old: Object, new: Object) -> str:
    """Describe the changed fields, spec first, for example ``spec.replicas 3 -> 5``."""
    before, after = (hide_empty_keys(_comparable(obj)) for obj in (old, new))
    found = [d for d in _differences(before, after) if not d[0].startswith(NOISE)]
    secret = new.KIND == "Secret"
    if isinstance(new, OpenObject):  # a custom resource can contain a Secret, too
        before, after = redact(before), redact(after)
    public = {path: (a, b) for path, a, b in _differences(before, after)}
    parts = [
        path
        if (secret and not path.startswith("metadata.")) or public.get(path) != (a, b)
        else f"{path} to {_short(b)}"
        if a is None
        else f"{path} {_short(a)} -> {_short(b)}"
        for path, a, b in sorted(found, key=lambda d: not d[0].startswith("spec."))
    ]
    return ", ".join(parts[:3]) + (f" and {len(parts) - 3} more" if len(parts) > 3 else "")


def _comparable(obj: Object) -> dict[str, Any]:
    """Encode an object without its last-applied-configuration annotation."""
    wire = encode(obj)
    annotations: dict[str, str] = wire["metadata"].get("annotations", {})
    if annotations.pop(LAST_APPLIED, None) is not None and not annotations:
        del wire["metadata"]["annotations"]
    return wire


def _short(value: Any) -> str:
    if value is None:
        return "<none>"
    text = value if isinstance(value, str) else json.dumps(value, default=str, ensure_ascii=False)
    return text if len(text) <= 40 else text[:37] + "..."


def _differences(a: Any, b: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:
    if (a is None or b is None) and (fields := a or b) and isinstance(fields, Mapping):
        a, b = a or {}, b or {}  # name the individual fields of a mapping that was added or removed
    if isinstance(a, Mapping) and isinstance(b, Mapping):
        for key in dict.fromkeys([*a, *b]):
            inner = f"{path}.{key}" if path else key
            yield from _differences(a.get(key), b.get(key), inner)
    elif isinstance(a, list) and isinstance(b, list) and len(a) == len(b):
        for i, pair in enumerate(zip(a, b, strict=True)):
            yield from _differences(*pair, f"{path}[{i}]")
    elif a != b:
        yield path, a, b


def around(lines: Iterable[Line], t: float, *, before: int = 6, after: int = 2) -> list[Line]:
    """Return the lines just before and after time ``t``."""
    ordered = list(lines)
    split = sum(line.t <= t for line in ordered)
    return ordered[max(0, split - before) : split + after]


def is_furniture(obj: Object) -> bool:
    """Return whether timelines omit an object as noise; Endpoints duplicate EndpointSlices."""
    return isinstance(obj, Endpoints | ServiceAccount)


def _endpoint_counts(found: EndpointSlice) -> str:
    """Summarize the endpoint counts of an EndpointSlice."""
    conditions = [e.conditions for e in found.endpoints]
    text = f"endpoints: {len(conditions)}, ready {sum(bool(c.ready) for c in conditions)}"
    terminating = sum(bool(c.terminating) for c in conditions)
    return text + (f", terminating {terminating}" if terminating else "")


# ---- truncation


LEFT_OUT = "... {} lines omitted; use --all to show them"
FEW = 4
"""Minimum number of lines with the same event that are merged into one line."""

FAR = 200
"""Number of lines after an action to search for its first effect."""


def digest(lines: Sequence[Line], most: int) -> list[str]:
    """Format a timeline, truncated to about ``most`` lines.

    Lines near the start, near the end and just after an action take priority. Every action and its
    first effect are kept, even if that exceeds the limit.
    """
    if len(lines) <= most:
        return [str(line) for line in lines]
    lines = _merge_similar(lines)
    distance = _distances(lines)
    order = sorted(range(len(lines)), key=lambda i: (distance[i], i))
    kept = {i for n, i in enumerate(order) if n < most or distance[i] == 0}
    kept |= {i + 1 for i in kept if i + 2 in kept}  # a marker would take up a line too
    out: list[str] = []
    for shown, group in groupby(range(len(lines)), kept.__contains__):
        texts = [str(lines[i]) for i in group]
        out += texts if shown else [LEFT_OUT.format(len(texts))]
    return out


def _merge_similar(lines: Sequence[Line]) -> list[Line]:
    """Merge adjacent lines that repeat an event, for one subject or for objects of one kind."""
    out = []
    for (kind, what, outside), group in groupby(lines, _alike):
        some = list(group)
        if len(some) < FEW or not kind:
            out += some
            continue
        names = [*dict.fromkeys(line.subject.partition("/")[2] for line in some)]
        subject, count = some[0].subject, sum(line.count for line in some)
        if len(names) > 1:
            listed = f"{names[0]} ... {names[-1]}" if len(names) > 2 else ", ".join(names)
            noun = f"{kind} object" if kind.endswith(("s", "y")) else kind  # no regular plural
            subject = f"{counted(len(names), noun)} ({listed})"
            if "{pods}" not in what and count == len(names):
                count = 1  # once for each object
        end = max(line.end for line in some)
        out.append(Line(some[0].t, end, subject, what, count, outside))
    return out


def _alike(line: Line) -> tuple[str, str, bool]:
    return line.subject.partition("/")[0], line.what, line.outside


def _distances(lines: Sequence[Line]) -> list[int]:
    """Return each line's distance from the previous action, the start or the end."""
    last = len(lines) - 1
    out, since = [], 1
    for i, line in enumerate(lines):
        since = 0 if line.outside else since + 1
        out.append(min(since, last - i + 1))
    for i, line in enumerate(lines):
        if line.outside and (effect := _effect(lines, i)) is not None:
            out[effect] = 0
    return out


def _effect(lines: Sequence[Line], action: int) -> int | None:
    """Return the index of an action's first effect, preferring lines about the same object."""
    subject = lines[action].subject
    after = [i for i in range(action + 1, min(action + FAR, len(lines))) if not lines[i].outside]
    prefix = subject.partition("/")[2] + "-"  # of the names of its dependents
    for i in after if subject else ():
        if lines[i].subject == subject or lines[i].subject.partition("/")[2].startswith(prefix):
            return i
    return after[0] if after else None
