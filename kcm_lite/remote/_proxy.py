"""Choose a proxy from ``HTTPS_PROXY``, ``HTTP_PROXY`` and ``NO_PROXY``, as client-go does.

See: ``golang.org/x/net/http/httpproxy``.
"""

from __future__ import annotations

import os
from contextlib import suppress
from ipaddress import ip_address, ip_network

from yarl import URL


def proxy_for(url: URL) -> str | None:
    """Return the proxy for a URL, or None to connect directly, as is always done for loopback."""
    proxy, host = _variable(f"{url.scheme}_proxy"), url.raw_host or ""
    if not proxy or host == "localhost" or _within(host, "127.0.0.0/8") or host == "::1":
        return None
    patterns = _variable("no_proxy").lower().split(",")
    if any(_excludes(pattern.strip(), host, url.port) for pattern in patterns):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _variable(name: str) -> str:
    return os.environ.get(name.upper()) or os.environ.get(name, "")


def _within(host: str, network: str) -> bool:
    with suppress(ValueError):
        return ip_address(host) in ip_network(network, strict=False)
    return False


def _excludes(pattern: str, host: str, port: int | None) -> bool:
    """Match ``*``, a CIDR, or an address or domain with an optional port."""
    if pattern == "*" or _within(host, pattern):
        return True
    name = pattern.removesuffix(f":{port}").strip("[]")
    if name.startswith((".", "*.")):  # only subdomains
        return host.endswith(name.removeprefix("*"))
    return bool(name) and (host == name or host.endswith(f".{name}"))
