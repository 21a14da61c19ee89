# Generated from book/kubernetes/14_deployment_status.ipynb by tools/tangle.py; edit it there.

"""Find, create and scale the ReplicaSets of a Deployment.

See: chapter *Deployment status and the progress deadline*; upstream
``pkg/controller/deployment/sync.go``.
"""

from collections.abc import Sequence
from contextlib import suppress

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.errors import AlreadyExists, StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import controller_of, replace
from kcm_lite.controllers.deployment.limits import wanted
from kcm_lite.controllers.deployment.revisions import (
    REVISION,
    next_revision,
    replicas_annotations,
    set_deployment_revision,
    set_new_replica_set_annotations,
)
from kcm_lite.controllers.deployment.status import (
    CREATE_FAILED,
    FOUND,
    NEW,
    PROGRESSING,
    condition,
    find_condition,
    has_progress_deadline,
    with_condition,
)
from kcm_lite.controllers.deployment.templates import (
    equal_ignore_hash,
    find_new_replica_set,
    find_old_replica_sets,
    new_replica_set,
)
from kcm_lite.controllers.deployment.types import DeploymentController, SyncState, decide
from kcm_lite.reconcile.podcontrol import is_namespace_terminating


# %% book/kubernetes/14_deployment_status.ipynb#5b8fff99
async def get_all_replica_sets_and_sync_revision(
    dc: DeploymentController, view: SyncState, *, create: bool
) -> tuple[ReplicaSet | None, list[ReplicaSet]]:
    """Return the new and old ReplicaSets, ensuring that the new one has the highest revision.

    Args:
        create: Create the new ReplicaSet if it is missing. Otherwise None is returned in its place.

    Raises:
        StatusError: A write was rejected.
    """
    new = find_new_replica_set(view.d, view.sets)
    old = find_old_replica_sets(new, view.sets)
    new = await _get_new_replica_set(dc, view, new, old, create=create)
    return new, old


async def _get_new_replica_set(
    dc: DeploymentController,
    view: SyncState,
    existing: ReplicaSet | None,
    old: list[ReplicaSet],
    *,
    create: bool,
) -> ReplicaSet | None:
    number = next_revision(old)
    if existing is not None:
        return await update_new_replica_set(dc, view, existing, number)
    if create:
        return await create_new_replica_set(dc, view, old, number)
    return None


# %% book/kubernetes/14_deployment_status.ipynb#1d132605
async def update_new_replica_set(
    dc: DeploymentController, view: SyncState, rs: ReplicaSet, number: str
) -> ReplicaSet:
    """Update the ReplicaSet's revision, annotations and minReadySeconds, then the Deployment.

    Each call writes at most one of the two objects. Writing the ReplicaSet triggers another sync.
    """
    d = view.d
    annotations, changed = set_new_replica_set_annotations(d, rs, number, exists=True)
    if annotations is not rs.metadata.annotations:
        rs = replace(rs, metadata=replace(rs.metadata, annotations=annotations))
    if changed or rs.spec.min_ready_seconds != d.spec.min_ready_seconds:
        spec = replace(rs.spec, min_ready_seconds=d.spec.min_ready_seconds)
        return await dc.client.update(replace(rs, spec=spec))
    view.d = set_deployment_revision(d, annotations.get(REVISION, ""))
    if has_progress_deadline(d) and find_condition(d.status, PROGRESSING) is None:
        note(dc, view, "True", FOUND, f"Found new replica set {quote(rs.metadata.name)}")
    if view.d is not d:
        await dc.client.update_status(view.d)
    return rs


def note(dc: DeploymentController, view: SyncState, status: str, reason: str, message: str) -> None:
    """Set the Progressing condition on this sync's copy of the Deployment."""
    change = condition(dc.clock.timestamp(), PROGRESSING, status, reason, message)
    view.d = replace(view.d, status=with_condition(view.d.status, change))


# %% book/kubernetes/14_deployment_status.ipynb#e5ea4cad
async def create_new_replica_set(
    dc: DeploymentController, view: SyncState, old: Sequence[ReplicaSet], number: str
) -> ReplicaSet:
    """Create the ReplicaSet for the Deployment's template, with the revision ``number``.

    ``view.d`` gets that revision and, if it has a progress deadline, a condition for the creation.

    Raises:
        AlreadyExists: Another ReplicaSet has the same name. The next sync tries a different one.
        StatusError: Creating the ReplicaSet or updating the status failed.
    """
    d = view.d
    rs = new_replica_set(d, old)
    annotations, _ = set_new_replica_set_annotations(d, rs, number, exists=False)
    rs = replace(rs, metadata=replace(rs.metadata, annotations=annotations))

    try:
        stored = await dc.client.create(rs)
    except AlreadyExists as error:  # an earlier sync has created it, or the hash collides
        stored = await own_or_collide(dc, view, rs.metadata.name, error)
        view.d = set_deployment_revision(d, number)
    except (StatusError, OSError) as error:
        await report_create_failure(dc, view, rs, error)
        raise
    else:
        name = stored.metadata.name
        if wanted(rs) > 0:
            record_scaling_event(dc, d, name, 0, wanted(rs), _created=True)
        decide(dc, d, "create", stored, f"new pod template; initial replica count {wanted(rs)}")
        view.d = set_deployment_revision(d, number)
        if has_progress_deadline(d):
            message = f"Created new replica set {quote(name)}"
            note(dc, view, "True", NEW, message)  # sets the Progressing condition in view.d

    if view.d is not d:  # set_deployment_revision returns d itself if it has that revision
        await dc.client.update_status(view.d)
    return stored


# %% book/kubernetes/14_deployment_status.ipynb#303e906a
async def own_or_collide(
    dc: DeploymentController, view: SyncState, name: str, error: AlreadyExists
) -> ReplicaSet:
    """Return the existing ReplicaSet if its owner and template match, or record a collision.

    Raises:
        NotFound: The ReplicaSet is not in the informer cache yet.
        AlreadyExists: There is a hash collision, so ``error`` is raised again.
    """
    d = view.d
    rs = dc.sets.lister().get(d.metadata.namespace, name)
    ref = controller_of(rs)
    mine = ref is not None and ref.uid == d.metadata.uid
    if mine and equal_ignore_hash(d.spec.template, rs.spec.template):
        return rs
    count = (d.status.collision_count or 0) + 1
    decide(dc, d, "collision", rs, f"the name is taken; retrying with collisionCount {count}")
    with suppress(StatusError, OSError):
        await dc.client.update_status(replace(d, status=replace(d.status, collision_count=count)))
    raise error


# %% book/kubernetes/14_deployment_status.ipynb#db9583de
async def report_create_failure(
    dc: DeploymentController, view: SyncState, rs: ReplicaSet, error: Exception
) -> None:
    """Report a failure to create the ReplicaSet in the Deployment's status and in an event."""
    if is_namespace_terminating(error):
        return
    text = f"Failed to create new replica set {quote(rs.metadata.name)}: {error}"
    if has_progress_deadline(view.d):
        note(dc, view, "False", CREATE_FAILED, text)
        with suppress(StatusError, OSError):
            await dc.client.update_status(view.d)
    dc.recorder.event(view.d, "Warning", CREATE_FAILED, text)


# %% book/kubernetes/14_deployment_status.ipynb#f9b22fa2
async def scale_replica_set(
    dc: DeploymentController,
    d: Deployment,
    rs: ReplicaSet,
    size: int,
    why: str,
    *,
    force: bool = False,
) -> ReplicaSet:
    """Scale a ReplicaSet, and annotate it with the Deployment's replica counts.

    Args:
        why: The reason to record in the trace.
        force: Update the annotations even if the ReplicaSet's replica count is unchanged.

    Returns:
        The ReplicaSet after any update.

    Raises:
        StatusError: The write was rejected.
    """
    current, meta = wanted(rs), rs.metadata
    annotations = {**meta.annotations, **replicas_annotations(d)}
    if current == size and not (force and annotations != meta.annotations):
        return rs
    changed = replace(meta, annotations=annotations)
    spec = rs.spec if current == size else replace(rs.spec, replicas=size)
    updated = await dc.client.update(replace(rs, metadata=changed, spec=spec))
    if current != size:
        record_scaling_event(dc, d, meta.name, current, size)
        decide(dc, d, "scale", rs, f"from {current} to {size}: {why}")
    return updated


# %% book/kubernetes/14_deployment_status.ipynb#e8c52ff1
def record_scaling_event(
    dc: DeploymentController, d: Deployment, name: str, have: int, size: int, _created: bool = False
) -> None:
    """Record a ScalingReplicaSet event; ``_created`` means that the ReplicaSet is new."""
    way = "up" if have < size else "down"
    if dc.gates.scaled_from and dc.gates._previous_count_first:
        since = f"from {have} to {size}"
    elif dc.gates.scaled_from and not _created:
        since = f"to {size} from {have}"
    else:
        since = f"to {size}"
    dc.recorder.event(d, "Normal", "ScalingReplicaSet", f"Scaled {way} replica set {name} {since}")
