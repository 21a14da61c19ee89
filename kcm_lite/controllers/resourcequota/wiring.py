"""Register the quota controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.core import ResourceQuota
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.resourcequota import sync

WORKERS = "concurrent-resource-quota-syncs"
PERIOD = "resource-quota-sync-period"


def build(context: ControllerContext) -> Run:
    """Build the quota controller."""
    controller = sync.new_quota_controller(
        new_client(context, sync.AGENT), context.informers, context.clock, **told(context)
    )
    workers = context.setting(WORKERS, 5)
    period = context.setting(PERIOD, 300.0)
    return partial(sync.run, controller, workers, period)


register_controller(
    "resourcequota-controller",
    build,
    agent=sync.AGENT,
    kind=ResourceQuota,
    queue=sync.QUEUE,
    flags=(WORKERS, PERIOD),
)
