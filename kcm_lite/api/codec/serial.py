"""Convert API objects to and from wire format: the plain dicts parsed from JSON or YAML.

Decoding checks types strictly and reports the path of any invalid field. Each type's decoder and
encoder are built once from its fields. See: k8s.io/apimachinery ``pkg/runtime/serializer/json``.
"""

import json
import types
import typing
from collections.abc import Mapping
from datetime import datetime
from functools import cache
from typing import Any, Literal, Union, overload

import msgspec

from kcm_lite.api import coordination, core, meta, services
from kcm_lite.api.codec.fieldcheck import Check, Reading, checks_of
from kcm_lite.api.codec.fieldtable import field_types, normalize, type_of
from kcm_lite.api.codec.scalars import (
    UNKNOWN_FIELD,
    Decoder,
    decode_quantity,
    decode_time,
    int_decoder,
    mismatch,
    parse_time,
    scalar_decoder,
)
from kcm_lite.api.codec.scalars import DecodeError as DecodeError
from kcm_lite.api.errors import BadRequest
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import MICROSECONDS, QUANTITY, Object, OpenObject, OpenStruct
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.objects.rawfields import typed_fields
from kcm_lite.api.scheme import BY_KIND, BY_TYPE

OPEN = (OpenStruct, OpenObject)
"""The base classes that preserve undeclared fields in ``extra``."""

UNKNOWN = "unknown_fields"
"""The attribute where other types store undeclared fields when decoded with ``keep=True``."""

type Unknown = Literal["drop", "reject", "keep"]
"""How the decoder handles fields that a type does not declare."""

PARTIAL_TYPES: dict[type[msgspec.Struct], str] = {
    **{
        struct: f"core.v1.{struct.__name__}"
        for struct in (
            core.PodSpec,
            core.PodStatus,
            core.Container,
            core.ContainerPort,
            core.ContainerState,
            core.ContainerStatus,
            core.ResourceRequirements,
            core.ResourceQuotaSpec,
            core.NodeSpec,
            core.NodeStatus,
        )
    },
    services.ServiceSpec: "core.v1.ServiceSpec",
    services.ServiceStatus: "core.v1.ServiceStatus",
    services.Endpoint: "discovery.v1.Endpoint",
    meta.ObjectMeta: "meta.v1.ObjectMeta",
    core.PersistentVolumeClaimSpec: "core.v1.PersistentVolumeClaimSpec",
    core.PersistentVolumeClaimStatus: "core.v1.PersistentVolumeClaimStatus",
    coordination.LeaseSpec: "coordination.v1.LeaseSpec",  # unmodelled fields are dropped
}
"""The field table's name for each class that keeps some fields as raw JSON."""


# --- reading ------------------------------------------------------------------------------------


@overload
def decode[O: Object](
    raw: Any, kind: type[O], *, strict: bool = False, keep: bool = False
) -> O: ...
@overload
def decode(raw: Any, kind: None = None, *, strict: bool = False, keep: bool = False) -> Object: ...
def decode(
    raw: Any, kind: type[Object] | None = None, *, strict: bool = False, keep: bool = False
) -> Object:
    """Decode an object from wire format.

    Like the API server, the decoder drops unknown fields, except in types that preserve undeclared
    fields (`OpenStruct`).

    Args:
        raw: A mapping parsed from JSON or YAML.
        kind: The type to build. By default, it is looked up from ``apiVersion`` and ``kind``.
        strict: Reject unknown fields, as ``kubectl apply`` does.
        keep: Preserve unknown fields in ``unknown_fields``. A client needs this when the server
            runs a different release.

    Raises:
        BadRequest: The kind is unknown or a value is invalid. The message gives the field path.
    """
    if not isinstance(raw, Mapping):
        raise mismatch("map", raw)
    version, name = raw.get("apiVersion"), raw.get("kind")
    for field, text in (("apiVersion", version), ("kind", name)):
        if not isinstance(text, str | None):
            raise mismatch("str", text, "string").inside(field)
    if kind is None:
        if not name or not version:
            missing = "kind" if not name else "apiVersion"
            raise BadRequest(f"{missing}: missing; every manifest must set this field")
        resource = BY_KIND.get((version, name))
        if resource is None:
            raise BadRequest(f"no matches for kind {quote(name)} in version {quote(version)}")
        kind = resource.type
    elif (version or kind.API_VERSION, name or kind.KIND) != (kind.API_VERSION, kind.KIND):
        expected = f"{kind.KIND} of {kind.API_VERSION}"
        raise BadRequest(f"expected {expected}, got {name or kind.KIND} of {version}")
    unknown: Unknown = "reject" if strict else "keep" if keep else "drop"
    result: Object = struct_decoder(kind, unknown)(raw)
    return result


def convert[T: msgspec.Struct](raw: Any, kind: type[T]) -> T:
    """Decode part of an object, such as a `LabelSelector`, from wire format.

    Raises:
        DecodeError: A value is invalid for its field.
    """
    result: T = struct_decoder(kind, "drop")(raw)
    return result


@cache
def struct_decoder(cls: type[msgspec.Struct], unknown: Unknown) -> Decoder:
    is_open, strict, keep = issubclass(cls, OPEN), unknown == "reject", unknown == "keep"
    type_name = "" if keep else _type_name(cls)  # another release's server may know more fields
    carried = checks_of(type_name, Reading(strict=strict)) if type_name else {}
    known_types = field_types(type_name) if type_name else {}
    plan = {key: ("", _checked(check, known_types[key])) for key, check in carried.items()}
    for field in typed_fields(cls):
        if field.name != UNKNOWN and (field.name != "extra" or not is_open):
            read = _decoder(field.type, unknown)
            if "Any" in repr(field.type) and field.encode_name in carried:
                read = _checked(carried[field.encode_name], known_types[field.encode_name], read)
            plan[field.encode_name] = (field.name, read)
    elsewhere = ("apiVersion", "kind") if issubclass(cls, Object) else ()  # class attributes
    plan |= dict.fromkeys(elsewhere, ("", str))
    empty = frozen(cls())  # shared by all objects that omit this struct

    def decode_struct(raw: Any) -> Any:
        if raw is None:
            return empty
        if type(raw) is not dict and not isinstance(raw, Mapping):  # fast path for dict
            raise mismatch("map", raw, cls.__name__)
        values: dict[str, Any] = {}
        extra: dict[str, Any] = {}
        for key, value in raw.items():
            known = plan.get(key)
            if known is not None:
                if value is None:  # null means unset
                    continue
                try:
                    read = known[1](value)
                except DecodeError as error:
                    raise error.inside(key, cls.__name__) from None
                if known[0]:
                    values[known[0]] = read
                elif is_open and key not in elsewhere:
                    extra[key] = read
            elif not isinstance(key, str):
                raise mismatch("a string key", key)
            elif strict:
                unknown = DecodeError("unknown field", choices=plan, cause=UNKNOWN_FIELD)
                raise unknown.inside(key, cls.__name__)
            elif (is_open or keep) and (value is not None or _has_nulls(cls)):
                extra[key] = value
        if extra:
            values.update({"extra": extra} if is_open else {UNKNOWN: json.dumps(extra)})
        return cls(**values) if values else empty

    return decode_struct


def _type_name(cls: type[msgspec.Struct]) -> str:
    """Return the field table's name for a built-in type that keeps some fields as raw JSON."""
    if issubclass(cls, OpenObject) and not _has_nulls(cls):
        return type_of(cls.API_VERSION, cls.KIND)
    return PARTIAL_TYPES.get(cls, "")


def _has_nulls(cls: type[msgspec.Struct]) -> bool:
    """Return whether to preserve nulls, which a custom resource's schema may allow."""
    return issubclass(cls, OpenObject) and cls in BY_TYPE and bool(BY_TYPE[cls].schema)


def _checked(check: Check, type_name: str, read: Decoder = lambda raw: raw) -> Decoder:
    """Return a decoder that first checks the value against the field table."""

    def read_checked(raw: Any) -> Any:
        for error in check(raw):
            raise error
        return read(normalize(raw, type_name))

    return read_checked


def _decoder(annotation: Any, unknown: Unknown) -> Decoder:
    """Return the decoder for a type annotation."""
    marks: list[Any] = []
    if typing.get_origin(annotation) is typing.Annotated:
        annotation, *marks = typing.get_args(annotation)
    if QUANTITY in marks:
        return decode_quantity
    origin, args = typing.get_origin(annotation), typing.get_args(annotation)
    if origin in (Union, types.UnionType):
        options = [a for a in args if a is not type(None)]
        if len(options) == 1:
            return _decoder(options[0], unknown)
        return scalar_decoder(tuple(options))
    if origin is tuple:
        return _list_decoder(_decoder(args[0], unknown), args[0])
    if origin is not None and issubclass(origin, Mapping):
        return _map_decoder(_decoder(args[1], unknown), args[1])
    if annotation is Any:
        return lambda raw: raw
    if annotation is datetime:
        return parse_time if MICROSECONDS in marks else decode_time
    if isinstance(annotation, type) and issubclass(annotation, msgspec.Struct):
        return lambda raw: struct_decoder(annotation, unknown)(raw)  # lazy: types can recurse
    if annotation is int:
        return int_decoder(32 if marks else 64)
    return scalar_decoder((annotation,))


def _zero(annotation: Any) -> Any:
    """Return the zero value that replaces null in a list or map."""
    if typing.get_origin(annotation) is typing.Annotated:
        annotation, *marks = typing.get_args(annotation)
        if QUANTITY in marks:
            return "0"
    return annotation() if annotation in (str, int, bool, float) else None


def _list_decoder(item: Decoder, annotation: Any) -> Decoder:
    zero = _zero(annotation)

    def decode_list(raw: Any) -> tuple[Any, ...]:
        if not isinstance(raw, list | tuple):
            raise mismatch("list", raw, "[]")
        out = []
        for i, value in enumerate(raw):
            try:
                out.append(zero if value is None and zero is not None else item(value))
            except DecodeError as error:
                raise error.inside(f"[{i}]") from None
        return tuple(out)

    return decode_list


def _map_decoder(item: Decoder, annotation: Any) -> Decoder:
    zero = _zero(annotation)

    def decode_map(raw: Any) -> dict[str, Any]:
        if raw is None:  # a null item in a list of maps
            return {}
        if type(raw) is not dict and not isinstance(raw, Mapping):
            raise mismatch("map", raw, "map")
        out = {}
        for key, value in raw.items():
            if not isinstance(key, str):
                raise mismatch("a string key", key).inside(f"[{key}]")
            try:
                out[key] = zero if value is None and zero is not None else item(value)
            except DecodeError as error:
                raise error.inside(f"[{key}]") from None
        return out

    return decode_map


# --- writing ------------------------------------------------------------------------------------


def encode(obj: Object) -> dict[str, Any]:
    """Encode an object in wire format, with ``apiVersion`` and ``kind`` first.

    Default values are omitted, except in fields that the API always serializes, such as a
    ReplicaSet's ``status.replicas``. The result is a deep copy.
    """
    head = {"apiVersion": obj.API_VERSION, "kind": obj.KIND}
    return head | _encode_struct(obj)


def to_wire(value: Any) -> Any:
    """Convert a struct, map, list or scalar to wire format. Map keys are sorted."""
    if type(value) is str:  # the most common case
        return value
    if isinstance(value, msgspec.Struct):
        return _encode_struct(value)
    if isinstance(value, Mapping):
        return {key: to_wire(value[key]) for key in sorted(value)}
    if isinstance(value, list | tuple):
        return [to_wire(item) for item in value]
    if isinstance(value, datetime):
        return format_time(value)
    return value


def format_time(time: datetime) -> str:
    """Format a UTC time as the API does: ``2026-01-01T00:00:00Z``."""
    return time.isoformat()[:19] + "Z"


def format_micro_time(time: datetime) -> str:
    """Return a UTC time with microseconds: ``2026-01-01T00:00:00.000000Z``."""
    return f"{time.isoformat()[:19]}.{time.microsecond:06d}Z"


@cache
def encode_plan(cls: type[msgspec.Struct]) -> tuple[tuple[str, str, Any, bool, bool], ...]:
    """Return (attribute, wire name, default, always written, microseconds) of each field."""
    kept: tuple[str, ...] = getattr(cls, "KEPT", ())
    plan = []
    for field in typed_fields(cls):
        if field.name == UNKNOWN or (field.name == "extra" and issubclass(cls, OPEN)):
            continue
        default = field.default
        if default is msgspec.NODEFAULT and field.default_factory is not msgspec.NODEFAULT:
            default = field.default_factory()
        micro = repr(MICROSECONDS) in repr(field.type)
        plan.append((field.name, field.encode_name, default, field.name in kept, micro))
    return tuple(plan)


def _encode_struct(struct: msgspec.Struct) -> dict[str, Any]:
    out: dict[str, Any] = {}
    for name, wire, default, kept, micro in encode_plan(type(struct)):
        value = getattr(struct, name)
        kind = type(value)
        if kind is str or kind is int or kind is bool or value is None:
            if kept or value != default:
                out[wire] = value
        elif kept or value != default:
            out[wire] = format_micro_time(value) if micro else to_wire(value)
    if isinstance(struct, OPEN):
        for name, value in struct.extra.items():
            out[name] = to_wire(value)
    elif unknown := getattr(struct, UNKNOWN, ""):
        out |= json.loads(unknown)
    return out
