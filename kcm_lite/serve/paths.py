"""Parse a request's path and method into a resource, namespace, name and verb."""

from __future__ import annotations

from dataclasses import dataclass

from kcm_lite.api.catalog import catalog
from kcm_lite.api.errors import MethodNotSupported, NotFound
from kcm_lite.api.scheme import Resource
from kcm_lite.serve.answers import NOT_ALLOWED, NOT_FOUND, NoSuchPage
from kcm_lite.serve.kinds import ServedKinds


@dataclass(frozen=True)
class Place:
    """A collection, an object or a subresource."""

    resource: Resource
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    api_version: str = ""  # the API version that the client requested


def split(served: ServedKinds, path: str) -> tuple[str, list[str]]:
    """Split a path into its API version and the remaining segments.

    Raises:
        NoSuchPage: No group has this path.
        NotFound: The group has no such version.
    """
    parts = [part for part in path.split("/") if part]
    if parts[:1] == ["api"] and len(parts) > 1:
        if parts[1] != "v1":
            raise NotFound(NOT_FOUND)
        return "v1", parts[2:]
    if parts[:1] != ["apis"] or len(parts) < 3:
        raise NoSuchPage
    group, version, *rest = parts[1:]
    if not group or group not in (known := served.groups()):
        raise NoSuchPage
    if version not in known[group]:
        raise NotFound(NOT_FOUND)
    return f"{group}/{version}", rest


def place_of(served: ServedKinds, api_version: str, parts: list[str]) -> Place:
    """Resolve the path segments that follow the API version.

    Raises:
        NotFound: The path does not match any resource.
    """
    namespace = ""
    if parts[0] == "namespaces" and len(parts) > 2 and parts[2] not in ("status", "finalize"):
        namespace, parts = parts[1], parts[2:]
    resource = served.at(api_version, parts[0])
    if resource is None or len(parts) > 3 or (namespace and not resource.namespaced):
        raise NotFound(NOT_FOUND)
    name, subresource = (*parts[1:], "", "")[:2]
    return Place(resource, namespace, name, subresource, api_version)


def verb_of(method: str, place: Place) -> str:
    """Return the API verb of a request.

    Raises:
        MethodNotSupported: The resource does not support this HTTP method.
    """
    if place.resource.kind == "Pod" and place.subresource in ("exec", "attach", "portforward"):
        raise MethodNotSupported(
            f"pod {place.name} is simulated and runs no program:"
            f" {place.subresource} needs a real cluster"
        )
    made = place.subresource in ("binding", "eviction", "token")
    entry = catalog().get((place.resource.api_version, place.resource.plural))
    if entry is not None and entry.verbs == ("create",) and (place.name or method != "POST"):
        raise MethodNotSupported(NOT_ALLOWED)
    verb = {
        "GET": "get" if place.name else "list",
        "HEAD": "get" if place.name else "list",
        "POST": "create" if made or not place.name else "",
        "PUT": "update" if place.name and not made else "",
        "PATCH": "patch" if place.name and not made else "",
        "DELETE": "delete" if place.name else "deletecollection",
    }.get(method, "")
    if not verb or (place.subresource and verb == "delete"):
        raise MethodNotSupported(NOT_ALLOWED)
    return verb
