"""Validate resource names and quantities.

See: kubernetes ``pkg/apis/core/helper`` and ``pkg/apis/core/validation``.
"""

from collections.abc import Mapping
from contextlib import suppress

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import PodSpec, ResourceRequirements
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.scheduling.resources import aggregate
from kcm_lite.api.validation.builtin.formats import validate_format
from kcm_lite.api.validation.builtin.notation import Errors, Raw
from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import NEGATIVE

type Amounts = Mapping[str, str | int | float]

COMPUTE = ("cpu", "memory", "ephemeral-storage")
COUNTED = frozenset(
    {
        "pods",
        "resourcequotas",
        "services",
        "replicationcontrollers",
        "secrets",
        "configmaps",
        "persistentvolumeclaims",
        "services.nodeports",
        "services.loadbalancers",
    }
)
"""Resources whose quantities must be integers."""

STANDARD_QUOTA = COUNTED | {
    *COMPUTE,
    *(f"requests.{name}" for name in (*COMPUTE, "storage")),
    *(f"limits.{name}" for name in COMPUTE),
}
STANDARD = STANDARD_QUOTA | {"storage"}


def is_huge_page(name: str) -> bool:
    """Return whether this is a huge page resource."""
    return name.startswith("hugepages-")


def _is_quota_huge_page(name: str) -> bool:
    return name.startswith(("hugepages-", "requests.hugepages-"))


def is_standard_quota_resource(name: str) -> bool:
    """Return whether this is a standard ResourceQuota resource name."""
    return name in STANDARD_QUOTA or _is_quota_huge_page(name)


def is_native(name: str) -> bool:
    """Return whether a resource is native: unprefixed or in the ``kubernetes.io`` domain."""
    return "/" not in name or "kubernetes.io/" in name


def is_extended(name: str) -> bool:
    """Return whether this is an extended resource, such as a device."""
    if is_native(name) or name.startswith("requests."):
        return False
    return not is_qualified_name(f"requests.{name}")


def validate_amount(name: str, quantity: Quantity, path: str) -> Causes:
    """Check that a quantity is non-negative.

    For object counts and extended resources, the quantity must also be an integer.
    """
    causes: Causes = []
    if quantity.nanos < 0:
        causes.append(invalid(path, str(quantity), NEGATIVE))
    if (name in COUNTED or is_extended(name)) and quantity.milli_value() % 1000:
        causes.append(invalid(path, str(quantity), "must be an integer"))
    return causes


def validate_resource_name(name: str, path: str) -> Causes:
    """Check that a resource name is standard or fully qualified."""
    causes = validate_format(name, is_qualified_name, path)
    if not causes and "/" not in name and not (name in STANDARD or _is_quota_huge_page(name)):
        causes.append(invalid(path, name, "must be a standard resource type or fully qualified"))
    return causes


def validate_quota_resource_name(name: str, path: str) -> Causes:
    """Check that a resource name is valid in a ResourceQuota."""
    causes = validate_resource_name(name, path)
    if "/" not in name and not is_standard_quota_resource(name):
        causes.append(invalid(path, name, "must be a standard resource for quota"))
    return causes


def validate_container_resource_name(name: str, path: str) -> Causes:
    """Check that a resource name is valid in a container's requests or limits."""
    causes = validate_resource_name(name, path)
    if "/" not in name:
        if name not in COMPUTE and not is_huge_page(name):
            causes.append(invalid(path, name, "must be a standard resource for containers"))
    elif not is_native(name) and not is_extended(name):
        detail = "doesn't follow extended resource name standard"
        causes.append(invalid(path, name, detail))
    return causes


def _validate_container_amount(name: str, quantity: Quantity, path: str) -> Causes:
    return validate_container_resource_name(name, path) + validate_amount(name, quantity, path)


def validate_requirements(resources: ResourceRequirements, path: str) -> Causes:
    """Check that a container's requests and limits are valid and consistent with each other."""
    causes: Causes = []
    limits = {name: parse_quantity(text) for name, text in sorted(resources.limits.items())}
    requests = {name: parse_quantity(text) for name, text in sorted(resources.requests.items())}
    for name, quantity in limits.items():
        causes += _validate_container_amount(name, quantity, f"{path}.limits[{name}]")
    for name, quantity in requests.items():
        causes += _validate_container_amount(name, quantity, f"{path}.requests[{name}]")
        overcommit = is_native(name) and not is_huge_page(name)
        limit = limits.get(name)
        if limit is None:
            if not overcommit:
                detail = "Limit must be set for non overcommitable resources"
                causes.append(required(f"{path}.limits", detail))
        elif quantity != limit and not overcommit:
            detail = f"must be equal to {name} limit of {limit}"
            causes.append(invalid(f"{path}.requests", str(quantity), detail))
        elif quantity > limit:
            detail = f"must be less than or equal to {name} limit of {limit}"
            causes.append(invalid(f"{path}.requests", str(quantity), detail))
    names = {*limits, *requests}
    if any(map(is_huge_page, names)) and not names & {"cpu", "memory"}:
        causes.append(forbidden(path, "HugePages require cpu or memory"))
    return causes


def whole_pages(amounts: Raw, path: str) -> Errors:
    """Check that each amount of huge pages is a multiple of the page size."""
    for name in filter(is_huge_page, amounts):
        with suppress(ValueError):  # the name does not end with a page size
            size, amount = parse_quantity(name.removeprefix("hugepages-")).nanos, amounts[name]
            if size and parse_quantity(amount).nanos % size:
                detail = f"{amount} is not positive integer multiple of {name}"
                yield invalid(f"{path}[{name}]", amount, detail)


def pod_resources(spec: PodSpec, raw: Raw, path: str) -> Errors:
    """Check the requests and limits of a whole pod, which must cover those of its containers."""
    own = convert(raw, ResourceRequirements)
    if "claims" in raw:
        yield forbidden(f"{path}.claims", "claims may not be set for Resources at pod-level")
    yield from validate_requirements(own, path)
    for field in ("limits", "requests"):
        for name in raw.get(field, ()):
            if name not in ("cpu", "memory") and not is_huge_page(name):
                supported = ("cpu", "hugepages-", "memory")
                yield not_supported(f"{path}.{field}[{name}]", name, supported)
    for name, total in aggregate(spec, "requests").items():
        if (amount := own.requests.get(name)) and total > parse_quantity(amount):
            detail = f"must be greater than or equal to aggregate container requests of {total}"
            yield invalid(f"{path}.requests[{name}]", amount, detail)
    for i, container in enumerate(spec.containers):
        for name, limit in container.resources.limits.items():
            if name in own.limits and parse_quantity(limit) > parse_quantity(own.limits[name]):
                detail = f"must be less than or equal to pod limits of {own.limits[name]}"
                yield invalid(f"{path}.containers[{i}][{name}].limits", limit, detail)


def overhead(amounts: Raw, path: str) -> Causes:
    """Check the overhead of a pod or a RuntimeClass."""
    return validate_requirements(ResourceRequirements(limits=amounts), path)
