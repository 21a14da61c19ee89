"""Look up the rules for a kind, and define those for RuntimeClasses and resource.k8s.io.

See: kubernetes ``pkg/apis/{node,resource}/validation``.
"""

from __future__ import annotations

from kcm_lite.api._codec.fieldtable import normalize, type_of
from kcm_lite.api._codec.serial import convert
from kcm_lite.api.core import Toleration
from kcm_lite.api.validation._values import apiserver, network, storage
from kcm_lite.api.validation._values.pods import overhead
from kcm_lite.api.validation._values.rules import (
    ANY,
    DRIVER,
    LABEL,
    POSITIVE,
    SUBDOMAIN,
    Errors,
    Raw,
    Rule,
    check,
    enum,
    must,
    one_field,
    unique,
)
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import nonnegative, validate_labels
from kcm_lite.api.validation.pod import _validate_toleration


def validate_values(raw: Raw) -> Causes:
    """Apply the rules for a built-in kind to an object whose fields have the right types."""
    if (rule := _KINDS.get(raw["kind"])) is None:
        return []
    return list(check(rule, normalize(raw, type_of(raw["apiVersion"], raw["kind"]))))


def _known_requests(devices: Raw, path: str) -> Errors:
    names = set()
    for request in devices.get("requests", ()):
        name = request.get("name")
        names |= {
            name,
            *(f"{name}/{part.get('name')}" for part in request.get("firstAvailable", ())),
        }
    detail = (
        "must be the name of a request in the claim"
        " or the name of a request and a subrequest separated by '/'"
    )
    users: Rule = [{"requests": (unique(), [must(names.__contains__, detail)])}]
    return check({"config": users, "constraints": users}, devices, path)


_SELECTORS: Rule = [{"cel!": ANY}]
_CONFIG: Rule = [{"opaque!": {"driver": DRIVER}}]
_REQUEST: dict[str, Rule] = {
    "allocationMode": enum("All", "ExactCount"),
    "count": nonnegative,
    "deviceClassName": SUBDOMAIN,
    "selectors": _SELECTORS,
}
_CLAIM: Rule = {
    "devices": (
        {
            "config": _CONFIG,
            "constraints": [
                {"matchAttribute": must(lambda name: "/" in name, "must include a domain")}
            ],
            "requests": (
                unique("name"),
                [
                    (
                        one_field(
                            "exactly",
                            "firstAvailable",
                            detail="exactly one of `exactly` or `firstAvailable` is required",
                        ),
                        {
                            "name": LABEL,
                            "exactly": _REQUEST,
                            "firstAvailable": (unique("name"), [{"name": LABEL, **_REQUEST}]),
                        },
                    )
                ],
            ),
        },
        _known_requests,
    )
}
_PLACES = ("nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection")

_KINDS: dict[str, Rule] = {
    **apiserver.KINDS,
    **network.KINDS,
    **storage.KINDS,
    "DeviceClass": {"spec": {"config": _CONFIG, "selectors": _SELECTORS}},
    "ResourceClaim": {"spec": _CLAIM},
    "ResourceClaimTemplate": {"spec": {"spec": _CLAIM}},
    "ResourceSlice": {
        "spec": (
            one_field(*_PLACES, detail=f"exactly one of `{'`, `'.join(_PLACES)}` is required"),
            {
                "devices": (unique("name"), [{"name": LABEL}]),
                "driver": DRIVER,
                "nodeName": SUBDOMAIN,
                "pool": {"generation": nonnegative, "resourceSliceCount": POSITIVE},
            },
        )
    },
    "RuntimeClass": {
        "overhead": lambda value, path: overhead(value.get("podFixed", {}), path),
        "scheduling": {
            "nodeSelector": validate_labels,
            "tolerations": (
                unique(),
                [lambda raw, path: _validate_toleration(convert(raw, Toleration), path)],
            ),
        },
    },
}
