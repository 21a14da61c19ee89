"""A `Plot` in a plain script, which saves it or opens it in a browser."""

import copy
import re
import sys

import plotly.io as pio
import pytest

from kcm_lite.notebook import Plot, plots
from kcm_lite.notebook.answers import Feedback

CAPTION = "Three pods are ready."


@pytest.fixture
def plot(monkeypatch):
    monkeypatch.setattr(plots, "current_shell", lambda: None)
    return Plot.lines({"ready": [(0, 0), (2, 3)]}, CAPTION, marks=[(2, "ready")])


@pytest.fixture
def opened(monkeypatch):
    """The figures that Plotly would have opened in a browser."""
    figures = []
    monkeypatch.setattr(pio, "show", lambda figure, **options: figures.append(figure))
    monkeypatch.setattr(pio.renderers, "default", "browser")
    return figures


def axis_title(figure):
    """Return the lines of the title, which Plotly keeps clear of long tick labels."""
    return re.sub("</?span.*?>", "", figure["layout"]["xaxis"]["title"]["text"]).split("<br>")


def test_a_page_has_the_caption_and_leaves_the_plot_unchanged(plot, tmp_path):
    before = copy.deepcopy(plot.figure)
    plot.write_html(tmp_path / "plot.html", include_plotlyjs=False)
    page = (tmp_path / "plot.html").read_text("utf-8")
    assert CAPTION in page and len(page) < 100_000 and plot.figure == before


@pytest.mark.parametrize("config", [None, {"scrollZoom": True}])
def test_a_page_has_no_button_that_uploads_the_plot(plot, tmp_path, config):
    plot.write_html(tmp_path / "plot.html", include_plotlyjs=False, config=config)
    page = (tmp_path / "plot.html").read_text("utf-8")
    assert '"showSendToCloud": false' in page and ("scrollZoom" in page) == bool(config)


def test_show_has_no_button_that_uploads_the_plot(plot, opened, monkeypatch):
    calls = []
    monkeypatch.setattr(pio, "show", lambda figure, **options: calls.append(options))
    plot.show()
    assert calls[0]["config"]["showSendToCloud"] is False


def test_an_image_has_the_caption_as_wrapped_text(plot, monkeypatch):
    calls = []
    monkeypatch.setattr(pio, "write_image", lambda *args, **options: calls.append((*args, options)))
    Plot(plot.figure, "<b> " + "word " * 20).write_image("plot.png", scale=2)
    ((figure, file, options),) = calls
    assert (file, options) == ("plot.png", {"scale": 2})
    title, _, first, second = axis_title(figure)
    assert title == "seconds" and first.startswith("&lt;b&gt; word") and second.endswith("word")


def test_a_missing_library_is_named_with_its_remedy(plot, tmp_path, monkeypatch):
    monkeypatch.setattr("plotly.io._kaleido.kaleido_available", lambda: False)
    with pytest.raises(RuntimeError, match=r"pip install .*kaleido"):
        plot.write_image(tmp_path / "plot.png")
    monkeypatch.setitem(sys.modules, "plotly", None)
    with pytest.raises(ImportError, match=r"write_html needs plotly.*install.*viz"):
        plot.write_html(tmp_path / "plot.html")


def test_show_leaves_the_browser_to_plotly_and_prints_nothing(plot, opened, capsys):
    plot.show()
    assert [axis_title(figure)[-1] for figure in opened] == [CAPTION]
    assert not capsys.readouterr().out


@pytest.mark.parametrize("missing", ["browser", "plotly"])
def test_show_prints_the_caption_if_it_cannot_draw(plot, missing, monkeypatch, capsys):
    if missing == "browser":
        monkeypatch.setattr(pio.renderers, "default", None)
    else:
        monkeypatch.setitem(sys.modules, "plotly", None)
    plot.show()
    assert capsys.readouterr().out.startswith(f"{CAPTION} (To see the plot")


def test_the_feedback_of_an_exercise_opens_no_browser(plot, opened, capsys):
    Feedback(False, "too few pods.", plot).show()
    assert CAPTION in capsys.readouterr().out and not opened


def test_the_site_keeps_its_own_renderer(plot, opened, monkeypatch):
    shown = []
    monkeypatch.setattr(plots, "renderer", lambda *args: shown.append(args))
    plot.show()
    assert (shown, opened) == ([(plot.figure, CAPTION)], [])
