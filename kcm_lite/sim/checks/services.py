"""What is promised of the addresses of a service, and of what a quota has left."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api.core import ResourceQuota
from kcm_lite.api.meta import Object, object_key
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.services import Endpoints, EndpointSlice, Service
from kcm_lite.controllers.endpoints.sync import AGENT as ENDPOINTS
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
            service = _service(world, new)  # what is written by hand has none, and leads anywhere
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
        return  # the controller counts what is there, however much it is
    assert isinstance(new, ResourceQuota)
    for name, amount in new.status.used.items():
        used, hard = parse_quantity(amount), parse_quantity(new.status.hard[name])
        if used > hard and used > parse_quantity(old.status.used[name]):
            yield new, f"lets in {amount} {name}, may let in {new.status.hard[name]}"


RULES: Mapping[str, tuple[str, Rule]] = {
    "reachable": ("no pod gets traffic that has never been ready", _reachable),
    "within": ("nothing is let in beyond what a quota has left", _within),
}
"""What each rule promises, and how it is checked."""
