"""Server-side apply, and the record of field ownership in ``metadata.managedFields``.

Each manager owns a set of paths. A path is a tuple of steps: ``f:spec`` for a field,
``k:{"name":"app"}`` for a list item, and ``v:"x"`` for a set member. The keys that identify list
items come from the field table, or from the schema of a custom resource.

Paths are in the API version that their manager used. If that can differ from the request's, objects
are converted to the manager's version before they are compared.

See: k8s.io/apimachinery ``pkg/util/managedfields`` and ``sigs.k8s.io/structured-merge-diff``.
"""

import json
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from functools import reduce
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import fields_of, is_atomic, is_struct, type_of
from kcm_lite.api.codec.serial import decode, encode, format_time
from kcm_lite.api.codec.wire import read_object
from kcm_lite.api.custom.tree import EMBEDDED, MAP_TYPE, properties
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.errors import Cause, Conflict
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.apiserver.apply.versions import ConversionError, convert, needs_conversion
from kcm_lite.apiserver.requests.conversion import requested_version

JSON = Mapping[str, Any]
Path = tuple[str, ...]
Type = str | Mapping[str, Any]
"""The name of a built-in type, or the schema of a custom resource."""

ABSENT: Any = object()
ATOMIC = ("atomic",)
_ROOT = "x-kcm-lite-root"  # marks the schema of a whole custom resource
POD_SUBRESOURCES = ("ephemeralcontainers", "resize")  # those that change a part of the spec
_WRITE_SPEC = ("", "scale", *POD_SUBRESOURCES)
_REPLICAS = "spec.replicas"
KEY_DEFAULTS = {"protocol": "TCP"}
NOT_OWNED = frozenset(
    {("f:apiVersion",), ("f:kind",)}
    | {
        ("f:metadata", f"f:{name}")
        for name in (
            "name",
            "namespace",
            "uid",
            "resourceVersion",
            "generation",
            "managedFields",
            "creationTimestamp",
            "deletionTimestamp",
            "deletionGracePeriodSeconds",
            "selfLink",
        )
    }
)
"""Fields that no manager can own."""


class Manager(NamedTuple):
    """A field manager, identified by name, operation, API version and subresource."""

    name: str
    operation: str
    api_version: str
    subresource: str = ""

    def __str__(self) -> str:
        part = f" with subresource {quote(self.subresource)}" if self.subresource else ""
        using = f" using {self.api_version}" if self.operation == "Update" else ""
        return f"{quote(self.name)}{part}{using}"


type Owners = dict[Manager, frozenset[Path]]
type Conflicts = list[tuple[Manager, Path]]


class FieldManager:
    """Attributes the changes of one request to the request's ``field_manager``."""

    def __init__(self, request: Request, now: datetime) -> None:
        self.request, self.now, self.force = request, format_time(now), bool(request.force)
        self.root, stored = root_of(request.type, request.api_version), resource_of(request.type)
        self.resource = in_version(stored, request.api_version)
        operation = "Apply" if request.patch_type == "apply" else "Update"
        version = requested_version(request) if stored._versions else stored.api_version
        self.manager = Manager(request.field_manager, operation, version, request.subresource)

    def update(self, old: Object | None, new: Object) -> Object:
        """Return ``new`` with the manager as the owner of every field that changed."""
        # A client that does not know about managedFields must not erase them.
        entries = new.metadata.managed_fields or (old.metadata.managed_fields if old else ())
        if old is not None and self.request.subresource:
            entries = old.metadata.managed_fields
        previous = owners_of(entry for entry in entries if entry)
        before, after = ABSENT if old is None else self._writable(old), self._writable(new)
        same, others = self._by_version(previous)
        owners = owners_after_update(same, self.manager, before, after, self.root)
        try:
            owners |= self._compare(others, old, after)[0]
        except ConversionError:  # as upstream, the write succeeds, and nobody owns anything
            entries = ()
        else:
            owners, who = self._with_unwritable(owners, previous), self.manager
            # Only the status is compared, because admission can still undo any other change.
            same_status = json_equal(value_at(before, "status"), value_at(after, "status"))
            is_idle = same_status and owners.get(who) == previous.get(who)
            entries = entries_of(owners, entries, None if is_idle else who, self.now)
        return replace(new, metadata=replace(new.metadata, managed_fields=entries))

    def apply(self, live: Object | None) -> Object:
        """Merge the request's manifest into the live object, or build a new object from it.

        Raises:
            BadRequest: The manifest cannot be decoded.
            Conflict: It changes fields of other managers, and the request does not set ``force``.
            StatusError: The object cannot be converted to the version of one of its managers.
        """
        request = self.request
        manifest, _ = read_object(request.body, request.type, "Ignore")
        if keep := not self.root.type:  # a registered class, which may lack fields of its CRD
            manifest = decode(request.body, request.type, keep=True)
        config = self._writable_part(specified_fields(encode(manifest), request.body))
        entries = () if live is None else live.metadata.managed_fields
        previous = owners_of(entries)
        if live is None:
            merged, owners = apply(None, config, {}, self.manager, self.root, force=False)
        else:
            merged, owners = self._merge(live, config, previous)
        new = decode(merged, request.type, keep=keep)
        owners = self._with_unwritable(owners, _as_one_applier(previous, self.manager))
        if owners != owners_of(entries):
            entries = entries_of(owners, entries, self.manager, self.now)
        name = new.metadata.name or request.name
        return replace(new, metadata=replace(new.metadata, name=name, managed_fields=entries))

    def _merge(self, live: Object, config: JSON, previous: Owners) -> tuple[JSON, Owners]:
        """Return the whole object after an apply, and its owners."""
        who, root, before = self.manager, self.root, self._writable(live)
        same, others = self._by_version(previous)
        if not others:
            owners = _as_one_applier(previous, who)
            merged, owners = apply(before, config, owners, who, root, force=self.force)
            return self._whole(merged, live), owners
        for version in _versions(others):  # upstream reports a failure here, without more context
            self._to(version, encode(live))
        applied = ownable(applied_paths(config, root))
        merged = self._whole(merge(before, config, root), live)
        if last := next((other for other in previous if _is_same_applier(other, who)), None):
            remaining = {**previous, last: frozenset(), who: applied}
            merged = self._prune(merged, last.api_version, previous[last], remaining)
        merged = _with_nulls(merged, config)
        rivals = {other: paths for other, paths in (same | others).items() if other != last}
        owners, conflicts = self._compare(rivals, live, merged)
        if conflicts and not self.force:
            raise _conflict(conflicts)
        return merged, owners | {who: applied}

    def _prune(self, merged: JSON, version: str, last: frozenset[Path], owners: Owners) -> JSON:
        """Remove what the last apply, in ``version``, had, unless it is owned in any version."""

        def needed(version: str) -> set[Path]:
            return _with_parents(*(owners[who] for who in owners if who.api_version == version))

        whole, root = self._to(version, merged), root_of(self.request.type, version)
        pruned = _without_released(whole, last, needed(version), root)
        for other in _versions(owners):
            if other != version and pruned != whole:
                full, rest = (convert(self.request, x, version, other) for x in (whole, pruned))
                part = root_of(self.request.type, other)
                rest = without(full, _missing(full, rest, part) - needed(other), part)
                gone = _missing(whole, convert(self.request, rest, other, version), root)
                pruned = without(whole, gone & _with_parents(last), root)
        return convert(self.request, pruned, version, self.manager.api_version)

    def _compare(self, owners: Owners, old: Object | None, new: JSON) -> tuple[Owners, Conflicts]:
        """Return what each owner keeps, and its paths that changed, judged in its own version."""
        kept: Owners = {}
        conflicts: Conflicts = []
        for version in _versions(owners):
            root = root_of(self.request.type, version)
            before = {} if old is None else self._to(version, encode(old))
            after = self._to(version, new if old is None else self._whole(new, old))
            changed = frozenset(changed_paths(before, after, root))
            lost = changed | _missing(before, after, root)
            for who, paths in owners.items():
                if who.api_version == version:
                    kept[who] = paths - lost
                    conflicts += [(who, path) for path in sorted(paths & changed)]
        return kept, conflicts

    def _by_version(self, owners: Owners) -> tuple[Owners, Owners]:
        """Separate the owners whose paths are valid in the request's version from the others."""
        others = {
            who: paths
            for who, paths in owners.items()
            if who.api_version != self.manager.api_version
            and needs_conversion(self.request, who.api_version)
        }
        return {who: paths for who, paths in owners.items() if who not in others}, others

    def _to(self, version: str, document: JSON) -> JSON:
        return convert(self.request, document, self.manager.api_version, version)

    def _whole(self, writable: JSON, live: Object) -> JSON:
        """Add the part of an object that the request's endpoint cannot change."""
        wire = encode(live)
        known = self._writable_part(wire)
        return {**{k: v for k, v in wire.items() if k not in known}, **writable}

    def _writable(self, obj: Object) -> JSON:
        """Return the part of an object that the request's endpoint can change."""
        return self._writable_part(encode(obj))

    def _writable_part(self, wire: JSON) -> JSON:
        if self.request.subresource not in _WRITE_SPEC:
            return {k: wire[k] for k in ("apiVersion", "kind", "metadata", "status") if k in wire}
        if self.resource.has_status:
            return {k: v for k, v in wire.items() if k != "status"}
        return wire

    def _with_unwritable(self, owners: Owners, before: Owners) -> Owners:
        """Restore the owners of the fields that the request's endpoint cannot change."""
        out = dict(owners)
        for manager, paths in before.items():
            if self.request.subresource not in _WRITE_SPEC:
                kept = {path for path in paths if path[:1] not in (("f:metadata",), ("f:status",))}
            elif self.resource.has_status:
                kept = {path for path in paths if path[:1] == ("f:status",)}
            else:
                break
            out[manager] = out.get(manager, frozenset()) | kept
        return out


def record_scaling(request: Request, old: Object, new: Object, now: datetime) -> Object:
    """Return ``new`` with the client of the scale subresource as an owner of the replica count.

    Raises:
        Conflict: The request applies a count that differs from another manager's.
    """
    # The built-in HPA controller names no manager, but a later apply must conflict with it.
    default = "kubectl" if request.agent == "user" else "kube-controller-manager"
    writer = FieldManager(replace(request, field_manager=request.field_manager or default), now)
    who, resource = writer.manager, resource_of(request.type)
    entries, versions = old.metadata.managed_fields, resource._versions
    # Each version declares where the count is, so ownership needs no conversion webhook.
    owners = {
        other: paths
        for other, paths in _as_one_applier(owners_of(entries), who).items()
        if not versions or other.api_version in versions
    }
    counts = {other: _count_in(resource, other.api_version) for other in (*owners, who)}
    in_scale = frozenset[Path]({("f:spec", "f:replicas")})
    holders = {other: in_scale for other, paths in owners.items() if paths & counts[other]}
    before, after = (_scale_document(obj, writer.resource) for obj in (old, new))
    if request.patch_type == "apply":
        config = {} if value_at(request.body, _REPLICAS) is None else after
        _, holders = apply(before, config, holders, who, FieldType({}), force=writer.force)
    elif value_at(after, _REPLICAS) == 0 and after != before:
        holders = {}  # a Scale omits a count of 0, so the write removes the field from its owners
    else:
        holders = owners_after_update(holders, who, before, after, FieldType({}))
    for other, count in counts.items():
        paths = owners.get(other, frozenset())
        owners[other] = paths | count if holders.get(other) else paths - count
    entries = entries_of(owners, entries, None if after == before else who, writer.now)
    return replace(new, metadata=replace(new.metadata, managed_fields=entries))


def _count_in(resource: Resource, api_version: str) -> frozenset[Path]:
    """Return the path of the desired replica count, or nothing if the version has no scale."""
    version = in_version(resource, api_version)
    path = tuple(f"f:{name}" for name in _count_field(version).split("."))
    return frozenset([path] if version.has_scale else [])


def _count_field(resource: Resource) -> str:
    return resource.scaling.wanted if resource.scaling else _REPLICAS


def _scale_document(obj: Object, resource: Resource) -> Any:
    return nested(_REPLICAS, value_at(obj, _count_field(resource)))


def nested(path: str, value: Any) -> Any:
    """Return a document that has only a value at a path, such as ``spec.replicas``."""
    return reduce(lambda inner, name: {name: inner}, reversed(path.split(".")), value)


def specified_fields(wire: Any, manifest: Any) -> Any:
    """Return only those fields of a serialized object that its manifest specifies.

    Serializing omits many empty values, but a manifest with ``subjects: []`` owns that list.
    """
    if isinstance(wire, Mapping) and isinstance(manifest, Mapping):
        empty = {key: item for key, item in manifest.items() if not item and item is not None}
        return empty | {
            key: specified_fields(item, manifest[key])
            for key, item in wire.items()
            if key in manifest
        }
    if isinstance(wire, list) and isinstance(manifest, list) and len(wire) == len(manifest):
        return [specified_fields(*pair) for pair in zip(wire, manifest, strict=True)]
    return wire


# ---- ownership


def owners_after_update(
    owners: Owners, who: Manager, old: Any, new: JSON, root: FieldType
) -> Owners:
    """Return the owners after a non-apply write. The writer owns the fields that it changed."""
    changed = ownable(changed_paths(old, new, root))
    out = _remaining(owners, changed, old, new, root)
    out[who] = out.get(who, frozenset()) | changed
    return out


def apply(
    live: JSON | None, config: JSON, owners: Owners, who: Manager, root: FieldType, *, force: bool
) -> tuple[JSON, Owners]:
    """Apply a manifest (``config``) as a manager, and return the merged object and its new owners.

    ``live`` is None if the object does not exist. ``force`` takes over conflicting fields.

    Raises:
        Conflict: The manifest would change fields that other managers own.
    """
    applied = ownable(applied_paths(config, root))
    before = owners.get(who, frozenset())
    if live is None:
        return config, {who: applied}
    merged = merge(live, config, root)
    differing = frozenset(changed_paths(live, merged, root)) & applied
    others = {other: paths for other, paths in owners.items() if other != who}
    conflicts = [
        (other, path) for other, paths in others.items() for path in sorted(paths & differing)
    ]
    if conflicts and not force:
        raise _conflict(conflicts)
    needed = _with_parents(applied, *others.values())
    merged = _with_nulls(_without_released(merged, before, needed, root), config)
    return merged, _remaining(others, differing, live, merged, root) | {who: applied}


def _remaining(
    owners: Owners, changed: frozenset[Path], old: Any, new: JSON, root: FieldType
) -> Owners:
    """Return what the owners keep after a write. That includes empty values, which are omitted."""
    existing = set(paths_in(new, root))
    if absent := frozenset[Path]().union(*owners.values()) - existing:
        removed = frozenset(paths_in(old, root)) - existing
        for path in absent:
            if removed.isdisjoint(_with_parents(frozenset([path]))):
                existing.add(path)
    return {other: (paths - changed) & existing for other, paths in owners.items()}


def _is_same_applier(owner: Manager, who: Manager) -> bool:
    """Unlike an updater, an applier keeps its fields when it switches API versions."""
    return who.operation == "Apply" and owner._replace(api_version=who.api_version) == who


def _as_one_applier(owners: Owners, who: Manager) -> Owners:
    return {who if _is_same_applier(other, who) else other: owners[other] for other in owners}


def _versions(owners: Owners) -> list[str]:
    return sorted({who.api_version for who in owners})


def _with_parents(*sets: frozenset[Path]) -> set[Path]:
    return {path[:depth] for paths in sets for path in paths for depth in range(1, len(path) + 1)}


def _missing(old: JSON, new: JSON, root: FieldType) -> frozenset[Path]:
    return frozenset(paths_in(old, root)).difference(paths_in(new, root))


def _without_released(
    merged: JSON, last: frozenset[Path], needed: set[Path], root: FieldType
) -> JSON:
    """Remove the fields of a manager's last apply that nobody needs anymore."""
    released = frozenset(_with_its_struct(path, needed, root) for path in last - needed)
    pruned: JSON = without(merged, released, root)
    return pruned


def _with_its_struct(path: Path, needed: set[Path], part: FieldType) -> Path:
    """Extend a removed field to the outermost struct in which nobody owns a field anymore.

    Such a struct is removed with its defaults, such as the ``scheme`` of a probe's ``httpGet``.
    Maps and top-level fields stay, because a simulation's controllers write without owning.
    """
    for depth, step in enumerate(path, 1):
        part = field_type(part.type, step[2:]) if step[0] == "f" else item_type(part)
        struct = is_struct(part.type) if isinstance(part.type, str) else "properties" in part.type
        if struct and depth > 1 and path[:depth] not in needed:
            return path[:depth]
    return path


def merge(live: Any, config: Any, part: FieldType) -> Any:
    """Merge a value from a manifest into the live value."""
    if config is None and children(live, part):
        return live  # null counts as an empty map or list
    inner = children(config, part)
    if inner is None or (type(live) is not type(config) and not isinstance(live, Mapping)):
        return config
    if isinstance(config, Mapping):
        out = dict(live)
        for step, (item, child_type) in inner.items():
            out[step[2:]] = merge(live.get(step[2:]), item, child_type)
        return out
    existing = {step: item for step, (item, _) in (children(live, part) or {}).items()}
    new = {s: merge(existing.get(s), item, child_type) for s, (item, child_type) in inner.items()}
    items = {**existing, **new}
    return [items[step] for step in _merged_order(existing, new)]


def _with_nulls(merged: Any, config: Any) -> Any:
    """Restore a manifest's nulls where the apply has removed the live value."""
    if not (isinstance(merged, Mapping) and isinstance(config, Mapping)):
        return merged
    nulls = {key: None for key, item in config.items() if item is None}
    return nulls | {key: _with_nulls(item, config.get(key)) for key, item in merged.items()}


def _merged_order(live: JSON, config: JSON) -> Iterator[str]:
    """Order list items as in the manifest. Other live items stay before the next shared one."""
    pending, shared = deque(live), deque(step for step in config if step in live)
    for step in config:
        while pending and not (shared and pending[0] == shared[0]):
            if (other := pending.popleft()) not in config:
                yield other
        yield step
        if step in live:
            shared.popleft()
    yield from (step for step in pending if step not in config)


def without(value: Any, gone: frozenset[Path], part: FieldType) -> Any:
    """Return a value with the paths in ``gone`` removed."""
    inner = children(value, part)
    if not gone or inner is None:
        return value
    out: dict[str, Any] = {}
    for step, (item, child_type) in inner.items():
        below = frozenset(path[1:] for path in gone if path[0] == step)
        if () in below:
            continue
        remaining = without(item, below, child_type)
        if below and not remaining and item:  # it contained only removed fields
            continue
        out[step] = remaining
    if isinstance(value, Mapping):
        return {step[2:]: item for step, item in out.items()}
    return list(out.values())


def _conflict(conflicts: Conflicts) -> Conflict:
    reason = "FieldManagerConflict"
    causes = tuple(
        Cause(reason=reason, message=f"conflict with {manager}", field=format_path(path))
        for manager, path in conflicts
    )
    if len(causes) == 1:
        text = f"Apply failed with 1 conflict: {causes[0].message}: {causes[0].field}"
        return Conflict(text, causes=causes)
    lines = []
    for manager in sorted({manager for manager, _ in conflicts}):
        lines.append(f"conflicts with {manager}:")
        lines += [f"- {format_path(path)}" for other, path in conflicts if other == manager]
    text = f"Apply failed with {len(conflicts)} conflicts: " + "\n".join(lines)
    return Conflict(text, causes=causes)


# ---- types and paths


class FieldType(NamedTuple):
    """The type of a field or list item. For a list, ``keys`` identify its items."""

    type: Type
    keys: tuple[str, ...] = ()
    always: bool = False


def root_of(kind: type[Object], api_version: str = "") -> FieldType:
    """Return the type information for a kind's fields."""
    name = type_of(kind.API_VERSION, kind.KIND)
    schema = {} if name else in_version(resource_of(kind), api_version).schema
    return FieldType(name or (schema and {**schema, _ROOT: True}), always=True)


def field_type(whole: Type, name: str) -> FieldType:
    """Return the type information for a field."""
    if isinstance(whole, str):
        if whole[:2] == "{}":
            return FieldType(whole[2:])
        item = fields_of(whole).get(name) if "." in whole else None
        if item is None:
            return FieldType("any")
        atomic = item.is_struct and is_atomic(item.kind)
        return FieldType(item.kind, ATOMIC if atomic else item.keys, item.always)
    schema = (whole.get("properties") or {}).get(name) or whole.get("additionalProperties")
    if name == "metadata" and (_ROOT in whole or whole.get(EMBEDDED)):
        return FieldType("meta.v1.ObjectMeta", always=_ROOT in whole)
    if not isinstance(schema, Mapping):
        return FieldType({})
    kind = schema.get("x-kubernetes-list-type") or schema.get("x-kubernetes-map-type")
    if kind == "map":
        return FieldType(schema, tuple(schema.get("x-kubernetes-list-map-keys") or ()))
    return FieldType(schema, (kind,) if kind in ("atomic", "set") else ())


def item_type(part: FieldType) -> FieldType:
    """Return the type information for the items of a list."""
    if isinstance(part.type, str):
        return FieldType(part.type[2:])
    items = part.type.get("items") or {}
    return FieldType(items, ATOMIC if items.get(MAP_TYPE) == "atomic" else ())


def children(value: Any, part: FieldType) -> dict[str, tuple[Any, FieldType]] | None:
    """Return a value's children, keyed by path step, or None if the value is atomic."""
    if part.keys == ATOMIC:
        return None
    if isinstance(value, Mapping):
        return {f"f:{key}": (item, field_type(part.type, key)) for key, item in value.items()}
    if not isinstance(value, list | tuple) or not part.keys:
        return None
    inner = item_type(part)
    if part.keys == ("set",):
        return {f"v:{_dumped(item)}": (item, FieldType(inner.type, ATOMIC)) for item in value}
    if not all(isinstance(item, Mapping) for item in value):
        return None  # validation comes later, and rejects the list
    return {f"k:{_dumped(item_key(item, part.keys, inner.type))}": (item, inner) for item in value}


def item_key(item: Any, keys: tuple[str, ...], parent: Type = "") -> dict[str, Any]:
    """Return the key fields that identify a list item."""
    fields = {} if isinstance(parent, str) else properties(parent)
    defaults = {key: fields[key].get("default") for key in keys if key in fields} or KEY_DEFAULTS
    return {key: item.get(key, defaults.get(key)) for key in sorted(keys)}


def _dumped(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def applied_paths(value: Any, part: FieldType, at: Path = ()) -> Iterator[Path]:
    """Yield the paths of the fields that a manifest specifies."""
    inner = children(value, part)
    if at and (not inner or at[-1][0] in "kv"):
        yield at
    for step, (item, child_type) in (inner or {}).items():
        yield from applied_paths(item, child_type, (*at, step))


def changed_paths(old: Any, new: Any, part: FieldType, at: Path = ()) -> Iterator[Path]:
    """Yield the paths of the fields in ``new`` that are missing or different in ``old``."""
    inner = children(new, part)
    if inner is None:
        if old is ABSENT or not json_equal(new, old):
            yield at
        return
    before = children(old, part) if old is not ABSENT else {}
    if at and (before is None or (old is ABSENT and not part.always)):
        yield at
    for step, (item, child_type) in inner.items():
        old_item = before[step][0] if before and step in before else ABSENT
        yield from changed_paths(old_item, item, child_type, (*at, step))


def paths_in(value: Any, part: FieldType, at: Path = ()) -> Iterator[Path]:
    """Yield every path in an object."""
    yield at
    for step, (item, child_type) in (children(value, part) or {}).items():
        yield from paths_in(item, child_type, (*at, step))


def ownable(paths: Iterable[Path]) -> frozenset[Path]:
    """Return the paths that a field manager can own."""
    return frozenset(path for path in paths if path and path[:2] not in NOT_OWNED)


# ---- serialization


def owners_of(entries: Iterable[JSON]) -> Owners:
    """Read ``metadata.managedFields``."""
    out: Owners = {}
    for entry in entries:
        keys = "manager", "operation", "apiVersion", "subresource"
        manager = Manager(*(entry.get(key, "") for key in keys))
        out[manager] = frozenset(from_fields(entry.get("fieldsV1") or {}))
    return out


def entries_of(
    owners: Owners, before: Iterable[JSON], writer: Manager | None, now: str
) -> tuple[JSON, ...]:
    """Build ``metadata.managedFields``. Only new entries and the writer's get the time ``now``."""
    times = {who: entry.get("time", now) for entry in before for who in owners_of([entry])}
    out = []
    for manager, paths in owners.items():
        if paths:
            entry = {
                "manager": manager.name,
                "operation": manager.operation,
                "apiVersion": manager.api_version,
                "time": now if manager == writer else times.get(manager, now),
                "fieldsType": "FieldsV1",
                "fieldsV1": to_fields(paths),
            }
            if manager.subresource:
                entry["subresource"] = manager.subresource
            out.append(entry)
    return tuple(sorted(out, key=lambda e: (e["operation"], e["time"], e["manager"])))


def to_fields(paths: frozenset[Path]) -> dict[str, Any]:
    """Encode a set of paths in the ``fieldsV1`` format."""
    root: dict[str, Any] = {}
    for path in sorted(paths):
        node = root
        for depth, step in enumerate(path):
            if path[:depth] in paths:  # "." marks an owned field that also has owned children
                node["."] = {}
            node = node.setdefault(step, {})
    return root


def from_fields(fields: Mapping[str, Any], at: Path = ()) -> Iterator[Path]:
    """Yield the field paths that are encoded in a ``fieldsV1`` value."""
    for step, inner in fields.items():
        if step == ".":
            yield at
        elif not inner or not isinstance(inner, Mapping):
            yield (*at, step)
        else:
            yield from from_fields(inner, (*at, step))


def format_path(path: Path) -> str:
    """Return a path as messages show it: ``.spec.containers[name="app"].image``."""
    out = ""
    for step in path:
        kind, _, text = step.partition(":")
        if kind == "f":
            out += f".{text}"
        elif kind == "v":
            out += f"[={text}]"
        else:
            keys = json.loads(text)
            out += f"[{','.join(f'{key}={_dumped(value)}' for key, value in keys.items())}]"
    return out
