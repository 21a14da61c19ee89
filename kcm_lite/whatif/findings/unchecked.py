"""Say where the checks of ``--fail-on`` have had nothing to judge."""

from collections.abc import Iterator

from kcm_lite.api.apps import Deployment
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import Pod
from kcm_lite.api.objects.paths import value_at
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.manifests.workloadkinds import WORKLOADS
from kcm_lite.sim.report.deployments import courses
from kcm_lite.sim.report.history import accepted_writes, owner_uid
from kcm_lite.sim.report.status import has_finished
from kcm_lite.sim.report.timeline import name_of
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.report.wording import first_names
from kcm_lite.sim.scenario.run import Run
from kcm_lite.whatif.context import context_of
from kcm_lite.whatif.failon import REGRESSION
from kcm_lite.whatif.findings.checks import is_upgrade
from kcm_lite.whatif.findings.resumed import blocked_without_owners


def check_notes(run: Run) -> Iterator[str]:
    """Yield a note for each selected check that passes, or would pass, without evidence."""
    checks = context_of(run).checks
    # These two find a workload that never starts, so the check outage needs no note beside them.
    if name := next((name for name in ("stuck", REGRESSION) if name in checks), None):
        yield from (f"--fail-on {name}: {text}" for text in _unjudged_workloads(run))
    elif "outage" in checks and not _could_have_an_outage(run.cluster):
        yield (
            "--fail-on outage: nothing was checked, because there is no Service with a selector, "
            "and no Deployment, StatefulSet or DaemonSet had an available pod; add the check stuck"
        )


def _unjudged_workloads(run: Run) -> Iterator[str]:
    cluster = run.cluster
    objects = [obj for _, obj in accepted_writes(cluster.trace)]
    if not any(isinstance(obj, (*WORKLOADS, Pod)) for obj in objects):
        yield "no rollout was checked, because the input has no built-in workload or pod to run"
    halted = []
    for deployment in cluster.objects(Deployment, namespace=""):
        if deployment.spec.paused and verdict_of(deployment) == "progressing":
            halted.append(name_of(deployment))
    for job in cluster.objects(Job, namespace=""):
        if job.spec.suspend and not has_finished(job):
            halted.append(name_of(job))
    if halted:
        yield (
            f"a paused rollout or a suspended Job is not checked ({first_names(halted)}); "
            "to check it, resume it"
        )
    if blocked := [name_of(obj) for obj in blocked_without_owners(run)]:
        yield (
            f"unschedulable pods are not checked ({first_names(blocked)}), because the dump lacks "
            "an owner of those pods; export it too: kubectl get all -o yaml"
        )
    # An upgrade tries each CronJob, and a run without a fixed end has its own note.
    if not is_upgrade(run) and run.scenario._limit is None:
        have_run = {owner_uid(obj) for obj in objects if isinstance(obj, Job)}
        idle = []
        for cron_job in cluster.objects(CronJob, namespace=""):
            if cron_job.metadata.uid not in have_run and not cron_job.spec.suspend:
                idle.append(name_of(cron_job))
        if idle:
            yield f"{first_names(idle)} created no Job to check; make the run longer"


def _could_have_an_outage(cluster: Cluster) -> bool:
    for _, service in accepted_writes(cluster.trace, resource="services"):
        if value_at(service, "spec.selector"):
            return True
    for course in courses(cluster.trace, cluster.now, all_kinds=True):
        if any(point.available for point in course.points):
            return True
    return False
