"""A service that leads nowhere is named, with what was perhaps meant."""

from typing import Any

import pytest

from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.services import service_warnings
from tests.support.manifests import deployment, service


def web(replicas: int = 1) -> dict[str, Any]:
    made = deployment(replicas)
    container = made["spec"]["template"]["spec"]["containers"][0]
    container["ports"] = [{"name": "http", "containerPort": 80}]
    return made


def port(target: int | str) -> list[dict[str, Any]]:
    return [{"port": 80, "targetPort": target}]


CUSTOM = {"apiVersion": "example.com/v1", "kind": "Shop", "metadata": {"name": "a"}}


def ingress(name: str, port: dict[str, Any]) -> dict[str, Any]:
    backend = {"service": {"name": name, "port": port}}
    paths = [{"path": "/", "pathType": "Prefix", "backend": backend}]
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"name": "shop"},
        "spec": {"rules": [{"http": {"paths": paths}}]},
    }


@pytest.mark.parametrize(
    ("objects", "told"),
    [
        (
            [web(), service(selector={"app": "wep"}, ports=port(80))],
            ['Service/web has no endpoints: no pod has app=wep (did you mean "app=web"?)'],
        ),
        (
            [web(), service(selector={"app": "web"}, ports=port("htp"))],
            [
                "Service/web has no endpoints for port 80: no container has a port named htp "
                '(did you mean "http"?)'
            ],
        ),
        ([web(), service(selector={"app": "web"}, ports=port("http"))], []),
        ([web(0), service(selector={"app": "web"}, ports=port(80))], []),  # it may be scaled
        ([service(selector={"app": "web"}, ports=port(80))], []),  # its pods are elsewhere
        ([web(), service(), ingress("web", {"number": 80})], []),
        ([ingress("web", {"number": 80})], []),
        (
            [web(), service(), ingress("web", {"number": 8080})],
            ["Ingress/shop routes to unknown port 8080 of Service web (ports: 80)"],
        ),
        (
            [web(), service(), ingress("wep", {"number": 80})],
            ['Ingress/shop routes to Service wep, which does not exist (did you mean "web"?)'],
        ),
        ([web(), CUSTOM, service(selector={"app": "shop"}, ports=port(80))], []),  # an operator's
    ],
)
def test_services_without_a_way(objects: list[Any], told: list[str]) -> None:
    cluster = Cluster()
    cluster.apply(objects)
    cluster.run_for(5)
    assert service_warnings(cluster) == told
