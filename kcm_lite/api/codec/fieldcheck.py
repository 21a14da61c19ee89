"""Check a manifest's field names and types against the field table of a Kubernetes release.

This covers the kinds without a class, and the parts of other kinds that are kept as raw JSON.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import (
    CRD_SCHEMA,
    SCHEMA_UNIONS,
    ReleaseRange,
    is_struct,
    kinds,
    manifest_fields,
    type_of,
)
from kcm_lite.api.codec.scalars import (
    UNKNOWN_FIELD,
    DecodeError,
    Decoder,
    decode_bytes,
    decode_quantity,
    int_decoder,
    mismatch,
    parse_time,
    scalar_decoder,
)
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, Release
from kcm_lite.api.kinds.releases import how_to_select

type Check = Callable[[Any], Sequence[DecodeError]]
"""A function that returns the errors in a value."""


class Reading(NamedTuple):
    """Options for checking a manifest's fields.

    Attributes:
        release: The Kubernetes release to check against. None accepts the fields of the default
            release and of all newer ones.
        strict: Report unknown fields. An API server drops them unless strict validation is
            requested.
        complete: Report missing required fields and unsupported enum values. This is unnecessary
            for kinds whose own validation reports them.
    """

    release: Release | None = None
    strict: bool = True
    complete: bool = False


DEFAULT_READING = Reading()

ADDED = "added it in"
"""Part of the message about a field that only a newer release has."""

MISSING = {"pathType": "Required value: pathType must be specified"}
"""Upstream's messages for missing fields, where they differ from the standard message."""

_MAY_BE_ZERO = frozenset(
    {
        "resource.v1.DeviceClass.spec",
        "resource.v1.ResourceClaim.spec",
        "resource.v1.ResourceClaimTemplate.spec",
        "resource.v1.ResourceClaimTemplateSpec.spec",
        "resource.v1.ResourcePool.generation",
        "storage.v1.CSINode.spec",
    }
)
"""Fields that the OpenAPI schema requires, but whose zero value is valid."""


def check_fields(
    raw: Mapping[str, Any], reading: Reading = DEFAULT_READING
) -> Sequence[DecodeError]:
    """Return errors for a manifest's unknown fields and values of the wrong type.

    Only built-in kinds are checked. A release outside the table's range is treated as the default.
    """
    if reading.release and not ReleaseRange().has(reading.release):
        reading = reading._replace(release=CURRENT_RELEASE)
    name = type_of(raw["apiVersion"], raw["kind"])
    return type_checker(name, reading)(raw) if name else ()


def checks_of(name: str, reading: Reading) -> dict[str, Check]:
    """Return a check for each field of a type, given a type name such as ``core.v1.PodSpec``."""
    return {
        field.name: _check_of(field.kind if field.kind == "microtime" else field.json_type, reading)
        for field in manifest_fields(name)
        if field.releases.has(reading.release)
    }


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
        if here in ("any", "object", *SCHEMA_UNIONS):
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
    return "any" if here in SCHEMA_UNIONS else here


def _field_of(name: str, field: str) -> str:
    """Look up the type of ``field`` in the struct ``name``."""
    if name in ("any", "object"):
        return "any"
    types = {f.name: f.json_type for f in manifest_fields(name)}
    if field not in types:
        raise DecodeError("unknown field", choices=tuple(types), cause=UNKNOWN_FIELD).inside(field)
    return types[field]


@cache
def type_checker(name: str, reading: Reading) -> Check:
    """Build and cache the check for a type from its row in the table."""
    release, strict, complete = reading
    plan = checks_of(name, reading)
    if "status" in plan:  # the server owns the status, so do not require it to be complete
        plan["status"] = checks_of(name, reading._replace(complete=False))["status"]
    now = [field for field in manifest_fields(name) if field.releases.has(release)]
    required = [
        f.name for f in now if f.required and complete and f"{name}.{f.name}" not in _MAY_BE_ZERO
    ]
    elsewhere = {
        field.name: field.releases for field in manifest_fields(name) if field.name not in plan
    }

    def unknown(key: Any) -> DecodeError:
        if not isinstance(key, str):
            return mismatch("a string key", key)
        if (releases := elsewhere.get(key)) is not None:
            problem = f"unknown field {availability(releases, release or CURRENT_RELEASE)}"
            return DecodeError(problem, cause=UNKNOWN_FIELD).inside(key)
        return DecodeError("unknown field", choices=plan, cause=UNKNOWN_FIELD).inside(key)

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
        for key in required:
            if _is_zero(raw.get(key)):
                problem = MISSING.get(key, "Required value")
                found.append(DecodeError(problem, cause="FieldValueRequired").inside(key))
        return found

    return check


def availability(releases: ReleaseRange, release: Release) -> str:
    """Describe when a field was added to or removed from Kubernetes."""
    now = f"in {release[0]}.{release[1]}: Kubernetes"
    if release < releases.since:
        added = f"{now} {ADDED} {releases.since[0]}.{releases.since[1]}"
        return f"{added}; {how_to_select(releases.since)}"
    return f"{now} last supported it in {releases.until[0]}.{releases.until[1]}"


def _is_zero(value: Any) -> bool:
    """Return whether this is a zero value, which the server cannot distinguish from unset."""
    return value is None or (not value and isinstance(value, str | int | list))


def _check_of(kind: str, reading: Reading) -> Check:
    """Return the check for a field type."""
    if kind[:2] in ("[]", "{}"):
        return _each(kind, reading)
    if "|" in kind:
        return _one_of(kind.split("|")) if reading.complete else _PLAIN["string"]
    if kind in _PLAIN:
        return _PLAIN[kind]
    if kind in SCHEMA_UNIONS:
        return _schema_union(kind, reading)
    return lambda raw: type_checker(kind, reading)(raw)  # lazy, because types can be recursive


def _schema_union(kind: str, reading: Reading) -> Check:
    # Go decodes these fields with a custom unmarshaler, which ignores unknown fields.
    reading = reading._replace(strict=False, complete=False)
    schema = _check_of(CRD_SCHEMA, reading)
    other = _check_of(f"[]{CRD_SCHEMA}" if kind == "schema-or-list" else "bool", reading)
    return lambda raw: schema(raw) if isinstance(raw, Mapping) else other(raw)


def _each(kind: str, reading: Reading) -> Check:
    """Return the check for a list or a map."""
    item, is_list = _check_of(kind[2:], reading), kind[:2] == "[]"
    # A null item of a list is an empty struct, which may lack required fields.
    empty: Any = {} if is_list and is_struct(kind[2:]) else None

    def check(raw: Any) -> Sequence[DecodeError]:
        if is_list and isinstance(raw, list | tuple):
            items: Iterable[tuple[object, object]] = enumerate(raw)
        elif not is_list and (type(raw) is dict or isinstance(raw, Mapping)):  # fast path for dict
            items = raw.items()
        else:
            return (mismatch("list", raw, kind) if is_list else mismatch("map", raw),)
        found: list[DecodeError] = []
        for key, value in items:
            value = empty if value is None else value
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
        return (DecodeError(problem, cause="FieldValueNotSupported"),)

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


def _parse_micro_time(raw: Any) -> None:
    """Check a timestamp that must have exactly six decimal places."""
    parse_time(raw)
    if not re.search(r"\.\d{6}\D", raw):
        problem = f"expected a timestamp such as 2026-01-01T00:00:00.000000Z, got {quote(raw)}"
        raise DecodeError(problem, expected="MicroTime", value=raw)


_PLAIN: Mapping[str, Check] = {
    "string": _plain(scalar_decoder((str,)), str),
    "bool": _plain(scalar_decoder((bool,)), bool),
    "int32": _plain(int_decoder(32)),
    "int64": _plain(int_decoder(64)),
    "float": _plain(scalar_decoder((int, float))),
    "quantity": _plain(decode_quantity),
    "port": _plain(scalar_decoder((int, str))),
    "time": _plain(parse_time),
    "microtime": _plain(_parse_micro_time),
    "bytes": _plain(decode_bytes),
    "object": lambda raw: () if isinstance(raw, Mapping) else (mismatch("map", raw),),
    "any": lambda raw: (),
}
