# Generated from book/kubernetes/22_cronjob.ipynb by tools/tangle.py; edit it there.

"""The CronJob sync: create the Job that is due, then requeue for the next scheduled time.

See: chapter *CronJob*; upstream ``pkg/controller/cronjob``.
"""

from datetime import datetime
from email.utils import format_datetime

from kcm_lite.api.batch import FORBID, REPLACE, Job
from kcm_lite.api.cron import Schedule, load_location, parse_schedule
from kcm_lite.api.errors import AlreadyExists, StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.controllers.cronjob.jobs import (
    add_active,
    clean_up_finished_jobs,
    delete_job,
    is_active,
    job_name,
    new_job,
    observe_jobs,
)
from kcm_lite.controllers.cronjob.schedule import (
    MANY_MISSED,
    allowed_lateness,
    format_schedule,
    most_recent_schedule_time,
    next_schedule_time_duration,
)
from kcm_lite.controllers.cronjob.types import CronJobController, SyncState, decide, warn
from kcm_lite.reconcile.podcontrol import is_namespace_terminating


# %% book/kubernetes/22_cronjob.ipynb#cj-start-job
async def start_job(cc: CronJobController, view: SyncState, at: datetime) -> bool:
    """Create a run's Job and add it to the status.

    Return False if the Job already exists and either has another owner or is already listed.
    """
    desired = new_job(view.cron_job, at)
    try:
        job = await cc.client.create(desired)
    except AlreadyExists:
        # An earlier sync may have created the Job and then failed to write the status.
        job = await cc.client.get(Job, desired.metadata.namespace, desired.metadata.name)
        owner = controller_of(job)
        owned = owner is not None and owner.uid == view.cron_job.metadata.uid
        if not owned or is_active(view.cron_job, job.metadata.uid):
            return False
    except (StatusError, OSError) as error:
        if not is_namespace_terminating(error):
            warn(cc, view, "FailedCreate", f"Error creating job: {error}")
        raise
    else:
        created = job.metadata.creation_timestamp or at
        if cc.skew is not None:
            cc.skew.observe((created - at).total_seconds())
        message = f"Created job {job.metadata.name}"
        cc.recorder.event(view.cron_job, "Normal", "SuccessfulCreate", message)
        decide(cc, view.cron_job, "create", f"{job.metadata.name} for {format_datetime(at)}")
    add_active(view, job, at)
    return True


# %% book/kubernetes/22_cronjob.ipynb#cj-index
CONTROLLER_NAME_INDEX = "controller-name"
"""The name of the index that looks up Jobs by their controller's name."""


def index_by_controller_name(job: Job) -> tuple[str, ...]:
    """Index a Job under the key of its controller."""
    ref = controller_of(job)
    return () if ref is None else (f"{job.metadata.namespace}/{ref.name}",)


# %% book/kubernetes/22_cronjob.ipynb#cj-next-time
def next_schedule_time(
    cc: CronJobController, view: SyncState, now: datetime, schedule: Schedule
) -> datetime | None:
    """Return the latest run that is due. Earlier missed runs are skipped."""
    due = most_recent_schedule_time(view.cron_job, now, schedule, with_deadline=True)
    if due.latest is not None and due.missed > MANY_MISSED:
        remedy = "Set or decrease .spec.startingDeadlineSeconds or check clock skew"
        warn(cc, view, "TooManyMissedTimes", f"too many missed start times. {remedy}")
    return due.latest


# %% book/kubernetes/22_cronjob.ipynb#cj-may-start
def may_start(cc: CronJobController, view: SyncState, at: datetime, now: datetime) -> bool:
    """Whether a due run is new, within its deadline and allowed by the concurrency policy."""
    cron_job, run = view.cron_job, format_datetime(at)
    spec, status, lateness = cron_job.spec, cron_job.status, allowed_lateness(cron_job)
    if lateness is not None and at + lateness < now:
        warn(cc, view, "MissSchedule", f"Missed scheduled time to start a job: {run}")
        return False
    already_started = job_name(cron_job, at) in [ref.name for ref in status.active]
    if already_started or status.last_schedule_time == at:
        return False
    if spec.concurrency_policy == FORBID and status.active:
        message = "Not starting job because prior execution is running and concurrency policy is"
        cc.recorder.event(cron_job, "Normal", "JobAlreadyActive", f"{message} {FORBID}")
        decide(cc, cron_job, "wait", f"{status.active[0].name} is running; {run} has to wait")
        return False
    return True


# %% book/kubernetes/22_cronjob.ipynb#cj-delete-active
async def delete_active_jobs(cc: CronJobController, view: SyncState) -> None:
    """Delete the active Jobs, for the ``Replace`` concurrency policy."""
    for ref in view.cron_job.status.active:
        try:
            job = await cc.client.get(Job, ref.namespace, ref.name)
        except (StatusError, OSError) as error:
            warn(cc, view, "FailedGet", f"Get job: {error}")
            raise
        if not await delete_job(cc, view, job):
            raise RuntimeError(f"could not replace job {object_key(job)}")


# %% book/kubernetes/22_cronjob.ipynb#cj-usable
def usable_schedule(cc: CronJobController, view: SyncState) -> Schedule | None:
    """Return the parsed schedule, or None if the CronJob is suspended or invalid.

    Validation rejects most invalid CronJobs, but a time zone can later be removed from the time
    zone database.
    """
    spec = view.cron_job.spec
    try:
        load_location(spec.time_zone or "")
    except ValueError as error:
        message = f"invalid timeZone: {quote(spec.time_zone or '')}: {error}"
        warn(cc, view, "UnknownTimeZone", message)
        return None
    if spec.suspend:
        decide(cc, view.cron_job, "suspended", "no Jobs are created while spec.suspend is true")
        return None
    if "TZ" in spec.schedule:
        docs = "https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/"
        message = f"CRON_TZ or TZ used in schedule {quote(spec.schedule)} is not officially"
        warn(cc, view, "UnsupportedSchedule", f"{message} supported, see {docs} for more details")
    try:
        return parse_schedule(format_schedule(view.cron_job))
    except ValueError as error:
        message = f"unparseable schedule: {quote(spec.schedule)} : {error}"
        warn(cc, view, "UnparseableSchedule", message)
        return None


# %% book/kubernetes/22_cronjob.ipynb#cj-sync-cron-job
async def sync_cron_job(cc: CronJobController, view: SyncState, jobs: list[Job]) -> float | None:
    """Create the Job for the latest due run, and return the seconds until the next run.

    A return value of None means that no requeue is needed until the CronJob or one of its Jobs
    changes.

    Raises:
        StatusError: The API server rejected a request. The next sync retries.
    """
    now = cc.clock.now()
    await observe_jobs(cc, view, jobs)
    if view.cron_job.metadata.deletion_timestamp is not None:
        return None
    schedule = usable_schedule(cc, view)
    if schedule is None:
        return None
    try:
        scheduled_time = next_schedule_time(cc, view, now, schedule)
    except ValueError as error:
        message = f"invalid schedule: {view.cron_job.spec.schedule} : {error}"
        warn(cc, view, "InvalidSchedule", message)
        return None
    if scheduled_time is not None and may_start(cc, view, scheduled_time, now):
        if view.cron_job.spec.concurrency_policy == REPLACE:
            await delete_active_jobs(cc, view)
        if not await start_job(cc, view, scheduled_time):
            return None
    return next_schedule_time_duration(view.cron_job, now, schedule)


# %% book/kubernetes/22_cronjob.ipynb#cj-sync
async def sync(cc: CronJobController, key: str) -> None:
    """Sync one CronJob, write its status once and requeue it for the next run."""
    cron_job = cc.cron_jobs.indexer.get(key)
    if cron_job is None:
        return
    view, jobs = SyncState(cron_job), cc.jobs.indexer.by_index(CONTROLLER_NAME_INDEX, key)
    if cc._gates.jobs_by_uid:  # another kind, or a deleted CronJob, can have the same name
        uid = cron_job.metadata.uid
        jobs = [job for job in jobs if (owner := controller_of(job)) and owner.uid == uid]
    await clean_up_finished_jobs(cc, view, jobs)
    failure: Exception | None = None
    try:
        requeue_after = await sync_cron_job(cc, view, jobs)
    except (StatusError, OSError, RuntimeError) as error:
        requeue_after, failure = None, error
    # Write the status even after a failure, so that the steps that succeeded are recorded.
    if view.changed:
        await cc.client.update_status(view.cron_job)
    if failure is not None:
        raise failure
    if requeue_after is not None:
        cc.queue.add_after(key, requeue_after)
