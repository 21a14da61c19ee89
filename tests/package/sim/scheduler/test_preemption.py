"""Priorities and preemption over time. `tests/fidelity/test_scheduler.py` covers the victims."""

import pytest

from kcm_lite.api.core import Event, Pod
from kcm_lite.api.errors import Forbidden
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import Decision
from tests.support.manifests import pod_with, workload
from tests.support.placement import budget, cluster_with, node, pod, priority_class

CLASSES = [priority_class("mid", 10), priority_class("high", 100)]


def placed(cluster):
    return {p.metadata.name: p.spec.node_name for p in cluster.objects(Pod)}


def full_cluster(*more, grace=10):
    cluster = Cluster(0, controllers=(), profile={"terminationGrace": grace})
    cluster.apply([*CLASSES, node("a"), pod("old", "a", cpu="4"), *more])
    cluster.run_for(3)
    return cluster


def test_the_preemptor_waits_for_its_victim_and_keeps_the_room():
    cluster = full_cluster(node("b", cpu="1"))
    cluster.apply(pod(cpu="4", priorityClassName="high"))
    cluster.run_for(1)
    assert cluster.object("pod/new").status.nominated_node_name == "a"
    cluster.delete("node/b")  # causes another attempt
    cluster.run_for(2)
    (condition,) = cluster.object("pod/new").status.conditions
    assert condition.message.endswith(
        "not eligible due to a terminating pod on the nominated node."
    )
    cluster.run_for(10)
    assert placed(cluster) == {"new": "a"}
    assert cluster.object("pod/new").status.nominated_node_name == ""
    assert [e.reason for e in cluster.objects(Event)].count("Preempted") == 1
    assert "new (priority 100) needs the room on a" in str(list(cluster.trace.of(Decision)))


def test_a_nomination_reserves_room_until_the_pod_is_deleted():
    cluster = Cluster(0, controllers=(), profile={"terminationGrace": 30})
    cluster.apply([*CLASSES, node("a"), pod("old", "a", cpu="2")])
    cluster.apply(pod(cpu="4", priorityClassName="high"))
    cluster.run_for(1)
    cluster.apply(pod("small", cpu="1"))
    cluster.run_for(3)
    assert placed(cluster)["small"] == ""
    cluster.delete("pod/new")
    cluster.run_for(3)
    assert placed(cluster)["small"] == "a"


def test_a_higher_priority_takes_over_a_nomination():
    cluster = full_cluster(pod("first", cpu="4", priorityClassName="mid"))
    cluster.apply(pod("second", cpu="4", priorityClassName="high"))
    cluster.run_for(0.1)
    assert cluster.object("pod/first").status.nominated_node_name == ""
    cluster.run_for(15)
    assert placed(cluster) == {"first": "", "second": "a"}


def test_pods_that_arrive_together_are_scheduled_in_priority_order():
    pods = pod("low", cpu="4"), pod("top", cpu="4", priorityClassName="high")
    cluster = cluster_with(*CLASSES, node("a"), *pods)
    cluster.run_for(0.1)
    assert placed(cluster) == {"low": "", "top": "a"}


@pytest.mark.parametrize("delay", [0.1, 0.4, 0.7])
def test_free_room_goes_to_the_waiting_pod_with_the_highest_priority(delay):
    polite = priority_class("polite", 100, preemptionPolicy="Never")
    cluster = full_cluster(polite, pod("low", cpu="4"))
    cluster.run_for(delay)
    cluster.apply(pod("top", cpu="4", priorityClassName="polite"))
    cluster.run_for(3.5)
    assert placed(cluster) == {"low": "", "old": "a", "top": ""}
    cluster.delete("pod/old", grace_period_seconds=0)
    cluster.run_for(3)
    assert placed(cluster) == {"low": "", "top": "a"}


def test_on_one_node_the_protected_and_the_older_pods_are_spared():
    cluster = cluster_with(*CLASSES, budget("blue"), node("a", cpu="3"))
    for name, app in (("oldest", "red"), ("younger", "red"), ("protected", "blue")):
        cluster.apply(pod(name, app=app, cpu="1"))
        cluster.run_for(3)
    cluster.apply(pod(cpu="1", priorityClassName="mid"))
    cluster.run_for(5)
    assert placed(cluster) == dict.fromkeys(("new", "oldest", "protected"), "a")


def test_a_daemonset_pod_preempts_on_its_own_node():
    nodes, old = [node("a"), node("b")], [pod(name, name, cpu="4") for name in "ab"]
    cluster = cluster_with(*nodes, *old, controllers=None)
    agent = workload("DaemonSet")
    agent["spec"]["template"]["spec"] = pod(cpu="1", priorityClassName="system-node-critical")[
        "spec"
    ]
    cluster.apply(agent)
    cluster.run_for(10)
    assert cluster.object("ds/a").status.number_ready == 2
    assert len(cluster.objects(Pod)) == 2


# ---- admission


def test_the_default_class_applies_to_new_pods_only():
    cluster = cluster_with(pod("old"))
    cluster.apply(priority_class("usual", 5, globalDefault=True, preemptionPolicy="Never"))
    cluster.apply(pod())
    new = cluster.object("pod/new").spec
    assert (new.extra["priorityClassName"], new.priority, new.preemption_policy) == (
        "usual",
        5,
        "Never",
    )
    assert cluster.object("pod/old").spec.priority == 0
    with pytest.raises(Forbidden, match="usual is already marked as default"):
        cluster.apply(priority_class("other", 6, globalDefault=True))


def test_only_a_class_that_the_input_never_defines_is_assumed():
    cluster = cluster_with(
        pod("a", priorityClassName="mid"), pod("b", priorityClassName="x"), *CLASSES
    )
    assert [p.spec.priority for p in cluster.objects(Pod)] == [10, 0]
    cluster.delete("priorityclass/mid")
    with pytest.raises(Forbidden, match="no PriorityClass with name mid was found"):
        cluster.apply(pod(priorityClassName="mid"))


def test_an_exported_pod_keeps_its_priority():
    cluster = cluster_with(pod(priorityClassName="absent", priority=70))
    assert cluster.object("pod/new").spec.priority == 70


def test_a_built_in_priority_class_has_its_value():
    with Cluster() as cluster:
        cluster.apply(pod_with(priorityClassName="system-node-critical"))
        cluster.run_for(1)
        assert cluster.read_all("pods")[0]["spec"]["priority"] == 2_000_001_000
