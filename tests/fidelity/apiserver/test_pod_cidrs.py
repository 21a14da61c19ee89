"""A node's pod address ranges are validated as on a real API server."""

import pytest

from tests.support.manifests import manifest

pytestmark = pytest.mark.slow

NODES = "/api/v1/nodes"
MERGE = {"Content-Type": "application/merge-patch+json"}


def outcome(response):
    return response.status, response.json().get("message")


@pytest.mark.parametrize(
    "spec",
    [{"podCIDR": "10.0.0.1"}, {"podCIDRs": ["x"]}, {"podCIDRs": ["10.0.0.0/24", "10.0.1.0/24"]}],
    ids=str,
)
def test_invalid_ranges_are_rejected(both, spec):
    node = manifest("v1", "Node", spec=spec)
    assert both.compare("POST", NODES, node, view=outcome).status == 422


def test_a_range_is_assigned_only_once(both, namespace):
    path = f"{NODES}/{namespace}"
    both.compare("POST", NODES, manifest("v1", "Node", namespace), view=outcome)
    for cidr, code in [("10.0.0.0/24", 200), ("10.0.0.0/24", 200), ("10.0.1.0/24", 422)]:
        patch = {"spec": {"podCIDR": cidr}}
        assert both.compare("PATCH", path, patch, MERGE, view=outcome).status == code
    both.compare("DELETE", path, view=outcome)
