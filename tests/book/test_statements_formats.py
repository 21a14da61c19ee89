"""Counterexamples for the references of the scenario file, the JSON output and the options."""

from pathlib import Path

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.testing import assert_expected
from tests.support.simulate import container, edited, pod_spec, save, simulate, upgrade

WEB = workload("Deployment", "web", replicas=1)
JOB = workload("Job", "report", backoffLimit=0)
DB = workload("StatefulSet", "db", replicas=1)
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "lone"}}
POD["spec"] = JOB["spec"]["template"]["spec"]
EXTRA = {"name": "extra", "image": "extra:1"}
FAILS = {"exec": {"command": ["false"]}, "periodSeconds": 1}


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(*manifests, **keys):
    return simulate([*manifests, {"version": 2, "id": "demo", "nodes": 1, "until": 10} | keys])


def pod_after(seconds, manifest, **profile):
    with Cluster(nodes=1, profile={"version": 2} | profile) as cluster:
        cluster.apply(manifest)
        cluster.run_for(seconds)
        return cluster.read_all("pods")[0]


def autoscaler(name, **target):
    metric = {"type": "Resource", "resource": {"name": "cpu", "target": target}}
    ref = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": name},
        "spec": {"scaleTargetRef": ref, "maxReplicas": 1, "metrics": [metric]},
    }


def test_scenario_file_omitted_fields_and_a_count_beside_equals():
    expect = [
        {"object": "Job/report", "path": "spec.backoffLimit", "exists": True},
        {"object": "Job/report", "path": "status.failed", "exists": False},
        {"object": "Job/report", "path": "status.failed", "equals": 0},
        {"pods": {}, "count": 1, "equals": 7},
        {"object": "Job/report", "path": "spec.template.spec.hostNetwork", "equals": False},
    ]
    results = run(JOB, expect=expect).data["expect"]
    assert [result["ok"] for result in results] == [True, True, True, True, False]


def test_scenario_file_a_cron_job_has_no_verdict():
    spec = {"schedule": "@daily", "jobTemplate": {"spec": JOB["spec"]}}
    states = ("complete", "failing", "progressing")
    expect = [{"object": "CronJob/report", "verdict": state} for state in states]
    results = run(JOB | {"kind": "CronJob", "spec": spec}, expect=expect).data["expect"]
    assert [result["ok"] for result in results] == [False, False, False]


@pytest.mark.parametrize("strategy", [{"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}}])
def test_scenario_file_a_restart_can_be_complete_without_replacing_a_pod(strategy):
    report = run(
        edited(DB, "spec", updateStrategy=strategy),
        actions=[{"at": 5, "do": "restart", "kind": "StatefulSet", "name": "db"}],
        expect=[{"object": "StatefulSet/db", "verdict": "complete"}],
    )
    status = report.object("StatefulSet", "db")["status"]
    assert status["currentRevision"] != status["updateRevision"]
    assert report.data["ok"]


def test_scenario_file_a_taint_is_overwritten_and_an_added_node_has_none():
    old, new = ({"key": "pool", "value": value, "effect": "NoSchedule"} for value in "ab")
    actions = [{"at": 1, "do": "addNode"}, {"at": 1, "do": "taintNode", "node": 1, "taints": [new]}]
    report = run(POD, node={"taints": [old]}, actions=actions)
    assert report.object("Node", "node-1")["spec"]["taints"] == [new]
    assert "taints" not in report.object("Node", "node-2").get("spec", {})


def test_scenario_file_schedule_after_only_delays_the_first_attempt():
    pod = pod_after(3, edited(POD, "spec", nodeSelector={"disk": "ssd"}), scheduleAfter=2)
    (condition,) = pod["status"]["conditions"]
    assert condition["reason"] == "Unschedulable"
    assert condition["lastTransitionTime"].endswith("00:00:02Z")


def test_scenario_file_start_after_starts_only_the_first_init_container():
    manifest = edited(POD, "spec", initContainers=[EXTRA | {"command": ["sleep", "60"]}])
    status = pod_after(5, manifest, startAfter=3)["status"]
    assert status["phase"] == "Pending"
    assert status["initContainerStatuses"][0]["state"]["running"]["startedAt"].endswith(":03Z")


@pytest.mark.parametrize(
    ("delay", "probe", "ready"),
    [
        (0, {"httpGet": {"port": 80}, "initialDelaySeconds": 30}, False),
        (60, {"exec": {"command": ["true"]}}, True),
    ],
)
def test_scenario_file_a_probe_can_override_ready_after(delay, probe, ready):
    pod = pod_after(15, container(JOB, readinessProbe=probe), readyAfter=delay)
    assert pod["status"]["containerStatuses"][0]["ready"] == ready


def test_scenario_file_restarts_does_not_end_the_kills_of_a_probe():
    pod = pod_after(30, container(WEB, livenessProbe=FAILS), restarts=1)
    assert pod["status"]["containerStatuses"][0]["restartCount"] > 1


def test_scenario_file_fail_probe_need_not_restart_the_container():
    job = container(JOB, livenessProbe={"httpGet": {"port": 80}, "periodSeconds": 1})
    action = {"at": 3, "do": "failProbe", "pick": "all", "probe": "liveness", "for": 9}
    assert run(job, actions=[action], until=15).verdict("Job/report")["state"] == "Failed"


@pytest.mark.parametrize(
    ("more", "code"),
    [
        ({}, 137),
        ({"terminationGrace": 1}, 143),
        ({"terminationExitCode": 7}, 7),
        ({"terminationExitCode": 7, "terminationGrace": 60}, 137),
    ],
)
def test_scenario_file_the_termination_exit_code_needs_a_stop_on_sigterm(more, code):
    pod = edited(POD, "spec", containers=[EXTRA | {"command": ["sleep", "1h"]}])
    with Cluster(nodes=1, profile={"version": 2} | more) as cluster:
        cluster.apply(edited(pod, "metadata", finalizers=["example.com/keep"]))
        cluster.run_for(3)
        cluster.delete("pod/lone")
        cluster.run_for(35)
        path = "status.containerStatuses[0].state.terminated.exitCode"
        assert_expected(cluster, {"object": "Pod/lone", "path": path, "equals": code})


@pytest.mark.parametrize(("delay", "ready"), [(0, 2), (1, 1)])
def test_scenario_file_gap_does_not_delay_pods_that_start_ready(delay, ready):
    with Cluster(nodes=1, profile={"gap": 20, "readyAfter": delay}) as cluster:
        cluster.apply(workload("ReplicaSet", "web", replicas=2))
        cluster.run_for(5)
        assert_expected(cluster, {"pods": {"ready": True}, "count": ready})


@pytest.mark.parametrize(("other", "added"), [(1, True), (5, False)])
def test_scenario_file_only_the_last_exit_adds_its_conditions(other, added):
    manifest = edited(POD, "spec", containers=[*POD["spec"]["containers"], EXTRA])
    ending = {"after": 3, "podConditions": [{"type": "Done", "status": "True"}]}
    status = pod_after(10, manifest, exit=ending, exits={"extra": {"after": other}})["status"]
    assert status["phase"] == "Succeeded"
    assert ("Done" in {each["type"] for each in status["conditions"]}) == added


@pytest.mark.parametrize(("limits", "usage"), [({"cpu": "1"}, "2"), ({}, "5")])
def test_scenario_file_load_is_capped_only_if_every_container_has_a_limit(limits, usage):
    first = {"name": "app", "image": "app:1", "resources": {"limits": {"cpu": "1"}}}
    report = run(
        pod_spec(WEB, containers=[first, EXTRA | {"resources": {"limits": limits}}]),
        autoscaler("web", type="AverageValue", averageValue="1"),
        load=[{"metric": "cpu", "target": "deployment/web", "total": 5}],
        until=65,
    )
    (metric,) = report.object("HorizontalPodAutoscaler", "web")["status"]["currentMetrics"]
    assert metric["resource"]["current"]["averageValue"] == usage


@pytest.mark.parametrize(
    ("tolerations", "keys", "evicted"),
    [
        ([], {}, True),
        ([{"operator": "Exists"}], {}, False),
        ([], {"managerFlags": ["--node-monitor-grace-period=5m"]}, False),
        ([], {"managerFlags": ["--node-eviction-rate=0"]}, False),
    ],
)
def test_scenario_file_the_times_of_a_node_death_can_be_overridden(tolerations, keys, evicted):
    death = {"fault": "nodeDeath", "at": 3, "node": 1, "detectedAfter": 20, "evictedAfter": 25}
    pod = edited(POD, "spec", nodeName="node-1", tolerations=tolerations)
    report = run(pod, faults=[death], nodes=2, until=45, **keys)
    assert ("deletionTimestamp" in report.object("Pod", "lone")["metadata"]) == evicted


def test_scenario_file_and_json_output_only_an_unfinished_pod_rejects_a_drain():
    report = run(
        POD,
        kubelet={"exit": {"after": 4}},
        actions=[{"at": at, "do": "drain", "node": 1} for at in (3, 7)],
        expect=[{"refused": {"action": "drain"}, "count": 1}],
    )
    assert report.data["ok"]
    assert [drain["drained"] for drain in report.data["drains"]] == [True]


def test_json_output_a_failed_drain_and_its_upgrade_stop_counting():
    action = {"at": 3, "do": "upgradeNodes", "timeout": 5}
    data = run(DB, kubelet={"terminationGrace": 25}, actions=[action], until=20).data
    (drain,), (nodes,) = data["drains"], data["nodeUpgrades"]
    assert (drain["drained"], nodes["state"]) == (False, "stopped")
    assert [drain["seconds"], nodes["seconds"]] == pytest.approx([5, 5], abs=1)


@pytest.mark.parametrize(
    ("action", "at", "state"),
    [("delete", 1, "deleted"), ("delete", 5, "finished"), ("pause", 1, "paused")],
)
def test_json_output_the_state_of_an_interrupted_deployment(action, at, state):
    actions = [{"at": at, "do": action, "kind": "Deployment", "name": "web"}]
    report = run(WEB, actions=actions, kubelet={"neverPull": action == "pause"})
    verdict = report.verdict("Deployment/web")
    assert (verdict["state"], verdict["heldUpBy"]) == (state, [])


def test_json_output_only_an_unfinished_job_is_held_up():
    report = run(JOB, workload("Job", "later", suspend=True), kubelet={"neverPull": True})
    assert report.verdict("Job/report")["heldUpBy"]
    assert not report.verdict("Job/later")["heldUpBy"]


def test_json_output_a_scale_up_is_no_shortage():
    actions = [
        {"at": 4, "do": "scale", "kind": "Deployment", "name": "web", "replicas": 2},
        {"at": 10, "do": "deletePod", "pick": "oldest"},
    ]
    shortage = run(WEB, actions=actions, until=15).verdict("Deployment/web")["shortage"]
    assert [shortage["from"], shortage["seconds"]] == pytest.approx([10, 2], abs=0.5)


@pytest.mark.parametrize(("options", "stuck"), [([], True), (["--until=100"], False)])
def test_json_output_stuck_needs_a_run_that_ends_early(options, stuck):
    verdict = simulate([DB], "--fail-ready=100%", *options).verdict("StatefulSet/db")
    assert (verdict["state"], "stuck" in verdict) == ("progressing", stuck)


def test_json_output_only_a_path_reports_that_its_object_never_existed():
    checks = [{"path": "spec.replicas", "equals": 1}, {"exists": True}]
    path, exists = run(POD, expect=[{"object": "Deployment/web"} | c for c in checks]).data[
        "expect"
    ]
    assert "exist" in path["found"]
    assert exists["found"] is False


@pytest.mark.parametrize(("check", "accepted"), [("stuck", 1), ("outage", 0)])
def test_json_output_accepted_has_only_the_selected_checks(check, accepted):
    entry = {"finding": "stuck", "object": "Job/report", "namespace": "default", "reason": "Known"}
    options = ["--fail-on", check, "--accept", save("accept.yaml", [[entry]])]
    report = upgrade([WEB], [container(JOB, command=["false"])], *options)
    assert len(report.data["accepted"]) == accepted


def test_command_line_node_options_apply_to_generated_nodes_and_an_empty_file_is_overwritten():
    Path("out.json").touch()
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "own"}}
    report = simulate([node, POD], "--nodes=1", "--node-label=disk=ssd", "--until=1")
    generated = report.object("Node", "node-1")
    assert generated["status"]["allocatable"]["pods"] == "1M"
    assert "disk" in generated["metadata"]["labels"]
    assert "disk" not in report.object("Node", "own")["metadata"].get("labels", {})


@pytest.mark.parametrize(
    ("options", "state", "seconds"), [([], "Failed", 2), (["--exit-code=0"], "Complete", 10)]
)
def test_command_line_an_exit_code_replaces_the_time_of_a_command(options, state, seconds):
    job = container(JOB, command=["sh", "-c", "sleep 2; exit 3"])
    verdict = simulate([job], *options).verdict("Job/report")
    assert verdict["state"] == state
    assert seconds < verdict["seconds"] < seconds + 4
