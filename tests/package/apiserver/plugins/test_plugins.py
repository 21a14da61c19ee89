"""Admission plugins run in one order, and exempt nobody but two built-in controllers."""

import random

import pytest

from kcm_lite import Cluster
from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import ConfigMap
from kcm_lite.api.errors import Invalid
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.services import Endpoints, EndpointSlice
from kcm_lite.apiserver.admission import ADMISSION
from kcm_lite.apiserver.plugins.chain import CREATE, ORDER, enable
from kcm_lite.apiserver.plugins.endpointcheck import EXEMPT_AGENTS
from kcm_lite.apiserver.registry import Plugin
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock
from kcm_lite.trace import ApiWrite
from tests.support.manifests import deployment, manifest, service, stateful_set


def names(server):
    return [plugin.name for plugin in server.registry.plugins]


@pytest.mark.parametrize("seed", range(3))
def test_the_order_does_not_depend_on_when_a_plugin_is_enabled(seed):
    server = APIServer(VirtualClock())
    for name in random.Random(seed).sample(ORDER, len(ORDER)):
        enable(server.registry, Plugin(name, CREATE))
    assert names(server) == list(ORDER)


def test_the_plugins_of_a_user_stay_where_they_are():
    first, last = Plugin("First", CREATE), Plugin("Last", CREATE)
    server = APIServer(VirtualClock(), admission=(first, *ADMISSION, last))
    for name in ("CRDTerminating", "PodSecurity", "ResourceQuota"):
        enable(server.registry, Plugin(name, CREATE))
    assert (names(server)[0], names(server)[-1]) == ("First", "Last")


def test_a_plugin_replaces_its_namesake_for_the_next_request():
    server, calls = APIServer(VirtualClock()), []
    for name in "ab":
        plugin = Plugin("PodLimit", CREATE, check=lambda *_, name=name: calls.append(name))
        enable(server.registry, plugin)
        server.create(ConfigMap(metadata=ObjectMeta(namespace="default", name=name)))
    assert calls == ["a", "b"]


@pytest.mark.parametrize(
    "caller",
    [
        {"agent": "user"},
        {"agent": "my-operator"},
        {"agent": "endpointslice-controller", "api_version": "discovery.k8s.io/v1"},
    ],
    ids=str,
)
def test_endpoints_are_validated_whatever_the_name_of_the_caller(caller):
    endpoint = {"addresses": ["10.0.0.1"], "hostname": "Not_A_Label"}
    raw = manifest("discovery.k8s.io/v1", "EndpointSlice", addressType="IPv4", endpoints=[endpoint])
    with pytest.raises(Invalid, match="hostname"):
        APIServer(VirtualClock()).create(in_default(decode(raw, EndpointSlice)), **caller)


def in_default(obj):
    return replace(obj, metadata=replace(obj.metadata, namespace="default", resource_version=""))


def random_service(rng, name, app):
    ports = [
        {"name": f"p{i}", "port": 80 + i, "protocol": rng.choice(["TCP", "UDP", "SCTP"])}
        | rng.choice([{}, {"targetPort": "http"}, {"appProtocol": "kubernetes.io/h2c"}])
        for i in range(rng.randint(1, 3))
    ]
    options = [{"clusterIP": "None"}, {"publishNotReadyAddresses": True}]
    options += [{"trafficDistribution": rng.choice(["PreferClose", "PreferSameNode"])}]
    spec = {key: value for option in rng.sample(options, 2) for key, value in option.items()}
    return service(name, selector={"app": app}, ports=ports, **spec)


@pytest.mark.parametrize("seed", range(5))
def test_what_the_exempt_controllers_write_would_pass(seed):
    rng, cluster = random.Random(seed), Cluster(seed=seed)
    cluster.apply([random_service(rng, name, name) for name in ("web", "db")])
    for _ in range(3):
        replicas = rng.randint(1, 4), rng.randint(1, 4)
        cluster.apply([deployment(replicas[0]), stateful_set(replicas[1], serviceName="db")])
        cluster.run_for(rng.uniform(1, 20))
    writes = [w for w in cluster.trace.of(ApiWrite) if w.agent in EXEMPT_AGENTS]
    objects = [w.new for w in writes if isinstance(w.new, Endpoints | EndpointSlice)]
    assert {w.agent for w in writes} == set(EXEMPT_AGENTS)
    assert any(e.hostname for obj in objects for e in getattr(obj, "endpoints", ()))
    for obj in objects:
        APIServer(VirtualClock()).create(in_default(obj))
