"""Translate an HTTP request into an API `Request`, and the server's response into a `Reply`.

See: k8s.io/apiserver ``pkg/endpoints/request`` and ``pkg/endpoints/handlers``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from kcm_lite.api._codec.serial import convert
from kcm_lite.api._codec.wire import check_body, check_type_meta, read_object
from kcm_lite.api._kinds.catalog import BUILT_IN
from kcm_lite.api._kinds.conversion import to_storage_selector, to_storage_version
from kcm_lite.api._kinds.lookup import Kinds, entry_of
from kcm_lite.api._kinds.releases import SERVED_RELEASE, using
from kcm_lite.api._rules.options import check_options, reject_options, validate_initial_events
from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.core import Binding
from kcm_lite.api.errors import BadRequest, MethodNotSupported, NotFound
from kcm_lite.api.fieldselectors import parse_field_selector
from kcm_lite.api.golang import parse_int
from kcm_lite.api.meta import DeleteOptions, Object, OpenObject, replace
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.api.scheme import Resource
from kcm_lite.api.selectors import SelectorError, parse_selector
from kcm_lite.api.validation.field import not_supported
from kcm_lite.apiserver._auth.reviews import is_review, review
from kcm_lite.apiserver._auth.users import ADMINISTRATOR, User, UserRequest
from kcm_lite.apiserver._plugins.crdschema import as_written, definition_of
from kcm_lite.apiserver._requests.external import Response
from kcm_lite.apiserver._requests.fieldvalidation import duplicate_fields_in_patch
from kcm_lite.serve._cluster.live import Live
from kcm_lite.serve._http.codecs import (
    PATCH_TYPES,
    media_of,
    read_body,
    read_patch,
    repeated_keys,
    success,
)

NOT_FOUND = "the server could not find the requested resource"
NOT_ALLOWED = "the server does not allow this method on the requested resource"
_DRY_RUN_IGNORED = (
    "this was not a dry run: like a real API server, kcm-lite ignores the dryRun parameter of a"
    ' DELETE request that has a body; set dryRun: ["All"] in the DeleteOptions instead'
)

_BODY_TYPES: Mapping[str, type[Object]] = {"scale": Scale, "binding": Binding}
"""The subresources whose body is not the object itself."""


class UnknownPath(Exception):
    """No API group serves the path. The response is plain text instead of a Status."""


class DeletionRequest(Object, frozen=True):
    """A placeholder type for the body of a delete request."""


@dataclass(frozen=True)
class RequestInfo:
    """A collection, an object or a subresource."""

    resource: Resource
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    api_version: str = ""  # the API version that the client requested


@dataclass(frozen=True)
class Call:
    """An HTTP request for a resource, before its query and body are parsed.

    Attributes:
        query: The query parameters. If a parameter is repeated, its first value is used.
        agent: The client's name, from the User-Agent header.
        token: The administrator's bearer token.
        user: The user that the request runs as.
    """

    place: RequestInfo
    verb: str
    query: Mapping[str, str]
    body: bytes = b""
    content_type: str = ""
    agent: str = "user"
    token: str = ""
    user: User = ADMINISTRATOR


@dataclass
class Reply:
    """A response that has not been encoded yet.

    Attributes:
        found: An object, a page of a list, or a document to send unchanged.
        code: The HTTP status code.
        warnings: Warnings for the client.
    """

    found: Object | ObjectList[Object] | Mapping[str, Any] | str
    code: int = 200
    warnings: list[str] = field(default_factory=list)


async def dispatch(live: Live, call: Call) -> Reply:
    """Send any request except a watch to the API server.

    Raises:
        StatusError: The request is malformed, or the server rejected it.
    """
    resource, kinds = call.place.resource, live.server.kinds
    entry = kinds.entry_at(resource.api_version, resource.plural) or entry_of(resource)
    in_url = kinds.entry_at(call.place.api_version, resource.plural) if resource._versions else None
    if call.place.subresource not in ("", *(in_url or entry).subresources):
        raise NotFound(NOT_FOUND)
    with using(SERVED_RELEASE, kinds.release):
        request, warnings = _parse(call, kinds)
    if is_review(request):
        return Reply(review(live.server.registry, call.token, call.user, request), 201)

    def handle(request: Request) -> Response:
        live.snapshots.check(request)
        with using(SERVED_RELEASE, kinds.release):
            return live.skipped.respond(live.server, request)

    response: Response = await live.call(request, handle)
    result = response.result
    if request.verb == "create" and request.subresource:
        result = success(201)
    elif request.verb == "delete" and not entry.returns_deleted:
        meta = result.metadata
        if not (meta.deletion_timestamp and meta.finalizers):
            result = success(name=meta.name, group=entry.group, kind=entry.plural, uid=meta.uid)
    return Reply(result, 201 if response.created else 200, [*warnings, *response.warnings])


def _parse(call: Call, served: Kinds) -> tuple[Request, list[str]]:
    """Return the API request, and warnings about anything that was left out of it."""
    info, query = call.place, call.query
    request: Request = UserRequest(
        user=call.user,
        verb=call.verb,
        type=info.resource.type,
        namespace=info.namespace,
        name=info.name,
        subresource=info.subresource,
        api_version=info.api_version,
        agent=call.agent,
    )
    match call.verb:
        case "get":
            return replace(request, resource_version=query.get("resourceVersion", "")), []
        case "list":
            return with_list_options(request, query), []
        case "delete":
            return _parse_delete(request, call)
        case "deletecollection":
            return _parse_delete(replace(request, **selectors(query, request.api_version)), call)
        case "patch":
            patch_type = PATCH_TYPES.get(media_of(call.content_type), "")
            if patch_type:  # an unknown media type is reported before invalid options
                request = with_write_options(replace(request, patch_type=patch_type), query)
            raw = read_patch(call.body, patch_type, info.resource)
            body = to_storage_version(info.resource, info.api_version, raw)
            request = replace(request, body=body)
            return request, duplicate_fields_in_patch(request, _duplicates(request, call))
        case _:
            return _parse_object(with_write_options(request, query), call, served)


def _parse_object(request: Request, call: Call, served: Kinds) -> tuple[Request, list[str]]:
    info, kind = call.place, _BODY_TYPES.get(request.subresource, request.type)
    raw = read_body(call.body, call.content_type, kind)
    if request.subresource in ("", "status"):
        check_type_meta(raw, kind, info.api_version)
    raw = to_storage_version(info.resource, info.api_version, raw)
    if is_review(request):
        return replace(request, body=raw), []
    if request.subresource == "eviction":
        check_body(raw, "policy.v1.Eviction")
        return _with_delete_options(request, raw.get("deleteOptions") or {}), []
    # Decoding drops unknown fields, so they are reported here instead of by the server.
    obj, warnings = read_object(
        raw, kind, request.field_validation, info.api_version, _duplicates(request, call)
    )
    if request.verb == "create" and info.resource.namespaced and not info.namespace:
        raise MethodNotSupported(NOT_ALLOWED)
    if not isinstance(obj, OpenObject) and definition_of(kind, served.own):
        obj = as_written(obj, raw)  # a registered class may lack fields of its CRD
    return replace(request, body=obj, field_validation="", _manifest=raw), warnings


def _duplicates(request: Request, call: Call) -> list[str]:
    """Return the warnings about the repeated keys in a body, or the errors in strict mode."""
    if request.field_validation == "Ignore":
        return []
    found = repeated_keys(call.body, call.content_type)
    if found and request.field_validation == "Strict" and found[0].startswith("line "):
        return ["\n  ".join(["yaml: unmarshal errors:", *found])]
    return found


def _parse_delete(request: Request, call: Call) -> tuple[Request, list[str]]:
    query = call.query
    if call.body:
        raw = read_body(call.body, call.content_type, DeletionRequest)
    else:
        raw = {
            "dryRun": [query["dryRun"]] if "dryRun" in query else None,
            "gracePeriodSeconds": integer(query, "gracePeriodSeconds"),
            "orphanDependents": boolean(query, "orphanDependents"),
            "propagationPolicy": query.get("propagationPolicy"),
        }
    request = _with_delete_options(request, raw)
    return request, [_DRY_RUN_IGNORED] if "dryRun" in query and not request.dry_run else []


# ---- paths and methods


def split_path(served: Kinds, path: str) -> tuple[str, list[str]]:
    """Split a path into its API version and the remaining segments.

    Raises:
        UnknownPath: No group has this path.
        NotFound: The group has no such version.
    """
    match [part for part in path.split("/") if part]:
        case ["api", "v1", *rest]:
            return "v1", rest
        case ["api", _, *_]:
            raise NotFound(NOT_FOUND)
        case ["apis", group, version, *rest] if group in (known := served.groups()):
            if version not in known[group]:
                raise NotFound(NOT_FOUND)
            return f"{group}/{version}", rest
    raise UnknownPath


def split_namespace(parts: list[str]) -> tuple[str, list[str]]:
    """Split the path segments that follow the API version into the namespace and the rest."""
    if parts[0] == "namespaces" and len(parts) > 2 and parts[2] not in ("status", "finalize"):
        return parts[1], parts[2:]
    return "", parts


def request_info(served: Kinds, api_version: str, parts: list[str]) -> RequestInfo:
    """Resolve the path segments that follow the API version.

    Raises:
        NotFound: The path does not match any resource.
    """
    namespace, parts = split_namespace(parts)
    resource = served.at(api_version, parts[0])
    if resource is None or len(parts) > 3 or (namespace and not resource.namespaced):
        raise NotFound(NOT_FOUND)
    name, subresource = (*parts[1:], "", "")[:2]
    return RequestInfo(resource, namespace, name, subresource, api_version)


def verb_of(method: str, place: RequestInfo) -> str:
    """Return the API verb of a request.

    Raises:
        MethodNotSupported: The resource does not support this HTTP method.
    """
    if place.resource.kind == "Pod" and place.subresource in ("exec", "attach", "portforward"):
        raise MethodNotSupported(
            f"pod {place.name} is simulated and runs no program:"
            f" {place.subresource} needs a real cluster"
        )
    create_only = place.subresource in ("binding", "eviction", "token")
    entry = BUILT_IN.get((place.resource.api_version, place.resource.kind))
    if entry is not None and entry.verbs == ("create",) and (place.name or method != "POST"):
        raise MethodNotSupported(NOT_ALLOWED)
    verb = {
        "GET": "get" if place.name else "list",
        "HEAD": "get" if place.name else "list",
        "POST": "create" if create_only or not place.name else "",
        "PUT": "update" if place.name and not create_only else "",
        "PATCH": "patch" if place.name and not create_only else "",
        "DELETE": "delete" if place.name else "deletecollection",
    }.get(method, "")
    only_verb = {"log": "get", "token": "create"}.get(place.subresource, verb)
    if not verb or verb != only_verb or (place.subresource and verb == "delete"):
        raise MethodNotSupported(NOT_ALLOWED)
    return verb


# ---- options


def with_list_options(request: Request, query: Mapping[str, str]) -> Request:
    """Add the query parameters of a list or a watch to a request."""
    integer(query, "timeoutSeconds")  # a watch must fail before it starts to stream
    match, watch = query.get("resourceVersionMatch", ""), request.verb == "watch"
    causes = validate_initial_events("sendInitialEvents" in query, match, watch=watch)
    reject_options("ListOptions", causes)
    request = replace(
        request,
        limit=integer(query, "limit") or 0,
        continue_token=query.get("continue", ""),
        resource_version=query.get("resourceVersion", ""),
        resource_version_match=match,
        **selectors(query, request.api_version),
    )
    if not watch:
        check_options(request)  # or a long-running server would report an expired list instead
    return request


def with_write_options(request: Request, query: Mapping[str, str]) -> Request:
    """Add the query parameters of a create, update or patch to a request."""
    default_manager = "" if request.patch_type == "apply" else request.agent
    request = replace(
        request,
        dry_run="dryRun" in query and _is_dry_run(request.verb, [query["dryRun"]]),
        field_manager=query.get("fieldManager") or default_manager,
        force=boolean(query, "force") if "force" in query else None,
        field_validation=query.get("fieldValidation") or "Warn",
    )
    check_options(request)  # upstream reports invalid options before it decodes the body
    return request


def _with_delete_options(request: Request, raw: Any) -> Request:
    check_body(raw, "meta.v1.DeleteOptions")
    given = {key: value for key, value in raw.items() if value is not None}
    if given.pop("orphanDependents", None):
        given.setdefault("propagationPolicy", "Orphan")
    dry_run = _is_dry_run("delete", given.get("dryRun", [])) or request.dry_run
    return replace(request, options=convert(given, DeleteOptions), dry_run=dry_run)


def _is_dry_run(verb: str, values: list[str]) -> bool:
    if any(value != "All" for value in values):
        reject_options(f"{verb.title()}Options", [not_supported("dryRun", values, ("All",))])
    return bool(values)


def selectors(query: Mapping[str, str], api_version: str = "") -> dict[str, Any]:
    """Return the selectors of a request.

    Raises:
        BadRequest: A selector cannot be parsed.
    """
    out: dict[str, Any] = {}
    try:
        if text := query.get("labelSelector"):
            out["label_selector"] = parse_selector(text)
        if text := query.get("fieldSelector"):
            out["field_selector"] = to_storage_selector(parse_field_selector(text), api_version)
    except SelectorError as error:
        raise BadRequest(str(error)) from None
    return out


def boolean(query: Mapping[str, str], name: str) -> bool:
    """Return a boolean parameter: every value is true, except ``0`` and ``false`` in any case."""
    return query.get(name, "0").lower() not in ("0", "false")


def integer(query: Mapping[str, str], name: str) -> int | None:
    """Return an integer parameter, or None if it is absent.

    Raises:
        BadRequest: The value is not a 64-bit integer.
    """
    try:
        return parse_int(query[name]) if name in query else None
    except ValueError as error:
        raise BadRequest(str(error)) from None
