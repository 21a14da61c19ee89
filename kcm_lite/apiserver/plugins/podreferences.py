"""Admission of the ServiceAccount and the RuntimeClass that a pod names.

A simulation does without these plugins, because its input is often a single file.
See: kubernetes ``plugin/pkg/admission/serviceaccount`` and ``runtimeclass``.
"""

import random
from collections.abc import Mapping
from typing import Any, cast

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Container, Pod, PodSpec, Toleration
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.names import generate_name
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.request import Request
from kcm_lite.api.scheduling.resources import read
from kcm_lite.api.services import ServiceAccount
from kcm_lite.apiserver.plugins.chain import CREATE, PODS, forbidden
from kcm_lite.apiserver.registry import Plugin, Registry, key_of

_RUNTIME_CLASS = untyped("node.k8s.io/v1", "RuntimeClass")

TOKEN_VOLUME = "kube-api-access-"
_TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
_NAMESPACE_FIELD = {"apiVersion": "v1", "fieldPath": "metadata.namespace"}
_PROJECTED = {
    "defaultMode": 0o644,
    "sources": [
        {"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
        {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": _NAMESPACE_FIELD}]}},
    ],
}

_DEFAULT_ACCOUNT = ServiceAccount()


def _service_account(reg: Registry, request: Request, pod: Object, old: Object | None) -> Object:
    """Require a pod's ServiceAccount, and add the account's token and image pull secrets."""
    assert isinstance(pod, Pod)
    meta, name = pod.metadata, pod.spec.service_account_name or "default"
    if "kubernetes.io/config.mirror" in meta.annotations:
        return pod
    account = reg.store.tables[ServiceAccount].objects.get(key := key_of(meta.namespace, name))
    if account is None and name == "default":
        account = _DEFAULT_ACCOUNT  # upstream waits for the controller to create it
    if not isinstance(account, ServiceAccount):
        why = f"error looking up service account {key}: serviceaccount {quote(name)} not found"
        raise forbidden(pod, why)
    secrets = tuple(secret.get("name") for secret in account.image_pull_secrets)
    automount = account.automount_service_account_token is not False
    spec = _with_account(pod.spec, name, secrets, automount, meta.generate_name or meta.name)
    return replace(pod, spec=spec)


@by_identity
def _with_account(
    spec: PodSpec, name: str, secrets: tuple[str | None, ...], automount: bool, seed: str
) -> PodSpec:
    """The pods of a workload get the same volume name, so that they can still share their spec."""
    spec = replace(spec, service_account_name=name, service_account=name)
    if secrets and not spec.extra.get("imagePullSecrets"):
        references = [{"name": secret} for secret in secrets]
        spec = replace(spec, extra={**spec.extra, "imagePullSecrets": references})
    own_choice = spec.extra.get("automountServiceAccountToken")
    return _with_token(spec, seed) if (automount if own_choice is None else own_choice) else spec


def _with_token(spec: PodSpec, seed: str) -> PodSpec:
    names = (volume.get("name") or "" for volume in spec.volumes)
    existing = next((name for name in names if name.startswith(TOKEN_VOLUME)), "")
    name = existing or generate_name(TOKEN_VOLUME, random.Random(seed))

    def mounted(container: Container) -> Container:
        mounts = container.extra.get("volumeMounts") or ()
        if any(mount and mount.get("mountPath") == _TOKEN_PATH for mount in mounts):
            return container
        mount = {"name": name, "readOnly": True, "mountPath": _TOKEN_PATH}
        return replace(container, extra={**container.extra, "volumeMounts": [*mounts, mount]})

    new = replace(
        spec,
        containers=tuple(map(mounted, spec.containers)),
        init_containers=tuple(map(mounted, spec.init_containers)),
    )
    if existing or new == spec:
        return new
    return replace(new, volumes=(*spec.volumes, {"name": name, "projected": _PROJECTED}))


def _runtime_class(reg: Registry, request: Request, pod: Object, old: Object | None) -> Object:
    """Require a pod's RuntimeClass, and add the class's overhead and scheduling constraints."""
    assert isinstance(pod, Pod)
    spec, fields = pod.spec, cast(Mapping[str, Any], {})
    name, overhead = spec.extra.get("runtimeClassName"), spec.extra.get("overhead")
    if name is None and not overhead:
        return pod
    if name is not None:
        found = reg.store.tables[_RUNTIME_CLASS].objects.get(name)
        if not isinstance(found, OpenObject):
            raise forbidden(pod, f"pod rejected: RuntimeClass {quote(name)} not found")
        fields = found.extra
    if fixed := (fields.get("overhead") or {}).get("podFixed"):
        if overhead and read(overhead) != read(fixed):
            why = "Pod's Overhead doesn't match RuntimeClass's defined Overhead"
            raise forbidden(pod, f"pod rejected: {why}")
        spec = replace(spec, extra={**spec.extra, "overhead": fixed})
    elif overhead:
        why = "Pod Overhead set without corresponding RuntimeClass defined Overhead"
        raise forbidden(pod, f"pod rejected: {why}")
    scheduling = fields.get("scheduling") or {}
    selector = scheduling.get("nodeSelector") or {}
    for key, value in selector.items():
        if (own := spec.node_selector.get(key, value)) != value:
            theirs = f"runtimeClass.scheduling.nodeSelector[{key}] = {value}"
            raise forbidden(pod, f"conflict: {theirs}; pod.spec.nodeSelector[{key}] = {own}")
    added = (convert(raw, Toleration) for raw in scheduling.get("tolerations") or ())
    tolerations = (*spec.tolerations, *(t for t in added if t not in spec.tolerations))
    spec = replace(spec, node_selector={**spec.node_selector, **selector}, tolerations=tolerations)
    return replace(pod, spec=spec)


SERVICE_ACCOUNT = Plugin("ServiceAccount", CREATE, PODS, admit=_service_account)
RUNTIME_CLASS = Plugin("RuntimeClass", CREATE, PODS, admit=_runtime_class)
