"""Track how a Service's slices differ from its pods, so that a sync can skip the other slices."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from operator import attrgetter
from typing import NamedTuple

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.frozen import frozen
from kcm_lite.api.services import Endpoint, EndpointSlice, Service
from kcm_lite.client._feed import Feed
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer
from kcm_lite.controllers.endpointslice.content import Ports, endpoint_of, has_labels_of, ports_of
from kcm_lite.controllers.endpointslice.packing import (
    Identity,
    Plan,
    Wanted,
    _is_owned,
    identity,
    plan_writes,
)
from kcm_lite.reconcile._incremental import Projection
from kcm_lite.reconcile.servicepods import can_be_reached, selects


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
    by_key: Wanted


class SliceTracker:
    """The desired and the listed endpoints of one version of a Service, in one IP family."""

    def __init__(
        self, service: Service, family: str, pods: Indexer[Pod], nodes: Indexer[Node]
    ) -> None:
        self.service, self._family, self._nodes = service, family, nodes
        feed = Feed(pods, NAMESPACE_INDEX, service.metadata.namespace)
        self._backends = Projection(feed, self._backend)
        self._node_feed = Feed(nodes, NAMESPACE_INDEX, "")
        self._node_labels: dict[str, object] = {}  # of the nodes that endpoints were built from
        self._ports = Counter[Ports | None]()
        self._desired: dict[Identity, _Backend] = {}
        self._slices: dict[str, _Contents] = {}
        self._slice_of: dict[Identity, str] = {}
        self._differing: set[Identity] = set()  # may also contain some that no longer differ

    def plan(self, slices: Sequence[EndpointSlice], most: int) -> Plan | None:
        """Return the result of `plan_writes`, or None if it needs all pods and slices.

        That is the case if ports or labels differ, a node is unknown, or an endpoint is duplicated.
        """
        self._read_pods()
        if not self._read_slices(slices):
            self._slices, self._slice_of = {}, {}
            self._differing.update(self._desired)
            return None
        self._differing = {key for key in self._differing if self._differs(key)}
        ports = next(iter(self._ports), None)
        if ports is None or len(self._ports) > 1:
            return None
        if any(contents.ports != ports for contents in self._slices.values()):
            return None
        if slices and not self._differing:
            return Plan()
        names = self._affected(slices, most)
        wanted: Wanted = {}
        for name in names:
            wanted |= self._slices[name].by_key
        for key in self._differing:
            wanted.pop(key, None)
        changed = [self._desired[key] for key in self._differing if key in self._desired]
        wanted.update((b.key, b.endpoint) for b in sorted(changed, key=attrgetter("rank")))
        affected = [found for found in slices if found.metadata.name in names]
        return plan_writes(self.service, affected, {ports: wanted}, self._family, most)

    def _affected(self, slices: Sequence[EndpointSlice], most: int) -> set[str]:
        """Return the names of the slices that are out of date or could receive new endpoints."""
        listed = [self._slice_of[key] for key in self._differing if key in self._slice_of]
        names, new = set(listed), len(self._differing) - len(listed)
        emptied = len(listed) == sum(len(self._slices[name].members) for name in names)
        if not (new or emptied):
            return names
        others = [found for found in slices if found.metadata.name not in names]
        if emptied and others:  # without any of them, the Service would seem to need a placeholder
            names.add(others[0].metadata.name)
        roomy = [found for found in others if len(found.endpoints) < most] if new else []
        for found in sorted(roomy, key=lambda found: -len(found.endpoints)):
            names.add(found.metadata.name)
            if len(found.endpoints) + new <= most:
                break  # fuller slices are preferred, so no later one can be chosen
        return names

    def _differs(self, key: Identity) -> bool:
        backend, name = self._desired.get(key), self._slice_of.get(key)
        if backend is None or name is None:
            return backend is not None or name is not None
        return backend.endpoint != self._slices[name].by_key[key]

    def _backend(self, pod: Pod, rank: int) -> _Backend | None:
        service, node_name = self.service, pod.spec.node_name
        if not (selects(service, pod) and can_be_reached(pod, terminating=True)):
            return None
        node = self._nodes.get(node_name)
        self._node_labels[node_name] = node and node.metadata.labels
        endpoint = frozen(endpoint_of(pod, node, service, self._family))
        ports = None if node is None else ports_of(service, pod)
        return _Backend(rank, ports, identity(endpoint), endpoint)

    def _relabelled(self, names: Iterable[str] | None) -> bool:
        """Whether one of these nodes, or any node, has changed in a way that affects endpoints."""
        known = self._node_labels
        return any(
            known[name] != ((node := self._nodes.get(name)) and node.metadata.labels)
            for name in (known if names is None else names)
            if name in known
        )

    def _read_pods(self) -> None:
        if relabelled := self._relabelled(self._node_feed.read()):
            self._node_labels.clear()
        removed, added = self._backends.update(everything=relabelled)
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
            had, by_key = (frozenset(), {}) if old is None else (old.members, old.by_key)
            self._unlist(map(identity, had - members), by_key)
            gained += [(name, endpoint) for endpoint in members - had]
            usual = _is_owned(found, self.service) and has_labels_of(found, self.service)
            ports = found.ports if usual and members else None
            self._slices[name] = _Contents(found, ports, members, by_key)
        for old in before.values():
            self._unlist([*old.by_key], old.by_key)
        for name, endpoint in gained:
            key = identity(endpoint)
            if key in self._slice_of:
                return False
            self._slice_of[key], self._slices[name].by_key[key] = name, endpoint
            self._differing.add(key)
        return True

    def _unlist(self, keys: Iterable[Identity], by_key: Wanted) -> None:
        for key in keys:
            del by_key[key], self._slice_of[key]
            self._differing.add(key)
