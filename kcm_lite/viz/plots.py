"""Plot the data frames from `kcm_lite.viz.frames`. Times are in seconds.

These functions wrap `kcm_lite.viz.figures` to accept pandas data frames and return plotly figures.
"""

import pandas as pd
import plotly.graph_objects as go

from kcm_lite.viz import figures
from kcm_lite.viz.figures import JOB, LINES, ROLLOUT, Figure
from kcm_lite.viz.jupyter import NO_UPLOAD
from kcm_lite.viz.rows import Row


def _rows(table: pd.DataFrame) -> list[Row]:
    """Return the rows of a data frame, with None for missing values."""
    plain = table.astype(object).where(table.notna(), None)
    return [{str(name): value for name, value in row.items()} for row in plain.to_dict("records")]


def _to_plotly(figure: Figure) -> go.Figure:
    return go.Figure(figure["data"], {**figure["layout"], **NO_UPLOAD, "template": "none"})


def lives(spans: pd.DataFrame, end: float) -> go.Figure:
    """Plot `frames.pod_states` as a timeline with one bar per pod."""
    return _to_plotly(figures.lives(_rows(spans), end))


def replicas(counts: pd.DataFrame, end: float) -> go.Figure:
    """Plot `frames.replicas`."""
    return stepped(counts, LINES, end)


def writes(writes: pd.DataFrame, end: float) -> go.Figure:
    """Plot `frames.writes` as a histogram with 60 bins."""
    return _to_plotly(figures.writes(_rows(writes), end))


def queues(steps: pd.DataFrame, end: float) -> go.Figure:
    """Plot `frames.queues`."""
    return _to_plotly(figures.queues(_rows(steps), end))


def availability(course: pd.DataFrame, end: float) -> go.Figure:
    """Plot `frames.rollouts`: available and total pods, each with its limit."""
    return stepped(course, ROLLOUT, end)


def jobs(counts: pd.DataFrame, end: float) -> go.Figure:
    """Plot `frames.jobs`."""
    return stepped(counts, JOB, end)


def stepped(
    table: pd.DataFrame, lines: dict[str, tuple[str, float, str, str]], end: float
) -> go.Figure:
    """Plot the given columns as step lines, with one panel per workload."""
    return _to_plotly(figures.stepped(_rows(table), lines, end))
