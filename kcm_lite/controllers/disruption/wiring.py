"""Register the disruption controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.controllers.disruption import handlers
from kcm_lite.controllers.disruption.types import AGENT, QUEUE
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)


def build(context: ControllerContext) -> Run:
    """Build the disruption controller."""
    controller = handlers.new_disruption_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        kinds=context.kinds,
        **told(context),
    )
    return partial(handlers.run, controller)


register_controller(AGENT, build, kind=PodDisruptionBudget, queue=QUEUE)
