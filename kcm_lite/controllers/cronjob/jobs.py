"""Build a CronJob's Jobs, track the active ones and enforce the history limits.

See: chapter *CronJob*; upstream ``pkg/controller/cronjob``.
"""

from datetime import datetime

from kcm_lite.api.batch import SCHEDULED_AT, CronJob, Job, is_condition_true, is_job_finished
from kcm_lite.api.core import ObjectReference
from kcm_lite.api.cron import load_location
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import DeleteOptions, ObjectMeta
from kcm_lite.controllers.cronjob.types import CronJobController, SyncState, set_status, warn
from kcm_lite.reconcile.podcontrol import new_controller_ref


def job_name(cron_job: CronJob, at: datetime) -> str:
    """Return the Job name for a scheduled time. It is deterministic, to prevent duplicates."""
    return f"{cron_job.metadata.name}-{int(at.timestamp()) // 60}"


def new_job(cron_job: CronJob, at: datetime) -> Job:
    """Build the Job for a scheduled time."""
    template = cron_job.spec.job_template
    local = at.astimezone(load_location(cron_job.spec.time_zone or ""))
    annotations = {
        **template.metadata.annotations,
        SCHEDULED_AT: local.isoformat(timespec="seconds").replace("+00:00", "Z"),
    }
    meta = ObjectMeta(
        name=job_name(cron_job, at),
        namespace=cron_job.metadata.namespace,
        labels=template.metadata.labels,
        annotations=annotations,
        creation_timestamp=at,
        owner_references=(new_controller_ref(cron_job),),
    )
    return Job(metadata=meta, spec=template.spec)


def is_active(cron_job: CronJob, uid: str) -> bool:
    """Whether the status lists a Job as running."""
    return any(ref.uid == uid for ref in cron_job.status.active)


def add_active(view: SyncState, job: Job, at: datetime) -> None:
    """Add a new Job to ``status.active``, and set ``status.lastScheduleTime``."""
    meta = job.metadata
    ref = ObjectReference(
        api_version=job.API_VERSION,
        kind=job.KIND,
        namespace=meta.namespace,
        name=meta.name,
        uid=meta.uid,
        resource_version=meta.resource_version,
    )
    set_status(view, active=(*view.cron_job.status.active, ref), last_schedule_time=at)


def drop_active(view: SyncState, uid: str) -> None:
    """Remove a Job from ``status.active``."""
    set_status(view, active=tuple(r for r in view.cron_job.status.active if r.uid != uid))


async def observe_jobs(cc: CronJobController, view: SyncState, jobs: list[Job]) -> None:
    """Update ``status.active`` and ``status.lastSuccessfulTime`` from the observed Jobs."""
    active = {ref.uid for ref in view.cron_job.status.active}
    for job in jobs:
        if job.status.conditions and is_job_finished(job):
            _observe_finished(cc, view, job)
        elif job.metadata.uid not in active:
            meta = view.cron_job.metadata
            fresh = await cc.client.get(CronJob, meta.namespace, meta.name)
            if is_active(fresh, job.metadata.uid):
                view.cron_job = fresh  # the cache was behind our own last write
                active = {ref.uid for ref in fresh.status.active}
                continue
            name = job.metadata.name
            message = f"Saw a job that the controller did not create or forgot: {name}"
            warn(cc, view, "UnexpectedJob", message)
    known = {job.metadata.uid for job in jobs}
    for ref in view.cron_job.status.active:
        if ref.uid in known:
            continue
        try:
            await cc.client.get(Job, ref.namespace, ref.name)
        except NotFound:
            message = f"Active job went missing: {ref.name}"
            cc.recorder.event(view.cron_job, "Normal", "MissingJob", message)
            drop_active(view, ref.uid)


def _observe_finished(cc: CronJobController, state: SyncState, job: Job) -> None:
    meta, end = job.metadata, job.status.completion_time
    if is_active(state.cron_job, meta.uid):
        drop_active(state, meta.uid)
        message = f"Saw completed job: {meta.name}, condition: {finished_condition(job)}"
        cc.recorder.event(state.cron_job, "Normal", "SawCompletedJob", message)
    if is_condition_true(job, "Complete"):
        last = state.cron_job.status.last_successful_time
        if last is None or (end is not None and end > last):
            set_status(state, last_successful_time=end)


def finished_condition(job: Job) -> str:
    """Return ``Complete`` or ``Failed`` for a finished Job, or an empty string otherwise."""
    ends = (c.type for c in job.status.conditions if c.status == "True")
    return next((end for end in ends if end in ("Complete", "Failed")), "")


async def clean_up_finished_jobs(cc: CronJobController, view: SyncState, jobs: list[Job]) -> None:
    """Delete the oldest finished Jobs that exceed the history limits."""
    spec = view.cron_job.spec
    jobs = [job for job in jobs if job.status.conditions]  # a running Job normally has none
    for condition, limit in (
        ("Complete", spec.successful_jobs_history_limit),
        ("Failed", spec.failed_jobs_history_limit),
    ):
        if limit is None:
            continue
        ended = sorted((j for j in jobs if finished_condition(j) == condition), key=_by_start)
        for job in ended[: max(len(ended) - limit, 0)]:
            await delete_job(cc, view, job)


def _by_start(job: Job) -> tuple[bool, float, str]:
    start = job.status.start_time
    return start is None, start.timestamp() if start else 0.0, job.metadata.name


async def delete_job(cc: CronJobController, view: SyncState, job: Job) -> bool:
    """Delete a Job and its pods. Return False if the request failed."""
    meta = job.metadata
    try:
        await cc.client.delete(
            Job, meta.namespace, meta.name, DeleteOptions(propagation_policy="Background")
        )
    except (StatusError, OSError) as error:
        warn(cc, view, "FailedDelete", f"Deleted job: {error}")
        return False
    drop_active(view, meta.uid)
    cc.recorder.event(view.cron_job, "Normal", "SuccessfulDelete", f"Deleted job {meta.name}")
    return True
