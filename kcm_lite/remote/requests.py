"""Convert API requests to HTTP requests: method, path, query and body."""

from typing import Any, NamedTuple
from urllib.parse import quote

import msgspec

from kcm_lite.api.apps import ControllerRevision
from kcm_lite.api.codec.serial import encode, to_wire
from kcm_lite.api.golang import to_json
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.selectors import NOTHING
from kcm_lite.client.metrics import METHODS
from kcm_lite.remote.content import JSON, accept_header

PATCHES = {
    "merge": "application/merge-patch+json",
    "strategic": "application/strategic-merge-patch+json",
    "json": "application/json-patch+json",
    "apply": "application/apply-patch+yaml",
}


class Call(NamedTuple):
    """An HTTP request."""

    method: str
    path: str
    query: dict[str, str]
    body: bytes | None = None
    content_type: str = JSON
    accept: str = JSON


def path_of(kind: type[Object], namespace: str = "", name: str = "", subresource: str = "") -> str:
    """Return the URL path of a collection, object or subresource."""
    resource = resource_of(kind)
    root = f"/apis/{resource.api_version}" if resource.group else f"/api/{resource.api_version}"
    if namespace and resource.namespaced:
        root += f"/namespaces/{namespace}"
    name = quote(name, safe=":@")  # the name of a Role can contain "?" or "#"
    return "/".join(part for part in (root, resource.plural, name, subresource) if part)


NO_LABELS = "kcm-lite/none,!kcm-lite/none"
"""A contradiction that matches nothing, needed because an empty selector matches everything."""


def selection(label_selector: Any = None, field_selector: Any = None) -> dict[str, str]:
    """Return the query parameters for label and field selectors."""
    nothing = label_selector == NOTHING
    given = {
        "labelSelector": NO_LABELS if nothing else label_selector,
        "fieldSelector": field_selector,
    }
    return {key: str(value) for key, value in given.items() if value is not None}


def call_of(request: Request) -> Call:
    """Convert an API request to an HTTP request."""
    verb, body = request.verb, None
    collection = verb in ("list", "deletecollection") or (
        verb == "create" and not request.subresource
    )
    name = "" if collection else request.name
    path = path_of(request.type, request.namespace, name, request.subresource)
    # The server ignores the query of a delete request that has a body, so dryRun goes in both.
    options = {} if request.options is None else to_wire(request.options)
    options |= {"dryRun": ["All"]} if request.dry_run else {}
    if request.subresource == "eviction":
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        body = msgspec.json.encode(eviction | {"deleteOptions": options})
    elif verb in ("create", "update") and isinstance(request.body, ControllerRevision):
        # The server and upstream's controllers compare a revision's data byte by byte.
        body = to_json(encode(request.body)).encode()
    elif verb in ("create", "update"):
        body = msgspec.json.encode(encode(request.body))
    elif verb == "patch":
        body = msgspec.json.encode(to_wire(request.body))
    elif request.options is not None:
        body = msgspec.json.encode({"apiVersion": "v1", "kind": "DeleteOptions"} | options)
    parameters = {
        "dryRun": "All" if request.dry_run else "",
        "fieldManager": request.field_manager,
        "force": "" if request.force is None else str(request.force).lower(),
        "fieldValidation": request.field_validation,
        "limit": str(request.limit or ""),
        "continue": request.continue_token,
        "resourceVersion": request.resource_version,
        "resourceVersionMatch": request.resource_version_match,
    }
    query = {key: value for key, value in parameters.items() if value}
    query |= selection(request.label_selector, request.field_selector)
    content_type = PATCHES[request.patch_type] if verb == "patch" else JSON
    accept = JSON if verb.startswith("delete") else accept_header(request.type, many=verb == "list")
    return Call(METHODS.get(verb, "GET"), path, query, body, content_type, accept)
