"""Details of the small Deployment controller. `test_chapters.py` has the chapter's rules."""

from contextlib import closing

import pytest

from kcm_lite.mini.deployment import revision
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import condition
from kcm_lite.mini.options import new_config
from kcm_lite.mini.pods import is_active, is_ready
from kcm_lite.notebook import workload
from kcm_lite.sim import Sandbox
from kcm_lite.trace import ApiWrite
from tests.support.library import cluster_after

WEB = "deployment/web"


@pytest.fixture
def deploy(start):
    """Return a function that starts a sandbox, and runs it for a minute with ``app:1``."""

    def deploy(replicas, pods=None, **spec):
        sandbox = start(workload("Deployment", "web", replicas=replicas, **spec), pods=pods)
        sandbox.run_for(60)
        return sandbox

    return deploy


def roll_out(sandbox, *images, seconds=60):
    for image in images:
        sandbox.set_image(WEB, {"app": image})
        sandbox.run_for(seconds)


def by_image(sandbox):
    sets = sandbox.read_all("rs")
    return {rs["spec"]["template"]["spec"]["containers"][0]["image"]: rs for rs in sets}


def sizes(sandbox):
    return {image: rs["spec"]["replicas"] for image, rs in by_image(sandbox).items()}


def start_cautious_rollouts(crash_after):
    """Return a sandbox in which the first pod crashes, and a rollout may lose no available pod."""
    crash = {"match": {"index": 1}, "exit": {"after": crash_after, "code": 1}}
    sandbox = Sandbox(profile={"version": 2, "overrides": [crash]}).start(run, new_config())
    strategy = {"rollingUpdate": {"maxUnavailable": 0}}
    sandbox.apply(workload("Deployment", "web", minReadySeconds=30, strategy=strategy))
    return closing(sandbox)


def fewest_available(sandbox, since):
    counts = sandbox.history("rs", lambda rs: rs["status"].get("availableReplicas", 0))
    return min(count for time, count in counts if time >= since)


def test_a_rollout_deletes_the_old_pod_that_a_restart_has_made_unavailable():
    with start_cautious_rollouts(crash_after=100) as sandbox:
        sandbox.run_until(10)
        sandbox.scale(WEB, 2)
        sandbox.run_until(80)
        roll_out(sandbox, "app:2", seconds=100)
        assert fewest_available(sandbox, since=110) == 2  # the first new pod is available by 113 s


def test_a_rollout_keeps_an_available_pod_that_restarted_long_ago():
    with start_cautious_rollouts(crash_after=100) as sandbox:
        sandbox.run_until(10)
        sandbox.scale(WEB, 2)
        sandbox.run_until(140)
        sandbox.set_image(WEB, {"app": "app:2"})
        sandbox.run_until(150)
        old = [
            p for p in sandbox.read_all("pods") if p["spec"]["containers"][0]["image"] == "app:1"
        ]
        newer = max(old, key=lambda pod: pod["metadata"]["creationTimestamp"])
        sandbox.delete(f"pod/{newer['metadata']['name']}")  # its replacement is available at 182 s
        sandbox.run_until(200)
        assert fewest_available(sandbox, since=170) == 2


def test_scaling_during_a_rollout_reports_that_it_is_not_proportional(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:broken")
    assert sandbox.read_all("events") == []
    sandbox.scale(WEB, 8)
    sandbox.run_for(10)
    assert [event["reason"] for event in sandbox.read_all("events")] == ["Unsupported"]


def test_a_replica_set_that_still_has_pods_is_not_pruned(deploy):
    sandbox = deploy(2, revisionHistoryLimit=0)
    sandbox.rollout.pause(WEB)
    roll_out(sandbox, "app:2")
    sandbox.scale("rs/" + by_image(sandbox)["app:1"]["metadata"]["name"], 0)
    sandbox.run_for(10)
    assert sizes(sandbox) == {"app:1": 2}


def test_a_version_that_breaks_after_it_is_ready_replaces_all_pods(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web"))
    sandbox.run_for(5)
    sandbox.apply(workload("Deployment", "web", image="app:2", command="sleep 5; exit 1"))
    sandbox.run_for(30)
    (pod,) = sandbox.read_all("pods")
    assert pod["status"]["containerStatuses"][0]["restartCount"] > 0


def test_progressing_is_true_during_and_after_a_rollout(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web"))
    for seconds, reason in [(0.5, "ReplicaSetUpdated"), (5, "NewReplicaSetAvailable")]:
        sandbox.run_until(seconds)
        progressing = condition(sandbox.read("deployment/web"), "Progressing")
        assert (progressing["status"], progressing["reason"]) == ("True", reason)


def test_a_rollback_reuses_its_replica_set(sandbox):
    sandbox.start(run, new_config())
    for image in ("app:1", "app:2", "app:1"):
        sandbox.apply(workload("Deployment", "web", image=image))
        sandbox.run_for(10)
    (pod,) = sandbox.read_all("pods")
    assert pod["spec"]["containers"][0]["image"] == "app:1"
    assert sandbox.created("replicasets") == 2


def test_no_status_shows_a_terminating_pod(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web", command="sleep 1000"))
    sandbox.run_for(3)
    sandbox.scale("deployment/web", 0)
    sandbox.run_for(1)
    owners = sandbox.read_all("replicasets") + sandbox.read_all("deployments")
    assert sandbox.read_all("pods") and owners[0]["status"]["replicas"] == 0
    sandbox.run_for(35)
    assert not sandbox.read_all("pods")
    assert sandbox.read_all("replicasets") + sandbox.read_all("deployments") == owners


def test_the_counters_of_a_stuck_rollout_which_a_newer_version_repairs(sandbox):
    sandbox.start(run, new_config())
    fields = ("replicas", "updatedReplicas", "availableReplicas", "unavailableReplicas")
    for image, nodes, expected in [
        ("app:1", {}, [1, 1, 1, 0]),
        ("app:2", {"disk": "missing"}, [2, 1, 1, 1]),
        ("app:3", {}, [1, 1, 1, 0]),
    ]:
        web = workload("Deployment", "web", image=image)
        web["spec"]["template"]["spec"]["nodeSelector"] = nodes
        sandbox.apply(web)
        sandbox.run_for(5)
        status = sandbox.read("deployment/web")["status"]
        assert [status.get(field, 0) for field in fields] == expected


def counts(sandbox, test, since=0):
    return [pods for seconds, pods in sandbox.history("pods", test) if seconds >= since]


def rolling(surge, unavailable):
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    return workload("Deployment", "web", replicas=2, command="sleep 1000", strategy=strategy)


def test_the_surge_limits_only_active_pods(sandbox):
    sandbox.start(run, new_config()).apply(rolling(0, 1))
    sandbox.run_for(5)
    sandbox.set_image("deployment/web", "app:2")
    sandbox.run_for(5)
    assert max(counts(sandbox, is_active)) == 2 < len(sandbox.read_all("pods"))


def test_rounding_to_two_zeros_lets_one_pod_be_down(sandbox):
    sandbox.start(run, new_config()).apply(rolling(0, "10%"))
    sandbox.run_for(5)
    sandbox.set_image("deployment/web", "app:2")
    sandbox.run_for(5)
    assert min(counts(sandbox, lambda pod: is_active(pod) and is_ready(pod), since=5)) == 1


def test_a_second_undo_under_recreate_does_not_have_to_wait_for_the_old_pods(deploy):
    sandbox = deploy(1, pods={2: {"terminationGrace": 20}}, strategy={"type": "Recreate"})
    roll_out(sandbox, "app:2")
    for _ in range(2):
        sandbox.rollout.undo(WEB)
        sandbox.run_for(5)
    sandbox.run_for(60)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 1}


@pytest.mark.parametrize(("surge", "warns"), [(1, False), (2, True)])
def test_a_pause_gets_a_warning_unless_the_sizes_add_up_to_the_maximum(deploy, surge, warns):
    sandbox = deploy(2, strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})
    roll_out(sandbox, "app:broken")
    strategy = {"rollingUpdate": {"maxSurge": surge}}
    sandbox.patch(WEB, {"spec": {"paused": True, "strategy": strategy}})
    sandbox.run_for(5)
    assert sizes(sandbox) == {"app:1": 2, "app:broken": 1}
    assert bool(sandbox.read_all("events")) == warns


def progress(sandbox):
    return condition(sandbox.read(WEB), "Progressing")["reason"]


@pytest.mark.parametrize("strategy", ["RollingUpdate", "Recreate"])
@pytest.mark.parametrize(
    ("image", "outcome"),
    [("app:2", "NewReplicaSetAvailable"), ("app:broken", "ProgressDeadlineExceeded")],
)
def test_a_rollout_from_zero_replicas_is_complete_only_with_its_pods(
    deploy, strategy, image, outcome
):
    spec = {"strategy": {"type": strategy}, "progressDeadlineSeconds": 30}
    sandbox = deploy(0, **spec)
    sandbox.apply(workload("Deployment", "web", replicas=3, image=image, **spec))
    sandbox.run_for(2)
    assert progress(sandbox) == "ReplicaSetUpdated"
    sandbox.run_for(40)
    assert progress(sandbox) == outcome


def count_writes(sandbox, agent):
    return sum(write.code < 300 for write in sandbox.trace.of(ApiWrite, agent=agent))


@pytest.mark.parametrize("write", range(1, 7))
def test_a_crash_does_not_hide_a_rollout_from_zero_replicas(deploy, write):
    sandbox = deploy(0)
    earlier = count_writes(sandbox, "manager-1")
    sandbox.inject({"fault": "crashManager", "afterWrite": earlier + write})
    sandbox.apply(workload("Deployment", "web", replicas=3, image="app:broken"))
    sandbox.run_for(700)
    assert count_writes(sandbox, "manager-1") == earlier + write
    assert progress(sandbox) == "ProgressDeadlineExceeded"


def test_scaling_up_from_zero_is_not_a_rollout(deploy):
    sandbox = deploy(0)
    roll_out(sandbox, "app:broken")
    sandbox.scale(WEB, 3)
    sandbox.run_for(700)
    assert progress(sandbox) == "NewReplicaSetAvailable"


def orphan(name, replicas):
    """Return a ReplicaSet that has the template of the Deployment."""
    rs = workload("ReplicaSet", "web", replicas=replicas)
    labels = {"app": "web", "pod-template-hash": name}
    rs["metadata"] |= {"name": name, "labels": labels}
    rs["spec"]["selector"] = {"matchLabels": labels}
    rs["spec"]["template"]["metadata"]["labels"] = labels
    return rs


@pytest.mark.parametrize(("first", "second", "seconds"), [("b", "a", 5), ("a", "b", 0)])
def test_the_oldest_matching_replica_set_is_the_new_one(start, first, second, seconds):
    """Within one second, the name decides."""
    sandbox = start(orphan(first, 2))
    sandbox.run_for(seconds)
    sandbox.apply(orphan(second, 0))
    sandbox.run_for(10)
    sandbox.apply(workload("Deployment", "web", replicas=2))
    sandbox.run_for(60)
    found = {rs["metadata"]["name"]: rs["spec"]["replicas"] for rs in sandbox.read_all("rs")}
    assert found == {first: 2, second: 0}
    assert sandbox.created("pods") == 2
    assert revision(sandbox.read(f"rs/{first}")) == 1


def test_deviations_a_pause_postpones_the_revision_and_min_ready_seconds(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:2")
    sandbox.patch(WEB, {"spec": {"paused": True, "minReadySeconds": 7}})
    roll_out(sandbox, "app:1")
    paused = by_image(sandbox)["app:1"]
    sandbox.rollout.resume(WEB)
    sandbox.run_for(5)
    resumed = by_image(sandbox)["app:1"]
    assert (revision(paused), paused["spec"].get("minReadySeconds")) == (1, None)
    assert (revision(resumed), resumed["spec"].get("minReadySeconds")) == (3, 7)


def test_deviations_an_edit_to_the_new_replica_sets_template_blocks_every_sync(deploy):
    sandbox = deploy(1)
    sandbox.set_image("rs/" + by_image(sandbox)["app:1"]["metadata"]["name"], {"app": "app:2"})
    sandbox.run_for(60)
    assert sizes(sandbox) == {"app:2": 1}
    assert "already exists" in sandbox.log[-1][2]
    sandbox.delete("rs/" + by_image(sandbox)["app:2"]["metadata"]["name"])
    sandbox.run_for(60)
    assert sizes(sandbox) == {"app:1": 1}


@pytest.mark.parametrize(("small", "running"), [(True, {"app:1", "app:3"}), (False, {"app:1"})])
def test_deviations_recreate_does_not_wait_for_the_pods_of_a_pruned_replica_set(small, running):
    profile = {"readyAfter": 5, "overrides": [{"match": {"index": 1}, "terminationGrace": 30}]}
    strategy = {"rollingUpdate": {"maxUnavailable": 1}}
    controllers = [] if small else ["deployment", "replicaset"]
    with Sandbox(profile=profile, controllers=controllers) as sandbox:
        if small:
            sandbox.start(run, new_config())
        sandbox.apply(workload("Deployment", "web", strategy=strategy, revisionHistoryLimit=0))
        sandbox.run_for(10)
        roll_out(sandbox, "app:2", seconds=2)
        sandbox.patch(WEB, {"spec": {"strategy": {"type": "Recreate", "rollingUpdate": None}}})
        sandbox.run_for(10)
        roll_out(sandbox, "app:3", seconds=10)
        pods = sandbox.read_all("pods")
    assert {pod["spec"]["containers"][0]["image"] for pod in pods} == running


def test_a_switch_to_recreate_does_not_stall_as_in_1_34():
    def duration(manager):
        web = workload("Deployment", "web", replicas=3)
        profile = {"terminationGrace": 20}
        with cluster_after(web, 40, manager, release="1.34", profile=profile) as cluster:
            cluster.set_image(WEB, "app:2")
            cluster.run_for(1)
            cluster.patch(WEB, {"spec": {"strategy": {"type": "Recreate", "rollingUpdate": None}}})
            return cluster.wait(WEB, timeout=2000)

    assert duration("small") < 30 < 300 < duration("full")


def test_a_rollout_that_is_scaled_continues_if_its_event_is_rejected(deploy):
    sandbox = deploy(4)
    sandbox.inject(
        {"fault": "callError", "error": "internal", "verb": "create", "resource": "events"}
    )
    roll_out(sandbox, "app:2", seconds=2)
    sandbox.scale(WEB, 8)
    sandbox.run_for(60)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 8}
    assert any(text.startswith("Recording an Event failed") for *_, text in sandbox.log)
