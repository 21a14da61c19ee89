"""JSON patch (RFC 6902), with the leniency of the library that Kubernetes uses."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES
from kcm_lite.api.codec.wire import wire_form
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.equality import json_equal


class JSONPatchError(ValueError):
    """A JSON patch operation cannot be applied."""


def json_patch(document: Any, operations: Sequence[Mapping[str, Any]]) -> Any:
    """Apply a JSON patch. The operations are add, remove, replace, move, copy and test.

    As in Kubernetes, a missing field is treated as null. The API omits zero values, and a patch
    must still be able to test and replace them.
    """
    copied = 0
    for step in operations:
        op, path, value = step.get("op"), pointer(step.get("path")), step.get("value")
        match op:
            case "add" | "replace":
                document = set_at(document, path, value, insert=op == "add")
            case "remove":
                document = remove_at(document, path)
            case "copy":
                found = get_at(document, pointer(step.get("from")))
                copied += len(repr(found))
                if copied > MAX_REQUEST_BYTES:  # each copy can double the document
                    raise JSONPatchError("the patch copies more than 3 MB")
                document = set_at(document, path, found, insert=True)
            case "move":
                source = pointer(step.get("from"))
                found = get_at(document, source)
                document = set_at(remove_at(document, source), path, found, insert=True)
            case "test":
                if not json_equal(get_at(document, path), value):
                    raise JSONPatchError(f"testing value {step['path']} failed")
            case _:
                raise JSONPatchError(f"unexpected kind: {op}")
    return document


def pointer(text: Any) -> list[str]:
    """Split a JSON pointer into unescaped segments."""
    if not isinstance(text, str) or (text and text[0] != "/"):
        raise JSONPatchError(f"invalid JSON pointer: {text!r}")
    return [part.replace("~1", "/").replace("~0", "~") for part in text.split("/")[1:]]


def list_index(items: Sequence[Any], part: str, *, end: bool) -> int:
    """Convert a JSON pointer segment to a list index. ``-1`` is the last position.

    Args:
        items: The list.
        part: A number, or ``-`` for the position after the last item.
        end: Whether the position after the last item is valid, as it is for an insertion.
    """
    size = len(items) + end
    index = len(items) if part == "-" else int(part) if INDEX.fullmatch(part) else size
    if not -size <= index < size:
        raise JSONPatchError(f"invalid index {part}")
    return index % size


INDEX = re.compile(r"-?\d{1,9}", re.ASCII)


def get_at(document: Any, path: Sequence[str]) -> Any:
    """Return the value at a path, or None if only the final field is missing."""
    for i, part in enumerate(path, 1):
        if isinstance(document, Mapping) and (part in document or i == len(path)):
            document = document.get(part)
        elif isinstance(document, list | tuple):
            document = document[list_index(document, part, end=False)]
        else:
            raise JSONPatchError(f"missing path: {part}")
    return document


def set_at(document: Any, path: Sequence[str], value: Any, *, insert: bool) -> Any:
    """Return a copy of the document with ``value`` at a path.

    If ``insert`` is true, a list item is inserted instead of replaced.
    """
    if not path:
        return value
    part, rest = path[0], path[1:]
    if not rest and isinstance(document, Mapping):
        return {**document, part: value}
    if not rest and insert and isinstance(document, list | tuple):
        index = list_index(document, part, end=True)
        return [*document[:index], value, *document[index:]]
    copy, key = _copy_and_key(document, part)
    copy[key] = set_at(copy[key], rest, value, insert=insert)
    return copy


def remove_at(document: Any, path: Sequence[str]) -> Any:
    """Return a copy of the document with the value at a path removed."""
    if not path:
        raise JSONPatchError("the whole document cannot be removed")
    copy, key = _copy_and_key(document, path[0])
    if path[1:]:
        copy[key] = remove_at(copy[key], path[1:])
    else:
        del copy[key]
    return copy


def _copy_and_key(document: Any, part: str) -> tuple[Any, str | int]:
    """Return a shallow copy of a map or a list, and the key or index of an existing child."""
    if isinstance(document, Mapping) and part in document:
        return dict(document), part
    if isinstance(document, list | tuple):
        return list(document), list_index(document, part, end=False)
    raise JSONPatchError(f"missing path: {part}")


def edit_wire_form(old: Object, edit: Callable[[Any], Any]) -> Any:
    """Apply a pure function to the document that clients see, which has ``status: {}`` and so on.

    Unchanged top-level fields keep their stored form, so that they do not count as changes.
    """
    document, stored = wire_form(old), encode(old)
    new = edit(document)
    if not isinstance(new, Mapping):
        return new
    result = {key: value for key, value in stored.items() if key in new or key not in document}
    for key, value in new.items():
        if key not in document or not json_equal(value, document[key]):
            result[key] = value
    return result
