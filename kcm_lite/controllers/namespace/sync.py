"""Delete the contents of a terminating namespace, then remove its finalizer.

See: upstream ``pkg/controller/namespace``.
"""

from __future__ import annotations

from functools import partial

from kcm_lite.api.core import Namespace
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.kinds import Kinds
from kcm_lite.api.meta import replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.ratelimit import (
    BucketRateLimiter,
    ItemExponentialFailureRateLimiter,
    MaxOfRateLimiter,
)
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.namespace.contents import delete_all_content
from kcm_lite.controllers.namespace.types import (
    AGENT,
    TODAY,
    NamespaceController,
    NamespaceGates,
)
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Decision, Trace

QUEUE = "namespace"
FINALIZER = "kubernetes"
GRACE_PERIOD = 5.0
"""Seconds before the first sync, because other API servers may still be admitting new objects."""


async def sync_namespace(nc: NamespaceController, name: str) -> None:
    """Delete a namespace's contents, and finalize the namespace once it is empty.

    Raises:
        RuntimeError: Some objects could not be deleted. The sync is retried with backoff.
    """
    if nc.namespaces.indexer.get(name) is None:
        return
    try:
        namespace = await nc.client.get(Namespace, "", name)
    except NotFound:
        return
    if namespace.metadata.deletion_timestamp is None or not namespace.spec.finalizers:
        return
    left = await delete_all_content(nc, namespace)
    if left.errors:
        raise RuntimeError("; ".join(left.errors))
    if left.seconds:
        nc.queue.add_after(name, left.seconds // 2 + 1)
    else:
        await finalize(nc, namespace)


async def finalize(nc: NamespaceController, namespace: Namespace) -> None:
    """Remove the controller's finalizer. The namespace is deleted if no others remain."""
    name, uid = namespace.metadata.name, namespace.metadata.uid
    while namespace.metadata.uid == uid:
        others = sorted(f for f in set(namespace.spec.finalizers) if f != FINALIZER)
        emptied = replace(namespace, spec=replace(namespace.spec, finalizers=tuple(others)))
        try:
            await nc.client.update(emptied, subresource="finalize")
        except NotFound:
            return
        except Conflict:
            namespace = await nc.client.get(Namespace, "", name)
            continue
        if nc.trace is not None and nc.trace.detail:
            what = f"it is empty; remaining finalizers: {', '.join(others) or 'none'}"
            nc.trace.write(Decision(nc.clock.time(), AGENT, name, "finalizer", name, what))
        return


def new_namespace_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    gates: NamespaceGates = TODAY,
    resync: float | None = None,
    trace: Trace | None = None,
    metrics: Registry | None = None,
    kinds: Kinds | None = None,
) -> NamespaceController:
    """Build the controller and add its event handlers. ``run`` starts it.

    Args:
        client: An API client whose rate limit allows for two requests per kind.
        resync: The resync period, in seconds.
        kinds: The kinds to delete. Defaults to all registered kinds.
    """
    limiter = MaxOfRateLimiter[str](
        ItemExponentialFailureRateLimiter(0.005, 60.0), BucketRateLimiter(10, 100, clock)
    )
    measured = queue_metrics(metrics, QUEUE, clock)
    queue: RateLimitingQueue[str] = RateLimitingQueue(
        QUEUE, clock=clock, limiter=limiter, trace=trace, metrics=measured
    )
    namespaces = informers.informer(Namespace)

    def see(namespace: Namespace, initial: bool = False) -> None:
        if namespace.metadata.deletion_timestamp is not None:
            queue.add_after(namespace.metadata.name, GRACE_PERIOD)

    namespaces.add_event_handler(see, lambda old, cur: see(cur), resync=resync)
    return NamespaceController(client, namespaces, queue, clock, gates, trace, kinds or Kinds())


async def run(nc: NamespaceController, workers: int = 10) -> None:
    """Start the workers once the cache has synced."""
    await nc.namespaces.processor.synced.wait()
    sync = partial(sync_namespace, nc)
    start_workers(nc.queue, sync, workers, clock=nc.clock, trace=nc.trace, controller=AGENT)
