"""Apply OpenAPI schemas to custom resources: defaulting, pruning and validation.

CEL validation rules (``x-kubernetes-validations``) are not evaluated.
See: k8s.io/apiextensions-apiserver ``pkg/apiserver/schema`` and ``validation``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api._patterns import matches
from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.field import invalid, not_supported, required, too_long, too_many

Schema = Mapping[str, Any]

HEAD = ("apiVersion", "kind", "metadata")
"""The fields that the API server handles itself for every object."""

TYPES: Mapping[str, tuple[type, ...]] = {
    "object": (Mapping,),
    "array": (list, tuple),
    "string": (str,),
    "integer": (int,),
    "number": (int, float),
    "boolean": (bool,),
}


def _below(value: Any, schema: Schema) -> Iterator[tuple[str, Any, Schema]]:
    """Yield (path segment, value, schema) for each child that the schema describes."""
    if isinstance(value, Mapping):
        known, others = schema.get("properties") or {}, schema.get("additionalProperties")
        for key, one in value.items():
            inner = known.get(key, others if isinstance(others, Mapping) else None)
            if inner is not None:
                yield key, one, inner
    elif isinstance(value, list | tuple) and isinstance(items := schema.get("items"), Mapping):
        for i, one in enumerate(value):
            yield f"[{i}]", one, items


def _join(at: str, step: str) -> str:
    return f"{at}{step}" if not at or step.startswith("[") else f"{at}.{step}"


def unknown(value: Any, schema: Schema, at: str = "") -> Iterator[str]:
    """Yield the paths of fields that the schema does not declare."""
    if schema.get("x-kubernetes-preserve-unknown-fields"):
        known = schema.get("properties") or {}
        value = {k: v for k, v in value.items() if k in known} if isinstance(value, Mapping) else ()
    elif isinstance(value, Mapping) and not schema.get("additionalProperties"):
        known = schema.get("properties") or {}
        own = HEAD if not at or schema.get("x-kubernetes-embedded-resource") else ()
        yield from (_join(at, key) for key in value if key not in known and key not in own)
    for step, one, inner in _below(value, schema):
        if at or step not in HEAD:
            yield from unknown(one, inner, _join(at, step))


def pruned(value: Any, schema: Schema, *, root: bool = True) -> Any:
    """Return the value with undeclared fields pruned."""
    if schema.get("x-kubernetes-preserve-unknown-fields") and not schema.get("properties"):
        return value
    inner = {step: (one, of) for step, one, of in _below(value, schema)}
    if isinstance(value, Mapping):
        if schema.get("additionalProperties") is True:
            return value
        own = HEAD if root or schema.get("x-kubernetes-embedded-resource") else ()
        keep = schema.get("x-kubernetes-preserve-unknown-fields")
        return {
            key: pruned(*inner[key], root=False) if key in inner and key not in own else one
            for key, one in value.items()
            if key in inner or key in own or keep
        }
    if isinstance(value, list | tuple) and inner:
        return [pruned(one, of, root=False) for one, of in inner.values()]
    return value


def defaulted(value: Any, schema: Schema) -> Any:
    """Apply the schema's defaults, and drop nulls from fields that are not nullable."""
    if isinstance(value, Mapping):
        known = schema.get("properties") or {}
        out = dict(value)
        for key, inner in known.items():
            if "default" in inner and (
                key not in out or (out[key] is None and not inner.get("nullable"))
            ):
                out[key] = inner["default"]
        for key, one, inner in list(_below(out, schema)):
            if one is None and not inner.get("nullable"):
                del out[key]
            else:
                out[key] = defaulted(one, inner)
        return out
    if isinstance(value, list | tuple) and isinstance(items := schema.get("items"), Mapping):
        default = None if items.get("nullable") else items.get("default")
        return [defaulted(default if one is None else one, items) for one in value]
    return value


def check(value: Any, schema: Schema, at: str = "") -> Iterator[Cause]:
    """Validate a value against a schema and yield the errors."""
    if value is None and schema.get("nullable"):
        return
    body = f"{at} in body"
    if schema.get("x-kubernetes-int-or-string"):
        if not isinstance(value, int | str) or isinstance(value, bool):
            yield _wrong_type(at, value, "integer,string")
            return
    elif (kind := schema.get("type")) and not _has_type(value, kind):
        yield _wrong_type(at, value, kind)
        return
    if isinstance(value, Mapping):
        for name in schema.get("required") or ():
            if name not in value:
                yield required(_join(at, name))
        if len(value) > (most := schema.get("maxProperties", len(value))):
            yield invalid(at, value, f"{body} should have at most {most} properties")
    elif isinstance(value, str):
        yield from _check_text(value, schema, at)
    elif isinstance(value, int | float) and not isinstance(value, bool):
        yield from _check_number(value, schema, at)
    elif isinstance(value, list | tuple):
        if len(value) > (most := schema.get("maxItems", len(value))):
            yield too_many(at, len(value), most)
        if len(value) < (least := schema.get("minItems", 0)):
            yield invalid(at, value, f"{body} should have at least {least} items")
        if schema.get("uniqueItems") and any(one in value[:i] for i, one in enumerate(value)):
            yield invalid(at, value, f"{body} shouldn't contain duplicates")
    if (allowed := schema.get("enum")) is not None and value not in allowed:
        yield not_supported(at, value, [str(one) for one in allowed])
    for step, one, inner in _below(value, schema):
        yield from check(one, inner, _join(at, step))


def _has_type(value: Any, kind: str) -> bool:
    if isinstance(value, bool):
        return kind == "boolean"
    if kind == "integer" and isinstance(value, float):
        return value.is_integer()
    return isinstance(value, TYPES.get(kind, (object,)))


def _wrong_type(at: str, value: Any, kind: str) -> Cause:
    names = {str: "string", bool: "boolean", int: "integer", float: "number", type(None): "null"}
    found = names.get(type(value), "array" if isinstance(value, list | tuple) else "object")
    text = f'Invalid value: "{found}": {at} in body must be of type {kind}: "{found}"'
    return Cause(reason="FieldValueTypeInvalid", message=text, field=at or "<nil>")


def _check_text(value: str, schema: Schema, at: str) -> Iterator[Cause]:
    if len(value) > (most := schema.get("maxLength", len(value))):
        yield too_long(at, most)
    if len(value) < (least := schema.get("minLength", 0)):
        yield invalid(at, value, f"{at} in body should be at least {least} chars long")
    pattern = schema.get("pattern")
    if pattern and not matches(pattern, value):
        yield invalid(at, value, f"{at} in body should match '{pattern}'")


def _check_number(value: float, schema: Schema, at: str) -> Iterator[Cause]:
    body = f"{at} in body should be"
    least, most = schema.get("minimum"), schema.get("maximum")
    if least is not None:
        above = schema.get("exclusiveMinimum")
        if value < least or (above and value == least):
            yield invalid(
                at, value, f"{body} greater than {'' if above else 'or equal to '}{least}"
            )
    if most is not None:
        below = schema.get("exclusiveMaximum")
        if value > most or (below and value == most):
            yield invalid(at, value, f"{body} less than {'' if below else 'or equal to '}{most}")
    if (step := schema.get("multipleOf")) and value % step:
        yield invalid(at, value, f"{body} a multiple of {step}")
