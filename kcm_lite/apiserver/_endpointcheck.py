"""Validate the updates that clients make to controller-managed Endpoints and EndpointSlices.

Their strategies skip the addresses and ports, because they cannot tell who sent a request.
"""

from __future__ import annotations

from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.services import Endpoints, EndpointSlice
from kcm_lite.api.strategy import STRATEGIES
from kcm_lite.api.validation._endpoints import is_managed
from kcm_lite.apiserver.registry import Plugin, Registry, invalid


def _check(reg: Registry, request: Request, new: Object, old: Object | None) -> None:
    # Every HTTP request has a field manager, and the built-in controllers have none.
    external = request.field_manager or request.agent == "user"
    if external and old and is_managed(new, old):
        causes = STRATEGIES[request.type].validate(new)
        if causes:
            raise invalid(request.type, request.name, causes)


ENDPOINT_CHECK = Plugin(
    "EndpointAddresses", frozenset({"update"}), frozenset({Endpoints, EndpointSlice}), check=_check
)
