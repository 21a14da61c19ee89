"""`ControlLoop`, the plumbing that every controller needs, and the context that it is built from.

A controller's build function declares what it reconciles, owns and watches::

    def build(context: ControllerContext) -> Run:
        loop = ControlLoop(context, "task-controller")
        tasks = loop.reconciles(Task)
        pods = loop.owns(Pod)

        async def sync(key: str) -> None: ...

        loop.add_workers(sync, 2)
        return loop.run

See: chapter *Your own controller*; controller-runtime ``pkg/builder``; upstream
``cmd/kube-controller-manager/app`` (ControllerContext).
"""

import random
from collections.abc import Callable, Coroutine, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import Any, Literal, NamedTuple, Protocol, get_args

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import Object, object_key
from kcm_lite.client.cache import last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache, SharedInformer, SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.ratelimit import RateLimiter
from kcm_lite.client.resourcemetrics import NO_METRICS, MetricsClient
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.owners import enqueue_owners
from kcm_lite.reconcile.retry import sync_or_drop
from kcm_lite.reconcile.worker import Sync, start_workers
from kcm_lite.trace import Trace

Run = Callable[[], Coroutine[Any, Any, None]]
"""Starts a controller's workers once its caches have synced."""


@dataclass(frozen=True, slots=True)
class Idle:
    """Returned by a build function when its controller has nothing to do and should not start.

    Attributes:
        reason: The reason shown in the controller manager's list of skipped controllers.
    """

    reason: str

    async def __call__(self) -> None:
        """Do nothing."""


type Sign = Callable[[Mapping[str, str]], str]
"""Creates a signed JSON Web Token from a set of claims."""


type DebugHandler = Callable[[str, Mapping[str, Sequence[str]]], tuple[str, str] | None]
"""Maps a path and query to a content type and body, or to None for an unknown path."""


class Switches(Protocol):
    """The feature gates that determine which Kubernetes version the controllers emulate."""

    def of[T](self, switches: type[T], /) -> T:
        """Return the feature gates of the given type. The defaults match v1.36."""


@dataclass(frozen=True, slots=True)
class MetricsGates:
    """Version differences in the metrics of all controllers. The defaults match v1.36.

    Attributes:
        limiter: The name suffix of each controller's rate limiter gauge, or empty for no gauge. The
            gauge was removed in v1.26 because it was never set.
    """

    limiter: str = ""


METRICS_TODAY = MetricsGates()


@dataclass(frozen=True, slots=True)
class ControllerContext:
    """The dependencies passed to a controller's build function.

    Attributes:
        clock: The real or virtual clock.
        trace: The trace in which the controller records its actions.
        client_for: Creates a client with the given user agent and its own rate limiter.
        informers: The shared informer factory.
        gates: The feature gates.
        rng: The random number generator for jitter.
        settings: Flag values by name.
        metrics: The metrics registry, or None to disable metrics.
        debug_handlers: Debug handlers by controller name. A controller can add its own.
        resource_metrics: The client for pod usage metrics.
        kinds: The kinds that the cluster serves.
        root_ca: Returns the API server's PEM-encoded CA bundle, which may be empty.
        token_signer: Loads the service account private key and returns a signing function, or None
            if there is no key.
    """

    clock: Clock
    trace: Trace | None
    client_for: Callable[[str], Client]
    informers: SharedInformerFactory
    gates: Switches
    rng: random.Random
    settings: Mapping[str, Any] = field(default_factory=dict)
    metrics: Registry | None = None
    debug_handlers: dict[str, DebugHandler] = field(default_factory=dict)
    resource_metrics: MetricsClient = NO_METRICS
    kinds: Kinds = field(default_factory=Kinds)
    root_ca: Callable[[], bytes] = bytes
    token_signer: Callable[[], Sign | None] = lambda: None

    def setting[T](self, flag: str, default: T) -> T:
        """Return a flag's value, or ``default`` if the flag is not in ``settings``."""
        value: T = self.settings.get(flag, default)
        return value


def new_client(context: ControllerContext, agent: str) -> Client:
    """Return a controller's client. Before v1.26, also add a rate limiter gauge that stays at 0."""
    client, ending = context.client_for(agent), context.gates.of(MetricsGates).limiter
    if context.metrics is not None and ending and client.qps > 0:
        owner = agent.replace("-", "_")
        text = f"A metric measuring the saturation of the rate limiter for {owner}"
        context.metrics.gauge(f"{owner}_{ending}", text).with_labels()
    return client


_Event = Literal["add", "update", "delete"]
_EVENTS: tuple[_Event, ...] = get_args(_Event)


class _WorkerPool(NamedTuple):
    queue: RateLimitingQueue[Any]
    sync: Sync[Any]
    size: int
    name: str
    max_retries: int | None


class ControlLoop:
    """Connects a controller's sync function to informers, a work queue and workers.

    Workers start only after the caches have synced. A key is never synced by two workers
    concurrently, and it is requeued with backoff if its sync fails. Declare everything before
    `run` is called; a later declaration raises ``RuntimeError``.

    Args:
        context: The argument of the controller's build function.
        name: The controller's user agent and its name in traces.
        queue: The name of the work queue. Defaults to ``name`` without ``-controller``.
        limiter: Computes the queue's retry delays. The default backs off from 5 ms to 1,000 s.
        event_source: The source component of the controller's events. Defaults to ``name``.
        client: A client to use instead of a new one, such as one with a higher rate limit.

    Attributes:
        name: The controller's name.
        client: The API client, for writes and for reads that must bypass the cache.
        clock: The real or virtual clock.
        trace: The trace of the run, if there is one.
    """

    def __init__(
        self,
        context: ControllerContext,
        name: str,
        *,
        queue: str = "",
        limiter: RateLimiter[str] | None = None,
        event_source: str = "",
        client: Client | None = None,
    ) -> None:
        if not name:
            raise ValueError('a control loop needs a name, such as "backup-controller"')
        self.name = name
        self.client = client or new_client(context, name)
        self.clock = context.clock
        self.trace = context.trace
        self._context = context
        self._queue_name = queue or name.removesuffix("-controller")
        self._limiter = limiter
        self._event_source = event_source or name
        self._reconciled: Cache[Any] | None = None
        self._caches: list[Cache[Any]] = []
        self._pools: list[_WorkerPool] = []
        self._start_hooks: list[Callable[[], object]] = []
        self._started = False

    @cached_property
    def queue(self) -> RateLimitingQueue[str]:
        """The keys that need a sync. A controller that never uses it has no queue metrics."""
        return self.new_queue(self._queue_name, self._limiter)

    @cached_property
    def recorder(self) -> EventRecorder:
        """Records Kubernetes events."""
        return EventRecorder(self.client, self.clock, self._event_source)

    def new_queue[K: Hashable](
        self,
        name: str,
        limiter: RateLimiter[K] | None = None,
        *,
        queue_type: type[RateLimitingQueue[Any]] = RateLimitingQueue,
    ) -> RateLimitingQueue[K]:
        """Return an additional work queue with metrics and tracing, to pass to `add_workers`."""
        metrics = queue_metrics(self._context.metrics, name, self.clock)
        return queue_type(
            name, clock=self.clock, limiter=limiter, trace=self.trace, metrics=metrics
        )

    def informer[O: Object](self, kind: type[O]) -> SharedInformer[O]:
        """Return a kind's shared informer, and make `run` wait for its cache.

        Nothing is enqueued. Use this to read a kind, or to add your own event handlers.
        """
        self._check_not_started()
        if not (isinstance(kind, type) and issubclass(kind, Object)):
            raise TypeError(f"{self.name}: a kind must be a class such as Pod, not {kind!r}")
        informer = self._context.informers.informer(kind)
        self._caches.append(informer)
        return informer

    def reconciles[O: Object](
        self,
        kind: type[O],
        *,
        on: Sequence[_Event] = _EVENTS,
        when: Callable[[O], bool] | None = None,
    ) -> SharedInformer[O]:
        """Enqueue the key of each object of this kind that changes, and return the informer.

        Args:
            kind: The kind whose keys the sync function receives. A loop has only one.
            on: The events to handle: ``add``, ``update`` (which includes resyncs) or ``delete``.
            when: Enqueue an object only if this returns True for its latest state.
        """
        if self._reconciled is not None:
            problem = f"already reconciles {self._reconciled.kind.KIND}"
            raise ValueError(f"{self.name} {problem}; use owns() or watches() for other kinds")

        def enqueue(obj: O, old: O | None) -> None:
            if when is None or when(obj):
                self.queue.add(object_key(obj))

        self._reconciled = informer = self._subscribe(kind, on, enqueue)
        return informer

    def owns[O: Object](self, kind: type[O]) -> SharedInformer[O]:
        """Enqueue the owner of each object of this kind that changes, and return the informer.

        The object's controller reference must match the name and UID of a cached object of the
        reconciled kind. If the reference changes, the previous owner is enqueued too. Resyncs are
        ignored, because the owners have their own.
        """
        if self._reconciled is None:
            raise ValueError(f"{self.name}: call reconciles() with the owner's kind before owns()")
        enqueue = partial(enqueue_owners, self.queue, self._reconciled)
        return self._subscribe(kind, _EVENTS, enqueue, owner=self._reconciled.kind.KIND)

    def watches[O: Object](
        self,
        kind: type[O],
        keys: Callable[[O], str | Iterable[str] | None],
        *,
        on: Sequence[_Event] = _EVENTS,
    ) -> SharedInformer[O]:
        """Enqueue the keys that a change to another kind affects, and return its informer.

        Args:
            kind: The kind to watch.
            keys: Maps an object to one key, several keys or None. For an update, it is called with
                both the old and the new state.
            on: The events to handle, as in `reconciles`.
        """
        self._check_callable("keys", keys)

        def keys_of(obj: O | None) -> Iterable[str]:
            found = None if obj is None else keys(obj)
            return (found,) if isinstance(found, str) else found or ()

        def enqueue(obj: O, old: O | None) -> None:
            for key in dict.fromkeys((*keys_of(old), *keys_of(obj))):
                self.queue.add(key)

        return self._subscribe(kind, on, enqueue)

    def add_workers(
        self,
        sync: Sync[Any],
        count: int = 1,
        *,
        queue: RateLimitingQueue[Any] | None = None,
        name: str = "",
        max_retries: int | None = None,
    ) -> None:
        """Declare the workers that `run` starts for a queue.

        Args:
            sync: An async function that reconciles one key, whose object may no longer exist.
            count: The number of keys that can be synced concurrently.
            queue: A queue from `new_queue`. Defaults to the loop's own queue.
            name: The workers' name in traces. Defaults to the controller's name.
            max_retries: Drop a key after this many failed retries, until its next event. By
                default, a key is retried forever.
        """
        self._check_not_started()
        self._check_callable("sync", sync)
        queue = self.queue if queue is None else queue
        if any(pool.queue is queue for pool in self._pools):
            remedy = "use new_queue() for a second sync function"
            raise ValueError(f'{self.name}: queue "{queue.name}" already has workers; {remedy}')
        self._pools.append(_WorkerPool(queue, sync, count, name or self.name, max_retries))

    def on_start(self, hook: Callable[[], object]) -> None:
        """Call ``hook`` after the workers start. If it is async, it runs as a background task."""
        self._check_not_started()
        self._check_callable("hook", hook)
        self._start_hooks.append(hook)

    async def run(self) -> None:
        """Wait for the caches to sync, start the workers in the background, and return.

        A loop that has declared no kinds waits for all shared informers.
        """
        self._check_not_started()
        if not (self._pools or self._start_hooks):
            raise RuntimeError(f"{self.name} has nothing to run; call add_workers() first")
        self._started = True
        await self._wait_for_caches()
        for queue, sync, size, name, max_retries in self._pools:
            if max_retries is not None:
                sync = partial(sync_or_drop, self, name, queue, sync, max_retries)
            start_workers(queue, sync, size, clock=self.clock, trace=self.trace, controller=name)
        for hook in self._start_hooks:
            if isinstance(task := hook(), Coroutine):
                self.clock.spawn(task, name=f"{self.name}/background")

    def decide(self, key: str, what: str, reason: str, *, subject: str = "") -> None:
        """Record a decision in a detailed trace, so that ``explain`` can show it.

        Args:
            key: The key that is being synced.
            what: The action in a word or two, such as ``create`` or ``wait``.
            reason: Why the controller chose it.
            subject: The affected object as ``Kind/namespace/name``, if it is a different one.
        """
        record_decision(self, self.name, key, what, reason, subject)

    async def _wait_for_caches(self) -> None:
        for cache in self._caches or [*self._context.informers.informers.values()]:
            await cache.processor.synced.wait()

    def _subscribe[O: Object](
        self,
        kind: type[O],
        on: Sequence[_Event],
        enqueue: Callable[[O, O | None], None],
        owner: str = "",
    ) -> SharedInformer[O]:
        """Call ``enqueue`` with an object's latest state and, for an update, its previous one."""
        if not set(on) <= set(_EVENTS):
            raise ValueError(f"{self.name}: on must list events from {_EVENTS}, not {on!r}")
        informer = self.informer(kind)
        informer.add_event_handler(
            (lambda obj, initial: enqueue(obj, None)) if "add" in on else None,
            (lambda old, new: enqueue(new, old)) if "update" in on else None,
            (lambda deleted: enqueue(last_state(deleted), None)) if "delete" in on else None,
            owner=owner,
        )
        return informer

    def _check_not_started(self) -> None:
        if self._started:
            remedy = "declare everything first, and call run() once"
            raise RuntimeError(f"{self.name} has already started; {remedy}")

    def _check_callable(self, argument: str, value: object) -> None:
        if not callable(value):
            raise TypeError(f"{self.name}: {argument} must be a function, not {value!r}")
