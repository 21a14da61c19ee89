"""Validate match conditions, and the expressions of admission policies.

See: kubernetes ``pkg/apis/admissionregistration/validation``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.api.validation.field import Causes, duplicate, required, too_many
from kcm_lite.api.validation.meta import all_invalid

_Raw = Mapping[str, Any]

_MAX_CONDITIONS = 64


def validate_match_conditions(owner: _Raw, path: str) -> Iterator[Cause]:
    """Check the ``matchConditions`` of a webhook or of a policy's spec."""
    conditions, path = owner.get("matchConditions") or (), f"{path}.matchConditions"
    if len(conditions) > _MAX_CONDITIONS:
        yield too_many(path, len(conditions), _MAX_CONDITIONS)
    names: set[str] = set()
    variables = ("authorizer", *_params(owner))
    for i, condition in enumerate(conditions):
        at, condition = f"{path}[{i}]", condition or {}
        source, name = (condition.get("expression") or "").strip(), condition.get("name") or ""
        yield from _expression(source, f"{at}.expression", variables, "bool")
        yield from all_invalid(f"{at}.name", name, is_qualified_name(name))
        if name in names:
            yield duplicate(f"{at}.name", name)
        names.add(name)


def validate_policy_spec(spec: _Raw, path: str) -> Causes:
    """Check the expressions of a validating or mutating admission policy."""
    causes = list(validate_match_conditions(spec, path))
    composed = ("variables",) if spec.get("variables") or spec.get("mutations") else ()
    for_messages = _params(spec) + composed
    variables = (*for_messages, "authorizer")
    for field, key, result in (
        ("variables", "expression", ""),
        ("validations", "expression", "bool"),
        ("auditAnnotations", "valueExpression", ""),
    ):
        for item, at in _items(spec, field, path):
            missing = f"{key} is not specified"
            causes += _expression(item.get(key), f"{at}.{key}", variables, result, missing)
    for item, at in _items(spec, "validations", path):
        if source := item.get("messageExpression"):
            causes += _expression(source, f"{at}.messageExpression", for_messages, "string")
    for item, at in _items(spec, "mutations", path):
        for key in ("applyConfiguration", "jsonPatch"):
            if (patch := item.get(key)) is not None:
                causes += _expression(patch.get("expression"), f"{at}.{key}.expression", variables)
    return causes


def _params(spec: _Raw) -> tuple[str, ...]:
    return () if spec.get("paramKind") is None else ("params",)


def _items(spec: _Raw, field: str, path: str) -> Iterator[tuple[_Raw, str]]:
    for i, item in enumerate(spec.get(field) or ()):
        yield item or {}, f"{path}.{field}[{i}]"


def _expression(
    source: str | None, path: str, variables: tuple[str, ...], result: str = "", missing: str = ""
) -> Causes:
    if not source or source.isspace():
        return [required(path, missing)]
    # Imported here, so that a program without expressions starts faster.
    from kcm_lite.api._custom.cel.admission import validate_expression

    return validate_expression(source, path, variables, result)
