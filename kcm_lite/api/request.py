"""The messages that clients and the API server exchange: requests, lists and watch events.

The client and server subpackages share these types so that neither has to import the other.
"""

from __future__ import annotations

from typing import Any, Generic, TypeVar

import msgspec

from kcm_lite.api.meta import DeleteOptions, Object

T = TypeVar("T", bound=Object)

INITIAL_EVENTS_END = "k8s.io/initial-events-end"
"""The annotation on the bookmark that marks the end of a watch's initial events."""


class Request(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """An API request.

    Attributes:
        verb: create, get, list, update, patch, delete or deletecollection.
        subresource: status, scale, binding, finalize, or empty for the object itself.
        body: The object to create or update, or the patch to apply.
        patch_type: merge, strategic or json.
        label_selector: Filters a list or deletecollection. Any object with ``matches(labels)``
            works.
        field_selector: Filters the same verbs. Any object with ``matches(obj)`` works.
        agent: The caller: a controller's name, ``kubelet`` or ``user``.
    """

    verb: str
    type: type[Object]
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    body: Any = None
    patch_type: str = ""
    options: DeleteOptions | None = None
    label_selector: Any = None
    field_selector: Any = None
    agent: str = "user"


class ObjectList(msgspec.Struct, Generic[T], frozen=True, gc=False):
    """The objects of one type at one resource version."""

    items: tuple[T, ...]
    resource_version: str


class WatchEvent(msgspec.Struct, frozen=True, gc=False):
    """A change to one object. All watchers share the same event instance."""

    type: str  # ADDED, MODIFIED, DELETED, BOOKMARK, ERROR
    object: Object
    resource_version: str


class WatchClosed(Exception):
    """The server closed a watch normally. Resume from the last observed ``resourceVersion``."""
