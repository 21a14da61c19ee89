"""Validate PersistentVolumes and StorageClasses, beyond the checks of the field table.

See: kubernetes ``pkg/apis/core/validation`` and ``pkg/apis/storage/validation``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.meta import OpenObject
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.field import Causes, each, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import immutable
from kcm_lite.api.validation.placement import _validate_node_term

_Raw = Mapping[str, Any]

NO_SOURCE = (
    "accessModes",
    "capacity",
    "claimRef",
    "mountOptions",
    "nodeAffinity",
    "persistentVolumeReclaimPolicy",
    "storageClassName",
    "volumeAttributesClassName",
    "volumeMode",
)
"""The PersistentVolume spec fields that are not volume sources."""


def _sources(spec: _Raw) -> dict[str, Any]:
    return {k: value for k, value in spec.items() if value is not None and k not in NO_SOURCE}


def validate_volume_spec(spec: _Raw, path: str) -> Causes:
    """Check the spec of a PersistentVolume."""
    causes: Causes = []
    modes, capacity = set(spec.get("accessModes") or ()), spec.get("capacity") or {}
    if not modes:
        causes.append(required(f"{path}.accessModes"))
    elif "ReadWriteOncePod" in modes and len(modes) > 1:
        detail = "may not use ReadWriteOncePod with other access modes"
        causes.append(forbidden(f"{path}.accessModes", detail))
    if not capacity:
        causes.append(required(f"{path}.capacity"))
    elif [*capacity] != ["storage"]:
        causes.append(not_supported(f"{path}.capacity", dict(capacity), ("storage",)))
    elif (size := parse_quantity(capacity["storage"] or 0)).nanos <= 0:
        causes.append(invalid(f"{path}.capacity[storage]", str(size), "must be greater than zero"))
    if (affinity := spec.get("nodeAffinity")) is not None:
        causes += _validate_affinity(affinity.get("required"), f"{path}.nodeAffinity.required")
    elif spec.get("local") is not None:
        causes.append(required(f"{path}.nodeAffinity", "Local volume requires node affinity"))
    if not (sources := [*_sources(spec)]):
        causes.append(required(path, "must specify a volume type"))
    detail = "may not specify more than 1 volume type"
    return causes + [forbidden(f"{path}.{source}", detail) for source in sources[1:]]


def _validate_affinity(selector: _Raw | None, path: str) -> Causes:
    if selector is None:
        return [required(path, "must specify required node constraints")]
    if not (terms := selector.get("nodeSelectorTerms")):
        return [required(f"{path}.nodeSelectorTerms", "must have at least one node selector term")]
    return each(terms, _validate_node_term, f"{path}.nodeSelectorTerms")


def validate_volume_update(new: OpenObject, old: OpenObject) -> Causes:
    """Reject a change to a PersistentVolume's source, volume mode or node affinity."""
    now, was = (volume.extra.get("spec") or {} for volume in (new, old))
    causes: Causes = []
    sources, secret = _sources(now), "controllerExpandSecretRef"
    if sources.get("csi") and not (was.get("csi") or {}).get(secret):  # it can be added later
        sources["csi"] = {key: value for key, value in sources["csi"].items() if key != secret}
    if sources != _sources(was):
        detail = "spec.persistentvolumesource is immutable after creation"
        causes.append(forbidden("spec.persistentvolumesource", detail))
    causes += immutable(now.get("volumeMode"), was.get("volumeMode"), "volumeMode")
    if was.get("nodeAffinity") is not None:
        causes += immutable(now.get("nodeAffinity"), was["nodeAffinity"], "nodeAffinity")
    return causes


def validate_storage_class_update(new: OpenObject, old: OpenObject) -> Causes:
    """Reject a change to how a StorageClass provisions, reclaims or binds volumes."""
    causes: Causes = []
    for field in ("parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"):
        if (new.extra.get(field) or None) != (old.extra.get(field) or None):
            causes.append(invalid(field, new.extra.get(field), "field is immutable"))
    return causes
