"""Keep Python's garbage collection pauses short, regardless of the server's heap size.

A full collection with 10,000 idle watches blocks all requests for one or two seconds.
"""

import asyncio
import gc
import sys

PERIOD = 1.0
"""Seconds between collections."""

FACTOR = 4
"""A full collection runs when memory use has grown or shrunk by this factor."""


async def collect() -> None:
    """Collect garbage until the task is cancelled.

    Objects that survive a collection are frozen, so later collections skip them. Reference counting
    still frees them immediately; only reference cycles have to wait for a full collection.
    """
    gc.freeze()  # startup leaves little garbage, and a full collection would prolong it
    searched = sys.getallocatedblocks()
    try:
        while True:
            now = sys.getallocatedblocks()
            everything = not searched / FACTOR < now < searched * FACTOR
            if everything:
                gc.unfreeze()
            gc.collect()
            gc.freeze()
            if everything:
                searched = sys.getallocatedblocks()
            await asyncio.sleep(PERIOD)
    finally:
        gc.unfreeze()
