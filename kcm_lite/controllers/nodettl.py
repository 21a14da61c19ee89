"""Annotate each node with how long its kubelet may cache Secrets and ConfigMaps.

The TTL grows with the cluster, to reduce the load on the API server.
See: upstream ``pkg/controller/ttl``.
"""

import math

from kcm_lite.api.core import Node
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

AGENT, QUEUE, WORKERS = "ttl-controller", "ttlcontroller", 5
ANNOTATION = "node.alpha.kubernetes.io/ttl"

STEPS = (
    (0, 100, "0"),
    (90, 500, "15"),
    (450, 1000, "30"),
    (900, 2000, "60"),
    (1800, math.inf, "300"),
)
"""The minimum and maximum node count for each TTL. The ranges overlap to prevent flapping."""

_TTLS = frozenset(ttl for _, _, ttl in STEPS)


def initial_ttl(nodes: int) -> str:
    """Return the TTL, in seconds, of a cluster that has grown to this many nodes."""
    return next(ttl for _, most, ttl in STEPS if nodes <= most)


def lacks_ttl(node: Node) -> bool:
    """Return whether a node's annotation is missing, or is not one of the TTLs."""
    return node.metadata.annotations.get(ANNOTATION) not in _TTLS


def build(context: ControllerContext) -> Run:
    """Build the TTL controller.

    As upstream, a new TTL reaches each existing node only when that node is next updated.
    """
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    count = step = 0

    def resize(change: int) -> None:
        nonlocal count, step
        count += change
        least, most, _ = STEPS[step]
        step += (count > most) - (count < least)

    async def sync(name: str) -> None:
        node, ttl = nodes.indexer.get(name), STEPS[step][2]
        if node is not None and node.metadata.annotations.get(ANNOTATION) != ttl:
            patch = {"metadata": {"annotations": {ANNOTATION: ttl}}}
            await loop.client.patch(Node, "", name, patch, patch_type="strategic")

    nodes = loop.reconciles(Node, on=("add", "update"))
    nodes.add_event_handler(lambda node, initial: resize(1), on_delete=lambda node: resize(-1))
    loop.add_workers(sync, WORKERS)
    return loop.run
