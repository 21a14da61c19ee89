"""Give each node one subnet of each cluster CIDR. See: upstream ``ipam/range_allocator.go``."""

from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from kcm_lite.api.core import Node
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.validation.builtin.core.nodes import pod_cidrs
from kcm_lite.client.cache import last_state
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Registry
from kcm_lite.controllers.nodeipam.cidrset import EXHAUSTED, CIDRSet, Network, parse_network
from kcm_lite.controllers.nodeipam.flags import parse_ranges
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

AGENT, QUEUE, WORKERS, ATTEMPTS = "node-controller", "cidrallocator_node", 30, 3


@dataclass(frozen=True, slots=True, eq=False)
class RangeAllocator:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        sets: One set for each cluster CIDR.
        held: The subnets of each node, by UID. A node holds them from before the patch, because a
            patch that seems to fail may have been applied.
    """

    loop: ControlLoop
    nodes: Cache[Node]
    sets: list[CIDRSet]
    held: dict[str, list[Network]] = field(default_factory=dict)


def observe(ra: RangeAllocator, node: Node) -> None:
    """Mark a node's pod CIDRs as allocated, even if another allocator assigned them."""
    networks: list[Network] = []
    for text in pod_cidrs(node):
        with suppress(ValueError):  # the node's sync reports it
            networks.append(parse_network(text))
    if networks and networks != ra.held.get(node.metadata.uid):
        release(ra, node)
        ra.held[node.metadata.uid] = networks
        for cidrs in ra.sets:
            for network in networks:
                cidrs.occupy(network)


def release(ra: RangeAllocator, node: Node) -> None:
    """Free the subnets that a node holds."""
    for network in ra.held.pop(node.metadata.uid, ()):
        for cidrs in ra.sets:
            cidrs.release(network)


async def sync_node(ra: RangeAllocator, name: str) -> None:
    """Assign ranges to a node that has none.

    Raises:
        ValueError: No subnet is free, or the node's ranges are outside the cluster CIDRs.
        StatusError: The API server rejected the patch.
    """
    node = ra.nodes.indexer.get(name)
    if node is None or node.metadata.deletion_timestamp:
        return
    if pod_cidrs(node):
        _check_existing(ra, node)
        return
    uid = node.metadata.uid
    if uid not in ra.held:
        for i, cidrs in enumerate(ra.sets):
            if cidrs.full:
                _report(ra, node, "CIDRNotAvailable")
                problem = f"failed to allocate cidr from cluster cidr at idx:{i}"
                raise ValueError(f"{problem}: {EXHAUSTED}")
        ra.held[uid] = [cidrs.allocate_next() for cidrs in ra.sets]
    texts = [str(network) for network in ra.held[uid]]
    patch = {"spec": {"podCIDR": texts[0], "podCIDRs": texts}}
    for attempt in range(1, ATTEMPTS + 1):
        try:
            await ra.loop.client.patch(Node, "", name, patch, patch_type="strategic")
            return
        except NotFound:
            return
        except StatusError, OSError:
            if attempt == ATTEMPTS:
                _report(ra, node, "CIDRAssignmentFailed")
                raise


def _check_existing(ra: RangeAllocator, node: Node) -> None:
    name = node.metadata.name
    for i, network in enumerate(map(parse_network, pod_cidrs(node))):
        if i >= len(ra.sets):
            problem = f"node:{name} has an allocated cidr: {network} at index:{i}"
            raise ValueError(f"{problem} that does not exist in cluster cidrs configuration")
        if not ra.sets[i].overlaps(network):
            problem = f"failed to mark cidr[{network}] at idx [{i}] as occupied for node: {name}"
            why = f"cidr {network} is out the range of cluster cidr {ra.sets[i].cluster}"
            raise ValueError(f"{problem}: {why}")


def _report(ra: RangeAllocator, node: Node, status: str) -> None:
    message = f"Node {node.metadata.name} status is now: {status}"
    ra.loop.recorder.event(node, "Normal", status, message)


def build(context: ControllerContext) -> Run:
    """Build the range allocator.

    Raises:
        InvalidFlag: The ranges or mask sizes are invalid.
    """
    clusters, services = parse_ranges(context.settings)
    metrics = context.metrics or Registry()
    sets = [CIDRSet(network, mask, metrics) for network, mask in clusters.items()]
    for cidrs in sets:
        for network in services:
            cidrs.occupy(network)
    loop = ControlLoop(context, AGENT, queue=QUEUE, event_source="cidrAllocator")
    nodes = loop.reconciles(Node, on=("add", "update"))
    ra = RangeAllocator(loop, nodes, sets)

    def on_update(old: Node, new: Node) -> None:
        if old.metadata.uid != new.metadata.uid:  # replaced while the watch was broken
            release(ra, old)
        observe(ra, new)

    # The handlers see every existing node before the first worker starts to allocate.
    nodes.add_event_handler(
        lambda node, initial: observe(ra, node),
        on_update,
        lambda deleted: release(ra, last_state(deleted)),
    )
    loop.add_workers(partial(sync_node, ra), WORKERS)
    return loop.run
