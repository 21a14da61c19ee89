"""The field table: every field of every built-in type, and how it is serialized and merged.

``tools/fields.py`` generates the table, ``fields.json``. A row has one word for each field of a
type, such as ``containers=2!:[]Container@name^name;required``. Only the name is mandatory::

    =2              the protobuf field number
    ! or * or +     serialized even when empty; a pointer; an inlined struct
    :[]Container    the type, by default string; [] is a list and {} is a map
    @name           the keys that identify list items, or "atomic" or "set"
    ^name           the strategic merge key, followed by ~ for the retainKeys strategy
    ;required       the field must be set
    ;json=TCP|UDP   the type in manifests, if it differs; | separates the values of an enum
    ;in=1.26-1.29   the releases that have the field; either end can be omitted

A row starts with ``@atomic`` if the struct can only be replaced as a whole.
"""

import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.resources import files
from typing import Any, NamedTuple

from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, NEWEST_RELEASE, Release

OLDEST_RELEASE: Release = (1, 25)
"""The oldest release that the table covers."""

CRD_SCHEMA = "apiextensions.v1.JSONSchemaProps"
SCHEMA_UNIONS = ("schema-or-list", "schema-or-bool")
"""The JSON types of the fields of a CRD schema that accept two types."""

ZERO_VALUES: Mapping[str, Any] = {
    "string": "",
    "int32": 0,
    "int64": 0,
    "float": 0,
    "bool": False,
    "port": 0,
    "quantity": "0",
}


_WORD = re.compile(
    r"(?P<name>[-$\w]+)(?:=(?P<number>\d+))?(?P<mark>[!*+]?)(?::(?P<kind>[^@^; ]+))?"
    r"(?:@(?P<keys>[\w,]+))?(?:\^(?P<merge>\w*)(?P<retain>~?))?"
    r"(?P<required>;required)?(?:;json=(?P<json>[^; ]+))?(?:;in=(?P<releases>\S+))?"
)


class ReleaseRange(NamedTuple):
    """The releases that support a field or kind, from ``since`` to ``until`` inclusive."""

    since: Release = OLDEST_RELEASE
    until: Release = NEWEST_RELEASE

    def has(self, release: Release | None) -> bool:
        """Return whether a release is in this range. None is the default or any newer release."""
        if release is None:
            return self.until >= CURRENT_RELEASE
        return self.since <= release <= self.until


class Field(NamedTuple):
    """One field of a built-in type.

    Attributes:
        number: The protobuf field number, or 0 if the field has none.
        kind: The fully qualified type, such as ``[]core.v1.Container``.
        always: Whether the field is serialized even when empty.
        pointer: Whether a zero value is distinct from an unset field.
        inline: Whether the struct's fields are inlined into its parent.
        keys: The keys that identify list items, or ``atomic`` if the value is replaced as a whole.
        merge: The strategic merge key, or None if a patch replaces the list.
        retain: Whether a strategic merge patch lists the fields to keep in ``$retainKeys``.
        required: Whether the API server rejects an object without the field.
        json_type: The type that a manifest must have, which can be narrower than ``kind``.
        releases: The releases that have the field.
    """

    name: str
    number: int
    kind: str
    always: bool = False
    pointer: bool = False
    inline: bool = False
    keys: tuple[str, ...] = ()
    merge: str | None = None
    retain: bool = False
    required: bool = False
    json_type: str = ""
    releases: ReleaseRange = ReleaseRange()

    @property
    def is_struct(self) -> bool:
        """Whether the field's type is a struct."""
        return "." in self.kind and self.kind[0] not in "[{"


@cache
def _table() -> Mapping[str, Mapping[str, str]]:
    text = files(__spec__.parent).joinpath("fields.json").read_text("utf-8")
    table: Mapping[str, Mapping[str, str]] = json.loads(text)
    return table


def _parse_releases(text: str) -> ReleaseRange:
    """Parse ``1.28``, ``-1.29`` or ``1.26-1.29``. An empty string means all releases."""
    since, _, until = text.partition("-")
    return ReleaseRange(_release(since) or OLDEST_RELEASE, _release(until) or NEWEST_RELEASE)


def _release(text: str) -> Release | None:
    major, _, minor = text.partition(".")
    return (int(major), int(minor)) if minor else None


@cache
def kinds() -> Mapping[tuple[str, str], tuple[str, ReleaseRange]]:
    """Map (API version, kind) to a type name and its releases, including alpha and beta APIs."""
    out = {}
    for key, row in _table()["kinds"].items():
        version, package = key.split()
        for word in row.split():
            kind, _, releases = word.partition(";in=")
            out[version, kind] = f"{package}.{kind}", _parse_releases(releases)
    return out


def type_of(api_version: str, kind: str) -> str:
    """Return a kind's type name, or an empty string if the table does not list its fields."""
    name, _ = kinds().get((api_version, kind), ("", None))
    return name if is_struct(name) else ""


def has_kind(api_version: str, kind: str, release: Release) -> bool:
    """Return whether a release has a built-in kind."""
    return (found := kinds().get((api_version, kind))) is not None and found[1].has(release)


def is_struct(kind: str) -> bool:
    """Return whether the table has a row for a type."""
    return kind in _table()["types"]


def is_atomic(kind: str) -> bool:
    """Return whether a struct can only be replaced as a whole."""
    return _table()["types"].get(kind, "").startswith("@atomic")


@cache
def _parse_row(kind: str) -> tuple[Field, ...]:
    package, fields = kind.rpartition(".")[0], []
    for word in _WORD.finditer(_table()["types"].get(kind, "").removeprefix("@atomic")):
        field_type = word["kind"] or "string"
        if (element := field_type.lstrip("[]{}"))[0].isupper():
            field_type = field_type.replace(element, f"{package}.{element}")
        field = Field(
            word["name"],
            int(word["number"] or 0),
            field_type,
            always=word["mark"] == "!",
            pointer=word["mark"] == "*",
            inline=word["mark"] == "+",
            keys=tuple(word["keys"].split(",")) if word["keys"] else (),
            merge=word["merge"],
            retain=bool(word["retain"]),
            required=bool(word["required"]),
            json_type=word["json"] or field_type,
            releases=_parse_releases(word["releases"] or ""),
        )
        fields.append(field)
    return tuple(fields)


def _flattened(kind: str) -> Iterator[Field]:
    for field in _parse_row(kind):
        yield from _flattened(field.kind) if field.inline else (field,)


@cache
def protobuf_fields(kind: str) -> tuple[Field, ...]:
    """Return the fields of a type's protobuf message, in which inlined structs stay nested."""
    return tuple(field for field in _parse_row(kind) if field.number)


@cache
def fields_of(kind: str) -> Mapping[str, Field]:
    """Return a type's current fields by name, except an object's ``apiVersion`` and ``kind``."""
    return {field.name: field for field in _flattened(kind) if field.number}


@cache
def manifest_fields(kind: str) -> tuple[Field, ...]:
    """Return the fields of all releases, sorted by name. One whose type changed appears twice."""
    return tuple(sorted(_flattened(kind), key=lambda field: field.name))


@cache
def field_types(kind: str) -> Mapping[str, str]:
    """Return the JSON type of each field that the default release or a newer one has."""
    return {f.name: f.json_type for f in manifest_fields(kind) if f.releases.has(None)}


# --- Go's decoding and encoding, applied to raw JSON ---------------------------------------------


def normalize(value: Any, type_name: str) -> Any:
    """Return a copy of a type-checked value, as if it had been decoded into a Go type.

    A null item of a list or map becomes the zero value of its type, a null field is omitted, and
    ``80.0`` becomes ``80``. Code that reads raw JSON can then rely on its types.
    """
    if type_name.startswith("[]"):
        return [normalize(item, type_name[2:]) for item in value or ()]
    if type_name.startswith("{}"):
        return {key: normalize(item, type_name[2:]) for key, item in (value or {}).items()}
    if type_name in SCHEMA_UNIONS:
        if isinstance(value, bool):
            return value
        return normalize(value, CRD_SCHEMA if isinstance(value, Mapping) else f"[]{CRD_SCHEMA}")
    if "|" in type_name or type_name == "bytes":
        return value or ""
    if "." in type_name:
        types = field_types(type_name)
        return {
            key: normalize(item, types.get(key, "any"))
            for key, item in (value or {}).items()
            if item is not None
        }
    if value is None:
        return ZERO_VALUES.get(type_name)
    return int(value) if type_name in ("int32", "int64") else value


def canonical(value: Any, kind: str) -> Any:
    """Serialize a value as Go would: follow the ``omitempty`` tags and drop unknown fields.

    Args:
        value: The value in wire format. It is not modified.
        kind: The type's name in the table. Scalars are returned unchanged.
    """
    if kind[:2] == "[]":
        return [canonical(item, kind[2:]) for item in value] if "." in kind else value
    if kind[:2] == "{}":
        return {k: canonical(v, kind[2:]) for k, v in value.items()} if "." in kind else value
    if "." not in kind or not isinstance(value, Mapping):
        return value
    out = {}
    for name, item, kept, nested in serialized_fields(kind):
        found = value.get(name)
        if found is None:
            if item.always and item.releases.since <= CURRENT_RELEASE:
                out[name] = empty(item)
        elif found or kept:
            out[name] = canonical(found, item.kind) if nested else found
    return out


@cache
def serialized_fields(kind: str) -> tuple[tuple[str, Field, bool, bool], ...]:
    """Return (name, metadata, kept when empty, has nested fields) for each field."""
    return tuple(
        (name, item, item.pointer or item.always or item.is_struct, "." in item.kind)
        for name, item in fields_of(kind).items()
    )


def empty(item: Field) -> Any:
    """Return the value that is serialized for an unset field."""
    return canonical({}, item.kind) if item.is_struct else ZERO_VALUES.get(item.kind)
