"""A check limits the reader's code, and leaves the rest of the process as it was."""

import asyncio
import cProfile
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Thread

import pytest

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import check_manager
from kcm_lite.notebook.rules import story
from tests.support.tools import ROOT

FIRST = "startup.syncs_existing_objects"
RUNAWAY = """
import resource
from kcm_lite.notebook.chapter import blanks
from kcm_lite.notebook.package import loading
from tests.support.definitions import with_body
from tests.support.edited_managers import CELLS, check

resource.setrlimit(resource.RLIMIT_DATA, (10**9, 10**9))
results = []
for body in "batch.append(create_pod(controller, pod))", "batch += batch":
    loop = f"batch = [1]\\nwhile True: {body}"
    cells = with_body("create_pods", loop, "your-slow-start").in_cells(CELLS)
    results.append(check(cells))
    with loading.loaded(cells):
        blanks.report(next(cell for cell in cells if cell.target == "create_pods"))
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs a limit on the memory")
def test_runaway_code_is_stopped_within_a_gigabyte_by_the_rules_and_by_its_blank():
    done = subprocess.run([sys.executable, "-c", RUNAWAY], cwd=ROOT, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
    assert "MemoryError" not in done.stdout and "filling the memory" in done.stdout
    assert done.stdout.count("while True: batch") == 4


def test_checks_in_threads_hide_only_what_their_managers_print(capsys):
    async def talkative(connection, config):
        print("hidden")
        sys.stderr.writelines(["hidden", "too"])
        bystander = Thread(target=print, args=["visible"])
        bystander.start()
        bystander.join()
        await run(connection, config)

    def check(_):
        return check_manager(talkative, new_config, rule=FIRST, show=False)

    before = sys.stdout, sys.stderr
    with ThreadPoolExecutor(4) as pool:
        assert all(pool.map(check, range(4)))
    assert (sys.stdout, sys.stderr) == before
    assert capsys.readouterr() == ("visible\n" * 4, "")


@pytest.mark.slow
def test_a_busy_loop_is_found_under_a_profiler(monkeypatch):
    async def busy(connection, config):
        while True:
            await asyncio.sleep(0)

    monkeypatch.setattr(story, "MAX_STEPS", 1000)
    with cProfile.Profile():
        (failure,) = check_manager(busy, new_config, rule=FIRST).failures
    assert "is in a busy loop" in failure.explanation and "sleep(0)" in failure.explanation


@pytest.mark.slow
def test_a_breakpoint_shows_its_prompt_and_quitting_ends_the_check():
    script = """
from kcm_lite.notebook import check_manager
async def run(connection, config):
    breakpoint()
    print("unreachable")
check_manager(run, lambda *flags: 21, chapter=1)
"""
    command = [sys.executable, "-c", script]
    output = subprocess.check_output(command, input="p 2 * config\nq\ny\n", text=True)
    assert "(Pdb) 42" in output and "15 rules have not run" in output
