"""A function for `wait` means what its author expects, although a status omits its zeros."""

import math

import pytest

from kcm_lite import Cluster, SimulationWarning, WaitError, workload
from tests.support.library import JOB, WEB, cluster_after, cron_job, job, new_cluster, web


def new_workload():
    return new_cluster(web()), WEB


def recreate():
    cluster = new_cluster(web(command="sleep 3600", strategy={"type": "Recreate"}))
    cluster.wait(WEB)
    cluster.set_image(WEB, "app:2")
    cluster.run_for(5)
    return cluster, WEB


def backoff():
    cluster = new_cluster(job("sleep 5; exit 1"))
    cluster.run_for(4)
    return cluster, JOB


def seconds_until(function, situation):
    cluster, ref = situation()
    with cluster:
        return cluster.wait(ref, lambda obj: function(obj["status"]))


def has_no_pods(status):
    return "replicas" not in status and "active" not in status


def is_ready(status):
    return status.get("readyReplicas") == 3


NO_PODS = [
    lambda s: s["replicas"] == s["readyReplicas"] == 0,
    lambda s: s["replicas"] == 0 and s.get("readyReplicas", 0) == 0,
    lambda s: s["replicas"] == 0 and not s.get("readyReplicas"),
    lambda s: s["replicas"] < 1 and s["readyReplicas"] < 1,
    lambda s: s["replicas"] <= 0 and s["readyReplicas"] == s["replicas"],
    lambda s: s["replicas"] <= 1 and s["readyReplicas"] <= 1,
    lambda s: not (s["replicas"] > 0 or s["readyReplicas"] >= 1),
    lambda s: s["replicas"] != 3 and s["readyReplicas"] != 3,
    lambda s: sum([s["replicas"], s["readyReplicas"]]) == 0,
    lambda s: max(s["replicas"], s["readyReplicas"]) == 0,
    lambda s: print(s["readyReplicas"]) or s["replicas"] == 0,
]
READY = [
    lambda s: s["readyReplicas"] == s["replicas"],
    lambda s: s.get("readyReplicas", 0) == s["replicas"],
    lambda s: s["readyReplicas"] == s["replicas"] <= 3,
    lambda s: s["readyReplicas"] == s["replicas"] and s["unavailableReplicas"] == 0,
    lambda s: s["replicas"] - s["readyReplicas"] == 0,
    lambda s: s["readyReplicas"] == s["replicas"] * 1.0,
    lambda s: s["readyReplicas"] >= min(s["replicas"], 3),
    lambda s: s["readyReplicas"] >= math.ceil(0.9 * s["replicas"]),
    lambda s: s["replicas"] < s["readyReplicas"] + 1,
    lambda s: s["readyReplicas"] + s["updatedReplicas"] == 2 * s["replicas"],
]
NO_ACTIVE_PODS = [
    lambda s: s["active"] == 0 and s["succeeded"] < 1,
    lambda s: print(s["succeeded"]) or s["active"] == 0,
    lambda s: s["active"] == s["succeeded"],
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("situation", "twin", "functions"),
    [
        (new_workload, has_no_pods, NO_PODS),
        (new_workload, is_ready, READY),
        (recreate, has_no_pods, NO_PODS),
        (recreate, is_ready, READY),
        (backoff, has_no_pods, NO_ACTIVE_PODS),
    ],
)
def test_each_function_returns_with_its_twin_that_has_only_one_reading(situation, twin, functions):
    expected = seconds_until(twin, situation)
    assert [seconds_until(each, situation) for each in functions] == [expected] * len(functions)


def test_an_error_names_a_true_result_that_was_discarded_earlier():
    with pytest.raises(WaitError, match=r"was true at 7\.\d s.*test a pod counter with == 0"):
        seconds_until(lambda s: int(s["replicas"]) + int(s["readyReplicas"]) == 0, recreate)


def test_a_function_sees_a_taint_after_two_seconds():
    with Cluster(controllers=[]) as cluster:
        taints = {"spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}]}}
        cluster.clock.call_at(5, cluster.patch, "node/node-1", taints)
        assert 5 <= cluster.wait("node/node-1", lambda node: node["spec"]["taints"]) < 7.1


@pytest.mark.parametrize("manager", ["full", "small"])
def test_a_function_sees_a_spec_that_changes_back(manager):
    ref = "cronjob/nightly"
    with new_cluster(cron_job("true"), manager) as cluster:
        cluster.clock.call_at(5, cluster.patch, ref, {"spec": {"suspend": True}})
        cluster.clock.call_at(35, cluster.patch, ref, {"spec": {"suspend": False}})
        assert 5 <= cluster.wait(ref, lambda obj: obj["spec"]["suspend"], timeout=100) < 7.1
        assert cluster.read(ref)["spec"]["suspend"]


def test_only_a_wait_without_a_function_warns(recwarn):
    with cluster_after(workload("Deployment", "web", command="sleep 9; exit 1"), 5) as cluster:
        recwarn.clear()
        cluster.wait("deploy/web", lambda web: web["status"]["readyReplicas"] == 1)
        assert not recwarn
        with pytest.warns(SimulationWarning, match="crash loop"):
            cluster.wait("deploy/web")


def test_an_omitted_counter_is_zero_only_with_brackets():
    def differs(web):
        return web["status"]["readyReplicas"] == 0 and web["status"].get("readyReplicas") is None

    with cluster_after(workload("Deployment", "web", replicas=0), 5) as cluster:
        assert cluster.wait("deploy/web", differs) < 5


def test_a_status_without_a_generation_gets_two_seconds():
    with cluster_after(workload("Job", "web", command="sleep 99"), 5) as cluster:
        cluster.patch("job/web", {"spec": {"backoffLimit": 1}})
        assert cluster.wait("job/web", lambda job: job["status"]["active"] == 1) >= 2
