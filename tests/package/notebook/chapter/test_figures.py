"""What `explore` accepts from the reader's function."""

import plotly.graph_objects as go
import pytest

from kcm_lite.notebook import Plot, explore


@pytest.mark.parametrize(
    ("experiment", "found"),
    [
        (lambda n: Plot.lines({"": [(0, n)]}, "A line.").show(), "None"),
        (lambda n: go.Figure(), "a value of type Figure"),
    ],
    ids=["shown", "Plotly"],
)
def test_the_function_must_return_a_plot(experiment, found, monkeypatch):
    monkeypatch.setattr("plotly.io.show", lambda figure: None)
    with pytest.raises(TypeError, match=f"must return a Plot, but it returned {found}"):
        explore(experiment, "How many?", {"n": [0, 1]})
