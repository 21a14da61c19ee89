"""Pass a request's body through JSON, as an HTTP connection does."""

import json
import re
from collections.abc import Iterator
from datetime import date
from typing import Any, NamedTuple, NoReturn

from kcm_lite.api.codec.yamlreader import DEEPEST, TOO_DEEP
from kcm_lite.api.errors import BadRequest

_SCALARS = (str, int, float, type(None))
_SURROGATE = re.compile(r"[\ud800-\udfff]")
_REMEDIES = {
    (bytes, bytearray, memoryview): "use .decode(), and b64encode(...).decode() in a Secret's data",
    (date,): 'use a string, such as "2030-01-01T00:00:00Z"',
    (set, frozenset): "use a sorted list",
    (object,): "convert it to a string, a number, a list or a dictionary",
}


class JsonBody(NamedTuple):
    """A body that has already passed through JSON. Any patch but an apply is a merge patch."""

    value: Any
    is_apply: bool

    @property
    def patch_type(self) -> str:
        return "apply" if self.is_apply else "merge"

    def __bool__(self) -> bool:
        return self.value is not None

    def read(self, kind: object) -> Any:
        return self.value

    def read_patch(self, resource: object) -> Any:
        return self.value

    def repeated_keys(self) -> list[str]:
        return []


def as_sent(request: str, body: object) -> bytes:
    """Return the body as a client would send it. ``request`` has the method and the path.

    Raises:
        TypeError: JSON has no type for a value or a key.
        ValueError: The body is too deep, contains itself, or has text that is not Unicode.
    """
    problem: tuple[type[Exception], str]
    try:
        sent = json.dumps(body, ensure_ascii=False).encode()
        if sent.count(b"{") + sent.count(b"[") <= DEEPEST or not _is_too_deep(body):
            return sent
        problem = ValueError, TOO_DEEP
    except RecursionError:
        problem = ValueError, TOO_DEEP
    except TypeError, ValueError:
        if (found := next(_problems(body, "", ()), None)) is None:
            raise
        problem = found
    _fail(request, *problem)


def as_received(request: str, sent: bytes, *, is_yaml: bool) -> Any:
    """Return the body as the API server would read it.

    Args:
        request: The method and the path, for messages.
        is_yaml: Whether the server reads the body as YAML, in which ``NaN`` is a string.

    Raises:
        BadRequest: A number is not finite. A connection sends it, and the server rejects it.
    """

    def reject(constant: str) -> NoReturn:
        raise BadRequest(f"{request}: the body is not valid JSON, because it contains {constant}")

    return json.loads(sent, parse_constant=str if is_yaml else reject)


def _is_too_deep(value: object, depth: int = 0) -> bool:
    """How deep `json` itself can go depends on the size of the stack, and is far past the limit."""
    if not isinstance(value, dict | list | tuple):
        return False
    items = value.values() if isinstance(value, dict) else value
    return depth >= DEEPEST or any(_is_too_deep(item, depth + 1) for item in items)


def _fail(request: str, error: type[Exception], problem: str) -> NoReturn:
    # pytest prints the arguments of the function that raises, so this one must not get the body.
    raise error(f"cannot send {request}: {problem}")


def _problems(
    value: object, path: str, parents: tuple[object, ...]
) -> Iterator[tuple[type[Exception], str]]:
    """Describe what cannot be sent. No value is shown, because any of them can be a password."""
    place = path.removeprefix(".") or "the body"
    if any(value is parent for parent in parents):
        yield ValueError, f"{place} is a circular reference; use a copy"
    elif isinstance(value, dict):
        for key, inner in value.items():
            yield from _key_problems(key, place)
            yield from _problems(inner, f"{path}.{key}", (*parents, value))
    elif isinstance(value, list | tuple):
        for index, inner in enumerate(value):
            yield from _problems(inner, f"{path}[{index}]", (*parents, value))
    elif not isinstance(value, _SCALARS):
        remedy = next(text for types, text in _REMEDIES.items() if isinstance(value, types))
        yield TypeError, f"{_not_serializable(value, place)}; {remedy}"
    elif isinstance(value, str) and _SURROGATE.search(value):
        yield ValueError, f"{place} is not valid Unicode; encode binary data in base64"


def _key_problems(key: object, place: str) -> Iterator[tuple[type[Exception], str]]:
    if isinstance(key, _SCALARS):
        yield from _problems(key, f"a key in {place}", ())
    else:
        yield TypeError, f"{_not_serializable(key, f'a key in {place}')}; use a string"


def _not_serializable(value: object, place: str) -> str:
    return f"{place} has type {type(value).__name__}, which is not JSON serializable"
