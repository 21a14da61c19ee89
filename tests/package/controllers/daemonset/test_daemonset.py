"""DaemonSets: nodes that come, go and change, updates and revisions, beyond the recorded runs."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from kcm_lite.api.apps import ControllerRevision
from kcm_lite.api.core import Pod
from kcm_lite.apiserver.transport import Latency
from kcm_lite.controllers.daemonset.types import LONGEST, Backoff
from kcm_lite.reconcile.revisions import REVISION_LABEL
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite
from tests.support.faults import read_fault
from tests.support.metrics import Lab


def manifest(
    image: str = "app:1", pod: dict[str, Any] | None = None, **spec: Any
) -> dict[str, Any]:
    inner = {"containers": [{"name": "c", "image": image}], **(pod or {})}
    template = {"metadata": {"labels": {"app": "agent"}}, "spec": inner}
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": "agent"},
        "spec": {"selector": {"matchLabels": {"app": "agent"}}, "template": template, **spec},
    }


@contextmanager
def running(raw: dict[str, Any], **cluster: Any) -> Iterator[Cluster]:
    made = Cluster(**cluster)
    made.apply(raw)
    made.run_for(10)
    yield made
    made.close()


def places(cluster: Cluster) -> list[str]:
    return sorted(pod.spec.node_name for pod in cluster.objects(Pod))


def taint(cluster: Cluster, node: str, *effects: str) -> None:
    taints = [{"key": "k", "effect": effect} for effect in effects]
    cluster.patch(f"node/{node}", {"spec": {"taints": taints}})
    cluster.run_for(10)


def test_a_label_decides_where_pods_are_also_later() -> None:
    with running(manifest(pod={"nodeSelector": {"disk": "ssd"}})) as cluster:
        assert places(cluster) == []
        cluster.patch("node/node-2", {"metadata": {"labels": {"disk": "ssd"}}})
        cluster.run_for(10)
        assert places(cluster) == ["node-2"]
        cluster.patch("node/node-2", {"metadata": {"labels": {"disk": "hdd"}}})
        cluster.run_for(10)
        assert places(cluster) == []


def test_a_taint_keeps_new_pods_away_and_only_some_drive_old_ones_out() -> None:
    with running(manifest()) as cluster:
        taint(cluster, "node-1", "NoSchedule")
        assert places(cluster) == ["node-1", "node-2", "node-3"]
        taint(cluster, "node-1", "NoExecute")
        assert places(cluster) == ["node-2", "node-3"]
        assert "taint k:NoExecute is not tolerated" in str(cluster.explain("ds/agent"))
        taint(cluster, "node-1")
        assert places(cluster) == ["node-1", "node-2", "node-3"]


def test_a_cordoned_node_gets_its_pod_all_the_same() -> None:
    with running({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x"}}) as cluster:
        cluster.patch("node/node-1", {"spec": {"unschedulable": True}})
        cluster.apply(manifest())
        cluster.run_for(10)
        assert places(cluster) == ["node-1", "node-2", "node-3"]


def least_working(cluster: Cluster) -> int:
    """How many pods at least were ready while an update went on."""
    least = 3
    for _ in range(200):
        cluster.run_for(0.1)
        least = min(least, cluster.object("ds/agent").status.number_ready)
    return least


@pytest.mark.parametrize(
    ("rolling", "least"),
    [
        ({}, 2),
        ({"maxUnavailable": "100%"}, 0),
        ({"maxUnavailable": 0, "maxSurge": 1}, 3),
    ],
)
def test_an_update_keeps_within_its_limits(rolling: dict[str, Any], least: int) -> None:
    strategy = {"type": "RollingUpdate", "rollingUpdate": rolling}
    with running(manifest(updateStrategy=strategy)) as cluster:
        cluster.set_image("ds/agent", {"c": "app:2"})
        assert least_working(cluster) == least
        pods = cluster.objects(Pod)
        assert [pod.spec.containers[0].image for pod in pods] == ["app:2"] * 3


def test_on_delete_waits_for_somebody_to_delete() -> None:
    with running(manifest(updateStrategy={"type": "OnDelete"})) as cluster:
        cluster.set_image("ds/agent", {"c": "app:2"})
        cluster.run_for(20)
        assert cluster.object("ds/agent").status.updated_number_scheduled == 0
        cluster.delete(f"pod/{cluster.objects(Pod)[0].metadata.name}")
        cluster.run_for(20)
        assert cluster.object("ds/agent").status.updated_number_scheduled == 1


def test_old_revisions_go_and_one_that_is_used_again_gets_a_new_number() -> None:
    with running(manifest(revisionHistoryLimit=1)) as cluster:
        for image in ("app:2", "app:3", "app:2"):
            cluster.set_image("ds/agent", {"c": image})
            cluster.run_for(30)
        found = {
            r.revision: r.data["spec"]["template"] for r in cluster.objects(ControllerRevision)
        }
        images = {n: t["spec"]["containers"][0]["image"] for n, t in found.items()}
        assert images == {3: "app:3", 4: "app:2"}


def test_orphans_are_adopted_with_their_revision() -> None:
    with running(manifest()) as cluster:
        before = {pod.metadata.uid for pod in cluster.objects(Pod)}
        cluster.delete("ds/agent", propagation="Orphan")
        cluster.run_for(5)
        cluster.apply(manifest())
        cluster.run_for(10)
        pods = cluster.objects(Pod)
        assert {pod.metadata.uid for pod in pods} == before
        assert all(pod.metadata.owner_references for pod in pods)
        assert len(cluster.objects(ControllerRevision)) == 1


def test_a_name_that_is_taken_gets_another_hash() -> None:
    with running(manifest()) as cluster:
        (first,) = cluster.objects(ControllerRevision)
    stranger = {
        "apiVersion": "apps/v1",
        "kind": "ControllerRevision",
        "metadata": {"name": first.metadata.name},
        "revision": 1,
        "data": {"a": 1},
    }
    with running(stranger) as cluster:
        cluster.apply(manifest())
        cluster.run_for(10)
        status = cluster.object("ds/agent").status
        assert (status.collision_count, status.number_ready) == (1, 3)


def test_the_delay_of_failed_pods_doubles_and_is_forgotten() -> None:
    now, backoff = datetime(2026, 1, 1, tzinfo=UTC), Backoff()
    assert backoff.waiting("n", now) == 0
    assert [backoff.next("n", now) for _ in range(3)] == [1, 2, 4]
    assert backoff.waiting("n", now + timedelta(seconds=3.9)) == 4
    assert backoff.waiting("n", now + timedelta(seconds=4)) == 0
    assert [backoff.next("n", now) for _ in range(9)][-1] == LONGEST
    later = now + timedelta(seconds=2 * LONGEST + 1)
    assert backoff.next("n", later) == 1


def created(cluster: Cluster) -> int:
    """How many pods were ever created."""
    writes = cluster.trace.of(ApiWrite)
    return sum(w.old is None and isinstance(w.new, Pod) for w in writes)


@pytest.mark.parametrize("lag", [0.001, 0.5])
def test_adopted_pods_count_before_the_cache_shows_their_owner(lag: float) -> None:
    with running(manifest()) as cluster:
        cluster.delete("ds/agent", propagation="Orphan")
        cluster.inject(read_fault({"fault": "watchLag", "resource": "pods", "seconds": lag}))
        cluster.run_for(5)
        cluster.apply(manifest())
        cluster.run_for(10)
        assert created(cluster) == 3


@pytest.mark.parametrize(
    "rolling", [{"maxUnavailable": "10%"}, {"maxUnavailable": 0, "maxSurge": "10%"}]
)
def test_a_percentage_of_no_nodes_deletes_no_pod(rolling: dict[str, Any]) -> None:
    with running(manifest(updateStrategy={"rollingUpdate": rolling})) as cluster:
        for node in places(cluster):
            taint(cluster, node, "NoSchedule")
        cluster.set_image("ds/agent", {"c": "app:2"})
        cluster.run_for(30)
        assert len(places(cluster)) == 3


def test_a_surge_waits_until_the_old_pod_of_a_removed_node_is_collected() -> None:
    rolling = {"maxUnavailable": 0, "maxSurge": 1}
    with running(manifest(updateStrategy={"rollingUpdate": rolling})) as cluster:
        cluster.delete("node/node-1")
        cluster.run_for(1)
        cluster.set_image("ds/agent", {"c": "app:2"})
        cluster.run_for(20)
        assert created(cluster) == 3
        cluster.run_for(120)
        assert [p.spec.containers[0].image for p in cluster.objects(Pod)] == ["app:2"] * 2


def test_a_revision_without_a_hash_is_labelled_with_its_name() -> None:
    with running(manifest()) as cluster:
        name = cluster.objects(ControllerRevision)[0].metadata.name
        ref = f"controllerrevision/{name}"
        cluster.patch(ref, {"metadata": {"labels": {REVISION_LABEL: None}}})
        cluster.run_for(5)
        assert cluster.object(ref).metadata.labels.get(REVISION_LABEL) == name


def test_syncs_that_wait_for_the_cache_are_counted() -> None:
    lab = Lab(latency=Latency(watch=0.5))
    lab.apply(manifest(), 0.1)
    lab.apply(manifest("app:2"), 10)
    assert lab.values("daemonset_controller_stale_sync_skips_total")


def test_an_unready_node_keeps_its_daemon_pod_but_gets_no_new_one():
    with Cluster(nodes=2) as cluster:
        cluster.apply(manifest())
        cluster.run_for(10)
        cluster.kubelets.fall_silent("node-1")
        cluster.run_for(400)
        (pod,) = [pod for pod in cluster.objects(Pod) if pod.spec.node_name == "node-1"]
        assert pod.metadata.deletion_timestamp is None
        cluster.delete(f"pod/{pod.metadata.name}", grace_period_seconds=0)
        cluster.run_for(60)
        assert [pod.spec.node_name for pod in cluster.objects(Pod)] == ["node-2"]


def test_a_surge_does_not_keep_an_unready_old_pod():
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    with Cluster(nodes=1, controllers=["daemonset"], profile={"neverReady": True}) as cluster:
        cluster.apply(manifest(updateStrategy=strategy))
        cluster.run_for(5)
        cluster.set_image("daemonset/agent", "app:2")
        cluster.run_for(40)
        assert [pod.spec.containers[0].image for pod in cluster.objects(Pod)] == ["app:2"]
