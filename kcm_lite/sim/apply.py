"""The three-way merge of client-side ``kubectl apply``.

The manifest is compared with the live object and with the last applied manifest, which is stored in
an annotation. Fields in the manifest are set. Fields and list items that were dropped from the
manifest are removed. All other fields were set by other clients and are preserved.

See: upstream ``kubectl/pkg/cmd/apply``, and ``CreateThreeWayMergePatch`` of
``k8s.io/apimachinery/pkg/util/strategicpatch``.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any

from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.codec.patchmeta import patch_meta
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.errors import NotFound
from kcm_lite.api.golang import to_json
from kcm_lite.api.kinds.catalog import BUILT_IN_GROUPS
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.validation.meta import TOTAL_ANNOTATION_SIZE
from kcm_lite.apiserver.patch import identity, merge_key
from kcm_lite.apiserver.server import APIServer
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.manifests.reading import SIMULATED_KINDS, Loaded, key_of
from kcm_lite.trace import ApiWrite, Note, Record
from kcm_lite.util.escaping import escape

JSON = Mapping[str, Any]

SERVERS_OWN = (
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "managedFields",
    "selfLink",
)
"""Metadata that ``kubectl get -o yaml`` prints and no manifest can set."""

_SERVER_SIDE = "it is applied with --server-side, which you also need on a real cluster"


class Applied(list[Object]):
    """The objects that an apply operation stored.

    Printing the result gives output like that of ``kubectl apply``. The output also lists objects
    whose kinds are not simulated.
    """

    def __init__(self, lines: list[str], objects: Iterable[Object]) -> None:
        super().__init__(objects)
        self.lines = lines

    def __str__(self) -> str:
        return "\n".join(map(escape, self.lines))

    __repr__ = __str__


def outcome(obj: Loaded, stored: Object | None, records: Iterable[Record]) -> str:
    """Report a stored object as created, configured or unchanged, based on the recorded writes."""
    api_version, kind, _, name = key_of(stored or obj)
    if stored is None and kind not in SIMULATED_KINDS:
        return f"{obj} stored, not simulated"
    what = "unchanged"
    for write in records:
        if not isinstance(write, ApiWrite) or write.old is write.new or write.new is None:
            continue
        if (write.new.KIND, write.name) == (kind, name) and what != "created":
            what = "created" if write.old is None else "configured"
    group = api_version.rpartition("/")[0]
    return f"{kind.lower()}{'.' if group else ''}{group}/{name} {what}"


def apply[O: Object](server: APIServer, obj: O, manifest: JSON | None = None) -> O:
    """Create an object, or update the existing object to match the manifest.

    Args:
        server: The API server.
        obj: The object.
        manifest: The original manifest, which preserves explicit ``false`` and null values.

    Raises:
        CommandError: The annotation of the live object cannot be read.
        StatusError: The API server rejected the request.
    """
    # Decoding has checked the fields of a kind with a class, but only the server knows a CRD.
    validation = "Strict" if isinstance(obj, OpenObject) else ""
    options: dict[str, Any] = {
        "field_validation": validation,
        "api_version": (manifest or {}).get("apiVersion", ""),
    }
    if not obj.metadata.name:  # with generateName, which kubectl rejects, always create
        return server.create(obj, **options)
    new = configuration(obj, manifest or {})
    text = to_json(new) + "\n"
    meta = obj.metadata
    annotations = {**meta.annotations, LAST_APPLIED: text}
    send_patch: Callable[..., O] = partial(
        server.patch, type(obj), meta.namespace, meta.name, **options
    )
    size = sum(len(key) + len(value.encode()) for key, value in annotations.items())
    if isinstance(obj, OpenObject) and size > TOTAL_ANNOTATION_SIZE:
        # Many charts have such CRDs. They install with Helm, which does not add the annotation.
        if (trace := server.registry.trace) is not None:
            warning = f"{obj.KIND}/{meta.name} is too large for client-side apply; {_SERVER_SIDE}"
            trace.write(Note(server.registry.clock.time(), "kubectl apply", warning))
        return send_patch(new, patch_type="apply", field_manager="kubectl", force=True)
    try:
        live = server.get(type(obj), meta.namespace, meta.name)
    except NotFound:
        fresh = replace(meta, annotations=annotations, resource_version="")
        return server.create(replace(obj, metadata=fresh), **options)
    try:
        last = json.loads(live.metadata.annotations.get(LAST_APPLIED, "{}"))
    except ValueError:
        last = None
    if not isinstance(last, Mapping):
        raise CommandError(
            f"{obj.KIND}/{meta.name}: the annotation {LAST_APPLIED} is not a JSON object"
        )
    annotations = {**(new["metadata"].get("annotations") or {}), LAST_APPLIED: text}
    new["metadata"] = {**new["metadata"], "annotations": annotations}
    # Custom resources define no merge keys, so their lists are replaced.
    own = resource_of(obj).group in BUILT_IN_GROUPS
    patch = three_way(last, new, encode(live), type_of(obj.API_VERSION, obj.KIND), strategic=own)
    return send_patch(patch, patch_type="strategic" if own else "merge") if patch else live


def configuration(obj: Object, manifest: JSON) -> dict[str, Any]:
    """Return the user-specified fields of an object, which `apply` compares and records."""
    fields = _spelled_out(encode(obj), manifest)
    if resource_of(obj).has_status or not isinstance(obj, OpenObject):
        fields.pop("status", None)
    meta = {key: value for key, value in fields["metadata"].items() if key not in SERVERS_OWN}
    if not obj.metadata.namespace:  # cluster-scoped, even if the manifest sets a namespace
        meta.pop("namespace", None)
    if LAST_APPLIED in (given := meta.get("annotations") or {}):  # it comes from an export
        meta["annotations"] = {key: given[key] for key in given if key != LAST_APPLIED}
    return {**fields, "metadata": meta}


def _spelled_out(wire: Any, manifest: Any) -> Any:
    """Restore the manifest's explicit zeros and nulls to an encoded object."""
    if isinstance(wire, Mapping) and isinstance(manifest, Mapping):
        more = {key: value for key, value in manifest.items() if key not in wire}
        return {k: _spelled_out(v, manifest.get(k)) for k, v in wire.items()} | more
    if isinstance(wire, list) and isinstance(manifest, list) and len(wire) == len(manifest):
        return [_spelled_out(*pair) for pair in zip(wire, manifest, strict=True)]
    return wire


def three_way(
    last: JSON, new: JSON, live: JSON, at: str = "", *, strategic: bool = True
) -> dict[str, Any]:
    """Compute the three-way patch that makes an object match its manifest.

    Args:
        last: The last applied manifest, or an empty mapping.
        new: The manifest.
        live: The live object.
        at: The type of the object, which determines the merge keys of its fields.
        strategic: Return a strategic merge patch, not a merge patch.
    """
    patch: dict[str, Any] = {}
    for key, value in new.items():
        path, before, now = f"{at}.{key}", last.get(key), live.get(key)
        meta = patch_meta(at, key)
        if isinstance(value, Mapping) and isinstance(now, Mapping) and not meta.replace:
            before = before if isinstance(before, Mapping) else {}
            changes = three_way(before, value, now, meta.type, strategic=strategic)
            if strategic and meta.retain_keys:
                _retain(changes, value, now)
            if changes:
                patch[key] = changes
        elif json_equal(value, now):
            continue
        elif (
            strategic
            and isinstance(value, list)
            and isinstance(now, list)
            and merge_key(path) is not None
        ):
            patch |= _items(before if isinstance(before, list) else [], value, now, path)
        else:
            patch[key] = value
    return patch | {key: None for key in last if key not in new}


def _retain(changes: dict[str, Any], new: JSON, live: JSON) -> None:
    """Add ``$retainKeys`` to clear the fields that a non-empty manifest omits."""
    named = sorted(key for key, value in new.items() if value is not None)
    if named and (changes or not live.keys() <= new.keys()):
        changes["$retainKeys"] = named


def _items(last: list[Any], new: list[Any], live: list[Any], path: str) -> dict[str, Any]:
    """Return the patch for the items and order of a mergeable list."""
    parent, _, field = path.rpartition(".")
    meta = patch_meta(parent, field)
    key = meta.merge_key or ""
    known, desired, current = (_numbered(items, key) for items in (last, new, live))
    removed = [name for name in known if name not in desired]
    patch: dict[str, Any] = {}
    if key:
        items = []
        for name, item in desired.items():
            if name not in current or not isinstance(item, Mapping):
                items.append(item)
                continue
            changes = three_way(known.get(name, {}), item, current[name], meta.type)
            if meta.retain_keys:
                _retain(changes, item, current[name])
            if changes:
                items.append(changes | {key: name[0]})
        items += [{key: name, "$patch": "delete"} for name, _ in removed]
        order = [{key: name} for name, _ in desired]
    else:
        items, order = [name for name, _ in desired if (name, 0) not in current], list(new)
        if removed:
            patch[f"$deleteFromPrimitiveList/{field}"] = [name for name, _ in removed]
    if items:
        patch[field] = items
    if order and (patch or [*desired] != [*current]):
        patch[f"$setElementOrder/{field}"] = order
    return patch


def _numbered(items: Sequence[Any], key: str) -> dict[tuple[Any, int], Any]:
    """Index items by merge key and occurrence, since keys such as port numbers can repeat."""
    out: dict[tuple[Any, int], Any] = {}
    counts: Counter[Any] = Counter()
    for item in items:
        name = identity(item, key)
        out[name, counts[name]] = item
        counts[name] += 1
    return out
