"""Counterexamples for the pages in book/reference. Each test's name starts with its page."""

import random

import pytest

from kcm_lite import Cluster, VirtualClock, workload
from kcm_lite.client.reflector import Backoff
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for
from kcm_lite.sim import Sandbox
from kcm_lite.sim.faults.types import NodeDeath
from kcm_lite.trace import ApiWrite


@pytest.mark.parametrize(("release", "counted"), [("1.31", False), ("1.32", True)])
def test_versions_sidecar_restarts(release, counted):
    assert gates_for(FeatureGates.for_release(release)).replica_set.sidecar_restarts is counted


@pytest.mark.parametrize(
    ("release", "counts"),
    [
        ("1.24", ["to 1", "to 0", "to 3"]),
        ("1.25", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.31", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.32", ["from 0 to 1", "from 1 to 0", "from 0 to 3"]),
    ],
)
def test_versions_scaling_events(release, counts):
    cluster = Cluster(release=release, controllers=["deployment"])
    cluster.apply(workload("Deployment", "web", replicas=1))
    cluster.run_for(1)
    for replicas in (0, 3):
        cluster.scale("deploy/web", replicas)
        cluster.run_for(1)
    messages = [event["message"] for event in cluster.read_all("events")]
    assert [message.split(" ", 5)[-1] for message in messages] == counts


def detection_time(release, settings=(), **timing):
    fault = NodeDeath(node=1, at=20, **timing)
    cluster = Cluster(release=release, settings=dict(settings), faults=[fault])
    cluster.run_for(100)
    writes = cluster.trace.of(ApiWrite, resource="nodes", agent="node-controller")
    return round(min(write.t for write in writes) - fault.at)


def test_versions_grace_period_of_a_node():
    today = detection_time("1.32")
    assert detection_time("1.31") == today - 10
    assert detection_time("1.31", {"node-monitor-grace-period": 50.0}) == today


def test_versions_do_not_change_a_custom_detection_time():
    assert detection_time("1.31", detected_after=20) == detection_time("1.32", detected_after=20)


def failure_policy(action):
    return {"rules": [{"action": action, "onExitCodes": {"operator": "In", "values": [1]}}]}


PER_INDEX = {"completionMode": "Indexed", "completions": 1, "backoffLimitPerIndex": 5}


def run(manifest, seconds, **options):
    cluster = Cluster(**options)
    cluster.apply(manifest)
    cluster.run_for(seconds)
    return cluster


def reasons(cluster, ref):
    return {c["type"]: c["reason"] for c in cluster.read(ref)["status"].get("conditions", ())}


@pytest.mark.parametrize(
    ("spec", "defaults"),
    [
        (PER_INDEX, (2**31 - 1, "TerminatingOrFailed")),
        ({"podFailurePolicy": failure_policy("FailJob")}, (6, "Failed")),
    ],
)
def test_defaults_of_a_job_depend_on_other_fields(spec, defaults):
    stored = run(workload("Job", "work", **spec), 0).read("job/work")["spec"]
    assert (stored["backoffLimit"], stored["podReplacementPolicy"]) == defaults


def test_defaults_a_relist_can_wait_a_minute():
    backoff = Backoff(VirtualClock(), random.Random(0))
    assert 55 < max(backoff.step() for _ in range(100)) <= 60


def test_conditions_restarts_only_have_to_reach_the_backoff_limit():
    job = workload("Job", "work", command="sleep 5; exit 1", backoffLimit=2)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = run(job, 120)
    pods = [write.new for write in cluster.trace.of(ApiWrite, resource="pods") if write.new]
    assert max(c.restart_count for pod in pods for c in pod.status.container_statuses) == 2
    assert reasons(cluster, "job/work")["Failed"] == "BackoffLimitExceeded"


def test_conditions_an_index_can_fail_with_retries_left():
    policy = failure_policy("FailIndex")
    job = workload("Job", "work", command="exit 1", podFailurePolicy=policy, **PER_INDEX)
    cluster = run(job, 30)
    assert reasons(cluster, "job/work")["Failed"] == "FailedIndexes"
    assert cluster.created("pods") == 1


def test_conditions_a_completed_rollout_stays_complete_without_its_pods():
    profile = {"version": 2, "exit": {"after": 5, "code": 1}}
    cluster = run(workload("Deployment", "web", progressDeadlineSeconds=10), 90, profile=profile)
    assert reasons(cluster, "deploy/web") == {
        "Progressing": "NewReplicaSetAvailable",
        "Available": "MinimumReplicasUnavailable",
    }


def test_glossary_annotations_change_the_generation_of_a_deployment():
    cluster = run(workload("Deployment", "web"), 5)
    cluster.patch("deploy/web", {"metadata": {"annotations": {"team": "shop"}}})
    assert cluster.read("deploy/web")["metadata"]["generation"] == 2


@pytest.mark.parametrize(("command", "pods"), [("exit 1", 7), ("sleep 2; exit 1", 2)])
def test_deviations_an_instant_failure_has_no_backoff_before_1_27(command, pods):
    cluster = run(workload("Job", "work", command=command), 10, release="1.26")
    assert cluster.created("pods") == pods


@pytest.mark.parametrize(("kind", "ready"), [(Sandbox, [True]), (Cluster, [])])
def test_deviations_the_kubelet_ignores_no_execute_taints(kind, ready):
    cluster = kind()
    cluster.patch("node/node-1", {"spec": {"taints": [{"key": "a", "effect": "NoExecute"}]}})
    spec = {"nodeName": "node-1", "containers": [{"name": "app", "image": "app:1"}]}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    cluster.run_for(10)
    statuses = [pod["status"]["containerStatuses"][0] for pod in cluster.read_all("pods")]
    assert [status["ready"] for status in statuses] == ready


def test_glossary_a_partition_counts_from_the_first_ordinal():
    strategy = {"rollingUpdate": {"partition": 1}}
    spec = {"replicas": 2, "ordinals": {"start": 5}, "updateStrategy": strategy}
    cluster = run(workload("StatefulSet", "db", **spec), 10)
    cluster.set_image("sts/db", "app:2")
    cluster.run_for(20)
    images = [cluster.object(f"pod/db-{n}").spec.containers[0].image for n in (5, 6)]
    assert images == ["app:1", "app:2"]


@pytest.mark.parametrize(("mode", "listed"), [("NonIndexed", True), ("Indexed", False)])
def test_glossary_an_indexed_success_is_never_uncounted(mode, listed):
    job = workload("Job", "work", command="sleep 1", completionMode=mode, completions=1)
    cluster = run(job, 10)
    writes = cluster.trace.of(ApiWrite, resource="jobs", subresource="status", code=200)
    assert any(write.new.status.uncounted_terminated_pods.succeeded for write in writes) is listed
    assert "Complete" in reasons(cluster, "job/work")


def test_api_a_deleted_pod_can_still_succeed():
    cluster = run(workload("Job", "work", command="sleep 10"), 5)
    cluster.delete("job/work")
    cluster.run_for(30)
    pods = [write.new for write in cluster.trace.of(ApiWrite, resource="pods") if write.new]
    assert pods[-1].status.phase == "Succeeded"


def test_glossary_a_backoff_limit_of_zero_needs_a_restart():
    job = workload("Job", "work", command="sleep 5; exit 1", backoffLimit=0)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = run(job, 4)
    assert reasons(cluster, "job/work") == {}
    cluster.run_for(30)
    assert reasons(cluster, "job/work")["Failed"] == "BackoffLimitExceeded"


@pytest.mark.parametrize(
    ("strategy", "reason"),
    [("RollingUpdate", "MinimumReplicasAvailable"), ("Recreate", "MinimumReplicasUnavailable")],
)
def test_conditions_recreate_needs_every_replica(strategy, reason):
    web = workload("Deployment", "web", replicas=4, strategy={"type": strategy})
    profile = {"overrides": [{"match": {"index": 1}, "neverReady": True}]}
    assert reasons(run(web, 5, profile=profile), "deploy/web")["Available"] == reason


def test_deviations_the_scheduler_ignores_resource_claims():
    job = workload("Job", "work", command="true")
    job["spec"]["template"]["spec"]["resourceClaims"] = [
        {"name": "gpu", "resourceClaimName": "missing"}
    ]
    assert "Complete" in reasons(run(job, 5), "job/work")
