"""Update an HPA's status: replica counts, metrics and conditions.

See: chapter *Autoscaling*; upstream ``setStatus`` and ``setCondition``.
"""

from collections.abc import Iterable
from contextlib import suppress

from kcm_lite.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerStatus,
    MetricStatus,
)
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Condition, object_key, replace
from kcm_lite.api.objects.conditions import set_conditions
from kcm_lite.controllers.horizontalpodautoscaler.types import HorizontalController, SyncState

ABLE_TO_SCALE, SCALING_ACTIVE = "AbleToScale", "ScalingActive"
SCALING_LIMITED = "ScalingLimited"


def set_condition(
    hc: HorizontalController, view: SyncState, kind: str, status: bool, reason: str, message: str
) -> None:
    """Set a condition. Its transition time changes only when its status changes."""
    view.hpa = with_condition(hc, view.hpa, kind, status, reason, message)


def with_condition(
    hc: HorizontalController,
    hpa: HorizontalPodAutoscaler,
    kind: str,
    status: bool,
    reason: str,
    message: str,
) -> HorizontalPodAutoscaler:
    """Return a copy of an HPA with a condition set."""
    new = Condition(type=kind, status=str(status), reason=reason, message=message)
    conditions = set_conditions(hpa.status.conditions, new, hc.clock.timestamp())
    return replace(hpa, status=replace(hpa.status, conditions=conditions))


def set_replicas(
    hc: HorizontalController,
    view: SyncState,
    desired: int | None,
    metrics: Iterable[MetricStatus],
    *,
    rescaled: bool = False,
) -> None:
    """Set the status counts and metrics. If ``desired`` is None, keep the previous value."""
    old = view.hpa.status
    status = HorizontalPodAutoscalerStatus(
        observed_generation=view.hpa.metadata.generation if hc.gates.generation else None,
        current_replicas=view.scale.spec.replicas,
        desired_replicas=old.desired_replicas if desired is None else desired,
        last_scale_time=hc.clock.timestamp() if rescaled else old.last_scale_time,
        current_metrics=tuple(metrics),
        conditions=old.conditions,
    )
    view.hpa = replace(view.hpa, status=status)


async def update_status(
    hc: HorizontalController, old: HorizontalPodAutoscaler, new: HorizontalPodAutoscaler
) -> None:
    """Write the status if it has changed."""
    if new.status == old.status:
        return
    try:
        meta = (await hc.client.update_status(new)).metadata
    except (StatusError, OSError) as error:
        hc.recorder.event(new, "Warning", "FailedUpdateStatus", str(error))
        raise
    hc._consistency.wrote_at(object_key(new), meta.uid, new.KIND, meta.resource_version)


async def report_failure(
    hc: HorizontalController, old: HorizontalPodAutoscaler, new: HorizontalPodAutoscaler
) -> None:
    """Write the status of a failed sync, ignoring errors that would mask the original one."""
    with suppress(StatusError, OSError):
        await update_status(hc, old, new)
