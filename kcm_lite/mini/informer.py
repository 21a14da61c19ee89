# Generated from the book's first part by tools/tangle.py; edit it there.
"""A local cache of one kind of object, kept up to date by a list and a watch."""

import asyncio
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable
from urllib.parse import parse_qsl, urlencode

from . import log
from .client import Client, Connection, list_all, log_failure, watch
from .objects import Object, key_of, owner_key

Handler = Callable[[Object | None, Object | None], None]
MIN_LIST_DELAY = 1  # seconds before an informer lists again

WATCH_TIMEOUT = 150  # seconds; well below EXPECTATIONS_TIMEOUT

WATCH_FAILURES: Counter[str] = Counter()  # failed lists and watches, by the list's path
MAX_LIST_DELAY = 30  # seconds between a failure and the next list
RECOVERY_TIME = 120  # a failure more than this long after a list resets the backoff


class Informer:
    """Caches objects, and calls each handler with the old and the new version."""

    def __init__(self) -> None:
        self.cache: dict[str, Object] = {}
        self.by_owner: dict[str, dict[str, Object]] = {}
        self.handlers: list[Handler] = []
        self.synced = asyncio.Event()
        self.labels: dict[str, str] = {}  # cache only the objects that have these
        self.namespace = ""  # cache only this one, unless it is empty

    def store(self, key: str, new: Object | None) -> None:
        """Add or replace an object, or remove it if `new` is None."""
        old = self.cache.pop(key, None)
        if old:
            siblings = self.by_owner[owner_key(old)]
            del siblings[key]
            if not siblings:  # or the index would keep every owner that ever existed
                del self.by_owner[owner_key(old)]

        if new:
            self.cache[key] = new
            self.by_owner.setdefault(owner_key(new), {})[key] = new

        for handler in self.handlers:
            try:
                handler(old, new)
            except Exception:
                log.exception("An event handler failed for %s", key)


Informers = defaultdict[str, Informer]  # by kind


def in_namespace(path: str, namespace: str) -> str:
    """Limit the path of a list or a watch to a namespace, unless that is empty."""
    root, _, plural = path.rpartition("/")
    return f"{root}/namespaces/{namespace}/{plural}" if namespace else path


def with_query(path: str, changes: dict[str, str]) -> str:
    """Return the path with some query parameters added or replaced."""
    base, _, query = path.partition("?")
    parameters = dict(parse_qsl(query, keep_blank_values=True)) | changes
    return f"{base}?{urlencode(parameters)}" if parameters else base


class InformerConnection:
    """Adds a label selector, bookmarks and backoff to the requests of one informer."""

    def __init__(self, inner: Connection, labels: dict[str, str], namespace: str = ""):
        self.inner = inner
        self.identity = inner.identity
        self.now = inner.now
        self.namespace = namespace
        selector = ",".join(f"{name}={value}" for name, value in labels.items())
        self.query = {"labelSelector": selector} if labels else {}
        self.bookmark = ""  # its resourceVersion, if it was the last event
        self.has_listed = False
        self.listed_at = 0.0
        self.delay = MIN_LIST_DELAY  # between the next failure and the list after it
        self.failed = ""  # the plural of the kind, from a failure until the next watch
        self.recovery_notice: asyncio.TimerHandle | None = None

    async def back_off(self) -> None:
        """Wait until `delay` has passed since a failure, and double it for the next."""
        now = asyncio.get_running_loop().time()
        had_recovered = now > self.listed_at + RECOVERY_TIME
        if had_recovered:
            self.delay = MIN_LIST_DELAY

        already_slept = MIN_LIST_DELAY  # in `run_informer`, after the failure
        await asyncio.sleep(self.delay - already_slept)
        self.delay = min(2 * self.delay, MAX_LIST_DELAY)

    async def request(self, method: str, path: str, body: Object | None) -> Object:
        """Send a list request, after a backoff unless it is the first one.

        `follow` resumes a watch that ends, so a second list is always a retry: the
        first one, or the watch after it, has failed.
        """
        if self.has_listed:
            WATCH_FAILURES[path] += 1
            self.failed = path.rpartition("/")[2]
            if self.recovery_notice:
                self.recovery_notice.cancel()
            await self.back_off()

        self.has_listed = True
        self.listed_at = asyncio.get_running_loop().time()
        self.bookmark = ""  # the list brings a newer resourceVersion
        path = in_namespace(path, self.namespace)
        return await self.inner.request(method, with_query(path, self.query), body)

    async def stream(self, path: str) -> AsyncIterator[Object]:
        """Send a watch request, and yield all of its events but the bookmarks."""
        # If this watch is rejected too, the next list cancels the notice.
        if self.failed:
            notice = f"Watching {self.failed} has recovered"
            loop = asyncio.get_running_loop()
            self.recovery_notice = loop.call_later(MIN_LIST_DELAY + 4, log.info, notice)
            self.failed = ""

        query = self.query | {"allowWatchBookmarks": "true"}
        if self.bookmark:  # it is newer than the last event that the informer has seen
            query["resourceVersion"] = self.bookmark

        path = in_namespace(path, self.namespace)
        async for event in self.inner.stream(with_query(path, query)):
            if event.get("type") == "BOOKMARK":
                self.bookmark = event["object"]["metadata"]["resourceVersion"]
            else:
                self.bookmark = ""
                yield event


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
            # Popping empties `objects`, or it would stay in memory during the watch.
            for key in list(informer.cache):
                informer.store(key, objects.pop(key, None))  # None if it was deleted
            for key in list(objects):  # the rest are new
                informer.store(key, objects.pop(key))
            informer.synced.set()

            await follow(client, kind, informer, since)
        except Exception as error:
            log_failure(f"Watching {kind}s", error)
        await asyncio.sleep(MIN_LIST_DELAY)
