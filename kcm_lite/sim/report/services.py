"""Format Services and their endpoints for tables and timelines."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from kcm_lite.api.meta import Object
from kcm_lite.api.services import Endpoints, EndpointSlice, Service, ServiceAccount

MOST_SHOWN = 3
"""How many addresses kubectl prints."""


def service_cells(service: Service) -> tuple[object, ...]:
    """Return type, addresses and ports, as kubectl prints them."""
    spec = service.spec
    outside = spec.external_name if spec.type == "ExternalName" else ""
    if spec.type == "LoadBalancer":
        outside = "<pending>"
    ports = (f"{p.port}{f':{p.node_port}' if p.node_port else ''}/{p.protocol}" for p in spec.ports)
    return spec.type, spec.cluster_ip or "<none>", outside or "<none>", ",".join(ports) or "<none>"


def endpoints_cells(endpoints: Endpoints) -> tuple[object, ...]:
    """Return the addresses that are ready, with their ports."""
    found = [
        f"{address.ip}:{port.port}" if port else address.ip
        for subset in endpoints.subsets
        for port in subset.ports or (None,)
        for address in subset.addresses
    ]
    return (_some(found, "<none>"),)


def slice_cells(found: EndpointSlice) -> tuple[object, ...]:
    """Return the type of the addresses, ports, and the addresses, ready or not."""
    addresses = [address for e in found.endpoints for address in e.addresses]
    ports = [str(p.port) for p in found.ports]
    return found.address_type, _some(ports, "<unset>"), _some(addresses, "<unset>")


def _some(texts: list[str], nothing: str) -> str:
    more = len(texts) - MOST_SHOWN
    shown = ",".join(texts[:MOST_SHOWN]) or nothing
    return f"{shown} + {more} more..." if more > 0 else shown


def is_furniture(obj: Object) -> bool:
    """Return whether timelines omit an object as noise; Endpoints duplicate EndpointSlices."""
    return isinstance(obj, Endpoints | ServiceAccount)


def endpoints_told(found: Any) -> str:
    """Summarize the endpoint counts of an EndpointSlice."""
    endpoints: Iterable[Any] = found.endpoints
    conditions = [e.conditions for e in endpoints]
    text = f"endpoints: {len(conditions)}, ready {sum(bool(c.ready) for c in conditions)}"
    going = sum(bool(c.terminating) for c in conditions)
    return text + (f", terminating {going}" if going else "")
