"""Updates of Endpoints and EndpointSlices check the addresses that a client writes."""

import pytest

from kcm_lite.api.errors import Invalid
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import deployment, service

INVALID = {
    "endpoints": {"subsets": [{"addresses": [{"ip": "x"}]}]},
    "endpointslices": {"endpoints": [{"addresses": ["x"]}]},
}


@pytest.mark.parametrize("resource", INVALID)
def test_addresses_are_checked_even_if_a_controller_manages_the_object(resource):
    cluster = Cluster()
    cluster.apply([deployment(), service()])
    cluster.run_for(5)
    (stored,) = cluster.objects(cluster.server.kinds.named(resource).type)
    name = f"{resource}/{stored.metadata.name}"
    with pytest.raises(Invalid, match="must be a valid IP address"):
        cluster.patch(name, {"metadata": {"labels": None}, **INVALID[resource]})
    with pytest.raises(Invalid, match="must be a valid IP address"):
        cluster.patch(name, INVALID[resource])
    cluster.patch(name, {"metadata": {"annotations": {"a": "b"}}})
    cluster.close()
