"""Register the Endpoints controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.services import Endpoints
from kcm_lite.controllers.endpoints import sync
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)

WORKERS = "concurrent-endpoint-syncs"
PERIOD = "endpoint-updates-batch-period"


def build(context: ControllerContext) -> Run:
    """Build the Endpoints controller."""
    controller = sync.new_endpoints_controller(
        new_client(context, sync.AGENT),
        context.informers,
        context.clock,
        period=context.setting(PERIOD, 0.0),
        **told(context),
    )
    return partial(sync.run, controller, context.setting(WORKERS, 5))


register_controller(
    "endpoints-controller",
    build,
    agent=sync.AGENT,
    kind=Endpoints,
    queue=sync.QUEUE,
    flags=(WORKERS, PERIOD),
)
