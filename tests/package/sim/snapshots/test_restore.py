"""What a living cluster printed goes on where it was."""

from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api.apps import (
    ControllerRevision,
    DaemonSet,
    Deployment,
    ReplicaSet,
    StatefulSet,
)
from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.codec.serial import encode, to_wire
from kcm_lite.api.codec.yaml import dump, load_documents
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.manifests.reading import read_manifest
from kcm_lite.sim.scenario.run import Run, run_scenario
from kcm_lite.trace import ApiWrite
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input
from kcm_lite.whatif.results import export_notes
from tests.support.manifests import daemon_set, deployment, stateful_set

JOB: dict[str, Any] = {
    "apiVersion": "batch/v1",
    "kind": "Job",
    "metadata": {"name": "report"},
    "spec": {
        "completions": 4,
        "parallelism": 2,
        "template": {
            "spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a:1"}]}
        },
    },
}


def exported(seconds: float) -> dict[str, Any]:
    """Return what ``kubectl get -o yaml`` prints of a cluster after some time."""
    profile = {"overrides": [{"match": {"owner": "Job"}, "exit": {"after": 5}}]}
    cluster = Cluster(profile=profile)
    cluster.apply([deployment(replicas=2), JOB])
    cluster.run_for(seconds)
    kinds = (Pod, Job, ReplicaSet, Deployment)
    items = [encode(obj) for kind in kinds for obj in cluster.objects(kind)]
    return {"apiVersion": "v1", "kind": "List", "items": items}


def again(tmp_path: Path, export: dict[str, Any]) -> Run:
    file = tmp_path / "live.yaml"
    file.write_text(dump(export))
    return run_scenario(read_input(Options((str(file),))))


def test_what_is_finished_stays_so(tmp_path: Path) -> None:
    export = exported(60)
    run = again(tmp_path, export)
    (job,) = run.cluster.objects(Job)
    assert is_job_finished(job) and job.status.succeeded == 4
    before = {item["metadata"]["name"] for item in export["items"] if item["kind"] != "Job"}
    ended = {i["metadata"]["name"] for i in export["items"] if i["metadata"]["name"][:3] == "rep"}
    kinds = (Pod, ReplicaSet, Deployment)
    after = {obj.metadata.name for kind in kinds for obj in run.cluster.objects(kind)}
    assert after == before - ended  # no second rollout, and no other pods
    assert run.scenario.notes == ("skipped 4 finished pods",)


def test_a_job_goes_on_where_it_was(tmp_path: Path) -> None:
    run = again(tmp_path, exported(9))  # the first two pods have succeeded, the next two run
    (job,) = run.cluster.objects(Job)
    assert is_job_finished(job) and job.status.succeeded == 4
    assert len(run.cluster.objects(Pod)) == 2 + 2


def test_only_the_selector_that_a_server_made_is_made_anew() -> None:
    live = next(item for item in exported(1)["items"] if item["kind"] == "Job")
    assert isinstance(read_manifest(live, namespace="default"), Job)
    del live["metadata"]["uid"]  # now it could be anything
    with pytest.raises(BadInput, match="`selector` not auto-generated"):
        read_manifest(live, namespace="default")


# ---- StatefulSets and DaemonSets: whose pods are of the present template


def sets(*, revisions: bool = True) -> list[dict[str, Any]]:
    """Return what an older cluster prints of a StatefulSet and a DaemonSet.

    The names of its revisions are not those that the same templates would have here.
    """
    cluster = Cluster(2)
    cluster.apply([stateful_set(2), daemon_set()])
    cluster.run_for(30)
    kinds: list[type[Object]] = [Pod, StatefulSet, DaemonSet]
    kinds += [ControllerRevision] if revisions else []
    text = dump({"items": [encode(obj) for kind in kinds for obj in cluster.objects(kind)]})
    (sts,) = cluster.objects(StatefulSet)
    text = text.replace(sts.status.update_revision, "db-7f6d8c9b5")
    text = text.replace("node-1", "ip-10-0-0-1").replace("node-2", "ip-10-0-0-2")
    (document,) = load_documents(text)
    items: list[dict[str, Any]] = to_wire(document.raw["items"])
    return items


def born(run: Run) -> list[str]:
    """Return the pods that controllers have created, by their owners' kinds."""
    writes = run.cluster.trace.of(ApiWrite, verb="create", subresource="")
    made = [w.new for w in writes if isinstance(w.new, Pod) and w.agent != "user"]
    return [pod.metadata.owner_references[0].kind for pod in made]


@pytest.mark.parametrize("revisions", [True, False])
def test_sets_keep_their_pods_and_nodes(tmp_path: Path, revisions: bool) -> None:
    run = again(tmp_path, {"apiVersion": "v1", "kind": "List", "items": sets(revisions=revisions)})
    assert born(run) == []
    nodes = [node.metadata.name for node in run.cluster.objects(Node)]
    assert sorted(nodes) == ["ip-10-0-0-1", "ip-10-0-0-2"]  # a DaemonSet is on all of them


@pytest.mark.parametrize("revisions", [True, False])
def test_a_changed_template_is_rolled_out(tmp_path: Path, revisions: bool) -> None:
    items = sets(revisions=revisions)
    for item in items:
        if item["kind"] in ("StatefulSet", "DaemonSet"):
            item["spec"]["template"]["spec"]["containers"][0]["image"] = "new:2"
    run = again(tmp_path, {"apiVersion": "v1", "kind": "List", "items": items})
    assert sorted(born(run)) == 2 * ["DaemonSet"] + 2 * ["StatefulSet"]
    assert {p.spec.containers[0].image for p in run.cluster.objects(Pod)} == {"new:2"}
    assert not [w for w in run.cluster.trace.of(ApiWrite) if w.code == 422]


def test_there_are_other_nodes_beside_those_that_pods_name(tmp_path: Path) -> None:
    items = [item for item in sets() if item["kind"] != "DaemonSet"]
    items = [i for i in items if not i["metadata"]["name"].startswith("agent")]
    run = again(tmp_path, {"apiVersion": "v1", "kind": "List", "items": items})
    nodes = [node.metadata.name for node in run.cluster.objects(Node)]
    assert sorted(nodes) == ["ip-10-0-0-1", "ip-10-0-0-2", "node-3"]


# ---- pods that are down


def stuck(profile: dict[str, Any], state: dict[str, Any]) -> dict[str, Any]:
    """Return what a cluster prints in the middle of a rollout that hangs."""
    cluster = Cluster(
        profile={"overrides": [{"match": {"image": "bad:2"}, **profile}]},
    )
    cluster.apply(deployment(2, progressDeadlineSeconds=30))
    cluster.run_for(10)
    cluster.set_image("deployment/web", {"*": "bad:2"})
    cluster.run_for(60)
    kinds: list[type[Object]] = [Pod, ReplicaSet, Deployment]
    items = [encode(obj) for kind in kinds for obj in cluster.objects(kind)]
    for item in items:
        if item["kind"] == "Pod" and item["spec"]["containers"][0]["image"] == "bad:2" and state:
            item["status"]["containerStatuses"] = [{"name": "c", "state": {"waiting": state}}]
    return {"apiVersion": "v1", "kind": "List", "items": items}


@pytest.mark.parametrize(
    ("profile", "state", "told"),
    [
        ({"neverStart": True}, {"reason": "ImagePullBackOff"}, "was in ImagePullBackOff, so all"),
        ({"neverReady": True}, {"reason": "CrashLoopBackOff"}, "was in CrashLoopBackOff, so all"),
        ({"neverReady": True}, {}, "was not ready when the progress deadline expired, so all pods"),
    ],
)
def test_a_rollout_that_hangs_goes_on_hanging(
    tmp_path: Path, profile: dict[str, Any], state: dict[str, Any], told: str
) -> None:
    export = stuck(profile, state)
    run = again(tmp_path, export)
    assert [told in line for line in run.scenario.notes] == [True]
    (web,) = run.cluster.objects(Deployment)
    assert (web.status.updated_replicas, web.status.ready_replicas) == (1, 2)
    run.cluster.rollout.undo("deployment/web")
    run.cluster.run_for(30)
    assert run.cluster.object("deployment/web").status.ready_replicas == 2


def test_a_pod_that_has_just_begun_comes_up(tmp_path: Path) -> None:
    export = stuck({"neverStart": True}, {"reason": "ContainerCreating"})
    (web,) = again(tmp_path, export).cluster.objects(Deployment)
    assert (web.status.updated_replicas, web.status.ready_replicas) == (2, 2)


def test_a_job_that_fails_goes_on_failing(tmp_path: Path) -> None:
    cluster = Cluster(profile={"exit": {"after": 5, "code": 3}})
    cluster.apply({**JOB, "spec": {**JOB["spec"], "backoffLimit": 3, "completions": 1}})
    cluster.run_for(30)
    items = [encode(obj) for obj in (*cluster.objects(Pod), *cluster.objects(Job))]
    run = again(tmp_path, {"apiVersion": "v1", "kind": "List", "items": items})
    (job,) = run.cluster.objects(Job)
    assert is_job_finished(job) and (job.status.succeeded, job.status.failed) == (0, 4)
    assert "failed with exit code 3, so new pods are assumed to fail too" in " ".join(
        run.scenario.notes
    )


def test_a_deployment_without_its_pods_asks_for_them(tmp_path: Path) -> None:
    export = stuck({"neverReady": True}, {})
    export["items"] = [item for item in export["items"] if item["kind"] == "Deployment"]
    (line,) = export_notes(again(tmp_path, export))
    assert "2 of 2 pods ready in an unfinished rollout" in line and "export its pods too" in line
