"""Vectors of nodes in trouble: their health, their zones, and what becomes of their pods."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Any, cast

import msgspec

from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.coordination import Lease, LeaseSpec
from kcm_lite.api.core import Node, NodeSpec, NodeStatus, Pod, Taint, Toleration
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Condition, Object, ObjectMeta, object_key, replace
from kcm_lite.api.scheduling.taints import tolerates
from kcm_lite.apiserver.patch import patched
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.nodelifecycle.health import NODE_LEASES
from kcm_lite.controllers.nodelifecycle.sync import monitor_node_health
from kcm_lite.controllers.nodelifecycle.taints import (
    do_no_execute_tainting_pass,
    do_no_schedule_tainting_pass,
)
from kcm_lite.controllers.nodelifecycle.types import NodeLifecycleController, Settings
from kcm_lite.controllers.nodelifecycle.zones import compute_zone_state
from kcm_lite.controllers.podgc import PodGCController, gc
from kcm_lite.controllers.tainteviction import (
    TaintEvictionController,
    matching_tolerations,
    min_toleration_time,
    no_execute_taints,
    process_pod_on_node,
)
from kcm_lite.reconcile.podstatus import NODE_NAME_INDEX, index_by_node_name
from kcm_lite.reconcile.ticks import Ticks
from tests.fidelity.recorded_functions import Adapter
from tests.fidelity.recorded_functions._fakes import JSON, NOW, Queue, Recorder


class Server:
    """Holds objects, and shows every change to the caches at once, if there are any."""

    def __init__(self, *caches: Cache[Any]) -> None:
        self.caches = {cache.kind: cache for cache in caches}
        self.objects: dict[tuple[type[Object], str], Object] = {}
        self.deleted: list[str] = []
        self.gone: set[str] = set()
        self.patches: JSON = {}

    def put(self, obj: Object) -> None:
        """Store an object."""
        self.objects[type(obj), object_key(obj)] = obj
        if type(obj) in self.caches:
            self.caches[type(obj)].indexer.add(obj)

    async def get(self, kind: type[Object], namespace: str, name: str) -> Object:
        """Return an object."""
        found = self.objects.get((kind, f"{namespace}/{name}" if namespace else name))
        if found is None or name in self.gone:
            raise NotFound(name)
        return found

    async def update_status(self, obj: Object) -> Object:
        """Replace an object."""
        self.put(obj)
        return obj

    async def patch(
        self, kind: type[Object], namespace: str, name: str, patch: JSON, **how: Any
    ) -> Object:
        """Patch an object; keep the patch."""
        self.patches[name] = patch
        if name in self.gone:
            raise NotFound(name)
        new = patched(await self.get(kind, namespace, name), how.get("patch_type", "merge"), patch)
        new = decode(encode(new), kind)
        self.put(new)
        return new

    async def delete(self, kind: type[Object], namespace: str, name: str, *_: Any) -> None:
        """Take note of a deletion."""
        self.deleted.append(name)
        self.gone.add(name)


def seconds(time: datetime | None) -> float | None:
    return None if time is None else round((time - NOW).total_seconds(), 3)


# ---- nodes

MARK = timedelta(microseconds=1)
"""Is added to the heartbeats that a recording made itself.

Go compares times with ``!=``, and so finds that such a time has changed when the node was written
and read again. In a cluster all times were read. A patch drops the mark, with the same result.
"""


def marked(node: Node) -> Node:
    conditions = tuple(
        replace(c, last_heartbeat_time=c.last_heartbeat_time and c.last_heartbeat_time + MARK)
        for c in node.status.conditions
    )
    return replace(node, status=replace(node.status, conditions=conditions))


def ready(status: str, heartbeat: datetime, since: datetime | None) -> Condition:
    return Condition(
        type="Ready",
        status=status,
        reason="Kubelet",
        last_heartbeat_time=heartbeat,
        last_transition_time=since,
    )


def node_trace(given: JSON) -> JSON:
    """Let a node report, renew its lease or fall silent, and look at it now and then."""
    clock = VirtualClock(NOW)
    nodes, pods, leases = Cache(Node), Cache(Pod), Cache(Lease)
    pods.add_indexers({NODE_NAME_INDEX: index_by_node_name})
    server, recorder, settings = Server(nodes, leases), Recorder(), Settings()
    nc = NodeLifecycleController(
        cast(Client, server),
        nodes,
        pods,
        leases,
        clock,
        cast(EventRecorder, recorder),
        Queue("nodes", clock),
        Queue("pods", clock),
        settings,
        Ticks(clock, settings.monitor_period),
    )
    server.put(marked(decode(given["node"], Node)))
    old = NOW - timedelta(seconds=1000)
    others = [f"m{i}" for i in range(given["healthy_nodes"])]
    for name in others:
        server.put(Node(metadata=ObjectMeta(name=name, creation_timestamp=old)))

    def subject() -> Node:
        return cast(Node, server.objects[Node, "n"])

    def heartbeat(name: str, status: str) -> None:
        node, now = cast(Node, server.objects[Node, name]), clock.now()
        before = next((c for c in node.status.conditions if c.type == "Ready"), None)
        same = before is not None and before.status == status
        fresh = ready(status, now, before.last_transition_time if before and same else now)
        rest = tuple(c for c in node.status.conditions if c.type != "Ready")
        place = 0 if before is None else node.status.conditions.index(before)
        conditions = (*rest[:place], fresh, *rest[place:]) if before else (*rest, fresh)
        server.put(replace(node, status=replace(node.status, conditions=conditions)))

    def monitor() -> JSON:
        recorder.events.clear()
        for name in others:
            heartbeat(name, "True")
        clock.run(monitor_node_health(nc))
        clock.run(do_no_schedule_tainting_pass(nc, "n"))
        clock.run(do_no_execute_tainting_pass(nc))
        node = subject()
        return {
            "conditions": [
                {
                    "lastHeartbeatTime": seconds(c.last_heartbeat_time),
                    "lastTransitionTime": seconds(c.last_transition_time),
                    "reason": c.reason,
                    "status": c.status,
                    "type": c.type,
                }
                for c in node.status.conditions
            ],
            "events": sorted(recorder.events),
            "taints": sorted(f"{t.key}:{t.effect}" for t in node.spec.taints),
        }

    results: list[JSON | None] = []
    for op in given["ops"]:
        result = None
        match op["op"]:
            case "sleep":
                clock.run_for(op["seconds"])
            case "heartbeat":
                heartbeat("n", op["ready"])
            case "lease":
                meta = ObjectMeta(namespace=NODE_LEASES, name="n")
                server.put(Lease(metadata=meta, spec=LeaseSpec(renew_time=clock.now())))
            case "unschedulable":
                node = subject()
                server.put(replace(node, spec=replace(node.spec, unschedulable=op["value"])))
            case _:
                result = monitor()
        results.append(result)
    return {"results": results}


def zone_state(given: JSON) -> JSON:
    conditions = [s and Condition(type="Ready", status=s) for s in given["ready_statuses"]]
    bad, state = compute_zone_state(conditions, given["unhealthy_zone_threshold"])
    return {"not_ready": bad, "state": state}


# ---- taints


def parts(raw: Iterable[JSON], kind: type[Any]) -> tuple[Any, ...]:
    return tuple(msgspec.convert(item, kind, strict=False) for item in raw or ())


def wire_form(items: Iterable[Taint | Toleration]) -> list[JSON]:
    return [msgspec.to_builtins(item) for item in items]


def taint_toleration(given: JSON) -> JSON:
    taints, tolerations = parts(given["taints"], Taint), parts(given["tolerations"], Toleration)
    tolerated, used = matching_tolerations(taints, tolerations)
    return {
        "all_tolerated": tolerated,
        "min_toleration_seconds": min_toleration_time(used),
        "no_execute": wire_form(no_execute_taints(Node(spec=NodeSpec(taints=taints)))),
        "tolerates": [[tolerates(t, taint) for taint in taints] for t in tolerations],
        "used": wire_form(used),
    }


def eviction_trace(given: JSON) -> JSON:
    """Look at one pod again and again, with other tolerations and other taints."""
    clock, server, recorder = VirtualClock(NOW), Server(), Recorder()
    server.put(Pod(metadata=ObjectMeta(namespace="ns", name="p")))
    tc = TaintEvictionController(
        cast(Client, server),
        Cache(Node),
        Cache(Pod),
        clock,
        cast(EventRecorder, recorder),
        Queue("nodes", clock),
        Queue("pods", clock),
    )
    results = []
    for op in given["ops"]:
        recorder.events.clear()
        if op["op"] == "sleep":
            clock.run_for(op["seconds"])
        else:
            taints, tolerations = parts(op["taints"], Taint), parts(op["tolerations"], Toleration)
            process_pod_on_node(tc, "ns/p", tolerations, taints)
            clock.run_for(0)
        planned = tc.evictions.workers.get("ns/p")
        results.append(
            {
                "events": recorder.events[:],
                "pod_deleted": bool(server.deleted),
                "scheduled": planned
                and {"created_at": planned.created_at, "fire_at": planned.fire_at},
            }
        )
    return {"results": results}


# ---- pods that nobody ends


def podgc(given: JSON) -> JSON:
    """Look at all pods twice, with caches that learn nothing in between."""
    clock, nodes, pods = VirtualClock(NOW), Cache(Node), Cache(Pod)
    server = Server()
    for name in given["api_nodes"]:
        server.put(Node(metadata=ObjectMeta(name=name), spec=NodeSpec(), status=NodeStatus()))
    for raw in given["nodes"]:
        nodes.indexer.add(decode(raw, Node))
    for raw in given["pods"]:
        pod = decode(raw, Pod)
        pods.indexer.add(pod)
        server.put(pod)
    threshold = given["terminated_pod_threshold"]
    gcc = PodGCController(cast(Client, server), nodes, pods, clock, threshold, Ticks(clock, 20))
    out = {}
    for name in ("pass1", "pass2"):
        server.deleted, server.patches = [], {}
        clock.run(gc(gcc))
        patches = {name: wire(patch) for name, patch in server.patches.items()}
        out[name] = {"deleted": sorted(server.deleted), "status_patches": patches}
        clock.run_for(41)
    return out


def wire(patch: JSON) -> JSON:
    """A patch as Go writes it: a condition always has its time of the last probe."""
    status = patch["status"]
    if "conditions" not in status:
        return patch
    conditions = [{"lastProbeTime": None, **c} for c in status["conditions"]]
    return {**patch, "status": {**status, "conditions": conditions}}


ADAPTERS: dict[str, Adapter] = {
    "node_lifecycle_trace": node_trace,
    "node_zone_state": zone_state,
    "podgc": podgc,
    "taint_eviction_trace": eviction_trace,
    "taint_toleration": taint_toleration,
}
