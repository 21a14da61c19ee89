"""Detect Services that have no endpoints because of a wrong selector or port name."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kcm_lite.api._codec.fieldtable import kinds, normalize
from kcm_lite.api._codec.serial import encode
from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod, PodTemplateSpec, ReplicationController
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.services import Service
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.servicepods import find_port, pods_of
from kcm_lite.sim._manifests.kinds import resource_named
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.report._common.history import owner_uid


def service_warnings(cluster: Cluster) -> list[str]:
    """Return a warning for each Service whose selector or target port matches no pod.

    A Service is skipped if its pods might be defined elsewhere, because its namespace has no known
    pods or contains a custom resource that could create them.
    """
    pods = index_pods(_representative_pods(cluster))
    namespaces = {pod.metadata.namespace for pod in pods.list()}
    services: dict[str, dict[str, Service]] = {}  # by namespace and name
    custom = {i.namespace for i in cluster.inert if (i.api_version, i.kind) not in kinds()}
    out: list[str] = []
    for service in cluster.objects(Service, namespace=""):
        namespace, selector = service.metadata.namespace, service.spec.selector
        services.setdefault(namespace, {})[service.metadata.name] = service
        if namespace not in namespaces or not selector or service.spec.type == "ExternalName":
            continue
        if found := pods_of(service, pods):
            out += _port_warnings(service, found)
        elif namespace not in custom:
            selected = ", ".join(f"{key}={value}" for key, value in sorted(selector.items()))
            labels = (p.metadata.labels.items() for p in pods.by_index(NAMESPACE_INDEX, namespace))
            hint = nearest(selected, {f"{key}={value}" for pairs in labels for key, value in pairs})
            out.append(
                f"Service/{service.metadata.name} has no endpoints: no pod has {selected}{hint}"
            )
    ingresses = cluster.objects(resource_named("ingresses.networking.k8s.io").type, namespace="")
    for ingress in ingresses:
        out += _ingress_warnings(ingress, services.get(ingress.metadata.namespace, {}))
    return out


def index_pods(pods: Iterable[Pod]) -> Indexer[Pod]:
    """Index pods for `pods_of`. Unlike those of an informer, they need no unique names."""
    indexer = Cache(Pod).indexer
    for number, pod in enumerate(pods):
        indexer.put(str(number), pod)
    return indexer


def pod_from_template(template: PodTemplateSpec, namespace: str) -> Pod:
    """Return a pod like those that a workload in this namespace creates."""
    return Pod(metadata=replace(template.metadata, namespace=namespace), spec=template.spec)


def _ingress_warnings(obj: Object, by_name: Mapping[str, Service]) -> Iterator[str]:
    """Yield a warning for each backend with a misspelled Service name or an unknown port."""
    ingress = f"Ingress/{obj.metadata.name}"
    spec = normalize(encode(obj).get("spec"), "networking.v1.IngressSpec")
    for name, port in dict.fromkeys(_backends(spec)):
        if name not in by_name:
            if hint := nearest(name, by_name):  # otherwise it may well be in other manifests
                yield f"{ingress} routes to Service {name}, which does not exist{hint}"
            continue
        ports = by_name[name].spec.ports
        if not any(port in (own.port, own.name) for own in ports):
            has = ", ".join(f"{p.port} ({p.name})" if p.name else str(p.port) for p in ports)
            yield (
                f"{ingress} routes to unknown port {port} of Service {name} (ports: "
                f"{has or 'none'})"
            )


def _backends(spec: Mapping[str, Any]) -> Iterator[tuple[str, int | str]]:
    """Yield the services of an Ingress, each with the port's number or name."""
    rules = [rule.get("http") or {} for rule in spec.get("rules") or ()]
    paths = [path for rule in rules for path in rule.get("paths") or ()]
    for backend in [spec.get("defaultBackend"), *(path.get("backend") for path in paths)]:
        if service := (backend or {}).get("service"):
            port = service.get("port") or {}
            yield service["name"], port.get("name") or port.get("number", 0)


def _port_warnings(service: Service, pods: list[Pod]) -> Iterator[str]:
    for port in service.spec.ports:
        if any(find_port(pod, port) is not None for pod in pods):
            continue
        names = {own.name for pod in pods for c in pod.spec.containers for own in c.ports}
        hint = nearest(str(port.target_port), names - {""})
        yield (
            f"Service/{service.metadata.name} has no endpoints for port {port.port}: "
            f"no container has a port named {port.target_port}{hint}"
        )


def _representative_pods(cluster: Cluster) -> Iterator[Pod]:
    """Yield one pod per owner and label set, plus one built from each workload's template."""
    known = set()
    for pod in cluster.objects(Pod, namespace=""):
        key = owner_uid(pod) or pod.metadata.uid, *sorted(pod.metadata.labels.items())
        if key not in known:
            known.add(key)
            yield pod
    for kind in (Deployment, StatefulSet, DaemonSet, ReplicaSet, ReplicationController):
        for obj in cluster.objects(kind, namespace=""):
            if (template := obj.spec.template) is not None:  # type: ignore[attr-defined]
                yield pod_from_template(template, obj.metadata.namespace)
