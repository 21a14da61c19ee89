"""The output of ``kubectl get -o yaml`` means the same to simulate, a Cluster and a Sandbox."""

import json

import pytest

from kcm_lite import workload
from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.core import Pod
from kcm_lite.sim._loader.inputs import Options, read_input
from kcm_lite.sim.report.deployments import measure
from kcm_lite.sim.scenario.run import run_scenario
from tests.support.library import JOB, WEB, cluster_after, job, new_cluster, web, with_pod_spec
from tests.support.manifests import pod_with
from tests.support.simulate import container, save, simulate

CRON_JOB = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "nightly", "uid": "2"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["simulate", "full", "small"])
def load(request):
    clusters = []

    def load(items):
        if request.param == "simulate":
            scenario = read_input(Options((save("dump.yaml", items),), until=0.001))
            clusters.append(run_scenario(scenario).cluster)
        else:
            text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
            clusters.append(new_cluster(text, request.param))
        return clusters[-1]

    yield load
    for cluster in clusters:
        cluster.close()


def dump_of(manifests, seconds=200, **options):
    with cluster_after(manifests, seconds, seed=5, **options) as source:
        kinds = ("pods", "deploy", "rs", "sts", "ds", "jobs")
        items = [obj for kind in kinds for obj in source.read_all(kind)]
    return json.loads(json.dumps(items).replace('"node-', '"real-'))


def static_pod():
    pod = pod_with(nodeName="head")
    pod["metadata"] = {
        "name": "etcd-head",
        "uid": "1",
        "resourceVersion": "1",
        "annotations": {"kubernetes.io/config.mirror": "hash"},
        "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": "head", "uid": "2"}],
    }
    return pod


def ready_pods(cluster):
    return {pod.metadata.name for pod in cluster.objects(Pod) if is_ready(pod)}


def test_a_static_pod_runs_on_its_node(load):
    cluster = load([*dump_of(web()), static_pod()])
    cluster.run_for(100)
    assert "etcd-head" in ready_pods(cluster)


def test_a_static_pod_is_skipped_if_the_user_chooses_the_nodes():
    assert "skipped static Pod/etcd-head" in simulate([static_pod()], "--nodes", "2").out


def test_ready_pods_are_available_from_the_start(load):
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 60}
    slow = container(web(4, minReadySeconds=30), readinessProbe=probe)
    init = {"name": "init", "image": "init:1", "command": ["sleep", "20"]}
    cluster = load(dump_of(with_pod_spec(slow, initContainers=[init])))
    assert len(ready_pods(cluster)) == 4
    cluster.set_image(WEB, "app:2")
    assert cluster.wait(WEB) > 110
    assert measure(cluster.trace, "default/web").lowest == 3


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
def test_pods_that_select_their_nodes_are_kept(load, kind):
    labels = {"disk": "ssd"}
    manifest = with_pod_spec(workload(kind, "db"), nodeSelector=labels)
    items = dump_of(manifest, 20, node={"labels": labels})
    names = {item["metadata"]["name"] for item in items if item["kind"] == "Pod"}
    cluster = load(items)
    cluster.run_for(100)
    assert ready_pods(cluster) == names
    assert cluster.created("pods") == len(names) > 0


def test_pods_that_can_move_use_the_nodes_of_the_cluster():
    cluster = new_cluster(dump_of(web()), nodes=1)
    assert {pod.spec.node_name for pod in cluster.objects(Pod)} == {"node-1"}


def test_a_crash_loop_does_not_spread_to_ready_pods():
    items = dump_of(web())
    crashing = items[0]["status"]
    crashing["conditions"] = []
    crashing["containerStatuses"][0]["state"] = {"waiting": {"reason": "CrashLoopBackOff"}}
    report = simulate(items, "--until", "20")
    assert report.object("Deployment", "web")["status"]["readyReplicas"] == 2
    assert "were not ready start again" in str(new_cluster([]).apply(items))


@pytest.mark.parametrize(("command", "end"), [("true", "Complete"), ("false", "Failed")])
def test_a_finished_job_from_before_1_31_does_not_run_again(load, command, end):
    items = dump_of(job(command, backoffLimit=0), 20)
    status = items[-1]["status"]
    status["conditions"] = [c for c in status["conditions"] if c["type"] == end]
    cluster = load(items)
    cluster.run_for(20)
    assert cluster.wait(JOB, end) == 0
    assert cluster.created("pods") == 0


@pytest.mark.parametrize("manager", ["full", "small"])
def test_a_running_manager_leaves_a_finished_job_alone(manager):
    with cluster_after([], 5, manager) as cluster:
        applied = cluster.apply(dump_of(job("true"), 20))
        cluster.run_for(20)
        assert cluster.created("pods") == 0
        assert "job.batch/report created" in str(applied)


def test_a_job_runs_without_its_cron_job(load):
    (exported,) = dump_of(job("true"), controllers=[])
    exported["metadata"]["ownerReferences"] = [CRON_JOB]
    assert load([exported]).wait(JOB) > 0


def test_a_dump_can_be_applied_twice():
    items = [*dump_of([web(), job("true"), workload("StatefulSet", "db")]), static_pod()]
    cluster = cluster_after(items, 10)
    created = cluster.created("pods")
    cluster.apply(items)
    cluster.run_for(10)
    assert cluster.created("pods") == len(ready_pods(cluster)) == created


def test_a_job_from_the_same_cluster_runs_again():
    cluster = cluster_after(job("true"), 20)
    finished = cluster.read(JOB)
    cluster.delete(JOB)
    cluster.run_for(5)
    cluster.apply(finished)
    assert cluster.wait(JOB) > 0


def test_a_written_object_keeps_its_missing_owner_even_beside_a_dump():
    written = job("true")
    written["metadata"]["ownerReferences"] = [CRON_JOB]
    assert not cluster_after([written, static_pod()], 5).read_all("jobs")


def test_a_written_status_is_ignored_even_beside_a_dump():
    written = job("true") | {"status": {"conditions": [{"type": "Complete", "status": "True"}]}}
    assert new_cluster([written, *dump_of(web())]).wait(JOB) > 0


def test_a_file_resumes_beside_other_exported_objects():
    path = save("job.yaml", dump_of(job("true"), 20))
    assert new_cluster([path, *dump_of(web())]).wait(JOB) == 0


def test_exported_and_written_objects_keep_their_order():
    first, last = dump_of([web(), workload("StatefulSet", "db")], controllers=[])
    lines = str(new_cluster([]).apply([first, job("true"), last])).splitlines()
    assert [line.partition(".")[0] for line in lines] == ["deployment", "job", "statefulset"]


@pytest.mark.parametrize("nodes", [0, 1, 3])
def test_a_daemon_set_gets_only_the_nodes_that_the_cluster_lacks(nodes):
    items = dump_of([workload("DaemonSet", "agent"), web()], 20)
    cluster = cluster_after(items, 20, nodes=nodes)
    cluster.apply(items)
    assert len(cluster.read_all("nodes")) == 3
    assert cluster.created("pods") == len(ready_pods(cluster)) == 6


def test_pods_with_a_node_affinity_stay_ready(load):
    terms = [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]
    rule = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}
    manifest = with_pod_spec(web(), affinity={"nodeAffinity": rule})
    cluster = load(dump_of(manifest, 20, node={"labels": {"disk": "ssd"}}))
    cluster.run_for(20)
    assert len(ready_pods(cluster)) == 3


def test_a_job_whose_status_no_longer_fits_runs_again(caplog):
    items = dump_of(job("true", completions=3, completionMode="Indexed"))
    items[-1]["spec"]["completions"] = 2
    assert new_cluster(items).wait(JOB) > 0
    assert "starts without its status" in caplog.text


def test_a_suspended_job_has_not_started(load):
    cluster = load(dump_of(job("true", suspend=True), 20))
    assert "startTime" not in cluster.read(JOB)["status"]
