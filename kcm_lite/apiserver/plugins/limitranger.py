"""LimitRange admission: apply default requests and limits to new pods, and enforce the bounds.

See: upstream ``plugin/pkg/admission/limitranger``.
"""

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from itertools import product
from typing import Any

from kcm_lite.api.core import Container, LimitRange, Pod, PodSpec
from kcm_lite.api.golang import aggregate
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.scheduling.resources import (
    Quantities,
    container_limits,
    container_requests,
    read,
)

ANNOTATION = "kubernetes.io/limit-ranger"
"""The pod annotation that records which defaults were applied."""

type Amounts = Mapping[str, str | int | float]


def with_defaults(pod: Pod, ranges: Sequence[LimitRange]) -> Pod:
    """Return the pod with LimitRange defaults for any unset requests and limits."""
    for found in ranges:
        requests: dict[str, Any] = {}
        limits: dict[str, Any] = {}
        for item in found.spec.limits:
            if item.type == "Container":
                requests |= item.default_request
                limits |= item.default
        spec, note = _filled(pod.spec, tuple(requests.items()), tuple(limits.items()))
        if note:
            annotations = {**pod.metadata.annotations, ANNOTATION: note}
            meta = replace(pod.metadata, annotations=annotations)
            pod = replace(pod, metadata=meta, spec=spec)
    return pod


@by_identity
def _filled(
    spec: PodSpec, requests: tuple[tuple[str, Any], ...], limits: tuple[tuple[str, Any], ...]
) -> tuple[PodSpec, str]:
    """Return the defaulted spec and its annotation value, cached so that pods share them."""
    notes: list[str] = []
    defaults = dict(requests), dict(limits)
    containers = tuple(_fill(c, *defaults, "container", notes) for c in spec.containers)
    init = tuple(_fill(c, *defaults, "init container", notes) for c in spec.init_containers)
    if not notes:
        return spec, ""
    filled = replace(spec, containers=containers, init_containers=init)
    return filled, f"LimitRanger plugin set: {'; '.join(notes)}"


def _fill(
    container: Container, requests: Amounts, limits: Amounts, what: str, notes: list[str]
) -> Container:
    own = container.resources
    new_requests = {name: amount for name, amount in requests.items() if name not in own.requests}
    new_limits = {name: amount for name, amount in limits.items() if name not in own.limits}
    for kind, added in (("request", new_requests), ("limit", new_limits)):
        if added:
            notes.append(f"{', '.join(sorted(added))} {kind} for {what} {container.name}")
    if not new_requests and not new_limits:
        return container
    filled = replace(
        own, requests={**own.requests, **new_requests}, limits={**own.limits, **new_limits}
    )
    return replace(container, resources=filled)


def violations(pod: Pod, ranges: Sequence[LimitRange]) -> str:
    """Return the error for the first LimitRange that a pod violates, or an empty string."""
    for found in ranges:
        if errors := list(_violations(pod, found)):
            return aggregate(errors)
    return ""


def _violations(pod: Pod, found: LimitRange) -> Iterator[str]:
    for item in found.spec.limits:
        subjects: list[tuple[Quantities, Quantities]] = []
        if item.type == "Container":
            containers = (*pod.spec.containers, *pod.spec.init_containers)
            subjects = [(read(c.resources.requests), read(c.resources.limits)) for c in containers]
        elif item.type == "Pod":
            subjects = [(container_requests(pod.spec), container_limits(pod.spec))]
        checks = (
            (_check_minimum, item.min),
            (_check_maximum, item.max),
            (_check_ratio, item.max_limit_request_ratio),
        )
        for (requests, limits), (check, bounds) in product(subjects, checks):
            for name, bound in sorted(bounds.items()):
                yield from check(item.type, name, parse_quantity(bound), requests, limits)


def _check_minimum(
    subject: str, name: str, minimum: Quantity, requests: Quantities, limits: Quantities
) -> Iterator[str]:
    prefix = f"minimum {name} usage per {subject} is {minimum}"
    request, limit = requests.get(name), limits.get(name)
    if request is None:
        yield f"{prefix}.  No request is specified"
    elif request < minimum:
        yield f"{prefix}, but request is {request}"
    elif limit is not None and limit < minimum:
        yield f"{prefix}, but limit is {limit}"


def _check_maximum(
    subject: str, name: str, maximum: Quantity, requests: Quantities, limits: Quantities
) -> Iterator[str]:
    prefix = f"maximum {name} usage per {subject} is {maximum}"
    request, limit = requests.get(name), limits.get(name)
    if limit is None:
        yield f"{prefix}.  No limit is specified"
    elif limit > maximum:
        yield f"{prefix}, but limit is {limit}"
    elif request is not None and request > maximum:
        yield f"{prefix}, but request is {request}"


def _check_ratio(
    subject: str, name: str, ratio: Quantity, requests: Quantities, limits: Quantities
) -> Iterator[str]:
    prefix = f"{name} max limit to request ratio per {subject} is {ratio}"
    request, limit = requests.get(name), limits.get(name)
    if not request:
        yield f"{prefix}, but no request is specified or request is 0"
    elif not limit:
        yield f"{prefix}, but no limit is specified or limit is 0"
    elif limit.nanos * 10**9 > ratio.nanos * request.nanos:
        provided = Decimal(limit.nanos) / request.nanos  # a quantity can overflow a float
        yield f"{prefix}, but provided ratio is {provided:.6f}"
