"""PersistentVolumeClaim (PVC) types. PVCs are stored as data and are not bound to volumes.

See: k8s.io/api ``core/v1``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from kcm_lite.api.meta import (
    Condition,
    LabelSelector,
    Object,
    ObjectMeta,
    OpenStruct,
    QuantityText,
    Struct,
    replace,
)

PROTECTION = "kubernetes.io/pvc-protection"
"""The finalizer that blocks deletion of a PVC while a pod uses it."""


class VolumeResourceRequirements(Struct, frozen=True, kw_only=True):
    """A PVC's storage requests and limits, as quantities."""

    limits: Mapping[str, QuantityText] = {}
    requests: Mapping[str, QuantityText] = {}


class PersistentVolumeClaimSpec(Struct, frozen=True, kw_only=True):
    """The size, access modes and class of the storage that a PVC requests."""

    KEPT: ClassVar[tuple[str, ...]] = ("resources",)

    access_modes: tuple[str, ...] = ()
    selector: LabelSelector | None = None
    resources: VolumeResourceRequirements = VolumeResourceRequirements()
    volume_name: str = ""
    storage_class_name: str | None = None
    volume_mode: str | None = None
    data_source: Mapping[str, Any] | None = None
    data_source_ref: Mapping[str, Any] | None = None
    volume_attributes_class_name: str | None = None


class PersistentVolumeClaimStatus(OpenStruct, frozen=True, kw_only=True):
    """The observed state of a PVC."""

    phase: str = ""
    access_modes: tuple[str, ...] = ()
    capacity: Mapping[str, QuantityText] = {}
    conditions: tuple[Condition, ...] = ()


class PersistentVolumeClaim(Object, frozen=True, kw_only=True):
    """A request for storage, which outlives the pods that use it."""

    API_VERSION: ClassVar[str] = "v1"
    KEPT: ClassVar[tuple[str, ...]] = ("spec", "status")

    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: PersistentVolumeClaimStatus = PersistentVolumeClaimStatus()


class VolumeClaimTemplate(Struct, frozen=True, kw_only=True):
    """The template for each StatefulSet pod's PVC. It is serialized with a PVC's ``kind``."""

    KEPT: ClassVar[tuple[str, ...]] = ("api_version", "kind", "spec", "status")

    api_version: str = PersistentVolumeClaim.API_VERSION
    kind: str = PersistentVolumeClaim.KIND
    metadata: ObjectMeta = ObjectMeta()
    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: PersistentVolumeClaimStatus = PersistentVolumeClaimStatus()


def prepare_claim_for_create(claim: PersistentVolumeClaim) -> PersistentVolumeClaim:
    """Reset a new PVC's status to Pending."""
    return replace(claim, status=PersistentVolumeClaimStatus(phase="Pending"))
