"""A workload that is not finished names what holds it up, as it is at the end of the run."""

import json
from pathlib import Path
from typing import Any

import pytest

from kcm_lite import Cluster
from kcm_lite.api.core import Pod
from kcm_lite.sim.diagnosis.blockers import (
    FinalState,
    blockers_of,
    describe_pods,
    unschedulable_pods,
)
from kcm_lite.whatif.results import verdicts
from tests.support.manifests import daemon_set, deployment, job, replica_set, stateful_set
from tests.support.sim import run

SELECTED = {"nodeSelector": {"disk": "ssd"}}


def with_pods(raw: dict[str, Any], **spec: Any) -> dict[str, Any]:
    """Return a workload whose pods have these fields, too."""
    raw["spec"]["template"]["spec"].update(spec)
    return raw


def quota(pods: int) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": {"name": "few"},
        "spec": {"hard": {"pods": str(pods)}},
    }


DEAD = {"faults": [{"fault": "nodeDeath", "at": 10, "node": 1}], "nodes": 1}
SCALED = {"actions": [{"at": 5, "do": "scale", "kind": "Deployment", "name": "web", "replicas": 1}]}
NEW = {"do": "setImage", "kind": "Deployment", "name": "web", "image": "app:2"}


@pytest.mark.parametrize(
    ("objects", "more", "told"),
    [
        ([deployment(0)], SCALED | {"kubelet": {"neverStart": True}}, "image app:1 (web-"),
        ([deployment(1)], {"kubelet": {"neverReady": True}}, "1 pod running but not ready (web-"),
        ([with_pods(deployment(1), **SELECTED)], {}, "1 pod not scheduled: 0/3 nodes are avail"),
        ([quota(1), replica_set(2)], {}, "exceeded quota: few, requested: pods=1, used: pods=1"),
        ([quota(1), job(parallelism=2, completions=2)], {}, "exceeded quota: few, requested: pods"),
        (
            [deployment(1, strategy={"type": "Recreate"})],
            DEAD | {"actions": [{"at": 400, **NEW}], "until": 500},
            "1 old pod being deleted on node-1, which is unreachable (web-",
        ),
        (
            [stateful_set(1)],
            DEAD | {"until": 500, "nodes": 2},
            "1 pod being deleted on node-1, which is unreachable (db-0)",
        ),
        (
            [daemon_set()],
            DEAD
            | {"until": 500, "nodes": 2}
            | {"actions": [{"at": 200, **NEW, "kind": "DaemonSet", "name": "agent"}]},
            "1 pod being deleted on node-1, which is unreachable (agent-",
        ),
        (
            [job(backoffLimit=6)],
            {"kubelet": {"exit": {"after": 1, "code": 1}}, "until": 45},
            "in backoff after 3 failures in a row",
        ),
        (
            [deployment(2, minReadySeconds=50)],
            {},
            "2 pods ready but waiting for minReadySeconds (web-",
        ),
        (
            [deployment(2)],
            {"faults": [{"fault": "crashManager", "at": 0, "restartAfter": None}]},
            "the controller manager is no longer running",
        ),
    ],
)
def test_what_holds_a_workload_up_is_named(
    objects: list[Any], more: dict[str, Any], told: str
) -> None:
    done = run(**{"objects": objects, "until": 30, **more})
    (answer,) = verdicts(done)
    text = "\n".join(answer.lines())
    assert told in text and told in " ".join(answer.data["heldUpBy"])
    assert "successfully progressed" not in text


def test_a_replica_set_that_was_scaled_first_stalls_the_rollout():
    cluster = Cluster()
    cluster.apply(deployment(3))
    cluster.run_for(10)
    cluster.manager.kill()
    (row,) = cluster.get("replicasets")
    cluster.scale(f"replicaset/{row['NAME']}", 2)
    cluster.apply(deployment(2, image="app:2"))
    cluster.manager.start()
    cluster.run_for(60)
    final = FinalState(cluster)
    (cause,) = blockers_of(final, cluster.object("deployment/web"))
    assert cause.endswith("already has 2 replicas; change spec.replicas again")
    assert describe_pods(final, cluster.objects(Pod))[0].startswith("2 pods running and ready")
    cluster.scale("deployment/web", 3)
    cluster.run_for(60)
    assert cluster.object("deployment/web").status.updated_replicas == 3


def test_json_says_the_same(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    from kcm_lite.cli import main

    path = tmp_path / "web.json"
    path.write_text(json.dumps(with_pods(replica_set(1), **SELECTED)))
    assert main(["simulate", str(path), "--json", "-"]) == 0
    data = json.loads(capsys.readouterr().out)
    assert data["verdicts"][0]["heldUpBy"][0].startswith("1 pod not scheduled: 0/3 nodes are")


def test_a_name_in_the_schedulers_message_is_not_mistaken_for_a_reason():
    claim = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "taint"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    }
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "taint"}}]
    taints = [{"key": "gpu", "effect": "NoSchedule"}]
    done = run(
        objects=[with_pods(deployment(1), volumes=volumes)],
        actions=[
            {"at": 0, "do": "taintNode", "node": 1, "taints": taints},
            {"at": 100, "do": "create", "object": claim},
        ],
    )
    (group,) = unschedulable_pods(done.cluster)
    assert group.why.endswith('persistentvolumeclaim "taint" not found.')
    assert group.hints == ("create the PVC taint, or correct claimName in the volume data",)
