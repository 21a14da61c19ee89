"""Event handlers that enqueue CronJobs.

See: chapter *CronJob*; upstream ``pkg/controller/cronjob``.
"""

from __future__ import annotations

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.cron import parse_schedule
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.client.cache import Tombstone, key_of, last_state
from kcm_lite.controllers.cronjob.schedule import format_schedule, next_schedule_time_duration
from kcm_lite.controllers.cronjob.types import CronJobController


def add_cron_job(cc: CronJobController, cron_job: CronJob, initial: bool = False) -> None:
    """Enqueue a new CronJob."""
    cc.queue.add(object_key(cron_job))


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


def delete_cron_job(cc: CronJobController, obj: CronJob | Tombstone[CronJob]) -> None:
    """Enqueue a deleted CronJob. The sync finds no object, so it does not requeue the key."""
    cc.queue.add(key_of(obj))


def add_job(cc: CronJobController, job: Job, initial: bool = False) -> None:
    """Enqueue the CronJob that owns a new Job."""
    _wake_owner(cc, job)


def update_job(cc: CronJobController, old: Job, cur: Job) -> None:
    """Enqueue an updated Job's CronJob, and its previous owner if the owner changed."""
    if old.metadata.resource_version == cur.metadata.resource_version:
        return  # a resync, not a change
    if controller_of(old) != controller_of(cur):
        _wake_owner(cc, old)
    _wake_owner(cc, cur)


def delete_job(cc: CronJobController, obj: Job | Tombstone[Job]) -> None:
    """Enqueue the CronJob that owned a deleted Job."""
    _wake_owner(cc, last_state(obj))


def _wake_owner(cc: CronJobController, job: Job) -> None:
    """Enqueue the CronJob that controls a Job, if its UID still matches."""
    ref = controller_of(job)
    if ref is None or ref.kind != CronJob.KIND:
        return
    cron_job = cc.cron_jobs.indexer.get(f"{job.metadata.namespace}/{ref.name}")
    if cron_job is not None and cron_job.metadata.uid == ref.uid:
        cc.queue.add(object_key(cron_job))
