"""Health probes, and metrics under the names that controller-runtime uses."""

from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial

from aiohttp import web
from prometheus_client import REGISTRY, Counter, Gauge, Histogram
from prometheus_client.aiohttp import make_aiohttp_handler
from prometheus_client.core import CounterMetricFamily
from prometheus_client.registry import Collector

from . import log
from .client import APIError, Client, Connection, path_of
from .controller import Builder, Controller
from .informer import WATCH_FAILURES, Informers
from .manager import run
from .options import Config, ConfigError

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


async def answer_probe(request: web.Request) -> web.Response:
    """Any answer shows that the checks at startup have passed, and the event loop is running."""
    return web.Response(text="ok")


async def run_monitored(connection: Connection, config: Config, health: str, metrics: str) -> None:
    """Run the manager, and listen on each address that is not "0"."""
    probes = [web.get("/healthz", answer_probe), web.get("/readyz", answer_probe)]
    scrape = [web.get("/metrics", make_aiohttp_handler())]
    async with AsyncExitStack() as cleanup:
        for name, address, routes in ("health-probe", health, probes), ("metrics", metrics, scrape):
            if address == "0":
                continue
            runner = web.AppRunner(web.Application(), access_log=None, shutdown_timeout=1)
            runner.app.add_routes(routes)
            await runner.setup()
            cleanup.push_async_callback(runner.cleanup)
            try:
                host, port = address.rsplit(":", 1)
                await web.TCPSite(runner, host.strip("[]") or None, int(port)).start()
            except (OSError, ValueError, OverflowError) as error:
                cause = error if isinstance(error, OSError) else "it is not HOST:PORT"
                problem = f"--{name}-bind-address: cannot listen on {address!r} ({cause})"
                raise ConfigError(f"{problem}; use a free address such as :8080, or 0") from None
            log.info("Serving %s on port %d", routes[-1].path, runner.addresses[0][1])
        measured = [(partial(build_measured, build), count) for build, count in config.controllers]
        await run(connection, replace(config, controllers=tuple(measured)))
