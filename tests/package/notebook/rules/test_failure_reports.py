"""What a reader sees when a rule fails."""

import signal
import time

import nbformat
import pytest

from kcm_lite import plot
from kcm_lite.cli import main
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import check_manager
from kcm_lite.notebook.guard import watchdog
from kcm_lite.notebook.package import loading
from kcm_lite.notebook.rules import catalog, story, traffic
from kcm_lite.workbook.cells import SHIPPED_CHAPTERS
from tests.support import recorded_book
from tests.support.definitions import (
    starting_with,
    with_body,
)
from tests.support.edited_managers import CELLS, check, edited, in_one_line
from tests.support.notebooks import read

FIRST = "startup.syncs_existing_objects"
NO_MINIMUM = "return 0, size(deployment) + 3"


def test_a_failure_has_the_values_the_time_the_writes_a_plot_and_the_sandbox(capsys):
    result = check(
        with_body("limits", NO_MINIMUM).in_cells(CELLS), rule="deployment.keeps_its_limits"
    )
    output = capsys.readouterr().out
    for text in (
        "Not yet: A rolling update keeps enough pods available",
        "Case: replicas=10, maxSurge=25%, maxUnavailable=25%",
        "At 60.1 s, the number of available pods: Expected: at least 8 Actual: 0",
        "set_size updates the ReplicaSet of app:1: replicas 10 -> 0",
        "See book/5_deployment.ipynb#Rolling-update",
    ):
        assert text in in_one_line(output)
    assert max(map(len, output.splitlines())) <= 80
    assert not result and "minimum: 8" in str(result.failures[0].plot.figure)
    result.sandbox.scale("deployment/web", 1)
    result.sandbox.run_for(10)
    assert len(result.sandbox.read_all("pods")) == 1
    assert plot(result.sandbox, "deployment/web").data
    check_manager(run, new_config, rule=FIRST)
    assert result.sandbox.clock.is_closed()


def test_the_log_in_a_failure_has_the_readers_lines_without_the_routine_ones(capsys):
    noisy = f"from . import log; log.info('my note'); {NO_MINIMUM}"
    check(with_body("limits", noisy).in_cells(CELLS), rule="deployment.keeps_its_limits")
    _, logged = in_one_line(capsys.readouterr().out).split("Your manager has logged:")
    assert "my note" in logged and "default/web" not in logged


@pytest.mark.slow
def test_further_failures_are_only_listed_and_point_to_their_common_function(capsys):
    check(with_body("job_backoff", "return 0").in_cells(CELLS), chapter=4)
    output = in_one_line(capsys.readouterr().out)
    assert output.count("Expected:") == 1 and "(job.has_the_backoff_of_kubernetes)" in output
    assert "failures involve job_backoff" in output


@pytest.mark.slow
def test_the_common_function_is_one_that_the_reader_has_edited(monkeypatch, capsys):
    recorded_book.make_current(monkeypatch)
    cells = [
        cell for cell in recorded_book.BOOK if cell.module and cell.chapter <= SHIPPED_CHAPTERS
    ]
    check(edited("desired + surge", "1 + desired + surge", cells), chapter=5)
    assert "failures involve limits, so start there" in in_one_line(capsys.readouterr().out)


@pytest.fixture
def low_limits(monkeypatch):
    monkeypatch.setattr(watchdog, "LOOKS", 30)
    monkeypatch.setattr(story, "MAX_STEPS", 5000)
    monkeypatch.setattr(traffic, "MAX_REQUESTS", 100)
    check_manager(run, new_config, rule=FIRST, show=False)  # an import must not look like a loop


def in_sync(code):
    return starting_with("manage_replicas", code)


ENDLESS = starting_with("create_pods", "while True: pass")
CANNOT_RUN = {
    "has raised KeyError: 'oops'": (in_sync('rs["oops"]'), 'rs["oops"]'),
    "has raised SystemExit: 3": (in_sync("raise SystemExit(3)"), "raise System"),
    "Before the start": (starting_with("new_config", "1 / 0"), "1 / 0"),
    "has exited": (starting_with("run", "return 7"), "return 7"),
    "tasks are waiting here": (
        starting_with("run_controllers", "await asyncio.Event().wait()"),
        "Event().wait()",
    ),
    "endless loop": (ENDLESS, "in create_pods"),
    "does not stop: it has sent 100 requests": (
        in_sync("while True: await controller.client.get('ReplicaSet', key_of(rs))"),
        "while True",
    ),
    "is in a busy loop": (
        starting_with("create_pods", "while True: await asyncio.sleep(0.0001)"),
        "while True",
    ),
    "time.sleep": (in_sync("__import__('time').sleep(60)"), ".sleep(60)"),
    "'create_pods' was never awaited": (
        with_body("manage_replicas", "create_pods(controller, rs, 1)"),
        "manage-replicas",
    ),
}
"""For each diagnosis, an edit and a part of the line that the report shows."""


@pytest.mark.slow
@pytest.mark.parametrize("diagnosis", CANNOT_RUN)
def test_a_manager_that_cannot_run_gets_its_own_line(low_limits, capfd, diagnosis):
    edit, line = CANNOT_RUN[diagnosis]
    before = time.sleep, signal.getitimer(signal.ITIMER_VIRTUAL)
    (failure,) = check(edit.in_cells(CELLS), rule=FIRST, show=False).failures
    text = in_one_line(failure)
    assert diagnosis in text and line in text and "<chapter " in text
    assert capfd.readouterr() == ("", "")
    assert (time.sleep, signal.getitimer(signal.ITIMER_VIRTUAL)) == before
    assert not callable(signal.getsignal(signal.SIGVTALRM))


@pytest.mark.slow
def test_a_check_gives_up_after_three_endless_loops(low_limits, capsys):
    result = check(ENDLESS.in_cells(CELLS))
    assert len(result.failures) == 3 and not result.passed
    assert set(result.features.values()) == {"not run"}
    assert capsys.readouterr().out.count("Not yet:") == 1


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"chapter": 7}, "chapter: got 7; use a number from 1 to 6"),
        ({"feature": "TTL"}, "choose from events, suspend, ttl"),
        ({"rule": "job.backoff"}, "did you mean 'job.backs_off'"),
        ({"chapter": 4, "feature": "ttl"}, "pass only one"),
        ({"new_config": new_config()}, "new_config: got a value of type Config"),
    ],
)
def test_a_wrong_argument_is_explained(arguments, message):
    with pytest.raises((TypeError, ValueError), match=message):
        check_manager(run, **{"new_config": new_config} | arguments)


@pytest.mark.parametrize(
    ("body", "status", "message"),
    [
        ("await concurrently(create_pod(controller, pod) for _ in range(count))", 0, "Passed"),
        ("pass", 1, "Not yet: The manager starts"),
        ("(", 2, "<chapter 3, section “Slow start”, blank for create_pods>"),
    ],
)
def test_the_command_checks_saved_notebooks(tmp_path, monkeypatch, capsys, body, status, message):
    first_rules = [(group, group.rules[:1]) for group in catalog.CHAPTERS[:2]]
    monkeypatch.setattr(catalog, "select", lambda *_: first_rules)
    assert main(["check-manager", str(tmp_path)]) == 2
    assert "has no chapter" in capsys.readouterr().err
    assert main(["check-manager", str(tmp_path / "absent")]) == 2
    assert "is not a folder" in capsys.readouterr().err
    notebook = read("3_replicaset")
    (blank,) = (cell for cell in notebook.cells if cell.id == "your-slow-start")
    blank.source = with_body("create_pods", body, blank.id).in_text(blank.source)
    nbformat.write(notebook, tmp_path / "3_replicaset.ipynb")
    with loading.loaded([]):
        assert main(["check-manager", str(tmp_path)]) == status
    output = "".join(capsys.readouterr())
    assert message in output
    if status < 2:
        assert ("call check_manager with" in output) == (status == 1)
        assert "You wrote 1 of 6 blanks: create_pods." in output
        assert "  count_pods (chapter 4)\n" in output
        assert output.endswith("Written: 1 of 6 blanks. Other edited cells: 0.\n")


def test_time_cannot_advance_after_a_crash():
    async def run(connection, config):
        raise ValueError("a bug")

    result = check_manager(run, new_config, rule="startup.syncs_existing_objects", show=False)
    with result.sandbox as sandbox:
        assert sandbox.read_all("replicasets")
        with pytest.raises(RuntimeError, match="closed"):
            sandbox.run_for(1)
