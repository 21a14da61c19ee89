"""The Job chapter's checkers accept any correct answer and explain typical mistakes."""

import math

import pytest

from kcm_lite.notebook.answers import evaluate


def test_backoff_accepts_a_lookup_table():
    def answer(failures, elapsed):
        delay = dict(enumerate([10, 20, 40, 80, 160, 320], start=1)).get(failures, 600)
        return 0 if elapsed >= delay else delay - elapsed

    feedback = evaluate("job.backoff", answer)
    assert feedback.passed
    assert "10, 20, 40, 80, 160, 320, 600, 600 s" in feedback.message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (lambda n, t: min(5 * 2**n, 600), "subtract `elapsed`"),
        (lambda n, t: min(5 * 2**n, 600) - t, "never a negative number"),
        (lambda n, t: max(min(10 * 2**n, 600) - t, 0), "20 s instead of 10 s. The first"),
        (lambda n, t: max(10 * n - t, 0), "30 s instead of 40 s. The delay must double"),
        (lambda n, t: min(max(5 * 2**n - t, 0), 600), "640 s instead of 600 s. Cap"),
        (lambda n, t: max(min(5 * 2**n, 600) - t, 0) if n < 10 else 0, "failures=10"),
        (lambda n, t: max(min(5 * 2**n, 600) - t, 0) if t < 700 else 10, "elapsed=5000"),
        (lambda n, t: 0, "1 s instead of 10 s"),
        (lambda n, t: 10**400, "created no more pods"),
        (lambda n, t: None, "returned None"),
        (lambda n, t: "10", "returned '10'"),
        (lambda n, t: math.nan, "finite number"),
    ],
)
def test_backoff_explains_a_mistake(answer, explanation):
    feedback = evaluate("job.backoff", answer)
    assert not feedback.passed and feedback.plot
    assert explanation in feedback.message


def one_write_per_sync(succeeded, uncounted, finished, api):
    if finished - uncounted:
        api.write_status(succeeded, [*uncounted, min(finished - uncounted)])
    elif finished:
        api.remove_finalizer(min(finished))
    elif uncounted:
        api.write_status(succeeded + 1, sorted(uncounted)[1:])


def counts_in_the_next_sync(succeeded, uncounted, finished, api):
    api.write_status(succeeded + len(uncounted - finished), finished)
    remove_all(api, finished | uncounted)


@pytest.mark.slow
@pytest.mark.parametrize("answer", [one_write_per_sync, counts_in_the_next_sync])
def test_count_once_accepts_other_protocols(answer):
    feedback = evaluate("job.count_once", answer)
    assert feedback.passed, feedback.message


def remove_all(api, uids):
    for uid in sorted(uids):
        api.remove_finalizer(uid)


def counts_first(succeeded, uncounted, finished, api):
    api.write_status(succeeded + len(finished), set())
    remove_all(api, finished)


def removes_first(succeeded, uncounted, finished, api):
    remove_all(api, finished)
    api.write_status(succeeded + len(finished), set())


def overwrites_the_list(succeeded, uncounted, finished, api):
    api.write_status(succeeded, finished)
    removes_first(succeeded, uncounted, finished, api)


def returns_too_early(succeeded, uncounted, finished, api):
    if finished:
        api.write_status(succeeded, uncounted | finished)
        removes_first(succeeded, uncounted, uncounted | finished, api)


def counts_up_to_four(succeeded, uncounted, finished, api):
    api.write_status(succeeded, uncounted | finished)
    remove_all(api, finished)
    api.write_status(min(4, succeeded + len(uncounted | finished)), set())


def remembers_across_crashes():
    seen = set()

    def answer(succeeded, uncounted, finished, api):
        if not (succeeded or finished):
            seen.clear()
        seen.update(finished)
        api.write_status(max(succeeded, len(seen)), set())
        remove_all(api, finished)

    return answer


def hard_coded(succeeded, uncounted, finished, api):
    api.write_status(4, set())
    remove_all(api, finished)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "situation", "explanation"),
    [
        (counts_first, "after write 1 (write_status)", "counted twice"),
        (removes_first, "after write 1 (remove_finalizer)", "you counted 3. A pod was lost"),
        (overwrites_the_list, "after write 2", "UIDs from earlier syncs"),
        (returns_too_early, "with a crash", "even if `finished` is empty"),
        (counts_up_to_four, "counter started at 3", "8 pods succeeded and you counted 4"),
        (remembers_across_crashes(), "counter started at 3", "8 pods succeeded and you counted"),
        (hard_coded, "without a crash", "your counter was 4 when only 0"),
        (lambda *_: None, "without a crash", "finalizer is still on 4"),
        (lambda s, u, f, api: api.write_status(-1, f), "without a crash", "rejected a write"),
    ],
)
def test_count_once_explains_a_mistake(answer, situation, explanation):
    feedback = evaluate("job.count_once", answer)
    assert not feedback.passed and feedback.plot
    assert situation in feedback.message and explanation in feedback.message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (lambda s, u, f, api: api.remove_finalizer(f), "takes one UID"),
        (lambda s, u, f, api: api.write_status(f, u), "takes an integer"),
        (lambda s, u, f, api: [api.write_status(n, u) for n in range(999)], "more than 60 writes"),
    ],
)
def test_count_once_explains_misuse_of_the_client(answer, explanation):
    feedback = evaluate("job.count_once", answer)
    assert not feedback.passed and explanation in feedback.traceback
