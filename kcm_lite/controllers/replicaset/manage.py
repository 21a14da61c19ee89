# Generated from book/kubernetes/09_replicaset_in_depth.ipynb by tools/tangle.py; edit it there.

"""Create or delete pods to reach the desired replica count, and set expectations for them.

See: chapter *ReplicaSet in depth*; upstream ``manageReplicas``.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from kcm_lite.api.core import Pod, PodTemplateSpec
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.api.selectors import SelectorError
from kcm_lite.client.cache import CONTROLLER_UID_INDEX
from kcm_lite.client.labelindex import matching
from kcm_lite.controllers.replicaset.types import Found, ReplicaSetController, W, decide
from kcm_lite.reconcile.podcontrol import is_namespace_terminating, new_controller_ref
from kcm_lite.reconcile.podtally import ACTIVE
from kcm_lite.reconcile.podutil import filter_active_pods, filter_pods_by_owner
from kcm_lite.reconcile.slowstart import SLOW_START_INITIAL_BATCH_SIZE, slow_start_batch
from kcm_lite.reconcile.victims import (
    Candidate,
    VictimRules,
    age_ratios,
    reason,
    select_pods_to_delete,
)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#d31eb2d6
async def manage_replicas(rsc: ReplicaSetController[W], rs: W, found: Found) -> Exception | None:
    """Create missing pods or delete surplus pods; return the first error, if any."""
    active = found.count(ACTIVE)
    desired = rs.spec.replicas or 0
    if active < desired:
        missing = _limit_to_burst(rsc, rs, desired - active)
        return await create_missing(rsc, rs, missing)
    if active > desired:
        surplus = _limit_to_burst(rsc, rs, active - desired)
        return await delete_surplus(rsc, rs, _active_pods(rsc, rs, found), surplus)
    return None


# %% book/kubernetes/09_replicaset_in_depth.ipynb#29698f66
async def create_missing(rsc: ReplicaSetController[W], rs: W, count: int) -> Exception | None:
    """Create ``count`` pods with slow start; return the first error, if any."""
    key, ref = object_key(rs), new_controller_ref(rs)
    template = rs.spec.template or PodTemplateSpec()
    rsc.expectations.expect_creations(key, count)
    left = count

    async def create() -> None:
        try:
            await rsc.pod_control.create_pods(rs.metadata.namespace, template, rs, ref)
        except (StatusError, OSError) as error:
            if not is_namespace_terminating(error):
                raise

    def report(size: int, failures: int) -> None:
        nonlocal left
        left -= size
        end = f", {failures} failed: {left} more skipped" if failures else ""
        decide(rsc, key, "batch", key, f"{size} of {count} pods{end}", (size, failures))

    successes, error = await slow_start_batch(
        count, SLOW_START_INITIAL_BATCH_SIZE, create, on_batch=report
    )
    if successes < count:
        rsc.expectations.lower_expectations(key, count - successes, 0)
    return error


# %% book/kubernetes/09_replicaset_in_depth.ipynb#rs-manage-helpers
def _limit_to_burst(rsc: ReplicaSetController[W], rs: W, count: int) -> int:
    """Return how many of ``count`` pods one sync may create or delete, and trace any cut."""
    if count > rsc.burst_replicas:
        text = f"{count} pods to create or delete, at most {rsc.burst_replicas} per sync"
        decide(rsc, object_key(rs), "burst", object_key(rs), text)
    return min(count, rsc.burst_replicas)


def _active_pods(rsc: ReplicaSetController[W], rs: W, found: Found) -> Sequence[Pod]:
    """Return the active pods, which must be listed if ``found`` has only their counts."""
    if found.pods is not None:
        return found.pods
    return filter_active_pods(filter_pods_by_owner(rsc.pods.indexer, rs, orphans=False))


# %% book/kubernetes/09_replicaset_in_depth.ipynb#00cbb70c
async def delete_surplus(
    rsc: ReplicaSetController[W], rs: W, active: Sequence[Pod], count: int
) -> Exception | None:
    """Delete the ``count`` least useful pods concurrently; return the first error, if any."""
    key = object_key(rs)
    victims = choose_victims(rsc, rs, active, count)
    rsc.expectations.expect_deletions(key, [object_key(pod) for pod in victims])
    errors: list[Exception] = []

    async def delete(pod: Pod) -> None:
        try:
            await rsc.pod_control.delete_pod(rs.metadata.namespace, pod.metadata.name, rs)
        except Exception as error:
            rsc.expectations.deletion_observed(key, object_key(pod))
            if not isinstance(error, NotFound):
                errors.append(error)

    await asyncio.gather(*[delete(pod) for pod in victims])
    return errors[0] if errors else None


# %% book/kubernetes/09_replicaset_in_depth.ipynb#00cbb701
def choose_victims(
    rsc: ReplicaSetController[W], rs: W, active: Sequence[Pod], count: int
) -> list[Pod]:
    """Choose the pods to delete, and record why each ranks before the first pod that is kept."""
    key, now, gates = object_key(rs), rsc.clock.now(), rsc.gates
    rules = VictimRules(
        now, gates.pod_deletion_cost, gates.logarithmic_scale_down, gates.sidecar_restarts
    )

    def explain(order: list[Candidate]) -> None:
        if rsc.metrics is not None:
            for ratio in age_ratios(active, [c.pod for c in order[:count]], now):
                rsc.metrics.age_ratio.observe(ratio)
        if rsc.trace is not None and rsc.trace.detail:
            for victim in order[:count]:
                why = reason(victim, order[count], now)
                decide(rsc, key, "victim", object_key(victim.pod), why.text, why.criterion)

    if count < len(active):
        related = get_indirectly_related_pods(rsc, rs)
    else:
        related = []
        text = f"all {len(active)} pods are deleted, so no ranking is needed"
        decide(rsc, key, "all go", key, text)
    return select_pods_to_delete(active, related, count, rules, explain)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#78c38e52
def get_indirectly_related_pods(rsc: ReplicaSetController[W], rs: W) -> list[Pod]:
    """Return the pods of all ReplicaSets with the same owner; none if ``rs`` has no owner."""
    ref = controller_of(rs)
    if ref is None:
        return []
    related: dict[str, Pod] = {}  # by key, because selectors can overlap
    for sibling in rsc.sets.indexer.by_index(CONTROLLER_UID_INDEX, ref.uid):
        with suppress(SelectorError):
            selector = rsc.kind.selector(sibling)
            related |= matching(rsc.pods.indexer, sibling.metadata.namespace, selector)
    return [*related.values()]
