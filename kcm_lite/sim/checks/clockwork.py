"""Invariants of the CronJob and HorizontalPodAutoscaler controllers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import FORBID, SCHEDULED_AT, CronJob, Job, is_job_finished
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.controllers.cronjob.types import AGENT as CRON_JOB
from kcm_lite.controllers.horizontalpodautoscaler.types import AGENT as AUTOSCALER
from kcm_lite.sim.checks.world import Rule, World
from kcm_lite.trace import ApiWrite


def _once(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    owner = world.owner(w.new)
    if w.agent != CRON_JOB or w.old is not None or not isinstance(owner, CronJob):
        return
    assert w.new is not None
    run = w.new.metadata.annotations.get(SCHEDULED_AT)
    uid = owner.metadata.uid
    others = [
        job
        for job in world.objects.values()
        if isinstance(job, Job) and (ref := controller_of(job)) is not None and ref.uid == uid
    ]
    if run and any(job.metadata.annotations.get(SCHEDULED_AT) == run for job in others):
        yield owner, f"has two Jobs scheduled for {run}"
    # Forbid does not cover Jobs that a user has created from the CronJob.
    scheduled = [job for job in others if SCHEDULED_AT in job.metadata.annotations]
    running = [job.metadata.name for job in scheduled if not is_job_finished(job)]
    if owner.spec.concurrency_policy == FORBID and running:
        yield owner, f"starts a Job while {running[0]} is active, despite concurrencyPolicy Forbid"


def _bounds(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent != AUTOSCALER or w.subresource != "scale" or w.new is None:
        return
    replicas = getattr(w.new.spec, "replicas", 0)  # type: ignore[attr-defined]
    bounds = [
        (hpa.spec.min_replicas or 0, hpa.spec.max_replicas)
        for hpa in world.objects.values()
        if isinstance(hpa, HorizontalPodAutoscaler) and hpa.metadata.namespace == w.namespace
        if (hpa.spec.scale_target_ref.kind, hpa.spec.scale_target_ref.name) == (w.new.KIND, w.name)
    ]
    if bounds and not any(least <= replicas <= most for least, most in bounds):
        least, most = bounds[0]
        yield w.new, f"is scaled to {replicas} pods, but its HPA allows {least} to {most}"


RULES: Mapping[str, tuple[str, Rule]] = {
    "once": (
        "a CronJob creates one Job per scheduled time and respects concurrencyPolicy Forbid",
        _once,
    ),
    "bounds": ("an autoscaler keeps its target between minReplicas and maxReplicas", _bounds),
}
"""The description and check function of each invariant, by name."""
