"""The string formats that the API server checks in custom resources. It ignores all others.

See: k8s.io/kube-openapi ``pkg/validation/strfmt``.
"""

import re
import unicodedata
from calendar import monthrange
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from kcm_lite.api.codec.addresses import parse_cidr, parse_ip, parse_request_uri
from kcm_lite.api.golang import parse_duration
from kcm_lite.api.validation.content import is_dns1123_label, is_dns1123_subdomain

type Check = Callable[[str], object]

_HEX = "[0-9a-fA-F]"
_BYTE = r"\s*(0|[1-9]\d?|1\d\d|2[0-4]\d|25[0-5])\s*"
_ATOM = r"[^\x00-\x20\x7f()<>\[\]:;@\\,.\"]+"
_QUOTED = r'"(?:[^"\\]|\\.)+"'
_ADDRESS = rf"(?:{_ATOM}(?:\.{_ATOM})*|{_QUOTED})@(?:{_ATOM}(?:\.{_ATOM})*|\[[0-9a-fA-F.:]+\])"
_CARDS = (
    r"4\d{12}(\d{3})?|5[1-5]\d{14}|6(011|5\d\d)\d{12}|3[47]\d{13}|3(0[0-5]|[68]\d)\d{11}"
    r"|(2131|1800|35\d{3})\d{11}"
)
_UNITS = (
    (1e-9, "ns|nano.*"),
    (1e-6, "us|µs|micro.*"),
    (1e-3, "ms|milli.*"),
    (1, "s|sec.*"),
    (60, "m|min.*"),
    (3600, "h|hr|hour.*"),
    (86_400, "d|day.*"),
    (604_800, "w|wk|week.*"),
)


def _pattern(pattern: str) -> Callable[[str], re.Match[str] | None]:
    return lambda text: re.fullmatch(pattern, text, re.ASCII)


def _uuid(version: str = _HEX, variant: str = _HEX) -> Check:
    groups = (f"{_HEX}{{8}}", f"{_HEX}{{4}}", f"{version}{_HEX}{{3}}", f"{variant}{_HEX}{{3}}")
    return _pattern("-?".join([*groups, f"{_HEX}{{12}}"]))


def _is_date(text: str) -> bool:
    found = _pattern(r"(\d{4})-(0[1-9]|1[0-2])-(\d\d)")(text)
    return bool(found and 1 <= int(found[3]) <= monthrange(int(found[1]), int(found[2]))[1])


def _is_date_time(text: str) -> bool:
    date, _, time = text.lower().partition("t")
    clock = _pattern(r"([01]\d|2[0-3]):[0-5]\d:[0-5]\d(.\d+)?(z|[+-]\d\d:\d\d)")
    return _is_date(date) and bool(clock(time))


def duration_seconds(text: str) -> float | None:
    """Parse a Go duration, or one in words such as ``3 days``. Return None if it is neither."""
    with suppress(ValueError):
        return parse_duration(text)
    spans = [
        int(count) * seconds
        for count, unit in re.findall(r"(?<!\d)(\d{1,18})\s*([a-zµ]+)", text.lower(), re.ASCII)
        for seconds, names in _UNITS
        if re.fullmatch(names, unit)
    ]
    return sum(spans) if spans else None


def _is_hostname(text: str) -> bool:
    if len(text.encode(errors="replace")) > 255:
        return False
    # Letters and symbols of any script are allowed, but the top-level domain has only letters.
    classes = {"L": "a", "S": "0"}
    plain = "".join(classes.get(unicodedata.category(char)[0], char) for char in text)
    label = "[a0-9]([-a0-9]{0,61}[a0-9])?"
    return bool(re.fullmatch(rf"[a0-9]-?[a0-9]{{0,62}}|({label}\.)+a{{2,63}}", plain))


def _is_mac(text: str) -> bool:
    for separator, width in (":", 2), ("-", 2), (".", 4):
        groups = text.split(separator)
        if len(groups) * width in (12, 16, 40) and all(map(_pattern(_HEX * width), groups)):
            return True
    return False


def _is_isbn10(text: str) -> bool:
    digits = re.sub(r"[\s-]", "", text)
    if not _pattern(r"\d{9}[\dX]")(digits):
        return False
    return sum(i * "0123456789X".index(digit) for i, digit in enumerate(digits, 1)) % 11 == 0


def _is_isbn13(text: str) -> bool:
    digits = re.sub(r"[\s-]", "", text)
    if not _pattern(r"\d{13}")(digits):
        return False
    return sum(int(digit) * (3 if i % 2 else 1) for i, digit in enumerate(digits)) % 10 == 0


def _is_credit_card(text: str) -> bool:
    digits = re.sub("[^0-9]", "", text)
    luhn = (sum(divmod(int(digit) << i % 2, 10)) for i, digit in enumerate(reversed(digits)))
    return bool(_pattern(_CARDS)(digits)) and sum(luhn) % 10 == 0


FORMATS: Mapping[str, Check] = {
    "bsonobjectid": _pattern(f"{_HEX}{{24}}"),
    "byte": _pattern(r"(?=.)([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?"),
    "cidr": lambda text: parse_cidr(text, sloppy=True),
    "creditcard": _is_credit_card,
    "date": _is_date,
    "datetime": _is_date_time,
    "duration": lambda text: duration_seconds(text) is not None,
    "email": _pattern(rf"\s*{_ADDRESS}\s*(\(.*\))?|[^<>@]*<{_ADDRESS}>\s*"),
    "hexcolor": _pattern(f"#?({_HEX}{{3}}){{1,2}}"),
    "hostname": _is_hostname,
    "ipv4": lambda text: "." in text and parse_ip(text, sloppy=True),
    "ipv6": lambda text: ":" in text and parse_ip(text),
    "isbn": lambda text: _is_isbn10(text) or _is_isbn13(text),
    "isbn10": _is_isbn10,
    "isbn13": _is_isbn13,
    "k8slongname": lambda text: not is_dns1123_subdomain(text),
    "k8sshortname": lambda text: not is_dns1123_label(text),
    "mac": _is_mac,
    "password": lambda text: True,
    "rgbcolor": _pattern(rf"rgb\({_BYTE},{_BYTE},{_BYTE}\)"),
    "ssn": _pattern(r"\d{3}[- ]\d\d[- ]\d{4}"),
    "uri": parse_request_uri,
    "uuid": _uuid(),
    "uuid3": _uuid("3"),
    "uuid4": _uuid("4", "[89abAB]"),
    "uuid5": _uuid("5", "[89abAB]"),
}
"""The check for each format. The API server ignores the dashes in a format's name."""

_NUMBER_FORMATS = {"integer": ("int32", "int64"), "number": ("float", "double")}


def known_format(schema: Mapping[str, Any]) -> str:
    """Return a schema's format, or an empty string if the API server ignores it."""
    name, kind = schema.get("format") or "", schema.get("type") or "string"
    if kind == "string":
        return name if name.replace("-", "") in FORMATS else ""
    return name if name in _NUMBER_FORMATS.get(kind, ()) else ""


def has_format(text: str, name: str) -> bool:
    """Whether a string has a format. Every string has a format that is not a string format."""
    check = FORMATS.get(name.replace("-", ""))
    return check is None or bool(check(text))
