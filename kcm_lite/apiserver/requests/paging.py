"""Paginated lists, and reads at a given ``resourceVersion``.

All pages of a list show the same snapshot, which is rebuilt by undoing later changes.
See: k8s.io/apiserver ``pkg/storage/continue.go``.
"""

import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from typing import ClassVar

from kcm_lite.api.errors import BadRequest, Cause, Expired, StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, object_key
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.apiserver.store import Store, Table, selects

LATEST_VERSION = -1
"""In a continue token: resume the list in the current state instead of a snapshot."""


class VersionTooLarge(StatusError):
    """The requested ``resourceVersion`` does not exist yet."""

    code, reason = 504, "Timeout"
    cause: ClassVar[str] = "ResourceVersionTooLarge"


class ContinueExpired(Expired):
    """A list's snapshot is gone. The client can finish the list with ``continue_token``."""

    def __init__(self, start: str) -> None:
        super().__init__(
            "The provided continue parameter is too old to display a consistent list result. You"
            " can start a new list without the continue parameter, or use the continue token in"
            " this response to retrieve the remainder of the results. Continuing with the provided"
            " token results in an inconsistent list - objects that were created, modified, or"
            " deleted between the time the first chunk was returned and now may show up in the"
            " list."
        )
        self.continue_token = encode_continue(LATEST_VERSION, start)


def list_page(store: Store, table: Table, request: Request) -> ObjectList[Object]:
    """Return the requested page of a list. Without a limit, that is the whole list.

    Raises:
        BadRequest: The continue token is invalid.
        Expired: The snapshot is too old.
    """
    version, start = check_snapshot(store, request, table.forgotten)
    objects = table.objects if version == store.revision else rewind(table, version)
    labels, fields, limit = request.label_selector, request.field_selector, request.limit
    rest = [objects[key] for key in sorted(objects) if key > start]
    items = tuple(obj for obj in rest if selects(request.namespace, labels, fields, obj))
    if not 0 < limit < len(items):
        return ObjectList(items, str(version))
    # Upstream gets the count from etcd, which cannot evaluate selectors.
    remaining = len(items) - limit if labels is None and fields is None else None
    token = encode_continue(version, object_key(items[limit - 1]))
    return ObjectList(items[:limit], str(version), token, remaining)


def check_snapshot(store: Store, request: Request, oldest: int) -> tuple[int, str]:
    """Return the ``resourceVersion`` that a list reads, and the key after which its page starts.

    Raises:
        BadRequest: The continue token is invalid.
        Expired: The ``resourceVersion`` is before ``oldest``.
    """
    if request.continue_token:
        if request.resource_version not in ("", "0"):
            raise BadRequest("specifying resource version is not allowed when using continue")
        version, start = decode_continue(request.continue_token)
        if 0 <= version < oldest:
            raise ContinueExpired(start)
        return store.revision if version < 0 else version, start
    version = check_resource_version(store, request.resource_version)
    if request.resource_version_match != "Exact":
        return store.revision, ""
    if version < oldest:
        raise Expired("The resourceVersion for the provided list is too old.")
    return version, ""


def rewind(table: Table, version: int) -> dict[str, Object]:
    """Return a table's objects at a ``resourceVersion``, as far back as its history allows."""
    objects = dict(table.objects)
    for event, old in reversed(table.history):
        if int(event.resource_version) <= version:
            break
        key = object_key(event.object)
        if old is None:
            objects.pop(key, None)
        else:
            objects[key] = old
    return objects


def check_resource_version(store: Store, text: str) -> int:
    """Parse and validate a ``resourceVersion`` parameter.

    Raises:
        BadRequest: The value is malformed.
        VersionTooLarge: The server has not reached that ``resourceVersion`` yet.
    """
    if not text:
        return 0
    if problem := resource_version_error(text):
        raise BadRequest(problem)
    version, newest = int(text), store.revision
    if version > newest:
        message = f"Timeout: Too large resource version: {version}, current: {newest}"
        cause = Cause(reason=VersionTooLarge.cause, message="Too large resource version")
        raise VersionTooLarge(message, causes=(cause,), retry_after=1)
    return version


def resource_version_error(text: str) -> str:
    """Return why a resourceVersion parameter is malformed, or an empty string."""
    digits = text.isascii() and text.isdigit()
    if not text or (digits and len(text) <= 20 and int(text) < 2**64):
        return ""
    why = "value out of range" if digits else "invalid syntax"
    quoted = quote(text)
    return f"resourceVersion: Invalid value: {quoted}: strconv.ParseUint: parsing {quoted}: {why}"


def encode_continue(version: int, key: str) -> str:
    """Return the continue token for the page that starts after ``key``."""
    text = json.dumps({"v": "meta.k8s.io/v1", "rv": version, "start": f"{key}\0"})
    return urlsafe_b64encode(text.encode()).decode().rstrip("=")


def decode_continue(token: str) -> tuple[int, str]:
    """Return the ``resourceVersion`` and key encoded in a continue token.

    Raises:
        BadRequest: The token is invalid.
    """
    problem = "invalid continue token: continue key is not valid: "
    try:
        raw = urlsafe_b64decode(token + "=" * (-len(token) % 4))
    except ValueError:
        raise BadRequest(f"{problem}illegal base64 data at input byte 0") from None
    try:
        found = json.loads(raw)
        return int(found["rv"]), str(found["start"]).rstrip("\0")
    except ValueError, KeyError, TypeError, OverflowError, RecursionError:
        first = f"\\x{raw[0]:02x}" if raw and raw[0] >= 0x80 else chr(raw[0]) if raw else ""
        text = f"{problem}invalid character '{first}' looking for beginning of value"
        raise BadRequest(text) from None
