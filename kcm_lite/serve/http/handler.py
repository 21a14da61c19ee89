"""The HTTP server: authentication, routing and response encoding."""

import hashlib
import json
import logging
import ssl
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache
from typing import Any

import msgspec
from aiohttp import web

from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES, sanitize
from kcm_lite.api.codec.yaml import dump
from kcm_lite.api.custom.versions import deprecation_warning
from kcm_lite.api.errors import InternalError, MethodNotSupported, NotFound, StatusError
from kcm_lite.api.kinds.catalog import DEPRECATED, LATEST
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import ObjectList, WatchEvent
from kcm_lite.apiserver.auth.rbac import Denied
from kcm_lite.apiserver.requests import discovery
from kcm_lite.apiserver.requests.rest import (
    NOT_ALLOWED,
    NOT_FOUND,
    REVIEWS,
    Reply,
    UnknownPath,
    check_api_version,
    document_of,
    list_document,
    list_metadata,
    request_info,
    selectors,
    verb_of,
)
from kcm_lite.apiserver.requests.status import status_of
from kcm_lite.apiserver.requests.url import parse_url
from kcm_lite.apiserver.server import APIServer
from kcm_lite.client.metrics import Registry
from kcm_lite.manager.pki import self_signed, server_tls_context
from kcm_lite.serve.cluster.live import Live
from kcm_lite.serve.cluster.notices import Notices
from kcm_lite.serve.http import openapi
from kcm_lite.serve.http.access import authorized_user
from kcm_lite.serve.http.calls import Call, dispatch
from kcm_lite.serve.http.codecs import (
    JSON,
    ResponseFormat,
    TooLarge,
    negotiate,
    partial_metadata,
    table_of,
    warning_header,
)
from kcm_lite.serve.http.control import CONTROL_PREFIX, handle_control
from kcm_lite.serve.http.watches import Broken, begin, stream
from kcm_lite.sim.cluster import Cluster

HOST = "127.0.0.1"

MAX_CACHED_EVENTS = 256
"""The maximum number of serialized watch events to cache."""

HEALTH = ("/healthz", "/livez", "/readyz")

_MAX_HEADER_BYTES = 1 << 20  # as in kube-apiserver; long selectors exceed aiohttp's 8 kB
_CACHE_HEADERS = {"Cache-Control": "public", "Vary": "Accept"}

log = logging.getLogger("kcm_lite.serve")


class ApiHandler:
    """The HTTP API of a simulated cluster, whose administrator has the bearer token ``token``.

    Attributes:
        address: The server's host and port.
    """

    def __init__(
        self, live: Live, token: str, address: str = "", *, cluster: Cluster | None = None
    ) -> None:
        self._cluster = cluster
        self.live, self.token, self.address = live, token, address
        self.kinds = live.server.kinds
        self._denied = Notices("denied")
        self._lines: dict[tuple[Any, ...], tuple[Object, bytes]] = {}  # shared by all watches

    def application(self) -> web.Application:
        """Return the application to be served."""
        app = web.Application(client_max_size=MAX_REQUEST_BYTES)
        app.router.add_route("*", "/{path:.*}", self.handle)
        return app

    async def handle(self, request: web.Request) -> web.StreamResponse:
        """Handle an HTTP request."""
        try:
            return await self._handle(request)
        except UnknownPath:
            return web.Response(status=404, text="404 page not found\n")
        except web.HTTPRequestEntityTooLarge:
            text = f"Request entity too large: limit is {MAX_REQUEST_BYTES}"
            return _error_response(TooLarge(text))
        except Denied as error:
            self._denied.add(error.message)
            return _json_response(status_of(error) | {"details": error.details}, error.code)
        except StatusError as error:
            return _error_response(error)
        except Broken:
            return _abort(request)
        except OSError as error:  # an injected fault: the client gets no response
            log.info("%s %s: %s", request.method, request.path, error)
            return _abort(request)
        except Exception as error:
            failure = self.live.errors.report(error, f"{request.method} {request.raw_path!r:.200}")
            # A watch has already sent its status line.
            return _abort(request) if request.writer.output_size else _error_response(failure)

    async def _handle(self, request: web.Request) -> web.StreamResponse:
        path = request.path
        if path in HEALTH:
            return web.Response(text="ok")
        parsed = parse_url(request.method, request.rel_url.raw_path_qs)
        user = authorized_user(self.live.server.registry, self.token, request, parsed)
        if path.startswith(CONTROL_PREFIX):
            body = await handle_control(request, user, self.live, self._cluster, self._denied)
            return _json_response(body)
        if path == "/metrics":
            return web.Response(text=_metrics(self.live.server))
        accept = request.headers.get("Accept", "")
        if path == "/openapi/v2" and "proto-openapi.spec.v2" in accept.partition(",")[0]:
            document = openapi.protobuf_two()
            return web.Response(body=document, headers={"Content-Type": openapi.PROTOBUF})
        form = negotiate(accept)
        if (page := self._discovery(path, form)) is not None:
            if request.method not in ("GET", "HEAD"):
                raise MethodNotSupported(NOT_ALLOWED)
            cached = path.startswith("/openapi/") or "Cache-Control" in page.headers
            return _with_etag(request, page) if cached else page
        check_api_version(self.kinds, parsed)
        version = parsed.api_version
        if not parsed.plural and not parsed.name:
            if (listed := discovery.resource_list(self.kinds, version)) is None:
                raise NotFound(NOT_FOUND)
            return _json_response(listed)
        info = request_info(self.kinds, parsed)
        verb = verb_of(request.method, info)
        if (version, info.resource.kind) in REVIEWS:  # they are not stored, so have no columns
            form = negotiate(accept, ("PartialObjectMetadata",))
        agent = sanitize(request.headers.get("User-Agent", "")).partition("/")[0] or "user"
        media = request.headers.get("Content-Type", "")
        call = Call(info, verb, parsed.query, b"", media, agent, self.token, user)
        if parsed.is_legacy_watch:
            return await self._watch(request, _legacy_watch(call), form)
        if parsed.verb == "watch":
            return await self._watch(request, call, form)
        if request.can_read_body:
            call = replace(call, body=await request.read())
        warnings = self._conversion_warnings(call)
        reply = await dispatch(self.live, call)
        reply.warnings += warnings
        if isinstance(found := reply.found, ObjectList):
            items = tuple(await self._converted(found.items, call))
            reply.found = msgspec.structs.replace(found, items=items)
        elif isinstance(found, info.resource.type):
            (reply.found,) = await self._converted([found], call)
        return self._encode(reply, call, form)

    def _conversion_warnings(self, call: Call) -> list[str]:
        """Announce what a request needs of a conversion webhook, but does not get."""
        converter = self.live.skipped.webhooks.converter(call.place.resource.type)
        if converter is None or call.place.api_version == converter.resource._storage_version:
            return []
        if converter.endpoint is None:
            return self.live.skipped.announce([converter.skipped()])
        selector = selectors(call.query).get("field_selector")
        if selector and any(not field.startswith("metadata.") for field, *_ in selector.terms):
            return self.live.skipped.announce([f"{converter.skipped()} for a field selector"])
        return []

    async def _converted(self, objects: Sequence[Object], call: Call) -> Sequence[Object]:
        kind, version = call.place.resource.type, call.place.api_version
        return await self.live.skipped.webhooks.in_version(kind, objects, version)

    def _discovery(self, path: str, form: ResponseFormat) -> web.Response | None:
        """Serve the version, discovery and OpenAPI endpoints. Return None for other paths."""
        trimmed = path.rstrip("/")
        if trimmed == "/version":
            return _json_response(_version(self._cluster.release if self._cluster else LATEST))
        if trimmed in ("/api", "/apis"):
            core = trimmed == "/api"
            if form.shape == "APIGroupDiscoveryList" and form.params.get("v") == "v2":
                body = json.dumps(discovery.aggregated(self.kinds, core))
                headers = {"Content-Type": discovery.AGGREGATED, **_CACHE_HEADERS}
                return web.Response(body=body.encode(), headers=headers)
            listed = discovery.versions(self.address) if core else discovery.group_list(self.kinds)
            return _json_response(listed)
        if trimmed.startswith("/openapi/"):
            return self._openapi(trimmed)
        head, _, group = trimmed.rpartition("/")
        if head == "/apis":
            if group not in (known := self.kinds.groups()):
                raise UnknownPath
            description = discovery.group_of(group, known[group])
            return _json_response({"kind": "APIGroup", "apiVersion": "v1", **description})
        return None

    def _openapi(self, path: str) -> web.Response:
        """Return an OpenAPI document, or the list of them."""
        entries, texts = self.kinds.entries(), {}
        for version in dict.fromkeys(entry.api_version for entry in entries):
            listed = tuple(entry for entry in entries if entry.api_version == version)
            schemas = {
                entry.kind: value_at(entry.crd_version, "schema.openAPIV3Schema") or {}
                for entry in listed
                if entry.crd_version is not None
            }
            texts[version] = openapi.text_of(listed, schemas)
        if path == "/openapi/v2":
            merged = openapi.version_two(texts.values())
            return web.Response(body=merged.encode(), content_type=JSON)
        if path == "/openapi/v3":
            return _json_response(openapi.index(texts))
        text = texts.get(path.removeprefix("/openapi/v3/").partition("/")[2])
        if text is None:
            raise UnknownPath
        return web.Response(body=text.encode(), content_type=JSON)

    # ---- responses

    def _encode(self, reply: Reply, call: Call, form: ResponseFormat) -> web.Response:
        """Encode a response in the requested format."""
        found = reply.found
        if isinstance(found, str):
            return web.Response(text=found) if found else web.Response(status=204)
        if isinstance(found, ObjectList):
            found = self._list(found, call, form)
        elif isinstance(found, Object):
            found = self._object(found, call, form)
        body = _json_line(found) if form.media == JSON else dump(found).encode()
        headers = _warnings(call, reply.warnings)
        return web.Response(status=reply.code, headers=headers, body=body, content_type=form.media)

    def _object(self, obj: Object, call: Call, form: ResponseFormat) -> Mapping[str, Any]:
        if form.shape == "Table":
            return self._table([obj], call, {"resourceVersion": obj.metadata.resource_version})
        wire = document_of(obj, call.place)
        return partial_metadata(wire) if form.shape == "PartialObjectMetadata" else wire

    def _list(self, page: ObjectList[Object], call: Call, form: ResponseFormat) -> dict[str, Any]:
        if form.shape == "Table":
            return self._table(page.items, call, list_metadata(page))
        if form.shape == "PartialObjectMetadataList":
            items = [document_of(obj, call.place) for obj in page.items]
            head = {"kind": form.shape, "apiVersion": "meta.k8s.io/v1"}
            return head | {
                "metadata": list_metadata(page),
                "items": [*map(partial_metadata, items)],
            }
        return list_document(page, call.place)

    def _table(self, objects: Sequence[Object], call: Call, meta: dict[str, Any]) -> dict[str, Any]:
        resource, include = call.place.resource, call.query.get("includeObject", "Metadata")
        entry = self.kinds.entry_at(call.place.api_version, resource.plural)
        crd = entry.crd_version if entry else None
        columns = (crd.get("additionalPrinterColumns") or ()) if crd else None
        table = table_of(resource, objects, self.live.clock.now(), include, columns)
        return {**table, "metadata": meta}

    async def _watch(
        self, request: web.Request, call: Call, form: ResponseFormat
    ) -> web.StreamResponse:
        warnings = _warnings(call, self._conversion_warnings(call))
        watch = begin(self.live, call)
        include = call.query.get("includeObject", "Metadata")
        response = web.StreamResponse(headers=[("Content-Type", JSON), *warnings])
        try:
            await response.prepare(request)
        except BaseException:  # the client is gone, and the watch would buffer events forever
            watch.stop()
            raise

        async def encode_event(event: WatchEvent) -> bytes:
            key = event.type, id(event.object), form.shape, call.place.api_version, include
            if (known := self._lines.get(key)) is not None:
                return known[1]
            obj = event.object
            if event.type != "BOOKMARK":
                (obj,) = await self._converted([obj], call)
            document = document_of(obj, call.place)
            if form.shape == "Table" and event.type != "BOOKMARK":
                document = self._table([obj], call, {})
            elif form.shape:
                document = partial_metadata(document)
            if len(self._lines) >= MAX_CACHED_EVENTS:
                self._lines.clear()
            line = _json_line({"type": event.type, "object": document})
            self._lines[key] = event.object, line
            return line

        await stream(self.live, watch, call, encode_event, response.write)
        await response.write_eof()
        return response


@cache
def certificate() -> tuple[ssl.SSLContext, bytes]:
    """Return the TLS context that this process serves with, and its root CA in PEM format."""
    chain, key = self_signed("localhost", [HOST], datetime.now(UTC), elliptic=True)
    return server_tls_context(chain, key), chain[chain.rindex(b"-----BEGIN CERTIFICATE-----") :]


@asynccontextmanager
async def listening(handler: ApiHandler, port: int, grace_period: float) -> AsyncIterator[str]:
    """Serve HTTPS, and yield the URL. Afterward, requests have ``grace_period`` seconds to end."""
    runner = web.AppRunner(
        handler.application(),
        access_log=None,
        shutdown_timeout=grace_period,
        handler_cancellation=True,
        max_line_size=_MAX_HEADER_BYTES,
        max_field_size=_MAX_HEADER_BYTES,
    )
    await runner.setup()
    try:
        await web.TCPSite(runner, HOST, port, ssl_context=certificate()[0]).start()
        handler.address = f"{HOST}:{runner.addresses[0][1]}"
        yield f"https://{handler.address}"
    finally:
        await runner.cleanup()


def _metrics(server: APIServer) -> str:
    """Return the number of stored objects of each resource, in the Prometheus text format."""
    metrics = Registry()
    stored = metrics.gauge("apiserver_storage_objects", "Number of stored objects.", ["resource"])
    for resource in server.kinds:
        count = len(server.store.tables[resource.type].objects)
        stored.with_labels(resource.group_resource).set(count)
    return metrics.expose()


def _version(release: str) -> dict[str, str]:
    """Return the ``/version`` document of a cluster that emulates a Kubernetes version."""
    if release == LATEST:
        return discovery.VERSION
    minor = release.partition(".")[2]
    return discovery.VERSION | {
        "minor": minor,
        "emulationMinor": minor,
        "minCompatibilityMinor": str(int(minor) - 1),
        "gitVersion": f"v{release}.0+kcm-lite",
    }


def _with_etag(request: web.Request, response: web.Response) -> web.Response:
    """Let a client that polls a large document skip it if it has not changed."""
    assert isinstance(response.body, bytes)
    etag = hashlib.sha256(response.body).hexdigest()
    if any(known.value == etag for known in request.if_none_match or ()):
        response = web.Response(status=304, headers=response.headers)
    response.etag = etag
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
    document: Any, status: int = 200, headers: Sequence[tuple[str, str]] = ()
) -> web.Response:
    # No charset parameter: some clients recognize a Status only by the exact media type.
    body = _json_line(document)
    return web.Response(status=status, headers=headers, body=body, content_type=JSON)


def _error_response(error: StatusError) -> web.Response:
    headers = [("Warning", warning_header(text)) for text in error._warnings]
    if error.retry_after:
        headers.append(("Retry-After", str(error.retry_after)))
    status = status_of(error)
    return _json_response(status, status=status["code"], headers=headers)


def _warnings(call: Call, texts: Iterable[str] = ()) -> list[tuple[str, str]]:
    """Return the Warning headers, including one if the kind is deprecated."""
    resource = call.place.resource
    old = DEPRECATED.get((resource.api_version, resource.kind))
    old = old or deprecation_warning(resource, call.place.api_version)
    return [("Warning", warning_header(text)) for text in (*([old] if old else []), *texts)]


def _abort(request: web.Request) -> web.Response:
    """Abort the connection to simulate a network failure."""
    if request.transport is not None:
        request.transport.abort()
    return web.Response(status=InternalError.code)
