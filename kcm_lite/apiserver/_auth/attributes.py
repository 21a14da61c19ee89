"""The permission that a request needs. See: k8s.io/apiserver ``pkg/endpoints/request``."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from kcm_lite.api.fieldselectors import parse_field_selector
from kcm_lite.api.selectors import SelectorError
from kcm_lite.apiserver._auth.rbac import Attributes
from kcm_lite.apiserver._requests.rest import boolean, split_namespace

_VERBS = {
    "GET": "get",
    "HEAD": "get",
    "POST": "create",
    "PUT": "update",
    "PATCH": "patch",
    "DELETE": "delete",
}


def request_attributes(method: str, path: str, query: Mapping[str, str]) -> Attributes:
    """Parse a URL without looking up its resource, because 403 takes precedence over 404."""
    match [part for part in path.split("/") if part]:
        case ["api", _, *parts] if parts:
            group = ""
        case ["apis", group, _, *parts] if parts:
            pass
        case _:
            return Attributes(method.lower(), path=path)
    verb = _VERBS.get(method, "")
    if parts[0] == "watch" and len(parts) > 1:
        verb, parts = "watch", parts[1:]
    namespace, parts = split_namespace(parts)
    resource, name, subresource = (*parts, "", "")[:3]
    if resource == "namespaces" and not namespace:  # so that a RoleBinding can grant access to it
        namespace = name
    if not name and verb == "get":
        verb, name = "watch" if boolean(query, "watch") else "list", _selected_name(query)
    elif not name and verb == "delete":
        verb = "deletecollection"
    return Attributes(verb, group, resource, subresource, namespace, name)


def _selected_name(query: Mapping[str, str]) -> str:
    """Return the name that a list or a watch is limited to, which ``resourceNames`` can match."""
    with suppress(SelectorError):
        for field, equal, value in parse_field_selector(query.get("fieldSelector", "")).terms:
            if field == "metadata.name" and equal:
                return value
    return ""
