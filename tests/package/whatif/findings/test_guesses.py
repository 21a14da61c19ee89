"""The outcome of a Job says whether it rests on a guess about a command."""

from pathlib import Path

import pytest

from kcm_lite import workload
from tests.support.library import cron_job
from tests.support.simulate import pod_spec, simulate, simulate_scenario, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

SUCCEEDS = "this is a guess: the command of container app is assumed to succeed after 10 s"


def job(command="python migrate.py", **spec):
    return workload("Job", "work", command=command, **spec)


def line(report):
    return report.data["verdicts"][-1]["text"][0]


def test_every_report_marks_the_guess():
    pytest.importorskip("plotly")
    report = simulate([job()], "--markdown", "out.md", "--html", "out.html")
    assert line(report).startswith("Job/work is Complete after 12.0 s")
    files = (Path(name).read_text("utf-8") for name in ("out.md", "out.html"))
    for text in (line(report), report.out, *files):
        assert any("is Complete after" in row and SUCCEEDS in row for row in text.splitlines())
    assert SUCCEEDS in upgrade([], [job()]).out


@pytest.mark.parametrize(
    ("manifest", "options", "guess"),
    [
        (job(""), [], SUCCEEDS),
        (job(ttlSecondsAfterFinished=0), [], SUCCEEDS),
        (job(activeDeadlineSeconds=5), [], SUCCEEDS),
        (job("./migrate; exit 1", backoffLimit=0), [], SUCCEEDS),
        (cron_job("./backup"), [], "is assumed to succeed after 10 s"),
        (job("sleep 90"), ["--exit-code", "1"], "a pod is assumed to exit after 10 s"),
        (pod_spec(job("true"), initContainers=[{"name": "i", "image": "i"}]), [], "container i"),
        (job("sleep 5"), [], ""),
        (job(), ["--duration", "10s"], ""),
        (job(), ["--duration", "5s..9s", "--fail", "50%"], ""),
        (job(), ["--fail-pull"], ""),
        (job(suspend=True), [], ""),
    ],
)
def test_only_a_guess_is_marked(manifest, options, guess):
    text = line(simulate([manifest], *options))
    assert ("guess" in text) == bool(guess) and guess in text


def test_in_a_scenario_the_guess_is_that_the_command_never_ends():
    assert "is assumed to run forever" in line(simulate_scenario(job()))
    assert "is assumed to run forever" in line(simulate_scenario(job(activeDeadlineSeconds=5)))
    assert "guess" not in line(simulate_scenario(job(), kubelet={"exit": {"after": 2}}))
    finish = {"at": 5, "do": "setPodPhase", "pick": "all", "phase": "Succeeded"}
    assert "guess" not in line(simulate_scenario(job(), actions=[finish]))
