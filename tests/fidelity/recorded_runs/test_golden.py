"""The recorded runs of a real control plane, replayed; and the comparison itself, tested."""

import copy
import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.scenario.parse import parse_scenario
from tests.fidelity.recorded_runs.__main__ import main
from tests.fidelity.recorded_runs.compare import compare
from tests.fidelity.recorded_runs.normalize import normalize
from tests.fidelity.recorded_runs.replay import (
    OWN,
    Recording,
    Result,
    find_runs,
    load,
    replay,
    run_as_recorded,
    score_document,
)

pytestmark = pytest.mark.slow

RUNS = find_runs(OWN, ["*"])
FIDELITY = Path(__file__).parents[3] / "book" / "data" / "fidelity_golden.json"


@cache
def result_of(run: Recording) -> Result:
    return replay(run)


@pytest.mark.parametrize("run", RUNS, ids=lambda run: run.id)
def test_recorded_run_is_reproduced(run: Recording) -> None:
    result = result_of(run)
    assert result.status == "passed", "\n".join([result.line(), *result.differences(20)])


def test_exemptions_are_few() -> None:
    """An exemption is for a tie that the recording shows, not a way to pass."""
    exempt = {
        (run.id, part.name, part.exempt)
        for run in RUNS
        if (verdict := result_of(run).verdict) is not None
        for part in verdict.strict
        if part.exempt
    }
    assert exempt <= {
        ("dep-pod-deleted", "writes", "controllers write concurrently"),
        ("qps-dep-60", "final", "variable number of rollout steps"),
    } | {
        (run, part, "simultaneous pod changes")
        for run in ("rs-down-created", "rs-down-restarts")
        for part in ("writes", "objects/ReplicaSet/web")
    } | {
        (run, part, "sync races with a pod change")
        for run in (
            "job-fail-once",
            "job-onfailure",
            "job-onfailure-limit",
            "job-pfp-count",
            "job-ttl-0",
            "job-ttl-5",
            "job-ttl-failed",
        )
        for part in ("writes", "objects/Job/job")
    } | {
        ("job-delete-background", "writes.set", "race with the garbage collector"),
        ("ds-rolling-u2", "events.set", "arbitrary node order"),
        ("cj-allow", "events.set", "event repeated after a late status update"),
        ("cj-suspend", "writes", "controllers write concurrently"),
        ("cj-suspend-catchup", "writes", "controllers write concurrently"),
    } | {
        ("sts-delete-foreground", part, "revision re-created during deletion")
        for part in (
            *("writes.set", "writes/controllerrevisions/db-cr1", "writes/statefulsets/db"),
            *("writes.createsAndDeletes", "objects/StatefulSet/db"),
        )
    } | {
        ("ns-delete", part, "sync during a bulk deletion")
        for part in (
            *("writes/deployments/web", "writes/replicasets/web-rs1"),
            *("objects/Deployment/web", "objects/ReplicaSet/web-rs1"),
        )
    }


def test_the_page_on_fidelity_shows_this_score() -> None:
    fresh = score_document([result_of(run) for run in RUNS])
    told = FIDELITY.read_text(encoding="utf-8")
    assert told == fresh, (
        f"stale: python -m tests.fidelity.recorded_runs --score book/data/{FIDELITY.name}"
    )


@pytest.fixture(scope="module")
def pair() -> tuple[dict[str, Any], dict[str, Any], dict[str, Any]]:
    """A scenario, its recording, and our run of it."""
    document = load_documents((OWN / "scenarios" / "rs-pod-deleted.yaml").read_text())[0]
    run = run_as_recorded(parse_scenario(document))
    ours = normalize(run.cluster.trace, namespace=run.scenario.id, start=START)
    golden = load(OWN / "golden" / "rs-pod-deleted.json.gz")
    return dict(document.raw), golden, ours


def spoilt(ours: dict[str, Any], *path: Any, value: Any) -> dict[str, Any]:
    """A copy with another value at a path; ``...`` as the value removes what is there."""
    out = copy.deepcopy(ours)
    place = out
    for key in path[:-1]:
        place = place[key]
    if value is ...:
        del place[path[-1]]
    else:
        place[path[-1]] = value
    return out


def test_the_comparison_passes_what_is_equal(pair: Any) -> None:
    assert compare(*pair).ok


@pytest.mark.parametrize(
    ("path", "value", "part"),
    [
        (("writes", 0), ..., "writes.effects"),
        (("pods", 0, "node"), "node-9", "pods"),
        (("pods", 1, "deletedBy"), "kubelet", "pods"),
        (("events", 0, "message"), "Created pod: web-p9", "events.set"),
        (("final", "ReplicaSet/web", "status", "readyReplicas"), 2, "final"),
        (("final", "Pod/web-p1"), ..., "final"),
        (("objects", "ReplicaSet/web", -1, "state", "generation"), 7, "settled/ReplicaSet/web"),
    ],
)
def test_the_comparison_finds_a_difference(
    pair: Any, path: tuple[Any, ...], value: Any, part: str
) -> None:
    scenario, golden, ours = pair
    verdict = compare(scenario, golden, spoilt(ours, *path, value=value))
    assert not verdict.ok
    bad = [p.name for p in verdict.fair if not p.ok]
    assert bad == [part]
    assert all(p.note for p in verdict.fair if not p.ok)


def test_the_comparison_finds_a_write_that_is_late(pair: Any) -> None:
    scenario, golden, ours = pair
    late = spoilt(ours, "pods", 0, "ready", value=ours["pods"][0]["ready"] + 5.7)
    verdict = compare(scenario, golden, late)
    assert not verdict.ok
    assert all(p.ok for p in verdict.fair)
    assert [p.name for p in verdict.fair if p.late] == ["pods"]


def test_a_status_that_passes_through_other_counts_is_only_strictly_different(pair: Any) -> None:
    scenario, golden, ours = pair
    at = next(i for i, w in enumerate(ours["writes"]) if w["resource"] == "replicasets/status")
    verdict = compare(scenario, golden, spoilt(ours, "writes", at, value=...))
    assert not verdict.ok
    assert all(p.ok for p in verdict.fair)
    assert [p.name for p in verdict.strict if not p.ok] == ["writes"]


# ---- the command


def recording(tmp_path: Path, change: dict[str, Any] | None = None) -> Path:
    """A directory with one run, its scenario changed."""
    for folder in ("scenarios", "golden"):
        (tmp_path / folder).mkdir()
    raw = load_documents((OWN / "scenarios" / "rs-create-3.yaml").read_text())[0].raw
    text = json.dumps({**raw, **(change or {})})
    (tmp_path / "scenarios" / "rs-create-3.yaml").write_text(text)
    golden = json.dumps(load(OWN / "golden" / "rs-create-3.json.gz"))
    (tmp_path / "golden" / "rs-create-3.json").write_text(golden)
    return tmp_path


def test_command_prints_a_line_a_run(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([str(recording(tmp_path))]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].startswith("passed  rs-create-3 ")
    assert "strict 5/5" in lines[0] and "fair 6/6" in lines[0] and "times 4/4" in lines[0]
    assert lines[-2:] == ["0 skipped", "1 passed, 0 failed"]


def test_command_fails_with_the_first_differences(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    root = recording(tmp_path, {"kubelet": {"readyAfter": 4, "gap": 1}})
    assert main([str(root)]) == 1
    out = capsys.readouterr().out
    assert out.startswith("failed  rs-create-3")
    assert "time: pods: web ready #0 at 2.5 in the recording, at 5.5 with us" in out
    assert out.endswith("0 passed, 1 failed\n")


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"controller": "widget"}, "not built: controller widget"),
        (
            {"actions": [{"at": 1, "do": "scale", "kind": "Widget", "name": "x", "replicas": 1}]},
            "not built: kind Widget",
        ),
    ],
)
def test_command_skips_what_is_not_built(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], change: dict[str, Any], reason: str
) -> None:
    assert main([str(recording(tmp_path, change))]) == 0
    out = capsys.readouterr().out
    assert out.startswith("skipped rs-create-3")
    assert reason in out
    assert out.endswith("1 skipped\n0 passed, 0 failed\n")


def test_a_scenario_that_is_wrong_fails(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([str(recording(tmp_path, {"until": "soon"}))]) == 1
    assert 'until: got "soon", want a number' in capsys.readouterr().out


@pytest.mark.parametrize("which", ["scenarios/rs-create-3.yaml", "golden/rs-create-3.json"])
def test_a_file_that_cannot_be_read_fails_its_run_only(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], which: str
) -> None:
    root = recording(tmp_path)
    (root / which).write_text('{"a": [')
    assert main([str(root)]) == 1
    out = capsys.readouterr().out
    assert out.startswith("failed  rs-create-3 ") and "Error: " in out
    assert out.endswith("0 passed, 1 failed\n")


def test_a_rejection_that_was_not_recorded_fails(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    gone = {"at": 1, "do": "scale", "kind": "ReplicaSet", "name": "nope", "replicas": 1}
    assert main([str(recording(tmp_path, {"actions": [gone]}))]) == 1
    out = capsys.readouterr().out
    assert "scale at 1 is rejected with 404 only with us" in out
    assert 'rejected: scale at 1: replicasets.apps "nope" not found' in out


def test_an_action_without_a_pod_is_reported_and_the_replay_continues(tmp_path, capsys):
    none = {"at": 1, "do": "setPodReady", "pick": "nth", "n": 9, "ready": True}
    assert main([str(recording(tmp_path, {"actions": [none]}))]) == 0
    assert "rejected: setPodReady at 1: no pod is there to pick" in capsys.readouterr().out


@pytest.mark.parametrize(("name", "code"), [("nope", 0), ("web", 1)])
def test_a_recorded_rejection_must_happen_here_too(tmp_path, name, code):
    action = {"at": 1, "do": "scale", "kind": "ReplicaSet", "name": name, "replicas": 3}
    root = recording(tmp_path, {"actions": [action]})
    path = root / "golden" / "rs-create-3.json"
    recorded = json.loads(path.read_text()) | {"actions": [action | {"error": "404: not found"}]}
    path.write_text(json.dumps(recorded))
    assert main([str(root)]) == code


def test_command_refuses_a_directory_without_runs(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main([str(tmp_path)]) == 2
    assert "no scenarios/ID.yaml there" in capsys.readouterr().err
    assert main([str(recording(tmp_path)), "--only", "zz-*"]) == 2
    assert "no run matches zz-*" in capsys.readouterr().err
    (tmp_path / "golden" / "rs-create-3.json").unlink()
    assert main([str(tmp_path)]) == 2
    assert "missing for rs-create-3" in capsys.readouterr().err


def test_score_is_written_only_where_told(tmp_path: Path) -> None:
    root = recording(tmp_path)
    before = sorted(tmp_path.rglob("*"))
    assert main([str(root)]) == 0
    assert sorted(tmp_path.rglob("*")) == before
    target = tmp_path / "score.json"
    assert main([str(root), "--score", str(target)]) == 0
    document = json.loads(target.read_text())
    assert (document["passed"], document["failed"], document["skipped"]) == (1, 0, 0)
    assert document["runs"][0]["strict"] == [5, 5]


def score_of(name):
    (run,) = find_runs(OWN, [name])
    return json.loads(score_document([result_of(run)]))["runs"][0]


def test_an_exempt_part_counts_as_different():
    score = score_of("dep-pod-deleted")
    equal, total = score["strict"]
    assert (list(score["exempt"]), total - equal) == (["writes"], 1)
    assert not score["write_by_write"]
    assert score_of("rs-create-3")["write_by_write"]


def test_the_score_lists_the_tolerances_that_were_applied():
    usual = {"base": 0.5, "spread": 0.1, "period": 0, "batch": 0}
    assert score_of("rs-create-3")["tolerances"] == usual
    assert score_of("cj-allow")["tolerances"]["batch"] == 1
    assert score_of("dep-rolling-10-fast")["tolerances"] == {}
