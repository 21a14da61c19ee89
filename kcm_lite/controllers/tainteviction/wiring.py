"""Register the taint eviction controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.tainteviction import sync


def build(context: ControllerContext) -> Run:
    """Build the taint eviction controller."""
    controller = sync.new_taint_eviction_controller(
        new_client(context, sync.AGENT), context.informers, context.clock, **told(context)
    )
    return partial(sync.run, controller)


register_controller(sync.NAME, build, agent=sync.AGENT, queue=sync.QUEUE)
