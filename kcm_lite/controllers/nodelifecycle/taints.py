"""Taint nodes based on their conditions.

NoSchedule taints are added immediately, whereas NoExecute taints are added at a limited rate.

See: upstream ``doNoScheduleTaintingPass``, ``doNoExecuteTaintingPass`` and
``SwapNodeControllerTaint``.
"""

from collections.abc import Callable, Iterable

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import Node, Taint
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import replace
from kcm_lite.controllers.nodelifecycle.types import (
    NOT_READY_TAINT,
    TAINTS_BY_CONDITION,
    UNREACHABLE_TAINT,
    UNSCHEDULABLE,
    NodeLifecycleController,
    node_condition,
    zone_of,
)
from kcm_lite.reconcile.retry import retry_on_conflict

type Taints = tuple[Taint, ...]

OURS = frozenset({UNSCHEDULABLE, *TAINTS_BY_CONDITION.values()})
"""The keys of NoSchedule taints that belong to this controller."""

LABELS = {
    "kubernetes.io/os": "beta.kubernetes.io/os",
    "kubernetes.io/arch": "beta.kubernetes.io/arch",
}
"""Maps stable node labels to the deprecated beta labels that are kept in sync with them."""

TRIES, PAUSE = 5, 0.1


def is_same(a: Taint, b: Taint) -> bool:
    """Whether two taints have the same key and effect. The value is ignored."""
    return (a.key, a.effect) == (b.key, b.effect)


def has_taint(node: Node, taint: Taint) -> bool:
    """Whether a node has a taint."""
    return any(is_same(taint, t) for t in node.spec.taints)


# ---- NoSchedule


def no_schedule_taints(node: Node) -> tuple[list[Taint], list[Taint]]:
    """Return the NoSchedule taints to add and to remove, based on a node's conditions."""
    keys = [TAINTS_BY_CONDITION.get((c.type, c.status)) for c in node.status.conditions]
    desired = dict.fromkeys(key for key in keys if key is not None)
    if node.spec.unschedulable:
        desired[UNSCHEDULABLE] = None
    current = [t for t in node.spec.taints if t.effect == "NoSchedule" and t.key in OURS]
    current_keys = {t.key for t in current}
    missing = [Taint(key=key, effect="NoSchedule") for key in desired if key not in current_keys]
    return missing, [t for t in current if t.key not in desired]


def stale_labels(node: Node) -> dict[str, str]:
    """Return the beta labels that need updating, with their new values."""
    labels = node.metadata.labels
    return {
        old: labels[new]
        for new, old in LABELS.items()
        if new in labels and labels.get(old) != labels[new]
    }


async def process_node(nc: NodeLifecycleController, name: str) -> None:
    """Reconcile a node's NoSchedule taints and beta labels.

    Raises:
        StatusError: The API server rejected a request.
        OSError: The API server is unreachable.
    """
    await do_no_schedule_tainting_pass(nc, name)
    node = nc.nodes.indexer.get(name)
    if node is not None and (labels := stale_labels(node)):
        await nc.client.patch(Node, "", name, {"metadata": {"labels": labels}})


async def do_no_schedule_tainting_pass(nc: NodeLifecycleController, name: str) -> None:
    """Update a node's NoSchedule taints to match its conditions."""
    node = nc.nodes.indexer.get(name)
    if node is not None:
        missing, stale = no_schedule_taints(node)
        if missing or stale:
            await swap_taints(nc, node, missing, stale)


# ---- NoExecute


async def do_no_execute_tainting_pass(nc: NodeLifecycleController) -> None:
    """Add NoExecute taints to as many queued nodes as the rate limits allow."""

    async def taint(name: str) -> bool:
        node = nc.nodes.indexer.get(name)
        if node is None:
            return True
        ready = node_condition(node.status, "Ready")
        if ready is None:
            return False
        if ready.status not in ("False", "Unknown"):
            return True  # the node has recovered
        pair = NOT_READY_TAINT, UNREACHABLE_TAINT
        add, remove = pair if ready.status == "False" else pair[::-1]
        return await swapped(nc, node, [add], [remove])

    for evictor in [*nc.evictors.values()]:
        await evictor.try_all(taint)


async def mark_node_as_reachable(nc: NodeLifecycleController, node: Node) -> None:
    """Remove a node's not-ready and unreachable NoExecute taints, and dequeue it."""
    await remove_taints(nc, node, [UNREACHABLE_TAINT])
    await remove_taints(nc, node, [NOT_READY_TAINT])
    nc.evictors[zone_of(node)].remove(node.metadata.name)


def mark_node_for_tainting(nc: NodeLifecycleController, node: Node, taint: Taint) -> None:
    """Queue a node for a NoExecute taint, unless it already has the taint."""
    evictor, name = nc.evictors[zone_of(node)], node.metadata.name
    if not has_taint(node, taint):
        evictor.remove(name)
    evictor.add(name)


# ---- taint updates


async def swapped(
    nc: NodeLifecycleController, node: Node, add: list[Taint], remove: list[Taint]
) -> bool:
    """Add and remove taints on a node, and return whether the requests succeeded."""
    try:
        await swap_taints(nc, node, add, remove)
    except StatusError, OSError:
        return False
    return True


async def swap_taints(
    nc: NodeLifecycleController, node: Node, add: list[Taint], remove: list[Taint]
) -> None:
    """Add taints to a node, then remove others."""
    now = nc.clock.timestamp()
    fresh = [replace(taint, time_added=now) for taint in add]
    if fresh:
        name = node.metadata.name
        await change_taints(nc, name, lambda old: with_taints(old, fresh))
    await remove_taints(nc, node, remove)


def with_taints(old: Taints, fresh: Iterable[Taint]) -> Taints:
    """Return ``old`` plus the new taints, replacing any with the same key and effect."""
    for taint in fresh:
        if any(is_same(t, taint) for t in old):
            old = tuple(taint if is_same(t, taint) else t for t in old)
        else:
            old = (*old, taint)
    return old


async def remove_taints(nc: NodeLifecycleController, node: Node, taints: list[Taint]) -> None:
    """Remove taints from a node. No request is sent if the cached node has none of them."""
    if any(has_taint(node, taint) for taint in taints):

        def without(old: Taints) -> Taints:
            return tuple(t for t in old if not any(is_same(t, taint) for taint in taints))

        await change_taints(nc, node.metadata.name, without)


async def change_taints(
    nc: NodeLifecycleController, name: str, change: Callable[[Taints], Taints]
) -> None:
    """Read a node from the API server and patch its taints, retrying on conflict.

    Raises:
        Conflict: All five attempts conflicted.
    """

    async def attempt(retrying: bool) -> None:
        node = await nc.client.get(Node, "", name)
        if (taints := change(node.spec.taints)) != node.spec.taints:
            version = {"resourceVersion": node.metadata.resource_version}
            patch = {"metadata": version, "spec": {"taints": to_wire(taints) or None}}
            await nc.client.patch(Node, "", name, patch)

    await retry_on_conflict(nc.clock, [PAUSE] * (TRIES - 1), attempt)
