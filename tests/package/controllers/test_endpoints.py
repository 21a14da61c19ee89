"""Services and their endpoints: who is in, in which slice, and what is written when."""

import random
from typing import Any

import pytest

from kcm_lite import workload
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.errors import Invalid
from kcm_lite.api.meta import DeleteOptions, ObjectMeta, replace
from kcm_lite.api.services import (
    Endpoint,
    EndpointAddress,
    EndpointPort,
    Endpoints,
    EndpointSlice,
    EndpointSubset,
    Service,
)
from kcm_lite.controllers.endpoints import truncated
from kcm_lite.controllers.endpointslice.content import Ports, new_slice
from kcm_lite.controllers.endpointslice.packing import identity, plan_writes
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError, CrashManager
from kcm_lite.trace import ApiWrite
from tests.support.manifests import pod, replica_set, service
from tests.support.placement import ZONE
from tests.support.sim import run

PORTS: Ports = (EndpointPort(name="", protocol="TCP", port=80),)
WEB = Service(metadata=ObjectMeta(name="web", namespace="default", uid="u"))


def endpoints(*numbers: int) -> tuple[Endpoint, ...]:
    return tuple(Endpoint(addresses=(f"10.0.0.{n}",)) for n in numbers)


def existing(name: str, *numbers: int) -> EndpointSlice:
    blank = new_slice(WEB, PORTS, "IPv4")
    meta = ObjectMeta(
        name=name, labels=blank.metadata.labels, owner_references=blank.metadata.owner_references
    )
    return EndpointSlice(
        metadata=meta, address_type="IPv4", ports=PORTS, endpoints=endpoints(*numbers)
    )


def planned(slices: list[EndpointSlice], *wanted: int, most: int = 5) -> dict[str, list[int]]:
    """The sizes of what is created, changed and deleted."""
    found = {PORTS: {identity(e): e for e in endpoints(*wanted)}} if wanted else {}
    plan = plan_writes(WEB, slices, found, "IPv4", most)
    parts = {"create": plan.create, "update": plan.update, "delete": plan.delete}
    return {verb: [len(s.endpoints) for s in part] for verb, part in parts.items() if part}


def test_as_few_slices_are_written_as_possible() -> None:
    full, three, one = existing("a", 1, 2, 3, 4, 5), existing("b", 6, 7, 8), existing("c", 9)
    assert planned([], *range(12)) == {"create": [5, 5, 2]}
    assert planned([full, three], *range(1, 9)) == {}
    assert planned([full, three, one], *range(1, 11)) == {"update": [4]}, "the fullest with room"
    assert planned([full, three], 1, 2, 3, 4, 6, 7, 8) == {"update": [4]}, "nobody moves"
    assert planned([full, three], 1, 2, 3, 4, 6, 7, 8, 9) == {"update": [5]}, "changed anyway"
    assert planned([full, one], 1, 2, 3, 4, 5) == {"delete": [1]}
    assert planned([one], 1, 2) == {"update": [2]}, "one write, not two"


def test_a_service_without_pods_has_one_empty_slice() -> None:
    assert planned([]) == {"create": [0]}
    assert planned([existing("a", 1, 2)]) == {"update": [0]}
    assert planned([new_slice(WEB, (), "IPv4")]) == {}


@pytest.mark.parametrize(
    ("ready", "waiting", "kept"),
    [
        ([600, 300], [50, 50], [(600, 50), (300, 50)]),
        ([600, 300], [100, 100], [(600, 50), (300, 50)]),
        ([900, 600], [10, 0], [(600, 0), (400, 0)]),
    ],
)
def test_endpoints_hold_a_thousand_addresses_ready_ones_first(
    ready: list[int], waiting: list[int], kept: list[tuple[int, int]]
) -> None:
    subsets = tuple(
        EndpointSubset(
            addresses=(EndpointAddress(ip="10.0.0.1"),) * yes,
            not_ready_addresses=(EndpointAddress(ip="10.0.0.2"),) * no,
        )
        for yes, no in zip(ready, waiting, strict=True)
    )
    found = [(len(s.addresses), len(s.not_ready_addresses)) for s in truncated(subsets)]
    assert found == kept


def conditions(cluster: Cluster) -> list[tuple[bool | None, bool | None]]:
    (found,) = cluster.objects(EndpointSlice)
    return [(e.conditions.ready, e.conditions.serving) for e in found.endpoints]


def test_not_ready_addresses_are_published_on_request_only() -> None:
    profile = {"neverReady": True}
    for wish, expected in ((False, [(False, False)]), (True, [(True, False)])):
        cluster = Cluster(profile=profile)
        cluster.apply([service(publishNotReadyAddresses=wish), replica_set(1)])
        cluster.run_for(5)
        assert conditions(cluster) == expected
        (old,) = cluster.objects(Endpoints)
        assert len(old.subsets[0].addresses) == wish


def test_connections_may_stay_in_their_zone_or_on_their_node() -> None:
    cluster = Cluster()
    cluster.apply([service(trafficDistribution="PreferSameNode"), replica_set(1)])
    cluster.run_for(5)
    (found,) = cluster.objects(EndpointSlice)
    assert found.endpoints[0].hints == {
        "forZones": [{"name": "default"}],
        "forNodes": [{"name": found.endpoints[0].node_name}],
    }
    cluster.patch("service/web", {"spec": {"trafficDistribution": None}})
    cluster.run_for(5)
    assert cluster.objects(EndpointSlice)[0].endpoints[0].hints is None


def test_what_others_do_to_a_slice_is_put_right() -> None:
    cluster = Cluster()
    cluster.apply([service(), replica_set(3)])
    cluster.run_for(5)
    name = cluster.objects(EndpointSlice)[0].metadata.name
    cluster.patch(f"endpointslice/{name}", {"endpoints": []})
    cluster.run_for(3)
    assert conditions(cluster) == [(True, True)] * 3
    cluster.delete(f"endpointslice/{name}")
    cluster.delete("endpoints/web")
    cluster.run_for(3)
    assert conditions(cluster) == [(True, True)] * 3
    assert len(cluster.objects(Endpoints)) == 1


def test_everything_goes_with_the_service() -> None:
    cluster = Cluster()
    cluster.apply([service(), service("other"), replica_set(1)])
    cluster.run_for(5)
    cluster.delete("service/web")
    cluster.run_for(5)
    assert [e.metadata.name for e in cluster.objects(Endpoints)] == ["other"]
    assert len(cluster.objects(EndpointSlice)) == 1


@pytest.mark.slow
def test_pods_that_no_service_means_cost_no_write() -> None:
    cluster = Cluster()
    cluster.apply([service(selector={"app": "none"}), replica_set(3), pod()])
    cluster.run_for(10)
    writes = [*cluster.trace.of(ApiWrite, agent="endpointslice-controller")]
    assert [w.verb for w in writes] == ["create"]


def test_a_pod_on_an_unknown_node_is_left_out_until_the_node_is_there() -> None:
    cluster = Cluster(nodes=1, profile={"neverStart": True})
    lost = pod("lost", labels={"app": "web"})
    lost["spec"]["nodeName"] = "gone"
    cluster.apply([service(), lost])
    ready = [{"type": "Ready", "status": "True"}]
    status = {"phase": "Running", "podIP": "10.9.9.9", "podIPs": [{"ip": "10.9.9.9"}]}
    body = {"status": {**status, "conditions": ready}}
    cluster.server.patch(Pod, "default", "lost", body, subresource="status")
    cluster.run_for(5)
    assert conditions(cluster) == []
    assert "skipping Pod lost for Service default/web" in str(cluster.explain("service/web"))
    cluster.server.delete(Pod, "default", "lost", DeleteOptions(grace_period_seconds=0))


def test_services_get_addresses_and_node_ports_of_their_own() -> None:
    cluster = Cluster()
    cluster.apply([service(), service("b", type="NodePort"), service("c", clusterIP="None")])
    found = cluster.objects(Service)
    addresses = [s.spec.cluster_ip for s in found]
    assert addresses == ["10.104.142.214", "None", "10.102.250.233"]
    two = [{"name": "w", "port": 80}, {"name": "x", "port": 81}]
    cluster.patch("service/b", {"spec": {"ports": two}})
    first = found[0].spec.ports[0].node_port
    assert f"80:{first}/TCP,81:{first + 1}/TCP" in str(cluster.get("services"))


def test_no_two_services_have_one_address_or_node_port() -> None:
    cluster = Cluster()
    ports = [{"port": 80, "nodePort": 30080}]
    cluster.apply([service(type="NodePort", clusterIP="10.96.0.20", ports=ports)])
    with pytest.raises(Invalid) as refused:
        cluster.apply([service("b", type="NodePort", ports=ports)])
    text = "spec.ports[0].nodePort: Invalid value: 30080: provided port is already allocated"
    assert text in str(refused.value)
    with pytest.raises(Invalid) as refused:
        cluster.apply([service("b", clusterIP="10.96.0.20")])
    text = 'spec.clusterIPs: Invalid value: ["10.96.0.20"]: failed to allocate IP 10.96.0.20:'
    assert text in str(refused.value)
    cluster.patch("service/web", {"metadata": {"labels": {"its": "own"}}})  # keeps what it has


# ---- rare turns


def served(*more: dict[str, Any], **spec: Any) -> Cluster:
    cluster = Cluster(profile={"terminationGrace": 1000})
    cluster.apply([*more, service(**spec), pod(labels={"app": "web"})])
    cluster.run_for(10)
    return cluster


def warnings(cluster: Cluster) -> list[tuple[str, str]]:
    found = (e for e in cluster.objects(Event) if e.type == "Warning")
    return [(e.involved_object.kind, e.message) for e in found]


def test_a_terminating_pod_leaves_when_it_ends_although_it_was_unready_before() -> None:
    cluster = served()
    cluster.delete("pod/lone")
    for status in ({"conditions": [{"type": "Ready", "status": "False"}]}, {"phase": "Failed"}):
        assert conditions(cluster)
        cluster.server.patch(Pod, "default", "lone", {"status": status}, subresource="status")
        cluster.run_for(3)
    assert conditions(cluster) == []


def test_ports_in_another_order_cost_no_write() -> None:
    ports = [{"name": "b", "port": 80}, {"name": "a", "port": 81}]
    cluster = served(ports=ports)
    before = cluster.objects(EndpointSlice), cluster.objects(Endpoints)
    cluster.patch("svc/web", {"spec": {"ports": ports[::-1]}})
    cluster.run_for(5)
    assert (cluster.objects(EndpointSlice), cluster.objects(Endpoints)) == before


def test_slices_of_a_family_that_the_service_lacks_are_deleted() -> None:
    cluster = served()
    cluster.create(new_slice(cluster.object("svc/web"), (), "IPv6"))
    cluster.run_for(5)
    assert [s.address_type for s in cluster.objects(EndpointSlice)] == ["IPv4"]


def test_the_topology_annotation_overrules_the_traffic_distribution() -> None:
    cluster = served(trafficDistribution="PreferSameNode")
    auto = {"service.kubernetes.io/topology-mode": "Auto"}
    cluster.patch("svc/web", {"metadata": {"annotations": auto}})
    cluster.run_for(5)
    assert cluster.objects(EndpointSlice)[0].endpoints[0].hints is None


def test_a_pod_without_its_node_is_reported_to_the_service() -> None:
    cluster = served()
    node = cluster.object("pod/lone").spec.node_name
    cluster.delete(f"node/{node}")
    cluster.run_for(1)
    cluster.patch("svc/web", {"metadata": {"labels": {"a": "b"}}})
    cluster.run_for(1)
    why = f"skipping Pod lone for Service default/web: Node {node} Not Found"
    text = f"Error updating Endpoint Slices for Service default/web: {why}"
    assert warnings(cluster) == [("Service", text)]


@pytest.mark.parametrize(
    ("resource", "about", "words"),
    [
        ("endpoints", "Endpoints", "Failed to create endpoint for service default/web: "),
        ("endpointslices", "Service", ": failed to create EndpointSlice for Service default/web: "),
    ],
)
def test_a_write_that_keeps_failing_is_reported_and_given_up(
    resource: str, about: str, words: str
) -> None:
    cluster = Cluster(faults=[CallError(error="internal", resource=resource, verb="create")])
    cluster.apply(service())
    assert cluster.settle(until=20_000) < 20_000
    kind, message = warnings(cluster)[0]
    assert kind == about and words in message
    assert "give up: failed 16 times" in str(cluster.explain(f"{about}/web"))


def test_endpoints_that_are_a_lock_survive_the_start() -> None:
    cluster = Cluster()
    lock = {"control-plane.alpha.kubernetes.io/leader": "{}"}
    for name, said in (("lock", lock), ("left", {})):
        meta = ObjectMeta(name=name, namespace="default", annotations=said)
        cluster.create(Endpoints(metadata=meta))
    cluster.inject(CrashManager(at=1))
    cluster.run_for(100)
    assert [e.metadata.name for e in cluster.objects(Endpoints)] == ["lock"]


def test_scenarios_set_the_size_of_slices_and_the_batch_periods() -> None:
    periods = [f"--{name}-updates-batch-period=15s" for name in ("endpoint", "endpointslice")]
    flags = ["--max-endpoints-per-slice=2", *periods]
    cluster = run(objects=[service(), replica_set(3)], managerFlags=flags, until=10).cluster
    assert not conditions(cluster) and not cluster.object("endpoints/web").subsets
    cluster.run_until(20)
    assert sorted(len(s.endpoints) for s in cluster.objects(EndpointSlice)) == [1, 2]


def test_slices_without_room_are_refused() -> None:
    with pytest.raises(ValueError, match="--max-endpoints-per-slice"):
        Cluster(settings={"max-endpoints-per-slice": 0})


def test_endpoints_and_accounts_are_explained() -> None:
    cluster = served()
    text = str(cluster.explain("endpoints/web"))
    assert "addresses: 1 ready, 0 not ready" in text and "planned 0 s" not in text
    assert "created by service-account-controller" in str(cluster.explain("sa/default"))


def test_the_invariants_notice_endpoints_that_lead_to_a_pod_that_was_never_ready() -> None:
    cluster = served()
    assert not violations(cluster.trace)
    address = {"ip": "10.0.0.9", "targetRef": {"name": "p", "uid": "u"}}
    body = {"subsets": [{"addresses": [address]}]}
    cluster.server.patch(Endpoints, "default", "web", body, agent="endpoint-controller")
    (found,) = violations(cluster.trace)
    assert "sends traffic to p" in str(found)


def test_the_endpoint_of_an_unchanged_pod_follows_its_node_and_its_service() -> None:
    cluster = Cluster(nodes=1)
    cluster.apply([service(), replica_set(replicas=1)])
    cluster.run_for(10)
    cluster.patch("node/node-1", {"metadata": {"labels": {"topology.kubernetes.io/zone": "b"}}})
    cluster.scale("rs/web", 2)
    cluster.run_for(10)
    assert [e.zone for e in cluster.objects(EndpointSlice)[0].endpoints] == ["b", "b"]
    cluster.patch("service/web", {"spec": {"ports": [{"port": 81}]}})
    cluster.run_for(10)
    assert [s.ports[0].port for s in cluster.objects(EndpointSlice)] == [81]
    assert [s.ports[0].port for s in cluster.object("endpoints/web").subsets] == [81]


def test_a_label_that_somebody_gives_a_slice_is_taken_off() -> None:
    cluster = Cluster()
    cluster.apply([service(), replica_set(replicas=1)])
    cluster.run_for(10)
    ref = f"endpointslice/{cluster.objects(EndpointSlice)[0].metadata.name}"
    cluster.patch(ref, {"metadata": {"labels": {"mine": "yes"}}})
    cluster.run_for(10)
    assert "mine" not in cluster.object(ref).metadata.labels


@pytest.mark.parametrize("said", [{"podIP": "10.9.8.7"}, {"podIPs": [{"ip": "10.9.8.7"}]}])
def test_either_field_gives_a_pod_its_address(said: object) -> None:
    cluster = Cluster(profile={"neverStart": True})
    cluster.apply([service(), replica_set(replicas=1)])
    cluster.run_for(10)
    name = cluster.objects(Pod)[0].metadata.name
    stored = cluster.server.patch(Pod, "default", name, {"status": said}, subresource="status")
    cluster.run_for(10)
    assert stored.status.pod_ip == "10.9.8.7"
    assert cluster.objects(EndpointSlice)[0].endpoints[0].addresses == ("10.9.8.7",)


def test_a_pod_change_writes_one_slice_and_every_pod_is_in_exactly_one():
    rng, pods = random.Random(1), list(range(40))
    slices = {f"s{n}": existing(f"s{n}", *pods[n : n + 10]) for n in range(0, 40, 10)}
    for new in range(100, 250):
        if rng.random() < 0.5 and len(pods) > 20:
            pods.remove(rng.choice(pods))
        else:
            pods.append(new)
        desired = {PORTS: {identity(e): e for e in endpoints(*pods)}}
        plan = plan_writes(WEB, list(slices.values()), desired, "IPv4", 10)
        assert len(plan.create) + len(plan.update) + len(plan.delete) == 1
        created = [replace(s, metadata=replace(s.metadata, name=f"s{new}")) for s in plan.create]
        slices |= {s.metadata.name: s for s in plan.update + created}
        for deleted in plan.delete:
            del slices[deleted.metadata.name]
        assert max(len(s.endpoints) for s in slices.values()) <= 10
        listed = [e.addresses for s in slices.values() for e in s.endpoints]
        assert sorted(listed) == sorted(e.addresses for e in endpoints(*pods))


def test_a_partition_without_evictions_leaves_no_ready_endpoint():
    with Cluster(nodes=1) as cluster:
        cluster.apply([workload("Deployment", "web"), service()])
        cluster.run_for(10)
        assert is_pod_ready(cluster.objects(Pod)[0])
        cluster.kubelets.fall_silent("node-1")
        cluster.run_for(400)
        (endpoint,) = cluster.objects(EndpointSlice)[0].endpoints
        assert not endpoint.conditions.ready
        assert not endpoint.conditions.terminating


@pytest.mark.parametrize("zone", [None, "a"])
def test_a_zone_hint_needs_a_zone(zone):
    with Cluster(nodes=1) as cluster:
        cluster.patch("node/node-1", {"metadata": {"labels": {ZONE: zone}}})
        cluster.apply(service(trafficDistribution="PreferSameZone"))
        cluster.apply(workload("ReplicaSet", "web"))
        cluster.run_for(5)
        (endpoint,) = cluster.objects(EndpointSlice)[0].endpoints
        assert bool(endpoint.hints) == bool(zone)
