"""`wait` and the report say why a pod never started, even after it has been deleted."""

import pytest

from kcm_lite import WaitError
from kcm_lite.testing import assert_converges
from tests.support.library import JOB, cluster_after, job, new_cluster, scheduled, with_pod_spec
from tests.support.manifests import CONTAINER
from tests.support.simulate import simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path", "intended_notes")

SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
PASSWORD = {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}}
VOLUME = {"name": "db", "secret": {"secretName": "db", "items": [{"key": "ca", "path": "ca"}]}}
SLOW = {"name": "setup", "image": "app:1", "command": ["sleep", "600"]}
UNREADY_SIDECAR = {
    "name": "proxy",
    "image": "app:1",
    "restartPolicy": "Always",
    "readinessProbe": {"exec": {"command": ["false"]}},
}
NODE = {"allocatable": {"cpu": "4"}}


def limited(container=None, *, deadline=60, **spec):
    containers = [CONTAINER | (container or {})]
    return with_pod_spec(job(activeDeadlineSeconds=deadline), containers=containers, **spec)


def hook(*command):
    lifecycle = {"postStart": {"exec": {"command": list(command)}}}
    return {"command": ["sleep", "900"], "lifecycle": lifecycle}


CAUSES = {
    "never started: InvalidImageName": limited({"image": "App:"}),
    "couldn't find key password in Secret": limited({"env": [PASSWORD]}),
    "3 Insufficient cpu. (report-": limited({"resources": {"requests": {"cpu": "500"}}}),
    "non-existent secret key: ca": limited(
        {"volumeMounts": [{"name": "db", "mountPath": "/db"}]}, volumes=[VOLUME]
    ),
    "scheduling gates": limited(schedulingGates=[{"name": "example.com/hold"}]),
    'the scheduler "other"': limited(schedulerName="other"),
    "node gone no longer exists": limited(nodeName="gone"),
    "init container setup was still running": limited(initContainers=[SLOW]),
    "started: init container setup": limited(initContainers=[UNREADY_SIDECAR, SLOW]),
    "had not finished": limited(hook("sleep", "600")),
    "runs a command that always fails": limited(hook("false"), restartPolicy="OnFailure"),
    "pods never started: InvalidImageName": limited({"image": "App:"}, activeDeadlineSeconds=5),
}


@pytest.mark.slow
@pytest.mark.parametrize("cause", CAUSES)
def test_a_missed_deadline_has_its_cause(cause):
    manifests = [SECRET, CAUSES[cause]]
    with new_cluster(manifests, node=NODE) as cluster:
        for check in (lambda: cluster.wait(JOB), lambda: assert_converges(cluster, within=120)):
            with pytest.raises((WaitError, AssertionError), match="DeadlineExceeded") as caught:
                check()
            assert cause in str(caught.value)
    summary = simulate(manifests, "--node-cpu", "4", "--fail-on", "stuck").err
    assert "DeadlineExceeded" in summary
    assert cause in summary


def test_a_rejected_pod_is_a_cause_too():
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "none"}}
    manifests = [quota | {"spec": {"hard": {"pods": "0"}}}, limited()]
    with new_cluster(manifests) as cluster, pytest.raises(WaitError) as caught:
        cluster.wait(JOB)
    assert caught.match(r"DeadlineExceeded.*exceeded quota")


def test_a_cron_job_has_the_cause_of_its_deleted_jobs():
    manifest = scheduled(limited({"image": "App:"}), "*/2 * * * *", failedJobsHistoryLimit=0)
    assert "2 pods never started: InvalidImageName" in simulate([manifest], "--until", "5m30s").out


def test_a_job_that_is_deleted_during_the_wait_has_its_cause():
    with cluster_after(limited({"image": "App:"}), 10) as cluster:
        cluster.clock.call_at(20, lambda: cluster.delete(JOB))
        cluster.run_for(20)
        with pytest.raises(WaitError, match="before it finished; 1 pod never started: Invalid"):
            cluster.wait(JOB)


def test_a_pod_that_started_late_is_no_cause():
    manifests = [SECRET, limited({"env": [PASSWORD], "command": ["sleep", "600"]})]
    with cluster_after(manifests, 20) as cluster:
        cluster.apply(SECRET | {"stringData": {"password": "a"}})
        with pytest.raises(WaitError, match="DeadlineExceeded") as caught:
            cluster.wait(JOB)
    assert "never started" not in str(caught.value)


def test_a_pod_that_was_only_starting_is_no_cause():
    cluster = new_cluster(limited(deadline=5), profile={"startAfter": 30})
    with cluster, pytest.raises(WaitError, match="DeadlineExceeded") as caught:
        cluster.wait(JOB)
    assert "never started" not in str(caught.value)
