"""Register the controller that deletes finished Jobs."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.batch import Job
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.ttlafterfinished import sync


def build(context: ControllerContext) -> Run:
    """Build the controller that deletes finished Jobs."""
    controller = sync.new_ttl_controller(
        new_client(context, sync.AGENT), context.informers, context.clock, **told(context)
    )
    workers = context.setting("concurrent-ttl-after-finished-syncs", 5)
    return partial(sync.run, controller, workers)


register_controller("ttl-after-finished-controller", build, agent=sync.AGENT, kind=Job)
