"""The time axes of `plot`. The data is always in seconds, so that users can add their own."""

from kcm_lite.viz.figures import STEPS, time_axis
from kcm_lite.viz.parts import Json

SHORT_RUN = 1200
"""The time up to which seconds are easy to read."""

SHORT_STEPS = (1, 2, 5, 10, 15, 30, 60, 120)
MAX_CLOCK_TICKS = 4


def time_axes(start: float, end: float, style: Json) -> Json:
    """Return a layout's x axes.

    A long run has ticks in larger units. plotly.js cannot refine those when the user zooms in, so
    a second axis, at the top, has its automatic ticks in seconds.
    """
    edge = end + (0.04 * (end - start) or 1)
    seconds = {"range": [start, edge], "tickformat": ",~f", "hoverformat": ",.1f"}
    axis = style | seconds | time_axis(end, start)
    if end <= SHORT_RUN:
        return {"xaxis": axis}
    if end - start <= max(start, SHORT_RUN):  # a short period, late in the run
        axis |= _clock_ticks(start, edge)
    above = {"overlaying": "x", "matches": "x", "side": "top", "showgrid": False, "zeroline": False}
    ticks = {
        "tickmode": "auto",
        "ticksuffix": " s",
        "nticks": 4,
        "tickangle": 0,
        "tickfont": {"size": 11},
    }
    return {"xaxis": axis, "xaxis2": seconds | above | ticks}


def axis_traces(layout: Json) -> list[Json]:
    """Return an empty trace for the second axis, because plotly.js omits an axis without one."""
    empty = {"type": "scatter", "name": "seconds", "x": [], "y": [], "showlegend": False}
    return [empty | {"xaxis": "x2"}] if "xaxis2" in layout else []


def _clock_ticks(start: float, end: float) -> Json:
    steps = (*SHORT_STEPS, *STEPS)
    step = next((step for step in steps if end - start < MAX_CLOCK_TICKS * step), steps[-1])
    marks = range(int(start // step) * step, int(end) + 1, step)
    title = {"text": "time since the start (h:mm:ss)"}
    return {"title": title, "tickvals": list(marks), "ticktext": list(map(_clock_time, marks))}


def _clock_time(seconds: int) -> str:
    days, seconds = divmod(seconds, 86400)
    time = f"{seconds // 3600}:{seconds // 60 % 60:02}:{seconds % 60:02}"
    return f"{days}d {time}" if days else time
