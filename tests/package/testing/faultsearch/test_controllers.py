"""The search accepts the project's own controllers."""

import runpy
from pathlib import Path

import pytest

from kcm_lite.api.scheme import unregister
from kcm_lite.controllers.registry import unregister_controller
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.testing import assert_fault_tolerant
from tests.support.manifests import (
    daemon_set,
    deployment,
    job,
    manifest,
    pod,
    replica_set,
    service,
    stateful_set,
)
from tests.support.trials import chosen

pytestmark = pytest.mark.slow

FLEET = Path(__file__).parents[4] / "examples/fleet"
WORKLOADS = {
    "deployment": [
        lambda cluster: cluster.apply(deployment(1)),
        lambda cluster: cluster.set_image("deployment/web", {"*": "app:2"}),
    ],
    "replicaset": [
        lambda cluster: cluster.apply(replica_set(2)),
        lambda cluster: cluster.scale("replicaset/web", 1),
    ],
    "endpoints": [lambda cluster: cluster.apply([deployment(1), service()])],
    "job": [lambda cluster: cluster.apply(job(completions=2))],
}
PROFILE = {"exit": {"after": 5, "code": 0}}


@pytest.mark.parametrize("kind", chosen(WORKLOADS, usual=["deployment"]))
def test_the_full_controllers(kind):
    profile = PROFILE if kind == "job" else None
    summary = assert_fault_tolerant(kind, WORKLOADS[kind], profile=profile)
    assert summary.startswith("No fault changed the outcome") and "Skipped" not in summary


def test_the_quota_controller():
    steps = [
        lambda cluster: cluster.apply(manifest("v1", "ResourceQuota", spec={"hard": {"pods": 5}})),
        lambda cluster: cluster.apply(pod()),
        lambda cluster: cluster.delete("pod/lone"),
    ]
    # If other controllers ran without this one, the simulated cluster would count usage itself.
    summary = assert_fault_tolerant("resourcequota", steps, controllers=[])
    assert summary.startswith("No fault changed the outcome") and "Skipped" not in summary


WITH_REVISIONS = {"statefulset": stateful_set(1, "web"), "daemonset": daemon_set("web")}


@pytest.mark.parametrize("kind", WITH_REVISIONS)
@pytest.mark.full
def test_a_stale_cache_gives_two_revisions_one_number_as_it_does_upstream(kind):
    steps = [
        lambda cluster: cluster.apply(WITH_REVISIONS[kind]),
        lambda cluster: cluster.set_image(f"{kind}/web", {"*": "app:2"}),
    ]
    with pytest.raises(AssertionError, match=r"^1 of \d+ faults") as failure:
        assert_fault_tolerant(kind, steps)
    assert "With a dropped watch of controllerrevisions" in str(failure.value)
    assert "revision=1, not 2" in str(failure.value)


@pytest.mark.parametrize("kind", chosen(["deployment", "job"], usual=["job"]))
def test_the_small_manager(kind):
    config = new_config()  # with leader election, so a restart has to wait for the Lease
    profile = PROFILE if kind == "job" else None
    summary = assert_fault_tolerant(lambda c: run(c, config), WORKLOADS[kind], profile=profile)
    assert "Watches without events, not tested: " in summary and "Skipped" not in summary


def test_the_fleet_example():
    example = runpy.run_path(str(FLEET / "controller.py"))
    example["register_fleet_kind"]()
    example["register_fleet_controller"](example["NAME"], example["reconcile"])
    steps = [
        FLEET / "web.yaml",
        lambda cluster: cluster.scale("fleet/web", 1),
        lambda cluster: cluster.delete("fleet/web"),
    ]
    try:
        summary = assert_fault_tolerant(
            example["NAME"], steps, setup=FLEET / "rbac.yaml", controllers=["garbage-collector"]
        )
    finally:
        unregister_controller(example["NAME"])
        unregister(example["Fleet"])
    assert "outages: 3" in summary
