"""Check that a CRD's schema is structural: it gives every field a type, outside logical operators.

Pruning, defaulting and server-side apply depend on that.
See: k8s.io/apiextensions-apiserver ``pkg/apiserver/schema`` (validation.go, complete.go).
"""

from collections.abc import Iterator

from kcm_lite.api.custom.patterns import syntax_error
from kcm_lite.api.custom.tree import (
    EMBEDDED,
    INT_OR_STRING,
    LIST_KEYS,
    LIST_TYPE,
    MAP_TYPE,
    PRESERVE,
    VALIDATIONS,
    Schema,
    constraints,
    declared,
    inner_schema,
    properties,
)
from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.field import Causes, forbidden, invalid, required, text_of

_INT_OR_STRING_OPTIONS = [{"type": "integer"}, {"type": "string"}]

_NOT_IN_CONSTRAINTS = {
    "empty": ("type", "title", "description", LIST_KEYS, VALIDATIONS),
    "false": ("nullable", PRESERVE, EMBEDDED, INT_OR_STRING),
    "undefined": ("additionalProperties", "default", LIST_TYPE, MAP_TYPE),
}
"""The keywords that cannot appear under a logical operator, by what they must be instead."""


def validate_structural(schema: Schema, path: str) -> Causes:
    """Return the reasons why the schema of a custom resource is not structural."""
    causes = [*_validate_root(schema, path), *_validate_field(schema, path, "at the root")]
    for inner, where in constraints(schema, path):
        causes += _validate_declared(inner, where, schema, path)
    return sorted(causes, key=text_of)


def must_be(path: str, found: str | None, detail: str) -> Cause:
    """Return the error for a keyword that is missing or has the wrong value."""
    return invalid(path, found, detail) if found else required(path, detail)


def _validate_root(schema: Schema, path: str) -> Iterator[Cause]:
    if "additionalProperties" in schema:
        yield forbidden(f"{path}.additionalProperties", "must not be used at the root")
    if schema.get("type") not in (None, "", "object"):
        yield invalid(f"{path}.type", schema["type"], "must be object at the root")
    if not schema.get(EMBEDDED):
        yield from _validate_head(schema, path)
    metadata = properties(schema).get("metadata") or {}
    keywords = {key for key, value in metadata.items() if value not in ("", [], {})}
    keywords -= {"type", "default", "properties", "example", "externalDocs"}
    if keywords or set(properties(metadata)) - {"name", "generateName"}:
        detail = "must not specify anything other than name and generateName"
        yield forbidden(
            f"{path}.properties[metadata]", f"{detail}, but metadata is implicitly specified"
        )


def _validate_head(schema: Schema, path: str) -> Iterator[Cause]:
    for name, expected in ("apiVersion", "string"), ("kind", "string"), ("metadata", "object"):
        if name in properties(schema):
            found = properties(schema)[name].get("type", "")
            if found != expected:
                yield invalid(f"{path}.properties[{name}].type", found, f"must be {expected}")


def _validate_field(schema: Schema, path: str, context: str) -> Iterator[Cause]:
    kind = schema.get("type")
    if kind == "array" and schema.get("items") is None:
        yield required(f"{path}.items", "must be specified")
    if schema.get(EMBEDDED):
        yield from _validate_embedded(schema, path)
    elif not (kind or schema.get(INT_OR_STRING) or schema.get(PRESERVE)):
        yield required(f"{path}.type", f"must not be empty {context}")
    for keyword in (PRESERVE, EMBEDDED):
        if schema.get(INT_OR_STRING) and schema.get(keyword):
            yield invalid(f"{path}.{keyword}", True, f"must be false if {INT_OR_STRING} is true")
    yield from _validate_constraints(_without_int_or_string(schema), path)
    for inner, where in declared(schema, path):
        what = "array items" if where == f"{path}.items" else "object fields"
        yield from _validate_field(inner, where, f"for specified {what}")


def _validate_embedded(schema: Schema, path: str) -> Iterator[Cause]:
    if (kind := schema.get("type")) != "object":
        yield must_be(f"{path}.type", kind, f"must be object if {EMBEDDED} is true")
    if "additionalProperties" in schema:
        yield forbidden(f"{path}.additionalProperties", f"must not be used if {EMBEDDED} is set")
    if not schema.get(PRESERVE) and not properties(schema):
        detail = f"must not be empty if {EMBEDDED} is true without {PRESERVE}"
        yield required(f"{path}.properties", detail)
    yield from _validate_head(schema, path)


def _without_int_or_string(schema: Schema) -> Schema:
    """Remove the two places where a logical operator may name types."""
    if list(schema.get("anyOf") or ()) == _INT_OR_STRING_OPTIONS:
        schema = {**schema, "anyOf": ()}
    first, *rest = schema.get("allOf") or [{}]
    if list(first.get("anyOf") or ()) == _INT_OR_STRING_OPTIONS:
        schema = {**schema, "allOf": [{**first, "anyOf": ()}, *rest]}
    return schema


def _validate_constraints(schema: Schema, path: str) -> Iterator[Cause]:
    if (pattern := schema.get("pattern")) and (error := syntax_error(pattern)):
        detail = f"must be a valid regular expression, but isn't: {error}"
        yield invalid(f"{path}.pattern", pattern, detail)
    for inner, where in constraints(schema, path):
        yield from _validate_constraint(inner, where)


def _validate_constraint(schema: Schema, path: str) -> Iterator[Cause]:
    yield from _validate_constraints(schema, path)
    for expected, keywords in _NOT_IN_CONSTRAINTS.items():
        for keyword in keywords:
            if schema.get(keyword) or (expected == "undefined" and schema.get(keyword) is not None):
                yield forbidden(f"{path}.{keyword}", f"must be {expected} to be structural")
    if "metadata" in properties(schema):
        yield forbidden(f"{path}.properties[metadata]", "must not be specified in a nested context")
    for inner, where in declared(schema, path):
        if where != f"{path}.additionalProperties":
            yield from _validate_constraint(inner, where)


def _validate_declared(
    constraint: Schema, at: str, schema: Schema | None, path: str
) -> Iterator[Cause]:
    """Check that every field that a constraint mentions is declared outside of it."""
    if schema is None:
        yield required(path, f"because it is defined in {at}")
        return
    for inner, where in constraints(constraint, at):
        yield from _validate_declared(inner, where, schema, path)
    if (items := inner_schema(constraint, "items")) is not None:
        outer = inner_schema(schema, "items")
        yield from _validate_declared(items, f"{at}.items", outer, f"{path}.items")
    for name, inner in properties(constraint).items():
        step = f".properties[{name}]"
        yield from _validate_declared(inner, at + step, properties(schema).get(name), path + step)
