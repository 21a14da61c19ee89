"""The limits of each ``--fail-on`` check: the kinds and states that it reports or skips."""

import pytest

from kcm_lite import workload
from tests.support.library import scheduled
from tests.support.placement import REQUIRED, term
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

JOB = workload("Job", "report", backoffLimit=0)
WEB = workload("Deployment", "web", replicas=2)
SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}}


@pytest.mark.parametrize(
    ("raw", "code"),
    [(WEB, 1), (edited(WEB, "spec", paused=True), 0), (edited(JOB, "spec", suspend=True), 0)],
)
def test_a_paused_workload_is_not_stuck(raw, code):
    broken = container(raw, image="App:1")
    assert simulate([broken], "--fail-on", "stuck", "--until", "700").code == code


@pytest.mark.parametrize(("kind", "code"), [("Deployment", 1), ("ReplicaSet", 0)])
def test_a_replica_set_has_no_outage(kind, code):
    options = ["--do", "deletePod, pick: all", "--fail-on", "outage"]
    assert simulate([workload(kind, "web", replicas=2)], *options).code == code


def test_a_known_late_failure_is_found():
    late = container(JOB, command=["sh", "-c", "sleep 100; exit 1"])
    old, new = ([scheduled(job, "@daily")] for job in (JOB, late))
    assert upgrade(old, new, "--until=40", "--fail-on=regression").code == 1


@pytest.mark.parametrize(("options", "code"), [([], 0), (["--fail-on=rejected"], 1)])
def test_fail_on_checks_a_rejected_action(options, code):
    action = {"at": 1, "do": "delete", "kind": "Job", "name": "missing"}
    assert simulate([JOB, {"id": "demo", "until": 2, "actions": [action]}], *options).code == code


@pytest.mark.parametrize(("options", "printed"), [(["--fail-on=none"], False), ([], True)])
def test_only_a_failed_check_prints_the_line_to_accept(options, printed):
    report = upgrade([WEB], [container(JOB, command=["false"])], *options)
    assert ("finding: stuck" in report.out + report.err) == printed


def test_a_lost_pull_secret_is_damage():
    web = pod_spec(WEB, imagePullSecrets=[{"name": "key"}])
    (finding,) = upgrade([SECRET, web], [web], "--apply-with=helm").data["damage"]
    assert "pulls its images with Secret/key" in finding


def test_an_autoscaler_of_zero_replicas_is_no_damage():
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    autoscaler = WEB | {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
    autoscaler["spec"] = {"scaleTargetRef": target, "maxReplicas": 2}
    report = upgrade([edited(WEB, "spec", replicas=0)], [autoscaler], "--until=50")
    assert report.verdict("HorizontalPodAutoscaler/web")["state"] == "stuck"
    assert not any("cannot scale" in finding for finding in report.data["damage"])


@pytest.mark.slow
def test_an_added_failure_does_not_hide_a_regression():
    recreated = edited(container(WEB, image="b"), "spec", strategy={"type": "Recreate"})
    report = upgrade([WEB], [recreated], "--do", "deletePod, pick: all, at: 60")
    assert [finding["check"] for finding in report.data["regressions"]] == ["outage"]


@pytest.mark.parametrize(
    ("kind", "key", "code"), [("Deployment", "strategy", 0), ("DaemonSet", "updateStrategy", 1)]
)
def test_only_a_deployment_may_wait_for_a_spare_node(kind, key, code):
    apart = {"podAntiAffinity": {REQUIRED: [term("web")]}}
    surge = {key: {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    replicas = {"replicas": 3} if kind == "Deployment" else {}
    old = pod_spec(workload(kind, "web", **surge, **replicas), affinity=apart)
    report = upgrade([old], [container(old, image="b")], "--fail-on=regression")
    assert "anti-affinity" in report.out
    assert report.code == code


@pytest.mark.parametrize(
    ("kind", "found"), [("Deployment", True), ("StatefulSet", True), ("ReplicaSet", False)]
)
def test_the_autoscaler_finding_skips_other_kinds(kind, found):
    target = {"apiVersion": "apps/v1", "kind": kind, "name": "web"}
    autoscaler = WEB | {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
    autoscaler["spec"] = {"scaleTargetRef": target, "maxReplicas": 2}
    report = upgrade([workload(kind, "web")], [autoscaler], "--until=50")  # it requests no CPU
    assert report.verdict("HorizontalPodAutoscaler/web")["state"] == "stuck"
    assert any("cannot scale" in finding for finding in report.data["damage"]) == found
