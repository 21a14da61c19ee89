# Generated from book/kubernetes/18_owner_references.ipynb by tools/tangle.py; edit it there.

"""Adopt and release objects by managing their controller references.

See: chapter *Owner references*; upstream ``pkg/controller/controller_ref_manager.go``.
"""

import enum
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from kcm_lite.api.errors import Invalid, NotFound, StatusError
from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.selectors import Selector
from kcm_lite.client.clientset import Client

# %% book/kubernetes/18_owner_references.ipynb#4b490daf
T = TypeVar("T", bound=Object)


class Claim(enum.Enum):
    """How a controller should treat an object."""

    MINE = "mine"
    NOT_MINE = "not mine"
    ADOPT = "adopt"
    RELEASE = "release"


# %% book/kubernetes/18_owner_references.ipynb#4e8e31ad
def classify(controller: Object, selector: Selector, obj: Object) -> Claim:
    """Decide whether ``controller`` keeps, ignores, adopts or releases ``obj``, without API calls.

    See: section *Deciding who owns a pod*; upstream ``BaseControllerRefManager.ClaimObject``.
    """
    mine = controller.metadata
    meta = obj.metadata
    owner = controller_of(obj)
    if owner is not None:
        if owner.uid != mine.uid:
            return Claim.NOT_MINE
        if selector.matches(meta.labels):
            return Claim.MINE
        return Claim.NOT_MINE if mine.deletion_timestamp else Claim.RELEASE
    if mine.deletion_timestamp or meta.deletion_timestamp:
        return Claim.NOT_MINE
    if mine.namespace and mine.namespace != meta.namespace:
        return Claim.NOT_MINE
    return Claim.ADOPT if selector.matches(meta.labels) else Claim.NOT_MINE


# %% book/kubernetes/18_owner_references.ipynb#0c2e9a3d
@dataclass(slots=True)
class ControllerRefManager(Generic[T]):
    """Claims objects for one controller during one sync.

    Attributes:
        controller: The owner, for example a ReplicaSet.
        selector: The owner's label selector.
        can_adopt: Checks the live owner, and raises if adoption is unsafe. Called at most once.
        patch: Sends a strategic merge patch to an object.
        finalizers: Added when an object is adopted, removed when it is released.

    See: section *Checking the owner before adoption*; upstream ``PodControllerRefManager``.
    """

    controller: Object
    selector: Selector
    can_adopt: Callable[[], Awaitable[None]]
    patch: Callable[[T, dict[str, Any]], Awaitable[object]]
    finalizers: tuple[str, ...] = ()
    asked: bool = False
    refusal: Exception | None = None


# %% book/kubernetes/18_owner_references.ipynb#298fb95e
async def check_can_adopt(manager: ControllerRefManager[T], obj: Object) -> None:
    """Call ``manager.can_adopt`` the first time, and reuse its result afterwards.

    Raises:
        RuntimeError: Adoption is not allowed. The message identifies the object.
    """
    if not manager.asked:
        manager.asked = True
        try:
            await manager.can_adopt()
        except Exception as error:
            manager.refusal = error
    if manager.refusal is not None:
        meta = obj.metadata
        name = f"{obj.KIND} {meta.namespace}/{meta.name} ({meta.uid})"
        raise RuntimeError(f"can't adopt {name}: {manager.refusal}")


# %% book/kubernetes/18_owner_references.ipynb#ad159dc7
async def recheck_deletion_timestamp(client: Client, owner: Object) -> None:
    """Verify with the API server that ``owner`` exists. Controllers use this as ``can_adopt``.

    Raises:
        RuntimeError: The owner cannot be read, is being deleted, or was deleted or recreated.
    """
    meta, key = owner.metadata, object_key(owner)
    try:
        fresh = await client.get(type(owner), meta.namespace, meta.name)
    except (StatusError, OSError) as error:
        raise RuntimeError(f"can't recheck DeletionTimestamp: {error}") from error
    if fresh.metadata.uid != meta.uid:
        raise RuntimeError(
            f"can't recheck DeletionTimestamp: original {owner.KIND} {key} is gone: "
            f"got uid {fresh.metadata.uid}, wanted {meta.uid}"
        )
    if fresh.metadata.deletion_timestamp is not None:
        when = fresh.metadata.deletion_timestamp
        raise RuntimeError(f"{key} has just been deleted at {when:%Y-%m-%d %H:%M:%S} +0000 UTC")


# %% book/kubernetes/18_owner_references.ipynb#549bfa8f
def adoption_patch(
    controller: Object, uid: str, finalizers: tuple[str, ...] = ()
) -> dict[str, Any]:
    """Return the strategic merge patch that makes ``controller`` own the object ``uid``."""
    reference = {
        "apiVersion": controller.API_VERSION,
        "kind": controller.KIND,
        "name": controller.metadata.name,
        "uid": controller.metadata.uid,
        "controller": True,
        "blockOwnerDeletion": True,
    }
    metadata: dict[str, Any] = {"uid": uid, "ownerReferences": [reference]}
    if finalizers:
        metadata["finalizers"] = list(finalizers)
    return {"metadata": metadata}


def release_patch(
    owners: Iterable[str], uid: str, finalizers: tuple[str, ...] = ()
) -> dict[str, Any]:
    """Return the patch that removes the references to ``owners`` (UIDs) from object ``uid``."""
    gone = [{"$patch": "delete", "uid": owner} for owner in owners]
    metadata: dict[str, Any] = {"uid": uid, "ownerReferences": gone}
    if finalizers:
        metadata["$deleteFromPrimitiveList/finalizers"] = list(finalizers)
    return {"metadata": metadata}


# %% book/kubernetes/18_owner_references.ipynb#a12d914a
class ClaimError(Exception):
    """Some objects could not be adopted or released.

    Attributes:
        errors: The errors, in the order in which they occurred.
        claimed: The objects that were claimed successfully.
    """

    def __init__(self, errors: list[Exception], claimed: list[Any]) -> None:
        texts = list(dict.fromkeys(str(error) for error in errors))
        super().__init__(texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]")
        self.errors = errors
        self.claimed = claimed


# %% book/kubernetes/18_owner_references.ipynb#8e57ae00
async def claim_objects(manager: ControllerRefManager[T], objects: Iterable[T]) -> list[T]:
    """Adopt matching orphans, release objects that no longer match, and return the owned ones.

    Raises:
        ClaimError: At least one adoption or release failed. The error lists the claimed objects.

    See: section *Checking the owner before adoption*; upstream ``ClaimPods``.
    """
    claimed: list[T] = []
    errors: list[Exception] = []
    for obj in objects:
        try:
            if await _claim_object(manager, obj):
                claimed.append(obj)
        except Exception as error:
            errors.append(error)
    if errors:
        raise ClaimError(errors, claimed)
    return claimed


async def _claim_object(manager: ControllerRefManager[T], obj: T) -> bool:
    """Adopt or release one object if necessary, and return whether the controller owns it."""
    claim = classify(manager.controller, manager.selector, obj)
    try:
        if claim is Claim.ADOPT:
            await adopt(manager, obj)
        elif claim is Claim.RELEASE:
            await release(manager, obj)
    except NotFound:
        return False  # the object was deleted, so there is nothing to adopt or release
    return claim in (Claim.MINE, Claim.ADOPT)


# %% book/kubernetes/18_owner_references.ipynb#a742972c
async def adopt(manager: ControllerRefManager[T], obj: T) -> None:
    """Adopt an orphan, after verifying that the owner still exists."""
    await check_can_adopt(manager, obj)
    patch = adoption_patch(manager.controller, obj.metadata.uid, manager.finalizers)
    await manager.patch(obj, patch)


async def release(manager: ControllerRefManager[T], obj: T) -> None:
    """Release an object. Ignore 404 and 422, which mean that another client changed it first."""
    owner = manager.controller.metadata.uid
    try:
        await manager.patch(obj, release_patch([owner], obj.metadata.uid, manager.finalizers))
    except NotFound, Invalid:
        return
