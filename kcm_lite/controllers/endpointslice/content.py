# Generated from book/kubernetes/25_endpoints.ipynb by tools/tangle.py; edit it there.

"""The contents of a Service's EndpointSlices: one endpoint per pod, ports, labels and hints.

See: chapter *Endpoints*; upstream ``k8s.io/endpointslice/utils.go`` and ``trafficdist``.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.core import Node, ObjectReference, Pod
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.api.services import (
    HEADLESS,
    Endpoint,
    EndpointConditions,
    EndpointPort,
    EndpointSlice,
    Service,
    is_headless,
)
from kcm_lite.controllers.endpointslice.types import (
    IS_HEADLESS,
    MANAGED_BY,
    MANAGER,
    SERVICE_NAME,
)
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.reconcile.servicepods import addresses_of, find_port, has_hostname

# %% book/kubernetes/25_endpoints.ipynb#ep-content-imports
ZONE = "topology.kubernetes.io/zone"


# %% book/kubernetes/25_endpoints.ipynb#ep-endpoint-of
def endpoint_of(pod: Pod, node: Node | None, service: Service, family: str) -> Endpoint:
    """Build the endpoint for a pod."""
    meta = pod.metadata
    serving, terminating = is_pod_ready(pod), meta.deletion_timestamp is not None
    ready = service.spec.publish_not_ready_addresses or (serving and not terminating)
    zone = node.metadata.labels.get(ZONE) if node is not None else None
    endpoint = Endpoint(
        addresses=tuple(addresses_of(pod, family)),
        conditions=EndpointConditions(ready=ready, serving=serving, terminating=terminating),
        target_ref=ObjectReference(
            kind="Pod", namespace=meta.namespace, name=meta.name, uid=meta.uid
        ),
        node_name=pod.spec.node_name or None,
        zone=zone or None,
        hostname=pod.spec.hostname if has_hostname(pod, service) else None,
    )
    distribution = service.spec.traffic_distribution
    if distribution is None or _has_automatic_topology(service):
        return endpoint
    return replace(endpoint, hints=hints(endpoint, distribution))


# %% book/kubernetes/25_endpoints.ipynb#ep-topology
_TOPOLOGY_PREFERENCES = ("PreferClose", "PreferSameZone", "PreferSameNode")
"""The ``trafficDistribution`` values that prefer nearby endpoints."""


def _has_automatic_topology(service: Service) -> bool:
    """Whether an annotation overrides ``trafficDistribution``. The deprecated one wins."""
    annotations = service.metadata.annotations
    mode = annotations.get("service.kubernetes.io/topology-mode")
    return annotations.get("service.kubernetes.io/topology-aware-hints", mode) in ("Auto", "auto")


# %% book/kubernetes/25_endpoints.ipynb#ep-hints
def hints(endpoint: Endpoint, distribution: str | None) -> dict[str, Any] | None:
    """Return an endpoint's zone and node hints, if the Service prefers nearby endpoints."""
    if distribution not in _TOPOLOGY_PREFERENCES or not endpoint.conditions.ready:
        return None
    result = {}
    if endpoint.zone:
        result["forZones"] = [{"name": endpoint.zone}]
    if endpoint.node_name and distribution == "PreferSameNode":
        result["forNodes"] = [{"name": endpoint.node_name}]
    return result or None


# %% book/kubernetes/25_endpoints.ipynb#ep-ports
RESERVED = (SERVICE_NAME, MANAGED_BY, IS_HEADLESS)

Ports = tuple[EndpointPort, ...]


def ports_of(service: Service, pod: Pod) -> Ports:
    """Resolve a Service's target ports on a pod, omitting ports that the pod lacks."""
    # A headless Service needs no ports, because it may exist only for its DNS records.
    if not service.spec.ports and service.spec.cluster_ip == HEADLESS:
        return ()
    resolved = ((port, find_port(pod, port)) for port in service.spec.ports)
    return tuple(
        EndpointPort(
            name=port.name, protocol=port.protocol, port=number, app_protocol=port.app_protocol
        )
        for port, number in resolved
        if number is not None
    )


def labels_of(service: Service) -> dict[str, str]:
    """Return the labels for a Service's slices: its own labels plus the reserved ones."""
    inherited = {k: v for k, v in service.metadata.labels.items() if k not in RESERVED}
    headless = {IS_HEADLESS: ""} if is_headless(service) else {}
    return {**inherited, **headless, SERVICE_NAME: service.metadata.name, MANAGED_BY: MANAGER}


# %% book/kubernetes/25_endpoints.ipynb#ep-new-slice
def new_slice(service: Service, ports: Ports, family: str) -> EndpointSlice:
    """Return an empty slice owned by the Service."""
    return slice_owned_by(service, labels_of(service), ports, family)


def slice_owned_by(
    owner: Object, labels: Mapping[str, str], ports: Ports, family: str
) -> EndpointSlice:
    """Return an empty slice that is owned by ``owner`` and named after it."""
    meta = owner.metadata
    return EndpointSlice(
        metadata=ObjectMeta(
            generate_name=f"{meta.name}-",
            namespace=meta.namespace,
            labels=labels,
            owner_references=(new_controller_ref(owner),),
        ),
        address_type=family,
        ports=ports,
    )


def has_labels_of(found: EndpointSlice, service: Service) -> bool:
    """Whether a slice has the service's labels; the reserved ones are not compared."""
    inherited = {k: v for k, v in found.metadata.labels.items() if k not in RESERVED}
    return inherited == {k: v for k, v in service.metadata.labels.items() if k not in RESERVED}
