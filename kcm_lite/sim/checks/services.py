"""Invariants for Service endpoints and resource quotas."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api.core import ResourceQuota
from kcm_lite.api.meta import Object, object_key
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.services import Endpoints, EndpointSlice, Service
from kcm_lite.controllers.endpoints import AGENT as ENDPOINTS
from kcm_lite.sim.checks.world import Rule, World
from kcm_lite.trace import ApiWrite


def _reachable(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    new = w.new
    if isinstance(new, EndpointSlice):
        pods = [e.target_ref for e in new.endpoints if e.conditions.ready]
    elif isinstance(new, Endpoints) and w.agent == ENDPOINTS:
        pods = [a.target_ref for subset in new.subsets for a in subset.addresses]
    else:
        return
    for pod in pods:
        if pod is not None and pod.uid not in world.served:
            service = _service(world, new)  # manually managed endpoints may point anywhere
            if not isinstance(service, Service) or service.spec.publish_not_ready_addresses:
                return
            yield service, f"sends traffic to {pod.name}, which has never been ready"


def _service(world: World, found: EndpointSlice | Endpoints) -> Object | None:
    if isinstance(found, EndpointSlice):
        return world.owner(found)
    services = (o for o in world.objects.values() if isinstance(o, Service))
    return next((s for s in services if object_key(s) == object_key(found)), None)


def _within(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old, new = w.old, w.new
    if w.agent != "kube-apiserver" or not isinstance(old, ResourceQuota):
        return  # the controller reports actual usage, even above the limit
    assert isinstance(new, ResourceQuota)
    for name, amount in new.status.used.items():
        used, hard = parse_quantity(amount), parse_quantity(new.status.hard[name])
        if used > hard and used > parse_quantity(old.status.used[name]):
            yield new, f"admits {amount} {name}, maximum {new.status.hard[name]}"


RULES: Mapping[str, tuple[str, Rule]] = {
    "reachable": ("a pod receives no traffic before it first becomes ready", _reachable),
    "within": ("no request that exceeds the remaining quota is admitted", _within),
}
"""The description and check function of each invariant, by name."""
