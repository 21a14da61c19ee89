"""Updates of Endpoints and EndpointSlices check addresses, unless a controller manages them."""

import pytest

from kcm_lite.api.errors import Invalid
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import deployment, service

INVALID = {
    "endpoints": {"subsets": [{"addresses": [{"ip": "x"}]}]},
    "endpointslices": {"endpoints": [{"addresses": ["x"]}]},
}


@pytest.mark.parametrize("resource", INVALID)
def test_addresses_are_checked_unless_a_controller_manages_the_object(resource):
    cluster = Cluster()
    cluster.apply([deployment(), service()])
    cluster.run_for(5)
    (stored,) = cluster.objects(cluster.server.kinds.named(resource).type)
    name = f"{resource}/{stored.metadata.name}"
    with pytest.raises(Invalid, match="must be a valid IP address"):
        cluster.patch(name, {"metadata": {"labels": None}, **INVALID[resource]})
    cluster.patch(name, INVALID[resource])
    assert "'x'" in repr(cluster.object(name))
    cluster.patch("service/web", {"metadata": {"annotations": {"a": "b"}}})
    cluster.run_for(5)
    assert "'x'" not in repr(cluster.object(name))
    cluster.close()
