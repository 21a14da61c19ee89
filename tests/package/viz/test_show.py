"""The notebooks' small helpers."""

from typing import Any

import plotly.graph_objects as go
import pytest

from kcm_lite.viz.show import Lookup, captioned, coloured, expect_error, table

Capture = pytest.CaptureFixture[str]


def test_an_expected_error_prints_its_type_and_message(capsys: Capture) -> None:
    with expect_error(KeyError, ZeroDivisionError):
        1 / 0  # noqa: B018
    assert capsys.readouterr().out == "ZeroDivisionError: division by zero\n"


def test_a_subclass_is_expected_too_and_named_itself(capsys: Capture) -> None:
    with expect_error(LookupError):
        raise KeyError("web")
    assert capsys.readouterr().out == "KeyError: 'web'\n"


def test_no_error_fails() -> None:
    with (
        pytest.raises(AssertionError, match=r"KeyError or OSError, got no error\n.*remove"),
        expect_error(KeyError, OSError),
    ):
        pass


def test_another_error_passes_through(capsys: Capture) -> None:
    with pytest.raises(ZeroDivisionError), expect_error(KeyError):
        1 / 0  # noqa: B018
    assert capsys.readouterr().out == ""


def test_a_type_is_needed() -> None:
    with pytest.raises(TypeError), expect_error():
        pass


def test_long_messages_keep_to_eighty_columns(capsys: Capture) -> None:
    with expect_error(ValueError):
        raise ValueError("word " * 40 + "\nsecond line")
    lines = capsys.readouterr().out.splitlines()
    assert max(map(len, lines)) <= 80
    assert lines[1].startswith("    word") and lines[-1] == "second line"


def test_a_table_is_aligned(capsys: Capture) -> None:
    table([{"pod": "web-1", "restarts": 3}, {"pod": "a", "restarts": 12, "node": "n1"}])
    assert capsys.readouterr().out == (
        "pod    restarts  node\nweb-1         3  -\na            12  n1\n"
    )


def test_a_table_to_look_things_up_in_is_text_and_html() -> None:
    shown = Lookup([{"field": "a<b", "default": 1}, {"field": "c"}])
    assert repr(shown) == "field  default\na<b          1\nc            -"
    assert "<td>a&lt;b</td><td>1</td></tr><tr><td>c</td><td></td>" in shown._repr_html_()


def test_long_names_can_break_in_a_narrow_column() -> None:
    html = Lookup([{"reason": "BackoffLimitExceeded <b>"}])._repr_html_()
    assert "<td>Backoff<wbr>Limit<wbr>Exceeded &lt;b&gt;</td>" in html


def test_a_table_shows_the_columns_asked_for(capsys: Capture) -> None:
    table([{"a": 1, "b": "x", "c": True}], ["c", "a"])
    assert capsys.readouterr().out == "   c  a\nTrue  1\n"


def test_an_empty_table(capsys: Capture) -> None:
    table([], ["a", "b"])
    table([])
    assert capsys.readouterr().out == "a  b\n\n"


def test_a_caption_goes_into_the_static_figure_and_below_the_live_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    shown: list[object] = []
    monkeypatch.setattr("IPython.display.display", shown.append)
    figure = go.Figure()
    monkeypatch.setenv("KCM_STATIC_BOOK", "1")
    captioned(figure, "It grows.", alt="A line that rises")
    assert shown == [figure]
    assert figure.layout.meta == {"caption": "It grows.", "alt": "A line that rises"}
    monkeypatch.delenv("KCM_STATIC_BOOK")
    captioned(figure, "It grows.")
    assert figure.layout.meta["alt"] == "It grows."
    assert shown[2].data.startswith("It grows.\n")


@pytest.mark.parametrize("template", ["plotly", "simple_white", {}])
def test_jupyter_styles_a_copy_and_keeps_the_settings_of_the_figure(monkeypatch, template):
    shown = []
    monkeypatch.setattr("IPython.display.display", shown.append)
    monkeypatch.delenv("KCM_STATIC_BOOK", raising=False)
    figure = go.Figure(layout={"height": 200, "margin": {"r": 90}, "template": template})
    captioned(figure, "It grows.")
    layout = shown[0].layout
    assert (layout.height, layout.margin.r, layout.template.layout.margin.t) == (200, 90, 24)
    assert figure.layout.template.layout.margin.t != 24


def test_traces_without_a_colour_get_the_books() -> None:
    def colours(lines: int, **layout: object) -> Any:
        return coloured(go.Figure([{"y": [1]}] * lines, layout)).layout.colorway

    grey, accent, *_ = colours(2)
    assert colours(1)[0] == accent
    assert grey != accent
    assert colours(2, colorway=["red"]) == ("red",)
    template = {"layout": {"colorway": ["red"]}}
    assert colours(2, template=template) is None  # the template's hold
