"""Validate the rules in a CRD: their fields, whether they compile, and their cost.

See: k8s.io/apiextensions-apiserver ``pkg/apis/apiextensions/validation``.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES
from kcm_lite.api.custom.cel import unavailable_warning
from kcm_lite.api.custom.cel.compiler import CompileError
from kcm_lite.api.custom.cel.cost import min_bytes
from kcm_lite.api.custom.cel.rules import Rule, Validator
from kcm_lite.api.custom.cel.values import Unsupported
from kcm_lite.api.custom.tree import (
    EMBEDDED,
    LIST_TYPE,
    VALIDATIONS,
    Previous,
    Schema,
    declared,
    resolve,
    subschemas,
)
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.notices import skip
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required

MAX_RULE_COST, MAX_SCHEMA_COST = 10_000_000, 100_000_000

_REASONS = ("FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired")
_EXPRESSIONS = {
    "rule": ("bool", "compilation failed", "cel expression must evaluate to a bool"),
    "messageExpression": (
        "string",
        "messageExpression compilation failed",
        "messageExpression must evaluate to a string",
    ),
}
"""The type of each expression's result, and the messages for an invalid one and a wrong type."""


def validate_rules(root: Schema, path: str) -> Causes:
    """Validate the rules in a structural schema, and check its defaults against them."""
    causes = [
        cause
        for schema, where in subschemas(root, path)
        for i, fields in enumerate(schema.get(VALIDATIONS) or ())
        for cause in _validate_fields(fields, schema, f"{where}.{VALIDATIONS}[{i}]")
    ]
    if causes:
        return causes
    if warning := unavailable_warning():
        skip(warning)
        return []
    costs: dict[str, int] = {}
    root = {**root, EMBEDDED: True}  # rules at the root see the object's type and name
    causes += _compile_all(root, path, 1, "", costs)
    causes += _validate_total_cost(costs, path)
    return causes or list(_validate_defaults(root, path))


def _validate_fields(fields: Mapping[str, Any], schema: Schema, path: str) -> Iterator[Cause]:
    rule, message = (fields.get("rule") or "").strip(), fields.get("message") or ""
    if not rule:
        yield required(f"{path}.rule", "rule is not specified")
    elif message.isspace():
        yield invalid(f"{path}.message", message, "must be non-empty if specified")
    elif {"\n", "\r"} & set(message.strip()):
        yield invalid(f"{path}.message", message, "must not contain line breaks")
    elif {"\n", "\r"} & set(rule) and not message:
        yield required(f"{path}.message", "message must be specified if rule contains line breaks")
    if (fields.get("messageExpression") or "").isspace():
        detail = "messageExpression must be non-empty if specified"
        yield required(f"{path}.messageExpression", detail)
    if fields.get("reason", _REASONS[0]) not in _REASONS:
        yield not_supported(f"{path}.reason", fields["reason"], _REASONS)
    try:
        resolve(fields.get("fieldPath") or "", schema)
    except ValueError:
        yield invalid(f"{path}.fieldPath", fields["fieldPath"], "must be a valid path")


def _compile_all(
    schema: Schema, path: str, count: int | None, unkeyed: str, costs: dict[str, int]
) -> Iterator[Cause]:
    """Compile the rules at and below a schema.

    Args:
        count: How many values of the schema an object can have, or None if that is unbounded.
        unkeyed: The path of the outermost enclosing list whose items have no keys.
        costs: Receives the cost of each expression, by path.
    """
    for i, fields in enumerate(schema.get(VALIDATIONS) or ()):
        times = MAX_REQUEST_BYTES // (min_bytes(schema) + 1) if count is None else count
        where = f"{path}.{VALIDATIONS}[{i}]"
        yield from _compile(Rule(fields, schema), where, times, unkeyed, costs)
    for inner, where in declared(schema, path):
        is_item = where == f"{path}.items"
        limit = 1
        if is_item or where == f"{path}.additionalProperties":
            limit = schema.get("maxItems" if is_item else "maxProperties", -1)
        inner_count = None if count is None or limit < 0 else count * limit
        inner_unkeyed = unkeyed or (path if is_item and schema.get(LIST_TYPE) != "map" else "")
        yield from _compile_all(inner, where, inner_count, inner_unkeyed, costs)


def _compile(
    rule: Rule, path: str, times: int, unkeyed: str, costs: dict[str, int]
) -> Iterator[Cause]:
    for key, (expected, failed, wrong_type) in _EXPRESSIONS.items():
        if not (source := rule.fields.get(key)):
            continue
        where = f"{path}.{key}"
        try:
            program = rule.compile(key)
        except CompileError as error:
            yield invalid(where, source, f"{failed}: {error}")
            return
        except Unsupported as error:
            skip(f"kcm-lite did not check the CEL expression {quote(source)}: {error}")
            return
        if program.result_type not in (expected, ""):
            yield invalid(where, source, wrong_type)
            return
        costs[where] = program.cost * (times if key == "rule" else 1)
        if costs[where] > MAX_RULE_COST:
            yield forbidden(
                where, _over_budget(f"estimated {key} cost", costs[where], MAX_RULE_COST)
            )
        if key == "rule" and program.uses_old_self and unkeyed:
            detail = "oldSelf cannot be used on the uncorrelatable portion of the schema within"
            yield invalid(where, source, f"{detail} {unkeyed}")
        elif key == "rule" and not program.uses_old_self and "optionalOldSelf" in rule.fields:
            detail = "may not be set if oldSelf is not used in rule"
            yield invalid(f"{path}.optionalOldSelf", rule.optional_old_self, detail)


def _validate_total_cost(costs: Mapping[str, int], path: str) -> Iterator[Cause]:
    if (total := sum(costs.values())) <= MAX_SCHEMA_COST:
        return
    what = "estimated rule cost total"
    for where in sorted(costs, key=costs.__getitem__, reverse=True)[:4]:
        if costs[where] >= MAX_SCHEMA_COST // 100:
            detail = f"contributed to {what} exceeding cost limit for entire OpenAPIv3 schema"
            yield forbidden(where, detail)
    name = f"{VALIDATIONS} {what} for entire OpenAPIv3 schema"
    yield forbidden(path, _over_budget(name, total, MAX_SCHEMA_COST))


def _over_budget(name: str, cost: int, limit: int) -> str:
    ratio = cost / limit
    factor = "more than 100" if ratio > 100 else f"{ratio:f}" if ratio < 1.5 else f"{ratio:.1f}"
    return (
        f"{name} exceeds budget by factor of {factor}x (try simplifying the rule, or adding"
        " maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)"
    )


def _validate_defaults(schema: Schema, path: str) -> Iterator[Cause]:
    if (default := schema.get("default")) is not None:
        validator, where = Validator(schema), f"{path}.default"
        on_create = list(validator.validate(default, None, where))
        yield from on_create or validator.validate(default, Previous(default, schema), where)
    for inner, where in declared(schema, path):
        if where != f"{path}.additionalProperties":
            yield from _validate_defaults(inner, where)
