"""Validate the addresses and ports in Endpoints and EndpointSlices.

Controllers rewrite these objects whenever a pod changes, and checking all addresses each time would
double the cost of a rollout. An update therefore skips the addresses of an object that a built-in
controller manages. An admission plugin checks them if another client wrote them.

See: kubernetes ``pkg/apis/core/validation`` and ``pkg/apis/discovery/validation``.
"""

from __future__ import annotations

from operator import attrgetter

from kcm_lite.api.meta import Object
from kcm_lite.api.services import Endpoints, EndpointSlice, EndpointSubset
from kcm_lite.api.validation._addresses import is_endpoint_address
from kcm_lite.api.validation.container import PROTOCOLS
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_dns1123_subdomain,
    is_valid_port_num,
)
from kcm_lite.api.validation.field import Causes, duplicate, each, invalid, one_of, required
from kcm_lite.api.validation.meta import all_invalid, validate_meta_update

_IP = attrgetter("ip")
_MANAGED = {
    "endpoints.kubernetes.io/managed-by": "endpoint-controller",
    "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
}.items()


def is_managed(new: Object, old: Object) -> bool:
    """Whether a built-in controller manages an object both before and after an update."""
    return not any(_MANAGED.isdisjoint(obj.metadata.labels.items()) for obj in (new, old))


def check_endpoints(endpoints: Endpoints) -> Causes:
    """Check an Endpoints object."""
    return each(endpoints.subsets, _validate_subset, "subsets")


def validate_endpoints_update(new: Endpoints, old: Endpoints) -> Causes:
    """Check an updated Endpoints object."""
    causes = validate_meta_update(new.metadata, old.metadata)
    return causes if is_managed(new, old) else causes + check_endpoints(new)


def _validate_subset(subset: EndpointSubset, path: str) -> Causes:
    causes: Causes = []
    groups = {"addresses": subset.addresses, "notReadyAddresses": subset.not_ready_addresses}
    if not any(groups.values()):
        causes.append(required(path, "must specify `addresses` or `notReadyAddresses`"))
    for field, addresses in groups.items():
        if any(map(is_endpoint_address, map(_IP, addresses))):
            for i, ip in enumerate(map(_IP, addresses)):
                causes += all_invalid(f"{path}.{field}[{i}].ip", ip, is_endpoint_address(ip))
    for i, port in enumerate(subset.ports):
        at = f"{path}.ports[{i}]"
        if port.name:
            causes += all_invalid(f"{at}.name", port.name, is_dns1123_label(port.name))
        elif len(subset.ports) > 1:
            causes.append(required(f"{at}.name"))
        causes += all_invalid(f"{at}.port", port.port, is_valid_port_num(port.port))
        causes += one_of(port.protocol or "TCP", PROTOCOLS, f"{at}.protocol")
    return causes


def validate_slice_addresses(found: EndpointSlice) -> Causes:
    """Check that an EndpointSlice's addresses are valid and match its ``addressType``."""
    causes: Causes = []
    kind = found.address_type
    for i, endpoint in enumerate(found.endpoints):
        for text in endpoint.addresses:
            if kind == "FQDN":
                messages = is_dns1123_subdomain(text.removesuffix("."))
            elif not (messages := is_endpoint_address(text)) and (":" in text) != (kind == "IPv6"):
                detail = f"must be an {kind} address"
                causes.append(invalid(f"endpoints[{i}].addresses", text, detail))
            if messages:
                at = f"endpoints[{i}].addresses[{endpoint.addresses.index(text)}]"
                causes += all_invalid(at, text, messages)
    return causes


def validate_slice_ports(found: EndpointSlice) -> Causes:
    """Check the names and protocols of an EndpointSlice's ports."""
    causes: Causes = []
    names: set[str] = set()
    for i, port in enumerate(found.ports):
        at, name = f"ports[{i}]", port.name or ""
        if name:
            causes += all_invalid(f"{at}.name", name, is_dns1123_label(name))
        if name in names:
            causes.append(duplicate(f"{at}.name", name))
        names.add(name)
        causes += one_of(port.protocol or "TCP", PROTOCOLS, f"{at}.protocol")
    return causes
