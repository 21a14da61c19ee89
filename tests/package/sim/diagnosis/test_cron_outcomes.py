"""What the command makes of CronJobs and autoscalers: how long it runs, what it assumes."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from kcm_lite.cli import main
from kcm_lite.sim.diagnosis.workloads import cron_job_outcomes
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.run import run_scenario
from tests.support.manifests import autoscaler, cron_job, daemon_set, deployment, job
from tests.support.sim import scenario

META = {"apiVersion": "v1", "metadata": {"name": "limits"}}


def simulate(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], *objects: Any, words: tuple[str, ...] = ()
) -> str:
    path = tmp_path / "all.yaml"
    path.write_text(yaml.safe_dump_all(objects), encoding="utf-8")
    assert main(["simulate", str(path), *words]) == 0
    return capsys.readouterr().out


def web(**resources: Any) -> dict[str, Any]:
    out = deployment(replicas=3)
    out["spec"]["template"]["spec"]["containers"][0]["resources"] = resources
    return out


@pytest.mark.parametrize(
    ("schedule", "answer"),
    [
        ("*/5 * * * *", "created 3 Jobs (3 complete); next run at 20:00.0 (2026-01-01 00:20 UTC)"),
        ("@every 5m", "created 3 Jobs (3 complete); next run at 20:00.0 (2026-01-01 00:20 UTC)"),
        ("30 1 * * *", "created 1 Job (1 complete); next run at 25:30:00.0 (2026-01-02 01:30 UTC)"),
        ("0 0 31 2 *", "created no Jobs; no more runs scheduled"),
    ],
)
def test_a_run_shows_what_a_cron_job_does(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], schedule: str, answer: str
) -> None:
    out = simulate(tmp_path, capsys, cron_job(schedule=schedule))
    assert f"CronJob/nightly {answer}" in out
    assert "NAME      SCHEDULE" in out


MONTHLY = cron_job("invoice", schedule="0 0 1 * *")


@pytest.mark.parametrize("apply", [False, True])
@pytest.mark.parametrize("other", [web(), cron_job(schedule="@daily")], ids=["web", "daily"])
def test_a_rare_cron_job_does_not_prolong_the_run(tmp_path, capsys, other, apply):
    words = ("--apply", str(tmp_path / "all.yaml")) if apply else ()
    out = " ".join(simulate(tmp_path, capsys, other, MONTHLY, words=words).split())
    assert "CronJob/invoice created no Jobs" in out
    assert out.count("does not wait for it") == 1
    assert "cronjob/invoice is not due until 744:00:00.0" in out
    assert "to see it run, simulate it alone, or set --until 745h" in out


@pytest.mark.parametrize(
    ("others", "words"),
    [
        ([], ()),
        ([cron_job(schedule="0 0 20 * *")], ()),
        ([web()], ("--until", "745h")),
        ([web()], ("--duration", "5s")),
    ],
    ids=["alone", "with another rare one", "until", "as the target"],
)
def test_the_ways_to_see_a_rare_cron_job_run(tmp_path, capsys, others, words):
    out = " ".join(simulate(tmp_path, capsys, *others, MONTHLY, words=words).split())
    assert "CronJob/invoice created 1 Job (1 complete)" in out
    assert "does not wait" not in out


def test_a_yearly_cron_job_needs_until_even_if_it_is_alone(tmp_path, capsys):
    out = " ".join(simulate(tmp_path, capsys, cron_job(schedule="@yearly")).split())
    assert "to see it run, set --until 8761h" in out


def test_a_suspended_one_and_why_the_other_made_a_job(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    objects = cron_job("on"), cron_job("off", suspend=True)
    out = simulate(tmp_path, capsys, *objects, words=("--until", "70", "--explain", "cronjob/on"))
    assert "CronJob/off created no Jobs; no more runs scheduled" in out
    assert "create: on-29453761 for Thu, 01 Jan 2026 00:01:00 +0000" in out


def test_a_cron_job_whose_last_job_failed() -> None:
    raw = cron_job()
    raw["spec"]["jobTemplate"]["spec"] = {**job()["spec"], "backoffLimit": 0}
    run = run_scenario(
        scenario(objects=[raw], until=100, kubelet={"exit": {"after": 5, "code": 1}})
    )
    (answer,) = cron_job_outcomes(run.cluster, 100)
    assert (answer.state, answer.data["failed"]) == ("Failed", 1)


def test_without_a_load_one_is_assumed_and_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    scaler = autoscaler()
    del scaler["spec"]["metrics"]  # the server fills in CPU
    out = simulate(tmp_path, capsys, web(requests={"cpu": "1"}), scaler)
    assert "HorizontalPodAutoscaler/web: no load is defined, so the simulation keeps cpu on" in out
    assert "HorizontalPodAutoscaler/web kept Deployment/web at 3 pods" in out
    assert "cpu: 80%/80%" in out


def test_an_autoscaler_without_requests_says_what_is_missing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    out = simulate(tmp_path, capsys, web(), autoscaler())
    assert "no load is defined" not in out
    assert "HorizontalPodAutoscaler/web cannot scale Deployment/web: FailedGetResource" in out
    assert "missing request for cpu in container " in out.splitlines()[-1]


@pytest.mark.parametrize("limited", [True, False])
def test_an_autoscaler_counts_requests_that_the_server_fills_in(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], limited: bool
) -> None:
    limits = [{"type": "Container", "defaultRequest": {"cpu": "100m"}}]
    ranges = {**META, "kind": "LimitRange", "spec": {"limits": limits}}
    made = (web(limits={"cpu": "1"}),) if limited else (ranges, web())
    out = simulate(tmp_path, capsys, *made, autoscaler())
    assert "HorizontalPodAutoscaler/web kept Deployment/web at 3 pods" in out


def test_namesakes_in_two_namespaces_have_their_own_load(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    objects = []
    for namespace, replicas in (("dev", 2), ("prod", 6)):
        for made in (web(requests={"cpu": "1"}), autoscaler(minReplicas=1)):
            made["metadata"]["namespace"] = namespace
            if made["kind"] == "Deployment":
                made["spec"]["replicas"] = replicas
            objects.append(made)
    out = simulate(tmp_path, capsys, *objects)
    for home, replicas in (("dev", 2), ("prod", 6)):
        assert f"Autoscaler/web in {home} kept Deployment/web at {replicas} pods" in out


def test_an_autoscaler_of_what_has_no_replicas(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    ref = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "web"}
    out = simulate(tmp_path, capsys, daemon_set(name="web"), autoscaler(scaleTargetRef=ref))
    assert "HorizontalPodAutoscaler/web cannot scale DaemonSet/web: FailedGetScale" in out


def test_a_scenario_begins_when_it_says() -> None:
    begun = run_scenario(scenario(start="2026-03-29T02:30:00+02:00", until=1)).cluster
    assert f"{begun.clock.now():%Y-%m-%d %H:%M:%S}" == "2026-03-29 00:30:01"
    for text in ("soon", "0001-01-01T00:00:00Z", "2026-13-01", "9999-12-31T23:59:59-23:00"):
        with pytest.raises(BadInput, match="want a time from 1970 to 2199"):
            scenario(start=text)
