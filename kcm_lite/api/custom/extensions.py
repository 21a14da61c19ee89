"""Validate what Kubernetes adds to OpenAPI: lists with unique items, and embedded resources.

See: k8s.io/apiextensions-apiserver ``pkg/apiserver/schema`` (listtype, objectmeta).
"""

import json
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.custom.tree import EMBEDDED, LIST_TYPE, Schema, children, item_key, join
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.validation.builtin.formats import validate_kind
from kcm_lite.api.validation.field import duplicate, invalid, required
from kcm_lite.api.validation.meta import validate_generic_meta


def validate_lists(value: Any, schema: Schema, at: str = "") -> Iterator[Cause]:
    """Yield an error for each repeated item in a list of type ``set`` or ``map``."""
    if isinstance(value, list | tuple) and schema.get(LIST_TYPE) in ("set", "map"):
        yield from _validate_unique(value, schema, at)
    for _, child, inner, path in children(value, schema, at):
        if isinstance(child, Mapping | list | tuple):
            yield from validate_lists(child, inner, path)


def _validate_unique(items: Any, schema: Schema, at: str) -> Iterator[Cause]:
    for i, item in enumerate(items if schema[LIST_TYPE] == "map" else ()):
        if not isinstance(item, Mapping | None):
            yield invalid(f"{at}[{i}]", item, "must be an object for an array of list-type map")
            return
    counts = Counter[str]()
    for i, item in enumerate(items):
        key = item_key(item, schema)
        counts[key] += 1
        if counts[key] == 2:
            yield duplicate(f"{at}[{i}]", json.loads(key))


def validate_embedded(value: Any, schema: Schema, at: str = "") -> Iterator[Cause]:
    """Yield the errors in the type and metadata of each embedded resource."""
    if isinstance(value, Mapping) and schema.get(EMBEDDED):
        yield from _validate_type_meta(value, at)
        if value.get("metadata") is not None:
            yield from _validate_metadata(value["metadata"], at)
    for _, child, inner, path in children(value, schema, at):
        if isinstance(child, Mapping | list | tuple):
            yield from validate_embedded(child, inner, path)


def _validate_type_meta(resource: Mapping[str, Any], at: str) -> Iterator[Cause]:
    for name in ("apiVersion", "kind"):
        value, path = resource.get(name), join(at, name)
        if name not in resource:
            yield required(path)
        elif not isinstance(value, str):
            yield invalid(path, value, "must be a string")
        elif not value:
            yield invalid(path, value, "must not be empty")
        elif name == "kind":
            yield from validate_kind(value, path)
        elif value.count("/") > 1:
            yield invalid(path, value, f"unexpected GroupVersion string: {value}")


def _validate_metadata(raw: Any, at: str) -> Iterator[Cause]:
    try:
        meta = convert(raw, ObjectMeta)
    except DecodeError as error:
        yield invalid(join(at, "metadata"), raw, error.message)
        return
    named = replace(meta, name=meta.name or "unnamed")  # an embedded resource needs no name
    for cause in validate_generic_meta(named, bool(meta.namespace)):
        yield replace(cause, field=join(at, cause.field))
