"""A controller that is built on demand costs a simulation nothing until it has work."""

from dataclasses import replace

import pytest

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.controllers.registry import register_controller, unregister_controller
from kcm_lite.reconcile.lazy import LazyBuild, Trigger
from kcm_lite.reconcile.loop import ControlLoop
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import manifest

BUILT = []


def build(context):
    loop = ControlLoop(context, "late-controller")
    loop.on_start(lambda: BUILT.append(context))
    return loop.run


@pytest.fixture
def cluster():
    wanted = Trigger("v1", "ConfigMap", lambda obj: obj.metadata.name == "wanted")
    lazy = LazyBuild(f"{__name__}:build", wanted, Trigger("v1", "Secret"))
    register_controller("late-controller", lazy)
    BUILT.clear()
    made = Cluster()
    yield made
    made.close()
    unregister_controller("late-controller")


@pytest.mark.parametrize("kind", ["ConfigMap", "Secret"])
def test_it_is_built_once_when_a_trigger_appears(cluster, kind):
    cluster.apply(manifest("v1", "ConfigMap", "other"))
    cluster.apply(manifest("scheduling.k8s.io/v1", "PriorityClass", "high", value=1))
    cluster.run_for(5)
    assert not BUILT
    cluster.apply(manifest("v1", kind, "wanted"))
    cluster.run_for(1)
    assert len(BUILT) == 1
    cluster.apply(manifest("v1", "Secret", "another"))
    cluster.run_for(1)
    assert len(BUILT) == 1


@pytest.mark.parametrize("kind", ["ConfigMap", "Secret"])
def test_a_restarted_manager_builds_it_again(cluster, kind):
    cluster.apply(manifest("v1", kind, "wanted"))
    cluster.run_for(1)
    cluster.manager.kill()
    cluster.manager.start()
    cluster.run_for(1)
    assert len(BUILT) == 2


def test_on_a_real_server_it_is_built_at_startup(cluster):
    cluster.apply(manifest("v1", "Secret", "wanted"))
    cluster.run_for(1)
    run = LazyBuild(f"{__name__}:build")(replace(BUILT[0], kinds=Kinds()))
    assert isinstance(run.__self__, ControlLoop)
