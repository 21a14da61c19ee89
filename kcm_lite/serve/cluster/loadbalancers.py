"""Give LoadBalancer Services an address, as a cloud provider does. Nothing listens on it."""

import itertools
from contextlib import suppress
from ipaddress import IPv4Network

from kcm_lite.api.codec.addresses import parse_ip
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.services import Service
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock

NETWORK = IPv4Network("198.18.0.0/15")
"""The range of addresses. RFC 2544 reserves it for tests, so the internet does not route it."""


def assign_load_balancers(server: APIServer, clock: Clock) -> None:
    """Start assigning addresses to existing and future Services."""
    numbers = itertools.count()

    def on_service(event: WatchEvent) -> None:
        if event.type != "DELETED" and _needs_address(event.object):
            clock.call_at(clock.time(), assign, object_key(event.object))

    def assign(key: str) -> None:
        service = server.store.tables[Service].objects.get(key)
        if not isinstance(service, Service) or not _needs_address(service):
            return
        requested = parse_ip(service.spec.extra.get("loadBalancerIP") or "")
        address = requested or NETWORK[1 + next(numbers) % (NETWORK.num_addresses - 2)]
        balancer = {"ingress": [{"ip": str(address), "ipMode": "VIP"}]}
        service = replace(service, status=replace(service.status, load_balancer=balancer))
        with suppress(StatusError):
            server.update(service, subresource="status", agent="cloud-controller-manager")

    server.subscribe(Service, on_service)


def _needs_address(service: Object) -> bool:
    """Return whether a Service waits for the default provider. A class names another one."""
    assert isinstance(service, Service)
    return (
        service.spec.type == "LoadBalancer"
        and not service.spec.extra.get("loadBalancerClass")
        and not service.status.load_balancer.get("ingress")
    )
