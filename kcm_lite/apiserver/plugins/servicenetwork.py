"""The objects that describe a cluster's Service network, and the check that relies on them.

See: kubernetes ``pkg/controlplane/controller`` (``defaultservicecidr``, ``kubernetesservice``).
"""

from contextlib import suppress
from typing import Any

from kcm_lite.api.codec.addresses import parse_cidr, parse_ip
from kcm_lite.api.codec.serial import convert, format_time
from kcm_lite.api.errors import AlreadyExists, StatusError
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.services import HEADLESS, Endpoints, EndpointSlice, Service
from kcm_lite.api.validation.field import invalid as invalid_value
from kcm_lite.apiserver.plugins.chain import WRITE, enable
from kcm_lite.apiserver.plugins.serviceaddresses import NETWORK
from kcm_lite.apiserver.registry import Plugin, Registry, invalid, key_of
from kcm_lite.apiserver.requests.quiet import separate_uids
from kcm_lite.apiserver.server import APIServer

SERVICE_CIDR = untyped("networking.k8s.io/v1", "ServiceCIDR")
IP_ADDRESS = untyped("networking.k8s.io/v1", "IPAddress")

API_SERVER_ADDRESS = "10.0.255.1"
"""A simulated address next to those of the nodes, because an endpoint cannot be on loopback."""


def create_service_network(server: APIServer) -> None:
    """Create the default ServiceCIDR and the API server's endpoints, and enforce the ranges.

    Services that already exist keep their cluster IPs, which may come from another cluster.
    """
    port = {"name": "https", "port": 6443, "protocol": "TCP"}
    subset = {"addresses": [{"ip": API_SERVER_ADDRESS}], "ports": [port]}
    _create(
        server, Endpoints, {"endpointslice.kubernetes.io/skip-mirror": "true"}, subsets=[subset]
    )
    endpoint = {"addresses": [API_SERVER_ADDRESS], "conditions": {"ready": True}}
    labels = {"kubernetes.io/service-name": "kubernetes"}
    _create(server, EndpointSlice, labels, addressType="IPv4", endpoints=[endpoint], ports=[port])
    _create(server, SERVICE_CIDR, {}, spec={"cidrs": [str(NETWORK)]})
    ready = {
        "type": "Ready",
        "status": "True",
        "lastTransitionTime": format_time(server.registry.clock.timestamp()),
        "reason": "",
        "message": "Kubernetes default Service CIDR is ready",
    }
    patch = {"status": {"conditions": [ready]}}
    server.patch(
        SERVICE_CIDR, "", "kubernetes", patch, subresource="status", agent="kube-apiserver"
    )
    plugin = Plugin("ServiceCIDR", WRITE, frozenset({Service}), check=_check_cluster_ip)
    enable(server.registry, plugin)
    _publish_addresses(server)


def _publish_addresses(server: APIServer) -> None:
    """Keep an IPAddress object for each cluster IP."""
    clock, published = server.registry.clock, dict[str, str]()

    def sync(namespace: str, name: str) -> None:
        key = key_of(namespace, name)
        text = value_at(server.store.tables[Service].objects.get(key), "spec.clusterIP") or ""
        if text == published.get(key):
            return
        if previous := published.pop(key, None):
            with suppress(StatusError):
                server.delete(IP_ADDRESS, "", previous, agent="kube-apiserver")
        if address := parse_ip(text):
            published[key] = text
            labels = {
                "ipaddress.kubernetes.io/ip-family": f"IPv{address.version}",
                "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io",
            }
            parent = {"resource": "services", "namespace": namespace, "name": name}
            _create(server, IP_ADDRESS, labels, text, spec={"parentRef": parent})

    def on_service(event: WatchEvent) -> None:
        clock.call_soon(sync, event.object.metadata.namespace, event.object.metadata.name)

    server.subscribe(Service, on_service)


def _create(
    server: APIServer,
    kind: type[Object],
    labels: dict[str, str],
    name: str = "kubernetes",
    **fields: Any,
) -> None:
    meta = {"name": name, "namespace": "default", "labels": labels}
    raw = {"apiVersion": kind.API_VERSION, "kind": kind.KIND, "metadata": meta, **fields}
    with separate_uids(server), suppress(AlreadyExists):
        server.create(convert(raw, kind), agent="kube-apiserver")


def _check_cluster_ip(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    """Reject a new cluster IP that is in no ServiceCIDR, and IPv6, which is not configured."""
    assert isinstance(obj, Service)
    spec, text = obj.spec, obj.spec.cluster_ip
    address = parse_ip(text)
    if (address and address.version == 4) or (text == HEADLESS and spec.selector):
        if spec.ip_family_policy == "RequireDualStack":
            why = "this cluster is not configured for dual-stack services"
            cause = invalid_value("spec.ipFamilyPolicy", spec.ip_family_policy, why)
            raise invalid(Service, obj.metadata.name, [cause])
        if "IPv6" in spec.ip_families:
            path = f"spec.ipFamilies[{spec.ip_families.index('IPv6')}]"
            cause = invalid_value(path, "IPv6", "not configured on this cluster")
            raise invalid(Service, obj.metadata.name, [cause])
    if address is None or address in NETWORK or value_at(old, "spec.clusterIP") == text:
        return
    for ranges in reg.store.tables[SERVICE_CIDR].objects.values():
        cidrs = map(parse_cidr, value_at(ranges, "spec.cidrs") or ())
        if any(cidr and address in cidr.network for cidr in cidrs):
            return
    if address.version == 6:
        path, why = "spec.clusterIPs[0]", "IPv6 is not configured on this cluster"
    else:
        path = "spec.clusterIPs"
        why = f"failed to allocate IP {text}: the provided network does not match the current range"
    raise invalid(Service, obj.metadata.name, [invalid_value(path, [text], why)])
