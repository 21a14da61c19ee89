"""Register the Job controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.batch import Job
from kcm_lite.controllers.job import sync
from kcm_lite.controllers.job.types import AGENT, JobGates
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)


def build(context: ControllerContext) -> Run:
    """Build the Job controller."""
    controller = sync.new_job_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        gates=context.gates.of(JobGates),
        **told(context),
    )
    return partial(sync.run, controller, context.setting("concurrent-job-syncs", 5))


register_controller("job-controller", build, agent=AGENT, kind=Job, queue="job")
