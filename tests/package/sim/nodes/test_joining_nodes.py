"""Nodes that join and leave a running cluster."""

import pytest

from kcm_lite.api.core import Node
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite
from tests.support.manifests import workload
from tests.support.placement import node, pod


@pytest.mark.parametrize(
    ("controllers", "time", "taints"),
    [(None, 5, ["node.kubernetes.io/not-ready"]), (None, 0, []), (["replicaset"], 5, [])],
)
def test_a_joining_node_is_tainted_until_the_node_controller_sees_it(controllers, time, taints):
    cluster = Cluster(0, controllers=controllers)
    cluster.run_for(time)
    cluster.apply([node("a"), pod()])
    assert [taint.key for taint in cluster.object("node/a").spec.taints] == taints
    cluster.run_for(2)
    assert not cluster.object("node/a").spec.taints
    assert cluster.object("pod/new").spec.node_name == "a"


def test_a_daemonset_counts_a_new_node_and_its_pod_in_one_update():
    cluster = Cluster(1)
    cluster.apply(workload("DaemonSet"))
    cluster.run_for(5)
    cluster.apply(node("a"))
    cluster.run_for(5)
    statuses = (w.new.status for w in cluster.trace.of(ApiWrite, resource="daemonsets") if w.t > 5)
    assert {(s.desired_number_scheduled, s.current_number_scheduled) for s in statuses} == {(2, 2)}


def test_node_numbers_are_stable():
    overrides = [{"match": {"index": n}, "node": n} for n in (1, 2, 3)]
    cluster = Cluster(0, controllers=(), profile={"overrides": overrides})
    cluster.apply([node("a"), node("b")])
    cluster.server.delete(Node, "", "a")
    cluster.apply([node("c"), pod("p1"), pod("p2"), pod("p3")])
    cluster.run_for(1)
    assert [cluster.object(f"pod/p{n}").spec.node_name for n in (1, 2, 3)] == ["", "b", "c"]
    assert "node 1, which no longer exists" in cluster.object("pod/p1").status.conditions[0].message
