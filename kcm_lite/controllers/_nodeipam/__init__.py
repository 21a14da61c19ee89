"""Assign each node a range of pod IP addresses. See: upstream ``pkg/controller/nodeipam``."""

from __future__ import annotations

from kcm_lite.controllers.registry import register_controller
from kcm_lite.reconcile.loop import ControllerContext, Idle, Run

FLAGS = (
    "allocate-node-cidrs",
    "cidr-allocator-type",
    "cluster-cidr",
    "node-cidr-mask-size",
    "node-cidr-mask-size-ipv4",
    "node-cidr-mask-size-ipv6",
    "service-cluster-ip-range",
)


def build(context: ControllerContext) -> Run:
    """Build the node IPAM controller, if ``--allocate-node-cidrs`` is set."""
    if not context.setting("allocate-node-cidrs", False):
        return Idle("disabled because --allocate-node-cidrs is not set")
    from kcm_lite.controllers._nodeipam import allocator

    return allocator.build(context)


def register() -> None:
    """Register the controller, without importing it."""
    register_controller(
        "node-ipam-controller",
        build,
        agent="node-controller",
        queue="cidrallocator_node",
        flags=FLAGS,
    )
