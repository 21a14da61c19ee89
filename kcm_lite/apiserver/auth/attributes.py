"""The permission that a request needs. See: k8s.io/apiserver ``pkg/endpoints/request``."""

from collections.abc import Mapping
from contextlib import suppress
from urllib.parse import unquote

from kcm_lite.api.errors import BadRequest
from kcm_lite.apiserver.auth.rbac import Attributes
from kcm_lite.apiserver.requests.rest import integer, selectors
from kcm_lite.apiserver.requests.url import ParsedRequest


def request_attributes(parsed: ParsedRequest) -> Attributes:
    """Return what the authorizer is asked, whether or not the resource exists."""
    if not parsed.plural:
        return Attributes(parsed.method.lower(), path=unquote(parsed.path))
    namespace = parsed.namespace
    name = parsed.name
    if parsed.plural == "namespaces" and not namespace:  # so that a RoleBinding can grant access
        namespace = name
    if parsed.verb in ("list", "watch") and not parsed.is_legacy_watch:
        name = _selected_name(parsed.query)
    return Attributes(parsed.verb, parsed.group, parsed.plural, parsed.subresource, namespace, name)


def _selected_name(query: Mapping[str, str]) -> str:
    """Return the name that a list or a watch is limited to, which ``resourceNames`` can match."""
    with suppress(BadRequest):  # upstream ignores all options if one of them is malformed
        integer(query, "limit")
        integer(query, "timeoutSeconds")
        selector = selectors(query).get("field_selector")
        for field, equal, value in selector.terms if selector else ():
            if field == "metadata.name" and equal:
                return str(value)
    return ""
