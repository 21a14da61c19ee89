"""Apply OpenAPI schemas to custom resources: defaulting and pruning.

See: k8s.io/apiextensions-apiserver ``pkg/apiserver/schema``.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.fieldcheck import Reading, type_checker
from kcm_lite.api.codec.fieldtable import canonical
from kcm_lite.api.codec.scalars import UNKNOWN_FIELD
from kcm_lite.api.custom.tree import (
    EMBEDDED,
    HEAD,
    PRESERVE,
    Schema,
    field_schema,
    inner_schema,
    join,
    properties,
)

TYPES: Mapping[str, tuple[type, ...]] = {
    "object": (Mapping,),
    "array": (list, tuple),
    "string": (str,),
    "integer": (int,),
    "number": (int, float),
    "boolean": (bool,),
}

_METADATA = "meta.v1.ObjectMeta"


def unknown(value: Any, schema: Schema, at: str = "") -> Iterator[str]:
    """Yield the paths of fields that the schema does not declare."""
    pruner = _Pruner()
    pruner.prune(value, schema, at, resource=not at)
    own = [path for path in pruner.in_metadata if path.startswith("metadata.")]
    embedded = [path for path in pruner.in_metadata if path not in own]
    yield from (*own, *sorted(pruner.dropped), *sorted(embedded))


def pruned(value: Any, schema: Schema) -> Any:
    """Return the value with undeclared fields pruned."""
    return _Pruner().prune(value, schema, "", resource=True)


class _Pruner:
    """Drops unknown fields, and records their paths."""

    def __init__(self) -> None:
        self.dropped: list[str] = []
        self.in_metadata: list[str] = []

    def prune(
        self, value: Any, schema: Schema, at: str, *, resource: bool = False, keep: bool = False
    ) -> Any:
        keep = keep or bool(schema.get(PRESERVE))
        if isinstance(value, list | tuple):
            items = inner_schema(schema, "items") or {}
            return [self.prune(one, items, f"{at}[{i}]", keep=keep) for i, one in enumerate(value)]
        if not isinstance(value, Mapping):
            return value
        out = {}
        for key, child in value.items():
            path, inner = join(at, key), field_schema(schema, key)
            if key in HEAD and (resource or schema.get(EMBEDDED)):
                out[key] = self._metadata(child, path) if key == "metadata" else child
            elif inner is not None or "additionalProperties" in schema:
                out[key] = self.prune(child, inner or {}, path)
            elif keep:
                out[key] = child
            else:
                self.dropped.append(path)
        return out

    def _metadata(self, raw: Any, at: str) -> Any:
        raw = {} if raw is None else raw
        errors = type_checker(_METADATA, Reading(strict=True))(raw)
        paths = [join(at, e.path) for e in errors if e.cause == UNKNOWN_FIELD]
        self.in_metadata += paths
        # Validation reports malformed metadata, and decoding normalizes the object's own.
        if len(paths) < len(errors) or (at == "metadata" and not paths):
            return raw
        return {k: v for k, v in canonical(raw, _METADATA).items() if v is not None}


def defaulted(value: Any, schema: Schema) -> Any:
    """Apply the schema's defaults, and drop nulls from fields that are not nullable."""
    if value is None and not schema.get("nullable"):
        value = schema.get("default")
    if isinstance(value, Mapping):
        out = dict(value)
        for key, inner in properties(schema).items():
            if key not in out and inner.get("default") is not None:
                out[key] = inner["default"]
        for key, child in list(out.items()):
            if (known := field_schema(schema, key)) is not None:
                out[key] = defaulted(child, known)
                if out[key] is None and not known.get("nullable"):
                    del out[key]
        return out
    if isinstance(value, list | tuple) and (items := inner_schema(schema, "items")) is not None:
        return [defaulted(one, items) for one in value]
    if isinstance(value, float) and schema.get("type") == "integer" and value.is_integer():
        return int(value)  # Go clients cannot decode 1.0 into an integer
    return value
