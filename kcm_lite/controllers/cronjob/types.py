"""The state of the CronJob controller and of a single sync.

See: chapter *CronJob*; upstream ``pkg/controller/cronjob`` (``ControllerV2``).
"""

from dataclasses import dataclass
from typing import Any

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.meta import object_key, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Histogram
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.setup.gates import CRON_JOB, CronJobGates
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.trace import Trace

AGENT = "cronjob-controller"


@dataclass(slots=True, eq=False)
class CronJobController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        client: The API client for uncached reads and all writes.
        queue: The keys of CronJobs that need a sync, now or when their next run is due.
        skew: A histogram of the seconds between a scheduled time and the creation of its Job.
    """

    client: Client
    recorder: EventRecorder
    cron_jobs: Cache[CronJob]
    jobs: Cache[Job]
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None
    skew: Histogram | None = None
    _gates: CronJobGates = CRON_JOB


@dataclass(slots=True)
class SyncState:
    """The working state of a single sync.

    Attributes:
        cron_job: The CronJob, including this sync's status changes.
        changed: Whether the status must be written.
    """

    cron_job: CronJob
    changed: bool = False


def set_status(view: SyncState, **values: Any) -> None:
    """Change the status; it is written once, at the end of the sync."""
    status = replace(view.cron_job.status, **values)
    view.cron_job, view.changed = replace(view.cron_job, status=status), True


def warn(cc: CronJobController, view: SyncState, reason: str, message: str) -> None:
    """Record a warning event for the CronJob."""
    cc.recorder.event(view.cron_job, "Warning", reason, message)


def decide(cc: CronJobController, cron_job: CronJob, what: str, reason: str) -> None:
    """Record a decision and its reason in the trace."""
    key = object_key(cron_job)
    record_decision(cc, AGENT, key, what, reason, f"CronJob/{key}")
