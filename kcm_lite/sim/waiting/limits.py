"""How long a run may take before it counts as never finishing."""

from collections.abc import Iterable, Sequence

from kcm_lite.api.apps import Deployment
from kcm_lite.api.batch import Job
from kcm_lite.api.meta import Object
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.input.chance import Range
from kcm_lite.sim.input.durations import LONGEST_SPAN
from kcm_lite.sim.kubelet.containers import command_result, script_result
from kcm_lite.sim.manifests.workloadkinds import (
    BATCH,
)

TIME_LIMIT = 3600.0
"""Default time limit, in seconds, for a run that never becomes idle."""

DAY = 86400.0

ROUNDS = 10
"""Multiplier for pod durations in the time limit, to allow for sequential pods and retries."""

type Span = float | Range


def time_limit(objects: Sequence[Object], spans: Iterable[Span | None], at: float = 0.0) -> float:
    """Return the run's time limit, extended for long durations in options or manifests.

    Args:
        objects: The manifests.
        spans: How long each phase of a pod takes, where an option has set that.
        at: The time of the action, if an option has set it.
    """
    waits = [0]
    for obj in objects:
        if isinstance(obj, Deployment):
            waits.append((obj.spec.progress_deadline_seconds or 0) + obj.spec.min_ready_seconds)
        elif isinstance(obj, Job):
            deadline, keep = obj.spec.active_deadline_seconds, obj.spec.ttl_seconds_after_finished
            waits.append((deadline or 0) + (keep or 0))
    longest = sum(map(upper_bound, spans)) + max(map(_command_seconds, objects), default=0.0)
    more = ROUNDS * longest + min(max(waits), DAY) + at
    return min(TIME_LIMIT + more, LONGEST_SPAN) if more > TIME_LIMIT / 2 else TIME_LIMIT


def _command_seconds(obj: Object) -> float:
    """Return how long the trivial commands take that must end before a workload can finish."""
    if (template := pod_template(obj)) is None:
        return 0.0
    spec = template.spec
    containers = (*spec.init_containers, *(spec.containers if isinstance(obj, BATCH) else ()))
    results = filter(None, (command_result(c) or script_result(c, 0.0) for c in containers))
    return sum(result.seconds for result in results if result.seconds <= DAY)


def upper_bound(span: Span | None) -> float:
    """Return a duration, or the upper bound of a range."""
    return span.high if isinstance(span, Range) else span or 0.0
