"""Resume the requests of a cluster's transports when their webhooks have answered."""

import asyncio
from collections.abc import Callable
from typing import Any

from kcm_lite.api.request import Request
from kcm_lite.serve.webhooks.dispatch import Webhooks
from kcm_lite.serve.webhooks.exchange import Suspended
from kcm_lite.sim.faults.wire import Answer


class Runner:
    """Runs requests on the cluster's event loop, and calls their webhooks on the real one.

    ``resume`` runs a function on the cluster's event loop.

    Attributes:
        suspended: The requests whose calls `start_calls` has yet to start.
        failed_calls: How many calls have not been answered.
    """

    def __init__(self, webhooks: Webhooks, resume: Callable[[Callable[[], None]], None]) -> None:
        self._webhooks, self._resume = webhooks, resume
        self.suspended: list[tuple[Suspended, Callable[[], None]]] = []
        self.failed_calls = 0
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def waiting(self) -> bool:
        """Whether any request is waiting for a webhook."""
        return bool(self._tasks or self.suspended)

    def run(
        self,
        request: Request,
        reply: asyncio.Future[Any],
        handler: Answer,
        respond: Callable[[Answer], None],
    ) -> None:
        """Handle a request that has arrived through a transport."""
        if not self._webhooks.may_apply(request):
            respond(handler)
            return
        handler = self._webhooks.suspendable(handler, request)

        def attempt() -> None:
            try:
                respond(handler)
            except Suspended as suspended:
                self.suspended.append((suspended, retry))

        def retry() -> None:
            if not reply.cancelled():  # as upstream, a write is dropped if its client is gone
                attempt()

        attempt()

    def start_calls(self) -> None:
        """Call the webhooks of the suspended requests. The real event loop must be running."""
        for each in self.suspended:
            self._tasks.add(task := asyncio.create_task(self._call(*each)))
            task.add_done_callback(self._tasks.discard)
        self.suspended.clear()

    async def _call(self, suspended: Suspended, retry: Callable[[], None]) -> None:
        errors = await suspended.send()
        self.failed_calls += len(errors)
        self._resume(retry)

    async def close(self) -> None:
        """Abandon the requests that are still waiting."""
        for task in self._tasks:
            task.cancel()
        await self._webhooks.client.close()
