"""Register the CronJob controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.batch import CronJob
from kcm_lite.controllers.cronjob import sync
from kcm_lite.controllers.cronjob.types import AGENT
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)


def build(context: ControllerContext) -> Run:
    """Build the CronJob controller."""
    controller = sync.new_cron_job_controller(
        new_client(context, AGENT), context.informers, context.clock, **told(context)
    )
    return partial(sync.run, controller, context.setting("concurrent-cron-job-syncs", 5))


register_controller(AGENT, build, kind=CronJob, queue="cronjob")
