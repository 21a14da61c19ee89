"""What a run takes for granted or ignores is said, and only that."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.cli import main
from kcm_lite.sim._analysis.assumptions import assumption_lines, assumptions_of
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import pod_with


@pytest.mark.parametrize(
    ("made", "line"),
    [
        (pod_with(), []),
        (pod_with({"livenessProbe": {"tcpSocket": {"port": 1}}}), ["assumed: probes succeed"]),
        (
            pod_with({"envFrom": [{"secretRef": {"name": "db"}}]}, priorityClassName="high"),
            ["assumed: PriorityClass/high, Secret/db exist"],
        ),
        (pod_with(serviceAccountName="deployer"), ["assumed: ServiceAccount/deployer exists"]),
        (pod_with(serviceAccountName="default"), []),
        (
            pod_with(
                initContainers=[
                    {"name": "i", "image": "a", "envFrom": [{"secretRef": {"name": "db"}}]}
                ]
            ),
            ["assumed: Secret/db exists"],
        ),
        (pod_with({"envFrom": [{"secretRef": {"name": "db", "optional": True}}]}), []),
        (
            pod_with(schedulerName="volcano"),
            ["ignored: the scheduler volcano (its pods stay Pending)"],
        ),
        (pod_with(volumes=[{"name": "v", "emptyDir": {}}]), []),
        (
            pod_with(
                {"volumeMounts": [{"name": n, "mountPath": f"/{n}"} for n in "vwx"]},
                volumes=[
                    {"name": "v", "persistentVolumeClaim": {"claimName": "data"}},
                    {"name": "w", "configMap": {"name": "a"}},
                    {"name": "x", "secret": {"secretName": "b"}},
                ],
            ),
            [
                "assumed: volume claims are bound, PersistentVolumeClaim/data, ConfigMap/a, "
                "Secret/b exist"
            ],
        ),
    ],
)
def test_what_is_assumed(made: dict[str, Any], line: list[str]) -> None:
    cluster = Cluster(1)
    cluster.apply(made)
    cluster.run_for(2)
    assert assumption_lines(cluster) == line


def test_what_the_manifests_hold_is_not_assumed() -> None:
    cluster = Cluster(1)
    for kind, name in (("ConfigMap", "a"), ("Secret", "b"), ("ServiceAccount", "c")):
        cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}})
    priority = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "value": 1}
    cluster.apply({**priority, "metadata": {"name": "d"}})
    sources = [{"configMapRef": {"name": "a"}}, {"secretRef": {"name": "b"}}]
    cluster.apply(pod_with({"envFrom": sources}, serviceAccountName="c", priorityClassName="d"))
    assert assumptions_of(cluster)["missing"] == []


def test_the_report_and_the_data_say_it(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    path, data = tmp_path / "pod.json", tmp_path / "run.json"
    path.write_text(json.dumps(pod_with(schedulerName="mine")))
    assert main(["simulate", str(path), "--json", str(data)]) == 0
    ignored, out = "the scheduler mine (its pods stay Pending)", capsys.readouterr().out
    assert f"\nignored: {ignored}\n" in out
    assert 'waiting for the scheduler "mine" (spec.schedulerName)' in out
    assert json.loads(data.read_text())["assumed"]["ignored"] == [ignored]
