"""On a terminal the answer comes first; what is cut, wrapped, drawn and coloured there."""

import json
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from kcm_lite import workload
from kcm_lite.cli import main
from tests.support.manifests import deployment, replica_set
from tests.support.sim import Screen
from tests.support.simulate import container, simulate, upgrade

Show = Callable[..., list[str]]
WEB = workload("Deployment", "web", replicas=2)


@pytest.fixture
def show(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Show:
    """Simulate objects on a terminal; return the lines that it shows."""

    def run(objects: list[Any], *args: str, encoding: str = "utf-8", **env: str) -> list[str]:
        path = tmp_path / "all.json"
        path.write_text("\n---\n".join(map(json.dumps, objects)))
        for name, value in {"COLUMNS": "80", "TERM": "xterm", "NO_COLOR": "1", **env}.items():
            monkeypatch.setenv(name, value)
        screen = Screen(encoding)
        monkeypatch.setattr("sys.stdout", screen)
        assert main(["simulate", str(path), *args]) == 0
        return screen.getvalue().splitlines()

    return run


def test_the_answer_comes_first_then_a_plot_then_the_timeline(show: Show) -> None:
    lines = show([deployment(10)], "--set-image", "app:2")
    assert lines[2].startswith("Deployment/web finished in 4.2 s")
    places = [
        next(i for i, line in enumerate(lines) if re.match(text, line))
        for text in ("  available pods, ╌ 8 required", " +10 █", "00:00.0", "after", "deployments")
    ]
    assert places == sorted(places)
    assert max(map(len, lines)) <= 80


def test_the_plot_is_ascii_where_the_output_has_no_blocks(show: Show) -> None:
    lines = show([deployment(4)], "--set-image", "app:2", encoding="cp1252")
    assert any("available pods, - 3 required" in line for line in lines)
    assert all(line.isascii() for line in lines)


def test_there_is_no_plot_where_nothing_is_to_be_seen(show: Show) -> None:
    assert not any("promised" in line for line in show([deployment(4)]))


@pytest.mark.parametrize(
    ("env", "coloured"),
    [
        ({"NO_COLOR": ""}, True),
        ({"NO_COLOR": "1"}, False),
        ({"NO_COLOR": "", "TERM": "dumb"}, False),
    ],
)
def test_colours_are_for_terminals_that_want_them(
    show: Show, env: dict[str, str], coloured: bool
) -> None:
    lines = show([replica_set(1)], **env)
    assert any("\x1b[32mReplicaSet/web is complete" in line for line in lines) == coloured
    assert any("\x1b" in line for line in lines) == coloured


@pytest.mark.slow
def test_of_a_crowd_only_those_are_named_that_need_somebody(show: Show) -> None:
    crowd = [replica_set(1, f"good-{i}") for i in range(14)]
    bad = replica_set(1, "bad")
    bad["spec"]["template"]["spec"]["nodeSelector"] = {"disk": "ssd"}
    quota = {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": {"name": "few", "namespace": "small"},
        "spec": {"hard": {"pods": "1"}},
    }
    refused = replica_set(3, "refused")
    refused["metadata"]["namespace"] = "small"
    lines = show([quota, *crowd, bad, refused])
    assert lines[2] == "16 workloads: 14 finished, 1 stuck, 1 unfinished"
    text = " ".join(line.strip() for line in lines[3:9])
    assert "ReplicaSet/refused is stuck: pods " in text
    assert "exceeded quota: few, requested: pods=1, used: pods=1, limited: pods=1" in text
    assert "ReplicaSet/bad is progressing: 1 pod not scheduled: 0/3 nodes are available" in text
    assert not any("good-3 is" in line for line in lines)
    assert any("good-3 is complete" in line for line in show([*crowd, bad], "--all"))


def test_a_long_timeline_keeps_the_action_and_what_it_did(show: Show) -> None:
    crowd = [deployment(2, f"d-{i}") for i in range(9)]
    args = ("--target", "deploy/d-4", "--set-image", "app:2")
    chaos = ("--do", "podChaos, every: 5s, effect: delete, for: 3m, at: 60")
    lines = show(crowd, *args, *chaos, "--until", "5m")
    at = next(i for i, line in enumerate(lines) if "Deployment/d-4: user sets spec.temp" in line)
    assert "ReplicaSet/d-4-" in " ".join(lines[at + 1 : at + 4])
    assert any("fault: random pod faults" in line for line in lines)
    assert any("lines omitted; use --all to show them" in line for line in lines)
    assert any("9 Deployments (d-0 ... d-8): created by user" in line for line in lines)


def test_a_long_explanation_keeps_decisions_and_leaves_out_routine(show: Show) -> None:
    args = ("--set-image", "app:2", "--explain", "deploy/web")
    lines = show([deployment(30)], *args)
    told = lines[lines.index("Deployment/web") :]
    assert re.fullmatch(r"  \.\.\. \d+ lines omitted; use --all to show them", told[-1])
    assert any("create ReplicaSet/web-" in line for line in told)
    assert any("user sets spec.template" in line for line in told)
    assert not any("sync by worker" in line for line in told)
    assert "sync by worker" in "".join(show([deployment(30)], *args, "--all"))


UNSAFE = "x\x1b[31m\r\x07\x9by"
ESCAPED = r"x^[[31m\r\x07\x9by"
CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f]")
SCENARIO = {
    "id": "unsafe",
    "until": 5,
    "objects": [deployment(1)],
    **dict.fromkeys(("title", "lesson", "reference"), UNSAFE),
}


def test_control_characters_are_escaped_but_our_colors_are_not(show):
    lines = show([SCENARIO], NO_COLOR="")
    assert lines[0].startswith(f"\x1b[1munsafe: {ESCAPED}")
    assert lines[-1] == f"reported: {ESCAPED}"


@pytest.mark.parametrize(
    "words",
    [
        ["simulate", "scenario.json", "--json=-"],
        ["simulate", "scenario.json", "--html=-"],
        ["simulate", "web.json", f"--set-image={UNSAFE}", "--explain=deploy/web"],
        ["simulate", "web.json", f"--explain=deploy/{UNSAFE}"],
        ["simulate", "web.json", f"--seed={UNSAFE}"],
        ["simulate", "field.json"],
        ["serve", "field.json"],
        ["controller-manager", "--secure-port=0", "--cluster=scenario.json"],
        ["examples", f"--write={UNSAFE}"],
    ],
)
def test_no_command_prints_control_characters(words, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    files = {"scenario": SCENARIO, "web": deployment(1), "field": {**deployment(1), UNSAFE: 1}}
    for name, content in files.items():
        Path(f"{name}.json").write_text(json.dumps(content))
    with suppress(SystemExit):
        main(words)
    out, err = capsys.readouterr()
    assert "[31m" in out + err
    assert not CONTROL.findall(out.partition("<script>")[0] + err)
    if "--json=-" in words:
        assert json.loads(out)["title"] == UNSAFE


@pytest.mark.usefixtures("in_tmp_path")
def test_a_piped_upgrade_starts_with_its_result_and_omits_outcomes():
    other = workload("Deployment", "other")
    assert "Deployment/other finished" in simulate([WEB, other]).out
    out = upgrade([WEB, other], [container(WEB, image="b"), other]).out
    assert out.startswith("PASSED")
    assert "Deployment/web finished" in out
    assert "Deployment/other finished" not in out


@pytest.mark.usefixtures("in_tmp_path")
def test_uncommon_warnings_are_not_summarized():
    flags = [
        "--concurrent-ephemeralvolume-syncs=0",
        "--concurrent-service-endpoint-syncs=0",
        "--max-endpoints-per-slice=0",
        "--mirroring-concurrent-service-endpoint-syncs=0",
        "--mirroring-max-endpoints-per-subset=0",
    ]
    report = simulate([WEB, {"id": "demo", "until": 1, "managerFlags": flags}])
    assert report.out.count("its value is invalid") == 5
