# Generated from book/kubernetes/09_replicaset_in_depth.ipynb by tools/tangle.py; edit it there.

"""Slow start: repeat an operation in growing batches, and stop when a batch fails.

See: chapter *ReplicaSet in depth*; upstream ``slowStartBatch``.
"""

import asyncio
from collections.abc import Awaitable, Callable


# %% book/kubernetes/09_replicaset_in_depth.ipynb#87be9f01
async def _run_batch(size: int, fn: Callable[[], Awaitable[object]]) -> list[Exception]:
    """Call ``fn`` ``size`` times concurrently; return the errors in the order they occurred."""
    errors: list[Exception] = []

    async def call() -> None:
        try:
            await fn()
        except Exception as error:
            errors.append(error)

    if size == 1:
        await call()
    else:
        await asyncio.gather(*[call() for _ in range(size)])
    return errors


# %% book/kubernetes/09_replicaset_in_depth.ipynb#edf2d2f6
SLOW_START_INITIAL_BATCH_SIZE = 1


async def slow_start_batch(
    count: int,
    initial_batch_size: int,
    fn: Callable[[], Awaitable[object]],
    *,
    on_batch: Callable[[int, int], None] | None = None,
) -> tuple[int, Exception | None]:
    """Call ``fn`` up to ``count`` times, in concurrent batches that grow until a call fails.

    Args:
        count: The number of calls to make.
        initial_batch_size: The number of calls in the first batch.
        fn: The operation to repeat.
        on_batch: Called after each batch with its size and its number of failures.

    Returns:
        The number of successful calls, and the first error, if any.
    """
    successes = 0
    remaining = count
    size = min(initial_batch_size, remaining)
    while size > 0:
        errors = await _run_batch(size, fn)
        successes += size - len(errors)
        if on_batch is not None:
            on_batch(size, len(errors))
        if errors:
            return successes, errors[0]
        remaining -= size
        size = min(2 * size, remaining)
    return successes, None
