"""The API versions that serve each built-in kind, and when older versions were removed."""

from __future__ import annotations

import difflib

CORE = (
    *("Binding", "ComponentStatus", "ConfigMap", "Endpoints", "Event", "LimitRange", "Namespace"),
    *("Node", "PersistentVolume", "PersistentVolumeClaim", "Pod", "PodTemplate"),
    *("ReplicationController", "ResourceQuota", "Secret", "Service", "ServiceAccount"),
)
RBAC = ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding")
REVIEWS = (
    *("LocalSubjectAccessReview", "SelfSubjectAccessReview", "SelfSubjectRulesReview"),
    "SubjectAccessReview",
)
WEBHOOKS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
POLICIES = ("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")
FLOWS = ("FlowSchema", "PriorityLevelConfiguration")
STORAGE = ("CSIDriver", "CSINode", "StorageClass", "VolumeAttachment")
DEVICES = ("DeviceClass", "ResourceClaim", "ResourceClaimTemplate", "ResourceSlice")

SERVED: dict[str, tuple[str, ...]] = {
    "v1": CORE,
    "admissionregistration.k8s.io/v1": (
        *(*WEBHOOKS, *POLICIES, "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"),
    ),
    "apiextensions.k8s.io/v1": ("CustomResourceDefinition",),
    "apiregistration.k8s.io/v1": ("APIService",),
    "apps/v1": ("ControllerRevision", "DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"),
    "authentication.k8s.io/v1": ("SelfSubjectReview", "TokenReview"),
    "authorization.k8s.io/v1": REVIEWS,
    "autoscaling/v1": ("HorizontalPodAutoscaler",),
    "autoscaling/v2": ("HorizontalPodAutoscaler",),
    "batch/v1": ("CronJob", "Job"),
    "certificates.k8s.io/v1": ("CertificateSigningRequest",),
    "coordination.k8s.io/v1": ("Lease",),
    "discovery.k8s.io/v1": ("EndpointSlice",),
    "events.k8s.io/v1": ("Event",),
    "flowcontrol.apiserver.k8s.io/v1": FLOWS,
    "networking.k8s.io/v1": (
        *("IPAddress", "Ingress", "IngressClass", "NetworkPolicy", "ServiceCIDR"),
    ),
    "node.k8s.io/v1": ("RuntimeClass",),
    "policy/v1": ("PodDisruptionBudget",),
    "rbac.authorization.k8s.io/v1": RBAC,
    "resource.k8s.io/v1": DEVICES,
    "scheduling.k8s.io/v1": ("PriorityClass",),
    "storage.k8s.io/v1": (*STORAGE, "CSIStorageCapacity", "VolumeAttributesClass"),
}
"""The kinds that Kubernetes v1.36 serves by default, by group and version."""

REMOVED: dict[str, dict[str, tuple[str, ...]]] = {
    "admissionregistration.k8s.io/v1beta1": {"1.22": WEBHOOKS},
    "apiextensions.k8s.io/v1beta1": {"1.22": ("CustomResourceDefinition",)},
    "apiregistration.k8s.io/v1beta1": {"1.22": ("APIService",)},
    "apps/v1beta1": {"1.16": ("ControllerRevision", "Deployment", "StatefulSet")},
    "apps/v1beta2": {"1.16": SERVED["apps/v1"]},
    "authentication.k8s.io/v1beta1": {"1.22": ("TokenReview",)},
    "authorization.k8s.io/v1beta1": {"1.22": REVIEWS},
    "autoscaling/v2beta1": {"1.25": ("HorizontalPodAutoscaler",)},
    "autoscaling/v2beta2": {"1.26": ("HorizontalPodAutoscaler",)},
    "batch/v1beta1": {"1.25": ("CronJob",)},
    "certificates.k8s.io/v1beta1": {"1.22": ("CertificateSigningRequest",)},
    "coordination.k8s.io/v1beta1": {"1.22": ("Lease",)},
    "discovery.k8s.io/v1beta1": {"1.25": ("EndpointSlice",)},
    "events.k8s.io/v1beta1": {"1.25": ("Event",)},
    "extensions/v1beta1": {
        "1.16": ("DaemonSet", "Deployment", "NetworkPolicy", "PodSecurityPolicy", "ReplicaSet"),
        "1.22": ("Ingress",),
    },
    "flowcontrol.apiserver.k8s.io/v1beta1": {"1.26": FLOWS},
    "flowcontrol.apiserver.k8s.io/v1beta2": {"1.29": FLOWS},
    "flowcontrol.apiserver.k8s.io/v1beta3": {"1.32": FLOWS},
    "networking.k8s.io/v1beta1": {"1.22": ("Ingress", "IngressClass")},
    "node.k8s.io/v1beta1": {"1.25": ("RuntimeClass",)},
    "policy/v1beta1": {"1.25": ("PodDisruptionBudget", "PodSecurityPolicy")},
    "rbac.authorization.k8s.io/v1beta1": {"1.22": RBAC},
    "scheduling.k8s.io/v1beta1": {"1.22": ("PriorityClass",)},
    "storage.k8s.io/v1beta1": {"1.22": STORAGE, "1.27": ("CSIStorageCapacity",)},
}
"""Kinds that were once served by default, by API version and the release that removed them."""

GONE = ("settings.k8s.io", "auditregistration.k8s.io")
"""API groups that do not exist in 1.20 or later."""

LATEST = "1.36"


def no_match(api_version: str, kind: str, release: str = LATEST) -> str:
    """Return the client's "no matches for kind" error if a release does not serve a kind.

    Any kind is accepted outside the built-in groups, because it may be a custom resource.

    Args:
        api_version: The manifest's API version, such as ``apps/v1``.
        kind: The manifest's kind.
        release: The API server's Kubernetes version, as ``X.Y``.

    Returns:
        The error message with a suggested fix, or an empty string if the kind is served.
    """
    group = api_version.rpartition("/")[0]
    removed = [r for r, kinds in REMOVED.get(api_version, {}).items() if kind in kinds]
    known = kind in SERVED.get(api_version, ())
    if known or group not in _groups() or any(_minor(release) < _minor(r) for r in removed):
        return ""
    hints = [f"removed in {r}" for r in removed]
    homes = [version for version, kinds in SERVED.items() if kind in kinds]
    if homes:
        hints.append(f"use {homes[-1]}")
    elif removed:
        hints.append("with no replacement")
    else:
        names = {k.lower(): k for kinds in SERVED.values() for k in kinds}
        close = difflib.get_close_matches(kind.lower(), sorted(names), n=1)
        hints += [f'did you mean "{names[name]}"?' for name in close]
    hint = f" ({', '.join(hints)})" if hints else ""
    return f'no matches for kind "{kind}" in version "{api_version}"{hint}'


def _groups() -> set[str]:
    return {version.rpartition("/")[0] for version in (*SERVED, *REMOVED)} | {*GONE}


def _minor(release: str) -> int:
    return int(release.rpartition(".")[2])
