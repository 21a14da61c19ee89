"""Time limits and logging, for a controller that runs unattended."""

import asyncio

from . import log
from .client import Client
from .controller import Builder, Controller
from .informer import Informers
from .objects import Object

SYNC_TIMEOUT = 60  # seconds
MAX_BACKOFF = 30  # seconds; no event tells us when someone else's object is out of the way


class LoggingClient(Client):
    """Logs the requests of another client, but no bodies, which could be Secrets."""

    def __init__(self, inner: Client) -> None:
        super().__init__(inner.connection)
        self.inner = inner

    async def send(self, method: str, path: str, body: Object | None = None) -> Object:
        """Send a request, and log it if it succeeds. The worker logs a failure."""
        response = await self.inner.send(method, path, body)
        write_log = log.debug if method == "GET" or "dryRun=" in path else log.info
        write_log("%s %s", method, path.partition("?")[0])
        return response


def supervised(build: Builder) -> Builder:
    """Return a builder for the same controller, with time limits and logging."""

    def build_supervised(client: Client, informers: Informers) -> Controller:
        controller = build(LoggingClient(client), informers)
        controller.queue.max_delay = min(controller.queue.max_delay, MAX_BACKOFF)
        sync = controller.sync

        async def sync_with_timeout(controller: Controller, key: str) -> None:
            log.debug("Syncing %s %s", controller.kind, key)
            try:
                async with asyncio.timeout(SYNC_TIMEOUT) as timeout:
                    await sync(controller, key)
            except TimeoutError:
                if timeout.expired():
                    raise TimeoutError(f"cancelled after {SYNC_TIMEOUT} s") from None
                raise

        controller.sync = sync_with_timeout
        return controller

    return build_supervised
