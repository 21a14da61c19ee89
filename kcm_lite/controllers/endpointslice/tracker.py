"""Track how a Service's slices differ from its pods, so that a sync can skip the other slices."""

from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cache, partial
from typing import NamedTuple

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.services import Endpoint, EndpointSlice, Service
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer
from kcm_lite.client.feed import Feed
from kcm_lite.client.labelindex import CandidateFeed
from kcm_lite.controllers.endpointslice.content import (
    Ports,
    endpoint_of,
    has_labels_of,
    new_slice,
    ports_of,
)
from kcm_lite.controllers.endpointslice.packing import Identity, Plan, Wanted, identity, reuse
from kcm_lite.controllers.endpointslice.slices import is_owned, place, with_endpoints
from kcm_lite.reconcile.servicepods import can_be_reached, selects
from kcm_lite.reconcile.trackers import Projection


class _Backend(NamedTuple):
    """A pod's desired endpoint. The ports are None if the pod's node is unknown."""

    rank: int
    ports: Ports | None
    key: Identity
    endpoint: Endpoint


class _Contents(NamedTuple):
    """A cached slice's endpoints. The ports are None if the whole slice needs attention."""

    source: EndpointSlice
    ports: Ports | None
    members: frozenset[Endpoint]


class SliceTracker:
    """The desired and the listed endpoints of one version of a Service, in one IP family."""

    def __init__(
        self, service: Service, family: str, pods: Indexer[Pod], nodes: Indexer[Node]
    ) -> None:
        self.service, self._family, self._nodes = service, family, nodes
        feed = CandidateFeed(pods, service.metadata.namespace, service.spec.selector)
        self._backends = Projection(feed, self._backend)
        self._node_feed = Feed(nodes, NAMESPACE_INDEX, "")
        self._node_labels: dict[str, object] = {}  # of the nodes that endpoints were built from
        self._blank = cache(partial(new_slice, service, family=family))
        self._ports = Counter[Ports | None]()
        self._desired: dict[Identity, _Backend] = {}
        self._slices: dict[str, _Contents] = {}
        self._listed: dict[Identity, tuple[str, Endpoint]] = {}  # with the name of its slice
        self._differing: set[Identity] = set()  # may also contain some that no longer differ

    def plan(self, slices: Sequence[EndpointSlice], limit: int) -> Plan | None:
        """Return the result of `plan_writes`, or None if it needs all pods and slices.

        That is the case if there are no endpoints, ports or labels differ, a node is unknown, or an
        endpoint is duplicated.
        """
        self._read_pods()
        if not self._read_slices(slices):
            self._slices, self._listed = {}, {}
            self._differing.update(self._desired)
            return None
        ports = next(iter(self._ports)) if self._desired and len(self._ports) == 1 else None
        if ports is None or any(contents.ports != ports for contents in self._slices.values()):
            return None
        plan, (kept, new) = Plan(), self._compare()
        unchanged, changed = [], []
        for found in slices if kept or new else ():
            endpoints = kept.get(found.metadata.name)
            if endpoints is None:
                unchanged.append(found)
            elif endpoints:
                changed.append(with_endpoints(found, endpoints, self.service))
            else:
                plan.delete.append(found)
        place(plan, self.service, unchanged, changed, new, self._blank(ports), limit)
        reuse(plan)
        return plan

    def _compare(self) -> tuple[dict[str, list[Endpoint]], Wanted]:
        """Return the endpoints that each outdated slice keeps, and those that are in no slice."""
        kept: dict[str, list[Endpoint]] = {}
        new: list[_Backend] = []
        for key in [*self._differing]:
            backend, (name, listed) = self._desired.get(key), self._listed.get(key, ("", None))
            if listed == (backend and backend.endpoint):
                self._differing.remove(key)
            elif listed is not None:
                if name not in kept:
                    kept[name] = [*self._slices[name].source.endpoints]
                at = kept[name].index(listed)
                kept[name][at : at + 1] = [backend.endpoint] if backend else []
            elif backend is not None:
                new.append(backend)
        return kept, {backend.key: backend.endpoint for backend in sorted(new)}

    def _backend(self, pod: Pod, rank: int) -> _Backend | None:
        service, node_name = self.service, pod.spec.node_name
        if not (selects(service, pod) and can_be_reached(pod, terminating=True)):
            return None
        node = self._nodes.get(node_name)
        self._node_labels[node_name] = node and node.metadata.labels
        endpoint = frozen(endpoint_of(pod, node, service, self._family))
        ports = None if node is None else ports_of(service, pod)
        return _Backend(rank, ports, identity(endpoint), endpoint)

    def _relabeled(self, names: Iterable[str] | None) -> bool:
        """Whether one of these nodes, or any node, has changed in a way that affects endpoints."""
        known = self._node_labels
        return any(
            known[name] != ((node := self._nodes.get(name)) and node.metadata.labels)
            for name in (known if names is None else names)
            if name in known
        )

    def _read_pods(self) -> None:
        if relabeled := self._relabeled(self._node_feed.read()):
            self._node_labels.clear()
        removed, added = self._backends.update(everything=relabeled)
        for backend in removed:
            self._ports[backend.ports] -= 1
            if not self._ports[backend.ports]:
                del self._ports[backend.ports]
            self._desired.pop(backend.key, None)
            self._differing.add(backend.key)
        for backend in added:
            self._ports[backend.ports] += 1
            if backend.endpoint.addresses:
                self._desired[backend.key] = backend
                self._differing.add(backend.key)

    def _read_slices(self, slices: Sequence[EndpointSlice]) -> bool:
        """Record the endpoints that the slices gained and lost. Return False for a duplicate."""
        before, self._slices = self._slices, {}
        lost: list[Endpoint] = []
        gained: list[tuple[str, Endpoint]] = []
        for found in slices:
            name = found.metadata.name
            old = before.pop(name, None)
            if old is not None and old.source is found:
                self._slices[name] = old
                continue
            try:
                members = frozenset(found.endpoints)
            except TypeError:  # a slice that was decoded from HTTP has mutable maps
                members = frozenset(map(frozen, found.endpoints))
            if len(members) < len(found.endpoints):
                return False
            had = frozenset() if old is None else old.members
            lost += had - members
            gained += [(name, endpoint) for endpoint in members - had]
            regular = is_owned(found, self.service) and has_labels_of(found, self.service)
            self._slices[name] = _Contents(
                found, found.ports if regular and members else None, members
            )
        for old in before.values():
            lost += old.members
        for key in map(identity, lost):
            del self._listed[key]
            self._differing.add(key)
        for name, endpoint in gained:
            if (key := identity(endpoint)) in self._listed:
                return False
            self._listed[key] = name, endpoint
            self._differing.add(key)
        return True
