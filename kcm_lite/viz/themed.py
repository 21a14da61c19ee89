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
        figure = go.Figure(fig_dict)
        if figure.layout.template == pio.templates["plotly"]:  # any other is the reader's choice
            display(HTML(THEME_STYLE))
            fig_dict = fig_dict | {"layout": styled(figure)["layout"]}
        return super().to_mimebundle(fig_dict)


def follow_theme() -> None:
    """Style each figure that JupyterLab shows from now on. The figure itself does not change."""
    pio.renderers["plotly_mimetype"] = _ThemedRenderer(pio.renderers["plotly_mimetype"].config)
    pio.renderers.default = pio.renderers.default  # this looks up the renderers again
