"""Aggregated ClusterRoles get the rules of the ClusterRoles that they select."""

import pytest

from kcm_lite.api.codec.serial import encode
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite
from tests.support.library import cluster_after
from tests.support.manifests import manifest

AGENT = "clusterrole-aggregation-controller"


def rule(resource):
    return {"apiGroups": [""], "resources": [resource], "verbs": ["get"]}


def role(name, *resources, labels=(), selects=()):
    raw = {
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "ClusterRole",
        "metadata": {"name": name, "labels": dict.fromkeys(labels, "true")},
    }
    if resources:
        raw["rules"] = [rule(resource) for resource in resources]
    if selects:
        selectors = [{"matchLabels": {label: "true"}} for label in selects]
        raw["aggregationRule"] = {"clusterRoleSelectors": selectors}
    return raw


@pytest.fixture
def cluster():
    made = Cluster()
    yield made
    made.close()


def resources(cluster, name):
    cluster.run_for(1)
    rules = encode(cluster.object(f"clusterrole/{name}")).get("rules") or ()
    return [each["resources"][0] for each in rules]


def test_rules_are_ordered_by_selector_and_name_without_duplicates(cluster):
    same = role("c", labels="x") | {"rules": [rule("pods") | {"resourceNames": []}]}
    cluster.apply([role("b", "pods", "pods", labels="x"), role("a", "nodes", labels="x"), same])
    cluster.apply([role("z", "secrets", labels="y"), role("other", "events")])
    cluster.apply(role("all", "services", labels="x", selects="yx"))
    assert resources(cluster, "all") == ["secrets", "nodes", "pods"]
    cluster.run_for(60)
    assert len(list(cluster.trace.of(ApiWrite, agent=AGENT))) == 1
    owners = cluster.object("clusterrole/all").metadata.managed_fields
    assert (AGENT, "Apply") in {(each["manager"], each["operation"]) for each in owners}


def test_changes_propagate_through_a_chain_of_roles(cluster):
    cluster.apply([role("top", selects="m"), role("middle", labels="m", selects="x")])
    cluster.apply([role("a", "pods", labels="x"), role("b", "nodes", labels="x")])
    assert resources(cluster, "top") == ["pods", "nodes"]
    cluster.patch("clusterrole/a", {"metadata": {"labels": {"x": None}}})
    assert resources(cluster, "top") == ["nodes"]
    cluster.delete("clusterrole/b")
    assert resources(cluster, "top") == []


def test_rules_that_a_user_writes_are_replaced(cluster):
    cluster.apply([role("all", selects="x"), role("a", "pods", labels="x")])
    cluster.run_for(1)
    cluster.patch("clusterrole/all", {"rules": [rule("secrets")]})
    assert resources(cluster, "all") == ["pods"]


def test_an_invalid_selector_is_rejected(cluster):
    selector = {"matchExpressions": [{"key": "x", "operator": "Near"}]}
    bad = role("bad") | {"aggregationRule": {"clusterRoleSelectors": [selector]}}
    with pytest.raises(ValueError, match="not a valid selector operator"):
        cluster.apply([bad])


def test_aggregation_uses_server_side_apply():
    role = manifest("rbac.authorization.k8s.io/v1", "ClusterRole", "web")
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
    part = role | {"metadata": {"name": "part"}, "rules": rules}
    cluster = cluster_after([part, role | {"aggregationRule": {"clusterRoleSelectors": [{}]}}], 2)
    entries = cluster.read("clusterrole/web")["metadata"]["managedFields"]
    operations = {entry["manager"]: entry["operation"] for entry in entries}
    assert operations["clusterrole-aggregation-controller"] == "Apply"
