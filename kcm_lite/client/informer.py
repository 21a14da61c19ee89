# Generated from book/kubernetes/07_informers.ipynb by tools/tangle.py; edit it there.

"""Shared informers: one cache and one watch per kind, shared by all controllers.

See: chapter *Informers*; client-go ``tools/cache/shared_informer.go``.
"""

import asyncio
import random
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from kcm_lite.api.meta import Object
from kcm_lite.api.request import ObjectList
from kcm_lite.api.scheme import resource_of
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer, IndexFunc, Lister, index_by_namespace
from kcm_lite.client.clientset import Client
from kcm_lite.client.deltafifo import ByObject
from kcm_lite.client.processor import (
    InOrder,
    OnAdd,
    OnDelete,
    OnUpdate,
    Registration,
    SharedProcessor,
    notify_added,
    notify_updated,
)
from kcm_lite.client.reflector import Reflector, Sink, Source
from kcm_lite.client.transport import Watch
from kcm_lite.clock import Clock
from kcm_lite.trace import Trace

# %% book/kubernetes/07_informers.ipynb#00db3227
T = TypeVar("T", bound=Object)


# %% book/kubernetes/07_informers.ipynb#934bcda4
class Cache(Generic[T]):
    """The read side of a shared informer.

    Attributes:
        kind: The type of the objects.
        indexer: The cached objects. Only the informer may modify this cache.
        processor: The subscribers.
    """

    def __init__(self, kind: type[T]) -> None:
        self.kind = kind
        self.indexer: Indexer[T] = Indexer({NAMESPACE_INDEX: index_by_namespace})
        self.processor: SharedProcessor[T] = SharedProcessor()

    @property
    def has_synced(self) -> bool:
        """Whether the initial list has been cached and delivered to every handler."""
        return self.processor.synced.is_set()

    @property
    def last_resource_version(self) -> str:
        """The last ``resourceVersion`` that the cache observed; empty before the initial list."""
        return self.indexer.resource_version

    def lister(self) -> Lister[T]:
        """Return a lister over the cache."""
        return Lister(self.indexer, self.kind)

    def add_indexers(self, indexers: Mapping[str, IndexFunc]) -> None:
        """Add indexes. This also works after the cache has synced.

        Raises:
            ValueError: An index with the same name already uses a different function.
        """
        for name, function in indexers.items():
            self.indexer.add_indexer(name, function)


# %% book/kubernetes/07_informers.ipynb#ffaf7817
@dataclass(frozen=True, kw_only=True, slots=True)
class Options:
    """Informer settings.

    Attributes:
        resync: The default resync period in seconds, or 0 to disable resyncs for all handlers.
        in_order: Deliver events in order, as v1.36 does, instead of grouped by object, as 1.22
            does.
        watch_list: Start with a streaming list, as v1.36 does, instead of a regular list, as 1.22
            does.
        name: The informer's name in the trace.
        trace: Records list and watch failures.
    """

    resync: float = 0.0
    in_order: bool = True
    watch_list: bool = True
    name: str = ""
    trace: Trace | None = None


# %% book/kubernetes/07_informers.ipynb#0407b051
class SharedInformer(Cache[T]):
    """A cache of one kind, kept in sync by a single watch that all subscribers share.

    Args:
        source: What to list and watch.
        kind: The type of the objects.
        clock, rng: Used for backoff and resyncs.
        options: The informer's settings.
    """

    def __init__(
        self, source: Source[T], kind: type[T], clock: Clock, rng: random.Random, options: Options
    ) -> None:
        super().__init__(kind)
        self.clock, self.resync, self.check = clock, options.resync, options.resync
        self.name = f"{options.name}/{resource_of(kind).name}"
        self.tasks: list[asyncio.Task[Any]] = []
        sink: Sink[T] = (InOrder if options.in_order else ByObject)(self.indexer, self.processor)
        self.reflector = Reflector(source, sink, clock, rng, name=self.name, trace=options.trace)
        self.reflector.watch_list = options.watch_list

    def add_event_handler(
        self,
        on_add: OnAdd[T] | None = None,
        on_update: OnUpdate[T] | None = None,
        on_delete: OnDelete[T] | None = None,
        *,
        resync: float | None = None,
        owner: str = "",
        needs: Indexer[Any] | None = None,
    ) -> Registration[T]:
        """Register event handlers (see `Registration`), and replay the cached objects as adds.

        Args:
            resync: The resync period in seconds, or None for the informer's default.
            owner: Deliver only orphans and objects controlled by an owner of this kind.
            needs: Deliver events only while this other cache is not empty.
        """
        return subscribe(self, (on_add, on_update, on_delete), resync, owner, needs)


# %% book/kubernetes/07_informers.ipynb#eaaccee8
def subscribe(
    informer: SharedInformer[T],
    handlers: tuple[OnAdd[T] | None, OnUpdate[T] | None, OnDelete[T] | None],
    resync: float | None,
    owner: str = "",
    needs: Indexer[Any] | None = None,
) -> Registration[T]:
    """Add a subscriber, and send it an add notification for each cached object."""
    processor, now = informer.processor, informer.clock.time()
    period = resync_period(informer, informer.resync if resync is None else resync)
    due = now + period
    registration = Registration(*handlers, period, due, processor.synced, owner=owner, needs=needs)
    processor.registrations += (registration,)
    for obj in informer.indexer.list():
        notify_added((registration,), obj, True)
    return registration


def resync_period(informer: SharedInformer[T], wanted: float) -> float:
    """Return a handler's effective resync period in seconds.

    The minimum is 1 s. Until the informer starts, its check period drops to the shortest period
    that any handler requests. After that, a new handler cannot resync more often than the informer
    checks. If the informer has resyncs disabled, no handler gets them.
    """
    if wanted <= 0 or informer.check <= 0:
        return 0.0
    wanted = max(wanted, 1.0)
    if not informer.tasks:
        informer.check = min(informer.check, wanted)
    return max(wanted, informer.check)


# %% book/kubernetes/07_informers.ipynb#e5a1355a
def start(informer: SharedInformer[T]) -> None:
    """Start listing and watching, unless the informer has already started."""
    if not informer.tasks:
        spawn = informer.clock.spawn
        informer.tasks.append(spawn(informer.reflector.run(), name=f"reflector {informer.name}"))
        if informer.check:
            informer.tasks.append(
                spawn(resync_periodically(informer), name=f"resync {informer.name}")
            )


async def resync_periodically(informer: SharedInformer[T]) -> None:
    """Every ``check`` seconds, replay the cache to the subscribers that are due for a resync."""
    while True:
        await informer.clock.sleep(informer.check, background=True)
        now = informer.clock.time()
        registrations = informer.processor.registrations
        for registration in registrations:
            registration.syncing = registration.resync > 0 and registration.due <= now
            if registration.syncing:
                registration.due = now + registration.resync
        if any(registration.syncing for registration in registrations):
            for obj in informer.indexer.list():
                notify_updated(registrations, obj, obj)


# %% book/kubernetes/07_informers.ipynb#44a607ad
class ListWatch(Generic[T]):
    """Lists and watches one type of object through a client."""

    def __init__(self, client: Client, kind: type[T]) -> None:
        self._client, self._kind = client, kind

    async def list(self) -> ObjectList[T]:
        """Return all objects and the ``resourceVersion`` of the list."""
        return await self._client.list(self._kind)

    def watch(self, resource_version: str, *, send_initial_events: bool = False) -> Watch:
        """Watch for changes after ``resource_version``."""
        return self._client.watch(
            self._kind, resource_version=resource_version, send_initial_events=send_initial_events
        )


# %% book/kubernetes/07_informers.ipynb#00637caa
class SharedInformerFactory:
    """Creates one informer per kind and shares it among controllers.

    Args:
        client: The client that the informers use to list and watch.
        clock, rng: Used for backoff and resyncs. By default, ``rng`` is a new generator with a
            fixed seed.
        options: The fields of `Options`.
    """

    def __init__(
        self, client: Client, clock: Clock, *, rng: random.Random | None = None, **options: Any
    ) -> None:
        self.client = client
        self.clock = clock
        self.rng = rng or random.Random(0)
        self.options = Options(**options)
        self.informers: dict[type[Object], SharedInformer[Any]] = {}

    def informer(self, kind: type[T]) -> SharedInformer[T]:
        """Return the informer for a kind, creating it on first use."""
        if kind not in self.informers:
            source = ListWatch(self.client, kind)
            informer = SharedInformer(source, kind, self.clock, self.rng, self.options)
            self.informers[kind] = informer
        return self.informers[kind]

    def start(self) -> None:
        """Start all requested informers that have not started yet."""
        for informer in self.informers.values():
            start(informer)

    async def wait_for_cache_sync(self) -> None:
        """Wait until every cache has synced its initial list."""
        for informer in [*self.informers.values()]:
            await informer.processor.synced.wait()

    def stop(self) -> None:
        """Stop the watches. The caches keep their contents."""
        for informer in self.informers.values():
            for task in informer.tasks:
                task.cancel()
