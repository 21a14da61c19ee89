"""Convert a custom resource between the version of a request and the version that is stored.

All versions of a kind share one class, so a stored object that is not in the class's version is
`marked`. Verbs and admission plugins see objects without the mark, in the version of the request.

Calling the conversion webhook can suspend a request, which then runs again from the start, so
convert before you store anything.
See: k8s.io/apiextensions-apiserver ``pkg/apiserver/customresource_handler.go``.
"""

from collections.abc import Sequence
from typing import cast

from kcm_lite.api.custom.schemas import pruned
from kcm_lite.api.custom.versions import (
    as_stored,
    content,
    in_version,
    marked,
    version_of,
    with_content,
)
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of


def requested_version(request: Request) -> str:
    """Return the API version in which a request sees a custom resource."""
    return request.api_version or resource_of(request.type)._storage_version


def as_requested(request: Request, stored: Object) -> Object:
    """Return a stored object in the version of a request.

    Raises:
        StatusError: The conversion webhook failed.
    """
    return stored if request._convert is None else all_as_requested(request, [stored])[0]


def all_as_requested(request: Request, stored: Sequence[Object]) -> Sequence[Object]:
    """Like `as_requested`, but with one call to the webhook for all objects."""
    if request._convert is None:
        return stored
    converted = _convert(request, stored, requested_version(request))
    return [marked(obj, obj.API_VERSION) for obj in converted]


def to_version(request: Request, obj: Object, version: str) -> Object:
    """Convert an object from the version of a request to another, and mark it."""
    if request._convert is None:
        return obj
    return _convert(request, [unconverted(request, obj)], version)[0]


def to_storage(request: Request, obj: Object) -> Object:
    """Return what to store for an object in the version of a request.

    Raises:
        StatusError: The conversion webhook failed.
    """
    if not (request.api_version or request._convert):
        return obj  # it already has the defaults of the storage version
    resource = resource_of(request.type)
    return as_stored(resource, to_version(request, obj, resource._storage_version))


def round_trip(request: Request, stored: Object) -> Object:
    """Convert a stored object to the version of a request and back, as a delete does upstream."""
    if request._convert is None:
        return stored
    return to_storage(request, as_requested(request, stored))


def unconverted(request: Request, obj: Object) -> Object:
    """Mark an object as being in the version of a request, so that it can be the response."""
    return obj if request._convert is None else marked(obj, requested_version(request))


def _convert(request: Request, objects: Sequence[Object], version: str) -> list[Object]:
    """Convert marked objects, and prune what the webhook returns."""
    assert request._convert is not None
    schema, out = in_version(resource_of(request.type), version).schema, []
    for old, new in zip(objects, request._convert(objects, version), strict=True):
        if version_of(new) != version_of(old):
            custom = cast(OpenObject, new)
            new = with_content(custom, pruned(content(custom), schema))
        out.append(new)
    return out
