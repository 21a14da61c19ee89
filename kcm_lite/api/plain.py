"""Built-in kinds without a typed class.

They support only basic storage operations, such as get, list, watch and patch.

Registering a kind with `kcm_lite.api.scheme.register` overrides its untyped version.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

from kcm_lite.api.catalog import Entry, catalog
from kcm_lite.api.definitions import define
from kcm_lite.api.errors import Cause
from kcm_lite.api.fields import Reading, check_fields
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.plaindefaults import DEFAULTS, defaulting
from kcm_lite.api.scalars import DecodeError
from kcm_lite.api.scheme import BY_KIND, Resource, Rules
from kcm_lite.api.serial import encode
from kcm_lite.api.validation.field import forbidden, invalid
from kcm_lite.api.validation.meta import new, updated
from kcm_lite.api.validation.stored import name_rule, validate_rest

COUNTED = frozenset(
    {
        *("CustomResourceDefinition", "DaemonSet", "StatefulSet", "CronJob", "PodTemplate"),
        *("Ingress", "IngressClass", "NetworkPolicy", "PodDisruptionBudget", "EndpointSlice"),
        *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "PriorityClass"),
        *("MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "FlowSchema"),
        *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "DeviceClass"),
        *("PriorityLevelConfiguration", "ResourceSlice"),
    }
)
"""The kinds whose ``metadata.generation`` counts changes."""


def plain(api_version: str, kind: str) -> Resource | None:
    """Return the resource for a built-in kind that has no typed class.

    Return None if the kind is unknown or is already registered in the scheme.
    """
    if (api_version, kind) in BY_KIND:
        return None
    return _plain_kinds().get((api_version, kind))


@cache
def _plain_kinds() -> Mapping[tuple[str, str], Resource]:
    return {
        (entry.api_version, entry.kind): define(
            entry.kind,
            entry.api_version,
            entry.plural,
            namespaced=entry.namespaced,
            has_status="status" in entry.subresources,
            short_names=entry.short_names,
            fields=("type",) if entry.kind == "Secret" else (),
            rules=_rules(entry),
        )
        for entry in catalog().values()
    }


def _rules(entry: Entry) -> Rules[Any] | str:
    kind = entry.kind
    if kind == "CustomResourceDefinition":
        return "kcm_lite.api.customresources:DEFINITION"

    def check(obj: OpenObject) -> list[Cause]:
        raw = encode(obj)
        missing = [_cause(error) for error in check_fields(raw, Reading(complete=True))]
        return missing or validate_rest(raw, obj.metadata)

    rule = name_rule(entry.api_version, kind)
    return Rules(
        default=defaulting(DEFAULTS[kind]) if kind in DEFAULTS else None,
        validate=new(check, namespaced=entry.namespaced, rule=rule),
        validate_update=updated(check, *((_keep_type,) if kind == "Secret" else ())),
        generation=kind in COUNTED,
    )


def _cause(error: DecodeError) -> Cause:
    """Convert an error from the field table into a validation cause."""
    unsupported = error.problem.startswith("Unsupported value")
    reason = "FieldValueNotSupported" if unsupported else "FieldValueRequired"
    return Cause(reason=reason, message=error.problem, field=error.path)


def _keep_type(new: OpenObject, old: OpenObject) -> list[Cause]:
    """Reject a change to a Secret's type, or to the data or flag of an immutable Secret."""
    causes = []
    if new.extra.get("type") != old.extra.get("type"):
        causes.append(invalid("type", new.extra.get("type"), "field is immutable"))
    if old.extra.get("immutable"):
        for field in ("immutable", "data"):
            if new.extra.get(field) != old.extra.get(field):
                causes.append(forbidden(field, "field is immutable when `immutable` is set"))
    return causes
