"""Fill in the labels and status of user-created nodes, as kubelet registration does."""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime

from kcm_lite.api.core import Node
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.meta import replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.sim.nodes.machines import node_conditions, own_labels, with_ready
from kcm_lite.sim.nodes.shape import CAPACITY


def register_new_nodes(server: APIServer, clock: Clock) -> None:
    """Register each new node as soon as it is created."""

    def complete(node: Node) -> None:
        fresh = registered(node, clock.timestamp())
        with suppress(NotFound, Conflict):
            if fresh.metadata != node.metadata:
                stored = server.update(fresh, agent="kubelet")
                fresh = replace(fresh, metadata=stored.metadata)
            if fresh.status != node.status:
                server.update(fresh, subresource="status", agent="kubelet")

    def on_node(event: WatchEvent) -> None:
        node = event.object
        assert isinstance(node, Node)
        if event.type == "ADDED" and not is_registered(node):
            clock.call_at(clock.time(), complete, node)

    server.subscribe(Node, on_node)


def report_node(server: APIServer, name: str, ready: bool, now: datetime) -> None:
    """Update a node's conditions as its kubelet would.

    Raises:
        NotFound: There is no such node.
    """
    fresh = with_ready(server.get(Node, "", name), ready, now)
    server.update(fresh, subresource="status", agent="kubelet")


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
