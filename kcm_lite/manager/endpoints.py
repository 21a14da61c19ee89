"""The controller manager's HTTPS endpoints: ``/healthz``, ``/metrics`` and ``/configz``.

The manager's own bearer token grants access to every path. On a real API server, other clients are
authenticated and authorized as upstream does it; see ``remote/manager/delegation.py``.
See: k8s.io/apiserver ``pkg/server/healthz``, ``pkg/endpoints/filters``; k8s.io/component-base
``configz``.
"""

import asyncio
import hmac
import json
import ssl
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, field
from fnmatch import fnmatch
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

from kcm_lite.api.errors import StatusError
from kcm_lite.manager.config import SecureServingInfo
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.groups import KubeControllerManagerConfiguration
from kcm_lite.manager.pki import server_tls_context
from kcm_lite.manager.settings import to_versioned
from kcm_lite.manager.users import ANONYMOUS, Authority, User, user_of
from kcm_lite.reconcile.loop import DebugHandler

CONFIGZ = "kubecontrollermanager.config.k8s.io"
TEXT, JSON = "text/plain; charset=utf-8", "application/json"
METRICS = "text/plain; version=0.0.4; charset=utf-8"

type Check = Callable[[], None]


@dataclass
class Endpoints:
    """The data sources and access rules for the HTTPS endpoints.

    Attributes:
        checks: Health checks by name. A failing check raises. Checks can be added later.
        config: The component config.
        metrics: Returns the metrics in Prometheus' text format.
        token: The bearer token that grants full access. If empty, no token is accepted.
        open_paths: Paths that allow anonymous access. A trailing ``*`` matches any suffix.
        debug_handlers: Returns the debug handlers, keyed by controller name.
        tasks: Returns the manager's asyncio tasks.
        reading: A lock that keeps the state from changing while a response is built.
    """

    config: KubeControllerManagerConfiguration
    metrics: Callable[[], str]
    token: str = ""
    open_paths: tuple[str, ...] = ("/healthz", "/readyz", "/livez")
    checks: dict[str, Check] = field(default_factory=dict)
    debug_handlers: Callable[[], Mapping[str, DebugHandler]] = dict
    tasks: Callable[[], Iterable[asyncio.Task[Any]]] = tuple
    reading: AbstractContextManager[Any] = field(default_factory=nullcontext)
    _authority: Authority | None = None
    _gates: FeatureGates = field(default_factory=FeatureGates)


@dataclass(frozen=True)
class Response:
    """An HTTP response."""

    code: int
    body: str
    content_type: str = TEXT


def handle_get(
    endpoints: Endpoints, target: str, authorization: str = "", user: User | None = None
) -> Response:
    """Handle a GET request.

    Args:
        target: The request path and query string.
        authorization: The value of the ``Authorization`` header.
        user: The user that the client certificate names, if there is one.
    """
    url = urlsplit(target)
    try:
        if denial := _deny(endpoints, url.path, authorization, user):
            return denial
    except StatusError, OSError:  # the client may be anonymous, so only the log has the details
        return _status(500, "InternalError", "the API server could not review this request")
    with endpoints.reading:
        return _content(endpoints, url.path, parse_qs(url.query, keep_blank_values=True))


def _deny(endpoints: Endpoints, path: str, header: str, user: User | None) -> Response | None:
    """Return the error response for a client that may not read a path."""
    authority = endpoints._authority
    scheme, _, token = header.partition(" ")
    if scheme.lower() == "bearer":
        token = token.strip()
        if endpoints.token and hmac.compare_digest(token.encode(), endpoints.token.encode()):
            return None
        if user is None and token and authority is not None:
            user = authority.authenticate(token)
        if user is None:
            return _status(401, "Unauthorized", "Unauthorized")
    user = user or ANONYMOUS
    if any(fnmatch(path, pattern) for pattern in endpoints.open_paths):
        return None
    if authority is not None and authority.allows(user, path):
        return None
    return _status(403, "Forbidden", f'forbidden: User "{user.username}" cannot get path "{path}"')


def _content(endpoints: Endpoints, path: str, query: Mapping[str, list[str]]) -> Response:
    if path == "/healthz":
        return healthz(endpoints.checks, "verbose" in query, query.get("exclude", []))
    if path.startswith("/healthz/"):
        return one_check(endpoints.checks, path.removeprefix("/healthz/"))
    if path == "/metrics":
        return Response(200, endpoints.metrics(), METRICS)
    if path == "/configz":
        versioned = external(endpoints.config)
        if not endpoints._gates.since("1.37"):
            del versioned["DisruptionController"]
        return Response(200, json.dumps({CONFIGZ: versioned}), JSON)
    debugging = endpoints.config.generic.debugging.enable_profiling
    if path == "/":
        paths = ["/configz", "/healthz", *(f"/healthz/{n}" for n in endpoints.checks), "/metrics"]
        paths += PROFILES if debugging else ()
        return Response(200, json.dumps({"paths": sorted(paths)}, indent=2), JSON)
    if debugging and path.startswith("/debug/"):
        return debug(endpoints, path, query)
    return NOT_FOUND


NOT_FOUND = Response(404, "404 page not found\n")
CONTROLLERS = "/debug/controllers/"
PROFILES = ("/debug/pprof/", "/debug/pprof/goroutine")


def debug(endpoints: Endpoints, path: str, query: Mapping[str, list[str]]) -> Response:
    """Handle a request for a path under ``/debug/``."""
    if path == PROFILES[0]:
        return Response(200, "\n".join(["goroutine", ""]))
    if path == PROFILES[1]:
        return Response(200, dump(endpoints.tasks()))
    name, slash, rest = path.removeprefix(CONTROLLERS).partition("/")
    handler = endpoints.debug_handlers().get(name) if path.startswith(CONTROLLERS) else None
    found = handler(slash + rest, query) if handler is not None else None
    return NOT_FOUND if found is None else Response(200, found[1], found[0])


def dump(tasks: Iterable[asyncio.Task[Any]]) -> str:
    """Return the stack of every task, the equivalent of upstream's goroutine dump."""
    lines = [f"task {task.get_name()}\n{''.join(stack_frames(task))}" for task in tasks]
    return "\n".join([f"goroutine profile: total {len(lines)}", *lines])


def stack_frames(task: asyncio.Task[Any]) -> Iterator[str]:
    """Yield a task's stack frames, innermost first."""
    frames: list[str] = []
    coro: Any = task.get_coro()
    while (frame := getattr(coro, "cr_frame", None)) is not None:
        file = frame.f_code.co_filename.rpartition("kcm_lite/")[2]
        frames.append(f"    {frame.f_code.co_name} ({file}:{frame.f_lineno})\n")
        coro = getattr(coro, "cr_await", None)
    yield from reversed(frames)


def _status(code: int, reason: str, message: str) -> Response:
    """Return an error response whose body is a Kubernetes Status object."""
    status = {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": message,
        "reason": reason,
        "code": code,
    }
    return Response(code, json.dumps(status, indent=2), JSON)


def healthz(checks: Mapping[str, Check], verbose: bool, exclude: list[str]) -> Response:
    """Run the health checks and report ``ok`` or the failed checks.

    The reasons for failures are withheld, because this endpoint allows anonymous access.
    """
    lines, failed = [], False
    for name, check in checks.items():
        if name in exclude:
            lines.append(f"[+]{name} excluded: ok")
            continue
        try:
            check()
            lines.append(f"[+]{name} ok")
        except Exception:  # any exception means that the check failed
            failed = True
            lines.append(f"[-]{name} failed: reason withheld")
    unknown = [f'"{name}"' for name in exclude if name not in checks]
    if unknown:
        lines.append(
            f"warn: some health checks cannot be excluded: no matches for {', '.join(unknown)}"
        )
    if failed:
        return Response(500, "\n".join([*lines, "healthz check failed", ""]))
    return Response(200, "\n".join([*lines, "healthz check passed", ""]) if verbose else "ok")


def one_check(checks: Mapping[str, Check], name: str) -> Response:
    """Run one health check and report the reason if it fails."""
    if name not in checks:
        return NOT_FOUND
    try:
        checks[name]()
    except Exception as error:  # any exception means that the check failed
        return Response(500, f"internal server error: {error}\n")
    return Response(200, "ok")


def external(config: KubeControllerManagerConfiguration) -> dict[str, Any]:
    """Return the versioned config, serialized as Go would serialize it."""
    versioned = to_versioned(config)
    meta = {"kind": "KubeControllerManagerConfiguration", "apiVersion": f"{CONFIGZ}/v1alpha1"}
    plain: dict[str, Any] = json.loads(json.dumps(versioned, default=str), parse_float=_number)
    return meta | plain


def _number(text: str) -> float:
    """Parse a number, dropping a zero fraction as Go's JSON encoder does."""
    number = float(text)
    return int(number) if number.is_integer() else number


class Server:
    """An HTTPS server that runs in its own thread.

    Args:
        endpoints: The endpoints to serve.
        secure: The serving certificate, bind address and port.

    Raises:
        OSError: The port is in use, or the address does not belong to this host.
    """

    def __init__(self, endpoints: Endpoints, secure: SecureServingInfo) -> None:
        context = server_tls_context(secure.certificate, secure.key)
        if endpoints._authority is not None and endpoints._authority.client_ca:
            context.load_verify_locations(cadata=endpoints._authority.client_ca)
            context.verify_mode = ssl.CERT_OPTIONAL
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # the CA may be an intermediate
        where = (secure.settings.bind_address, secure.settings.bind_port)
        self._server = ThreadingHTTPServer(where, _handler(endpoints))
        self._server.socket = context.wrap_socket(
            self._server.socket, server_side=True, do_handshake_on_connect=False
        )
        self._thread = threading.Thread(
            target=self._server.serve_forever, name="https", daemon=True
        )
        self._thread.start()

    @property
    def port(self) -> int:
        """The port that the server listens on."""
        return int(self._server.server_address[1])

    def close(self) -> None:
        """Stop listening."""
        self._server.shutdown()
        self._server.server_close()
        self._thread.join()


def _handler(endpoints: Endpoints) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        timeout = 10.0

        def handle(self) -> None:
            with suppress(OSError):  # a failed handshake or a disconnect needs no traceback
                super().handle()

        def do_GET(self) -> None:
            user = user_of(self.connection.getpeercert())
            found = handle_get(endpoints, self.path, self.headers.get("Authorization", ""), user)
            body = found.body.encode()
            self.send_response(found.code)
            self.send_header("Content-Type", found.content_type)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("X-Content-Type-Options", "nosniff")
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

        do_HEAD = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            """Suppress the access log."""

    return Handler
