"""Track the kinds that a cluster serves."""

from __future__ import annotations

import weakref
from collections.abc import Iterator

from kcm_lite.api.plain import plain
from kcm_lite.api.scheme import BY_KIND, RESOURCES, Resource, Signal, tell_of_new_kinds


class Kinds:
    """The kinds available in a cluster: globally registered kinds plus cluster-specific ones.

    Attributes:
        own: Kinds defined only in this cluster, and untyped built-in kinds that it has used.
    """

    def __init__(self) -> None:
        self.own: list[Resource] = []
        self._waiting: list[weakref.ref[Signal]] = []

    def __iter__(self) -> Iterator[Resource]:
        yield from RESOURCES
        yield from self.own

    def find(self, api_version: str, kind: str) -> Resource | None:
        """Look up a kind's resource, or return None if the kind is unknown."""
        found = BY_KIND.get((api_version, kind))
        if found is not None:
            return found
        same = (r for r in self.own if (r.api_version, r.kind) == (api_version, kind))
        return next(same, None) or plain(api_version, kind)

    def add(self, resource: Resource) -> None:
        """Add a kind to the cluster, unless it is already present."""
        joined = BY_KIND.get((resource.api_version, resource.kind)) is resource
        if joined or any(other is resource for other in self.own):
            return
        self.own.append(resource)
        for ref in self._waiting:
            if (signal := ref()) is not None:
                signal.set()

    def remove(self, resource: Resource) -> None:
        """Remove a kind from the cluster."""
        self.own = [other for other in self.own if other is not resource]

    def tell(self, signal: Signal) -> None:
        """Set ``signal`` whenever a kind is added. Only a weak reference to it is kept."""
        tell_of_new_kinds(signal)
        self._waiting.append(weakref.ref(signal))
