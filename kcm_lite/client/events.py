"""Record Kubernetes Events, with deduplication, aggregation and spam filtering.

See: chapter *ReplicaSet in depth*; client-go ``tools/record``.
"""

import random
from collections import OrderedDict, deque
from collections.abc import Hashable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from hashlib import sha256
from zlib import crc32

import msgspec

from kcm_lite.api.core import Event, EventSource, ObjectReference
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.ratelimit import TokenBucket
from kcm_lite.clock import Clock

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class EventNames:
    """Generates Event names from an object name and a timestamp: ``web.18867252652f9400``.

    A virtual clock can return the same time repeatedly. To keep names unique, the timestamp
    advances by at least a microsecond per event, and its last three decimal digits are a hash of
    the component name.
    """

    def __init__(self, clock: Clock, component: str) -> None:
        self._clock = clock
        self._base = round((clock.now() - EPOCH).total_seconds() * 10**6 - clock.time() * 10**6)
        self._digits = crc32(component.encode()) % 1000
        self._last = 0

    def next(self, name: str) -> str:
        """Return a unique name for an Event about the object called ``name``."""
        now = self._base + int(self._clock.time() * 1e6)
        self._last = now if now > self._last else self._last + 1
        full = f"{name}.{self._last * 1000 + self._digits:x}"
        return full if len(full) <= 253 else sha256(full.encode()).hexdigest()


class Occurrence(msgspec.Struct, frozen=True, gc=False):
    """One occurrence of an event, as passed to `EventRecorder.event`.

    Attributes:
        about: The spam filter's key, which identifies the source, object and event type.
        name: The name to use if this occurrence creates a new Event.
        stamp: When the event occurred, in whole seconds.
        combined: Whether this is an aggregate of similar events.
    """

    about: tuple[str, ...]
    obj: Object
    type: str
    reason: str
    message: str
    name: str
    stamp: datetime
    combined: bool = False


class EventLog(msgspec.Struct, frozen=True, gc=False):
    """The count, first timestamp and name of a deduplicated Event."""

    count: int
    since: datetime
    name: str


class AggregateRecord(msgspec.Struct):
    """The distinct messages in a group of similar events, and the time of the latest event."""

    messages: dict[str, None]
    last: float


class LRUCache[V]:
    """A fixed-size cache that evicts the least recently used entry."""

    def __init__(self, size: int = 4096) -> None:
        self._size = size
        self._values: OrderedDict[Hashable, V] = OrderedDict()

    def get(self, key: Hashable) -> V | None:
        """Return the value and mark it as recently used, or return None if it is not cached."""
        value = self._values.get(key)
        if value is not None:
            self._values.move_to_end(key)
        return value

    def put(self, key: Hashable, value: V) -> None:
        """Store a value, evicting the least recently used entry if the cache is full."""
        self._values[key] = value
        self._values.move_to_end(key)
        if len(self._values) > self._size:
            self._values.popitem(last=False)


@dataclass
class Correlator:
    """The state used to deduplicate, aggregate and filter events (upstream's ``EventCorrelator``).

    Attributes:
        similar: The recent messages for each source, object, type and reason.
        seen: The number of occurrences of each event.
        buckets: The spam filter's token bucket for each source, object and type.
    """

    clock: Clock
    names: EventNames
    similar: LRUCache[AggregateRecord] = field(default_factory=LRUCache)
    seen: LRUCache[EventLog] = field(default_factory=LRUCache)
    buckets: LRUCache[TokenBucket] = field(default_factory=LRUCache)


MAX_SIMILAR = 10  # aggregation starts at this many distinct messages
SIMILAR_SECONDS = 600.0  # a longer gap between similar events resets aggregation


def combine(correlator: Correlator, told: Occurrence) -> tuple[Occurrence, Hashable]:
    """Return the event, or the aggregate that replaces it, and its deduplication key."""
    now, group = correlator.clock.time(), (told.about, told.reason)
    record = correlator.similar.get(group)
    if record is None or now - record.last > SIMILAR_SECONDS:
        record = AggregateRecord({}, now)
        correlator.similar.put(group, record)
    record.messages[told.message] = None
    record.last = now
    if len(record.messages) < MAX_SIMILAR:
        return told, (*group, told.message)
    del record.messages[next(iter(record.messages))]
    message = f"(combined from similar events): {told.message}"
    stamp = correlator.clock.timestamp()
    # count() assigns a name on the first occurrence.
    combined = replace(told, message=message, name="", stamp=stamp, combined=True)
    return combined, group


SPAM_BURST = 25  # per source, object and event type
SPAM_QPS = 1 / 300  # one token every five minutes


def count(correlator: Correlator, told: Occurrence, key: Hashable) -> EventLog:
    """Increment the event's count, and return its updated record."""
    before = correlator.seen.get(key)
    if before is None:
        name = told.name or correlator.names.next(told.obj.metadata.name)
        seen = EventLog(1, told.stamp, name)
    else:
        seen = EventLog(before.count + 1, before.since, before.name)
    correlator.seen.put(key, seen)
    return seen


def is_spam(correlator: Correlator, told: Occurrence) -> bool:
    """Return whether the source has exceeded its event rate limit for this object and type."""
    bucket = correlator.buckets.get(told.about)
    if bucket is None:
        bucket = TokenBucket(SPAM_QPS, SPAM_BURST, correlator.clock)
        correlator.buckets.put(told.about, bucket)
    return not bucket.try_accept()


def correlate(correlator: Correlator, told: Occurrence) -> tuple[Occurrence, EventLog] | None:
    """Count an event and return the data to write, or None if the spam filter drops it."""
    told, key = combine(correlator, told)
    seen = count(correlator, told, key)
    return None if is_spam(correlator, told) else (told, seen)


QUEUE_LENGTH = 1000


class EventRecorder:
    """Writes events one at a time in the background, so that ``event`` never blocks.

    Args:
        client: The client that writes the events. They count against its rate limit.
        component: The event source, usually the controller's name.
        rng: The source of jitter for the first retry. Defaults to a generator with a fixed seed.
    """

    def __init__(
        self, client: Client, clock: Clock, component: str, *, rng: random.Random | None = None
    ) -> None:
        self.client, self.clock, self.rng = client, clock, rng or random.Random(0)
        self.component = component
        self.correlator = Correlator(clock, EventNames(clock, component))
        self.waiting: deque[Occurrence] = deque()
        self.busy, self.dropped = False, 0

    def event(self, obj: Object, type: str, reason: str, message: str) -> None:
        """Record an event about ``obj``.

        Args:
            obj: The involved object. Events for cluster-scoped objects are stored in the
                ``default`` namespace.
            type: ``Normal`` or ``Warning``. Any other value raises ``ValueError``.
            reason: A machine-readable reason in UpperCamelCase.
            message: A human-readable description.
        """
        if type not in ("Normal", "Warning"):
            raise ValueError(f"unsupported event type: {type!r}")
        meta, component = obj.metadata, self.component
        about = (component, obj.KIND, meta.namespace, meta.name, meta.uid, obj.API_VERSION, type)
        name = self.correlator.names.next(meta.name)
        submit(self, Occurrence(about, obj, type, reason, message, name, self.clock.timestamp()))


def submit(recorder: EventRecorder, told: Occurrence) -> None:
    """Start writing an event, or queue it if another write is in progress."""
    if recorder.busy:
        if len(recorder.waiting) < QUEUE_LENGTH:
            recorder.waiting.append(told)
        else:
            recorder.dropped += 1
    elif (write := correlate(recorder.correlator, told)) is not None:
        recorder.busy = True
        recorder.clock.spawn(write_all(recorder, *write), name=f"events {recorder.component}")


async def write_all(recorder: EventRecorder, told: Occurrence, seen: EventLog) -> None:
    """Write one event, and then drain the queue."""
    await record_to_sink(recorder, told, seen)
    while recorder.waiting:
        write = correlate(recorder.correlator, recorder.waiting.popleft())
        if write is not None:
            await record_to_sink(recorder, *write)
    recorder.busy = False


MAX_TRIES = 12
RETRY_SECONDS = 10.0


async def record_to_sink(recorder: EventRecorder, told: Occurrence, seen: EventLog) -> None:
    """Write one event. Retry after connection errors, but give up if the server rejects it."""
    for attempt in range(MAX_TRIES):
        if attempt:
            share = recorder.rng.random() if attempt == 1 else 1.0
            await recorder.clock.sleep(RETRY_SECONDS * share)
        try:
            await create_or_patch(recorder, told, seen)
        except StatusError:
            return
        except OSError:
            continue
        return


async def create_or_patch(recorder: EventRecorder, told: Occurrence, seen: EventLog) -> None:
    """Patch the Event if it is a repeat that still exists on the server. Otherwise, create it."""
    event = make_event(recorder.component, told, seen)
    namespace, name = event.metadata.namespace, seen.name
    if seen.count > 1:
        last = f"{told.stamp:%Y-%m-%dT%H:%M:%SZ}"
        patch = {"count": seen.count, "lastTimestamp": last, "message": told.message}
        try:
            await recorder.client.patch(Event, namespace, name, patch, patch_type="strategic")
            return
        except NotFound:
            pass
    await recorder.client.create(event)


def make_event(component: str, told: Occurrence, seen: EventLog) -> Event:
    """Build the Event object to send to the API server."""
    obj, meta = told.obj, told.obj.metadata
    return Event(
        metadata=ObjectMeta(name=seen.name, namespace=meta.namespace or "default"),
        involved_object=ObjectReference(
            kind=obj.KIND,
            namespace=meta.namespace,
            name=meta.name,
            uid=meta.uid,
            api_version=obj.API_VERSION,
            resource_version=meta.resource_version,
        ),
        reason=told.reason,
        message=told.message,
        source=EventSource(component=component),
        first_timestamp=seen.since,
        last_timestamp=told.stamp,
        count=seen.count,
        type=told.type,
        reporting_component="" if told.combined else component,
    )
