# Generated from book/kubernetes/26_volumes.ipynb by tools/tangle.py; edit it there.

"""Choose the PersistentVolume for a claim. The binder and the scheduler share these rules.

See: chapter *Volumes*; upstream ``k8s.io/component-helpers/storage/volume``.
"""

from collections.abc import Iterable

from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.meta import OpenObject, object_key
from kcm_lite.api.objects.storage import (
    BOUND_BY_CONTROLLER,
    access_modes_of,
    capacity_of,
    claim_class,
    claim_key_of,
    claim_uid_of,
    phase_of,
    request_of,
    spec_of,
    volume_class,
    with_annotations,
    with_claim_ref,
)
from kcm_lite.api.scheduling.nodeaffinity import parse_term, term_matches
from kcm_lite.api.selectors import Labels, label_selector_as_selector


# %% book/kubernetes/26_volumes.ipynb#vol-mismatch
def mismatch(volume: OpenObject, claim: PersistentVolumeClaim, *, reserved: bool = False) -> str:
    """Return why a volume cannot satisfy a PVC, or an empty string if it can.

    The class of a volume that is ``reserved`` for the PVC does not matter.
    """
    attributes = spec_of(volume).get("volumeAttributesClassName") or ""
    if volume.metadata.deletion_timestamp is not None:
        return f'the volume is marked for deletion "{volume.metadata.name}"'
    if capacity_of(volume) < request_of(claim):
        return "requested PV is too small"
    if not reserved and volume_class(volume) != claim_class(claim):
        return "storageClassName does not match"
    if attributes != (claim.spec.volume_attributes_class_name or ""):
        return "volumeAttributesClassName does not match"
    if not same_volume_mode(volume, claim):
        return "incompatible volumeMode"
    if not access_modes_of(volume).issuperset(claim.spec.access_modes):
        return "incompatible accessMode"
    return ""


def same_volume_mode(volume: OpenObject, claim: PersistentVolumeClaim) -> bool:
    """Return whether both are file systems, or both are raw block devices."""
    return (spec_of(volume).get("volumeMode") == "Block") == (claim.spec.volume_mode == "Block")


# %% book/kubernetes/26_volumes.ipynb#vol-candidate
def is_reserved_for(volume: OpenObject, claim: PersistentVolumeClaim) -> bool:
    """Return whether a volume's ``claimRef`` names this PVC, and not an earlier one of its name."""
    same_name = claim_key_of(volume) == object_key(claim)
    return same_name and claim_uid_of(volume) in ("", claim.metadata.uid)


def is_candidate(volume: OpenObject, claim: PersistentVolumeClaim) -> bool:
    """Return whether a volume satisfies a PVC, and is either available or reserved for it."""
    if claim_key_of(volume):
        return is_reserved_for(volume, claim) and not mismatch(volume, claim, reserved=True)
    if phase_of(volume) != "Available" or mismatch(volume, claim):
        return False
    selector = claim.spec.selector
    return selector is None or label_selector_as_selector(selector).matches(volume.metadata.labels)


# %% book/kubernetes/26_volumes.ipynb#vol-choice
def preference(volume: OpenObject) -> tuple[bool, int, str]:
    """Return a sort key that puts a reserved volume first, and then the smallest."""
    return not claim_key_of(volume), capacity_of(volume).nanos, volume.metadata.name


def find_volume(
    claim: PersistentVolumeClaim, volumes: Iterable[OpenObject], *, delayed: bool = False
) -> OpenObject | None:
    """Return the binder's choice for a PVC: fewest access modes, then reserved, then smallest.

    If binding is ``delayed``, only a volume that is reserved for the PVC is considered.
    """
    candidates = (v for v in volumes if (claim_key_of(v) or not delayed) and is_candidate(v, claim))
    return min(candidates, key=lambda v: (len(access_modes_of(v)), preference(v)), default=None)


# %% book/kubernetes/26_volumes.ipynb#vol-bound
def bound_to(volume: OpenObject, claim: PersistentVolumeClaim) -> OpenObject:
    """Return a volume with a ``claimRef`` to a PVC, or the same object if it already has one."""
    meta = claim.metadata
    if not is_reserved_for(volume, claim):
        volume = with_annotations(volume, {BOUND_BY_CONTROLLER: "yes"})
    elif claim_uid_of(volume):
        return volume
    ref = {"apiVersion": "v1", "kind": claim.KIND, "namespace": meta.namespace, "name": meta.name}
    return with_claim_ref(volume, ref | {"uid": meta.uid, "resourceVersion": meta.resource_version})


# %% book/kubernetes/26_volumes.ipynb#vol-zones
def is_accessible(volume: OpenObject, labels: Labels) -> bool:
    """Return whether a node with these labels satisfies a volume's node affinity."""
    required = (spec_of(volume).get("nodeAffinity") or {}).get("required")
    if required is None:
        return True
    terms = map(parse_term, required.get("nodeSelectorTerms") or ())
    return any(term is not None and term_matches(term, "", labels) for term in terms)


def find_volume_on_node(
    claim: PersistentVolumeClaim, volumes: Iterable[OpenObject], labels: Labels
) -> OpenObject | None:
    """Return the scheduler's choice for a PVC whose pod would run on a node with these labels."""
    candidates = [volume for volume in volumes if is_candidate(volume, claim)]
    reserved = [volume for volume in candidates if claim_key_of(volume)]
    accessible = (volume for volume in reserved or candidates if is_accessible(volume, labels))
    return min(accessible, key=preference, default=None)
