"""Services and where they lead: Endpoints, EndpointSlices; and the accounts of programs.

See: k8s.io/api ``core/v1`` and ``discovery/v1``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

import msgspec

from kcm_lite.api.core import ObjectReference
from kcm_lite.api.intstr import IntOrString
from kcm_lite.api.meta import Condition, Int32, Object, OpenStruct, Struct, replace

HEADLESS = "None"
"""The address of a service that has none: its name leads to the pods themselves."""

OUTSIDE = ("NodePort", "LoadBalancer")
"""The types of services that can be reached from outside the cluster."""


class ServicePort(Struct, frozen=True, kw_only=True):
    """A port of a service, and the port of the pods that it leads to."""

    KEPT: ClassVar[tuple[str, ...]] = ("port",)

    name: str = ""
    protocol: str = ""
    app_protocol: str | None = None
    port: Int32 = 0
    target_port: IntOrString | None = None
    node_port: Int32 = 0


class ServiceSpec(OpenStruct, frozen=True, kw_only=True):
    """Which pods are meant, and under which address they are found."""

    ports: tuple[ServicePort, ...] = ()
    selector: Mapping[str, str] = {}
    cluster_ip: str = msgspec.field(default="", name="clusterIP")
    cluster_ips: tuple[str, ...] = msgspec.field(default=(), name="clusterIPs")
    type: str = ""
    session_affinity: str = ""
    external_name: str = ""
    publish_not_ready_addresses: bool = False
    ip_families: tuple[str, ...] = ()
    ip_family_policy: str | None = None
    allocate_load_balancer_node_ports: bool | None = None
    internal_traffic_policy: str | None = None
    traffic_distribution: str | None = None


class ServiceStatus(Struct, frozen=True, kw_only=True):
    """What a load balancer says; here nobody is one."""

    KEPT: ClassVar[tuple[str, ...]] = ("load_balancer",)

    load_balancer: Mapping[str, Any] = {}
    conditions: tuple[Condition, ...] = ()


class Service(Object, frozen=True, kw_only=True):
    """One name and address for a changing set of pods."""

    API_VERSION: ClassVar[str] = "v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: ServiceSpec = ServiceSpec()
    status: ServiceStatus = ServiceStatus()


def is_headless(service: Service) -> bool:
    """Whether a service has no address of its own."""
    return service.spec.cluster_ip in ("", HEADLESS)


def default_service(service: Service) -> Service:
    """Fill in the type, the protocols and where the ports lead."""
    spec = service.spec
    kind = spec.type or "ClusterIP"
    outside = kind in OUTSIDE
    extra = dict(spec.extra)
    if outside:
        extra.setdefault("externalTrafficPolicy", "Cluster")
    inside = "Cluster" if kind != "ExternalName" else None
    nodes = True if kind == "LoadBalancer" else None
    spec = replace(
        spec,
        type=kind,
        session_affinity=spec.session_affinity or "None",
        ports=tuple(
            replace(p, protocol=p.protocol or "TCP", target_port=p.target_port or p.port)
            for p in spec.ports
        ),
        internal_traffic_policy=spec.internal_traffic_policy or inside,
        allocate_load_balancer_node_ports=(
            nodes
            if spec.allocate_load_balancer_node_ports is None
            else spec.allocate_load_balancer_node_ports
        ),
        extra=extra,
    )
    return service if spec == service.spec else replace(service, spec=spec)


def prepare_service_for_update(new: Service, old: Service) -> Service:
    """Keep the status; drop what the server had filled in and the new type has no use for.

    What the user has changed in the same step stays, and the checks refuse it.
    """
    spec, was = new.spec, old.spec
    changes: dict[str, Any] = {}
    if spec.type == "ExternalName" != was.type:
        for field in ("cluster_ip", "cluster_ips", "ip_families", "ip_family_policy"):
            if getattr(spec, field) == getattr(was, field):
                changes[field] = getattr(ServiceSpec(), field)
    if was.type in OUTSIDE and spec.type not in OUTSIDE:
        if [p.node_port for p in spec.ports] == [p.node_port for p in was.ports]:
            changes["ports"] = tuple(replace(p, node_port=0) for p in spec.ports)
        policy = spec.extra.get("externalTrafficPolicy")
        if policy == was.extra.get("externalTrafficPolicy"):
            rest = {k: v for k, v in spec.extra.items() if k != "externalTrafficPolicy"}
            changes["extra"] = rest
    if was.type == "LoadBalancer" != spec.type:
        nodes = spec.allocate_load_balancer_node_ports
        if nodes == was.allocate_load_balancer_node_ports:
            changes["allocate_load_balancer_node_ports"] = None
    return replace(new, spec=replace(spec, **changes), status=old.status)


# --- where a service leads ----------------------------------------------------------------------


class EndpointAddress(Struct, frozen=True, kw_only=True, cache_hash=True):
    """The address of one pod."""

    KEPT: ClassVar[tuple[str, ...]] = ("ip",)

    ip: str = ""
    hostname: str = ""
    node_name: str | None = None
    target_ref: ObjectReference | None = None


class SubsetPort(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A port that all addresses of a subset have."""

    KEPT: ClassVar[tuple[str, ...]] = ("port",)

    name: str = ""
    port: Int32 = 0
    protocol: str = ""
    app_protocol: str | None = None


class EndpointSubset(Struct, frozen=True, kw_only=True):
    """Addresses that have the same ports."""

    addresses: tuple[EndpointAddress, ...] = ()
    not_ready_addresses: tuple[EndpointAddress, ...] = ()
    ports: tuple[SubsetPort, ...] = ()


class Endpoints(Object, frozen=True, kw_only=True):
    """All addresses of a service in one object: what was there before slices."""

    API_VERSION: ClassVar[str] = "v1"

    subsets: tuple[EndpointSubset, ...] = ()


class EndpointConditions(Struct, frozen=True, kw_only=True):
    """Whether a pod takes connections.

    Attributes:
        ready: New connections may go there.
        serving: It would answer: ready, be it on its way out or not.
        terminating: It is being deleted.
    """

    ready: bool | None = None
    serving: bool | None = None
    terminating: bool | None = None


class Endpoint(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A pod as a service sees it."""

    KEPT: ClassVar[tuple[str, ...]] = ("addresses", "conditions")

    addresses: tuple[str, ...] = ()
    conditions: EndpointConditions = EndpointConditions()
    hostname: str | None = None
    target_ref: ObjectReference | None = None
    deprecated_topology: Mapping[str, str] = {}
    node_name: str | None = None
    zone: str | None = None
    hints: Mapping[str, Any] | None = None


class EndpointPort(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A port that all endpoints of a slice have."""

    name: str | None = None
    protocol: str | None = None
    port: Int32 | None = None
    app_protocol: str | None = None


class EndpointSlice(Object, frozen=True, kw_only=True):
    """Some of the pods of a service: a hundred at most, unless a flag says otherwise."""

    API_VERSION: ClassVar[str] = "discovery.k8s.io/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("address_type", "endpoints", "ports")

    address_type: str = ""
    endpoints: tuple[Endpoint, ...] = ()
    ports: tuple[EndpointPort, ...] = ()


def prepare_slice_for_update(new: EndpointSlice, old: EndpointSlice) -> EndpointSlice:
    """Raise the generation with the content, and with the labels: they say whose slice it is."""
    now, was = new.metadata, old.metadata
    if now.labels == was.labels and replace(new, metadata=was) == old:
        return new
    return replace(new, metadata=replace(now, generation=was.generation + 1))


# --- accounts -----------------------------------------------------------------------------------


class ServiceAccount(Object, frozen=True, kw_only=True):
    """Who a program in a pod is, towards the API server."""

    API_VERSION: ClassVar[str] = "v1"

    secrets: tuple[ObjectReference, ...] = ()
    image_pull_secrets: tuple[Mapping[str, str], ...] = ()
    automount_service_account_token: bool | None = None
