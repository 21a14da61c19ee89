"""Validate the schema in a CRD: its keywords, list types and defaults.

See: k8s.io/apiextensions-apiserver ``pkg/apis/apiextensions/validation``.
"""

from collections.abc import Iterator

from kcm_lite.api.custom.extensions import validate_embedded
from kcm_lite.api.custom.schemas import TYPES, unknown
from kcm_lite.api.custom.structural import must_be, validate_structural
from kcm_lite.api.custom.tree import (
    EMBEDDED,
    HEAD,
    LIST_KEYS,
    LIST_TYPE,
    MAP_TYPE,
    PRESERVE,
    VALIDATIONS,
    Schema,
    has_rules,
    inner_schema,
    properties,
    subschemas,
)
from kcm_lite.api.custom.values import validate_value
from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.field import Causes, Shown, forbidden, invalid, not_supported, required

_UNSUPPORTED = ("id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref")

_AT_ROOT_WITH_STATUS = (
    *("description", "type", "format", "title", "maximum", "exclusiveMaximum", "minimum"),
    *("exclusiveMinimum", "maxLength", "minLength", "pattern", "maxItems", "minItems"),
    *("uniqueItems", "multipleOf", "required", "items", "properties", "externalDocs", "example"),
    *(PRESERVE, VALIDATIONS),
)
"""The keywords that cannot constrain the status, which is validated on its own."""


def validate_schema(root: Schema, path: str, *, has_status: bool) -> Causes:
    """Validate the ``openAPIV3Schema`` of a version."""
    causes = list(_validate_root(root, path, has_status=has_status))
    everything = list(subschemas(root, path))
    # With an unsupported keyword, the schema has no structure that could be checked.
    if not any(any(_validate_supported(schema, where)) for schema, where in everything):
        causes += validate_structural(root, path) or _validate_defaults(root, path, resource=True)
    for schema, where in everything:
        causes += _validate_keywords(schema, where)
    if not causes and any(schema.get("$schema") for schema, _ in everything):
        causes.append(invalid(path, "", "OpenAPIV3Schema 'schema' is not supported"))
    if not causes and has_rules(root):
        from kcm_lite.api.custom.cel.definition import validate_rules  # few clusters need it

        causes += validate_rules(root, path)
    return causes


def _validate_root(root: Schema, path: str, *, has_status: bool) -> Iterator[Cause]:
    if has_status:
        where = "at the root of the schema if the status subresource is enabled"
        keywords = {key for key, value in root.items() if value or value is not False}
        if root.get("type") not in (None, "", "object"):
            detail = f'only "object" is allowed as the type {where}'
            yield invalid(f"{path}.type", root["type"], detail)
        elif others := sorted(keywords - {*_AT_ROOT_WITH_STATUS, "$schema"}):
            names = [key[0].upper() + key[1:] for key in _AT_ROOT_WITH_STATUS[:-2]]
            allowed = " ".join([*names, "XPreserveUnknownFields", "XValidations"])
            detail = f"only [{allowed}] fields are allowed {where}"
            yield invalid(path, Shown(", ".join(others)), detail)
    if root.get("nullable"):
        yield forbidden(f"{path}.nullable", "nullable cannot be true at the root")
    for name in HEAD:
        head = properties(root).get(name) or {}
        for schema, where in subschemas(head, f"{path}.properties[{name}]"):
            if schema.get("default") is not None:
                yield forbidden(f"{where}.default", f"must not be set in top-level {name}")


def _validate_supported(schema: Schema, path: str) -> Iterator[Cause]:
    for keyword in _UNSUPPORTED:
        if schema.get(keyword) or schema.get(keyword) is False:
            yield forbidden(f"{path}.{keyword}", f"{keyword} is not supported")
    if isinstance(schema.get("items"), list | tuple):
        yield forbidden(f"{path}.items", "items must be a schema object and not an array")
    if schema.get(PRESERVE) is False:
        yield invalid(f"{path}.{PRESERVE}", False, "must be true or undefined")


def _validate_keywords(schema: Schema, path: str) -> Iterator[Cause]:
    if (kind := schema.get("type")) and kind not in TYPES:
        yield not_supported(f"{path}.type", kind, sorted(TYPES))
    if kind == "null":
        detail = "type cannot be set to null, use nullable as an alternative"
        yield forbidden(f"{path}.type", detail)
    yield from _validate_supported(schema, path)
    if schema.get("uniqueItems"):
        detail = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"
        yield forbidden(f"{path}.uniqueItems", detail)
    if properties(schema) and schema.get("additionalProperties", True) is not True:
        detail = "additionalProperties and properties are mutual exclusive"
        yield forbidden(f"{path}.additionalProperties", detail)
    for keyword, expected, values in (
        (MAP_TYPE, "object", ("atomic", "granular")),
        (LIST_TYPE, "array", ("atomic", "set", "map")),
    ):
        if keyword in schema and kind != expected:
            yield must_be(f"{path}.type", kind, f"must be {expected} if {keyword} is specified")
        if schema.get(keyword, values[0]) not in values:
            yield not_supported(f"{path}.{keyword}", schema[keyword], values)
    yield from _validate_list(schema, path)


def _validate_list(schema: Schema, path: str) -> Iterator[Cause]:
    list_type, items = schema.get(LIST_TYPE), inner_schema(schema, "items")
    if schema.get(LIST_KEYS) and list_type != "map":
        yield must_be(f"{path}.{LIST_TYPE}", list_type, f"must be map if {LIST_KEYS} is non-empty")
    if list_type == "map":
        yield from _validate_map_list(schema, path)
    if list_type not in ("set", "map") or items is None:
        return
    if list_type == "set":
        detail = f"must be atomic as item of a list with {LIST_TYPE}=set"
        if items.get("type") == "array" and items.get(LIST_TYPE, "atomic") != "atomic":
            yield invalid(f"{path}.items.{LIST_TYPE}", items[LIST_TYPE], detail)
        if items.get("type") == "object" and items.get(MAP_TYPE) != "atomic":
            yield invalid(f"{path}.items.{MAP_TYPE}", items.get(MAP_TYPE), detail)
    if items.get("nullable"):
        detail = f"cannot be nullable when {LIST_TYPE} is {list_type}"
        yield forbidden(f"{path}.items.nullable", detail)


def _validate_map_list(schema: Schema, path: str) -> Iterator[Cause]:
    keys, items = schema.get(LIST_KEYS) or (), inner_schema(schema, "items")
    parent = f"if parent array's {LIST_TYPE} is map"
    if not keys:
        yield required(f"{path}.{LIST_KEYS}", f"must not be empty if {LIST_TYPE} is map")
    if items is None:
        yield required(f"{path}.items", f"must have a schema if {LIST_TYPE} is map")
        return
    if items.get("type") != "object":
        yield invalid(f"{path}.items.type", items.get("type", ""), f"must be object {parent}")
        return
    if len(set(keys)) < len(keys):
        yield invalid(f"{path}.{LIST_KEYS}", keys, "must not contain duplicate entries")
    for key in keys:
        where, because = f"{path}.items.properties[{key}]", f"this property is in {LIST_KEYS}, so"
        if (field := properties(items).get(key)) is None:
            detail = "entries must all be names of item properties"
            yield invalid(f"{path}.{LIST_KEYS}", keys, detail)
            continue
        if field.get("type") in ("array", "object"):
            yield invalid(f"{where}.type", "object", f"must be a scalar type {parent}")
        if key not in (items.get("required") or ()) and field.get("default") is None:
            detail = f"{because} it must have a default or be a required property"
            yield required(f"{where}.default", detail)
        if field.get("nullable"):
            yield forbidden(f"{where}.nullable", f"{because} it cannot be nullable")


def _validate_defaults(
    schema: Schema, path: str, *, resource: bool = False, in_metadata: bool = False
) -> Causes:
    """Check that each default is a valid value. As upstream, skip the values of maps."""
    causes: Causes = []
    if (default := schema.get("default")) is not None:
        where = f"{path}.default"
        if not in_metadata and any(unknown(default, schema, "" if resource else where)):
            causes.append(invalid(where, default, "must not have unknown fields"))
        embedded = list(validate_embedded(default, schema, where))
        causes += embedded or validate_value(default, schema, under=where)
    if (items := inner_schema(schema, "items")) is not None:
        causes += _validate_defaults(items, f"{path}.items", in_metadata=in_metadata)
    for name, inner in properties(schema).items():
        inside = in_metadata or (name in HEAD and bool(resource or schema.get(EMBEDDED)))
        causes += _validate_defaults(inner, f"{path}.properties[{name}]", in_metadata=inside)
    return causes
