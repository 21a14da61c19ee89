"""Node objects, and the node state that the scheduler and kubelets share."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any

import msgspec

from kcm_lite.api.core import Node, NodeSpec, NodeStatus, Taint
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.meta import Condition, Object, ObjectMeta, replace
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.storage import with_annotations
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.scheduling.resources import amounts, read
from kcm_lite.apiserver.plugins.chain import WRITE, enable
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.controllers.nodettl import ANNOTATION as TTL
from kcm_lite.controllers.nodettl import initial_ttl, lacks_ttl
from kcm_lite.sim.nodes.shape import CAPACITY, PLAIN, NodeShape

PRESSURES = (
    ("MemoryPressure", "KubeletHasSufficientMemory"),
    ("DiskPressure", "KubeletHasNoDiskPressure"),
    ("PIDPressure", "KubeletHasSufficientPID"),
)
NODE_INFO: Mapping[str, Any] = {
    "machineID": "x",
    "systemUUID": "x",
    "bootID": "x",
    "kernelVersion": "6",
    "osImage": "fake",
    "containerRuntimeVersion": "fake://1",
    "kubeletVersion": "v1.36.2",
    "kubeProxyVersion": "",
    "operatingSystem": "linux",
    "architecture": "amd64",
}


class Machine(msgspec.Struct):
    """A node as the scheduler and its kubelet see it."""

    name: str
    ordinal: int
    ready: bool = True
    unschedulable: bool = False
    taints: tuple[Taint, ...] = ()
    frozen: bool = False  # the kubelet is stopped
    labels: Mapping[str, str] = {}
    allocatable: Mapping[str, int] = {}  # millicores for CPU, whole units otherwise


def node_name(number: int) -> str:
    """Return the name of the n-th node."""
    return f"node-{number}"


def node_object(
    number: int,
    *,
    scenario: str,
    now: datetime,
    labels: Mapping[str, str] | None = None,
    taints: tuple[Taint, ...] = (),
    shape: NodeShape = PLAIN,
) -> Node:
    """Return a Ready node with the labels that scenarios can select.

    Args:
        number: The node's number, starting at 1. Used in its name and its ``ordinal`` label.
        scenario: The value of the ``scenario``, zone and region labels.
        now: The timestamp for the node's conditions.
        labels: Additional labels.
        taints: Additional taints.
        shape: The resources, labels and taints common to all nodes.
    """
    name = node_name(number)
    meta = ObjectMeta(
        name=name,
        labels={
            **own_labels(name),
            "scenario": scenario,
            "ordinal": str(number),
            "topology.kubernetes.io/zone": scenario,
            "topology.kubernetes.io/region": scenario,
            **shape.labels_of(number),
            **(labels or {}),
        },
    )
    capacity = shape.capacity()
    status = NodeStatus(
        capacity=capacity,
        allocatable=capacity,
        conditions=node_conditions(ready=True, now=now),
        extra={"nodeInfo": NODE_INFO},
    )
    return Node(metadata=meta, spec=NodeSpec(taints=shape.taints + taints), status=status)


def first_nodes(count: int, scenario: str, now: datetime, shape: NodeShape) -> Iterator[Node]:
    """Yield a cluster's initial nodes, which share one status object."""
    status, annotations = None, {TTL: initial_ttl(count)}
    for number in range(1, count + 1):
        node = node_object(number, scenario=scenario, now=now, shape=shape)
        status = status or frozen(node.status)
        yield replace(node, metadata=replace(node.metadata, annotations=annotations), status=status)


def own_labels(name: str) -> dict[str, str]:
    """Return the labels that every kubelet gives its node."""
    return {
        "kubernetes.io/hostname": name,
        "kubernetes.io/os": "linux",
        "kubernetes.io/arch": "amd64",
        "beta.kubernetes.io/os": "linux",
        "beta.kubernetes.io/arch": "amd64",
    }


def node_conditions(*, ready: bool, now: datetime) -> tuple[Condition, ...]:
    """Return the node conditions that a kubelet reports."""
    readiness = ("True", "KubeletReady") if ready else ("False", "KubeletNotReady")
    rows = [*((kind, "False", reason) for kind, reason in PRESSURES), ("Ready", *readiness)]
    return tuple(
        Condition(
            type=kind,
            status=status,
            reason=reason,
            last_heartbeat_time=now,
            last_transition_time=now,
        )
        for kind, status, reason in rows
    )


def with_ready(node: Node, ready: bool, now: datetime) -> Node:
    """Return the node with new conditions. Unchanged conditions keep their transition time."""
    since = {(c.type, c.status): c.last_transition_time for c in node.status.conditions}
    kept = tuple(
        replace(c, last_transition_time=since.get((c.type, c.status), now))
        for c in node_conditions(ready=ready, now=now)
    )
    return replace(node, status=replace(node.status, conditions=kept))


class Machines:
    """All nodes in creation order, kept up to date by a watch.

    Attributes:
        by_name: The existing nodes, by name.
        last: The highest node number used so far.
        version: Incremented on every change that can affect scheduling.
        on_change: Called after each such change.
    """

    def __init__(self) -> None:
        self.by_name: dict[str, Machine] = {}
        self.last = self.version = 0
        self.on_change: Callable[[], None] = lambda: None

    def named(self, node: int | str) -> str:
        """Resolve a node's number or name to its name.

        Nodes from manifests are numbered in the order in which they appear.
        """
        if isinstance(node, str) or node_name(node) in self.by_name:
            return node if isinstance(node, str) else node_name(node)
        counted = (machine.name for machine in self.by_name.values() if machine.ordinal == node)
        return next(counted, node_name(node))

    def set_frozen(self, name: str, frozen: bool) -> None:
        """Mark a node's kubelet as stopped or running."""
        self._update(self.by_name[name], frozen=frozen)

    def on_node(self, event: WatchEvent) -> None:
        """Handle a node watch event."""
        node = event.object
        assert isinstance(node, Node)
        name = node.metadata.name
        if event.type == "DELETED":
            if self.by_name.pop(name, None) is not None:
                self._changed()
            return
        machine = self.by_name.get(name)
        if machine is None:
            ordinal = node.metadata.labels.get("ordinal", "")
            number = int(ordinal) if ordinal.isdigit() else self.last + 1
            machine = self.by_name[name] = Machine(name, number, ready=False)
            self.last = max(self.last, number)
        self._update(
            machine,
            ready=is_ready(node),
            unschedulable=node.spec.unschedulable,
            taints=node.spec.taints,
            labels=node.metadata.labels,
            allocatable=_amounts(node.status.allocatable),
        )

    def _update(self, machine: Machine, **fields: Any) -> None:
        """Update a node's state, and notify only on a change, since most reports change nothing."""
        changed = {k: v for k, v in fields.items() if getattr(machine, k) != v}
        for name, value in changed.items():
            setattr(machine, name, value)
        if changed:
            self._changed()

    def _changed(self) -> None:
        self.version += 1
        self.on_change()


@by_identity
def _amounts(allocatable: Mapping[str, str | int | float]) -> Mapping[str, int]:
    """Parse allocatable resources. Nodes with the default resources share the result."""
    return amounts(read(allocatable))


# ---- registration of user-created nodes


def register_new_nodes(server: APIServer, clock: Clock) -> None:
    """Register each new node as soon as it is created."""

    def complete(node: Node) -> None:
        updated = registered(node, clock.timestamp())
        with suppress(NotFound, Conflict):
            if updated.metadata != node.metadata:
                stored = server.update(updated, agent="kubelet")
                updated = replace(updated, metadata=stored.metadata)
            if updated.status != node.status:
                server.update(updated, subresource="status", agent="kubelet")

    def on_node(event: WatchEvent) -> None:
        node = event.object
        assert isinstance(node, Node)
        if event.type == "ADDED" and not is_registered(node):
            clock.call_at(clock.time(), complete, node)

    server.subscribe(Node, on_node)
    enable(server.registry, Plugin("NodeTTL", WRITE, frozenset({Node}), admit=_with_ttl))


def _with_ttl(reg: Registry, request: Request, node: Object, old: Object | None) -> Object:
    """Give a simulated node its TTL annotation, so that the TTL controller has nothing to write.

    Such writes would shift the faults that are scheduled after a number of writes. HTTP clients,
    which have a field manager, get the real behavior.
    """
    assert isinstance(node, Node)
    if request.field_manager or request.patch_type == "apply" or not lacks_ttl(node):
        return node
    ttl = initial_ttl(len(reg.store.tables[Node].objects) + (old is None))
    return with_annotations(node, {TTL: ttl})


def report_node(server: APIServer, name: str, ready: bool, now: datetime) -> None:
    """Update a node's conditions as its kubelet would.

    Raises:
        NotFound: There is no such node.
    """
    updated = with_ready(server.get(Node, "", name), ready, now)
    server.update(updated, subresource="status", agent="kubelet")


def is_registered(node: Node) -> bool:
    """Return whether a node already has the labels and status that a kubelet would set."""
    status, labels = node.status, node.metadata.labels
    return (
        bool(status.conditions)
        and status.allocatable.keys() >= CAPACITY.keys()
        and "kubernetes.io/hostname" in labels
        and "kubernetes.io/os" in labels
    )


def registered(node: Node, now: datetime) -> Node:
    """Return a node with the defaults that its kubelet would fill in.

    The node gets the well-known labels, and is Ready unless it already has conditions. Unspecified
    resources get the simulator's defaults, except that the pod limit is the kubelet's default of
    110.
    """
    meta, status = node.metadata, node.status
    labels = {**own_labels(meta.name), **meta.labels}
    given = status.allocatable or status.capacity
    allocatable = {**CAPACITY, "pods": "110", **given}
    if not status.conditions:
        status = replace(status, conditions=node_conditions(ready=True, now=now))
    if allocatable != given or not status.capacity:
        capacity = {**allocatable, **status.capacity}
        status = replace(status, allocatable=allocatable, capacity=capacity)
    return replace(node, metadata=replace(meta, labels=labels), status=status)
