"""Vectors of CronJobs: schedules, missed runs, whole syncs."""

import asyncio
from datetime import datetime
from typing import Any, cast

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.cron import parse_schedule
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import DeleteOptions, Object, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.cronjob.jobs import clean_up_finished_jobs
from kcm_lite.controllers.cronjob.schedule import (
    MANY_MISSED,
    format_schedule,
    most_recent_schedule_time,
    next_schedule_time_duration,
)
from kcm_lite.controllers.cronjob.sync import sync_cron_job
from kcm_lite.controllers.cronjob.types import CronJobController, SyncState
from tests.fidelity.recorded_functions._fakes import JSON, NOW, Queue, Recorder


def stamp(time: datetime | None) -> str | None:
    return None if time is None else time.strftime("%Y-%m-%dT%H:%M:%SZ")


def cron_next(given: JSON) -> JSON:
    """The next six runs, or the error of a schedule."""
    try:
        schedule = parse_schedule(given["schedule"])
    except ValueError as error:
        return {"error": str(error)}
    runs: list[str | None] = []
    at: datetime | None = datetime.fromisoformat(given["from"])
    while at is not None and len(runs) < 6:
        at = schedule.next(at)
        runs.append(stamp(at))
    return {"next": runs}


def schedule_times(given: JSON) -> JSON:
    """The runs that are due, with and without a deadline, and the wait for the next."""
    cron_job, now = decode(given["cron_job"], CronJob), datetime.fromisoformat(given["at"])
    used = format_schedule(cron_job)
    try:
        schedule = parse_schedule(used)
    except ValueError as error:
        return {"parse_error": str(error)}
    out: JSON = {"schedule_used": used}
    for with_deadline in (False, True):
        found: JSON = {"error": None, "missed": "none", "most_recent": None}
        try:
            due = most_recent_schedule_time(cron_job, now, schedule, with_deadline=with_deadline)
        except ValueError as error:
            found["error"] = str(error)
        else:
            found["earliest"], found["most_recent"] = stamp(due.since), stamp(due.latest)
            if due.missed:
                found["missed"] = "many" if due.missed > MANY_MISSED else "few"
        out[f"most_recent_deadline_{with_deadline}".lower()] = found
    out["next_duration"] = next_schedule_time_duration(cron_job, now, schedule)
    return out


class Server:
    """Holds a CronJob and its Jobs, and notes what is written."""

    def __init__(self, cron_job: CronJob, jobs: list[Job]) -> None:
        self.cron_job, self.jobs = cron_job, {job.metadata.name: job for job in jobs}
        self.actions: list[JSON] = []

    async def get(self, kind: type[Object], namespace: str, name: str) -> Object:
        if kind is CronJob:
            return self.cron_job
        if name not in self.jobs:
            raise NotFound(f'jobs.batch "{name}" not found')
        return self.jobs[name]

    async def create(self, job: Job) -> Job:
        wire = encode(job)
        del wire["metadata"]["namespace"]
        written = {k: v for k, v in wire.items() if k in ("metadata", "spec")}
        self.actions.append({"verb": "create", "resource": "jobs", "object": written})
        self.jobs[job.metadata.name] = job
        return job

    async def delete(
        self, kind: type[Object], namespace: str, name: str, options: DeleteOptions
    ) -> None:
        policy = options.propagation_policy
        deleted = {"verb": "delete", "resource": "jobs", "name": name, "propagation_policy": policy}
        self.actions.append(deleted)
        self.jobs.pop(name, None)


def status_of(cron_job: CronJob) -> Any:
    return encode(replace(CronJob(), status=cron_job.status)).get("status", {})


def sync(given: JSON) -> JSON:
    """One sync, then the removal of old Jobs."""
    cron_job = decode(given["cron_job"], CronJob)
    jobs = [decode(raw, Job) for raw in given["jobs"] or ()]
    clock, recorder, server = VirtualClock(NOW), Recorder(), Server(cron_job, jobs)
    cc = CronJobController(
        client=cast(Client, server),
        recorder=cast(EventRecorder, recorder),
        cron_jobs=Cache(CronJob),
        jobs=Cache(Job),
        queue=Queue("cronjob", clock),
        clock=clock,
    )
    view = SyncState(cron_job)
    out: JSON = {"error": None}
    out["requeue_after"] = asyncio.run(sync_cron_job(cc, view, jobs))
    out |= {"update_status": view.changed, "status": status_of(view.cron_job)}
    out |= {"actions": [*server.actions], "events": [*recorder.events]}
    server.actions.clear()
    view.changed = False
    asyncio.run(clean_up_finished_jobs(cc, view, jobs))
    out["cleanup_deleted"] = [action["name"] for action in server.actions]
    out |= {"cleanup_update_status": view.changed, "status_after_cleanup": status_of(view.cron_job)}
    return out


ADAPTERS = {
    "cron_next": cron_next,
    "cronjob_schedule_times": schedule_times,
    "cronjob_sync": sync,
}
