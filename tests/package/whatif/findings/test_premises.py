"""A dump's verdict is plain only if the workload had settled, or the dump shows its failure."""

from pathlib import Path

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.cli.report import OutputStyle, report
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input
from tests.support.dumps import dump_after, dump_of, of_kind
from tests.support.manifests import (
    autoscaler,
    cron_job,
    deployment,
    job,
    manifest,
    stateful_set,
)
from tests.support.simulate import container, edited, pod_spec, save, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")

NEVER_READY, NEVER_PULL = {"neverReady": True}, {"neverPull": True}
FAILS = {"exit": {"after": 2, "code": 1}}
STARTS = "its 2 unready pods start like new ones"
UNHINDERED = "nothing holds up its remaining pods"
ALIKE = "the simulated nodes and pods behave like the real ones"
SIDECAR = {"name": "proxy", "image": "proxy:1", "restartPolicy": "Always"}


def premises(items, *options):
    """Return the premise of each verdict, after checking that its line starts with it."""
    found = []
    for verdict in simulate(items, *options).data["verdicts"]:
        premise = verdict.get("assuming")
        start = f"Assuming that {premise}, " if "assuming" in verdict else ""
        assert verdict["text"][0].startswith(start + verdict["subject"])
        found.append(premise)
    return found


# ---- Deployments, StatefulSets and DaemonSets


@pytest.mark.parametrize(
    ("raw", "profile", "premise"),
    [
        (deployment(2), {}, None),
        (deployment(0), {}, None),
        (deployment(2), NEVER_PULL, None),
        (stateful_set(1), NEVER_PULL, None),
        (deployment(2), FAILS, None),
        (pod_spec(deployment(2), schedulingGates=[{"name": "a.example/b"}]), {}, None),
        (deployment(2), NEVER_READY, STARTS),
        (stateful_set(1), NEVER_READY, "its unready pod starts like a new one"),
        (deployment(2, minReadySeconds=100), {}, UNHINDERED),
        (
            deployment(2),
            {"exit": {"after": 18, "code": 1}},
            "its restarted pods do not crash again",
        ),
        (
            pod_spec(deployment(2), initContainers=[SIDECAR]),
            {"exits": {"proxy": {"after": 18, "code": 1}}},
            "its restarted pods do not crash again",
        ),
    ],
)
def test_only_a_settled_or_reproduced_workload_is_plain(raw, profile, premise):
    assert premises(dump_after([raw], 30, profile=profile)) == [premise]


def test_manifests_are_plain():
    assert premises([deployment(), job()]) == [None, None]


def test_a_failure_that_only_the_simulation_shows_is_conditional():
    quota = manifest("v1", "ResourceQuota", spec={"hard": {"pods": "1"}})
    items = dump_after([quota, stateful_set(2)], 30)
    assert premises(items) == [UNHINDERED]
    assert premises([quota, *items]) == [ALIKE]


def test_a_problem_that_only_the_change_causes_is_plain():
    items = dump_after([deployment(2)], 30, profile={"exit": {"after": 18, "code": 1}})
    assert premises(items, "--set-image", "app:") == [None]
    assert premises(items, "--set-image", "app:2") == ["its restarted pods do not crash again"]


def test_a_deployment_that_has_lost_a_pod_says_why_in_its_first_line():
    with Cluster(nodes=1) as source:
        source.apply(deployment(1))
        source.run_for(10)
        source.patch("node/node-1", {"spec": {"unschedulable": True}})
        source.delete(f"pod/{source.read_all('pods')[0]['metadata']['name']}")
        source.run_for(10)
        items = [*source.read_all("nodes"), *dump_of(source)]
    idle = [deployment(0, f"idle-{n}") for n in range(10)]
    result = simulate([*items, *idle], "--until", "60")
    line = result.verdict("Deployment/web")["text"][0]
    assert line.startswith("Deployment/web has not finished after 60.0 s: 1 pod not scheduled")
    assert "10 finished, 1 unfinished" in result.out and "increase --until" not in result.out


def test_a_workload_that_no_controller_has_seen_is_conditional():
    items = dump_after([deployment(2)], 30, controllers=["job"])
    assert premises(items) == [UNHINDERED]


def test_a_paused_deployment_is_plain_unless_its_pods_recover():
    *others, exported, replica_set = dump_after([deployment(2)], 30, profile=NEVER_READY)
    assert premises([*others, edited(exported, "spec", paused=True), replica_set]) == [STARTS]
    assert premises(dump_after([deployment(2, paused=True)], 30)) == [None]


def test_a_short_run_reproduces_no_failure():
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 60}
    items = dump_after([container(deployment(2), readinessProbe=probe)], 55)
    assert premises(items, "--until", "20") == [ALIKE]


def test_a_change_that_cures_a_reproduced_failure_is_plain():
    items = dump_after([deployment(2)], 30, profile=NEVER_PULL)
    assert premises(items, "--set-image", "app:2") == [None]


def test_a_restart_long_before_the_last_change_is_plain():
    items = dump_after([deployment(2)], 30, profile={"exit": {"after": 18, "code": 1}})
    of_kind(items, "Pod")[0]["status"]["conditions"][0]["lastTransitionTime"] = (
        "2026-02-01T00:00:00Z"
    )
    assert premises(items) == [None]


# ---- Jobs and CronJobs


@pytest.mark.parametrize(
    ("raw", "seconds", "profile", "premise"),
    [
        (job(), 20, {"exit": {"after": 2}}, None),
        (job(suspend=True), 20, {}, None),
        (job(), 20, NEVER_PULL, None),
        (job(), 60, FAILS, "its next pods fail too"),
        (job(backoffLimit=0), 8, FAILS, None),
        (job(), 20, {"exit": {"after": 99}}, "its unfinished pod succeeds after a fresh start"),
        (
            job(activeDeadlineSeconds=100),
            20,
            NEVER_PULL,
            "its unfinished pod starts again and its deadline counts from zero",
        ),
        (cron_job(), 90, {"exit": {"after": 2}}, None),
        (cron_job(concurrencyPolicy="Forbid"), 90, NEVER_PULL, None),
        (
            cron_job(jobTemplate={"spec": job(backoffLimit=0)["spec"]}),
            90,
            FAILS,
            "its later Jobs succeed",
        ),
    ],
)
def test_only_a_finished_or_blocked_job_is_plain(raw, seconds, profile, premise):
    assert premises(dump_after([raw], seconds, profile=profile)) == [premise]


def test_failures_without_their_pods_are_not_reproduced():
    assert premises(of_kind(dump_after([job()], 60, profile=FAILS), "Job")) == ["no more pods fail"]


def test_a_cron_job_shows_a_failed_run_without_its_jobs():
    items = of_kind(dump_after([cron_job()], 90, profile=FAILS), "CronJob")
    assert premises(items) == ["its later Jobs succeed"]


# ---- autoscalers


def autoscaled(total, requests, **spec):
    raw = container(deployment(2), resources={"requests": requests})
    load = [{"target": "deployment/web", "metric": "cpu", "total": total}]
    return dump_after([raw, autoscaler(**spec)], 400, load=load)


@pytest.mark.parametrize(
    ("total", "spec", "is_plain"),
    [
        ("1", {}, True),
        ("9", {}, True),
        ({0: "1", 300: "1", 301: "10m"}, {"minReplicas": 2}, True),
        ({0: "1", 300: "1", 301: "10m"}, {}, False),
        (
            "3",
            {
                "behavior": {
                    "scaleUp": {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 600}]}
                }
            },
            False,
        ),
    ],
    ids=["on target", "at its maximum", "at its minimum", "about to scale down", "scaling slowly"],
)
def test_an_autoscaler_is_plain_unless_it_was_scaling(total, spec, is_plain):
    premise = None if is_plain else "the simulated load is like the real one"
    assert premises(autoscaled(total, {"cpu": "1"}, **spec)) == [None, premise]


def test_an_autoscaler_that_fails_alike_is_plain():
    assert premises(autoscaled("1", {})) == [None, None]


# ---- the reports


LINE = f"Assuming that {STARTS}, Deployment/web finished in 2.0 s"


@pytest.fixture(scope="module")
def unready():
    return dump_after([deployment(2)], 30, profile=NEVER_READY)


def test_every_report_has_the_premise(unready):
    result = simulate(unready, "--markdown", "out.md", "--html", "out.html")
    assert result.code == 0 and f"\n{LINE}" in result.out
    assert f'<p class="verdict">{LINE}' in Path("out.html").read_text(encoding="utf-8")
    assert f"- {LINE}" in Path("out.md").read_text(encoding="utf-8")


def test_a_terminals_summary_does_not_count_a_guess_as_finished(unready):
    others = [workload("Deployment", f"app-{n}", replicas=1) for n in range(10)]
    run = run_scenario(read_input(Options((save("in.yaml", [*unready, *others]),))))
    with run.cluster:
        text = "\n".join(report(run, look=OutputStyle(columns=200, colours=False)))
    assert f"11 workloads: 10 finished, 1 conditional\n  {LINE}" in text
