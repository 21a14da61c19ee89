"""Create a StatefulSet's PersistentVolumeClaims (PVCs) and apply its PVC retention policy.

The controller only sets owner references, and the garbage collector deletes the PVCs. With
``whenDeleted: Delete``, the StatefulSet owns the PVC. With ``whenScaled: Delete``, a pod owns its
PVC once a scale-down is about to remove the pod. See: upstream ``stateful_pod_control.go``,
``updateClaimOwnerRefForSetAndPod``.
"""

from collections.abc import Iterator

from kcm_lite.api.apps import ClaimRetentionPolicy, StatefulSet
from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.errors import AlreadyExists, StatusError
from kcm_lite.api.golang import aggregate
from kcm_lite.api.meta import LabelSelector, Object, OwnerReference, replace
from kcm_lite.controllers.statefulset.identity import claim_name, ordinal, ordinals
from kcm_lite.controllers.statefulset.types import StatefulSetController, decide, wrote
from kcm_lite.reconcile.podcontrol import new_controller_ref

RETAIN, DELETE = "Retain", "Delete"
RETAIN_ALL = ClaimRetentionPolicy(when_deleted=RETAIN, when_scaled=RETAIN)


def claims_of(sts: StatefulSet, pod: Pod) -> Iterator[PersistentVolumeClaim]:
    """Yield the desired PVCs for a pod."""
    selector, number = sts.spec.selector or LabelSelector(), ordinal(pod)
    for template in sts.spec.volume_claim_templates:
        meta = replace(
            template.metadata,
            name=claim_name(sts, template.metadata.name, number),
            namespace=sts.metadata.namespace,
            labels={**template.metadata.labels, **selector.match_labels},
        )
        yield PersistentVolumeClaim(metadata=meta, spec=template.spec)


def known(
    ssc: StatefulSetController, sts: StatefulSet, pod: Pod
) -> Iterator[PersistentVolumeClaim]:
    """Yield a pod's PVCs that are in the cache."""
    for template in sts.spec.volume_claim_templates:
        key = f"{sts.metadata.namespace}/{claim_name(sts, template.metadata.name, ordinal(pod))}"
        if (found := ssc.claims.indexer.get(key)) is not None:
            yield found


async def create_claims(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> None:
    """Create a pod's missing PVCs.

    Raises:
        RuntimeError: A PVC could not be created or is being deleted.
    """
    errors: list[str] = []
    existing = {claim.metadata.name: claim for claim in known(ssc, sts, pod)}
    for claim in claims_of(sts, pod):
        name = claim.metadata.name
        if name in existing:
            if existing[name].metadata.deletion_timestamp is not None:
                errors.append(f"pvc {name} is being deleted")
            continue
        error: Exception | None = None
        try:
            wrote(ssc, sts, "persistentvolumeclaims", await ssc.client.create(claim))
        except (StatusError, OSError) as failure:
            error = failure
            errors.append(f"failed to create PVC {name}: {error}")
        if not isinstance(error, AlreadyExists):
            tell_of_claim(ssc, sts, pod, name, error)
    if errors:
        raise RuntimeError(aggregate(errors))


def tell_of_claim(
    ssc: StatefulSetController, sts: StatefulSet, pod: Pod, name: str, error: Exception | None
) -> None:
    """Record an event for a successful or failed PVC creation."""
    where = f"Pod {pod.metadata.name} in StatefulSet {sts.metadata.name}"
    if error is None:
        text = f"Create Claim {name} {where} success"
        ssc.recorder.event(sts, "Normal", "SuccessfulCreate", text)
    else:
        text = f"Create Claim {name} for {where} failed error: {error}"
        ssc.recorder.event(sts, "Warning", "FailedCreate", text)


# --- owners -------------------------------------------------------------------------------------


def policy_of(sts: StatefulSet) -> ClaimRetentionPolicy:
    """Return a StatefulSet's PVC retention policy."""
    return sts.spec.persistent_volume_claim_retention_policy or RETAIN_ALL


def wanted_owner(sts: StatefulSet, pod: Pod) -> Object | None:
    """Return the desired owner of a pod's PVCs, or None if they are retained."""
    policy = policy_of(sts)
    if policy.when_scaled == DELETE and ordinal(pod) not in ordinals(sts):
        return pod
    return sts if policy.when_deleted == DELETE else None


def _means(ref: OwnerReference, obj: Object) -> bool:
    """Whether a reference names an object, or an earlier one of the same name."""
    same_kind = (ref.api_version, ref.kind) == (obj.API_VERSION, obj.KIND)
    return same_kind and ref.name == obj.metadata.name


def _is_stale(claim: PersistentVolumeClaim, obj: Object) -> bool:
    """Whether a claim belongs to an earlier object of the same name."""
    refs = (ref for ref in claim.metadata.owner_references if _means(ref, obj))
    return any(ref.uid != obj.metadata.uid for ref in refs)


def has_unexpected_controller(claim: PersistentVolumeClaim, sts: StatefulSet, pod: Pod) -> bool:
    """Whether another controller owns a PVC that the retention policy would delete."""
    if policy_of(sts) == RETAIN_ALL:
        return False
    return any(
        _is_stale(claim, sts) or _is_stale(claim, pod)
        if _means(ref, sts) or _means(ref, pod)
        else bool(ref.controller)
        for ref in claim.metadata.owner_references
    )


def with_owner(claim: PersistentVolumeClaim, sts: StatefulSet, pod: Pod) -> PersistentVolumeClaim:
    """Return a PVC with the desired owner, or the same object if no change is needed."""
    if _is_stale(claim, sts) or _is_stale(claim, pod):
        return claim  # left to the garbage collector
    refs = claim.metadata.owner_references
    others = tuple(ref for ref in refs if not (_means(ref, sts) or _means(ref, pod)))
    owner = None if has_unexpected_controller(claim, sts, pod) else wanted_owner(sts, pod)
    new = others if owner is None else (*others, new_controller_ref(owner))
    if {(r.uid, r.controller) for r in new} == {(r.uid, r.controller) for r in refs}:
        return claim
    return replace(claim, metadata=replace(claim.metadata, owner_references=new))


def owners_match(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> bool:
    """Whether all of a pod's PVCs have the desired owner."""
    return all(with_owner(claim, sts, pod) is claim for claim in known(ssc, sts, pod))


async def set_owners(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> None:
    """Update the owner references of a pod's PVCs to match the retention policy.

    Raises:
        RuntimeError: A PVC could not be updated.
    """
    for claim in known(ssc, sts, pod):
        name = claim.metadata.name
        if has_unexpected_controller(claim, sts, pod):
            text = (
                f"PersistentVolumeClaim {name} has a conflicting OwnerReference that acts as a"
                " manging controller, the retention policy is ignored for this claim"
            )
            ssc.recorder.event(sts, "Warning", "ConflictingController", text)
        changed = with_owner(claim, sts, pod)
        if changed is claim:
            continue
        owner = wanted_owner(sts, pod)
        outcome = (
            "retained" if owner is None else f"deleted with {owner.KIND}/{owner.metadata.name}"
        )
        decide(ssc, sts, "claim", claim, f"will be {outcome}")
        try:
            wrote(ssc, sts, "persistentvolumeclaims", await ssc.client.update(changed))
        except (StatusError, OSError) as error:
            text = f"could not update claim {name} for delete policy ownerRefs: {error}"
            raise RuntimeError(text) from error


def has_stale_claim(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> bool:
    """Whether a PVC is still owned by an earlier pod of the same name and awaits deletion."""
    if policy_of(sts).when_scaled == RETAIN:
        return False
    return any(_is_stale(claim, pod) for claim in known(ssc, sts, pod))
