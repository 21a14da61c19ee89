"""Retry conflicting writes and failed syncs. See: upstream ``client-go/util/retry``."""

from collections.abc import Awaitable, Callable, Hashable, Iterable
from contextlib import suppress

from kcm_lite.api.errors import Conflict
from kcm_lite.client.ratelimit import (
    BucketRateLimiter,
    ItemExponentialFailureRateLimiter,
    MaxOfRateLimiter,
    RateLimiter,
)
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import Traced, record_decision
from kcm_lite.reconcile.worker import Sync, is_panic

# The seconds before each retry. Upstream adds jitter to them.
DEFAULT_RETRY = (0.01, 0.01, 0.01, 0.01)
DEFAULT_BACKOFF = (0.01, 0.05, 0.25)


def is_newer(a: str, b: str) -> bool:
    """Return whether resource version ``a`` is newer than ``b``; False unless both are numbers."""
    return a.isdecimal() and b.isdecimal() and int(a) > int(b)


async def retry_on_conflict[T](
    clock: Clock, delays: Iterable[float], attempt: Callable[[bool], Awaitable[T]]
) -> T:
    """Call ``attempt``, and call it again after each of the delays while it raises `Conflict`.

    Its argument is True for a retry, which must read the object again. The error of the last
    attempt is raised.
    """
    retrying = False
    for delay in delays:
        with suppress(Conflict):
            return await attempt(retrying)
        if delay:
            await clock.sleep(delay)
        retrying = True
    return await attempt(retrying)


def backoff_limiter(clock: Clock, first: float, longest: float) -> RateLimiter[str]:
    """Return a limiter with this range of delays per key, and 10 retries per second overall."""
    return MaxOfRateLimiter(
        ItemExponentialFailureRateLimiter(first, longest), BucketRateLimiter(10, 100, clock)
    )


async def sync_or_drop[K: Hashable](
    source: Traced, name: str, queue: RateLimitingQueue[K], sync: Sync[K], retries: int, key: K
) -> None:
    """Sync a key. Suppress the error of the last retry, so that the worker does not requeue it."""
    try:
        await sync(key)
    except Exception as error:
        if is_panic(error) or queue.num_requeues(key) < retries:
            raise
        reason = f"failed {retries + 1} times in a row: {error}"
        record_decision(source, name, str(key), "give up", reason)
