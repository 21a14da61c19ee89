"""A notation for validation rules, and the rules that several API groups share.

A rule is one of:

- a function of a value and its path, which returns field errors;
- a dictionary with a rule for each field, by its JSON name. A field that is None or absent is
  skipped, unless it has a `default`, or its name ends with ``!`` to make it required;
- a list with one rule, which applies to each item;
- a tuple of rules, which all apply.

Values are structs or in wire format, and have the right types. They need not have their defaults.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import LabelSelector, OpenObject
from kcm_lite.api.objects.paths import follow, value_at
from kcm_lite.api.objects.semantic import changed_fields, type_at
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.builtin.formats import indexed, validate_enum, validate_format
from kcm_lite.api.validation.builtin.immutability import with_changes
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_dns1123_subdomain,
    is_qualified_name,
    range_message,
)
from kcm_lite.api.validation.field import Causes, duplicate, forbidden, invalid, one_of, required
from kcm_lite.api.validation.meta import IMMUTABLE, NEGATIVE, NameRule, validate_label_selector

type Raw = Mapping[str, Any]
type Errors = Iterator[Cause]
Check = Callable[[Any, str], Iterable[Cause]]
Rule = Check | Mapping[str, "Rule"] | Sequence["Rule"]

_EMPTY: Sequence[object] = (None, "", [], ())


class Checks(NamedTuple):
    """How to validate a kind in wire format, beyond what the field table checks.

    Attributes:
        rule: The rule for a whole object, whether it is new or updated.
        update: Compares an updated object with the stored one.
        name: Checks the object's name.
    """

    rule: Rule = ()
    update: Callable[[OpenObject, OpenObject], Iterable[Cause]] = lambda new, old: ()
    name: NameRule = is_dns1123_subdomain


def check(rule: Rule, value: Any, path: str = "") -> Causes:
    """Apply a rule to a value."""
    if callable(rule):
        return list(rule(value, path))
    causes: Causes = []
    if isinstance(rule, dict):
        for key, inner in rule.items():
            name = key.removesuffix("!")
            item = value.get(name) if isinstance(value, dict) else follow(value, (name,))
            if item is not None or name != key or isinstance(inner, _Default):
                at = f"{path}.{name}" if path else name
                missing = name != key and item in _EMPTY
                causes += [required(at)] if missing else check(inner, item, at)
    elif isinstance(rule, list):
        for item, at in indexed(value, path):
            causes += check(rule[0], item, at)
    else:
        for inner in rule:
            causes += check(inner, value, path)
    return causes


@dataclass(frozen=True)
class _Default:
    value: object
    rule: Rule

    def __call__(self, value: Any, path: str) -> Causes:
        return check(self.rule, self.value if value is None else value, path)


def default(value: object, *rules: Rule) -> Check:
    """Apply rules even to an unset field, as if it had this value."""
    return _Default(value, rules)


def require(detail: str, rule: Rule = ()) -> Check:
    """Require a field, with an explanation, and apply a rule to it if it is set."""
    return default(None, when(_EMPTY.__contains__, lambda _, path: [required(path, detail)], rule))


def in_spec(*rules: Rule) -> Rule:
    """Apply rules to an object's spec, even if the object has none."""
    return {"spec": default({}, *rules)}


def set_fields(value: object, fields: Iterable[str]) -> list[str]:
    """Return those of a value's fields that are not None."""
    return [field for field in fields if value_at(value, field) is not None]


def unchanged(*paths: str) -> Callable[[OpenObject, OpenObject], Causes]:
    """Reject an update that changes any of these fields."""

    def validate(new: OpenObject, old: OpenObject) -> Causes:
        causes: Causes = []
        for path in paths:
            now, kind = value_at(new, path), type_at(type_of(new.API_VERSION, new.KIND), path)
            if changed := [*changed_fields(now, value_at(old, path), kind, path)]:
                causes.append(with_changes(invalid(path, now, IMMUTABLE), changed))
        return causes

    return validate


def text(problems: Callable[[str], Sequence[str]], *, optional: bool = True) -> Check:
    """Check the format of a string. If it is optional, it can be empty."""
    return lambda value, path: (
        validate_format(value, problems, path) if value or not optional else ()
    )


def enum(*allowed: str) -> Check:
    """Allow only these strings."""
    return lambda value, path: validate_enum(value, allowed, path)


def choice(*allowed: str) -> Check:
    """Allow only these strings, and report an empty one as missing."""
    return lambda value, path: one_of(value, allowed, path)


def must(condition: Callable[[Any], object], detail: str) -> Check:
    """Reject a value that does not meet a condition."""
    return lambda value, path: () if condition(value) else [invalid(path, value, detail)]


def between(low: int, high: int, detail: str = "") -> Check:
    """Allow the numbers in an inclusive range."""
    return must(lambda number: low <= number <= high, detail or range_message(low, high))


def at_most(limit: int, condition: str = "") -> Check:
    """Allow the numbers up to a limit. ``condition`` ends the message."""
    return must(lambda number: number <= limit, f"must be less than or equal to {limit}{condition}")


def never(detail: str) -> Check:
    """Reject any value."""
    return lambda value, path: [forbidden(path, detail)]


def reject(detail: str) -> Check:
    """Reject any value as invalid. Unlike `never`, this shows the value."""
    return lambda value, path: [invalid(path, value, detail)]


def when(condition: Callable[[Any], object], rule: Rule, otherwise: Rule = ()) -> Check:
    """Choose a rule by the value."""
    return lambda value, path: check(rule if condition(value) else otherwise, value, path)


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
GREATER_THAN_0 = must(lambda number: number > 0, "must be greater than 0")  # upstream uses both
NONNEGATIVE_AMOUNT = must(lambda amount: parse_quantity(amount).nanos >= 0, NEGATIVE)
ABSOLUTE_PATH = must(lambda path: path.startswith("/"), "must be an absolute path")
DRIVER = text(lambda name: is_dns1123_subdomain(name.lower()))
TOKEN_SECONDS = (
    must(lambda seconds: seconds >= 600, "may not specify a duration less than 10 minutes"),
    must(lambda seconds: seconds <= 2**32, "may not specify a duration larger than 2^32 seconds"),
)
