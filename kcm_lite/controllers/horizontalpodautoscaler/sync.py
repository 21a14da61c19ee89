"""The HPA control loop, which reads metrics and scales the target every 15 seconds by default.

See: chapter *Autoscaling*; upstream ``pkg/controller/podautoscaler``.
"""

from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler, MetricStatus, Scale
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import object_key, replace
from kcm_lite.api.objects.conditions import has_condition
from kcm_lite.client.cache import Tombstone, key_of
from kcm_lite.client.clientset import get_scale, update_scale
from kcm_lite.controllers.horizontalpodautoscaler.behavior import Bounds, normalize, note_scaling
from kcm_lite.controllers.horizontalpodautoscaler.calculator import StartUp
from kcm_lite.controllers.horizontalpodautoscaler.metrics import (
    MetricFailure,
    failure_text,
    propose,
)
from kcm_lite.controllers.horizontalpodautoscaler.status import (
    ABLE_TO_SCALE,
    SCALING_ACTIVE,
    SCALING_LIMITED,
    report_failure,
    set_condition,
    set_replicas,
    update_status,
)
from kcm_lite.controllers.horizontalpodautoscaler.target import find_pods, read_target, target_kind
from kcm_lite.controllers.horizontalpodautoscaler.types import (
    AGENT,
    DEFAULT,
    START_UP,
    HorizontalController,
    Memory,
    Sample,
    Settings,
    SyncState,
    decide,
)
from kcm_lite.controllers.setup.gates import AutoscalerGates
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.retry import retry_on_conflict


class _Recommendation(NamedTuple):
    """A desired replica count, its reason and the current metric values."""

    replicas: int
    reason: str = ""
    metrics: tuple[MetricStatus, ...] = ()


async def reconcile_autoscaler(hc: HorizontalController, hpa: HorizontalPodAutoscaler) -> None:
    """Evaluate an HPA's metrics once, and scale the target if necessary.

    Raises:
        ValueError: The metrics produced no recommendation. The next sync retries.
        StatusError: The target's scale could not be read, or a write was rejected.
    """
    state = await read_target(hc, hpa)
    memory = hc.memory.setdefault(object_key(hpa), Memory())
    current = state.scale.spec.replicas
    if not memory.recommendations:
        memory.recommendations.append(Sample(hc.clock.time(), current))
    try:
        recommended = await _desired_replicas(hc, state, memory)
    except ValueError as error:
        await report_failure(hc, hpa, state.hpa)
        hc.recorder.event(state.hpa, "Warning", "FailedComputeMetricsReplicas", str(error))
        raise
    rescaled = recommended.replicas != current
    if rescaled:
        await rescale(hc, hpa, state, recommended)
        note_scaling(memory, hpa.spec.behavior, current, recommended.replicas, hc.clock.time())
    set_replicas(hc, state, recommended.replicas, recommended.metrics, rescaled=rescaled)
    await update_status(hc, hpa, state.hpa)


async def _desired_replicas(
    hc: HorizontalController, view: SyncState, memory: Memory
) -> _Recommendation:
    """Return the desired replica count after applying the bounds and scaling behavior."""
    spec, current = view.hpa.spec, view.scale.spec.replicas
    minimum = 1 if spec.min_replicas is None else spec.min_replicas
    if current == 0 and not _scales_from_zero(hc, view.hpa):
        message = "scaling is disabled since the replica count of the target is zero"
        set_condition(hc, view, SCALING_ACTIVE, False, "ScalingDisabled", message)
        if not hc.gates.scale_to_zero:
            _remove_scaled_to_zero(view)
        return _Recommendation(0)
    if current > spec.max_replicas:
        return _Recommendation(
            spec.max_replicas, "Current number of replicas above Spec.MaxReplicas"
        )
    below_minimum = "Current number of replicas below Spec.MinReplicas"
    if 0 < current < minimum:
        return _Recommendation(minimum, below_minimum)
    proposed = await _compute_replicas_for_metrics(hc, view)
    reason = f"{proposed.reason} above target"
    if proposed.replicas < current:
        reason = "All metrics below target"
    found = normalize(
        memory,
        spec.behavior,
        Bounds(current, minimum, spec.max_replicas),
        proposed.replicas,
        hc.clock.time(),
        hc.settings.downscale_stabilization,
    )
    set_condition(hc, view, ABLE_TO_SCALE, True, *found.stabilized)
    set_condition(hc, view, SCALING_LIMITED, found.is_limited, *found.limited)
    if found.replicas < minimum:  # minReplicas was raised while the workload had no replicas
        return _Recommendation(
            minimum, reason if proposed.replicas else below_minimum, proposed.metrics
        )
    if found.replicas == current != proposed.replicas:
        cause = found.limited if found.is_limited else found.stabilized
        decide(hc, view.hpa, "hold", f"{proposed.replicas} instead of {current} pods: {cause[1]}")
    return _Recommendation(found.replicas, reason, proposed.metrics)


_SCALED_TO_ZERO = "ScaledToZero"


def _scales_from_zero(hc: HorizontalController, hpa: HorizontalPodAutoscaler) -> bool:
    """Whether this HPA removed the last replica. A user who does so pauses autoscaling."""
    return hc.gates.scale_to_zero and has_condition(hpa, _SCALED_TO_ZERO)


def _set_scaled_to_zero(hc: HorizontalController, view: SyncState, replicas: int) -> None:
    """Record whether a successful scale update removed the last replica."""
    if not hc.gates.scale_to_zero:
        _remove_scaled_to_zero(view)
    elif replicas == 0:
        message = "the HPA controller scaled the workload to zero"
        set_condition(hc, view, _SCALED_TO_ZERO, True, "ScaledToZero", message)
    else:
        message = "the HPA controller did not scale the workload to zero"
        set_condition(hc, view, _SCALED_TO_ZERO, False, "NotScaledToZero", message)


def _remove_scaled_to_zero(view: SyncState) -> None:
    others = tuple(c for c in view.hpa.status.conditions if c.type != _SCALED_TO_ZERO)
    view.hpa = replace(view.hpa, status=replace(view.hpa.status, conditions=others))


async def _compute_replicas_for_metrics(
    hc: HorizontalController, view: SyncState
) -> _Recommendation:
    """Return the highest replica count that any metric recommends, and that metric's name.

    Failed metrics are tolerated unless the remaining metrics recommend scaling down.

    Raises:
        ValueError: There are not enough valid metrics to make a recommendation.
    """
    try:
        find_pods(hc, view)
    except ValueError:
        set_replicas(hc, view, None, ())
        raise
    specs, best = view.hpa.spec.metrics, _Recommendation(0)
    statuses, failures = list[MetricStatus](), list[MetricFailure]()
    first = ""
    for metric in specs:
        try:
            found = await propose(hc, view, metric)
        except MetricFailure as failure:
            first = first or failure_text(metric, failure)
            hc.recorder.event(view.hpa, "Warning", failure.reason, str(failure))
            failures.append(failure)
            statuses.append(MetricStatus())
            continue
        statuses.append(found.status)
        if not best.replicas or found.replicas > best.replicas:
            best = _Recommendation(found.replicas, found.name)
    if failures and (len(failures) == len(specs) or best.replicas < view.scale.spec.replicas):
        message = f"the HPA was unable to compute the replica count: {failures[0]}"
        set_condition(hc, view, SCALING_ACTIVE, False, failures[0].reason, message)
        set_replicas(hc, view, None, statuses)
        count = f"{len(failures)} invalid out of {len(specs)}"
        raise ValueError(f"invalid metrics ({count}), first error is: {first}")
    message = f"the HPA was able to successfully calculate a replica count from {best.reason}"
    set_condition(hc, view, SCALING_ACTIVE, True, "ValidMetricFound", message)
    return best._replace(metrics=tuple(statuses))


TRIES, PAUSE = 5, 0.01
"""The number of attempts for a scale update that conflicts, and the seconds between attempts."""


async def rescale(
    hc: HorizontalController, old: HorizontalPodAutoscaler, view: SyncState, wish: _Recommendation
) -> None:
    """Update the target's replica count through its scale subresource."""
    scale: Scale = view.scale

    async def attempt(retrying: bool) -> None:
        nonlocal scale
        kind, meta = target_kind(view.hpa, hc.kinds), scale.metadata
        if retrying:
            with suppress(StatusError, OSError):  # the update reports the error
                scale = await get_scale(hc.client, kind, meta.namespace, meta.name)
        spec = replace(scale.spec, replicas=wish.replicas)
        await update_scale(hc.client, kind, replace(scale, spec=spec))

    try:
        await retry_on_conflict(hc.clock, [PAUSE] * (TRIES - 1), attempt)
    except (StatusError, OSError) as error:
        text = f"New size: {wish.replicas}; reason: {wish.reason}; error: {error}"
        hc.recorder.event(view.hpa, "Warning", "FailedRescale", text)
        message = f"the HPA controller was unable to update the target scale: {error}"
        set_condition(hc, view, ABLE_TO_SCALE, False, "FailedUpdateScale", message)
        set_replicas(hc, view, None, wish.metrics)
        await report_failure(hc, old, view.hpa)
        raise
    message = f"the HPA controller was able to update the target scale to {wish.replicas}"
    set_condition(hc, view, ABLE_TO_SCALE, True, "SucceededRescale", message)
    _set_scaled_to_zero(hc, view, wish.replicas)
    text = f"New size: {wish.replicas}; reason: {wish.reason}"
    hc.recorder.event(view.hpa, "Normal", "SuccessfulRescale", text)
    change = f"{view.scale.spec.replicas} -> {wish.replicas}"
    decide(hc, view.hpa, "scale", f"{change}: {wish.reason}")


# ---- periodic sync


class FixedItemIntervalRateLimiter:
    """A rate limiter that delays every key by the same interval, even after a failed sync."""

    def __init__(self, interval: float) -> None:
        self.interval = interval

    def when(self, item: str) -> float:
        """Return the interval in seconds."""
        return self.interval

    def forget(self, item: str) -> None:
        """Do nothing, because this rate limiter keeps no per-key state."""

    def num_requeues(self, item: str) -> int:
        """Return 0, because this rate limiter does not count requeues."""
        return 0


async def sync(hc: HorizontalController, key: str) -> None:
    """Sync one HPA. It is requeued after the sync period whether or not the sync succeeds."""
    hc._consistency.ensure_ready(key)
    hpa = hc.autoscalers.indexer.get(key)
    if hpa is None:
        hc.memory.pop(key, None)
        return
    await reconcile_autoscaler(hc, hpa)
    hc.queue.add_rate_limited(key)


PREFIX = "horizontal-pod-autoscaler"


def _settings(context: ControllerContext) -> Settings:
    def setting(name: str, default: float) -> float:
        return context.setting(f"{PREFIX}-{name}", default)

    return Settings(
        sync_period=setting("sync-period", DEFAULT.sync_period),
        downscale_stabilization=setting("downscale-stabilization", DEFAULT.downscale_stabilization),
        tolerance=setting("tolerance", DEFAULT.tolerance),
        start_up=StartUp(
            setting("cpu-initialization-period", START_UP.cpu_initialization),
            setting("initial-readiness-delay", START_UP.initial_readiness),
        ),
    )


def build(context: ControllerContext) -> Run:
    """Build the HorizontalPodAutoscaler controller."""
    settings = _settings(context)
    limiter = FixedItemIntervalRateLimiter(settings.sync_period)
    loop = ControlLoop(context, AGENT, queue="horizontalpodautoscaler", limiter=limiter)
    autoscalers, gates = loop.informer(HorizontalPodAutoscaler), context.gates.of(AutoscalerGates)
    caches = {HorizontalPodAutoscaler.KIND: lambda: autoscalers.last_resource_version}
    hc = HorizontalController(
        client=loop.client,
        recorder=loop.recorder,
        metrics=context.resource_metrics,
        autoscalers=autoscalers,
        pods=loop.informer(Pod),
        queue=loop.queue,
        clock=loop.clock,
        settings=settings,
        gates=gates,
        kinds=context.kinds,
        trace=loop.trace,
        _consistency=ConsistencyStore(caches if gates.stale_controller_consistency else {}),
    )

    def add(hpa: HorizontalPodAutoscaler, initial: bool = False) -> None:
        enqueue = hc.queue.add if gates.sync_new_immediately else hc.queue.add_rate_limited
        enqueue(object_key(hpa))

    def update(old: HorizontalPodAutoscaler, cur: HorizontalPodAutoscaler) -> None:
        if gates.generation and old.metadata.generation != cur.metadata.generation:
            hc.queue.add(object_key(cur))
        else:  # an immediate sync would let each status update trigger the next sync
            hc.queue.add_rate_limited(object_key(cur))

    def forget(obj: HorizontalPodAutoscaler | Tombstone[HorizontalPodAutoscaler]) -> None:
        # The next sync drops the remaining state, unless the HPA is recreated first.
        if (memory := hc.memory.get(key_of(obj))) is not None:
            memory.selector = None

    autoscalers.add_event_handler(add, update, forget)
    loop.add_workers(partial(sync, hc), context.setting(f"concurrent-{PREFIX}-syncs", 5))
    return loop.run
