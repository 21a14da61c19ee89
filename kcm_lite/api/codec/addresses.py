"""Parse IP addresses, CIDRs and URLs by Go's rules. Invalid text gives None.

Python also accepts zones (``fe80::1%eth0``), netmasks (``10.0.0.0/255.0.0.0``) and a CIDR without
a prefix length. ``sloppy`` allows leading zeros, which Go has rejected since 1.17 but Kubernetes
still reads as decimal in some places.

See: Go ``net/netip`` and ``net/url``, and k8s.io/utils ``net`` (``ParseIPSloppy``).
"""

import re
from ipaddress import (
    IPv4Address,
    IPv4Interface,
    IPv6Address,
    IPv6Interface,
    ip_address,
    ip_interface,
)
from urllib.parse import SplitResult, urlsplit

type Address = IPv4Address | IPv6Address
CIDR = IPv4Interface | IPv6Interface

_LEADING_ZEROS = re.compile("(?<![0-9a-fA-F])0+(?=[0-9a-fA-F])")


def parse_ip(text: str, *, sloppy: bool = False) -> Address | None:
    """Parse an IP address of either family."""
    try:
        return None if "%" in text else ip_address(_LEADING_ZEROS.sub("", text) if sloppy else text)
    except ValueError:
        return None


def parse_cidr(text: str, *, sloppy: bool = False) -> CIDR | None:
    """Parse an address with a prefix length. The result's ``network`` drops the host bits."""
    host, _, bits = (_LEADING_ZEROS.sub("", text) if sloppy else text).partition("/")
    address = parse_ip(host)
    if address and re.fullmatch("0|[1-9][0-9]{0,2}", bits) and int(bits) <= address.max_prefixlen:
        return ip_interface(f"{host}/{bits}")
    return None


def is_ipv4_mapped(address: Address) -> bool:
    """Whether an IPv6 address stands for an IPv4 address, as ``::ffff:10.0.0.1`` does."""
    return isinstance(address, IPv6Address) and address.ipv4_mapped is not None


def parse_request_uri(text: str) -> SplitResult | None:
    """Parse an absolute URL or path as Go's ``url.ParseRequestURI`` does."""
    if re.search(r"[\x00-\x1f\x7f]|^ ", text):
        return None
    try:
        url = urlsplit(text)
    except ValueError:
        return None
    if not (url.scheme or text.startswith("/") or text == "*"):
        return None
    host = re.fullmatch(r"(\[.*\]|[^ \"\\^`{|}]*?)(:\d*)?", url.netloc.rpartition("@")[2], re.ASCII)
    if host is None or (":" in host[1] and not host[1].startswith("[")):
        return None
    return None if re.search("%(?![0-9a-fA-F]{2})", url.netloc + url.path) else url
