"""Find the clusters that the environment points to, and block requests and connections to them."""

import os
import re
import socket
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch
from urllib.parse import urlsplit

from kcm_lite.testing.server.process import served_ports

type Check = Callable[[str, int], None]
"""Raises an error if a client must not reach a host and port: no OSError, which it would retry."""

type _Address = tuple[str, int]
_VARIABLES = (
    "KUBECONFIG",
    "KUBERNETES_MASTER",
    "KUBERNETES_SERVICE_HOST",
    "KUBERNETES_SERVICE_PORT",
)


def cluster_variables() -> dict[str, str]:
    """Return the environment variables that select a cluster."""
    return {k: v for k, v in os.environ.items() if k in _VARIABLES or k.startswith("HELM_KUBE")}


def require_served(host: str, port: int) -> None:
    """Raise `RuntimeError` unless the address belongs to a running served cluster."""
    if not _is_served(host, port):
        raise RuntimeError(
            f"kcm_served blocked a request to {host}:{port}, which is not a running served "
            "cluster. Create the client in the test, or in a fixture that requests kcm_served, "
            "from the default kubeconfig."
        )


def rejecting_own_clusters(reason: str) -> Check:
    """Return a check that rejects the API servers that are configured in the current environment.

    It accepts one of them again if the caller puts it into ``KUBECONFIG``.
    """
    own = _configured_servers()

    def check(host: str, port: int) -> None:
        if (host, port) not in own or _is_served(host, port):
            return
        if (host, port) not in _servers_in(os.environ.get("KUBECONFIG", "").split(os.pathsep)):
            raise RuntimeError(f"kcm-lite blocked a request to {host}:{port}. {reason}")

    return check


def block_configured_servers(patches: ExitStack, check_server: Check) -> None:
    """Check new connections to the API servers that are configured in the current environment.

    This covers the client libraries that we do not patch. Other connections are left alone.
    """
    servers = _configured_servers()
    getaddrinfo, connect = socket.getaddrinfo, socket.socket.connect

    def check(host: Any, port: Any) -> None:
        address = (host.decode() if isinstance(host, bytes) else host, port)
        if address in servers:
            check_server(*address)

    def checked_getaddrinfo(host: Any, port: Any, *args: Any, **kwargs: Any) -> Any:
        check(host, port)
        return getaddrinfo(host, port, *args, **kwargs)

    def checked_connect(self: socket.socket, address: Any) -> None:
        if self.family in (socket.AF_INET, socket.AF_INET6):
            check(*address[:2])
        connect(self, address)

    patches.enter_context(patch.object(socket, "getaddrinfo", checked_getaddrinfo))
    patches.enter_context(patch.object(socket.socket, "connect", checked_connect))


def _is_served(host: str, port: int) -> bool:
    return host in ("127.0.0.1", "localhost") and port in served_ports


def address_of(url: str) -> _Address:
    """Return the host and the port of a URL."""
    parts = urlsplit(url if "://" in url else f"http://{url}")
    return parts.hostname or "", parts.port or (443 if parts.scheme in ("https", "wss") else 80)


def _configured_servers() -> set[_Address]:
    urls = ["https://kubernetes.default.svc"]
    if host := os.environ.get("KUBERNETES_SERVICE_HOST"):
        port = os.environ.get("KUBERNETES_SERVICE_PORT", "")
        urls.append(f"https://[{host}]:{port}" if ":" in host else f"https://{host}:{port}")
    kubeconfigs = (*os.environ.get("KUBECONFIG", "").split(os.pathsep), "~/.kube/config")
    return _addresses(urls) | _servers_in(kubeconfigs)


def _servers_in(kubeconfigs: Iterable[str]) -> set[_Address]:
    urls = []
    for name in kubeconfigs:
        path = Path(os.path.expanduser(name))
        with suppress(OSError):
            # No YAML parser: a kubeconfig that ours rejects may still work with other clients.
            text = path.read_text("utf-8", "replace") if path.is_file() else ""
            urls += re.findall(r"""\bserver["']?:\s*["']?([^\s"',}]+)""", text)
    return _addresses(urls)


def _addresses(urls: Iterable[str]) -> set[_Address]:
    servers = set()
    for url in urls:
        with suppress(ValueError):
            servers.add(address_of(url))
    return servers
