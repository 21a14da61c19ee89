"""What a served cluster reports of its pods and nodes, beyond what a simulated one does."""

from collections.abc import Iterator
from typing import Any

import pytest

from kcm_lite.api.core import Event, Node, Pod
from kcm_lite.api.meta import DeleteOptions
from kcm_lite.serve.command import begin
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.kubelet import podevents
from kcm_lite.sim.manifests.reading import read_manifest
from kcm_lite.sim.nodes.profile import parse_profile
from kcm_lite.sim.scenario.parse import Scenario
from tests.support.apiserver import bind

pytestmark = pytest.mark.slow

THERE = "already present on machine and can be accessed by the pod"
FORCE = DeleteOptions(grace_period_seconds=0)


def manifest(name: str = "a", **spec: Any) -> dict[str, Any]:
    containers = {"containers": [{"name": "app", "image": "shop:1"}]}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name},
        "spec": {**containers, **spec},
    }


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    cluster = begin(Scenario("default", nodes=1), ())
    yield cluster
    cluster.close()


def events(cluster: Cluster, name: str = "a") -> list[Event]:
    """Return the events about a pod, oldest first."""
    found = [e for e in cluster.objects(Event) if e.involved_object.name == name]
    return sorted(found, key=lambda event: event.metadata.name)


def reasons(cluster: Cluster, name: str = "a") -> list[str]:
    return [event.reason for event in events(cluster, name)]


# ---- events


def test_a_pod_has_the_events_of_its_life(cluster: Cluster) -> None:
    cluster.apply(manifest(initContainers=[{"name": "prepare", "image": "tool"}]))
    cluster.run_for(5)
    cluster.delete("pod/a")
    cluster.run_for(60)
    first, then = "spec.initContainers{prepare}", "spec.containers{app}"
    assert not cluster.objects(Pod)
    assert [
        (e.source.component, e.source.host, e.involved_object.field_path, e.reason, e.message)
        for e in events(cluster)
    ] == [
        ("default-scheduler", "", "", "Scheduled", "Successfully assigned default/a to node-1"),
        ("kubelet", "node-1", first, "Pulled", f'Container image "tool" {THERE}'),
        ("kubelet", "node-1", first, "Created", "Container created"),
        ("kubelet", "node-1", first, "Started", "Container started"),
        ("kubelet", "node-1", then, "Pulled", f'Container image "shop:1" {THERE}'),
        ("kubelet", "node-1", then, "Created", "Container created"),
        ("kubelet", "node-1", then, "Started", "Container started"),
        ("kubelet", "node-1", then, "Killing", "Stopping container app"),
    ]
    assert {(e.count, e.type) for e in events(cluster)} == {(1, "Normal")}


def test_a_container_that_fails_again_and_again_backs_off() -> None:
    profile = parse_profile({"exit": {"after": 20, "code": 1}, "restarts": -1, "version": 1})
    cluster = begin(Scenario("default", profile=profile), ())
    cluster.apply(manifest(restartPolicy="OnFailure"))
    cluster.run_for(30)
    assert reasons(cluster) == ["Scheduled", "Pulled", "Created", "Started"]
    assert [e.count for e in events(cluster)] == [1, 2, 2, 2]
    cluster.run_for(40)
    *_, started, back_off = events(cluster)
    uid = started.involved_object.uid
    assert (started.reason, started.count) == ("Started", 4)
    assert (back_off.type, back_off.reason, back_off.count) == ("Warning", "BackOff", 2)
    text = f"Back-off restarting failed container app in pod a_default({uid})"
    assert back_off.message == text
    assert back_off.first_timestamp != back_off.last_timestamp
    cluster.close()


def test_a_container_that_fails_once_in_a_while_does_not_back_off() -> None:
    profile = parse_profile({"exit": {"after": 1200, "code": 1}, "restarts": -1})
    cluster = begin(Scenario("default", profile=profile), ())
    cluster.apply(manifest(restartPolicy="OnFailure"))
    cluster.run_for(5000)
    assert [e.count for e in events(cluster)] == [5, 5, 5]  # Scheduled has expired
    cluster.close()


def test_a_pod_that_takes_too_long_is_stopped(cluster: Cluster) -> None:
    cluster.apply(manifest(activeDeadlineSeconds=10))
    cluster.run_for(20)
    assert reasons(cluster)[-2:] == ["DeadlineExceeded", "Killing"]


def test_only_a_kubelet_that_works_stops_containers(cluster: Cluster) -> None:
    for name in ("a", "b", "c"):
        cluster.apply(manifest(name))
    cluster.run_for(5)
    cluster.server.delete(Pod, "default", "a", FORCE)
    cluster.kubelets.fall_silent("node-1")
    cluster.server.delete(Pod, "default", "b", FORCE)
    cluster.delete("pod/c")
    cluster.run_for(60)
    assert ["Killing" in reasons(cluster, name) for name in "abc"] == [True, False, False]
    cluster.kubelets.resume("node-1")
    cluster.run_for(60)
    assert ["Killing" in reasons(cluster, name) for name in "abc"] == [True, False, True]


def test_another_scheduler_writes_its_own_events(cluster: Cluster) -> None:
    cluster.apply(manifest(schedulerName="mine"))
    cluster.run_for(5)
    (pod,) = cluster.objects(Pod)
    assert (pod.spec.node_name, pod.status.conditions, reasons(cluster)) == ("", (), [])
    bind(cluster.server, pod.metadata.name)
    cluster.run_for(20)
    assert reasons(cluster) == ["Pulled", "Created", "Started"]


def test_a_pod_whose_scheduler_never_appears_gets_an_event(cluster: Cluster) -> None:
    cluster.apply(manifest(schedulerName="mine"))
    cluster.run_for(60)
    assert reasons(cluster) == ["WaitingForScheduler"]


def test_thousands_of_pods_get_their_events_bit_by_bit(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(podevents, "MAX_EVENTS", 300)
    for number in range(200):
        cluster.apply(manifest(f"pod-{number}"))
    most, before = 0, 0
    for _ in range(200):
        cluster.run_for(podevents.PAUSE)
        now = len(cluster.objects(Event))
        most, before = max(most, now - before), now
    assert 0 < most <= 2 * podevents.BATCH_SIZE
    assert before == 300  # others were dropped, or deleted to make room
    cluster.apply(manifest("last"))
    cluster.run_for(10)
    assert reasons(cluster, "last") == ["Scheduled", "Pulled", "Created", "Started"]
    assert len(cluster.objects(Event)) == 300


def test_events_that_are_refused_or_already_deleted_do_no_harm(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(podevents, "MAX_EVENTS", 4)
    cluster = begin(Scenario("default", nodes=1))
    cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "short"}})
    pod = manifest()
    cluster.apply({**pod, "metadata": {"name": "a", "namespace": "short"}})
    cluster.run_for(5)
    assert len(cluster.server.list(Event, "short").items) == 4
    cluster.delete("namespace/short")
    cluster.run_for(60)
    assert not cluster.server.list(Event, "short").items
    cluster.apply(manifest("b"))
    cluster.run_for(5)
    assert reasons(cluster, "b") == ["Scheduled", "Pulled", "Created", "Started"]
    cluster.close()


def test_a_simulated_cluster_has_no_such_events() -> None:
    cluster = Cluster()
    cluster.apply(manifest())
    cluster.run_for(5)
    assert not reasons(cluster)
    assert not any("addresses" in node.status.extra for node in cluster.objects(Node))
    assert cluster.objects(Pod)[0].status.host_ip == "127.0.0.1"
    cluster.close()


# ---- addresses


def address(cluster: Cluster, name: str) -> str:
    """Return the internal address that a node reports."""
    entries = cluster.server.get(Node, "", name).status.extra["addresses"]
    return next(str(entry["address"]) for entry in entries if entry["type"] == "InternalIP")


def node(name: str, *addresses: str) -> dict[str, Any]:
    entries = [{"type": "InternalIP", "address": text} for text in addresses]
    status = {"status": {"addresses": entries}} if entries else {}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, **status}


def test_every_node_has_an_address_of_its_own_which_its_pods_name() -> None:
    given = read_manifest(node("given", "192.0.2.7"), namespace="default")
    cluster = begin(Scenario("default", nodes=2, objects=(given,)), ())
    cluster.run_for(1)
    cluster.apply([node("joins"), node("odd", "nowhere")])
    cluster.run_for(1)
    assert address(cluster, "given") == "192.0.2.7"
    assert address(cluster, "odd") == "nowhere"
    assert len({address(cluster, name) for name in ("node-1", "node-2", "joins")}) == 3
    for name in ("node-1", "joins", "given", "odd"):
        cluster.apply(manifest(name, nodeName=name))
    cluster.run_for(5)
    hosts = {pod.metadata.name: pod.status.host_ip for pod in cluster.objects(Pod)}
    assert hosts.pop("odd") == "127.0.0.1"
    assert hosts == {name: address(cluster, name) for name in hosts}
    cluster.close()
