"""Defaults for built-in kinds that have no typed class.

See: kubernetes ``pkg/apis/*/v1/defaults.go``.
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api.meta import OpenObject, replace

JSON = dict[str, Any]
Fill = Callable[[JSON], None]
"""A function that sets defaults in place, in fields other than metadata and status."""

RBAC = "rbac.authorization.k8s.io"


def defaulting(fill: Fill) -> Callable[[OpenObject], OpenObject]:
    """Wrap an in-place defaulting function so that it works on immutable objects."""

    def default(obj: OpenObject) -> OpenObject:
        extra = _copied(obj.extra)
        fill(extra)
        return obj if extra == obj.extra else replace(obj, extra=extra)

    return default


def _copied(value: Any) -> Any:
    """Return a mutable deep copy."""
    if isinstance(value, Mapping):
        return {key: _copied(one) for key, one in value.items()}
    return [_copied(one) for one in value] if isinstance(value, list | tuple) else value


def _set(part: JSON, **values: Any) -> None:
    for key, value in values.items():
        if part.get(key) is None:
            part[key] = value


def _secret(secret: JSON) -> None:
    """Base64-encode ``stringData`` into ``data``, and default the type to Opaque."""
    if isinstance(given := secret.pop("stringData", None), dict):
        texts = {key: b64encode(str(text).encode()).decode() for key, text in given.items()}
        secret["data"] = {**(secret.get("data") or {}), **texts}
    secret["type"] = secret.get("type") or "Opaque"


def _volume(volume: JSON) -> None:
    spec = volume.setdefault("spec", {})
    _set(spec, persistentVolumeReclaimPolicy="Retain", volumeMode="Filesystem")


def _binding(binding: JSON) -> None:
    _set(binding.get("roleRef") or {}, apiGroup=RBAC)
    for subject in binding.get("subjects") or ():
        if subject.get("kind") in ("User", "Group"):
            _set(subject, apiGroup=RBAC)


def _policy(policy: JSON) -> None:
    spec = policy.setdefault("spec", {})
    for rule in (*(spec.get("ingress") or ()), *(spec.get("egress") or ())):
        for port in rule.get("ports") or ():
            _set(port, protocol="TCP")
    if not spec.get("policyTypes"):
        spec["policyTypes"] = ["Ingress", *(["Egress"] if spec.get("egress") else [])]


def _webhooks(config: JSON) -> None:
    for hook in config.get("webhooks") or ():
        _set(hook, failurePolicy="Fail", matchPolicy="Equivalent", timeoutSeconds=10)
        _set(hook, namespaceSelector={}, objectSelector={})
        for rule in hook.get("rules") or ():
            _set(rule, scope="*")
        if service := (hook.get("clientConfig") or {}).get("service"):
            _set(service, port=443)


def _mutating(config: JSON) -> None:
    _webhooks(config)
    for hook in config.get("webhooks") or ():
        _set(hook, reinvocationPolicy="Never")


DEFAULTS: Mapping[str, Fill] = {
    "ClusterRoleBinding": _binding,
    "MutatingWebhookConfiguration": _mutating,
    "NetworkPolicy": _policy,
    "PersistentVolume": _volume,
    "PriorityClass": lambda obj: _set(obj, preemptionPolicy="PreemptLowerPriority"),
    "RoleBinding": _binding,
    "Secret": _secret,
    "StorageClass": lambda obj: _set(obj, reclaimPolicy="Delete", volumeBindingMode="Immediate"),
    "ValidatingWebhookConfiguration": _webhooks,
}
"""Defaulting functions by kind. No defaults are applied to other untyped kinds."""
