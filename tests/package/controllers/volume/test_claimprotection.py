"""A deleted claim stays for as long as a pod uses it."""

from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest

from kcm_lite.api.core import PROTECTION, PersistentVolumeClaim, Pod
from kcm_lite.sim.cluster import Cluster
from tests.support.releases import release
from tests.support.storage import volume

CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


def user(**spec: Any) -> dict[str, Any]:
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]
    pod = {"containers": [{"name": "c", "image": "i"}], "volumes": volumes} | spec
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "user"}, "spec": pod}


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    made = Cluster(nodes=1)
    made.apply(CLAIM)
    yield made
    made.close()


def claims(cluster: Cluster) -> list[str]:
    return [claim.metadata.name for claim in cluster.objects(PersistentVolumeClaim)]


def test_a_claim_that_nobody_uses_goes_at_once(cluster: Cluster) -> None:
    assert cluster.object("pvc/data").metadata.finalizers == (PROTECTION,)
    cluster.run_for(1)
    cluster.delete("pvc/data")
    cluster.run_for(1)
    assert not claims(cluster)


def test_a_claim_waits_for_its_pod(cluster: Cluster) -> None:
    cluster.apply(user())
    cluster.run_for(5)
    cluster.delete("pvc/data")
    cluster.run_for(60)
    assert claims(cluster) == ["data"]
    assert cluster.get("pvc").rows[0][1] == "Terminating"
    assert "Pod/default/user uses it" in str(cluster.explain("pvc/data"))
    cluster.delete("pod/user")
    cluster.run_for(5)
    assert not claims(cluster)


def test_a_pod_without_a_node_does_not_hold_a_claim(cluster: Cluster) -> None:
    cluster.apply(user(nodeSelector={"no": "such"}))
    cluster.run_for(5)
    cluster.delete("pvc/data")
    cluster.run_for(5)
    assert not claims(cluster)
    assert cluster.objects(Pod)


def test_a_claim_that_lost_its_finalizer_gets_it_back(cluster: Cluster) -> None:
    cluster.run_for(1)
    cluster.patch("pvc/data", {"metadata": {"finalizers": None}})
    cluster.run_for(1)
    assert cluster.object("pvc/data").metadata.finalizers == (PROTECTION,)


@pytest.mark.parametrize(
    ("version", "reported"),
    [("1.36", False), ("1.36 PersistentVolumeClaimUnusedSinceTime=true", True), ("1.37", True)],
)
def test_the_unused_condition_follows_the_pods(version, reported):
    with closing(Cluster(nodes=1, **release(version))) as cluster:
        cluster.apply(CLAIM)
        reasons = []
        for step in (
            lambda: None,
            lambda: cluster.apply(volume("pv")),
            lambda: cluster.apply(user(nodeSelector={"no": "such"})),
            lambda: cluster.delete("pod/user"),
        ):
            step()
            cluster.run_for(30)
            reasons.append(" ".join(c.reason for c in cluster.object("pvc/data").status.conditions))
        expected = ["", "NoPodsUsingPVC", "PodUsingPVC", "NoPodsUsingPVC"]
        assert reasons == (expected if reported else [""] * 4)
