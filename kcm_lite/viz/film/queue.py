"""Use a work queue's trace to animate how keys move between the queue's three collections.

A delayed key appears only when its delay expires.
"""

from collections.abc import Iterable, Iterator

from kcm_lite.trace import QueueOp
from kcm_lite.viz.film.beats import Beat, Change, Flight, Way, drop, put
from kcm_lite.viz.film.narration import Narration, display_time

STEPS = {
    "new": Narration(
        "{key}",
        "An event arrives for {key}. The key is marked dirty and enqueued.",
        "{key} is marked dirty and enqueued.",
    ),
    "known": Narration(
        "{key}",
        "Another event arrives for {key}. It is already dirty, so one sync will cover both.",
        "{key} is already dirty, so nothing changes.",
    ),
    "held": Narration(
        "{key}",
        "An event arrives while {key} is being processed. It is marked dirty but not enqueued.",
        "{key} is marked dirty while it is being processed.",
    ),
    "get": Narration(
        "{key}",
        "A worker takes {key}. It is no longer dirty, because this sync sees every change so far.",
        "A worker takes {key}.",
    ),
    "done": Narration(
        "{key}",
        "The worker finishes {key}. No event arrived during the sync, so it is not requeued.",
        "The worker finishes {key}.",
    ),
    "again": Narration(
        "{key}",
        "The worker finishes {key}. The key became dirty during the sync, so it is requeued now.",
        "The worker finishes {key}, and the key is requeued.",
    ),
}
"""What can happen to a key, and the narration for each case."""


def beats_of(steps: Iterable[QueueOp]) -> Iterator[Beat]:
    """Yield an animation step for each operation on a work queue, in chronological order."""
    dirty: set[str] = set()
    held: set[str] = set()
    explained: set[str] = set()
    for step in steps:
        key = str(step.key)
        if step.op == "add":
            kind = "known" if key in dirty else "held" if key in held else "new"
            dirty.add(key)
        elif step.op == "get":
            kind = "get"
            dirty.discard(key)
            held.add(key)
        elif step.op == "done":
            kind = "again" if key in dirty else "done"
            held.discard(key)
        else:
            continue
        narration = STEPS[kind]
        say = (narration.later if kind in explained else narration.first).format(key=key)
        ways, changes = _moves(kind, key)
        flights = [Flight(way, narration.label.format(key=key)) for way in ways]
        yield Beat(step.t, display_time(say, 1, new=kind not in explained), say, flights, changes)
        explained.add(kind)


def _moves(kind: str, key: str) -> tuple[list[Way], list[Change]]:
    """Return the routes of a step's messages and the changes that it makes."""
    queue, dirty, processing = (
        put(place, f"{place}/{key}", key, "key") for place in ("queue", "dirty", "processing")
    )
    moves: dict[str, tuple[list[Way], list[Change]]] = {
        "new": ([("events", "dirty"), ("events", "queue")], [dirty, queue]),
        "known": ([("events", "dirty")], []),
        "held": ([("events", "dirty")], [dirty]),
        "get": ([("queue", "processing")], [drop(dirty[2]), drop(queue[2]), processing]),
        "done": ([("processing", "done")], [drop(processing[2])]),
        "again": ([("processing", "queue")], [drop(processing[2]), queue]),
    }
    return moves[kind]
