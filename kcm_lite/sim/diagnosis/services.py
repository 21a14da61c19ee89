"""Detect Services whose selector or port name matches no pod, and routes to missing Services."""

from collections.abc import Iterable, Iterator

from kcm_lite.api.codec.fieldtable import kinds
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod, PodTemplateSpec
from kcm_lite.api.meta import replace
from kcm_lite.api.services import Service
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.servicepods import find_port, pods_of
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.actions.release import stored
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.manifests.reading import Inert, key_of
from kcm_lite.sim.manifests.references import KNOWN_KINDS, Backend, backends_of
from kcm_lite.sim.manifests.workloadkinds import LONG_RUNNING
from kcm_lite.sim.report.history import grouped, owner_uid


def service_warnings(cluster: Engine) -> list[str]:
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
    return out + [text for _, _, text in backend_problems(cluster)]


def backend_problems(cluster: Engine) -> Iterator[tuple[Inert, Backend, str]]:
    """Yield each reference to an unknown port, or to a deleted or perhaps misspelled Service."""
    services = grouped(cluster.objects(Service, namespace=""), lambda s: s.metadata.namespace)
    by_namespace = {key: {s.metadata.name: s for s in group} for key, group in services.items()}
    for obj in _current_manifests(cluster):
        for backend in dict.fromkeys(backends_of(obj)):
            namespace, name, port = backend
            by_name = by_namespace.get(namespace, {})
            if name not in by_name:  # unless it is deleted or misspelled, it is in other manifests
                hint = nearest(name, by_name)
                if hint or (Service.KIND, namespace, name) in cluster.kubelets.config.absent:
                    text = f"{obj} routes to Service {name}, which does not exist{hint}"
                    yield obj, backend, text
            elif not has_port(by_name[name], port):
                ports = by_name[name].spec.ports
                has = ", ".join(f"{p.port} ({p.name})" if p.name else str(p.port) for p in ports)
                text = f"{obj} routes to unknown port {port} of Service {name}"
                yield obj, backend, f"{text} (ports: {has or 'none'})"


def has_port(service: Service, port: int | str | None) -> bool:
    """Return whether a Service has a port. An ExternalName Service accepts every port."""
    spec = service.spec
    anything = port is None or spec.type == "ExternalName"
    return anything or any(port in (own.port, own.name) for own in spec.ports)


def _current_manifests(cluster: Engine) -> Iterator[Inert]:
    """Yield the objects that can refer to a Service, such as routes and webhook configurations.

    Each is yielded as it is stored now. If the cluster does not serve its kind, it is yielded as it
    was applied.
    """
    for obj in (obj for obj in cluster.inert if obj.kind in KNOWN_KINDS):
        if not cluster.serves(obj):
            yield obj
        elif (live := stored(cluster, key_of(obj))) is not None:
            yield obj._replace(raw=encode(live))


def index_pods(pods: Iterable[Pod]) -> Indexer[Pod]:
    """Index pods for `pods_of`. Unlike in an informer's cache, their names need not be unique."""
    indexer = Cache(Pod).indexer
    for number, pod in enumerate(pods):
        indexer.put(str(number), pod)
    return indexer


def pod_from_template(template: PodTemplateSpec, namespace: str) -> Pod:
    """Return a pod like those that a workload in this namespace creates."""
    return Pod(metadata=replace(template.metadata, namespace=namespace), spec=template.spec)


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


def _representative_pods(cluster: Engine) -> Iterator[Pod]:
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
