"""Disruption budgets: how many pods their owners want, and what happens if that is unknown."""

from typing import Any

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.request import Request
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError
from tests.support.manifests import deployment, pod, stateful_set

BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "few"},
    "spec": {"maxUnavailable": 1, "selector": {}},
}


def status(cluster: Cluster) -> Any:
    """Create the budget and return its status."""
    cluster.run_for(30)
    cluster.apply(BUDGET)
    cluster.run_for(1)
    return cluster.object("pdb/few").status


def owned_by(version: str, kind: str) -> dict[str, Any]:
    ref = {"apiVersion": version, "kind": kind, "name": "x", "uid": "u", "controller": True}
    return pod(namespace="default", ownerReferences=[ref])


def test_a_set_whose_deployment_is_gone_counts_for_itself() -> None:
    cluster = Cluster(controllers=["deployment", "replicaset", "disruption"])
    cluster.apply(deployment(3))
    cluster.run_for(5)
    cluster.delete("deploy/web")
    assert status(cluster).expected_pods == 3


def test_the_size_of_a_stateful_set_costs_no_request() -> None:
    cluster = Cluster(
        faults=[CallError(error="internal", verb="get", agent="disruption-controller")]
    )
    cluster.apply(stateful_set(3))
    assert status(cluster).disruptions_allowed == 1


@pytest.mark.parametrize(
    ("version", "kind", "why"),
    [
        ("batch/v1", "Job", "jobs.batch does not implement the scale subresource"),
        ("apps/v1", "ReplicaSet", 'found no controllers for pod "lone"'),
        ("a.io/v1", "ReplicaSet", 'no matches for kind "ReplicaSet" in version "a.io/v1"'),
    ],
)
def test_an_owner_without_a_size_blocks_evictions(version: str, kind: str, why: str) -> None:
    cluster = Cluster(controllers=["disruption"])
    cluster.create(decode(owned_by(version, kind), Pod))
    assert [(c.reason, c.message) for c in status(cluster).conditions] == [("SyncFailed", why)]


def test_a_size_that_cannot_be_read_is_an_event() -> None:
    cluster = Cluster(controllers=["disruption"], faults=[CallError(error="internal", verb="get")])
    cluster.create(decode(owned_by("apps/v1", "ReplicaSet"), Pod))
    assert status(cluster).disruptions_allowed == 0
    assert {e.reason for e in cluster.objects(Event)} == {"CalculateExpectedPodCountFailed"}


def test_a_mark_without_a_deletion_is_taken_off_after_two_minutes() -> None:
    cluster = Cluster()
    cluster.apply(pod())
    cluster.run_for(5)
    since = f"{cluster.clock.now():%Y-%m-%dT%H:%M:%SZ}"
    mark = {"type": "DisruptionTarget", "status": "True", "lastTransitionTime": since}
    body = {"status": {"conditions": [mark]}}
    cluster.server.patch(Pod, "default", "lone", body, subresource="status")
    cluster.run_for(121)
    (found,) = (c for c in cluster.object("pod/lone").status.conditions if c.type == mark["type"])
    assert (found.status, found.observed_generation) == ("False", 1)


@pytest.mark.parametrize(("field", "desired"), [("minAvailable", 3), ("maxUnavailable", 4)])
def test_a_percentage_is_rounded_up(field, desired):
    cluster = Cluster()
    cluster.apply([deployment(7), {**BUDGET, "spec": {field: "30%", "selector": {}}}])
    cluster.run_for(10)
    found = cluster.object("pdb/few").status
    assert (found.desired_healthy, found.disruptions_allowed) == (desired, 7 - desired)


def test_evictions_wait_until_the_status_reflects_a_changed_budget():
    cluster = Cluster()
    cluster.apply(deployment(3))
    assert status(cluster).disruptions_allowed == 1
    name = cluster.objects(Pod)[0].metadata.name
    eviction = Request(
        verb="create", type=Pod, namespace="default", name=name, subresource="eviction"
    )
    cluster.patch("pdb/few", {"spec": {"maxUnavailable": 2}})
    with pytest.raises(StatusError, match="disruption budget") as caught:
        cluster.server.handle(eviction)
    assert caught.value.code == 429
    cluster.run_for(1)
    cluster.server.handle(eviction)
    assert cluster.object(f"pod/{name}").metadata.deletion_timestamp is not None


def test_a_budget_that_expects_no_pods_allows_no_disruptions() -> None:
    cluster = Cluster(controllers=["disruption"])
    cluster.apply(pod())  # an unmanaged pod is healthy, but it is not expected
    found = status(cluster)
    assert (found.expected_pods, found.current_healthy, found.disruptions_allowed) == (0, 1, 0)
