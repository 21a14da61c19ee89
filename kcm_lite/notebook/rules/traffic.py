"""Record the requests of each manager on their way to the API server."""

import math
import sys
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.registry import key_of
from kcm_lite.client.transport import Watch
from kcm_lite.notebook.guard.lines import Line, running_lines
from kcm_lite.notebook.guard.watchdog import Endless
from kcm_lite.sim.faults.wire import FaultyWire

MAX_REQUESTS = 1500
"""No story needs half of this, so a manager that exceeds it is in a loop."""
WRITES = "create", "update", "patch", "delete"
INVALID = 400, 405, 422


@dataclass
class Sent:
    """A request.

    Attributes:
        manager: The number of the process that has sent it, from 1.
        time: When it was sent.
        lines: The reader's calls that have led to it.
        before: The stored object at that time.
        answered: When the response has arrived.
    """

    manager: int
    time: float
    request: Request
    lines: list[Line]
    before: Object | None
    answered: float = math.inf
    response: Any = None
    error: Exception | None = None

    @property
    def resource(self) -> str:
        return resource_of(self.request.type).name

    @property
    def is_write(self) -> bool:
        return self.request.verb in WRITES


class Invalid(NamedTuple):
    """A request that the API server has rejected because of its content."""

    request: str
    message: str

    def __str__(self) -> str:
        return f"{self.request}: {self.message}"


@dataclass
class Traffic:
    """The requests of all managers in a story.

    Attributes:
        invalid: This also has the requests that could not be decoded, which ``sent`` lacks.
        unreachable: The number of a manager, and a resource for which its requests fail.
    """

    wire: FaultyWire
    sent: list[Sent] = field(default_factory=list)
    invalid: list[Invalid] = field(default_factory=list)
    unreachable: tuple[int, str] | None = None
    is_limited: bool = True

    def record(self, manager: int, request: Request) -> Sent:
        """Add a request, or raise `Endless` if there have been too many."""
        now = self.wire.clock.time()
        if self.is_limited and len(self.sent) >= MAX_REQUESTS:
            recent = Counter(tuple(each.lines) for each in self.sent[-100:])
            problem = f"does not stop: it has sent {len(self.sent):,} requests in {now:.1f} s"
            raise Endless(problem, list(recent.most_common(1)[0][0]))
        objects = self.wire.server.store.tables[request.type].objects
        before = objects.get(key_of(request.namespace, request.name))
        self.sent.append(Sent(manager, now, request, running_lines(sys._getframe()), before))
        return self.sent[-1]

    async def noting_rejections(
        self, send: Callable[..., Awaitable[Any]], method: str, path: str, body: object = None
    ) -> Any:
        """Send a connection's request, and keep a rejection that the manager might swallow."""
        response = await send(method, path, body)
        code = response.get("code")
        if code in INVALID or (method, code) == ("POST", 404):
            self.invalid.append(Invalid(f"{method} {path}", response["message"]))
        return response


@dataclass
class RecordingTransport:
    """One manager's connection to the API server."""

    traffic: Traffic
    manager: int

    async def call(self, request: Request) -> Any:
        wire = self.traffic.wire
        sent = self.traffic.record(self.manager, request)
        try:
            if self.traffic.unreachable == (self.manager, sent.resource):
                await wire.clock.sleep(wire.latency.call)
                raise ConnectionRefusedError("connection refused")
            sent.response = await wire.call(request)
        except (StatusError, OSError) as error:
            sent.error = error
            raise
        finally:
            sent.answered = wire.clock.time()
        return sent.response

    def watch(self, type: type[Object], **options: Any) -> Watch:
        version = options.get("resource_version", "")
        request = Request(verb="watch", type=type, resource_version=version)
        self.traffic.record(self.manager, request)
        return self.traffic.wire.watch(type, **options)
