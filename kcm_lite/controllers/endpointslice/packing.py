"""Assign endpoints to slices, minimizing writes first and the number of slices second.

Every change is sent to every node. The controller therefore does not rebalance slices that lose
endpoints, and it prefers to add new endpoints to slices that it must update anyway. See: upstream
``k8s.io/endpointslice/reconciler.go``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from kcm_lite.api.meta import replace
from kcm_lite.api.services import Endpoint, EndpointPort, EndpointSlice, Service
from kcm_lite.controllers.endpointslice.content import (
    Ports,
    has_labels_of,
    labels_of,
    new_slice,
)

Identity = tuple[tuple[str, ...], str | None, str]
Wanted = dict[Identity, Endpoint]
"""The desired endpoints, keyed by addresses, hostname and pod name."""


def identity(endpoint: Endpoint) -> Identity:
    """Return the key that identifies an endpoint across updates."""
    pod = endpoint.target_ref.name if endpoint.target_ref is not None else ""
    addresses = endpoint.addresses
    return tuple(addresses if len(addresses) == 1 else sorted(addresses)), endpoint.hostname, pod


@dataclass(slots=True)
class Plan:
    """The writes that bring the slices of a service up to date."""

    create: list[EndpointSlice] = field(default_factory=list)
    update: list[EndpointSlice] = field(default_factory=list)
    delete: list[EndpointSlice] = field(default_factory=list)


def pack(
    plan: Plan,
    service: Service,
    existing: Iterable[EndpointSlice],
    wanted: Wanted,
    blank: EndpointSlice,
    most: int,
) -> None:
    """Plan the writes for the endpoints that have the same ports.

    Args:
        plan: The plan to add the writes to.
        existing: The slices with these ports.
        wanted: The desired endpoints. Entries are removed as they are placed.
        blank: An empty slice with these ports.
        most: The maximum number of endpoints per slice.
    """
    same, changed = [], []
    for old in existing:
        kept = [wanted.pop(key) for e in old.endpoints if (key := identity(e)) in wanted]
        if old.endpoints and not kept:
            plan.delete.append(old)
        elif tuple(kept) != old.endpoints or not has_labels_of(old, service):
            changed.append(_with(old, kept, service))
        else:
            same.append(old)
    changed.sort(key=lambda s: -len(s.endpoints))  # fill the fullest slice first
    for i, old in enumerate(changed):
        changed[i] = _with(old, [*old.endpoints, *_take(wanted, most - len(old.endpoints))])
    while wanted:
        room = [s for s in same if len(s.endpoints) + len(wanted) <= most]
        if room and len(wanted) < most:  # use the fullest slice that has room for all of them
            target = max(room, key=lambda s: len(s.endpoints))
            same.remove(target)
            changed.append(_with(target, [*target.endpoints, *_take(wanted, most)], service))
        else:
            plan.create.append(_with(blank, _take(wanted, most)))
    plan.update += changed


def _take(wanted: Wanted, most: int) -> list[Endpoint]:
    """Remove and return the first ``most`` endpoints."""
    return [wanted.pop(key) for key in [*wanted][: max(most, 0)]]


def _with(
    found: EndpointSlice, endpoints: Iterable[Endpoint], service: Service | None = None
) -> EndpointSlice:
    """Return a slice with these endpoints, and with the labels of its service."""
    meta = found.metadata
    if service is not None:
        meta = replace(meta, labels=labels_of(service))
    return replace(found, metadata=meta, endpoints=tuple(endpoints))


def overwritten(old: EndpointSlice, new: EndpointSlice) -> EndpointSlice:
    """Return a slice with the labels and the content of another one."""
    meta = replace(old.metadata, labels=new.metadata.labels)
    return replace(old, metadata=meta, endpoints=new.endpoints, ports=new.ports)


def reuse(
    plan: Plan, over: Callable[[EndpointSlice, EndpointSlice], EndpointSlice] = overwritten
) -> None:
    """Reuse slices that would be deleted, turning a delete and a create into one update."""
    while plan.create and plan.delete:
        new, old = plan.create.pop(), plan.delete.pop(0)
        plan.update.append(over(old, new))


def plan_writes(
    service: Service,
    existing: Sequence[EndpointSlice],
    wanted: Mapping[Ports, Wanted],
    family: str,
    most: int = 100,
) -> Plan:
    """Plan the writes that make the slices match the desired endpoints, grouped by port.

    A service without endpoints has one empty slice.
    """
    plan, by_ports = Plan(), dict[frozenset[EndpointPort], list[EndpointSlice]]()
    slices = [old for old in existing if _is_owned(old, service)]
    for old in slices:
        by_ports.setdefault(frozenset(old.ports), []).append(old)
    for ports, endpoints in wanted.items():
        blank = new_slice(service, ports, family)
        pack(plan, service, by_ports.pop(frozenset(ports), ()), endpoints, blank, most)
    for old_ones in by_ports.values():
        plan.delete += old_ones
    if len(plan.delete) == len(slices) and not plan.create:
        empty = new_slice(service, (), family)
        if len(slices) == 1 and _is_empty(slices[0]) and has_labels_of(slices[0], service):
            plan.delete.clear()
        else:
            plan.create.append(empty)
    reuse(plan)
    plan.delete += [old for old in existing if not _is_owned(old, service)]
    return plan


def _is_owned(found: EndpointSlice, service: Service) -> bool:
    """Whether this Service owns a slice, rather than an earlier Service with the same name."""
    return any(ref.uid == service.metadata.uid for ref in found.metadata.owner_references)


def _is_empty(found: EndpointSlice) -> bool:
    return not found.endpoints and not found.ports
