"""Plot pod counts with injected faults marked, and summarize how the cluster recovered."""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.sim.checks.endstate import differences, end_state
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.input.check import BadInput, Problem, nearest, show
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.scenario.run import Run
from kcm_lite.trace import ApiWrite, Note, Trace
from kcm_lite.viz.cases import clipped
from kcm_lite.viz.parts import Json, axis_number, step_line, until
from kcm_lite.viz.rows import pod_state

FAULT, BAND = "#d1495b", "rgba(209, 73, 91, 0.20)"
LINES = {
    "wanted": ("#8d99a8", 2, "dot"),
    "pods": ("#6aa5e3", 4, "solid"),
    "good": ("#2f9e62", 2.5, "solid"),
    "said": ("#9b6bd1", 1.5, "dash"),
}
"""Each column's color, width and dash. Wide lines come first, so overlaps stay visible."""
NAMES = {"wanted": "desired", "pods": "pods", "good": "ready", "said": "available (in status)"}
JOB_NAMES = {
    "wanted": "desired completions",
    "pods": "active pods",
    "good": "succeeded",
    "said": "succeeded (in status)",
}
AWAY = frozenset({"terminating", "succeeded", "failed"})
MOMENTS = frozenset({"callError", "dropWatch"})
"""Faults that are instantaneous unless the trace records their end. All others have a duration."""
SHOWN = 4
"""The maximum number of distinct fault messages in a readout."""


class Span(NamedTuple):
    """The interval during which a fault was active.

    The interval has zero length if the fault was instantaneous.
    """

    fault: str
    begin: float
    end: float


def fault_spans(trace: Trace, end: float) -> list[Span]:
    """Return the intervals during which faults were active. Open intervals extend to ``end``."""
    spans: list[Span] = []
    since: dict[tuple[str, int], float] = {}
    for note in trace.of(Note, source="fault"):
        fault, over = note.data["fault"], note.data.get("over")
        key = fault, note.data["number"]
        if over:
            spans.append(Span(fault, since.pop(key, note.t), note.t))
        elif over is None:
            if fault in MOMENTS or key in since:
                spans.append(Span(fault, note.t, note.t))
            since.setdefault(key, note.t)
    spans += (Span(f, begin, end) for (f, _), begin in since.items() if f not in MOMENTS)
    return sorted(dict.fromkeys(spans), key=lambda span: span.begin)


def pod_counts(run: Run, subject: str) -> pd.DataFrame:
    """Return the actual and reported pod counts of a workload, with one row per change.

    Args:
        run: A run whose pods all belong to one workload.
        subject: The workload, as ``Kind/name``.

    Returns:
        The columns ``t`` (seconds), ``wanted`` (desired replicas or completions), ``pods`` (active
        pods), ``good`` (ready pods, or a Job's succeeded pods including deleted ones), ``said``
        (available or succeeded pods according to the status) and ``done`` (whether the status
        reports that the desired state is reached).

    Raises:
        BadInput: The workload never existed.
    """
    now: dict[str, Any] = {**dict.fromkeys(LINES, 0), "done": False}
    rows = [{"t": 0.0, **now}]
    states: dict[str, str] = {}
    succeeded: set[str] = set()
    workloads: set[str] = set()
    for w, obj in accepted_writes(run.cluster.trace):
        name = f"{obj.KIND}/{obj.metadata.name}"
        if isinstance(obj, Pod):
            uid = obj.metadata.uid
            if w.new is None:
                states.pop(uid, None)
            else:
                states[uid] = pod_state(obj)
                if states[uid] == "succeeded":
                    succeeded.add(uid)
            counts = Counter(states.values())
            now["pods"] = len(states) - sum(counts[state] for state in AWAY)
            now["good"] = len(succeeded) if subject.startswith("Job/") else counts["ready"]
        elif hasattr(obj, "spec") and hasattr(obj, "status") and not hasattr(obj, "extra"):
            workloads.add(name)
            if name == subject:
                now["wanted"], now["said"] = _desired(obj), _reported(obj)
                now["done"] = verdict_of(obj) == "complete"
        if now != {key: rows[-1][key] for key in now}:
            rows.append({"t": w.t, **now})
    if subject not in workloads:
        known = sorted(workloads)
        want = f"want one of {', '.join(known)}{nearest(subject, known)}"
        raise BadInput([Problem("subject", f"got {show(subject)}, {want}")])
    return pd.DataFrame(rows)


def _desired(obj: Any) -> int:
    number = obj.spec.completions if isinstance(obj, Job) else obj.spec.replicas
    return 1 if number is None else number


def _reported(obj: Any) -> int:
    return int(obj.status.succeeded if isinstance(obj, Job) else obj.status.available_replicas)


# ---- plotting


def fault_figure(
    runs: Mapping[str, Run], subject: str, *, end: float | None = None, columns: int = 1
) -> go.Figure:
    """Plot pod counts over time with one panel per run, marking faults with bands and lines.

    Args:
        runs: The runs, by panel title. A single panel is drawn without its title.
        subject: The workload to plot, as ``Kind/name``.
        end: The end of the time axis, in seconds. Defaults to the end of the longest run.
        columns: The number of panels per row.

    Raises:
        BadInput: ``runs`` is empty, or the workload never existed.
    """
    if not runs:
        raise BadInput([Problem("runs", "got none, want at least one")])
    end = max(run.scenario.until for run in runs.values()) if end is None else end
    several = len(runs) > 1
    rows = -(-len(runs) // columns)
    height = 105 * rows if several else 220
    panel_height, panel_width = 1 / rows, 1 / columns
    close = columns > 2  # a long title would run into its neighbor on a phone
    gap, spacing = (36 if close else 26) / height if several else 0.0, 0.02 if columns > 1 else 0.0
    names = JOB_NAMES if subject.startswith("Job/") else NAMES
    data: list[Json] = []
    marks: list[Json] = []
    titles: list[Json] = []
    layout: Json = {}
    tables = [pod_counts(run, subject) for run in runs.values()]
    highest = max(int(table[[*LINES]].max().max()) for table in tables)
    for number, (title, run) in enumerate(runs.items()):
        row, column = divmod(number, columns)
        axis, top, left = axis_number(number), 1 - row * panel_height, column * panel_width
        under = axis_number(column)  # the panels in a column share a time axis
        data += _lines(tables[number], (under, axis), names, end)
        marks += _marks(fault_spans(run.cluster.trace, end), (under, axis), end)
        layout[f"yaxis{axis}"] = {
            "domain": [max(top - panel_height, 0), top - gap],
            "anchor": f"x{under}",
            "range": [0, 1.08 * highest + 0.1],
            "showticklabels": not column,
            **({} if column else {"title": {"text": "pods"}}),
        }
        shown = "<br>".join(textwrap.wrap(title, 12)) if close else title
        where = {"x": left, "y": top - gap, "xanchor": "left", "yanchor": "bottom"}
        titles.append(
            {"text": shown, "xref": "paper", "yref": "paper", "showarrow": False, **where}
        )
    for column in range(min(columns, len(runs))):
        lowest = column + columns * ((len(runs) - 1 - column) // columns)
        layout[f"xaxis{axis_number(column)}"] = {
            "domain": [column * panel_width, (column + 1) * panel_width - spacing],
            "range": [0, end],
            "anchor": f"y{axis_number(lowest)}",
            "title": {"text": "seconds"},
        }
    layout |= {
        "shapes": marks,
        "annotations": titles if several else [],
        "height": height + 110,
        "margin": {"l": 44, "r": 12, "t": 62, "b": 44},
        "legend": {"orientation": "h", "y": 1 + 8 / height, "yanchor": "bottom", "x": 0},
        "font": {"size": 12},
    }
    return go.Figure(data, layout)


def _lines(
    table: pd.DataFrame, axes: tuple[str, str], names: Mapping[str, str], end: float
) -> Iterator[Json]:
    table = table[table["t"] <= end]
    for column, (color, width, dash) in LINES.items():
        changed = table[table[column] != table[column].shift()]
        points = zip((round(t, 2) for t in changed["t"]), map(int, changed[column]), strict=True)
        style = {"color": color, "width": width, "dash": dash}
        line = step_line(until(points, end), names[column], style, legendgroup=column)
        yield line | {"showlegend": not axes[1], "xaxis": f"x{axes[0]}", "yaxis": f"y{axes[1]}"}


def _marks(spans: list[Span], axes: tuple[str, str], end: float) -> Iterator[Json]:
    """Draw bands for lasting faults and lines for instant ones, merging nearby lines."""
    drawn: set[float] = set()
    for _, begin, stop in spans:
        x0, x1 = round(begin, 2), round(min(stop, end), 2)
        if begin > end or (begin == stop and round(begin, 1) in drawn):
            continue
        shape: Json = {"type": "rect", "fillcolor": BAND, "line": {"width": 0}, "layer": "below"}
        if begin == stop:
            drawn.add(round(begin, 1))
            shape = {"type": "line", "line": {"color": FAULT, "width": 1.5}}
        refs = {"xref": f"x{axes[0]}", "yref": f"y{axes[1]} domain"}
        yield {"x0": x0, "x1": x1, "y0": 0, "y1": 1, **refs, **shape}


# ---- text summary


@dataclass(frozen=True)
class Healing:
    """The effect of a fault, compared with a baseline run without the fault.

    Attributes:
        effects: The time of first occurrence, message and count of each fault effect.
        missing: The largest shortfall of ready (or succeeded) pods relative to the baseline.
        missing_at: The time at which that shortfall began, in seconds.
        lost: The total shortfall, in pod-seconds.
        converged_at: The time from which both the pods and the status stayed in the desired state,
            or None if the workload did not converge.
        baseline_converged_at: The same for the baseline run.
        writes: The number of writes by the controller manager, excluding Events.
        refused: The number of rejected writes.
        extra_writes: The number of extra writes relative to the baseline, which may be negative.
        violations: How often each invariant was violated; see `kcm_lite.sim.checks.invariants`.
        differences: How the final state differs from the baseline.
    """

    effects: tuple[tuple[float, str, int], ...]
    missing: int
    missing_at: float
    lost: float
    converged_at: float | None
    baseline_converged_at: float | None
    writes: int
    refused: int
    extra_writes: int
    violations: Mapping[str, int]
    differences: tuple[str, ...]

    def __str__(self) -> str:
        return "\n".join(map(clipped, self._lines()))

    def _lines(self) -> Iterator[str]:
        for t, text, count in self.effects[:SHOWN]:
            yield f"fault   {stamp(t)}  {text}{f' (x{count})' if count > 1 else ''}"
        if len(self.effects) > SHOWN:
            yield f"        and {len(self.effects) - SHOWN} more"
        if not self.effects:
            yield "fault   none"
        if self.missing:
            behind = f"{self.missing} fewer pods" if self.missing > 1 else "1 fewer pod"
            cost = f"{self.lost:g} pod-seconds lost"
            yield f"impact  {behind} than without the fault, at {stamp(self.missing_at)}; {cost}"
        else:
            yield "impact  never fewer pods than without the fault"
        if self.converged_at is None:
            yield "result  did not converge by the end of the run"
        else:
            before = self.baseline_converged_at
            than = "" if before is None else f"; without the fault at {stamp(before)}"
            yield f"result  converged at {stamp(self.converged_at)}{than}"
        yield f"end     {'; '.join(self.differences) or 'same final state as without the fault'}"
        rules = (f"{rule} (x{n})" if n > 1 else rule for rule, n in self.violations.items())
        safety = f"{', '.join(rules)} violated" if self.violations else "all invariants held"
        yield f"safety  {safety}"
        refused = f"; {self.refused} rejected" if self.refused else ""
        extra = f"{self.extra_writes:+d} relative to a run without the fault"
        yield f"writes  {self.writes}, {extra}{refused}"


def healing(run: Run, calm: Run, subject: str) -> Healing:
    """Compare a run that has injected faults with a baseline run that has none.

    Args:
        run: The run with faults.
        calm: The baseline run without faults.
        subject: The workload to compare, as ``Kind/name``.

    Raises:
        BadInput: The workload never existed.
    """
    faulty, baseline = pod_counts(run, subject), pod_counts(calm, subject)
    behind = _shortfall(faulty, baseline)
    missing = max(int(behind.max()), 0)
    texts: dict[str, list[float]] = {}
    for note in run.cluster.trace.of(Note, source="fault"):
        if not note.data.get("is_undone"):
            texts.setdefault(note.text, []).append(note.t)
    writes = run.cluster.transport.writes
    return Healing(
        effects=tuple((ts[0], text, len(ts)) for text, ts in texts.items()),
        missing=missing,
        missing_at=float(behind.index[behind == missing][0]) if missing else 0.0,
        lost=round(_lost_pod_seconds(behind, run.scenario.until), 1),
        converged_at=_recovered_at(faulty, subject),
        baseline_converged_at=_recovered_at(baseline, subject),
        writes=writes,
        refused=sum(w.code >= 300 for w in run.cluster.trace.of(ApiWrite)),
        extra_writes=writes - calm.cluster.transport.writes,
        violations=Counter(v.rule for v in violations(run.cluster.trace)),
        differences=tuple(differences(end_state(calm.cluster), end_state(run.cluster))),
    )


def _shortfall(faulty: pd.DataFrame, calm: pd.DataFrame) -> pd.Series[Any]:
    """Return the shortfall of ready or succeeded pods relative to the baseline, over time."""
    ends = {i: table.groupby("t")["good"].last() for i, table in enumerate((faulty, calm))}
    both = pd.DataFrame(ends).sort_index().ffill()
    return (both[1] - both[0]).astype(int)


def _lost_pod_seconds(behind: pd.Series[Any], end: float) -> float:
    """Return the total shortfall in pod-seconds."""
    moments = [*behind.index, end]
    spans = zip(behind, moments, moments[1:], strict=False)
    return float(sum(max(n, 0) * (stop - begin) for n, begin, stop in spans))


def _recovered_at(table: pd.DataFrame, subject: str) -> float | None:
    """Return the time from which the workload stayed in its desired state, or None."""
    whole = table["done"]
    if not subject.startswith("Job/"):
        whole &= (table["good"] == table["wanted"]) & (table["pods"] == table["wanted"])
    if not whole.iloc[-1]:
        return None
    last_other = table.index[~whole][-1]  # there is one, because the first row is never done
    return float(table["t"][last_other + 1])
