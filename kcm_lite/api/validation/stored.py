"""Validate kinds that kcm-lite stores but does not act on.

The field table already checks field types, required fields and enum values for
every kind. This module adds rules that the table cannot express, for the most common kinds.
See: kubernetes ``pkg/apis/*/validation``.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api._certificates.csr import validate_request_spec
from kcm_lite.api._codec.fieldtable import kinds, normalize, type_of
from kcm_lite.api._codec.serial import DecodeError, convert
from kcm_lite.api._codec.strictjson import loads
from kcm_lite.api._custom.crdvalidation import validate_crd_spec
from kcm_lite.api._scheduling.priority import PRIORITY_CLASS, validate_priority_class
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.validation._addresses import parse_address
from kcm_lite.api.validation._admissionpolicy import validate_policy_spec
from kcm_lite.api.validation._extensions import (
    validate_ingress_class_spec,
    validate_runtime_class,
    validate_storage_class,
    validate_webhooks,
)
from kcm_lite.api.validation._kindrules import validate_values
from kcm_lite.api.validation._storage import NO_SOURCE as NO_SOURCE
from kcm_lite.api.validation._storage import validate_volume_spec
from kcm_lite.api.validation.content import (
    is_config_map_key,
    is_dns1123_label,
    is_dns1123_subdomain,
    is_path_segment,
)
from kcm_lite.api.validation.core import MAX_DATA
from kcm_lite.api.validation.field import (
    Causes,
    each,
    invalid,
    not_supported,
    required,
    too_long,
)
from kcm_lite.api.validation.meta import (
    NameRule,
    all_invalid,
    validate_generic_meta,
    validate_meta,
)
from kcm_lite.api.validation.probes import validate_port
from kcm_lite.api.validation.service import validate_network, validate_service_spec

Raw = Mapping[str, Any]


def validate_stored(raw: Raw) -> Causes:
    """Validate a raw object that has already passed the field type checks.

    Raises:
        DecodeError: A field has the wrong type.
    """
    try:
        # Ignore the namespace, which a manifest can omit.
        meta = replace(convert(raw.get("metadata"), ObjectMeta), namespace="")
    except DecodeError as error:
        raise error.inside("metadata") from None
    if meta.generate_name and not meta.name:  # the server generates the name before validating
        meta = replace(meta, name=f"{meta.generate_name}x")
    kind = (raw["apiVersion"], raw["kind"])
    if kind not in kinds():  # a custom resource: its finalizers may have any name
        return validate_generic_meta(meta, False, is_dns1123_subdomain)
    raw = normalize(raw, type_of(*kind))
    return validate_meta(meta, namespaced=False, rule=name_rule(*kind)) + validate_rest(raw, meta)


def name_rule(api_version: str, kind: str) -> NameRule:
    """Return the name validator for a kind."""
    if api_version == RBAC:
        return is_path_segment
    return NAMES.get((api_version, kind), is_dns1123_subdomain)


def validate_rest(raw: Raw, meta: ObjectMeta) -> Causes:
    """Check an object apart from its metadata."""
    kind = (raw["apiVersion"], raw["kind"])
    causes = rule(raw.get("spec") or {}, "spec") if (rule := RULES.get(kind)) else []
    if whole := WHOLE.get(kind):
        causes += whole(raw, meta)
    return causes + validate_values(raw)


# --- the network --------------------------------------------------------------------------------


def _validate_ingress(spec: Raw, path: str) -> Causes:
    causes: Causes = []
    if not spec.get("rules") and spec.get("defaultBackend") is None:
        detail = "either `defaultBackend` or `rules` must be specified"
        causes.append(invalid(path, [], detail))
    if (backend := spec.get("defaultBackend")) is not None:
        causes += _validate_backend(backend, f"{path}.defaultBackend")
    for i, rule in enumerate(spec.get("rules") or ()):
        at, host = f"{path}.rules[{i}]", rule.get("host") or ""
        if parse_address(host):
            causes.append(invalid(f"{at}.host", host, "must be a DNS name, not an IP address"))
        elif host:
            name = host.removeprefix("*.")
            causes += all_invalid(f"{at}.host", host, is_dns1123_subdomain(name))
        for j, entry in enumerate((rule.get("http") or {}).get("paths") or ()):
            where, target = f"{at}.http.paths[{j}]", entry.get("path") or ""
            loose = entry.get("pathType") == "ImplementationSpecific" and not target
            if not target.startswith("/") and not loose:
                causes.append(invalid(f"{where}.path", target, "must be an absolute path"))
            causes += _validate_backend(entry.get("backend") or {}, f"{where}.backend")
    return causes


def _validate_backend(backend: Raw, path: str) -> Causes:
    service, resource = backend.get("service"), backend.get("resource")
    if service is None:
        if resource is not None:
            return []
        return [invalid(path, "", "resource or service backend is required")]
    if resource is not None:
        return [invalid(path, "", "cannot set both resource and service backends")]
    name, port = service.get("name") or "", service.get("port") or {}
    causes = all_invalid(f"{path}.service.name", name, is_dns1123_label(name)) if name else []
    if port.get("name") and port.get("number"):
        causes.append(invalid(path, "", "cannot set both port name & port number"))
    elif port.get("name"):
        causes += validate_port(port["name"], f"{path}.service.port.name")
    elif port.get("number"):
        causes += validate_port(port["number"], f"{path}.service.port.number")
    else:
        causes.append(required(path, "port name or number is required"))
    return causes


INGRESS_CLASS = "kubernetes.io/ingress.class"


def _validate_ingress_class(raw: Raw, meta: ObjectMeta) -> Causes:
    """Check that the legacy class annotation matches ``ingressClassName``."""
    old, new = meta.annotations.get(INGRESS_CLASS), (raw.get("spec") or {}).get("ingressClassName")
    if old is None or new is None or old == new:
        return []
    detail = "must match `ingressClassName` when both are specified"
    return [invalid(f"annotations.{INGRESS_CLASS}", old, detail)]


def _validate_network_policy(spec: Raw, path: str) -> Causes:
    causes: Causes = []
    for direction, side in (("ingress", "from"), ("egress", "to")):
        for i, rule in enumerate(spec.get(direction) or ()):
            ports = f"{path}.{direction}[{i}].ports"
            causes += each(rule.get("ports") or (), _validate_policy_port, ports)
            for j, peer in enumerate(rule.get(side) or ()):
                at = f"{path}.{direction}[{i}].{side}[{j}].ipBlock"
                if not peer:
                    causes.append(required(at.removesuffix(".ipBlock"), "must specify a peer"))
                if block := peer.get("ipBlock"):
                    causes += validate_network(block.get("cidr") or "", f"{at}.cidr")
                    causes += each(block.get("except") or (), validate_network, f"{at}.except")
    return causes


def _validate_policy_port(entry: Raw, path: str) -> Causes:
    port, end = entry.get("port"), entry.get("endPort")
    causes = [] if port is None else validate_port(port, f"{path}.port")
    if end is None:
        return causes
    if port is None:
        detail = "may not be specified when `port` is not specified"
    elif isinstance(port, str):
        detail = "may not be specified when `port` is non-numeric"
    elif end < port:
        detail = "must be greater than or equal to `port`"
    else:
        return causes + validate_port(end, f"{path}.endPort")
    return [*causes, invalid(f"{path}.endPort", end, detail)]


# --- Secrets, RBAC, priorities ------------------------------------------------------------------

SECRET_KEYS: dict[str, tuple[str, ...]] = {
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
}
"""The required data keys for each Secret type."""

_ACCOUNT_NAME = "kubernetes.io/service-account.name"


def _validate_secret(raw: Raw, meta: ObjectMeta) -> Causes:
    data = {**(raw.get("data") or {}), **(raw.get("stringData") or {})}
    causes = [c for key in data for c in all_invalid(f"data[{key}]", key, is_config_map_key(key))]
    if sum(map(_decoded_size, data.values())) > MAX_DATA:
        causes.append(too_long("data", MAX_DATA))
    kind = raw.get("type") or ""
    needed = SECRET_KEYS.get(kind, ())
    if kind == "kubernetes.io/basic-auth" and not data.keys() & {"username", "password"}:
        needed = ("username", "password")
    for key in needed:
        if key not in data or (key == "ssh-privatekey" and not data[key]):
            causes.append(required(f"data[{key}]"))
        elif key.startswith(".docker") and not _is_json_object(raw, key):
            detail = "must be a JSON object"
            causes.append(invalid(f"data[{key}]", "<secret contents redacted>", detail))
    if kind == "kubernetes.io/service-account-token" and not meta.annotations.get(_ACCOUNT_NAME):
        causes.append(required(f"metadata.annotations[{_ACCOUNT_NAME}]"))
    return causes


def _is_json_object(secret: Raw, key: str) -> bool:
    text = (secret.get("stringData") or {}).get(key)
    try:
        content = b64decode(secret["data"][key] or "") if text is None else text.encode()
        return isinstance(loads(content), dict | None)
    except (KeyError, ValueError):
        return False


def _decoded_size(text: Any) -> int:
    """Return the decoded size of a base64 string in bytes."""
    return len(str(text)) * 3 // 4 - str(text)[-2:].count("=")


def _validate_binding(raw: Raw, meta: ObjectMeta) -> Causes:
    """Check a binding's role and subjects. Only service accounts are namespaced subjects."""
    role = (raw.get("roleRef") or {}).get("kind") or ""
    roles = ("Role", "ClusterRole") if raw["kind"] == "RoleBinding" else ("ClusterRole",)
    causes = [] if role in roles else [not_supported("roleRef.kind", role, roles)]
    for i, subject in enumerate(raw.get("subjects") or ()):
        at, kind, group = f"subjects[{i}]", subject.get("kind") or "", subject.get("apiGroup")
        of = "" if kind == "ServiceAccount" else RBAC.partition("/")[0]
        if kind not in SUBJECTS:
            causes.append(not_supported(f"{at}.kind", kind, SUBJECTS))
        elif group and group != of:
            causes.append(not_supported(f"{at}.apiGroup", group, (of,)))
        everywhere = raw["kind"] == "ClusterRoleBinding"
        if kind == "ServiceAccount" and everywhere and not subject.get("namespace"):
            causes.append(required(f"{at}.namespace"))
    return causes


def _validate_role(raw: Raw, meta: ObjectMeta) -> Causes:
    """Check that each rule is either for resources or, in a ClusterRole, for non-resource URLs."""
    causes: Causes = []
    for i, rule in enumerate(raw.get("rules") or ()):
        if urls := rule.get("nonResourceURLs"):
            at = f"rules[{i}].nonResourceURLs"
            if raw["kind"] == "Role":
                why = "namespaced rules cannot apply to non-resource URLs"
                causes.append(invalid(at, urls, why))
            if any(rule.get(field) for field in ("apiGroups", "resources", "resourceNames")):
                why = "rules cannot apply to both regular resources and non-resource URLs"
                causes.append(invalid(at, urls, why))
            continue
        for field, item in (("apiGroups", "api group"), ("resources", "resource")):
            if not rule.get(field):
                why = f"resource rules must supply at least one {item}"
                causes.append(required(f"rules[{i}].{field}", why))
    return causes


RBAC = "rbac.authorization.k8s.io/v1"
SUBJECTS = ("ServiceAccount", "User", "Group")
NAMES: dict[tuple[str, str], NameRule] = {
    ("certificates.k8s.io/v1", "CertificateSigningRequest"): is_path_segment,
    ("networking.k8s.io/v1", "IPAddress"): is_path_segment,
    ("v1", "Service"): is_dns1123_label,
}
"""Name validators for kinds whose names are not DNS subdomains."""

RULES: dict[tuple[str, str], Callable[[Raw, str], Causes]] = {
    ("admissionregistration.k8s.io/v1", "MutatingAdmissionPolicy"): validate_policy_spec,
    ("admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicy"): validate_policy_spec,
    ("apiextensions.k8s.io/v1", "CustomResourceDefinition"): validate_crd_spec,
    ("certificates.k8s.io/v1", "CertificateSigningRequest"): validate_request_spec,
    ("networking.k8s.io/v1", "Ingress"): _validate_ingress,
    ("networking.k8s.io/v1", "IngressClass"): validate_ingress_class_spec,
    ("networking.k8s.io/v1", "NetworkPolicy"): _validate_network_policy,
    ("v1", "PersistentVolume"): validate_volume_spec,
    ("v1", "Service"): validate_service_spec,
}
"""Spec validators, by API version and kind."""

WHOLE: dict[tuple[str, str], Callable[[Raw, ObjectMeta], Causes]] = {
    ("admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration"): validate_webhooks,
    ("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration"): validate_webhooks,
    ("networking.k8s.io/v1", "Ingress"): _validate_ingress_class,
    ("node.k8s.io/v1", "RuntimeClass"): validate_runtime_class,
    ("storage.k8s.io/v1", "StorageClass"): validate_storage_class,
    (RBAC, "ClusterRole"): _validate_role,
    (RBAC, "ClusterRoleBinding"): _validate_binding,
    (RBAC, "Role"): _validate_role,
    (RBAC, "RoleBinding"): _validate_binding,
    PRIORITY_CLASS: validate_priority_class,
    ("v1", "Secret"): _validate_secret,
}
"""Validators that need the whole object, because they check fields outside the spec."""
