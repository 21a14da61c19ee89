"""Find out from the trace why a pod never started, because its status may be gone by now."""

from collections.abc import Iterator
from typing import NamedTuple

from kcm_lite.api.core import Event, Pod
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.api.objects.paths import value_at
from kcm_lite.sim.diagnosis.containers import (
    STARTING_REASONS,
    container_problem,
    statuses_of,
    waiting_reason,
)
from kcm_lite.sim.diagnosis.volumes import node_problem
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.scheduler.filters import NO_CLAIMS, NO_STATE


class Unstarted(NamedTuple):
    """A pod that never started, and what held it up."""

    pod: Pod
    why: str


def unstarted_pods(cluster: Engine) -> Iterator[Unstarted]:
    """Yield the pods that were deleted or failed before they started, if the cause is known."""
    waiting: dict[str, Pod] = {}  # the last version, because stopping a pod overwrites its status
    warnings: dict[str, Event] = {}  # the last one about each object
    for write, obj in accepted_writes(cluster.trace):
        uid = obj.metadata.uid
        if isinstance(obj, Event) and obj.type == "Warning" and write.new is not None:
            warnings[obj.involved_object.uid] = obj
        elif isinstance(obj, Pod):
            is_deleted = write.new is None or obj.metadata.deletion_timestamp is not None
            if obj.status.phase == "Pending" and not is_deleted:
                waiting[uid] = obj
            elif (pod := waiting.pop(uid, None)) and (is_deleted or obj.status.reason):
                rejection = ": ".join(filter(None, (obj.status.reason, obj.status.message)))
                if why := _cause(cluster, pod, warnings.get(uid)) or rejection:
                    yield Unstarted(pod, why)


def _cause(cluster: Engine, pod: Pod, warning: Event | None) -> str:
    scheduled = find_condition(pod.status.conditions, "PodScheduled")
    if scheduled and scheduled.status == "False":
        return scheduled.message.partition(f" {NO_CLAIMS}")[0].removesuffix(f" {NO_STATE}")
    if any(waiting_reason(status) not in STARTING_REASONS for status in statuses_of(pod)):
        return container_problem(pod)
    for status in reversed(pod.status.init_container_statuses):  # earlier ones are sidecars
        if status.state.running and not status.ready:
            return f"init container {status.name} was still running"
    if warning and warning.reason != "FailedScheduling":  # which binding the pod has resolved
        return f"{warning.reason}: {warning.message}"
    if (node := pod.spec.node_name) and (problem := node_problem(cluster, node)):
        return f"node {node} {problem}"
    hooked = (c.name for c in pod.spec.containers if value_at(c.extra, "lifecycle.postStart"))
    name = next(hooked, "") if statuses_of(pod) else ""
    return name and f"the postStart hook of {name} had not finished"
