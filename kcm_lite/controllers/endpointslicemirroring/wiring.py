"""Register the mirroring controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.services import Endpoints
from kcm_lite.controllers.endpointslicemirroring import sync
from kcm_lite.controllers.endpointslicemirroring.handlers import QUEUE, new_mirroring_controller
from kcm_lite.controllers.endpointslicemirroring.types import AGENT
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)

WORKERS = "mirroring-concurrent-service-endpoint-syncs"
MOST = "mirroring-max-endpoints-per-subset"
PERIOD = "mirroring-endpointslice-updates-batch-period"


def build(context: ControllerContext) -> Run:
    """Build the mirroring controller."""
    controller = new_mirroring_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        most=context.setting(MOST, 1000),
        period=context.setting(PERIOD, 0.0),
        **told(context),
    )
    return partial(sync.run, controller, context.setting(WORKERS, 5))


register_controller(
    "endpointslice-mirroring-controller",
    build,
    agent=AGENT,
    kind=Endpoints,
    queue=QUEUE,
    flags=(WORKERS, MOST, PERIOD),
)
