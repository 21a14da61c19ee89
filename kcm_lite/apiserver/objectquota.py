"""Quota usage of Services and PersistentVolumeClaims (PVCs): node ports, load balancers, storage.

See: upstream ``pkg/quota/v1/evaluator/core``, services.go and persistent_volume_claims.go.
"""

from __future__ import annotations

from kcm_lite.api.claims import PersistentVolumeClaim
from kcm_lite.api.meta import Object
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.services import Service

NODE_PORTS, LOAD_BALANCERS = "services.nodeports", "services.loadbalancers"
STORAGE, CLAIMS = "requests.storage", "persistentvolumeclaims"
OF_CLASS = ".storageclass.storage.k8s.io/"
"""The separator between the storage class and the resource in a quota resource name."""

OLD_CLASS = "volume.beta.kubernetes.io/storage-class"
"""The legacy annotation for a PVC's storage class. It overrides ``storageClassName``."""

KIND_OF: dict[str, type[Object]] = {
    NODE_PORTS: Service,
    LOAD_BALANCERS: Service,
    STORAGE: PersistentVolumeClaim,
}


def kind_behind(name: str) -> type[Object] | None:
    """Return the kind that consumes a quota resource, or None if this module does not track it."""
    if name.endswith((OF_CLASS + STORAGE, OF_CLASS + CLAIMS)):
        return PersistentVolumeClaim
    return KIND_OF.get(name)


def special_usage(obj: Object) -> dict[str, Quantity]:
    """Return the quota usage of a Service or PVC, excluding its object count.

    The result is empty for other kinds.
    """
    if isinstance(obj, Service):
        return _of_service(obj)
    return _of_claim(obj) if isinstance(obj, PersistentVolumeClaim) else {}


def _of_service(service: Service) -> dict[str, Quantity]:
    spec = service.spec
    if spec.type == "NodePort":
        return {NODE_PORTS: parse_quantity(len(spec.ports))}
    if spec.type != "LoadBalancer":
        return {}
    given = sum(bool(port.node_port) for port in spec.ports)
    ports = given if spec.allocate_load_balancer_node_ports is False else len(spec.ports)
    return {LOAD_BALANCERS: parse_quantity(1), NODE_PORTS: parse_quantity(ports)}


def _of_claim(claim: PersistentVolumeClaim) -> dict[str, Quantity]:
    used = {}
    asked = claim.spec.resources.requests.get("storage")
    if asked is not None:
        size = max(parse_quantity(str(asked)), _allocated(claim))
        whole = parse_quantity(size.value())  # rounded up to bytes
        used[STORAGE] = size if size == whole else whole
    if name := claim.metadata.annotations.get(OLD_CLASS, claim.spec.storage_class_name):
        own = {CLAIMS: parse_quantity(1), **used}
        used |= {f"{name}{OF_CLASS}{k}": v for k, v in own.items()}
    return used


def _allocated(claim: PersistentVolumeClaim) -> Quantity:
    """Return a PVC's allocated storage. The field is not validated, so bad values count as 0."""
    try:
        return parse_quantity(str(claim.status.extra["allocatedResources"]["storage"]))
    except (KeyError, TypeError, ValueError):
        return Quantity(0)
