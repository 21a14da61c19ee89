# Generated from book/kubernetes/07_informers.ipynb by tools/tangle.py; edit it there.

"""The reflector lists and watches to keep a store in sync with the API server.

See: chapter *Informers*; client-go ``tools/cache/reflector.go``.
"""

import random
from collections.abc import Sequence
from typing import Generic, NoReturn, Protocol, TypeVar, cast

from kcm_lite.api.errors import StatusError, TooManyRequests
from kcm_lite.api.meta import Object, object_key
from kcm_lite.api.request import INITIAL_EVENTS_END, ObjectList, WatchClosed, WatchEvent
from kcm_lite.client.log import log_interruption
from kcm_lite.client.transport import Watch
from kcm_lite.clock import Clock
from kcm_lite.trace import Note, Trace

# %% book/kubernetes/07_informers.ipynb#dd880c49
T = TypeVar("T", bound=Object)
T_contra = TypeVar("T_contra", bound=Object, contravariant=True)

# %% book/kubernetes/07_informers.ipynb#766e37e9
INITIAL_DELAY, MAXIMUM_DELAY = 0.8, 30.0
RESET_SECONDS = 120.0


class Backoff:
    """Exponential backoff that doubles from 0.8 s to 30 s and resets every two minutes.

    Each delay gets up to 100% jitter, so that clients do not all retry at the same time.

    Args:
        clock: Determines when to reset.
        rng: The source of jitter.
    """

    __slots__ = ("_began", "_clock", "_next", "_rng")

    def __init__(self, clock: Clock, rng: random.Random) -> None:
        self._clock, self._rng = clock, rng
        self._next, self._began = INITIAL_DELAY, clock.time()

    def step(self) -> float:
        """Return the next delay in seconds."""
        now = self._clock.time()
        if now - self._began > RESET_SECONDS:
            self._next, self._began = INITIAL_DELAY, now
        delay = self._next
        self._next = min(delay * 2, MAXIMUM_DELAY)
        return delay * (1 + self._rng.random())


# %% book/kubernetes/07_informers.ipynb#5fce1668
class Source(Protocol[T]):  # type: ignore[misc]
    """The client interface that a reflector uses to list and watch one type."""

    async def list(self) -> ObjectList[T]:
        """Return all objects and the ``resourceVersion`` of the list."""

    def watch(self, resource_version: str, *, send_initial_events: bool = False) -> Watch:
        """Watch for changes after ``resource_version``."""


class Sink(Protocol[T_contra]):
    """The destination for a reflector's lists and watch events."""

    def replace(self, items: Sequence[T_contra], resource_version: str) -> None:
        """Replace the contents with a complete list taken at ``resource_version``."""

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Apply watch events in order."""


# %% book/kubernetes/07_informers.ipynb#efde9191
class Reflector(Generic[T]):
    """Keeps a sink in sync with a source, and recovers from watch failures.

    Args:
        source, sink: Where to read objects from and where to send them.
        clock: The clock for backoff delays.
        rng: The source of backoff jitter.
        name: The reflector's name in the trace.
        watch_list: Stream the initial state, as v1.36 does, instead of listing it, as 1.22 does.
        trace: Records list and watch failures.

    Attributes:
        last_sync_resource_version: The last ``resourceVersion`` delivered to the sink.
    """

    def __init__(
        self,
        source: Source[T],
        sink: Sink[T],
        clock: Clock,
        rng: random.Random,
        *,
        name: str = "",
        watch_list: bool = True,
        trace: Trace | None = None,
    ) -> None:
        self.source, self.sink, self.clock = source, sink, clock
        self.name, self.watch_list, self.trace = name, watch_list, trace
        self.backoff = Backoff(clock, rng)
        self.last_sync_resource_version = ""
        self._failing = False  # whether the sink is known to be stale
        self._watch: Watch | None = None  # the latest watch, which may be waiting to retry

    async def run(self) -> NoReturn:
        """List and watch forever, backing off before each relist."""
        while True:
            try:
                await list_and_watch(self)
            except (StatusError, OSError) as error:
                self._failing = True
                note(self, str(error))
                log_interruption(self.name, "list and watch", error)
            await self.clock.sleep(self.backoff.step())


# %% book/kubernetes/07_informers.ipynb#6ed0cfec
async def list_and_watch(reflector: Reflector[T]) -> None:
    """Bring the sink up to date, then watch for changes until a relist is required."""
    watch = None
    if reflector.watch_list:
        try:
            watch = await stream(reflector)
        except (StatusError, OSError, WatchClosed) as error:
            note(reflector, f"streamed list failed, falling back to list: {error}")
    if watch is None:
        found = await reflector.source.list()
        sync_with(reflector, found.items, found.resource_version)
    await follow(reflector, watch)


def note(reflector: Reflector[T], text: str) -> None:
    """Record a list or watch interruption in the trace."""
    if reflector.trace is not None:
        line = f"{reflector.name}: {text}"
        reflector.trace.write(Note(reflector.clock.time(), "reflector", line))


# %% book/kubernetes/07_informers.ipynb#4727a1bf
def sync_with(reflector: Reflector[T], items: Sequence[T], resource_version: str) -> None:
    """Replace the sink's contents with a full list. Raises the same errors as `deliver`."""
    reflector._failing = False
    try:
        reflector.sink.replace(items, resource_version)
    except (StatusError, OSError) as error:
        raise RuntimeError(f"a handler failed: {error}") from error
    reflector.last_sync_resource_version = resource_version


def deliver(reflector: Reflector[T], events: Sequence[WatchEvent]) -> None:
    """Deliver watch events to the sink.

    Raises:
        RuntimeError: A handler raised an error that looks like a watch failure. It is wrapped so
            that the reflector does not mistake the bug for an interruption.
    """
    try:
        reflector.sink.apply(events)
    except (StatusError, OSError) as error:
        raise RuntimeError(f"a handler failed: {error}") from error
    reflector.last_sync_resource_version = events[-1].resource_version


# %% book/kubernetes/07_informers.ipynb#89de9992
async def follow(reflector: Reflector[T], watch: Watch | None) -> None:
    """Deliver watch events, and resume from the last resourceVersion when a watch closes.

    If a watch closes immediately without any events, return so that the caller relists. Errors that
    require a relist, usually `Expired`, propagate to the caller.
    """
    clock = reflector.clock
    while True:
        started = clock.time()
        received = 0
        if watch is None:
            watch = reflector.source.watch(reflector.last_sync_resource_version)
        reflector._watch = watch
        try:
            while True:
                events = await watch.next()
                deliver(reflector, events)
                received += len(events)
        except (TooManyRequests, ConnectionRefusedError) as error:
            note(reflector, f"watch failed, backing off: {error}")
            log_interruption(reflector.name, "watch", error)
            reflector._failing = True
            await clock.sleep(reflector.backoff.step())
            reflector._failing = False
        except (WatchClosed, ConnectionError, TimeoutError) as error:
            note(reflector, f"watch closed: {error}")
            log_interruption(reflector.name, "watch", error)
            if not received and clock.time() - started < 1.0:
                return
        finally:
            watch.stop()
        watch = None


# %% book/kubernetes/07_informers.ipynb#b0d9b615
async def stream(reflector: Reflector[T]) -> Watch:
    """Stream the initial state up to its closing bookmark, and return the open watch."""
    watch = reflector.source.watch(reflector.last_sync_resource_version, send_initial_events=True)
    state: dict[str, T] = {}
    try:
        while True:
            events = await watch.next()
            for position, event in enumerate(events):
                obj, kind = cast(T, event.object), event.type
                if kind == "BOOKMARK":
                    if obj.metadata.annotations.get(INITIAL_EVENTS_END) == "true":
                        sync_with(reflector, list(state.values()), event.resource_version)
                        if rest := events[position + 1 :]:
                            deliver(reflector, rest)
                        return watch
                elif kind == "DELETED":
                    state.pop(object_key(obj), None)
                else:
                    state[object_key(obj)] = obj
    except BaseException:
        watch.stop()
        raise
