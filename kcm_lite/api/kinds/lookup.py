"""Look up a cluster's kinds: registered classes, untyped built-in kinds and custom resources.

See: k8s.io/apimachinery ``pkg/api/meta`` (RESTMapper) and k8s.io/client-go ``restmapper``.
"""

import weakref
from collections.abc import Iterator
from functools import cache
from typing import ClassVar, NamedTuple, cast

from kcm_lite.api.errors import StatusError
from kcm_lite.api.kinds.catalog import BUILT_IN, CURRENT_RELEASE, APIResource
from kcm_lite.api.kinds.rawkinds import CLASSES
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.scheme import (
    BY_KIND,
    BY_NAME,
    BY_TYPE,
    RESOURCES,
    Resource,
    Signal,
    define,
    tell_of_new_kinds,
)
from kcm_lite.api.validation.builtin.untyped import untyped_rules

_BY_PLURAL = {(entry.api_version, entry.plural): entry for entry in BUILT_IN.values()}
_OWN_RULES = {
    "CustomResourceDefinition": "kcm_lite.api.validation.builtin.apiextensions:DEFINITION",
    "PodTemplate": "kcm_lite.api.validation.builtin.core.pods:POD_TEMPLATE",
}


class PartialObject(Object, frozen=True, kw_only=True):
    """An object of which only the metadata was read, without labels or annotations."""


class NotServed(StatusError):
    """A request for a `PartialObject` found no such API, so the object itself may still exist."""

    code, reason = 404, "NotServed"


class DiscoveryFailure(NamedTuple):
    """Why the list of kinds is incomplete.

    Attributes:
        groups: The group versions that failed. Empty if discovery failed altogether.
    """

    message: str
    groups: tuple[str, ...] = ()

    def affects(self, resource: Resource) -> bool:
        """Return whether a kind that was discovered earlier is missing from this discovery."""
        return not self.groups or resource.api_version in self.groups


class Kinds:
    """The kinds that one cluster serves.

    A lookup accepts any served version and returns the resource of the storage version, or None.
    Iteration yields only the kinds that can have objects: the registered ones, and `own`.

    Attributes:
        own: The cluster's custom resources, and the untyped built-in kinds that it has used.
        in_process: Whether the API server runs in this process and keeps `own` up to date.
        polled: Whether the kinds are known only as of the last `refresh`.
        failure: Why the last `refresh` failed, if it did.
        release: The Kubernetes release. It does not serve the kinds of newer releases.
    """

    polled: ClassVar[bool] = False

    def __init__(self, *, in_process: bool = False) -> None:
        self.in_process = in_process
        self.release = CURRENT_RELEASE
        self.own: list[Resource] = []
        self.failure: DiscoveryFailure | None = None
        self._waiting: list[weakref.ref[Signal]] = []

    def __iter__(self) -> Iterator[Resource]:
        yield from RESOURCES
        yield from self.own

    def find(self, api_version: str, kind: str) -> Resource | None:
        """Look up the kind of a manifest or an owner reference."""
        key = api_version, kind
        if key in BY_KIND:
            return BY_KIND[key]
        for resource in self.own:
            versions = (resource.api_version, *(e.api_version for e in resource._served or ()))
            if resource.kind == kind and api_version in versions:
                return resource
        if (entry := BUILT_IN.get(key)) is None or entry.since > self.release:
            return None
        return self.find(entry.storage_version, kind) if entry.storage_version else _untyped(entry)

    def in_group(self, group: str, kind: str) -> Resource | None:
        """Look up a kind in any version of a group."""
        return next((r for r in self if r.kind == kind and r.group == group), None)

    def at(self, api_version: str, plural: str) -> Resource | None:
        """Look up the resource in a URL path."""
        entry = self.entry_at(api_version, plural)
        return self.find(api_version, entry.kind) if entry else None

    def named(self, name: str) -> Resource | None:
        """Look up a name as kubectl does, ignoring case.

        The name is a kind, or a plural, singular or short name. It can be qualified, as in
        ``deploy.apps`` or ``deployments.v1.apps``, and the group can be cut short. If it is
        ambiguous, registered kinds take precedence, and then full names over short names.
        """
        name = name.lower()
        if name in BY_NAME:
            return BY_NAME[name]
        name, _, qualifier = name.partition(".")
        entries = self.entries()
        matches = [e for e in entries if name in (e.plural, e.singular, e.kind.lower()) and name]
        matches += [e for e in entries if name in e.short_names]
        if qualifier:
            version, _, group = qualifier.partition(".")
            api_version = f"{group}/{version}" if group else version
            exact = [e for e in matches if e.group == qualifier or e.api_version == api_version]
            matches = exact or [e for e in matches if e.group.startswith(qualifier)]
        return self.find(matches[0].api_version, matches[0].kind) if matches else None

    def entries(self) -> list[APIResource]:
        """Return every served version of every kind, in discovery order."""
        built_in = (entry for entry in BUILT_IN.values() if entry.since <= self.release)
        return [*built_in, *self._custom_entries()]

    def entry_at(self, api_version: str, plural: str) -> APIResource | None:
        """Return how the resource in a URL path is served, or None if it is not."""
        key = api_version, plural
        custom = (e for e in self._custom_entries() if (e.api_version, e.plural) == key)
        entry = _BY_PLURAL.get(key)
        return entry if entry and entry.since <= self.release else next(custom, None)

    def groups(self) -> dict[str, list[str]]:
        """Return the versions of each API group in discovery order. The core group is ""."""
        groups: dict[str, list[str]] = {}
        for api_version in dict.fromkeys(entry.api_version for entry in self.entries()):
            group, _, version = api_version.rpartition("/")
            groups.setdefault(group, []).append(version)
        return groups

    def _custom_entries(self) -> Iterator[APIResource]:
        for resource in self:
            if resource._served is not None:
                yield from resource._served
            elif (resource.api_version, resource.plural) not in _BY_PLURAL:
                yield entry_of(resource)

    def add(self, resource: Resource) -> None:
        """Add a kind to the cluster, unless it is already present."""
        registered = BY_KIND.get((resource.api_version, resource.kind)) is resource
        if registered or any(other is resource for other in self.own):
            return
        self.own.append(resource)
        self._notify()

    def _notify(self) -> None:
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

    # A client of a real API server overrides these methods.

    async def refresh(self, max_age: float = 0.0) -> DiscoveryFailure | None:
        """Repeat discovery unless it began less than ``max_age`` seconds ago; return its error."""
        return self.failure

    def supports(self, resource: Resource, *verbs: str) -> bool:
        """Return whether the server allows all of the verbs for a kind that it stores."""
        return True

    def metadata_type(self, resource: Resource) -> type[Object]:
        """Return the class for reading only a kind's metadata.

        An in-process server shares its objects with its clients, so their own class is cheapest.
        """
        return resource.type


def entry_of(resource: Resource) -> APIResource:
    """Describe a kind that is defined in Python."""
    subresources = {"scale": resource.has_scale, "status": resource.has_status}
    return APIResource(
        resource.api_version,
        resource.plural,
        resource.kind,
        resource.namespaced,
        resource.short_names,
        subresources=tuple(name for name, enabled in subresources.items() if enabled),
        selectable_fields=resource.fields,
    )


# --- built-in kinds without a class --------------------------------------------------------------


def plain(api_version: str, kind: str) -> Resource | None:
    """Return the resource of an untyped built-in kind, or None if it is unknown or has a class."""
    key = api_version, kind
    return _untyped(BUILT_IN[key]) if key in BUILT_IN and key not in BY_KIND else None


def untyped(api_version: str, kind: str) -> type[OpenObject]:
    """Return the class that clients and informers use for an untyped built-in kind."""
    return cast(type[OpenObject], _untyped(BUILT_IN[api_version, kind]).type)


@cache
def _untyped(entry: APIResource) -> Resource:
    resource = define(
        entry.kind,
        entry.api_version,
        entry.plural,
        namespaced=entry.namespaced,
        has_status="status" in entry.subresources,
        short_names=entry.short_names,
        fields=entry.selectable_fields,
        rules=_OWN_RULES.get(entry.kind) or untyped_rules(entry),
    )
    if cls := CLASSES.get((entry.api_version, entry.kind)):
        resource = BY_TYPE[cls] = replace(BY_TYPE.pop(resource.type), type=cls)
    return resource


for _key in CLASSES:  # a program can use these classes without looking up their kinds
    untyped(*_key)
