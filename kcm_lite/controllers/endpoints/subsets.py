"""Group a Service's addresses into subsets by port, up to a limit of 1,000 addresses.

See: upstream ``pkg/api/v1/endpoints`` and ``truncateEndpoints``.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable
from functools import partial

from kcm_lite.api.core import ObjectReference, Pod
from kcm_lite.api.meta import replace
from kcm_lite.api.services import (
    HEADLESS,
    EndpointAddress,
    EndpointSubset,
    Service,
    SubsetPort,
)
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.reconcile.servicepods import (
    PerPod,
    addresses_of,
    can_be_reached,
    find_port,
    has_hostname,
)

CAPACITY = 1000
"""The maximum number of addresses in an Endpoints object. The rest are truncated."""

Subsets = tuple[EndpointSubset, ...]
Behind = dict[SubsetPort | None, dict[EndpointAddress, bool]]
"""The addresses for each port, with their readiness. The key None holds those without a port."""
Entries = list[tuple[SubsetPort | None, EndpointAddress, bool]]
"""The port, address and readiness entries that one pod contributes."""


def subsets_of(
    service: Service, pods: Iterable[Pod], known: PerPod[Entries] | None = None
) -> Subsets:
    """Return the subsets for a Service's pods. Ports with the same addresses share a subset."""
    behind: Behind = defaultdict(dict)
    for entries in (known or PerPod()).of(service, [*pods], partial(_entries, service)):
        for port, address, ready in entries:
            behind[port][address] = ready
    return grouped(behind)


def _entries(service: Service, pod: Pod) -> Entries:
    late = service.spec.publish_not_ready_addresses
    ips = addresses_of(pod, (service.spec.ip_families or ("IPv4",))[0])
    if not (can_be_reached(pod, terminating=late) and ips):
        return []
    address, ready = _address(service, pod, ips[0]), late or is_pod_ready(pod)
    return [(port, address, ready) for port in _ports(service, pod)]


def repacked(subsets: Subsets) -> Subsets:
    """Return subsets in canonical form, without duplicate ports or addresses.

    An address listed as both ready and not ready for a port counts as not ready.
    """
    behind: Behind = {}
    same: dict[tuple[str, str], EndpointAddress] = {}
    for subset in subsets:
        for port in subset.ports or (None,):
            group = behind.setdefault(port, {})
            for address in subset.addresses:
                group.setdefault(same.setdefault(_order(address), address), True)
            for address in subset.not_ready_addresses:
                group[same.setdefault(_order(address), address)] = False
    return grouped(behind)


def grouped(behind: Behind) -> Subsets:
    """Return one subset for each group of ports that have the same addresses."""
    together: dict[object, tuple[dict[EndpointAddress, bool], list[SubsetPort]]] = {}
    for port, addresses in behind.items():
        key = frozenset(addresses.items()) if len(behind) > 1 else None
        together.setdefault(key, (addresses, []))[1].extend([port] if port else [])
    subsets = [
        EndpointSubset(
            addresses=_sorted(addresses.items(), ready=True),
            not_ready_addresses=_sorted(addresses.items(), ready=False),
            ports=tuple(ports),
        )
        for addresses, ports in together.values()
    ]
    return tuple(sorted(subsets, key=lambda s: [(p.name, p.port) for p in s.ports]))


def _ports(service: Service, pod: Pod) -> list[SubsetPort | None]:
    """Resolve a Service's target ports on a pod; ``[None]`` if it is headless without ports."""
    if not service.spec.ports:
        return [None] if service.spec.cluster_ip == HEADLESS else []
    found = ((port, find_port(pod, port)) for port in service.spec.ports)
    return [
        SubsetPort(name=p.name, port=number, protocol=p.protocol, app_protocol=p.app_protocol)
        for p, number in found
        if number is not None
    ]


def _address(service: Service, pod: Pod, ip: str) -> EndpointAddress:
    meta = pod.metadata
    ref = ObjectReference(kind="Pod", namespace=meta.namespace, name=meta.name, uid=meta.uid)
    name = pod.spec.hostname if has_hostname(pod, service) else ""
    return EndpointAddress(ip=ip, hostname=name, node_name=pod.spec.node_name, target_ref=ref)


def _sorted(
    found: Iterable[tuple[EndpointAddress, bool]], *, ready: bool
) -> tuple[EndpointAddress, ...]:
    return tuple(sorted([a for a, is_ready in found if is_ready == ready], key=_order))


def _order(address: EndpointAddress) -> tuple[str, str]:
    ref = address.target_ref
    return address.ip, "" if ref is None else ref.uid


def truncated(subsets: Subsets) -> Subsets:
    """Truncate subsets proportionally to `CAPACITY` addresses, preferring ready addresses."""
    ready = sum(len(s.addresses) for s in subsets)
    waiting = sum(len(s.not_ready_addresses) for s in subsets)
    if ready + waiting <= CAPACITY:
        return subsets
    only_ready = ready > CAPACITY
    room, total = (CAPACITY, ready) if only_ready else (CAPACITY - ready, waiting)
    left, out = room, []
    for subset in subsets:
        own = subset.addresses if only_ready else subset.not_ready_addresses
        kept = own[: min(math.ceil(len(own) / total * room), left)]
        left -= len(kept)
        if only_ready:
            out.append(replace(subset, addresses=kept, not_ready_addresses=()))
        else:
            out.append(replace(subset, not_ready_addresses=kept))
    return tuple(out)
