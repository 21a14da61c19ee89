"""Discover the kinds that a real API server serves.

See: client-go ``discovery`` and ``restmapper``.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from functools import cache
from math import inf
from typing import Any

import msgspec

from kcm_lite.api.errors import StatusError
from kcm_lite.api.kinds.catalog import APIResource
from kcm_lite.api.kinds.lookup import DiscoveryFailure, Kinds, PartialObject, plain
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.scheme import BY_KIND, BY_TYPE, Resource, define
from kcm_lite.client.log import logger
from kcm_lite.remote.content import JSON
from kcm_lite.remote.requests import Call

AGENT = "controller-discovery"

_AGGREGATED = f"{JSON};g=apidiscovery.k8s.io;as=APIGroupDiscoveryList"
ACCEPT = f"{_AGGREGATED};v=v2,{_AGGREGATED};v=v2beta1,{JSON}"
"""Servers before 1.27 have no aggregated discovery, and need one request per group version."""

type Ask = Callable[[Call, str], Awaitable[Any]]
"""Sends a request as the given user agent, and returns the parsed response."""


class DiscoveredKinds(Kinds):
    """The kinds that a real API server had when it was last asked.

    There are none before the first `refresh`, although `find` always knows the built-in kinds. A
    group version that cannot be discovered keeps the kinds that it had.
    """

    polled = True

    def __init__(self, ask: Ask) -> None:
        super().__init__()
        self._ask = ask
        self._versions: dict[str, list[APIResource]] = {}  # in order of preference
        self._entries: dict[type[Object], APIResource] = {}
        self._by_kind: dict[tuple[str, str], Resource] = {}
        self._served: list[Resource] = []
        self._lock = asyncio.Lock()
        self._asked_at = -inf

    def __iter__(self) -> Iterator[Resource]:
        return iter(self._served)

    def find(self, api_version: str, kind: str) -> Resource | None:
        """Look up the kind of an owner reference, in any served version."""
        return self._by_kind.get((api_version, kind)) or super().find(api_version, kind)

    def entries(self) -> list[APIResource]:
        """Return every served version of every kind, in discovery order."""
        return [entry for entries in self._versions.values() for entry in entries]

    def versions(self, group: str) -> list[str]:
        """Return a group's API versions in order of preference, including unavailable ones."""
        return [version for version in self._versions if version.rpartition("/")[0] == group]

    def supports(self, resource: Resource, *verbs: str) -> bool:
        """Return whether the server allows all of the verbs for a kind."""
        entry = self._entries.get(resource.type)
        return entry is not None and all(verb in entry.verbs for verb in verbs)

    def metadata_type(self, resource: Resource) -> type[Object]:
        """Return a class whose requests and watches receive only the metadata of a kind."""
        return _partial_type(resource.type)

    async def refresh(self, max_age: float = 0.0) -> DiscoveryFailure | None:
        """Ask the server for its kinds. Concurrent callers share one round of requests."""
        oldest = time.monotonic() - max_age
        async with self._lock:
            if self._asked_at <= oldest:
                began = time.monotonic()
                failure = await self._discover()
                if failure != self.failure:
                    if failure:
                        logger.error("API discovery failed: %s", failure.message)
                    else:
                        logger.info("API discovery has recovered")
                self._asked_at, self.failure = began, failure
            return self.failure

    async def _discover(self) -> DiscoveryFailure | None:
        try:
            found = await _read_root(self._ask, "/api") | await _read_root(self._ask, "/apis")
        except _FAILURES as error:
            return DiscoveryFailure(f"unable to retrieve the server's APIs: {error}")
        if "v1" not in found:
            return DiscoveryFailure("unable to retrieve the server's APIs: there is no core API")
        versions = {
            name: self._versions.get(name, []) if isinstance(entries, str) else entries
            for name, entries in found.items()
        }
        if [*versions.items()] != [*self._versions.items()]:
            self._versions = versions
            self._index()
            self._notify()
        failed = {name: error for name, error in sorted(found.items()) if isinstance(error, str)}
        if not failed:
            return None
        each = ", ".join(f"{name}: {error}" for name, error in failed.items())
        message = f"unable to retrieve the complete list of server APIs: {each}"
        return DiscoveryFailure(message, tuple(failed))

    def _index(self) -> None:
        """Choose one version of each kind: the one that has a class, or else the preferred one."""
        by_resource: dict[tuple[str, str], list[APIResource]] = {}
        for entry in self.entries():
            # Skip the metrics that adapters list as resources, and the second API for Events.
            stored = "delete" in entry.verbs or "list" in entry.verbs or entry.subresources
            if stored and (entry.group, entry.plural) != ("events.k8s.io", "events"):
                by_resource.setdefault((entry.group, entry.plural), []).append(entry)
        self._served, self._entries, self._by_kind = [], {}, {}
        for entries in by_resource.values():
            entry = next((e for e in entries if (e.api_version, e.kind) in BY_KIND), entries[0])
            resource = _resource_for(entry)
            self._served.append(resource)
            self._entries[resource.type] = entry
            self._by_kind |= {(e.api_version, e.kind): resource for e in entries}


def _resource_for(entry: APIResource) -> Resource:
    key = entry.api_version, entry.kind
    if key in BY_KIND:
        return BY_KIND[key]
    if resource := plain(*key):
        return resource
    resource = _define(*key, entry.plural, entry.namespaced)
    return replace(resource, has_scale="scale" in entry.subresources)


@cache
def _define(api_version: str, kind: str, plural: str, namespaced: bool) -> Resource:
    """Define a kind only once, so that its informer survives a change to the other kinds."""
    return define(kind, api_version, plural, namespaced=namespaced)


@cache
def _partial_type(kind: type[Object]) -> type[Object]:
    body = {"__module__": __name__, "API_VERSION": kind.API_VERSION}
    metaclass: Any = type(Object)
    partial: type[Object] = metaclass(kind.KIND, (PartialObject,), body, frozen=True, kw_only=True)
    BY_TYPE[partial] = replace(BY_TYPE[kind], type=partial)
    return partial


# ---- discovery documents

_FAILURES = (StatusError, OSError, msgspec.ValidationError)

type _Found = dict[str, list[APIResource] | str]
"""The kinds of each group version, or the reason why they are unknown."""


class Wire(msgspec.Struct, rename="camel"):
    """A part of a discovery or metrics response. Go encodes some empty lists as null."""


class Named(Wire):
    name: str = ""


class _Kind(Wire):
    kind: str = ""


class _Subresource(Wire):
    subresource: str


class _AggregatedResource(Wire):
    resource: str
    scope: str = ""
    response_kind: _Kind | None = None
    verbs: tuple[str, ...] | None = None
    subresources: list[_Subresource] | None = None


class _AggregatedVersion(Wire):
    version: str
    freshness: str = ""
    resources: list[_AggregatedResource] | None = None


class _AggregatedGroup(Wire):
    metadata: Named | None = None
    versions: list[_AggregatedVersion] | None = None


class _Version(Wire):
    group_version: str


class _Group(Wire):
    versions: list[_Version]
    preferred_version: _Version | None = None


class _Aggregated(Wire, tag_field="kind", tag="APIGroupDiscoveryList"):
    items: list[_AggregatedGroup] | None = None


class _CoreVersions(Wire, tag_field="kind", tag="APIVersions"):
    versions: list[str]


class _Groups(Wire, tag_field="kind", tag="APIGroupList"):
    groups: list[_Group] | None = None


class _Resource(Wire):
    name: str
    kind: str = ""
    namespaced: bool = False
    verbs: tuple[str, ...] | None = None


class _Resources(Wire):
    resources: list[_Resource] | None


async def _read_root(ask: Ask, root: str) -> _Found:
    """Discover the group versions under ``/api`` or ``/apis``, in order of preference."""
    raw = await ask(Call("GET", root, {}, accept=ACCEPT), AGENT)
    document = msgspec.convert(raw, _Aggregated | _CoreVersions | _Groups)
    if isinstance(document, _Aggregated):
        return dict(_read_aggregated(document))
    if isinstance(document, _CoreVersions):
        names = document.versions
    else:
        versions = (v for g in document.groups or () for v in (g.preferred_version, *g.versions))
        names = list(dict.fromkeys(v.group_version for v in versions if v))
    found = await asyncio.gather(*(_read_version(ask, root, name) for name in names))
    return dict(zip(names, found, strict=True))


def _read_aggregated(document: _Aggregated) -> Iterator[tuple[str, list[APIResource] | str]]:
    for group in document.items or ():
        prefix = f"{group.metadata.name}/" if group.metadata and group.metadata.name else ""
        for version in group.versions or ():
            name = prefix + version.version
            entries = [
                APIResource(
                    name,
                    each.resource,
                    each.response_kind.kind,
                    each.scope == "Namespaced",
                    subresources=tuple(sub.subresource for sub in each.subresources or ()),
                    verbs=each.verbs or (),
                )
                for each in version.resources or ()
                if each.response_kind and each.response_kind.kind
            ]
            stale = version.freshness == "Stale"
            yield name, f"stale GroupVersion discovery: {name}" if stale else entries


async def _read_version(ask: Ask, root: str, name: str) -> list[APIResource] | str:
    try:
        raw = await ask(Call("GET", f"{root}/{name}", {}), AGENT)
        resources = msgspec.convert(raw, _Resources).resources or ()
    except _FAILURES as error:
        return str(error) or type(error).__name__
    paths = [each.name.partition("/") for each in resources]
    return [
        APIResource(
            name,
            each.name,
            each.kind,
            each.namespaced,
            subresources=tuple(sub for parent, _, sub in paths if parent == each.name and sub),
            verbs=each.verbs or (),
        )
        for each in resources
        if "/" not in each.name and each.kind
    ]
