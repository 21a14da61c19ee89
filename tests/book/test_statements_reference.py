"""Counterexamples for the pages in book/reference. Each test's name starts with its page."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for
from kcm_lite.sim.faults.types import NodeDeath
from kcm_lite.trace import ApiWrite


@pytest.mark.parametrize(("release", "counted"), [("1.31", False), ("1.32", True)])
def test_versions_sidecar_restarts(release, counted):
    assert gates_for(FeatureGates.for_release(release)).replica_set.sidecar_restarts is counted


@pytest.mark.parametrize(
    ("release", "counts"),
    [
        ("1.24", ["to 1", "to 0", "to 3"]),
        ("1.25", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.31", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.32", ["from 0 to 1", "from 1 to 0", "from 0 to 3"]),
    ],
)
def test_versions_scaling_events(release, counts):
    cluster = Cluster(release=release, controllers=["deployment"])
    cluster.apply(workload("Deployment", "web", replicas=1))
    cluster.run_for(1)
    for replicas in (0, 3):
        cluster.scale("deploy/web", replicas)
        cluster.run_for(1)
    messages = [event["message"] for event in cluster.read_all("events")]
    assert [message.split(" ", 5)[-1] for message in messages] == counts


def detection_time(release, settings=(), **timing):
    fault = NodeDeath(node=1, at=20, **timing)
    cluster = Cluster(release=release, settings=dict(settings), faults=[fault])
    cluster.run_for(100)
    writes = cluster.trace.of(ApiWrite, resource="nodes", agent="node-controller")
    return round(min(write.t for write in writes) - fault.at)


def test_versions_grace_period_of_a_node():
    today = detection_time("1.32")
    assert detection_time("1.31") == today - 10
    assert detection_time("1.31", {"node-monitor-grace-period": 50.0}) == today


def test_versions_do_not_change_a_custom_detection_time():
    assert detection_time("1.31", detected_after=20) == detection_time("1.32", detected_after=20)
