"""The Priority admission plugin and the validation of PriorityClasses match a real API server."""

import pytest

from tests.support.manifests import bound_pod
from tests.support.placement import priority_class

pytestmark = pytest.mark.slow

CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"
MERGE = {"Content-Type": "application/merge-patch+json"}


def outcome(response):
    body = response.json()
    fields = ("priorityClassName", "priority", "preemptionPolicy")
    return response.status, body.get("message"), [body.get("spec", {}).get(f) for f in fields]


@pytest.fixture
def polite(both):
    for client in both:
        client.create(priority_class("polite", 7, preemptionPolicy="Never"))
    yield
    for client in both:
        client.request("DELETE", f"{CLASSES}/polite")


@pytest.mark.parametrize(
    "spec",
    [
        {},
        {"priority": 3},
        {"preemptionPolicy": "Never"},
        {"priorityClassName": "absent"},
        {"priorityClassName": "system-cluster-critical"},
        {"priorityClassName": "system-node-critical"},
    ],
    ids=str,
)
def test_admission_of_a_pod(both, namespace, spec):
    both.compare("POST", f"/api/v1/namespaces/{namespace}/pods", bound_pod(**spec), view=outcome)


@pytest.mark.parametrize(
    "made",
    [
        priority_class("huge", 1_000_000_001),
        priority_class("system-mine", 1),
        priority_class("system-node-critical", 1),
    ],
    ids=lambda made: made["metadata"]["name"],
)
def test_reserved_names_and_values(both, made):
    assert both.compare("POST", CLASSES, made, view=outcome).status == 422


@pytest.mark.parametrize("patch", [{"value": 8}, {"preemptionPolicy": "PreemptLowerPriority"}])
def test_immutable_fields(both, polite, patch):
    assert both.compare("PATCH", f"{CLASSES}/polite", patch, MERGE, view=outcome).status == 422


def test_the_built_in_classes_exist(api):
    path = f"{CLASSES}/system-node-critical"
    assert api.wait_for(path, lambda response: response.status == 200).json()["value"] == 2000001000
