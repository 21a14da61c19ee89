"""Services, Endpoints and the EndpointSlices of discovery.k8s.io.

See: kubernetes ``pkg/apis/core/validation`` and ``pkg/apis/discovery/validation``.
"""

from collections.abc import Mapping, Sequence
from operator import attrgetter
from typing import Any

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.kinds import defaults
from kcm_lite.api.kinds.strategy import (
    is_managed,
    prepare_service_for_update,
    prepare_slice_for_update,
)
from kcm_lite.api.scheme import Rules
from kcm_lite.api.services import (
    NODE_PORTS,
    OUTSIDE,
    Endpoints,
    EndpointSlice,
    EndpointSubset,
    Service,
)
from kcm_lite.api.validation.builtin.formats import (
    PROTOCOLS,
    indexed,
    is_endpoint_address,
    validate_address,
    validate_first_use,
    validate_format,
    validate_max_items,
    validate_network,
    validate_port,
    validate_required,
)
from kcm_lite.api.validation.builtin.notation import (
    LABEL,
    QUALIFIED,
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    between,
    check,
    enum,
    in_spec,
    never,
    reject,
    text,
    unique,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_label, is_dns1123_subdomain, is_label_value
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    each,
    forbidden,
    invalid,
    one_of,
    required,
)
from kcm_lite.api.validation.meta import (
    IMMUTABLE,
    all_invalid,
    immutable,
    new,
    updated,
    validate_labels,
    validate_meta_update,
)

# --- Services ------------------------------------------------------------------------------------


AFFINITIES = ("ClientIP", "None")
DISTRIBUTIONS = ("PreferClose", "PreferSameZone", "PreferSameNode")
POLICIES = ("Cluster", "Local")
SERVICE_TYPES = ("ClusterIP", "ExternalName", "LoadBalancer", "NodePort")
_ONLY_LOAD_BALANCER = "may only be used when `type` is 'LoadBalancer'"
_ONLY_LOCAL = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'"
_SOURCE_RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
TOPOLOGY_MODE = "service.kubernetes.io/topology-mode"
TOPOLOGY_HINTS = "service.kubernetes.io/topology-aware-hints"


def check_service(service: Service) -> Causes:
    """Check a Service."""
    causes = validate_service_spec(encode(service).get("spec") or {}, "spec")
    annotations = service.metadata.annotations
    ranges, mode = annotations.get(_SOURCE_RANGES), annotations.get(TOPOLOGY_MODE)
    if ranges is not None and not service.spec.extra.get("loadBalancerSourceRanges"):
        at = f"metadata.annotations[{_SOURCE_RANGES}]"
        if service.spec.type != "LoadBalancer":
            causes.append(forbidden(at, _ONLY_LOAD_BALANCER))
        for cidr in ranges.split(",") if ranges.strip() else ():
            causes += validate_network(cidr.strip(), at)
    if mode is not None and annotations.get(TOPOLOGY_HINTS, mode) != mode:
        detail = f"must match annotations[{TOPOLOGY_HINTS}] when both are specified"
        causes.append(invalid(f"metadata.annotations[{TOPOLOGY_MODE}]", mode, detail))
    return causes


def validate_service_spec(spec: Mapping[str, Any], path: str) -> Causes:
    """Check a Service spec in wire format."""
    kind, ports = spec.get("type") or "ClusterIP", spec.get("ports") or ()
    causes: Causes = []
    if not ports and spec.get("clusterIP") != "None" and kind != "ExternalName":
        causes.append(required(f"{path}.ports"))
    if kind == "ExternalName":
        name = (spec.get("externalName") or "").removesuffix(".")
        causes += validate_required(name, is_dns1123_subdomain, f"{path}.externalName")
    if kind in OUTSIDE and spec.get("clusterIP") == "None":
        detail = f"may not be set to 'None' for {kind} services"
        causes.append(invalid(f"{path}.clusterIPs[0]", "None", detail))
    causes += _validate_ports(ports, f"{path}.ports", kind)
    causes += validate_labels(spec.get("selector") or {}, f"{path}.selector")
    causes += one_of(spec.get("sessionAffinity") or "None", AFFINITIES, f"{path}.sessionAffinity")
    address = spec.get("clusterIP")
    if address and address != "None" and kind != "ExternalName":
        causes += validate_address(address, f"{path}.clusterIPs[0]")
    for ip, at in indexed(spec.get("externalIPs"), f"{path}.externalIPs"):
        causes += all_invalid(at, ip, is_endpoint_address(ip or ""))
    if spec.get("loadBalancerClass") is not None and kind != "LoadBalancer":
        causes.append(forbidden(f"{path}.loadBalancerClass", _ONLY_LOAD_BALANCER))
    causes += one_of(kind, SERVICE_TYPES, f"{path}.type")
    causes += check(SERVICE_SPEC, spec, path)
    return [*causes, *_validate_traffic(spec, path, kind)]


def _validate_ports(ports: Sequence[Raw], path: str, kind: str) -> Errors:
    """Check each Service port, and reject duplicates."""
    names: set[str] = set()
    taken: set[tuple[str, int]] = set()
    node_ports: set[tuple[str, int]] = set()
    for port, at in indexed(ports, path):
        name, number = port.get("name") or "", port.get("port") or 0
        protocol = port.get("protocol") or "TCP"
        yield from _validate_port_name(name, ports, f"{at}.name")
        if name:
            yield from validate_first_use(name, names, f"{at}.name")
        yield from validate_port(number, f"{at}.port")
        yield from one_of(protocol, PROTOCOLS, f"{at}.protocol")
        yield from check({"targetPort": validate_port}, port, at)
        if node_port := port.get("nodePort"):
            if kind == "ClusterIP":
                yield forbidden(f"{at}.nodePort", "may not be used when `type` is 'ClusterIP'")
            elif node_port not in NODE_PORTS:
                valid = f"The range of valid ports is {NODE_PORTS.start}-{NODE_PORTS.stop - 1}"
                detail = f"provided port is not in the valid range. {valid}"
                yield invalid(f"{at}.nodePort", node_port, detail)
            if (protocol, node_port) in node_ports:
                yield duplicate(f"{at}.nodePort", node_port)
            node_ports.add((protocol, node_port))
        if (protocol, number) in taken:
            yield duplicate(at, {"port": number, "protocol": protocol})
        taken.add((protocol, number))


def _validate_port_name(name: str, ports: Sequence[object], path: str) -> Causes:
    """Check the name of a port, which is optional if it is the only one."""
    return validate_required(name, is_dns1123_label, path) if name or len(ports) > 1 else []


def _validate_traffic(spec: Raw, path: str, kind: str) -> Errors:
    """Check the load balancer source ranges, traffic policies and traffic distribution."""
    if ranges := spec.get("loadBalancerSourceRanges"):
        at = f"{path}.LoadBalancerSourceRanges"  # capitalized as in upstream's message
        if kind != "LoadBalancer":
            yield forbidden(at, _ONLY_LOAD_BALANCER)
        yield from each(map(str.strip, ranges), validate_network, at)
    not_exposed = reject("may only be set for externally-accessible services")
    is_external = kind in OUTSIDE or spec.get("externalIPs")
    rule = {
        "externalTrafficPolicy": when(bool, enum(*POLICIES) if is_external else not_exposed),
        "internalTrafficPolicy": when(bool, enum(*POLICIES)),
        "trafficDistribution": when(bool, enum(*DISTRIBUTIONS)),
    }
    yield from check(rule, spec, path)


def _cluster_ips(spec: Raw, path: str) -> Errors:
    every = spec.get("clusterIPs")
    if every and every[0] != spec.get("clusterIP"):
        yield invalid(f"{path}.clusterIPs", every, "first value must match `clusterIP`")
    if len(spec.get("ipFamilies", ())) > 1 and spec.get("ipFamilyPolicy") == "SingleStack":
        detail = (
            "must be 'RequireDualStack' or 'PreferDualStack'"
            " when multiple IP families are specified"
        )
        yield invalid(f"{path}.ipFamilyPolicy", "SingleStack", detail)


_NO_ADDRESS = when(bool, never("may not be set for ExternalName services"))
_APP_PROTOCOLS: Rule = [{"appProtocol": QUALIFIED}]
SERVICE_SPEC: Rule = (
    {
        "ports": _APP_PROTOCOLS,
        "sessionAffinityConfig": {
            "clientIP": {
                "timeoutSeconds": between(1, 86_400, "must be greater than 0 and less than 86400")
            }
        },
    },
    when(
        lambda spec: spec.get("type") == "ExternalName",
        dict.fromkeys(("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"), _NO_ADDRESS),
        (
            _cluster_ips,
            {
                "ipFamilies": (unique(), [enum("IPv4", "IPv6")]),
                "ipFamilyPolicy": enum("PreferDualStack", "RequireDualStack", "SingleStack"),
            },
        ),
    ),
    when(
        lambda spec: spec.get("type") == "LoadBalancer",
        {"loadBalancerClass": QUALIFIED},
        {"allocateLoadBalancerNodePorts": never(_ONLY_LOAD_BALANCER)},
    ),
    when(
        lambda spec: (
            spec.get("type") == "LoadBalancer" and spec.get("externalTrafficPolicy") == "Local"
        ),
        {"healthCheckNodePort": when(bool, validate_port)},
        {"healthCheckNodePort": when(bool, reject(_ONLY_LOCAL))},
    ),
)


def _validate_balancer_update(new: Service, old: Service) -> Errors:
    """Check that a Service keeps its class and health check port for as long as it needs them."""
    now, was = (service.spec.extra.get("loadBalancerClass") for service in (new, old))
    if now != was and new.spec.type == old.spec.type == "LoadBalancer":
        yield invalid("spec.loadBalancerClass", now, "may not change once set")
    now, was = (service.spec.extra.get("healthCheckNodePort") for service in (new, old))
    if now and was and now != was:
        yield forbidden("spec.healthCheckNodePort", IMMUTABLE)


SERVICE = Rules[Service](
    default=defaults.default_service,
    prepare_for_update=prepare_service_for_update,
    validate=new(check_service, rule=is_dns1123_label),
    validate_update=updated(check_service, _validate_balancer_update),
    create_on_update=True,
)


# --- Endpoints and EndpointSlices ----------------------------------------------------------------


MAX_ENDPOINTS, MAX_PORTS = 1000, 20_000
"""The maximum numbers of endpoints and ports in an EndpointSlice."""

_IP = attrgetter("ip")


def check_endpoints(endpoints: Endpoints) -> Causes:
    """Check an Endpoints object."""
    return each(endpoints.subsets, _validate_subset, "subsets")


def validate_endpoints_update(new: Endpoints, old: Endpoints) -> Causes:
    """Check an updated Endpoints object."""
    causes = validate_meta_update(new.metadata, old.metadata)
    return causes if is_managed(new, old) else causes + check_endpoints(new)


def _validate_subset(subset: EndpointSubset, path: str) -> Errors:
    groups = {"addresses": subset.addresses, "notReadyAddresses": subset.not_ready_addresses}
    if not any(groups.values()):
        yield required(path, "must specify `addresses` or `notReadyAddresses`")
    for field, addresses in groups.items():
        if any(map(is_endpoint_address, map(_IP, addresses))):
            for address, at in indexed(addresses, f"{path}.{field}"):
                yield from validate_format(address.ip, is_endpoint_address, f"{at}.ip")
    for port, at in indexed(subset.ports, f"{path}.ports"):
        yield from _validate_port_name(port.name, subset.ports, f"{at}.name")
        yield from validate_port(port.port, f"{at}.port")
        yield from one_of(port.protocol or "TCP", PROTOCOLS, f"{at}.protocol")


def check_slice(found: EndpointSlice) -> Causes:
    """Check an EndpointSlice."""
    return _check_slice_size(found) or list(_validate_slice_contents(found))


def _validate_slice_update(new: EndpointSlice, old: EndpointSlice) -> Causes:
    """Check an updated EndpointSlice."""
    rule = _check_slice_size if is_managed(new, old) else check_slice
    return validate_meta_update(new.metadata, old.metadata) + rule(new) + same_type(new, old)


def _check_slice_size(found: EndpointSlice) -> Causes:
    causes = one_of(found.address_type, ("FQDN", "IPv4", "IPv6"), "addressType")
    causes += validate_max_items(found.endpoints, MAX_ENDPOINTS, "endpoints")
    for i, endpoint in enumerate(found.endpoints):
        if not endpoint.addresses:
            causes.append(required(f"endpoints[{i}].addresses", "must contain at least 1 address"))
    return causes + validate_max_items(found.ports, MAX_PORTS, "ports")


def same_type(new: EndpointSlice, old: EndpointSlice) -> Causes:
    """Check that an EndpointSlice's ``addressType`` has not changed."""
    return immutable(new.address_type, old.address_type, "addressType")


def _validate_slice_contents(found: EndpointSlice) -> Errors:
    """Check that addresses are valid for the ``addressType``, and check the ports."""
    kind = found.address_type
    for i, endpoint in enumerate(found.endpoints):
        for address in endpoint.addresses:
            if kind == "FQDN":
                messages = is_dns1123_subdomain(address.removesuffix("."))
            else:
                messages = is_endpoint_address(address)
            if messages:
                at = f"endpoints[{i}].addresses[{endpoint.addresses.index(address)}]"
                yield from all_invalid(at, address, messages)
            elif (":" in address) != (kind == "IPv6"):
                yield invalid(f"endpoints[{i}].addresses", address, f"must be an {kind} address")
    names: set[str] = set()
    for port, at in indexed(found.ports, "ports"):
        yield from LABEL(port.name, f"{at}.name")
        yield from validate_first_use(port.name or "", names, f"{at}.name")
        yield from one_of(port.protocol or "TCP", PROTOCOLS, f"{at}.protocol")


ENDPOINTS = Rules[Endpoints](
    default=defaults.default_endpoints,
    check=check_endpoints,
    validate_update=validate_endpoints_update,
    create_on_update=True,
)
ENDPOINT_SLICE = Rules[EndpointSlice](
    default=defaults.default_slice,
    prepare_for_update=prepare_slice_for_update,
    check=check_slice,
    validate_update=_validate_slice_update,
)


_HOSTS: Rule = [{"hostname": LABEL, "nodeName": SUBDOMAIN}]
_HINTS: Rule = {
    "forNodes": (unique("name"), [{"name!": SUBDOMAIN}]),
    "forZones": (unique("name"), [{"name": text(is_label_value)}]),
}
_SUBSET: Rule = {"addresses": _HOSTS, "notReadyAddresses": _HOSTS, "ports": _APP_PROTOCOLS}

KINDS = {
    "Endpoints": Checks({"subsets": [_SUBSET]}),
    "EndpointSlice": Checks({"endpoints": (_HOSTS, [{"hints": _HINTS}]), "ports": _APP_PROTOCOLS}),
    "Service": Checks(in_spec(validate_service_spec), name=is_dns1123_label),
}
