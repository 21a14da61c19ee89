"""make style names the cells whose Run button would fail."""

import pytest

from kcm_book.style import on_site
from kcm_lite.workbook.cells import Cell

pytestmark = pytest.mark.slow


def problems(above, source):
    cells = [Cell(10, "above", above, ("needs-kernel",)), Cell(10, "new", source)]
    return [problem for _, problem in on_site.problems(cells)]


@pytest.mark.parametrize(
    ("above", "source", "message"),
    [
        ("", "import matplotlib.pyplot as plt", "needs matplotlib"),
        ("import pandas as pd\ndef table(): return pd.DataFrame()", "table()", "needs pandas"),
        ("from kcm_lite import to_pandas", "to_pandas(1)", "needs pandas"),
        ("", "from kcm_lite.viz import frames", "needs pandas"),
        ("", "import kcm_lite.viz.frames", "needs pandas"),
        ("", "display(1)", "needs display"),
        ("", "%time print(1)", "IPython's syntax"),
        ("", "#| export mini.new\nimport numpy", "in the function that needs it"),
        ("pods = 1", "print(pods)", "pods from above"),
        ("pods = 1", "pods += 1", "pods from above"),
        ("for pods in [1]: pass", "[pods for _ in 'a']", "pods from above"),
        ("pods = 1\ndef count(): return pods", "count()", "pods from above"),
        ("pods = 1\nCOUNT = pods", "COUNT", "pods from above"),
        ("Pods = list", "class A:\n    KIND = Pods", "Pods from above"),
        ("", "captioned(figure, 'So.')", "needs plotly"),
        ("%matplotlib inline\nimport pandas as pd", "pd.DataFrame()", "pd from above"),
    ],
)
def test_a_cell_that_would_fail_is_named(above, source, message):
    (problem,) = problems(above, source)
    assert message in problem


@pytest.mark.parametrize(
    ("above", "source"),
    [
        ("import pandas as pd\nimport math\nPODS = 1", "math.sqrt(PODS)"),
        ("import pandas as pd", "pd = 1\nprint(pd)"),
        ("pods = 1", "def count(pods): return pods"),
        ("pods = 1\ndef count(): return pods", "pods = 2\ncount()"),
        ("", "try: import numpy\nexcept ImportError: pass"),
        ("", "from kcm_lite.viz.show import expect_error"),
        ("", "# What happens?"),
    ],
)
def test_a_cell_that_works_is_accepted(above, source):
    assert problems(above, source) == []
