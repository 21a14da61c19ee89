"""In Jupyter, an endless loop in the package is stopped, and slow or large healthy code is not."""

import logging
import sys

import pytest

from kcm_lite.notebook.guard.watchdog import LOOKS, Endless, Watch
from kcm_lite.workbook.cells import read_cells
from tests.book.running_cells.front_end import Editor

pytestmark = pytest.mark.slow

BOOK = read_cells()
RETURN = "return min(delay, BACKOFF_CAP)"
ENDLESS = "your code is in an endless loop that never waits"
STRICTER = """
from kcm_lite.notebook.guard import memory, watchdog
watchdog.LOOKS, memory.MAX_GROWTH = 30, 20 * 2**20
"""
SLOW = """
import time
def analyze():
    table, end = [], time.process_time() + 1
    while time.process_time() < end:
        if len(table) < 1000: table.append(b"x" * 50_000)
"""


@pytest.fixture
def page(kernel, tmp_path):
    """Chapter 4, as far as its backoff, with limits that are quicker to reach."""
    editor = Editor(kernel, "JupyterLab", tmp_path, BOOK, 4)
    for cell_id in "job-setup", "job-works", "job-tight-loop", "job-waits":
        editor.run(cell_id)
    assert kernel.quietly(STRICTER) == ""
    return editor


@pytest.mark.parametrize(
    ("loop", "problem"),
    [
        ("while True: delay += 1", ENDLESS),
        ("while True: __import__('logging').getLogger('quiet').debug(delay)", ENDLESS),
        ("while delay := [delay, b'x' * 9999 * failures]: pass", "is filling the memory"),
    ],
)
def test_an_example_ends_with_the_loop_and_works_after_the_correction(page, loop, problem):
    page.run(page.edit("job-backoff", RETURN, loop))
    output = page.run("job-backs-off")
    assert problem in output and output.endswith(f", line 9, in job_backoff\n    {loop}")
    assert output.startswith("The run was stopped") and "kcm_lite" not in output
    page.run(page.edit("job-backoff", loop, RETURN))
    assert "stopped" not in page.run("job-backs-off")


@pytest.mark.parametrize(
    "call",
    [
        "job_backoff(1)",
        "import asyncio\nasync def main(): job_backoff(1)\nawait asyncio.create_task(main())",
        "def job_backoff(failures):\n    while True: failures += 1\nkeep_failing()",
    ],
    ids=["directly", "in a task of the kernel", "in an experiment"],
)
def test_the_kernel_survives_a_loop_that_a_plain_cell_reaches(page, call):
    page.run(page.edit("job-backoff", RETURN, "while True: delay += 1"))
    assert ENDLESS in page.evaluate(call)
    assert page.evaluate("print(1 + 1)") == "2\n"


def test_a_loop_while_the_package_loads_is_stopped(page):
    output = page.run(page.edit("job-backoff-settings", "BACKOFF_CAP =", "while True: pass\nA ="))
    assert ENDLESS in output and "while True: pass" in output


def test_a_check_still_gives_its_own_verdict(page):
    page.run(page.edit("your-three-writes", "raise NotImplementedError", "while True: pass"))
    assert f"Not yet: {ENDLESS}" in page.run("your-three-writes")


@pytest.mark.parametrize(
    "code",
    [
        f"{SLOW}analyze()",
        f"{SLOW}for _ in range(2): job_backoff(1); analyze()",
        f"{SLOW}async def slow(): analyze()\nawait concurrently([slow()])",
        f"{SLOW}def hook(_): analyze()\ni = Informer()\ni.handlers.append(lambda *_: hook(0))\n"
        "i.store('b/a', {'metadata': {'name': 'a', 'namespace': 'b', 'uid': 'c'}})",
        f"exec({SLOW + 'analyze()'!r}, {{'__name__': None}})",
        "table = [[job_backoff(1)] * 10 for _ in range(2_000_000)]\ndel table",
        "from concurrent.futures import ThreadPoolExecutor as Pool\n"
        "Pool().submit(check_manager, run, new_config, chapter=1, show=False).result();",
    ],
    ids=[
        "alone",
        "between calls",
        "in a task",
        "in a handler",
        "in code without a module",
        "many calls",
        "a check in a thread",
    ],
)
def test_a_slow_and_large_plain_cell_finishes(page, code):
    assert page.evaluate(code) == ""


def test_a_pause_in_the_debugger_is_no_loop(page):
    """This debugger is as busy as one in which the reader evaluates something slow."""
    debugger = f"{SLOW}import bdb\nclass Busy(bdb.Bdb):\n    def user_line(self, frame):\n"
    debugger += "        analyze(); self.set_continue()\nBusy().runcall(job_backoff, 1)"
    assert page.evaluate(f"{debugger};") == ""


def test_a_loop_is_not_interrupted_where_logging_may_hold_its_lock():
    watch, logger = Watch(lambda frame: "stuck"), logging.Logger("looping")
    logger.addFilter(lambda record: watch.look(sys._getframe(1)))
    for _ in range(LOOKS + 2):
        logger.error("again")
    with pytest.raises(Endless):
        watch.look(sys._getframe())
