"""Read the end of a table's history, without visiting the thousands of earlier changes."""

from collections import deque

from kcm_lite.api.meta import Object
from kcm_lite.api.request import WatchEvent

type Change = tuple[WatchEvent, Object | None]


def changes_after(history: deque[Change], version: int) -> list[Change]:
    """Return the retained changes after ``version``, oldest first."""
    missed = []
    for event, old in reversed(history):
        if int(event.resource_version) <= version:
            break
        missed.append((event, old))
    return missed[::-1]
