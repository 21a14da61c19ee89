"""An HTTP implementation of the client's ``Transport``, with a pool of persistent connections.

>>> async with HttpTransport(read_access("kubeconfig")) as transport:       # doctest: +SKIP
...     client = Client(transport, RealClock(), agent="my-controller")
...     pods = (await client.list(Pod, "default")).items

Objects preserve fields that their classes do not define (``unknown_fields``), so an update never
drops data.
"""

import asyncio
import os
import random
import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property, partial
from operator import attrgetter
from typing import Any, Self
from weakref import WeakSet

import aiohttp
import msgspec
from aiohttp.connector import Connection
from yarl import URL

import kcm_lite
from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.errors import Expired, InternalError, NotFound, Unauthorized
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.lookup import NotServed, PartialObject
from kcm_lite.api.meta import Object
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.client.kubeconfig import Access
from kcm_lite.remote.accounts import ServiceAccounts
from kcm_lite.remote.content import accept_header, decode_object, unexpected_response
from kcm_lite.remote.credentials import Credentials, Identity, ssl_context
from kcm_lite.remote.discovery import DiscoveredKinds
from kcm_lite.remote.metrics import HttpMetrics
from kcm_lite.remote.proxy import proxy_for
from kcm_lite.remote.requests import Call, call_of, path_of, selection
from kcm_lite.remote.statuses import error_of
from kcm_lite.remote.watch import HttpWatch, Observer

CONNECTIONS = 32
"""The connection pool size; a larger pool does not pay off. Each watch has its own connection."""

PAGE = 500
"""The page size for list requests."""

WATCH_SECONDS = 300.0
"""The watch timeout, plus up to 100% jitter. The client then resumes where the watch left off."""

ONE_CALL = aiohttp.ClientTimeout(total=75.0, sock_connect=10.0)
"""The request timeout. It exceeds the API server's own timeout of 60 seconds."""

KEEP_ALIVE = {"TCP_KEEPIDLE": 30, "TCP_KEEPINTVL": 10, "TCP_KEEPCNT": 3}
"""The TCP keepalive idle time and probe interval in seconds, and the probe count."""

_NO_CERTIFICATE = Identity()
_MAX_REDIRECTS = 10
_origin = attrgetter("scheme", "raw_host", "port")


def new_socket(address: tuple[Any, ...]) -> socket.socket:
    """Return a socket that uses TCP keepalive to detect a dead peer."""
    family, kind, protocol = address[:3]
    sock = socket.socket(family, kind, protocol)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in KEEP_ALIVE.items():
        if (option := getattr(socket, name, None)) is not None:  # platform-dependent
            sock.setsockopt(socket.IPPROTO_TCP, option, value)
    return sock


class _Connector(aiohttp.TCPConnector):
    """A pool that also closes the connections that it has dropped.

    The pool drops the connection of a stopped watch or a canceled request, and starts its TLS
    shutdown. If the event loop ended before the server's answer, the socket would stay open.
    """

    def __init__(self, limit: int) -> None:
        super().__init__(limit=limit, keepalive_timeout=90.0, socket_factory=new_socket)
        self._encrypted: WeakSet[asyncio.Transport] = WeakSet()

    async def connect(self, *args: Any, **kwargs: Any) -> Connection:
        connection = await super().connect(*args, **kwargs)
        transport = connection.transport
        if transport is not None and transport.get_extra_info("sslcontext"):
            self._encrypted.add(transport)
        return connection

    async def close(self, **kwargs: Any) -> None:
        await super().close(**kwargs)
        for transport in self._encrypted:
            transport.abort()


@contextmanager
def broken() -> Iterator[None]:
    """Translate HTTP client exceptions into the errors that a ``Transport`` may raise."""
    try:
        yield
    except aiohttp.ClientSSLError as error:
        reason = getattr(error, "certificate_error", error)
        raise ConnectionAbortedError(f"TLS: {reason}") from error
    except aiohttp.ClientConnectorError as error:
        number = error.errno or 0  # DNS failures have no system errno
        text = os.strerror(number) if number > 0 else error.strerror
        raise ConnectionRefusedError(text) from error
    except aiohttp.ClientHttpProxyError as error:
        raise ConnectionRefusedError(f"proxy: {error.status} {error.message}") from error
    except (
        aiohttp.ClientConnectionError,
        aiohttp.ClientPayloadError,
        aiohttp.ClientResponseError,
    ) as error:
        if isinstance(error, TimeoutError):
            raise
        raise ConnectionResetError(str(error) or type(error).__name__) from error


class HttpTransport:
    """An HTTP transport to a real API server.

    Args:
        access: The server address and credentials.
        accounts: The service account to use for each user agent; see `ServiceAccounts`.

    Attributes:
        kinds: The kinds that the server serves, from API discovery.
        metrics: The client for the server's metrics APIs.
    """

    def __init__(self, access: Access, accounts: dict[str, str] | None = None) -> None:
        self.access, self.credentials = access, Credentials(access)
        self.accounts = ServiceAccounts(self.ask, accounts or {})
        self.kinds = DiscoveredKinds(self.ask)
        self.metrics = HttpMetrics(self.ask, self.kinds)
        self._sessions: dict[int, aiohttp.ClientSession] = {}  # by connection limit
        self._tls: dict[Identity, ssl.SSLContext | bool] = {}  # by client certificate

    @cached_property
    def _server(self) -> URL:
        return URL(self.access.server)

    @cached_property
    def _proxy(self) -> str | None:
        return proxy_for(self._server, self.access.proxy)

    async def close(self) -> None:
        """Close all connections."""
        for session in self._sessions.values():
            await session.close()

    async def __aenter__(self) -> Self:
        """Return the transport. Its connections are closed when the block exits."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close all connections."""
        await self.close()

    # ---- the transport

    async def call(self, request: Request) -> Any:
        """Send a request and return the response; see ``Transport``."""
        try:
            if request.verb == "list":
                return await self._list(request)
            raw = await self.ask(call_of(request), request.agent)
        except NotFound as error:
            if issubclass(request.type, PartialObject) and quote(request.name) not in error.message:
                resource = resource_of(request.type)
                text = f"the server does not serve {resource.plural} in {resource.api_version}"
                raise NotServed(f"{text}: {error}") from error
            raise
        if "kind" not in raw and "metadata" not in raw:
            raise unexpected_response(msgspec.json.encode(raw))
        if request.verb in ("delete", "deletecollection") or raw.get("kind") == "Status":
            return None
        return self._decode(raw, Scale if request.subresource == "scale" else request.type)

    def watch(
        self,
        type: type[Object],
        *,
        namespace: str = "",
        resource_version: str = "",
        label_selector: Any = None,
        field_selector: Any = None,
        send_initial_events: bool = False,
        client: str = "",
    ) -> HttpWatch:
        """Start a watch; see ``Transport``."""
        seconds = round(WATCH_SECONDS * (1 + random.random()))
        query = {
            "watch": "true",
            "allowWatchBookmarks": "true",
            "timeoutSeconds": str(seconds),
            "resourceVersion": resource_version,
            **selection(label_selector, field_selector),
        }
        if send_initial_events:
            query |= {"sendInitialEvents": "true", "resourceVersionMatch": "NotOlderThan"}
        call = Call("GET", path_of(type, namespace), query, accept=accept_header(type))
        timeout = aiohttp.ClientTimeout(total=seconds + 30.0, sock_connect=10.0)
        begin = partial(self.open, call, client, timeout)
        observe = self._observer(type, client, from_scratch=send_initial_events)
        return HttpWatch(type, begin, broken, self._decode, observe)

    def _observer(self, kind: type[Object], agent: str, *, from_scratch: bool) -> Observer | None:
        """Return the function that receives the objects of a list or a watch in wire format."""
        return None

    def _decode(self, raw: dict[str, Any], kind: type[Object]) -> Object:
        return decode_object(raw, kind)

    # ---- HTTP

    async def ask(self, call: Call, agent: str = "") -> Any:
        """Send an HTTP request and return the parsed JSON response.

        Raises:
            StatusError: The server rejected the request.
            OSError: The server could not be reached.
        """
        body = await _read(await self.open(call, agent, ONE_CALL))
        try:
            return msgspec.json.decode(body, type=dict)
        except msgspec.DecodeError:
            raise unexpected_response(body) from None

    async def open(
        self, call: Call, agent: str, patience: aiohttp.ClientTimeout
    ) -> aiohttp.ClientResponse:
        """Send an HTTP request and return the response without reading its body.

        Raises:
            StatusError: The server rejected the request.
            OSError: The server could not be reached.
        """
        owner = self.accounts.credentials(agent) or self.credentials
        may_retry = True
        while True:
            identity = await owner.get()
            response = await self._follow(call, agent, identity, patience)
            if response.status < 400:
                return response
            error = await _read_error(response)
            if not (may_retry and isinstance(error, Unauthorized) and owner.refused(identity)):
                raise error
            may_retry = False

    async def _follow(
        self, call: Call, agent: str, identity: Identity, timeout: aiohttp.ClientTimeout
    ) -> aiohttp.ClientResponse:
        """Send a request, and follow the redirects that keep its method and its encryption."""
        url = URL(self.access.server + call.path).with_query(call.query)
        for _ in range(_MAX_REDIRECTS + 1):
            response = await self._send(call, url, agent, identity, timeout)
            if not 300 <= response.status < 400:
                return response
            response.release()
            location = response.headers.get("Location", "")
            try:
                target = url.join(URL(location)).with_user(None)
            except ValueError:
                target = URL()
            same_method = call.method == "GET" or response.status in (307, 308)
            if not (location and same_method and target.scheme in (url.scheme, "https")):
                redirect = f"HTTP {response.status} from {call.method} {url.with_query(None)}"
                remedy = "set the server's address in the kubeconfig to the final one"
                raise InternalError(f'cannot follow {redirect} to "{location}"; {remedy}')
            url = target
        raise InternalError(f"{call.method} {call.path}: stopped after {_MAX_REDIRECTS} redirects")

    async def _send(
        self, call: Call, url: URL, agent: str, identity: Identity, timeout: aiohttp.ClientTimeout
    ) -> aiohttp.ClientResponse:
        # Credentials go only to the configured server. A service account uses neither the
        # kubeconfig's impersonation nor its certificate, which the server would prefer to a token.
        trusted = _origin(url) == _origin(self._server)
        own = trusted and self.accounts.credentials(agent) is None
        headers = [*(self.access.headers if own else ()), ("Accept", call.accept)]
        headers.append(("User-Agent", f"{agent or 'kcm-lite'}/{kcm_lite.__version__}"))
        if identity.authorization and trusted:
            headers.append(("Authorization", identity.authorization))
        if call.body is not None:
            headers.append(("Content-Type", call.content_type))
        with broken():
            return await self._session(0 if "watch" in call.query else CONNECTIONS).request(
                call.method,
                url,
                data=call.body,
                headers=headers,
                timeout=timeout,
                ssl=self._context(self._certificate(identity) if own else _NO_CERTIFICATE),
                server_hostname=(trusted and self.access.server_name) or None,
                proxy=self._proxy if trusted else proxy_for(url, self.access.proxy),
                allow_redirects=False,
            )

    def _session(self, connections: int) -> aiohttp.ClientSession:
        """Return the session with the given connection limit, where 0 means unlimited."""
        if connections not in self._sessions:
            omitted = ["Accept-Encoding"] if self.access.disable_compression else []
            self._sessions[connections] = aiohttp.ClientSession(
                connector=_Connector(connections), read_bufsize=2**20, skip_auto_headers=omitted
            )
        return self._sessions[connections]

    def _certificate(self, identity: Identity) -> Identity:
        """Return the client certificate: the one from an exec plugin, or else the kubeconfig's."""
        source = identity if identity.certificate else self.access
        return Identity(certificate=source.certificate, key=source.key)

    def _context(self, certificate: Identity) -> ssl.SSLContext | bool:
        """Return a certificate's TLS context. Connections are never shared between contexts."""
        if certificate not in self._tls:
            if certificate != _NO_CERTIFICATE:  # it supersedes any previous certificate
                self._tls = {k: v for k, v in self._tls.items() if k == _NO_CERTIFICATE}
            self._tls[certificate] = ssl_context(self.access, certificate)
        return self._tls[certificate]

    # ---- lists

    async def _list(self, request: Request) -> ObjectList[Any]:
        """Fetch all pages of a list. If the continue token expires, relist without pagination."""
        call, kind, size = call_of(request), request.type, PAGE
        resource = resource_of(kind)
        head = {"apiVersion": resource.api_version, "kind": resource.kind}
        # A caller that chooses the page or the snapshot gets exactly one response.
        single = bool(request.limit or request.continue_token or request.resource_version)
        items: list[Object] = []
        token = ""
        observe = self._observer(kind, request.agent, from_scratch=True)
        while True:
            query = call.query | ({"limit": str(size)} if size and not single else {})
            query |= {"continue": token} if token else {}
            try:
                raw = await self.ask(call._replace(query=query), request.agent)
            except Expired:
                if not token:
                    raise
                items, token, size = [], "", 0
                continue
            # Do not mistake another kind of response for an empty list.
            if not isinstance(meta := raw.get("metadata"), dict):
                raise unexpected_response(msgspec.json.encode(raw))
            for item in raw.get("items") or ():
                if observe:
                    observe("ADDED", item)
                items.append(self._decode({**item, **head}, kind))
            token = meta.get("continue", "")
            if single or not token:
                version, remaining = meta.get("resourceVersion", ""), meta.get("remainingItemCount")
                return ObjectList(tuple(items), version, token, remaining)


async def _read(response: aiohttp.ClientResponse) -> bytes:
    with broken():
        async with response:
            return await response.read()


async def _read_error(response: aiohttp.ClientResponse) -> Exception:
    """Read an error response and convert it to an exception."""
    body = await _read(response)
    try:
        raw = msgspec.json.decode(body)
    except msgspec.DecodeError:
        raw = body.decode(errors="replace").strip()
    return error_of(response.status, raw, response.headers.get("Retry-After", ""))
