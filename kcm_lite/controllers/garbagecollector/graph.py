# Generated from book/kubernetes/19_garbage_collection.ipynb by tools/tangle.py; edit it there.

"""The ownership graph, which has one node per object and is built from watch events.

See: chapter *Garbage collection*; upstream ``pkg/controller/garbagecollector/graph_builder.go``.
"""

from collections import OrderedDict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

import msgspec

from kcm_lite.api.meta import Object, ObjectMeta, OwnerReference


# %% book/kubernetes/19_garbage_collection.ipynb#16cd2fd1
class Identity(msgspec.Struct, frozen=True, order=True, gc=False):
    """The identifying fields of an owner reference, plus the namespace to look in."""

    kind: str
    api_version: str
    namespace: str
    name: str
    uid: str

    def __str__(self) -> str:
        scope = f"namespace: {self.namespace}, " if self.namespace else ""
        return f"[{self.api_version}/{self.kind}, {scope}name: {self.name}, uid: {self.uid}]"


# %% book/kubernetes/19_garbage_collection.ipynb#15a14ca2
@dataclass(slots=True, eq=False, repr=False)
class Node:
    """An object in the graph. A ``virtual`` node is referenced but has not been observed yet."""

    identity: Identity
    owners: tuple[OwnerReference, ...] = ()
    dependents: dict["Node", None] = field(default_factory=dict)  # a dict keeps the order
    virtual: bool = False
    being_deleted: bool = False
    deleting_dependents: bool = False  # deletion waits for the dependents (foreground)

    def __str__(self) -> str:
        return str(self.identity)

    __repr__ = __str__


def blocking_dependents(node: Node) -> list[Node]:
    """Return the dependents that the owner must wait for (``blockOwnerDeletion: true``)."""
    return [
        dep
        for dep in node.dependents
        for ref in dep.owners
        if ref.uid == node.identity.uid and ref.block_owner_deletion
    ]


# %% book/kubernetes/19_garbage_collection.ipynb#9c50e846
ABSENT_OWNERS = 500  # the size of the absent-owner cache, as in upstream


@dataclass(slots=True)
class Graph:
    """All nodes, indexed by UID, and the callbacks that enqueue or report a node."""

    attempt_to_delete: Callable[[Node], None]
    attempt_to_orphan: Callable[[Node], None]
    retry_delete: Callable[[Node], None]  # like attempt_to_delete, but rate limited
    invalid_namespace: Callable[[Node, OwnerReference], None]
    nodes: dict[str, Node] = field(default_factory=dict)
    absent: OrderedDict[Identity, None] = field(default_factory=OrderedDict)


def remember_absent(graph: Graph, owner: Identity) -> None:
    """Add ``owner`` to the absent-owner cache, evicting the oldest entry if the cache is full."""
    graph.absent[owner] = None
    graph.absent.move_to_end(owner)
    if len(graph.absent) > ABSENT_OWNERS:
        graph.absent.popitem(last=False)


def identity_of(obj: Object) -> Identity:
    """Return the identity of ``obj``."""
    meta = obj.metadata
    return Identity(obj.KIND, obj.API_VERSION, meta.namespace, meta.name, meta.uid)


def coordinates(ref: OwnerReference, namespace: str) -> Identity:
    """Return the identity of the owner that ``ref`` refers to in ``namespace``."""
    return Identity(ref.kind, ref.api_version, namespace, ref.name, ref.uid)


# %% book/kubernetes/19_garbage_collection.ipynb#d17b1c2a
def add_to_owners(graph: Graph, node: Node, refs: tuple[OwnerReference, ...]) -> None:
    """Link ``node`` to its owners, and enqueue it if a reference looks invalid.

    Owners that have not been observed yet are added as virtual nodes.
    """
    suspicious = False
    for ref in refs:
        owner = graph.nodes.get(ref.uid)
        if owner is None:
            owner = Node(coordinates(ref, node.identity.namespace), virtual=True)
            graph.nodes[ref.uid] = owner
            owner.dependents[node] = None
            graph.attempt_to_delete(owner)
        else:
            owner.dependents[node] = None
            if not suspicious:  # one invalid reference is enough
                suspicious = _looks_invalid(graph, node, ref, owner)
    if suspicious:
        graph.attempt_to_delete(node)


def _looks_invalid(graph: Graph, node: Node, ref: OwnerReference, owner: Node) -> bool:
    """Return whether ``ref`` may not mean ``owner``. Report an owner in another namespace."""
    namespace = node.identity.namespace
    owner_namespace = owner.identity.namespace
    if owner_namespace and owner_namespace != namespace:
        if not owner.virtual:
            graph.invalid_namespace(node, ref)
        return True
    if not same_coordinates(ref, owner.identity):
        return True
    # A virtual owner that we assume to be cluster-scoped may really be in the node's namespace.
    assumed_cluster_scoped = owner.virtual and owner_namespace == ""
    return assumed_cluster_scoped and namespace != ""


def same_coordinates(ref: OwnerReference, owner: Identity) -> bool:
    """Return whether ``ref`` refers to ``owner``. References do not include a namespace."""
    named = (ref.kind, ref.api_version, ref.name, ref.uid)
    return named == (owner.kind, owner.api_version, owner.name, owner.uid)


# %% book/kubernetes/19_garbage_collection.ipynb#c2c17b9e
def process_update(graph: Graph, old: Object | None, new: Object) -> None:
    """Apply an add or update event to the graph, and enqueue the affected nodes."""
    meta = new.metadata
    node = graph.nodes.get(meta.uid)
    if node is None:
        node = Node(identity_of(new), meta.owner_references)
        if meta.deletion_timestamp is not None:
            node.being_deleted = True
            node.deleting_dependents = deletion_waits_for(meta, "foregroundDeletion")
        graph.nodes[meta.uid] = node
        add_to_owners(graph, node, node.owners)
    else:
        if node.virtual:
            node = observe(graph, node, identity_of(new))
        if node.owners != meta.owner_references:
            change_owners(graph, node, meta.owner_references)
        node.being_deleted = node.being_deleted or meta.deletion_timestamp is not None
    if meta.deletion_timestamp is not None:
        start_deletion(graph, old.metadata if old else None, meta, node)


# %% book/kubernetes/19_garbage_collection.ipynb#69a5aa5d
def deletion_waits_for(meta: ObjectMeta, finalizer: str) -> bool:
    """Return whether the object is being deleted and still has ``finalizer``."""
    return meta.deletion_timestamp is not None and finalizer in meta.finalizers


def start_deletion(graph: Graph, old: ObjectMeta | None, new: ObjectMeta, node: Node) -> None:
    """Enqueue a node whose orphan or foreground deletion has just started."""

    def starts(finalizer: str) -> bool:
        return deletion_waits_for(new, finalizer) and not (
            old is not None and deletion_waits_for(old, finalizer)
        )

    if starts("orphan"):
        graph.attempt_to_orphan(node)
    elif starts("foregroundDeletion"):
        node.deleting_dependents = True
        for dependent in node.dependents:
            graph.attempt_to_delete(dependent)
        graph.attempt_to_delete(node)


# %% book/kubernetes/19_garbage_collection.ipynb#d59ca6d4
def observe(graph: Graph, node: Node, seen: Identity) -> Node:
    """Convert a virtual node to a real one after its object has been observed."""
    if node.identity != seen:
        for dependent in partition_dependents(node, seen)[1]:
            graph.attempt_to_delete(dependent)  # its reference does not match the real owner
        node = replace(node, identity=seen, dependents=dict(node.dependents))
        graph.nodes[seen.uid] = node
    node.virtual = False
    return node


def change_owners(graph: Graph, node: Node, refs: tuple[OwnerReference, ...]) -> None:
    """Update the owners of ``node``, and enqueue those that it no longer blocks."""
    old = {ref.uid: ref for ref in node.owners}
    new = {ref.uid: ref for ref in refs}
    for uid, ref in old.items():
        after = new.get(uid)
        unblocked = ref.block_owner_deletion and not (after and after.block_owner_deletion)
        if unblocked and (owner := graph.nodes.get(uid)):
            graph.attempt_to_delete(owner)
    node.owners = refs
    add_to_owners(graph, node, tuple(ref for ref in refs if ref.uid not in old))
    unlink(graph, node, (uid for uid in old if uid not in new))


def unlink(graph: Graph, node: Node, owners: Iterable[str]) -> None:
    """Remove ``node`` from the dependents of ``owners`` (UIDs)."""
    for uid in owners:
        if owner := graph.nodes.get(uid):
            owner.dependents.pop(node, None)


# %% book/kubernetes/19_garbage_collection.ipynb#20bf5652
def process_delete(graph: Graph, gone: Identity, *, virtual: bool = False) -> None:
    """Remove a deleted object from the graph, and enqueue its dependents and waiting owners.

    ``virtual`` is true if the absence was detected by an API request instead of a watch event.
    """
    node = graph.nodes.get(gone.uid)
    if node is None:
        return
    if virtual and not confirm_absence(graph, node, gone):
        return
    del graph.nodes[gone.uid]
    unlink(graph, node, (ref.uid for ref in node.owners))
    if node.dependents:
        remember_absent(graph, gone)
    for dependent in node.dependents:
        graph.attempt_to_delete(dependent)
    for ref in node.owners:
        owner = graph.nodes.get(ref.uid)
        if owner is not None and owner.deleting_dependents:
            graph.attempt_to_delete(owner)


# %% book/kubernetes/19_garbage_collection.ipynb#d406e321
def confirm_absence(graph: Graph, node: Node, gone: Identity) -> bool:
    """Return whether ``node`` can be removed, given that the object ``gone`` does not exist.

    Return False if a dependent or a watch event associates the UID with a different identity.
    A virtual node is then retried with that identity.
    """
    if not node.virtual and node.identity == gone:
        return True
    matching, other = partition_dependents(node, gone)
    if node.virtual and not other:
        return True
    if matching:
        remember_absent(graph, gone)
        for dependent in matching:
            graph.attempt_to_delete(dependent)
    if node.virtual and node.identity == gone:
        alternate = next_identity(other, gone)
        if alternate is not None:
            retry = replace(node, identity=alternate, dependents=dict(node.dependents))
            graph.nodes[gone.uid] = retry
            graph.retry_delete(retry)
    return False


# %% book/kubernetes/19_garbage_collection.ipynb#711c1ad5
def partition_dependents(node: Node, owner: Identity) -> tuple[list[Node], list[Node]]:
    """Split the dependents into those that refer to ``owner`` exactly, and those that do not."""
    matching, other = [], []
    for dependent in node.dependents:
        refs = [ref for ref in dependent.owners if ref.uid == owner.uid]
        if owner.namespace and owner.namespace != dependent.identity.namespace:
            other.append(dependent)
            continue
        if any(same_coordinates(ref, owner) for ref in refs):
            matching.append(dependent)
        if not all(same_coordinates(ref, owner) for ref in refs):
            other.append(dependent)
    return matching, other


def next_identity(dependents: list[Node], absent: Identity) -> Identity | None:
    """Return the next identity that the dependents use for this UID, cycling in sorted order."""
    found = set()
    for dependent in dependents:
        for ref in dependent.owners:
            if ref.uid != absent.uid:
                continue
            namespace = dependent.identity.namespace
            if not absent.namespace and (ref.kind, ref.api_version) == (
                absent.kind,
                absent.api_version,
            ):
                namespace = ""
            found.add(coordinates(ref, namespace))
    ordered = sorted(found - {absent})
    later = [identity for identity in ordered if identity > absent]
    return next(iter(later or ordered), None)
