# Generated from book/kubernetes/19_garbage_collection.ipynb by tools/tangle.py; edit it there.

"""Process one graph node: delete its object, orphan its dependents or remove its finalizer.

See: chapter *Garbage collection*; upstream ``pkg/controller/garbagecollector``.
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.kinds.catalog import BUILT_IN
from kcm_lite.api.kinds.lookup import Kinds, NotServed
from kcm_lite.api.meta import DeleteOptions, Object, OwnerReference, Preconditions
from kcm_lite.api.scheme import BY_KIND, Resource
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.garbagecollector.graph import (
    Graph,
    Identity,
    Node,
    blocking_dependents,
    coordinates,
    process_delete,
    remember_absent,
)
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.monitors import (
    PERIOD,
    collected_kinds,
    monitored_type,
    unreliable,
    wait_for_new,
)
from kcm_lite.reconcile.refmanager import release_patch
from kcm_lite.reconcile.retry import DEFAULT_BACKOFF, retry_on_conflict
from kcm_lite.trace import Trace

# %% book/kubernetes/19_garbage_collection.ipynb#f7f84693
NAME = "generic-garbage-collector"


# %% book/kubernetes/19_garbage_collection.ipynb#a05c9fd6
class RestMappingError(Exception):
    """A reference specifies an unknown kind. The node is retried in case the kind is added."""


class NotObserved(RuntimeError):
    """The object exists, but no informer has observed it yet. The node is retried later."""


class NamespacedOwner(Exception):
    """A cluster-scoped object refers to a namespaced owner. This error is not retried."""


@dataclass(slots=True)
class GarbageCollector:
    """The garbage collector's state: its client, graph, work queues and watched kinds."""

    client: Client
    clock: Clock
    graph: Graph
    attempt_to_delete: RateLimitingQueue[Node]
    attempt_to_orphan: RateLimitingQueue[Node]
    trace: Trace | None = None
    informers: SharedInformerFactory | None = None
    watched: set[type[Object]] = field(default_factory=set)
    kinds: Kinds = field(default_factory=Kinds)


# %% book/kubernetes/19_garbage_collection.ipynb#6efda0a3
def resource_for(api_version: str, kind: str, kinds: Kinds | None = None) -> Resource:
    """Return the resource of a kind.

    Raises:
        RestMappingError: Unknown kind.
    """
    found = kinds.find(api_version, kind) if kinds else BY_KIND.get((api_version, kind))
    if found is None:
        raise RestMappingError(f"unable to get REST mapping for {api_version}/{kind}.")
    return found


async def get_live(gc: GarbageCollector, who: Identity) -> Object:
    """Read the object, or at least its metadata, directly from the API server.

    Raises:
        NotFound: The object was deleted, or was recreated with a different UID.
        NamespacedOwner: The kind is namespaced and no namespace is known.
    """
    resource = resource_for(who.api_version, who.kind, gc.kinds)
    if resource.namespaced and not who.namespace:
        raise NamespacedOwner(str(who))
    namespace = who.namespace if resource.namespaced else ""
    live = await gc.client.get(gc.kinds.metadata_type(resource), namespace, who.name)
    if live.metadata.uid != who.uid:
        raise NotFound(f'{resource.group_resource} "{who.name}" not found')
    return live


# %% book/kubernetes/19_garbage_collection.ipynb#86cfe029
@dataclass(slots=True)
class References:
    """An object's owner references, grouped by the state of the owner."""

    solid: list[OwnerReference]
    dangling: list[OwnerReference]
    waiting: list[OwnerReference]


async def classify_references(
    gc: GarbageCollector, item: Identity, refs: Iterable[OwnerReference]
) -> References:
    """Classify each reference, using the absent-owner cache or the API server."""
    found = References([], [], [])
    for ref in refs:
        owner = await live_owner(gc, item, ref)
        if owner is None:
            found.dangling.append(ref)
        elif (
            owner.metadata.deletion_timestamp and "foregroundDeletion" in owner.metadata.finalizers
        ):
            found.waiting.append(ref)
        else:
            found.solid.append(ref)
    return found


# %% book/kubernetes/19_garbage_collection.ipynb#4687aebb
async def live_owner(gc: GarbageCollector, item: Identity, ref: OwnerReference) -> Object | None:
    """Return the owner that ``ref`` refers to, or None if the reference is dangling."""
    if (
        coordinates(ref, "") in gc.graph.absent
        or coordinates(ref, item.namespace) in gc.graph.absent
    ):
        return None
    resource = resource_for(ref.api_version, ref.kind, gc.kinds)
    owner = coordinates(ref, item.namespace if resource.namespaced else "")
    try:
        return await get_live(gc, owner)
    except NotFound:
        remember_absent(gc.graph, owner)
        return None


# %% book/kubernetes/19_garbage_collection.ipynb#5aaad71b
async def attempt_to_delete(gc: GarbageCollector, node: Node) -> None:
    """Process a node from the queue, and raise an error if it must be retried.

    Raises:
        Exception: A retryable error occurred. The worker requeues the node with backoff.

    See: section *Deciding whether to delete an object*; upstream ``attemptToDeleteItem`` and its
    worker.
    """
    if node.virtual and not _is_still_virtual(gc, node):
        return  # it has been observed or removed since it was enqueued
    if node.being_deleted and not node.deleting_dependents:
        return  # already terminating; the delete event will enqueue its dependents

    try:
        await _process_live_object(gc, node)
    except NotFound:  # the object is gone, so treat that as its delete event
        process_delete(gc.graph, node.identity, virtual=True)
    except NamespacedOwner:  # a cluster-scoped object cannot have one, so no retry would help
        pass
    except RestMappingError, NotServed:
        await gc.kinds.refresh(max_age=1.0)  # the server's kinds may have changed
        raise
    else:
        if node.virtual:  # it exists, but no watch may ever report its deletion, so keep checking
            raise NotObserved(f"{node} has not been observed via an informer yet")


def _is_still_virtual(gc: GarbageCollector, node: Node) -> bool:
    current = gc.graph.nodes.get(node.identity.uid)
    return current is not None and current.virtual


async def _process_live_object(gc: GarbageCollector, node: Node) -> None:
    """Read the object from the API server, or raise ``NotFound``. Then take its next step."""
    latest = await get_live(gc, node.identity)
    if node.deleting_dependents:  # an owner that is being deleted in the foreground
        await process_deleting_dependents(gc, node)
    elif latest.metadata.owner_references:  # a dependent, whose owners may be gone
        await collect(gc, node, latest)


# %% book/kubernetes/19_garbage_collection.ipynb#aec9a14a
async def collect(gc: GarbageCollector, node: Node, latest: Object) -> None:
    """Keep, patch or delete ``latest``, depending on the state of its owners."""
    refs = await classify_references(gc, node.identity, latest.metadata.owner_references)
    lost = [ref.uid for ref in [*refs.dangling, *refs.waiting]]
    for ref in refs.dangling:
        decide(gc, node, "absent owner", f"{ref.kind}/{ref.name} is gone")
    if refs.solid:
        if lost:
            why = f"{len(refs.solid)} remaining owner(s); {len(lost)} reference(s) dropped"
            decide(gc, node, "keep", why)
            await patch(gc, node.identity, release_patch(lost, node.identity.uid))
    elif refs.waiting and node.dependents:
        if any(dependent.deleting_dependents for dependent in node.dependents):
            await unblock_owners(gc, node)  # a reference cycle would otherwise deadlock
        await delete(gc, node, latest, "Foreground", "it has dependents and its owner is waiting")
    else:
        finalizers = latest.metadata.finalizers
        if "orphan" in finalizers:
            policy = "Orphan"
        elif "foregroundDeletion" in finalizers:
            policy = "Foreground"
        else:
            policy = "Background"
        why = "its owner is waiting for it" if refs.waiting else "no owner is left"
        await delete(gc, node, latest, policy, why)


# %% book/kubernetes/19_garbage_collection.ipynb#85e782cc
async def delete(gc: GarbageCollector, node: Node, latest: Object, policy: str, why: str) -> None:
    """Delete ``latest``, with its UID and resourceVersion as preconditions.

    After a conflict, retry without the resourceVersion if the owner references are unchanged.
    Otherwise a frequently updated object, such as a pod, might never be collected.
    """
    decide(gc, node, "collect", f"{why}: deleted with propagation {policy}")
    identity, meta = node.identity, latest.metadata
    version: str | None = meta.resource_version
    while True:
        preconditions = Preconditions(uid=identity.uid, resource_version=version)
        options = DeleteOptions(propagation_policy=policy, preconditions=preconditions)
        try:
            await gc.client.delete(type(latest), meta.namespace, meta.name, options)
            return
        except Conflict:
            if version is None:
                raise
            live = await get_live(gc, identity)
            if live.metadata.owner_references != meta.owner_references:
                raise
            version = None


# %% book/kubernetes/19_garbage_collection.ipynb#d895d6be
def decide(gc: GarbageCollector, node: Node, what: str, reason: str) -> None:
    """Record why a node is kept or deleted."""
    if gc.trace is not None and gc.trace.detail:
        identity = node.identity
        subject = "/".join(filter(None, (identity.kind, identity.namespace, identity.name)))
        record_decision(gc, NAME, str(identity), what, reason, subject)


async def patch(gc: GarbageCollector, who: Identity, body: dict[str, Any]) -> None:
    """Apply a strategic merge patch to the owner references of the object ``who``.

    Custom resources do not support such patches. They get a merge patch with the whole list, and
    with the ``resourceVersion`` as a precondition.
    """
    kind = gc.kinds.metadata_type(resource_for(who.api_version, who.kind, gc.kinds))
    if (kind.API_VERSION, kind.KIND) in BUILT_IN:
        await gc.client.patch(kind, who.namespace, who.name, body, patch_type="strategic")
        return
    live = (await get_live(gc, who)).metadata
    edits = {edit["uid"]: edit for edit in body["metadata"]["ownerReferences"]}
    refs = [to_wire(ref) | edits.get(ref.uid, {}) for ref in live.owner_references]
    kept = [ref for ref in refs if ref.get("$patch") != "delete"]
    merge = {"metadata": {"resourceVersion": live.resource_version, "ownerReferences": kept}}
    await gc.client.patch(kind, who.namespace, who.name, merge, patch_type="merge")


async def unblock_owners(gc: GarbageCollector, node: Node) -> None:
    """Set ``blockOwnerDeletion`` to false in the owner references of ``node``."""
    refs = [
        {
            "apiVersion": r.api_version,
            "kind": r.kind,
            "name": r.name,
            "uid": r.uid,
            "blockOwnerDeletion": False,
        }
        for r in node.owners
        if r.block_owner_deletion
    ]
    if refs:
        decide(gc, node, "unblock", f"possible ownership cycle; owners unblocked: {len(refs)}")
        await patch(
            gc, node.identity, {"metadata": {"uid": node.identity.uid, "ownerReferences": refs}}
        )


# %% book/kubernetes/19_garbage_collection.ipynb#1d23bdfb
async def process_deleting_dependents(gc: GarbageCollector, node: Node) -> None:
    """Enqueue the owner's blocking dependents, or remove its finalizer if there are none."""
    blocking = blocking_dependents(node)
    if not blocking:  # trust that only when the graph has every kind, which can add dependents
        await _require_complete_graph(gc, node, gc.attempt_to_delete)
        blocking = blocking_dependents(node)

    reason = f"blocked by {len(blocking)} of {len(node.dependents)} dependents"
    if blocking:
        decide(gc, node, "wait", reason)
        for dependent in blocking:
            if not dependent.deleting_dependents:  # otherwise, it waits for its own dependents
                gc.attempt_to_delete.add(dependent)
    else:
        decide(gc, node, "finalizer", reason)
        await remove_finalizer(gc, node.identity, "foregroundDeletion")


async def attempt_to_orphan(gc: GarbageCollector, node: Node) -> None:
    """Remove the owner reference from every dependent, then remove the owner's finalizer.

    Raises:
        ExceptionGroup: Some dependents could not be patched. The node is retried later.
    """
    await _require_complete_graph(gc, node, gc.attempt_to_orphan)
    owner = node.identity
    node = gc.graph.nodes.get(owner.uid, node)  # it is replaced if its API version changes
    decide(gc, node, "orphan", f"dependents to orphan: {len(node.dependents)}")
    results = await asyncio.gather(
        *(
            patch(gc, dependent.identity, release_patch([owner.uid], dependent.identity.uid))
            for dependent in node.dependents
        ),
        return_exceptions=True,
    )
    failures = [r for r in results if isinstance(r, Exception) and not isinstance(r, NotFound)]
    if failures:
        raise ExceptionGroup(f"failed to orphan dependents of owner {owner}", failures)
    await remove_finalizer(gc, owner, "orphan")


# %% book/kubernetes/19_garbage_collection.ipynb#9e6ced63
async def remove_finalizer(gc: GarbageCollector, owner: Identity, finalizer: str) -> None:
    """Remove ``finalizer`` from the owner, making up to four attempts if there are conflicts."""

    async def attempt(retrying: bool) -> None:
        live = (await get_live(gc, owner)).metadata
        if finalizer in live.finalizers:
            rest = [f for f in live.finalizers if f != finalizer]
            body = {"metadata": {"resourceVersion": live.resource_version, "finalizers": rest}}
            kind = gc.kinds.metadata_type(resource_for(owner.api_version, owner.kind, gc.kinds))
            await gc.client.patch(kind, owner.namespace, owner.name, body, patch_type="merge")

    with suppress(NotFound):
        await retry_on_conflict(gc.clock, DEFAULT_BACKOFF, attempt)


# %% book/kubernetes/19_garbage_collection.ipynb#b83f41a6
async def _require_complete_graph(
    gc: GarbageCollector, node: Node, queue: RateLimitingQueue[Node]
) -> None:
    """Raise ``RuntimeError`` if ``node`` may have dependents that are not in the graph."""
    kinds, informers, missing = gc.kinds, gc.informers, list[str]()
    if failure := await kinds.refresh():
        known = {entry.api_version for entry in kinds.entries()}
        # The metrics APIs are often unavailable, but they store no objects.
        groups = [g for g in failure.groups if g not in known and "metrics.k8s.io/" not in g]
        missing += groups if failure.groups else [failure.message]
    if informers is not None:
        possible = (
            r for r in collected_kinds(kinds) if r.namespaced or not node.identity.namespace
        )
        types = (monitored_type(informers, kinds, resource) for resource in possible)
        needed = [kind for kind in types if kinds.polled or kind in gc.watched]
        await wait_for_new(informers, needed)
        missing += unreliable(informers, needed)
    if missing:
        queue.add_after(node, PERIOD)  # limits the backoff
        reason = f"cannot list all possible dependents: {', '.join(missing)}"
        decide(gc, node, "wait", reason)
        raise RuntimeError(f"keeping the finalizer of {node}: {reason}")
