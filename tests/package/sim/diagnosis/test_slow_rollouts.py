"""The verdict on a Deployment without a deadline, under a quota, or with an autoscaler."""

import pytest

from tests.support.manifests import autoscaler, deployment, manifest
from tests.support.simulate import container, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

STUCK = "--fail-on", "stuck"
NO_DEADLINE = {"progressDeadlineSeconds": 2**31 - 1}


def requesting(cpu, workload):
    return container(workload, resources={"requests": {"cpu": cpu}})


# ---- without a progress deadline


def crash_loops():
    """The second Deployment keeps the cluster from ever becoming idle."""
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 20}
    legacy = deployment(1, "legacy", strategy={"type": "Recreate"}, **NO_DEADLINE)
    return [
        container(legacy, command=["sh", "-c", "sleep 8; exit 1"], readinessProbe=probe),
        container(deployment(1, "modern"), command=["sh", "-c", "sleep 5; exit 1"]),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("run", [simulate, lambda old: upgrade(old, old)])
def test_a_crash_loop_is_final_without_a_deadline(run):
    report = run(crash_loops())
    for name in "legacy", "modern":
        verdict = report.verdict(f"Deployment/{name}")
        assert verdict["crashLoop"] and verdict["restarts"] < 10


def test_a_healthy_rollout_without_a_deadline_can_take_hours():
    slow = deployment(minReadySeconds=1800, **NO_DEADLINE)
    report = simulate([slow], "--set-image", "app:2", *STUCK)
    assert report.code == 0
    assert report.verdict("Deployment/web")["seconds"] > 5400


# ---- under a quota


def under_quota(cpu, unavailable=1, image="app:1"):
    """Return a quota, and a Deployment whose six pods fill it if each requests 500m."""
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": unavailable}}
    quota = manifest("v1", "ResourceQuota", spec={"hard": {"requests.cpu": "3"}})
    return [quota, requesting(cpu, deployment(6, image=image, strategy=strategy))]


@pytest.mark.parametrize(("until", "is_late"), [("2m", False), ("1h", True)])
def test_a_rollout_that_waits_for_a_retry_has_not_finished(until, is_late):
    report = simulate(under_quota("500m"), "--set-image", "app:2", "--until", until, *STUCK)
    assert (report.code, report.verdict("Deployment/web")["state"]) == (1, "unfinished")
    assert "make the run longer" in report.err and "exceeded quota" not in report.err
    assert ("ProgressDeadlineExceeded" in report.err) == is_late


def test_a_longer_run_lets_it_finish():
    assert simulate(under_quota("500m"), "--set-image", "app:2", "--until", "4h", *STUCK).code == 0


@pytest.mark.parametrize(("cpu", "unavailable"), [("750m", 2), ("500m", 0)])
def test_a_deadlock_on_the_quota_is_stuck(cpu, unavailable):
    """With 750m, the rollout replaces some pods before the quota is full."""
    new = under_quota(cpu, unavailable, "app:2")
    report = upgrade(under_quota("500m", unavailable), new)
    assert report.verdict("Deployment/web")["state"] == "stuck"
    assert "exceeded quota" in report.err and "longer" not in report.err


def test_a_rollout_whose_new_pod_is_unavailable_is_stuck_although_the_quota_has_room():
    options = "--set-image", "app:2", "--fail-ready", "100%", "--until", "1h"
    assert simulate(under_quota("500m", 2), *options).verdict("Deployment/web")["state"] == "stuck"


# ---- with an autoscaler


def spike(*, ends=True, **keys):
    """Run a Deployment whose load triples at 100 s, and whose pods take 30 s to start."""
    total = {"100s": "500m", "101s": "1500m"} | ({"200s": "1500m", "201s": "500m"} if ends else {})
    load = [{"target": "deployment/web", "metric": "cpu", "total": total}]
    scenario = {"id": "spike", "until": "10m", "load": load, "kubelet": {"readyAfter": 30}} | keys
    return simulate(
        [requesting("500m", deployment(2)), autoscaler(minReplicas=2), scenario], *STUCK
    )


def test_a_finished_resize_is_not_a_rollout():
    report = spike()
    verdict = report.verdict("Deployment/web")
    assert (report.code, verdict["started"], verdict["peak"]) == (0, 0, 2)
    assert "while autoscaled, it lacked available pods for 4" in report.out
    assert "at worst, it had 2 of 6" in report.out


def test_a_resize_hides_no_rollout():
    action = {"at": 40, "do": "setImage", "kind": "Deployment", "name": "web", "image": "app:2"}
    assert spike(actions=[action]).verdict("Deployment/web")["started"] == 40


def test_a_later_rollout_hides_no_lack_of_pods():
    action = {"at": 400, "do": "setImage", "kind": "Deployment", "name": "web", "image": "app:2"}
    assert "at worst, it had 2 of 6" in spike(actions=[action]).out


def test_no_rollout_counts_as_a_lack_of_autoscaled_pods():
    def lack(*times):
        action = {"do": "setImage", "kind": "Deployment", "name": "web"}
        actions = [action | {"at": t, "image": f"app:{t}"} for t in times]
        lines = spike(ends=False, until="15m", actions=actions).verdict("Deployment/web")["text"]
        return next(line for line in lines if "while autoscaled" in line)

    assert lack() == lack(400) == lack(400, 600)


def test_a_scale_up_without_room_fails():
    report = spike(ends=False, nodes=1, node={"allocatable": {"cpu": "2"}})
    assert "while autoscaled, it lacked" in report.out
    assert report.code == 1
    assert "Insufficient cpu" in report.err
