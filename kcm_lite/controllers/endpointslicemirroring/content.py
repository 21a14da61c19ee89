"""Convert Endpoints to EndpointSlices, with one slice per IP family and group of ports.

See: upstream ``pkg/controller/endpointslicemirroring/reconciler.go``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv6Address, ip_address

from kcm_lite.api.meta import replace
from kcm_lite.api.services import (
    Endpoint,
    EndpointAddress,
    EndpointConditions,
    EndpointPort,
    Endpoints,
    EndpointSlice,
    SubsetPort,
)
from kcm_lite.controllers.endpoints.subsets import repacked
from kcm_lite.controllers.endpointslice.content import Ports, slice_owned_by
from kcm_lite.controllers.endpointslice.packing import Plan, Wanted, identity, reuse
from kcm_lite.controllers.endpointslice.types import MANAGED_BY, SERVICE_NAME
from kcm_lite.controllers.endpointslicemirroring.types import MANAGER
from kcm_lite.reconcile.servicepods import TRIGGER_TIME

FAMILIES = ("IPv4", "IPv6")
NOT_COPIED = (TRIGGER_TIME, "kubectl.kubernetes.io/last-applied-configuration")
"""Annotations that describe the Endpoints object itself and are not mirrored."""


@dataclass(slots=True)
class Content:
    """The desired contents of the slices that mirror an Endpoints object.

    Attributes:
        groups: The endpoints, by IP family and ports.
        invalid: The number of invalid addresses.
        skipped: The number of skipped addresses, including invalid ones.
    """

    groups: dict[str, dict[Ports, Wanted]] = field(
        default_factory=lambda: {family: {} for family in FAMILIES}
    )
    invalid: int = 0
    skipped: int = 0


def content_of(endpoints: Endpoints, most: int) -> Content:
    """Return the desired contents of the mirrored slices.

    The ``most`` argument limits the number of addresses per subset. Ready addresses take priority.
    """
    out = Content()
    for subset in repacked(endpoints.subsets):
        ports, added = ports_of(subset.ports), 0
        addresses = [(address, True) for address in subset.addresses]
        addresses += [(address, False) for address in subset.not_ready_addresses]
        for address, ready in addresses:
            if added == most:
                break
            if (ip := parsed(address.ip)) is None:
                out.invalid += 1
                continue
            endpoint = endpoint_of(address, ip, ready)
            out.groups[f"IPv{ip.version}"].setdefault(ports, {})[identity(endpoint)] = endpoint
            added += 1
        out.skipped += len(addresses) - added
    return out


def parsed(text: str) -> IPv4Address | IPv6Address | None:
    """Parse an IP address like upstream, accepting leading zeros and IPv4-mapped addresses."""
    if ":" not in text:
        text = re.sub(r"\b0+(?=\d)", "", text)
    try:
        ip = ip_address(text)
    except ValueError:
        return None
    if isinstance(ip, IPv4Address):
        return ip
    return None if ip.scope_id else ip.ipv4_mapped or ip


def endpoint_of(address: EndpointAddress, ip: IPv4Address | IPv6Address, ready: bool) -> Endpoint:
    """Convert an Endpoints address to an EndpointSlice endpoint."""
    return Endpoint(
        addresses=(str(ip),),
        conditions=EndpointConditions(ready=ready),
        target_ref=address.target_ref,
        node_name=address.node_name,
        hostname=address.hostname or None,
    )


def ports_of(ports: Iterable[SubsetPort]) -> Ports:
    """Convert ports to EndpointSlice ports, in a canonical order."""
    found = (
        EndpointPort(
            name=p.name, protocol=p.protocol or "TCP", port=p.port, app_protocol=p.app_protocol
        )
        for p in ports
    )
    return tuple(sorted(found, key=lambda p: (p.port, p.protocol, p.name)))


def plan_writes(
    endpoints: Endpoints,
    existing: Iterable[EndpointSlice],
    wanted: Mapping[Ports, Wanted],
    family: str,
) -> Plan:
    """Plan the writes for one IP family, with one slice per group of ports."""
    plan, by_ports = Plan(), dict[Ports, list[EndpointSlice]]()
    for old in existing:
        by_ports.setdefault(old.ports, []).append(old)
    for ports, group in wanted.items():
        new = new_slice(endpoints, ports, family, group)
        if not (same := by_ports.pop(ports, [])):
            plan.create.append(new)
            continue
        first, *others = same
        changed = overwritten(first, new)
        held = {identity(endpoint): endpoint for endpoint in first.endpoints}
        if held != group or changed.metadata != first.metadata:
            plan.update.append(changed)
        plan.delete += others
    for left in by_ports.values():
        plan.delete += left
    reuse(plan, overwritten)
    return plan


def new_slice(endpoints: Endpoints, ports: Ports, family: str, wanted: Wanted) -> EndpointSlice:
    """Return a slice that is owned by an Endpoints object and copies its labels and annotations."""
    meta = endpoints.metadata
    labels = {**meta.labels, SERVICE_NAME: meta.name, MANAGED_BY: MANAGER}
    annotations = {k: v for k, v in meta.annotations.items() if k not in NOT_COPIED}
    blank = slice_owned_by(endpoints, labels, ports, family)
    meta = replace(blank.metadata, annotations=annotations)
    return replace(blank, metadata=meta, endpoints=tuple(wanted.values()))


def overwritten(old: EndpointSlice, new: EndpointSlice) -> EndpointSlice:
    """Return ``old`` with the contents, labels, annotations and owners of ``new``."""
    meta = replace(
        old.metadata,
        labels=new.metadata.labels,
        annotations=new.metadata.annotations,
        owner_references=new.metadata.owner_references,
    )
    return replace(old, metadata=meta, endpoints=new.endpoints, ports=new.ports)
