"""StatefulSets and DaemonSets for people: verdicts, rollouts, what holds them up."""

from collections.abc import Iterator

import pytest

from kcm_lite import workload
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.workloads import workload_outcomes
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.report.verdicts import verdict_of
from tests.support.manifests import daemon_set, stateful_set
from tests.support.simulate import simulate_scenario

BROKEN = {"overrides": [{"match": {"image": "app:bad"}, "neverReady": True}]}


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    made = Cluster(profile=BROKEN, release=getattr(request, "param", "1.36"))
    made.apply([stateful_set(2), daemon_set()])
    made.run_for(10)
    yield made
    made.close()


REFS = pytest.mark.parametrize("ref", ["sts/db", "ds/agent"])


@REFS
@pytest.mark.parametrize("cluster", ["1.33", "1.36"], indirect=True)
def test_a_rollout_is_undone(cluster: Cluster, ref: str) -> None:
    assert verdict_of(cluster.object(ref)) == "complete"
    cluster.set_image(ref, {"*": "app:bad"})
    cluster.run_for(20)
    assert verdict_of(cluster.object(ref)) == "progressing"
    assert "aiting for" in cluster.rollout.status(ref)
    (answer,) = (answer for answer in workload_outcomes(cluster, 30) if answer.reason)
    assert "running but not ready" in answer.line
    assert cluster.rollout.undo(ref).endswith("rolled back")
    assert cluster.object(ref).spec.template.spec.containers[0].image == "app:1"
    cluster.run_for(20)
    lines = cluster.rollout.history(ref).splitlines()
    assert [line.split()[0] for line in lines[2:]] == ["2", "3"]
    assert "app:bad" in cluster.rollout.history(ref, revision=2)
    assert "skipped rollback" in cluster.rollout.undo(ref, to_revision=3)


@REFS
def test_what_kubectl_refuses(cluster: Cluster, ref: str) -> None:
    with pytest.raises(CommandError, match="unable to find specified revision 9 in history"):
        cluster.rollout.undo(ref, to_revision=9)
    with pytest.raises(CommandError, match="no last revision to roll back to"):
        cluster.rollout.undo(ref)
    with pytest.raises(CommandError, match="unable to find the specified revision"):
        cluster.rollout.history(ref, revision=9)
    strategy = {"type": "OnDelete", "rollingUpdate": None}
    cluster.patch(ref, {"spec": {"updateStrategy": strategy}})
    with pytest.raises(CommandError, match="only available for RollingUpdate strategy type"):
        cluster.rollout.status(ref)


def test_a_status_says_how_far_it_is(cluster: Cluster) -> None:
    seen: list[str] = []
    for ref in ("sts/db", "ds/agent"):
        cluster.rollout.restart(ref)
        for _ in range(100):
            text = cluster.rollout.status(ref)
            if text not in seen[-1:]:
                seen.append(text)
            cluster.run_for(0.2)
    assert seen[0] == "Waiting for statefulset spec update to be observed..."
    assert "Waiting for 1 pods to be ready..." in seen
    assert "partitioned roll out complete: 2 new pods have been updated..." in seen
    assert seen[-1] == 'daemon set "agent" successfully rolled out'


def test_tables(cluster: Cluster) -> None:
    assert cluster.get("sts").rows[0][:2] == ("db", "2/2")
    assert cluster.get("ds").rows[0][:7] == ("agent", "3", "3", "3", "3", "3", "<none>")
    owners = {row["CONTROLLER"] for row in cluster.get("controllerrevisions")}
    assert owners == {"statefulset.apps/db", "daemonset.apps/agent"}


@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize("strategy", [{"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}}])
def test_a_restart_can_be_complete_without_replacing_a_pod(strategy):
    report = simulate_scenario(
        workload("StatefulSet", "db", replicas=1, updateStrategy=strategy),
        actions=[{"at": 5, "do": "restart", "kind": "StatefulSet", "name": "db"}],
        expect=[{"object": "StatefulSet/db", "verdict": "complete"}],
    )
    status = report.object("StatefulSet", "db")["status"]
    assert status["currentRevision"] != status["updateRevision"]
    assert report.data["ok"]
