"""A cell means what it would in Python, and an answer cannot lean on the book's version."""

import logging

import pytest

from kcm_lite.notebook.grading import work
from kcm_lite.notebook.package import loading
from kcm_lite.workbook.edits import log_notices, with_drafts
from kcm_lite.workbook.workbook import Workbook
from tests.support import small_chapters
from tests.support.blanks import BOOK, book_answer
from tests.support.definitions import starting_with
from tests.support.drafts import LOGGED, extended
from tests.support.front_end import Editor
from tests.support.on_site import run

pytestmark = pytest.mark.slow

EMPTY = "async def create_pods(controller, pod, count):\n    pass\n"
COUNTER = "syncs = 0\n\n\ndef batch():\n    global syncs\n    syncs += 1\n    return syncs"
NOTICE = "goes to sandbox.log"
HANDLER_NOTICE = "Call the logger's handlers.clear() first."
OWN_LOGGER = 'import logging\n\nmine = logging.getLogger("with-handler")\n'
ADD_HANDLER = "mine.addHandler(logging.StreamHandler())"
CLEAR_FIRST = f"mine.handlers.clear()\n{ADD_HANDLER}"


def load_error(drafts):
    with loading.set_aside():
        return work.load_error(Workbook(with_drafts(BOOK, drafts), BOOK), 3)


@pytest.mark.parametrize(
    ("cell_id", "text"),
    [
        ("your-slow-start", f"{LOGGED}\n{EMPTY}\ncreate_pods = logged(create_pods)"),
        ("your-slow-start", f"{EMPTY}\ncreate_pods = create_pods"),
        ("your-slow-start", f"@(lambda mine: create_pods)\n{EMPTY}"),
        ("your-slow-start", "async def create_pods(*args, old=create_pods):\n    await old(*args)"),
        ("your-slow-start", f"{EMPTY}    create_pods.calls += 1\n\ncreate_pods.calls = 0"),
        ("your-queue-add", "def add(self, key, old=WorkQueue.add):\n    old(self, key)"),
    ],
)
def test_no_answer_passes_with_the_books_function(cell_id, text):
    output = run(cell_id, **{cell_id: text})
    assert "passed" not in output
    for error in output["traceback"], load_error({cell_id: text}):
        assert f"cell {cell_id}>, line" in error and "your function, put " in error
        assert "Python" not in error


def test_an_example_on_the_site_shares_a_global_variable():
    drafts = starting_with("manage_job", "global syncs\nsyncs += 1", "track-again").draft()
    drafts["track-again"] += "\n\n\nsyncs = 0"
    drafts["job-scratch"] = """\
import my_manager.job
sandbox = Sandbox().start(run, new_config())
sandbox.apply(workload("Job", "report"))
sandbox.clock.call_at(1, lambda: print(syncs == my_manager.job.syncs > 0))
sandbox.run_for(5)
print(syncs == my_manager.job.syncs > 0)
syncs = 0
print(my_manager.job.syncs)"""
    assert run("job-scratch", **drafts)["text"] == "True\nTrue\n0\n"


def test_the_books_example_keeps_a_variable_that_has_the_same_name():
    def lines(name):
        counter = starting_with("rolling_update", f"global {name}\n{name} += 1", "rolling-update")
        text = f"{name} = 0\n" + counter.in_text(book_answer(5))
        return run("deployment-steps", **{"your-rolling-update": text})["text"].splitlines()

    notice = "This example assigns its own ready, so that is not my_manager.rollout.ready."
    assert lines("ready") == [notice, *lines("calls")]


@pytest.mark.parametrize("name", ["syncs", "SYNCS"])
def test_a_notebook_shares_a_global_variable(name, kernel, tmp_path):
    cells = with_drafts(
        small_chapters.BOOK, {"better": f"{COUNTER}\n\n\nextra = int".replace("syncs", name)}
    )
    editor = Editor(kernel, "JupyterLab", tmp_path, cells, 1)
    assert editor.run_all()[-1] == "late 1\n"

    def last_line(code):
        return editor.evaluate(code.replace("syncs", name)).splitlines()[-1]

    assert last_line("batch()\nprint(syncs)") == "2"
    assert last_line("print(syncs)") == "2"
    assert last_line("for _ in 1, 2:\n    syncs = 0\n    batch()\nprint(syncs)") == "1"
    assert last_line("syncs += 10\nprint(batch(), syncs)") == "12 12"


@pytest.mark.parametrize(
    "text", ["def broken(:", "from itertools import newer", "A: Missing = Missing", "A = int.newer"]
)
def test_an_error_names_its_cell(text):
    drafts = extended("new-pod", text)
    for error in run("new-pod", **drafts)["traceback"], load_error(drafts):
        assert "cell new-pod>" in error


def test_an_undefined_name_gets_its_import():
    error = load_error(extended("new-pod", "def mine():\n    return timestamp"))
    assert error.endswith("Add `from .objects import timestamp` to the cell.")


@pytest.mark.parametrize(
    ("above", "line", "has_notice"),
    [
        ("from . import log\n", "log.warning('mine')", True),
        ("from . import log\n", "log.exception('mine')", True),
        ("from my_manager import log as logger\n", "logger.info('%s', job)", True),
        ("import logging\n\nlog = logging.getLogger('mine')\n", "log.warning('mine')", False),
        ("from . import log\n", "print(log.name)", False),
    ],
)
def test_the_edited_cell_says_where_a_log_line_goes(above, line, has_notice):
    text = above + starting_with("manage_job", line, "track-again").draft()["track-again"]
    assert (NOTICE in run("track-again", **{"track-again": text}).get("warning", "")) == has_notice
    assert "warning" not in run("job-adopts", **{"track-again": text})


def test_only_the_readers_log_lines_get_the_notice_in_jupyter(kernel, tmp_path):
    editor = Editor(kernel, "JupyterLab", tmp_path, BOOK, 1)
    editor.run("startup-setup")
    editor.edit(*starting_with("log_failure", "mine = 1", "log-failure"))
    assert NOTICE not in editor.run("log-failure")
    assert NOTICE in editor.run(editor.edit("log-failure", "mine = 1", "log.info('mine')"))


@pytest.mark.parametrize(
    ("code", "has_notice"),
    [
        (ADD_HANDLER, True),
        ("logging.getLogger().addHandler(logging.StreamHandler())", True),
        ("mine.addHandler(logging.handlers.MemoryHandler(10))", True),
        (CLEAR_FIRST, False),
        (f"del mine.handlers[:]\n{ADD_HANDLER}", False),
        (f"for old in list(mine.handlers):\n    mine.removeHandler(old)\n{ADD_HANDLER}", False),
        (f"logging.config.dictConfig(SETTINGS)\n{ADD_HANDLER}", False),
        (f"if not mine.handlers:\n    {ADD_HANDLER}", False),
        (f"if not mine.hasHandlers():\n    {ADD_HANDLER}", False),
        (f"def set_up_logging():\n    {ADD_HANDLER}", False),
        (f'mine = logging.Logger("new")\n{ADD_HANDLER}', False),
        ("mine.addHandler(logging.NullHandler())", False),
    ],
)
def test_only_a_handler_that_each_load_adds_gets_a_notice(code, has_notice):
    cells = [small_chapters.exported("mine", OWN_LOGGER + code)]
    assert (HANDLER_NOTICE in "".join(log_notices([], cells))) == has_notice


@pytest.mark.parametrize(("code", "has_notice"), [(ADD_HANDLER, True), (CLEAR_FIRST, False)])
def test_the_books_own_lines_do_not_affect_the_notice_about_a_handler(code, has_notice):
    for cell in (cell for cell in BOOK if cell.module):
        edited = with_drafts([cell], extended(cell.id, OWN_LOGGER + code))
        assert (HANDLER_NOTICE in "".join(log_notices(BOOK, edited))) == has_notice, cell.id


def test_the_advice_about_a_handler_works_on_the_site(monkeypatch):
    monkeypatch.setattr(logging.getLogger("with-handler"), "handlers", [])
    example = {"job-scratch": 'logging.getLogger("with-handler").warning("my line")'}

    drafts = extended("new-pod", OWN_LOGGER + ADD_HANDLER)
    assert HANDLER_NOTICE in run("new-pod", **drafts)["warning"]
    output = run("job-scratch", **drafts, **example)
    assert output["text"].count("my line") > 1
    assert "warning" not in output, "the notice belongs under the cell that adds the handler"

    drafts = extended("new-pod", OWN_LOGGER + CLEAR_FIRST)
    assert "warning" not in run("new-pod", **drafts)
    assert run("job-scratch", **drafts, **example)["text"] == "my line\n"


def test_the_advice_about_a_handler_works_in_jupyter(kernel, tmp_path):
    editor = Editor(kernel, "JupyterLab", tmp_path, small_chapters.BOOK, 1)
    editor.rewrite("naive", f"{editor.source('naive')}\n\n\n{OWN_LOGGER}{ADD_HANDLER}")
    editor.add('mine.warning("my line")')
    outputs = editor.run_all()
    assert HANDLER_NOTICE in outputs[editor.index("naive")]
    assert "".join(outputs).count(HANDLER_NOTICE) == 1
    assert outputs[-1].count("my line") > 1

    editor.edit("naive", ADD_HANDLER, CLEAR_FIRST)
    outputs = editor.run_all()
    assert HANDLER_NOTICE not in "".join(outputs)
    assert outputs[-1].count("my line") == 1
