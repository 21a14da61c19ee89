"""PodDisruptionBudget (PDB) checks for the eviction subresource.

The disruption controller computes how many evictions a PDB allows. The API server decrements that
number on each eviction, so that concurrent requests cannot exceed the budget.
See: upstream ``pkg/registry/core/pod/storage/eviction.go``.
"""

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Cause, Forbidden, InternalError, TooManyRequests
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.policy import (
    ALWAYS_ALLOW,
    SYNC_FAILED,
    PodDisruptionBudget,
    PodDisruptionBudgetStatus,
    disruption_condition,
    with_condition,
)
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.apiserver.plugins.chain import write_status
from kcm_lite.apiserver.registry import Registry
from kcm_lite.apiserver.store import listing

VIOLATED = "Cannot evict pod as it would violate the pod's disruption budget."
FREE = ("Pending", "Succeeded", "Failed")
"""Pods in these phases serve no traffic, so they can be evicted without checking a PDB."""

_MAX_DISRUPTED_PODS = 2000
"""The limit on granted evictions that the disruption controller has not yet observed."""


def budgets_of(reg: Registry, pod: Pod) -> list[PodDisruptionBudget]:
    """Return the PDBs that select a pod."""
    meta, out = pod.metadata, []
    for pdb in listing(reg.store.tables[PodDisruptionBudget], meta.namespace):
        assert isinstance(pdb, PodDisruptionBudget)
        try:
            selector = label_selector_as_selector(pdb.spec.selector)
        except SelectorError:
            continue
        if selector.matches(meta.labels):
            out.append(pdb)
    return out


def charge_budget(reg: Registry, pod: Pod) -> None:
    """Charge an eviction to the pod's PDB, if it has one.

    Pending, finished and terminating pods skip this check.

    Raises:
        TooManyRequests: The PDB currently allows no disruptions.
        InternalError: More than one PDB selects the pod.
    """
    if pod.status.phase in FREE or pod.metadata.deletion_timestamp is not None:
        return
    budgets = budgets_of(reg, pod)
    if len(budgets) > 1:
        raise InternalError(
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does"
            " not support."
        )
    for pdb in budgets:
        if not can_ignore_budget(pod, pdb):
            check_and_decrement(reg, pod.metadata.name, pdb)


def can_ignore_budget(pod: Pod, pdb: PodDisruptionBudget) -> bool:
    """Return whether a pod is unready and can be evicted without charging its PDB."""
    if is_ready(pod):
        return False
    status = pdb.status
    return pdb.spec.unhealthy_pod_eviction_policy == ALWAYS_ALLOW or (
        status.current_healthy >= status.desired_healthy > 0
    )


def check_and_decrement(reg: Registry, name: str, pdb: PodDisruptionBudget) -> None:
    """Check that the PDB allows an eviction, and record the eviction in its status."""
    meta, status = pdb.metadata, pdb.status
    if status.observed_generation < meta.generation:
        text = f"The disruption budget {meta.name} is still being processed by the server."
        raise _rejection(text, retry_after=10)
    if len(status.disrupted_pods) > _MAX_DISRUPTED_PODS:
        why = "DisruptedPods map too big - too many evictions not confirmed by PDB controller"
        raise Forbidden(f'poddisruptionbudgets.policy "{meta.name}" is forbidden: {why}')
    if status.disruptions_allowed == 0:
        raise _rejection(denial_reason(meta.name, status))
    now = reg.clock.timestamp()
    status = replace(
        status,
        disruptions_allowed=status.disruptions_allowed - 1,
        disrupted_pods={**status.disrupted_pods, name: now},
    )
    if not status.disruptions_allowed:
        status = with_condition(status, now)
    write_status(reg, pdb, replace(pdb, status=status))


def _rejection(why: str, retry_after: int = 0) -> TooManyRequests:
    """Return the 429 error for a rejected eviction."""
    cause = Cause(reason="DisruptionBudget", message=why)
    return TooManyRequests(VIOLATED, causes=(cause,), retry_after=retry_after)


def denial_reason(name: str, status: PodDisruptionBudgetStatus) -> str:
    """Explain why a PDB allows no evictions."""
    condition = disruption_condition(status)
    reason, message = "", ""
    if condition is not None and condition.status == "False":
        reason, message = condition.reason, condition.message
    text = f"The disruption budget {name} does not allow evicting pods currently"
    if message and reason == SYNC_FAILED:
        return f"{text} because it failed sync: {message}"
    if status.current_healthy <= status.desired_healthy:
        healthy = f"{status.desired_healthy} healthy pods and has {status.current_healthy}"
        return f"The disruption budget {name} needs {healthy} currently"
    return f"{text} ({reason}): {message}" if message else text
