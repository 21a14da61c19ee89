"""A user's own manifests in `Cluster` and `Sandbox`: paths, arguments and `wait`."""

import json
import pickle
from datetime import timedelta

import pytest
import yaml

from kcm_lite import Cluster, Sandbox, SimulationWarning, WaitError, plot, workload
from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.api.errors import NotFound
from kcm_lite.controllers.setup.builtin import CONTROLLERS
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import both_managers
from kcm_lite.sim import BadInput, CommandError, parse_scenario
from kcm_lite.sim.input.check import Problem
from kcm_lite.sim.nodes.profile import Behaviour, Exit, Profile
from kcm_lite.sim.report.deployments import courses
from tests.support.library import (
    JOB,
    WEB,
    cluster_after,
    cron_job,
    job,
    new_cluster,
    web,
    with_pod_spec,
)
from tests.support.manifests import pod_with
from tests.support.storage import volume

both = pytest.mark.parametrize("manager", ["full", "small"])


def test_apply_reads_files_and_folders(tmp_path):
    (tmp_path / "batch").mkdir()
    files = [tmp_path / "web.yaml", tmp_path / "batch/job.json"]
    for path, manifest in zip(files, (web(), job()), strict=True):
        path.write_text(json.dumps(manifest))
    (tmp_path / "values.yaml").write_text("replicas: 3")
    for what in (iter(files), [str(files[0]), job()], str(tmp_path), tmp_path):
        applied = Cluster().apply(what)
        assert [obj.KIND for obj in applied] == ["Deployment", "Job"]
    assert "values.yaml: values for a Helm chart" in str(applied)
    with files[0].open() as file:
        assert len(Cluster().apply(file)) == 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (None, "app.yaml: No such file"),
        ("", "app.yaml: no manifests found"),
        ("until: 5", "this is a scenario"),
        (f"{json.dumps(job())}\n---\n{json.dumps(web(replica=1))}", "app.yaml: document 2, line 3"),
    ],
    ids=["missing", "empty", "scenario", "invalid"],
)
def test_a_bad_file_applies_nothing(tmp_path, text, message):
    path = tmp_path / "app.yaml"
    if text is not None:
        path.write_text(text)
    cluster = Cluster()
    with pytest.raises(ValueError, match=message):
        cluster.apply(str(path))
    assert cluster.created("jobs") == 0


def test_an_exported_job_outlives_its_missing_owner(tmp_path):
    exported = job("true")
    owner = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "nightly", "uid": "2"}
    exported["metadata"] |= {"uid": "1", "ownerReferences": [owner]}
    (tmp_path / "job.json").write_text(json.dumps(exported))
    cluster = Cluster()
    assert "its owner CronJob/nightly is not simulated" in str(cluster.apply(tmp_path))
    assert cluster.wait(JOB) > 1


def test_durations_repr_and_with():
    with Cluster(node={"labels": {"disk": "ssd"}}) as cluster:
        cluster.apply(with_pod_spec(web(), nodeSelector={"disk": "ssd"}))
        cluster.run_until("1m")
        cluster.run_for("2m")
        cluster.run_for(timedelta(seconds=1))
        assert cluster.read(WEB)["status"]["readyReplicas"] == 3
        with pytest.raises(BadInput, match=r'run_for: got "soon", want .* 5m'):
            cluster.run_for("soon")
    assert (
        repr(cluster) == "<Cluster closed at 181.0 s: 3 Nodes, 1 Deployment, 1 ReplicaSet, 3 Pods>"
    )


def test_set_image_lists_the_containers():
    containers = [{"name": name, "image": "app:1"} for name in ("app", "logs")]
    cluster = new_cluster(with_pod_spec(web(), containers=containers))
    with pytest.raises(CommandError, match=r"several containers \(app, logs\)"):
        cluster.set_image(WEB, "app:2")
    cluster.set_image(WEB, "logs=app:2")
    assert [c.image for c in cluster.object(WEB).spec.template.spec.containers] == [
        "app:1",
        "app:2",
    ]


@both
def test_wait_stops_at_the_status_that_follows_each_change(manager):
    with new_cluster(web(), manager) as cluster:
        assert cluster.wait(WEB) == cluster.now == pytest.approx(2.1, abs=0.1)
        assert cluster.wait(WEB) == 0
        cluster.set_image(WEB, "app:2")
        assert cluster.wait(WEB) == pytest.approx(6.2, abs=0.2)
        cluster.run_for(5)
        cluster.delete("pod/" + cluster.read_all("pods")[0]["metadata"]["name"])
        assert cluster.wait(WEB, "available") > 2
        cluster.scale(WEB, 20)
        assert cluster.wait(WEB, "Available") > 2
        cluster.scale(WEB, 0)
        assert cluster.wait(WEB) > 0
        cluster.scale(WEB, 1)
        assert cluster.wait(WEB, lambda obj: obj["status"]["readyReplicas"] == 1) > 2
        cluster.delete(WEB, propagation="Foreground")
        assert cluster.wait(WEB, "delete") > 1
        with pytest.raises(WaitError, match="deleted"):
            cluster.wait(WEB)


def test_a_rollout_that_ends_in_a_crash_loop_warns():
    assert new_cluster(web(command="sleep 3600")).wait(WEB) > 0
    with pytest.warns(UserWarning, match="crash loop: container app exits with status 1 after 5 s"):
        new_cluster(web(command="sleep 5; exit 1")).wait(WEB)


def test_an_assumed_secret_warns_once_and_a_deleted_one_blocks():
    container = {"name": "app", "image": "app:1", "envFrom": [{"secretRef": {"name": "db"}}]}
    cluster = new_cluster([with_pod_spec(web(), containers=[container]), job("true")])
    cluster.wait(JOB)
    with pytest.warns(UserWarning, match="needs Secret/db, which the simulator assumed"):
        cluster.wait(WEB)
    cluster.wait(WEB)
    cluster.apply("{apiVersion: v1, kind: Secret, metadata: {name: db}}")
    cluster.delete("secret/db")
    cluster.rollout.restart(WEB)
    with pytest.raises(WaitError, match="CreateContainerConfigError"):
        cluster.wait(WEB)


@pytest.mark.parametrize("image", ["app", "app:*"])
def test_an_override_that_almost_matches_warns(image):
    overrides = [{"match": {"image": each}, "neverReady": True} for each in (image, "app:2")]
    with pytest.warns(UserWarning, match='write the whole image, "app:1"') as warnings:
        new_cluster(web(), profile={"overrides": overrides}).wait(WEB)
    assert len(warnings) == 1


def test_the_reading_methods_point_to_each_other():
    with pytest.raises(TypeError, match="read_all"):
        Cluster().objects("pods")
    with pytest.raises(ValueError, match="use read"):
        Cluster().get(WEB)


def test_wait_does_not_change_the_run():
    waited, ran = new_cluster(web()), new_cluster(web())
    waited.wait(WEB)
    waited.run_until(10)
    ran.run_until(10)
    assert waited.trace.records == ran.trace.records


def test_a_status_without_a_generation_is_not_trusted_after_a_change():
    cluster = new_cluster([job("sleep 5", suspend=True), workload("DaemonSet", "agent")])
    cluster.wait("ds/agent")
    cluster.apply("{apiVersion: v1, kind: Node, metadata: {name: extra}}")
    cluster.wait("ds/agent")
    assert cluster.read("ds/agent")["status"]["numberReady"] == 4
    assert cluster.wait(JOB, "Suspended") == 0
    cluster.patch(JOB, {"spec": {"suspend": False}})
    with pytest.raises(WaitError, match="is Complete"):
        cluster.wait(JOB, "Suspended")


@both
@pytest.mark.parametrize(
    ("manifest", "ref", "cause"),
    [
        (web(image="app:", progressDeadlineSeconds=30), WEB, "InvalidImageName"),
        (web(paused=True), WEB, "is paused"),
        (job("exit 1", backoffLimit=1), JOB, "BackoffLimitExceeded"),
        (job(suspend=True), JOB, "is suspended"),
        (job(), JOB, "is unknown.*job_duration"),
    ],
)
def test_a_dead_end_raises_early_with_its_cause(manager, manifest, ref, cause):
    with new_cluster(manifest, manager, detail=False) as cluster:
        with pytest.raises(WaitError, match=f"(?s)is not going to.*{cause}"):
            cluster.wait(ref)
        assert cluster.now <= 180


@pytest.mark.filterwarnings("error")
def test_a_failed_attempt_to_create_a_replica_set_is_no_missed_deadline():
    with Cluster() as cluster:
        cluster.inject({"fault": "callError", "error": "internal", "verb": "create", "times": 1})
        cluster.apply(web())
        cluster.wait(WEB)
        assert "rollout status" not in str(cluster.explain(WEB))


@both
def test_a_scheduled_remedy_or_a_slow_rollout_is_no_dead_end(manager):
    manifest = web(paused=True, progressDeadlineSeconds=30)
    with new_cluster(manifest, manager, profile={"readyAfter": 100}) as cluster:
        cluster.clock.call_at(200, cluster.rollout.resume, WEB)
        with pytest.warns(SimulationWarning, match="kubectl rollout status fails at 23[01] s"):
            assert cluster.wait(WEB) == pytest.approx(301, abs=1)
        cluster.patch(WEB, {"spec": {"progressDeadlineSeconds": 600}})
        cluster.set_image(WEB, "app:2")
        cluster.wait(WEB)
        assert "rollout status" not in str(cluster.explain(WEB))


@both
def test_a_rollout_can_be_undone_after_its_deadline(manager):
    with new_cluster(web(progressDeadlineSeconds=30), manager) as cluster:
        cluster.wait(WEB)
        cluster.set_image(WEB, "app:")
        with pytest.raises(WaitError, match="ProgressDeadlineExceeded"):
            cluster.wait(WEB)
        cluster.rollout.undo(WEB)
        assert 0 < cluster.wait(WEB) < 1


@pytest.mark.parametrize("policy", ["Never", "OnFailure"])
def test_the_default_timeout_allows_for_a_long_backoff(policy):
    cluster = new_cluster(with_pod_spec(job("exit 1", backoffLimit=20), restartPolicy=policy))
    assert cluster.wait(JOB, "Failed") > 3600


def test_a_timeout_or_a_broken_function_leaves_the_cluster_usable():
    cluster = new_cluster(job("sleep 100", ttlSecondsAfterFinished=0))
    with pytest.raises(ZeroDivisionError):
        cluster.wait(JOB, lambda obj: obj["status"]["active"] / 0)
    with pytest.raises(WaitError, match=r"(?s)timeout after 60 s.*KeyError\('done'\)"):
        cluster.wait(JOB, lambda obj: obj["status"]["done"], timeout="1m")
    assert cluster.wait(JOB, "delete") == pytest.approx(42, abs=1)
    assert cluster.wait(JOB) == 0


def test_wait_follows_what_controllers_create():
    cluster = new_cluster([workload("StatefulSet", "db", replicas=2), cron_job("sleep 5")])
    assert cluster.wait("pod/db-1") > 4
    cluster.delete("pod/db-1")
    assert cluster.wait("pod/db-1", "Ready") > 3
    cluster.wait("cronjob/nightly")
    assert cluster.wait("cronjob/nightly") == pytest.approx(86400)


@pytest.mark.parametrize(
    ("arguments", "error", "message"),
    [
        (["job/reprot"], NotFound, 'did you mean "job/report"'),
        (["job/reprot", "delete"], NotFound, "was not found"),
        ([JOB, "Completed"], ValueError, 'did you mean "Complete"'),
        ([JOB, 60], TypeError, "timeout="),
        ([JOB, None, -1], BadInput, "timeout: got -1"),
        (["node/node-1"], ValueError, "neither rolls out nor completes"),
    ],
)
def test_a_wrong_argument_takes_no_time(arguments, error, message):
    cluster = new_cluster(job())
    with pytest.raises(error, match=message):
        cluster.wait(*arguments)
    assert cluster.now == 0


def test_another_namespace_is_found_or_named():
    cluster = new_cluster(web() | {"metadata": {"name": "web", "namespace": "shop"}})
    assert cluster.wait(WEB) > 2
    cluster.scale(WEB, 1)
    cluster.set_image(WEB, "app:2")
    cluster.rollout.pause(WEB)
    assert cluster.read(WEB)["metadata"]["generation"] == 4
    with pytest.raises(NotFound, match='namespace="shop"'):
        cluster.scale(WEB, 1, namespace="default")
    with pytest.raises(NotFound, match='namespace="shop"'):
        cluster.delete(WEB)
    cluster.apply(web(), namespace="blog")
    with pytest.raises(NotFound, match="pass namespace="):
        cluster.read(WEB)
    with pytest.raises(NotFound, match='namespace="shop" or namespace="blog"'):
        cluster.wait(WEB)


def test_a_sandbox_says_what_its_manager_lacks():
    with Sandbox() as sandbox:
        sandbox.apply(job(completions=2, completionMode="Indexed"))
        with pytest.raises(WaitError, match="has no manager"):
            sandbox.wait(JOB)
        with pytest.raises(WaitError, match=r"does not support spec\.completionMode"):
            sandbox.start(run, new_config()).wait(JOB, timeout=5)


def test_job_duration_ends_only_unknown_commands():
    assert new_cluster(job(), job_duration="1m").wait(JOB) == pytest.approx(62, abs=1)
    assert new_cluster(job("sleep 5"), job_duration="1m").wait(JOB) < 10
    containers = [{"name": name, "image": "app:1"} for name in ("app", "proxy")]
    with pytest.raises(WaitError, match="proxy looks like a sidecar"):
        new_cluster(with_pod_spec(job(), containers=containers), job_duration=1).wait(JOB)
    for command, is_unknown in (("", True), ("sleep 100", False)):
        cluster = new_cluster(job(command))
        cluster.run_for(10)
        assert ("job_duration" in str(cluster.explain(JOB))) == is_unknown


def test_a_profile_does_not_start_a_broken_pod():
    with pytest.raises(WaitError, match="InvalidImageName"):
        new_cluster(web(image="app:"), profile={"readyAfter": 2}).wait(WEB)


def test_a_profile_without_a_version_has_version_2():
    def records(**version):
        profile = {"exit": {"after": 5, "code": 1}, "terminationGrace": 50, **version}
        cluster = new_cluster(web(), profile=profile, detail=False)
        cluster.run_for(8)
        cluster.delete(WEB)
        cluster.run_for(60)
        return cluster.trace.records

    assert records() == records(version=2) != records(version=1)
    crashing = Profile(default=Behaviour(exit=Exit(after=5, code=1)))
    for settings in ({"exit": {"after": 5, "code": 1}}, crashing):
        cluster = new_cluster(web(), profile=settings)
        cluster.run_for(100)
        assert cluster.created("pods") == 3


@pytest.mark.parametrize(
    ("kind", "options", "message"),
    [
        (Cluster, {"settings": {"kube-api-qps": 1}}, r"Cluster\(qps="),
        (Cluster, {"settings": {"nonsense": 2}}, "no controller has this flag"),
        (Cluster, {"settings": {"--concurrent-job-syncs": 1}}, 'write "concurrent-job-syncs"'),
        (Cluster, {"job_duration": 1, "profile": {"exit": {"after": 1}}}, "sets exit"),
        (Sandbox, {"settings": {"concurrent-job-syncs": 1}}, "new_config"),
        (Sandbox, {"qps": 1}, "--kube-api-qps"),
    ],
)
def test_an_argument_without_effect_warns(kind, options, message):
    with pytest.warns(UserWarning, match=message) as warnings:
        kind(**options)
    assert [warning.filename for warning in warnings] == [__file__]


def test_a_controller_gets_its_settings_without_a_warning(monkeypatch):
    values = []

    def build(context):
        values.extend(context.setting(flag, 0) for flag in ("size", "node-monitor-period"))
        return CONTROLLERS["job-controller"](context)

    monkeypatch.setitem(CONTROLLERS, "own-controller", build)
    Cluster(controllers=["own"], settings={"size": "2", "node-monitor-period": "1m"})
    assert values == ["2", 60]


def test_the_rate_limit_applies_to_both_managers():
    for cluster in both_managers(qps=1, burst=1, settings={"concurrent-job-syncs": 1}).values():
        with cluster:
            cluster.apply(workload("ReplicaSet", "web", replicas=100))
            cluster.run_for(10)
            assert 5 <= cluster.created("pods") <= 11


def test_a_setting_with_an_effect_does_not_warn(monkeypatch):
    Sandbox(controllers=["replicaset"], qps=2).start(run, new_config()).close()
    with pytest.warns(SimulationWarning, match="--kube-api-qps"):
        Sandbox(controllers=[], qps=2).start(run, new_config()).close()
    monkeypatch.setitem(CONTROLLERS, "own-controller", lambda c: CONTROLLERS["job-controller"](c))
    Cluster(controllers=["own"], settings={"read-during-a-sync": 2})


@pytest.mark.parametrize("init", [[], [{"name": "init", "image": "init:1"}]])
def test_a_profiles_exit_restarts_the_container(init):
    def cluster(manifest, **fields):
        manifest = with_pod_spec(manifest, initContainers=init, **fields)
        return new_cluster(manifest, profile={"exit": {"after": 5, "code": 1}})

    cluster(job(backoffLimit=0)).wait(JOB, "Failed")
    cluster(job(), restartPolicy="OnFailure").wait(JOB, "Failed")
    with pytest.warns(SimulationWarning, match="will be in a crash loop"):
        cluster(web()).wait(WEB, "Available")


@pytest.mark.parametrize(("command", "profile"), [("", {"neverPull": True}), ("exit 1", None)])
def test_retries_that_cannot_help_end_at_the_progress_deadline(command, profile):
    cluster = new_cluster(web(command=command, progressDeadlineSeconds=60), profile=profile)
    with pytest.raises(WaitError, match=r"(?s)ProgressDeadlineExceeded.*BackOff"):
        cluster.wait(WEB)
    assert cluster.now == pytest.approx(61, abs=1)


@both
def test_a_failing_pull_waits_only_for_a_scheduled_remedy(manager):
    profile = {"overrides": [{"match": {"image": "app:1"}, "neverPull": True}]}
    with new_cluster(web(progressDeadlineSeconds=60), manager, profile=profile) as cluster:
        cluster.clock.call_at(100, cluster.set_image, WEB, "app:2")
        assert cluster.wait(WEB) > 100
        start = cluster.now
        cluster.rollout.undo(WEB)
        with pytest.raises(WaitError, match="ImagePullBackOff"):
            cluster.wait(WEB)
        assert cluster.now - start < 62


def test_a_crash_loop_that_ends_is_no_dead_end():
    profile = {"version": 2, "exit": {"after": 0, "code": 1}, "restarts": 5}
    with pytest.warns(SimulationWarning, match="fails at 61 s"):
        assert new_cluster(web(progressDeadlineSeconds=60), profile=profile).wait(WEB) > 100


@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet"])
def test_an_update_that_replaces_no_pod_warns(kind):
    cluster = new_cluster(workload(kind, "db", updateStrategy={"type": "OnDelete"}))
    cluster.wait(f"{kind}/db")
    cluster.set_image(f"{kind}/db", "app:2")
    with pytest.warns(SimulationWarning, match="with the old template.*OnDelete"):
        cluster.wait(f"{kind}/db")


def test_a_canary_gets_only_a_note():
    strategy = {"rollingUpdate": {"partition": 1}}
    cluster = new_cluster(workload("StatefulSet", "db", replicas=2, updateStrategy=strategy))
    cluster.wait("sts/db")
    cluster.set_image("sts/db", "app:2")
    cluster.wait("sts/db")
    assert "1 of 2 pods with the old template" in str(cluster.explain("sts/db"))


@pytest.mark.parametrize("field", ["containers", "initContainers"])
def test_an_override_matches_the_image_of_any_container(field):
    given = with_pod_spec(web(), **{field: [{"name": name, "image": name} for name in "ab"]})
    profile = {"overrides": [{"match": {"image": "b"}, "readyAfter": 50}]}
    assert new_cluster(given, profile=profile).wait(WEB) > 50


def test_a_healthy_dump_has_no_failed_pods(tmp_path):
    def dump(cluster):
        return [obj for kind in ("deploy", "rs", "pods") for obj in cluster.read_all(kind)]

    source = new_cluster(web(), seed=5)
    source.wait(WEB)
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": dump(source)})
    own_hash = source.read_all("rs")[0]["metadata"]["labels"]["pod-template-hash"]
    text = text.replace(own_hash, "5d97d98884")  # a real cluster computes another hash
    (tmp_path / "dump.json").write_text(text)
    for what in (tmp_path, text, dump(source)):
        cluster = new_cluster(what)
        cluster.wait(WEB)
        assert (cluster.created("rs"), cluster.created("pods")) == (1, 3)
    assert "exported" not in str(source.apply(dump(source)))
    with new_cluster([], "small") as sandbox:
        sandbox.run_for(1)
        with pytest.warns(SimulationWarning, match="may replace exported pods"):
            sandbox.apply(text)


def test_errors_count_jobs_and_backoff_as_the_plot_does():
    given = cron_job("sleep 600", "* * * * *")
    given["spec"]["concurrencyPolicy"] = "Replace"
    with pytest.raises(WaitError, match=r"3 Jobs \(1 active, 2 replaced\)"):
        new_cluster(given).wait("cronjob/nightly", timeout=200)
    with pytest.raises(WaitError, match="150 s spent in backoff"):
        new_cluster(job("sleep 5; exit 1", backoffLimit=4)).wait(JOB)


def test_an_omitted_counter_reads_as_zero_once_there_is_a_status():
    cluster = new_cluster([web(), job("sleep 5")])
    assert cluster.wait(JOB, lambda obj: obj["status"]["active"] == 0) > 5
    cluster.scale(WEB, 0)
    assert cluster.wait(WEB, lambda obj: obj["status"]["readyReplicas"] == 0) > 0
    assert cluster.wait(WEB, lambda obj: "readyReplicas" not in obj["status"]) == 0
    with pytest.raises(WaitError, match="KeyError"):
        cluster.wait(WEB, lambda obj: obj["status"]["redyReplicas"] == 0)


def test_apply_takes_bytes_empty_documents_and_a_namespace(tmp_path):
    path = tmp_path / "web.yaml"
    path.write_text(json.dumps(web()))
    with path.open("rb") as file:
        for what in (path, file, path.read_bytes(), [None, web()]):
            (applied,) = Cluster().apply(what, namespace="shop")
            assert applied.metadata.namespace == "shop"
    assert str(Cluster().apply(None)) == "skipped an empty document"
    with pytest.raises(ValueError, match="not UTF-8 text: line 1 has the byte 0xFF"):
        Cluster().apply(b"a\xff")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
def test_a_manifest_is_decoded_alike_as_a_path_a_file_and_bytes(tmp_path, encoding):
    path = tmp_path / "settings.yaml"
    text = "apiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: a}\r\ndata: {city: 北京}\r\n"
    path.write_bytes(text.encode(encoding))
    with path.open("rb") as file, path.open(encoding=encoding) as as_text:
        for what in path, file, as_text, path.read_bytes():
            cluster = Cluster()
            cluster.apply(what)
            assert cluster.read("configmap/a")["data"] == {"city": "北京"}


def test_a_file_that_is_opened_with_the_wrong_encoding_gets_the_remedy(tmp_path):
    (path := tmp_path / "web.yaml").write_text(json.dumps(web()), encoding="utf-16")
    with path.open(encoding="utf-8") as file, pytest.raises(ValueError, match='the mode "rb"'):
        Cluster().apply(file)


@pytest.mark.parametrize(
    ("manager", "kind"),
    [("small", "Deployment"), *(("full", k) for k in ("Deployment", "ReplicaSet", "StatefulSet"))],
)
@pytest.mark.parametrize(
    "function",
    [
        lambda s: s["readyReplicas"] == s["replicas"],
        lambda s: s["readyReplicas"] == s.get("replicas", 0),
        lambda s: s["readyReplicas"] / s["replicas"] == 1,
        lambda s: s["observedGeneration"] and s["readyReplicas"] >= 0.9 * s["replicas"],
        lambda s: s["readyReplicas"] == s["availableReplicas"],
    ],
)
def test_omitted_counters_do_not_make_a_workload_ready(manager, kind, function):
    with new_cluster(workload(kind, "web", replicas=1), manager) as cluster:
        assert cluster.wait(f"{kind}/web", lambda obj: function(obj["status"])) > 2


def test_counters_that_are_all_zero_count_if_they_are_tested_or_final():
    def wait(function, ref=WEB, **options):
        return cluster.wait(ref, lambda obj: function(obj["status"]), **options)

    def is_ready(status):
        return status["readyReplicas"] == status["replicas"]

    recreated = web(command="sleep 3600", strategy={"type": "Recreate"})
    cluster = new_cluster([recreated, job("sleep 5; exit 1")])
    assert 5 < wait(lambda s: s["succeeded"] or s["failed"], JOB) < 10
    cluster.set_image(WEB, "app:2")
    assert 0 < wait(lambda s: s["readyReplicas"] == 0 and not s["availableReplicas"]) < 1
    with pytest.raises(TimeoutError, match="its counters are all 0"):
        wait(is_ready, timeout=5)
    assert wait(is_ready) > 25
    cluster.scale(WEB, 0)
    cluster.run_for(5)
    assert wait(is_ready) == 0


@pytest.mark.parametrize("dump", [yaml.safe_dump, yaml.dump, json.dumps])
def test_a_function_can_dump_its_object(dump):
    cluster = new_cluster(web())
    cluster.wait(WEB)
    expected = dump([cluster.read(WEB), 0])
    assert (
        cluster.wait(WEB, lambda d: dump([d, d["status"]["unavailableReplicas"]]) == expected) == 0
    )


@pytest.mark.parametrize("chosen", ["staging", "default"])
def test_a_cluster_stays_in_its_chosen_namespace(chosen):
    cluster = Cluster(namespace=chosen)
    cluster.apply(web(), namespace="prod")
    calls = [(cluster.scale, 1), (cluster.set_image, "app:2"), (cluster.patch, {})]
    for method, *arguments in [*calls, (cluster.read,), (cluster.rollout.restart,)]:
        with pytest.raises(NotFound, match='namespace="prod"'):
            method(WEB, *arguments)
    assert cluster.wait(WEB) > 2  # as in every release that has wait


def test_scaling_does_not_warn_about_an_earlier_deadline():
    slow = {"overrides": [{"match": {"index": [1]}, "readyAfter": 100}]}
    cluster = new_cluster(web(1, progressDeadlineSeconds=30), profile=slow)
    cluster.run_for(200)
    assert "rollout status fails" in str(cluster.explain(WEB))
    cluster.scale(WEB, 2)
    assert cluster.wait(WEB) < 5


def diagnoses(cluster, ref):
    with cluster:
        with pytest.raises(WaitError) as error:
            cluster.wait(ref, timeout=110)
        return str(error.value), str(cluster.explain(ref)), plot(cluster, ref).layout.meta["alt"]


@pytest.mark.slow
@both
@pytest.mark.parametrize(
    ("given", "is_assumed"),
    [
        (job("./pi", activeDeadlineSeconds=20), True),
        (with_pod_spec(job("./pi", backoffLimit=0), activeDeadlineSeconds=20), True),
        (job("sleep 600", activeDeadlineSeconds=20), False),
        (job("./pi", image="app:", activeDeadlineSeconds=20), False),
    ],
)
def test_a_deadline_does_not_hide_an_unknown_command(manager, given, is_assumed):
    for text in diagnoses(new_cluster(given, manager), JOB):
        assert ("runs forever" in text) == is_assumed


@pytest.mark.parametrize(
    ("command", "reason", "detail"),
    [("exit 3", "BackoffLimitExceeded", "status 3"), ("./pi", "DeadlineExceeded", "runs forever")],
)
def test_a_cron_job_has_the_cause_of_its_last_job(command, reason, detail):
    given = cron_job(command, "* * * * *")
    given["spec"]["failedJobsHistoryLimit"] = 0
    given["spec"]["jobTemplate"]["spec"] |= {"backoffLimit": 0, "activeDeadlineSeconds": 20}
    for text in diagnoses(new_cluster(given), "cronjob/nightly"):
        assert reason in text and detail in text


@pytest.mark.parametrize(("given", "ref"), [(web(), WEB), (job("sleep 600", parallelism=3), JOB)])
def test_a_full_quota_is_named_without_events(given, ref):
    quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: 2}}}"
    for text in diagnoses(new_cluster([quota, given], "small"), ref):
        assert "exceeded quota: q" in text


def test_only_a_strategic_patch_keeps_the_rest_of_a_container():
    change = {"spec": {"template": {"spec": {"containers": [{"name": "app", "image": "app:2"}]}}}}
    cluster = new_cluster(web(command="./serve"))
    assert "./serve" in str(cluster.patch(WEB, change, patch_type="strategic").spec)
    assert "./serve" not in str(cluster.patch(WEB, change).spec)


@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        ("to_pandas", "kcm_lite.to_pandas"),
        ("plot", "kcm_lite.plot"),
        ("run", "run_for"),
        ("describe", "explain"),
        ("rollout_restart", r"rollout\.restart"),
        ("drain", "no such call"),
        ("logs", "no such call"),
        ("other", "no attribute 'other'$"),
    ],
)
def test_a_guessed_method_names_the_real_call(name, remedy):
    with pytest.raises(AttributeError, match=remedy):
        getattr(Cluster(controllers=[]), name)


def test_a_dead_end_is_not_a_timeout():
    with pytest.raises(WaitError) as error:
        new_cluster(job("exit 1", backoffLimit=0)).wait(JOB)
    assert not isinstance(error.value, TimeoutError)


def test_setting_the_current_image_changes_nothing():
    cluster = new_cluster(web())
    assert cluster.set_image(WEB, "app:1") == cluster.set_image(WEB, "app=app:1") == ""
    assert cluster.object(WEB).metadata.generation == 1


@pytest.mark.slow
def test_an_object_of_the_official_client_gets_its_conversion():
    from kubernetes import client

    given = client.V1Job(
        api_version="batch/v1", kind="Job", metadata={"name": "a"}, spec=job()["spec"]
    )
    for what in (given, [given]):
        with pytest.raises(TypeError, match=r"V1Job.*sanitize_for_serialization"):
            Cluster().apply(what)
    assert len(Cluster().apply(client.ApiClient().sanitize_for_serialization(given))) == 1


FROM_SETTINGS = {"configMapRef": {"name": "settings"}}


@pytest.mark.parametrize(
    ("word", "fields", "is_set"),
    [
        ("$MODE", {"envFrom": [FROM_SETTINGS]}, True),
        ("${APP_MODE:?}", {"envFrom": [FROM_SETTINGS | {"prefix": "APP_"}]}, True),
        ("$MODE", {"envFrom": [FROM_SETTINGS | {"prefix": "APP_"}]}, False),
        ("$1", {"args": ["name", "first"]}, True),
        ("$1", {"args": ["name"]}, False),
        ("${1:?}", {"args": ["name", ""]}, False),
        ("$SECONDS $UID $BASH_VERSION $DB_SERVICE_HOST", {}, True),
        ("${MODE:=fast} $MODE", {}, True),
        ("${MODE:+$MODE}", {}, True),
        ("${MODE:-$OTHER}", {}, False),
    ],
)
def test_a_strict_script_finds_the_variables_that_are_not_in_env(word, fields, is_set):
    command = ["bash", "-c", f'set -eu; echo "{word}"; sleep 5']
    container = {"name": "app", "image": "app:1", "command": command, **fields}
    settings = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {MODE: a}}"
    cluster = new_cluster([settings, with_pod_spec(job(), containers=[container])])
    if is_set:
        assert round(cluster.wait(JOB)) == 7
    else:
        with pytest.raises(WaitError, match="runs forever"):
            cluster.wait(JOB)


def test_a_strict_hook_keeps_its_duration():
    hook = {"postStart": {"exec": {"command": ["sh", "-uc", "echo $MODE; sleep 20"]}}}
    env = [{"name": "MODE", "value": "a"}]
    container = {"name": "app", "image": "app:1", "env": env, "lifecycle": hook}
    assert new_cluster(with_pod_spec(web(1), containers=[container])).wait(WEB) > 20


@pytest.mark.parametrize("base", [Cluster, Sandbox])
def test_a_mixin_can_supply_attributes(base):
    class Tables:
        def __getattr__(self, name):
            if name not in ("pods", "deployments"):
                raise AttributeError(name)
            return self.read_all(name)

    class Mine(base, Tables):
        pass

    cluster = Mine()
    assert cluster.pods == cluster.deployments == []
    assert not hasattr(cluster, "other")


def has_ended(obj):
    return any(each["type"] in ("Complete", "Failed") for each in obj["status"]["conditions"])


@both
@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("condition", ["Failed", has_ended])
@pytest.mark.parametrize("command", ["./pi", "sleep 600"])
@pytest.mark.usefixtures("intended_notes")
def test_a_failure_that_rests_on_an_unknown_command_is_logged(manager, condition, command, caplog):
    with new_cluster(job(command, activeDeadlineSeconds=20), manager) as cluster:
        assert cluster.wait(JOB, condition) >= 20
    assert ("runs forever" in caplog.text) == (command == "./pi")


@pytest.mark.parametrize(
    ("kind", "guess", "remedy"),
    [
        (Cluster, "kube_api_qps", 'did you mean "qps"'),
        (Cluster, "watch_lag", 'did you mean "latency"'),
        (Cluster, "kubernetes_version", 'did you mean "release"'),
        (Cluster, "job_duraton", 'did you mean "job_duration"'),
        (Sandbox, "watch_lag", 'did you mean "lag"'),
        (Sandbox, "node_count", 'did you mean "nodes"'),
        (Sandbox, "leader_elect", "the arguments are .*, lag, "),
    ],
)
def test_a_guessed_argument_names_the_nearest_one(kind, guess, remedy):
    with pytest.raises(TypeError, match=rf"^{kind.__name__}\(\).*'{guess}'.*{remedy}"):
        kind(**{guess: 5})


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(("controllers", "pods"), [(["-job"], 0), (["*", "-job"], 1)])
def test_a_minus_only_excludes_a_controller_from_the_star(controllers, pods):
    with Cluster(controllers=controllers) as cluster:
        cluster.apply(workload("ReplicaSet", "web", replicas=1))
        cluster.run_for(1)
        assert cluster.created("pods") == pods


@pytest.mark.parametrize(("policy", "phase"), [("Never", "Succeeded"), ("Always", "Running")])
@pytest.mark.filterwarnings("ignore:.*will be in a crash loop")
def test_wait_needs_a_pod_that_restarts_only_to_be_ready(policy, phase):
    with Cluster() as cluster:
        cluster.apply(pod_with({"command": ["sleep", "20"]}, restartPolicy=policy))
        cluster.wait("pod/p")
        assert cluster.read("pod/p")["status"]["phase"] == phase


@pytest.mark.parametrize("detail", [True, False])
def test_explain_needs_detail_to_show_errors(detail):
    fault = {"fault": "callError", "error": "internal", "verb": "create"}
    with cluster_after(workload("Deployment", "web"), 1, faults=[fault], detail=detail) as cluster:
        text = str(cluster.explain("deploy/web"))
        assert ("an error on the server" in text) is detail, text


def test_only_custom_yaml_tags_are_rejected():
    text = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {a: !!binary YQ==}"
    assert "a" in cluster_after(text, 0).read("cm/web")["data"]
    with pytest.raises(ValueError, match="!custom"):
        cluster_after(text.replace("!!binary", "!custom"), 0)


def test_a_manifest_is_decoded_strictly():
    with pytest.raises(ValueError, match="typo"):
        cluster_after(pod_with(typo=1), 0)


def test_a_persistent_volume_is_inert_although_a_controller_acts_on_it():
    cluster = cluster_after(volume("web"), 5)
    assert [each.kind for each in cluster.inert] == ["PersistentVolume"]
    assert cluster.read("pv/web")["status"]["phase"] == "Available"


def test_controllers_can_be_a_string_as_on_the_command_line():
    cluster = cluster_after([web(), job()], 5, controllers="*,bootstrapsigner,-job")
    assert cluster.created("pods") == 3


def test_a_fault_for_leases_gets_a_note_if_the_manager_holds_none(caplog):
    fault = {"fault": "callError", "error": "conflict", "resource": "Lease"}
    Sandbox(faults=[fault])
    Cluster(controllers=(), faults=[fault])
    Cluster(faults=[fault | {"resource": "Pod"}])
    assert not caplog.text
    Cluster(faults=[fault])
    assert "holds no Lease" in caplog.text


def test_a_timeout_after_a_finished_rollout_names_the_quota():
    cluster = cluster_after(web(), 10)
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "small"}}
    cluster.apply(quota | {"spec": {"hard": {"pods": "2"}}})
    cluster.delete(f"pod/{cluster.read_all('pods')[0]['metadata']['name']}")
    with pytest.raises(WaitError, match=r"held up by: .*exceeded quota: small"):
        cluster.wait(WEB, timeout=60)


def test_a_very_long_explanation_is_shortened_and_has_no_negative_countdown():
    profile = {"version": 2, "exit": {"after": 5, "code": 1}}
    explanation = cluster_after(web(1), 15_000, profile=profile).explain(WEB)
    lines = str(explanation).splitlines()
    assert len(lines) < 50 and f"from {len(explanation.reasons)} lines" in lines[-1]
    texts = "\n".join(text for _, text in explanation.reasons)
    assert "deadline expires in" in texts and "expires in -" not in texts


@pytest.mark.parametrize(("before", "after", "later"), [(0, 50, 3), (0, 150, 0), (150, 0, 3)])
def test_a_new_min_ready_seconds_leaves_the_past_alone(before, after, later):
    cluster = cluster_after(web(minReadySeconds=before), 100)
    past = courses(cluster.trace, cluster.now)[0].points
    cluster.patch(WEB, {"spec": {"minReadySeconds": after}})
    cluster.run_for(10)
    points = courses(cluster.trace, cluster.now)[0].points
    assert [point for point in points if point.t < 100] == past
    assert points[-1].available == later == cluster.object(WEB).status.available_replicas


def test_a_suspension_that_the_manager_ignores_is_not_the_cause():
    cluster = cluster_after(job("sleep 300"), 10, "small")
    cluster.patch(JOB, {"spec": {"suspend": True}})
    with pytest.raises(WaitError, match="1 pod still runs"):
        cluster.wait(JOB, timeout=10)
    assert "1 pod still runs" in str(cluster.explain(JOB))
    cluster.run_for(300)
    assert str(cluster.explain(JOB)).endswith("no controller has acted on that")


def test_a_removed_pod_is_no_longer_being_deleted():
    cluster = Cluster()
    cluster.apply(workload("ReplicaSet", "web", replicas=1))
    cluster.wait("replicaset/web")
    pod = "pod/" + cluster.read_all("pods")[0]["metadata"]["name"]
    cluster.patch(pod, {"metadata": {"finalizers": ["example.com/hold"]}})
    cluster.delete(pod)
    cluster.run_for(60)
    assert "1 pod being deleted" in str(cluster.explain(pod)).splitlines()[-1]

    cluster.patch(pod, {"metadata": {"finalizers": None}})
    cluster.run_for(60)
    assert str(cluster.explain(pod)).endswith("removed")


def scenario_error():
    (document,) = load_documents("id: a\nuntil: 5\nnodez: 3\nseed: b\n", "scenario.yaml")
    with pytest.raises(BadInput, match="line 3: nodez") as caught:
        parse_scenario(document)
    return caught.value


class UnknownTeam(BadInput):
    """A program's own error, whose constructor has other arguments."""

    def __init__(self, name):
        super().__init__([Problem("team", f"{name} does not exist")])


class UnreadableInput(BadInput, OSError):
    pass


class FailedCommand(OSError, CommandError):
    pass


class MissingInput(BadInput, OSError):
    def __init__(self, path):
        super().__init__([Problem(path, "is missing")])
        self.errno, self.strerror, self.filename = 2, "is missing", path


@pytest.mark.parametrize(
    "new_error",
    [
        scenario_error,
        lambda: CommandError("no such revision"),
        lambda: UnknownTeam("shop"),
        lambda: UnreadableInput([Problem("app.yaml", "is unreadable")]),
        lambda: FailedCommand(13, "is unreadable"),
        lambda: MissingInput("app.yaml"),
    ],
    ids=["BadInput", "CommandError", "subclass", "OSError", "OSError first", "errno"],
)
def test_an_error_survives_the_pickling_of_a_process_pool(new_error):
    error = new_error()
    error.add_note("in the third run")
    error.seed = 3
    received = pickle.loads(pickle.dumps(error))
    assert type(received) is type(error)
    assert str(received) == str(error)
    assert vars(received) == vars(error)
    assert received.__notes__ == ["in the third run"]


def test_a_pickled_error_still_finds_the_lines_of_its_problems():
    error = scenario_error()
    assert pickle.loads(pickle.dumps(error)).lines() == error.lines()


def test_no_controller_is_blamed_for_a_terminating_pod_on_an_unreachable_node():
    with new_cluster(web(), faults=[{"fault": "nodeDeath", "node": 1, "at": 10}]) as cluster:
        cluster.run_for(600)
        (pod,) = (p for p in cluster.read_all("pods") if "deletionTimestamp" in p["metadata"])
        ref = f"pod/{pod['metadata']['name']}"
        with pytest.raises(WaitError) as error:
            cluster.wait(ref, "delete", timeout=10)
        for text in str(cluster.explain(ref)), str(error.value):
            assert "node-1" in text and "no controller" not in text
