"""Mistakes in Services, and in kinds that are only stored, are refused in the server's words."""

from typing import Any

import pytest

from kcm_lite.api.services import Service
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.manifests.reading import read_manifest

RBAC = "rbac.authorization.k8s.io/v1"
NETWORK = "networking.k8s.io/v1"
WEB: dict[str, Any] = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
CLASS = {"annotations": {"kubernetes.io/ingress.class": "nginx"}}
CLAIMED = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}


def problems(version: str, kind: str, **fields: Any) -> str:
    """Return what is wrong with an object; nothing if it is taken."""
    meta = {"name": "web", **fields.pop("metadata", {})}
    try:
        read_manifest(
            {"apiVersion": version, "kind": kind, "metadata": meta, **fields}, namespace="default"
        )
    except BadInput as error:
        return "\n".join(error.lines())
    return ""


@pytest.mark.parametrize(
    ("spec", "wanted"),
    [
        ({"type": "Loadbalancer"}, 'spec.type: Unsupported value: "Loadbalancer": supported'),
        ({"ports": [{"port": 80, "protocol": "http"}]}, "spec.ports[0].protocol: Unsupported"),
        ({"sessionAffinity": "clientIP"}, 'spec.sessionAffinity: Unsupported value: "clientIP"'),
        ({"clusterIP": "10.0.0"}, 'spec.clusterIPs[0]: Invalid value: "10.0.0": must be a valid'),
        ({"externalTrafficPolicy": "Local"}, "may only be set for externally-accessible services"),
        ({"type": "NodePort", "externalTrafficPolicy": "local"}, 'Unsupported value: "local"'),
        ({"internalTrafficPolicy": "Node"}, "spec.internalTrafficPolicy: Unsupported value"),
        ({"trafficDistribution": "Close"}, "spec.trafficDistribution: Unsupported value"),
        ({"type": "ExternalName", "externalName": "a_b"}, 'spec.externalName: Invalid value: "a_b'),
        ({"type": "ExternalName"}, "spec.externalName: Required value"),
        ({"loadBalancerSourceRanges": ["10.0.0.0/8"]}, "may only be used when `type` is 'LoadBal"),
        ({"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0"]}, "a valid CIDR value"),
        ({"type": "NodePort", "ports": [{"port": 80, "nodePort": 8080}]}, "ports is 30000-32767"),
        ({"ports": [{"port": 80, "nodePort": 30080}]}, "may not be used when `type` is 'Cluster"),
        (
            {
                "type": "NodePort",
                "ports": [
                    {"name": "a", "port": 80, "nodePort": 30080},
                    {"name": "b", "port": 81, "nodePort": 30080},
                ],
            },
            "spec.ports[1].nodePort: Duplicate value: 30080",
        ),
    ],
)
def test_services(spec: dict[str, Any], wanted: str) -> None:
    assert wanted in problems("v1", "Service", spec=WEB | spec)


@pytest.mark.parametrize(
    "spec",
    [
        {"type": "LoadBalancer", "externalTrafficPolicy": "Local"},
        {"externalIPs": ["192.0.2.1"], "externalTrafficPolicy": "Local"},
        {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30080}]},
        {"type": "ExternalName", "externalName": "db.example.org."},
        {"clusterIP": "None"},
        {"clusterIP": "2001:db8::1"},
    ],
)
def test_services_that_are_right(spec: dict[str, Any]) -> None:
    assert problems("v1", "Service", spec=WEB | spec) == ""


def test_a_service_of_another_type_loses_what_only_the_old_one_needs() -> None:
    cluster = Cluster()
    raw = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}}
    cluster.apply({**raw, "spec": {**WEB, "type": "LoadBalancer"}})
    spec = cluster.object("service/web").spec
    assert spec.ports[0].node_port and spec.extra["externalTrafficPolicy"] == "Cluster"
    cluster.apply({**raw, "spec": {**WEB, "type": "ClusterIP"}})
    inside = cluster.object("service/web").spec
    assert not inside.ports[0].node_port and "externalTrafficPolicy" not in inside.extra
    assert inside.cluster_ip == spec.cluster_ip
    cluster.apply({**raw, "spec": {"type": "ExternalName", "externalName": "example.org"}})
    named = cluster.object("service/web")
    assert isinstance(named, Service) and named.spec.cluster_ip == ""


@pytest.mark.parametrize(
    ("kind", "fields", "wanted"),
    [
        (
            (NETWORK, "Ingress"),
            {"metadata": CLASS, "spec": {"ingressClassName": "other"}},
            "must match `ingressClassName` when both are specified",
        ),
        (
            (NETWORK, "Ingress"),
            {"spec": {"rules": [{"http": {"paths": [{"path": "/", "backend": {}}]}}]}},
            "pathType: Required value: pathType must be specified",
        ),
        (
            (NETWORK, "NetworkPolicy"),
            {"spec": {"podSelector": {}, "egress": [{"to": [{"ipBlock": {"cidr": "10.0.0.1"}}]}]}},
            'spec.egress[0].to[0].ipBlock.cidr: Invalid value: "10.0.0.1": must be a valid CIDR',
        ),
        (("v1", "PersistentVolume"), {"spec": CLAIMED}, "spec: Required value: must specify a vol"),
        (
            ("v1", "PersistentVolume"),
            {"spec": {**CLAIMED, "local": {"path": "/data"}}},
            "spec.nodeAffinity: Required value: Local volume requires node affinity",
        ),
        (("v1", "Secret"), {"type": "kubernetes.io/tls"}, "data[tls.crt]: Required value"),
        (("v1", "Secret"), {"stringData": {"a b": "c"}}, 'data[a b]: Invalid value: "a b"'),
        (
            (RBAC, "ClusterRoleBinding"),
            {
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "a"},
                "subjects": [{"kind": "ServiceAccount", "name": "web"}],
            },
            "subjects[0].namespace: Required value",
        ),
        (
            ("scheduling.k8s.io/v1", "PriorityClass"),
            {"value": 2_000_000_000},
            "value: Forbidden: maximum allowed value of a user defined priority is 1000000000",
        ),
    ],
)
def test_kinds_that_are_only_stored(
    kind: tuple[str, str], fields: dict[str, Any], wanted: str
) -> None:
    assert wanted in problems(*kind, **fields)


@pytest.mark.parametrize(
    ("kind", "fields"),
    [
        (
            ("v1", "Secret"),
            {"type": "kubernetes.io/tls", "stringData": {"tls.crt": "", "tls.key": ""}},
        ),
        (("v1", "PersistentVolume"), {"spec": {**CLAIMED, "hostPath": {"path": "/data"}}}),
        (
            (RBAC, "RoleBinding"),
            {
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "a"},
                "subjects": [
                    {"kind": "ServiceAccount", "name": "web"},
                    {"kind": "User", "name": "x"},
                ],
            },
        ),
        (("scheduling.k8s.io/v1", "PriorityClass"), {"value": 1000}),
    ],
)
def test_kinds_that_are_right(kind: tuple[str, str], fields: dict[str, Any]) -> None:
    assert problems(*kind, **fields) == ""


def test_places_to_spread_over_need_a_rule_that_binds() -> None:
    spread = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"}
    pod = {"containers": [{"name": "a", "image": "a"}]}
    found = problems(
        "v1", "Pod", spec={**pod, "topologySpreadConstraints": [{**spread, "minDomains": 2}]}
    )
    assert "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ScheduleAnyway" in found
    found = problems(
        "v1",
        "Pod",
        spec={**pod, "topologySpreadConstraints": [{**spread, "nodeTaintsPolicy": "x"}]},
    )
    assert 'nodeTaintsPolicy: Unsupported value: "x": supported values: "Honor", "Ignore"' in found


def test_custom_resources_have_finalizers_and_names_as_they_like() -> None:
    meta = {"finalizers": ["resources-finalizer.argocd.argoproj.io"]}
    assert problems("argoproj.io/v1alpha1", "Application", metadata=meta) == ""
    assert "neither a standard finalizer" in problems("v1", "Secret", metadata=meta)
    made = {"name": "", "generateName": "sleep-"}
    assert problems("jobset.x-k8s.io/v1alpha2", "JobSet", metadata=made) == ""
    assert problems("v1", "Secret", metadata=made) == ""
    assert "sleep_" in problems("v1", "Secret", metadata={**made, "generateName": "sleep_"})
