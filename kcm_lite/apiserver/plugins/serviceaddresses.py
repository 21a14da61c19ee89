"""Allocate cluster IPs and node ports for Services.

Upstream allocates them randomly, so they rarely collide with a value that a later Service requests.
kcm-lite hashes the Service's name instead, which spreads the values just as widely but gives the
same result in every run.

See: kubernetes ``pkg/registry/core/service/storage/alloc.go``.
"""

from collections.abc import Iterable, Iterator
from ipaddress import IPv4Network
from itertools import chain
from zlib import crc32

from kcm_lite.api.errors import InternalError
from kcm_lite.api.kinds.strategy import has_health_check
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.api.request import Request
from kcm_lite.api.services import HEADLESS, NODE_PORTS, OUTSIDE, Service, ServicePort, ServiceSpec
from kcm_lite.api.validation.field import invalid as invalid_value
from kcm_lite.apiserver.registry import Registry, invalid

NETWORK = IPv4Network("10.96.0.0/12")
FIRST_ADDRESS, FIRST_PORT = 256, 30_086
"""The start of the dynamic ranges. Lower values are left for explicit requests."""

_HEALTH_PORT = "healthCheckNodePort"


def reserve(reg: Registry, objects: Iterable[object]) -> None:
    """Reserve the cluster IPs and node ports that any Services in ``objects`` request."""
    for obj in objects:
        if isinstance(obj, Service):
            reg.reserved.add(obj.spec.cluster_ip)
            reg.reserved.update(port.node_port for port in obj.spec.ports)


def allocate_addresses(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Allocate a Service's cluster IP and node ports, keeping any existing allocations."""
    assert isinstance(obj, Service)
    spec = obj.spec
    if spec.type == "ExternalName":
        return obj
    before = old.spec if isinstance(old, Service) else ServiceSpec()
    own, stored = object_key(obj), reg.store.tables[Service].objects
    others = [s.spec for key, s in stored.items() if key != own and isinstance(s, Service)]
    address = _address(reg, obj, before, others)
    # A headless Service without a selector has no addresses, so it can have both IP families.
    unlimited = address == HEADLESS and not spec.selector
    policy = spec.ip_family_policy or before.ip_family_policy
    policy = policy or ("RequireDualStack" if unlimited else "SingleStack")
    families = spec.ip_families or ("IPv6" if ":" in address else "IPv4",)
    if unlimited and policy != "SingleStack" and len(families) == 1:
        families += ("IPv4" if families[0] == "IPv6" else "IPv6",)
    elif policy == "SingleStack" != before.ip_family_policy and families == before.ip_families:
        families = families[:1]
    spec = replace(
        spec,
        cluster_ip=address,
        cluster_ips=spec.cluster_ips or (address,),
        ip_families=families,
        ip_family_policy=policy,
        ports=_with_node_ports(reg, obj, before, others) if spec.type in OUTSIDE else spec.ports,
    )
    if has_health_check(spec) and not spec.extra.get(_HEALTH_PORT):
        port = before.extra.get(_HEALTH_PORT) or _free_port(reg, obj, _node_ports([spec, *others]))
        spec = replace(spec, extra={**spec.extra, _HEALTH_PORT: port})
    return obj if spec == obj.spec else replace(obj, spec=spec)


def _candidates(service: Service, numbers: range) -> Iterator[int]:
    """Iterate over the whole range, starting at an offset derived from the Service's name."""
    first = crc32(object_key(service).encode(errors="replace")) % len(numbers)
    return chain(numbers[first:], numbers[:first])


def _address(
    reg: Registry, service: Service, before: ServiceSpec, others: list[ServiceSpec]
) -> str:
    """Return the Service's existing or requested cluster IP, or allocate a free one."""
    spec, name = service.spec, service.metadata.name
    address, taken = spec.cluster_ip or before.cluster_ip, {other.cluster_ip for other in others}
    if not address:
        numbers = _candidates(service, range(FIRST_ADDRESS, NETWORK.num_addresses - 1))
        addresses = (str(NETWORK[number]) for number in numbers)
        return next(free for free in addresses if free not in taken and free not in reg.reserved)
    if before.cluster_ip and before.type != "ExternalName" and address != before.cluster_ip:
        cause = invalid_value("spec.clusterIPs[0]", (address,), "may not change once set")
        raise invalid(Service, name, [cause])
    if address != HEADLESS and address in taken:
        why = f"failed to allocate IP {address}: provided IP is already allocated"
        cause = invalid_value("spec.clusterIPs", spec.cluster_ips or (address,), why)
        raise invalid(Service, name, [cause])
    return address


def _with_node_ports(
    reg: Registry, service: Service, before: ServiceSpec, others: list[ServiceSpec]
) -> tuple[ServicePort, ...]:
    """Give each port its requested node port, its existing one, or a newly allocated one."""
    spec, taken = service.spec, _node_ports(others)
    for i, port in enumerate(spec.ports):
        if port.node_port in taken:
            why = "provided port is already allocated"
            cause = invalid_value(f"spec.ports[{i}].nodePort", port.node_port, why)
            raise invalid(Service, service.metadata.name, [cause])
    if spec.type == "LoadBalancer" and not spec.allocate_load_balancer_node_ports:
        return spec.ports
    requested = {p.node_port for p in spec.ports}
    previous = {p.name: p.node_port for p in before.ports if p.node_port not in requested}
    ports = [replace(p, node_port=p.node_port or previous.get(p.name, 0)) for p in spec.ports]
    taken.update(p.node_port for p in ports)
    # TCP and UDP entries with the same port number share a node port.
    shared = {p.port: p.node_port for p in reversed(ports) if p.node_port}
    for port in ports:
        if port.port not in shared:
            shared[port.port] = _free_port(reg, service, taken)
            taken.add(shared[port.port])
    return tuple(replace(p, node_port=p.node_port or shared[p.port]) for p in ports)


def _node_ports(specs: list[ServiceSpec]) -> set[int]:
    """Return the node ports that Services use."""
    ports = {port.node_port for spec in specs for port in spec.ports}
    return (ports | {spec.extra.get(_HEALTH_PORT, 0) for spec in specs}) - {0}


def _free_port(reg: Registry, service: Service, taken: set[int]) -> int:
    dynamic = _candidates(service, range(FIRST_PORT, NODE_PORTS.stop))
    for number in chain((n for n in dynamic if n not in reg.reserved), NODE_PORTS):
        if number not in taken:
            return number
    raise InternalError("Internal error occurred: failed to allocate a nodePort: range is full")
