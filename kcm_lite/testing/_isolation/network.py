"""Find the clusters that the environment points to, and block requests and connections to them."""

from __future__ import annotations

import os
import re
import socket
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from kcm_lite.testing._server.process import served_ports

if TYPE_CHECKING:  # the search for crash bugs works without pytest
    import pytest

_Address = tuple[str, int]
_VARIABLES = (
    "KUBECONFIG",
    "KUBERNETES_MASTER",
    "KUBERNETES_SERVICE_HOST",
    "KUBERNETES_SERVICE_PORT",
)


def cluster_variables() -> dict[str, str]:
    """Return the environment variables that select a cluster."""
    return {k: v for k, v in os.environ.items() if k in _VARIABLES or k.startswith("HELM_KUBE")}


def check_url(url: str) -> None:
    """Raise `RuntimeError` unless the URL belongs to a running served cluster."""
    _check(*_address(url))


def block_configured_servers(patch: pytest.MonkeyPatch) -> None:
    """Block new connections to the API servers that are configured in the current environment.

    This covers the client libraries that we do not patch. Other connections are left alone.
    """
    servers = _configured_servers()
    getaddrinfo, connect = socket.getaddrinfo, socket.socket.connect

    def check(host: Any, port: Any) -> None:
        address = (host.decode() if isinstance(host, bytes) else host, port)
        if address in servers:
            _check(*address)

    def checked_getaddrinfo(host: Any, port: Any, *args: Any, **kwargs: Any) -> Any:
        check(host, port)
        return getaddrinfo(host, port, *args, **kwargs)

    def checked_connect(self: socket.socket, address: Any) -> None:
        if self.family in (socket.AF_INET, socket.AF_INET6):
            check(*address[:2])
        connect(self, address)

    patch.setattr(socket, "getaddrinfo", checked_getaddrinfo)
    patch.setattr(socket.socket, "connect", checked_connect)


def _check(host: str, port: int) -> None:
    if host not in ("127.0.0.1", "localhost") or port not in served_ports:
        # Not an OSError, which clients would retry.
        raise RuntimeError(
            f"kcm_served blocked a request to {host}:{port}, which is not a running served "
            "cluster. Create the client in the test, or in a fixture that requests kcm_served, "
            "from the default kubeconfig."
        )


def _address(url: str) -> _Address:
    parts = urlsplit(url if "://" in url else f"http://{url}")
    return parts.hostname or "", parts.port or (443 if parts.scheme in ("https", "wss") else 80)


def _configured_servers() -> set[_Address]:
    urls = ["https://kubernetes.default.svc"]
    if host := os.environ.get("KUBERNETES_SERVICE_HOST"):
        port = os.environ.get("KUBERNETES_SERVICE_PORT", "")
        urls.append(f"https://[{host}]:{port}" if ":" in host else f"https://{host}:{port}")
    for name in (*os.environ.get("KUBECONFIG", "").split(os.pathsep), "~/.kube/config"):
        path = Path(os.path.expanduser(name))
        with suppress(OSError):
            # No YAML parser: a kubeconfig that ours rejects may still work with other clients.
            text = path.read_text("utf-8", "replace") if path.is_file() else ""
            urls += re.findall(r"""\bserver["']?:\s*["']?([^\s"',}]+)""", text)
    servers = set()
    for url in urls:
        with suppress(ValueError):
            servers.add(_address(url))
    return servers
