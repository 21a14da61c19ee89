"""Read the scale subresource and find the pods of an HPA's target.

See: chapter *Autoscaling*; upstream ``scaleForResourceMappings`` and ``validateAndParseSelector``.
"""

from collections.abc import Iterable
from functools import lru_cache

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object, object_key
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import RESOURCES, Resource
from kcm_lite.api.selectors import SelectorError, parse_selector
from kcm_lite.client.clientset import get_scale
from kcm_lite.client.labelindex import select
from kcm_lite.controllers.horizontalpodautoscaler.calculator import Tolerances
from kcm_lite.controllers.horizontalpodautoscaler.status import (
    ABLE_TO_SCALE,
    SCALING_ACTIVE,
    report_failure,
    set_condition,
    with_condition,
)
from kcm_lite.controllers.horizontalpodautoscaler.types import (
    HorizontalController,
    Memory,
    SyncState,
)
from kcm_lite.reconcile.monitors import refresh_for_scale


async def read_target(hc: HorizontalController, hpa: HorizontalPodAutoscaler) -> SyncState:
    """Read the target's scale."""
    meta, ref = hpa.metadata, hpa.spec.scale_target_ref
    try:
        await refresh_for_scale(hc.kinds, ref.api_version, ref.kind)
        scale = await get_scale(hc.client, target_kind(hpa, hc.kinds), meta.namespace, ref.name)
    except (StatusError, OSError, ValueError) as error:
        hc.recorder.event(hpa, "Warning", "FailedGetScale", str(error))
        message = f"the HPA controller was unable to get the target's current scale: {error}"
        failed = with_condition(hc, hpa, ABLE_TO_SCALE, False, "FailedGetScale", message)
        await report_failure(hc, hpa, failed)
        raise
    message = "the HPA controller was able to get the target's current scale"
    able = with_condition(hc, hpa, ABLE_TO_SCALE, True, "SucceededGetScale", message)
    return SyncState(able, scale, tolerances_of(hc, hpa))


def target_kind(
    hpa: HorizontalPodAutoscaler, kinds: Iterable[Resource] = RESOURCES
) -> type[Object]:
    """Return the kind that an HPA scales, ignoring the version in ``scaleTargetRef``.

    Raises:
        ValueError: There is no such kind.
    """
    ref = hpa.spec.scale_target_ref
    group = ref.api_version.rpartition("/")[0]
    for resource in kinds:
        if (resource.group, resource.kind) == (group, ref.kind):
            return resource.type
    raise ValueError(f'no matches for kind "{ref.kind}" in group "{group}"')


read_selector = lru_cache(maxsize=1024)(parse_selector)
"""Parses a selector. Results are cached because a target has the same selector in every sync."""


def find_pods(hc: HorizontalController, view: SyncState) -> None:
    """Find the target's pods.

    Raises:
        ValueError: The selector is missing or invalid, or another HPA selects the same pods.
    """
    meta, text = view.hpa.metadata, view.scale.status.selector
    try:
        selector = read_selector(text)
    except SelectorError as error:
        message = "couldn't convert selector into a corresponding internal selector object"
        raise _unusable(hc, view, "InvalidSelector", f"{message}: {error}") from error
    if not text:
        hc.recorder.event(view.hpa, "Warning", "SelectorRequired", "selector is required")
        message = "the HPA target's scale is missing a selector"
        set_condition(hc, view, SCALING_ACTIVE, False, "InvalidSelector", message)
        raise ValueError("selector is required")
    key = object_key(view.hpa)
    hc.memory.setdefault(key, Memory()).selector = selector
    pods = select(hc.pods.indexer, meta.namespace, selector)
    overlapping = [
        other
        for other, memory in hc.memory.items()
        if other.partition("/")[0] == meta.namespace and memory.selector is not None
        if any(memory.selector.matches(pod.metadata.labels) for pod in pods)
    ]
    if len(overlapping) > 1:
        message = (
            f"pods by selector {text} are controlled by multiple HPAs: [{' '.join(overlapping)}]"
        )
        raise _unusable(hc, view, "AmbiguousSelector", message)
    view.selector, view.pods = selector, pods


def _unusable(hc: HorizontalController, state: SyncState, reason: str, message: str) -> ValueError:
    hc.recorder.event(state.hpa, "Warning", reason, message)
    set_condition(hc, state, SCALING_ACTIVE, False, reason, message)
    return ValueError(message)


def tolerances_of(hc: HorizontalController, hpa: HorizontalPodAutoscaler) -> Tolerances:
    """Return the HPA's tolerances, falling back to the controller manager's flag."""
    out = Tolerances(hc.settings.tolerance, hc.settings.tolerance)
    behavior = hpa.spec.behavior
    if behavior is None or not hc.gates.configurable_tolerance:
        return out
    for name, rules in (("down", behavior.scale_down), ("up", behavior.scale_up)):
        if rules is not None and rules.tolerance is not None:
            out = out._replace(**{name: _as_float(rules.tolerance)})
    return out


def _as_float(amount: str | int | float) -> float:
    """Convert a quantity exactly as Go does, since rounding matters at a tolerance boundary."""
    nanos = min(parse_quantity(amount).nanos, 10**308)  # a quantity can exceed a float
    unit = next(unit for unit in (10**9, 10**6, 10**3, 1) if nanos % unit == 0)
    return (nanos // unit) * (unit / 10**9)
