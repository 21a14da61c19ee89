"""Validate PersistentVolumeClaims (PVCs).

See: kubernetes ``pkg/apis/core/validation`` (``ValidatePersistentVolumeClaim``).
"""

from __future__ import annotations

from kcm_lite.api.claims import PersistentVolumeClaim, PersistentVolumeClaimSpec
from kcm_lite.api.meta import replace
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import (
    Causes,
    forbidden,
    invalid,
    not_supported,
    required,
)
from kcm_lite.api.validation.meta import (
    all_invalid,
    immutable,
    validate_label_selector,
    validate_meta,
    validate_meta_update,
)

ACCESS_MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
VOLUME_MODES = ("Block", "Filesystem")
BOUND = "Bound"


def check_claim(claim: PersistentVolumeClaim) -> Causes:
    """Check a PVC's spec."""
    return check_claim_spec(claim.spec, "spec")


def check_claim_spec(spec: PersistentVolumeClaimSpec, path: str) -> Causes:
    """Check the spec of a PVC or of a StatefulSet's volume claim template."""
    causes: Causes = []
    if not spec.access_modes:
        causes.append(required(f"{path}.accessModes", "at least 1 access mode is required"))
    causes += validate_label_selector(spec.selector, f"{path}.selector")
    causes += [
        not_supported(f"{path}.accessModes", mode, ACCESS_MODES)
        for mode in spec.access_modes
        if mode not in ACCESS_MODES
    ]
    known = {mode for mode in spec.access_modes if mode in ACCESS_MODES}
    if "ReadWriteOncePod" in known and len(known) > 1:
        detail = "may not use ReadWriteOncePod with other access modes"
        causes.append(forbidden(f"{path}.accessModes", detail))
    asked = spec.resources.requests.get("storage")
    if asked is None:
        causes.append(required(f"{path}.resources[storage]"))
    elif parse_quantity(asked).nanos <= 0:
        causes.append(invalid(f"{path}.resources[storage]", asked, "must be greater than zero"))
    for name, field in (
        (spec.storage_class_name, "storageClassName"),
        (spec.volume_attributes_class_name, "volumeAttributesClassName"),
    ):
        if name:
            causes += all_invalid(f"{path}.{field}", name, is_dns1123_subdomain(name))
    if spec.volume_mode is not None and spec.volume_mode not in VOLUME_MODES:
        causes.append(not_supported(f"{path}.volumeMode", spec.volume_mode, VOLUME_MODES))
    return causes


def validate_claim_update(new: PersistentVolumeClaim, old: PersistentVolumeClaim) -> Causes:
    """Check a PVC update.

    The spec is mostly immutable, but a PVC can be bound to a volume, and a bound PVC can request
    more storage.
    """
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += validate_meta(new.metadata) + check_claim(new)
    now, was = new.spec, old.spec
    if _without_changeable(new, old) != was:
        detail = (
            "spec is immutable after creation except resources.requests and"
            " volumeAttributesClassName for bound claims"
        )
        causes.append(forbidden("spec", detail))
    asked, before = (s.resources.requests.get("storage", 0) for s in (now, was))
    size = parse_quantity(asked)
    if size < parse_quantity(before) and not (
        parse_quantity(old.status.capacity.get("storage", 0)) < size
    ):
        detail = "field can not be less than status.capacity"
        causes.append(forbidden("spec.resources.requests.storage", detail))
    return causes + immutable(now.volume_mode, was.volume_mode, "volumeMode")


def _without_changeable(
    new: PersistentVolumeClaim, old: PersistentVolumeClaim
) -> PersistentVolumeClaimSpec:
    """Return the new spec with its mutable fields reset to their old values."""
    spec, was = new.spec, old.spec
    if not was.volume_name:
        spec = replace(spec, volume_name="")
    if was.storage_class_name is None:
        spec = replace(spec, storage_class_name=None)
    if new.status.phase == BOUND:
        requests = {**spec.resources.requests}
        if "storage" in was.resources.requests:
            requests["storage"] = was.resources.requests["storage"]
        spec = replace(
            spec,
            resources=replace(spec.resources, requests=requests),
            volume_attributes_class_name=was.volume_attributes_class_name,
        )
    return spec
