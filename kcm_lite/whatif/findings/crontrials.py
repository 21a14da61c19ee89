"""Find the CronJobs that cannot run after an upgrade, even if the run ends before they are due."""

from collections.abc import Collection, Iterator, Sequence

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.sim.diagnosis.blockers import FinalState
from kcm_lite.sim.diagnosis.workloads import next_runs, workload_outcomes
from kcm_lite.sim.manifests.acceptances import Ref, ref_to
from kcm_lite.sim.scenario.run import Run
from kcm_lite.sim.scenario.steps import Step
from kcm_lite.sim.snapshots.webhooks import PROGRAM
from kcm_lite.whatif.findings.changes import changed_objects
from kcm_lite.whatif.findings.finding import Finding, Found, subject_of
from kcm_lite.whatif.findings.reruns import rerun
from kcm_lite.whatif.findings.versions import Upgrade

TRIAL_TIME = 30.0

ADMISSION_KINDS = ("Namespace", "ResourceQuota", "LimitRange")
"""The kinds that decide whether the pods of an unchanged CronJob are admitted."""


def blocked_cron_jobs(
    run: Run, upgrade: Upgrade, skip: Collection[Ref], suspects: Collection[Ref] | None
) -> Found:
    """Yield the CronJobs that are not suspended, but whose next Job would be blocked.

    Args:
        skip: The workloads that already have a finding.
        suspects: The CronJobs to try out. By default, those that the change can affect.
    """
    cluster, changed = run.cluster, changed_objects(run.cluster)
    stricter = {ref[1] or ref[2] for ref in changed if ref[0] in ADMISSION_KINDS}
    problems, untried = {}, []
    for cron_job in cluster.objects(CronJob, namespace=""):
        ref = ref_to(cron_job)
        old = upgrade.old.objects.get(ref)
        affected = ref[1] in stricter or _demands(old) != _demands(cron_job)
        if cron_job.spec.suspend or ref in skip:
            continue
        if cron_job.spec.starting_deadline_seconds == 0:
            problems[ref] = "every run misses its startingDeadlineSeconds of 0; raise or remove it"
        elif not next_runs(cron_job, cluster.clock.now(), 1):
            # Such a schedule is a common way to define a Job that is only started by hand.
            if isinstance(old, CronJob) and next_runs(old, cluster.clock.now(), 1):
                problems[ref] = "its schedule names a date that never occurs; use suspend instead"
        elif affected if suspects is None else ref in suspects:
            untried.append(cron_job)
    problems |= _try_out(run, untried) if untried else ()
    for ref, why in problems.items():
        yield Finding("stuck", ref, f"{subject_of(ref)} cannot run: {why}", (ref,))


def _demands(obj: object) -> object:
    """Return the parts of a CronJob's Job spec that can keep its pods from being scheduled.

    Most changes leave these parts alone, and then the CronJob needs no trial run.
    """
    if not isinstance(obj, CronJob) or obj.spec.suspend:
        return None
    spec = to_wire(obj.spec.job_template.spec)
    pod = spec["template"]["spec"]
    for field in ("initContainers", "containers"):
        pod[field] = [{k: v for k, v in c.items() if k not in PROGRAM} for c in pod.get(field, ())]
    return spec | {"template": pod}


def _try_out(run: Run, cron_jobs: Sequence[CronJob]) -> Iterator[tuple[Ref, str]]:
    """Run a trial Job for each CronJob, and yield each blocked CronJob with the cause."""
    steps, end = [*run.scenario.actions], run.scenario.until
    # The trials extend the run, in which more scheduled runs could exceed the simulation's limit.
    for cron_job in run.cluster.objects(CronJob, namespace=""):
        kind, namespace, name = ref_to(cron_job)
        target = {"kind": kind, "namespace": namespace, "name": name}
        steps.append(Step(end, "patch", {**target, "patch": {"spec": {"suspend": True}}}, ""))
    trials = {}
    for cron_job in cron_jobs:
        meta, template = cron_job.metadata, cron_job.spec.job_template
        own = ObjectMeta(name=f"{meta.name}-trial", namespace=meta.namespace)
        job = Job(metadata=own, spec=template.spec)
        trials[where := str(ref_to(job))] = ref_to(cron_job)
        steps.append(Step(end, "apply", {"object": job}, where))
        end += TRIAL_TIME  # so that the Jobs do not compete for a quota
    with rerun(run, steps, until=end, settle=False, _limit=None) as trial:
        final = FinalState(trial.cluster)
        yield from ((trials[r.where], r.message) for r in trial.refused if r.where in trials)
        for outcome in workload_outcomes(trial.cluster, end):
            if (ref := trials.get(str(outcome.ref))) is None:
                continue
            unstarted = final.unstarted.get(outcome.uid)  # the deadline can have deleted the pod
            cause = f"its pod never started: {unstarted[-1].why}" if unstarted else ""
            if outcome.data["reason"] == "DeadlineExceeded":
                yield ref, cause or "its Jobs exceed their activeDeadlineSeconds"
            elif outcome.state in ("Suspended", "unfinished"):
                job = trial.cluster.server.get(Job, *outcome.ref[1:])
                if not any(pod.spec.node_name for pod in final.pods.get(job.metadata.uid, ())):
                    why = outcome.reason or cause
                    yield ref, why or "its Jobs are suspended, or have no parallelism"
