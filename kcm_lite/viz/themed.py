"""Make a figure that is written with plotly alone follow JupyterLab's theme, as ours do."""

from typing import Any

import plotly.io as pio
from IPython.display import HTML, display
from plotly.io.base_renderers import PlotlyRenderer

from kcm_lite.viz.jupyter import THEME_STYLE, add_style


class _ThemedRenderer(PlotlyRenderer):  # type: ignore[misc]  # plotly has no types
    def to_mimebundle(self, fig_dict: dict[str, Any]) -> Any:
        # Creating a `Figure` would validate its template, which takes a tenth of a slider's move.
        default = pio.templates["plotly"].to_plotly_json()
        layout = fig_dict.get("layout", {})
        if layout.get("template", default) == default and not _has_own_colors(layout):
            display(HTML(THEME_STYLE))
            fig_dict = add_style(
                {"data": []} | fig_dict | {"layout": layout | {"template": default}}
            )
        return super().to_mimebundle(fig_dict)


def _has_own_colors(layout: dict[str, Any]) -> bool:
    """The theme's text could be illegible on the reader's background, and vice versa."""
    return (
        "paper_bgcolor" in layout or "plot_bgcolor" in layout or "color" in layout.get("font", {})
    )


def follow_theme() -> None:
    """Style each figure that JupyterLab shows from now on. The figure itself does not change."""
    pio.renderers["plotly_mimetype"] = _ThemedRenderer(pio.renderers["plotly_mimetype"].config)
    pio.renderers.default = pio.renderers.default  # this looks up the renderers again
