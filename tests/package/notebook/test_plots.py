"""Marks, limits and labels in the first part's plots."""

from kcm_lite.notebook import Plot


def labels(plot):
    return {label["text"]: label for label in plot.figure["layout"]["annotations"]}


def test_each_mark_has_its_own_row_above_the_data_and_points_inward():
    marks = [(1, "<early>"), (1.1, "soon"), (9, "late")]
    plot = Plot.lines({"a": [(0, 0), (10, 5)]}, "", marks=marks)
    found = labels(plot)
    assert found.keys() == {"← &lt;early&gt;", "← soon", "late →"}
    assert len({label["y"] for label in found.values()}) == 3
    assert min(label["y"] for label in found.values()) > plot.figure["layout"]["yaxis"]["domain"][1]
    assert [found[text]["xanchor"] for text in ("← soon", "late →")] == ["left", "right"]


def test_limits_and_shading_are_drawn_where_they_apply():
    plot = Plot.lines({"a": [(0, 0), (9, 5)]}, "", limits={"most": 13}, shade=(2, 4, "outage"))
    line, area = plot.figure["layout"]["shapes"]
    assert (line["y0"], line["y1"], area["x0"], area["x1"]) == (13, 13, 2, 4)
    assert (labels(plot)["most"]["y"], labels(plot)["outage"]["x"]) == (13, 3)


def test_a_duration_is_on_its_bar_unless_the_bar_is_too_short():
    spans = [
        ("a", "wait", 0, 10),
        ("a", "run", 10, 12),
        ("b", "wait", 12, 332),
        ("c", "wait", 5, 5),
    ]
    plot = Plot.timeline(spans, "", colors={"wait": "amber", "run": "red"}, durations=["wait"])
    assert {text: label["x"] for text, label in labels(plot).items()} == {
        "10 s wait": 12,
        "320 s": 172,
    }


def test_bars_are_stacked_and_show_their_values():
    series = {"accepted": [1, 2], "rejected": [0, 3]}
    plot = Plot.bars(series, "", labels=["1", "2"], colors=["blue", "red"], x="x", y="y")
    assert [trace["text"] for trace in plot.figure["data"]] == [["1", "2"], ["", "3"]]
    assert plot.figure["layout"]["barmode"] == "stack"


def test_small_counts_have_a_label_each_unless_a_limit_extends_the_axis():
    for limit, step in (5, 1), (50, None):
        plot = Plot.lines({"a": [(0, 0), (9, 3)]}, "", limits={"quota": limit})
        assert plot.figure["layout"]["yaxis"].get("dtick") == step
