"""Validate a value against the OpenAPI keywords of a schema.

An update is ratcheted: a value that it leaves unchanged is accepted even if the schema has become
stricter. See: k8s.io/kube-openapi ``pkg/validation/validate``.
"""

from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import Any

from kcm_lite.api.custom.formats import has_format, known_format
from kcm_lite.api.custom.patterns import matches
from kcm_lite.api.custom.tree import (
    INT_OR_STRING,
    NO_PATH,
    Previous,
    Schema,
    children,
    identity,
    join,
    properties,
)
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote, to_json
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.validation.field import (
    Causes,
    Shown,
    invalid,
    not_supported,
    required,
    too_long,
    too_many,
)

_TYPE_NAMES = {str: "string", bool: "boolean", int: "integer", float: "number", type(None): "null"}
_MAX_FLOAT32 = 3.4028235e38


def validate_value(
    value: Any, schema: Schema, at: str = "", old: Previous | None = None, *, under: str = ""
) -> Causes:
    """Return the errors in a value.

    Args:
        value: The value, which has been pruned and defaulted.
        old: The stored value, for an update.
        under: A prefix for the errors' fields that, as upstream, does not appear in their messages.
    """
    return [
        replace(cause, field=".".join(filter(None, (under, cause.field.lstrip(".")))) or NO_PATH)
        for cause in dict.fromkeys(_validate(value, schema, at, old))
    ]


def validate_nulls(value: Any, schema: Schema, at: str = "") -> Iterator[Cause]:
    """Yield an error for each null that defaulting would drop. Server-side apply keeps them."""
    for _, child, inner, path in children(value, schema, at):
        if child is None and inner.get("default") is None:
            yield from _check_type(child, inner, path)
        yield from validate_nulls(child, inner, path)


def _validate(value: Any, schema: Schema, at: str, old: Previous | None) -> Causes:
    causes = list(_check_type(value, schema, at))
    if value is not None:
        causes += _check_operators(value, schema, at, old)
    if isinstance(value, str):
        causes += _check_string(value, schema, at)
    elif type(value) in (int, float):
        causes += _check_number(value, schema, at)
    elif isinstance(value, list | tuple):
        causes += _check_list(value, schema, at, old)
    if (allowed := schema.get("enum")) and not any(_equal(value, one) for one in allowed):
        names = [one if isinstance(one, str) else to_json(one) for one in allowed]
        causes.append(not_supported(at, value, names))
    if isinstance(value, Mapping):
        causes += _check_object(value, schema, at, old)
    return [] if causes and old is not None and old.equals(value) else causes


def _equal(value: Any, allowed: Any) -> bool:
    if isinstance(value, Mapping | list | tuple):
        return identity(value) == identity(allowed)  # in Go, a nested 1.0 differs from 1
    return value is not None and json_equal(value, allowed)


def _type_name(value: Any) -> str:
    return _TYPE_NAMES.get(type(value)) or ("object" if isinstance(value, Mapping) else "array")


def _is_whole(number: float) -> bool:
    """Whether a float is an integer, apart from a rounding error."""
    return abs(number) < 2**53 and abs(number - round(number)) <= 1e-9 * abs(round(number))


def _check_type(value: Any, schema: Schema, at: str) -> Iterator[Cause]:
    types = ("integer", "string") if schema.get(INT_OR_STRING) else (schema.get("type"),)
    found = _type_name(value)
    if found in types or not types[0] or (value is None and schema.get("nullable")):
        return
    if found == "integer" and "number" in types:
        return
    if found == "number" and "integer" in types and _is_whole(value):
        return
    if (name := known_format(schema)) and found not in ("string", "array", "null"):
        yield _wrong_type(at, name, {"integer": "int64", "number": "float64"}.get(found, ""))
    else:
        yield _wrong_type(at, ",".join(map(str, types)), found)


def _wrong_type(at: str, expected: str, found: str) -> Cause:
    cause = invalid(at, found, f"{at} in body must be of type {expected}: {quote(found)}")
    return replace(cause, reason="FieldValueTypeInvalid")


def _check_operators(value: Any, schema: Schema, at: str, old: Previous | None) -> Iterator[Cause]:
    """Check ``anyOf``, ``oneOf``, ``allOf`` and ``not``."""
    for keyword in ("anyOf", "oneOf", "allOf"):
        if not (options := schema.get(keyword)):
            continue
        results = [_validate(value, option, at, old) for option in options]
        valid = results.count([])
        if keyword == "allOf" and valid < len(options):
            yield from (cause for result in results for cause in result)
            none = "" if valid else ". None validated"
            yield _pathless(f"{quote(at)} must validate all the schemas (allOf){none}")
        elif keyword == "anyOf" and not valid:
            yield _pathless(f"{quote(at)} must validate at least one schema (anyOf)")
        elif keyword == "oneOf" and valid != 1:
            found = f"Found {valid} valid alternatives" if valid else "Found none valid"
            yield _pathless(f"{quote(at)} must validate one and only one schema (oneOf). {found}")
        if keyword != "allOf" and not valid:
            coverage = [_coverage(value, option) for option in options]
            yield from results[coverage.index(max(coverage))]
    if (negated := schema.get("not")) is not None and not _validate(value, negated, at, old):
        yield _pathless(f"{quote(at)} must not validate the schema (not)")


def _coverage(value: Any, schema: Schema) -> int:
    """Count the parts of a value that a schema describes, to find the closest alternative."""
    typed = bool(schema.get("type")) and not any(_check_type(value, schema, ""))
    return typed + sum(1 + _coverage(one, of) for _, one, of, _ in children(value, schema, ""))


def _pathless(detail: str) -> Cause:
    return invalid("", "", detail)


def _check_string(value: str, schema: Schema, at: str) -> Iterator[Cause]:
    if len(value) > (maximum := schema.get("maxLength", len(value))):
        yield too_long(at, maximum)
    elif len(value) < (minimum := schema.get("minLength", 0)):
        yield invalid(at, value, f"{at} in body should be at least {minimum} chars long")
    elif (pattern := schema.get("pattern")) and not matches(pattern, value):
        yield invalid(at, value, f"{at} in body should match '{pattern}'")
    if (name := known_format(schema)) and not has_format(value, name):
        yield _wrong_type(at, name, value)


def _check_number(value: float, schema: Schema, at: str) -> Iterator[Cause]:
    if problem := _out_of_range(value, schema):
        yield _pathless(f"Checked value must be of type {problem} in {at}")
    shown = Shown(_go_number(value))
    # Upstream converts a limit to the type of the value, so an integer sees no fraction.
    convert = int if isinstance(value, int) else float
    if (step := schema.get("multipleOf")) is not None:
        if (step := convert(step)) <= 0:
            yield invalid(at, step, f"factor MultipleOf declared for {at} must be positive: {step}")
        elif value % step if isinstance(value, int) else not _is_whole(value / step):
            yield invalid(at, shown, f"{at} in body should be a multiple of {_go_number(step)}")
    for keyword, word, sign in ("Minimum", "greater", 1), ("Maximum", "less", -1):
        if (limit := schema.get(keyword.lower())) is None:
            continue
        limit, exclusive = convert(limit), schema.get(f"exclusive{keyword}")
        if value * sign < limit * sign or (exclusive and value == limit):
            relation = f"{word} than" if exclusive else f"{word} than or equal to"
            yield invalid(at, shown, f"{at} in body should be {relation} {_go_number(limit)}")


def _out_of_range(value: float, schema: Schema) -> str:
    """Return the name of a schema's number type if the value does not fit into it."""
    kind, name = schema.get("type"), known_format(schema)
    limit = 2**31 if name == "int32" else 2**63
    if kind == "integer" and not -limit <= value < limit:
        return f"integer with format {name}" if name else "integer (default format)"
    return "number with format float" if name == "float" and abs(value) > _MAX_FLOAT32 else ""


def _go_number(number: float) -> str:
    """Format a number as Go's ``%v`` does."""
    if isinstance(number, int):
        return str(number)
    exact = Decimal(repr(number)).normalize()
    decimals = len(exact.as_tuple().digits) - 1
    return f"{exact:f}" if -4 <= exact.adjusted() < 6 else f"{number:.{decimals}e}"


def _check_list(value: Any, schema: Schema, at: str, old: Previous | None) -> Iterator[Cause]:
    for i, item, inner, path in children(value, schema, at):
        yield from _validate(item, inner, path, old and old.child(i, item))
    if len(value) < (minimum := schema.get("minItems", 0)):
        yield invalid(at, len(value), f"{at} in body should have at least {minimum} items")
    if len(value) > (maximum := schema.get("maxItems", len(value))):
        yield too_many(at, len(value), maximum)
    if schema.get("uniqueItems") and len(set(map(identity, value))) < len(value):
        yield invalid(at, value, f"{at} in body shouldn't contain duplicates")


def _check_object(value: Any, schema: Schema, at: str, old: Previous | None) -> Iterator[Cause]:
    if len(value) < (minimum := schema.get("minProperties", 0)):
        yield invalid(at, len(value), f"{at} in body should have at least {minimum} properties")
    if len(value) > (maximum := schema.get("maxProperties", len(value))):
        yield too_many(at, len(value), maximum)
    if schema.get("additionalProperties") is False:
        for key in value:
            if key not in properties(schema):
                yield invalid(at, key, f"{at}.{key} in body is a forbidden property")
    for key, child, inner, _ in children(value, schema, at):
        yield from _validate(child, inner, join(at, key), old and old.child(key, child))
    for name in schema.get("required") or ():
        if name not in value:
            yield required(join(at, name))
