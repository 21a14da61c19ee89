# Generated from book/kubernetes/11_job_in_depth.ipynb by tools/tangle.py; edit it there.

"""The TTL-after-finished controller, which deletes finished Jobs when their TTL expires.

See: chapter *Job in depth*; upstream ``pkg/controller/ttlafterfinished``.
"""

from dataclasses import dataclass
from datetime import datetime
from functools import partial

from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import DeleteOptions, Preconditions, object_key
from kcm_lite.api.objects.timestamps import add_seconds
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Histogram, exponential_buckets
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.trace import Trace


# %% book/kubernetes/11_job_in_depth.ipynb#c6fa3dbb
def is_expired(tc: TTLController, job: Job) -> bool:
    """Whether a Job's TTL has expired. If it expires later, requeue the Job for that time."""
    if job.metadata.deletion_timestamp is not None or not needs_cleanup(job):
        return False
    left = (expires_at(job) - tc.clock.now()).total_seconds()
    if left > 0:
        ttl = job.spec.ttl_seconds_after_finished
        decide(tc, object_key(job), f"its TTL of {ttl} s expires in {left:g} s")
        tc.queue.add_after(object_key(job), left)
    return left <= 0


async def process_job(tc: TTLController, key: str) -> None:
    """Delete a Job if both the cache and the API server show that its TTL has expired."""
    job = tc.jobs.indexer.get(key)
    if job is None or not is_expired(tc, job):
        return
    meta = job.metadata
    try:
        fresh = await tc.client.get(Job, meta.namespace, meta.name)
    except NotFound:
        return
    if is_expired(tc, fresh):
        late = (tc.clock.now() - expires_at(fresh)).total_seconds()
        ttl = fresh.spec.ttl_seconds_after_finished
        decide(tc, key, f"deleted: its TTL of {ttl} s expired {late:g} s ago")
        options = DeleteOptions(
            propagation_policy="Foreground", preconditions=Preconditions(uid=fresh.metadata.uid)
        )
        await tc.client.delete(Job, meta.namespace, meta.name, options)
        if tc.delays is not None:
            tc.delays.observe((tc.clock.now() - expires_at(fresh)).total_seconds())


# %% book/kubernetes/11_job_in_depth.ipynb#a18bc3ed
AGENT = "ttl-after-finished-controller"
DELAYS = (
    "ttl_after_finished_controller_job_deletion_duration_seconds",
    "The time it took to delete the job since it became eligible for deletion",
)


@dataclass(slots=True, eq=False)
class TTLController:
    """The controller's state, which its functions take as their first argument.

    Attributes:
        delays: A histogram of the seconds from a Job's expiry to its deletion.
    """

    client: Client
    jobs: Cache[Job]
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None
    delays: Histogram | None = None


# %% book/kubernetes/11_job_in_depth.ipynb#a18bc301
def needs_cleanup(job: Job) -> bool:
    """Whether a Job is finished and has a time to live."""
    return job.spec.ttl_seconds_after_finished is not None and is_job_finished(job)


def expires_at(job: Job) -> datetime:
    """Return when a Job's TTL expires, measured from its Complete or Failed condition.

    Raises:
        ValueError: The Job is not finished, has no TTL, or has no finish time.
    """
    meta, name = job.metadata, object_key(job)
    ttl = job.spec.ttl_seconds_after_finished
    if ttl is None or not is_job_finished(job):
        raise ValueError(f"job {meta.namespace}/{meta.name} should not be cleaned up")
    for end in job.status.conditions:
        if end.type in ("Complete", "Failed") and end.status == "True":
            if end.last_transition_time is None:
                break
            return add_seconds(end.last_transition_time, ttl)
    raise ValueError(f"unable to find the time when the Job {name} finished")


def decide(tc: TTLController, key: str, reason: str) -> None:
    """Record a TTL decision in the trace."""
    record_decision(tc, AGENT, key, "ttl", reason)


# %% book/kubernetes/11_job_in_depth.ipynb#3b71aba6
def build(context: ControllerContext) -> Run:
    """Build the controller that deletes finished Jobs."""
    loop = ControlLoop(context, AGENT, queue="ttl_jobs_to_delete")
    jobs = loop.reconciles(
        Job,
        on=("add", "update"),
        when=lambda job: job.metadata.deletion_timestamp is None and needs_cleanup(job),
    )
    tc = TTLController(loop.client, jobs, loop.queue, loop.clock, loop.trace)
    if context.metrics is not None:
        bounds = exponential_buckets(0.1, 2, 14)
        tc.delays = context.metrics.histogram(*DELAYS, bounds=bounds).with_labels()
    workers = context.setting("concurrent-ttl-after-finished-syncs", 5)
    loop.add_workers(partial(process_job, tc), workers)
    return loop.run
