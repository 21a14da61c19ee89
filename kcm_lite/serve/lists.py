"""List requests: ``resourceVersion`` semantics, pagination and option validation.

See: k8s.io/apiserver ``pkg/storage`` (continue) and apimachinery ``pkg/apis/meta/internalversion``.
"""

from __future__ import annotations

import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Mapping
from typing import Any, NamedTuple

from kcm_lite.api.errors import BadRequest, Cause, Expired
from kcm_lite.api.fieldselectors import parse_field_selector
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.selectors import SelectorError, parse_selector
from kcm_lite.api.validation.field import forbidden, not_supported
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import Table, selects
from kcm_lite.serve._query import integer
from kcm_lite.serve.answers import VersionTooLarge
from kcm_lite.serve.bodies import refuse_options

MATCHES = ("Exact", "NotOlderThan", "")


class Page(NamedTuple):
    """One page of a list response.

    Attributes:
        items: The objects, sorted by key.
        version: The ``resourceVersion`` of the whole list.
        token: The continue token, or an empty string on the last page.
        remaining: The number of objects after this page, or None if they were not counted.
    """

    items: tuple[Object, ...]
    version: str
    token: str = ""
    remaining: int | None = None


def selectors(query: Mapping[str, str]) -> dict[str, Any]:
    """Return the selectors of a request.

    Raises:
        BadRequest: A selector cannot be parsed.
    """
    out: dict[str, Any] = {}
    try:
        if text := query.get("labelSelector"):
            out["label_selector"] = parse_selector(text)
        if text := query.get("fieldSelector"):
            out["field_selector"] = parse_field_selector(text)
    except SelectorError as error:
        raise BadRequest(str(error)) from None
    return out


def check_list(query: Mapping[str, str], *, watch: bool) -> None:
    """Validate the options of a list or watch request.

    Raises:
        Invalid: The ``resourceVersion`` options are invalid or inconsistent.
        BadRequest: A numeric parameter is not a number.
    """
    for name in ("limit", "timeoutSeconds"):
        integer(query, name)
    field, match = "resourceVersionMatch", query.get("resourceVersionMatch", "")
    version = query.get("resourceVersion", "")
    causes: list[Cause] = []
    initial = "sendInitialEvents" in query
    if watch:
        if initial and match != "NotOlderThan":
            text = "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan"
            causes.append(forbidden(field, text))
        elif match and not initial:
            text = f"{field} is forbidden for watch unless sendInitialEvents is provided"
            causes.append(forbidden(field, text))
    else:
        if initial:
            text = "sendInitialEvents is forbidden for list"
            causes.append(forbidden("sendInitialEvents", text))
        if match and match not in MATCHES:
            causes.append(not_supported(field, match, MATCHES))
        elif match and query.get("continue"):
            text = "resourceVersionMatch is forbidden when continue is provided"
            causes.append(forbidden(field, text))
        elif match and not version:
            text = "resourceVersionMatch is forbidden unless resourceVersion is provided"
            causes.append(forbidden(field, text))
        elif match == "Exact" and version == "0":
            text = 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"'
            causes.append(forbidden(field, text))
    refuse_options("ListOptions", causes)


def _version_error(text: str) -> str:
    """Return why a resourceVersion parameter is malformed, or an empty string."""
    digits = text.isascii() and text.isdigit()
    if not text or (digits and len(text) <= 20 and int(text) < 2**64):
        return ""
    why = "value out of range" if digits else "invalid syntax"
    shown = quote(text)
    return f"resourceVersion: Invalid value: {shown}: strconv.ParseUint: parsing {shown}: {why}"


def check_version(server: APIServer, text: str) -> int:
    """Parse and validate a ``resourceVersion`` parameter.

    Raises:
        BadRequest: The value is malformed.
        VersionTooLarge: The server has not reached that ``resourceVersion`` yet.
    """
    if not text:
        return 0
    if problem := _version_error(text):
        raise BadRequest(problem)
    version, newest = int(text), server.store.revision
    if version > newest:
        message = f"Timeout: Too large resource version: {version}, current: {newest}"
        cause = Cause(reason=VersionTooLarge.cause, message="Too large resource version")
        raise VersionTooLarge(message, causes=(cause,), retry_after=1)
    return version


def page(server: APIServer, request: Request, query: Mapping[str, str]) -> Page:
    """Return the requested page of a list.

    Raises:
        BadRequest: The continue token is invalid.
        Expired: The ``resourceVersion`` is too old.
    """
    store, table = server.store, server.store.tables[request.type]
    if request.field_selector is not None:
        request.field_selector.check(request.type)
    version, start = store.revision, ""
    if token := query.get("continue"):
        if query.get("resourceVersion") not in (None, "", "0"):
            text = "specifying resource version is not allowed when using continue"
            raise BadRequest(text)
        version, start = read_token(token)
    else:
        asked = check_version(server, query.get("resourceVersion", ""))
        if query.get("resourceVersionMatch") == "Exact":
            version = asked
    objects = table.objects if version == store.revision else objects_at(table, version)
    labels, fields = request.label_selector, request.field_selector
    keys = [
        key
        for key in sorted(objects)
        if key > start and selects(request.namespace, labels, fields, objects[key])
    ]
    limit = max(integer(query, "limit") or 0, 0)
    if not limit or len(keys) <= limit:
        return Page(tuple(objects[key] for key in keys), str(version))
    items = tuple(objects[key] for key in keys[:limit])
    counted = labels is None and fields is None
    left = len(keys) - limit if counted else None
    return Page(items, str(version), write_token(version, keys[limit - 1]), left)


def objects_at(table: Table, version: int) -> dict[str, Object]:
    """Return the objects of a kind as of a ``resourceVersion``.

    Raises:
        Expired: That ``resourceVersion`` is no longer in the history.
    """
    if version < table.forgotten:
        text = "The provided continue parameter is too old to display a consistent list result."
        raise Expired(text)
    objects = dict(table.objects)
    for event, old in reversed(table.history):
        if int(event.resource_version) <= version:
            break
        meta = event.object.metadata
        key = f"{meta.namespace}/{meta.name}" if meta.namespace else meta.name
        if old is None:
            objects.pop(key, None)
        else:
            objects[key] = old
    return objects


def write_token(version: int, key: str) -> str:
    """Return the continue token for the page that starts after ``key``."""
    text = json.dumps({"v": "meta.k8s.io/v1", "rv": version, "start": f"{key}\0"})
    return urlsafe_b64encode(text.encode()).decode().rstrip("=")


def read_token(token: str) -> tuple[int, str]:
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
    except (ValueError, KeyError, TypeError, OverflowError, RecursionError):
        first = f"\\x{raw[0]:02x}" if raw and raw[0] >= 0x80 else chr(raw[0]) if raw else ""
        text = f"{problem}invalid character '{first}' looking for beginning of value"
        raise BadRequest(text) from None
