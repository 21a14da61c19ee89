"""Retry a write that conflicts with another client's. See: upstream ``client-go/util/retry``."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from typing import TypeVar

from kcm_lite.api.errors import Conflict
from kcm_lite.clock import Clock

T = TypeVar("T")

# The seconds before each retry. Upstream adds jitter to them.
DEFAULT_RETRY = (0.01, 0.01, 0.01, 0.01)
DEFAULT_BACKOFF = (0.01, 0.05, 0.25)


async def retry_on_conflict(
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
