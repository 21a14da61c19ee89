"""Styles figures for JupyterLab. On the static site, ``kcm_book.js`` does the same job."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import plotly.graph_objects as go

HEIGHT = 380
"""The default height of a figure in pixels."""

CONFIG = {"displaylogo": False, "showSendToCloud": False}
"""Removes the toolbar buttons that link to Plotly's site or upload the figure to it."""

NO_UPLOAD = {"modebar": {"remove": ["sendChartToCloud"]}}
"""A layout without that upload button, for a figure that we return, which cannot carry a config."""

# The kernel does not know the reader's theme. This grey is legible on both light and dark
# backgrounds, and THEME_STYLE replaces it with the theme's text color where CSS applies.
_TEXT = "rgb(119, 120, 121)"
_GRID = "rgba(128, 128, 128, 0.3)"
_TRANSPARENT = "rgba(0, 0, 0, 0)"

THEME_STYLE = (
    f'<style>.js-plotly-plot text[style*="fill: {_TEXT}"]'
    f" {{ fill: var(--jp-content-font-color1, {_TEXT}) !important }}</style>"
)


def current_shell() -> Any:
    """Return IPython's shell, or None in a plain Python process."""
    ipython = sys.modules.get("IPython")
    return ipython.get_ipython() if ipython else None


def styled(figure: go.Figure) -> dict[str, Any]:
    """Return the figure's JSON with narrow margins and colors that suit any theme.

    The style goes into the template, so the figure's own settings take precedence.
    """
    return add_style(json.loads(figure.to_json()))


def add_style(content: dict[str, Any]) -> dict[str, Any]:
    """Change a figure's JSON as `styled` describes, and return it."""
    title = content["layout"].get("title")
    has_title = title.get("text") if isinstance(title, dict) else title
    template = content["layout"].setdefault("template", {})
    layout = template.setdefault("layout", {})
    axis = {"gridcolor": _GRID, "zerolinecolor": _GRID, "linecolor": _GRID, "automargin": True}
    for key, values in {
        "margin": {"l": 64, "r": 16, "t": 56 if has_title else 24, "b": 48},
        "font": {"color": _TEXT},
        "xaxis": axis,
        "yaxis": axis,
        "shapedefaults": {"line": {"color": _TEXT}},
        "annotationdefaults": {"arrowcolor": _TEXT},
        "hoverlabel": {"bgcolor": "#333", "font": {"color": "white"}},
        "modebar": {"bgcolor": _TRANSPARENT, "color": _TEXT, "activecolor": _TEXT},
    }.items():
        layout.setdefault(key, {}).update(values)
    layout.update(paper_bgcolor=_TRANSPARENT, plot_bgcolor=_TRANSPARENT)
    # Plotly chooses a label's color as if its tile were opaque.
    if any("rgba" in str(trace.get("colorscale")) for trace in content["data"]):
        template.setdefault("data", {})["heatmap"] = [{"textfont": {"color": _TEXT}}]
    content["layout"].setdefault("height", HEIGHT)  # JupyterLab ignores a template's height
    return content


def for_other_front_ends(content: dict[str, Any]) -> dict[str, Any]:
    """Return a figure as the reader's renderer shows it, such as ``notebook`` for nbconvert.

    The result is empty with JupyterLab's default renderer, and in a script.
    """
    import plotly.io as pio

    if current_shell() is None or pio.renderers.default == "plotly_mimetype":
        return {}
    # A figure's own _repr_mimebundle_ would display 5 MB of plotly.js at each move of a control.
    # No public call returns this without displaying it, so test_explorer.py notices a change.
    return dict(pio.renderers._build_mime_bundle(content, config=CONFIG))
