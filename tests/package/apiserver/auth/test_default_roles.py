"""The default roles allow what the controllers of each release request."""

import pytest

from kcm_lite.apiserver.auth.bootstrap import create_default_roles
from kcm_lite.apiserver.auth.rbac import KINDS
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock


@pytest.mark.parametrize(("release", "allowed"), [((1, 36), False), ((1, 37), True)])
@pytest.mark.parametrize(
    ("controller", "resource"),
    [("node-controller", "leases"), ("pvc-protection-controller", "persistentvolumeclaims/status")],
)
def test_the_permissions_that_1_37_adds(release, allowed, controller, resource):
    server = APIServer(VirtualClock())
    create_default_roles(server, release)
    role = server.get(KINDS["ClusterRole"].type, "", f"system:controller:{controller}")
    assert any(resource in rule["resources"] for rule in role.extra["rules"]) is allowed
