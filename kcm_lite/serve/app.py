"""The HTTP server: authentication, routing and response encoding."""

from __future__ import annotations

import hmac
import json
import logging
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from aiohttp import web

from kcm_lite.api._catalog import DEPRECATED
from kcm_lite.api._json import sanitize
from kcm_lite.api.errors import (
    InternalError,
    MethodNotSupported,
    NotFound,
    StatusError,
    Unauthorized,
)
from kcm_lite.api.meta import Object
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.yaml import dump
from kcm_lite.serve import discovery, openapi
from kcm_lite.serve._query import boolean
from kcm_lite.serve.answers import (
    JSON,
    NOT_ALLOWED,
    NOT_FOUND,
    Form,
    NoSuchPage,
    TooLarge,
    field_warning,
    form_of,
    status_of,
)
from kcm_lite.serve.kinds import ServedKinds
from kcm_lite.serve.lists import Page
from kcm_lite.serve.live import Live
from kcm_lite.serve.paths import place_of, split, verb_of
from kcm_lite.serve.tables import partial, table_of
from kcm_lite.serve.verbs import Call, Reply, answer
from kcm_lite.serve.versions import as_asked
from kcm_lite.serve.watches import Broken, begin, stream
from kcm_lite.serve.wireform import wire_form

LARGEST = 3 << 20
"""The maximum size of a request body, in bytes."""

MOST_LINES = 256
"""The maximum number of serialized watch events to cache."""

HEALTH = ("/healthz", "/livez", "/readyz")

log = logging.getLogger(__name__)


class Face:
    """The HTTP API of a simulated cluster.

    Args:
        live: The cluster.
        token: The bearer token that clients must send.
        address: The server's host and port.
    """

    def __init__(self, live: Live, token: str, address: str = "") -> None:
        self.live, self.token, self.address = live, token, address
        self.served = ServedKinds(live.extensions)
        self._lines: dict[tuple[Any, ...], tuple[Object, bytes]] = {}  # shared by all watches

    def application(self) -> web.Application:
        """Return the application to be served."""
        app = web.Application(client_max_size=LARGEST)
        app.router.add_route("*", "/{path:.*}", self.handle)
        return app

    async def handle(self, request: web.Request) -> web.StreamResponse:
        """Handle an HTTP request."""
        try:
            return await self._handle(request)
        except NoSuchPage:
            return web.Response(status=404, text="404 page not found\n")
        except web.HTTPRequestEntityTooLarge:
            text = f"Request entity too large: limit is {LARGEST}"
            return self._refuse(TooLarge(text))
        except StatusError as error:
            return self._refuse(error)
        except Broken:
            return _cut(request)
        except OSError as error:  # an injected fault: the client gets no response
            log.info("%s %s: %s", request.method, request.path, error)
            return _cut(request)
        except Exception as error:
            failure = self.live._errors.report(error, f"{request.method} {request.raw_path!r:.200}")
            # A watch has already sent its status line.
            return _cut(request) if request.writer.output_size else self._refuse(failure)

    def _refuse(self, error: StatusError) -> web.Response:
        headers = {"Retry-After": str(error.retry_after)} if error.retry_after else {}
        return _json_response(status_of(error), status=error.code, headers=headers)

    async def _handle(self, request: web.Request) -> web.StreamResponse:
        path = request.path
        if path in HEALTH:
            return web.Response(text="ok")
        given = request.headers.get("Authorization", "")
        if not hmac.compare_digest(given.encode(errors="replace"), f"Bearer {self.token}".encode()):
            raise Unauthorized("Unauthorized")
        accept = request.headers.get("Accept", "")
        if path == "/openapi/v2" and "proto-openapi.spec.v2" in accept.partition(",")[0]:
            document = openapi.protobuf_two()
            return web.Response(body=document, headers={"Content-Type": openapi.PROTOBUF})
        form = form_of(accept)
        if (page := self._about(path, form)) is not None:
            if request.method not in ("GET", "HEAD"):
                raise MethodNotSupported(NOT_ALLOWED)
            return page
        version, parts = split(self.served, path)
        if not parts:
            if (listed := discovery.resource_list(self.served, version)) is None:
                raise NotFound(NOT_FOUND)
            return _json_response(listed)
        legacy_watch = parts[0] == "watch" and len(parts) > 1
        place = place_of(self.served, version, parts[1:] if legacy_watch else parts)
        verb = verb_of(request.method, place)
        agent = sanitize(request.headers.get("User-Agent", "")).partition("/")[0] or "user"
        query = {key: request.query[key] for key in request.query}
        media = request.headers.get("Content-Type", "")
        call = Call(place, verb, query, b"", media, agent, self.token)
        if legacy_watch:
            return await self._watch(request, _legacy_watch(call), form)
        if verb == "list" and boolean(query, "watch"):
            return await self._watch(request, call, form)
        if request.can_read_body:
            call = replace(call, body=await request.read())
        return self._show(await answer(self.live, call), call, form)

    def _about(self, path: str, form: Form) -> web.Response | None:
        """Serve the version, discovery and OpenAPI endpoints. Return None for other paths."""
        trimmed = path.rstrip("/")
        if trimmed == "/version":
            return _json_response(discovery.VERSION)
        if trimmed in ("/api", "/apis"):
            core = trimmed == "/api"
            if form.shape == "APIGroupDiscoveryList" and form.params.get("v") == "v2":
                body = json.dumps(discovery.aggregated(self.served, core))
                return web.Response(
                    body=body.encode(), headers={"Content-Type": discovery.AGGREGATED}
                )
            listed = discovery.versions(self.address) if core else discovery.group_list(self.served)
            return _json_response(listed)
        if trimmed.startswith("/openapi/"):
            return self._schemas(trimmed)
        head, _, group = trimmed.rpartition("/")
        if head == "/apis":
            if group not in (known := self.served.groups()):
                raise NoSuchPage
            about = discovery.group_of(group, known[group])
            return _json_response({"kind": "APIGroup", "apiVersion": "v1", **about})
        return None

    def _schemas(self, path: str) -> web.Response:
        """Return an OpenAPI document, or the list of them."""
        entries, schemas = self.served.entries(), dict[str, dict[str, Any]]()
        for custom in self.served.custom():
            schema = (custom.version.get("schema") or {}).get("openAPIV3Schema") or {}
            schemas.setdefault(custom.entry.api_version, {})[custom.entry.kind] = schema
        texts = {
            version: openapi.text_of(
                tuple(entry for entry in entries if entry.api_version == version),
                schemas.get(version, {}),
            )
            for version in dict.fromkeys(entry.api_version for entry in entries)
        }
        if path == "/openapi/v2":
            merged = openapi.version_two(texts.values())
            return web.Response(body=merged.encode(), content_type=JSON)
        if path == "/openapi/v3":
            return _json_response(openapi.index(texts))
        text = texts.get(path.removeprefix("/openapi/v3/").partition("/")[2])
        if text is None:
            raise NoSuchPage
        return web.Response(body=text.encode(), content_type=JSON)

    # ---- responses

    def _show(self, reply: Reply, call: Call, form: Form) -> web.Response:
        """Encode a response in the requested format."""
        found = reply.found
        if isinstance(found, str):
            return web.Response(text=found)
        headers = _warnings(call, reply.warnings)
        document = self._document(found, call, form)
        body = _json_line(document) if form.media == JSON else dump(document).encode()
        response = web.Response(status=reply.code, body=body, content_type=form.media)
        for key, value in headers:
            response.headers.add(key, value)
        return response

    def _document(
        self, found: Object | Page | Mapping[str, Any], call: Call, form: Form
    ) -> Mapping[str, Any]:
        if not isinstance(found, Object | Page):
            return found
        resource = call.place.resource
        items = found.items if isinstance(found, Page) else (found,)
        meta: dict[str, Any] = {}
        if isinstance(found, Page):
            meta["resourceVersion"] = found.version
            if found.token:
                meta["continue"] = found.token
                if found.remaining is not None:
                    meta["remainingItemCount"] = found.remaining
        if form.shape == "Table":
            now = self.live.clock.now()
            include = call.query.get("includeObject", "Metadata")
            table = table_of(resource, items, now, include, self._columns(call))
            version = items[0].metadata.resource_version if items else ""
            return {**table, "metadata": meta or {"resourceVersion": version}}
        if not isinstance(found, Page):
            shown = self._form(found, call)
            return partial(shown) if form.shape == "PartialObjectMetadata" else shown
        if form.shape == "PartialObjectMetadataList":
            rows = [partial(wire_form(obj)) for obj in items]
            head = {"kind": form.shape, "apiVersion": "meta.k8s.io/v1"}
            return {**head, "metadata": meta, "items": rows}
        version = call.place.api_version or resource.api_version
        head = {"kind": f"{resource.kind}List", "apiVersion": version}
        forms = [self._form(obj, call) for obj in items]
        if resource.schema:
            return {**head, "metadata": {"continue": "", **meta}, "items": forms}
        return {**head, "metadata": meta, "items": [_without_head(one) for one in forms]}

    def _form(self, obj: Object, call: Call) -> dict[str, Any]:
        """Return an object in the version that the client asks for."""
        return as_asked(call.place, wire_form(obj))

    def _columns(self, call: Call) -> Sequence[Mapping[str, Any]] | None:
        """Return the columns of a custom resource; None for any other."""
        place = call.place
        custom = self.served.custom_at(place.api_version, place.resource.plural)
        return (custom.version.get("additionalPrinterColumns") or ()) if custom else None

    async def _watch(self, request: web.Request, call: Call, form: Form) -> web.StreamResponse:
        watch = begin(self.live, call)
        include = call.query.get("includeObject", "Metadata")
        response = web.StreamResponse(headers=[("Content-Type", JSON), *_warnings(call)])
        await response.prepare(request)

        def show(event: WatchEvent) -> bytes:
            key = event.type, id(event.object), form.shape, call.place.api_version, include
            if (known := self._lines.get(key)) is None:
                if len(self._lines) >= MOST_LINES:
                    self._lines.clear()
                known = self._lines[key] = event.object, _json_line(line(event))
            return known[1]

        def line(event: WatchEvent) -> Mapping[str, Any]:
            shown: Mapping[str, Any] = self._form(event.object, call)
            if form.shape == "Table" and event.type != "BOOKMARK":
                now = self.live.clock.now()
                columns = self._columns(call)
                shown = table_of(call.place.resource, [event.object], now, include, columns)
            elif form.shape:
                shown = partial(dict(shown))
            return {"type": event.type, "object": shown}

        await stream(self.live, watch, call, show, response.write)
        await response.write_eof()
        return response


def _legacy_watch(call: Call) -> Call:
    """Translate a request to a deprecated ``/watch/`` path, which may name a single object."""
    if call.place.subresource:
        raise NotFound(NOT_FOUND)
    if call.verb not in ("get", "list"):
        raise MethodNotSupported(NOT_ALLOWED)
    if not call.place.name:
        return call
    return replace(call, query={**call.query, "fieldSelector": f"metadata.name={call.place.name}"})


def _json_line(document: Any) -> bytes:
    text = json.dumps(document, separators=(",", ":"), ensure_ascii=False)
    return text.encode(errors="replace") + b"\n"


def _json_response(
    document: Any, status: int = 200, headers: Mapping[str, str] | None = None
) -> web.Response:
    # No charset parameter: some clients recognize a Status only by the exact media type.
    body = _json_line(document)
    return web.Response(status=status, headers=headers, body=body, content_type=JSON)


def _warnings(call: Call, texts: Iterable[str] = ()) -> list[tuple[str, str]]:
    """Return the Warning headers, including one if the kind is deprecated."""
    resource = call.place.resource
    old = DEPRECATED.get((resource.api_version, resource.kind))
    return [("Warning", field_warning(text)) for text in (*([old] if old else []), *texts)]


def _without_head(item: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in item.items() if key not in ("kind", "apiVersion")}


def _cut(request: web.Request) -> web.Response:
    """Abort the connection to simulate a network failure."""
    if request.transport is not None:
        request.transport.abort()
    return web.Response(status=InternalError.code)
