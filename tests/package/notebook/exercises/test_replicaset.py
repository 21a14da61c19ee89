"""The ReplicaSet exercises accept correct answers and explain typical mistakes."""

import asyncio
from contextlib import suppress

import pytest

from kcm_lite.api.errors import StatusError
from kcm_lite.notebook.answers import evaluate


def counting(*phases, terminating=False):
    return lambda pods: sum(
        pod.status.phase in phases and (terminating or not pod.metadata.deletion_timestamp)
        for pod in pods
    )


def subtracts_twice(pods):
    finished = counting("Failed", "Succeeded", terminating=True)(pods)
    return len(pods) - finished - sum(bool(pod.metadata.deletion_timestamp) for pod in pods)


def subtracts_one_per_state(pods):
    states = {pod.status.phase for pod in pods if not pod.metadata.deletion_timestamp}
    alive = sum(not pod.metadata.deletion_timestamp for pod in pods)
    return alive - len(states & {"Failed", "Succeeded"})


def test_counting_pending_and_running_pods_passes():
    feedback = evaluate("replicaset.count", counting("Pending", "Running"))
    assert feedback.passed, feedback.message
    lines = {line["name"]: line["y"] for line in feedback.plot.figure["data"]}
    assert lines["active pods"][-1] == 4


@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (counting("Running"), "not running or ready yet"),
        (counting("Pending", "Running", terminating=True), "deletion timestamp"),
        (counting("Pending", "Running", "Failed"), "1 Failed"),
        (counting("Pending", "Running", "Succeeded"), "1 Succeeded"),
        (lambda pods: min(4, counting("Pending", "Running")(pods)), "counted 4 instead of 11"),
        (subtracts_twice, "Subtract it only once"),
        (subtracts_one_per_state, "2 Failed"),
        (lambda pods: None, "returned NoneType"),
        (lambda pods: pods, "returned list"),
        (lambda pods: 0, "counted 0 instead of 4"),
        (lambda pods: 4, "between 0 and"),
        (lambda pods: -(10**9), "between 0 and"),
    ],
)
def test_a_wrong_count_is_explained(answer, explanation):
    feedback = evaluate("replicaset.count", answer)
    assert not feedback.passed
    assert explanation in feedback.message
    assert feedback.plot


async def trusts_the_cache(desired, cached, api, memory):
    for _ in range(desired - len(cached)):
        await api.create_pod()
    for name in cached[desired:]:
        await api.delete_pod(name)


async def waits_for_the_count(desired, cached, api, memory):
    if memory.get("target", len(cached)) != len(cached):
        return
    memory.clear()
    if desired != len(cached):
        memory["target"] = desired
        await asyncio.gather(*[api.create_pod() for _ in range(desired - len(cached))])
        await asyncio.gather(*map(api.delete_pod, cached[desired:]))


async def one_pod_per_sync(desired, cached, api, memory):
    if memory.get("acted on") != cached and desired != len(cached):
        memory["acted on"] = cached
        await (api.create_pod() if desired > len(cached) else api.delete_pod(cached[0]))
    elif desired == len(cached):
        memory.clear()


async def only_scales_up(desired, cached, api, memory):
    await waits_for_the_count(max(desired, len(cached)), cached, api, memory)


async def forgets_deletions(desired, cached, api, memory):
    sync = trusts_the_cache if len(cached) > desired else waits_for_the_count
    await sync(desired, cached, api, memory)


async def acts_only_on_scaling(desired, cached, api, memory):
    if memory.get("desired") != desired:
        memory["desired"] = desired
        await trusts_the_cache(desired, cached, api, memory)


async def waits_for_the_list_to_grow(desired, cached, api, memory):
    while len(cached) < desired:
        with suppress(StatusError):
            await api.create_pod()


async def knows_only_some_counts(desired, cached, api, memory):
    if desired in (10, 3, 0, 7):
        await waits_for_the_count(desired, cached, api, memory)


async def starts_from_no_pods(desired, cached, api, memory):
    if not memory.get("started"):
        cached = []
    await waits_for_the_count(desired, cached, api, memory.setdefault("state", {}))
    memory["started"] = True


async def deletes_by_index(desired, cached, api, memory):
    await api.delete_pod(0)


@pytest.mark.parametrize("answer", [waits_for_the_count, one_pod_per_sync])
def test_other_correct_syncs_pass(answer):
    feedback = evaluate("replicaset.sync", answer)
    assert feedback.passed, feedback.message


@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (trusts_the_cache, "15 pods for 10 replicas: the second sync ran before the watch"),
        (only_scales_up, "10 pods are still active after scaling down to 3"),
        (forgets_deletions, "delete requests for 7 surplus pods: the second sync"),
        (acts_only_on_scaling, "after a user deleted a pod, only 2 pods"),
        (waits_for_the_list_to_grow, "60 pods for 10 replicas, although"),
        (knows_only_some_counts, "only 5 pods are active for 6 replicas"),
        (starts_from_no_pods, "6 pods for 6 replicas when 5 already existed"),
        (deletes_by_index, "delete_pod received 0"),
        (lambda *_: None, "await api.create_pod()"),
    ],
)
def test_a_wrong_sync_is_explained(answer, explanation):
    feedback = evaluate("replicaset.sync", answer)
    assert not feedback.passed
    assert explanation in feedback.message
    assert feedback.plot
