"""A simulated cluster for a controller manager that sends JSON requests.

`exchange` translates a request, and `requestbody` passes its body through JSON. `journal` works out
who owns an object's fields, and `programs` restarts a manager after a crash.
"""

import asyncio
import atexit
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple, Self, cast

from kcm_lite.api.codec.wirecache import WireCache
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import WatchClosed
from kcm_lite.apiserver.plugins.chain import enable
from kcm_lite.apiserver.requests import discovery, rest
from kcm_lite.apiserver.requests.external import STRICT_EVENTS
from kcm_lite.apiserver.requests.status import status_of
from kcm_lite.apiserver.requests.url import ParsedRequest, boolean, parse_url
from kcm_lite.apiserver.store import new_bookmark
from kcm_lite.apiserver.transport import Latency, send
from kcm_lite.eventloop import Handle
from kcm_lite.sim.arguments import Duration, seconds_of, warn
from kcm_lite.sim.arguments.rules import checks_arguments
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.engine.fieldowners import FIELD_OWNERS
from kcm_lite.sim.faults.plans import Plan
from kcm_lite.sim.faults.process import Process
from kcm_lite.sim.sandbox.exchange import Exchanges, document_of, find_resource
from kcm_lite.sim.sandbox.journal import Journal
from kcm_lite.sim.sandbox.programs import Program, Programs
from kcm_lite.util.offline import go_offline
from kcm_lite.util.values import plain_arguments

type Json = dict[str, Any]
VERBS = {"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
_LAG = 0.002
_LOGGER = logging.getLogger("controller-manager")


class _Columns(NamedTuple):
    time: float
    identity: str
    method: str
    path: str
    code: int


class SentRequest(_Columns):
    """A request, with the time and the status code of its response. Its path has no query."""

    # Programs unpack the tuple, so these are not among its items, and `_replace` omits them.
    _parsed: ParsedRequest | None = None
    _has_created = False


class Sandbox(Cluster):
    """A `Cluster` in which you supply the controller manager, such as `kcm_lite.mini`.

    ::

        from kcm_lite.mini.manager import run  # or my_manager.manager
        from kcm_lite.mini.options import new_config

        sandbox = Sandbox().start(run, new_config("--kube-api-qps=50"))

    Crashes apply only to that manager, but API faults also apply to the sandbox's own controllers.
    By default, those are a garbage collector and quotas. Once a manager has started, the sandbox
    stays in memory until you call `close`.

    Args:
        lag: The watch lag in seconds. By default, an event arrives before its write's response.
        faults: The faults to inject.
        options: Other arguments of `Cluster`.

    Attributes:
        requests: The requests of all managers, apart from watches.
        log: The time, the manager's identity and the text of each message that a manager logged.
    """

    has_user_manager = True
    _may_elect_leader = True

    @plain_arguments
    @checks_arguments
    def __init__(
        self, *, lag: Duration = _LAG, faults: Iterable[Plan] = (), **options: Any
    ) -> None:
        self._has_rate_limit = "qps" in options or "burst" in options
        if "controllers" not in options:  # otherwise, there may never be another manager
            self._warn_about_rate_limit()
        if "latency" in options and lag != _LAG:
            warn("lag has no effect if you also pass latency; set the latency's watch instead")
        options.setdefault("controllers", ["garbage-collector"])
        options.setdefault("latency", Latency(watch=seconds_of(lag, "lag")))
        self._wire_cache = WireCache()
        super().__init__(**options)
        if set(self.controllers) - {"garbage-collector-controller"}:
            self._has_rate_limit = False  # it has an effect on the controllers that were asked for
        self.ensure_namespace("kube-system")
        enable(self.server.registry, FIELD_OWNERS, STRICT_EVENTS)
        self._journal = Journal(self.server.registry, self.trace)
        self.requests: list[SentRequest] = []
        self._watches: list[SentRequest] = []  # for `missing_permissions`
        self.log: list[tuple[float, str, str]] = []
        self._built_in, self._closing = self.manager, False
        self.manager = self._programs = Programs(self.transport, self.trace, self._start_process)
        for fault in faults:
            self.inject(fault)

    def _warn_about_rate_limit(self) -> None:
        if self._has_rate_limit:
            self._has_rate_limit = False
            warn(
                "qps and burst limit only a sandbox's built-in controllers; to limit your manager, "
                'pass its flags, as in new_config("--kube-api-qps=1", "--kube-api-burst=1")'
            )

    def _observe_as_a_whole(self) -> list[str]:
        self._built_in.kill()
        self._built_in.start()
        if self.manager.alive and self.requests:  # a restart would cost it its Lease
            warn(
                "your manager may replace exported pods, because it observes their owners first; "
                "apply exported objects before you start it"
            )
        return []

    def start(self, main: Callable[..., Awaitable[object]], *args: Any) -> Self:
        """Start ``main(connection, *args)`` as a new process, which also runs after a crash.

        Processes with equal functions and arguments are replicas, of which only one starts again.
        An error that is not caused by the cluster is raised from the method that advances time.

        Raises:
            TypeError: ``main`` is not a function.
        """
        _require_function("start", main)
        _open[self] = None
        self._warn_about_rate_limit()
        self._programs.add(Program(main, args))
        return self

    def close(self) -> None:
        """Stop the managers and the simulation."""
        _open.pop(self, None)
        self._closing = True
        super().close()

    def call(self, function: Callable[..., Awaitable[Any]], *args: Any) -> Any:
        """Advance time until ``function(connection, *args)`` returns, and return its result."""
        _require_function("call", function)
        process = Process(self.clock, self.transport, "user")
        return self.clock.run(self._run(lambda c: function(c, *args), process, "user"))

    def as_dictionary(self, obj: Object) -> Json:
        """Return the fields that a manager receives, because tests compare the two.

        :meta private:
        """
        return self._wire_cache.wire_form(obj)

    def _keep_message(self, identity: str, record: logging.LogRecord) -> None:
        self.log.append((self.now, identity, record.getMessage()))

    def has_only_manager_timers(self) -> bool:
        """Return whether neither the user nor a kubelet has scheduled anything.

        :meta private:
        """
        delivered = self.now + 2 * self.transport.latency.watch  # bookmarks may be on their way
        handles = (timer for _, _, timer in self.clock._timers if isinstance(timer, Handle))
        timers = (timer for timer in handles if timer.when() > delivered)
        is_quiet = all(timer.cancelled() or _running in timer.context for timer in timers)
        return is_quiet and not self.kubelets.has_pending_transitions

    def _start_process(self, program: Program, process: Process, earlier: int) -> None:
        async def live() -> None:
            await self._run(main, process, f"manager-{earlier + 1}")
            self.manager.terminate([process])

        def main(connection: Connection) -> Awaitable[object]:
            return program.main(connection, *program.args)

        process.clock.spawn(live(), name="main")

    async def _run(
        self, main: Callable[[Connection], Awaitable[Any]], process: Process, identity: str
    ) -> Any:
        connection = Connection(self, process, identity)
        _LOGGER.addFilter(_capture)
        _LOGGER.setLevel(_LOGGER.level or logging.INFO)
        _running.set(connection)
        go_offline()
        if observer:
            observer(connection)
        try:
            return await main(connection)
        except ExceptionGroup as group:  # one plain traceback is easier to read
            error: Exception = group
            while isinstance(error, ExceptionGroup):
                error = error.exceptions[0]
            raise error from None


def _require_function(method: str, value: object) -> None:
    if callable(value):
        return
    if asyncio.iscoroutine(value):
        remedy = "pass the function and its arguments, without calling it"
    else:
        remedy = "if a variable in your notebook hides the function, delete it, as in `del run`"
    raise TypeError(
        f"Sandbox.{method} needs a function, but got a value of type {type(value).__name__}; "
        f"{remedy}"
    )


observer: Callable[[Connection], None] | None = None
"""Called when a process starts or sends a request, so that a chapter can name its experiments."""

_open: dict[Sandbox, None] = {}
"""Garbage collection cannot stop a manager quietly, because a TaskGroup awaits its tasks."""


@contextmanager
def closing_sandboxes() -> Iterator[None]:
    """Close the sandboxes whose managers were started in a block."""
    before = set(_open)
    try:
        yield
    finally:
        _close([sandbox for sandbox in _open if sandbox not in before])


def _close(sandboxes: Iterable[Sandbox]) -> None:
    for sandbox in list(sandboxes):
        sandbox.close()


atexit.register(_close, _open)


class Connection:
    """Translates the requests of one process for the simulated API server."""

    def __init__(self, sandbox: Sandbox, process: Process, identity: str) -> None:
        self.sandbox, self.identity, self._process = sandbox, identity, process
        self._exchanges = Exchanges(sandbox.server)

    @property
    def is_alive(self) -> bool:
        return self._process.alive

    def now(self) -> float:
        return self._process.clock.now().timestamp()

    async def request(self, method: str, path: str, body: Json | None = None) -> Json:
        if observer:
            observer(self)
        sandbox = self.sandbox
        parsed = parse_url(method, path)
        is_discovery = method == "GET" and not parsed.plural
        kinds = sandbox.server.kinds
        if is_discovery and (resources := discovery.resource_list(kinds, parsed.api_version)):
            await self._process.clock.sleep(sandbox.transport.latency.call)
            sandbox.requests.append(self._log_entry(parsed, 200))
            return resources
        try:
            async with self._delaying_rejection():
                exchange = self._exchanges.prepare(parsed, body, self.identity)
            reply = await exchange.send(self._process.transport, sandbox._journal)
            response = document_of(reply.found, exchange.info, sandbox.as_dictionary)
        except StatusError as error:
            sandbox.requests.append(self._log_entry(parsed, error.code))
            return status_of(error)
        for warning in reply.warnings:
            _LOGGER.warning("%s %s: %s", method, parsed.path, warning)  # as over HTTP
        sandbox.requests.append(self._log_entry(parsed, reply.code))
        return response

    def _log_entry(self, parsed: ParsedRequest, code: int) -> SentRequest:
        shown = 200 if code < 300 and parsed.verb != "patch" else code  # programs compare with 200
        sent = SentRequest(self.sandbox.now, self.identity, parsed.method, parsed.path, shown)
        sent._parsed = parsed
        sent._has_created = code == 201
        return sent

    @asynccontextmanager
    async def _delaying_rejection(self) -> AsyncIterator[None]:
        """Take a round trip, or a manager that retries immediately would stop the clock."""
        try:
            yield
        except StatusError:
            await self._process.clock.sleep(self.sandbox.transport.latency.call)
            raise

    async def stream(self, path: str) -> AsyncIterator[Json]:
        parsed = parse_url("GET", path)
        self.sandbox._watches.append(self._log_entry(parsed, 200))
        has_bookmarks = boolean(parsed.query, "allowWatchBookmarks")
        store = self.sandbox.server.store
        try:
            async with self._delaying_rejection():
                info = find_resource(self.sandbox.server.kinds, parsed)
                options = (
                    {} if info.name else rest.watch_options(info, parsed.query, store.revision)
                )
            if info.name:  # as on a real server, only a collection can be watched
                yield await self.request("GET", parsed.path)
                return
            kind = info.resource.type
            watch = self._process.transport.watch(kind, client=self.identity, **options)
            # The end follows the events, so a stalled connection does not deliver it either.
            timer = None
            end = new_bookmark(store, store.tables[kind], {})
            if seconds := rest.integer(parsed.query, "timeoutSeconds"):
                delay = seconds if seconds > 0 else self.sandbox.transport.latency.call
                timer = self.sandbox.clock.call_later(delay, send, cast(Any, watch).base, end)
            try:
                while True:
                    for event in await watch.next():
                        if event is end:
                            return
                        if event.type != "BOOKMARK" or has_bookmarks:
                            document = document_of(event.object, info, self.sandbox.as_dictionary)
                            yield {"type": event.type, "object": document}
            finally:
                watch.stop()
                if timer:
                    timer.cancel()
        except StatusError as error:
            yield {"type": "ERROR", "object": status_of(error)}
        except WatchClosed:
            return


_running: ContextVar[Connection] = ContextVar("sandbox")


def current_connection() -> Connection | None:
    """Return the connection of the process whose code is running, if any."""
    return _running.get(None)


def _capture(record: logging.LogRecord) -> bool:
    """Keep a simulated manager's messages, and end the run if one reports a bug."""
    connection = current_connection()
    if connection is None:
        return True
    sandbox = connection.sandbox
    sandbox._keep_message(connection.identity, record)
    if record.exc_info and (error := record.exc_info[1]):
        asyncio.get_running_loop().call_soon(_raise, sandbox, error)
    return False


def _raise(sandbox: Sandbox, error: BaseException) -> None:
    if not sandbox._closing:  # a second report of the bug must not interrupt the cleanup
        raise error
