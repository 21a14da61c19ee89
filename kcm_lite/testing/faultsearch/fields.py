"""An object as a flat list of fields, and the changes to it that show no progress."""

import re
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import fields_of, type_of
from kcm_lite.api.codec.secretvalues import secret_data
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED, REVISION_HISTORY
from kcm_lite.reconcile.servicepods import TRIGGER_TIME

ROUTINE = ("Event", "Lease")
"""The kinds that operators write without making progress. The search ignores them."""

TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)?")
_CLOCK_TIME = re.compile(r"\b\d\d:\d\d:\d\d(\.\d+)?")
_UNIX_TIME = re.compile(r"(?<![\w.])(\d{10})(\d{3}){0,3}(\.\d+)?(?!\w)")
_MONTH = 30 * 86400

_ALWAYS_IGNORED = (
    "status.conditions[*].message",
    "spec.ports[*].nodePort",
    f"metadata.annotations.{LAST_APPLIED}",
    # Upstream's controllers set these differently after a stale cache.
    f"metadata.annotations.{TRIGGER_TIME}",
    f"metadata.annotations.{REVISION_HISTORY}",
)
_COMPARED_METADATA = ("labels", "annotations", "ownerReferences", "deletionTimestamp")
_UPDATED_BY_THE_SERVER = ("resourceVersion", "generation", "managedFields")


class Ignored:
    """The objects and fields that are not compared."""

    def __init__(self, patterns: Iterable[str]) -> None:
        self.patterns = list(patterns)
        escaped = (re.escape(p).replace(r"\*", ".*") for p in (*_ALWAYS_IGNORED, *self.patterns))
        self._match = re.compile(rf"({'|'.join(escaped)})($|[./\[])").match

    def __contains__(self, name_or_path: str) -> bool:
        return bool(self._match(name_or_path))

    def has_field_in(self, path: str) -> bool:
        """Return whether the user ignores a part of a map or a list."""
        return any(pattern.startswith((f"{path}.", f"{path}[")) for pattern in self.patterns)


def object_name(obj: Object) -> str:
    """Return how reports and ``ignore`` refer to an object."""
    meta = obj.metadata
    namespace = "" if meta.namespace in ("", "default") else f"{meta.namespace}/"
    name = f"{meta.generate_name}*" if meta.generate_name else meta.name
    return f"{obj.KIND}/{namespace}{name}" if name else obj.KIND


def compared_fields(obj: Object) -> Iterator[tuple[str, Any]]:
    """Yield the path and value of each field that is compared."""
    content, type_name = _content(obj), type_of(obj.API_VERSION, obj.KIND)
    stored = content.pop("metadata", {})
    metadata = {key: stored[key] for key in _COMPARED_METADATA if stored.get(key)}
    if obj.metadata.finalizers:
        metadata["finalizers"] = ",".join(sorted(obj.metadata.finalizers))
    content = _without_unset(content, type_name) | ({"metadata": metadata} if metadata else {})
    if isinstance(obj, Pod):
        content["status"] = {"phase": obj.status.phase, "ready": is_ready(obj)}
    for path, value in _flatten(content) if content else ():
        if path.endswith(".observedGeneration"):
            yield path, "current" if value == obj.metadata.generation else "outdated"
        else:
            yield path, int(value) if isinstance(value, float) and value.is_integer() else value


def _without_unset(value: Any, type_name: str) -> Any:
    """Drop the empty fields that a built-in type cannot tell from unset ones: all but pointers."""
    if not value or "." not in type_name:
        return value
    if type_name.startswith("[]"):
        return [_without_unset(item, type_name[2:]) for item in value]
    if type_name.startswith("{}"):
        return {key: _without_unset(item, type_name[2:]) for key, item in value.items()}
    fields, kept = fields_of(type_name), {}
    for name, item in value.items():
        field = fields.get(name)
        inner = _without_unset(item, field.kind if field else "")
        if inner or (inner is not None and field and field.pointer):
            kept[name] = inner
    return kept


class Change(NamedTuple):
    """The paths of the fields that a write changed, apart from ignored ones.

    Attributes:
        progress: Those in which more than a timestamp changed. An empty path is the whole object.
        timestamps: The others.
    """

    progress: list[str]
    timestamps: list[str]


def classify(old: Object | None, new: Object | None, ignored: Ignored, now: float) -> Change:
    """Find out what a write changed. ``now`` is the cluster's Unix time."""
    obj, change = new or old, Change([], [])
    if obj is None or old is new or object_name(obj) in ignored:
        return change
    if old is None or new is None:
        return Change([""], [])
    before, after = _fields_of_changed_sections(old, new)
    if before == after:  # only the owners of fields have changed
        return Change([""], [])
    for path in before | after:
        if before.get(path) != after.get(path) and path not in ignored:
            same = without_times(before.get(path), now) == without_times(after.get(path), now)
            (change.timestamps if same else change.progress).append(path)
    return change


def without_times(value: object, now: float) -> str:
    """Mask the timestamps in a value. An operator in virtual time may read the real clock."""

    def mask(match: re.Match[str]) -> str:
        recent = any(abs(int(match[1]) - clock) < _MONTH for clock in (now, time.time()))
        return "<time>" if recent else match[0]

    return _UNIX_TIME.sub(mask, _CLOCK_TIME.sub("<time>", TIME.sub("<time>", repr(value))))


def _content(obj: Object) -> dict[str, Any]:
    if obj.metadata.managed_fields:  # never compared, and often larger than all the rest
        obj = replace(obj, metadata=replace(obj.metadata, managed_fields=()))
    content = {k: v for k, v in encode(obj).items() if k not in ("apiVersion", "kind")}
    return content | {"data": secret_data(obj)} if obj.KIND == "Secret" else content


def _fields_of_changed_sections(old: Object, new: Object) -> list[dict[str, object]]:
    """Return the fields of both versions, in the sections that differ, such as the status."""
    both = before, after = _content(old), _content(new)
    for content in both:
        metadata = content["metadata"]
        content["metadata"] = {k: v for k, v in metadata.items() if k not in _UPDATED_BY_THE_SERVER}
    same = {name for name in before if name in after and before[name] == after[name]}
    return [
        dict(field for name in each if name not in same for field in _flatten(each[name], name))
        for each in both
    ]


def _flatten(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    if not value:
        yield path, value
    elif isinstance(value, Mapping):
        for key, inner in value.items():
            yield from _flatten(inner, f"{path}.{key}" if path else key)
    elif isinstance(value, list | tuple):
        # The order of conditions depends on which one was set first.
        types = [item.get("type") if isinstance(item, Mapping) else None for item in value]
        by_type = all(isinstance(t, str) for t in types) and len(set(types)) == len(types)
        for key, item in zip(types if by_type else range(len(value)), value, strict=True):
            yield from _flatten(item, f"{path}[{key}]")
    else:
        yield path, value
