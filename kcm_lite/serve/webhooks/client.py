"""Decide whether a webhook may be called, and send it a review over HTTPS.

Any client can register a webhook, so the server connects only to loopback addresses. It resolves
no names, uses no proxy and follows no redirects. See: k8s.io/apiserver ``pkg/util/webhook``.
"""

from __future__ import annotations

import asyncio
import os
import posixpath
import ssl
from base64 import b64decode
from collections.abc import Mapping
from functools import lru_cache
from ipaddress import ip_address
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import urlsplit

from kcm_lite.api.golang import quote

if TYPE_CHECKING:  # a real-time cluster must be importable without the serve extra
    import aiohttp

type Services = Mapping[str, int]
"""The local ports of Services, by ``namespace/name``."""

LOCALHOST = "127.0.0.1"
MAX_RESPONSE_BYTES = 8 << 20
"""The limit on a response, in addition to twice the request's size, as a list can be large."""

_UNKNOWN_AUTHORITY = (7, 18, 19, 20, 21)  # OpenSSL's codes for a chain without a trusted root


class CallError(Exception):
    """A webhook did not answer, or its answer is malformed."""

    context = "failed to call webhook"


class Endpoint(NamedTuple):
    """Where to call a webhook.

    Attributes:
        address: A loopback IP address and a port.
        server_name: The name or address that the certificate must be valid for.
        url: The URL as a real API server shows it in messages.
    """

    address: str
    path: str
    server_name: str
    ca_bundle: str
    url: str


def endpoint_of(config: Mapping[str, Any], services: Services) -> Endpoint | None:
    """Return the endpoint of a ``clientConfig``, or None if it is not on this machine."""
    bundle = config.get("caBundle") or ""
    if service := config.get("service"):
        if (port := services.get(f"{service['namespace']}/{service['name']}")) is None:
            return None
        name = f"{service['name']}.{service['namespace']}.svc"
        path = _clean(service.get("path") or "")
        url = f"https://{name}:{service.get('port') or 443}{path}"
        return Endpoint(f"{LOCALHOST}:{port}", path, name, bundle, url)
    try:
        parts = urlsplit(config.get("url") or "")
        name, port = parts.hostname or "", parts.port or 443
        address = ip_address(LOCALHOST if name == "localhost" else name)
    except ValueError:
        return None
    if not (address.is_loopback if address.version == 4 else str(address) == "::1"):
        return None
    host, path = str(address) if address.version == 4 else f"[{address}]", _clean(parts.path)
    return Endpoint(f"{host}:{port}", path, name, bundle, f"https://{parts.netloc}{path}")


def _clean(path: str) -> str:
    """Return an absolute path without extra slashes, as client-go does. envtest's URLs have one."""
    return posixpath.normpath(f"/{path.lstrip('/')}")


@lru_cache(maxsize=64)
def _tls_context(ca_bundle: str, server_name: str) -> ssl.SSLContext:
    """Return a context for each name, so that pooled connections are not shared between names."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.hostname_checks_common_name = False
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # as in Go, any certificate can be a root
    try:
        if ca_bundle:
            context.load_verify_locations(cadata=b64decode(ca_bundle).decode("ascii", "ignore"))
        else:
            context.load_default_certs()
    except ssl.SSLError, ValueError:
        problem = "unable to load root certificates: unable to parse bytes as PEM block"
        raise CallError(problem) from None
    return context


class WebhookClient:
    """Sends reviews, and keeps the connections open for later ones."""

    def __init__(self) -> None:
        self._session: aiohttp.ClientSession | None = None

    async def close(self) -> None:
        """Close the connections."""
        if self._session is not None:
            await self._session.close()

    async def post(self, endpoint: Endpoint, body: bytes, timeout: int) -> bytes:
        """Send a review, and return the body of the response within ``timeout`` seconds.

        Raises:
            CallError: The call failed. The message follows that of a real API server.
        """
        import aiohttp

        query = f"?timeout={timeout}s"
        try:
            async with asyncio.timeout(timeout):
                return await self._post(endpoint, query, body)
        except TimeoutError:
            problem = "context deadline exceeded"
        except aiohttp.ClientConnectorCertificateError as error:
            cause: Any = error.certificate_error
            unknown = cause.verify_code in _UNKNOWN_AUTHORITY
            why = "certificate signed by unknown authority" if unknown else cause.verify_message
            problem = f"tls: failed to verify certificate: x509: {why}"
        except aiohttp.ClientSSLError as error:
            problem = f"tls: {error.os_error}"
        except aiohttp.ClientConnectorError as error:
            why = os.strerror(error.errno).lower() if error.errno else "connection closed"
            problem = f"dial tcp {endpoint.address}: connect: {why}"
        except aiohttp.ServerDisconnectedError:
            problem = "EOF"
        except (aiohttp.ClientError, OSError, ValueError) as error:
            problem = str(error)[:1000]
        raise CallError(f"Post {quote(endpoint.url + query)}: {problem}")

    async def _post(self, endpoint: Endpoint, query: str, body: bytes) -> bytes:
        import aiohttp

        self._session = self._session or aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0),  # a slow webhook must not delay the others
            cookie_jar=aiohttp.DummyCookieJar(),
            headers={"Content-Type": "application/json", "Accept": "application/json, */*"},
            skip_auto_headers=["Accept-Encoding"],
            auto_decompress=False,
            trust_env=False,
        )
        async with self._session.post(
            f"https://{endpoint.address}{endpoint.path}{query}",
            data=body,
            ssl=_tls_context(endpoint.ca_bundle, endpoint.server_name),
            server_hostname=endpoint.server_name,
            allow_redirects=False,
        ) as response:
            received, limit = bytearray(), MAX_RESPONSE_BYTES + 2 * len(body)
            async for chunk in response.content.iter_any():
                received += chunk
                if len(received) > limit:
                    raise CallError(f"the response is larger than {limit} bytes")
        if not 200 <= response.status <= 206:
            raise CallError(_http_error(response.status, received[:2048].decode(errors="replace")))
        return bytes(received)


def _http_error(code: int, text: str) -> str:
    if code == 404:
        return "the server could not find the requested resource"
    if code >= 500:
        text = quote(text.strip())
        return f"an error on the server ({text}) has prevented the request from succeeding"
    note = "kcm-lite follows no redirects" if 300 <= code < 400 else text.strip()
    return f"the server responded with the status code {code}: {note}"
