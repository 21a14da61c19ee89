"""Pass a sandbox's requests through the translation of HTTP that ``kcm-lite serve`` uses too.

This module has only what a sandbox does differently, which *Use the sandbox* lists.
"""

from __future__ import annotations

from contextlib import nullcontext, suppress
from typing import Any
from urllib.parse import parse_qsl, unquote

from kcm_lite.api._codec.serial import decode, encode
from kcm_lite.api._codec.wire import wire_form
from kcm_lite.api._kinds.conversion import from_storage_version
from kcm_lite.api._kinds.lookup import Kinds
from kcm_lite.api._kinds.releases import SERVED_RELEASE, using
from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.errors import BadRequest, NotFound
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.apiserver._requests import rest
from kcm_lite.apiserver._requests.external import execute
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim._journal import Journal
from kcm_lite.sim._requestbody import JsonBody, as_received

Json = dict[str, Any]

_SELECTORS = {"labelSelector", "fieldSelector"}
_PAGES = {"limit", "continue", "resourceVersion", "resourceVersionMatch", "timeoutSeconds"}
_WRITE_OPTIONS = {"fieldManager", "fieldValidation", "dryRun"}
_DELETE_OPTIONS = {"propagationPolicy", "orphanDependents", "gracePeriodSeconds", "dryRun"}
_PARAMETERS = {
    "GET": _SELECTORS | _PAGES,
    "POST": _WRITE_OPTIONS,
    "PUT": _WRITE_OPTIONS,
    "PATCH": _WRITE_OPTIONS | {"force"},
    "DELETE": _SELECTORS | _DELETE_OPTIONS,
}
"""A real server ignores other parameters, but a sandbox rejects them, which reveals a typo."""


class Exchange:
    """One request and its response.

    Attributes:
        unknown_fields: A warning for each field that the server has dropped.

    Raises:
        StatusError: The server has no such path, or does not support the method or a parameter.
    """

    def __init__(
        self, server: APIServer, journal: Journal, method: str, path: str, query: dict[str, str]
    ) -> None:
        _check_parameters(method, path, query)
        self._server = server
        self._journal = journal
        self._description = f"{method} {path}"
        self._query = query
        self._info = find_resource(server.kinds, path)
        self._verb = rest.verb_of(method, self._info)
        self._reply: rest.Reply
        self.unknown_fields: list[str] = []

    def parse(self, body: Json | None, agent: str) -> Request:
        """Return the request to pass to a transport.

        Raises:
            StatusError: The request is malformed.
        """
        is_apply = "force" in self._query  # there is no content type, and only apply has force
        sent = JsonBody(as_received(self._description, body, is_yaml=is_apply), is_apply)
        kind = self._info.resource.type
        request = Request(verb=self._verb, type=kind, agent=agent, _answer=self._answer)
        request, warnings = rest.parse(self._server.kinds, self._info, request, self._query, sent)
        if self._verb in ("create", "update"):
            self.unknown_fields += warnings
        if rest.is_review(request):  # a sandbox has no users, so it treats this as an object
            request = replace(request, body=decode(request.body, kind))
        name = request.name
        if not name and isinstance(request.body, Object):
            name = request.body.metadata.name  # so that a fault can select a create by name
        return replace(request, name=name, field_manager=self._query.get("fieldManager", ""))

    def _answer(self, request: Request) -> Any:
        """Handle the request when it reaches the server."""
        kinds = self._server.kinds
        tracking = self._journal.tracking(request) if request.field_manager else nullcontext()
        with tracking, using(SERVED_RELEASE, kinds.release):
            response = execute(self._server, request)
        if response.created and isinstance(request.body, request.type) and not request.dry_run:
            self._journal.created(request, response.result)
        self.unknown_fields += response.warnings
        self._reply = rest.reply_to(kinds, self._info, request, response)
        return response.result

    def response(self) -> tuple[Json, int]:
        """Return the document and the status code, after the server has accepted the request."""
        code = self._reply.code if self._verb == "patch" else 200
        return document_of(self._reply.found, self._info), code


def read_query(url: str) -> tuple[str, dict[str, str]]:
    """Split a URL into its path and its parameters. A repeated parameter has its first value."""
    path, _, text = url.partition("?")
    query: dict[str, str] = {}
    for name, value in parse_qsl(text, keep_blank_values=True):
        query.setdefault(name, value)
    return path, query


def _check_parameters(method: str, path: str, query: dict[str, str]) -> None:
    def unsupported(subject: str) -> BadRequest:
        problem = f"the sandbox does not support {subject}"
        return BadRequest(f"{method} {path}: {problem}; use kcm-lite serve")

    if method not in _PARAMETERS:
        raise unsupported("this method")
    for name, value in query.items():
        if value and name not in _PARAMETERS[method]:
            raise unsupported(f"the parameter {name}")


def find_resource(kinds: Kinds, path: str) -> rest.RequestInfo:
    """Resolve a path.

    Raises:
        NotFound: There is no such resource. Unlike a real server's, the message has the path.
    """
    root, *parts = unquote(path).strip("/").split("/")
    length = 1 if root == "api" else 2
    version = "/".join(parts[:length])
    parts = parts[length:] or [""]
    with suppress(NotFound):
        info = rest.request_info(kinds, version, parts)
        if info.subresource not in ("log", "token"):  # a log is not JSON, and there are no users
            return info
    namespace, (plural, *_) = rest.split_namespace(parts)
    resource = kinds.at(version, plural)
    if namespace and resource and not resource.namespaced:
        problem = f"{rest.NOT_FOUND} at {path}, because {plural} are cluster-scoped"
        raise NotFound(f"{problem}; remove the namespace")
    raise NotFound(f"the server has no resource at {path}")


def document_of(found: Any, info: rest.RequestInfo) -> Json:
    """Encode an object, a list or a Status."""
    if isinstance(found, ObjectList):  # unlike on a real server, each item keeps its kind
        items = [document_of(item, info) for item in found.items]
        return rest.list_document(found, info, items)
    if not isinstance(found, Object):
        return dict(found)
    if isinstance(found, Scale):  # a client reads `status.replicas` even if it is 0
        return wire_form(found)
    # The empty fields of `wire_form` would change the hash of every pod template.
    return from_storage_version(info.resource, info.api_version, encode(found))
