"""A cluster accepts the names that ``--controllers`` accepts."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.controllers.registry import register_controller, unregister_controller
from kcm_lite.manager.registry import new_controller_descriptors
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.manifests.kinds import controllers_named


def test_an_alias_is_accepted_if_its_controller_is_implemented():
    for name, descriptor in new_controller_descriptors().items():
        for alias in descriptor.aliases:
            if descriptor.constructor:
                assert controllers_named([alias, name]) == [name]
            else:
                with pytest.raises(BadInput, match=alias):
                    controllers_named([alias])


@pytest.mark.parametrize(
    ("controllers", "remaining"),
    [(["replicaset", "garbagecollector"], 0), (["*", "-garbagecollector"], 2)],
)
def test_an_alias_enables_or_excludes_its_controller(controllers, remaining):
    with Cluster(controllers=controllers) as cluster:
        cluster.apply(workload("ReplicaSet", "web", replicas=2))
        cluster.run_for(5)
        cluster.delete("replicaset/web")
        cluster.run_for(60)
        assert len(cluster.read_all("pods")) == remaining


def test_a_custom_controller_keeps_a_name_that_is_also_an_alias():
    register_controller("podgc-controller", lambda context: None)
    try:
        assert controllers_named(["podgc"]) == ["podgc-controller"]
    finally:
        unregister_controller("podgc-controller")
