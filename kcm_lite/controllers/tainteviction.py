"""Evict pods from tainted nodes when their tolerations expire.

Only taints with the effect NoExecute cause evictions. See: chapter *When a node dies*; upstream
``pkg/controller/tainteviction``.
"""

from asyncio import TimerHandle
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from functools import partial

from kcm_lite.api.core import Node, Pod, Taint, Toleration
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Condition, ObjectMeta, object_key, split_key
from kcm_lite.api.scheduling.taints import tolerates
from kcm_lite.client.cache import Tombstone, key_of
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run, new_client
from kcm_lite.reconcile.podstatus import (
    DISRUPTION_TARGET,
    NODE_NAME_INDEX,
    index_by_node_name,
    patch_pod_status,
    update_pod_condition,
)
from kcm_lite.trace import Trace


@dataclass(frozen=True, slots=True, eq=False)
class TimedWorker:
    """A scheduled eviction.

    Attributes:
        created_at: The start of the toleration period, in seconds.
        fire_at: The time of the eviction, in seconds.
    """

    created_at: float
    fire_at: float
    timer: TimerHandle


class TimedWorkerQueue:
    """Schedules at most one eviction per pod.

    Args:
        work: Evicts the pod with the given key.
        clock: The clock for the timers.

    Attributes:
        workers: The evictions by pod key. None represents an eviction that started immediately.
    """

    def __init__(self, work: Callable[[str], Awaitable[None]], clock: Clock) -> None:
        self.clock, self._work = clock, work
        self.workers: dict[str, TimedWorker | None] = {}

    def add(self, key: str, created_at: float, fire_at: float) -> None:
        """Schedule an eviction, or start it if it is due. Do nothing if the pod already has one."""
        if key in self.workers:
            return
        if fire_at <= created_at:
            self.workers[key] = None
            self._fire(key)
            return
        timer = self.clock.call_later(fire_at - created_at, self._fire, key)
        self.workers[key] = TimedWorker(created_at, fire_at, timer)

    def cancel(self, key: str) -> bool:
        """Cancel an eviction and return whether it had a timer. A running eviction continues."""
        worker = self.workers.pop(key, None)
        if worker is not None:
            worker.timer.cancel()
        return worker is not None

    def _fire(self, key: str) -> None:
        self.clock.spawn(self._do(key), name=f"eviction of {key}")

    async def _do(self, key: str) -> None:
        await self._work(key)
        self.workers.pop(key, None)


AGENT = "node-controller"
"""The user agent. It is shared with the node lifecycle controller, which once included this one."""

NAME = "taint-eviction-controller"
QUEUE = "noexec_taint_node"
WORKERS = 8
TRIES, PAUSE = 5, 0.01

type Taints = tuple[Taint, ...]


@dataclass(slots=True, eq=False)
class TaintEvictionController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        tainted: The NoExecute taints of each node that has any.
        evictions: The scheduled evictions.
    """

    client: Client
    nodes: Cache[Node]
    pods: Cache[Pod]
    clock: Clock
    recorder: EventRecorder
    queue: RateLimitingQueue[str]
    pod_queue: RateLimitingQueue[str]
    trace: Trace | None = None
    tainted: dict[str, Taints] = field(default_factory=dict)
    evictions: TimedWorkerQueue = field(init=False)

    def __post_init__(self) -> None:
        self.evictions = TimedWorkerQueue(partial(delete_pod, self), self.clock)


# ---- how long a pod may stay


def matching_tolerations(
    taints: Sequence[Taint], tolerations: Sequence[Toleration]
) -> tuple[bool, list[Toleration]]:
    """Return whether all taints are tolerated, and the first matching toleration for each."""
    used = []
    for taint in taints:
        found = next((t for t in tolerations if tolerates(t, taint)), None)
        if found is None:
            return False, []
        used.append(found)
    return True, used


def min_toleration_time(tolerations: Sequence[Toleration]) -> float | None:
    """Return the shortest ``tolerationSeconds``, or None if there is no limit."""
    if not tolerations:
        return 0.0
    limits = [t.toleration_seconds for t in tolerations if t.toleration_seconds is not None]
    if not limits:
        return None
    # Go stores nanoseconds in an int64. A duration that overflows to a negative value is unlimited.
    nanoseconds = max(min(limits), 0) * 10**9 % 2**64
    return nanoseconds / 10**9 if nanoseconds < 2**63 else None


def min_toleration_seconds(
    taints: Sequence[Taint], tolerations: Sequence[Toleration]
) -> float | None:
    """Return the seconds that a pod may stay on a tainted node, or None if there is no limit."""
    tolerated, used = matching_tolerations(taints, tolerations)
    return min_toleration_time(used) if tolerated else 0.0


def process_pod_on_node(
    tc: TaintEvictionController, key: str, tolerations: Sequence[Toleration], taints: Taints
) -> None:
    """Decide whether to evict a pod immediately, later or never."""
    now = tc.clock.time()
    if not taints:
        cancel(tc, key, "the taint is gone")
    tolerated, used = matching_tolerations(taints, tolerations)
    if not tolerated:
        cancel(tc, key, "it does not tolerate a new taint")
        _record_eviction(tc, key, "deleted: it does not tolerate a taint of its node")
        tc.evictions.add(key, now, now)
        return
    seconds = min_toleration_time(used)
    if seconds is None:
        cancel(tc, key, "it tolerates the taints indefinitely")
        return
    start = now
    if (planned := tc.evictions.workers.get(key)) is not None:
        start = planned.created_at
        if start < now:  # changing tolerationSeconds does not reschedule a pending eviction
            return
        cancel(tc, key, "its eviction is rescheduled")
    _record_eviction(tc, key, f"scheduled in {seconds:g} s, when its toleration expires")
    tc.evictions.add(key, start, now + seconds)


# ---- node and pod changes


async def handle_node(tc: TaintEvictionController, name: str) -> None:
    """Reevaluate the pods on a node whose taints have changed."""
    node = tc.nodes.indexer.get(name)
    taints = no_execute_taints(node)
    if taints:
        tc.tainted[name] = taints
    else:
        tc.tainted.pop(name, None)
    if node is None:
        return
    for pod in tc.pods.indexer.by_index(NODE_NAME_INDEX, name):
        if taints:
            process_pod_on_node(tc, object_key(pod), pod.spec.tolerations, taints)
        else:
            cancel(tc, object_key(pod), "the taint is gone")


async def handle_pod(tc: TaintEvictionController, key: str) -> None:
    """Handle a pod that was bound to a tainted node, changed its tolerations or was deleted."""
    pod = tc.pods.indexer.get(key)
    if pod is None:
        cancel(tc, key, "the pod is gone")
    elif (taints := tc.tainted.get(pod.spec.node_name)) is not None:
        process_pod_on_node(tc, key, pod.spec.tolerations, taints)


def no_execute_taints(node: Node | None) -> Taints:
    """Return a node's NoExecute taints."""
    return tuple(t for t in node.spec.taints if t.effect == "NoExecute") if node else ()


# ---- the eviction


def cancel(tc: TaintEvictionController, key: str, why: str) -> None:
    """Cancel a pod's scheduled eviction."""
    if tc.evictions.cancel(key):
        _record_eviction(tc, key, f"not deleted: {why}")
        record(tc, key, "Cancelling deletion of Pod")


async def delete_pod(tc: TaintEvictionController, key: str) -> None:
    """Evict a pod, making up to five attempts."""
    record(tc, key, "Marking for deletion Pod")
    for _ in range(TRIES):
        try:
            await add_condition_and_delete_pod(tc, key)
        except StatusError, OSError:
            await tc.clock.sleep(PAUSE)
        else:
            return


async def add_condition_and_delete_pod(tc: TaintEvictionController, key: str) -> None:
    """Add the DisruptionTarget condition to a pod, and delete the pod."""
    namespace, name = split_key(key)
    pod = await tc.client.get(Pod, namespace, name)
    why = Condition(
        type=DISRUPTION_TARGET,
        observed_generation=pod.metadata.generation or None,
        status="True",
        reason="DeletionByTaintManager",
        message="Taint manager: deleting due to NoExecute taint",
    )
    status = update_pod_condition(pod.status, why, tc.clock.timestamp())
    if status is not pod.status:
        await patch_pod_status(tc.client, pod, status)
    await tc.client.delete(Pod, namespace, name)


def record(tc: TaintEvictionController, key: str, what: str) -> None:
    """Record a TaintManagerEviction event for a pod."""
    namespace, name = split_key(key)
    pod = Pod(metadata=ObjectMeta(namespace=namespace, name=name))
    tc.recorder.event(pod, "Normal", "TaintManagerEviction", f"{what} {key}")


def _record_eviction(tc: TaintEvictionController, key: str, reason: str) -> None:
    """Record in the trace why a pod is or is not evicted."""
    record_decision(tc, NAME, key, "eviction", reason)


# ---- startup


def on_node(tc: TaintEvictionController, old: Node | None, node: Node) -> None:
    """Enqueue a new or updated node if its NoExecute taints changed."""
    if no_execute_taints(old) != no_execute_taints(node):
        tc.queue.add(node.metadata.name)


def _on_node_deleted(tc: TaintEvictionController, gone: Node | Tombstone[Node]) -> None:
    """Handle a deleted node. Evictions that are already scheduled still take place."""
    if (name := key_of(gone)) in tc.tainted:
        tc.queue.add(name)


def on_pod(tc: TaintEvictionController, old: Pod | None, pod: Pod) -> None:
    """Enqueue a pod on a tainted node if it is newly bound or its tolerations changed."""
    spec = pod.spec
    if spec.node_name in tc.tainted and (
        old is None
        or (old.spec.node_name, old.spec.tolerations) != (spec.node_name, spec.tolerations)
    ):
        tc.pod_queue.add(object_key(pod))


def _on_pod_deleted(tc: TaintEvictionController, key: str) -> None:
    """Enqueue a deleted pod if it has a scheduled eviction to cancel."""
    if key in tc.evictions.workers:
        tc.pod_queue.add(key)


def build(context: ControllerContext) -> Run:
    """Build the taint eviction controller."""
    loop = ControlLoop(context, NAME, queue=QUEUE, client=new_client(context, AGENT))
    nodes, pods = loop.informer(Node), loop.informer(Pod)
    pod_queue: RateLimitingQueue[str] = loop.new_queue("noexec_taint_pod")
    tc = TaintEvictionController(
        loop.client, nodes, pods, loop.clock, loop.recorder, loop.queue, pod_queue, loop.trace
    )
    pods.add_indexers({NODE_NAME_INDEX: index_by_node_name})
    nodes.add_event_handler(
        lambda node, initial: on_node(tc, None, node),
        partial(on_node, tc),
        partial(_on_node_deleted, tc),
    )
    pods.add_event_handler(
        lambda pod, initial: on_pod(tc, None, pod),
        partial(on_pod, tc),
        lambda gone: _on_pod_deleted(tc, key_of(gone)),
    )
    loop.add_workers(partial(handle_node, tc), WORKERS)
    loop.add_workers(partial(handle_pod, tc), WORKERS, queue=pod_queue)
    return loop.run
