"""Convert a trace to plain rows. Times are seconds since the start of the run.

This module needs no additional packages, so it also works in the browser. `kcm_lite.viz.frames`
returns the same data as data frames.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.sim.report.deployments import Point, courses
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.trace import ApiWrite, QueueOp, Trace

STATES = ("unscheduled", "pending", "running", "ready", "terminating", "succeeded", "failed")
"""The states in a pod's lifecycle, in order."""

type Row = dict[str, Any]


class Rows(NamedTuple):
    """Table rows with their column names, which are available even if the table is empty."""

    columns: Sequence[str]
    values: list[Sequence[Any]]

    def named(self) -> list[Row]:
        """Return each row as a mapping from column names to values."""
        return [dict(zip(self.columns, values, strict=True)) for values in self.values]


def records(trace: Trace, kind: type[Any], columns: Sequence[str]) -> Rows:
    """Return one row per trace record of a type, with the given fields as columns."""
    return Rows(columns, [[getattr(r, c) for c in columns] for r in trace.of(kind)])


def writes(trace: Trace) -> Rows:
    """Return every write request, with its client, verb, object and response code."""
    who = ["t", "agent", "verb"]
    return records(trace, ApiWrite, [*who, "resource", "subresource", "namespace", "name", "code"])


def queues(trace: Trace) -> Rows:
    """Return every work queue operation, with the resulting queue depth."""
    return records(trace, QueueOp, ["t", "queue", "op", "key", "delay", "depth"])


def _counts(
    trace: Trace,
    kinds: tuple[type[Object], ...],
    columns: list[str],
    read: Callable[[Any], list[int | None]],
) -> Rows:
    """Return the counts that ``read`` extracts from each workload, whenever they change."""
    rows: list[Sequence[Any]] = []
    last: dict[str, list[int | None]] = {}
    for w, obj in accepted_writes(trace):
        if isinstance(obj, kinds):
            name = f"{obj.KIND}/{obj.metadata.name}"
            counts: list[int | None] = [None] * len(columns)
            if w.new is not None:
                counts = read(obj)
            if last.get(name) != counts:
                last[name] = counts
                rows.append([w.t, name, *counts])
    return Rows(["t", "workload", *columns], rows)


def replicas(trace: Trace) -> Rows:
    """Return each workload's replica counts, with one row per change.

    The counts are None after the workload is deleted.
    """

    def read(obj: Any) -> list[int | None]:
        desired, status = 1 if obj.spec.replicas is None else obj.spec.replicas, obj.status
        return [desired, status.replicas, status.ready_replicas, status.available_replicas]

    kinds = ReplicaSet, ReplicationController
    return _counts(trace, kinds, ["wanted", "replicas", "ready", "available"], read)


def jobs(trace: Trace) -> Rows:
    """Return each Job's pod counts, with one row per change.

    The counts are None after the Job is deleted.
    """

    def read(job: Any) -> list[int | None]:
        status = job.status
        return [job.spec.completions, status.active, status.succeeded, status.failed]

    return _counts(trace, (Job,), ["completions", "active", "succeeded", "failed"], read)


def rollouts(trace: Trace, *, end: float) -> Rows:
    """Return each Deployment's pod counts over time, with the limits of its strategy.

    The columns are those of `kcm_lite.sim.report.deployments.Point`, and ``workload``.
    """
    rows: list[Sequence[Any]] = [
        [f"Deployment/{course.last.metadata.name}", *point]
        for course in courses(trace, end)
        for point in course.points
    ]
    return Rows(["workload", *Point._fields], rows)


def set_sizes(trace: Trace, *, end: float) -> Rows:
    """Return the desired replicas of each Deployment's ReplicaSets, whenever they change."""
    rows: list[Sequence[Any]] = [
        [f"Deployment/{course.last.metadata.name}", *size]
        for course in courses(trace, end)
        for size in course.sizes
    ]
    return Rows(["workload", "t", "set", "size"], rows)


def pod_states(trace: Trace, *, end: float) -> Rows:
    """Return the intervals that each pod spent in each of the `STATES`.

    Args:
        trace: The trace of the run.
        end: The end time for intervals that are still open, in seconds.
    """
    rows: list[Sequence[Any]] = []
    current: dict[str, list[Any]] = {}  # by uid, in order of creation
    for w, obj in accepted_writes(trace, resource="pods"):
        if not isinstance(obj, Pod):
            continue
        span = current.get(obj.metadata.uid)
        state = pod_state(obj) if w.new is not None else None
        if span is not None and span[2] != state:
            span[4] = w.t
            del current[obj.metadata.uid]
            span = None
        if span is None and state is not None:
            ref = controller_of(obj)
            owner = f"{ref.kind}/{ref.name}" if ref else ""
            span = current[obj.metadata.uid] = [obj.metadata.name, owner, state, w.t, end]
            rows.append(span)
    return Rows(["pod", "owner", "state", "start", "end"], rows)


def pod_state(pod: Pod) -> str:
    """Return which of `STATES` a pod is in."""
    phase = pod.status.phase
    if phase in ("Succeeded", "Failed"):
        return phase.lower()
    if pod.metadata.deletion_timestamp is not None:
        return "terminating"
    if phase == "Running":
        return "ready" if is_ready(pod) else "running"
    return "pending" if pod.spec.node_name else "unscheduled"
