"""Refuse a scenario with too many runs of CronJobs as early as their number is certain."""

from collections.abc import Iterable

from kcm_lite.api.batch import CronJob
from kcm_lite.api.core import Namespace
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.manifests.kinds import Unknown, resource_named
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.steps import Step, attempt, objects_of


def check_cron_runs(cluster: Cluster, remaining: Iterable[Step], scenario: Scenario) -> None:
    """Check the runs up to the end, or to the next action that can change the schedules."""
    if scenario.settle:
        return  # it can end at any time, so only each advance of the clock is checked
    until = scenario.until
    change = next((step.at for step in remaining if changes_schedules(step)), until)
    cluster._run_limits.check_scenario(min(change, until))


def apply_upgrade(cluster: Cluster, step: Step, remaining: Iterable[Step], until: float) -> None:
    """Perform ``--apply``, so that `check_cron_runs` knows the CronJobs of both versions."""
    cluster._run_limits.expect_comparison(until)  # the checks also run the old version
    attempt(cluster, step)
    latest = min([until, *(later.at for later in remaining)])
    while cluster.operations.helm_is_running and cluster.now < latest:  # its hooks come first
        cluster.run_until(min(cluster.now + 1, latest))


def changes_schedules(step: Step) -> bool:
    """Return whether an action can create, change or delete a CronJob."""
    if "release" in step.args:  # Helm deletes what a release omits
        return True
    if any(isinstance(obj, CronJob) for obj in objects_of(step)):
        return True
    if "kind" not in step.args:
        return False
    try:
        return resource_named(step.args["kind"]).type in (CronJob, Namespace)
    except Unknown:  # a custom resource
        return False
