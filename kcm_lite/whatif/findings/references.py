"""Find the references that resolved before an upgrade, but do not afterward."""

import posixpath
from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import Container, Pod
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.objects.paths import jsonpath, value_at
from kcm_lite.api.services import Service, ServicePort
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.reconcile.servicepods import find_port, pods_of
from kcm_lite.sim.diagnosis.services import backend_problems, has_port, index_pods
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.kubelet.config import FIELDS, references
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.sim.manifests.reading import key_of
from kcm_lite.sim.manifests.references import backends_of
from kcm_lite.whatif.findings.finding import Finding, Found, ref_of_key, subject_of
from kcm_lite.whatif.findings.versions import Upgrade, Version, repository_of

REFERENCE = "reference"

type Pods = Mapping[Ref, Pod]  # one for each workload


def broken_references(upgrade: Upgrade) -> Found:
    """Yield a finding for each reference of a route, Service or pod that the change breaks."""
    yield from _backends(upgrade)
    for ref, service in upgrade.new.objects.items():
        if isinstance(service, Service) and isinstance(
            old := upgrade.old.objects.get(ref), Service
        ):
            yield from _target_ports(upgrade, ref, old, service)
    for ref, pod in upgrade.new.workloads.items():
        for text in _lost_by_pod(upgrade, pod, upgrade.old.workloads.get(ref)):
            yield Finding(REFERENCE, ref, f"{subject_of(ref)} {text}")


# ---- Services


def _backends(upgrade: Upgrade) -> Found:
    """Yield the routes that lose a backend, and the deleted Services that other clients may use."""
    earlier = {key_of(obj): {*backends_of(obj)} for obj in upgrade.old.untyped}
    known = {backend for backends in earlier.values() for backend in backends}
    reported = set()
    for obj, backend, text in backend_problems(upgrade.cluster):
        ref, target = ref_of_key(key_of(obj)), (Service.KIND, backend.namespace, backend.name)
        if isinstance(old := upgrade.old.objects.get(target), Service):
            reported |= {target} if has_port(old, backend.port) else set()
        elif not upgrade.new.has(target):
            dropped = earlier.get(key_of(obj), set()).difference(backends_of(obj))
            moved = any(upgrade.old.has((Service.KIND, b.namespace, b.name)) for b in dropped)
            if backend in known or not (moved or _is_typo(upgrade, target)):
                continue  # the Service is in other manifests
        # A route that is only renamed keeps the problem that it had.
        keys = (backend, (ref, backend)) if key_of(obj) in earlier else (backend,)
        yield Finding(REFERENCE, ref, text, keys)
    running = (o for o in upgrade.new.objects.values() if isinstance(o, Pod) and is_pod_active(o))
    pods = index_pods(filter(is_ready, running))
    for ref in upgrade.deleted:
        service = upgrade.old.objects.get(ref)
        if not isinstance(service, Service) or ref in reported or upgrade.new.has(ref):
            continue  # a hook can create it again
        if service.spec.type != "ExternalName" and pods_of(service, pods):
            text = f"the upgrade deletes Service/{ref[2]} although its pods still run, so any"
            text += " clients of that name would fail; keep it until they have moved"
            yield Finding(REFERENCE, ref, text)


def _is_typo(upgrade: Upgrade, missing: Ref) -> bool:
    """Return whether the name of a missing Service looks like a misspelling of an existing one.

    The lengths must be similar, so that ``web-auth`` is not taken for a misspelling of ``web``.
    """
    names = (ref[2] for ref in upgrade.new.objects if ref[:2] == missing[:2])
    return bool(nearest(missing[2], (n for n in names if abs(len(n) - len(missing[2])) <= 1)))


def _target_ports(upgrade: Upgrade, ref: Ref, old: Service, new: Service) -> Found:
    """Yield each port that a Service starts to send to pods that cannot serve it."""
    before, after = (
        version.selected_by(service, jobs=True)
        for version, service in ((upgrade.old, old), (upgrade.new, new))
    )
    for port in new.spec.ports:
        if (
            former := next((p for p in old.spec.ports if _number(p) == _number(port)), None)
        ) is None:
            continue
        if (workload := next(_unable(before, former, after, port), None)) is None:
            continue
        pod = after[workload]
        text = f"Service/{ref[2]} sends port {port.port} to {find_port(pod, port)}, which "
        declared = f"(ports: {', '.join(map(str, _container_ports(pod))) or 'none'})"
        if workload in before or len(after) == 1:
            text += f"its pods do not declare {declared}; correct targetPort"
        else:
            text += f"{subject_of(workload)} does not declare {declared}, although the Service now "
            text += "selects its pods; change their labels"
        yield Finding(REFERENCE, ref, f"{text}, or add the containerPort")


def _unable(before: Pods, former: ServicePort, after: Pods, port: ServicePort) -> Iterator[Ref]:
    """Yield the workloads that now get traffic from a Service's port, but seem not to listen on it.

    A container can listen on a port without declaring it, so a missing declaration is not enough.
    One of these must also be true:

    - A workload that the Service selected before did declare the target port.
    - The Service selects this workload in addition to an earlier one, and the workload is a Job or
      a CronJob, or declares other ports.
    """
    silent = {ref: pod for ref, pod in before.items() if not _declares(pod, former)}
    # A renamed workload is no news, and a canary opens the same ports as its original.
    known = {*map(_program, silent.values())}
    known |= {_program(pod) for pod in after.values() if _declares(pod, port)}
    for ref, pod in after.items():
        if not find_port(pod, port):  # a pod without a named port does not become an endpoint
            continue
        if _declares(pod, port) or ref in silent or _program(pod) in known:
            continue
        joins = not before.keys().isdisjoint(after)
        is_other = ref[0] in (Job.KIND, CronJob.KIND) or _container_ports(pod)
        if len(silent) < len(before) or (joins and is_other):
            yield ref


def _number(port: ServicePort) -> tuple[int, str]:
    return port.port, port.protocol


def _containers(pod: Pod) -> tuple[Container, ...]:
    return *pod.spec.containers, *pod.spec.init_containers


def _container_ports(pod: Pod) -> list[int]:
    return [port.container_port for container in _containers(pod) for port in container.ports]


def _declares(pod: Pod, port: ServicePort) -> bool:
    return find_port(pod, port) in _container_ports(pod)


def _program(pod: Pod) -> str:
    """Identify the program that a pod runs by its image and command, ignoring the image's tag."""
    main = pod.spec.containers[0]
    return str([repository_of(main), *map(main.extra.get, ("command", "args"))])


# ---- ConfigMaps and Secrets


def _lost_by_pod(upgrade: Upgrade, pod: Pod, previous: Pod | None) -> Iterator[str]:
    """Yield the broken references of a pod that the simulated kubelet does not notice."""
    old, new, namespace = upgrade.old, upgrade.new, pod.metadata.namespace
    worked = (
        {path for path, problem in _sub_paths(old, previous) if not problem} if previous else ()
    )
    yield from (problem for path, problem in _sub_paths(new, pod) if problem and path in worked)
    needed = [(r.name, r.keys) for r in references(pod.spec) if r.required and r.kind == "Secret"]
    for entry in pod.spec.extra.get("imagePullSecrets") or ():
        needed.append((name := entry.get("name", ""), ()))
        if ("Secret", namespace, name) in upgrade.deleted:
            yield f"pulls its images with Secret/{name}, which the upgrade deletes"
    used = {(r.name, key) for r in references(previous.spec) for key in r.keys} if previous else ()
    for name, keys in dict.fromkeys(needed):
        ref = "Secret", namespace, name
        if (source := old.products.get(ref[1:])) and not new.has(ref):
            yield f"uses Secret/{name}, which {source.source} no longer produces"
        elif (product := new.products.get(ref[1:])) and product.keys is not None:
            had = _keys(old, ref)
            for key in (key for key in keys if key not in product.keys):
                if had is None or key in had or (name, key) not in used:
                    yield f"uses the key {key} of Secret/{name}, which {product.source} lacks"


def _keys(version: Version, ref: Ref) -> frozenset[str] | None:
    """Return the keys of a ConfigMap or Secret, or None if they are unknown."""
    if ref[0] == "Secret" and (product := version.products.get(ref[1:])):
        return product.keys
    if (obj := version.objects.get(ref)) is None:
        return None
    return frozenset(key for field in ("data", "binaryData") for key in value_at(obj, field) or ())


def _sub_paths(version: Version, pod: Pod) -> Iterator[tuple[str, str]]:
    """Yield the path of each mount, and the problem if its volume lacks its ``subPath``."""
    volumes = {volume["name"]: volume for volume in pod.spec.volumes}
    for mount in (m for c in _containers(pod) for m in c.extra.get("volumeMounts") or ()):
        file, problem = posixpath.normpath(mount.get("subPath") or "."), ""
        files = _files(version, pod.metadata.namespace, volumes.get(mount["name"], {}))
        found = files is None or any(f"{own}/".startswith(f"{file}/") for own in files)
        if file != "." and not found:
            problem = (
                f"mounts the subPath {file} of the volume {mount['name']}, which has no such key, "
                f"so its next pod gets an empty directory at {mount['mountPath']}"
            )
        yield mount["mountPath"], problem


def _files(version: Version, namespace: str, volume: Mapping[str, Any]) -> list[str] | None:
    """Return the files in a volume of ConfigMaps and Secrets, or None if they are unknown."""
    files: list[str] = []
    for source in value_at(volume, "projected.sources") or [volume]:
        kind = next((kind for kind, field in FIELDS.items() if source.get(field)), None)
        if kind is None:
            if source is volume or not (paths := jsonpath(source, "..path")):
                return None
            files += map(posixpath.normpath, paths)  # a projected token, or the downward API
            continue
        ref = source[FIELDS[kind]]
        keys = _keys(version, (kind, namespace, ref.get("name") or ref.get("secretName", "")))
        if items := ref.get("items"):
            if ref.get("optional") and keys is not None:  # otherwise, the pod does not start
                items = [item for item in items if item.get("key") in keys]
            files += (posixpath.normpath(item.get("path", "")) for item in items)
        elif keys is None:
            return None
        else:
            files += keys
    return files
