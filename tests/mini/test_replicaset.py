"""The rules of chapter 3: a ReplicaSet keeps its number of pods running."""

from itertools import groupby

import pytest

from kcm_lite.notebook import workload
from tests.mini.state import active_pods, creations, nth_pod, quota, status

COST = "controller.kubernetes.io/pod-deletion-cost"


def web(replicas, **spec):
    return workload("ReplicaSet", "web", replicas=replicas, **spec)


def set_cost(sandbox, n, cost):
    sandbox.patch(nth_pod(sandbox, n), {"metadata": {"annotations": {COST: str(cost)}}})


def test_it_follows_the_replica_count(start):
    sandbox = start(web(3))
    sandbox.run_for(10)
    for replicas in (5, 4, 1, 0):
        sandbox.scale("rs/web", replicas)
        sandbox.run_for(10)
        assert len(sandbox.read_all("pods")) == replicas
    assert sandbox.created("pods") == 5


def test_a_pod_is_a_copy_of_the_template(start):
    manifest, extra = web(1), {"annotations": {"a": "b"}, "finalizers": ["example.com/keep"]}
    manifest["spec"]["template"]["metadata"] |= extra
    sandbox = start(manifest)
    sandbox.run_for(1)
    (pod,) = sandbox.read_all("pods")
    expected = extra | {"labels": {"app": "web"}, "generateName": "web-", "namespace": "default"}
    assert {field: pod["metadata"][field] for field in expected} == expected
    assert pod["spec"]["containers"][0]["image"] == "app:1"


def test_a_new_template_does_not_replace_pods(start):
    sandbox = start(web(2))
    sandbox.run_for(10)
    sandbox.set_image("rs/web", {"app": "app:2"})
    sandbox.run_for(10)
    assert active_pods(sandbox) == [1, 2]


def test_a_terminating_pod_is_replaced_before_it_is_gone(start):
    sandbox = start(web(1))
    sandbox.run_for(10)
    sandbox.delete(nth_pod(sandbox, 1))
    sandbox.run_for(1)
    assert (len(sandbox.read_all("pods")), active_pods(sandbox)) == (2, [2])


@pytest.mark.parametrize("phase", ["Failed", "Succeeded"])
def test_a_finished_pod_is_replaced_but_not_deleted(start, phase):
    async def finish(connection):
        path = f"/api/v1/namespaces/default/pods/{creations(sandbox)[0].name}/status"
        await connection.request("PATCH", path, {"status": {"phase": phase}})

    sandbox = start(web(1))
    sandbox.run_for(10)
    sandbox.call(finish)
    sandbox.run_for(10)
    assert (len(sandbox.read_all("pods")), active_pods(sandbox)) == (2, [2])


def test_a_terminating_replica_set_creates_no_pods(start):
    manifest = web(1)
    manifest["metadata"]["finalizers"] = ["example.com/keep"]
    sandbox = start(manifest)
    sandbox.run_for(10)
    sandbox.delete("rs/web")
    sandbox.delete(nth_pod(sandbox, 1))
    sandbox.run_for(10)
    assert sandbox.created("pods") == 1


def test_slow_start_doubles_each_batch(start):
    sandbox = start(web(20))
    sandbox.run_for(1)
    batches = groupby(creations(sandbox), lambda write: write.t)
    assert [len(list(batch)) for _, batch in batches] == [1, 2, 4, 8, 5]


def test_one_sync_creates_at_most_500_pods(start):
    sandbox = start(web(501), lag=10)  # the next sync has to wait for the events
    sandbox.run_for(5)
    assert sandbox.created("pods") == 500


def test_slow_start_stops_at_the_first_batch_that_fails(start):
    sandbox = start(quota(4), web(100))
    sandbox.run_for(1)
    rejected = groupby((r for r in sandbox.requests if r.code == 403), lambda r: r.time)
    first, *retries = (len(list(batch)) for _, batch in rejected)
    assert sandbox.created("pods") == 4
    assert first == 3 and set(retries) == {1}  # after 1 + 2 pods, the batch of 4 has room for one


def test_it_retries_until_the_quota_has_room(start):
    sandbox = start(quota(0), web(2))
    sandbox.run_for(10)
    sandbox.apply(quota(2))
    sandbox.run_for(20)
    assert active_pods(sandbox) == [1, 2]


@pytest.mark.parametrize(
    ("worse", "better"),
    [
        pytest.param({"neverSchedule": True}, {"neverStart": True}, id="unscheduled"),
        pytest.param({"neverStart": True}, {"neverReady": True}, id="pending"),
        pytest.param({"neverReady": True}, {}, id="not ready"),
    ],
)
def test_scale_down_deletes_the_pod_that_is_least_ready_whatever_its_cost(start, worse, better):
    sandbox = start(web(2), pods={1: worse, 2: better})
    sandbox.run_for(10)
    set_cost(sandbox, 1, 100)
    sandbox.run_for(1)
    sandbox.scale("rs/web", 1)
    sandbox.run_for(1)
    assert active_pods(sandbox) == [2]


@pytest.mark.parametrize(("costs", "kept"), [({}, 1), ({1: -1}, 2), ({1: 9, 2: 10}, 2)])
def test_among_ready_pods_it_deletes_the_cheapest_and_then_the_newest(start, costs, kept):
    sandbox = start(web(1))
    sandbox.run_for(100)
    sandbox.scale("rs/web", 2)
    sandbox.run_for(10)
    for n, cost in costs.items():
        set_cost(sandbox, n, cost)
    sandbox.run_for(1)
    sandbox.scale("rs/web", 1)
    sandbox.run_for(1)
    assert active_pods(sandbox) == [kept]


def test_a_pod_is_available_after_min_ready_seconds(start):
    sandbox = start(
        web(3, minReadySeconds=20), pods={2: {"readyAfter": 15}, 3: {"neverReady": True}}
    )
    counters = "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas"
    for time, ready, available in [(5, 0, 0), (7, 1, 0), (25, 2, 0), (27, 2, 1), (37, 2, 2)]:
        sandbox.run_until(time)
        assert status(sandbox, "rs/web", *counters) == (3, 3, ready, available), time


def test_a_longer_min_ready_seconds_applies_to_each_ready_pod(start):
    sandbox = start(web(2), pods={2: {"readyAfter": 15}})
    sandbox.run_until(20)
    sandbox.patch("rs/web", {"spec": {"minReadySeconds": 20}})
    sandbox.run_until(27)
    assert status(sandbox, "rs/web", "availableReplicas") == 1


def test_the_status_says_which_generation_it_describes(start):
    sandbox = start(web(1))
    sandbox.run_for(1)
    sandbox.scale("rs/web", 0)
    assert status(sandbox, "rs/web", "observedGeneration") == 1
    sandbox.run_for(1)
    assert status(sandbox, "rs/web", "observedGeneration", "replicas") == (2, 0)


def test_a_sync_that_changes_nothing_sends_no_request(start):
    sandbox = start(web(1), pods={1: {"neverReady": True}})  # so that the status has zeros
    sandbox.run_for(10)
    before = len(sandbox.requests)
    sandbox.patch("rs/web", {"metadata": {"labels": {"touched": "yes"}}})
    sandbox.run_for(10)
    assert sandbox.requests[before:] == []
