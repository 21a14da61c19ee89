# Generated from book/kubernetes/22_cronjob.ipynb by tools/tangle.py; edit it there.

"""Compute which CronJob run is due and when to requeue.

See: chapter *CronJob*; upstream ``pkg/controller/cronjob/utils.go``.
"""

from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from kcm_lite.api.batch import CronJob
from kcm_lite.api.cron import Schedule, load_location

# %% book/kubernetes/22_cronjob.ipynb#cj-due
MANY_MISSED = 100
"""More missed runs than this trigger a warning, because they suggest clock skew."""

LONGEST_DEADLINE = 10**9
"""The cap on starting deadlines, in seconds. At 31 years, it is effectively unlimited."""

# Any client can write lastScheduleTime, and the search for the next run needs room on both sides.
_EARLIEST = datetime(year=1000, month=1, day=1, tzinfo=UTC)
_LATEST = datetime(year=9000, month=1, day=1, tzinfo=UTC)


class Due(NamedTuple):
    """The scheduled runs that have become due since the last run.

    Attributes:
        since: The time of the last run, or the CronJob's creation time if it has never run. The
            starting deadline can move this time forward.
        latest: The most recent scheduled time that has not run yet, or None.
        missed: The approximate number of missed runs.
    """

    since: datetime
    latest: datetime | None = None
    missed: int = 0


def allowed_lateness(cron_job: CronJob) -> timedelta | None:
    """Return how late a run may start, or None if there is no deadline."""
    seconds = cron_job.spec.starting_deadline_seconds
    return None if seconds is None else timedelta(seconds=min(seconds, LONGEST_DEADLINE))


# %% book/kubernetes/22_cronjob.ipynb#cj-most-recent
def most_recent_schedule_time(
    cron_job: CronJob, now: datetime, schedule: Schedule, *, with_deadline: bool
) -> Due:
    """Find the runs that are due, without iterating over all of them.

    Args:
        with_deadline: Whether to exclude runs that are past ``startingDeadlineSeconds``.

    Raises:
        ValueError: The schedule specifies a date that never occurs.
    """
    since = cron_job.status.last_schedule_time or cron_job.metadata.creation_timestamp or now
    since = min(max(since, _EARLIEST), _LATEST)
    lateness = allowed_lateness(cron_job)
    if with_deadline and lateness is not None:
        since = max(since, now - lateness)
    first = schedule.next(since)
    second = schedule.next(first) if first is not None else None
    if first is not None and now < first:
        return Due(since)
    if first is not None and second is not None and now < second:
        return Due(since, first)
    if first is None or second is None:
        # This is upstream's message for a date such as 30 February.
        raise ValueError("time difference between two schedules is less than 1 second")
    # A wrong clock can imply millions of missed runs, so estimate their number and skip to the last
    # few. The estimate is exact only if the runs are evenly spaced.
    interval = second - first
    missed = (now - first) // interval + 1
    latest, candidate = None, schedule.next(first + (missed - 2) * interval)
    while candidate is not None and candidate <= now:
        latest, candidate = candidate, schedule.next(candidate)
    return Due(since, latest, missed)


# %% book/kubernetes/22_cronjob.ipynb#cj-requeue
PADDING = timedelta(milliseconds=100)
"""Added to the requeue delay to allow for small amounts of clock skew."""


def next_schedule_time_duration(cron_job: CronJob, now: datetime, schedule: Schedule) -> float:
    """Return the seconds until the next run, plus 100 ms of padding."""
    try:
        due = most_recent_schedule_time(cron_job, now, schedule, with_deadline=False)
    except ValueError:
        due = Due(now)
    # With an uneven schedule, the estimate can skip past every missed run.
    last_run = due.latest or (now if due.missed else due.since)
    next_run = schedule.next(last_run)
    return 0.0 if next_run is None else (next_run + PADDING - now).total_seconds()


# %% book/kubernetes/22_cronjob.ipynb#cj-format
def format_schedule(cron_job: CronJob) -> str:
    """Return a CronJob's schedule with ``spec.timeZone`` added as a ``TZ=`` prefix.

    No prefix is added if the time zone is unset or invalid, or if the schedule already has one.
    """
    spec = cron_job.spec
    if spec.time_zone is None or "TZ" in spec.schedule:
        return spec.schedule
    try:
        load_location(spec.time_zone)
    except ValueError:
        return spec.schedule
    return f"TZ={spec.time_zone} {spec.schedule}"
