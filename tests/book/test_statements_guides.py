"""Counterexamples for the guides, and for the reference of commands and formats."""

import pytest

from kcm_lite import Cluster, SimulationWarning, workload
from kcm_lite._workbook.cells import read_cells
from kcm_lite.cli import parser
from kcm_lite.cli._serve import scenario_of
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import check_manager
from kcm_lite.notebook._chapters import package
from kcm_lite.sim import Sandbox
from kcm_lite.testing import assert_converges, assert_expected, assert_never_more
from kcm_lite.trace import ApiWrite
from tests.operator.rig import loaded_names
from tests.support.placement import REQUIRED, ZONE, term
from tests.support.simulate import container, edited, pod_spec, save, simulate, upgrade
from tests.support.storage import claim, storage_class
from tests.support.volumes import DISKS, only, wiki, zoned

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


def scheduled(job, schedule="* * * * *", **more):
    spec = {"schedule": schedule, "jobTemplate": {"spec": job["spec"]}}
    return job | {"kind": "CronJob", "spec": spec | more}


@pytest.mark.parametrize(("value", "phase"), [("word", "Succeeded"), ("two words", "Running")])
def test_how_pods_behave_a_script_reads_only_plain_values(value, phase):
    job = container(JOB, command=["sh", "-c", 'test -n "$A"'], env=[{"name": "A", "value": value}])
    assert first_pod_status(job, 5)["phase"] == phase


@pytest.mark.parametrize(("word", "phase"), [("sleep", "Failed"), ("python", "Running")])
def test_how_pods_behave_only_some_scripts_in_several_words_are_known(word, phase):
    assert first_pod_status(container(JOB, command=["sh", "-c", word, "60"]), 5)["phase"] == phase


def test_how_pods_behave_a_proxy_in_a_cron_job_exits():
    containers = [{"name": each, "image": "app:1"} for each in ("app", "proxy")]
    report = simulate([scheduled(pod_spec(JOB, containers=containers))], "--until=80")
    assert report.verdict("CronJob/report")["complete"] == 1


def test_how_pods_behave_an_unscheduled_pod_needs_no_time_to_stop():
    with Cluster(profile={"neverSchedule": True, "terminationGrace": 20}) as cluster:
        cluster.apply(JOB)
        cluster.run_for(2)
        assert cluster.read_all("pods")
        cluster.delete("job/report")
        cluster.run_for(5)
        assert not cluster.read_all("pods")


def test_simulate_your_manifests_the_first_rollout_has_no_lowest_availability():
    assert "lowestAvailable" not in simulate([WEB]).verdict("Deployment/web")


def test_simulate_your_manifests_a_built_in_priority_class_has_its_value():
    with Cluster() as cluster:
        cluster.apply(pod_spec(JOB, priorityClassName="system-node-critical"))
        cluster.run_for(1)
        assert cluster.read_all("pods")[0]["spec"]["priority"] == 2_000_001_000


def test_simulate_your_manifests_a_replication_controller_can_be_scaled():
    spec = {"template": WEB["spec"]["template"]}
    legacy = WEB | {"apiVersion": "v1", "kind": "ReplicationController", "spec": spec}
    report = simulate([legacy], "--scale=2")
    assert report.object("ReplicationController", "web")["status"]["replicas"] == 2


@pytest.mark.parametrize(("more", "jobs", "nodes"), [([], 0, 1), ([{"id": "a", "until": 1}], 1, 4)])
def test_simulate_your_manifests_a_scenario_keeps_test_hooks_and_generated_nodes(more, jobs, nodes):
    hook = edited(JOB, "metadata", annotations={"helm.sh/hook": "test"})
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "own"}}
    data = simulate([node, hook, edited(WEB, "spec", replicas=0), *more]).data
    kinds = [each["kind"] for each in data["objects"]]
    assert (kinds.count("Job"), kinds.count("Node")) == (jobs, nodes)


def test_simulate_your_manifests_a_scenario_outlasts_its_workloads_and_three_runs():
    report = simulate([scheduled(container(JOB, command=["true"])), {"id": "demo", "until": 270}])
    assert (report.data["until"], report.verdict("CronJob/report")["jobs"]) == (270, 4)


@pytest.mark.parametrize(("option", "jobs"), [("--duration=1s", 1), ("--do=restartManager", 0)])
def test_simulate_your_manifests_do_does_not_wait_for_a_cron_job(option, jobs):
    manifests = [scheduled(JOB, "5 1 * * *"), edited(WEB, "spec", replicas=0)]
    report = simulate(manifests, "--target=cronjob/report", option)
    assert report.verdict("CronJob/report")["jobs"] == jobs


@pytest.mark.parametrize("suspend", [False, True])
def test_simulate_your_manifests_a_suspended_cron_job_is_not_failing(suspend):
    report = simulate([scheduled(container(JOB, command=["false"]), suspend=suspend)], "--until=1")
    assert ("failing" in report.verdict("CronJob/report")) != suspend


def test_check_a_pull_request_a_known_late_failure_is_found():
    late = container(JOB, command=["sh", "-c", "sleep 100; exit 1"])
    old, new = ([scheduled(job, "@daily")] for job in (JOB, late))
    assert upgrade(old, new, "--until=40", "--fail-on=regression").code == 1


@pytest.mark.parametrize(("policy", "ready"), [("OrderedReady", False), ("Parallel", True)])
def test_check_a_pull_request_only_ordered_ready_waits_for_a_broken_pod(policy, ready):
    database = workload("StatefulSet", "db", podManagementPolicy=policy)
    with Cluster() as cluster:
        for manifest in (container(database, readinessProbe=FAILS), database):
            cluster.apply(manifest)
            cluster.run_for(10)
        assert_expected(cluster, {"pods": {"ready": ready}, "count": 1})


@pytest.mark.parametrize(("options", "code"), [([], 0), (["--fail-on=rejected"], 1)])
def test_write_a_scenario_fail_on_checks_a_rejected_action(options, code):
    action = {"at": 1, "do": "delete", "kind": "Job", "name": "missing"}
    assert simulate([JOB, {"id": "demo", "until": 2, "actions": [action]}], *options).code == code


@pytest.mark.parametrize(("options", "printed"), [([], False), (["--fail-on=stuck"], True)])
def test_check_a_pull_request_only_fail_on_prints_the_line_to_accept(options, printed):
    report = upgrade([WEB], [container(JOB, command=["false"])], *options)
    assert ("finding: stuck" in report.out + report.err) == printed


@pytest.mark.parametrize(
    ("fault", "key", "value"),
    [("crashManager", "afterWrite", 1), ("crashManager", "for", 5), ("dropWatch", "verb", "get")],
)
def test_inject_faults_some_keys_do_not_apply_everywhere(fault, key, value):
    report = simulate([JOB], "--do", f"{fault}, {key}: {value}")
    assert report.code == 2
    assert key in report.err


def test_inject_faults_a_fault_on_the_command_line_does_not_start_at_zero():
    timeline = simulate([JOB], "--do=crashManager", "--at=5").data["timeline"]
    assert next(each["t"] for each in timeline if "crash" in each["text"]) == 5


def test_pytest_plugin_finished_pods_are_not_counted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", completions=2))
        cluster.run_for(10)
        assert len(cluster.read_all("pods")) == 2
        assert_never_more(cluster, "job/report", 1)


SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}}


def test_check_a_pull_request_a_lost_pull_secret_is_damage():
    web = pod_spec(WEB, imagePullSecrets=[{"name": "key"}])
    (finding,) = upgrade([SECRET, web], [web], "--apply-with=helm").data["damage"]
    assert "pulls its images with Secret/key" in finding


def test_check_a_pull_request_an_autoscaler_of_zero_replicas_is_no_damage():
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    autoscaler = WEB | {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
    autoscaler["spec"] = {"scaleTargetRef": target, "maxReplicas": 2}
    report = upgrade([edited(WEB, "spec", replicas=0)], [autoscaler], "--until=50")
    assert report.verdict("HorizontalPodAutoscaler/web")["state"] == "stuck"
    assert not any("cannot scale" in finding for finding in report.data["damage"])


def test_simulate_an_upgrade_a_hook_can_use_an_object_that_is_assumed_to_exist():
    web, job = (container(each, envFrom=[{"secretRef": {"name": "key"}}]) for each in (WEB, JOB))
    hook = edited(job, "metadata", annotations={"helm.sh/hook": "pre-upgrade"})
    (change,) = upgrade([web], [SECRET, web, hook], "--apply-with=helm").data["changes"]
    assert [each["state"] for each in change["helm"]["hooks"]] == ["succeeded"]


def test_simulate_an_upgrade_set_image_limits_the_options_to_one_workload():
    report = upgrade([WEB], [JOB], "--set-image=b", "--fail-pull", "--until=50")
    assert report.verdict("Deployment/web")["state"] != "finished"
    assert report.verdict("Job/report")["state"] == "Complete"


def test_check_a_pull_request_an_added_failure_does_not_hide_a_regression():
    recreated = edited(container(WEB, image="b"), "spec", strategy={"type": "Recreate"})
    report = upgrade([WEB], [recreated], "--do", "deletePod, pick: all, at: 60")
    assert [finding["check"] for finding in report.data["regressions"]] == ["outage"]


def test_serve_a_cluster_any_kubelet_setting_replaces_the_assumptions():
    path = save("in.yaml", [{"id": "demo", "until": 1, "kubelet": {"initialRestartCount": 1}}])
    profile = scenario_of(parser().parse_args(["serve", "--scenario", path])).profile
    assert not first_pod_status(JOB, 1.5, profile=profile)["containerStatuses"][0]["ready"]
    assert first_pod_status(JOB, 20, profile=profile)["phase"] == "Running"


def test_simulate_your_manifests_the_namespace_controller_has_a_higher_rate_limit():
    with Cluster(controllers=["namespace"], qps=1, burst=1) as cluster:
        cluster.ensure_namespace("old")
        cluster.delete("namespace/old")
        cluster.run_for(7)  # it waits 5 s, and then sends requests for each kind
        assert "old" not in [each["metadata"]["name"] for each in cluster.read_all("namespaces")]


def test_simulate_your_manifests_a_piped_upgrade_starts_with_its_result_and_omits_outcomes():
    other = workload("Deployment", "other")
    assert "Deployment/other finished" in simulate([WEB, other]).out
    out = upgrade([WEB, other], [container(WEB, image="b"), other]).out
    assert out.startswith("PASSED")
    assert "Deployment/web finished" in out
    assert "Deployment/other finished" not in out


def test_simulate_your_manifests_uncommon_warnings_are_not_summarized():
    flags = [
        "--concurrent-ephemeralvolume-syncs=0",
        "--concurrent-service-endpoint-syncs=0",
        "--max-endpoints-per-slice=0",
        "--mirroring-concurrent-service-endpoint-syncs=0",
        "--mirroring-max-endpoints-per-subset=0",
    ]
    report = simulate([WEB, {"id": "demo", "until": 1, "managerFlags": flags}])
    assert report.out.count("its value is invalid") == 5


@pytest.mark.parametrize(("options", "jobs"), [([], 1), (["--apply=in.yaml"], 0)])
def test_simulate_your_manifests_apply_does_not_wait_for_a_targeted_cron_job(options, jobs):
    manifests = [scheduled(JOB, "5 2 * * *"), edited(WEB, "spec", replicas=0)]
    report = simulate(manifests, "--target=cronjob/report", "--duration=5s", *options)
    assert report.verdict("CronJob/report")["jobs"] == jobs


@pytest.mark.parametrize(
    ("kind", "key", "code"), [("Deployment", "strategy", 0), ("DaemonSet", "updateStrategy", 1)]
)
def test_check_a_pull_request_only_a_deployment_may_wait_for_a_spare_node(kind, key, code):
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
def test_check_a_pull_request_the_autoscaler_finding_skips_other_kinds(kind, found):
    target = {"apiVersion": "apps/v1", "kind": kind, "name": "web"}
    autoscaler = WEB | {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
    autoscaler["spec"] = {"scaleTargetRef": target, "maxReplicas": 2}
    report = upgrade([workload(kind, "web")], [autoscaler], "--until=50")  # it requests no CPU
    assert report.verdict("HorizontalPodAutoscaler/web")["state"] == "stuck"
    assert any("cannot scale" in finding for finding in report.data["damage"]) == found


@pytest.mark.parametrize(
    ("mode", "key", "value"),
    [("ReadWriteMany", ZONE, "b"), ("ReadWriteOnce", "kubernetes.io/os", "linux")],
)
def test_how_pods_behave_allowed_topologies_decide_whether_a_volume_has_a_zone(mode, key, value):
    terms = [{"matchLabelExpressions": [{"key": key, "values": [value]}]}]
    limited = storage_class(default=True, allowedTopologies=terms)
    with zoned(limited, claim(modes=[mode])) as cluster:
        cluster.run_for(5)
        (volume,) = cluster.read_all("persistentvolumes")
    assert volume["spec"]["nodeAffinity"] == only(key, value)


@pytest.mark.parametrize(("unavailable", "finished"), [(0, False), (1, True)])
def test_serve_a_cluster_max_unavailable_frees_a_read_write_once_volume(unavailable, finished):
    deployment = wiki(strategy={"rollingUpdate": {"maxUnavailable": unavailable}})
    report = simulate([DISKS, claim(), deployment], "--set-image=b", "--nodes=2", "--until=100")
    assert (report.verdict("Deployment/wiki")["state"] == "finished") == finished
    assert finished or "Multi-Attach" in report.out


def test_use_the_sandbox_a_fault_can_affect_only_patches():
    async def read_and_patch(connection):
        path = "/apis/apps/v1/namespaces/default/deployments/web"
        await connection.request("GET", path)
        await connection.request("PATCH", path, {"spec": {"replicas": 1}})
        await connection.request("DELETE", path)

    with Sandbox(faults=[{"fault": "callError", "error": "internal", "verb": "patch"}]) as sandbox:
        sandbox.apply(WEB)
        sandbox.call(read_and_patch)
        assert [request.code for request in sandbox.requests] == [200, 500, 200]


def test_test_your_manager_time_cannot_advance_after_a_crash():
    async def run(connection, config):
        raise ValueError("a bug")

    result = check_manager(run, new_config, rule="startup.syncs_existing_objects", show=False)
    with result.sandbox as sandbox:
        assert sandbox.read_all("replicasets")
        with pytest.raises(RuntimeError, match="closed"):
            sandbox.run_for(1)


def test_toolkit_the_writes_of_a_sync_are_logged_but_not_those_of_the_lease():
    async def sync(controller, key):
        await controller.client.update(controller.cache[key])

    def build(client, informers):
        return reader.Controller(client, informers, "Deployment", sync)

    with package.loaded(read_cells()), Sandbox() as sandbox:
        reader = loaded_names()
        sandbox.apply(WEB)
        sandbox.start(reader.run, reader.new_config(known={"own": reader.supervised(build)}))
        sandbox.run_for(5)
    written = {request.path for request in sandbox.requests if request.method == "PUT"}
    log = "\n".join(text for _, _, text in sandbox.log)
    assert any("/leases/" in path for path in written)
    assert "PUT /apis/apps/v1/namespaces/default/deployments/web" in log
    assert "/leases" not in log
