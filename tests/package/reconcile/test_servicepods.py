"""Which Services a pod event affects."""

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.services import Service, ServiceSpec
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.servicepods import services_to_update

POD = Pod(metadata=ObjectMeta(namespace="default", name="web-0", labels={"app": "web"}))


@pytest.mark.parametrize(("old", "new"), [(None, POD), (POD, None)], ids=["created", "deleted"])
def test_creating_or_deleting_a_pod_enqueues_the_services_that_select_it(old, new):
    services = Cache(Service).indexer
    for name in "web", "db":
        meta = ObjectMeta(namespace="default", name=name)
        services.add(Service(metadata=meta, spec=ServiceSpec(selector={"app": name})))
    assert [*services_to_update(old, new, services)] == ["default/web"]
