"""Register the EndpointSlice controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.services import Service
from kcm_lite.controllers.endpointslice import sync
from kcm_lite.controllers.endpointslice.handlers import QUEUE, new_endpoint_slice_controller
from kcm_lite.controllers.endpointslice.types import AGENT
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)

WORKERS = "concurrent-service-endpoint-syncs"
MOST = "max-endpoints-per-slice"
PERIOD = "endpointslice-updates-batch-period"


def build(context: ControllerContext) -> Run:
    """Build the EndpointSlice controller."""
    controller = new_endpoint_slice_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        most=context.setting(MOST, 100),
        period=context.setting(PERIOD, 0.0),
        **told(context),
    )
    return partial(sync.run, controller, context.setting(WORKERS, 5))


register_controller(
    "endpointslice-controller",
    build,
    agent=AGENT,
    kind=Service,
    queue=QUEUE,
    flags=(WORKERS, MOST, PERIOD),
)
