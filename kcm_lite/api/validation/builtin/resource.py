"""Dynamic resource allocation. See: kubernetes ``pkg/apis/resource/validation``."""

from kcm_lite.api.validation.builtin.notation import (
    ANY,
    DRIVER,
    LABEL,
    POSITIVE,
    SUBDOMAIN,
    Checks,
    Raw,
    Rule,
    check,
    enum,
    must,
    one_field,
    unchanged,
    unique,
)
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import nonnegative


def _known_requests(devices: Raw, path: str) -> Causes:
    names = set()
    for request in devices.get("requests", ()):
        names.add(name := request.get("name"))
        names |= {f"{name}/{part.get('name')}" for part in request.get("firstAvailable", ())}
    detail = (
        "must be the name of a request in the claim"
        " or the name of a request and a subrequest separated by '/'"
    )
    users: Rule = [{"requests": (unique(), [must(names.__contains__, detail)])}]
    return check({"config": users, "constraints": users}, devices, path)


_SELECTORS: Rule = [{"cel!": ANY}]
_CONFIG: Rule = [{"opaque!": {"driver": DRIVER}}]
_EXACT: dict[str, Rule] = {
    "allocationMode": enum("All", "ExactCount"),
    "count": nonnegative,
    "deviceClassName": SUBDOMAIN,
    "selectors": _SELECTORS,
}
_REQUEST: Rule = (
    one_field(
        "exactly",
        "firstAvailable",
        detail="exactly one of `exactly` or `firstAvailable` is required",
    ),
    {
        "name": LABEL,
        "exactly": _EXACT,
        "firstAvailable": (unique("name"), [{"name": LABEL, **_EXACT}]),
    },
)
_DEVICES: Rule = {
    "config": _CONFIG,
    "constraints": [{"matchAttribute": must(lambda name: "/" in name, "must include a domain")}],
    "requests": (unique("name"), [_REQUEST]),
}
_CLAIM: Rule = {"devices": (_DEVICES, _known_requests)}
_NODE_FIELDS = ("nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection")
_SLICE: Rule = (
    one_field(*_NODE_FIELDS, detail=f"exactly one of `{'`, `'.join(_NODE_FIELDS)}` is required"),
    {
        "devices": (unique("name"), [{"name": LABEL}]),
        "driver": DRIVER,
        "nodeName": SUBDOMAIN,
        "pool": {"generation": nonnegative, "resourceSliceCount": POSITIVE},
    },
)

KINDS = {
    "DeviceClass": Checks({"spec": {"config": _CONFIG, "selectors": _SELECTORS}}),
    "ResourceClaim": Checks({"spec": _CLAIM}, unchanged("spec")),
    "ResourceClaimTemplate": Checks({"spec": {"spec": _CLAIM}}, unchanged("spec")),
    "ResourceSlice": Checks(
        {"spec": _SLICE}, unchanged("spec.pool.name", "spec.driver", "spec.nodeName")
    ),
}
