# Generated from book/kubernetes/08_work_queue.ipynb by tools/tangle.py; edit it there.

"""Rate limiters: how long a failed key waits before it is retried.

>>> limiter: RateLimiter[str] = ItemExponentialFailureRateLimiter(base=0.005, maximum=1000)
>>> [limiter.when("default/web") for _ in range(4)]
[0.005, 0.01, 0.02, 0.04]
>>> limiter.forget("default/web")
>>> limiter.when("default/web")
0.005

See: chapter *The work queue*, section *Rate limiters*; client-go
``util/workqueue/default_rate_limiters.go`` and ``golang.org/x/time/rate``.
"""

from collections.abc import Hashable
from math import inf
from typing import Generic, Protocol, TypeVar

from kcm_lite.clock import Clock
from kcm_lite.eventloop import SECOND

# %% book/kubernetes/08_work_queue.ipynb#ef7167e7
T = TypeVar("T", bound=Hashable)
T_contra = TypeVar("T_contra", contravariant=True)


class RateLimiter(Protocol[T_contra]):
    """Decides how long to wait before retrying a key."""

    def when(self, item: T_contra) -> float:
        """Count a failure of ``item`` and return its delay in seconds."""

    def forget(self, item: T_contra) -> None:
        """Reset the failure count of ``item``."""

    def num_requeues(self, item: T_contra) -> int:
        """Return the failure count of ``item``."""


# %% book/kubernetes/08_work_queue.ipynb#3b97d0da
class _PerItem(Generic[T]):
    """Counts failures by key."""

    __slots__ = ("_failures",)

    def __init__(self) -> None:
        self._failures: dict[T, int] = {}

    def forget(self, item: T) -> None:
        """Reset the failure count of ``item``."""
        self._failures.pop(item, None)

    def num_requeues(self, item: T) -> int:
        """Return the failure count of ``item``."""
        return self._failures.get(item, 0)

    def _count(self, item: T) -> int:
        failures = self._failures[item] = self._failures.get(item, 0) + 1
        return failures


# %% book/kubernetes/08_work_queue.ipynb#6d32466d
LONGEST = 2**63 - 1
"""The longest delay in nanoseconds (292 years), the maximum of Go's ``time.Duration``."""


class ItemExponentialFailureRateLimiter(_PerItem[T]):
    """Per-key exponential backoff: the delay doubles after each failure.

    Args:
        base: Delay after the first failure, in seconds.
        maximum: The longest delay, in seconds.
    """

    __slots__ = ("_base", "_maximum")

    def __init__(self, base: float, maximum: float) -> None:
        super().__init__()
        self._base = round(float(base) * SECOND)
        self._maximum = round(float(maximum) * SECOND)

    def when(self, item: T) -> float:
        """Count a failure and return ``base * 2**previous_failures`` seconds, up to the cap."""
        failures = self._count(item)
        delay = self._base * (2.0 ** (failures - 1) if failures <= 1024 else inf)
        if delay > float(LONGEST):
            return self._maximum / SECOND
        return min(_int64(delay), self._maximum) / SECOND


def _int64(value: float) -> int:
    """Convert like Go on amd64: values that do not fit (2**63, NaN) become the minimum."""
    return int(value) if -(2.0**63) <= value < 2.0**63 else -(2**63)


# %% book/kubernetes/08_work_queue.ipynb#535e7b14
class ItemFastSlowRateLimiter(_PerItem[T]):
    """Gives a key a fixed number of quick retries, then slow ones.

    Args:
        fast: Delay after each of the first ``max_fast`` failures, in seconds.
        slow: Delay after each later failure, in seconds.
        max_fast: The number of fast retries.
    """

    __slots__ = ("_fast", "_max_fast", "_slow")

    def __init__(self, fast: float, slow: float, max_fast: int) -> None:
        super().__init__()
        self._fast, self._slow, self._max_fast = fast, slow, max_fast

    def when(self, item: T) -> float:
        """Count a failure of ``item`` and return its delay in seconds."""
        return self._fast if self._count(item) <= self._max_fast else self._slow


# %% book/kubernetes/08_work_queue.ipynb#5741700d
class MaxOfRateLimiter(Generic[T]):
    """Combines several limiters by using the longest delay."""

    __slots__ = ("_limiters",)

    def __init__(self, *limiters: RateLimiter[T]) -> None:
        self._limiters = limiters

    def when(self, item: T) -> float:
        """Count a failure of ``item`` with every limiter and return the longest delay."""
        longest = 0.0
        for limiter in self._limiters:
            delay = limiter.when(item)
            if delay > longest:
                longest = delay
        return longest

    def forget(self, item: T) -> None:
        """Reset ``item`` in every limiter."""
        for limiter in self._limiters:
            limiter.forget(item)

    def num_requeues(self, item: T) -> int:
        """Return the highest failure count among the limiters."""
        return max((limiter.num_requeues(item) for limiter in self._limiters), default=0)


# %% book/kubernetes/08_work_queue.ipynb#59f3ced4
class TokenBucket:
    """Allows ``qps`` events per second, with bursts of up to ``burst`` after an idle period.

    Args:
        qps: Tokens added per second. Infinity disables the limit.
        burst: The bucket's capacity in tokens. It starts full.
    """

    __slots__ = ("_clock", "_last", "_tokens", "burst", "qps")

    def __init__(self, qps: float, burst: int, clock: Clock) -> None:
        self.qps = float(qps)
        self.burst = burst
        self._clock = clock
        self._tokens, self._last = float(burst), round(clock.time() * SECOND)

    def reserve(self) -> float:
        """Reserve a token, and return the seconds until it is available."""
        return _take(self, LONGEST) / SECOND

    def try_accept(self) -> bool:
        """Take a token if one is available immediately, and return whether it was taken."""
        return _take(self, 0) == 0

    async def wait(self) -> None:
        """Take a token and wait until it is available.

        Raises:
            ValueError: The bucket can never supply a token.
        """
        if self.burst < 1 and self.qps != inf:
            raise ValueError(f"a token bucket with burst {self.burst} can never supply a token")
        delay = self.reserve()
        if delay:
            await self._clock.sleep(delay)


# %% book/kubernetes/08_work_queue.ipynb#427b2dde
def _take(bucket: TokenBucket, max_wait: int) -> int:
    """Reserve a token and return the wait in nanoseconds.

    If the wait would exceed ``max_wait``, reserve nothing and return ``LONGEST``.
    """
    if bucket.qps == inf:
        return 0
    now = round(bucket._clock.time() * SECOND)
    seconds, nanoseconds = divmod(now - bucket._last, SECOND)
    accrued = (seconds + nanoseconds / SECOND) * bucket.qps if bucket.qps > 0 else 0.0
    filled = bucket._tokens + accrued
    tokens = (filled if filled < bucket.burst else bucket.burst) - 1.0
    delay = 0 if tokens >= 0 else _time_for(-tokens, bucket.qps)
    if bucket.burst < 1 or delay > max_wait:
        return LONGEST
    bucket._last, bucket._tokens = now, tokens
    return max(delay, 0)


def _time_for(tokens: float, qps: float) -> int:
    """Return the nanoseconds needed to accumulate ``tokens`` at the rate ``qps``."""
    if qps <= 0:
        return LONGEST
    duration = tokens / qps * SECOND
    return LONGEST if duration > float(LONGEST) else _int64(duration)


# %% book/kubernetes/08_work_queue.ipynb#79e3fd2c
class BucketRateLimiter(Generic[T]):
    """Limits the overall retry rate with one token bucket. It keeps no per-key state."""

    __slots__ = ("_bucket",)

    def __init__(self, qps: float, burst: int, clock: Clock) -> None:
        self._bucket = TokenBucket(qps, burst, clock)

    def when(self, item: T) -> float:
        """Reserve a token, and return the seconds until it is available."""
        return self._bucket.reserve()

    def forget(self, item: T) -> None:
        """Do nothing, because tokens are never returned to the bucket."""

    def num_requeues(self, item: T) -> int:
        """Return 0, because this limiter does not count failures."""
        return 0


def default_controller_rate_limiter(clock: Clock) -> RateLimiter[Hashable]:
    """Combine per-key backoff (5 ms to 1000 s) with an overall limit (10 QPS, burst 100)."""
    return MaxOfRateLimiter(
        ItemExponentialFailureRateLimiter(0.005, 1000), BucketRateLimiter(10, 100, clock)
    )


def default_item_based_rate_limiter() -> RateLimiter[Hashable]:
    """Return per-key exponential backoff from 1 ms to 1000 s, with no overall limit."""
    return ItemExponentialFailureRateLimiter(0.001, 1000)
