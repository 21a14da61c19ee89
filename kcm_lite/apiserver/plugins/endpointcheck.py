"""Validate the Endpoints and EndpointSlices that anyone but their built-in controllers writes.

Their strategies skip the slower checks, because they cannot tell a client from a controller.
"""

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.kinds.strategy import STRATEGIES, is_managed
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.services import Endpoints, EndpointSlice
from kcm_lite.api.validation.builtin.untyped import validate_values
from kcm_lite.apiserver.plugins.chain import WRITE
from kcm_lite.apiserver.registry import Plugin, Registry, invalid

EXEMPT_AGENTS = ("endpoint-controller", "endpointslice-controller")
"""These rewrite their objects whenever a pod changes, from fields that were validated before."""


def _check(reg: Registry, request: Request, new: Object, old: Object | None) -> None:
    # An HTTP client can claim any agent, but only its requests name an API version.
    if request.agent in EXEMPT_AGENTS and not request.api_version:
        return
    skipped = STRATEGIES[request.type].validate(new) if old and is_managed(new, old) else []
    if causes := skipped + validate_values(encode(new)):
        raise invalid(request.type, new.metadata.name, causes)


ENDPOINT_CHECK = Plugin(
    "EndpointAddresses", WRITE, frozenset({Endpoints, EndpointSlice}), check=_check
)
