"""Translate a client's method, path and body into a `Request`, and the result into a `Reply`.

``kcm-lite serve`` and the sandbox share this module, so it knows nothing of sockets or media types.

See: k8s.io/apiserver ``pkg/endpoints/request`` and ``pkg/endpoints/handlers``.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.codec.wire import (
    Encode,
    cannot_handle,
    check_body,
    check_type_meta,
    field_errors,
    read_object,
    unmarshal_error,
    wire_form,
)
from kcm_lite.api.core import Binding, Namespace, Pod
from kcm_lite.api.errors import BadRequest, MethodNotSupported, NotFound, StatusError
from kcm_lite.api.fieldselectors import parse_field_selector
from kcm_lite.api.golang import parse_duration, parse_int
from kcm_lite.api.kinds.catalog import BUILT_IN, APIResource
from kcm_lite.api.kinds.conversion import (
    from_storage_version,
    to_storage_selector,
    to_storage_version,
)
from kcm_lite.api.kinds.lookup import Kinds, entry_of
from kcm_lite.api.kinds.releases import SERVED_RELEASE, using
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import DeleteOptions, Object, ObjectMeta, OpenObject, replace
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.api.selectors import SelectorError, parse_selector
from kcm_lite.api.validation.builtin.options import (
    check_options,
    reject_options,
    validate_field_manager,
    validate_initial_events,
    validate_propagation,
)
from kcm_lite.api.validation.field import forbidden, not_supported
from kcm_lite.apiserver.deletion import gc_finalizers
from kcm_lite.apiserver.plugins.crdschema import as_written, definition_of
from kcm_lite.apiserver.registry import in_namespace, invalid
from kcm_lite.apiserver.requests.external import Response, require_name
from kcm_lite.apiserver.requests.fieldvalidation import duplicate_fields_in_patch, invalid_patch
from kcm_lite.apiserver.requests.floats import (
    has_whole_float,
    integer_field_error,
    replica_count_errors,
    with_integers,
    written_values,
)
from kcm_lite.apiserver.requests.paging import resource_version_error
from kcm_lite.apiserver.requests.status import success
from kcm_lite.apiserver.requests.url import ParsedRequest, api_verb, boolean

NOT_FOUND = "the server could not find the requested resource"
NOT_ALLOWED = "the server does not allow this method on the requested resource"
UNSAFE_DELETION = "ignoreStoreReadErrorWithClusterBreakingPotential"
_DRY_RUN_IGNORED = (
    "this was not a dry run: like a real API server, kcm-lite ignores the dryRun parameter of a"
    ' DELETE request that has a body; set dryRun: ["All"] in the DeleteOptions instead'
)

REVIEWS = frozenset(key for key in BUILT_IN if key[1].endswith("Review"))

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


class Body(Protocol):
    """The body of a request, which is read only after the options have been checked."""

    @property
    def patch_type(self) -> str:
        """The type of patch that the client announced, if it is a known one."""

    def __bool__(self) -> bool:
        """Return whether there is a body."""

    def read(self, kind: type[Object]) -> Any:
        """Return the document, which should be an object of this kind."""

    def read_patch(self, resource: Resource) -> Any:
        """Return the patch."""

    def repeated_keys(self) -> list[str]:
        """Return a message for each key that the body repeats."""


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


def is_review(request: Request) -> bool:
    """Return whether a request asks about a token or a permission, and stores nothing."""
    kind = request.type
    return (kind.API_VERSION, kind.KIND) in REVIEWS or request.subresource == "token"


def _entry_of(kinds: Kinds, resource: Resource) -> APIResource:
    return kinds.entry_at(resource.api_version, resource.plural) or entry_of(resource)


def parse(
    kinds: Kinds, info: RequestInfo, request: Request, query: Mapping[str, str], body: Body
) -> tuple[Request, list[str]]:
    """Complete a request that has only a verb and a sender, and warn about what was left out.

    Raises:
        StatusError: The request is malformed.
    """
    if info.subresource != "log":  # like a watch, a log has no deadline
        _check_timeout(query)
    resource = info.resource
    in_url = kinds.entry_at(info.api_version, resource.plural) if resource._versions else None
    if info.subresource not in ("", *(in_url or _entry_of(kinds, resource)).subresources):
        raise NotFound(NOT_FOUND)
    request = replace(
        request,
        namespace=info.namespace,
        name=info.name,
        subresource=info.subresource,
        api_version=info.api_version,
    )
    match request.verb:
        case "get":
            return replace(request, resource_version=query.get("resourceVersion", "")), []
        case "list":
            return with_list_options(request, query), []
        case "delete":
            return _parse_delete(request, query, body)
        case "deletecollection":
            return _parse_delete(_with_snapshot(with_list_options(request, query)), query, body)
        case "patch":
            return _parse_patch(request, info, query, body)
        case _:
            with using(SERVED_RELEASE, kinds.release):
                return _parse_object(with_write_options(request, query), info, body, kinds)


def watch_options(info: RequestInfo, query: Mapping[str, str], revision: int) -> dict[str, Any]:
    """Return the arguments for a transport's ``watch``. ``revision`` is the store's latest.

    Raises:
        StatusError: A parameter is invalid.
    """
    request = Request(verb="watch", type=info.resource.type, api_version=info.api_version)
    options = with_list_options(request, query)
    if options.field_selector is not None:
        options.field_selector.check(request.type, request.api_version)
    if problem := resource_version_error(options.resource_version):
        raise StatusError(problem)
    only_changes = "sendInitialEvents" in query and not boolean(query, "sendInitialEvents")
    if only_changes and options.resource_version in ("", "0"):
        options = replace(options, resource_version=str(revision))
    return {
        "namespace": info.namespace,
        "resource_version": options.resource_version,
        "send_initial_events": boolean(query, "sendInitialEvents"),
        "label_selector": options.label_selector,
        "field_selector": options.field_selector,
    }


def reply_to(kinds: Kinds, info: RequestInfo, request: Request, response: Response) -> Reply:
    """Return the reply to a request that has succeeded."""
    result = response.result
    code = 201 if response.created else 200
    if request.verb == "create" and request.subresource:
        result = success(201)
    elif request.verb == "delete":
        entry = _entry_of(kinds, info.resource)
        meta = result.metadata
        # The last state of a removed object still has the finalizer that the policy has overridden.
        options = request.options or DeleteOptions()
        finalizers = gc_finalizers(STRATEGIES[request.type], meta.finalizers, options)
        is_terminating = meta.deletion_timestamp and finalizers
        remains = is_terminating or meta.deletion_grace_period_seconds or request.type is Namespace
        if remains and request._orphan_dependents is False:  # upstream has 202 only for this option
            code = 202
        if not (entry.returns_deleted or is_terminating):
            result = success(name=meta.name, group=entry.group, kind=entry.plural, uid=meta.uid)
    return Reply(result, code, [*response.warnings])


def document_of(obj: Object, info: RequestInfo, encode: Encode = wire_form) -> dict[str, Any]:
    """Return an object as its client receives it."""
    document = encode(obj)
    document["apiVersion"] = obj.API_VERSION  # an old event can outlast its conversion webhook
    return from_storage_version(info.resource, info.api_version, document)


def list_metadata(page: ObjectList[Object]) -> dict[str, Any]:
    """Return the metadata of a page."""
    meta: dict[str, Any] = {"resourceVersion": page.resource_version}
    if page.continue_token:
        meta["continue"] = page.continue_token
    if page.remaining_item_count is not None:
        meta["remainingItemCount"] = page.remaining_item_count
    return meta


def list_document(
    page: ObjectList[Object], info: RequestInfo, encode: Encode = wire_form
) -> dict[str, Any]:
    """Return a page as its client receives it."""
    resource, meta = info.resource, list_metadata(page)
    items = [document_of(obj, info, encode) for obj in page.items]
    if resource.schema:  # upstream encodes custom resources as plain maps
        meta = {"continue": "", **meta}
    else:
        for item in items:
            del item["kind"], item["apiVersion"]
    kind = resource._list_kind or f"{resource.kind}List"
    return {"kind": kind, "apiVersion": info.api_version, "metadata": meta, "items": items}


def _parse_patch(
    request: Request, info: RequestInfo, query: Mapping[str, str], body: Body
) -> tuple[Request, list[str]]:
    if body.patch_type:  # an unknown media type is reported before invalid options
        request = with_write_options(replace(request, patch_type=body.patch_type), query)
    raw = body.read_patch(info.resource)
    if request.patch_type == "apply":
        _check_applied_type(raw, info)
    raw = _read_floats(request, to_storage_version(info.resource, info.api_version, raw))
    request = replace(request, body=raw)
    return request, duplicate_fields_in_patch(request, _duplicates(request, body))


def _check_applied_type(raw: Any, info: RequestInfo) -> None:
    """Raise `BadRequest` unless an applied manifest names the kind and version of its URL."""
    if not isinstance(raw, Mapping):
        return  # decoding rejects it
    expected = info.api_version, info.resource.kind
    if info.subresource == "scale":
        expected = Scale.API_VERSION, Scale.KIND
    version = str(raw.get("apiVersion") or "")
    kind = raw.get("kind") or ""
    if (version, kind) != expected:
        group, _, short = version.rpartition("/")
        raise BadRequest(f"invalid object type: {group}/{short}, Kind={kind}")


def _read_floats(request: Request, raw: Any) -> Any:
    """Return a body with ``2`` in place of ``2.0``, or reject it if an API server would."""
    if not has_whole_float(raw):
        return raw
    values = written_values(raw, request.patch_type)
    is_json = request.patch_type in ("", "merge", "json")
    if is_json and (request.patch_type or isinstance(raw, Mapping)):
        kind = _BODY_TYPES.get(request.subresource, request.type)
        if error := integer_field_error(values, kind):
            problem = unmarshal_error(error, kind)
            if request.patch_type:
                raise invalid_patch(request.patch_type, raw, raw, problem)
            raise BadRequest(cannot_handle(raw, kind) + problem)
        if causes := list(replica_count_errors(values, request)):
            name = request.name or value_at(raw, "metadata.name") or ""
            raise invalid(request.type, str(name), causes)
    return with_integers(raw)


def _parse_eviction(request: Request, raw: Any) -> tuple[Request, list[str]]:
    check_body(raw, "policy.v1.Eviction")
    if (kind := raw.get("kind") or "Eviction") != "Eviction":
        raise BadRequest(f"{kind} cannot be handled as a Eviction: unknown conversion")  # sic
    meta = convert(raw.get("metadata"), ObjectMeta)
    if meta.name != request.name:
        raise BadRequest("name in URL does not match name in Eviction object")
    in_namespace(resource_of(request.type), request.namespace, Object(metadata=meta))
    _, unknown = field_errors({**raw, "apiVersion": "policy/v1", "kind": "Eviction"}, {})
    if unknown and request.field_validation == "Strict":
        raise BadRequest(f"Eviction: strict decoding error: {', '.join(unknown)}")
    options = raw.get("deleteOptions") or {}
    request = _with_delete_options(request, options)
    if options.get(UNSAFE_DELETION):  # upstream rejects it for every pod
        reject_options("DeleteOptions", [forbidden(UNSAFE_DELETION, "omit it in an eviction")])
    return request, unknown if request.field_validation == "Warn" else []


def _parse_object(
    request: Request, info: RequestInfo, body: Body, served: Kinds
) -> tuple[Request, list[str]]:
    is_binding = (info.api_version, info.resource.kind) == (Binding.API_VERSION, Binding.KIND)
    if is_binding:  # the collection `bindings` is an older path of the pod's subresource
        request = replace(request, type=Pod, subresource="binding")
    kind = _BODY_TYPES.get(request.subresource, request.type)
    raw = body.read(kind)
    if request.subresource in ("", "status"):
        check_type_meta(raw, kind, info.api_version)
    raw = to_storage_version(info.resource, info.api_version, raw)
    if is_review(request):
        return replace(request, body=raw), []
    if request.subresource == "eviction":
        return _parse_eviction(request, raw)
    raw = _read_floats(request, raw)
    # Decoding drops unknown fields, so they are reported here instead of by the server.
    obj, warnings = read_object(
        raw, kind, request.field_validation, info.api_version, _duplicates(request, body)
    )
    if is_binding:
        request = replace(request, name=obj.metadata.name)
    if request.verb == "update":
        require_name(raw, request.name)
    if request.verb == "create" and info.resource.namespaced and not info.namespace:
        raise MethodNotSupported(NOT_ALLOWED)
    if not isinstance(obj, OpenObject) and definition_of(kind, served.own):
        obj = as_written(obj, raw)  # a registered class may lack fields of its CRD
    return replace(request, body=obj, field_validation="", _manifest=raw), warnings


def _duplicates(request: Request, body: Body) -> list[str]:
    """Return the warnings about the repeated keys in a body, or the errors in strict mode."""
    if request.field_validation == "Ignore":
        return []
    found = body.repeated_keys()
    if found and request.field_validation == "Strict" and found[0].startswith("line "):
        return ["\n  ".join(["yaml: unmarshal errors:", *found])]
    return found


def _parse_delete(
    request: Request, query: Mapping[str, str], body: Body
) -> tuple[Request, list[str]]:
    if body:
        raw = body.read(DeletionRequest)
        if (kind := value_at(raw, "kind") or "DeleteOptions") != "DeleteOptions":
            raise BadRequest(f"decoded object cannot be converted to DeleteOptions: got {kind}")
        if (version := str(value_at(raw, "apiVersion"))).count("/") > 1:
            raise BadRequest(f"unexpected GroupVersion string: {version}")
    else:
        raw = {
            "dryRun": [query["dryRun"]] if "dryRun" in query else None,
            "gracePeriodSeconds": integer(query, "gracePeriodSeconds"),
            "propagationPolicy": query.get("propagationPolicy"),
        }
        if "orphanDependents" in query:
            raw["orphanDependents"] = boolean(query, "orphanDependents")
        for key in ("uid", "resourceVersion"):
            if query.get(key):
                raw.setdefault("preconditions", {})[key] = query[key]
    request = _with_delete_options(request, raw)
    return request, [_DRY_RUN_IGNORED] if "dryRun" in query and not request.dry_run else []


# ---- paths and methods


def check_api_version(served: Kinds, parsed: ParsedRequest) -> None:
    """Check that the server has the API version of a path.

    Raises:
        UnknownPath: No group has this path.
        NotFound: The group has no such version.
    """
    versions = served.groups().get(parsed.group) if parsed.group else ["v1"]
    if not parsed.version or versions is None:
        raise UnknownPath
    if parsed.version not in versions:
        raise NotFound(NOT_FOUND)


def request_info(served: Kinds, parsed: ParsedRequest) -> RequestInfo:
    """Look up the resource of a request.

    Raises:
        NotFound: The path does not match any resource.
    """
    version = parsed.api_version
    resource = served.at(version, parsed.plural)
    if resource is None or parsed.has_subpath or (parsed.namespace and not resource.namespaced):
        raise NotFound(NOT_FOUND)
    if parsed.subresource and not parsed.name:
        raise NotFound(NOT_FOUND)
    return RequestInfo(resource, parsed.namespace, parsed.name, parsed.subresource, version)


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
    verb = api_verb(method, place.name)
    if verb == "create" and place.name and not create_only:
        raise MethodNotSupported(NOT_ALLOWED)
    if verb in ("update", "patch") and not place.name:
        raise MethodNotSupported(NOT_ALLOWED)
    if verb == "deletecollection" and place.resource.namespaced and not place.namespace:
        raise MethodNotSupported(NOT_ALLOWED)
    if create_only and verb != "create":
        raise MethodNotSupported(NOT_ALLOWED)
    if place.subresource == "log" and verb != "get":
        raise MethodNotSupported(NOT_ALLOWED)
    if not verb or (place.subresource and verb == "delete"):
        raise MethodNotSupported(NOT_ALLOWED)
    return verb


# ---- options


def with_list_options(request: Request, query: Mapping[str, str]) -> Request:
    """Add the query parameters of a list, a watch or a deletecollection to a request."""
    integer(query, "timeoutSeconds")  # a watch must fail before it starts to stream
    match = query.get("resourceVersionMatch", "")
    watch = request.verb == "watch" or boolean(query, "watch")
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
    if watch and request.continue_token and (match or request.resource_version in ("", "0")):
        reject_options("ListOptions", [forbidden("continue", "continue is forbidden for watch")])
    if not watch:
        check_options(request)  # or a long-running server would report an expired list instead
    return request


def _check_timeout(query: Mapping[str, str]) -> None:
    try:
        parse_duration(query.get("timeout") or "0")
    except ValueError as error:
        raise BadRequest(f"invalid timeout specified in the request URL - {error}") from None


def _with_snapshot(request: Request) -> Request:
    """Spare the objects that are newer than the ``resourceVersion`` of a deletecollection."""
    if request.resource_version in ("", "0"):
        return replace(request, resource_version_match="")
    if request.resource_version_match or request.continue_token or request.limit < 0:
        return request
    return replace(request, resource_version_match="Exact")


def with_write_options(request: Request, query: Mapping[str, str]) -> Request:
    """Add the query parameters of a create, update or patch to a request."""
    causes = validate_field_manager(query.get("fieldManager", ""))
    reject_options(f"{request.verb.title()}Options", causes)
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
    if isinstance(seconds := raw.get("gracePeriodSeconds"), float):
        where = "DeleteOptions.gracePeriodSeconds of type int64"
        raise BadRequest(f"json: cannot unmarshal number {seconds} into Go struct field {where}")
    given = {key: value for key, value in raw.items() if value is not None}
    orphan = given.pop("orphanDependents", None)
    reject_options("DeleteOptions", validate_propagation(given.get("propagationPolicy"), orphan))
    if orphan is not None:
        given["propagationPolicy"] = "Orphan" if orphan else "Background"
        request = replace(request, _orphan_dependents=orphan)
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


def integer(query: Mapping[str, str], name: str) -> int | None:
    """Return an integer parameter, or None if it is absent.

    Raises:
        BadRequest: The value is not a 64-bit integer.
    """
    try:
        return parse_int(query[name]) if name in query else None
    except ValueError as error:
        raise BadRequest(str(error)) from None
