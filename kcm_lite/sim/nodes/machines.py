"""The simulated machines: node objects, and what the scheduler and the kubelets know of them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from typing import Any

import msgspec

from kcm_lite.api.core import Node, NodeSpec, NodeStatus, Taint
from kcm_lite.api.frozen import frozen
from kcm_lite.api.memo import by_identity
from kcm_lite.api.meta import Condition, ObjectMeta, replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.resources import amounts, read
from kcm_lite.sim.nodes.shape import CAPACITY as CAPACITY  # programs look for it here
from kcm_lite.sim.nodes.shape import PLAIN, NodeShape
from kcm_lite.sim.report.verdicts import is_ready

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
    frozen: bool = False  # its kubelet is silent and does nothing any more
    labels: Mapping[str, str] = {}
    allocatable: Mapping[str, int] = {}  # thousandths of CPUs, whole units of the rest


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
    """Return a Ready node, with the labels that scenarios may select by.

    Args:
        number: 1, 2, ...: part of the name and the value of the label ``ordinal``.
        scenario: Value of the label ``scenario`` and of zone and region.
        now: Time of the conditions.
        labels: More labels.
        taints: What keeps pods away from the start.
        shape: What all nodes are like.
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
    """Yield the nodes that a cluster begins with; they share one status."""
    status = None
    for number in range(1, count + 1):
        node = node_object(number, scenario=scenario, now=now, shape=shape)
        status = status or frozen(node.status)
        yield replace(node, status=status)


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
    """Return what a kubelet reports of its node."""
    rows = [(kind, "False", reason) for kind, reason in PRESSURES]
    rows.append(
        ("Ready", "True", "KubeletReady") if ready else ("Ready", "False", "KubeletNotReady")
    )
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
    """Return the node with its kubelet's report changed; equal conditions keep their time."""
    before = {c.type: c for c in node.status.conditions}
    fresh = node_conditions(ready=ready, now=now)
    kept = tuple(
        replace(c, last_transition_time=before[c.type].last_transition_time)
        if c.type in before and before[c.type].status == c.status
        else c
        for c in fresh
    )
    return replace(node, status=replace(node.status, conditions=kept))


class Machines:
    """All nodes in creation order, kept up to date by a watch.

    Attributes:
        by_name: The machines; a node that is deleted leaves.
        last: The highest number that a node had so far.
        version: Rises with every change that may matter to where pods go.
        on_change: Called after each of them.
    """

    def __init__(self) -> None:
        self.by_name: dict[str, Machine] = {}
        self.last = self.version = 0
        self.on_change: Callable[[], None] = lambda: None

    def named(self, node: int | str) -> str:
        """Return the name of the node that somebody means by its number or its name.

        Nodes that manifests describe are counted in their order.
        """
        if isinstance(node, str) or node_name(node) in self.by_name:
            return node if isinstance(node, str) else node_name(node)
        counted = (machine.name for machine in self.by_name.values() if machine.ordinal == node)
        return next(counted, node_name(node))

    def set_frozen(self, name: str, frozen: bool) -> None:
        """Let a node's kubelet fall silent, or come back."""
        self._update(self.by_name[name], frozen=frozen)

    def on_node(self, event: WatchEvent) -> None:
        """Take in a watch event of a Node."""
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
            number = int(ordinal) if ordinal.isdigit() else len(self.by_name) + 1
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

    def _update(self, machine: Machine, **facts: Any) -> None:
        """Take in what is known of a machine; most reports of a kubelet bring nothing new."""
        changed = {k: v for k, v in facts.items() if getattr(machine, k) != v}
        for name, value in changed.items():
            setattr(machine, name, value)
        if changed:
            self._changed()

    def _changed(self) -> None:
        self.version += 1
        self.on_change()


@by_identity
def _amounts(allocatable: Mapping[str, str | int | float]) -> Mapping[str, int]:
    """Return what pods can have of a node as numbers; plain nodes share it."""
    return amounts(read(allocatable))
