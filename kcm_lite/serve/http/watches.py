"""Watch requests, which stream one line of JSON per change."""

import asyncio
import json
import math
import random
import time
from collections.abc import Awaitable, Callable, Mapping
from operator import length_hint

from kcm_lite.api.errors import StatusError
from kcm_lite.api.request import WatchClosed, WatchEvent
from kcm_lite.apiserver.requests.rest import integer, watch_options
from kcm_lite.apiserver.requests.status import status_of
from kcm_lite.apiserver.requests.url import boolean
from kcm_lite.apiserver.transport import Watch, wake
from kcm_lite.serve.cluster.live import Live
from kcm_lite.serve.http.calls import Call

SHORTEST = 1800.0
"""The default watch timeout in seconds. Random jitter extends it by up to 100%."""

BOOKMARKS = 60.0
"""Seconds between bookmarks, measured from the start of each watch."""

_MAX_BACKLOG = 1000
"""The number of events that can wait for a client, as in upstream's largest watch buffer."""

_BACKLOG_GRACE_PERIOD = 5.0
"""Seconds in which a client with a longer backlog must reduce it."""

_STALLED = 30.0
"""Seconds after which a client that accepts no data is disconnected, whatever its backlog."""

_STORAGE_WRITE = 0.01
"""Seconds between the two events of a pod that is deleted without a grace period.

A real server writes to etcd in between, which lets a controller see that the pod is terminating.
"""

type Show = Callable[[WatchEvent], bytes | Awaitable[bytes]]
"""Encodes an event, which may have to wait for a conversion webhook."""


class Broken(Exception):
    """The connection must be aborted, because of an injected fault or a stalled client."""


def begin(live: Live, call: Call) -> Watch:
    """Start a watch.

    Raises:
        StatusError: The server rejected the request.
    """
    options = watch_options(call.place, call.query, live.server.store.revision)
    return live.watch(call.place.resource.type, call.agent, **options)


def seconds_of(query: Mapping[str, str]) -> float:
    """Return the timeout of a watch, in seconds."""
    return float(integer(query, "timeoutSeconds") or SHORTEST * (1 + random.random()))


async def stream(
    live: Live, watch: Watch, call: Call, show: Show, send: Callable[[bytes], Awaitable[None]]
) -> None:
    """Stream watch events until the watch times out.

    Raises:
        Broken: The connection breaks, or the client does not keep up.
    """
    bookmarks = boolean(call.query, "allowWatchBookmarks")
    now = time.monotonic()
    end, due = now + seconds_of(call.query), now + BOOKMARKS if bookmarks else math.inf
    loop = asyncio.get_running_loop()
    try:
        while (now := time.monotonic()) < end:
            if watch.ready:
                live.unsent += 1
                try:
                    await _send_ready(watch, show, send, end)
                finally:
                    live.unsent -= 1
            elif watch.ended is not None:
                raise watch.ended
            elif now >= due:
                due = now + BOOKMARKS
                live.bookmark(watch, call.place.resource.type)
            else:
                watch.waiter = loop.create_future()
                timer = loop.call_later(min(end, due) - now, wake, watch)
                try:
                    await watch.waiter
                finally:
                    timer.cancel()
    except WatchClosed:
        pass
    except StatusError as error:
        await send(json.dumps({"type": "ERROR", "object": status_of(error)}).encode() + b"\n")
    except OSError as error:
        raise Broken(str(error)) from error
    finally:
        watch.stop()


def _ends_with_removal(events: list[WatchEvent]) -> bool:
    """Return whether the last two events mark an object as terminating and then remove it."""
    if [event.type for event in events[-2:]] != ["MODIFIED", "DELETED"]:
        return False
    return events[-2].object.metadata.uid == events[-1].object.metadata.uid


async def _send_ready(
    watch: Watch, encode: Show, send: Callable[[bytes], Awaitable[None]], end: float
) -> None:
    """Send the buffered events until there are none, or the watch times out at ``end``.

    Raises:
        TimeoutError: The client does not keep up. It can resume from the last event that it read.
    """
    loop, last_sent = asyncio.get_running_loop(), time.monotonic()
    batch = iter(list[WatchEvent]())
    timer: asyncio.TimerHandle

    def check(before: float) -> None:
        nonlocal timer
        queued = sum(map(len, watch.ready))  # the current batch may be a long initial list
        backlog = queued + length_hint(batch)
        falling_behind = queued > _MAX_BACKLOG and backlog >= before
        if falling_behind or time.monotonic() - last_sent > _STALLED:
            limit.reschedule(loop.time())
        else:
            timer = loop.call_later(_BACKLOG_GRACE_PERIOD, check, backlog)

    async with asyncio.timeout(None) as limit:
        timer = loop.call_later(_BACKLOG_GRACE_PERIOD, check, math.inf)
        try:
            while watch.ready and last_sent < end:
                batch = iter(events := watch.ready.popleft())
                for event in batch:
                    if event is events[-1] and not watch.ready and _ends_with_removal(events):
                        await asyncio.sleep(_STORAGE_WRITE)  # skipped if there is a backlog
                    line = encode(event)
                    await send(line if isinstance(line, bytes) else await line)
                    last_sent = time.monotonic()
        finally:
            timer.cancel()
