"""Nodes are annotated with a cache TTL that depends on the size of the cluster."""

from contextlib import closing

import pytest

from kcm_lite.api.core import Node
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.controllers import register_controller
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite

pytestmark = pytest.mark.slow

TTL = "node.alpha.kubernetes.io/ttl"


def ttls(cluster):
    cluster.run_for(10)
    return [node.metadata.annotations.get(TTL) for node in cluster.objects(Node)]


def join(cluster, name):
    """Create a node as an HTTP client does, and return the TTL that it gets."""
    node = cluster.server.create(Node(metadata=ObjectMeta(name=name)), field_manager="kubelet")
    assert TTL not in node.metadata.annotations
    cluster.run_for(10)
    return cluster.object(f"node/{name}").metadata.annotations[TTL]


@pytest.mark.parametrize(("nodes", "ttl"), [(3, "0"), (99, "0"), (101, "15"), (501, "30")])
def test_simulated_nodes_have_it_without_a_write(nodes, ttl):
    with closing(Cluster(nodes)) as cluster:
        cluster.create(Node(metadata=ObjectMeta(name="later")))
        assert set(ttls(cluster)) == {ttl}
        assert not list(cluster.trace.of(ApiWrite, agent="ttl-controller"))


def test_the_ttl_falls_at_a_smaller_size_than_it_rises():
    with closing(Cluster(99, controllers=["ttl"])) as cluster:
        assert [join(cluster, "a"), join(cluster, "b")] == ["0", "15"]
        for number in range(1, 12):
            cluster.delete(f"node/node-{number}")
        assert join(cluster, "c") == "15"  # the cluster shrank to 90 nodes
        for number in range(12, 14):
            cluster.delete(f"node/node-{number}")
        assert join(cluster, "d") == "0"  # and then to 89


@pytest.mark.parametrize("value", [None, "soon"])
def test_a_lost_annotation_is_restored(value):
    with closing(Cluster(1)) as cluster:
        patch = {"metadata": {"annotations": {TTL: value}}}
        cluster.server.patch(Node, "", "node-1", patch, field_manager="kubectl")
        assert ttls(cluster) == ["0"]
        assert len(list(cluster.trace.of(ApiWrite, agent="ttl-controller"))) == 1


def test_a_controller_of_ones_own_does_not_silently_replace_the_built_in_one():
    with pytest.raises(ValueError, match="ttl-controller is already registered; call unregister"):
        register_controller("ttl-controller", print)
