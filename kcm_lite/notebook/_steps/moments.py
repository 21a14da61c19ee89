"""What a recording consists of."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

Json = dict[str, Any]
Objects = dict[tuple[str, str], Json]
"""Objects by kind and key."""
Action = Literal[
    "write", "read", "failure", "event", "enqueue", "expect", "take", "done", "idle",
    "crash", "start", "error", "cut", "silent",
]  # fmt: skip


class Source(NamedTuple):
    """A line of the reader's code.

    Attributes:
        title: Its file, and the calls that led to it.
        lines: That line and its neighbors.
        current: The index of that line.
        values: The numbers in the variables that these lines use.
    """

    title: str
    lines: tuple[str, ...]
    current: int
    values: str


class View(NamedTuple):
    """The state after a moment. A part that the manager does not have is None.

    Attributes:
        expecting: For each key, the number of creations and of changes that it waits for.
    """

    stored: Objects
    cached: Objects | None = None
    queued: tuple[str, ...] | None = None
    syncing: tuple[str, ...] = ()
    expecting: dict[str, tuple[int, int]] | None = None
    is_down: bool = False


@dataclass
class Moment:
    """One thing that happened. After merging, it can be about several objects or keys.

    Attributes:
        agent: Who sent a write, if it was not the manager.
        task: The number of the manager's task that sent a request.
        changes: The old and the new version of each object that was written or observed.
        keys: The keys that entered, or moved within, the queue or the expectations.
        detail: The subject of a read, the reason for a failure, or "again" for a repeated deletion.
        then_idle: Whether the sync that this event triggered had nothing to do.
    """

    time: float
    action: Action
    view: View
    source: Source | None = None
    agent: str = ""
    task: int = 0
    changes: list[tuple[Json | None, Json | None]] = field(default_factory=list)
    keys: list[str] = field(default_factory=list)
    detail: str = ""
    then_idle: bool = False
