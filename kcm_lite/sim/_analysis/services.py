"""Detect Services that have no endpoints because of a wrong selector or port name."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kcm_lite.api._codec.fieldtable import kinds, normalize
from kcm_lite.api._codec.serial import encode
from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.core import Pod, PodTemplateSpec
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.services import Service, ServicePort
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.reconcile.servicepods import find_port, pods_of
from kcm_lite.sim._analysis.changes import LONG_RUNNING, Ref
from kcm_lite.sim._manifests.kinds import resource_named
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.report._common.history import grouped, owner_uid
from kcm_lite.sim.scenario._actions.newpods import pod_template

Found = Iterator[tuple[tuple[object, ...], str]]
"""Yields what identifies each finding across runs, and its message."""


def service_warnings(cluster: Cluster) -> list[str]:
    """Return a warning for each Service whose selector or target port matches no pod.

    A Service is skipped if its pods might be defined elsewhere, because its namespace has no known
    pods or contains a custom resource that could create them.
    """
    pods = index_pods(_representative_pods(cluster))
    namespaces = {pod.metadata.namespace for pod in pods.list()}
    custom = {i.namespace for i in cluster.inert if (i.api_version, i.kind) not in kinds()}
    out: list[str] = []
    for service in cluster.objects(Service, namespace=""):
        namespace, selector = service.metadata.namespace, service.spec.selector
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
    return out + [text for _, text in ingress_warnings(cluster)]


def ingress_warnings(cluster: Cluster) -> Found:
    """Yield each Ingress backend with an unknown port, or a deleted or misspelled Service."""
    services = grouped(cluster.objects(Service, namespace=""), lambda s: s.metadata.namespace)
    by_namespace = {key: {s.metadata.name: s for s in group} for key, group in services.items()}
    for obj in cluster.objects(resource_named("ingresses.networking.k8s.io").type, namespace=""):
        ingress, namespace = f"Ingress/{obj.metadata.name}", obj.metadata.namespace
        spec = normalize(encode(obj).get("spec"), "networking.v1.IngressSpec")
        by_name = by_namespace.get(namespace, {})
        for name, port in dict.fromkeys(_backends(spec)):
            backend = namespace, name, port
            if name not in by_name:  # unless it is deleted or misspelled, it is in other manifests
                hint = nearest(name, by_name)
                if hint or (Service.KIND, namespace, name) in cluster.kubelets.config.absent:
                    yield backend, f"{ingress} routes to Service {name}, which does not exist{hint}"
            elif by_name[name].spec.type == "ExternalName":  # it need not list its ports
                continue
            elif not any(port in (own.port, own.name) for own in by_name[name].spec.ports):
                ports = by_name[name].spec.ports
                has = ", ".join(f"{p.port} ({p.name})" if p.name else str(p.port) for p in ports)
                text = f"{ingress} routes to unknown port {port} of Service {name}"
                yield (*backend, "port"), f"{text} (ports: {has or 'none'})"


def abandoned_pods(cluster: Cluster, deleted: Iterable[object]) -> Found:
    """Yield each deleted Service whose pods are still ready, unless an Ingress shows its loss."""
    active = filter(is_pod_active, cluster.objects(Pod, namespace=""))
    pods = index_pods(filter(is_ready, active))
    skipped = {backend[:2] for backend, _ in ingress_warnings(cluster)}
    for existing in cluster.objects(Service, namespace=""):  # a hook can create it again
        skipped.add((existing.metadata.namespace, existing.metadata.name))
    for service in (obj for obj in deleted if isinstance(obj, Service)):
        key = service.metadata.namespace, service.metadata.name
        if key not in skipped and pods_of(service, pods):
            text = f"the upgrade deletes Service/{key[1]} although its pods still run, so any"
            yield key, f"{text} clients of that name would fail; keep it until they have moved"


def abandoned_ports(cluster: Cluster, before: Mapping[Ref, Object]) -> Found:
    """Yield each Service port whose target was a container port before an upgrade, but is not now.

    Such a port keeps its endpoints, because a container need not declare the ports that it opens.
    """
    old_pods = index_pods(o for o in before.values() if isinstance(o, Pod) and is_pod_active(o))
    new_pods = index_pods(filter(is_pod_active, cluster.objects(Pod, namespace="")))
    for service in cluster.objects(Service, namespace=""):
        meta = service.metadata
        if not isinstance(old := before.get((Service.KIND, meta.namespace, meta.name)), Service):
            continue
        previous, pods = pods_of(old, old_pods), pods_of(service, new_pods)
        worked = {p.port for p in old.spec.ports if any(_declares(pod, p) for pod in previous)}
        for port in service.spec.ports if pods else ():
            target, declared = find_port(pods[0], port), _container_ports(pods[0])
            if port.port in worked and target and not any(_declares(pod, port) for pod in pods):
                yield (
                    (meta.namespace, meta.name, port.port),
                    f"Service/{meta.name} sends port {port.port} to {target}, which its pods do "
                    f"not declare (ports: {', '.join(map(str, declared)) or 'none'}); correct "
                    "targetPort, or add the containerPort",
                )


def _container_ports(pod: Pod) -> list[int]:
    containers = (*pod.spec.containers, *pod.spec.init_containers)
    return [port.container_port for container in containers for port in container.ports]


def _declares(pod: Pod, port: ServicePort) -> bool:
    return find_port(pod, port) in _container_ports(pod)


def index_pods(pods: Iterable[Pod]) -> Indexer[Pod]:
    """Index pods for `pods_of`. Unlike those of an informer, they need no unique names."""
    indexer = Cache(Pod).indexer
    for number, pod in enumerate(pods):
        indexer.put(str(number), pod)
    return indexer


def pod_from_template(template: PodTemplateSpec, namespace: str) -> Pod:
    """Return a pod like those that a workload in this namespace creates."""
    return Pod(metadata=replace(template.metadata, namespace=namespace), spec=template.spec)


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
    for kind in LONG_RUNNING:
        for obj in cluster.objects(kind, namespace=""):
            if (template := pod_template(obj)) is not None:
                yield pod_from_template(template, obj.metadata.namespace)
