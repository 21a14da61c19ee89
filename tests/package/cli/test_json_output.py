"""What the keys of ``simulate --json`` mean. `test_outputs.py` has the files that it writes."""

import pytest

from kcm_lite import workload
from tests.support.library import scheduled
from tests.support.manifests import pod_with
from tests.support.simulate import container, save, simulate, simulate_scenario, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

DB = workload("StatefulSet", "db", replicas=1)
WEB = workload("Deployment", "web", replicas=1)
JOB = workload("Job", "report", backoffLimit=0)


def test_a_failed_drain_and_its_upgrade_stop_counting():
    action = {"at": 3, "do": "upgradeNodes", "timeout": 5}
    data = simulate_scenario(DB, kubelet={"terminationGrace": 25}, actions=[action], until=20).data
    (drain,), (nodes,) = data["drains"], data["nodeUpgrades"]
    assert (drain["drained"], nodes["state"]) == (False, "stopped")
    assert [drain["seconds"], nodes["seconds"]] == pytest.approx([5, 5], abs=1)


@pytest.mark.parametrize(
    ("action", "at", "state"),
    [("delete", 1, "deleted"), ("delete", 5, "finished"), ("pause", 1, "paused")],
)
def test_the_state_of_an_interrupted_deployment(action, at, state):
    actions = [{"at": at, "do": action, "kind": "Deployment", "name": "web"}]
    report = simulate_scenario(WEB, actions=actions, kubelet={"neverPull": action == "pause"})
    verdict = report.verdict("Deployment/web")
    assert (verdict["state"], verdict["heldUpBy"]) == (state, [])


def test_only_an_unfinished_job_is_held_up():
    report = simulate_scenario(
        JOB, workload("Job", "later", suspend=True), kubelet={"neverPull": True}
    )
    assert report.verdict("Job/report")["heldUpBy"]
    assert not report.verdict("Job/later")["heldUpBy"]


def test_a_scale_up_is_no_shortage():
    actions = [
        {"at": 4, "do": "scale", "kind": "Deployment", "name": "web", "replicas": 2},
        {"at": 10, "do": "deletePod", "pick": "oldest"},
    ]
    shortage = simulate_scenario(WEB, actions=actions, until=15).verdict("Deployment/web")[
        "shortage"
    ]
    assert [shortage["from"], shortage["seconds"]] == pytest.approx([10, 2], abs=0.5)


@pytest.mark.parametrize(("options", "stuck"), [([], True), (["--until=100"], False)])
def test_stuck_needs_a_run_that_ends_early(options, stuck):
    verdict = simulate([DB], "--fail-ready=100%", *options).verdict("StatefulSet/db")
    assert (verdict["state"], "stuck" in verdict) == ("progressing", stuck)


def test_only_a_path_reports_that_its_object_never_existed():
    checks = [{"path": "spec.replicas", "equals": 1}, {"exists": True}]
    path, exists = simulate_scenario(
        pod_with(restartPolicy="Never"), expect=[{"object": "Deployment/web"} | c for c in checks]
    ).data["expect"]
    assert "exist" in path["found"]
    assert exists["found"] is False


@pytest.mark.parametrize(("check", "accepted"), [("stuck", 1), ("outage", 0)])
def test_accepted_has_only_the_selected_checks(check, accepted):
    entry = {"finding": "stuck", "object": "Job/report", "namespace": "default", "reason": "Known"}
    options = ["--fail-on", check, "--accept", save("accept.yaml", [[entry]])]
    report = upgrade([WEB], [container(JOB, command=["false"])], *options)
    assert len(report.data["accepted"]) == accepted


def test_objects_omits_secrets_and_helm3_has_a_result():
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}}
    data = upgrade([secret], [secret], "--apply-with", "helm3").data
    assert "Secret" not in {each["kind"] for each in data["objects"]}
    assert {each["kind"] for each in data["not_simulated"]} == {"Secret"}
    assert data["changes"][0]["helm"]["status"] == "deployed"


def test_a_replaced_job_is_not_active():
    job = workload("Job", "report", command="sleep 1h")
    spec = {"schedule": "* * * * *", "concurrencyPolicy": "Replace"}
    cron_job = job | {"kind": "CronJob", "spec": spec | {"jobTemplate": {"spec": job["spec"]}}}
    verdict = simulate([cron_job], "--until", "130").verdict("CronJob/report")
    assert [verdict[key] for key in ("jobs", "complete", "failed", "active")] == [2, 0, 0, 1]


def test_the_first_rollout_has_no_lowest_availability():
    assert "lowestAvailable" not in simulate([workload("Deployment", "web", replicas=2)]).verdict(
        "Deployment/web"
    )


@pytest.mark.parametrize("suspend", [False, True])
def test_a_suspended_cron_job_is_not_failing(suspend):
    report = simulate([scheduled(container(JOB, command=["false"]), suspend=suspend)], "--until=1")
    assert ("failing" in report.verdict("CronJob/report")) != suspend
