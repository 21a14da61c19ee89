"""The patch verb: merge patch, strategic merge patch, JSON patch and server-side apply.

See: chapter *The API server*; RFC 7386, and upstream
``k8s.io/apimachinery/pkg/util/strategicpatch``.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.codec.patchmeta import patch_meta
from kcm_lite.api.codec.serial import DecodeError, convert, decode, encode, to_wire
from kcm_lite.api.codec.wire import without_unknown_fields
from kcm_lite.api.errors import BadRequest, Invalid
from kcm_lite.api.meta import Object, OpenStruct, Struct, replace
from kcm_lite.api.request import Request
from kcm_lite.api.validation.field import aggregate, invalid
from kcm_lite.apiserver.apply.check import reject_nulls
from kcm_lite.apiserver.apply.fieldmanager import FieldManager
from kcm_lite.apiserver.registry import (
    Registry,
    check_name,
    conflict,
    create,
    find,
    in_namespace,
    key_of,
    write,
)
from kcm_lite.apiserver.requests.conversion import as_requested
from kcm_lite.apiserver.requests.jsonpatch import JSONPatchError, edit_wire_form, json_patch
from kcm_lite.apiserver.store import Table
from kcm_lite.util import values


def merge_patch(target: Any, patch: Any) -> Any:
    """Apply a merge patch: null deletes a key, maps are merged, and other values are replaced."""
    if not isinstance(patch, Mapping):
        return patch
    merged = dict(target) if isinstance(target, Mapping) else {}
    for key, value in patch.items():
        if value is None:
            merged.pop(key, None)
        else:
            merged[key] = merge_patch(merged.get(key), value)
    return merged


def merge_key(path: str) -> str | None:
    """Return the merge key of the list at ``type.field``, or None if a patch replaces the list.

    An empty key means that items are compared by value.
    """
    parent, _, name = path.rpartition(".")
    return patch_meta(parent, name).merge_key


def is_directive(value: Any) -> bool:
    """Return whether a patch value contains a ``$patch`` directive."""
    return isinstance(value, Mapping) and "$patch" in value


def plain(value: Any) -> Any:
    """Strip nulls and directives from a patch value that has no existing value to merge with."""
    if isinstance(value, Mapping):
        kept = {k: v for k, v in value.items() if v is not None and not k.startswith("$")}
        return {k: plain(v) for k, v in kept.items() if not is_directive(v)}
    if isinstance(value, list | tuple):
        return [plain(item) for item in value if not is_directive(item)]
    return value


def retained(target: Mapping[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``target`` with only the keys in the patch's ``$retainKeys``, if it has any."""
    keys = patch.get("$retainKeys")
    if keys is None:
        return dict(target)
    patched_keys = [k for k, v in patch.items() if v is not None and not k.startswith("$")]
    if not isinstance(keys, list | tuple) or not all(key in keys for key in patched_keys):
        raise BadRequest("invalid patch format of retainKeys")
    return {key: value for key, value in target.items() if key in keys}


def strategic_merge(target: Mapping[str, Any], patch: Mapping[str, Any], at: str = "") -> Any:
    """Apply a strategic merge patch.

    Args:
        target: The value to patch, in wire format.
        patch: The patch.
        at: The type of ``target``, such as ``core.v1.Pod``. If it is unknown, pass the name of the
            enclosing field or nothing; merge keys are then inferred from field names.

    Raises:
        BadRequest: A directive or list item is invalid.
    """
    match patch.get("$patch"):
        case None:
            merged = retained(target, patch)
        case "replace":
            return {k: v for k, v in patch.items() if k != "$patch"}
        case "delete":
            return {}
        case other:
            raise BadRequest(f"Unknown patch type: {other}")
    for key, value in patch.items():
        old = merged.get(key)
        if key.startswith("$"):
            continue
        if value is None or (is_directive(value) and not isinstance(old, Mapping)):
            merged.pop(key, None)
        elif isinstance(value, Mapping) and isinstance(old, Mapping):
            field = patch_meta(at, key)
            merged[key] = plain(value) if field.replace else strategic_merge(old, value, field.type)
        elif isinstance(value, list | tuple) and isinstance(old, list | tuple):
            merged[key] = merge_lists(old, value, f"{at}.{key}")
        else:
            merged[key] = plain(value)
    for key, value in patch.items():
        directive, _, name = key.partition("/")
        if directive in ("$deleteFromPrimitiveList", "$setElementOrder") and name in merged:
            if not isinstance(value, list | tuple):
                raise BadRequest(f"{key}: expected a list, got {type(value).__name__}")
            if directive == "$setElementOrder":
                path, items = f"{at}.{name}", merged[name]
                live = before_patch(target.get(name, ()), items, path)
                merged[name] = ordered(items, value, path, live)
            else:
                merged[name] = [item for item in merged[name] if item not in value]
    return merged


def merge_lists(target: Sequence[Any], patch: Sequence[Any], path: str) -> list[Any]:
    """Apply a list from a strategic merge patch to the target list at ``type.field``."""
    parent, _, field = path.rpartition(".")
    key, item_type = merge_key(path), patch_meta(parent, field).type
    if key is None or any(is_directive(i) and i["$patch"] == "replace" for i in patch):
        return [item for item in patch if not is_directive(item)]
    deleted = {identity(item, key) for item in patch if is_directive(item)}
    merged = [item for item in target if identity(item, key) not in deleted]
    index: dict[str | int | float | None, int] = {}
    for i, item in enumerate(merged):
        index.setdefault(identity(item, key), i)
    for item in patch:
        name = identity(item, key)
        if name is None:
            raise BadRequest(f"map: {item} does not contain declared merge key: {key}")
        if is_directive(item):
            if item["$patch"] != "delete":
                raise BadRequest(f"Unknown patch type: {item['$patch']}")
        elif name not in index:
            index[name] = len(merged)
            merged.append(plain(item))
        elif key:
            merged[index[name]] = strategic_merge(merged[index[name]], item, item_type)
    return ordered(merged, patch, path, target)


def identity(item: Any, key: str) -> str | int | float | None:
    """Return the value of a list item's merge key, or None if it has none."""
    if key:
        item = item.get(key) if isinstance(item, Mapping) else None
    return item if isinstance(item, str | int | float) else None


def ordered(
    items: Sequence[Any], order: Sequence[Any], path: str, live: Sequence[Any] | None = None
) -> list[Any]:
    """Sort a merged list into the order that the patch specifies.

    Items listed in ``order`` follow that order. The rest keep their order from ``live``, the list
    before the patch. The two groups are interleaved by their positions in ``live``, with new items
    first.
    """
    key = merge_key(path) or ""
    positions, before = rank(order, key), rank(items if live is None else live, key)
    named = [item for item in items if identity(item, key) in positions]
    named = sorted(named, key=lambda item: positions[identity(item, key)])[::-1]
    out = []
    for item in items:
        name = identity(item, key)
        if name not in positions:
            position = before.get(name, len(before))
            while named and before.get(identity(named[-1], key), -1) < position:
                out.append(named.pop())
            out.append(item)
    return out + named[::-1]


def before_patch(live: Sequence[Any], merged: Sequence[Any], path: str) -> list[Any]:
    """Return the reference order for interleaving patched and unpatched items.

    This is ``live`` without the deleted items, padded with new items up to its original length.
    """
    key = merge_key(path)
    if not key:
        return list(live)
    before, now = rank(live, key), rank(merged, key)
    kept = [item for item in live if identity(item, key) in now]
    return [*kept, *(item for item in merged if identity(item, key) not in before)][: len(live)]


def rank(items: Sequence[Any], key: str) -> dict[str | int | float | None, int]:
    """Map each item's merge key value to its position in the list."""
    positions: dict[str | int | float | None, int] = {}
    for item in items:
        positions.setdefault(identity(item, key), len(positions))
    return positions


def patch(reg: Registry, table: Table, request: Request) -> Object:
    """Patch an object or its status.

    Raises:
        NotFound: The object does not exist.
        Conflict: The patch's ``resourceVersion`` does not match the stored object.
        BadRequest, Invalid: The patch is malformed, or the patched object is invalid.
    """
    request = replace(request, body=values.plain(request.body))
    if request.patch_type == "apply":
        return _server_side_apply(reg, table, request)
    old = as_requested(request, find(table, request.namespace, request.name))
    new = patched(old, request.patch_type, request.body)
    if request._has_unknown_fields:
        new = without_unknown_fields(new)
    new = in_namespace(table.resource, request.namespace, new)
    check_name(new, request.name, request.namespace)
    return write(reg, table, request, old, new)


def _server_side_apply(reg: Registry, table: Table, request: Request) -> Object:
    """Merge a manifest into an object, or create the object. A subresource cannot create it."""
    old = None
    if request.subresource or key_of(request.namespace, request.name) in table.objects:
        old = as_requested(request, find(table, request.namespace, request.name))
    new = FieldManager(request, reg.clock.timestamp()).apply(old)
    if old is None and (uid := new.metadata.uid):
        why = f"the provided object specified uid {uid}, and no existing object was found"
        raise conflict(table.resource.group_resource, request.name, f"uid mismatch: {why}")
    new = in_namespace(table.resource, request.namespace, new)
    check_name(new, request.name, request.namespace)
    reject_nulls(request, new)
    request = replace(request, field_manager="", _manifest=request.body)  # ownership is recorded
    if old is not None:
        return write(reg, table, replace(request, verb="update", body=new), old, new)
    new = replace(new, metadata=replace(new.metadata, resource_version=""))
    return create(reg, table, replace(request, verb="create", body=new))


def patched(old: Object, patch_type: str, body: Any) -> Any:
    """Return the result of applying a patch to ``old``.

    Raises:
        BadRequest: The patch is malformed.
        Invalid: The patch cannot be applied, or a value is invalid for its field.
    """
    if patch_type not in PATCHES:
        raise BadRequest(f"unknown patch type: {patch_type!r}")
    if not well_formed(patch_type, body):
        raise BadRequest(f"cannot read a {patch_type} patch from {type(body).__name__}")
    apply = PATCHES[patch_type]
    try:
        # Most patches touch only the metadata or status, so avoid encoding the rest.
        if patch_type != "json" and all(
            isinstance(change, Mapping) and isinstance(getattr(old, key, None), Struct | OpenStruct)
            for key, change in body.items()
        ):
            return replace(old, **{key: part(old, key, apply, body[key]) for key in body})
        name = type_of(old.API_VERSION, old.KIND)
        if patch_type == "json":  # it can refer to the empty fields that clients see
            return decode(edit_wire_form(old, lambda wire: apply(wire, body, name)), type(old))
        return decode(apply(encode(old), body, name), type(old))
    except JSONPatchError as error:
        message = "the server rejected our request due to an error in our request"
        raise Invalid(message) from error
    except DecodeError as error:
        cause = invalid("patch", body, error.message)
        raise Invalid(f' "" is invalid: {aggregate([cause])}', causes=(cause,)) from None


def part(old: Object, key: str, apply: Apply, change: Mapping[str, Any]) -> Any:
    """Patch an object's metadata, spec or status, reusing the instance if nothing changes."""
    before = getattr(old, key)
    field = patch_meta(type_of(old.API_VERSION, old.KIND), key)
    try:
        new = convert(apply(to_wire(before), change, field.type), type(before))
    except DecodeError as error:
        raise error.inside(key) from None
    return before if new == before else new


def well_formed(patch_type: str, body: Any) -> bool:
    """Return whether the body is a list of operations (JSON patch) or a map (other types)."""
    if patch_type != "json":
        return isinstance(body, Mapping)
    return isinstance(body, list | tuple) and all(isinstance(step, Mapping) for step in body)


type Apply = Callable[[Any, Any, str], Any]
# The function for each patch type. It takes the target, the patch and the target's type.
PATCHES: dict[str, Apply] = {
    "merge": lambda target, change, at: merge_patch(target, change),
    "strategic": strategic_merge,
    "json": lambda target, change, at: json_patch(target, change),
}
