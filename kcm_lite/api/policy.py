"""PodDisruptionBudget (PDB) types. See: k8s.io/api ``policy/v1``."""

from collections.abc import Mapping
from datetime import datetime
from typing import ClassVar

from kcm_lite.api.intstr import IntOrString
from kcm_lite.api.meta import Condition, Int32, LabelSelector, Object, Struct, Time, replace
from kcm_lite.api.objects.conditions import find_condition

DISRUPTION_ALLOWED = "DisruptionAllowed"
ENOUGH, TOO_FEW, SYNC_FAILED = "SufficientPods", "InsufficientPods", "SyncFailed"
IF_HEALTHY_BUDGET, ALWAYS_ALLOW = "IfHealthyBudget", "AlwaysAllow"


class PodDisruptionBudgetSpec(Struct, frozen=True, kw_only=True):
    """The pods that a PDB covers, and how many must be available or can be unavailable."""

    min_available: IntOrString | None = None
    selector: LabelSelector | None = None
    max_unavailable: IntOrString | None = None
    unhealthy_pod_eviction_policy: str | None = None


class PodDisruptionBudgetStatus(Struct, frozen=True, kw_only=True):
    """The number of evictions currently allowed, and the pod counts used to calculate it."""

    KEPT: ClassVar[tuple[str, ...]] = (
        "disruptions_allowed",
        "current_healthy",
        "desired_healthy",
        "expected_pods",
    )

    observed_generation: int = 0
    disrupted_pods: Mapping[str, Time] = {}
    disruptions_allowed: Int32 = 0
    current_healthy: Int32 = 0
    desired_healthy: Int32 = 0
    expected_pods: Int32 = 0
    conditions: tuple[Condition, ...] = ()


class PodDisruptionBudget(Object, frozen=True, kw_only=True):
    """Makes the Eviction API deny evictions that would leave too few selected pods healthy."""

    API_VERSION: ClassVar[str] = "policy/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: PodDisruptionBudgetSpec = PodDisruptionBudgetSpec()
    status: PodDisruptionBudgetStatus = PodDisruptionBudgetStatus()


def disruption_condition(status: PodDisruptionBudgetStatus) -> Condition | None:
    """Return a PDB's DisruptionAllowed condition, or None."""
    return find_condition(status.conditions, DISRUPTION_ALLOWED)


def with_condition(
    status: PodDisruptionBudgetStatus, now: datetime, reason: str = "", message: str = ""
) -> PodDisruptionBudgetStatus:
    """Update the DisruptionAllowed condition to match ``disruptionsAllowed``.

    Passing a ``reason`` forces the condition to False.
    """
    allowed = status.disruptions_allowed > 0 and not reason
    before = disruption_condition(status)
    state = "True" if allowed else "False"
    condition = Condition(
        type=DISRUPTION_ALLOWED,
        status=state,
        observed_generation=status.observed_generation,
        last_transition_time=before.last_transition_time
        if before is not None and before.status == state
        else now,
        reason=reason or (ENOUGH if allowed else TOO_FEW),
        message=message,
    )
    rest = tuple(c for c in status.conditions if c.type != DISRUPTION_ALLOWED)
    return replace(status, conditions=(*rest, condition))
