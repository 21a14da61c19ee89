# Generated from book/kubernetes/23_autoscaling.ipynb by tools/tangle.py; edit it there.

"""HPA scaling behavior: stabilization windows and scaling policies.

A stabilization window takes recent recommendations into account, so that brief dips and spikes do
not cause flapping. Scaling policies limit how many pods can be added or removed per period. See:
chapter *Autoscaling*; upstream ``normalizeDesiredReplicas``.
"""

import math
from collections.abc import Iterable
from typing import NamedTuple

from kcm_lite.api.autoscaling import HorizontalPodAutoscalerBehavior, HPAScalingRules
from kcm_lite.controllers.horizontalpodautoscaler.calculator import MAX_INT32, int32
from kcm_lite.controllers.horizontalpodautoscaler.types import Memory, Sample


# %% book/kubernetes/23_autoscaling.ipynb#hpa-record-sample
def _record_sample(samples: list[Sample], sample: Sample, before: float) -> None:
    """Add a sample to the history, overwriting an expired sample if there is one.

    A sample has expired if its timestamp is earlier than the ``before`` argument.
    """
    expired = [i for i, s in enumerate(samples) if s.t < before]
    if expired:
        samples[expired[-1]] = sample
    else:
        samples.append(sample)


# %% book/kubernetes/23_autoscaling.ipynb#hpa-highest-recent
def highest_recent(memory: Memory, desired: int, now: float, window: float) -> int:
    """Return the highest recommendation in the window, including the new one."""
    recent = [s.pods for s in memory.recommendations if s.t >= now - window]
    _record_sample(memory.recommendations, Sample(now, desired), now - window)
    return max((*recent, desired))


# %% book/kubernetes/23_autoscaling.ipynb#hpa-stabilize
def stabilize(
    memory: Memory,
    up: HPAScalingRules,
    down: HPAScalingRules,
    current: int,
    desired: int,
    now: float,
    window: float,
) -> int:
    """Apply the stabilization windows to the desired replica count.

    A scale-up cannot exceed the lowest recommendation in the scale-up window. A scale-down cannot
    go below the highest recommendation in the scale-down window.
    """
    down_window = down.stabilization_window_seconds
    up_cutoff = now - (up.stabilization_window_seconds or 0)
    down_cutoff = now - (window if down_window is None else down_window)
    history = memory.recommendations
    lowest = min((desired, *(s.pods for s in history if s.t > up_cutoff)))
    highest = max((desired, *(s.pods for s in history if s.t > down_cutoff)))
    _record_sample(history, Sample(now, desired), min(up_cutoff, down_cutoff))
    return min(max(current, lowest), highest)


# %% book/kubernetes/23_autoscaling.ipynb#hpa-reasons
LOWEST_RECENT = (
    "recent recommendations were lower than current one, applying the lowest recent recommendation"
)
HIGHEST_RECENT = (
    "recent recommendations were higher than current one,"
    " applying the highest recent recommendation"
)
WITHIN = "DesiredWithinRange", "the desired count is within the acceptable range"
READY = "ReadyForNewScale", "recommended size matches current size"
TOO_FAST_UP = (
    "ScaleUpLimit",
    "the desired replica count is increasing faster than the maximum scale rate",
)
TOO_FAST_DOWN = (
    "ScaleDownLimit",
    "the desired replica count is decreasing faster than the maximum scale rate",
)
TOO_MANY = "TooManyReplicas", "the desired replica count is more than the maximum replica count"
TOO_FEW = "TooFewReplicas", "the desired replica count is less than the minimum replica count"

Why = tuple[str, str]
"""The reason and message of a condition."""


class Bounds(NamedTuple):
    """The current, minimum and maximum replica counts."""

    current: int
    least: int
    most: int


class Limited(NamedTuple):
    """A replica count, with the reasons for the AbleToScale and ScalingLimited conditions."""

    replicas: int
    stabilized: Why
    limited: Why
    is_limited: bool


# %% book/kubernetes/23_autoscaling.ipynb#hpa-within-rules
def within_rules(bounds: Bounds, desired: int) -> tuple[int, Why]:
    """Clamp a replica count to its bounds, and limit scale-up to ``max(2 * current, 4)``."""
    limit = int32(max(2 * bounds.current, 4))
    if desired < bounds.least:
        return bounds.least, TOO_FEW
    if desired > min(bounds.most, limit):
        return min(bounds.most, limit), TOO_FAST_UP if bounds.most > limit else TOO_MANY
    return desired, WITHIN


# %% book/kubernetes/23_autoscaling.ipynb#hpa-scale-up-limit
def scale_up_limit(memory: Memory, rules: HPAScalingRules, current: int, now: float) -> int:
    """Return the highest replica count that the scale-up policies allow."""
    if rules.select_policy == "Disabled":
        return current
    proposed = [
        start + value if kind == "Pods" else int32(math.ceil(start * (1 + value / 100)))
        for kind, value, start in _policy_baselines(memory, rules, current, now)
    ]
    if rules.select_policy == "Min":
        return min(proposed, default=MAX_INT32)
    return max(proposed, default=-MAX_INT32)


def _policy_baselines(
    memory: Memory, rules: HPAScalingRules, current: int, now: float
) -> Iterable[tuple[str, int, int]]:
    """Yield each policy's type and value, and the replica count at the start of its period."""
    for policy in rules.policies or ():
        cutoff = now - policy.period_seconds
        added, removed = (
            sum(s.pods for s in samples if s.t > cutoff) for samples in (memory.ups, memory.downs)
        )
        yield policy.type, policy.value, current - added + removed


# %% book/kubernetes/23_autoscaling.ipynb#hpa-within-rate
def scale_down_limit(memory: Memory, rules: HPAScalingRules, current: int, now: float) -> int:
    """Return the lowest replica count that the scale-down policies allow."""
    if rules.select_policy == "Disabled":
        return current
    proposed = [
        start - value if kind == "Pods" else int32(start * (1 - value / 100))
        for kind, value, start in _policy_baselines(memory, rules, current, now)
    ]
    if rules.select_policy == "Min":
        # "Min" selects the smallest change, which leaves the most pods.
        return max(proposed, default=-MAX_INT32)
    return min(proposed, default=MAX_INT32)


def within_rate(
    memory: Memory,
    up: HPAScalingRules,
    down: HPAScalingRules,
    bounds: Bounds,
    desired: int,
    now: float,
) -> tuple[int, Why]:
    """Clamp a replica count to its bounds and to the scaling policies."""
    current = bounds.current
    if desired > current:
        # After a change of policy, the limit can be below the current count. Do not scale down.
        limit = max(scale_up_limit(memory, up, current, now), current)
        maximum, reason = (limit, TOO_FAST_UP) if bounds.most > limit else (bounds.most, TOO_MANY)
        return (maximum, reason) if desired > maximum else (desired, WITHIN)
    if desired < current:
        limit = min(scale_down_limit(memory, down, current, now), current)
        minimum, reason = (
            (limit, TOO_FAST_DOWN) if bounds.least < limit else (bounds.least, TOO_FEW)
        )
        return (minimum, reason) if desired < minimum else (desired, WITHIN)
    return desired, WITHIN


def note_scaling(
    memory: Memory,
    behavior: HorizontalPodAutoscalerBehavior | None,
    before: int,
    after: int,
    now: float,
) -> None:
    """Record a scale event for use by the scaling policies."""
    if behavior is None:
        return
    up = after > before
    rules, samples = (behavior.scale_up, memory.ups) if up else (behavior.scale_down, memory.downs)
    policies = () if rules is None else rules.policies or ()
    longest_period = max((policy.period_seconds for policy in policies), default=0)
    _record_sample(samples, Sample(now, abs(after - before)), now - longest_period)


# %% book/kubernetes/23_autoscaling.ipynb#hpa-normalize
def normalize(
    memory: Memory,
    behavior: HorizontalPodAutoscalerBehavior | None,
    bounds: Bounds,
    desired: int,
    now: float,
    window: float,
) -> Limited:
    """Apply stabilization and scaling limits to a recommended replica count.

    Args:
        memory: Past recommendations and scale events. The new recommendation is added to it.
        behavior: The HPA's ``spec.behavior``, or None for the rules that predate that field.
        bounds: The current, minimum and maximum replica counts.
        desired: The replica count that the metrics recommend.
        now: The current time, in seconds.
        window: The default scale-down stabilization window, in seconds.
    """
    if behavior is None:
        stabilized, message = highest_recent(memory, desired, now, window), HIGHEST_RECENT
        replicas, limited = within_rules(bounds, stabilized)
        reason = "ScaleDownStabilized"
    else:
        up, down = behavior.scale_up, behavior.scale_down
        assert up is not None and down is not None  # filled in by the server
        stabilized = stabilize(memory, up, down, bounds.current, desired, now, window)
        scaling_up = desired >= bounds.current
        reason = "ScaleUpStabilized" if scaling_up else "ScaleDownStabilized"
        message = LOWEST_RECENT if scaling_up else HIGHEST_RECENT
        replicas, limited = within_rate(memory, up, down, bounds, stabilized, now)
    condition = READY if stabilized == desired else (reason, message)
    return Limited(replicas, condition, limited, replicas != stabilized)
