# Generated from book/kubernetes/19_garbage_collection.ipynb by tools/tangle.py; edit it there.

"""The garbage collector, which performs cascading deletion by following owner references.

See: chapter *Garbage collection*; upstream ``pkg/controller/garbagecollector``.
"""

from functools import partial
from typing import Any

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import Object, ObjectMeta, OwnerReference
from kcm_lite.client.cache import Tombstone
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.garbagecollector import dump
from kcm_lite.controllers.garbagecollector.attempts import (
    NAME,
    GarbageCollector,
    attempt_to_delete,
    attempt_to_orphan,
    resource_for,
)
from kcm_lite.controllers.garbagecollector.graph import (
    Graph,
    Identity,
    Node,
    coordinates,
    identity_of,
    process_delete,
    process_update,
    unlink,
)
from kcm_lite.controllers.setup.standalone import standalone_context
from kcm_lite.reconcile.loop import ControllerContext, Run
from kcm_lite.reconcile.monitors import (
    MonitoringLoop,
    collected_kinds,
    monitored_type,
    stop_unserved,
)
from kcm_lite.trace import Trace

# %% book/kubernetes/19_garbage_collection.ipynb#c40d744a
SYNC_ERRORS = (
    "garbagecollector_controller_resources_sync_error_total",
    "Number of garbage collector resources sync errors",
)


def _new_collector(context: ControllerContext) -> tuple[MonitoringLoop, GarbageCollector]:
    """Create the graph and its queues, and register handlers for the collected kinds."""
    client = context.client_for(NAME)  # in v1.22, this client has no rate limiter gauge
    loop = MonitoringLoop(context, NAME, client=client, event_source="garbage-collector-controller")
    delete: RateLimitingQueue[Node] = loop.new_queue("garbage_collector_attempt_to_delete")
    orphan: RateLimitingQueue[Node] = loop.new_queue("garbage_collector_attempt_to_orphan")

    def invalid_namespace(node: Node, ref: OwnerReference) -> None:
        namespace = node.identity.namespace
        wrong = coordinates(ref, namespace)
        text = f'ownerRef {wrong} does not exist in namespace "{namespace}"'
        loop.recorder.event(
            stand_in(node.identity, gc.kinds), "Warning", "OwnerRefInvalidNamespace", text
        )

    if context.metrics is not None:
        context.metrics.counter(*SYNC_ERRORS).with_labels()
    graph = Graph(delete.add, orphan.add, delete.add_rate_limited, invalid_namespace)
    gc = GarbageCollector(
        client,
        loop.clock,
        graph,
        delete,
        orphan,
        loop.trace,
        context.informers,
        kinds=context.kinds,
    )
    watch_kinds(gc, context.informers)
    return loop, gc


def new_garbage_collector(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    trace: Trace | None = None,
    metrics: Registry | None = None,
    kinds: Kinds | None = None,
) -> GarbageCollector:
    """Return a garbage collector without workers, so that you can inspect its graph."""
    context = standalone_context(
        client, informers, clock, trace=trace, metrics=metrics, kinds=kinds
    )
    return _new_collector(context)[1]


# %% book/kubernetes/19_garbage_collection.ipynb#cd68ad30
def watch_kinds(gc: GarbageCollector, informers: SharedInformerFactory) -> None:
    """Watch the kinds that are new, and forget those that are no longer served."""
    for kind in stop_unserved(informers, gc.kinds, gc.watched):
        _forget_kind(gc.graph, kind)
    for resource in collected_kinds(gc.kinds):
        kind = monitored_type(informers, gc.kinds, resource)
        if kind not in gc.watched:
            gc.watched.add(kind)
            monitor(gc, informers, kind)


def _forget_kind(graph: Graph, kind: type[Object]) -> None:
    """Remove a kind's nodes. The objects may still exist, so owners among them become virtual."""
    for uid, node in [*graph.nodes.items()]:
        if (node.identity.api_version, node.identity.kind) == (kind.API_VERSION, kind.KIND):
            unlink(graph, node, (ref.uid for ref in node.owners))
            for ref in node.owners:
                if (owner := graph.nodes.get(ref.uid)) and owner.deleting_dependents:
                    graph.attempt_to_delete(owner)
            node.virtual, node.owners = True, ()
            if not node.dependents:
                del graph.nodes[uid]


def monitor(gc: GarbageCollector, informers: SharedInformerFactory, kind: type[Object]) -> None:
    """Apply the watch events of one kind to the graph."""

    def on_update(old: Object, new: Object) -> None:
        was, meta = old.metadata, new.metadata
        if (
            was.owner_references is not meta.owner_references
            or meta.deletion_timestamp is not None
            or was.uid != meta.uid  # the watch missed a deletion and recreation
        ):
            process_update(gc.graph, old, new)

    def on_add(new: Object, is_initial: bool) -> None:
        process_update(gc.graph, None, new)

    def on_delete(gone: Object | Tombstone[Any]) -> None:
        obj = gone.obj if isinstance(gone, Tombstone) else gone
        process_delete(gc.graph, identity_of(obj))

    informers.informer(kind).add_event_handler(
        on_add=on_add, on_update=on_update, on_delete=on_delete
    )


def stand_in(identity: Identity, kinds: Kinds | None = None) -> Object:
    """Build a placeholder object with this identity, to use as the subject of an event."""
    kind = resource_for(identity.api_version, identity.kind, kinds).type
    meta = ObjectMeta(namespace=identity.namespace, name=identity.name, uid=identity.uid)
    return kind(metadata=meta)


# %% book/kubernetes/19_garbage_collection.ipynb#9944138d
def _sync_monitors(gc: GarbageCollector, context: ControllerContext) -> None:
    """Update the watches after a discovery, and count the discovery if it failed altogether."""
    watch_kinds(gc, context.informers)
    if context.metrics is not None and gc.kinds.failure and not gc.kinds.failure.groups:
        context.metrics.counter(*SYNC_ERRORS).with_labels().inc()


def build(context: ControllerContext) -> Run:
    """Build the garbage collector."""
    loop, gc = _new_collector(context)
    context.debug_handlers["garbage-collector-controller"] = partial(dump.answer, gc.graph)
    workers = context.setting("concurrent-gc-syncs", 20)
    loop.add_workers(partial(attempt_to_delete, gc), workers, queue=gc.attempt_to_delete)
    loop.add_workers(partial(attempt_to_orphan, gc), workers, queue=gc.attempt_to_orphan)
    loop.monitors(partial(_sync_monitors, gc, context))
    return loop.run
