"""``simulate`` and ``serve`` with pods that crash, cannot start or are slow to stop."""

import pytest

from kcm_lite.api import Pod
from kcm_lite.cli import parser
from kcm_lite.cli.serve import scenario_of
from kcm_lite.serve.command import begin
from tests.support.manifests import config_map, deployment, job, manifest, pod_with, service
from tests.support.simulate import container, save, simulate

pytestmark = pytest.mark.slow

WEB = "Deployment/web"
FROM_CONFIG = {"envFrom": [{"configMapRef": {"name": "a"}}]}


@pytest.fixture(autouse=True)
def in_a_new_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def waiting(report):
    pods = (o for o in report.data["objects"] if o["kind"] == "Pod")
    states = (c["state"] for pod in pods for c in pod["status"]["containerStatuses"])
    return sorted(state.get("waiting", {}).get("reason", "") for state in states)


@pytest.mark.parametrize("change", [("--set-image", "app:2"), ("--apply", "new.yaml")])
@pytest.mark.parametrize(
    ("option", "state", "reasons"),
    [
        (("--crash", "20s"), "finished", ["CrashLoopBackOff"] * 3),
        (("--crash", "0"), "stuck", ["", "", "", "CrashLoopBackOff"]),
        (("--fail-pull",), "stuck", ["", "", "", "ImagePullBackOff"]),
    ],
)
def test_only_the_new_pods_fail(change, option, state, reasons):
    save("new.yaml", [deployment(image="app:2")])
    report = simulate([deployment(), service()], *change, *option, "--fail-on", "stuck")
    assert (report.code, report.verdict(WEB)["state"]) == (1, state)
    assert waiting(report) == reasons
    assert bool(report.data["outages"]) is (state == "finished")
    assert ("but is in a crash loop" in report.out) is (state == "finished")
    assert report.data["until"] < 1000


def test_the_run_waits_for_a_late_crash_but_not_for_a_long_sleep():
    assert simulate([deployment()], "--crash", "2h").verdict(WEB)["restarts"] == 3
    assert simulate([container(deployment(), args=["sleep", "3600"])]).data["until"] == 60


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ((), "Job/batch Failed"),
        (("--start", "2s"), "Job/batch Failed"),
        (("--exit-code", "0"), "Job/batch Complete"),
    ],
)
def test_a_job_follows_its_command_unless_an_option_sets_the_exit(options, text):
    verdict = simulate([container(job(backoffLimit=0), command=["false"])], *options).verdict(
        "Job/batch"
    )
    assert f"{verdict['subject']} {verdict['state']}" == text


def test_a_failing_liveness_probe_restarts_every_pod():
    probed = container(deployment(), livenessProbe={"tcpSocket": {"port": 80}})
    action = "failProbe, probe: {}, for: 40s, pick: all"
    assert simulate([probed], "--do", action.format("liveness")).verdict(WEB)["restarts"] == 3
    assert "has a readiness probe" in simulate([probed], "--do", action.format("readiness")).out


def test_pods_that_have_recovered_are_not_in_a_crash_loop():
    probed = container(deployment(), livenessProbe={"tcpSocket": {"port": 80}})
    report = simulate([probed], "--do", "failProbe, probe: liveness, for: 5m, pick: all")
    assert report.verdict(WEB)["restarts"] > 9
    assert report.verdict(WEB)["crashLoop"] == []


def test_the_time_limit_allows_for_a_long_command():
    report = simulate([container(job(), command=["sleep", "2h"])])
    assert report.verdict("Job/batch")["state"] == "Complete"


def test_a_pod_waits_for_an_object_that_a_later_action_creates():
    scenario = {
        "id": "late",
        "until": 60,
        "objects": [pod_with(FROM_CONFIG)],
        "actions": [{"at": 40, "do": "apply", "object": config_map()}],
        "expect": [
            {"at": 39, "pods": {"phase": "Pending"}, "count": 1},
            {"pods": {"ready": True}, "count": 1},
        ],
    }
    assert simulate([scenario]).code == 0


def test_old_manifests_may_rely_on_objects_that_only_the_new_ones_contain():
    old = container(deployment(), **FROM_CONFIG)
    old["spec"]["template"]["spec"]["priorityClassName"] = "a"
    priority = manifest("scheduling.k8s.io/v1", "PriorityClass", value=5)
    report = simulate([old], "--apply", save("new.yaml", [old, config_map(), priority]), "--all")
    assert "00:02.0  ReplicaSet" in report.out
    assert "not found" not in report.out and "rejected" not in report.out


@pytest.mark.parametrize(("version", "hint"), [({"version": 1}, True), ({}, False)])
def test_an_unrealistic_exit_gets_a_hint(version, hint):
    scenario = {"id": "a", "until": 20, "kubelet": {"exit": {"after": 5}}, **version}
    report = simulate([scenario | {"objects": [deployment()]}])
    assert ("set version: 2" in report.out) is hint


def served_pod(manifest, seconds):
    cluster = begin(scenario_of(parser().parse_args(["serve"])))
    cluster.apply(manifest)
    cluster.run_for(seconds)
    (pod,) = cluster.objects(Pod)
    (row,) = cluster.get("pods")
    reasons = [event["REASON"] for event in cluster.get("events") if "pod/" in event["OBJECT"]]
    cluster.close()
    return pod, row, reasons


def test_a_served_pod_without_probes_is_ready_as_soon_as_it_runs():
    assert served_pod(pod_with(), 1.1)[1]["READY"] == "1/1"


def test_a_served_pod_needs_its_config_map():
    assert served_pod(pod_with(FROM_CONFIG), 5)[1]["STATUS"] == "CreateContainerConfigError"


def test_a_served_pod_has_the_events_of_a_crash_loop():
    _, row, reasons = served_pod(pod_with({"command": ["false"]}), 8)
    assert row["STATUS"] == "CrashLoopBackOff"
    assert sorted(reasons) == ["BackOff", "Created", "Pulled", "Scheduled", "Started"]
