"""The figures of a run: what a reader sees along their axes."""

import pytest

from kcm_lite.viz.figures import time_axis, writes


@pytest.mark.parametrize(
    ("end", "name", "marks"),
    [
        (7200, "minutes", "0 15 30 45 60 75 90 105 120"),
        (86400, "hours", "0 3 6 9 12 15 18 21 24"),
        (7 * 86400, "days", "0 1 2 3 4 5 6 7"),
        (3650 * 86400, "days", "0 500 1000 1500 2000 2500 3000 3500"),
    ],
)
def test_a_long_run_is_not_measured_in_seconds(end: float, name: str, marks: str) -> None:
    axis = time_axis(end)
    assert axis["title"] == {"text": name}
    assert " ".join(axis["ticktext"]) == marks
    assert axis["tickvals"][0] == 0 and axis["tickvals"][-1] <= end


def test_a_short_run_is_measured_in_seconds() -> None:
    assert time_axis(90) == {"title": {"text": "seconds"}}


@pytest.mark.parametrize(("end", "title"), [(36, "0.6 s"), (600, "10 s"), (86400, "24 min")])
def test_writes_are_counted_in_a_span_that_can_be_read(end: float, title: str) -> None:
    layout = writes([{"t": 1.0, "agent": "kubelet"}], end)["layout"]
    assert layout["yaxis"]["title"]["text"] == f"writes in {title}"
