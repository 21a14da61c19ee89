"""Metrics under the names that controller-runtime uses."""

from collections import defaultdict
from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial

from aiohttp import web
from prometheus_client import REGISTRY, Counter, Gauge, Histogram
from prometheus_client.aiohttp import make_aiohttp_handler
from prometheus_client.core import CounterMetricFamily
from prometheus_client.registry import Collector

from .client import APIError, Client, Connection, path_of
from .controller import Builder, Controller
from .informer import WATCH_FAILURES, Informer, Informers
from .manager import run
from .options import Config
from .probes import listen

SYNCS = Counter("controller_runtime_reconcile_total", "Finished syncs", ["controller", "result"])
ERRORS = Counter("controller_runtime_reconcile_errors_total", "Failed syncs", ["controller"])
TIME = Histogram("controller_runtime_reconcile_time_seconds", "Sync duration", ["controller"])
DEPTH = Gauge("workqueue_depth", "Keys that are waiting for a worker", ["controller", "name"])


class WatchErrors(Collector):
    """Publishes the failures that the informers have counted."""

    def __init__(self) -> None:
        self.paths: dict[str, str] = {}  # by kind

    def collect(self) -> Iterator[CounterMetricFamily]:
        """Answer a scrape."""
        name, meaning = "informer_watch_errors_total", "Failed lists and watches"
        family = CounterMetricFamily(name, meaning, labels=["kind"])
        for kind, path in list(self.paths.items()):
            family.add_metric([kind], WATCH_FAILURES[path])
        yield family


WATCH_ERRORS = WatchErrors()
REGISTRY.register(WATCH_ERRORS)


def start_at_zero(controller: Controller) -> None:
    """Create a controller's series. Prometheus sees no increase in the first value of a series."""
    name = controller.kind.lower()
    for result in "success", "error", "requeue":
        SYNCS.labels(name, result)
    ERRORS.labels(name)
    TIME.labels(name)
    DEPTH.labels(name, name)
    WATCH_ERRORS.paths |= {kind: path_of(kind) for kind in controller.informers}


def build_measured(build: Builder, client: Client, informers: Informers) -> Controller:
    """Build a controller that updates the metrics."""
    controller = build(client, informers)
    start_at_zero(controller)
    name, sync = controller.kind.lower(), controller.sync
    errors, duration = ERRORS.labels(name), TIME.labels(name)
    DEPTH.labels(name, name).set_function(controller.queue.ready.qsize)

    async def measured_sync(controller: Controller, key: str) -> None:
        try:
            with duration.time():
                await sync(controller, key)
        except Exception as error:
            is_routine = isinstance(error, APIError) and error.reason == "Conflict"
            SYNCS.labels(name, "requeue" if is_routine else "error").inc()
            errors.inc(0 if is_routine else 1)
            raise
        SYNCS.labels(name, "success").inc()

    controller.sync = measured_sync
    return controller


async def run_monitored(connection: Connection, config: Config, address: str) -> None:
    """Run the manager, and serve its metrics."""
    informers: Informers = defaultdict(Informer)
    for build, _ in config.controllers:  # a standby has the series too
        start_at_zero(build(Client(connection), informers))

    async with AsyncExitStack() as cleanup:
        await listen("metrics", address, [web.get("/metrics", make_aiohttp_handler())], cleanup)
        measured = [(partial(build_measured, build), count) for build, count in config.controllers]
        await run(connection, replace(config, controllers=tuple(measured)))
