"""Rare situations in which the small manager must decide as the full one does."""

from contextlib import closing

import pytest

from kcm_lite import workload
from kcm_lite.mini import Client, changed
from kcm_lite.mini.objects import condition, key_of
from kcm_lite.notebook import both_managers
from kcm_lite.notebook.stories import is_active


@pytest.fixture(params=["small manager", "full manager"])
def sandbox(request):
    sandboxes = both_managers(qps=100, burst=100)
    with closing(sandboxes["small manager"]), closing(sandboxes["full manager"]):
        yield sandboxes[request.param]


def write_status(sandbox, obj, **fields):
    async def write(connection):
        client = Client(connection)
        live = await client.get(obj["kind"], key_of(obj))
        await client.update(changed(live, "status", **fields), "/status")

    sandbox.call(write)


def with_readiness(sandbox, pod, status):
    now = sandbox.clock.timestamp().strftime("%FT%TZ")
    others = [each for each in pod["status"].get("conditions", []) if each["type"] != "Ready"]
    return [*others, {"type": "Ready", "status": status, "lastTransitionTime": now}]


def without_a_node(manifest):
    """Keep the kubelet away from a workload's pods, so that only the test writes their status."""
    manifest["spec"]["template"]["spec"]["schedulerName"] = "absent"
    return manifest


def active_names(sandbox):
    return {pod["metadata"]["name"] for pod in sandbox.read_all("pods") if is_active(pod)}


@pytest.mark.slow
def test_a_scale_down_notices_a_correction_after_500_pods(sandbox):
    sandbox.apply(without_a_node(workload("ReplicaSet", "web", replicas=700)))
    sandbox.run_for(60)
    before = active_names(sandbox)
    for replicas, seconds in (0, 2), (700, 60):
        sandbox.scale("replicaset/web", replicas)
        sandbox.run_for(seconds)
    assert len(active_names(sandbox)) == 700
    assert len(active_names(sandbox) & before) == 200


def test_a_rollout_deletes_the_old_pod_whose_probe_has_just_failed(sandbox):
    margins = {"maxSurge": 1, "maxUnavailable": 0}
    strategy = {"type": "RollingUpdate", "rollingUpdate": margins}
    sandbox.apply(workload("Deployment", "web", replicas=1, minReadySeconds=30, strategy=strategy))
    sandbox.run_for(10)
    (older,) = sandbox.read_all("pods")
    sandbox.scale("deployment/web", 2)
    sandbox.run_for(100)
    (newer,) = active_names(sandbox) - {older["metadata"]["name"]}

    sandbox.set_image("deployment/web", {"app": "app:2"})
    sandbox.run_for(20)
    for status in "False", "True":
        write_status(sandbox, older, conditions=with_readiness(sandbox, older, status))
        sandbox.run_for(2)
    sandbox.run_for(15)  # now the first new pod is available, but the older one is not yet
    assert newer in active_names(sandbox)
    assert older["metadata"]["name"] not in active_names(sandbox)


@pytest.mark.parametrize("name", ["FailureTarget", "SuccessCriteriaMet", "Failed", "Complete"])
def test_a_false_condition_does_not_end_a_job(sandbox, name):
    sandbox.apply(workload("Job", "report", command="sleep 20", completions=2))
    sandbox.run_for(5)
    false = {"type": name, "status": "False"}
    write_status(sandbox, sandbox.read("job/report"), conditions=[false])
    sandbox.run_for(60)
    job = sandbox.read("job/report")
    assert condition(job, "Complete").get("status") == "True"
    assert (job["status"]["succeeded"], sandbox.created("pods")) == (2, 2)


def test_an_evicted_pod_without_a_finish_time_causes_a_backoff(sandbox):
    sandbox.apply(without_a_node(workload("Job", "report")))
    sandbox.run_for(100)
    (pod,) = sandbox.read_all("pods")
    lost = {"terminated": {"reason": "ContainerStatusUnknown", "exitCode": 137}}
    containers = [{"name": "app", "image": "app:1", "restartCount": 0, "state": lost}]
    evicted = {"phase": "Failed", "reason": "Evicted", "containerStatuses": containers}
    write_status(sandbox, pod, **evicted, conditions=with_readiness(sandbox, pod, "False"))
    sandbox.run_for(9)
    assert sandbox.created("pods") == 1
    sandbox.run_for(3)
    assert sandbox.created("pods") == 2
