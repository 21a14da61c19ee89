"""Prometheus metric types, and the metrics for work queues, clients and leader election.

See: chapter *The work queue*; upstream ``k8s.io/component-base/metrics``.
"""

import re
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from math import inf, isfinite, isnan
from typing import Any, ClassVar, Protocol

from kcm_lite.clock import Clock


class Counter:
    """A metric whose value only increases."""

    TYPE: ClassVar[str] = "counter"
    __slots__ = ("value",)

    def __init__(self) -> None:
        self.value = 0.0

    def inc(self, amount: float = 1.0) -> None:
        """Add ``amount``.

        Raises:
            ValueError: ``amount`` is negative.
        """
        if amount < 0:
            raise ValueError("a counter cannot decrease")
        self.value += amount

    def samples(self) -> Iterator[tuple[str, str, float]]:
        """Yield a (name suffix, extra label, value) tuple for each sample."""
        yield "", "", self.value


class Gauge:
    """A metric whose value can go up or down."""

    TYPE: ClassVar[str] = "gauge"
    __slots__ = ("value",)

    def __init__(self) -> None:
        self.value = 0.0

    def set(self, value: float) -> None:
        """Set the gauge to ``value``."""
        self.value = value

    def inc(self, amount: float = 1.0) -> None:
        """Add ``amount``, which may be negative."""
        self.value += amount

    def samples(self) -> Iterator[tuple[str, str, float]]:
        """Yield a (name suffix, extra label, value) tuple for each sample."""
        yield "", "", self.value


def escape(text: str) -> str:
    """Escape a help string."""
    return text.replace("\\", "\\\\").replace("\n", "\\n")


def quote(text: str) -> str:
    """Escape a label value."""
    return escape(text).replace('"', '\\"')


def number_text(value: float) -> str:
    """Format a number for the Prometheus text format."""
    if isfinite(value):
        return repr(value).removesuffix(".0")
    return "NaN" if isnan(value) else "+Inf" if value > 0 else "-Inf"


class Histogram:
    """A metric that counts observations in buckets and tracks their sum.

    Args:
        bounds: The buckets' upper bounds, in ascending order. A ``+Inf`` bucket is always added.
    """

    TYPE: ClassVar[str] = "histogram"
    __slots__ = ("bounds", "counts", "sum")

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds = tuple(bounds)
        if list(self.bounds) != sorted(set(self.bounds)):
            raise ValueError(f"bounds must ascend: {self.bounds}")
        self.counts = [0] * (len(self.bounds) + 1)
        self.sum = 0.0

    def observe(self, value: float) -> None:
        """Record one observation."""
        self.counts[bisect_left(self.bounds, value)] += 1
        self.sum += value

    def samples(self) -> Iterator[tuple[str, str, float]]:
        """Yield a (name suffix, extra label, value) tuple for each sample."""
        total = 0
        for bound, number in zip((*self.bounds, inf), self.counts, strict=True):
            total += number
            yield "_bucket", f'le="{number_text(bound)}"', total
        yield "_sum", "", self.sum
        yield "_count", "", total


def exponential_buckets(start: float, factor: float, number: int) -> tuple[float, ...]:
    """Return ``number`` bucket bounds, each ``factor`` times the previous one."""
    bounds = [start]
    while len(bounds) < number:
        bounds.append(bounds[-1] * factor)
    return tuple(bounds)


class Metric(Protocol):
    """A counter, a gauge or a histogram."""

    TYPE: ClassVar[str]

    def samples(self) -> Iterator[tuple[str, str, float]]:
        """Yield a (name suffix, extra label, value) tuple for each sample."""


class Family[M: Metric]:
    """A metric family, with one counter, gauge or histogram per combination of label values."""

    def __init__(self, name: str, help: str, labels: Sequence[str], make: Callable[[], M]) -> None:
        for text in (name, *labels):
            if not re.fullmatch(r"[a-zA-Z_][a-zA-Z0-9_]*", text):
                raise ValueError(f"not a metric or label name: {text!r}")
        self.name, self.help, self.labels = name, help, tuple(labels)
        self._make = make
        self.children: dict[tuple[str, ...], M] = {}

    def with_labels(self, *values: str) -> M:
        """Return the metric with these label values, creating it on first use.

        Raises:
            ValueError: The number of values does not match the number of labels.
        """
        if len(values) != len(self.labels):
            raise ValueError(f"{self.name} has the labels {self.labels}, not {values}")
        if values not in self.children:
            self.children[values] = self._make()
        return self.children[values]

    def definition(self) -> tuple[object, ...]:
        """Return the family's type, help string, label names and bucket bounds."""
        metric = self._make()
        return metric.TYPE, self.help, self.labels, getattr(metric, "bounds", ())

    def expose(self) -> Iterator[str]:
        """Yield the family's lines in the Prometheus text format."""
        kind = self._make().TYPE
        yield f"# HELP {self.name} {escape(self.help)}"
        yield f"# TYPE {self.name} {kind}"
        for values, child in sorted(self.children.items()):
            pairs = zip(self.labels, values, strict=True)
            own = [f'{label}="{quote(text)}"' for label, text in pairs]
            for suffix, extra, value in child.samples():
                labels = ",".join([*own, extra] if extra else own)
                braces = f"{{{labels}}}" if labels else ""
                yield f"{self.name}{suffix}{braces} {number_text(value)}"


class Registry:
    """The collection of metrics that a process exposes."""

    def __init__(self) -> None:
        self._families: dict[str, Family[Any]] = {}

    def counter(self, name: str, help: str, labels: Sequence[str] = ()) -> Family[Counter]:
        """Register a counter, or return the existing one so that queues or clients can share it.

        Raises:
            ValueError: The name is invalid, or is registered with a different definition.
        """
        return self._register(Family(name, help, labels, Counter))

    def gauge(self, name: str, help: str, labels: Sequence[str] = ()) -> Family[Gauge]:
        """Register a gauge. Raises the same errors as `counter`."""
        return self._register(Family(name, help, labels, Gauge))

    def histogram(
        self, name: str, help: str, labels: Sequence[str] = (), *, bounds: Sequence[float]
    ) -> Family[Histogram]:
        """Register a histogram with ascending bounds. Raises the same errors as `counter`."""
        Histogram(bounds)
        return self._register(Family(name, help, labels, lambda: Histogram(bounds)))

    def _register[M: Metric](self, family: Family[M]) -> Family[M]:
        known = self._families.setdefault(family.name, family)
        if known.definition() != family.definition():
            raise ValueError(f"{family.name} is already registered as a different metric")
        return known

    def expose(self) -> str:
        """Return all metrics in the Prometheus text format, sorted by name."""
        lines = [line for _, f in sorted(self._families.items()) for line in f.expose()]
        return "\n".join([*lines, ""])


BOUNDS = exponential_buckets(10e-9, 10, 10)
HELP = {
    "depth": "Current depth of workqueue",
    "adds_total": "Total number of adds handled by workqueue",
    "queue_duration_seconds": "How long in seconds an item stays in workqueue before being "
    "requested.",
    "work_duration_seconds": "How long in seconds processing an item from workqueue takes.",
    "unfinished_work_seconds": "How many seconds of work has done that is in progress and hasn't "
    "been observed by work_duration. Large values indicate stuck threads. One can deduce the "
    "number of stuck threads by observing the rate at which this increases.",
    "longest_running_processor_seconds": "How many seconds has the longest running processor for "
    "workqueue been running.",
    "retries_total": "Total number of retries handled by workqueue",
}
"""Upstream's help strings for the work queue metrics."""


class WorkQueueMetrics:
    """The metric families that all work queues share, labeled by queue name."""

    def __init__(self, registry: Registry, clock: Clock) -> None:
        self.clock = clock
        named = {name: (f"workqueue_{name}", text, ("name",)) for name, text in HELP.items()}
        self.depth = registry.gauge(*named["depth"])
        self.adds = registry.counter(*named["adds_total"])
        self.latency = registry.histogram(*named["queue_duration_seconds"], bounds=BOUNDS)
        self.work = registry.histogram(*named["work_duration_seconds"], bounds=BOUNDS)
        self.unfinished = registry.gauge(*named["unfinished_work_seconds"])
        self.longest = registry.gauge(*named["longest_running_processor_seconds"])
        self.retries = registry.counter(*named["retries_total"])

    def queue(self, name: str) -> MeasuredQueue:
        """Return the metrics recorder for the named queue."""
        return MeasuredQueue(self, name)


def queue_metrics(registry: Registry | None, name: str, clock: Clock) -> MeasuredQueue | None:
    """Return the metrics recorder for the named queue, or None if there is no registry."""
    return None if registry is None else WorkQueueMetrics(registry, clock).queue(name)


class MeasuredQueue:
    """Records one work queue's metrics. Implements `kcm_lite.client.workqueue.QueueMetrics`."""

    def __init__(self, metrics: WorkQueueMetrics, name: str) -> None:
        self._clock, self._adds = metrics.clock, metrics.adds.with_labels(name)
        self._depth = metrics.depth.with_labels(name)
        self._latency = metrics.latency.with_labels(name)
        self._work = metrics.work.with_labels(name)
        self._unfinished = metrics.unfinished.with_labels(name)
        self._longest = metrics.longest.with_labels(name)
        self._retries = metrics.retries.with_labels(name)
        self._added, self._started = dict[Any, float](), dict[Any, float]()

    def add(self, item: Any) -> None:
        """Record that ``item`` was added. The queue does not call this for duplicate adds."""
        self._adds.inc()
        self._depth.inc()
        self._added.setdefault(item, self._clock.time())

    def get(self, item: Any) -> None:
        """Record that a worker started processing ``item``."""
        self._depth.inc(-1.0)
        self._started[item] = now = self._clock.time()
        self._latency.observe(round(now - self._added.pop(item, now), 9))

    def done(self, item: Any) -> None:
        """Record that a worker finished processing ``item``."""
        if item in self._started:
            self._work.observe(round(self._clock.time() - self._started.pop(item), 9))

    def retry(self) -> None:
        """Record that a key was added with a delay."""
        self._retries.inc()

    def update_unfinished_work(self) -> None:
        """Update the total and the longest processing time of the items in progress."""
        ages = [self._clock.time() - started for started in self._started.values()]
        self._unfinished.set(round(sum(ages), 9))
        self._longest.set(round(max(ages, default=0.0), 9))


METHODS = {
    "create": "POST",
    "update": "PUT",
    "patch": "PATCH",
    "delete": "DELETE",
    "deletecollection": "DELETE",
}
CLIENT_BOUNDS = (0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 15.0, 30.0, 60.0)
CLIENT = {
    "requests_total": "Number of HTTP requests, partitioned by status code, method, and host.",
    "request_retries_total": "Number of request retries, partitioned by status code, verb, and "
    "host.",
    "request_duration_seconds": "Request latency in seconds. Broken down by verb, and host.",
    "rate_limiter_duration_seconds": "Client side rate limiter latency in seconds. Broken down by "
    "verb, and host.",
}
"""Upstream's help strings for the client metrics."""


def code_text(code: int) -> str:
    """Return the value of the ``code`` label."""
    return str(code) if code else "<error>"


class ClientMetrics:
    """Records a client's request counts by status code, and its request latencies."""

    def __init__(self, registry: Registry, host: str = "") -> None:
        self._host = host
        name = {key: (f"rest_client_{key}", text) for key, text in CLIENT.items()}
        by, bounds = ("verb", "host"), CLIENT_BOUNDS
        self._requests = registry.counter(*name["requests_total"], ("code", "method", "host"))
        self._retries = registry.counter(*name["request_retries_total"], ("code", *by))
        self._time = registry.histogram(*name["request_duration_seconds"], by, bounds=bounds)
        self._wait = registry.histogram(*name["rate_limiter_duration_seconds"], by, bounds=bounds)

    def request(self, verb: str, code: int) -> None:
        """Count a request. Code 0 means that there was no response."""
        self._requests.with_labels(code_text(code), METHODS.get(verb, "GET"), self._host).inc()

    def retried(self, verb: str, code: int) -> None:
        """Count a request that will be retried."""
        self._retries.with_labels(code_text(code), METHODS.get(verb, "GET"), self._host).inc()

    def throttled(self, verb: str, seconds: float) -> None:
        """Record how long a request waited for the rate limiter."""
        self._wait.with_labels(METHODS.get(verb, "GET"), self._host).observe(seconds)

    def took(self, verb: str, seconds: float) -> None:
        """Record a request's total latency."""
        self._time.with_labels(METHODS.get(verb, "GET"), self._host).observe(seconds)


class ElectionMetrics:
    """Records leader election metrics. Implements `LeaderMetrics` in ``client.leaderelection``."""

    def __init__(self, registry: Registry) -> None:
        note = "'name' is the string used to identify the lease. Please make sure to group by name."
        self._leader = registry.gauge(
            "leader_election_master_status",
            "Gauge of if the reporting system is master of the relevant lease, 0 indicates backup, "
            f"1 indicates master. {note}",
            ("name",),
        )
        self._slow = registry.counter(
            "leader_election_slowpath_total",
            f"Total number of slow path exercised in renewing leader leases. {note}",
            ("name",),
        )

    def leader_on(self, name: str) -> None:
        """Record that this process is the leader."""
        self._leader.with_labels(name).set(1)

    def leader_off(self, name: str) -> None:
        """Record that this process is not the leader."""
        self._leader.with_labels(name).set(0)

    def slowpath_exercised(self, name: str) -> None:
        """Record that the leader had to read the lock before it could renew its lease."""
        self._slow.with_labels(name).inc()
