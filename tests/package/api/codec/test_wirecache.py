"""The cache gives the same documents as `wire_form`, and never shares a part of them."""

import json

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.api.codec import wirecache
from kcm_lite.api.codec.serial import decode
from kcm_lite.api.codec.wire import wire_form
from kcm_lite.api.codec.wirecache import WireCache
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.sim import Sandbox
from kcm_lite.trace import ApiWrite
from tests.support.volumes import database

SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}]},
}
ROLE = {
    "apiVersion": "rbac.authorization.k8s.io/v1",
    "kind": "Role",
    "metadata": {"name": "none"},
    "rules": [],
}


@pytest.fixture(scope="module")
def written():
    web = workload("Deployment", "web", replicas=3)
    web["spec"]["template"]["spec"]["containers"][0] |= {
        "env": [{"name": "EMPTY", "value": ""}],
        "ports": [{"name": "http", "containerPort": 80}],
        "resources": {"requests": {"cpu": "100m"}},
        "securityContext": {"runAsUser": 0, "privileged": False},
        "readinessProbe": {"httpGet": {"port": "http"}},
    }
    others = [workload(kind, kind.lower()) for kind in ("Job", "DaemonSet")]
    with Cluster(job_duration=3) as cluster:
        cluster.apply([web, SERVICE, ROLE, database(2, "standard"), *others])
        cluster.run_for(20)
        cluster.set_image("deployment/web", "web:2")
        cluster.run_for(60)
        return [write.new for write in cluster.trace.of(ApiWrite) if write.new]


def test_documents_are_the_same_even_in_the_order_of_their_keys(written):
    cache = WireCache()
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease"}
    lease = decode(lease | {"spec": {"renewTime": "2026-01-01T00:00:00.250000Z"}})
    for obj in [*written, *written, lease, *(kind() for kind in BY_TYPE)]:
        assert json.dumps(cache.wire_form(obj)) == json.dumps(wire_form(obj))


def containers_in(value):
    if isinstance(value, dict | list):
        yield value
        for item in value.values() if isinstance(value, dict) else value:
            yield from containers_in(item)


def test_no_map_or_list_is_handed_out_twice(written):
    cache = WireCache()
    documents = [cache.wire_form(obj) for obj in [*written, *written]]
    found = [*containers_in(documents)]
    assert {type(container) for container in found} == {dict, list}
    assert len({id(container) for container in found}) == len(found)


def test_the_cache_is_bounded(written, monkeypatch):
    monkeypatch.setattr(wirecache, "MOST_KNOWN", 50)
    cache = WireCache()
    for obj in written:
        assert cache.wire_form(obj) == wire_form(obj)
        assert len(cache._documents) + len(cache._parts) < 150  # the limit, and one more object
    assert len(written) > 150


def test_a_change_by_one_user_of_a_sandbox_does_not_reach_another():
    path = "/apis/apps/v1/namespaces/default/deployments/web"
    with Sandbox() as sandbox:
        sandbox.apply(workload("Deployment", "web"))
        before = json.dumps(sandbox.read("deployment/web"))
        for container in [*containers_in(sandbox.call(lambda c: c.request("GET", path)))]:
            container.clear()
        assert json.dumps(sandbox.read("deployment/web")) == before
