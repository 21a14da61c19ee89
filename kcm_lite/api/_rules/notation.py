"""A notation for validation rules, and the rules that several API groups share.

A rule is one of:

- a function of a value and its path, which returns field errors;
- a dictionary with a rule for each field. Unset fields are skipped, unless the name ends with ``!``
  to make the field required;
- a list with one rule, which applies to each item;
- a tuple of rules, which all apply.

Values are in wire format and have the right types. They need not have their defaults.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcm_lite.api._codec.serial import convert
from kcm_lite.api._objects.paths import value_at
from kcm_lite.api._rules.formats import validate_enum, validate_format
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import LabelSelector, OpenObject
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_dns1123_subdomain,
    is_qualified_name,
    range_message,
)
from kcm_lite.api.validation.field import Causes, duplicate, forbidden, invalid, required
from kcm_lite.api.validation.meta import NameRule, immutable, validate_label_selector

Raw = Mapping[str, Any]
Errors = Iterator[Cause]
Check = Callable[[Any, str], Iterable[Cause]]
Rule = Check | Mapping[str, "Rule"] | Sequence["Rule"]


class Checks(NamedTuple):
    """How to validate a kind in wire format, beyond what the field table checks.

    Attributes:
        rule: The rule for a whole object, whether it is new or updated.
        update: Compares an updated object with the stored one.
        name: Checks the object's name.
    """

    rule: Rule = ()
    update: Callable[[OpenObject, OpenObject], Causes] = lambda new, old: []
    name: NameRule = is_dns1123_subdomain


def check(rule: Rule, value: Any, path: str = "") -> Errors:
    """Apply a rule to a value."""
    if callable(rule):
        yield from rule(value, path)
    elif isinstance(rule, Mapping):
        for key, inner in rule.items():
            name = key.removesuffix("!")
            item, at = value.get(name), f"{path}.{name}" if path else name
            if name != key and item in (None, "", []):
                yield required(at)
            elif item is not None:
                yield from check(inner, item, at)
    elif isinstance(rule, list):
        for i, item in enumerate(value):
            yield from check(rule[0], item, f"{path}[{i}]")
    else:
        for inner in rule:
            yield from check(inner, value, path)


def in_spec(rule: Check) -> Check:
    """Apply a rule to an object's spec, even if the object has none."""
    return lambda raw, path: rule(raw.get("spec", {}), "spec")


def unchanged(*paths: str) -> Callable[[OpenObject, OpenObject], Causes]:
    """Reject an update that changes any of these fields."""
    return lambda new, old: [
        cause
        for path in paths
        for cause in immutable(value_at(new, path), value_at(old, path), path)
    ]


def text(problems: Callable[[str], list[str]], *, optional: bool = True) -> Check:
    """Check the format of a string. If it is optional, it can be empty."""
    return lambda value, path: (
        validate_format(value, problems, path) if value or not optional else ()
    )


def enum(*allowed: str) -> Check:
    """Allow only these strings."""
    return lambda value, path: validate_enum(value, allowed, path)


def must(condition: Callable[[Any], object], detail: str) -> Check:
    """Reject a value that does not meet a condition."""
    return lambda value, path: () if condition(value) else [invalid(path, value, detail)]


def between(low: int, high: int, detail: str = "") -> Check:
    """Allow the numbers in an inclusive range."""
    return must(lambda number: low <= number <= high, detail or range_message(low, high))


def never(detail: str) -> Check:
    """Reject any value."""
    return lambda value, path: [forbidden(path, detail)]


def when(condition: Callable[[Any], object], rule: Rule, otherwise: Rule = ()) -> Check:
    """Choose a rule by the value."""
    return lambda value, path: check(rule if condition(value) else otherwise, value, path)


def needs(field: str, detail: str) -> Check:
    """Require a field, with an explanation."""
    return lambda value, path: (
        [required(f"{path}.{field}".lstrip("."), detail)]
        if value.get(field) in (None, "", [])
        else ()
    )


def unique(key: str = "") -> Check:
    """Reject repeated list items, or items that repeat the field ``key``."""

    def rule(items: Sequence[Any], path: str) -> Errors:
        values: set[str] = set()
        for i, item in enumerate(items):
            value = item.get(key, "") if key else item
            if repr(value) in values:
                yield duplicate(f"{path}[{i}].{key}".removesuffix("."), value)
            values.add(repr(value))

    return rule


def one_field(*fields: str, detail: str) -> Check:
    """Require exactly one of these fields."""

    def rule(value: Raw, path: str) -> Errors:
        count = sum(value.get(field) not in (None, "", [], False) for field in fields)
        if count != 1:
            yield invalid(path, value, detail) if count else required(path, detail)

    return rule


def wildcard_alone(what: str) -> Check:
    """Reject a list that has ``*`` and other items."""
    detail = f"if '*' is present, must not specify other {what}"
    return must(lambda items: "*" not in items or len(items) == 1, detail)


def selector(value: Raw, path: str) -> Iterable[Cause]:
    """Check a label selector."""
    return validate_label_selector(convert(value, LabelSelector), path)


ANY: Rule = ()
LABEL, SUBDOMAIN = text(is_dns1123_label), text(is_dns1123_subdomain)
QUALIFIED = text(is_qualified_name, optional=False)
POSITIVE = must(lambda number: number > 0, "must be greater than zero")
DRIVER = text(lambda name: is_dns1123_subdomain(name.lower()))
TOKEN_SECONDS = (
    must(lambda seconds: seconds >= 600, "may not specify a duration less than 10 minutes"),
    must(lambda seconds: seconds <= 2**32, "may not specify a duration larger than 2^32 seconds"),
)
