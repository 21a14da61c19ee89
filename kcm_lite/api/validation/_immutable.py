"""The immutable fields of the untyped kinds that need no update rules of their own.

See: kubernetes ``pkg/apis/*/validation``.
"""

from __future__ import annotations

from kcm_lite.api._objects.paths import value_at
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import immutable

_FIELDS = {
    "CSIDriver": ("spec.attachRequired", "spec.volumeLifecycleModes"),
    "CSIStorageCapacity": ("nodeTopology", "storageClassName"),
    "IngressClass": ("spec.controller",),
    "IPAddress": ("spec.parentRef",),
    "ResourceClaim": ("spec",),
    "ResourceClaimTemplate": ("spec",),
    "ResourceSlice": ("spec.pool.name", "spec.driver", "spec.nodeName"),
    "RuntimeClass": ("handler",),
    "VolumeAttachment": ("spec",),
    "VolumeAttributesClass": ("driverName", "parameters"),
}


def validate_immutable_fields(new: OpenObject, old: OpenObject) -> Causes:
    """Reject a change to any immutable field of the object's kind."""
    return [
        cause
        for path in _FIELDS.get(new.KIND, ())
        for cause in immutable(value_at(new, path), value_at(old, path), path)
    ]


def validate_service_cidr_update(new: OpenObject, old: OpenObject) -> Causes:
    """Allow only the addition of a range for the second IP family."""
    now, was = (list(value_at(obj, "spec.cidrs") or ()) for obj in (new, old))
    return [] if now[: len(was)] == was else immutable(now, was, "spec.cidrs")
