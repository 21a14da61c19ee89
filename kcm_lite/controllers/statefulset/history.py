"""Manage a StatefulSet's ControllerRevisions and enforce its revision history limit.

See: upstream ``getStatefulSetRevisions`` and ``truncateHistory``.
"""

from collections.abc import Iterable
from datetime import datetime

from kcm_lite.api.apps import ControllerRevision, StatefulSet
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.core import Pod
from kcm_lite.api.kinds.defaults import default_pod_template
from kcm_lite.api.meta import controller_of, replace
from kcm_lite.controllers.statefulset.identity import revision_of
from kcm_lite.controllers.statefulset.types import StatefulSetController, SyncState, decide
from kcm_lite.reconcile.refmanager import adoption_patch, recheck_deletion_timestamp
from kcm_lite.reconcile.revisions import (
    Revisions,
    create_or_find,
    holds_template,
    new_revision,
    renumber,
    revision_data,
    revision_hash,
    template_data,
    template_of,
)

HASH_LABEL = "controller.kubernetes.io/hash"


async def adopt_orphan_revisions(
    ssc: StatefulSetController, sts: StatefulSet, revisions: Revisions
) -> None:
    """Adopt revisions that have no controller.

    Raises:
        RuntimeError: The StatefulSet is being deleted or has been recreated, so it cannot adopt.
    """
    orphans = [revision for revision in revisions if controller_of(revision) is None]
    if not orphans:
        return
    try:
        await recheck_deletion_timestamp(ssc.client, sts)
    except RuntimeError as error:
        raise RuntimeError(f"can't adopt ControllerRevisions: {error}") from error
    for orphan in orphans:
        meta = orphan.metadata
        patch = adoption_patch(sts, meta.uid)
        decide(ssc, sts, "adopt", orphan, "has matching labels and no owner")
        await ssc.client.patch(
            ControllerRevision, meta.namespace, meta.name, patch, patch_type="strategic"
        )


async def get_revisions(
    ssc: StatefulSetController, sts: StatefulSet, revisions: Revisions, now: datetime
) -> SyncState:
    """Find the current revision, and find or create the update revision."""
    collisions = sts.status.collision_count or 0
    number = revisions[-1].revision + 1 if revisions else 1
    equal = [revision for revision in revisions if holds_template(revision, sts.spec.template)]
    if equal and equal[-1] is revisions[-1]:
        update = equal[-1]
    elif equal:
        text = f"was revision {equal[-1].revision}, now {number}: its template is in use again"
        decide(ssc, sts, "rollback", equal[-1], text)
        update = await renumber(ssc.client, equal[-1], number)
    elif ssc.gates.semantic_revisions and revisions and _same_after_defaults(revisions[-1], sts):
        update = revisions[-1]
    else:
        update, collisions = await create_revision(ssc, sts, number, collisions)
    name = sts.status.current_revision
    current = next((r for r in revisions if r.metadata.name == name), update)
    if current.metadata.name == update.metadata.name:
        current = update
    return SyncState(sts, current, update, collisions, now)


def _same_after_defaults(revision: ControllerRevision, sts: StatefulSet) -> bool:
    """Whether a revision matches the StatefulSet's template after defaults are applied.

    Without this check, every new API server default would restart the pods of all StatefulSets.
    """
    try:
        template = template_of(revision.data)
    except KeyError, TypeError, DecodeError:
        return False  # the server accepts any object as data
    return template_data(default_pod_template(template)) == template_data(sts.spec.template)


async def create_revision(
    ssc: StatefulSetController, sts: StatefulSet, number: int, collisions: int
) -> tuple[ControllerRevision, int]:
    """Create a revision for the pod template, retrying with a new hash on name collisions."""
    data = revision_data(sts.spec.template, ssc.gates.omit_creation_timestamp)
    while True:
        digest = revision_hash(data, collisions)
        new = replace(new_revision(sts, number, digest, HASH_LABEL), data=data)
        if (found := await create_or_find(ssc.client, new)) is not None:
            return found, collisions
        collisions += 1
        reason = f"the name is taken; retrying with collisionCount {collisions}"
        decide(ssc, sts, "collision", new, reason)


async def truncate_history(
    ssc: StatefulSetController, view: SyncState, pods: Iterable[Pod], revisions: Revisions
) -> None:
    """Delete the oldest unused revisions until ``revisionHistoryLimit`` is met."""
    sts, limit = view.sts, view.sts.spec.revision_history_limit
    live = {view.current.metadata.name, view.update.metadata.name, *map(revision_of, pods)}
    old = [revision for revision in revisions if revision.metadata.name not in live]
    if limit is None or limit < 0 or len(old) <= limit:
        return
    for revision in old[: len(old) - limit]:
        why = f"{len(old)} old revisions, limit {limit}"
        decide(ssc, sts, "clean up", revision, why)
        meta = revision.metadata
        await ssc.client.delete(ControllerRevision, meta.namespace, meta.name)
