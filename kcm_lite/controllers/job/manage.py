# Generated from book/kubernetes/12_job_policies.ipynb by tools/tangle.py; edit it there.

"""Create and delete pods until a Job has the desired number of active pods.

See: chapter *Job parallelism and failure policies*; upstream ``manageJob``.
"""

import asyncio
from collections.abc import Sequence
from typing import Any

from kcm_lite.api.batch import (
    COMPLETION_INDEX,
    INDEX_FAILURE_COUNT,
    INDEX_IGNORED_FAILURE_COUNT,
    TRACKING_FINALIZER,
    Job,
    is_indexed,
)
from kcm_lite.api.core import Container, Pod, PodSpec, PodTemplateSpec
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.controllers.job.backoff import remaining_time_of, remaining_time_per_index
from kcm_lite.controllers.job.indexes import (
    UNKNOWN,
    completion_index,
    first_pending,
    format_indexes,
    indexes_of,
    merge,
    with_indexes,
)
from kcm_lite.controllers.job.metrics import (
    PODS_CREATED,
    PODS_DELETED,
    TRACKING,
    count_created_pods,
)
from kcm_lite.controllers.job.pods import (
    has_tracking_finalizer,
    new_index_failure_counts,
    only_replace_failed_pods,
)
from kcm_lite.controllers.job.tracking import REMOVE_FINALIZER
from kcm_lite.controllers.job.types import JobController, SyncState, decide
from kcm_lite.reconcile.podcontrol import is_namespace_terminating, new_controller_ref
from kcm_lite.reconcile.podutil import filter_terminating_pods, is_pod_ready
from kcm_lite.reconcile.slowstart import SLOW_START_INITIAL_BATCH_SIZE, slow_start_batch
from kcm_lite.reconcile.victims import VictimRules, candidates, order_of_victims

# %% book/kubernetes/12_job_policies.ipynb#b20b27bc
MAX_POD_CREATE_DELETE_PER_SYNC = 500


def wanted_active(view: SyncState) -> int:
    """Return the desired number of active pods: parallelism, capped by the remaining completions.

    A Job without ``completions`` starts no more pods after its first success.
    """
    spec = view.job.spec
    parallelism = spec.parallelism or 0
    if spec.completions is None:
        return len(view.active) if view.succeeded > 0 else parallelism
    return max(min(spec.completions - view.succeeded, parallelism), 0)


async def manage_job(jc: JobController, view: SyncState) -> Exception | None:
    """Create missing pods or delete excess pods. Return the first error."""
    job = view.job
    active = len(view.active)
    if job.spec.suspend:
        note_action(jc, view, PODS_DELETED)
        return await delete_surplus(jc, view, active_pods_for_removal(job, view.active, active))

    # Besides any pods above the desired number, this selects those with a duplicate index.
    desired = wanted_active(view)
    surplus = active_pods_for_removal(job, view.active, max(active - desired, 0))
    if surplus:
        note_action(jc, view, PODS_DELETED)
        return await delete_surplus(jc, view, surplus[:MAX_POD_CREATE_DELETE_PER_SYNC])

    missing = desired - active
    if missing > 0 and view.terminating and only_replace_failed_pods(job):
        missing -= view.terminating
        why = f"{view.terminating} terminating pods will be replaced after they terminate"
        decide(jc, view.key, "hold", view.key, why)
    if missing > 0:
        note_action(jc, view, PODS_CREATED)
        return await create_missing(jc, view, missing)

    note_action(jc, view, TRACKING)
    return None


# %% book/kubernetes/12_job_policies.ipynb#note-action
def note_action(jc: JobController, view: SyncState, action: str) -> None:
    """Record this sync's action, which becomes a metric label."""
    if jc.metrics is not None:
        jc.metrics.actions[view.key] = action


# %% book/kubernetes/12_job_policies.ipynb#5a452226
async def create_pods(
    jc: JobController, view: SyncState, count: int, indexes: Sequence[int]
) -> Exception | None:
    """Create ``count`` pods with slow start, one per index if given. Return the first error."""
    job, key, ref = view.job, view.key, new_controller_ref(view.job)
    tracked = jc.gates.tracking_with_finalizers
    template = pod_template(job.spec.template, is_indexed(job), tracked)
    left, made, refused = iter(indexes), 0, 0
    jc.expectations.expect_creations(key, count)

    async def create() -> None:
        nonlocal made, refused
        index = next(left, UNKNOWN)
        pod_source, name = template, ""
        if index != UNKNOWN:
            pod_source = template_of_index(job, template, index, view.delayed.get(index))
            name = pod_generate_name(job.metadata.name, index)
        try:
            await jc.pod_control.create_pods(job.metadata.namespace, pod_source, job, ref, name)
            made += 1
        except Exception as error:
            if not is_namespace_terminating(error):
                refused += 1
                raise

    def report(size: int, failures: int) -> None:
        end = f", {failures} failed" if failures else ""
        decide(jc, key, "batch", key, f"{size} of {count} pods{end}")

    if indexes:
        index_text = format_indexes(with_indexes((), indexes))
        decide(jc, key, "index", key, f"{index_text}: the lowest pending indexes")
    start = SLOW_START_INITIAL_BATCH_SIZE
    successes, error = await slow_start_batch(count, start, create, on_batch=report)
    jc.expectations.lower_expectations(key, count - successes, 0)
    view.active_count += successes
    if jc.metrics is not None:
        counts = {"failed": view.failed, "terminating": view.terminating}
        count_created_pods(jc.metrics, job, made=made, refused=refused, **counts)
    return error


# %% book/kubernetes/12_job_policies.ipynb#9e8ad488
ENV = {
    "name": "JOB_COMPLETION_INDEX",
    "valueFrom": {"fieldRef": {"fieldPath": f"metadata.labels['{COMPLETION_INDEX}']"}},
}


@by_identity
def pod_template(template: PodTemplateSpec, indexed: bool, tracked: bool) -> PodTemplateSpec:
    """Return the template, optionally adding the finalizer and the index environment variable.

    The result is cached, so that all pods of a Job share its parts in memory.
    """
    meta, spec = template.metadata, template.spec
    if tracked and TRACKING_FINALIZER not in meta.finalizers:
        meta = replace(meta, finalizers=(*meta.finalizers, TRACKING_FINALIZER))
    if indexed:
        spec = replace(
            spec,
            containers=tuple(map(_with_index_env, spec.containers)),
            init_containers=tuple(map(_with_index_env, spec.init_containers)),
        )
    return PodTemplateSpec(metadata=meta, spec=spec)


def _with_index_env(container: Container) -> Container:
    env: list[dict[str, Any]] = [*container.extra.get("env", ())]
    if any(variable.get("name") == ENV["name"] for variable in env):
        return container
    return replace(container, extra={**container.extra, "env": [*env, ENV]})


# %% book/kubernetes/12_job_policies.ipynb#a43710f1
MAX_GENERATED_NAME_LENGTH = 58  # 63 minus the five characters that the API server appends


def pod_generate_name(job: str, index: int) -> str:
    """Return an indexed pod's ``generateName``, truncating the Job's name to fit the index."""
    suffix = f"-{index}-"
    return job[: MAX_GENERATED_NAME_LENGTH - len(suffix)] + suffix


def template_of_index(
    job: Job, template: PodTemplateSpec, index: int, replaced: Pod | None
) -> PodTemplateSpec:
    """Return the pod template for one index.

    Args:
        replaced: The failed pod that the new pod replaces and inherits its failure counts from.
    """
    meta, number = template.metadata, {COMPLETION_INDEX: str(index)}
    annotations = {**meta.annotations, **number}
    if job.spec.backoff_limit_per_index is not None:
        failures, ignored = new_index_failure_counts(job, replaced)
        annotations[INDEX_FAILURE_COUNT] = str(failures)
        if ignored:
            annotations[INDEX_IGNORED_FAILURE_COUNT] = str(ignored)
    meta = replace(meta, annotations=annotations, labels={**meta.labels, **number})
    spec: PodSpec = replace(template.spec, hostname=f"{job.metadata.name}-{index}")
    return PodTemplateSpec(metadata=meta, spec=spec)


# %% book/kubernetes/12_job_policies.ipynb#c2944eb4
def active_pods_for_removal(job: Job, pods: Sequence[Pod], at_least: int) -> list[Pod]:
    """Choose pods to delete: invalid or duplicate indexes first, then in scale-down order."""
    rules = VictimRules(None, pod_deletion_cost=False, logarithmic_scale_down=False)

    def in_order(some: Sequence[Pod]) -> list[Pod]:
        found = order_of_victims(candidates(some, [0] * len(some), rules))
        return [candidate.pod for candidate in found]

    excess, kept = list[Pod](), list(pods)
    if is_indexed(job):
        groups: dict[int, list[Pod]] = {}
        for pod in sorted(pods, key=completion_index):
            groups.setdefault(completion_index(pod), []).append(pod)
        kept = []
        for index, group in groups.items():
            if UNKNOWN < index < (job.spec.completions or 0):
                *group, best = in_order(group)
                kept.append(best)
            excess += group
    if len(excess) < at_least:
        excess += in_order(kept)[: at_least - len(excess)]
    return excess


# %% book/kubernetes/12_job_policies.ipynb#95c846ea
async def delete_surplus(
    jc: JobController, view: SyncState, pods: Sequence[Pod]
) -> Exception | None:
    """Delete pods without counting them as failed, by removing their finalizer first."""
    key, errors = view.key, list[Exception]()
    jc.expectations.expect_deletions(key, len(pods))
    if pods:
        desired = 0 if view.job.spec.suspend else wanted_active(view)
        text = f"{len(view.active)} active, {desired} desired: deleting {len(pods)}"
        text += " (not counted as failed)"
        decide(jc, key, "remove", key, text)

    async def delete(pod: Pod) -> None:
        meta = pod.metadata
        try:
            if has_tracking_finalizer(pod):
                await jc.pod_control.patch_pod(meta.namespace, meta.name, REMOVE_FINALIZER)
        except Exception as error:
            fail(error)
            return
        try:
            await jc.pod_control.delete_pod(meta.namespace, meta.name, view.job)
        except Exception as error:
            fail(error)
        view.ready -= is_pod_ready(pod)

    def fail(error: Exception) -> None:
        jc.expectations.deletion_observed(key)
        if not isinstance(error, NotFound):
            errors.append(error)

    await asyncio.gather(*[delete(pod) for pod in pods])
    count_as_terminating(view, len(pods) - len(errors))
    return errors[0] if errors else None


# %% book/kubernetes/12_job_policies.ipynb#cb23f781
async def delete_active_pods(jc: JobController, view: SyncState) -> tuple[int, Exception | None]:
    """Delete all active pods; they keep their finalizer until they are counted.

    Returns:
        How many deletions succeeded, and the first error.
    """
    errors: list[Exception] = []

    async def delete(pod: Pod) -> None:
        try:
            meta = pod.metadata
            await jc.pod_control.delete_pod(meta.namespace, meta.name, view.job)
        except NotFound:
            pass
        except Exception as error:
            errors.append(error)
        view.ready -= is_pod_ready(pod)

    await asyncio.gather(*[delete(pod) for pod in view.active])
    deleted = len(view.active) - len(errors)
    count_as_terminating(view, deleted)
    return deleted, errors[0] if errors else None


def count_as_terminating(view: SyncState, deleted: int) -> None:
    """Move just-deleted pods from the active count to the terminating count."""
    view.active_count -= deleted
    view.terminating += deleted


# %% book/kubernetes/12_job_policies.ipynb#718f6bff
async def create_missing(jc: JobController, view: SyncState, missing: int) -> Exception | None:
    """Create the missing pods, or requeue the Job if it is in backoff."""
    job, now = view.job, jc.clock.now()
    indexes: list[int] = []
    missing = min(missing, MAX_POD_CREATE_DELETE_PER_SYNC)
    wait = 0.0
    if job.spec.backoff_limit_per_index is None and jc.gates.pod_failure_backoff:
        wait = remaining_time_of(view.record, now)
    if not wait and is_indexed(job):
        pending = pending_indexes(view, missing)
        if job.spec.backoff_limit_per_index is not None:
            waits = {i: remaining_time_per_index(view.delayed.get(i), now) for i in pending}
            indexes = [i for i in pending if not waits[i]]
            wait = min(waits.values(), default=0.0) if not indexes else 0.0
        else:
            indexes = pending
        missing = len(indexes)
    if wait:
        why = f"{view.record.failures} failures in a row" if view.record.failures else "per index"
        decide(jc, view.key, "back-off", view.key, f"{why}: no new pod for {wait:g} s")
        jc.queue.add_after(view.key, max(wait, 1.0))
        if not jc.gates._active_during_backoff:
            view.active_count = 0  # upstream's bug, which hides the running pods
        return None
    return await create_pods(jc, view, missing, indexes)


def pending_indexes(view: SyncState, count: int) -> list[int]:
    """Return the first ``count`` indexes that are unfinished and need a pod."""
    taken = with_indexes(view.indexes, indexes_of(view.active))
    if only_replace_failed_pods(view.job):
        taken = with_indexes(taken, indexes_of(filter_terminating_pods(view.pods)))
    if view.failed_indexes is not None:
        taken = merge(taken, view.failed_indexes)
    return first_pending(taken, count, view.job.spec.completions or 0)
