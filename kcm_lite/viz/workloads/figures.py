"""The figures of `plot`, as plotly.js JSON."""

import textwrap
from collections import defaultdict
from collections.abc import Iterator, Sequence
from html import escape
from itertools import cycle
from math import inf
from typing import Any

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.printers.cells import pod_status
from kcm_lite.api.scheme import resource_of
from kcm_lite.controllers.cronjob.jobs import finished_condition
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.containers import CRASH_LOOP
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.report.timeline import name_of
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.report.wording import counted
from kcm_lite.viz.figures import COLOURS, SETS, Figure
from kcm_lite.viz.parts import Json, annotation, bars, step_line, until
from kcm_lite.viz.workloads.attempts import SYNC_TIME, Attempt, Span, attempts_of
from kcm_lite.viz.workloads.axes import axis_traces, time_axes
from kcm_lite.viz.workloads.counts import Counts, Steps

STATES = {
    "backoff": "rgba(141, 153, 168, 0.6)",
    CRASH_LOOP: "rgba(141, 153, 168, 0.6)",
    "waiting": "rgba(141, 153, 168, 0.2)",
    "suspended": "rgba(155, 107, 209, 0.3)",
    "creation rejected": "rgba(209, 73, 91, 0.25)",
    **{state: COLOURS[state] for state in ("pending", "running", "succeeded", "failed")},
    "deleted": COLOURS["terminating"],
    "terminating": "rgba(155, 107, 209, 0.55)",
}
LINES = {
    "existing": ("existing", COLOURS["running"], 5, "solid"),
    "terminating": ("terminating", COLOURS["terminating"], 3.5, "solid"),
    "backoff": (CRASH_LOOP, COLOURS["pending"], 3.5, "solid"),
    "ready": ("ready", COLOURS["ready"], 2.5, "solid"),
    "available": ("available", COLOURS["succeeded"], 1.5, "dashdot"),
    "desired": ("desired", SETS[0], 2, "dash"),
    "max_pods": ("max pods", SETS[1], 1.5, "dot"),
    "min_available": ("min available", COLOURS["failed"], 1.5, "dot"),
}
"""Each column's label, color, width and dash. Wide lines come first, so overlaps stay visible."""

MAX_ROWS = 24
"""With more attempts than this, the rows get thinner, and only some of them have a label."""
MAX_LABELS = 12
NOT_RUN = "nothing has happened yet; call wait or run_for first"
GRID = "rgba(128, 128, 128, 0.2)"


def attempts_figure(cluster: Cluster, workload: Any, notes: Sequence[str]) -> Figure:
    """Draw one row for each attempt of a Job, a CronJob or a pod."""
    attempts = attempts_of(cluster, workload)
    by_state: dict[str, list[tuple[int, Span]]] = defaultdict(list)
    for row, attempt in enumerate(attempts, 1):
        for span in _spans(attempt, cluster.now):
            by_state[span.state].append((row, span))
    spans = [span for found in by_state.values() for _, span in found]
    start = int(min((span.start for span in spans), default=0.0))
    end = max((span.end for span in spans), default=cluster.now)
    is_crowded = len(attempts) > MAX_ROWS
    data = []
    for state, color in STATES.items():
        if found := by_state[state]:
            extents = [(row, round(s.start, 3), round(s.end - s.start, 3)) for row, s in found]
            trace = bars(extents, color, name=state, width=1 if is_crowded else 0.7)
            trace["hovertemplate"] = "attempt %{y}: %{base:.1f} s to %{x:.1f} s"
            if not is_crowded:
                trace["customdata"] = [attempts[row - 1].name for row, _ in found]
                trace["hovertemplate"] += "<br>%{customdata}"
            if state in ("succeeded", "failed", "deleted"):  # even an instant exit stays visible
                trace["marker"]["line"] = {"color": color, "width": 1 if is_crowded else 2}
            data.append(trace)
    summary = counted(sum(bool(attempt.name) for attempt in attempts), "attempt")
    if isinstance(workload, Job):
        summary = f"{finished_condition(workload) or 'unfinished'} after {summary}"
    elif isinstance(workload, Pod):
        summary = f"{pod_status(workload)} after {summary}"
    notes = [*notes, *_lifetime_notes(cluster, workload)]
    height = 80 + 18 * min(len(attempts), MAX_ROWS)
    layout = _layout(workload, summary, notes if cluster.now else [NOT_RUN], start, end, height)
    layout["yaxis"] |= {"title": {"text": "attempt"}, "showgrid": False, "zeroline": False}
    layout["yaxis"] |= {
        "range": [max(len(attempts), 1) + 0.6, 0.4],
        "dtick": None if is_crowded else 1,
    }
    layout |= {"barmode": "overlay", "annotations": list(_wait_labels(attempts, start, end))}
    return {"data": data + axis_traces(layout), "layout": layout}


def _spans(attempt: Attempt, now: float) -> Iterator[Span]:
    yield from _visible_waits(attempt)
    if not attempt.name:
        return
    end = min(attempt.ended, now)
    state = attempt.state
    if end - attempt.terminating > SYNC_TIME:
        yield Span("terminating", attempt.terminating, end)
        end = attempt.terminating
        state = "running" if state == "deleted" else state
    if attempt.started > attempt.created:
        yield Span("pending", attempt.created, min(attempt.started, end))
    if min(attempt.started, attempt.ended) < inf:
        yield Span(state, min(attempt.started, end), end)


def _visible_waits(attempt: Attempt) -> list[Span]:
    return [wait for wait in attempt.waits if wait.end - wait.start > 0.5]


def _is_routine(wait: Span) -> bool:
    return wait.state == "waiting" and wait.end - wait.start <= SYNC_TIME


def _wait_labels(attempts: Sequence[Attempt], start: float, end: float) -> Iterator[Json]:
    """Label the waits in their rows. Where labels would overlap, the longest wait gets one."""
    rows = [(row, _visible_waits(attempt)) for row, attempt in enumerate(attempts, 1)]
    rows = [(row, waits) for row, waits in rows if not all(map(_is_routine, waits))]
    is_crowded = len(attempts) > MAX_ROWS
    spacing = len(attempts) / MAX_LABELS if is_crowded else 0
    rows.sort(key=lambda entry: sum(round(wait.start - wait.end) for wait in entry[1]))
    labeled: dict[int, Json] = {}
    for row, waits in rows:
        if any(abs(row - other) < spacing for other in labeled):
            continue
        attempt = attempts[row - 1]
        text = ", ".join(f"{wait.end - wait.start:.0f} s {wait.state}" for wait in waits)
        text += "" if attempt.name else " so far"
        left, right = waits[0].start, waits[-1].end
        last = min(attempt.ended, end)
        # A label goes on its wait if that is long, and otherwise where the row has the most room.
        _, x, anchor = max(
            (2 * (right - left), (left + right) / 2, "center"),
            (left - start, left, "right"),
            (end - last, last, "left"),
        )
        labeled[row] = annotation(
            text, x=x, y=row, xanchor=anchor, borderpad=12 if is_crowded else 4
        )
    return (labeled[row] for row in sorted(labeled))


def counts_figure(cluster: Cluster, workload: Any, notes: Sequence[str]) -> Figure:
    """Draw a workload's pod counts, over an area for each revision of a Deployment."""
    counts = Counts(cluster, workload)
    columns = {name: _corners(steps) for name, steps in (counts.columns | counts.crashes).items()}
    start = counts.created
    desired, ready = (columns[name][-1][1] for name in ("desired", "ready"))
    last_change = max(points[-1][0] for points in columns.values())
    end = min(cluster.now, 2 * last_change - start + 10)  # a long rest would squeeze the changes
    notes = [*(notes if cluster.now > start else [NOT_RUN]), *_lifetime_notes(cluster, workload)]
    if end < cluster.now:
        notes.append(f"no change from {last_change:.0f} s to {cluster.now:.0f} s")
    summary = f"{ready} of {counted(desired)} ready"
    if desired and verdict_of(workload) != "complete":
        summary += ", not rolled out"
    layout = _layout(workload, summary, notes, start, end, 280)
    shown = {"existing", "ready", "desired"}
    shown |= {name for name in ("terminating", "backoff") if len(columns[name]) > 1}
    if len(counts.deployed) > 1:  # the limits apply only between revisions, and not to scaling
        shown |= {"max_pods", "min_available"}
    if "available" in columns and workload.spec.min_ready_seconds:
        shown.add("available")
    data = list(_revisions(counts, cluster.now))
    for name, (label, color, width, dash) in LINES.items():
        if name in shown:
            style = {"color": color, "width": width, "dash": dash}
            data.append(step_line(until(columns[name], cluster.now), label, style))
    top = max(1, *(count for name in shown for _, count in columns[name]))
    layout["yaxis"] |= {"title": {"text": "pods"}, "range": [-0.03 * top, 1.08 * top]}
    layout["yaxis"]["dtick"] = 1 if top < 8 else None
    if restarts := columns["restarts"][-1][1]:
        style = {"color": COLOURS["failed"], "width": 2}
        data.append(
            step_line(until(columns["restarts"], cluster.now), "restarts", style, yaxis="y2")
        )
        layout["yaxis2"] = {
            "title": {"text": "restarts", "font": {"color": COLOURS["failed"]}},
            "overlaying": "y",
            "side": "right",
            "range": [-0.03 * restarts, 1.08 * restarts],
            "tickmode": "linear" if restarts < 8 else "auto",
            "showgrid": False,
            "zeroline": False,
            "automargin": True,
        }
    return {"data": data + axis_traces(layout), "layout": layout}


def _lifetime_notes(cluster: Cluster, obj: Any) -> Iterator[str]:
    """Say if the object has been deleted, or has replaced another of the same name."""
    meta = obj.metadata
    resource = resource_of(type(obj)).name
    writes = accepted_writes(
        cluster.trace, resource=resource, namespace=meta.namespace, name=meta.name
    )
    deleted = {each.metadata.uid: write.t for write, each in writes if write.new is None}
    if meta.uid in deleted:
        yield f"deleted at {deleted.pop(meta.uid):.0f} s"
    if deleted:
        earlier = counted(len(deleted), f"earlier {obj.KIND}")
        yield f"not shown: {earlier} with this name, until {max(deleted.values()):.0f} s"


def _corners(steps: Steps) -> list[tuple[float, int]]:
    corners: list[tuple[float, int]] = []
    for t, count in steps.items():
        if not corners or count != corners[-1][1]:
            corners.append((t, count))
    return corners


def _revisions(counts: Counts, end: float) -> Iterator[Json]:
    """Yield an area for each ReplicaSet. Stacking requires that they share their x values."""
    times = sorted({t for uid in counts.revisions for t, _ in _corners(counts.existing[uid])})
    for (uid, numbers), color in zip(counts.revisions.items(), cycle(SETS)):
        steps = counts.existing[uid]
        count = 0
        points = [(t, count := steps.get(t, count)) for t in times]
        label = f"revision {', '.join(str(number) for number in numbers if number) or 'unknown'}"
        red, green, blue = bytes.fromhex(color[1:])
        fill = {"stackgroup": "revisions", "fillcolor": f"rgba({red}, {green}, {blue}, 0.3)"}
        yield step_line(until(points, end), label, {"width": 0, "color": color}, **fill)


def _layout(
    workload: Any, summary: str, notes: Sequence[str], start: float, end: float, height: int
) -> Json:
    """Return a layout whose title fits a phone. ``height`` is that of the axes, in pixels."""
    bullet = "• " if len(notes) > 1 else ""
    paragraphs = [summary, *(bullet + note for note in notes)]
    details = [line for text in paragraphs for line in textwrap.wrap(text, 48)]
    subtitle = {
        "text": "<br>".join(escape(line, quote=False) for line in details),
        "font": {"size": 13},
    }
    title = {"text": name_of(workload), "subtitle": subtitle, "font": {"size": 16}}
    axis = {"gridcolor": GRID, "zerolinecolor": GRID, "automargin": True}
    x_axes = time_axes(start, end, axis)
    top = 50 + 17 * len(details) + (16 if "xaxis2" in x_axes else 0)
    return {
        "template": "none",
        "title": title | {"x": 0.02, "y": 1, "yanchor": "top", "pad": {"t": 10}},
        "meta": {"alt": "; ".join([f"{name_of(workload)}: {summary}", *notes])},
        "height": top + height + 100,
        "margin": {"l": 56, "r": 16, "t": top, "b": 48},
        "font": {"size": 13},
        "showlegend": True,
        "legend": {
            "orientation": "h",
            "font": {"size": 12},
            "traceorder": "normal",
            "xref": "container",
            "x": 0.02,
            "yref": "container",
            "y": 0,
            "yanchor": "bottom",
        },
        **x_axes,
        "yaxis": dict(axis),
    }
