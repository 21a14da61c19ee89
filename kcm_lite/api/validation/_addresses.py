"""Validate IP addresses and networks, and the DNS settings and host aliases of pods.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_interface
from typing import Any

from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, each, invalid, required
from kcm_lite.api.validation.meta import all_invalid

_Raw = Mapping[str, Any]

NO_ADDRESS = "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
NO_NETWORK = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"
_MAX_NAMESERVERS, _MAX_SEARCHES = 3, 32


def parse_address(text: str) -> IPv4Address | IPv6Address | None:
    """Return an IP address, or None if the string is not one."""
    try:
        return None if "%" in text else ip_address(text)  # only Python accepts a zone
    except ValueError:
        return None


def validate_address(text: str | None, path: str) -> Causes:
    """Check an IP address of either family."""
    return [] if parse_address(text or "") else [invalid(path, text or "", NO_ADDRESS)]


def validate_network(text: str, path: str) -> Causes:
    """Check a CIDR, such as ``10.0.0.0/8``."""
    try:
        ip_interface(text if "/" in text else "")
    except ValueError:
        return [invalid(path, text, NO_NETWORK)]
    return []


@lru_cache(16_384)  # controllers write the same addresses again with each change to a Service
def is_endpoint_address(text: str) -> list[str]:
    """Check an IP address that other hosts must be able to reach."""
    address = parse_address(text)
    if address is None:
        return [NO_ADDRESS]
    if address.is_unspecified:
        return [f"may not be unspecified ({text})"]
    if address.is_loopback:
        return ["may not be in the loopback range (127.0.0.0/8, ::1/128)"]
    if address.is_link_local:
        return ["may not be in the link-local range (169.254.0.0/16, fe80::/10)"]
    if address.packed.startswith(b"\xe0\0\0" if address.version == 4 else b"\xff\x02"):
        return ["may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"]
    return []


def validate_dns_config(config: _Raw | None, policy: str, path: str) -> Causes:
    """Check a pod's ``dnsConfig``, which the DNS policy None makes mandatory."""
    when = "when `dnsPolicy` is None"
    if config is None:
        return [required(path, f"must provide `dnsConfig` {when}")] if policy == "None" else []
    servers, searches = config.get("nameservers") or (), config.get("searches") or ()
    at = f"{path}.nameservers"
    if policy == "None" and not servers:
        return [required(at, f"must provide at least one DNS nameserver {when}")]
    causes: Causes = []
    if len(servers) > _MAX_NAMESERVERS:
        detail = f"must not have more than {_MAX_NAMESERVERS} nameservers"
        causes.append(invalid(at, servers, detail))
    causes += each(servers, validate_address, at)
    if len(searches) > _MAX_SEARCHES:
        detail = f"must not have more than {_MAX_SEARCHES} search paths"
        causes.append(invalid(f"{path}.searches", searches, detail))
    causes += each(searches, _validate_search, f"{path}.searches")
    for i, option in enumerate(config.get("options") or ()):
        if not (option or {}).get("name"):
            causes.append(required(f"{path}.options[{i}]", "must not be empty"))
    return causes


def _validate_search(domain: str | None, path: str) -> Causes:
    """Check a search domain. An underscore can start a label or appear inside it."""
    if domain == ".":
        return []
    name = (domain or "").removesuffix(".")
    plain = re.sub(r"(^|\.)_", r"\1", name).replace("_", "-")
    return all_invalid(path, name, is_dns1123_subdomain(plain))


def validate_host_alias(alias: _Raw | None, path: str) -> Causes:
    """Check an entry for a pod's hosts file."""
    alias = alias or {}
    causes = validate_address(alias.get("ip"), f"{path}.ip")
    for i, name in enumerate(alias.get("hostnames") or ()):
        causes += all_invalid(f"{path}.hostnames[{i}]", name, is_dns1123_subdomain(name or ""))
    return causes
