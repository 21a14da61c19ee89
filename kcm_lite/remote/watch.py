"""A watch over HTTP. Each event is one line of JSON, and several may arrive in one chunk."""

from asyncio import sleep
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from typing import Any

import aiohttp
import msgspec

from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request, WatchClosed, WatchEvent
from kcm_lite.client.clientset import MAX_RETRIES, pause_before_retry
from kcm_lite.client.log import WRITES, log_failure
from kcm_lite.remote.content import decode_object, unexpected_response
from kcm_lite.remote.statuses import error_of


class _Event(msgspec.Struct):
    type: str
    object: dict[str, Any]


_READ = msgspec.json.Decoder(_Event)

type Observer = Callable[[str, dict[str, Any]], None]


class HttpWatch:
    """An open watch; implements the client's ``Watch``.

    Args:
        kind: The type of the watched objects.
        begin: Sends the request and returns the streaming response.
        broken: Translates HTTP client exceptions into the errors that a ``Watch`` may raise.
        decode: Converts an object from wire format.
        observe: Receives the type and the object of each event, before it is decoded.
    """

    def __init__(
        self,
        kind: type[Object],
        begin: Callable[[], Awaitable[aiohttp.ClientResponse]],
        broken: Callable[[], AbstractContextManager[None]],
        decode: Callable[[dict[str, Any], type[Object]], Object] = decode_object,
        observe: Observer | None = None,
    ) -> None:
        self.kind, self._begin, self._broken, self._decode = kind, begin, broken, decode
        self._observe = observe
        self._response: aiohttp.ClientResponse | None = None
        self._rest = b""
        self._error: Exception | None = None
        self._stopped = False
        self._retrying = False  # tells the garbage collector that the cache may be stale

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
                try:
                    raw = _READ.decode(line)
                except msgspec.DecodeError:
                    self._error = unexpected_response(line)
                    break
                if raw.type == "ERROR":
                    self._error = error_of(raw.object.get("code") or 500, raw.object)
                    break
                if self._observe:
                    self._observe(raw.type, raw.object)
                obj = self._decode(raw.object, self.kind)
                events.append(WatchEvent(raw.type, obj, obj.metadata.resource_version))
        return events

    def stop(self) -> None:
        """Stop the watch and close its connection."""
        self._stopped = True
        if self._response is not None:
            self._response.close()

    async def _open(self) -> aiohttp.ClientResponse:
        """Send the request, and follow Retry-After by the same rules as for other requests.

        As in client-go, this applies only to the response's status, and not to an error event.
        """
        for _ in range(MAX_RETRIES):
            try:
                return await self._begin()
            except StatusError as error:
                if not (delay := pause_before_retry(Request(verb="watch", type=self.kind), error)):
                    raise
                log_failure(self.kind.KIND, "watch", error, level=WRITES)
            self._retrying = True
            await sleep(delay)
            if self._stopped:
                raise WatchClosed
        return await self._begin()

    async def _lines(self) -> list[bytes]:
        """Read one chunk and return the complete lines, buffering any partial line.

        Raises:
            WatchClosed: The stream has ended.
        """
        if self._response is None:
            self._response = await self._open()
            self._retrying = False
        with self._broken():
            chunk = await self._response.content.readany()
        if not chunk:
            if self._rest.strip()[:1] not in (b"", b"{"):
                raise unexpected_response(self._rest)
            raise WatchClosed
        *lines, self._rest = (self._rest + chunk).split(b"\n")
        return [line for line in lines if line]
