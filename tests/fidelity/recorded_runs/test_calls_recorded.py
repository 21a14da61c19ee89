"""The trees of `follow_calls`, compared with the calls that kube-controller-manager made."""

import json

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.notebook import follow_calls
from kcm_lite.notebook.calls.names import go_functions
from kcm_lite.sim import Cluster
from kcm_lite.sim.manager.replicas import Replicas, manager_config
from tests.support.tools import ROOT

STORIES = {
    path.stem: json.loads(path.read_bytes())
    for path in sorted((ROOT / "tests/data/calls").glob("*.json"))
}
NOT_LOGGED = ("staging/", "pkg/controller/util/", "cmd/kube-controller-manager/app/config/")
WAITS_FOR_WORK = {"ReplicaSetController.Run", "DeploymentController.Run", "Controller.Run"}
CHAINS = {
    "startup": "Run leaderElectAndRun BuildControllers BuildController newReplicaSetController "
    "NewReplicaSetController NewBaseController",
    "pod-deleted": "syncReplicaSet manageReplicas slowStartBatch CreatePods "
    "CreatePodsWithGenerateName createPods",
    "scale-up": "addPod CreationObserved LowerExpectations",
    "scale-down": "syncReplicaSet manageReplicas getPodsToDelete "
    "getPodsRankedByRelatedPodsOnSameNode",
    "job-completes": "syncJob getPodsForJob ClaimPods ClaimObject",
    "job-fails": "syncJob trackJobStatusAndRemoveFinalizers removeTrackingFinalizerFromPods "
    "PatchPod",
    "image-changes": "syncDeployment rolloutRolling reconcileOldReplicaSets scaleReplicaSet",
}
"""A chain of calls that each story must show."""


def replay(story):
    if "flags" in story:
        cluster = Cluster(controllers=[])
        with follow_calls(cluster, show=False) as calls:
            Replicas(cluster, 1, config=manager_config(*story["flags"]))
            cluster.run_for(3)
        return calls.rows
    cluster = Cluster(controllers=["replicaset", "deployment", "job"])
    cluster.apply(story["before"])
    cluster.run_for(10)
    ((action, body),) = story["action"].items()
    with follow_calls(cluster, show=False) as calls:
        if action == "create":
            cluster.apply(body)
        elif action == "patch":
            cluster.patch(f"{story['before'][0]['kind']}/web", body)
        else:
            assert action == "deleteOnePod"
            cluster.delete(f"pod/{cluster.objects(Pod)[0].metadata.name}")
        cluster.run_for(story["seconds"])
    return calls.rows


def our_paths(rows):
    """Return each call's path from its root, as (file, name) pairs."""
    paths, path = set(), ()
    for row in rows:
        path = (*path[: row["depth"]], (row["file"], row["name"]))
        paths.add(path)
    return paths


def recorded_paths(calls, above=()):
    for name, *inner in calls:
        file, _, function = name.partition(":")
        path = (*above, (file, function.rpartition(".")[2]))
        yield path
        yield from recorded_paths(inner, path)


def is_within(ours, theirs):
    """Whether two paths have the same ends, and ours only omits calls in between."""
    rest = iter(theirs)
    return (ours[0], ours[-1]) == (theirs[0], theirs[-1]) and all(call in rest for call in ours)


def without_unlogged(path):
    waiting = {(row.file, row.name) for row in go_functions() if row.full_name in WAITS_FOR_WORK}
    return tuple(
        call for call in path if not call[0].startswith(NOT_LOGGED) and call not in waiting
    )


@pytest.mark.parametrize("name", STORIES)
def test_a_call_is_inside_another_only_if_it_is_upstream(name):
    ours, theirs = our_paths(replay(STORIES[name])), set(recorded_paths(STORIES[name]["calls"]))
    logged = set(filter(None, map(without_unlogged, ours)))
    wrong = [path for path in logged if not any(is_within(path, other) for other in theirs)]
    assert sorted(" > ".join(function for _, function in path) for path in wrong) == []
    assert CHAINS[name].split() in [[function for _, function in path] for path in ours]


def test_the_comparison_notices_a_call_in_the_wrong_place():
    theirs = set(recorded_paths(STORIES["pod-deleted"]["calls"]))
    (path,) = [path for path in theirs if path[-1][1] == "slowStartBatch"]
    sync, manage, batch = path
    assert is_within((sync, batch), path)
    assert not any(is_within((sync, batch, manage), other) for other in theirs)
    assert not any(is_within((manage, batch), other) for other in theirs)
