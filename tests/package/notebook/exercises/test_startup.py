"""The exercises of *Startup* accept any correct answer and explain typical mistakes."""

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.notebook.answers import evaluate


def counter(ready=lambda informer: informer.has_synced, count=len, period=0.05):
    def build(shared, report):
        informer = shared.informers.informer(Pod)

        async def start():
            while not ready(informer):
                await shared.clock.sleep(period)
            report(count(informer.indexer.list()))

        return start

    return build


def requests_the_informer_late(shared, report):
    async def start():
        await counter()(shared, report)()

    return start


def starts_the_informers(shared, report):
    start = counter()(shared, report)
    shared.informers.start()
    return start


async def returns_nothing(*args):
    pass


def test_a_counter_that_polls_passes():
    feedback = evaluate("startup.pod_counter", counter())
    assert feedback.passed and feedback.plot, feedback


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (counter(ready=lambda informer: True), "reported 0 pods after 0.0 s"),
        (counter(ready=lambda informer: informer.indexer.list()), "even if it is empty"),
        (counter(count=lambda pods: 3), "Count the objects"),
        (counter(count=lambda pods: -(10**400)), "Count the objects"),
        (counter(count=lambda pods: min(5, len(pods))), "the list of 23 pods"),
        (counter(count=list), "needs an int"),
        (counter(count=lambda pods: pods.size), "AttributeError"),
        (counter(period=10), "instead of a fixed time"),
        (requests_the_informer_late, "Request it in the builder"),
        (starts_the_informers, "Leave all starting to the manager"),
        (lambda shared, report: counter()(shared, report)(), "without calling it"),
        (lambda shared, report: None, "returned None"),
        (returns_nothing, "define the builder with `def`"),
    ],
)
def test_counter_mistakes_are_explained(answer, explanation):
    feedback = evaluate("startup.pod_counter", answer)
    assert not feedback.passed and explanation in feedback.message + feedback.traceback


def waiter(combine=all, period=0.1, deadline=lambda now, timeout: now + timeout):
    async def wait(has_synced, clock, timeout):
        end = deadline(clock.time(), timeout)
        while clock.time() < end:
            if combine([synced() for synced in has_synced]):
                return True
            if period:
                await clock.sleep(period)
        return False

    return wait


async def restarts_the_timeout(has_synced, clock, timeout):
    for synced in has_synced:
        if not await waiter()([synced], clock, timeout):
            return False
    return True


@pytest.mark.parametrize("period", [0.01, 0.3, 0.5])
def test_any_short_polling_period_passes(period):
    feedback = evaluate("startup.wait_for_caches", waiter(period=period))
    assert feedback.passed and feedback.plot, feedback


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (waiter(combine=any), "created 3 duplicate pods"),
        (waiter(combine=lambda synced: synced[-1]), "every function"),
        (waiter(combine=lambda synced: synced[0] and synced[-1]), "The 3 caches"),
        (waiter(combine=lambda synced: all(synced[:3])), "The 5 caches"),
        (waiter(deadline=lambda now, timeout: now + min(timeout, 8)), "gave up too early"),
        (
            waiter(deadline=lambda now, timeout: now + (3 if timeout == 3 else 99)),
            "at the deadline",
        ),
        (waiter(combine=lambda synced: False), "again after each short sleep"),
        (waiter(deadline=lambda now, timeout: timeout), "gave up too early"),
        (waiter(deadline=lambda now, timeout: float("inf")), "Return False at the deadline"),
        (restarts_the_timeout, "one deadline for all caches"),
        (waiter(period=1), "poll more often"),
        (waiter(period=100), "had not returned"),
        (waiter(period=0), "await clock.sleep"),
        (returns_nothing, "Return True or False"),
        (lambda *args: True, "async def"),
    ],
)
def test_waiting_mistakes_are_explained(answer, explanation):
    feedback = evaluate("startup.wait_for_caches", answer)
    assert not feedback.passed and explanation in feedback.message + feedback.traceback
