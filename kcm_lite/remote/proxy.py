"""Choose a proxy from ``HTTPS_PROXY``, ``HTTP_PROXY`` and ``NO_PROXY``, as client-go does.

See: ``golang.org/x/net/http/httpproxy``.
"""

import os

from yarl import URL

from kcm_lite.api.codec.addresses import parse_cidr, parse_ip


def proxy_for(url: URL, configured: str = "") -> str | None:
    """Return the proxy for a URL, or None to connect directly.

    Args:
        configured: The kubeconfig's proxy, which takes precedence over the environment.

    Raises:
        ConnectionRefusedError: The proxy does not speak HTTP.
    """
    proxy = configured or _from_environment(url)
    if proxy and (scheme := proxy.partition("://")[0].lower()) not in ("http", "https"):
        source = "proxy-url" if configured else f"{url.scheme.upper()}_PROXY"
        remedy = "use an http:// or https:// proxy"
        raise ConnectionRefusedError(f"{source}: {scheme} proxies are not supported; {remedy}")
    return proxy


def _from_environment(url: URL) -> str | None:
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
    address, cidr = parse_ip(host), parse_cidr(network)
    if cidr is None:  # a single address, or a domain
        return address is not None and address == parse_ip(network)
    return address is not None and address in cidr.network


def _excludes(pattern: str, host: str, port: int | None) -> bool:
    """Match ``*``, a CIDR, or an address or domain with an optional port."""
    if pattern == "*" or _within(host, pattern):
        return True
    name = pattern.removesuffix(f":{port}").strip("[]")
    if name.startswith((".", "*.")):  # only subdomains
        return host.endswith(name.removeprefix("*"))
    return bool(name) and (host == name or host.endswith(f".{name}"))
