"""The namespace controller: what goes when, what holds a namespace up, and what it says of that."""

import pytest

from kcm_lite.api.core import Namespace, Node, Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Object, replace
from kcm_lite.controllers.context import RELEASE_1_22, TODAY, Gates
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError
from kcm_lite.trace import ApiWrite, SyncStart
from tests.support.manifests import deployment, pod


def config_map(name: str, *finalizers: str) -> dict[str, object]:
    meta = {"name": name, "namespace": "team", "finalizers": [*finalizers]}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta}


def team(*manifests: dict[str, object], gates: Gates = TODAY, grace: float = 8) -> Cluster:
    """A cluster with a namespace ``team``, deleted at 10 s."""
    cluster = Cluster(profile={"terminationGrace": grace}, gates=gates, namespace="team")
    cluster.apply(manifests)
    cluster.run_until(10)
    cluster.delete("namespace/team")
    return cluster


def gone(cluster: Cluster) -> dict[str, float]:
    """When each object went, by kind and name."""
    writes = cluster.trace.of(ApiWrite)
    return {f"{w.old.KIND}/{w.name}": w.t for w in writes if w.old is not None and w.new is None}


def conditions(cluster: Cluster, name: str = "team") -> dict[str, str]:
    """The conditions of a namespace that hold, with their messages."""
    found = cluster.server.get(Namespace, "", name).status.conditions
    return {c.type: c.message for c in found if c.status == "True"}


def exists(cluster: Cluster, kind: type[Object], name: str) -> bool:
    try:
        cluster.server.get(kind, "", name)
    except NotFound:
        return False
    return True


def test_pods_go_first_then_the_rest_and_the_namespace_last() -> None:
    cluster = team(deployment(2), config_map("a"))
    cluster.run_for(120)
    when = gone(cluster)
    pods = [t for name, t in when.items() if name.startswith("Pod/")]
    assert 15 < min(pods) <= max(pods) < when["ConfigMap/a"] < when["Namespace/team"]
    assert max(pods) < when["Deployment/web"]
    assert violations(cluster.trace) == []


def test_before_1_33_the_rest_does_not_wait_for_the_pods() -> None:
    cluster = team(deployment(2), config_map("a"), gates=RELEASE_1_22)
    cluster.run_for(120)
    when = gone(cluster)
    assert when["ConfigMap/a"] < min(t for name, t in when.items() if name.startswith("Pod/"))
    assert not exists(cluster, Namespace, "team")


def test_what_belongs_to_no_namespace_and_what_is_elsewhere_stays() -> None:
    cluster = team(config_map("a"), pod("other", namespace="elsewhere"))
    cluster.run_for(60)
    assert not exists(cluster, Namespace, "team")
    assert len(cluster.server.list(Node).items) == 3
    assert [p.metadata.name for p in cluster.objects(Pod, namespace="elsewhere")] == ["other"]


def test_the_status_counts_what_remains_and_its_finalizers() -> None:
    cluster = team(config_map("a", "x.io/a"), config_map("b", "x.io/a", "x.io/b"), config_map("c"))
    cluster.run_for(20)
    assert conditions(cluster) == {
        "NamespaceContentRemaining": "Some resources are remaining: configmaps. has 2 resource "
        "instances",
        "NamespaceFinalizersRemaining": "Some content in the namespace has finalizers remaining: "
        "x.io/a in 2 resource instances, x.io/b in 1 resource instances",
    }
    for name in "ab":
        cluster.patch(f"cm/{name}", {"metadata": {"finalizers": None}}, namespace="team")
    cluster.run_for(30)
    assert not exists(cluster, Namespace, "team")


def test_only_its_own_finalizer_is_taken_off_a_namespace() -> None:
    cluster = Cluster()
    cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}})
    held = cluster.server.get(Namespace, "", "team")
    both = replace(held, spec=replace(held.spec, finalizers=("kubernetes", "x.io/keep")))
    cluster.server.update(both, subresource="finalize")
    cluster.delete("namespace/team")
    cluster.run_for(30)
    left = cluster.server.get(Namespace, "", "team")
    assert left.spec.finalizers == ("x.io/keep",)
    assert left.status.phase == "Terminating"
    assert "remaining finalizers: x.io/keep" in str(cluster.explain("namespace/team"))


def test_what_cannot_be_deleted_is_told_and_tried_again() -> None:
    cluster = team(config_map("a"))
    cluster.inject(CallError(error="internal", resource="configmaps", until=18))
    cluster.run_for(8)
    failure = conditions(cluster)["NamespaceDeletionContentFailure"]
    assert failure.startswith("Failed to delete all resource types, 1 remaining: ")
    cluster.run_for(60)
    assert not exists(cluster, Namespace, "team")


@pytest.mark.parametrize("name", ["default", "kube-system"])
def test_a_living_namespace_is_left_alone(name: str) -> None:
    cluster = Cluster()
    cluster.patch(f"namespace/{name}", {"metadata": {"labels": {"a": "b"}}})
    cluster.run_for(30)
    assert not [*cluster.trace.of(ApiWrite, agent="namespace-controller")]


def test_after_the_grace_period_a_finalizer_is_polled_every_eight_seconds() -> None:
    cluster = team(pod(namespace="team", finalizers=["example.com/hold"]))
    cluster.run_for(120)
    syncs = [s.t for s in cluster.trace.of(SyncStart, controller="namespace-controller")]
    assert syncs[-1] - syncs[-2] == pytest.approx(8, abs=0.5)


def test_the_namespace_controller_has_a_higher_rate_limit():
    with Cluster(controllers=["namespace"], qps=1, burst=1) as cluster:
        cluster.ensure_namespace("old")
        cluster.delete("namespace/old")
        cluster.run_for(7)  # it waits 5 s, and then sends requests for each kind
        assert "old" not in [each["metadata"]["name"] for each in cluster.read_all("namespaces")]
