"""Retrying a write on conflict."""

import pytest

from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.clock import VirtualClock
from kcm_lite.reconcile.retry import DEFAULT_BACKOFF, retry_on_conflict


@pytest.mark.parametrize(
    ("errors", "times", "outcome"),
    [
        ([], [0], "stored"),
        ([Conflict] * 3, [0, 0.01, 0.06, 0.31], "stored"),
        ([Conflict] * 4, [0, 0.01, 0.06, 0.31], Conflict),
        ([Conflict, NotFound], [0, 0.01], NotFound),
    ],
)
def test_only_conflicts_are_retried_and_only_once_per_delay(errors, times, outcome):
    clock, calls = VirtualClock(), []

    async def attempt(retrying):
        assert retrying == bool(calls)
        calls.append(clock.time())
        if len(calls) <= len(errors):
            raise errors[len(calls) - 1]("rejected")
        return "stored"

    try:
        result = clock.run(retry_on_conflict(clock, DEFAULT_BACKOFF, attempt))
    except (Conflict, NotFound) as error:
        result = type(error)
    assert (calls, clock.time(), result) == (pytest.approx(times), calls[-1], outcome)
