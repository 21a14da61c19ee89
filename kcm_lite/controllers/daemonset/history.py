"""Create a DaemonSet's ControllerRevisions and enforce its revision history limit.

See: upstream ``constructHistory`` and ``cleanupHistory``.
"""

from collections.abc import Iterable
from functools import partial
from typing import Any

from kcm_lite.api.apps import ControllerRevision, DaemonSet
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import AlreadyExists
from kcm_lite.api.meta import controller_of, object_key, replace
from kcm_lite.api.selectors import Selector
from kcm_lite.controllers.daemonset.types import DaemonSetController, decide
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.revisions import (
    REVISION_LABEL,
    Revisions,
    create_or_find,
    holds_template,
    in_order,
    new_revision,
    of_owner,
    renumber,
    revision_data,
    revision_hash,
)


async def claim_revisions(
    dsc: DaemonSetController, ds: DaemonSet, selector: Selector
) -> list[ControllerRevision]:
    """Adopt and release revisions by selector, and return the owned revisions in order."""

    async def patch(revision: ControllerRevision, body: dict[str, Any]) -> None:
        meta, kind = revision.metadata, ControllerRevision
        what = "adopt" if controller_of(revision) is None else "release"
        decide(dsc, ds, what, f"{kind.KIND}/{object_key(revision)}", f"by the selector {selector}")
        await dsc.client.patch(kind, meta.namespace, meta.name, body, patch_type="strategic")

    can_adopt = partial(recheck_deletion_timestamp, dsc.client, ds)
    manager = ControllerRefManager(ds, selector, can_adopt, patch)
    return in_order(await claim_objects(manager, of_owner(dsc.revisions.indexer, ds)))


async def construct_history(
    dsc: DaemonSetController, ds: DaemonSet, revisions: Revisions
) -> tuple[ControllerRevision, list[ControllerRevision]]:
    """Return the current revision, created or renumbered if necessary, and the old revisions."""
    template = ds.spec.template
    revisions = [await _labeled(dsc, revision) for revision in revisions]
    current = [revision for revision in revisions if holds_template(revision, template)]
    old = [revision for revision in revisions if not holds_template(revision, template)]
    number = max((revision.revision for revision in old), default=0) + 1
    if not current:
        return await snapshot(dsc, ds, number), old
    kept = current[-1]
    if kept.revision < number:
        text = f"was revision {kept.revision}, now {number}: its template is in use again"
        decide(dsc, ds, "rollback", f"{kept.KIND}/{object_key(kept)}", text)
        kept = await renumber(dsc.client, kept, number)
    return kept, old


async def _labeled(dsc: DaemonSetController, revision: ControllerRevision) -> ControllerRevision:
    """If a revision has no hash label, use its name as one so that pods can refer to it."""
    meta = revision.metadata
    if REVISION_LABEL in meta.labels:
        return revision
    meta = replace(meta, labels={**meta.labels, REVISION_LABEL: meta.name})
    return await dsc.client.update(replace(revision, metadata=meta))


async def snapshot(dsc: DaemonSetController, ds: DaemonSet, number: int) -> ControllerRevision:
    """Create a ControllerRevision for the current pod template.

    Raises:
        AlreadyExists: The name collides with another revision. The next sync uses a new hash.
    """
    data = revision_data(ds.spec.template, dsc._gates.omit_creation_timestamp)
    digest = revision_hash(data, ds.status.collision_count or 0)
    new = replace(new_revision(ds, number, digest, REVISION_LABEL), data=data)
    if (found := await create_or_find(dsc.client, new)) is not None:
        return found
    meta = ds.metadata
    live = await dsc.client.get(DaemonSet, meta.namespace, meta.name)
    count = live.status.collision_count or 0
    if count == (ds.status.collision_count or 0):
        status = replace(live.status, collision_count=count + 1)
        await dsc.client.update_status(replace(live, status=status))
    raise AlreadyExists(f'controllerrevisions.apps "{new.metadata.name}" already exists')


async def cleanup_history(
    dsc: DaemonSetController, ds: DaemonSet, old: Revisions, pods: Iterable[Pod]
) -> None:
    """Delete the oldest unused revisions until ``revisionHistoryLimit`` is met."""
    limit = 10 if ds.spec.revision_history_limit is None else ds.spec.revision_history_limit
    if len(old) <= limit:
        return
    live = {pod.metadata.labels.get(REVISION_LABEL) for pod in pods}
    unused = [r for r in old if r.metadata.labels.get(REVISION_LABEL) not in live]
    for revision in unused[: len(old) - limit]:
        meta, subject = revision.metadata, f"{revision.KIND}/{object_key(revision)}"
        decide(dsc, ds, "clean up", subject, f"{len(old)} old revisions, limit {limit}")
        await dsc.client.delete(ControllerRevision, meta.namespace, meta.name)
