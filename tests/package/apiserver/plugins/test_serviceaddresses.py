"""Addresses and node ports of services: who gets which, and who keeps them."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite.api.errors import InternalError, Invalid
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.services import Service, ServicePort, ServiceSpec
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.sim.scenario.steps import Step


def service(name: str, *ports: ServicePort, **spec: Any) -> Service:
    spec = {"type": "NodePort", "ports": ports or (ServicePort(port=80),), **spec}
    return Service(metadata=ObjectMeta(name=name, namespace="default"), spec=ServiceSpec(**spec))


def node_ports(of: Service) -> list[int]:
    return [port.node_port for port in of.spec.ports]


def server() -> APIServer:
    return APIServer(VirtualClock())


def rivals() -> list[Service]:
    """Two services that ask for nothing, and two that ask for just what those would get."""
    plain = [service("a"), service("b")]
    specs = [server().create(each).spec for each in plain]
    return plain + [replace(service(f"own-{i}"), spec=spec) for i, spec in enumerate(specs)]


@settings(deadline=None, max_examples=12)
@given(st.permutations(rivals()), st.integers(0, 4))
def test_what_one_manifest_asks_for_is_not_given_to_another(
    services: list[Service], at_first: int
) -> None:
    cluster = Cluster(controllers=[])
    cluster.apply(services)
    later = tuple(Step(1, "create", {"object": each}, "") for each in services[at_first:])
    run = run_scenario(Scenario("default", objects=tuple(services[:at_first]), actions=later))
    for found in cluster.objects(Service), run.cluster.objects(Service):
        assert len({each.spec.cluster_ip for each in found}) == 4
        assert len({node_ports(each)[0] for each in found}) == 4


def test_an_export_of_one_cluster_fits_beside_the_services_of_another() -> None:
    exported, other = server().create(service("old")).spec, server()
    other.create(service("new"))
    assert other.create(replace(service("old"), spec=exported)).spec == exported


def test_protocols_of_one_port_share_a_node_port() -> None:
    tcp, udp = (ServicePort(name=p.lower(), port=53, protocol=p) for p in ("TCP", "UDP"))
    first, second = node_ports(server().create(service("dns", tcp, udp)))
    assert first == second
    chosen = service("dns", tcp, replace(udp, node_port=30053))
    assert node_ports(server().create(chosen)) == [30053, 30053]


def test_a_port_keeps_its_node_port_by_name_unless_another_port_takes_it() -> None:
    api, web = server(), ServicePort(name="web", port=8080)
    api.create(service("a", ServicePort(name="web", port=80, node_port=30080)))
    assert node_ports(api.update(service("a", web))) == [30080]
    moved = api.update(service("a", web, ServicePort(name="new", port=81, node_port=30080)))
    assert node_ports(moved)[0] not in (0, 30080)


def test_a_load_balancer_that_is_given_no_ports_cannot_take_one_either() -> None:
    api, port = server(), ServicePort(port=80, node_port=30080)
    api.create(service("a", port))
    with pytest.raises(Invalid, match="already allocated"):
        api.create(service("b", port, type="LoadBalancer", allocate_load_balancer_node_ports=False))


def test_the_whole_range_is_handed_out_and_then_it_is_full() -> None:
    api = server()
    ports = [ServicePort(name=f"p{number}", port=number) for number in range(1, 2769)]
    assert sorted(node_ports(api.create(service("a", *ports)))) == [*range(30_000, 32_768)]
    with pytest.raises(InternalError, match="range is full"):
        api.create(service("b"))


@pytest.mark.parametrize("address", ["None", "10.96.0.20"])
def test_an_address_cannot_be_changed(address: str) -> None:
    api = server()
    api.create(service("a", type="ClusterIP"))
    with pytest.raises(Invalid, match="may not change once set"):
        api.update(service("a", type="ClusterIP", cluster_ip=address))
