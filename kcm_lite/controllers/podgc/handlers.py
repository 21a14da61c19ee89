"""Event handlers that schedule pod garbage collection when there may be pods to collect.

Upstream instead checks all pods every 20 seconds, unconditionally.
"""

from __future__ import annotations

from functools import partial

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.client.cache import Tombstone, key_of
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.clock import Clock
from kcm_lite.controllers.podgc.sync import (
    OUT_OF_SERVICE,
    PERIOD,
    PodGCController,
    gc,
    has_ended,
    is_on_dead_node,
)
from kcm_lite.reconcile.ticks import Ticks
from kcm_lite.trace import Trace


def new_pod_gc(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    threshold: int,
    *,
    trace: Trace | None = None,
) -> PodGCController:
    """Build the controller and add its event handlers. ``run`` starts it.

    Args:
        threshold: The number of terminated pods to keep. If 0 or less, all are kept.
    """
    nodes, pods = informers.informer(Node), informers.informer(Pod)
    gcc = PodGCController(client, nodes, pods, clock, threshold, Ticks(clock, PERIOD), trace)
    nodes.add_event_handler(None, partial(on_node, gcc), lambda gone: gcc.ticks.wake())
    pods.add_event_handler(
        lambda pod, initial: on_pod(gcc, pod),
        lambda old, pod: on_pod(gcc, pod),
        partial(on_gone, gcc),
    )
    return gcc


def on_node(gcc: PodGCController, old: Node, node: Node) -> None:
    """Schedule a collection if an updated node has the out-of-service taint."""
    if any(t.key == OUT_OF_SERVICE for t in node.spec.taints):
        gcc.ticks.wake()


def on_pod(gcc: PodGCController, pod: Pod) -> None:
    """Schedule a garbage collection pass if a new or updated pod may need to be deleted."""
    if has_ended(pod):
        gcc.finished.add(object_key(pod))
        if 0 < gcc.threshold < len(gcc.finished):
            gcc.ticks.wake()
    node = pod.spec.node_name
    if pod.metadata.deletion_timestamp is not None and (not node or is_on_dead_node(gcc, pod)):
        gcc.ticks.wake()
    if node and node not in gcc.nodes.indexer.items:
        gcc.ticks.wake()


def on_gone(gcc: PodGCController, gone: Pod | Tombstone[Pod]) -> None:
    """Stop tracking a deleted pod."""
    gcc.finished.discard(key_of(gone))


async def run(gcc: PodGCController) -> None:
    """Start the loop once the caches have synced."""
    await gcc.pods.processor.synced.wait()
    await gcc.nodes.processor.synced.wait()
    gcc.clock.spawn(look_again_and_again(gcc), name="pod garbage collector")


async def look_again_and_again(gcc: PodGCController) -> None:
    """Check all pods every 20 seconds, as long as there may be pods to collect."""
    while True:
        await gc(gcc)
        if gcc.quarantine:
            gcc.ticks.wake(min(gcc.quarantine.values()))
        await gcc.ticks.next()
