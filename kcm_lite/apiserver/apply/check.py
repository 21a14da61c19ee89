"""Reject a server-side apply that has fields that no manager could own, or invalid nulls.

An unknown field has no type, and two list items with the same key have the same path, so these
checks do not depend on ``fieldValidation``.

See: ``sigs.k8s.io/structured-merge-diff`` (``typed/validate.go``).
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.codec.fieldtable import field_types, is_struct
from kcm_lite.api.custom.tree import undeclared
from kcm_lite.api.custom.versions import in_version, null_errors
from kcm_lite.api.errors import BadRequest, StatusError
from kcm_lite.api.golang import to_json
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.apply.fieldmanager import (
    FieldType,
    children,
    field_type,
    format_path,
    item_type,
    root_of,
)
from kcm_lite.apiserver.apply.versions import UNDECLARED
from kcm_lite.apiserver.registry import invalid

_DUPLICATE = "duplicate entries for key"


def check_manifest(request: Request) -> None:
    """Check the manifest of a server-side apply.

    Raises:
        BadRequest: It sets ``managedFields``.
        StatusError: It has an unknown field, a value of the wrong type or a duplicate list item.
            As upstream, the code is 500.
    """
    body = request.body
    if not isinstance(body, Mapping):
        return  # decoding rejects it
    if isinstance(meta := body.get("metadata"), Mapping) and meta.get("managedFields") is not None:
        raise BadRequest("metadata.managedFields must be nil")
    kind, version, schema = request.type, request.api_version, None
    if request.subresource == "scale":
        kind, version = Scale, ""
    else:
        schema = in_version(resource_of(kind), version).schema
    if body.get("kind", kind.KIND) != kind.KIND:
        return  # decoding has the better message
    unknown = sorted(undeclared(body, schema)) if schema else []
    errors = [f".{path}: {UNDECLARED}" for path in unknown]
    errors += _errors(body, root_of(kind, version), "")
    if errors:
        name = f"{request.namespace}/{request.name}"
        group, _, short = (version or kind.API_VERSION).rpartition("/")
        subject = f"{name}; {group}/{short}, Kind={kind.KIND}"
        text = errors[0] if len(errors) == 1 else "\n  ".join(["errors:", *errors])
        raise StatusError(f"failed to create typed patch object ({subject}): {text}")


def repeated_items(manifest: Mapping[str, Any], root: FieldType) -> list[str]:
    """Return the errors about list items that have the same key, which other writes accept."""
    return [error for error in _errors(manifest, root, "") if f": {_DUPLICATE} " in error]


def _errors(value: Any, part: FieldType, at: str) -> Iterator[str]:
    """Yield wrong types and duplicate list items, and the unknown fields of a built-in kind."""
    if value is not None and (problem := _mismatch(value, part)):
        yield f"{at}: {problem}"
    elif isinstance(value, Mapping):
        name = part.type
        declared = field_types(name) if isinstance(name, str) and is_struct(name) else value
        for key, item in value.items():
            if key not in declared:
                yield f"{at}.{key}: {UNDECLARED}"
            else:
                yield from _errors(item, field_type(part.type, key), f"{at}.{key}")
    elif isinstance(value, list | tuple):
        steps: set[str] = set()
        for i, item in enumerate(value):
            keyed = children([item], part)
            step = format_path(tuple(keyed)) if keyed else f"[{i}]"
            if step in steps:
                yield f"{at}: {_DUPLICATE} {step}"
            steps.add(step)
            yield from _errors(item, item_type(part), at + step)


def _mismatch(value: Any, part: FieldType) -> str:
    """Describe a value of the wrong JSON type, in the way that Go prints it."""
    name = part.type
    if not isinstance(name, str):
        name = name.get("type") or ""
    elif name[:2] in ("[]", "{}") or is_struct(name):
        name = "array" if name[:2] == "[]" else "object"
    elif name == "object":  # a field that holds any JSON value
        return ""
    text = value if isinstance(value, str) else to_json(value)
    match name:
        case "string" | "bytes" if not isinstance(value, str):
            return f"expected string, got &value.valueUnstructured{{Value:{text}}}"
        case "int32" | "int64" | "integer" | "number" if type(value) not in (int, float):
            found = {str: "string", bool: "bool"}.get(type(value), text)
            return f"expected numeric (int or float), got {found}"
        case "bool" | "boolean" if not isinstance(value, bool):
            return f"expected boolean, got &{{{text}}}"
        case "array" if not isinstance(value, list | tuple):
            return f"expected list, got &{{{text}}}"
        case "object" if not isinstance(value, Mapping):
            return f"expected map, got &{{{text}}}"
    return ""


def reject_nulls(request: Request, merged: Object) -> None:
    """Raise `Invalid` if a field that is not nullable and has no default is null.

    This applies to the merged custom resource. Other writes drop such nulls.
    """
    if causes := null_errors(in_version(resource_of(merged), request.api_version), merged):
        raise invalid(request.type, merged.metadata.name, causes)
