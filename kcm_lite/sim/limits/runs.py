"""Limit how far time advances. Idle time costs nothing, but each run of a CronJob takes memory."""

import heapq
import math
from collections import Counter
from collections.abc import Container, Iterator
from datetime import timedelta
from typing import Any

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.cron import parse_schedule
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.apiserver.plugins.chain import CREATE, enable
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.controllers.cronjob.schedule import format_schedule
from kcm_lite.sim.input.durations import LONGEST_SPAN, TOO_LONG, UNITS
from kcm_lite.sim.limits.error import LimitError
from kcm_lite.sim.report.history import is_owned_by, owner_uid

MAX_RUNS = 20_000
"""The scheduled runs of all CronJobs in one simulation. They take about 1.2 GB."""


class RunLimits:
    """Checks a stretch of time before the cluster runs through it.

    Args:
        controllers: The names of the running controllers.
    """

    def __init__(self, registry: Registry, controllers: Container[str]) -> None:
        self._registry = registry
        self._controllers = controllers
        self._is_enforced = False
        self._past_runs = 0
        self._old_excess = math.inf  # the time of the first run past the limit without an upgrade
        self._last_jobs: dict[str, str] = {}  # their names, by the UID of the CronJob

    def enforce(self) -> None:
        """Start counting the runs of CronJobs."""
        self._is_enforced = True
        enable(self._registry, Plugin("CronRunLimit", CREATE, frozenset({Job}), check=self._count))

    def _count(self, reg: Registry, request: Request, job: Object, old: Object | None) -> None:
        # A manifest or a dump can also have Jobs that belong to a CronJob.
        if request.agent == "user" or not is_owned_by(job, CronJob):
            return
        # If a quota rejects the Job, the controller retries the same run under the same name.
        if self._last_jobs.get(owner_uid(job)) != job.metadata.name:
            self._last_jobs[owner_uid(job)] = job.metadata.name
            self._past_runs += 1

    def check(self, seconds: float, argument: str) -> None:
        """Raise a `LimitError` if the cluster cannot advance by ``seconds``."""
        self.check_length(seconds, argument)
        if (excess := self._first_excess(seconds)) is not None:
            remedy = f"advance by at most {_duration_below(excess)}"
            raise _too_many_runs(remedy if excess > 1 else "create a new cluster").at(argument)

    def check_length(self, seconds: float, argument: str) -> None:
        """Raise a `LimitError` if ``seconds`` is too long, even for a cluster without CronJobs."""
        if seconds == -math.inf or seconds > LONGEST_SPAN:
            raise LimitError.of(f"cannot advance by {seconds} s; pass {TOO_LONG}").at(argument)

    def expect_comparison(self, until: float) -> None:
        """Let `check_scenario` suggest a time that also suits a run with the current CronJobs."""
        now = self._registry.clock.time()
        if (excess := self._first_excess(until - now)) is not None:
            self._old_excess = now + excess

    def check_scenario(self, until: float) -> None:
        """Raise a `LimitError` if the current CronJobs have too many runs until that time."""
        now = self._registry.clock.time()
        if (excess := self._first_excess(until - now)) is not None:
            fits = _duration_below(min(now + excess, self._old_excess))
            raise _too_many_runs(f"set --until {fits}, or until: {fits} in a scenario")

    def _first_excess(self, seconds: float) -> float | None:
        """Return the seconds until the first run past the limit, if that is within ``seconds``."""
        cron_jobs: Any = self._registry.store.tables[CronJob].objects.values()
        if not self._is_enforced or "cronjob-controller" not in self._controllers:
            return None
        room = MAX_RUNS - self._past_runs
        if len(cron_jobs) * (seconds + 1) <= room:  # no schedule has two runs in a second
            return None
        schedules = Counter(format_schedule(each) for each in cron_jobs if not each.spec.suspend)
        runs = (self._runs(schedule, count, seconds) for schedule, count in schedules.items())
        for due, count in heapq.merge(*runs):
            room -= count
            if room < 0:
                return due
        return None

    def _runs(self, schedule: str, count: int, seconds: float) -> Iterator[tuple[float, int]]:
        """Yield the seconds until each time at which ``count`` CronJobs are due."""
        parsed = parse_schedule(schedule)
        now = self._registry.clock.now()
        due = parsed.next(now)
        while due is not None and due - now <= timedelta(seconds=seconds):
            yield (due - now).total_seconds(), count
            due = parsed.next(due)


def _too_many_runs(remedy: str) -> LimitError:
    return LimitError.of(
        f"the CronJobs would have more than {MAX_RUNS:,} scheduled runs, which is the limit of a "
        f"simulation; {remedy}, or suspend the most frequent CronJobs"
    )


def _duration_below(seconds: float) -> str:
    """Return a slightly shorter duration in at most two adjacent units, such as ``13d21h``."""
    rest = max(math.ceil(seconds) - 1, 0)
    parts: list[tuple[int, str]] = []
    for unit, size in UNITS.items():
        count, rest = divmod(rest, int(size))
        if count or parts:
            parts.append((count, unit))
    return "".join(f"{count}{unit}" for count, unit in parts[:2] if count) or "0s"
