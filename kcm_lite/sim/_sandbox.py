"""A simulated cluster for a controller manager that sends JSON requests."""

from __future__ import annotations

import asyncio
import atexit
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple, Self, cast
from urllib.parse import parse_qsl

from kcm_lite._offline import go_offline
from kcm_lite.api._codec.serial import convert, decode, encode
from kcm_lite.api._codec.wire import read_object
from kcm_lite.api._kinds.conversion import from_storage_version, to_storage_version
from kcm_lite.api.errors import BadRequest, NotFound, StatusError
from kcm_lite.api.meta import DeleteOptions, Object
from kcm_lite.api.request import ObjectList, Request, WatchClosed
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.selectors import SelectorError, parse_selector
from kcm_lite.apiserver._plugins.chain import enable
from kcm_lite.apiserver.registry import key_of
from kcm_lite.apiserver.store import new_bookmark
from kcm_lite.apiserver.transport import Latency, send
from kcm_lite.eventloop import Handle
from kcm_lite.sim._arguments import Duration, seconds_of, warn
from kcm_lite.sim._fieldowners import FIELD_OWNERS
from kcm_lite.sim._requestbody import as_received
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults._runtime.plans import Plan
from kcm_lite.sim.faults.process import ManagerProcess, Process
from kcm_lite.trace import Trace

Json = dict[str, Any]
VERBS = {"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
_PARAMETERS = {
    "GET": ["labelSelector"],
    "POST": ["fieldManager", "dryRun"],
    "PUT": ["fieldManager", "dryRun"],
    "PATCH": ["fieldManager", "dryRun", "force"],
}
_LAG = 0.002
_LOGGER = logging.getLogger("controller-manager")


class SentRequest(NamedTuple):
    """A request, with the time and the status code of its response. Its path has no query."""

    time: float
    identity: str
    method: str
    path: str
    code: int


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
        super().__init__(**options)
        if set(self._controllers) - {"garbage-collector-controller"}:
            self._has_rate_limit = False  # it has an effect on the controllers that were asked for
        self.ensure_namespace("kube-system")
        enable(self.server.registry, FIELD_OWNERS)
        self.requests: list[SentRequest] = []
        self.log: list[tuple[float, str, str]] = []
        self._main: Callable[[Connection], Awaitable[object]]
        self._built_in, self._closing = self.manager, False
        self.manager = ManagerProcess(self.transport, self.trace, self._start_process)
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

        An error that is not caused by the cluster is raised from the method that advances time.

        Raises:
            TypeError: ``main`` is not a function.
        """
        _require_function("start", main)
        self._main = lambda connection: main(connection, *args)
        _open[self] = None
        self._warn_about_rate_limit()
        self.manager.start()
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

    def _keep_message(self, identity: str, record: logging.LogRecord) -> None:
        self.log.append((self.now, identity, record.getMessage()))

    def _has_only_manager_timers(self) -> bool:
        """Return whether neither the user nor a kubelet has scheduled anything."""
        delivered = self.now + 2 * self.transport.latency.watch  # bookmarks may be on their way
        handles = (timer for _, _, timer in self.clock._timers if isinstance(timer, Handle))
        timers = (timer for timer in handles if timer.when() > delivered)
        is_quiet = all(timer.cancelled() or _running in timer.context for timer in timers)
        return is_quiet and self.kubelets._transitions.is_empty

    def _start_process(self, process: Process, trace: Trace, earlier: int) -> None:
        async def live() -> None:
            await self._run(main, process, f"manager-{earlier + 1}")
            self.manager.kill([process])

        main = self._main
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

    @property
    def is_alive(self) -> bool:
        return self._process.alive

    def now(self) -> float:
        return self._process.clock.now().timestamp()

    async def request(self, method: str, path: str, body: Json | None = None) -> Json:
        if observer:
            observer(self)
        code = 200
        try:
            request = self._parse(method, path, body)
            objects = self.sandbox.server.store.tables[request.type].objects
            if (
                request.patch_type == "apply"
                and key_of(request.namespace, request.name) not in objects
            ):
                code = 201
            response = _encode(await self._process.transport.call(request), request)
        except StatusError as error:
            response, code = _failure(error), error.code
        sent = SentRequest(self.sandbox.now, self.identity, method, path.partition("?")[0], code)
        self.sandbox.requests.append(sent)
        return response

    async def stream(self, path: str) -> AsyncIterator[Json]:
        path, _, query = path.partition("?")
        parameters = dict(parse_qsl(query))
        has_bookmarks = parameters.get("allowWatchBookmarks") == "true"
        try:
            request, selector = self._parse("GET", path, None), _label_selector(parameters)
            watch = self._process.transport.watch(
                request.type,
                namespace=request.namespace,
                resource_version=parameters.get("resourceVersion", ""),
                label_selector=selector,
                client=self.identity,
            )
            # The end follows the events, so a stalled connection does not deliver it either.
            store, timer = self.sandbox.server.store, None
            end = new_bookmark(store, store.tables[request.type], {})
            if seconds := _timeout(parameters.get("timeoutSeconds", "0")):
                timer = self.sandbox.clock.call_later(seconds, send, cast(Any, watch).base, end)
            try:
                while True:
                    for event in await watch.next():
                        if event is end:
                            return
                        if event.type != "BOOKMARK" or has_bookmarks:
                            yield {"type": event.type, "object": _encode(event.object, request)}
            finally:
                watch.stop()
                if timer:
                    timer.cancel()
        except StatusError as error:
            yield {"type": "ERROR", "object": _failure(error)}
        except WatchClosed:
            return

    def _parse(self, method: str, path: str, body: Json | None) -> Request:
        path, _, query = path.partition("?")
        parameters = dict(parse_qsl(query))
        sent = as_received(f"{method} {path}", body, is_yaml="force" in parameters)
        unsupported = [name for name in parameters if name not in _PARAMETERS.get(method, ())]
        if unsupported or method not in VERBS:
            subject = f"the parameter {unsupported[0]}" if unsupported else "this method"
            raise BadRequest(
                f"{method} {path}: the sandbox does not support {subject}; use kcm-lite serve"
            )
        if (dry_run := parameters.get("dryRun", "All")) != "All":
            raise BadRequest(f'dryRun: got "{dry_run}", want "All"')
        root, *parts = path.strip("/").split("/")
        length = 1 if root == "api" else 2
        version, parts = "/".join(parts[:length]), parts[length:]
        namespace = ""
        if len(parts) > 2 and parts[0] == "namespaces" and parts[2] not in ("status", "finalize"):
            _, namespace, *parts = parts
        plural, name, subresource, *_ = [*parts, "", "", ""]
        resource = self.sandbox.server.kinds.at(version, plural)
        if resource is None:
            raise NotFound(f"the server has no resource at {path}")
        if namespace and not resource.namespaced:
            raise NotFound(
                f"the server could not find the requested resource at {path}, because {plural} "
                "are cluster-scoped; remove the namespace"
            )
        verb, details = VERBS[method], dict[str, Any]()
        body = to_storage_version(resource, version, sent)
        if verb in ("create", "update"):
            details["body"] = decode(body, resource.type)
            for warning in read_object(body, resource.type, "Warn", version)[1]:
                _LOGGER.warning("%s %s: %s", method, path, warning)  # as over HTTP
            name = name or details["body"].metadata.name
        elif "force" in parameters:  # a connection has no content type, and only apply has force
            force = parameters["force"].lower() not in ("0", "false")
            details = {"body": body, "patch_type": "apply", "force": force}
        elif verb == "patch":
            details = {"body": body, "patch_type": "merge"}
        elif verb == "delete":
            details["options"] = convert(body or {}, DeleteOptions)
        return Request(
            verb="list" if verb == "get" and not name else verb,
            type=resource.type,
            namespace=namespace,
            name=name,
            subresource=subresource,
            agent=self.identity,
            api_version="" if version == resource.api_version else version,
            field_manager=parameters.get("fieldManager", ""),
            dry_run="dryRun" in parameters,
            label_selector=_label_selector(parameters),
            **details,
        )


def _label_selector(parameters: dict[str, str]) -> object:
    try:
        return parse_selector(text) if (text := parameters.get("labelSelector")) else None
    except SelectorError as error:
        raise BadRequest(str(error)) from None


def _timeout(text: str) -> int:
    if not text.isdecimal():
        raise BadRequest(f'timeoutSeconds: got "{text}", want a whole number of seconds')
    return int(text)


def _encode(result: object, request: Request) -> Json:
    if isinstance(result, ObjectList):
        items = [_encode(item, request) for item in result.items]
        return {"metadata": {"resourceVersion": result.resource_version}, "items": items}
    if not isinstance(result, Object):
        return {"status": "Success"}
    return from_storage_version(resource_of(request.type), request.api_version, encode(result))


def _failure(error: StatusError) -> Json:
    details = {"reason": error.reason, "code": error.code, "message": error.message}
    return {"kind": "Status", "status": "Failure", **details}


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
