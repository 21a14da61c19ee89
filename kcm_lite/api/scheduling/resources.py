"""Calculate a pod's effective resource requests and limits, and check whether it fits a node.

App containers run concurrently, so their requests are summed. Init containers run sequentially, so
only the largest counts. Sidecar containers keep running, so their requests are added to everything
that starts after them.

See: k8s.io/component-helpers ``resource`` and the scheduler's plugin ``NodeResourcesFit``.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api.core import Container, PodSpec
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.quantity import Quantity, parse_quantity

type Quantities = Mapping[str, Quantity]

POD_LEVEL = ("cpu", "memory")
"""The resources, besides huge pages, that can be set at pod level in ``spec.resources``."""

FIRST = ("cpu", "memory", "ephemeral-storage")
"""The resources that every node reports; they are checked in this order, before all others."""

_UNSET_REQUESTS = {"cpu": parse_quantity("100m"), "memory": parse_quantity("200Mi")}
"""The requests that scoring assumes for a container without any, so that such pods spread too."""


@by_identity
def pod_requests(spec: PodSpec) -> Quantities:
    """Return a pod's effective requests, including pod overhead."""
    total = container_requests(spec)
    _add(total, _overhead(spec))
    return total


@by_identity
def pod_limits(spec: PodSpec) -> Quantities:
    """Return a pod's effective limits. Overhead is added only to resources that have a limit."""
    total = container_limits(spec)
    _add(total, {name: more for name, more in _overhead(spec).items() if total.get(name)})
    return total


def container_requests(spec: PodSpec) -> dict[str, Quantity]:
    """Return the aggregate container requests. Pod-level resources take precedence."""
    total = aggregate(spec, "requests")
    capped = {name: most for name, most in _pod_level(spec, "limits").items() if name not in total}
    return total | capped | _pod_level(spec, "requests")


def container_limits(spec: PodSpec) -> dict[str, Quantity]:
    """Return the aggregate container limits. Pod-level limits take precedence."""
    return aggregate(spec, "limits") | _pod_level(spec, "limits")


def has_pod_level(spec: PodSpec) -> bool:
    """Return whether a pod sets pod-level requests or limits."""
    return bool(_pod_level(spec, "requests") or _pod_level(spec, "limits"))


def read(amounts: Mapping[str, str | int | float]) -> dict[str, Quantity]:
    """Parse the quantities in a resource list."""
    return {name: parse_quantity(amount) for name, amount in amounts.items()}


def aggregate(spec: PodSpec, which: str, unset: Quantities | None = None) -> dict[str, Quantity]:
    def of(container: Container) -> dict[str, Quantity]:
        return {**(unset or {}), **read(getattr(container.resources, which))}

    total: dict[str, Quantity] = {}
    for container in spec.containers:
        _add(total, of(container))
    sidecars: dict[str, Quantity] = {}
    highest: dict[str, Quantity] = {}
    for container in spec.init_containers:
        own = of(container)
        if container.restart_policy == "Always":
            _add(total, own)
            _add(sidecars, own)
            own = sidecars
        else:
            _add(own, sidecars)
        _raise(highest, own)
    _raise(total, highest)
    return total


def _pod_level(spec: PodSpec, which: str) -> dict[str, Quantity]:
    given: Mapping[str, Any] = (spec.extra.get("resources") or {}).get(which) or {}
    return read({n: a for n, a in given.items() if n in POD_LEVEL or n.startswith("hugepages-")})


def _overhead(spec: PodSpec) -> dict[str, Quantity]:
    return read(spec.extra.get("overhead") or {})


def _add(total: dict[str, Quantity], more: Quantities) -> None:
    for name, amount in more.items():
        total[name] = total[name] + amount if name in total else amount


def _raise(total: dict[str, Quantity], other: Quantities) -> None:
    for name, amount in other.items():
        if name not in total or total[name] < amount:
            total[name] = amount


# ---- node accounting, in integers as in the scheduler


def amounts(quantities: Quantities) -> dict[str, int]:
    """Convert node resources to integers: millicores for CPU, otherwise whole units.

    Zero amounts are omitted.
    """
    counted = {
        name: amount.milli_value() if name == "cpu" else amount.value()
        for name, amount in quantities.items()
        if name in FIRST or name == "pods" or is_scalar(name)
    }
    return {name: number for name, number in counted.items() if number}


def is_scalar(name: str) -> bool:
    """Return whether this is a scalar resource: a device, huge pages or attachable volumes."""
    return "/" in name or name.startswith(("hugepages-", "attachable-volumes-"))


@by_identity
def requested_amounts(spec: PodSpec) -> Mapping[str, int]:
    """Return a pod's requests as integers, in the order that the scheduler checks them."""
    asked = amounts(pod_requests(spec))
    asked.pop("pods", None)
    return {
        name: asked[name] for name in (*FIRST, *sorted(asked.keys() - set(FIRST))) if name in asked
    }


def scored_amounts(spec: PodSpec) -> tuple[int, int]:
    """Return the CPU and memory that a pod counts for when nodes are scored."""
    total = aggregate(spec, "requests", _UNSET_REQUESTS)
    if has_pod_level(spec):
        total |= container_requests(spec)
    _add(total, _overhead(spec))
    counted = amounts(total)
    return counted.get("cpu", 0), counted.get("memory", 0)


def insufficient(
    asked: Mapping[str, int], allocatable: Mapping[str, int], taken: Mapping[str, int]
) -> Iterable[str]:
    """Yield the resources whose request exceeds the node's remaining allocatable amount."""
    for name, amount in asked.items():
        if amount > allocatable.get(name, 0) - taken.get(name, 0):
            yield name
