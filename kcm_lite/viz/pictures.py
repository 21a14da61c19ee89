"""The figures of a run with their captions. Figures without data are omitted."""

from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

from kcm_lite.sim.report.deployments import courses
from kcm_lite.sim.scenario.run import Run
from kcm_lite.viz import figures, rows
from kcm_lite.viz.figures import Figure

QUIET = ("cluster", "kube-apiserver")  # agents whose writes are not plotted


class Picture(NamedTuple):
    """A figure with its heading and caption.

    Attributes:
        key: A short identifier.
        heading: The section heading.
        caption: A one-sentence description.
        figure: The figure as plotly.js JSON.
    """

    key: str
    heading: str
    caption: str
    figure: Figure


def pictures(run: Run) -> Iterator[Picture]:
    """Yield the figures of a run, the most informative first."""
    start = _axis_start(run)
    for picture in _pictures(run, start):
        yield picture._replace(figure=_start_at(picture.figure, start))


def _axis_start(run: Run) -> float:
    """Return the second at which the time axes start.

    A what-if run first waits for its workloads to start, which often takes longer than the change
    itself, so its axes start just before the change. Jobs, faults and load do not wait for the
    change, so runs with those are shown in full.
    """
    scenario = run.scenario
    if not scenario.settle or scenario.faults or scenario.load:
        return 0
    change = min((step.at for step in scenario.actions), default=0)
    if change >= scenario.until or rows.jobs(run.cluster.trace).values:
        return 0
    return max(0, change - (scenario.until - change) / 10)


def _start_at(figure: Figure, start: float) -> Figure:
    """Move the start of a figure's time axes. Earlier data stays, so a reader can pan to it."""
    for name, axis in figure["layout"].items():
        if name.startswith("xaxis"):
            axis["range"][0] = start
            if "tickvals" in axis:
                del axis["tickvals"], axis["ticktext"]
                axis.update(figures.time_axis(axis["range"][1], start))
    return figure


def _availability(run: Run) -> list[dict[str, Any]]:
    """Return the pod counts of each workload, those with the most recent rollout first."""
    found = courses(run.cluster.trace, run.scenario.until, all_kinds=True)
    namesakes = Counter((c.last.KIND, c.last.metadata.name) for c in found)
    out = []
    for course in sorted(found, key=lambda c: -c.changed):  # the figure has only a few panels
        kind, meta = course.last.KIND, course.last.metadata
        name = f"{kind}/{meta.name}" + (
            f" in {meta.namespace}" if namesakes[kind, meta.name] > 1 else ""
        )
        out += [{"workload": name, **point._asdict()} for point in course.points]
    return out


def _pictures(run: Run, start: float) -> Iterator[Picture]:
    trace, end = run.cluster.trace, run.scenario.until
    if course := _availability(run):
        caption = "Available and total pods, with the limits set by maxUnavailable and maxSurge."
        figure = figures.stepped(course, figures.ROLLOUT, end)
        yield Picture("availability", "Availability", caption, figure)
    if sizes := rows.set_sizes(trace, end=end).named():
        caption = "Desired replicas of each ReplicaSet, stacked with the newest on top."
        yield Picture("sizes", "ReplicaSets", caption, figures.set_sizes(sizes, end))
    if jobs := rows.jobs(trace).named():
        caption = "Active, succeeded and failed pods, as reported in each Job's status."
        yield Picture("jobs", "Jobs", caption, figures.stepped(jobs, figures.JOB, end))
    if spans := rows.pod_states(trace, end=end).named():
        caption = figures.lives_caption(spans)
        yield Picture("pods", "Pods", caption, figures.lives(spans, end))
    owned = {f"ReplicaSet/{size['set']}" for size in sizes}
    if counts := [c for c in rows.replicas(trace).named() if c["workload"] not in owned]:
        caption = "Desired replicas of each workload, and the counts reported in its status."
        figure = figures.stepped(counts, figures.LINES, end)
        yield Picture("replicas", "Replicas", caption, figure)
    writes = [w for w in rows.writes(trace).named() if w["agent"] not in QUIET and w["t"] >= start]
    if writes:
        caption = f"{len(writes):,} write requests to the API server in this period, by client."
        yield Picture("writes", "API writes", caption, figures.writes(writes, end, start))
    if steps := rows.queues(trace).named():
        caption = "The depth of each work queue: the number of keys waiting for a worker."
        yield Picture("queues", "Work queues", caption, figures.queues(steps, end))
