# Generated from the book's first part by tools/tangle.py; edit it there.
"""A local cache of one kind of object, kept up to date by a list and a watch."""

import asyncio
import re
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable
from urllib.parse import urlencode

from . import log
from .client import Client, Connection, list_all, log_failure, watch
from .objects import Object, key_of, owner_key

Handler = Callable[[Object | None, Object | None], None]


class Informer:
    """Caches objects, and calls each handler with the old and the new version."""

    def __init__(self) -> None:
        self.cache: dict[str, Object] = {}
        self.by_owner: dict[str, dict[str, Object]] = {}
        self.handlers: list[Handler] = []
        self.synced = asyncio.Event()

    def store(self, key: str, new: Object | None) -> None:
        """Add or replace an object, or remove it if `new` is None."""
        old = self.cache.pop(key, None)
        if old:
            del self.by_owner[owner_key(old)][key]
            if not self.by_owner[owner_key(old)]:
                del self.by_owner[owner_key(old)]
        if new:
            self.cache[key] = new
            self.by_owner.setdefault(owner_key(new), {})[key] = new
        for handler in self.handlers:
            try:
                handler(old, new)
            except Exception:
                log.exception("An event handler failed for %s", key)


WATCH_TIMEOUT = 150  # seconds; well below EXPECTATIONS_TIMEOUT


async def follow(client: Client, kind: str, informer: Informer, since: str) -> None:
    """Apply the changes after a `resourceVersion` to the cache."""
    while True:
        try:
            async with asyncio.timeout(WATCH_TIMEOUT):
                async for event in watch(client, kind, since):
                    obj = event["object"]
                    deleted = event["type"] == "DELETED"
                    informer.store(key_of(obj), None if deleted else obj)
                    since = obj["metadata"]["resourceVersion"]
        except TimeoutError:
            raise TimeoutError(f"the watch timed out after {WATCH_TIMEOUT} s") from None
        await asyncio.sleep(1)  # in case the server ends every watch immediately


async def run_informer(client: Client, kind: str, informer: Informer) -> None:
    """List, and then follow the changes. Start again when that ends or fails."""
    while True:
        try:
            objects, since = await list_all(client, kind)
            for key in informer.cache | objects:
                informer.store(key, objects.pop(key, None))
            informer.synced.set()
            await follow(client, kind, informer, since)
        except Exception as error:
            log_failure(f"Watching {kind}s", error)
        await asyncio.sleep(1)


Informers = defaultdict[str, Informer]  # by kind

WATCH_FAILURES: Counter[str] = Counter()  # failed lists and watches, by the list's path


class InformerConnection:
    """Adds a label selector, bookmarks and backoff to the requests of one informer."""

    def __init__(self, inner: Connection, labels: dict[str, str]) -> None:
        self.inner = inner
        self.identity = inner.identity
        self.now = inner.now
        selector = ",".join(f"{name}={value}" for name, value in labels.items())
        self.query = {"labelSelector": selector} if labels else {}
        self.bookmark = ""  # its resourceVersion, if it was the last event
        self.delay = 0
        self.listed_at = 0.0

    async def request(self, method: str, path: str, body: Object | None) -> Object:
        """Send a list request. Each one but the first follows a failure."""
        if self.delay:
            WATCH_FAILURES[path] += 1
            if asyncio.get_running_loop().time() > self.listed_at + 120:
                self.delay = 1  # it had recovered
            await asyncio.sleep(self.delay - 1)  # `run_informer` has waited a second
        self.delay = min(2 * self.delay, 30) or 1
        self.listed_at = asyncio.get_running_loop().time()
        self.bookmark = ""
        path += ("&" if "?" in path else "?") + urlencode(self.query)
        return await self.inner.request(method, path.rstrip("?&"), body)

    async def stream(self, path: str) -> AsyncIterator[Object]:
        """Send a watch request, and yield all of its events but the bookmarks."""
        if self.bookmark:
            path = re.sub(r"(?<=resourceVersion=)[^&]*", self.bookmark, path)
        query = urlencode(self.query | {"allowWatchBookmarks": "true"})
        async for event in self.inner.stream(f"{path}&{query}"):
            if event.get("type") == "BOOKMARK":
                self.bookmark = event["object"]["metadata"]["resourceVersion"]
            else:
                self.bookmark = ""
                yield event
