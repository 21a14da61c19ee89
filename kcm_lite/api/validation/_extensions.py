"""Validate the kinds that plug other programs into a cluster: classes and webhook configurations.

See: kubernetes ``pkg/apis/*/validation``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.validation._admissionpolicy import validate_match_conditions
from kcm_lite.api.validation._clientconfig import validate_client_config
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_dns1123_subdomain,
    is_qualified_name,
)
from kcm_lite.api.validation.field import Causes, duplicate, invalid, one_of, required
from kcm_lite.api.validation.meta import all_invalid

_Raw = Mapping[str, Any]


def validate_ingress_class_spec(spec: _Raw, path: str) -> Causes:
    """Check that an IngressClass names its controller with a domain and a path."""
    at, controller = f"{path}.controller", spec.get("controller") or ""
    if not controller:
        return [required(at)]
    domain, _, rest = controller.partition("/")
    if not (domain and rest):
        return [invalid(at, controller, 'must be a domain-prefixed path (such as "acme.io/foo")')]
    return all_invalid(at, domain, is_dns1123_subdomain(domain))


def validate_runtime_class(raw: _Raw, meta: ObjectMeta) -> Causes:
    """Check a RuntimeClass's handler."""
    handler = raw.get("handler") or ""
    return all_invalid("handler", handler, is_dns1123_label(handler))


def validate_storage_class(raw: _Raw, meta: ObjectMeta) -> Causes:
    """Check a StorageClass's provisioner, whose name can have capital letters."""
    name = raw.get("provisioner") or ""
    return all_invalid("provisioner", name, is_qualified_name(name.lower()))


def validate_webhooks(raw: _Raw, meta: ObjectMeta) -> Causes:
    """Check the names, side effects, timeouts, addresses and conditions of webhooks."""
    causes: Causes = []
    names: set[str] = set()
    for i, webhook in enumerate(raw.get("webhooks") or ()):
        at, webhook = f"webhooks[{i}]", webhook or {}
        name = webhook.get("name") or ""
        messages = is_dns1123_subdomain(name)
        if not messages and name.count(".") < 2:
            messages = ["should be a domain with at least three segments separated by dots"]
        causes += all_invalid(f"{at}.name", name, messages)
        if name in names:
            causes.append(duplicate(f"{at}.name", name))
        names.add(name)
        effects = webhook.get("sideEffects") or ""
        causes += one_of(effects, ("None", "NoneOnDryRun"), f"{at}.sideEffects")
        if (seconds := webhook.get("timeoutSeconds")) is not None and not 1 <= seconds <= 30:
            detail = "the timeout value must be between 1 and 30 seconds"
            causes.append(invalid(f"{at}.timeoutSeconds", seconds, detail))
        causes += validate_client_config(webhook.get("clientConfig") or {}, f"{at}.clientConfig")
        causes += validate_match_conditions(webhook, at)
    return causes
