"""The steps that every operator repeats for an object and its children."""

from collections.abc import Awaitable, Callable, Collection, Iterator
from typing import Any
from urllib.parse import urlencode
from weakref import WeakKeyDictionary

from .belonging import (
    annotated_owner,
    belongs_to,
    check_group,
    check_named,
    is_managed,
    is_ours,
    is_stored,
    owner_of,
)
from .belonging import owner_annotation as owner_annotation
from .client import API_VERSIONS, Client, ignoring, path_of
from .controller import Controller
from .desired import set_finalizer
from .filtering import cache_only, warn_about_uncached_children
from .history import forget_manifest
from .names import MANAGED_BY
from .objects import Object, controller_of, is_terminating, key_of
from .ownership import children, owner_reference, watch_children
from .status import describe_error, record_event

Index = dict[str, dict[str, Object]]  # cached children by their annotated owner, and then by key
INDEXES: WeakKeyDictionary[Controller, dict[str, Index]] = WeakKeyDictionary()  # by kind


def child_metadata(owner: Object, **fields: Any) -> Object:
    """Return the metadata of a child. It has its owner's name, unless you pass another.

    Outside its owner's namespace, a child gets an annotation in place of an owner reference.
    Kubernetes does not delete such a child with its owner, so use `with_finalizer` and `prune`.
    """
    names = {f: owner["metadata"][f] for f in ("namespace", "name") if f in owner["metadata"]}
    if "namespace" in names and (names | fields)["namespace"] != names["namespace"]:
        annotation = owner_annotation(owner["kind"], key_of(owner))
        fields["annotations"] = (fields.get("annotations") or {}) | annotation
        fields["labels"] = (fields.get("labels") or {}) | MANAGED_BY
        return names | fields
    return names | {"ownerReferences": [owner_reference(owner)]} | fields


def owns(controller: Controller, *kinds: str, filtered: bool = True) -> None:
    """Sync the owner of each child that changes. If `filtered`, cache only our own objects."""
    for kind in kinds:
        if filtered:
            cache_only(controller.informers, kind, MANAGED_BY)
        if kind not in INDEXES.setdefault(controller, {}):
            watch_children(controller, kind)
            watch_annotated_children(controller, kind)
            warn_about_uncached_children(controller, kind)


def watch_annotated_children(controller: Controller, kind: str) -> None:
    """Index the children that name their owner in an annotation, and enqueue that owner."""
    index = INDEXES[controller][kind] = {}

    def handle(old: Object | None, new: Object | None) -> None:
        if old and (key := annotated_key(controller, old)):
            del index[key][key_of(old)]
            if not index[key]:
                del index[key]
            controller.queue.add(key)
        if new and (key := annotated_key(controller, new)):
            index.setdefault(key, {})[key_of(new)] = new
            controller.queue.add(key)

    controller.informers[kind].handlers.append(handle)


def annotated_key(controller: Controller, child: Object) -> str:
    """Return the key of a child's annotated owner, if that has the controller's kind."""
    kind, _, key = annotated_owner(child).partition(" ")
    return key if kind == controller.kind else ""


async def with_finalizer(
    controller: Controller, key: str, name: str, clean_up: Callable[[Client, str], Awaitable[None]]
) -> Object | None:
    """Return the object once it has the finalizer. If it was deleted, clean up and return None."""
    client, obj = controller.client, controller.cache.get(key)
    if obj is None:
        return None
    try:
        if not is_terminating(obj):
            return await set_finalizer(client, obj, name, keep=True)
        if name in obj["metadata"].get("finalizers", []):
            await clean_up(client, key)
            with ignoring("NotFound"):
                await set_finalizer(client, obj, name, keep=False)
    except Exception as error:
        reason, message = describe_error(error)
        if reason not in ("Conflict", "NotFound"):  # those come from a stale cache
            await record_event(client, obj, "Warning", reason, f"finalizer {name}: {message}")
        raise
    return None


async def prune(controller: Controller, owner: Object, kind: str, keep: Collection[Object]) -> None:
    """Delete an owner's children of one kind that we manage, except those in the list `keep`."""
    if kind not in INDEXES.get(controller, {}):
        raise LookupError(f"cannot prune the kind {kind}; pass it to `owns` in the builder")
    if not isinstance(owner, dict) or owner.get("kind") != controller.kind:
        raise TypeError(f"the owner must be a {controller.kind}, such as controller.cache[key]")
    kept, key = kept_keys(owner, kind, keep), key_of(owner)
    # A child that is not in the cache yet triggers another sync when it arrives.
    found = {key_of(child): child for child in children(controller, kind, key)}
    found |= INDEXES[controller][kind].get(key, {})
    if is_terminating(owner) or key not in controller.cache:  # that sync would come too late
        found |= await list_managed(controller.client, kind)
    for child_key, child in found.items():
        if child_key in kept or is_terminating(child):
            continue
        if belongs_to(child, owner) and is_managed(child):  # other programs can name this owner too
            await delete_unchanged(controller.client, child)


def kept_keys(owner: Object, kind: str, keep: Collection[Object]) -> set[str]:
    """Return the keys of the desired children of one kind, which must all name their owner."""
    if isinstance(keep, Iterator) or not isinstance(keep, Collection):
        # An earlier loop may have taken some of the desired children, and we cannot tell.
        problem = "keep is an iterator or is not a collection, so nothing was deleted"
        raise TypeError(f"{problem}; put the desired children in a list before you use them")
    keys = set()
    for child in keep:
        if not isinstance(child, dict):
            raise TypeError(f"keep has a {type(child).__name__}; pass a list of desired children")
        check_named(child)
        check_group(child)
        if not belongs_to(child, owner):
            problem = f"{child['kind']} {key_of(child)} does not name {key_of(owner)} as its owner"
            raise ValueError(f"{problem}; use child_metadata, and pass any annotations to it")
        if child["kind"] == kind:
            keys.add(key_of(child))
    return keys


async def list_managed(client: Client, kind: str) -> dict[str, Object]:
    """Ask the API server for the objects of a kind that have our label."""
    selector = ",".join(f"{name}={value}" for name, value in MANAGED_BY.items())
    response = await client.send("GET", f"{path_of(kind)}?{urlencode({'labelSelector': selector})}")
    return {key_of(item): item | {"kind": kind} for item in response["items"]}


async def delete_if_ours(client: Client, desired: Object) -> None:
    """Delete one desired child, unless it is someone else's. This bypasses the cache."""
    check_named(desired)
    check_group(desired)
    if is_stored(desired):  # it says who owns it, but not who is asking
        names = {field: desired["metadata"].get(field) for field in ("namespace", "name")}
        desired = {"kind": desired["kind"], "metadata": names}
    with ignoring("NotFound"):
        live = await client.get(desired["kind"], key_of(desired))
        has_manager = MANAGED_BY.keys() <= live["metadata"].get("labels", {}).keys()
        if has_manager and not is_managed(live):  # other programs can name this owner too
            return
        if is_ours(live, desired):
            await delete_unchanged(client, live)
        elif not owner_of(desired) and could_be_ours(live):
            problem = f"cannot tell whether {live['kind']} {key_of(live)} is ours without its owner"
            remedy = "call `prune`, or pass a desired object with child_metadata(owner)"
            raise ValueError(f"{problem}; {remedy}")


def could_be_ours(obj: Object) -> bool:
    """Return whether the owner of an object could be one that this operator syncs."""
    is_known = controller_of(obj).get("kind") in API_VERSIONS
    return is_known or is_managed(obj) or bool(annotated_owner(obj))


async def delete_unchanged(client: Client, child: Object) -> None:
    """Delete this version of a child. A later one could have another owner, so it is a conflict."""
    version = {field: child["metadata"][field] for field in ("uid", "resourceVersion")}
    options = {"preconditions": version, "propagationPolicy": "Background"}
    with ignoring("NotFound"):
        await client.send("DELETE", client.path(child["kind"], key_of(child)), options)
    forget_manifest(child)
