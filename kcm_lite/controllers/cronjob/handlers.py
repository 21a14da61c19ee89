"""The CronJob controller's event handlers and startup.

See: chapter *CronJob*; upstream ``pkg/controller/cronjob``.
"""

from functools import partial

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.cron import parse_schedule
from kcm_lite.api.meta import object_key
from kcm_lite.client.metrics import exponential_buckets
from kcm_lite.controllers.cronjob.schedule import format_schedule, next_schedule_time_duration
from kcm_lite.controllers.cronjob.sync import CONTROLLER_NAME_INDEX, index_by_controller_name, sync
from kcm_lite.controllers.cronjob.types import AGENT, CronJobController
from kcm_lite.controllers.setup.gates import CronJobGates
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run


def update_cron_job(cc: CronJobController, old: CronJob, cur: CronJob) -> None:
    """Enqueue an updated CronJob now, or at its next run if the schedule changed.

    The delayed requeue for the old schedule still fires, but that sync finds nothing to do.
    """
    before, after = old.spec, cur.spec
    if (before.schedule, before.time_zone) == (after.schedule, after.time_zone):
        cc.queue.add(object_key(cur))
        return
    try:
        schedule = parse_schedule(format_schedule(cur))
    except ValueError:
        message = f"unparseable schedule for cronjob: {after.schedule}"
        cc.recorder.event(cur, "Warning", "UnParseableCronJobSchedule", message)
        return
    wait = next_schedule_time_duration(cur, cc.clock.now(), schedule)
    cc.queue.add_after(object_key(cur), wait)


SKEW = (
    "cronjob_controller_job_creation_skew_duration_seconds",
    "Time between when a cronjob is scheduled to be run, and when the corresponding job is created",
)


def build(context: ControllerContext) -> Run:
    """Build the CronJob controller."""
    loop = ControlLoop(context, AGENT)
    loop.informer(Job).add_indexers({CONTROLLER_NAME_INDEX: index_by_controller_name})
    cron_jobs = loop.reconciles(CronJob, on=("add", "delete"))
    jobs = loop.owns(Job)
    cc = CronJobController(
        loop.client, loop.recorder, cron_jobs, jobs, loop.queue, loop.clock, loop.trace
    )
    cc._gates = context.gates.of(CronJobGates)
    if context.metrics is not None:
        bounds = exponential_buckets(1, 2, 10)
        cc.skew = context.metrics.histogram(*SKEW, bounds=bounds).with_labels()
    cron_jobs.add_event_handler(on_update=partial(update_cron_job, cc))
    loop.add_workers(partial(sync, cc), context.setting("concurrent-cron-job-syncs", 5))
    return loop.run
