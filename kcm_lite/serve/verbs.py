"""Handlers for the API verbs. Watches, tables and discovery have their own modules."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from dataclasses import replace as changed
from typing import Any

from kcm_lite.api._fields import type_of as _type_of_kind
from kcm_lite.api._json import loads
from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.core import Binding, Node
from kcm_lite.api.errors import BadRequest, Invalid, MethodNotSupported, NotFound
from kcm_lite.api.fields import Reading, _checker
from kcm_lite.api.meta import DeleteOptions, Object, replace
from kcm_lite.api.request import Request
from kcm_lite.api.serial import convert
from kcm_lite.api.validation._crd import skipped_checks
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.registry import find, not_found
from kcm_lite.apiserver.server import APIServer, serve, serves
from kcm_lite.serve._query import boolean, integer
from kcm_lite.serve.advice import advice
from kcm_lite.serve.answers import NOT_ALLOWED, NOT_FOUND, UnsupportedMediaType, success
from kcm_lite.serve.apply import Manager
from kcm_lite.serve.bodies import (
    PATCHES,
    UNREADABLE,
    check_write,
    media_of,
    read_body,
    read_object,
)
from kcm_lite.serve.dryrun import _scratch_registry, _with_stored_version
from kcm_lite.serve.lists import Page, check_list, check_version, page, selectors
from kcm_lite.serve.live import Live
from kcm_lite.serve.patches import check_form, refused_patch, unknown_in
from kcm_lite.serve.paths import Place
from kcm_lite.serve.reviews import QUESTIONS, answered, signed
from kcm_lite.serve.versions import to_kept

RETURNED = frozenset(
    {
        *("Namespace", "PersistentVolume", "PersistentVolumeClaim", "Pod", "PodTemplate"),
        *("ResourceQuota", "Service", "ServiceAccount", "DeviceClass", "ResourceClaim"),
        *("ResourceClaimTemplate", "ResourceSlice", "CSIDriver", "CSINode", "StorageClass"),
        *("VolumeAttachment", "VolumeAttributesClass", "CustomResourceDefinition"),
    }
)
"""Kinds for which a delete request returns the object instead of a Status."""

PRESERVED = (
    "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background"
    " to remove them or set propagationPolicy=Orphan to suppress this warning"
)

_DRY_RUN_IGNORED = (
    "this was not a dry run: like a real API server, kcm-lite ignores the dryRun parameter of a"
    ' DELETE request that has a body; set dryRun: ["All"] in the DeleteOptions instead'
)

SIGNING = "CertificateSigningRequest"


class DeletionRequest(Object, frozen=True):
    """A placeholder type for the body of a delete request."""


@dataclass(frozen=True)
class Call:
    """An API request for a resource.

    Attributes:
        query: The query parameters. If a parameter is repeated, its first value is used.
        agent: The client's name, from the User-Agent header.
        token: The server's bearer token.
    """

    place: Place
    verb: str
    query: Mapping[str, str]
    body: bytes = b""
    content_type: str = ""
    agent: str = "user"
    token: str = ""


@dataclass
class Reply:
    """A response that has not been encoded yet.

    Attributes:
        found: An object, a page of a list, or a document to send unchanged.
        code: The HTTP status code.
        warnings: Warnings for the client.
    """

    found: Object | Page | Mapping[str, Any] | str
    code: int = 200
    warnings: list[str] = field(default_factory=list)


async def answer(live: Live, call: Call) -> Reply:
    """Handle an API request.

    Raises:
        StatusError: The server rejected the request.
    """
    place = call.place
    if place.subresource == "log" and place.resource.kind == "Pod":
        if call.verb != "get":
            raise MethodNotSupported(NOT_ALLOWED)
        return await _log(live, call)
    if place.subresource == "token" and place.resource.kind == "ServiceAccount":
        find(live.server.store.tables[place.resource.type], place.namespace, place.name)
        return await _create(live, call)
    if place.subresource == "approval" and place.resource.kind == SIGNING:
        place = changed(place, subresource="status")  # approval is stored in the status
        call = changed(call, place=place)
    if place.subresource and not serves(place.resource, place.subresource):
        raise NotFound(NOT_FOUND)
    old = find_or_none(live.server, place)
    reply = await VERBS[call.verb](live, call)
    if call.verb in ("create", "update", "patch") and not place.subresource:
        reply.warnings += advice(reply.found, old) if isinstance(reply.found, Object) else ()
    if call.verb in ("create", "update", "patch"):
        reply.warnings += skipped_checks(place.resource.schema)
    return reply


def _request(call: Call, **more: Any) -> Request:
    place = call.place
    return Request(
        verb=call.verb,
        type=place.resource.type,
        namespace=place.namespace,
        name=place.name,
        subresource=place.subresource,
        agent=call.agent,
        **more,
    )


async def _get(live: Live, call: Call) -> Reply:
    check_version(live.server, call.query.get("resourceVersion", ""))
    return Reply(await live.call(_request(call)))


async def _list(live: Live, call: Call) -> Reply:
    check_list(call.query, watch=False)
    request = _request(call, **selectors(call.query))
    return Reply(await live.call(request, lambda r: page(live.server, r, call.query)))


def _begin(live: Live, call: Call) -> None:
    """Make a kind discoverable by the controllers when it is first used."""
    if not call.query.get("dryRun"):
        live.server.kinds.add(call.place.resource)


def _doer(live: Live, call: Call, *, applies: bool = False) -> Callable[[Request], Any]:
    """Return a function that performs the write, on a copy of the store for a dry run."""
    server, managers = live.server, live.managers
    deletes_crd = call.verb == "delete" and call.place.resource is DEFINITIONS
    perform = live.extensions._delete if deletes_crd else serve

    def write(request: Request) -> Any:
        if not call.query.get("dryRun"):
            return perform(server.registry, request)
        return _with_stored_version(server, request, perform(_scratch_registry(server), request))

    def do(request: Request) -> Any:
        with managers.write(None if call.place.subresource else _manager(call, "Update")):
            return write(request)

    def do_apply(request: Request) -> Any:
        force = boolean(call.query, "force")
        who = _manager(call, "Apply")
        return managers.apply(live.server, request, who, force=force, write=write)

    return do_apply if applies else do


def _manager(call: Call, operation: str) -> Manager:
    """Return the field manager of a write: ``fieldManager`` if set, otherwise the user agent."""
    name = call.query.get("fieldManager") or call.agent
    place = call.place
    return Manager(name, operation, place.resource.api_version, place.subresource)


def _body_type(call: Call) -> type[Object]:
    match call.place.subresource:
        case "scale":
            return Scale
        case "binding":
            return Binding
        case _:
            return call.place.resource.type


async def _create(live: Live, call: Call) -> Reply:
    check_write("CreateOptions", call.query)
    place, kind = call.place, _body_type(call)
    raw = to_kept(call.place, read_body(call.body, call.content_type, kind))
    if place.resource.kind in QUESTIONS or place.subresource == "token":
        asked = "TokenRequest" if place.subresource else place.resource.kind
        version = "authentication.k8s.io/v1" if place.subresource else place.api_version
        _check_body(raw, _type_of_kind(version, asked))
        return Reply(answered(live, asked, raw, call.token), 201)
    if place.resource.kind == SIGNING and isinstance(raw, Mapping):
        raw = signed(raw)
    if place.subresource == "eviction":
        return await _evict(live, call, raw)
    obj, warnings = read_object(raw, kind, call.query.get("fieldValidation", "Warn"))
    if place.resource.namespaced and not place.namespace:
        raise MethodNotSupported("the server does not allow this method on the requested resource")
    _begin(live, call)
    done = await live.call(_request(call, body=obj), _doer(live, call))
    return Reply(success(201) if done is None else done, 201, warnings)


def _check_body(raw: Any, type_name: str) -> None:
    """Check the field types of a request body that is not decoded into an object."""
    for error in _checker(type_name, Reading(strict=False))(raw):
        raise BadRequest(f"{type_name.rpartition('.')[2]}: {error.message}")


async def _evict(live: Live, call: Call, raw: Any) -> Reply:
    _check_body(raw, "policy.v1.Eviction")
    given = raw.get("deleteOptions") or {}
    options = _delete_options(given)
    if given.get("dryRun"):
        call = changed(call, query={**call.query, "dryRun": "All"})
    await live.call(_request(call, options=options), _doer(live, call))
    return Reply(success(201), 201)


async def _update(live: Live, call: Call) -> Reply:
    check_write("UpdateOptions", call.query)
    kind = _body_type(call)
    raw = to_kept(call.place, read_body(call.body, call.content_type, kind))
    obj, warnings = read_object(raw, kind, call.query.get("fieldValidation", "Warn"))
    place, there = call.place, _exists(live.server, call.place)
    if not obj.metadata.namespace and place.namespace:
        obj = replace(obj, metadata=replace(obj.metadata, namespace=place.namespace))
    done = await live.call(_request(call, body=obj), _doer(live, call))
    return Reply(done, 200 if there else 201, warnings)


def find_or_none(server: APIServer, place: Place) -> Object | None:
    """Return the object that a request path refers to, or None."""
    key = f"{place.namespace}/{place.name}" if place.namespace else place.name
    return server.store.tables[place.resource.type].objects.get(key)


def _exists(server: APIServer, place: Place) -> bool:
    return find_or_none(server, place) is not None


async def _patch(live: Live, call: Call) -> Reply:
    media = media_of(call.content_type)
    how = PATCHES.get(media, "")
    check_write("PatchOptions", call.query, applies=how == "apply")
    if not how:
        raise UnsupportedMediaType("415: Unsupported Media Type")
    if how == "apply":
        return await _apply(live, call)
    try:
        change = loads(call.body)
    except ValueError as error:
        raise BadRequest(f"error decoding patch: {error}") from None
    if how == "strategic" and call.place.resource.schema:
        raise UnsupportedMediaType(UNREADABLE + ", ".join(m for m in PATCHES if "strat" not in m))
    check_form(how, change)
    change, place = to_kept(call.place, change), call.place
    request, warnings = _request(call, body=change, patch_type=how), list[str]()
    table = live.server.store.tables[request.type]
    there = find_or_none(live.server, place)
    if place.subresource != "scale" and there is not None:
        validation = call.query.get("fieldValidation") or "Warn"
        warnings = unknown_in(there, how, change, validation)
    try:
        return Reply(await live.call(request, _doer(live, call)), warnings=warnings)
    except Invalid as refusal:
        old = find(table, place.namespace, place.name)
        raise refused_patch(old, how, change, refusal) from None


async def _apply(live: Live, call: Call) -> Reply:
    kind = call.place.resource.type
    raw = to_kept(call.place, read_body(call.body, call.content_type, kind))
    _, warnings = read_object(raw, kind, call.query.get("fieldValidation", "Warn"))
    there = _exists(live.server, call.place)
    if call.place.subresource and not there:
        raise not_found(call.place.resource, call.place.name)
    _begin(live, call)
    request = _request(call, body=raw)
    done = await live.call(request, _doer(live, call, applies=True))
    return Reply(done, 200 if there else 201, warnings)


def _options_in_query(query: Mapping[str, str]) -> dict[str, Any]:
    """Return the DeleteOptions of a request without a body."""
    return {
        "dryRun": [query["dryRun"]] if "dryRun" in query else None,
        "gracePeriodSeconds": integer(query, "gracePeriodSeconds"),
        "orphanDependents": boolean(query, "orphanDependents"),
        "propagationPolicy": query.get("propagationPolicy"),
    }


def _delete_options(raw: Any) -> DeleteOptions:
    """Validate and decode DeleteOptions."""
    _check_body(raw, "meta.v1.DeleteOptions")
    for value in raw.get("dryRun") or ():
        check_write("DeleteOptions", {"dryRun": value or ""})
    given = {key: value for key, value in raw.items() if value is not None}
    if given.pop("orphanDependents", None) and "propagationPolicy" not in given:
        given["propagationPolicy"] = "Orphan"
    return convert(given, DeleteOptions)


async def _delete(live: Live, call: Call) -> Reply:
    if call.body:
        raw = read_body(call.body, call.content_type, DeletionRequest)
    else:
        raw = _options_in_query(call.query)
    options, is_dry_run = _delete_options(raw), bool(raw.get("dryRun"))
    warnings = [_DRY_RUN_IGNORED] if "dryRun" in call.query and not is_dry_run else []
    call = changed(call, query={**call.query, "dryRun": "All" if is_dry_run else ""})
    resource, place = call.place.resource, call.place
    if call.verb == "deletecollection":
        request = _request(call, options=options, **selectors(call.query))
        gone = await live.call(request, _doer(live, call))
        return Reply(Page(tuple(gone), str(live.server.store.revision)), 200, warnings)
    if resource.kind == "Job" and options.propagation_policy is None:
        warnings.append(PRESERVED)
    done = await live.call(_request(call, options=options), _doer(live, call))
    terminating = done.metadata.deletion_timestamp is not None and done.metadata.finalizers
    if resource.kind in RETURNED or terminating:
        return Reply(done, 200, warnings)
    gone = success(
        name=place.name, group=resource.group, kind=resource.plural, uid=done.metadata.uid
    )
    return Reply(gone, 200, warnings)


async def _log(live: Live, call: Call) -> Reply:
    pod = await live.call(replace(_request(call), subresource=""))
    name, node = pod.metadata.name, pod.spec.node_name
    if not node:
        raise BadRequest(f"pod {name} does not have a host assigned")
    if node not in live.server.store.tables[Node].objects:
        raise NotFound(f'pods "{node}" not found')  # sic
    return Reply(f"{name} is simulated: it runs no program, so there is no output.\n")


VERBS: dict[str, Callable[[Live, Call], Awaitable[Reply]]] = {
    "get": _get,
    "list": _list,
    "create": _create,
    "update": _update,
    "patch": _patch,
    "delete": _delete,
    "deletecollection": _delete,
}
