"""A volume that one node can have at a time holds up what the run lets pass: the report says so."""

from typing import Any

import pytest

from kcm_lite import Cluster
from kcm_lite.api.core import Pod
from kcm_lite.cli.report import report
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.sim.diagnosis.assumptions import multi_attach_warnings
from tests.support.manifests import deployment
from tests.support.sim import run
from tests.support.simulate import simulate
from tests.support.volumes import DISKS, wiki

NEW = {"at": 10, "do": "setImage", "kind": "Deployment", "name": "web", "image": "app:2"}


def claim(mode: str) -> dict[str, Any]:
    spec = {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}
    meta = {"name": "data"}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": meta, "spec": spec}


def using(replicas: int = 1, **spec: Any) -> dict[str, Any]:
    made = deployment(replicas, **spec)
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    made["spec"]["template"]["spec"]["volumes"] = [volume]
    return made


@pytest.mark.parametrize(
    ("objects", "nodes", "told"),
    [
        (
            [claim("ReadWriteOnce"), using()],
            2,
            "; use strategy: {type: Recreate} to terminate the old pod first",
        ),
        (
            [claim("ReadWriteOnce"), using(2)],
            2,
            "the new pod would be blocked (Multi-Attach error)",
        ),
        ([claim("ReadWriteOnce"), using(strategy={"type": "Recreate"})], 2, ""),
        ([claim("ReadWriteOnce"), using()], 1, ""),  # one node may have several such pods
        ([claim("ReadWriteMany"), using(2)], 2, ""),
        ([using(2)], 2, ""),  # nobody knows what claim it is
    ],
)
def test_a_claim_on_two_nodes_at_once(objects: list[Any], nodes: int, told: str) -> None:
    done = run(objects=objects, nodes=nodes, actions=[NEW], until=30)
    lines = multi_attach_warnings(done.cluster)
    assert len(lines) == bool(told)
    if told:
        assert lines[0].startswith("PVC data is ReadWriteOnce, but web-") and told in lines[0]
        assert lines[0] in "\n".join(report(done))


@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(("unavailable", "finished"), [(0, False), (1, True)])
def test_max_unavailable_frees_a_read_write_once_volume(unavailable, finished):
    deployment = wiki(strategy={"rollingUpdate": {"maxUnavailable": unavailable}})
    report = simulate(
        [DISKS, claim("ReadWriteOnce"), deployment], "--set-image=b", "--nodes=2", "--until=100"
    )
    assert (report.verdict("Deployment/wiki")["state"] == "finished") == finished
    assert finished or "Multi-Attach" in report.out


def test_deleting_the_old_pod_can_end_the_deadlock():
    with Cluster() as cluster:
        cluster.apply([DISKS, claim("ReadWriteOnce"), wiki()])
        cluster.run_for(20)
        (old,) = cluster.objects(Pod)
        cluster.patch(f"node/{old.spec.node_name}", {"spec": {"unschedulable": True}})
        cluster.set_image("deploy/wiki", "app:2")
        cluster.run_for(60)
        assert len(cluster.objects(Pod)) == 2
        cluster.delete(f"pod/{old.metadata.name}")
        cluster.run_for(100)
        (new,) = cluster.objects(Pod)
        assert is_pod_ready(new)
        assert new.spec.node_name != old.spec.node_name


def test_a_rolling_update_on_one_node_has_no_deadlock():
    with Cluster(nodes=1) as cluster:
        cluster.apply([DISKS, claim("ReadWriteOnce"), wiki()])
        cluster.run_for(20)
        cluster.set_image("deploy/wiki", "app:2")
        cluster.run_for(20)
        assert [pod.spec.containers[0].image for pod in cluster.objects(Pod)] == ["app:2"]
