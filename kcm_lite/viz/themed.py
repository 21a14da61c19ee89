"""Make a figure that is written with plotly alone follow JupyterLab's theme, as ours do."""

from __future__ import annotations

from typing import Any

import plotly.graph_objects as go
import plotly.io as pio
from IPython.display import HTML, display
from plotly.io.base_renderers import PlotlyRenderer

from kcm_lite.viz.jupyter import THEME_STYLE, styled


class _ThemedRenderer(PlotlyRenderer):  # type: ignore[misc]  # plotly has no types
    def to_mimebundle(self, fig_dict: dict[str, Any]) -> Any:
        figure = go.Figure(fig_dict, skip_invalid=True)  # the reader may have turned off validation
        if not _has_own_colors(figure.layout):
            display(HTML(THEME_STYLE))
            style = styled(figure)["layout"]
            added = {"template": style["template"], "height": style["height"]}
            fig_dict = fig_dict | {"layout": fig_dict.get("layout", {}) | added}
        return super().to_mimebundle(fig_dict)


def _has_own_colors(layout: go.Layout) -> bool:
    """The theme's text could be illegible on the reader's background, and vice versa."""
    colors = layout.paper_bgcolor, layout.plot_bgcolor, layout.font.color
    return any(colors) or layout.template != pio.templates["plotly"]


def follow_theme() -> None:
    """Style each figure that JupyterLab shows from now on. The figure itself does not change."""
    pio.renderers["plotly_mimetype"] = _ThemedRenderer(pio.renderers["plotly_mimetype"].config)
    pio.renderers.default = pio.renderers.default  # this looks up the renderers again
