"""The steps that every operator repeats for an object and its children."""

from collections.abc import Awaitable, Callable
from typing import Any

from .client import Client, ignoring
from .controller import Controller
from .desired import is_ours, set_finalizer
from .filtering import cache_only
from .names import MANAGED_BY
from .objects import Object, is_terminating, key_of
from .ownership import owner_reference, watch_children


def child_metadata(owner: Object, **fields: Any) -> Object:
    """Return the metadata of a child. It has its owner's name, unless you pass another."""
    names = {f: owner["metadata"][f] for f in ("namespace", "name") if f in owner["metadata"]}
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
    if obj and not is_terminating(obj):
        return await set_finalizer(client, obj, name, keep=True)
    if obj and name in obj["metadata"].get("finalizers", []):
        await clean_up(client, key)
        with ignoring("NotFound"):
            await set_finalizer(client, obj, name, keep=False)
    return None


async def delete_if_ours(client: Client, desired: Object) -> None:
    """Delete an object. This bypasses the cache, which may not have the object yet."""
    with ignoring("NotFound"):
        live = await client.get(desired["kind"], key_of(desired))
        if is_ours(live, desired):
            await client.delete(live)
