"""In Jupyter, a widget whose run fails or is stopped says so, in place of its result."""

from html import unescape

import pytest

from kcm_lite.workbook.cells import Cell
from tests.support.front_end import Editor
from tests.support.small_chapters import BOOK

pytestmark = pytest.mark.slow

WIDGETS = {
    "explore": """
from kcm_lite.notebook import Plot, explore
explore(lambda n: Plot.lines({"": [(0, n)]}, f"result {batch()}"), "How many?", {"n": [0, 1, 2]})
""",
    "interact": """
from ipywidgets import SelectionSlider, interact
interact(lambda n: print(f"result {batch()}"), n=SelectionSlider(options=[0, 1, 2]));
""",
}


@pytest.fixture(params=WIDGETS)
def move(kernel, tmp_path, request):
    """Saves another body of ``batch``, moves the slider, and returns all that the kernel sends."""
    book = [*BOOK[:5], Cell(1, "widget", WIDGETS[request.param]), *BOOK[5:]]
    page = Editor(kernel, "JupyterLab", tmp_path, book, 1)
    page.run("setup-1")
    messages = kernel.messages(page.start("widget"))
    (slider,) = (each for each in messages if "'_model_name': 'SelectionSliderModel'" in str(each))
    positions = [2, 1]

    def move(body):
        page.rewrite("better", f"#| export mini.pods\ndef batch():\n    {body}")
        page.save()
        data = {"method": "update", "state": {"index": positions.pop()}}
        request = kernel.send("comm_msg", {"comm_id": slider["comm_id"], "data": data})
        return unescape(str(list(kernel.messages(request))))

    return move


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("return (", "was never closed"),
        ("raise KeyboardInterrupt", "The run was stopped. Move a control"),
        ("while True: pass", "is in an endless loop"),
    ],
)
def test_a_widget_shows_only_the_message_and_recovers(move, body, message):
    sent = move(body)
    assert message in sent and "Traceback" not in sent and "result 2" not in sent
    assert "result 7" in move("return 7")


def test_a_widget_says_that_it_is_running_before_it_has_the_result(move):
    sent = move("return 7")
    assert sent.index("Running with the new settings") < sent.index("result 7")


def test_a_traceback_has_only_the_readers_calls(move):
    sent = move("return 1 / 0")
    assert "ZeroDivisionError" in sent and "batch" in sent and "kcm_lite/" not in sent
