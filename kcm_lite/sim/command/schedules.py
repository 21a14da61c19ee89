"""Default simulation length and outcomes for CronJobs in ``kcm-lite simulate``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.cron import Every, parse_schedule
from kcm_lite.api.meta import controller_of
from kcm_lite.controllers.cronjob.jobs import finished_condition
from kcm_lite.controllers.cronjob.schedule import format_schedule
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.command.answer import Answer
from kcm_lite.sim.input.durations import START, stamp
from kcm_lite.trace import ApiWrite

SOON, LATEST, AFTER = 3600.0, 40 * 86400.0, 60.0
RUNS = 3


def long_enough(cron_jobs: Iterable[CronJob]) -> float:
    """Return how many seconds to simulate to cover each CronJob's first runs.

    The simulation covers up to three runs in the first hour, plus one minute. If no run is due in
    that hour, it covers the first run, provided that it is due within 40 days.
    """
    seconds = [AFTER]
    for cron_job in cron_jobs:
        runs = next_runs(cron_job, START, RUNS)
        times = [(run - START).total_seconds() for run in runs]
        near = [t for t in times if t <= SOON] or [t for t in times[:1] if t <= LATEST]
        seconds += [t + AFTER for t in near]
    return max(seconds)


def next_runs(cron_job: CronJob, after: datetime, count: int) -> list[datetime]:
    """Return the next runs of a CronJob; none if it is suspended or its schedule has none."""
    out: list[datetime] = []
    if not cron_job.spec.suspend:
        schedule = parse_schedule(format_schedule(cron_job))
        following = schedule.next(after)
        while following is not None and len(out) < count:
            out.append(following)
            following = schedule.next(following)
    return out


def cron_job_answers(cluster: Cluster, end: float) -> list[Answer]:
    """Return the outcome of each CronJob in the cluster."""
    cron_jobs = cluster.objects(CronJob, namespace="")
    made: dict[str, dict[str, Job]] = {}
    for w in cluster.trace.of(ApiWrite, resource="jobs") if cron_jobs else ():
        job = w.new if w.new is not None else w.old
        ref = controller_of(job) if job is not None else None
        if isinstance(job, Job) and ref is not None and w.code < 300:
            made.setdefault(ref.uid, {})[job.metadata.uid] = job
    start = cluster.clock.now() - timedelta(seconds=cluster.now)
    return [_answer(c, [*made.get(c.metadata.uid, {}).values()], start, end) for c in cron_jobs]


def _counted_from(cron_job: CronJob, now: datetime) -> datetime:
    """Return the base time for finding the next run; ``@every`` counts from the previous run."""
    schedule = parse_schedule(format_schedule(cron_job))
    last = cron_job.status.last_schedule_time or cron_job.metadata.creation_timestamp
    if not isinstance(schedule, Every) or last is None or last >= now:
        return now
    return now - timedelta(seconds=(now - last).total_seconds() % schedule.seconds)


def _answer(cron_job: CronJob, jobs: list[Job], start: datetime, end: float) -> Answer:
    subject = f"CronJob/{cron_job.metadata.name}"
    ends = [finished_condition(job) for job in jobs]
    counts = Counter(end or "active" for end in ends)
    state, last = "scheduled", next((e for e in reversed(ends) if e), "")
    if cron_job.spec.suspend:
        state = "Suspended"
    elif last == "Failed":
        state = "Failed"
    following = next_runs(cron_job, _counted_from(cron_job, start + timedelta(seconds=end)), 1)
    then = "no more runs scheduled"
    data = {"subject": subject, "namespace": cron_job.metadata.namespace, "state": state}
    if following:
        seconds = round((following[0] - start).total_seconds())
        then = f"next run at {stamp(seconds)} ({following[0].astimezone(UTC):%Y-%m-%d %H:%M} UTC)"
    names = {"Complete": "complete", "Failed": "failed", "active": "active"}
    parts = ", ".join(f"{counts[key]} {name}" for key, name in names.items() if counts[key])
    told = (
        f"created {len(jobs)} {'Job' if len(jobs) == 1 else 'Jobs'}" if jobs else "created no Jobs"
    )
    line = f"{subject} {told}{f' ({parts})' if parts else ''}; {then}"
    reason = "its most recently finished Job failed" if state == "Failed" else ""
    more = {name: counts[key] for key, name in names.items()}
    data_of_runs = {"jobs": len(jobs), **more, "reason": reason}
    return Answer(subject, state, line, data=data | data_of_runs, reason=reason)
