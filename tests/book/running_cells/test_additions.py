"""On the site, what a reader adds to an earlier cell reaches a later one, as it does in Jupyter."""

import asyncio
import json
import logging

import pytest

from kcm_book.in_pyodide import in_chapter, in_lesson
from kcm_lite.workbook.cells import Cell
from tests.support.notebooks import shown_cells, site_request
from tests.support.on_site import run
from tests.support.small_chapters import BOOK

# The book's experiment fails if it runs again.
EXPERIMENT = "kinds = ['Job']\nresult = {}\nresult.update(a=1 / 0)"


def in_lesson_output(request):
    items = []
    asyncio.run(in_lesson.run(json.dumps(request), lambda item: items.append(json.loads(item))))
    return "".join(item.get("text", "") + item.get("traceback", "") for item in items)


@pytest.fixture(params=["chapter", "lesson"])
def output_of(request, monkeypatch):
    """Add some lines above and below the book's experiment, and run a later cell."""

    def output(added, later, above=""):
        drafts = {"first": f"{above}\n{EXPERIMENT}\n{added}", "later": later}
        book = {"first": EXPERIMENT, "later": "pass"}
        if request.param == "lesson":
            return in_lesson_output({"cell": "later", "book": [*book.items()], "drafts": drafts})
        cells = [*BOOK[:5], *(Cell(1, *each) for each in book.items())]
        monkeypatch.setattr(in_chapter, "book", lambda: cells)
        result = run("later", **drafts)
        return result["text"] + result.get("traceback", "")

    return output


@pytest.mark.parametrize(
    "added",
    [
        "x = []\nx.append('web')\nprint(x)",
        "X = []\nX.append('web')\nx = X",
        "x = {}\nx['a'] = 1\nx['b'] = 2\ndel x['a']",
        "x = 1\nx += 1",
        "x = []\nfor n in range(3):\n    x.append(n)",
        "x = []\ny = x\ny.append(1)",
        "x = [[]]\nfor row in x:\n    row.append(1)",
        "import heapq\nx = [2]\nheapq.heappush(x, 1)",
        "import random\nrandom.seed(1)\nx = random.random()",
        "x = []\ndef add(n):\n    x.append(n)\nadd(1)",
        "x = 0\ndef bump():\n    global x\n    x += 1\nbump()",
        "x = []\ndef register(f):\n    x.append(f.__name__)\n@register\ndef one(): pass",
        "def get():\n    return n\nn = 1\nx = get()\nn = 2",
        "n = 1\nX = n\nn = 2\nx = X, n",
        "class Box: pass\nBox.size = 3\nx = Box.size",
        "try:\n    import json as x\nexcept ImportError:\n    x = None",
        "x = print('noise')",
        "(x := 3)",
    ],
)
def test_a_later_cell_gets_what_python_would_give_it(output_of, added):
    namespace = {}
    exec(added, namespace)
    assert output_of(added, "print(x)") == f"{namespace['x']}\n"


@pytest.mark.parametrize(
    ("added", "later", "expected"),
    [
        ("X = []\nX.append(1)\ndef get(): return X", "get()", "[1]"),
        ("import asyncio\nx = await asyncio.sleep(0, 7)", "x", "7"),
        ("kinds.append('Pod')", "kinds", "['Job', 'Pod']"),
        ("x = 1\nif False:\n    x = 2", "if False:\n    x = 3\nx", "1"),
        # A cell does not need the lines that fail.
        ("x = 1 / 0", "x = 2\nx", "2"),
        ("x = 1 / 0", "def f(x): return x\nf(2)", "2"),
        ("x = 1 / 0\nx = 2", "x", "2"),
        ("X = [2]\nprint(X[5], result)", "X", "[2]"),
        ("X = [2]\nresult.update(a=X)", "X", "[2]"),
        ("import statistics\nX = []\nprint(statistics.mean(X))", "X", "[]"),
    ],
)
def test_a_later_cell_runs_only_what_it_needs(output_of, added, later, expected):
    assert output_of(added, later) == f"{expected}\n"


@pytest.mark.parametrize(
    ("above", "added"),
    [("", "x = len(result)"), ("", "x = []\nx.append(result)"), ("result = {}", "x = result")],
)
def test_a_value_that_needs_the_books_experiment_is_an_error(output_of, above, added):
    output = output_of(added, "x", above)
    assert "NameError" in output and "Create `result` in this cell" in output


def test_a_variable_counts_until_the_book_takes_its_name(output_of):
    assert output_of("", "x", above="result = [1]\nx = len(result)") == "1\n"
    assert "NameError" in output_of("", "x, result", above="result = [1]\nx = len(result)")


def test_a_logger_prints_each_line_once(output_of, monkeypatch):
    monkeypatch.setattr(logging.getLogger("mine"), "handlers", [])
    added = (
        "import logging\nlog = logging.getLogger('mine')\nlog.addHandler(logging.StreamHandler())"
    )
    for _ in range(2):
        assert output_of(f"{added}\nlog.warning('above')", "log.warning('here')") == "here\n"


def test_a_line_runs_with_the_package_in_its_own_place(monkeypatch):
    monkeypatch.setattr(in_chapter, "book", lambda: BOOK[:5])
    assert run("late", early="before = batch()", late="before, batch()")["text"] == "(1, 2)\n"


def test_a_variable_does_not_hide_a_function_from_the_books_example(monkeypatch):
    monkeypatch.setattr(in_chapter, "book", lambda: BOOK[:5])
    assert run("late", early="extra = 1 / 0")["text"] == "late 2\n"


@pytest.mark.slow
def test_a_chapter_has_the_readers_logger_although_the_package_has_that_name():
    drafts = {
        "job-works": "import logging\nlog = logging.getLogger('x')",
        "job-scratch": "log.name",
    }
    assert run("job-scratch", **drafts)["text"] == "'x'\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cell", "code", "notice", "result"),
    [
        ("job-exercise-time", "CONTROLLERS.pop('job')", "in effect: your CONTROLLERS", "1 10"),
        ("job-works", "CONTROLLERS.pop('job')", "without your experiment", "2 10"),
        ("job-backs-off", "BACKOFF_BASE += 5", "in effect: BACKOFF_BASE = 15", "2 15"),
    ],
)
def test_a_change_to_the_package_lasts_as_long_as_in_jupyter(cell, code, notice, result):
    later = "Sandbox().start(run, config := new_config()).run_for(1)\n"
    later += "print(len(config.controllers), job_backoff(1))"
    text = run("job-scratch", **{cell: code, "job-scratch": later})["text"]
    assert text.endswith(f"{result}\n") and notice in text


@pytest.mark.slow
def test_the_guides_sync_sees_the_readers_list():
    page = "guides/write_a_controller"
    source = next(cell.source for cell in shown_cells(page) if cell.id == "controller")
    line = "    deployment = controller.cache.get(key)\n"
    source = source.replace(line, f"    print('skips', SKIPPED)\n{line}")
    drafts = {"controller": f"{source}\nSKIPPED = []\nSKIPPED.append('web')"}
    assert "skips ['web']" in in_lesson_output(site_request(page, "run", drafts))
