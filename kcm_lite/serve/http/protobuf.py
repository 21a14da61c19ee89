"""Decode protobuf requests from typed Go clients. Responses use JSON, which they also accept.

See: k8s.io/apimachinery ``pkg/runtime/serializer/protobuf``.
"""

import struct
from base64 import b64encode
from datetime import UTC, datetime
from typing import Any

from kcm_lite.api.codec import protobuf
from kcm_lite.api.codec.fieldtable import (
    CRD_SCHEMA,
    SCHEMA_UNIONS,
    canonical,
    protobuf_fields,
    type_of,
)
from kcm_lite.api.codec.strictjson import loads
from kcm_lite.api.errors import BadRequest

MEDIA = "application/vnd.kubernetes.protobuf"
MAGIC = b"k8s\x00"

fields, varint = protobuf.fields, protobuf.varint

_MALFORMED = (
    AttributeError,
    IndexError,
    OSError,  # a timestamp out of range, like OverflowError
    OverflowError,
    RecursionError,
    TypeError,
    ValueError,
    struct.error,
)


def read(body: bytes, expected: tuple[str, str]) -> dict[str, Any]:
    """Decode a protobuf object into its JSON representation.

    Args:
        body: The raw request body.
        expected: The API version and kind to assume if the body omits them.

    Raises:
        BadRequest: The body cannot be decoded.
    """
    if not body.startswith(MAGIC):
        raise BadRequest("provided data does not appear to be a protobuf message")
    try:
        about = dict(fields(body[len(MAGIC) :]))
        head = {number: value.decode() for number, value in fields(about.get(1, b""))}
        version, kind = head.get(1) or expected[0], head.get(2) or expected[1]
        name = "meta.v1.DeleteOptions" if kind == "DeleteOptions" else type_of(version, kind)
        if not name:
            raise BadRequest(f'no kind "{kind}" is registered for version "{version}"')
        found = canonical(message(about.get(2, b""), name), name)
    except _MALFORMED as error:
        raise BadRequest(f"the body is not a valid Kubernetes protobuf message: {error}") from None
    return {"apiVersion": version, "kind": kind, **found}


def message(data: bytes, kind: str) -> dict[str, Any]:
    """Return the fields of a message by name."""
    known, out = {item.number: item for item in protobuf_fields(kind)}, dict[str, Any]()
    for number, value in fields(data):
        item = known.get(number)
        if item is None:
            continue
        is_additional_items = kind == CRD_SCHEMA and item.name == "additionalItems"
        if item.inline:
            out |= message(value, item.kind)
        elif item.json_type in SCHEMA_UNIONS or is_additional_items:
            out[item.name] = _schema_union(value, boolean=item.name != "items")
        elif item.kind[:2] == "[]":
            out.setdefault(item.name, []).append(scalar(value, item.kind[2:]))
        elif item.kind[:2] == "{}":
            entry = dict(fields(value))
            key = entry.get(1, b"").decode()
            out.setdefault(item.name, {})[key] = scalar(entry.get(2, b""), item.kind[2:])
        else:
            out[item.name] = scalar(value, item.kind)
    return out


def _schema_union(data: bytes, *, boolean: bool) -> Any:
    """Decode a field that holds a CRD schema, or else a boolean or a list of schemas."""
    parts = list(fields(data))
    schemas = [
        (number, canonical(message(value, CRD_SCHEMA), CRD_SCHEMA))
        for number, value in parts
        if isinstance(value, bytes)
    ]
    if boolean:
        return schemas[0][1] if schemas else bool(dict(parts).get(1))
    return dict(schemas)[1] if 1 in dict(schemas) else [schema for _, schema in schemas]


def scalar(value: Any, kind: str) -> Any:
    """Convert a field value to its JSON representation."""
    if "." in kind:
        return message(value, kind)
    match kind:
        case "string":
            return value.decode()
        case "bytes":
            return b64encode(value).decode()
        case "bool":
            return bool(value)
        case "int32" | "int64":
            return value - (1 << 64) if value >= 1 << 63 else value
        case "float":
            number = struct.unpack("<d", value)[0]
            return int(number) if number.is_integer() else number  # as Go writes it in JSON
        case "time" | "microtime":
            return time(dict(fields(value)), micro=kind == "microtime")
        case "port":
            parts = dict(fields(value))
            return parts.get(3, b"").decode() if parts.get(1) else scalar(parts.get(2, 0), "int32")
        case "raw":
            raw = dict(fields(value)).get(1, b"")
            return loads(raw) if raw else None
        case _:  # a quantity is a message with one string field
            return dict(fields(value)).get(1, b"").decode()


def time(parts: dict[int, Any], *, micro: bool) -> str | None:
    """Return a timestamp, or None for Go's zero time."""
    seconds, nanos = scalar(parts.get(1, 0), "int64"), parts.get(2, 0)
    if not seconds and not nanos:
        return None
    text = datetime.fromtimestamp(seconds, UTC).isoformat()[:19]  # %Y omits leading zeros
    return f"{text}.{nanos // 1000:06d}Z" if micro else f"{text}Z"
