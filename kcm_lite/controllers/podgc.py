"""The pod garbage collector deletes pods that no kubelet will clean up, and excess finished pods.

Upstream checks all pods every 20 seconds. Here, event handlers schedule such a pass only when there
may be pods to collect. See: chapter *When a node dies*; upstream ``pkg/controller/podgc``.
"""

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import Condition, DeleteOptions, object_key, replace
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.scheduling.taints import OUT_OF_SERVICE_TAINT
from kcm_lite.client.cache import Indexer, Tombstone, key_of
from kcm_lite.client.clientset import Client
from kcm_lite.client.feed import Feed
from kcm_lite.client.informer import Cache
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podstatus import DISRUPTION_TARGET, patch_pod_status, update_pod_condition
from kcm_lite.reconcile.podutil import TERMINAL
from kcm_lite.reconcile.ticks import Ticks
from kcm_lite.reconcile.trackers import Projection, SortedValues
from kcm_lite.trace import Trace

AGENT = "pod-garbage-collector"
PERIOD = 20.0
"""Seconds between collections."""

QUARANTINE = 40.0
"""Seconds to wait for a missing node to appear in the cache."""

OUT_OF_SERVICE = OUT_OF_SERVICE_TAINT
_ACTIVE_PHASES = ("Pending", "Running", "Unknown")
_TERMINATING = "/terminating"  # no node can have this name


def _index_all(pod: Pod) -> tuple[str, ...]:
    return ("",)


class TerminatedPods:
    """Keeps the terminated pods sorted, because a long Job exceeds the threshold in every pass."""

    def __init__(self, pods: Indexer[Pod]) -> None:
        pods.add_indexer("all", _index_all)
        self._changes = Projection(Feed(pods, "all", ""), self._entry)
        self._sorted = SortedValues[Pod]()

    @staticmethod
    def _entry(pod: Pod, rank: int) -> tuple[object, Pod] | None:
        return ((*by_eviction_and_creation(pod), rank), pod) if _is_terminated(pod) else None

    def in_deletion_order(self) -> Sequence[Pod]:
        """Catch up with the cache, and return its terminated pods."""
        removed, added = self._changes.update()
        for key, _ in removed:
            self._sorted.remove(key)
        for key, pod in added:
            self._sorted.add(key, pod)
        return self._sorted.values


@dataclass(slots=True, eq=False)
class PodGCController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        threshold: The number of terminated pods to keep. If 0 or less, all are kept.
        quarantine: For each node that is missing from the cache, the time when its quarantine ends.
        finished: The keys of terminated pods.
        terminated: Those pods in order, once the cluster has had more pods than the threshold.
    """

    client: Client
    nodes: Cache[Node]
    pods: Cache[Pod]
    clock: Clock
    threshold: int
    ticks: Ticks
    trace: Trace | None = None
    quarantine: dict[str, float] = field(default_factory=dict)
    finished: set[str] = field(default_factory=set)
    terminated: TerminatedPods | None = None


async def gc(gcc: PodGCController) -> None:
    """Run one garbage collection pass over all pods."""
    pods = gcc.pods.indexer.list() if _may_have_stranded_pods(gcc) else []
    if gcc.threshold > 0:
        await gc_terminated(gcc)
    await gc_terminating(gcc, pods)
    await gc_orphaned(gcc, pods)
    await gc_unscheduled_terminating(gcc, pods)


def _may_have_stranded_pods(gcc: PodGCController) -> bool:
    """Whether any pod may be terminating or orphaned.

    A long Job needs a pass every 20 seconds, so an index saves examining its thousands of pods.
    """
    if gcc.terminated is None:
        return True  # a small cluster is cheaper to examine than to index
    pods, nodes = gcc.pods.indexer, gcc.nodes.indexer.items
    pods.add_indexer(AGENT, _index_by_node)
    if pods.by_index(AGENT, _TERMINATING):
        return True
    return any(name and name not in nodes for name in pods.indices[AGENT].groups)


def _index_by_node(pod: Pod) -> tuple[str, ...]:
    return (_TERMINATING if pod.metadata.deletion_timestamp else pod.spec.node_name,)


def _is_terminated(pod: Pod) -> bool:
    """Whether a pod has terminated. A pod without a phase counts as terminated."""
    return pod.status.phase not in _ACTIVE_PHASES


async def gc_terminated(gcc: PodGCController) -> None:
    """Delete terminated pods above the threshold: evicted pods first, then the oldest."""
    if len(gcc.pods.indexer) <= gcc.threshold:
        return  # most clusters never need the sorted list
    if gcc.terminated is None:
        gcc.terminated = TerminatedPods(gcc.pods.indexer)
    ended = gcc.terminated.in_deletion_order()
    if (surplus := len(ended) - gcc.threshold) > 0:
        why = f"{len(ended)} finished pods, threshold {gcc.threshold}"
        await delete_all(gcc, ended[:surplus], why)


async def gc_terminating(gcc: PodGCController, pods: Iterable[Pod]) -> None:
    """Delete terminating pods on out-of-service nodes."""
    chosen = [pod for pod in pods if pod.metadata.deletion_timestamp and is_on_dead_node(gcc, pod)]
    chosen.sort(key=by_eviction_and_creation)
    await delete_all(gcc, chosen, "its node is out of service")


async def gc_orphaned(gcc: PodGCController, pods: Iterable[Pod]) -> None:
    """Delete pods whose node no longer exists.

    The controller first waits for a quarantine period, and then confirms with the API server that
    the node is gone.
    """
    nodes, now = gcc.nodes.indexer.items, gcc.clock.time()
    due = [name for name, when in gcc.quarantine.items() if when <= now]
    for name in due:
        del gcc.quarantine[name]
    orphans: dict[str, list[Pod]] = {}
    for pod in pods:
        if (name := pod.spec.node_name) and name not in nodes:
            orphans.setdefault(name, []).append(pod)
            gcc.quarantine.setdefault(name, now + QUARANTINE)
    for name in due:
        if name not in nodes and not await node_exists(gcc, name):
            for pod in orphans.get(name, ()):
                await delete_orphan(gcc, pod)


async def gc_unscheduled_terminating(gcc: PodGCController, pods: Iterable[Pod]) -> None:
    """Delete terminating pods that were never scheduled."""
    for pod in pods:
        if pod.metadata.deletion_timestamp and not pod.spec.node_name:
            await _force_delete(gcc, pod, "it is being deleted and has no node")


def by_eviction_and_creation(pod: Pod) -> tuple[bool, float, str]:
    """Return the sort key for deletion: evicted pods first, then the oldest."""
    meta, status = pod.metadata, pod.status
    evicted = status.phase == "Failed" and status.reason == "Evicted"
    created = meta.creation_timestamp
    return not evicted, created.timestamp() if created else 0.0, meta.name


def is_on_dead_node(gcc: PodGCController, pod: Pod) -> bool:
    """Whether a pod's node is not ready and has the out-of-service taint."""
    node = gcc.nodes.indexer.get(pod.spec.node_name)
    return (
        node is not None
        and any(t.key == OUT_OF_SERVICE for t in node.spec.taints)
        and not is_ready(node)
    )


async def node_exists(gcc: PodGCController, name: str) -> bool:
    """Ask the API server whether a node exists. If the request fails, assume that it does."""
    try:
        await gcc.client.get(Node, "", name)
    except NotFound:
        return False
    except StatusError, OSError:
        pass
    return True


# ---- pod deletion


async def delete_all(gcc: PodGCController, pods: Iterable[Pod], why: str) -> None:
    """Delete several pods at the same time."""
    await asyncio.gather(*[_force_delete(gcc, pod, why) for pod in pods])


async def delete_orphan(gcc: PodGCController, pod: Pod) -> None:
    """Add a DisruptionTarget condition to a pod whose node is gone, and delete the pod."""
    condition = Condition(
        type=DISRUPTION_TARGET,
        observed_generation=pod.metadata.generation or None,
        status="True",
        reason="DeletionByPodGC",
        message="PodGC: node no longer exists",
    )
    await _force_delete(gcc, pod, f"its node {pod.spec.node_name} is gone", condition)


async def _force_delete(
    gcc: PodGCController, pod: Pod, why: str, condition: Condition | None = None
) -> None:
    """Force-delete a pod.

    If the pod has not finished, it is first marked as Failed, because no kubelet will update it.

    Failed requests are retried in the next collection.
    """
    meta, status = pod.metadata, pod.status
    record_decision(gcc, AGENT, object_key(pod), "collected", why)
    try:
        if status.phase not in TERMINAL:
            status = replace(status, phase="Failed", observed_generation=meta.generation)
            if condition is not None:
                status = update_pod_condition(status, condition, gcc.clock.timestamp())
            await patch_pod_status(gcc.client, pod, status)
        options = DeleteOptions(grace_period_seconds=0)
        await gcc.client.delete(Pod, meta.namespace, meta.name, options)
    except NotFound:
        pass
    except StatusError, OSError:
        gcc.ticks.wake()


# ---- event handlers and startup


def on_node(gcc: PodGCController, old: Node, node: Node) -> None:
    """Schedule a collection if an updated node has the out-of-service taint."""
    if any(t.key == OUT_OF_SERVICE for t in node.spec.taints):
        gcc.ticks.wake()


def on_pod(gcc: PodGCController, pod: Pod) -> None:
    """Schedule a garbage collection pass if a new or updated pod may need to be deleted."""
    if _is_terminated(pod):
        gcc.finished.add(object_key(pod))
        if 0 < gcc.threshold < len(gcc.finished):
            gcc.ticks.wake()
    node = pod.spec.node_name
    if pod.metadata.deletion_timestamp is not None and (not node or is_on_dead_node(gcc, pod)):
        gcc.ticks.wake()
    if node and node not in gcc.nodes.indexer.items:
        gcc.ticks.wake()


def _on_pod_deleted(gcc: PodGCController, gone: Pod | Tombstone[Pod]) -> None:
    """Stop tracking a deleted pod."""
    gcc.finished.discard(key_of(gone))


async def _collect_periodically(gcc: PodGCController) -> None:
    """Check all pods every 20 seconds, as long as there may be pods to collect."""
    while True:
        await gc(gcc)
        if gcc.quarantine:
            gcc.ticks.wake(min(gcc.quarantine.values()))
        await gcc.ticks.next()


MOST_FINISHED, THRESHOLD = 12_500, "terminated-pod-gc-threshold"


def build(context: ControllerContext) -> Run:
    """Build the pod garbage collector."""
    loop = ControlLoop(context, AGENT)
    nodes, pods = loop.informer(Node), loop.informer(Pod)
    threshold, ticks = context.setting(THRESHOLD, MOST_FINISHED), Ticks(loop.clock, PERIOD)
    gcc = PodGCController(loop.client, nodes, pods, loop.clock, threshold, ticks, loop.trace)
    nodes.add_event_handler(None, partial(on_node, gcc), lambda gone: gcc.ticks.wake())
    pods.add_event_handler(
        lambda pod, initial: on_pod(gcc, pod),
        lambda old, pod: on_pod(gcc, pod),
        partial(_on_pod_deleted, gcc),
    )
    loop.on_start(partial(_collect_periodically, gcc))
    return loop.run
