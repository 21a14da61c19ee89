"""Exponential backoff for replacing failed DaemonSet pods, tracked per node.

See: k8s.io/client-go ``util/flowcontrol`` (Backoff).
"""

from __future__ import annotations

from datetime import datetime, timedelta

FIRST, LONGEST = 1.0, 900.0
"""The initial and maximum delay, in seconds."""


class Backoff:
    """Tracks the current backoff delay and its start time for each node."""

    __slots__ = ("_entries",)

    def __init__(self) -> None:
        self._entries: dict[str, tuple[float, datetime]] = {}  # oldest first

    def waiting(self, key: str, now: datetime) -> float:
        """Return the current backoff delay, or 0 if the delay has already elapsed."""
        delay, since = self._entries.get(key, (0.0, now))
        return delay if now - since < timedelta(seconds=delay) else 0.0

    def next(self, key: str, now: datetime) -> float:
        """Start and return the next delay, which is twice the previous one, up to the maximum.

        Entries expire after twice the maximum delay without a failure.
        """
        quiet = now - timedelta(seconds=2 * LONGEST)
        while self._entries:
            oldest = next(iter(self._entries))
            if self._entries[oldest][1] >= quiet:
                break
            del self._entries[oldest]
        before = self._entries.pop(key, None)
        delay = FIRST if before is None else min(2 * before[0], LONGEST)
        self._entries[key] = delay, now
        return delay
