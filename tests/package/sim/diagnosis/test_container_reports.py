"""Reports read container statuses as any kubelet writes them."""

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.workloads import workload_outcomes
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.run import Run
from kcm_lite.whatif.findings.failures import failures_of
from tests.support.manifests import deployment

CRASHED = {"terminated": {"exitCode": 137, "reason": "OOMKilled"}}


def waiting(reason, message="", **more):
    return {"name": "c", "state": {"waiting": {"reason": reason, "message": message}}, **more}


def started(**profile):
    cluster = Cluster(profile=profile)
    raw = deployment(2)
    raw["spec"]["template"]["spec"]["initContainers"] = [{"name": "c0", "image": "init:1"}]
    cluster.apply(raw)
    cluster.run_for(10)
    return cluster


def report(cluster, **status):
    for pod in cluster.objects(Pod):
        meta = pod.metadata
        cluster.server.patch(
            Pod,
            meta.namespace,
            meta.name,
            {"status": status},
            patch_type="merge",
            subresource="status",
        )


def outcome(cluster):
    (found,) = workload_outcomes(cluster, cluster.now)
    return found


def failures(cluster):
    run = Run(Scenario("default", until=cluster.now), cluster, ())
    return [failure.message for failure in failures_of(run, [outcome(cluster)])]


@pytest.mark.parametrize(
    ("init", "main", "text"),
    [
        (None, waiting("ImagePullBackOff", "no image"), "ImagePullBackOff: no image"),
        (
            None,
            waiting("CreateContainerConfigError", "no key"),
            "CreateContainerConfigError: no key",
        ),
        (None, waiting("ContainerCreating"), "ContainerCreating"),
        (
            waiting("CrashLoopBackOff", "10s"),
            waiting("PodInitializing"),
            "Init:CrashLoopBackOff: 10s",
        ),
        ({"state": {"running": {}}}, waiting("PodInitializing"), "Init:0/1"),
    ],
)
def test_a_pending_pod_is_described_by_its_status_and_message(init, main, text):
    cluster = started(neverStart=True)
    inits = [init | {"name": "c0"}] if init else []
    report(cluster, initContainerStatuses=inits, containerStatuses=[main])
    assert f": {text} (web-" in outcome(cluster).reason


def test_pods_whose_messages_differ_only_by_pod_share_a_line():
    cluster = started(neverReady=True)
    for pod in cluster.objects(Pod):
        meta = pod.metadata
        status = waiting("CrashLoopBackOff", f"back-off pod={meta.name}_default({meta.uid})")
        patch = {"status": {"containerStatuses": [status]}}
        cluster.server.patch(
            Pod, "default", meta.name, patch, patch_type="merge", subresource="status"
        )
    (line,) = outcome(cluster).data["heldUpBy"]
    assert line.startswith("2 pods in CrashLoopBackOff: back-off (web-")


def running(restarts):
    state = {"state": {"running": {}}, "lastState": CRASHED, "ready": True}
    return [{"name": "c", "restartCount": restarts, **state}]


def test_restarts_are_reported_after_the_rollout_has_finished():
    cluster = started()
    report(cluster, containerStatuses=running(1))
    found = outcome(cluster)
    assert found.state == "finished"
    assert found.facts[-1] == (
        "2 container restarts in 2 pods; "
        "last termination: container c exited with status 137 (OOMKilled)"
    )
    assert failures(cluster) == []


@pytest.mark.parametrize("statuses", [running(5), [waiting("CrashLoopBackOff", restartCount=1)]])
def test_a_crash_loop_fails_whether_or_not_the_container_is_up(statuses):
    cluster = started()
    report(cluster, containerStatuses=statuses)
    assert len(outcome(cluster).data["crashLoop"]) == 2
    assert failures(cluster) == ["Deployment/web has pods in a crash loop"]


def test_a_container_that_has_stayed_up_is_not_in_a_crash_loop():
    cluster = started()
    report(cluster, containerStatuses=running(5))
    cluster.run_for(700)
    assert (outcome(cluster).data["restarts"], failures(cluster)) == (10, [])


def test_pods_that_fail_after_the_rollout_are_explained():
    cluster = started()
    for seen in cluster.kubelets.pods.values():
        cluster.kubelets.set_ready(seen, False)
    report(cluster, containerStatuses=[waiting("ErrImagePull", "no image")])
    cluster.run_for(5)
    assert outcome(cluster).facts[-1].startswith("still unavailable: 2 pods in ErrImagePull: no")
    assert failures(cluster)[0] == "Deployment/web has not recovered all of its pods"
