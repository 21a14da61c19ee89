"""Animate a whole cluster from its trace.

The animation shows every request that creates, deletes or schedules an object or changes its spec,
every pod state, and the watch event that triggers each sync. When a controller updates a status,
the animation shows the result but not the request. Syncs that change nothing are omitted.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.api.objects.conditions import has_condition, is_ready
from kcm_lite.trace import ApiWrite, Delivery, Note, Record, SyncStart, Trace
from kcm_lite.viz.film.beats import Change, Draft, Way, absorb, drop, fold, gather, mark, put
from kcm_lite.viz.rows import pod_state

WITHIN = 0.25
"""Similar messages within this many seconds are shown as one."""
SOON = 0.01
"""A sync that starts within this many seconds of a watch event is attributed to that event."""

LANES = {
    "deployment-controller": "deployment",
    "replicaset-controller": "replicaset",
    "node-lifecycle-controller": "nodes",
    "taint-eviction-controller": "nodes",
}
"""Maps each controller to its lane in the diagram."""
WHO = {"replicaset-controller": "ReplicaSet", "job-controller": "Job"}
"""Maps each controller to the kind that it reconciles."""
WORDS = {"pods": "pod", "replicasets": "ReplicaSet", "deployments": "Deployment", "nodes": "node"}
ACTIVE = ("unscheduled", "pending", "running", "ready")
"""The states in which a pod counts toward its ReplicaSet's replicas."""
NEWS = {"ADDED": "created", "MODIFIED": "updated", "DELETED": "deleted"}


@dataclass
class Reading:
    """The state accumulated while reading a trace.

    Attributes:
        pods: The number of active pods, by ReplicaSet name.
        sizes: The desired replica count, by ReplicaSet name.
        cached: The number of objects in the informer cache, by resource.
        news: The time and description of the latest watch event.
        awake: The lanes whose worker has taken a key but has not sent a request yet.
    """

    pods: Counter[str] = field(default_factory=Counter)
    sizes: Counter[str] = field(default_factory=Counter)
    cached: Counter[str] = field(default_factory=Counter)
    news: tuple[float, str] = (0.0, "")
    awake: dict[str, Draft] = field(default_factory=dict)


def drafts_of(trace: Trace, start: float) -> tuple[list[Change], list[Draft]]:
    """Return the diagram's state at ``start`` seconds, and the steps that follow."""
    reading = Reading()
    before: list[Change] = []
    after: list[Draft] = []
    for record in trace.records:
        for draft in _drafts(reading, record):
            if record.t < start:
                before += draft.changes
            else:
                draft.t = round(draft.t - start, 3)
                after.append(draft)
    picture = [change for change in fold(before) if change[0] != "drop"]
    return picture, absorb(gather(after, WITHIN))


def _drafts(reading: Reading, record: Record) -> Iterator[Draft]:
    if isinstance(record, Delivery):
        yield from _on_watch_event(reading, record)
    elif isinstance(record, SyncStart) and record.controller in LANES:
        lane = LANES[record.controller]
        t, news = reading.news
        way: Way = ("api", "cache", f"{lane}.queue", f"{lane}.worker")
        if record.t - t > SOON:  # no recent watch event, so this is a delayed requeue
            way, news = way[2:], "requeue"
        facts = {"news": news, "key": str(record.key)}
        reading.awake[lane] = Draft(record.t, "wake", lane, [way], facts=facts)
    elif isinstance(record, Note) and isinstance(record.data, dict):
        yield from _on_fault(reading, record)
    elif isinstance(record, ApiWrite) and record.code < 300:
        lane = LANES.get(record.agent, "")
        sender = f"{lane}.worker" if lane else record.agent
        if not lane and sender not in ("user", "scheduler"):
            sender = "manager"  # a controller without a lane; kubelet messages start at the node
        for draft in _on_write(reading, record, sender):
            if draft.kind and lane in reading.awake:
                yield reading.awake.pop(lane)
            yield draft


def _on_watch_event(reading: Reading, d: Delivery) -> Iterator[Draft]:
    """Handle a watch event that reached the cache."""
    if d.resource not in WORDS:
        return
    reading.news = d.t, f"{WORDS[d.resource]} {NEWS.get(d.type, '')}"
    reading.cached[d.resource] += {"ADDED": 1, "DELETED": -1}.get(d.type, 0)
    count = put("cache", "cached", f"{reading.cached['pods']} pods", "text")
    yield Draft(d.t, "", "cache", changes=[count])


def _on_fault(reading: Reading, note: Note) -> Iterator[Draft]:
    """Handle the start or end of a fault."""
    over = note.data.get("over", False)
    if note.data.get("fault") == "nodeDeath":
        which = note.data["node"]
        node = which if isinstance(which, str) else f"node-{which}"
        kind, tone = ("back", "") if over else ("death", "down")
        yield Draft(note.t, kind, node, changes=[mark(node, tone)])
    elif note.data.get("fault") == "crashManager":
        reading.awake.clear()
        reading.cached.clear()
        if over:
            yield Draft(note.t, "restart", ways=[("api", "cache")], changes=[mark("manager")])
        else:
            yield Draft(note.t, "crash", changes=[mark("manager", "down"), drop("cached")])


def _on_write(reading: Reading, w: ApiWrite, sender: str) -> Iterator[Draft]:
    """Handle a write that the API server accepted."""
    obj = w.new if w.new is not None else w.old
    if isinstance(obj, Pod):
        yield from _pod(reading, w, obj, sender)
    elif isinstance(obj, ReplicaSet):
        reading.sizes[obj.metadata.name] = obj.spec.replicas or 0
        yield from _replica_set(w, obj, sender)
    elif isinstance(obj, Deployment):
        yield from _deployment(w, obj, sender)
    elif isinstance(obj, Node) and isinstance(w.old, Node) and is_ready(obj) != is_ready(w.old):
        kind = "found" if is_ready(obj) else "lost"
        yield Draft(w.t, kind, obj.metadata.name, [(sender, "api")])


def _pod(reading: Reading, w: ApiWrite, pod: Pod, sender: str) -> Iterator[Draft]:
    """Handle a pod's creation, binding, state change or deletion."""
    before = state_of(w.old) if isinstance(w.old, Pod) else ""
    state = state_of(pod) if w.new is not None else "gone"
    if before == state:
        return
    owner = controller_of(pod)
    owner_name = owner.name if owner else ""
    facts = {"had": reading.pods[owner_name], "who": WHO.get(w.agent, w.agent)}
    reading.pods[owner_name] += (state in ACTIVE) - (before in ACTIVE)
    name, node = pod.metadata.name, pod.spec.node_name
    kind, way = _step(w.agent, before, state, sender, node)
    if kind == "create" and owner_name not in reading.sizes:
        kind = "spawn"  # there is no desired count to compare with
    new = put(node or "waiting", name, tag_of(pod), state)
    about = owner_name if kind in ("create", "delete") else ""
    change = drop(name) if state == "gone" else new
    ways = [way] if kind else []
    yield Draft(w.t, kind, about, ways, [change], facts, reading.sizes[owner_name])


def state_of(pod: Pod) -> str:
    """Return a pod's state. A terminating pod stays terminating even if it fails."""
    return "terminating" if pod.metadata.deletion_timestamp is not None else pod_state(pod)


def _step(agent: str, before: str, state: str, sender: str, node: str) -> tuple[str, Way]:
    """Return the kind of a pod lifecycle step and the route of its message."""
    if not before:
        return "create", (sender, "api")
    if state == "terminating":
        kind = {"user": "user", "taint-eviction-controller": "evict"}.get(agent, "delete")
        return kind, (sender, "api", node) if node else (sender, "api")
    if before == "unscheduled" and node:
        return "bind", (sender, "api", node)
    if sender.startswith("nodes."):
        return "", ()  # already covered by the step that marks the node not ready
    return state, (node or sender, "api")


def _replica_set(w: ApiWrite, rs: ReplicaSet, sender: str) -> Iterator[Draft]:
    """Handle a ReplicaSet's creation, scaling, status update or deletion."""
    name, size, ready = rs.metadata.name, rs.spec.replicas or 0, rs.status.ready_replicas
    old = w.old if isinstance(w.old, ReplicaSet) else None
    facts, user = {"tag": tag_of(rs)}, "user" if w.agent == "user" else ""
    status = put(name, f"{name}/ready", f"{ready} ready", "status")
    wants = put(name, f"{name}/wants", str(size), "spec")
    if w.new is None:
        yield Draft(w.t, user or "unset", name, [(sender, "api")], [drop(name)], facts)
    elif old is None:
        row = put("objects", name, f"ReplicaSet {tag_of(rs)}", "row")
        yield Draft(
            w.t, user or "newset", name, [(sender, "api")], [row, wants, status], facts, size
        )
    elif (had := old.spec.replicas or 0) != size:
        kind = user or ("grow" if size > had else "shrink")
        yield Draft(w.t, kind, name, [(sender, "api")], [wants], facts, size)
    elif old.status.ready_replicas != ready:
        yield Draft(w.t, "", name, changes=[status])


def _deployment(w: ApiWrite, d: Deployment, sender: str) -> Iterator[Draft]:
    """Handle a change to a Deployment's spec or status."""
    name, ready = f"deployment/{d.metadata.name}", d.status.ready_replicas
    old = w.old if isinstance(w.old, Deployment) else None
    row = put("objects", name, f"Deployment {d.metadata.name}", "row")
    wants = put(name, f"{name}/wants", f"{d.spec.replicas}, image {tag_of(d)}", "spec")
    status = put(name, f"{name}/ready", f"{ready} ready", "status")
    if old is None:
        yield Draft(w.t, "user", name, [(sender, "api")], [row, wants, status])
    elif old.spec != d.spec:
        yield Draft(w.t, "user", name, [(sender, "api")], [wants])
    elif is_stuck(d) and not is_stuck(old):
        stuck = put(name, f"{name}/ready", f"{ready} ready, stuck", "stuck")
        facts = {"deadline": d.spec.progress_deadline_seconds}
        yield Draft(w.t, "stuck", name, [(sender, "api")], [stuck], facts)
    elif old.status.ready_replicas != ready:
        yield Draft(w.t, "", name, changes=[status])


def is_stuck(d: Deployment) -> bool:
    """Whether a rollout has exceeded its progress deadline."""
    return has_condition(d, "Progressing", "False")


def tag_of(obj: Pod | ReplicaSet | Deployment) -> str:
    """Return the first container's image tag, such as ``2`` for ``shop:2``."""
    spec = obj.spec if isinstance(obj, Pod) else obj.spec.template.spec
    return spec.containers[0].image.rpartition(":")[2]
