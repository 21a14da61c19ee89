"""A per-zone, rate-limited queue of nodes whose pods are to be evicted.

See: upstream ``pkg/controller/nodelifecycle/scheduler`` (RateLimitedTimedQueue).
"""

from collections.abc import Awaitable, Callable

from kcm_lite.client.ratelimit import TokenBucket
from kcm_lite.clock import Clock


class RateLimitedTimedQueue:
    """A FIFO queue of node names, limited by a token bucket with a burst of 1.

    A processed name cannot be added again until it has been removed.

    Args:
        qps: The number of names to process per second.
        clock: The clock for rate limiting.

    Attributes:
        waiting: The earliest processing time of each queued name.
    """

    def __init__(self, qps: float, clock: Clock) -> None:
        self.clock = clock
        self.waiting: dict[str, float] = {}
        self._known: set[str] = set()
        self._limiter = TokenBucket(qps, 1, clock)

    @property
    def can_move(self) -> bool:
        """Whether the queue has entries and a nonzero rate."""
        return bool(self.waiting) and self._limiter.qps > 0

    def add(self, name: str) -> bool:
        """Enqueue a name. Return False if it is already queued or was already processed."""
        if name in self._known:
            return False
        self._known.add(name)
        self.waiting[name] = self.clock.time()
        return True

    def remove(self, name: str) -> bool:
        """Remove a name so that it can be added again. Return False if it was unknown."""
        self.waiting.pop(name, None)
        known = name in self._known
        self._known.discard(name)
        return known

    async def try_all(self, deal_with: Callable[[str], Awaitable[bool]]) -> None:
        """Process as many names as the rate limit allows. Failed names move to the back."""
        while self.waiting:
            name = min(self.waiting, key=self.waiting.__getitem__)
            if not self._limiter.try_accept() or self.clock.time() < self.waiting[name]:
                return
            done = await deal_with(name)
            if done:
                self.waiting.pop(name, None)
            elif name in self.waiting:
                self.waiting[name] = self.clock.time() + 1e-9

    def swap_limiter(self, qps: float) -> None:
        """Change the rate. A rate of 0 pauses the queue.

        If the old token bucket was empty, the new one starts empty too.
        """
        before = self._limiter
        if before.qps == qps > 0:
            return
        self._limiter = TokenBucket(qps, 1, self.clock)
        if qps <= 0 or not before.try_accept():
            self._limiter.try_accept()
