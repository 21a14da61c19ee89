"""The steps that every operator repeats for an object and its children."""

from collections.abc import Awaitable, Callable
from typing import Any

from .client import Client, ignoring
from .controller import Controller
from .desired import is_ours, set_finalizer
from .filtering import cache_only
from .history import forget_manifest
from .names import MANAGED_BY
from .objects import Object, is_terminating, key_of
from .ownership import owner_reference, watch_children
from .status import describe_error, record_event


def child_metadata(owner: Object, **fields: Any) -> Object:
    """Return the metadata of a child. It has its owner's name, unless you pass another."""
    names = {f: owner["metadata"][f] for f in ("namespace", "name") if f in owner["metadata"]}
    if "namespace" in names and (names | fields)["namespace"] != names["namespace"]:
        problem = f"{key_of(owner)} cannot own an object outside its namespace"
        raise ValueError(f"{problem}; leave out the owner reference, and use `with_finalizer`")
    return names | {"ownerReferences": [owner_reference(owner)]} | fields


def owns(controller: Controller, *kinds: str) -> None:
    """Cache only our own objects of these kinds, and sync the owner of each one that changes."""
    for kind in kinds:
        cache_only(controller.informers, kind, MANAGED_BY)
        watch_children(controller, kind)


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


async def delete_if_ours(client: Client, desired: Object) -> None:
    """Delete an object. This bypasses the cache, which may not have the object yet."""
    with ignoring("NotFound"):
        live = await client.get(desired["kind"], key_of(desired))
        if is_ours(live, desired):
            await client.delete(live)
            forget_manifest(live)
