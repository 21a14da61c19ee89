"""In Jupyter, an endless loop in the package is stopped, and slow or large healthy code is not."""

import ast
import logging
import re
import signal
import sys

import pytest

from kcm_lite.notebook.guard.watchdog import LOOKS, Endless, Watch
from kcm_lite.workbook.cells import read_cells
from tests.support.definitions import starting_with, with_value
from tests.support.front_end import Editor
from tests.support.trials import marked

pytestmark = pytest.mark.slow

BOOK = read_cells()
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


def functions_in(source):
    nodes = [node for node in ast.parse(source).body if isinstance(node, ast.FunctionDef)]
    return "\n\n".join(ast.get_source_segment(source, node) for node in nodes)


@pytest.fixture
def page(kernel, tmp_path):
    """Chapter 4, as far as its backoff, with limits that are quicker to reach."""
    editor = Editor(kernel, "JupyterLab", tmp_path, BOOK, 4)
    editor.run("job-setup")
    for cell_id in "job-works", "job-tight-loop":  # only their helpers, because the runs take long
        editor.run(editor.rewrite(cell_id, functions_in(editor.source(cell_id))))
    editor.run("job-waits")
    assert kernel.quietly(STRICTER) == ""
    return editor


def in_backoff(code):
    return starting_with("job_backoff", code, "job-backoff")


@pytest.mark.parametrize(
    ("loop", "problem"),
    [
        ("while True: failures += 1", ENDLESS),
        pytest.param(
            "while True: __import__('logging').getLogger('quiet').debug(failures)",
            ENDLESS,
            marks=pytest.mark.full,
        ),
        ("while failures := [failures, bytearray(9999)]: pass", "is filling the memory"),
    ],
)
def test_an_example_ends_with_the_loop_and_works_after_the_correction(page, loop, problem):
    edit = in_backoff(loop)
    page.run(page.edit(*edit))
    line = page.source(edit.cell_id).split("\n").index(f"    {loop}") + 1
    output = page.run("job-backs-off")
    assert problem in output and output.endswith(f", line {line}, in job_backoff\n    {loop}")
    assert output.startswith("The run was stopped") and "kcm_lite" not in output
    page.run(page.edit(edit.cell_id, edit.new, edit.old))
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
    page.run(page.edit(*in_backoff("while True: failures += 1")))
    assert ENDLESS in page.evaluate(call)
    assert page.evaluate("print(1 + 1)") == "2\n"


WAIT = "end, seen = controller.client.now() + 1, []\nwhile controller.client.now() < end:"
REPLICA_SETS = """
sandbox = Sandbox().start(run, new_config("--leader-elect=false"))
for number in range(8):
    sandbox.apply(workload("ReplicaSet", f"web-{number}", replicas=2))
sandbox.run_for(10)
"""


@pytest.fixture
def replica_sets(kernel, tmp_path):
    """Runs eight ReplicaSets with another first line in ``create_pods``."""
    editor = Editor(kernel, "JupyterLab", tmp_path, BOOK, 3)
    editor.run(editor.cells[0].id)
    editor.run([cell.id for cell in editor.cells if cell.module][-1])
    # With fewer looks, all of them could miss the event loop's frames by chance.
    assert kernel.quietly(f"{STRICTER}watchdog.LOOKS = 100") == ""

    def run(line):
        editor.run(editor.edit(*starting_with("create_pods", line, "slow-start")))
        return editor.evaluate(REPLICA_SETS)

    return run


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        pytest.param("while True: await concurrently([])", ENDLESS, marks=pytest.mark.full),
        pytest.param(f"{WAIT} pass", ENDLESS, marks=pytest.mark.full),
        (f"{WAIT} await asyncio.sleep(0)", ENDLESS),
        pytest.param(
            f"{WAIT} await asyncio.create_task(concurrently([]))", ENDLESS, marks=pytest.mark.full
        ),
        pytest.param(
            f"{WAIT} seen.append([0] * 1000)", "is filling the memory", marks=pytest.mark.full
        ),
        (f"{WAIT} seen.append([0] * 1000); await asyncio.sleep(0)", "is filling the memory"),
    ],
)
def test_a_loop_that_calls_the_event_loop_is_stopped(replica_sets, line, problem):
    output = replica_sets(line)
    assert problem in output and "in create_pods" in output


def test_a_sleep_in_a_sync_is_stopped(replica_sets):
    line = "import time; time.sleep(0.01)"
    output = replica_sets(line)
    assert output.startswith("The run was stopped, because your code calls time.sleep")
    assert output.endswith(f"in create_pods\n    {line}") and "SystemExit" not in output


@pytest.mark.parametrize(
    "code",
    [
        "time.sleep(0.01)",
        "nap()",
        "async def main(_): time.sleep(0.01)\nSandbox().call(main)",
        "async def main(_): await asyncio.to_thread(nap)\nSandbox().call(main)",
        "async def main(): nap()\nawait asyncio.create_task(main())",
    ],
    ids=["plain cell", "direct call", "task of a plain cell", "to_thread", "real time"],
)
def test_other_code_may_sleep(page, code):
    nap = "#| export mini.job\nimport time\n\ndef nap():\n    time.sleep(0.01)"
    page.run(page.add(nap, below="job-backoff"))
    assert page.evaluate(f"import asyncio, time\n{code}\nprint('slept')") == "slept\n"


def test_a_worker_that_syncs_many_objects_without_waiting_finishes(page):
    """Together, the syncs use several times the limit at one virtual time."""
    busy = "    end = time.process_time() + 0.05\n    while time.process_time() < end: pass"
    sync = f"import time\n\nasync def slow_sync(controller, key):\n{busy}"
    page.run(page.add(f"#| export mini.job\n{sync}", below="job-backoff"))
    code = """
async def sync_all(connection):
    controller = Controller(None, {"Job": Informer()}, "Job", slow_sync)
    for number in range(30):
        controller.cache[f"default/{number}"] = {}
        controller.queue.add(f"default/{number}")
    task = asyncio.create_task(worker(controller))
    await asyncio.sleep(1)
    task.cancel()
Sandbox().call(sync_all)
"""
    assert page.evaluate(code) == ""


def test_a_slow_helper_is_told_the_limit_and_the_remedy(page):
    page.run(page.add(f"#| export mini.job{SLOW}".replace("50_000", "1"), below="job-backoff"))
    output = page.evaluate("analyze()")
    assert "the limit of 0.3 seconds of CPU time" in output
    assert "Move slow code into a plain cell" in output


@pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="needs Unix signals")
@pytest.mark.full
def test_a_slow_cell_is_quiet_after_a_signal_handler_is_added(page):
    add = "import asyncio, signal\nloop, got = asyncio.get_running_loop(), asyncio.Event()\n"
    add += "loop.add_signal_handler(signal.SIGUSR1, got.set)\n"
    # Shorter intervals fill the loop's socket sooner.
    page.kernel.quietly("watchdog.INTERVAL = 0.001")
    try:
        assert page.evaluate(f"{add}{SLOW}analyze(); analyze()") == ""
        assert page.evaluate("signal.raise_signal(signal.SIGUSR1)\nawait got.wait();") == ""
    finally:
        page.kernel.quietly("watchdog.INTERVAL = 0.01; loop.remove_signal_handler(signal.SIGUSR1)")


def test_cells_run_without_a_timer_for_cpu_time(page):
    broken = 'patch("signal.setitimer", side_effect=OSError(22, "Invalid argument"), create=True)'
    page.kernel.quietly(f"from unittest.mock import patch\n(broken := {broken}).start()")
    try:
        assert page.evaluate("print(start_job('true').now)") == "0.0\n"
        assert "Passed" in page.evaluate("check_manager(run, new_config, chapter=1)")
    finally:
        page.kernel.quietly("broken.stop()")


@pytest.mark.parametrize(
    "call", ["keep_failing()", "from ipywidgets import interact\ninteract(lambda: keep_failing());"]
)
def test_an_interrupt_shows_only_the_readers_frames(page, call):
    """The signal arrives while the simulator is running."""
    stop = "__import__('asyncio').get_running_loop().call_soon(signal.raise_signal, signal.SIGINT)"
    page.run(page.edit(*in_backoff(f"import signal\n{stop}")))
    output = page.evaluate(call)
    assert "KeyboardInterrupt" in output and "sandbox.run_for(300)" in output
    assert not re.search(r"^File ", output, re.MULTILINE), output


def test_another_error_keeps_the_frames_of_libraries(page):
    assert "kcm_lite" in page.evaluate("Sandbox().start(None)")


def test_a_loop_while_the_package_loads_is_stopped(page):
    output = page.run(page.edit(*with_value("BACKOFF_CAP", "1\nwhile True: pass")))
    assert ENDLESS in output and "while True: pass" in output


def test_a_check_still_gives_its_own_verdict(page):
    page.run(page.edit("your-three-writes", "raise NotImplementedError", "while True: pass"))
    assert f"Not yet: {ENDLESS}" in page.run("your-three-writes")


SLOW_CELLS = {
    "alone": f"{SLOW}analyze()",
    "between calls": f"{SLOW}for _ in range(2): job_backoff(1); analyze()",
    "in a task": f"{SLOW}async def slow(): analyze()\nawait concurrently([slow()])",
    "in a handler": f"{SLOW}def hook(_): analyze()\ni = Informer()\n"
    "i.handlers.append(lambda *_: hook(0))\n"
    "i.store('b/a', {'metadata': {'name': 'a', 'namespace': 'b', 'uid': 'c'}})",
    "in code without a module": f"exec({SLOW + 'analyze()'!r}, {{'__name__': None}})",
    "many calls": "table = [[job_backoff(1)] * 10 for _ in range(2_000_000)]\ndel table",
    "a check in a thread": "from concurrent.futures import ThreadPoolExecutor as Pool\n"
    "Pool().submit(check_manager, run, new_config, chapter=1, show=False).result();",
}


@pytest.mark.parametrize("case", marked(SLOW_CELLS, usual=["between calls", "in a handler"]))
def test_a_slow_and_large_plain_cell_finishes(page, case):
    assert page.evaluate(SLOW_CELLS[case]) == ""


@pytest.mark.full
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
