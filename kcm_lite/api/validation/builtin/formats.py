"""Validate the names, addresses, ports and file paths that several API groups use.

See: k8s.io/apimachinery ``pkg/util/validation`` and kubernetes ``pkg/apis/core/validation``.
"""

import re
from collections.abc import Iterable, Sized
from functools import lru_cache
from typing import Any

from kcm_lite.api.codec.addresses import is_ipv4_mapped, parse_cidr, parse_ip
from kcm_lite.api.kinds.gates import is_enabled
from kcm_lite.api.validation.content import (
    is_dns1123_subdomain,
    is_valid_port_name,
    is_valid_port_num,
    max_len_message,
    regex_message,
)
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    invalid,
    not_supported,
    required,
    too_many,
)
from kcm_lite.api.validation.meta import NameRule, all_invalid

_HTTP_PATH = r"[A-Za-z0-9/\-._~%!$&'()*+,;=:]+"
_LABEL = "[a-z]([-a-z0-9]*[a-z0-9])?"
_LABEL_MESSAGE = (
    "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an"
    " alphabetic character, and end with an alphanumeric character"
)


def is_dns1035_label(value: str) -> list[str]:
    """Check an RFC 1035 label, which unlike an RFC 1123 label must start with a letter."""
    errs = [max_len_message(63)] if len(value) > 63 else []
    if not re.fullmatch(_LABEL, value):
        errs.append(regex_message(_LABEL_MESSAGE, _LABEL, "my-name", "abc-123"))
    return errs


def validate_label(name: str, path: str) -> Causes:
    """Validate the name of a resource, a category or a version."""
    errs = is_dns1035_label(name)
    return [invalid(path, name, ",".join(errs))] if errs else []


def validate_kind(kind: str, path: str) -> Causes:
    """Validate the name of a kind."""
    errs = ",".join(is_dns1035_label(kind.lower()))
    detail = f"may have mixed case, but should otherwise match: {errs}"
    return [invalid(path, kind, detail)] if errs else []


def validate_format(value: str, rule: NameRule, path: str) -> Causes:
    """Check a string with one of the functions in `kcm_lite.api.validation.content`."""
    return all_invalid(path, value, messages) if (messages := rule(value)) else []


def validate_required(value: str, rule: NameRule, path: str) -> Causes:
    """Check the format of a required string."""
    return validate_format(value, rule, path) if value else [required(path)]


def validate_enum(value: str | None, allowed: tuple[str, ...], path: str) -> Causes:
    """Check an enum value, unless it is None."""
    return [] if value is None or value in allowed else [not_supported(path, value, allowed)]


def validate_first_use(value: Any, used: set[Any], path: str) -> Causes:
    """Reject a value that is in ``used`` already, and add it otherwise."""
    if value in used:
        return [duplicate(path, value)]
    used.add(value)
    return []


def validate_max_items(items: Sized, limit: int, path: str) -> Causes:
    """Check the length of a list."""
    return [too_many(path, len(items), limit)] if len(items) > limit else []


def indexed[T](items: Iterable[T] | None, path: str) -> list[tuple[T, str]]:
    """Return each item of an optional list with its path."""
    return [(item, f"{path}[{i}]") for i, item in enumerate(items)] if items else []


def validate_domain_prefixed_path(name: str, path: str) -> Causes:
    """Check the name of a controller, such as ``acme.io/foo``."""
    host, _, rest = name.partition("/")
    if not name:
        return [required(path)]
    if not (host and rest):
        return [invalid(path, name, 'must be a domain-prefixed path (such as "acme.io/foo")')]
    causes = validate_format(host, is_dns1123_subdomain, path)
    if not re.fullmatch(_HTTP_PATH, rest):
        causes.append(invalid(path, rest, regex_message("Invalid path", _HTTP_PATH)))
    return causes


# --- addresses and ports -------------------------------------------------------------------------


NO_ADDRESS = "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
NO_NETWORK = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"


def is_ip_address(text: str, *, canonical: bool = False) -> list[str]:
    """Check an IP address, with the strict rules that are the default since Kubernetes 1.36."""
    if (address := parse_ip(text)) is None:
        return ["must not have leading 0s" if parse_ip(text, sloppy=True) else NO_ADDRESS]
    if is_ipv4_mapped(address):
        return ["must not be an IPv4-mapped IPv6 address"]
    return _is_canonical(text, address) if canonical else []


def is_cidr(text: str, *, canonical: bool = False) -> list[str]:
    """Check a CIDR such as ``10.0.0.0/8``, as strictly as `is_ip_address`."""
    if (cidr := parse_cidr(text)) is None:
        zeros = "must not have leading 0s in IP or prefix length"
        return [zeros if parse_cidr(text, sloppy=True) else NO_NETWORK]
    if is_ipv4_mapped(cidr):
        return ["must not have an IPv4-mapped IPv6 address"]
    if cidr.ip != cidr.network.network_address:
        return ["must not have bits set beyond the prefix length"]
    return _is_canonical(text, cidr) if canonical else []


def _is_canonical(text: str, parsed: object) -> list[str]:
    return [] if text == str(parsed) else [f'must be in canonical form ("{parsed}")']


def validate_address(text: str | None, path: str) -> Causes:
    """Check an IP address of either family."""
    if not is_enabled("StrictIPCIDRValidation") and parse_ip(text or "", sloppy=True):
        return []
    return validate_format(text or "", is_ip_address, path)


def validate_network(text: str, path: str) -> Causes:
    """Check a CIDR."""
    if not is_enabled("StrictIPCIDRValidation") and parse_cidr(text, sloppy=True):
        return []
    return validate_format(text, is_cidr, path)


def is_endpoint_address(text: str) -> list[str]:
    """Check an IP address that other hosts must be able to reach."""
    return _is_reachable(text, is_enabled("StrictIPCIDRValidation"))


@lru_cache(16_384)  # controllers write the same addresses again with each change to a Service
def _is_reachable(text: str, strict: bool) -> list[str]:
    address = parse_ip(text, sloppy=not strict)
    if address is None or (strict and is_ipv4_mapped(address)):
        return is_ip_address(text)
    address = getattr(address, "ipv4_mapped", None) or address
    if address.is_unspecified:
        return [f"may not be unspecified ({text})"]
    if address.is_loopback:
        return ["may not be in the loopback range (127.0.0.0/8, ::1/128)"]
    if address.is_link_local:
        return ["may not be in the link-local range (169.254.0.0/16, fe80::/10)"]
    if address.packed.startswith(b"\xe0\0\0" if address.version == 4 else b"\xff\x02"):
        return ["may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"]
    return []


PROTOCOLS = ("SCTP", "TCP", "UDP")


def validate_port(port: int | str, path: str) -> Causes:
    """Check a port number or port name."""
    rule = is_valid_port_name(port) if isinstance(port, str) else is_valid_port_num(port)
    return all_invalid(path, port, rule)


def validate_service_port(port: int, path: str) -> Causes:
    """Check the port of a Service that the API server calls."""
    return [invalid(path, port, f"port is not valid: {text}") for text in is_valid_port_num(port)]


# --- paths within volumes ------------------------------------------------------------------------


def no_steps_back(target: str, path: str) -> Causes:
    """Reject ``..`` segments, which could escape the volume."""
    if ".." in target.split("/"):
        return [invalid(path, target, "must not contain '..'")]
    return []


def descending(target: str, path: str) -> Causes:
    """Check that a path is relative and stays within its volume."""
    causes: Causes = []
    if target.startswith("/"):
        causes.append(invalid(path, target, "must be a relative path"))
    return causes + no_steps_back(target, path)


def not_reserved(target: str, path: str) -> Causes:
    """Check a projected file's path. Names starting with ``..`` are reserved for the kubelet."""
    causes = descending(target, path)
    if target.startswith("..") and not target.startswith("../"):
        causes.append(invalid(path, target, "must not start with '..'"))
    return causes
