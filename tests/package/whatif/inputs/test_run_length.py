"""What ``simulate`` waits for before an action, and before it ends a run."""

import pytest

from kcm_lite import workload
from tests.support.library import scheduled
from tests.support.simulate import container, edited, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")

WEB = workload("Deployment", "web", replicas=2)
JOB = workload("Job", "report", backoffLimit=0)


def test_a_long_command_extends_the_hour():
    report = simulate([workload("Job", "report", command="sleep 2h")])
    assert report.verdict("Job/report")["finished"] > 7200


@pytest.mark.parametrize(("other", "waits"), [(10, True), (35, False)])
def test_only_a_later_action_cancels_the_wait_for_the_first_rollout(other, waits):
    report = simulate([WEB], "--start", "40s", "--set-image", "b", "--do", f"status, at: {other}")
    assert (report.verdict("Deployment/web")["started"] > 30) == waits


def test_a_scenario_outlasts_its_workloads_and_three_runs():
    report = simulate([scheduled(container(JOB, command=["true"])), {"id": "demo", "until": 270}])
    assert (report.data["until"], report.verdict("CronJob/report")["jobs"]) == (270, 4)


@pytest.mark.parametrize(("option", "jobs"), [("--duration=1s", 1), ("--do=restartManager", 0)])
def test_do_does_not_wait_for_a_cron_job(option, jobs):
    manifests = [scheduled(JOB, "5 1 * * *"), edited(WEB, "spec", replicas=0)]
    report = simulate(manifests, "--target=cronjob/report", option)
    assert report.verdict("CronJob/report")["jobs"] == jobs


@pytest.mark.parametrize(("options", "jobs"), [([], 1), (["--apply=in.yaml"], 0)])
def test_apply_does_not_wait_for_a_targeted_cron_job(options, jobs):
    manifests = [scheduled(JOB, "5 2 * * *"), edited(WEB, "spec", replicas=0)]
    report = simulate(manifests, "--target=cronjob/report", "--duration=5s", *options)
    assert report.verdict("CronJob/report")["jobs"] == jobs
