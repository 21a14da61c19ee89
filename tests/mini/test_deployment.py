"""The rules of chapter 5: a Deployment moves its pods to a new template, within limits."""

import pytest

from kcm_lite.mini.client import Client
from kcm_lite.notebook import workload
from tests.mini.state import conditions, creations, is_active, nth_pod, peak, status

WEB = "deployment/web"
REVISION = "deployment.kubernetes.io/revision"
RECREATE = {"type": "Recreate"}
COMPLETE, UPDATING = ("True", "NewReplicaSetAvailable"), ("True", "ReplicaSetUpdated")
EXCEEDED = "False", "ProgressDeadlineExceeded"


@pytest.fixture
def deploy(start):
    """Return a function that starts a sandbox, and runs it for a minute with ``app:1``."""

    def deploy(replicas, pods=None, **spec):
        sandbox = start(workload("Deployment", "web", replicas=replicas, **spec), pods=pods)
        sandbox.run_for(60)
        return sandbox

    return deploy


def rolling(surge, unavailable):
    limits = {"maxSurge": surge, "maxUnavailable": unavailable}
    return {"type": "RollingUpdate", "rollingUpdate": limits}


def roll_out(sandbox, *images, seconds=60):
    for image in images:
        sandbox.set_image(WEB, {"app": image})
        sandbox.run_for(seconds)


def by_image(sandbox):
    sets = sandbox.read_all("rs")
    return {rs["spec"]["template"]["spec"]["containers"][0]["image"]: rs for rs in sets}


def sizes(sandbox):
    return {image: rs["spec"]["replicas"] for image, rs in by_image(sandbox).items()}


def is_serving(pod):
    found = pod["status"].get("conditions", [])
    return is_active(pod) and any((c["type"], c["status"]) == ("Ready", "True") for c in found)


def test_each_template_has_a_replica_set_with_its_own_hash_label(deploy):
    sandbox = deploy(2)
    roll_out(sandbox, "app:2")
    assert sizes(sandbox) == {"app:1": 0, "app:2": 2}
    for rs in sandbox.read_all("rs"):
        labels = {"app": "web", "pod-template-hash": rs["metadata"]["name"].removeprefix("web-")}
        assert rs["metadata"]["labels"] == rs["spec"]["selector"]["matchLabels"] == labels
        assert rs["spec"]["template"]["metadata"]["labels"] == labels


@pytest.mark.parametrize("strategy", [rolling(1, 1), RECREATE], ids=["rolling", "recreate"])
def test_scaling_is_not_a_rollout(deploy, strategy):
    sandbox = deploy(2, strategy=strategy)
    for replicas in (3, 6, 5, 0):
        sandbox.scale(WEB, replicas)
        sandbox.run_for(1)
        assert sizes(sandbox) == {"app:1": replicas}


@pytest.mark.parametrize(
    ("surge", "unavailable", "most", "fewest"),
    [
        ("25%", "25%", 13, 8),  # the surge is rounded up, and the other limit down
        (1, 0, 11, 10),
        (0, 3, 10, 7),
        (0, "5%", 10, 9),  # both are zero, so one pod may be unavailable
        ("100%", 0, 20, 10),
    ],
)
def test_a_rolling_update_uses_its_limits_and_keeps_them(deploy, surge, unavailable, most, fewest):
    sandbox = deploy(10, strategy=rolling(surge, unavailable))
    roll_out(sandbox, "app:2", seconds=100)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 10}
    assert peak(sandbox, "rs", lambda rs: rs["spec"]["replicas"]) == most
    assert min(n for time, n in sandbox.history("pods", is_serving) if time >= 60) == fewest


def test_a_broken_image_stops_the_rollout_and_a_good_one_replaces_it_first(deploy):
    sandbox = deploy(10)
    roll_out(sandbox, "app:broken")
    assert sizes(sandbox) == {"app:1": 8, "app:broken": 5}
    roll_out(sandbox, "app:3", seconds=3)
    assert sizes(sandbox) == {"app:1": 8, "app:broken": 0, "app:3": 5}


def test_a_rollout_waits_for_min_ready_seconds(deploy):
    sandbox = deploy(1, minReadySeconds=20)
    roll_out(sandbox, "app:2", seconds=24)
    assert sizes(sandbox) == {"app:1": 1, "app:2": 1}
    sandbox.run_for(3)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 1}


def test_recreate_waits_until_the_last_old_pod_has_stopped(deploy):
    sandbox = deploy(2, strategy=RECREATE, pods={2: {"terminationGrace": 20}})
    roll_out(sandbox, "app:2")
    assert sizes(sandbox) == {"app:1": 0, "app:2": 2}
    assert [round(write.t) for write in creations(sandbox)] == [0, 0, 80, 80]


@pytest.mark.parametrize("fate", ["is force-deleted", "stops but has a finalizer"])
def test_recreate_continues_when_the_old_pod(deploy, fate):
    sandbox = deploy(1, strategy=RECREATE, pods={1: {"terminationGrace": 20}})
    if fate == "stops but has a finalizer":
        sandbox.patch(nth_pod(sandbox, 1), {"metadata": {"finalizers": ["example.com/keep"]}})
    roll_out(sandbox, "app:2", seconds=10)
    if fate == "is force-deleted":
        sandbox.delete(nth_pod(sandbox, 1), grace_period_seconds=0)
    sandbox.run_for(15)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 1}


def test_recreate_waits_for_old_pods_that_are_not_in_the_cache_yet(start):
    """Kubernetes does not check `observedGeneration` here, so its versions can overlap."""
    lag = {"fault": "watchLag", "resource": "pods", "seconds": 10}
    sandbox = start(workload("Deployment", "web", replicas=1, strategy=RECREATE), faults=[lag])
    sandbox.run_for(1)
    roll_out(sandbox, "app:2")
    assert (sandbox.created("pods"), peak(sandbox, "pods", lambda pod: 1)) == (2, 1)


def test_a_new_replica_count_applies_before_a_new_template(deploy):
    sandbox = deploy(1)
    sandbox.apply(workload("Deployment", "web", replicas=8, image="app:broken"))
    sandbox.run_for(60)
    assert sizes(sandbox) == {"app:1": 6, "app:broken": 4}


def test_scaling_during_a_rollout_reports_that_it_is_not_proportional(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:broken")
    assert sandbox.read_all("events") == []
    sandbox.scale(WEB, 8)
    sandbox.run_for(10)
    assert [event["reason"] for event in sandbox.read_all("events")] == ["Unsupported"]


def test_a_rollback_reuses_the_replica_set_with_a_new_revision(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:2", "app:broken")
    sandbox.rollout.undo(WEB)
    sandbox.run_for(10)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 1, "app:broken": 0}
    numbers = {k: rs["metadata"]["annotations"][REVISION] for k, rs in by_image(sandbox).items()}
    assert numbers == {"app:1": "1", "app:2": "4", "app:broken": "3"}
    assert sandbox.read(WEB)["metadata"]["annotations"][REVISION] == "4"


def test_the_new_replica_set_gets_the_annotations_except_that_of_kubectl_apply(deploy):
    sandbox, applied = deploy(1), "kubectl.kubernetes.io/last-applied-configuration"
    sandbox.patch(WEB, {"metadata": {"annotations": {"cause": "a fix", applied: "{}"}}})
    sandbox.run_for(1)
    annotations = by_image(sandbox)["app:1"]["metadata"]["annotations"]
    assert annotations["cause"] == "a fix" and applied not in annotations


def test_a_paused_deployment_scales_but_does_not_roll_out(deploy):
    sandbox = deploy(4)
    roll_out(sandbox, "app:2")
    sandbox.rollout.pause(WEB)
    roll_out(sandbox, "app:3")
    for replicas in (5, 0, 2):
        sandbox.scale(WEB, replicas)
        sandbox.run_for(10)
        assert sizes(sandbox) == {"app:1": 0, "app:2": replicas}
    assert conditions(sandbox, WEB)["Progressing"] == ("Unknown", "DeploymentPaused")
    sandbox.rollout.resume(WEB)
    sandbox.run_for(60)
    assert sizes(sandbox) == {"app:1": 0, "app:2": 0, "app:3": 2}


def test_a_terminating_deployment_does_not_roll_out(deploy):
    sandbox = deploy(1)
    sandbox.patch(WEB, {"metadata": {"finalizers": ["example.com/keep"]}})
    sandbox.delete(WEB)
    roll_out(sandbox, "app:2")
    assert sizes(sandbox) == {"app:1": 1}


def test_the_counters_are_sums_over_the_replica_sets(deploy):
    sandbox = deploy(10)
    roll_out(sandbox, "app:broken")
    assert status(sandbox, WEB, "replicas", "updatedReplicas", "readyReplicas") == (13, 5, 8)
    assert status(sandbox, WEB, "availableReplicas", "unavailableReplicas") == (8, 5)
    assert status(sandbox, WEB, "observedGeneration") == sandbox.read(WEB)["metadata"]["generation"]


def test_it_is_available_while_it_has_the_minimum_and_stays_complete(deploy):
    replacements = {5: {"neverReady": True}, 6: {"neverReady": True}}
    sandbox = deploy(4, progressDeadlineSeconds=30, pods=replacements)
    expected = [("True", "MinimumReplicasAvailable"), ("False", "MinimumReplicasUnavailable")]
    for n, available in enumerate(expected, 1):
        sandbox.delete(nth_pod(sandbox, n))
        sandbox.run_for(60)
        assert conditions(sandbox, WEB) == {"Available": available, "Progressing": COMPLETE}


def test_a_transition_time_changes_only_with_the_status(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:2")
    times = {c["type"]: c["lastTransitionTime"] for c in status(sandbox, WEB, "conditions")}
    assert times == {"Progressing": "2026-01-01T00:00:00Z", "Available": "2026-01-01T00:00:06Z"}


def test_a_rollout_without_progress_exceeds_its_deadline_but_is_not_undone(deploy):
    sandbox = deploy(1, progressDeadlineSeconds=30)
    roll_out(sandbox, "app:broken", seconds=29)
    assert conditions(sandbox, WEB)["Progressing"] == UPDATING
    sandbox.run_for(3)
    assert conditions(sandbox, WEB)["Progressing"] == EXCEEDED
    assert sizes(sandbox) == {"app:1": 1, "app:broken": 1}


def test_a_pause_does_not_count_toward_the_deadline(deploy):
    sandbox = deploy(1, progressDeadlineSeconds=30)
    roll_out(sandbox, "app:broken", seconds=10)
    sandbox.rollout.pause(WEB)
    sandbox.run_for(60)
    sandbox.rollout.resume(WEB)
    sandbox.run_for(29)
    assert conditions(sandbox, WEB)["Progressing"] != EXCEEDED
    sandbox.run_for(3)
    assert conditions(sandbox, WEB)["Progressing"] == EXCEEDED


def test_each_pod_that_becomes_ready_restarts_the_deadline(start):
    manifest = workload("Deployment", "web", replicas=3, progressDeadlineSeconds=30)
    sandbox = start(manifest, pods={n: {"readyAfter": 20 * n} for n in (1, 2, 3)})
    sandbox.run_until(59)
    assert conditions(sandbox, WEB)["Progressing"] == UPDATING
    sandbox.run_until(62)
    assert conditions(sandbox, WEB)["Progressing"] == COMPLETE


@pytest.mark.parametrize(("limit", "kept"), [(0, "4"), (2, "234"), (4, "1234")])
def test_the_oldest_replica_sets_beyond_the_history_limit_are_deleted(deploy, limit, kept):
    sandbox = deploy(1, revisionHistoryLimit=limit)
    roll_out(sandbox, "app:2", "app:3", "app:4")
    assert set(sizes(sandbox)) == {f"app:{n}" for n in kept}


def test_history_is_not_pruned_during_a_rollout(deploy):
    sandbox = deploy(1, revisionHistoryLimit=0, strategy=RECREATE)
    roll_out(sandbox, "app:broken")
    assert sizes(sandbox) == {"app:1": 0, "app:broken": 1}


def test_a_paused_deployment_prunes_only_the_replica_sets_without_pods(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:2", "app:broken")
    sandbox.patch(WEB, {"spec": {"paused": True, "revisionHistoryLimit": 0}})
    sandbox.run_for(10)
    assert sizes(sandbox) == {"app:2": 1, "app:broken": 1}


def test_the_conditions_of_others_are_kept(deploy):
    async def add_condition(connection):
        deployment = sandbox.read(WEB)
        deployment["status"]["conditions"].append({"type": "Audited", "status": "True"})
        await Client(connection).update(deployment, "/status")

    sandbox = deploy(1)
    sandbox.call(add_condition)
    roll_out(sandbox, "app:2")
    assert conditions(sandbox, WEB)["Audited"] == ("True", None)


def test_a_replica_set_that_still_has_pods_is_not_pruned(deploy):
    sandbox = deploy(2, revisionHistoryLimit=0)
    sandbox.rollout.pause(WEB)
    roll_out(sandbox, "app:2")
    sandbox.scale("rs/" + by_image(sandbox)["app:1"]["metadata"]["name"], 0)
    sandbox.run_for(10)
    assert sizes(sandbox) == {"app:1": 2}


def test_pausing_a_rolling_update_records_no_event(deploy):
    sandbox = deploy(10)
    roll_out(sandbox, "app:broken")
    sandbox.rollout.pause(WEB)
    sandbox.run_for(10)
    assert sandbox.read_all("events") == []


def test_another_clients_annotation_stays_on_the_replica_set(deploy):
    sandbox = deploy(1)
    ref = f"rs/{by_image(sandbox)['app:1']['metadata']['name']}"
    sandbox.patch(ref, {"metadata": {"annotations": {"team": "shop"}}})
    sandbox.run_for(10)
    assert sandbox.read(ref)["metadata"]["annotations"]["team"] == "shop"
