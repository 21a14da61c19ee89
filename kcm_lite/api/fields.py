"""The field table: every field of every built-in kind, by Kubernetes release.

This module checks the fields of unmodelled kinds and the parts of a pod that are kept as raw data.
``tools/fields.py`` generates the table, ``fields.json``.

Each row lists the fields of one type, for example
``env:[]EnvVar name* type:Cluster|Local restartPolicy@1.28``. An asterisk marks a required field.
The type follows a colon and defaults to string; ``[]`` is a list, ``{}`` is a map, and ``|``
separates enum values. An ``@`` suffix gives the releases that support the field.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from importlib.resources import files
from typing import Any, NamedTuple, NoReturn

from kcm_lite.api.golang import quote
from kcm_lite.api.scalars import (
    DecodeError,
    Decoder,
    decode_bytes,
    decode_quantity,
    int_decoder,
    mismatch,
    parse_time,
    scalar_decoder,
)

Release = tuple[int, int]
FIRST, LAST = (1, 25), (1, 36)
"""The oldest and newest releases that the table covers."""

Check = Callable[[Any], Sequence[DecodeError]]
"""A function that returns the errors in a value."""


class Life(NamedTuple):
    """The releases that support a field or kind, from ``since`` to ``until`` inclusive."""

    since: Release = FIRST
    until: Release = LAST

    def has(self, release: Release) -> bool:
        """Return whether a release is within this range."""
        return self.since <= release <= self.until


class Reading(NamedTuple):
    """Options for checking a manifest's fields.

    Attributes:
        release: The Kubernetes release to check against.
        strict: Report unknown fields. An API server drops them unless strict validation is
            requested.
        complete: Report missing required fields and unsupported enum values. This is unnecessary
            for kinds whose own validation reports them.
    """

    release: Release = LAST
    strict: bool = True
    complete: bool = False


TODAY = Reading()

MISSING = {"pathType": "Required value: pathType must be specified"}
"""Upstream's messages for missing fields, where they differ from the standard message."""

_SCHEMA = "apiextensions.v1.JSONSchemaProps"
_UNION_FIELDS = {"items": "schema-or-list", "additionalProperties": "schema-or-bool"}
"""Fields of a CRD schema that accept two types. OpenAPI, and so the table, leaves them untyped."""
_SCHEMA_UNIONS = frozenset(_UNION_FIELDS.values())


class Field(NamedTuple):
    """A field's name, type and supported releases, and whether it is required."""

    name: str
    type: str
    life: Life
    needed: bool


def _life(text: str) -> Life:
    """Parse ``1.28``, ``-1.29`` or ``1.26-1.29``. An empty string means all releases."""
    since, _, until = text.partition("-")
    return Life(_release(since) or FIRST, _release(until) or LAST)


def _release(text: str) -> Release | None:
    major, _, minor = text.partition(".")
    return (int(major), int(minor)) if minor else None


@cache
def _table() -> Mapping[str, Mapping[str, str]]:
    text = files(__package__).joinpath("fields.json").read_text("utf-8")
    table: Mapping[str, Mapping[str, str]] = json.loads(text)
    return table


@cache
def kinds() -> Mapping[tuple[str, str], tuple[str, Life]]:
    """Map each built-in (API version, kind) to its type name and supported releases."""
    out = {}
    for place, row in _table()["kinds"].items():
        version, home = place.split()
        for word in row.split():
            kind, _, life = word.partition("@")
            out[version, kind] = f"{home}.{kind}", _life(life)
    return out


def check_fields(raw: Mapping[str, Any], reading: Reading = TODAY) -> Sequence[DecodeError]:
    """Return errors for a manifest's unknown fields and values of the wrong type.

    Only built-in kinds are checked. A release outside the table's range is treated as the latest.
    """
    if not FIRST <= reading.release <= LAST:
        reading = reading._replace(release=LAST)
    name = _type_of_kind(raw["apiVersion"], raw["kind"])
    return _checker(name, reading)(raw) if name else ()


def _type_of_kind(api_version: str, kind: str) -> str:
    """Return a kind's type name, or an empty string if the table does not list its fields."""
    name, _ = kinds().get((api_version, kind), ("", None))
    return name if name in _table()["types"] else ""


def checks_of(name: str, reading: Reading) -> dict[str, Check]:
    """Return a check for each field of a type, given a type name such as ``core.v1.PodSpec``."""
    return {
        field.name: _check_of(field.type, reading)
        for field in _fields(name)
        if field.life.has(reading.release)
    }


def names_of(name: str) -> frozenset[str]:
    """Return the names of a type's fields in the latest release."""
    return frozenset(field.name for field in _fields(name) if field.life.has(LAST))


def type_at(api_version: str, kind: str, steps: Iterable[str | int | tuple[str, str]]) -> str:
    """Return a field's type in the table's notation, or ``any`` if the type is unknown.

    Args:
        api_version: The object's API version.
        kind: The object's kind.
        steps: The field path, as names, indexes, or (key, value) pairs that select list items.

    Raises:
        DecodeError: There is no such field.
    """
    here, _ = kinds().get((api_version, kind), ("any", None))
    for step in steps:
        if here in ("any", "object", *_SCHEMA_UNIONS):
            return "any"
        if not isinstance(step, str):
            if here[:2] != "[]":
                raise DecodeError("is not a list")
            here = here[2:]
            if isinstance(step, tuple) and here[:1] not in "[{":
                _field_of(here, step[0])
        elif here[:2] == "{}":
            here = here[2:]
        else:
            here = _field_of(here, step)
    return "any" if here in _SCHEMA_UNIONS else here


def _field_of(name: str, field: str) -> str:
    """Look up the type of ``field`` in the struct ``name``."""
    if name not in _table()["types"]:
        return "any" if name in ("any", "object") else _no_field(field, ())
    found = {f.name: f.type for f in _fields(name)}
    return found[field] if field in found else _no_field(field, found)


def _no_field(field: str, choices: Iterable[str]) -> NoReturn:
    raise DecodeError("unknown field", choices=tuple(choices)).inside(field)


@cache
def _fields(name: str) -> tuple[Field, ...]:
    """Return a type's fields. A field whose type changed between releases appears twice."""
    home, out = name.rpartition(".")[0], []
    for word in _table()["types"][name].split():
        rest, _, life = word.partition("@")
        field, _, kind = rest.partition(":")
        if name == _SCHEMA:
            kind = _UNION_FIELDS.get(field, kind)
        inner = kind.lstrip("[]{}")
        if inner[:1].isupper() and "|" not in inner:
            kind = f"{kind[: len(kind) - len(inner)]}{home}.{inner}"
        out.append(Field(field.rstrip("*"), kind or "string", _life(life), field.endswith("*")))
    return tuple(out)


@cache
def _checker(name: str, reading: Reading) -> Check:
    """Build and cache the check for a type from its row in the table."""
    release, strict, complete = reading
    plan = checks_of(name, reading)
    if "status" in plan:  # the server owns the status, so do not require it to be complete
        plan["status"] = checks_of(name, reading._replace(complete=False))["status"]
    now = [field for field in _fields(name) if field.life.has(release)]
    needed = [field.name for field in now if field.needed and complete]
    elsewhere = {field.name: field.life for field in _fields(name) if field.name not in plan}

    def unknown(key: Any) -> DecodeError:
        if not isinstance(key, str):
            return mismatch("a string key", key)
        if (life := elsewhere.get(key)) is not None:
            return DecodeError(f"unknown field {_when(life, release)}").inside(key)
        return DecodeError("unknown field", choices=plan).inside(key)

    def check(raw: Any) -> Sequence[DecodeError]:
        if type(raw) is not dict and not isinstance(raw, Mapping):  # fast path for dict
            return (mismatch("map", raw),)
        found: list[DecodeError] = []
        for key, value in raw.items():
            item = plan.get(key)
            if item is None:
                if strict or not isinstance(key, str):
                    found.append(unknown(key))
            elif value is not None and (errors := item(value)):  # null means unset
                found += [error.inside(key) for error in errors]
        for key in needed:
            if _is_zero(raw.get(key)):
                found.append(DecodeError(MISSING.get(key, "Required value")).inside(key))
        return found

    return check


def _when(life: Life, release: Release) -> str:
    """Describe when a field was added to or removed from Kubernetes."""
    now = f"in {release[0]}.{release[1]}: Kubernetes"
    if release < life.since:
        return f"{now} added it in {life.since[0]}.{life.since[1]}"
    return f"{now} last supported it in {life.until[0]}.{life.until[1]}"


def _is_zero(value: Any) -> bool:
    """Return whether this is a zero value, which the server cannot distinguish from unset."""
    return value is None or (not value and isinstance(value, str | int | list))


def _check_of(kind: str, reading: Reading) -> Check:
    """Return the check for a field type."""
    if kind[:2] == "[]":
        return _each(_check_of(kind[2:], reading), kind)
    if kind[:2] == "{}":
        return _values(_check_of(kind[2:], reading))
    if "|" in kind:
        return _one_of(kind.split("|")) if reading.complete else _PLAIN["string"]
    if kind in _PLAIN:
        return _PLAIN[kind]
    if kind in _SCHEMA_UNIONS:
        return _schema_union(kind, reading)
    return lambda raw: _checker(kind, reading)(raw)  # lazy, because types can be recursive


def _schema_union(kind: str, reading: Reading) -> Check:
    # Go decodes these fields with a custom unmarshaler, which ignores unknown fields.
    schema = _check_of(_SCHEMA, reading._replace(strict=False, complete=False))
    other = _each(schema, f"[]{_SCHEMA}") if kind == "schema-or-list" else _PLAIN["bool"]
    return lambda raw: schema(raw) if isinstance(raw, Mapping) else other(raw)


def _each(item: Check, kind: str) -> Check:
    # A null item is an empty struct, which may lack required fields.
    empty: Any = {} if kind[2:] in _table()["types"] else None

    def check(raw: Any) -> Sequence[DecodeError]:
        if not isinstance(raw, list | tuple):
            return (mismatch("list", raw, kind),)
        found: list[DecodeError] = []
        for i, value in enumerate(raw):
            value = empty if value is None else value
            if value is not None and (errors := item(value)):
                found += [error.inside(f"[{i}]") for error in errors]
        return found

    return check


def _values(item: Check) -> Check:
    def check(raw: Any) -> Sequence[DecodeError]:
        if type(raw) is not dict and not isinstance(raw, Mapping):  # fast path for dict
            return (mismatch("map", raw),)
        found: list[DecodeError] = []
        for key, value in raw.items():
            if value is not None and (errors := item(value)):
                found += [error.inside(f"[{key}]") for error in errors]
        return found

    return check


def _one_of(words: Sequence[str]) -> Check:
    """Return the check for an enum. An empty string is allowed, because it gets defaulted."""
    allowed = ", ".join(map(quote, words))

    def check(raw: Any) -> Sequence[DecodeError]:
        if raw in words or raw == "":
            return ()
        if wrong := _PLAIN["string"](raw):
            return wrong
        problem = f"Unsupported value: {quote(raw)}: supported values: {allowed}"
        return (DecodeError(problem),)

    return check


def _plain(read: Decoder, *sure: type) -> Check:
    """Return the check for a scalar. Values of the types in ``sure`` are always valid."""

    def check(raw: Any) -> Sequence[DecodeError]:
        if type(raw) not in sure:
            try:
                read(raw)
            except DecodeError as error:
                return (error,)
        return ()

    return check


_PLAIN: Mapping[str, Check] = {
    "string": _plain(scalar_decoder((str,)), str),
    "bool": _plain(scalar_decoder((bool,)), bool),
    "int32": _plain(int_decoder(32)),
    "int64": _plain(int_decoder(64)),
    "float": _plain(scalar_decoder((int, float))),
    "quantity": _plain(decode_quantity),
    "port": _plain(scalar_decoder((int, str))),
    "time": _plain(parse_time),
    "bytes": _plain(decode_bytes),
    "object": lambda raw: () if isinstance(raw, Mapping) else (mismatch("map", raw),),
    "any": lambda raw: (),
}
