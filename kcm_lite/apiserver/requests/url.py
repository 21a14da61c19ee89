"""Parse a request's method and URL, for the router, the authorizer and a sandbox's log.

>>> parsed = parse_url("DELETE", "/apis/batch/v1/namespaces/shop/jobs?limit=1")
>>> parsed.verb, parsed.api_version, parsed.namespace, parsed.plural, parsed.query
('deletecollection', 'batch/v1', 'shop', 'jobs', {'limit': '1'})

See: k8s.io/apiserver ``pkg/endpoints/request``.
"""

from collections.abc import Mapping
from typing import NamedTuple
from urllib.parse import parse_qsl, unquote

_VERBS = {
    "GET": "get",
    "HEAD": "get",
    "POST": "create",
    "PUT": "update",
    "PATCH": "patch",
    "DELETE": "delete",
}
_COLLECTION_VERBS = _VERBS | {"GET": "list", "HEAD": "list", "DELETE": "deletecollection"}


class ParsedRequest(NamedTuple):
    """The verb, the object and the options of a request. The resource need not exist."""

    method: str
    path: str  # as it was sent, without the query
    query: Mapping[str, str]  # a repeated parameter has its first value
    verb: str = ""
    group: str = ""
    version: str = ""
    namespace: str = ""
    plural: str = ""  # empty in a path such as /version or /api/v1
    name: str = ""
    subresource: str = ""
    has_subpath: bool = False  # as in pods/web/proxy/healthz
    is_legacy_watch: bool = False  # as in /api/v1/watch/pods

    @property
    def api_version(self) -> str:
        """The group and the version, as a manifest has them."""
        return f"{self.group}/{self.version}" if self.group else self.version


def parse_url(method: str, url: str) -> ParsedRequest:
    """Parse a path and its query. This never fails, because 403 precedes every other error."""
    path, _, text = url.partition("?")
    query: dict[str, str] = {}
    for key, value in parse_qsl(text, keep_blank_values=True):
        query.setdefault(key, value)
    match unquote(path).strip("/").split("/"):
        case ["api", version, *parts]:
            group = ""
        case ["apis", group, version, *parts] if group:
            pass
        case _:
            return ParsedRequest(method, path, query)
    is_legacy_watch = len(parts) > 1 and parts[0] == "watch"
    if is_legacy_watch:
        parts = parts[1:]
    namespace = ""
    if len(parts) > 2 and parts[0] == "namespaces" and parts[2] not in ("status", "finalize"):
        _, namespace, *parts = parts
    plural, name, subresource = (*parts, "", "", "")[:3]
    verb = api_verb(method, name)
    if is_legacy_watch or (verb == "list" and boolean(query, "watch")):
        verb = "watch"
    target = group, version, namespace, plural, name, subresource
    return ParsedRequest(method, path, query, verb, *target, len(parts) > 3, is_legacy_watch)


def api_verb(method: str, name: str) -> str:
    """Return the verb of an HTTP method for an object, or for a collection if there is no name."""
    return (_VERBS if name else _COLLECTION_VERBS).get(method, "")


def boolean(query: Mapping[str, str], name: str) -> bool:
    """Return a boolean parameter: every value is true, except ``0`` and ``false`` in any case."""
    return query.get(name, "0").lower() not in ("0", "false")
