# Generated from book/kubernetes/25_endpoints.ipynb by tools/tangle.py; edit it there.

"""Assign endpoints to slices, minimizing writes first and the number of slices second.

Every change is sent to every node. The controller therefore does not rebalance slices that lose
endpoints, and it prefers to add new endpoints to slices that it must update anyway.

See: chapter *Endpoints*; upstream ``k8s.io/endpointslice/reconciler.go``.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

from kcm_lite.api.meta import replace
from kcm_lite.api.services import Endpoint, EndpointPort, EndpointSlice, Service
from kcm_lite.controllers.endpointslice.content import Ports, has_labels_of, new_slice
from kcm_lite.controllers.endpointslice.slices import Identity as Identity
from kcm_lite.controllers.endpointslice.slices import Plan as Plan
from kcm_lite.controllers.endpointslice.slices import Wanted as Wanted
from kcm_lite.controllers.endpointslice.slices import is_owned, place, with_endpoints


# %% book/kubernetes/25_endpoints.ipynb#ep-plan
def identity(endpoint: Endpoint) -> Identity:
    """Return the key that identifies an endpoint across updates."""
    pod = endpoint.target_ref.name if endpoint.target_ref is not None else ""
    addresses = endpoint.addresses
    return tuple(addresses if len(addresses) == 1 else sorted(addresses)), endpoint.hostname, pod


# %% book/kubernetes/25_endpoints.ipynb#ep-pack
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
    unchanged, changed = [], []
    # 1. Leave every endpoint in its slice, because moving it would take two writes.
    for old in existing:
        kept = [wanted.pop(key) for e in old.endpoints if (key := identity(e)) in wanted]
        if old.endpoints and not kept:
            plan.delete.append(old)
        elif tuple(kept) != old.endpoints or not has_labels_of(old, service):
            changed.append(with_endpoints(old, kept, service))
        else:
            unchanged.append(old)
    place(plan, service, unchanged, changed, wanted, blank, most)


# %% book/kubernetes/25_endpoints.ipynb#ep-reuse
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


def _is_placeholder(endpoint_slice: EndpointSlice) -> bool:
    return not endpoint_slice.endpoints and not endpoint_slice.ports


# %% book/kubernetes/25_endpoints.ipynb#ep-plan-writes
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
    owned = [old for old in existing if is_owned(old, service)]
    for old in owned:
        by_ports.setdefault(frozenset(old.ports), []).append(old)
    for ports, endpoints in wanted.items():
        blank = new_slice(service, ports, family)
        pack(plan, service, by_ports.pop(frozenset(ports), ()), endpoints, blank, most)
    for obsolete in by_ports.values():
        plan.delete += obsolete
    if len(plan.delete) == len(owned) and not plan.create:
        placeholder = new_slice(service, (), family)
        if len(owned) == 1 and _is_placeholder(owned[0]) and has_labels_of(owned[0], service):
            plan.delete.clear()
        else:
            plan.create.append(placeholder)
    reuse(plan)
    # These are added after `reuse`, because a reused slice would keep its previous owner.
    plan.delete += [old for old in existing if not is_owned(old, service)]
    return plan
