"""Endpoints written by hand: their copies in slices follow them, and nobody else gets any."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.core import Event
from kcm_lite.api.services import EndpointAddress, Endpoints, EndpointSlice, EndpointSubset
from kcm_lite.apiserver.store import commit
from kcm_lite.controllers.endpointslicemirroring import (
    AGENT,
    LEADER,
    MANAGER,
    SKIP_MIRROR,
    content_of,
    parsed,
)
from kcm_lite.reconcile.servicepods import TRIGGER_TIME
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite, QueueOp, SyncStart
from tests.fidelity.convergence.points import KINDS, faults_after
from tests.support.faults import read_fault
from tests.support.manifests import replica_set, service

MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "db"},
    "spec": {"ports": [{"port": 5432}]},
}
PORTS = [{"port": 5432}]


def by_hand(*subsets: dict[str, Any], **meta: Any) -> dict[str, Any]:
    """Endpoints of the service above."""
    subsets = subsets or ({"addresses": [{"ip": "192.0.2.1"}], "ports": PORTS},)
    metadata = {"name": "db", **meta}
    return {"apiVersion": "v1", "kind": "Endpoints", "metadata": metadata, "subsets": [*subsets]}


def ips(*texts: str) -> list[dict[str, str]]:
    return [{"ip": text} for text in texts]


def copies(cluster: Cluster) -> list[EndpointSlice]:
    found = cluster.objects(EndpointSlice)
    return [s for s in found if s.metadata.labels.get(MANAGED_BY) == MANAGER]


def held(cluster: Cluster) -> dict[str, bool | None]:
    """The addresses in the copies, and whether they are ready."""
    return {e.addresses[0]: e.conditions.ready for s in copies(cluster) for e in s.endpoints}


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    made = Cluster(nodes=1)
    made.apply([SERVICE, by_hand()])
    made.run_for(1)
    yield made
    made.close()


def test_a_slice_for_each_family_and_each_group_of_ports() -> None:
    cluster = Cluster(nodes=1)
    web, both = [{"port": 80, "name": "web"}], ips("192.0.2.1", "2001:db8::1", "192.0.2.1")
    first = {"addresses": both, "notReadyAddresses": ips("192.0.2.2"), "ports": web}
    again = {"notReadyAddresses": ips("192.0.2.1"), "ports": web}
    other = {"addresses": ips("192.0.2.9"), "ports": [{"port": 443, "name": "tls"}]}
    cluster.apply([SERVICE, by_hand(first, again, other)])
    cluster.run_for(1)
    found = {
        (s.address_type, s.ports[0].port): {e.addresses[0]: e.conditions.ready for e in s.endpoints}
        for s in copies(cluster)
    }
    assert found == {
        ("IPv4", 80): {"192.0.2.1": False, "192.0.2.2": False},
        ("IPv6", 80): {"2001:db8::1": True},
        ("IPv4", 443): {"192.0.2.9": True},
    }
    assert len(copies(cluster)) == 3


def test_a_copy_says_whose_it_is() -> None:
    cluster = Cluster(nodes=1)
    notes = {"note": "kept", LAST_APPLIED: "{}", TRIGGER_TIME: ""}
    cluster.apply([SERVICE, by_hand(labels={"team": "a"}, annotations=notes)])
    cluster.run_for(1)
    (copy,) = copies(cluster)
    (owner,) = copy.metadata.owner_references
    endpoints = cluster.object("endpoints/db")
    assert (owner.kind, owner.name, owner.uid) == ("Endpoints", "db", endpoints.metadata.uid)
    assert owner.controller
    assert copy.metadata.name.startswith("db-")
    assert copy.metadata.annotations == {"note": "kept"}
    assert copy.metadata.labels == {
        "team": "a",
        "kubernetes.io/service-name": "db",
        MANAGED_BY: MANAGER,
    }


@pytest.mark.parametrize(
    ("ref", "patch"),
    [
        ("endpoints/db", {"metadata": {"labels": {SKIP_MIRROR: "true"}}}),
        ("endpoints/db", {"metadata": {"annotations": {LEADER: "{}"}}}),
        ("service/db", {"spec": {"selector": {"app": "nobody"}}}),
    ],
)
def test_who_gets_no_copies(ref: str, patch: dict[str, Any], cluster: Cluster) -> None:
    assert held(cluster) == {"192.0.2.1": True}
    cluster.patch(ref, patch)
    cluster.run_for(2)
    assert not copies(cluster)
    key, inner = next(iter(patch.items()))
    name, values = next(iter(inner.items()))
    cluster.patch(ref, {key: {name: dict.fromkeys(values)}})
    if ref.startswith("service"):  # its controller had emptied the Endpoints meanwhile
        cluster.patch("endpoints/db", {"subsets": by_hand()["subsets"]})
    cluster.run_for(2)
    assert held(cluster) == {"192.0.2.1": True}


def test_copies_follow_in_the_same_slice(cluster: Cluster) -> None:
    (before,) = copies(cluster)
    cluster.patch("endpoints/db", {"metadata": {"labels": {"team": "b"}}})
    cluster.run_for(1)
    assert copies(cluster)[0].metadata.labels["team"] == "b"
    subset = {"addresses": ips("192.0.2.7"), "ports": [{"port": 6000}]}
    cluster.patch("endpoints/db", {"subsets": [subset]})
    cluster.run_for(1)
    (after,) = copies(cluster)
    assert (after.metadata.name, after.ports[0].port) == (before.metadata.name, 6000)
    assert held(cluster) == {"192.0.2.7": True}


@pytest.mark.parametrize("gone", ["endpoints/db", "service/db"])
def test_copies_go_with_what_they_come_from(gone: str, cluster: Cluster) -> None:
    cluster.delete(gone)
    cluster.run_for(3)
    assert not copies(cluster)


def test_what_others_do_to_a_copy_is_put_right(cluster: Cluster) -> None:
    name = copies(cluster)[0].metadata.name
    cluster.patch(f"endpointslice/{name}", {"endpoints": []})
    cluster.run_for(1)
    assert held(cluster) == {"192.0.2.1": True}
    cluster.delete(f"endpointslice/{name}")
    cluster.run_for(1)
    assert held(cluster) == {"192.0.2.1": True}
    writes = len([*cluster.trace.of(ApiWrite, agent=AGENT)])
    cluster.run_for(60)
    assert len([*cluster.trace.of(ApiWrite, agent=AGENT)]) == writes, "then all is quiet"


def test_a_subset_has_a_limit_and_ready_addresses_come_first() -> None:
    cluster = Cluster(nodes=1, settings={"mirroring-max-endpoints-per-subset": 3})
    ready = ips("192.0.2.1", "192.0.2.2", "192.0.2.9")
    late = ips("192.0.2.3", "192.0.2.4")
    subset = {"addresses": ready, "notReadyAddresses": late, "ports": PORTS}
    cluster.apply([SERVICE, by_hand(subset)])
    # The API server rejects an invalid address, but one may have been stored before it did.
    store = cluster.server.store
    ((key, stored),) = store.tables[Endpoints].objects.items()
    invalid = json.loads(json.dumps(encode(stored)).replace("192.0.2.9", "no address"))
    commit(store, store.tables[Endpoints], key, stored, decode(invalid, Endpoints))
    cluster.run_for(1)
    assert held(cluster) == {"192.0.2.1": True, "192.0.2.2": True, "192.0.2.3": False}
    events = [e for e in cluster.objects(Event) if e.involved_object.kind == "Endpoints"]
    assert {event.reason: event.message for event in events} == {
        "InvalidIPAddress": "Skipped 1 invalid IP addresses when mirroring to EndpointSlices",
        "TooManyAddressesToMirror": "A max of 3 addresses can be mirrored to EndpointSlices per "
        "Endpoints subset. 2 addresses were skipped",
    }


@pytest.mark.slow
def test_a_thousand_addresses_are_the_limit() -> None:
    many = tuple(EndpointAddress(ip=f"10.0.{n // 250}.{n % 250}") for n in range(1001))
    content = content_of(Endpoints(subsets=(EndpointSubset(addresses=many),)), 1000)
    assert [len(group) for group in content.groups["IPv4"].values()] == [1000]
    assert (content.skipped, content.invalid) == (1, 0)


@pytest.mark.parametrize(
    ("text", "ip"),
    [
        ("010.000.0.1", "10.0.0.1"),
        ("100.0.20.0", "100.0.20.0"),
        ("::ffff:192.0.2.1", "192.0.2.1"),
        ("2001:DB8:0:0::1", "2001:db8::1"),
        ("fe80::1%eth0", None),
        ("1.2.3", None),
        ("db.example", None),
        ("", None),
    ],
)
def test_addresses_are_read_as_go_reads_them(text: str, ip: str | None) -> None:
    found = parsed(text)
    assert (found and str(found)) == ip


@pytest.mark.slow
def test_services_with_a_selector_cost_nothing() -> None:
    cluster = Cluster()
    cluster.apply([service(), replica_set(3), SERVICE])
    cluster.run_for(10)
    cluster.delete("service/web")
    cluster.delete("service/db")
    cluster.run_for(10)
    assert not [*cluster.trace.of(QueueOp, queue="endpoint_slice_mirroring")]


def test_a_period_holds_the_answer_to_changed_slices_back() -> None:
    cluster = Cluster(nodes=1, settings={"mirroring-endpointslice-updates-batch-period": 5.0})
    cluster.apply([SERVICE, by_hand()])
    cluster.run_for(10)
    cluster.delete(f"endpointslice/{copies(cluster)[0].metadata.name}")
    cluster.run_for(4)
    assert not copies(cluster)
    cluster.run_for(2)
    assert copies(cluster)


def test_the_flag_is_the_number_of_workers() -> None:
    cluster = Cluster(nodes=1, settings={"mirroring-concurrent-service-endpoint-syncs": 2})
    for n in range(6):
        name = {"name": f"db-{n}"}
        cluster.apply([{**SERVICE, "metadata": name}, {**by_hand(), "metadata": name}])
    cluster.run_for(5)
    assert {s.worker for s in cluster.trace.of(SyncStart, controller=AGENT)} == {0, 1}


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("k", range(1, 8))
def test_copies_come_right_after_a_fault_at_every_write(kind: str, k: int) -> None:
    cluster = Cluster(nodes=1, faults=map(read_fault, faults_after(kind, k)))
    both = {"addresses": ips("192.0.2.1", "2001:db8::1"), "ports": PORTS}
    cluster.apply([SERVICE, by_hand(both)])
    cluster.run_for(2)
    cluster.patch("endpoints/db", {"subsets": by_hand()["subsets"]})
    cluster.run_for(60)
    assert held(cluster) == {"192.0.2.1": True}
    assert len(copies(cluster)) == 1
    cluster.delete("service/db")
    cluster.run_for(60)
    assert not copies(cluster)
    cluster.close()
