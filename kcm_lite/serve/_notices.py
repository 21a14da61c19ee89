"""Report events that a client may swallow, but that the person who runs the server needs to see."""

from __future__ import annotations

import logging

MAX_NOTICES = 1000

log = logging.getLogger("kcm_lite.serve")


class Notices:
    """The most recent distinct messages of one category, each of which is logged once."""

    def __init__(self, category: str) -> None:
        self._category = category
        self._messages: dict[str, None] = {}

    def add(self, message: str) -> None:
        """Record and log a message, unless it is already known."""
        if message in self._messages:
            return
        if len(self._messages) >= MAX_NOTICES:
            del self._messages[next(iter(self._messages))]
        self._messages[message] = None
        line = "".join(char if char.isprintable() else " " for char in message[:2000])
        log.warning("kcm-lite: %s: %s", self._category, line)

    def take(self) -> list[str]:
        """Return the messages and forget them, so that each is logged again if it recurs."""
        messages, self._messages = self.messages(), {}
        return messages

    def messages(self) -> list[str]:
        """Return the messages, oldest first."""
        return list(self._messages)
