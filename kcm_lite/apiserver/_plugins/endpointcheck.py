"""Validate the Endpoints and EndpointSlices that clients write.

Their strategies skip the slower checks, because they cannot tell a client from a controller.
"""

from __future__ import annotations

from kcm_lite.api._codec.serial import encode
from kcm_lite.api._kinds.strategy import STRATEGIES
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.services import Endpoints, EndpointSlice
from kcm_lite.api.validation._endpoints import is_managed
from kcm_lite.api.validation._kindrules import validate_values
from kcm_lite.apiserver.registry import Plugin, Registry, invalid


def _check(reg: Registry, request: Request, new: Object, old: Object | None) -> None:
    # Every HTTP request names an API version, and the built-in controllers do not.
    if request.api_version or request.agent == "user":
        skipped = STRATEGIES[request.type].validate(new) if old and is_managed(new, old) else []
        if causes := skipped + validate_values(encode(new)):
            raise invalid(request.type, new.metadata.name, causes)


ENDPOINT_CHECK = Plugin(
    "EndpointAddresses",
    frozenset({"create", "update"}),
    frozenset({Endpoints, EndpointSlice}),
    check=_check,
)
