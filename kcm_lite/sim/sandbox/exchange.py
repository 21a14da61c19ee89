"""Pass a sandbox's requests through the translation of HTTP that ``kcm-lite serve`` uses too.

This module has only what a sandbox does differently, which *Use the sandbox* lists.
"""

from contextlib import nullcontext, suppress
from typing import Any

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.codec.wire import Encode
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import AlreadyExists, BadRequest, NotFound
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.kinds.releases import SERVED_RELEASE, using
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.apiserver.requests import rest
from kcm_lite.apiserver.requests.external import Response, execute
from kcm_lite.apiserver.requests.url import ParsedRequest
from kcm_lite.apiserver.server import APIServer
from kcm_lite.client.transport import Transport
from kcm_lite.sim.sandbox.journal import Journal
from kcm_lite.sim.sandbox.requestbody import JsonBody, as_received, as_sent

type Json = dict[str, Any]

_SELECTORS = {"labelSelector", "fieldSelector", "shardSelector"}
_PAGES = {"limit", "continue", "resourceVersion", "resourceVersionMatch", "timeoutSeconds"}
_LIST_OPTIONS = _SELECTORS | _PAGES | {"watch", "allowWatchBookmarks", "sendInitialEvents"}
_WRITE_OPTIONS = {"fieldManager", "fieldValidation", "dryRun"}
_DELETE_OPTIONS = {"propagationPolicy", "orphanDependents", "gracePeriodSeconds", "dryRun", "uid"}
_PARAMETERS = {
    "GET": _LIST_OPTIONS,
    "POST": _WRITE_OPTIONS,
    "PUT": _WRITE_OPTIONS,
    "PATCH": _WRITE_OPTIONS | {"force"},
    "DELETE": _LIST_OPTIONS | _DELETE_OPTIONS | {rest.UNSAFE_DELETION},
}
"""A real server ignores other parameters, but a sandbox rejects them, which reveals a typo."""

MAX_POD_CREATIONS = 64


class Exchanges:
    """Prepares the requests of one client, and reuses those that create identical pods.

    The replicas then share one spec, as under the full manager, so the API server and the kubelets
    examine it only once. Other kinds seldom repeat, and a CRD can change how they are read.
    """

    def __init__(self, server: APIServer) -> None:
        self._server = server
        self._pod_creations: dict[tuple[object, ...], Exchange] = {}

    def prepare(self, parsed: ParsedRequest, body: Json | None, agent: str) -> Exchange:
        """Return a request that is ready to be sent.

        Raises:
            StatusError: The request is malformed, or the server has no such path or parameter.
        """
        _check_parameters(parsed)
        info = find_resource(self._server.kinds, parsed)
        sent = as_sent(f"{parsed.method} {parsed.path}", body)
        if parsed.method != "POST" or info.resource.type is not Pod or info.subresource:
            return Exchange(self._server, parsed, info, sent, agent)
        known, key = self._pod_creations, (agent, parsed.path, *parsed.query.items(), sent)
        if key not in known:
            if len(known) >= MAX_POD_CREATIONS:
                known.clear()
            known[key] = Exchange(self._server, parsed, info, sent, agent)
        return known[key]


class Exchange:
    """A request that can be sent any number of times."""

    def __init__(
        self,
        server: APIServer,
        parsed: ParsedRequest,
        info: rest.RequestInfo,
        sent: bytes,
        agent: str,
    ) -> None:
        self._server, self.info = server, info
        kind = info.resource.type
        request = Request(verb=rest.verb_of(parsed.method, info), type=kind, agent=agent)
        query = parsed.query
        is_apply = "force" in query  # there is no content type, and only apply has force
        body = as_received(f"{parsed.method} {parsed.path}", sent, is_yaml=is_apply)
        request, warnings = rest.parse(server.kinds, info, request, query, JsonBody(body, is_apply))
        self._unknown_fields = warnings if request.verb in ("create", "update") else []
        if rest.is_review(request):  # a sandbox has no users, so it treats this as an object
            request = replace(request, body=decode(request.body, kind))
        name = request.name
        if not name and isinstance(request.body, Object):
            name = request.body.metadata.name  # so that a fault can select a create by name
        self._request = replace(request, name=name, field_manager=query.get("fieldManager", ""))

    async def send(self, transport: Transport, journal: Journal) -> rest.Reply:
        """Return the server's reply, which has a warning for each field that was dropped.

        Raises:
            StatusError: The server has rejected the request.
        """
        response = Response(None)  # a stale replica answers a list without calling `answer`

        def answer(request: Request) -> Any:
            nonlocal response
            response = _handle(self._server, journal, request)
            return response.result  # programs wrap the transport, and expect the object

        result = await transport.call(replace(self._request, _answer=answer))
        response = response._replace(result=result)
        reply = rest.reply_to(self._server.kinds, self.info, self._request, response)
        reply.warnings[:0] = self._unknown_fields
        return reply


def _handle(server: APIServer, journal: Journal, request: Request) -> Response:
    tracking = journal.tracking(request) if request.field_manager else nullcontext()
    with tracking, using(SERVED_RELEASE, server.kinds.release):
        try:
            response = execute(server, request)
        except AlreadyExists:
            journal.not_stored(request, request.body)
            raise
    if request.dry_run:
        journal.not_stored(request, response.result)
    elif response.created and isinstance(request.body, request.type):
        journal.created(request, response.result)
    return response


def _check_parameters(parsed: ParsedRequest) -> None:
    def unsupported(subject: str, remedy: str = "kcm-lite serve") -> BadRequest:
        problem = f"the sandbox does not support {subject}"
        return BadRequest(f"{parsed.method} {parsed.path}: {problem}; use {remedy}")

    if parsed.method not in _PARAMETERS:
        raise unsupported("this method")
    if parsed.verb == "watch" and parsed.query.get("watch"):
        raise unsupported("the parameter watch in a request", "connection.stream")
    for name, value in parsed.query.items():
        if value and name not in _PARAMETERS[parsed.method]:
            raise unsupported(f"the parameter {name}")


def find_resource(kinds: Kinds, parsed: ParsedRequest) -> rest.RequestInfo:
    """Look up the resource of a request.

    Raises:
        NotFound: There is no such resource. Unlike a real server's, the message has the path.
    """
    # A log is not JSON, and there are no users.
    if parsed.subresource not in ("log", "token") and not parsed.is_legacy_watch:
        with suppress(NotFound):
            return rest.request_info(kinds, parsed)
    resource = kinds.at(parsed.api_version, parsed.plural)
    if parsed.namespace and resource and not resource.namespaced:
        problem = f"{rest.NOT_FOUND} at {parsed.path}, because {parsed.plural} are cluster-scoped"
        raise NotFound(f"{problem}; remove the namespace")
    raise NotFound(f"the server has no resource at {parsed.path}")


def document_of(found: Any, info: rest.RequestInfo, encode: Encode) -> Json:
    """Encode an object, a list or a Status."""
    if isinstance(found, ObjectList):
        return rest.list_document(found, info, encode)
    if isinstance(found, Object):
        return rest.document_of(found, info, encode)
    return dict(found)
