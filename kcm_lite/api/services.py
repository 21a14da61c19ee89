"""Service, Endpoints, EndpointSlice and ServiceAccount types.

See: k8s.io/api ``core/v1`` and ``discovery/v1``.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

import msgspec

from kcm_lite.api.core import ObjectReference
from kcm_lite.api.intstr import IntOrString
from kcm_lite.api.meta import Condition, Int32, Object, OpenStruct, Struct

HEADLESS = "None"
"""The ``clusterIP`` of a headless Service, whose DNS name resolves directly to its pods."""

OUTSIDE = ("NodePort", "LoadBalancer")
"""The Service types that are reachable from outside the cluster."""

NODE_PORTS = range(30_000, 32_768)


class ServicePort(Struct, frozen=True, kw_only=True):
    """A port that a Service exposes, and the target port on its pods."""

    KEPT: ClassVar[tuple[str, ...]] = ("port",)

    name: str = ""
    protocol: str = ""
    app_protocol: str | None = None
    port: Int32 = 0
    target_port: IntOrString | None = None
    node_port: Int32 = 0


class ServiceSpec(OpenStruct, frozen=True, kw_only=True):
    """A Service's pod selector, type, IP addresses and ports."""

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
    """A Service's load balancer status. Only ``kcm-lite serve`` assigns addresses."""

    KEPT: ClassVar[tuple[str, ...]] = ("load_balancer",)

    load_balancer: Mapping[str, Any] = {}
    conditions: tuple[Condition, ...] = ()


class Service(Object, frozen=True, kw_only=True):
    """A stable name, and usually an IP address, for a changing set of pods."""

    API_VERSION: ClassVar[str] = "v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: ServiceSpec = ServiceSpec()
    status: ServiceStatus = ServiceStatus()


def is_headless(service: Service) -> bool:
    """Return whether a Service has no cluster IP."""
    return service.spec.cluster_ip in ("", HEADLESS)


# --- endpoints ----------------------------------------------------------------------------------


class EndpointAddress(Struct, frozen=True, kw_only=True, cache_hash=True):
    """The address of one pod."""

    KEPT: ClassVar[tuple[str, ...]] = ("ip",)

    ip: str = ""
    hostname: str = ""
    node_name: str | None = None
    target_ref: ObjectReference | None = None


class SubsetPort(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A port shared by all addresses in an Endpoints subset."""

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
    """All of a Service's addresses in one object. This API predates EndpointSlice."""

    API_VERSION: ClassVar[str] = "v1"

    subsets: tuple[EndpointSubset, ...] = ()


class EndpointConditions(Struct, frozen=True, kw_only=True):
    """The conditions that determine whether an endpoint receives traffic.

    Attributes:
        ready: The endpoint can receive new connections.
        serving: The pod is ready, even if it is terminating.
        terminating: The pod is being deleted.
    """

    ready: bool | None = None
    serving: bool | None = None
    terminating: bool | None = None


class Endpoint(Struct, frozen=True, kw_only=True, cache_hash=True):
    """One backend of a Service, usually a pod."""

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
    """A port shared by all endpoints in an EndpointSlice."""

    name: str | None = None
    protocol: str | None = None
    port: Int32 | None = None
    app_protocol: str | None = None


class EndpointSlice(Object, frozen=True, kw_only=True):
    """A subset of a Service's endpoints. For a selector, it holds up to 100 by default."""

    API_VERSION: ClassVar[str] = "discovery.k8s.io/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("address_type", "endpoints", "ports")

    address_type: str = ""
    endpoints: tuple[Endpoint, ...] = ()
    ports: tuple[EndpointPort, ...] = ()


# --- accounts -----------------------------------------------------------------------------------


class ServiceAccount(Object, frozen=True, kw_only=True):
    """The identity that processes in a pod use to authenticate to the API server."""

    API_VERSION: ClassVar[str] = "v1"

    secrets: tuple[ObjectReference, ...] = ()
    image_pull_secrets: tuple[Mapping[str, str], ...] = ()
    automount_service_account_token: bool | None = None
