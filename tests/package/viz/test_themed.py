"""A figure that is written with plotly alone follows JupyterLab's theme."""

import plotly.graph_objects as go
import plotly.io as pio
import pytest

from kcm_lite.viz import themed
from kcm_lite.viz.jupyter import THEME_STYLE


@pytest.fixture
def shown(monkeypatch):
    """The outputs of a figure's ``show``, in a kernel that has opened a chapter."""
    outputs = []
    monkeypatch.setattr(themed, "display", lambda html: outputs.append(html.data))
    monkeypatch.setattr("IPython.display.display", lambda bundle, raw: outputs.append(bundle))
    renderer, default = pio.renderers["plotly_mimetype"], pio.renderers.default
    pio.renderers.default = "plotly_mimetype"
    themed.follow_theme()
    yield outputs
    pio.renderers["plotly_mimetype"], pio.renderers.default = renderer, default


def background(bundle):
    layout = bundle["application/vnd.plotly.v1+json"]["layout"]
    return layout["template"]["layout"]["paper_bgcolor"]


def test_a_figure_is_shown_without_a_background_and_stays_as_it_is(shown):
    figure = go.Figure(go.Bar(y=[1, 2]))
    figure.show()
    style, bundle = shown
    assert style == THEME_STYLE and background(bundle) == "rgba(0, 0, 0, 0)"
    assert figure == go.Figure(go.Bar(y=[1, 2]))


def test_a_chosen_template_stays(shown):
    go.Figure(go.Bar(y=[1, 2]), {"template": "plotly_white"}).show()
    (bundle,) = shown
    assert background(bundle) == "white"


@pytest.mark.parametrize("name", ["paper_bgcolor", "plot_bgcolor", "font_color"])
def test_a_figure_with_its_own_colors_is_not_styled(shown, name):
    go.Figure(go.Bar(y=[1, 2])).update_layout({name: "white"}).show()
    (bundle,) = shown
    assert background(bundle) == "white"


def test_a_figure_that_is_shown_without_validation_keeps_what_python_does_not_know(shown):
    figure = {"data": [{"type": "bar", "y": [1], "newer": 1}], "layout": {"newer": 2}}
    pio.show(figure, validate=False)
    content = shown[-1]["application/vnd.plotly.v1+json"]
    assert content["data"] == figure["data"] and content["layout"]["newer"] == 2
