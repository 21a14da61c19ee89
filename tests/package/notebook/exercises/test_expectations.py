"""The Expectations exercises accept correct answers and explain typical mistakes."""

import asyncio

import pytest

from kcm_lite.api.errors import Forbidden
from kcm_lite.notebook.answers import evaluate


def terminating(pod):
    return pod is not None and pod.metadata.deletion_timestamp is not None


def deletion_if(condition):
    return lambda old, new: (
        "creation" if old is None else "deletion" if condition(old, new) else None
    )


def running_pod_is_deleted(old, new):
    return old.status.phase == "Running" and not terminating(old) and (not new or terminating(new))


def test_counting_each_deletion_once_passes():
    answer = deletion_if(lambda old, new: not terminating(old) and (not new or terminating(new)))
    feedback = evaluate("expectations.classify", answer)
    assert feedback.passed, feedback.message
    assert "9 creations and 4 deletions" in feedback.message


@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (deletion_if(lambda old, new: new is None), "whole grace period"),
        (deletion_if(lambda old, new: new is None or terminating(new)), "already counted"),
        (deletion_if(lambda old, new: terminating(new) and not terminating(old)), "active pod"),
        (deletion_if(running_pod_is_deleted), "just got its deletion timestamp"),
        (lambda old, new: "creation", "ordinary pod update"),
        (lambda old, new: None, "return 'creation' instead of None"),
        (lambda old, new: [], "instead of []"),
    ],
)
def test_a_wrong_classification_is_explained(answer, explanation):
    feedback = evaluate("expectations.classify", answer)
    assert not feedback.passed
    assert explanation in feedback.message
    assert feedback.plot


async def concurrent(expectations, key, count, create_pod):
    expectations.expect_creations(key, count)
    results = await asyncio.gather(*[create_pod() for _ in range(count)], return_exceptions=True)
    if errors := [result for result in results if result is not None]:
        expectations.lower_expectations(key, len(errors), 0)
        raise errors[0]


async def expects_nothing(expectations, key, count, create_pod):
    for _ in range(count):
        await create_pod()


async def expects_afterwards(expectations, key, count, create_pod):
    await expects_nothing(expectations, key, count, create_pod)
    expectations.expect_creations(key, count)


async def never_stops(expectations, key, count, create_pod):
    while True:
        await create_pod()


def lowering(amount, reraise=True):
    async def create_pods(expectations, key, count, create_pod):
        expectations.expect_creations(key, count)
        for created in range(count):
            try:
                await create_pod()
            except Forbidden:
                expectations.lower_expectations(key, amount(count, created), 0)
                if reraise:
                    raise
                return

    return create_pods


@pytest.mark.parametrize("answer", [concurrent, lowering(lambda count, created: count - created)])
def test_correct_ways_to_create_pods_pass(answer):
    feedback = evaluate("expectations.create", answer)
    assert feedback.passed, feedback.message


@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (expects_nothing, "another sync ran before the watch delivered"),
        (expects_afterwards, "before the first request"),
        (never_stops, "only `count` times"),
        (lowering(lambda count, created: 0), "lower the expectations"),
        (lowering(lambda count, created: 1), "waiting for 3 more"),
        (lowering(lambda count, created: count), "keep expecting the pods that were created"),
        (lowering(lambda count, created: count - created, reraise=False), "re-raise"),
        (lambda e, key, count, create: concurrent(e, key, min(4, count), create), "only 4 of its"),
        (lambda e, key, count, create: concurrent(e, "default/web", count, create), "for `key`"),
        (lowering(lambda count, created: {1: 1, 7: 4}.get(count, 0)), "lower the expectations"),
        (lambda *_: None, "await create_pod()"),
    ],
)
def test_wrong_expectations_are_explained(answer, explanation):
    feedback = evaluate("expectations.create", answer)
    assert not feedback.passed
    assert explanation in feedback.message
    assert feedback.plot
