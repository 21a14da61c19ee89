# Generated from book/kubernetes/12_job_policies.ipynb by tools/tangle.py; edit it there.

"""Adopt and release a Job's pods, and remove the finalizer from orphaned pods.

See: chapter *Job parallelism and failure policies*;
upstream ``getPodsForJob`` and ``syncOrphanPod``.
"""

from typing import Any

from kcm_lite.api.batch import JOB_CONTROLLER, TRACKING_FINALIZER, Job, is_job_finished
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import controller_of, object_key, replace
from kcm_lite.api.selectors import (
    Selector,
    SelectorError,
    label_selector_as_selector,
    parse_selector,
)
from kcm_lite.client.cache import NAMESPACE_INDEX
from kcm_lite.controllers.job.handlers import resolve_controller_ref
from kcm_lite.controllers.job.pods import has_tracking_finalizer
from kcm_lite.controllers.job.tracker import pods_to_examine
from kcm_lite.controllers.job.tracking import REMOVE_FINALIZER
from kcm_lite.controllers.job.types import JobController, OrphanKey, decide
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.trackers.mirrors import is_as_tested


# %% book/kubernetes/12_job_policies.ipynb#da809569
async def claim_pods(jc: JobController, job: Job) -> list[Pod]:
    """Adopt matching orphans, release pods that no longer match, and return the Job's pods.

    The result can omit finished pods that the status already counts.

    Raises:
        ValueError: The selector is not valid.
        ClaimError: An adoption or release failed.
    """
    try:
        selector = label_selector_as_selector(job.spec.selector)
    except SelectorError as error:
        raise ValueError(f"couldn't convert Job selector: {error}") from error
    pods = pods_to_examine(jc, job, selector)
    if is_as_tested("job") and _all_mine(job, selector, pods):
        return pods

    async def patch(pod: Pod, body: dict[str, Any]) -> None:
        await jc.pod_control.patch_pod(pod.metadata.namespace, pod.metadata.name, body)
        what = "adopt" if controller_of(pod) is None else "release"
        decide(jc, object_key(job), what, object_key(pod), f"by the selector {selector}")

    async def can_adopt() -> None:
        await recheck_deletion_timestamp(jc.client, job)

    tracking = (TRACKING_FINALIZER,) if jc.gates.tracking_with_finalizers else ()
    manager = ControllerRefManager(job, selector, can_adopt, patch, tracking)
    claimed: list[Pod] = await claim_objects(manager, pods)
    return [_as_adopted(job, pod) if tracking else pod for pod in claimed]


# %% book/kubernetes/12_job_policies.ipynb#c1d68584
def _all_mine(job: Job, selector: Selector, pods: list[Pod]) -> bool:
    """Whether the Job owns and selects all these pods. Shared labels are checked once."""
    uid, checked = job.metadata.uid, set[tuple[int, int]]()
    for pod in pods:
        meta = pod.metadata
        pair = id(meta.labels), id(meta.owner_references)
        if pair not in checked:
            ref = controller_of(pod)
            if ref is None or ref.uid != uid or not selector.matches(meta.labels):
                return False
            checked.add(pair)
    return True


def _as_adopted(job: Job, pod: Pod) -> Pod:
    """Add the finalizer to a just-adopted pod, because the cache does not show the patch yet."""
    meta = pod.metadata
    owned = any(ref.uid == job.metadata.uid for ref in meta.owner_references)
    if owned or has_tracking_finalizer(pod):
        return pod
    finalizers = (*meta.finalizers, TRACKING_FINALIZER)
    return replace(pod, metadata=replace(meta, finalizers=finalizers))


# %% book/kubernetes/12_job_policies.ipynb#b969c75b
async def sync_orphan_pod(jc: JobController, key: OrphanKey) -> None:
    """Remove the finalizer from pods whose Job is deleted or finished."""
    if key.name:
        pod = jc.pods.indexer.get(f"{key.namespace}/{key.name}")
        if pod is not None:
            await remove_orphan_finalizer(jc, pod)
        return
    selector = parse_selector(key.selector)
    for pod in jc.pods.indexer.by_index(NAMESPACE_INDEX, key.namespace):
        if has_tracking_finalizer(pod) and selector.matches(pod.metadata.labels):
            await remove_orphan_finalizer(jc, pod)


async def remove_orphan_finalizer(jc: JobController, pod: Pod) -> None:
    """Remove the finalizer from a pod, unless its owner may still count it."""
    ref, meta = controller_of(pod), pod.metadata
    if ref is not None:
        if (ref.kind, ref.api_version) != (Job.KIND, Job.API_VERSION):
            return
        job = resolve_controller_ref(jc, meta.namespace, ref)
        if job is not None and job.spec.managed_by not in (None, JOB_CONTROLLER):
            return
        if job is not None and not is_job_finished(job):
            return
    if has_tracking_finalizer(pod):
        try:
            await jc.pod_control.patch_pod(meta.namespace, meta.name, REMOVE_FINALIZER)
        except NotFound:
            return
        owner = f"{meta.namespace}/{ref.name}" if ref is not None else object_key(pod)
        decide(jc, owner, "finalizer", object_key(pod), "no Job will count it any more")
