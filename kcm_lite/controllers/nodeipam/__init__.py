"""Assign each node a range of pod IP addresses. See: upstream ``pkg/controller/nodeipam``."""

from kcm_lite.reconcile.loop import ControllerContext, Idle, Run


def build(context: ControllerContext) -> Run:
    """Build the node IPAM controller, if ``--allocate-node-cidrs`` is set."""
    if not context.setting("allocate-node-cidrs", False):
        return Idle("disabled because --allocate-node-cidrs is not set")
    from kcm_lite.controllers.nodeipam import allocator

    return allocator.build(context)
