"""Counterexamples for the guides, and for the reference of commands and formats."""

import pytest

from kcm_lite import Cluster, SimulationWarning, workload
from kcm_lite.testing import assert_converges, assert_expected
from kcm_lite.trace import ApiWrite
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

WEB = workload("Deployment", "web", replicas=2)
JOB = workload("Job", "report", backoffLimit=0)
HTTP = {"httpGet": {"port": 80}}
FAILS = {"exec": {"command": ["false"]}}
EXIT = {"exit": {"after": 5, "code": 1}}


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def first_pod_status(manifest, seconds, **options):
    with Cluster(**options) as cluster:
        cluster.apply(manifest)
        cluster.run_for(seconds)
        return cluster.read_all("pods")[0]["status"]


@pytest.mark.parametrize("probe", ["startupProbe", "livenessProbe"])
def test_how_pods_behave_a_failed_probe_follows_the_restart_policy(probe):
    status = first_pod_status(container(JOB, readinessProbe=HTTP, **{probe: FAILS}), 60)
    assert status["phase"] == "Failed"
    assert status["containerStatuses"][0]["restartCount"] == 0


@pytest.mark.parametrize(("more", "ready"), [({}, True), ({"startupProbe": HTTP}, False)])
def test_how_pods_behave_a_startup_probe_delays_readiness(more, ready):
    status = first_pod_status(container(WEB, livenessProbe=HTTP, **more), 5)
    assert status["containerStatuses"][0]["ready"] == ready


def test_how_pods_behave_exit_spares_init_containers_and_a_sidecar_only_has_to_start():
    setup = {"name": "setup", "image": "setup:1", "command": ["true"]}
    sidecar = {"name": "logs", "image": "logs:1", "restartPolicy": "Always"}
    manifest = pod_spec(WEB, initContainers=[sidecar, setup])
    status = first_pod_status(manifest, 4, profile={"version": 2} | EXIT)
    sidecar_state, setup_state = (each["state"] for each in status["initContainerStatuses"])
    assert "running" in sidecar_state
    assert setup_state["terminated"]["exitCode"] == 0


@pytest.mark.parametrize(("name", "phase"), [("load", "Succeeded"), ("proxy", "Running")])
def test_how_pods_behave_a_container_that_looks_like_a_sidecar_keeps_running(name, phase):
    containers = [{"name": each, "image": "app:1"} for each in ("app", name)]
    status = first_pod_status(pod_spec(JOB, containers=containers), 30, job_duration=10)
    assert status["phase"] == phase


@pytest.mark.filterwarnings("error")
def test_how_pods_behave_only_wait_warns_about_an_exit_without_a_version():
    with Cluster(profile=EXIT) as cluster:
        cluster.apply(WEB)
        cluster.run_for(10)
        with pytest.warns(SimulationWarning, match="version"):
            cluster.wait("deployment/web")


def test_simulate_your_manifests_a_long_command_extends_the_hour():
    report = simulate([workload("Job", "report", command="sleep 2h")])
    assert report.verdict("Job/report")["finished"] > 7200


@pytest.mark.parametrize(("new", "replicas"), [(WEB, 2), (workload("Deployment", "web"), 1)])
def test_simulate_an_upgrade_a_scaled_count_is_lost_if_either_manifest_has_one(new, replicas):
    report = upgrade([WEB], [new], "--at", "20", "--do", "scale, replicas: 4, at: 10")
    assert report.object("Deployment", "web")["spec"]["replicas"] == replicas


def test_test_with_pytest_a_failed_job_has_converged():
    with Cluster() as cluster:
        cluster.apply(container(JOB, command=["false"]))
        assert_converges(cluster, within=30)
        assert_expected(cluster, {"object": "Job/report", "verdict": "failing"})


def test_scenario_file_an_exit_code_does_not_end_a_pod_that_restarts():
    status = first_pod_status(WEB, 10, profile={"version": 2} | EXIT)
    assert status["phase"] == "Running"
    assert status["containerStatuses"][0]["restartCount"] == 1


def test_json_output_objects_omits_secrets_and_helm3_has_a_result():
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}}
    data = upgrade([secret], [secret], "--apply-with", "helm3").data
    assert "Secret" not in {each["kind"] for each in data["objects"]}
    assert {each["kind"] for each in data["not_simulated"]} == {"Secret"}
    assert data["changes"][0]["helm"]["status"] == "deployed"


def test_json_output_a_replaced_job_is_not_active():
    job = workload("Job", "report", command="sleep 1h")
    spec = {"schedule": "* * * * *", "concurrencyPolicy": "Replace"}
    cron_job = job | {"kind": "CronJob", "spec": spec | {"jobTemplate": {"spec": job["spec"]}}}
    verdict = simulate([cron_job], "--until", "130").verdict("CronJob/report")
    assert [verdict[key] for key in ("jobs", "complete", "failed", "active")] == [2, 0, 0, 1]


@pytest.mark.parametrize(("other", "waits"), [(10, True), (35, False)])
def test_simulate_your_manifests_only_a_later_action_cancels_the_wait(other, waits):
    report = simulate([WEB], "--start", "40s", "--set-image", "b", "--do", f"status, at: {other}")
    assert (report.verdict("Deployment/web")["started"] > 30) == waits


@pytest.mark.parametrize("option", ["--crash=0.5s", "--fail-ready=100%", "--fail-pull"])
@pytest.mark.parametrize(("change", "spared"), [("--scale=3", False), ("--set-image=b", True)])
def test_simulate_your_manifests_failures_can_affect_the_first_pods(option, change, spared):
    report = simulate([WEB], option, change, "--until", "3")
    assert (report.verdict("Deployment/web")["state"] == "finished") == spared


def test_scenario_file_a_string_fails_a_numeric_comparison():
    revision = "metadata.annotations['deployment.kubernetes.io/revision']"
    field = {"object": "Deployment/web", "path": revision}
    expect = [field | {"atLeast": 0}, field | {"atMost": 4}, field | {"equals": "1"}]
    report = simulate([WEB, {"id": "demo", "until": 1, "expect": expect}])
    assert [result["ok"] for result in report.data["expect"]] == [False, False, True]


@pytest.mark.parametrize(("release", "gated"), [("1.26", True), ("1.27", False)])
def test_kubernetes_versions_an_entry_that_names_no_gate_can_have_one(release, gated):
    database = workload("StatefulSet", "db", replicas=0, ordinals={"start": 3})
    report = simulate([database], "--release", release, "--until", "1")
    assert ("ordinals" not in report.object("StatefulSet", "db")["spec"]) == gated


@pytest.mark.parametrize(("key", "phase"), [("command", "Succeeded"), ("args", "Running")])
def test_how_pods_behave_date_is_known_only_as_a_command(key, phase):
    assert first_pod_status(container(JOB, **{key: ["date"]}), 5)["phase"] == phase


def test_how_pods_behave_an_override_keeps_the_other_settings():
    override = {"match": {"image": "app:1"}, "neverReady": True}
    profile = {"initialRestartCount": 3, "overrides": [override]}
    (status,) = first_pod_status(JOB, 5, profile=profile)["containerStatuses"]
    assert (status["restartCount"], status["ready"]) == (3, False)


def test_how_pods_behave_a_duration_replaces_the_exit_code_too():
    report = simulate([container(JOB, command=["false"])], "--duration", "3s")
    assert report.object("Job", "report")["status"]["succeeded"] == 1


@pytest.mark.parametrize(("more", "phase"), [({}, "Running"), ({"startupProbe": FAILS}, "Pending")])
def test_how_pods_behave_a_sidecar_must_pass_its_startup_probe(more, phase):
    sidecar = {"name": "logs", "image": "logs:1", "restartPolicy": "Always"} | more
    assert first_pod_status(pod_spec(JOB, initContainers=[sidecar]), 15)["phase"] == phase


@pytest.mark.parametrize(
    ("resource", "priority", "phase"),
    [
        ("cpu", "", "Failed"),
        ("cpu", "system-node-critical", "Running"),
        ("example.com/gpu", "", "Running"),
    ],
)
def test_how_pods_behave_the_kubelet_checks_only_some_requests(resource, priority, phase):
    job = container(JOB, resources={"limits": {resource: "100"}})
    job = pod_spec(job, nodeName="node-1", priorityClassName=priority)
    assert first_pod_status(job, 5)["phase"] == phase


@pytest.mark.parametrize(
    ("more", "phase"), [({}, "Failed"), ({"runtimeClassName": "vm"}, "Running")]
)
def test_how_pods_behave_a_runtime_class_allows_another_os(more, phase):
    runtime = {
        "apiVersion": "node.k8s.io/v1",
        "kind": "RuntimeClass",
        "metadata": {"name": "vm"},
        "handler": "vm",
    }
    job = pod_spec(JOB, os={"name": "windows"}, **more)
    assert first_pod_status([runtime, job], 5)["phase"] == phase


def test_write_a_scenario_an_override_makes_only_the_job_exit():
    override = {"match": {"image": "migrate:1"}, "exit": {"after": "10s"}}
    scenario = {"version": 2, "id": "demo", "until": 30, "kubelet": {"overrides": [override]}}
    report = simulate([WEB, container(JOB, image="migrate:1"), scenario])
    assert report.object("Job", "report")["status"]["succeeded"] == 1
    assert report.object("Deployment", "web")["status"]["readyReplicas"] == 2


def test_inject_faults_after_write_skips_routine_writes():
    with Cluster(faults=[{"fault": "callError", "error": "internal", "afterWrite": 12}]) as cluster:
        cluster.apply(workload("StatefulSet", "db", replicas=10))
        cluster.run_for(10)
        writes = [
            w
            for w in cluster.trace.of(ApiWrite)
            if w.agent not in {"user", "kubelet", "scheduler", "kube-apiserver", "cluster"}
        ]
    stored = [w for w in writes if w.code < 300]
    counted = [w for w in stored if w.resource not in {"events", "leases", "serviceaccounts"}]
    assert len(stored) > len(counted) == 12


@pytest.mark.parametrize(
    ("manifest", "code"),
    [(WEB, 1), (edited(WEB, "spec", paused=True), 0), (edited(JOB, "spec", suspend=True), 0)],
)
def test_check_a_pull_request_a_paused_workload_is_not_stuck(manifest, code):
    broken = container(manifest, image="App:1")
    assert simulate([broken], "--fail-on", "stuck", "--until", "700").code == code


@pytest.mark.parametrize(("kind", "code"), [("Deployment", 1), ("ReplicaSet", 0)])
def test_check_a_pull_request_a_replica_set_has_no_outage(kind, code):
    options = ["--do", "deletePod, pick: all", "--fail-on", "outage"]
    assert simulate([workload(kind, "web", replicas=2)], *options).code == code


@pytest.mark.parametrize("profile", [{"neverSchedule": True}, {"node": 1}])
def test_scenario_file_a_node_name_overrides_the_scheduling_settings(profile):
    with Cluster(profile=profile) as cluster:
        cluster.apply(pod_spec(JOB, nodeName="node-2"))
        cluster.run_for(5)
        (pod,) = cluster.read_all("pods")
    assert (pod["spec"]["nodeName"], pod["status"]["phase"]) == ("node-2", "Running")


def test_scenario_file_node_configures_only_generated_nodes():
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "own"}}
    report = simulate([node, WEB, {"id": "demo", "until": 1, "node": {"labels": {"disk": "ssd"}}}])
    assert "disk" in report.object("Node", "node-1")["metadata"]["labels"]
    assert "disk" not in report.object("Node", "own")["metadata"].get("labels", {})


def test_scenario_file_one_failed_container_fails_the_pod():
    containers = [{"name": each, "image": "app:1"} for each in ("app", "load")]
    profile = {"version": 2, "exits": {"load": {"after": 8, "code": 0}}} | EXIT
    status = first_pod_status(pod_spec(JOB, containers=containers), 15, profile=profile)
    assert [each["state"]["terminated"]["exitCode"] for each in status["containerStatuses"]] == [
        1,
        0,
    ]
    assert status["phase"] == "Failed"
