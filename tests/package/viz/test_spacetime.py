"""Space-time diagrams: one arrow a record, lanes in order, nothing lost."""

from kcm_lite.trace import (
    ApiWrite,
)
from kcm_lite.viz.spacetime import Arrow, lanes_of, space_time, step_of, steps
from tests.support.records import RECORDS


def test_every_record_but_a_queue_get_is_an_arrow() -> None:
    arrows = steps(RECORDS)
    assert len(arrows) == len(RECORDS) - 1
    assert step_of(RECORDS[4]) is None
    assert [(a.source, a.target) for a in arrows[1:4]] == [
        ("user", "API server"),
        ("API server", "cache"),
        ("cache", "queue"),
    ]
    assert arrows[-2].text == "create pods web-: rejected, 403"
    assert arrows[-1].text == "sync of default/web failed: quota"


def test_window_and_filter() -> None:
    assert [a.t for a in steps(RECORDS, start=0.001, end=0.006)] == [0.005]
    only = steps(RECORDS, keep=lambda r: isinstance(r, ApiWrite))
    assert [a.t for a in only] == [0.005, 0.012]


def test_lanes_read_from_people_to_controllers() -> None:
    want = ["user", "API server", "cache", "queue", "replicaset-controller"]
    assert lanes_of(steps(RECORDS)) == want


def test_the_figure_has_one_number_a_step_and_one_arrow_a_message() -> None:
    arrows = steps(RECORDS)
    figure = space_time(arrows)
    lines, heads, dots = figure.data  # later traces lie above: no arrow hides a number
    assert list(dots.text) == [str(n) for n in range(1, len(arrows) + 1)]
    assert [label.text.replace("<br>", " ") for label in figure.layout.annotations] == [
        a.text for a in arrows
    ]
    messages = [a for a in arrows if a.source != a.target]
    assert len(heads.x) == len(messages)
    assert (lines.x[:3], lines.y[:3]) == ((0, 1, None), (dots.y[1], dots.y[1], None))
    assert (heads.x[0], heads.y[0]) == (1, dots.y[1])
    assert list(figure.layout.yaxis.ticktext).count("0.007 s") == 1


def test_heads_point_to_who_is_told() -> None:
    there, back = Arrow(0, "user", "API server", "asks"), Arrow(1, "API server", "user", "answers")
    _, heads, *_ = space_time([there, back]).data
    assert list(heads.x) == [1, 0]
    assert list(heads.marker.angle) == [90, -90]


def test_a_label_is_not_interpreted_as_markup():
    (label,) = space_time([Arrow(0, "user", "user", "<b>")]).layout.annotations
    assert label.text == "&lt;b&gt;"


def test_no_steps_give_an_empty_diagram():
    assert not space_time([]).layout.annotations
