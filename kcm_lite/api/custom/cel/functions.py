"""The functions that Kubernetes adds to CEL.

The library has no opaque types, so a URL, IP address, CIDR, quantity, version or format is a map
from the name of its type to its canonical value. Equal values are then equal maps.
See: k8s.io/apiserver ``pkg/cel/library``.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import pairwise
from typing import Any
from urllib.parse import SplitResult, parse_qs, urlsplit
from urllib.parse import quote as percent_encode

from kcm_lite.api.codec.addresses import (
    CIDR,
    Address,
    is_ipv4_mapped,
    parse_cidr,
    parse_ip,
    parse_request_uri,
)
from kcm_lite.api.custom.formats import has_format
from kcm_lite.api.custom.patterns import find_all, matches, syntax_error
from kcm_lite.api.golang import quote
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.builtin.formats import is_dns1035_label
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_dns1123_subdomain,
    is_label_value,
    is_qualified_name,
    mask_trailing_dash,
)

type Value = Mapping[str, Any]

_ITEM_TYPES = ("bool", "int", "double", "string", "bytes", "timestamp", "duration", "list", "map")
_NANO = 10**9
_NUMBER = "0|[1-9][0-9]*"
_PRERELEASE = f"(?:{_NUMBER}|[0-9]*[-A-Za-z][-0-9A-Za-z]*)"
_VERSION = (
    rf"({_NUMBER})\.({_NUMBER})\.({_NUMBER})(?:-({_PRERELEASE}(?:\.{_PRERELEASE})*))?"
    r"(?:\+[-0-9A-Za-z]+(?:\.[-0-9A-Za-z]+)*)?"
)


def accepts(parse: Callable[..., object]) -> Callable[..., bool]:
    """Turn a parser that raises `ValueError` into a predicate."""

    def predicate(*arguments: Any) -> bool:
        try:
            parse(*arguments)
        except ValueError:
            return False
        return True

    return predicate


# ---- lists and strings


def _extreme(choose: Callable[[list[Any]], Any], items: list[Any]) -> Any:
    if not items:
        raise ValueError(f"{choose.__name__} called on empty list")
    return choose(items)


def _index(items: list[Any], value: Any) -> int:
    return next((i for i, item in enumerate(items) if json_equal(item, value)), -1)


def _last_index(items: list[Any], value: Any) -> int:
    return max((i for i, item in enumerate(items) if json_equal(item, value)), default=-1)


def _by_value(items: list[Any]) -> dict[str, Any]:
    return {json.dumps(item, sort_keys=True, default=str): item for item in items}


def _same_items(left: list[Any], right: list[Any]) -> bool:
    return len(left) == len(right) and _by_value(left).keys() == _by_value(right).keys()


def _matches(text: str, pattern: str) -> bool:
    if error := syntax_error(pattern):
        raise ValueError(error)
    return matches(pattern, text)


# ---- URLs


def _url(text: str) -> Value:
    if parse_request_uri(text) is None:
        problem = f"parse {quote(text)}: {'invalid URI for request' if text else 'empty url'}"
        raise ValueError(f"URL parse error during conversion from string: {problem}")
    return {"url": text}


def _parts(url: Value) -> SplitResult:
    return urlsplit(str(url["url"]))


def _host(url: Value) -> str:
    return _parts(url).netloc.rpartition("@")[2]


def _hostname_and_port(url: Value) -> tuple[str, str]:
    found = re.fullmatch(r"\[?(.*?)\]?(?::([0-9]*))?", _host(url))
    assert found is not None
    return found[1], found[2] or ""


# ---- IP addresses


def _address(value: Value | str) -> Address:
    text = value if isinstance(value, str) else value["ip"]
    if (address := parse_ip(text)) is None:
        raise ValueError(f"IP Address {quote(text)} parse error during conversion from string")
    if is_ipv4_mapped(address):
        raise ValueError(f"IPv4-mapped IPv6 address {quote(text)} is not allowed")
    return address


def _network(value: Value | str) -> CIDR:
    text = value if isinstance(value, str) else value["cidr"]
    if (cidr := parse_cidr(text)) is None:
        raise ValueError(f"network address {quote(text)} parse error during conversion from string")
    if is_ipv4_mapped(cidr):
        raise ValueError(f"IPv4-mapped IPv6 address {quote(text)} is not allowed")
    return cidr


def _is_link_local_multicast(ip: Value) -> bool:
    first, second, third = _address(ip).packed[:3]
    if _address(ip).version == 4:
        return (first, second, third) == (224, 0, 0)
    return first == 0xFF and second & 0x0F == 2


def _is_global_unicast(ip: Value) -> bool:
    address = _address(ip)
    special = address.is_unspecified or address.is_loopback or address.is_link_local
    return not (special or address.is_multicast or str(address) == "255.255.255.255")


def _contains_ip(cidr: Value, ip: Value | str) -> bool:
    return _address(ip) in _network(cidr).network


def _contains_cidr(cidr: Value, other: Value | str) -> bool:
    outer, inner = _network(cidr).network, _network(other).network
    return outer.prefixlen <= inner.prefixlen and inner.network_address in outer


# ---- quantities and versions


def _quantity(nanos: int) -> Value:
    return {"quantity": str(nanos)}  # a string, because it can exceed 64 bits


def _nanos(value: Value | int) -> int:
    return value * _NANO if isinstance(value, int) else int(value["quantity"])


def _add(a: Value, b: Value | int) -> Value:
    return _quantity(_nanos(a) + _nanos(b))


def _subtract(a: Value, b: Value | int) -> Value:
    return _quantity(_nanos(a) - _nanos(b))


def _as_integer(quantity: Value) -> int:
    units, rest = divmod(_nanos(quantity), _NANO)
    if rest or not -(2**63) <= units < 2**63:
        raise ValueError("cannot convert value to integer")
    return units


def _semver(text: str, normalize: bool = False) -> Value:
    if normalize:
        parts = [re.sub("^0+(?=[0-9])", "", part) for part in text.removeprefix("v").split(".", 2)]
        text = ".".join([*parts, "0", "0"][:3])
    if (found := re.fullmatch(_VERSION, text)) is None:
        raise ValueError(f"invalid semantic version {quote(text)}")
    return {"semver": [int(found[i]) for i in (1, 2, 3)], "prerelease": found[4] or ""}


def _rank(value: Value) -> Any:
    if "quantity" in value:
        return _nanos(value)
    words = value["prerelease"].split(".")
    ranks = [(0, int(word), "") if word.isdigit() else (1, 0, word) for word in words]
    return value["semver"], not value["prerelease"], ranks


def _compare(a: Value, b: Value) -> int:
    return int(_rank(a) > _rank(b)) - int(_rank(a) < _rank(b))


# ---- formats


def _prefix(check: Callable[[str], Sequence[str]]) -> Callable[[str], Sequence[str]]:
    return lambda text: check(mask_trailing_dash(text))


def _string_format(name: str, problem: str) -> Callable[[str], Sequence[str]]:
    return lambda text: [] if has_format(text, name) else [problem]


_FORMATS: Mapping[str, Callable[[str], Sequence[str]]] = {
    "dns1123Label": is_dns1123_label,
    "dns1123Subdomain": is_dns1123_subdomain,
    "dns1035Label": is_dns1035_label,
    "dns1123LabelPrefix": _prefix(is_dns1123_label),
    "dns1123SubdomainPrefix": _prefix(is_dns1123_subdomain),
    "dns1035LabelPrefix": _prefix(is_dns1035_label),
    "qualifiedName": is_qualified_name,
    "labelValue": is_label_value,
    "uri": _string_format("uri", "invalid URI for request"),
    "uuid": _string_format("uuid", "does not match the UUID format"),
    "byte": _string_format("byte", "invalid base64"),
    "date": _string_format("date", "invalid date"),
    "datetime": _string_format("datetime", "invalid datetime"),
}


def _format(name: str) -> Value:
    return {"format": name} if name in _FORMATS else {}


FUNCTIONS: Mapping[str, Callable[..., Any]] = {
    "list.isSorted() bool": lambda items: all(a <= b for a, b in pairwise(items)),
    "list.sum() dyn": lambda items: sum(items[1:], items[0]) if items else 0,
    "list.min() dyn": partial(_extreme, min),
    "list.max() dyn": partial(_extreme, max),
    **{f"list._indexOf({name}) int": _index for name in _ITEM_TYPES},
    **{f"list._lastIndexOf({name}) int": _last_index for name in _ITEM_TYPES},
    "_sameItems(list,list) bool": _same_items,
    "_union(list,list) list": lambda left, right: [*_by_value([*left, *right]).values()],
    "string._indexOf(string) int": str.find,
    "string._lastIndexOf(string) int": str.rfind,
    "string._matches(string) bool": _matches,
    "_matches(string,string) bool": _matches,
    "string.find(string) string": lambda text, pattern: "".join(find_all(pattern, text)[:1]),
    "string.findAll(string) list": lambda text, pattern: find_all(pattern, text),
    "string.findAll(string,int) list": (
        lambda text, pattern, limit: find_all(pattern, text)[: limit if limit >= 0 else None]
    ),
    "url(string) map": _url,
    "isURL(string) bool": accepts(_url),
    "map.getScheme() string": lambda url: _parts(url).scheme,
    "map.getHost() string": _host,
    "map.getHostname() string": lambda url: _hostname_and_port(url)[0],
    "map.getPort() string": lambda url: _hostname_and_port(url)[1],
    "map.getEscapedPath() string": lambda url: percent_encode(_parts(url).path, "/%$&+,:;=@"),
    "map.getQuery() map": lambda url: parse_qs(_parts(url).query, keep_blank_values=True),
    "ip(string) map": lambda text: {"ip": str(_address(text))},
    "isIP(string) bool": accepts(_address),
    "ip.isCanonical(string) bool": lambda text: str(_address(text)) == text,
    "map.family() int": lambda ip: _address(ip).version,
    "map.isUnspecified() bool": lambda ip: _address(ip).is_unspecified,
    "map.isLoopback() bool": lambda ip: _address(ip).is_loopback,
    "map.isLinkLocalUnicast() bool": lambda ip: _address(ip).is_link_local,
    "map.isLinkLocalMulticast() bool": _is_link_local_multicast,
    "map.isGlobalUnicast() bool": _is_global_unicast,
    "cidr(string) map": lambda text: {"cidr": str(_network(text))},
    "isCIDR(string) bool": accepts(_network),
    "map.containsIP(map) bool": _contains_ip,
    "map.containsIP(string) bool": _contains_ip,
    "map.containsCIDR(map) bool": _contains_cidr,
    "map.containsCIDR(string) bool": _contains_cidr,
    "map.ip() map": lambda cidr: {"ip": str(_network(cidr).ip)},
    "map.masked() map": lambda cidr: {"cidr": str(_network(cidr).network)},
    "map.prefixLength() int": lambda cidr: _network(cidr).network.prefixlen,
    "_string(map) string": lambda value: value.get("ip") or value["cidr"],
    "quantity(string) map": lambda text: _quantity(parse_quantity(text).nanos),
    "isQuantity(string) bool": accepts(parse_quantity),
    "sign(map) int": lambda quantity: _compare(quantity, _quantity(0)),
    "map.add(map) map": _add,
    "map.add(int) map": _add,
    "map.sub(map) map": _subtract,
    "map.sub(int) map": _subtract,
    "map.asInteger() int": _as_integer,
    "map.isInteger() bool": accepts(_as_integer),
    "map.asApproximateFloat() double": lambda quantity: _nanos(quantity) / _NANO,
    "map.compareTo(map) int": _compare,
    "map.isLessThan(map) bool": lambda a, b: _compare(a, b) < 0,
    "map.isGreaterThan(map) bool": lambda a, b: _compare(a, b) > 0,
    "semver(string) map": _semver,
    "semver(string,bool) map": _semver,
    "isSemver(string) bool": accepts(_semver),
    "isSemver(string,bool) bool": accepts(_semver),
    "map.major() int": lambda version: version["semver"][0],
    "map.minor() int": lambda version: version["semver"][1],
    "map.patch() int": lambda version: version["semver"][2],
    **{f"format.{name}() map": partial(_format, name) for name in _FORMATS},
    "format.named(string) dyn": _format,
    "map.validate(string) dyn": lambda form, text: list(_FORMATS[form["format"]](text)),
}
"""The implementation of each signature, which ends with the type of the result.

An underscore marks an overload of a function that the library has too, and does not let us extend.
"""

RETURN_OPTIONAL = ("named", "validate")
"""The functions whose result must be wrapped in an optional, which is none if it is empty."""
