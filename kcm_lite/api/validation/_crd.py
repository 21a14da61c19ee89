"""Validate the parts of a CRD that the server uses to handle its custom resources.

See: k8s.io/apiextensions-apiserver ``pkg/apis/apiextensions/validation``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api._patterns import syntax_error, unavailable_warning
from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.field import forbidden, invalid, required

JSON = Mapping[str, Any]

COLUMN_TYPES = ("boolean", "date", "integer", "number", "string")

SCALE_PATHS = {
    "specReplicasPath": (".spec",),
    "statusReplicasPath": (".status",),
    "labelSelectorPath": (".spec", ".status"),
}


def _validate_name(name: str | None, path: str, *, mixed_case: bool = False) -> Iterator[Cause]:
    """Validate a kind, a plural or the name of a version."""
    if not name:
        yield required(path)
    elif not re.fullmatch("[a-z]([-a-z0-9]{0,61}[a-z0-9])?", name.lower() if mixed_case else name):
        letters = "letters" if mixed_case else "lowercase letters"
        detail = (
            f"at most 63 {letters}, digits or '-', starting with a letter and not ending in '-'"
        )
        yield invalid(path, name, f"must be a DNS-1035 label: {detail}")


def validate_crd_spec(spec: JSON, path: str) -> list[Cause]:
    """Validate the names of a CRD, and the schema, subresources and columns of each version."""
    names = spec.get("names") or {}
    causes = [
        *_validate_name(names.get("plural"), f"{path}.names.plural"),
        *_validate_name(names.get("kind"), f"{path}.names.kind", mixed_case=True),
    ]
    for i, version in enumerate(spec.get("versions") or ()):
        causes += _validate_version(version, f"{path}.versions[{i}]")
    return causes


def _validate_version(version: JSON, path: str) -> Iterator[Cause]:
    yield from _validate_name(version.get("name"), f"{path}.name")
    if schema := (version.get("schema") or {}).get("openAPIV3Schema"):
        yield from _validate_schema(schema, f"{path}.schema.openAPIV3Schema")
    if (scale := (version.get("subresources") or {}).get("scale")) is not None:
        yield from _validate_scale(scale, f"{path}.subresources.scale")
    for i, column in enumerate(version.get("additionalPrinterColumns") or ()):
        yield from _validate_column(column, f"{path}.additionalPrinterColumns[{i}]")
    for i, field in enumerate(version.get("selectableFields") or ()):
        yield from _validate_path(field.get("jsonPath"), f"{path}.selectableFields[{i}].jsonPath")


def skipped_checks(schema: JSON) -> list[str]:
    """Return a warning if a schema has patterns that this installation cannot check."""
    warning = unavailable_warning() if schema else ""
    if warning and any(inner.get("pattern") for inner, _, _ in subschemas(schema)):
        return [warning]
    return []


def subschemas(
    schema: JSON, path: str = "", *, structural: bool = True
) -> Iterator[tuple[JSON, str, bool]]:
    """Yield a schema and every schema in it, with its path and whether it declares a field.

    Schemas under ``allOf``, ``anyOf``, ``oneOf`` and ``not`` only constrain declared fields.
    """
    yield schema, path, structural
    for name, inner in (schema.get("properties") or {}).items():
        yield from subschemas(inner, f"{path}.properties[{name}]", structural=structural)
    for key in ("items", "additionalProperties", "not"):
        if isinstance(inner := schema.get(key), Mapping):
            yield from subschemas(inner, f"{path}.{key}", structural=structural and key != "not")
    for key in ("allOf", "anyOf", "oneOf"):
        for i, inner in enumerate(schema.get(key) or ()):
            yield from subschemas(inner, f"{path}.{key}[{i}]", structural=False)


def _validate_schema(root: JSON, root_path: str) -> Iterator[Cause]:
    for schema, path, structural in subschemas(root, root_path):
        if structural and not schema:
            what = "array items" if path.endswith(".items") else "object fields"
            yield required(f"{path}.type", f"must not be empty for specified {what}")
        if isinstance(schema.get("items"), list | tuple):
            yield forbidden(f"{path}.items", "items must be a schema object and not an array")
        if (pattern := schema.get("pattern")) and (error := syntax_error(pattern)):
            detail = f"must be a valid regular expression, but isn't: {error}"
            yield invalid(f"{path}.pattern", pattern, detail)


def _validate_scale(scale: JSON, path: str) -> Iterator[Cause]:
    for name, roots in SCALE_PATHS.items():
        value = scale.get(name)
        if not value:
            if name != "labelSelectorPath":
                yield required(f"{path}.{name}")
        elif not any(value.startswith(f"{root}.") for root in roots):
            under = f"either {' or '.join(roots)}" if roots[1:] else roots[0]
            yield invalid(f"{path}.{name}", value, f"should be a json path under {under}")


def _validate_column(column: JSON, path: str) -> Iterator[Cause]:
    if not column.get("name"):
        yield required(f"{path}.name")
    detail = f"must be one of {','.join(COLUMN_TYPES)}"
    if not column.get("type"):
        yield required(f"{path}.type", detail)
    elif column["type"] not in COLUMN_TYPES:
        yield invalid(f"{path}.type", column["type"], detail)
    yield from _validate_path(column.get("jsonPath"), f"{path}.JSONPath")


def _validate_path(value: str | None, path: str) -> Iterator[Cause]:
    if not value:
        yield required(path)
    elif not value.startswith("."):
        yield invalid(path, value, "must be a simple json path starting with .")
