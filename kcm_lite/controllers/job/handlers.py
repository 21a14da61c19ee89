# Generated from book/kubernetes/12_job_policies.ipynb by tools/tangle.py; edit it there.

"""Event handlers, which decide which Job to enqueue for a watch event, and with what delay.

See: chapter *Job parallelism and failure policies*; upstream ``pkg/controller/job``.
"""

from kcm_lite.api.batch import JOB_CONTROLLER, Job, is_job_finished
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import OwnerReference, controller_of, object_key
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.client.cache import NAMESPACE_INDEX, Tombstone, last_state
from kcm_lite.controllers.job.pods import has_tracking_finalizer
from kcm_lite.controllers.job.types import JobController, OrphanKey
from kcm_lite.reconcile.owners import resolve_owner

# %% book/kubernetes/12_job_policies.ipynb#237c4b3f
SYNC_BATCH_PERIOD = 1.0
"""Seconds for which a Job's pod events are batched into one sync."""


def enqueue_for_pod(jc: JobController, job: Job, *, failed: bool = False) -> None:
    """Enqueue a Job after a pod event.

    The sync is delayed by `SYNC_BATCH_PERIOD`. Without ``pod_failure_backoff`` it is immediate,
    as in v1.22, unless a pod has ``failed``, in which case the work queue's backoff applies.
    """
    key = object_key(job)
    if jc.gates.pod_failure_backoff:
        jc.queue.add_after(key, SYNC_BATCH_PERIOD)
        return
    failures = jc.queue.num_requeues(key) if failed else 0
    wait = jc.gates.queue_base * 2.0 ** min(failures - 1, 60) if failures else 0.0
    jc.queue.add_after(key, min(wait, jc.gates.queue_maximum))


def enqueue_orphan(jc: JobController, pod: Pod) -> None:
    """Enqueue a pod that has the finalizer but may no longer have a Job."""
    jc.orphan_queue.add(OrphanKey(pod.metadata.namespace, name=pod.metadata.name))


def enqueue_orphans_of(jc: JobController, job: Job) -> None:
    """Enqueue the pods of a finished or deleted Job for finalizer removal."""
    try:
        selector = label_selector_as_selector(job.spec.selector)
    except SelectorError:
        return
    jc.orphan_queue.add(OrphanKey(job.metadata.namespace, selector=str(selector)))


# %% book/kubernetes/12_job_policies.ipynb#f0f5305b
def add_job(jc: JobController, job: Job, initial: bool = False) -> None:
    """Enqueue a new Job immediately."""
    jc.queue.add(object_key(job))
    manager = job.spec.managed_by
    if jc.metrics is not None and manager not in (None, JOB_CONTROLLER):
        jc.metrics.count("jobs_by_external_controller_total", manager)


def update_job(jc: JobController, old: Job, cur: Job) -> None:
    """Enqueue a Job, or a finished Job's pods, and schedule a sync for a new deadline."""
    if jc.gates.tracking_with_finalizers and is_job_finished(cur):
        enqueue_orphans_of(jc, cur)
        return
    key = object_key(cur)
    if cur.metadata.generation == old.metadata.generation and jc.gates.pod_failure_backoff:
        jc.queue.add_after(key, SYNC_BATCH_PERIOD)
    else:
        jc.queue.add(key)
    seconds = cur.spec.active_deadline_seconds
    start = cur.status.start_time
    if start is not None and seconds not in (None, old.spec.active_deadline_seconds):
        passed = (jc.clock.now() - start).total_seconds()
        jc.queue.add_after(key, (seconds or 0) - passed)


def delete_job(jc: JobController, obj: Job | Tombstone[Job]) -> None:
    """Drop a deleted Job's state, and enqueue its pods for finalizer removal."""
    job = last_state(obj)
    key = object_key(job)
    jc.queue.add(key)
    jc.consistency.clear(key, job.metadata.uid)
    jc.finished.discard(job.metadata.uid)
    enqueue_orphans_of(jc, job)
    jc.backoff.pop(key, None)


# %% book/kubernetes/12_job_policies.ipynb#4ea2cd55
def add_pod(jc: JobController, pod: Pod, initial: bool = False) -> None:
    """Observe a pod's creation, and enqueue its Job or the Jobs that could adopt it."""
    note_tracked(jc, None, pod)
    if pod.metadata.deletion_timestamp is not None:
        delete_pod(jc, pod, final=False)
        return
    ref = controller_of(pod)
    if ref is None:
        if has_tracking_finalizer(pod):
            enqueue_orphan(jc, pod)
        for job in get_pod_jobs(jc, pod):
            enqueue_for_pod(jc, job)
    elif (owner := resolve_controller_ref(jc, pod.metadata.namespace, ref)) is not None:
        jc.expectations.creation_observed(object_key(owner))
        enqueue_for_pod(jc, owner)


def delete_pod(jc: JobController, obj: Pod | Tombstone[Pod], *, final: bool = True) -> None:
    """Observe that a pod is terminating or, if ``final``, removed, and enqueue its Job."""
    pod = last_state(obj)
    if final and pod is obj:
        note_tracked(jc, pod, None)
    ref, tracked = controller_of(pod), has_tracking_finalizer(pod)
    owner = None
    if ref is not None:
        owner = resolve_controller_ref(jc, pod.metadata.namespace, ref)
    if owner is None or (jc.gates.tracking_with_finalizers and is_job_finished(owner)):
        if tracked:
            enqueue_orphan(jc, pod)
        return
    key = object_key(owner)
    jc.expectations.deletion_observed(key)
    if final or not tracked:
        jc.removals.observed(key, pod.metadata.uid)
    enqueue_for_pod(jc, owner)


# %% book/kubernetes/12_job_policies.ipynb#e4f81f65
def update_pod(jc: JobController, old: Pod, cur: Pod) -> None:
    """Enqueue a changed pod's Job, and also its previous Job if the owner changed."""
    before, after = old.metadata, cur.metadata
    note_tracked(jc, old, cur)
    if before.resource_version == after.resource_version:
        return  # a resync: nothing has changed
    if after.deletion_timestamp is not None:
        delete_pod(jc, cur, final=False)
        return
    ref = controller_of(cur)
    old_ref = ref if before.owner_references is after.owner_references else controller_of(old)
    if ref is old_ref and ref is not None and ref.kind != "Job":
        return  # fast path: most pods belong to other controllers
    failed = cur.status.phase == "Failed" != old.status.phase  # only on the transition
    for owner in (old_ref if ref != old_ref else None, ref):
        if owner is None:
            continue
        job = resolve_controller_ref(jc, after.namespace, owner)
        if job is not None:
            if not has_tracking_finalizer(cur):
                jc.removals.observed(object_key(job), after.uid)
            enqueue_for_pod(jc, job, failed=failed)
    if ref is None:
        if has_tracking_finalizer(cur):
            enqueue_orphan(jc, cur)
        if before.labels != after.labels or old_ref is not None:
            for job in get_pod_jobs(jc, cur):
                enqueue_for_pod(jc, job, failed=failed)


# %% book/kubernetes/12_job_policies.ipynb#091eb8f5
def resolve_controller_ref(jc: JobController, namespace: str, ref: OwnerReference) -> Job | None:
    """Return the Job that an owner reference points to, if both its name and its UID match."""
    return resolve_owner(jc.jobs, namespace, ref)


def get_pod_jobs(jc: JobController, pod: Pod) -> list[Job]:
    """Return the Jobs whose selector matches an orphaned pod."""
    meta, found = pod.metadata, list[Job]()
    for job in jc.jobs.indexer.by_index(NAMESPACE_INDEX, meta.namespace) if meta.labels else ():
        try:
            if label_selector_as_selector(job.spec.selector).matches(meta.labels):
                found.append(job)
        except SelectorError:
            return []
    return found


# %% book/kubernetes/12_job_policies.ipynb#40a1ddcf
def note_tracked(jc: JobController, old: Pod | None, new: Pod | None) -> None:
    """Update the metric for finished pods that still have the finalizer."""
    if jc.metrics is not None and (is_held(new) != is_held(old)):
        event = "add" if is_held(new) else "delete"
        jc.metrics.count("terminated_pods_tracking_finalizer_total", event)


def is_held(pod: Pod | None) -> bool:
    """Whether a pod has finished and still has the finalizer."""
    if pod is None or pod.status.phase not in ("Succeeded", "Failed"):
        return False
    return has_tracking_finalizer(pod)
