# Generated from book/kubernetes/15_revisions_and_scaling.ipynb by tools/tangle.py; edit it there.

"""Clean up old ReplicaSets, and roll back to an earlier revision.

See: chapter *Revisions and scaling*; upstream ``rollback.go`` and ``cleanupDeployment``.
"""

from collections.abc import Iterable
from functools import cmp_to_key

from kcm_lite.api.apps import ROLLBACK_TO, Deployment, ReplicaSet
from kcm_lite.api.errors import NotFound
from kcm_lite.api.golang import parse_int, quote
from kcm_lite.api.meta import replace
from kcm_lite.controllers.deployment.limits import UNLIMITED, age, wanted
from kcm_lite.controllers.deployment.revisions import NOT_COPIED, last_revision, revision
from kcm_lite.controllers.deployment.sets import get_all_replica_sets_and_sync_revision
from kcm_lite.controllers.deployment.templates import HASH_LABEL, equal_ignore_hash
from kcm_lite.controllers.deployment.types import DeploymentController, SyncState, decide


# %% book/kubernetes/15_revisions_and_scaling.ipynb#e488a8d5
async def cleanup_deployment(
    dc: DeploymentController, d: Deployment, old: Iterable[ReplicaSet]
) -> None:
    """Delete empty ReplicaSets that exceed the history limit, lowest revision first.

    Raises:
        StatusError: A deletion was rejected. The next sync handles the remaining ReplicaSets.
    """
    limit = d.spec.revision_history_limit
    if limit is None or limit == UNLIMITED:
        return
    alive = by_revision(rs for rs in old if rs.metadata.deletion_timestamp is None)
    for rs in alive[: max(len(alive) - limit, 0)]:
        observed = rs.metadata.generation <= rs.status.observed_generation
        if wanted(rs) or rs.status.replicas or not observed:
            continue
        decide(dc, d, "clean up", rs, f"{len(alive)} old ReplicaSets, limit {limit}")
        try:
            await dc.client.delete(ReplicaSet, rs.metadata.namespace, rs.metadata.name)
        except NotFound:
            continue


def by_revision(sets: Iterable[ReplicaSet]) -> list[ReplicaSet]:
    """Sort by revision, falling back to age when revisions are equal or invalid."""

    def compare(a: ReplicaSet, b: ReplicaSet) -> int:
        a_revision = revision(a)
        b_revision = revision(b)
        if a_revision is None or b_revision is None or a_revision == b_revision:
            return -1 if age(a) < age(b) else 1
        return a_revision - b_revision

    return sorted(sets, key=cmp_to_key(compare))


# %% book/kubernetes/15_revisions_and_scaling.ipynb#da8319fd
def rollback_to(d: Deployment) -> int | None:
    """Return the requested revision (0 for the previous one), or None if there is no request."""
    text = d.metadata.annotations.get(ROLLBACK_TO)
    try:
        return parse_int(text) if text else None
    except ValueError:
        return None


async def rollback(dc: DeploymentController, view: SyncState, wish: int) -> None:
    """Roll back to revision ``wish`` if possible, and remove the rollback annotation either way."""
    new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=True)
    sets = old if new is None else [*old, new]
    wish, called = wish or last_revision(sets), quote(view.d.metadata.name)
    target = next((rs for rs in sets if wish and revision(rs) == wish), None)
    if target is None:
        which = "the revision to rollback to" if wish else "last revision"
        warn(dc, view.d, "DeploymentRollbackRevisionNotFound", f"Unable to find {which}.")
        await dc.client.update(without_rollback_annotation(view.d))
    elif await _rollback_to_template(dc, view, target):
        done = f"Rolled back deployment {called} to revision {wish}"
        dc.recorder.event(view.d, "Normal", "DeploymentRollback", done)


async def _rollback_to_template(dc: DeploymentController, view: SyncState, rs: ReplicaSet) -> bool:
    """Write the Deployment with a ReplicaSet's template. Return whether the template changed."""
    changed = not equal_ignore_hash(view.d.spec.template, rs.spec.template)
    if changed:
        view.d = rolled_back(view.d, rs)
        decide(dc, view.d, "rollback", rs, f"restoring the pod template of revision {revision(rs)}")
    else:
        name = quote(view.d.metadata.name)
        message = f"The rollback revision contains the same template as current deployment {name}"
        warn(dc, view.d, "DeploymentRollbackTemplateUnchanged", message)
    await dc.client.update(without_rollback_annotation(view.d))
    return changed


# %% book/kubernetes/15_revisions_and_scaling.ipynb#fbbb1921
def rolled_back(d: Deployment, rs: ReplicaSet) -> Deployment:
    """Return the Deployment with the template and annotations of an old ReplicaSet."""
    template_meta = rs.spec.template.metadata
    labels = {k: v for k, v in template_meta.labels.items() if k != HASH_LABEL}
    template = replace(rs.spec.template, metadata=replace(template_meta, labels=labels))
    own = {k: v for k, v in d.metadata.annotations.items() if k in NOT_COPIED}
    copied = {k: v for k, v in rs.metadata.annotations.items() if k not in NOT_COPIED}
    meta = replace(d.metadata, annotations={**own, **copied})
    return replace(d, metadata=meta, spec=replace(d.spec, template=template))


def without_rollback_annotation(d: Deployment) -> Deployment:
    """Return the Deployment without the annotation that asks for a rollback."""
    kept = {k: v for k, v in d.metadata.annotations.items() if k != ROLLBACK_TO}
    return replace(d, metadata=replace(d.metadata, annotations=kept))


def warn(dc: DeploymentController, d: Deployment, reason: str, message: str) -> None:
    """Record a warning event that explains why the rollback was skipped."""
    decide(dc, d, "rollback", d, f"skipped: {message}")
    dc.recorder.event(d, "Warning", reason, message)
