"""A watch over HTTP. Each event is one line of JSON, and several may arrive in one chunk."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from typing import Any

import aiohttp
import msgspec

from kcm_lite.api.meta import Object
from kcm_lite.api.request import WatchClosed, WatchEvent
from kcm_lite.api.serial import decode
from kcm_lite.remote.statuses import error_of

_READ = msgspec.json.Decoder()


class HttpWatch:
    """An open watch; implements the client's ``Watch``.

    Args:
        kind: The type of the watched objects.
        begin: Sends the request and returns the streaming response.
        broken: Translates HTTP client exceptions into the errors that a ``Watch`` may raise.
    """

    def __init__(
        self,
        kind: type[Object],
        begin: Callable[[], Awaitable[aiohttp.ClientResponse]],
        broken: Callable[[], AbstractContextManager[None]],
    ) -> None:
        self.kind, self._begin, self._broken = kind, begin, broken
        self._response: aiohttp.ClientResponse | None = None
        self._rest = b""
        self._error: Exception | None = None
        self._stopped = False

    async def next(self) -> list[WatchEvent]:
        """Wait for events and return all that have arrived; see ``Watch``."""
        events: list[WatchEvent] = []
        while not events:
            if self._error is not None:
                raise self._error
            if self._stopped:
                raise WatchClosed
            lines = await self._lines()
            for line in lines:
                raw = _READ.decode(line)
                if raw["type"] == "ERROR":
                    status = raw["object"]
                    self._error = error_of(status.get("code") or 500, status)
                    break
                events.append(self._event(raw))
        return events

    def stop(self) -> None:
        """Stop the watch and close its connection."""
        self._stopped = True
        if self._response is not None:
            self._response.close()

    async def _lines(self) -> list[bytes]:
        """Read one chunk and return the complete lines, buffering any partial line.

        Raises:
            WatchClosed: The stream has ended.
        """
        if self._response is None:
            self._response = await self._begin()
        with self._broken():
            chunk = await self._response.content.readany()
        if not chunk:
            raise WatchClosed
        *lines, self._rest = (self._rest + chunk).split(b"\n")
        return [line for line in lines if line]

    def _event(self, raw: Any) -> WatchEvent:
        obj = decode(raw["object"], self.kind, keep=True)
        return WatchEvent(raw["type"], obj, obj.metadata.resource_version)
