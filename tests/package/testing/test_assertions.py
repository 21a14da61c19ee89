"""Assertions about a run: each holds on a good run, and names moment and numbers of a bad one."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcm_lite import workload
from kcm_lite.api.core import Pod
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing.assertions import (
    assert_converges,
    assert_eventually,
    assert_expected,
    assert_never_fewer,
    assert_never_more,
)
from tests.support.library import cluster_after, job, new_cluster, scheduled, web, with_pod_spec
from tests.support.manifests import crd, pod_with, service, widget

pytestmark = pytest.mark.usefixtures("intended_notes")

EXAMPLES = Path(__file__).parents[3] / "examples"


@pytest.fixture
def rolled() -> Iterator[Cluster]:
    """A Deployment of ten pods after its second rollout: 8 stay available, 13 are the most."""
    cluster = Cluster()
    cluster.apply((EXAMPLES / "deployment.yaml").read_text())
    assert_converges(cluster, within=60)
    cluster.set_image("deployment/shop", {"*": "shop:2"})
    assert_converges(cluster, within=60)
    yield cluster
    cluster.close()


def test_a_good_rollout_passes(rolled: Cluster, caplog) -> None:
    assert_never_fewer(rolled, "deployment/shop", 8)
    assert_never_more(rolled, "deployment/shop", 13)
    assert_expected(rolled, {"object": "Deployment/shop", "verdict": "complete"})
    assert caplog.get_records("setup") == caplog.records == []


def test_a_dip_is_named_with_its_moment_and_what_happened_then(rolled: Cluster) -> None:
    with pytest.raises(AssertionError, match=r"8 available pods, expected at least 9, at 0") as e:
        assert_never_fewer(rolled, "deployment/shop", 9)
    assert "2 pods being deleted" in str(e.value)
    with pytest.raises(AssertionError, match="13 pods, expected at most 12"):
        assert_never_more(rolled, "deployment/shop", 12)
    with pytest.raises(AssertionError, match="atLeast: 9; found 8, at 00:"):
        assert_expected(rolled, {"always": [5, 9], "pods": {"ready": True}, "atLeast": 9})


def test_the_start_decides_what_counts(rolled: Cluster) -> None:
    assert_never_fewer(rolled, "deployment/shop", 10, start=rolled.now)
    with pytest.raises(AssertionError, match="0 available pods"):
        assert_never_fewer(rolled, "deployment/shop", 8, start=0)
    with pytest.raises(AssertionError, match="never had 50 available pods"):
        assert_never_fewer(rolled, "deployment/shop", 50)


def test_every_kind_with_pods_can_be_asked() -> None:
    cluster = Cluster()
    for name in ("web", "job"):
        cluster.apply((EXAMPLES / f"{name}.yaml").read_text())
    cluster.run_for(10)
    wanted = cluster.object("rs/web").spec.replicas
    assert_never_fewer(cluster, "rs/web", wanted)
    assert_never_more(cluster, "rs/web", wanted)
    cluster.delete(f"pod/{cluster.get('pods').rows[0][0]}")
    cluster.run_for(10)
    job = cluster.object("job/report")
    assert_never_more(cluster, "job/report", job.spec.parallelism)
    with pytest.raises(AssertionError, match=r"job/report: \d+ pods"):
        assert_never_more(cluster, "job/report", job.spec.parallelism - 1)


def test_what_has_not_converged_says_why(rolled: Cluster) -> None:
    rolled.set_image("deployment/shop", {"*": "shop:3"})
    with pytest.raises(AssertionError, match="not converged within 1 s") as e:
        assert_converges(rolled, within=1)
    assert "held up by" in str(e.value)


@pytest.mark.parametrize("ref", ["deployment/none", "rs/none"])
def test_what_never_was_is_no_success(rolled: Cluster, ref: str) -> None:
    with pytest.raises(LookupError, match="default/none"):
        assert_never_fewer(rolled, ref, 1)


def test_an_expectation_with_a_mistake_is_refused(rolled: Cluster) -> None:
    with pytest.raises(BadInput, match="pods"):
        assert_expected(rolled, {"pod": {}, "atLeast": 1})


@pytest.mark.parametrize(("kind", "more"), [("StatefulSet", "replicas: 3"), ("DaemonSet", "")])
def test_every_workload_is_waited_for(kind: str, more: str) -> None:
    cluster = Cluster(nodes=3)
    manifest = f"""
apiVersion: apps/v1
kind: {kind}
metadata: {{name: db}}
spec:
  {more}
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec: {{containers: [{{name: db, image: "db:1"}}]}}
"""
    cluster.apply(manifest)
    assert_converges(cluster, within=60)
    assert_never_fewer(cluster, f"{kind}/db", 3)
    cluster.apply(manifest.replace("db:1", "db:2"))
    assert_converges(cluster, within=60)
    assert_never_fewer(cluster, f"{kind}/db", 2)
    assert {pod.spec.containers[0].image for pod in cluster.objects(Pod)} == {"db:2"}


def test_waiting_for_a_condition_in_virtual_time(rolled: Cluster) -> None:
    start = rolled.now
    rolled.clock.call_later(5, rolled.ensure_namespace, "late")
    assert assert_eventually(rolled, lambda: rolled.object("ns/late")).metadata.name == "late"
    assert 5 <= rolled.now - start < 5.2
    with pytest.raises(AssertionError, match=r"not met within 2 s; it raised NotFound: .*never"):
        assert_eventually(rolled, lambda: rolled.object("ns/never"), within=2)
    with pytest.raises(AssertionError, match="it returned 0"):
        assert_eventually(rolled, lambda: 0, within=0)


def test_a_condition_that_would_always_be_true_is_rejected(rolled: Cluster) -> None:
    async def condition() -> bool:
        return False

    for wrong in (condition, True):
        with pytest.raises(TypeError, match=r"^condition "):
            assert_eventually(rolled, wrong)


def test_finished_pods_are_not_counted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", completions=2))
        cluster.run_for(10)
        assert len(cluster.read_all("pods")) == 2
        assert_never_more(cluster, "job/report", 1)


def test_a_job_with_a_ttl_converges_when_it_is_deleted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", ttlSecondsAfterFinished=20))
        assert assert_converges(cluster, within=60) > 20


def test_a_suspended_job_does_not_converge():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", suspend=True))
        with pytest.raises(AssertionError, match="Job/report is suspended"):
            assert_converges(cluster, within=10)
        cluster.patch("job/report", {"spec": {"suspend": False}})
        assert_converges(cluster, within=10)


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"])
def test_a_pod_is_available_only_after_min_ready_seconds(kind):
    with cluster_after(workload(kind, "web", minReadySeconds=99), 5) as cluster:
        with pytest.raises(AssertionError, match="never had 1 available"):
            assert_never_fewer(cluster, f"{kind}/web", 1)
        cluster.run_for(100)
        assert_never_fewer(cluster, f"{kind}/web", 1)


@pytest.mark.parametrize(("policy", "most"), [("Allow", 2), ("Forbid", 1), ("Replace", 1)])
def test_a_cron_job_has_the_pods_of_its_jobs(policy, most):
    manifest = scheduled(workload("Job", "web", command="sleep 90"), concurrencyPolicy=policy)
    with cluster_after(manifest, 200) as cluster:
        assert_never_more(cluster, "cronjob/web", most)
        with pytest.raises(AssertionError):
            assert_never_more(cluster, "cronjob/web", most - 1)


@pytest.mark.parametrize("is_controller", [True, False])
def test_a_custom_resource_has_the_pods_of_its_deployment(is_controller, caplog):
    with new_cluster([crd("test", {}), widget("test")]) as cluster:
        assert_never_more(cluster, "widget/a", 1)
        assert "has never owned a pod" in caplog.text
        owner = {"apiVersion": "test.example.com/v1", "kind": "Widget", "name": "a", "uid": "$UID"}
        child = web()
        child["metadata"]["ownerReferences"] = [owner | {"controller": is_controller}]
        cluster.apply(child)
        cluster.run_for(5)
        assert_never_fewer(cluster, "widget/a", 3)
        with pytest.raises(AssertionError, match="3 pods, expected at most 1"):
            assert_never_more(cluster, "widget/a", 1)


def test_a_relabeled_pod_counts_only_while_it_is_owned():
    with cluster_after(web(), 5) as cluster:
        ref = f"pod/{cluster.get('pods').rows[0][0]}"
        cluster.patch(ref, {"metadata": {"labels": {"app": "debug"}}})
        cluster.run_for(5)
        assert_never_more(cluster, "deploy/web", 3)
        with pytest.raises(AssertionError, match="2 available pods"):
            assert_never_fewer(cluster, "deploy/web", 3)
        cluster.patch(ref, {"metadata": {"labels": {"app": "web"}}})
        cluster.run_for(5)
        assert_never_fewer(cluster, "deploy/web", 3, start=10)
        with pytest.raises(AssertionError, match="4 pods"):
            assert_never_more(cluster, "deploy/web", 3)


def test_an_earlier_deployment_of_the_same_name_counts():
    with cluster_after(web(), 5) as cluster:
        cluster.delete("deploy/web")
        cluster.run_for(60)
        cluster.apply(web())
        cluster.run_for(5)
        with pytest.raises(AssertionError, match=r"0 available pods, .* at 00:05"):
            assert_never_fewer(cluster, "deploy/web", 3)


@pytest.mark.parametrize("check", [assert_never_fewer, assert_never_more])
def test_what_cannot_be_judged_is_an_error(check):
    with cluster_after([web(), service()], 20) as cluster:
        with pytest.raises(ValueError, match="a Service owns no pods"):
            check(cluster, "service/web", 3)
        with pytest.raises(ValueError, match="start=600 is in the future"):
            check(cluster, "deploy/web", 3, start=600)


def test_a_status_that_nobody_updates_does_not_converge():
    with cluster_after(web(), 5) as cluster:
        cluster.manager.kill()
        cluster.delete(f"pod/{cluster.get('pods').rows[0][0]}")
        with pytest.raises(AssertionError, match="because the controller manager is down"):
            assert_converges(cluster, within=60)


@pytest.mark.parametrize(
    ("manifests", "note"),
    [
        ([], "nothing was checked"),
        (web(command="sleep 300"), "Deployment/web is ready now, but"),
    ],
)
def test_a_note_of_converges_names_its_subject(manifests, note, caplog):
    with cluster_after(manifests, 70) as cluster:
        assert_converges(cluster, within=600)
    (message,) = caplog.messages
    assert note in message


def test_a_deleted_workload_converges_without_a_note(caplog):
    failing = workload("Job", "report", command="false", backoffLimit=0)
    with cluster_after([web(), failing], 10) as cluster:
        cluster.delete("deploy/web")
        cluster.delete("job/report")
        assert_converges(cluster, within=60)
        assert cluster.read_all("pods") == caplog.messages == []


FAILING = job("false", backoffLimit=0)
DYING = {"name": "app", "image": "app:1", "command": ["sh", "-c", "sleep 50; exit 3"]}
UNHEALTHY = {"name": "app", "image": "app:1", "livenessProbe": {"exec": {"command": ["false"]}}}


@pytest.mark.parametrize(
    ("manifests", "seconds", "message"),
    [
        (FAILING, 0, "Job/report has failed: BackoffLimitExceeded: .* exited with status 1"),
        (job("false", backoffLimit=0, ttlSecondsAfterFinished=5), 60, "Job/report has failed"),
        (scheduled(FAILING), 70, r"Job/report-\d+ has failed"),
        (scheduled(FAILING, failedJobsHistoryLimit=0), 70, r"Job/report-\d+ has failed"),
        (web(command="sleep 30; exit 1"), 0, "web is going to fail: .* status 1 after 30 s"),
        (web(command="sleep 3600; exit 2"), 0, "web is going to fail: .* status 2"),
        (web(command="sleep 30"), 200, "Deployment/web is in a crash loop: .* container restarts"),
        (with_pod_spec(web(), containers=[UNHEALTHY]), 0, "fails its liveness probe"),
        (
            with_pod_spec(web(), initContainers=[DYING | {"name": "a", "restartPolicy": "Always"}]),
            0,
            "status 3",
        ),
        (pod_with(containers=[DYING]), 0, "Pod/.* is going to fail"),
        (pod_with(containers=[DYING], restartPolicy="Never"), 60, "Pod/.* has failed"),
    ],
)
def test_a_failure_is_no_convergence(manifests, seconds, message):
    with cluster_after(manifests, seconds) as cluster, pytest.raises(AssertionError, match=message):
        assert_converges(cluster, within=600)


SETUP = {"name": "setup", "image": "setup:1"}
CRASHES = {"version": 2, "exit": {"after": 5, "code": 1}}


@pytest.mark.parametrize(
    ("manifests", "seconds", "options"),
    [
        (web(command="sleep 600"), 0, {}),
        (web(command="sleep 600"), 2500, {}),
        (web(), 200, {"profile": CRASHES | {"restarts": 4}}),
        (with_pod_spec(web(), initContainers=[SETUP]), 0, {"profile": {"initialRestartCount": 9}}),
        (job(), 0, {"profile": {"version": 2, "exit": {"after": 5}}}),
        (web(1), 200, {"faults": [{"fault": "podChaos", "every": 20, "until": 150}]}),
    ],
)
def test_a_sleep_or_a_recovery_converges(manifests, seconds, options):
    with cluster_after(manifests, seconds, **options) as cluster:
        assert_converges(cluster, within=600)


@pytest.mark.parametrize("cure", ["its Job", "the CronJob", "a later success"])
def test_the_failure_of_a_cron_job_can_be_dealt_with(cure):
    with cluster_after(scheduled(FAILING), 70) as cluster:
        if cure == "a later success":
            cluster.apply(scheduled(job("true")))
            cluster.run_for(60)
        else:
            name = cluster.read_all("jobs")[0]["metadata"]["name"]
            cluster.delete(f"job/{name}" if cure == "its Job" else "cronjob/report")
        assert_converges(cluster, within=30)


@pytest.mark.parametrize("namespace", ["default", "shop"])
@pytest.mark.parametrize("ttl", [0, 30])
def test_the_remedy_for_an_expired_job_works(ttl, namespace):
    def with_failing_job():
        cluster = new_cluster(web())
        expiring = job("false", backoffLimit=0, ttlSecondsAfterFinished=ttl)
        cluster.apply(expiring, namespace=namespace)
        return cluster

    with with_failing_job() as cluster, pytest.raises(AssertionError, match="expired") as caught:
        assert_converges(cluster, within=60)
    calls = re.search(r"call (wait.*) and then (delete.*) before it expires", str(caught.value))
    with with_failing_job() as cluster:
        for call in calls.groups():
            eval(f"cluster.{call}")
        assert_converges(cluster, within=60)


def test_the_remedy_for_the_expired_job_of_a_cron_job_works():
    with cluster_after(scheduled(FAILING, failedJobsHistoryLimit=0), 70) as cluster:
        with pytest.raises(AssertionError, match=r"expired; .* delete CronJob/report first"):
            assert_converges(cluster, within=30)
        cluster.delete("CronJob/report")
        assert_converges(cluster, within=30)


def test_a_failed_job_that_exists_has_not_expired():
    with new_cluster(FAILING) as cluster, pytest.raises(AssertionError) as caught:
        assert_converges(cluster, within=60)
    assert "expired" not in str(caught.value)


@pytest.mark.parametrize("seconds", [0, 30])
@pytest.mark.parametrize(
    ("pod", "cause"),
    [
        (pod_with({"image": "App:"}), "InvalidImageName"),
        (pod_with(initContainers=[SETUP | {"image": "setup:"}]), "InvalidImageName"),
        (pod_with(securityContext={"runAsNonRoot": True, "runAsUser": 0}), "non-root policy"),
        (pod_with({"command": ["sleep 5"]}, restartPolicy="Never"), "separate list item"),
        (pod_with(os={"name": "windows"}), "PodOSNotSupported"),
        (pod_with(setHostnameAsFQDN=True, subdomain="a" * 60), "is too long"),
    ],
)
def test_a_pod_that_can_never_start_is_a_failure(pod, cause, seconds):
    with cluster_after(pod, seconds) as cluster:
        with pytest.raises(AssertionError, match=f"Pod/p can never start: .*{cause}"):
            assert_converges(cluster, within=60)
        cluster.delete("pod/p")
        assert_converges(cluster, within=60)


def test_a_corrected_image_converges():
    with cluster_after(pod_with({"image": "App:"}), 30) as cluster:
        cluster.apply(pod_with({"image": "app:2"}))
        assert_converges(cluster, within=60)


EMPTY_SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
PASSWORD = {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}}


@pytest.mark.parametrize(
    ("manifests", "profile"),
    [
        (pod_with(schedulingGates=[{"name": "example.com/hold"}]), None),
        (pod_with({"image": "PLACEHOLDER"}, schedulingGates=[{"name": "example.com/hold"}]), None),
        (pod_with(nodeSelector={"disk": "none"}), None),
        ([EMPTY_SECRET, pod_with({"env": [PASSWORD]})], None),
        (pod_with(initContainers=[SETUP | {"command": ["sleep", "infinity"]}]), None),
        (pod_with(), {"neverPull": True}),
    ],
)
def test_a_pod_that_is_pending_on_purpose_converges(manifests, profile, caplog):
    with cluster_after(manifests, 30, profile=profile) as cluster:
        assert_converges(cluster, within=60)
        assert cluster.object("pod/p").status.phase == "Pending"
    assert "to be strict" in caplog.text


def test_a_coming_crash_loop_says_how_to_be_strict(caplog):
    with cluster_after(web(1, command="sleep 600"), 10) as cluster:
        assert_converges(cluster, within=60)
    assert re.search(r"Deployment/web is ready now.*; to be strict, call .*wait", caplog.text)


def test_a_placeholder_image_fails_once_its_scheduling_gate_is_removed():
    gated = pod_with({"image": "PLACEHOLDER"}, schedulingGates=[{"name": "example.com/hold"}])
    with new_cluster(gated) as cluster:
        assert_converges(cluster, within=60)
        cluster.apply(pod_with({"image": "PLACEHOLDER"}))
        with pytest.raises(AssertionError, match="Pod/p can never start: InvalidImageName"):
            assert_converges(cluster, within=60)


def test_a_failed_job_with_a_ttl_is_deleted_with_its_namespace():
    with Cluster() as cluster:
        cluster.apply(job("false", backoffLimit=0, ttlSecondsAfterFinished=600), namespace="a")
        cluster.wait("job/report", "Failed")
        cluster.delete("namespace/a")
        assert_converges(cluster, within=60)
