"""Nodes in trouble: who notices, what becomes of their pods, and at which rate."""

import itertools
from typing import Any
from unittest import mock

import pytest

from kcm_lite import workload
from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Event, Node, Pod, Toleration
from kcm_lite.api.meta import DeleteOptions, replace
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers import podgc
from kcm_lite.controllers.nodelifecycle.evictor import RateLimitedTimedQueue
from kcm_lite.controllers.tainteviction import min_toleration_time
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError, CrashManager, NodeDeath, StallWatch
from kcm_lite.trace import ApiWrite, Decision
from tests.support.manifests import deployment, pod, pod_with, replica_set
from tests.support.placement import ZONE
from tests.support.releases import release

pytestmark = pytest.mark.slow

UNREACHABLE = "node.kubernetes.io/unreachable"


def cluster_of(*objects: dict[str, Any], nodes: int = 3, **more: Any) -> Cluster:
    cluster = Cluster(nodes, qps=1000, burst=1000, **more)
    cluster.apply(list(objects))
    return cluster


def taints(cluster: Cluster, node: int = 1) -> list[str]:
    found: Node = cluster.object(f"node/node-{node}")
    return [f"{t.key}:{t.effect}" for t in found.spec.taints]


def ready(cluster: Cluster, node: int = 1) -> str:
    found: Node = cluster.object(f"node/node-{node}")
    return next(c.status for c in found.status.conditions if c.type == "Ready")


def tainted_at(cluster: Cluster, node: str, effect: str = "NoExecute") -> float:
    """Return when a node got its first taint of an effect."""
    for w in cluster.trace.of(ApiWrite, resource="nodes", name=node):
        if isinstance(w.new, Node) and any(t.effect == effect for t in w.new.spec.taints):
            return w.t
    raise LookupError(node)


# ---- the lease


def test_a_quiet_cluster_costs_nothing() -> None:
    cluster = Cluster(nodes=50, detail=False)
    cluster.run_until(60)
    before = len(cluster.trace.records), cluster.server.store.revision
    cluster.run_until(30 * 86_400)
    assert (len(cluster.trace.records), cluster.server.store.revision) == before
    assert {ready(cluster, n) for n in (1, 50)} == {"True"}


def test_every_node_has_a_lease_that_says_when_it_was_renewed_last() -> None:
    cluster = Cluster(nodes=2)
    cluster.run_until(97)
    cluster.kubelets.fall_silent("node-1")
    leases = {o.metadata.name: o for o in cluster.objects(Lease, namespace="kube-node-lease")}
    assert sorted(leases) == ["node-1", "node-2"]
    assert leases["node-1"].metadata.owner_references[0].kind == "Node"
    renewed = leases["node-1"].spec.renew_time
    assert renewed is not None and (renewed.minute, renewed.second) == (1, 30)


def test_a_node_that_renews_its_lease_itself_is_healthy_until_it_stops() -> None:
    """As against a real server: no lease counts as renewed until further notice."""
    cluster = Cluster(nodes=2)
    cluster.kubelets.heartbeats.stop("node-1")
    lease: Lease = cluster.server.get(Lease, "kube-node-lease", "node-1")
    for second in range(10, 200, 10):
        cluster.run_until(second)
        lease = cluster.server.get(Lease, "kube-node-lease", "node-1")
        spec = type(lease.spec)(renew_time=cluster.clock.now())
        cluster.server.update(Lease(metadata=lease.metadata, spec=spec))
        assert ready(cluster) == "True"
    cluster.run_until(239)
    assert ready(cluster) == "True"
    cluster.run_until(251)
    assert ready(cluster) == "Unknown"


# ---- a node dies


def test_the_pods_of_a_dead_node_are_replaced_after_their_tolerations_have_run_out() -> None:
    cluster = cluster_of(deployment(3))
    cluster.inject(NodeDeath(node=1, at=100))
    cluster.run_until(160)
    assert ready(cluster) == "Unknown"
    assert taints(cluster) == [f"{UNREACHABLE}:NoSchedule", f"{UNREACHABLE}:NoExecute"]
    assert cluster.object("deploy/web").status.ready_replicas == 2
    cluster.run_until(440)
    assert cluster.object("deploy/web").status.ready_replicas == 2
    cluster.run_until(470)
    assert cluster.object("deploy/web").status.ready_replicas == 3
    (old,) = [p for p in cluster.objects(Pod) if p.metadata.deletion_timestamp]
    assert old.spec.node_name == "node-1"
    assert "DeletionByTaintManager" in {c.reason for c in old.status.conditions}
    reasons = {e.reason for e in cluster.objects(Event, namespace="")}
    assert {"RegisteredNode", "NodeNotReady", "TaintManagerEviction"} <= reasons


def test_a_node_that_is_back_in_time_keeps_its_pods() -> None:
    cluster = cluster_of(replica_set(3))
    cluster.inject(NodeDeath(node=1, at=100, return_after=200))
    cluster.run_until(600)
    assert ready(cluster) == "True" and taints(cluster) == []
    assert not list(cluster.trace.of(ApiWrite, resource="pods", verb="delete"))
    messages = [e.message for e in cluster.objects(Event) if e.reason == "TaintManagerEviction"]
    assert len(messages) == 1 and messages[0].startswith("Cancelling deletion of Pod")
    assert cluster.object("rs/web").status.ready_replicas == 3


def test_a_toleration_without_end_keeps_a_pod_on_a_dead_node() -> None:
    loyal = pod("loyal")
    loyal["spec"]["tolerations"] = [{"operator": "Exists"}]
    cluster = cluster_of(loyal, pod("lone"), nodes=2)
    cluster.run_until(50)
    where = {p.metadata.name: p.spec.node_name for p in cluster.objects(Pod)}
    cluster.inject(NodeDeath(node=int(where["loyal"][-1])))
    cluster.run_until(1000)
    assert taints(cluster, int(where["loyal"][-1]))[-1] == f"{UNREACHABLE}:NoExecute"
    assert cluster.object("pod/loyal").metadata.deletion_timestamp is None


@pytest.mark.parametrize(("large", "gap"), [(False, 10), (True, 100)])
def test_a_large_zone_in_trouble_is_emptied_slowly(large: bool, gap: float) -> None:
    """55 % of the nodes are too many: a tenth of the rate, or none at all in a small zone."""
    cluster = Cluster(nodes=60 if large else 20, qps=1000, burst=1000)
    dead = range(1, 37) if large else range(1, 4)
    for number in dead:
        cluster.inject(NodeDeath(node=number, at=30))
    cluster.run_until(400)
    times = sorted(tainted_at(cluster, f"node-{n}") for n in dead if len(taints(cluster, n)) > 1)
    assert len(times) >= 3
    gaps = [b - a for a, b in itertools.pairwise(times)]
    assert gaps[1:] == pytest.approx([gap] * len(gaps[1:]), abs=0.2)


def test_a_small_zone_in_trouble_is_not_emptied_at_all() -> None:
    cluster = Cluster(nodes=5, qps=1000, burst=1000)
    for number in (1, 2, 3):
        cluster.inject(NodeDeath(node=number, at=30))
    cluster.run_until(1000)
    effects = [t.partition(":")[2] for n in (1, 2, 3) for t in taints(cluster, n)]
    assert effects.count("NoSchedule") == 3 and effects.count("NoExecute") <= 1


def test_a_manager_that_starts_late_notices_all_the_same() -> None:
    cluster = cluster_of(replica_set(3))
    cluster.inject(CrashManager(at=90, restart_after=200))
    cluster.inject(NodeDeath(node=1, at=100))
    cluster.run_until(360)
    assert ready(cluster) == "Unknown"


def test_a_status_that_cannot_be_written_is_written_later() -> None:
    cluster = cluster_of(replica_set(3))
    cluster.inject(CallError(error="internal", agent="node-controller", until=200))
    cluster.inject(NodeDeath(node=1, at=20))
    cluster.run_until(199)
    assert ready(cluster) == "True"
    cluster.run_until(215)
    assert ready(cluster) == "Unknown" and len(taints(cluster)) == 2
    assert cluster.object("rs/web").status.ready_replicas == 2


def test_old_labels_follow_the_new_ones() -> None:
    cluster = Cluster(nodes=1)
    cluster.patch("node/node-1", {"metadata": {"labels": {"kubernetes.io/arch": "arm64"}}})
    cluster.run_for(1)
    labels = cluster.object("node/node-1").metadata.labels
    assert labels["beta.kubernetes.io/arch"] == "arm64"


def test_a_cordoned_node_is_tainted() -> None:
    cluster = Cluster(nodes=1)
    cluster.patch("node/node-1", {"spec": {"unschedulable": True}})
    cluster.run_for(1)
    assert taints(cluster) == ["node.kubernetes.io/unschedulable:NoSchedule"]
    cluster.patch("node/node-1", {"spec": {"unschedulable": None}})
    cluster.run_for(1)
    assert taints(cluster) == []


# ---- the queue of nodes


def test_names_wait_for_their_token_and_come_once() -> None:
    done: list[tuple[str, float]] = []

    async def deal_with(name: str) -> bool:
        done.append((name, clock.time()))
        return True

    clock = VirtualClock()
    queue = RateLimitedTimedQueue(0.1, clock)
    assert [queue.add(name) for name in ("a", "b", "a")] == [True, True, False]
    for _ in range(3):
        clock.run(queue.try_all(deal_with))
        clock.run_for(10)
    assert done == [("a", 0), ("b", 10)]
    assert not queue.add("a") and queue.remove("a") and queue.add("a")
    queue.swap_limiter(0)
    clock.run(queue.try_all(deal_with))
    assert len(done) == 2 and not queue.can_move


# ---- pods that nobody ends


def test_finished_pods_go_when_there_are_too_many_the_oldest_first() -> None:
    settings = {"terminated-pod-gc-threshold": 2}
    cluster = Cluster(settings=settings, profile={"exit": {"after": 1}})
    for number in range(5):
        lone = pod(f"p{number}")
        lone["spec"]["restartPolicy"] = "Never"
        cluster.apply([lone])
        cluster.run_for(2)
    cluster.run_until(25)
    assert [p.metadata.name for p in cluster.objects(Pod)] == ["p3", "p4"]


def test_a_collection_does_not_sort_the_remaining_pods_again() -> None:
    cluster = Cluster(settings={"terminated-pod-gc-threshold": 50}, job_duration=10)
    cluster.apply(workload("Job", "work", completions=100, parallelism=2))
    order = podgc.by_eviction_and_creation
    with mock.patch.object(podgc, "by_eviction_and_creation", wraps=order) as sort_key:
        cluster.run_for(1000)
    assert len(cluster.objects(Pod)) == 50
    assert sort_key.call_count <= 3 * 100


def test_skipping_the_pods_of_a_long_job_changes_no_write() -> None:
    def writes_and_full_passes() -> tuple[list[tuple[object, ...]], int]:
        cluster = Cluster(settings={"terminated-pod-gc-threshold": 20}, job_duration=10)
        cluster.apply(workload("Job", "work", completions=300, parallelism=3))
        cluster.inject(NodeDeath(node=1, at=200))
        with mock.patch.object(podgc, "gc_orphaned", wraps=podgc.gc_orphaned) as examined:
            cluster.run_for(600)
            cluster.delete("node/node-1")
            cluster.wait("job/work", timeout=3000)
        assert "node-1" not in {pod.spec.node_name for pod in cluster.objects(Pod)}
        writes = [(w.t, w.verb, w.name, w.code) for w in cluster.trace.of(ApiWrite)]
        return writes, sum(bool(call.args[1]) for call in examined.call_args_list)

    writes, passes = writes_and_full_passes()
    with mock.patch.object(podgc, "_may_have_stranded_pods", return_value=True):
        plain_writes, all_passes = writes_and_full_passes()
    assert writes == plain_writes
    assert passes < all_passes / 2


def test_a_pod_that_hangs_on_a_dead_node_goes_when_the_node_is_marked_as_out_of_service() -> None:
    cluster = cluster_of(replica_set(3))
    cluster.inject(NodeDeath(node=1, at=10))
    cluster.run_until(400)
    (old,) = [p for p in cluster.objects(Pod) if p.metadata.deletion_timestamp]
    mark = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}
    node: Node = cluster.object("node/node-1")
    kept = [{"key": t.key, "effect": t.effect} for t in node.spec.taints]
    cluster.patch("node/node-1", {"spec": {"taints": [*kept, mark]}})
    cluster.run_until(425)
    assert old.metadata.name not in {p.metadata.name for p in cluster.objects(Pod)}


def test_a_pod_without_a_node_that_a_finalizer_holds_is_failed() -> None:
    cluster = cluster_of(pod(finalizers=["example.com/hold"]), profile={"neverSchedule": True})
    cluster.run_until(5)
    cluster.server.delete(Pod, "default", "lone", DeleteOptions())
    cluster.run_until(25)
    assert cluster.object("pod/lone").status.phase == "Failed"


# ---- rare turns


def test_the_old_label_of_a_zone_counts() -> None:
    cluster = Cluster(nodes=4)
    labels = {"failure-domain.beta.kubernetes.io/zone": "a"}
    for n in (1, 2, 3):
        cluster.patch(f"node/node-{n}", {"metadata": {"labels": labels}})
        cluster.inject(NodeDeath(node=n, at=10))
    cluster.run_until(200)
    assert all(f"{UNREACHABLE}:NoExecute" in taints(cluster, n) for n in (1, 2, 3))


@pytest.mark.parametrize(
    ("nodes", "why"),
    [
        (3, "no node is ready"),
        (4, "3 of 4 nodes in its zone are not ready: evictions are suspended"),
    ],
)
def test_a_dead_node_explains_why_it_is_not_emptied(nodes: int, why: str) -> None:
    cluster = Cluster(nodes, faults=[NodeDeath(node=n, at=10) for n in (1, 2, 3)])
    cluster.run_until(200)
    assert f"disruption: {why}" in str(cluster.explain("node/node-1"))


@pytest.mark.parametrize("seconds", [2**63 - 1, 9_999_999_999])
def test_a_toleration_that_overflows_a_duration_has_no_end(seconds: int) -> None:
    assert min_toleration_time([Toleration(toleration_seconds=seconds)]) is None


@pytest.mark.parametrize("removed", [False, True])
def test_the_mark_of_a_disruption_names_the_generation_of_the_pod(removed: bool) -> None:
    cluster = cluster_of(pod(finalizers=["example.com/keep"]), nodes=1)
    cluster.run_for(5)
    if removed:
        cluster.delete("node/node-1")
    else:
        cluster.patch("node/node-1", {"spec": {"taints": [{"key": "k", "effect": "NoExecute"}]}})
    cluster.run_for(100)
    conditions = cluster.object("pod/lone").status.conditions
    assert [c.observed_generation for c in conditions if c.type == "DisruptionTarget"] == [1]


def test_a_monitor_period_of_zero_notices_at_once() -> None:
    cluster = Cluster(settings={"node-monitor-period": 0.0})
    cluster.run_until(15)
    cluster.kubelets.fall_silent("node-1")
    cluster.run_until(100)
    assert 60 < tainted_at(cluster, "node-1") < 61


def test_a_bare_pod_under_a_budget_and_without_its_node() -> None:
    cluster = Cluster(nodes=1)
    cluster.apply("""
{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: c, image: i}]}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: all}
spec: {maxUnavailable: 1, selector: {}}
""")
    cluster.run_for(10)
    warning = next(e for e in cluster.objects(Event) if e.reason == "UnmanagedPods")
    assert "(selector: &LabelSelector{MatchLabels:map[string]string{}," in warning.message
    cluster.delete("node/node-1")
    cluster.run_for(120)
    failed = next(cluster.trace.of(ApiWrite, agent="pod-garbage-collector")).new
    assert isinstance(failed, Pod)
    assert (failed.status.phase, failed.status.observed_generation) == ("Failed", 1)


# ---- the live Lease check of 1.37


def with_real_heartbeats(version, *faults):
    """Run for 150 s, while node-1 renews its Lease with a write every 10 s, as a kubelet does."""
    cluster = cluster_of(faults=faults, **release(version))
    for _ in range(15):
        lease = cluster.server.get(Lease, "kube-node-lease", "node-1")
        meta = replace(lease.metadata, annotations={})
        spec = replace(lease.spec, renew_time=cluster.clock.now())
        cluster.server.update(replace(lease, metadata=meta, spec=spec))
        cluster.run_for(10)
    return cluster


@pytest.mark.parametrize(("version", "status"), [("1.36", "Unknown"), ("1.37", "True")])
def test_a_stale_lease_cache_and_a_healthy_node(version, status):
    cluster = with_real_heartbeats(version, StallWatch(at=15, until=200, resource="leases"))
    writes = cluster.trace.of(ApiWrite, resource="nodes", agent="node-controller")
    marked = [w for w in writes if w.subresource == "status"]
    assert bool(marked) is (status == "Unknown")


def test_the_live_lease_check_resumes_when_the_cache_catches_up():
    cluster = with_real_heartbeats("1.37", StallWatch(at=15, until=200, resource="leases"))
    assert len([*cluster.trace.of(Decision, controller="node-controller", what="wait")]) == 1
    cluster.run_until(240)
    assert ready(cluster) == "True"
    cluster.run_until(270)
    assert ready(cluster) == "Unknown"


def test_a_dead_node_is_noticed_as_soon_under_both_releases():
    times = []
    for version in "1.36", "1.37":
        cluster = cluster_of(faults=[NodeDeath(at=20, node="node-1")], **release(version))
        cluster.run_until(120)
        times.append(tainted_at(cluster, "node-1"))
    assert times[1] == pytest.approx(times[0], abs=0.2)


def test_a_node_is_skipped_while_its_lease_cannot_be_read():
    unreadable = CallError(resource="leases", verb="get", error="timeout", until=150)
    cluster = cluster_of(faults=[NodeDeath(at=20, node="node-1"), unreadable], **release("1.37"))
    cluster.run_until(145)
    assert ready(cluster) == "True"
    assert "its Lease cannot be read" in str(cluster.explain("node/node-1"))
    cluster.run_until(220)
    assert ready(cluster) == "Unknown"


def test_a_node_without_a_lease_is_marked_as_unhealthy():
    cluster = cluster_of(faults=[NodeDeath(at=20, node="node-1")], **release("1.37"))
    cluster.run_until(30)
    cluster.server.delete(Lease, "kube-node-lease", "node-1")
    cluster.run_until(120)
    assert ready(cluster) == "Unknown"


def test_a_silent_zone_is_tainted_while_another_zone_is_healthy():
    with Cluster(nodes=2) as cluster:
        for name in ("node-1", "node-2"):
            cluster.patch(f"node/{name}", {"metadata": {"labels": {ZONE: name}}})
        for name, tainted in [("node-1", True), ("node-2", False)]:
            cluster.kubelets.fall_silent(name)
            cluster.run_for(80)
            taints = cluster.object("node/node-1").spec.taints
            assert any(taint.effect == "NoExecute" for taint in taints) == tainted


def test_a_finished_pod_outlasts_its_node_by_over_40_seconds_and_does_not_fail():
    with Cluster(nodes=1, profile={"exit": {"after": 1}}) as cluster:
        cluster.apply(pod_with(restartPolicy="Never"))
        cluster.run_for(5)
        cluster.delete("node/node-1")
        cluster.run_for(90)
        (deletion,) = cluster.trace.of(ApiWrite, resource="pods", verb="delete")
        assert deletion.t > 50
        assert deletion.old.status.phase == "Succeeded"


@pytest.mark.parametrize(("restarts", "ready"), [(False, "Unknown"), (True, "True")])
def test_a_restarted_controller_counts_its_first_status_as_a_heartbeat(restarts, ready):
    def readiness():
        conditions = cluster.object("node/node-1").status.conditions
        return next(each.status for each in conditions if each.type == "Ready")

    with Cluster(faults=[{"fault": "crashManager", "at": 40}] if restarts else []) as cluster:
        cluster.run_for(10)
        cluster.kubelets.fall_silent("node-1")
        # Without a Lease, only the status can count as a heartbeat.
        cluster.delete("lease/node-1", namespace="kube-node-lease")
        cluster.run_until(85)
        assert readiness() == ready
        cluster.run_until(105)
        assert readiness() == "Unknown"


def detection_time(release, settings=(), **timing):
    fault = NodeDeath(node=1, at=20, **timing)
    cluster = Cluster(release=release, settings=dict(settings), faults=[fault])
    cluster.run_for(100)
    writes = cluster.trace.of(ApiWrite, resource="nodes", agent="node-controller")
    return round(min(write.t for write in writes) - fault.at)


def test_the_grace_period_of_a_node_is_ten_seconds_longer_since_1_32():
    today = detection_time("1.32")
    assert detection_time("1.31") == today - 10
    assert detection_time("1.31", {"node-monitor-grace-period": 50.0}) == today


def test_the_release_does_not_change_a_custom_detection_time():
    assert detection_time("1.31", detected_after=20) == detection_time("1.32", detected_after=20)


def test_a_zone_that_is_entirely_down_is_evicted_at_the_normal_rate():
    cluster = Cluster(nodes=4, faults=[NodeDeath(node=n, at=10) for n in (1, 2, 3)])
    cluster.patch("node/node-4", {"metadata": {"labels": {"topology.kubernetes.io/zone": "other"}}})
    cluster.run_for(100)
    taints = [taint for n in (1, 2, 3) for taint in cluster.object(f"node/node-{n}").spec.taints]
    assert [taint.effect for taint in taints].count("NoExecute") == 3
