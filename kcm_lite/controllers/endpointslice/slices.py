# Generated from book/kubernetes/25_endpoints.ipynb by tools/tangle.py; edit it there.

"""The steps of packing that the tracker also uses. See: chapter *Endpoints*."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from kcm_lite.api.meta import replace
from kcm_lite.api.services import Endpoint, EndpointSlice, Service
from kcm_lite.controllers.endpointslice.content import labels_of

# %% book/kubernetes/25_endpoints.ipynb#ep-slices
Identity = tuple[tuple[str, ...], str | None, str]
Wanted = dict[Identity, Endpoint]
"""The desired endpoints, keyed by addresses, hostname and pod name."""


@dataclass(slots=True)
class Plan:
    """The writes that bring the slices of a service up to date."""

    create: list[EndpointSlice] = field(default_factory=list)
    update: list[EndpointSlice] = field(default_factory=list)
    delete: list[EndpointSlice] = field(default_factory=list)


def _pop_endpoints(desired: Wanted, limit: int) -> list[Endpoint]:
    """Remove and return the first ``limit`` endpoints."""
    return [desired.pop(key) for key in [*desired][: max(limit, 0)]]


def with_endpoints(
    endpoint_slice: EndpointSlice, endpoints: Iterable[Endpoint], service: Service | None = None
) -> EndpointSlice:
    """Return a slice with these endpoints, and the labels of ``service`` if given."""
    meta = endpoint_slice.metadata
    if service is not None:
        meta = replace(meta, labels=labels_of(service))
    return replace(endpoint_slice, metadata=meta, endpoints=tuple(endpoints))


def is_owned(endpoint_slice: EndpointSlice, service: Service) -> bool:
    """Whether this Service owns a slice, rather than an earlier Service with the same name."""
    return any(ref.uid == service.metadata.uid for ref in endpoint_slice.metadata.owner_references)


# %% book/kubernetes/25_endpoints.ipynb#ep-place
def place(
    plan: Plan,
    service: Service,
    unchanged: list[EndpointSlice],
    changed: list[EndpointSlice],
    desired: Wanted,
    blank: EndpointSlice,
    limit: int,
) -> None:
    """Place the endpoints that are not in a slice yet, and add all updates to the plan."""
    # 2. Fill the slices that must be written anyway, starting with the fullest.
    changed.sort(key=lambda s: -len(s.endpoints))
    for i, old in enumerate(changed):
        added = _pop_endpoints(desired, limit - len(old.endpoints))
        changed[i] = with_endpoints(old, [*old.endpoints, *added])
    # 3. One new slice is cheaper than several updates, so use an old one only if the rest fit.
    while desired:
        candidates = [s for s in unchanged if len(s.endpoints) + len(desired) <= limit]
        if candidates and len(desired) < limit:
            target = max(candidates, key=lambda s: len(s.endpoints))
            unchanged.remove(target)
            added = _pop_endpoints(desired, limit)
            changed.append(with_endpoints(target, [*target.endpoints, *added], service))
        else:
            plan.create.append(with_endpoints(blank, _pop_endpoints(desired, limit)))
    plan.update += changed
