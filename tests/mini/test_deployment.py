"""Details of the small Deployment controller. `test_chapters.py` has the chapter's rules."""

import pytest

from kcm_lite.notebook import workload

WEB = "deployment/web"


@pytest.fixture
def deploy(start):
    """Return a function that starts a sandbox, and runs it for a minute with ``app:1``."""

    def deploy(replicas, pods=None, **spec):
        sandbox = start(workload("Deployment", "web", replicas=replicas, **spec), pods=pods)
        sandbox.run_for(60)
        return sandbox

    return deploy


def roll_out(sandbox, *images, seconds=60):
    for image in images:
        sandbox.set_image(WEB, {"app": image})
        sandbox.run_for(seconds)


def by_image(sandbox):
    sets = sandbox.read_all("rs")
    return {rs["spec"]["template"]["spec"]["containers"][0]["image"]: rs for rs in sets}


def sizes(sandbox):
    return {image: rs["spec"]["replicas"] for image, rs in by_image(sandbox).items()}


def test_scaling_during_a_rollout_reports_that_it_is_not_proportional(deploy):
    sandbox = deploy(1)
    roll_out(sandbox, "app:broken")
    assert sandbox.read_all("events") == []
    sandbox.scale(WEB, 8)
    sandbox.run_for(10)
    assert [event["reason"] for event in sandbox.read_all("events")] == ["Unsupported"]


def test_a_replica_set_that_still_has_pods_is_not_pruned(deploy):
    sandbox = deploy(2, revisionHistoryLimit=0)
    sandbox.rollout.pause(WEB)
    roll_out(sandbox, "app:2")
    sandbox.scale("rs/" + by_image(sandbox)["app:1"]["metadata"]["name"], 0)
    sandbox.run_for(10)
    assert sizes(sandbox) == {"app:1": 2}
