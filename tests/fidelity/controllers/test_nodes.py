"""The stand-in kubelets keep their nodes ready."""

from contextlib import closing

from tests.fidelity.controllers.api import Api
from tests.fidelity.controllers.nodes import LEASES, Kubelets


def test_a_lease_has_a_renew_time_before_the_first_heartbeat(control_plane):
    with closing(Api(control_plane.kubeconfig)) as api:
        api.wait_for("Namespace", LEASES)
        Kubelets(api).register("new-node", {})
        lease = api.get("Lease", "new-node", namespace=LEASES)
        api.delete("Lease", "new-node", LEASES)
        api.delete("Node", "new-node")
    assert "renewTime" in lease["spec"]
