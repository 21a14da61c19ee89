"""What the command line says of pods without a node, and how it describes nodes."""

import json
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.api.core import Node
from kcm_lite.cli import main
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.parse import parse_scenario
from kcm_lite.sim.scenario.run import run_scenario
from tests.support.manifests import pod_with
from tests.support.simulate import simulate

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      SPEC
      containers: [{name: web, image: "app:1", resources: {requests: {cpu: "3", memory: 1Gi}}}]
"""


def say(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, spec: str, *options: str, nodes: str = ""
) -> list[str]:
    """Return what is printed after the workload's answer."""
    path = tmp_path / "web.yaml"
    path.write_text(WEB.replace("SPEC", spec) + (f"---\n{nodes}" if nodes else ""))
    assert main(["simulate", str(path), *options]) == 0
    lines = capsys.readouterr().out.splitlines()
    first = next(
        (i for i, line in enumerate(lines) if line.startswith("cannot schedule")), len(lines)
    )
    return lines[first:]


def test_a_label_that_no_node_has_is_named(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    spec = "nodeSelector: {disktype: ssd, kubernetes.io/os: linux}"
    head, hint = say(capsys, tmp_path, spec)
    assert head.endswith(
        "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector."
    )
    assert hint == (
        "  no node has the label disktype=ssd; add it to all nodes with --node-label disktype=ssd"
    )
    assert say(capsys, tmp_path, spec, "--node-label", "disktype=ssd") == []


def test_sizes_are_told_when_they_decide(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    assert say(capsys, tmp_path, "") == [], "a plain node has enough"
    head, hint = say(capsys, tmp_path, "", "--node-cpu", "4", "--nodes", "1")
    assert head.startswith("cannot schedule 1 pod") and head.endswith("1 Insufficient cpu.")
    assert hint == (
        "  each pod requests cpu 3, each node has cpu 4 "
        "(change this with --node-cpu or Node manifests)"
    )


APART = (
    "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
    "[{topologyKey: KEY, labelSelector: {matchLabels: {app: web}}}]}}"
)


@pytest.mark.parametrize(
    ("key", "hint"),
    [
        (
            "topology.kubernetes.io/zone",
            "all nodes have the same topology.kubernetes.io/zone; vary it with --node-label "
            "topology.kubernetes.io/zone=a,b,c",
        ),
        ("kubernetes.io/hostname", ""),
    ],
)
def test_places_that_are_one(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, key: str, hint: str
) -> None:
    spec = APART.replace("KEY", key)
    said = say(capsys, tmp_path, spec)
    assert said[1:] == ([f"  {hint}"] if hint else [])
    assert bool(said) is bool(hint)
    assert say(capsys, tmp_path, spec, "--node-label", f"{key}=a,b,c") == []


@pytest.mark.slow
def test_a_node_that_only_the_manifest_knows(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    (line,) = say(capsys, tmp_path, "nodeName: worker-7")
    assert line.endswith("spec.nodeName refers to node worker-7, which does not exist")


NODES = """
apiVersion: v1
kind: Node
metadata: {name: big, labels: {disktype: ssd}}
status: {capacity: {cpu: "8", memory: 16Gi}}
---
apiVersion: v1
kind: Node
metadata: {name: gpu}
spec: {taints: [{key: gpu, value: "yes", effect: NoSchedule}]}
"""


def test_manifests_of_nodes_are_the_cluster(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    target = tmp_path / "run.json"
    assert say(capsys, tmp_path, "", "--json", str(target), nodes=NODES) == []
    run = json.loads(target.read_text())
    pods = [o["spec"]["nodeName"] for o in run["objects"] if o["kind"] == "Pod"]
    assert pods == ["big", "big"] and run["unplaced"] == []
    spec = "nodeSelector: {kubernetes.io/hostname: gpu}"
    head, hint = say(capsys, tmp_path, spec, nodes=NODES)
    assert head.startswith("cannot schedule 2 pods") and "0/2 nodes are available" in head
    assert hint == "  no toleration for the taint gpu=yes:NoSchedule on gpu"


def test_nodes_beside_those_of_the_manifests(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    spec = "nodeSelector: {kubernetes.io/hostname: node-2}"
    assert say(capsys, tmp_path, spec, "--nodes", "2", nodes=NODES) == []


def test_a_full_node_is_told(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    path = tmp_path / "rs.yaml"
    text = WEB.replace("SPEC", "").replace("replicas: 2", "replicas: 112").replace('cpu: "3"', "")
    path.write_text(text.replace("{, ", "{").replace("1Gi", "1Mi"))
    assert main(["simulate", str(path), "--nodes", "1"]) == 0
    assert "node-1 runs 112 pods; the kubelet's default limit is 110" in capsys.readouterr().out
    assert main(["simulate", str(path), "--nodes", "1", "--node-pods", "110"]) == 0
    assert "cannot schedule 2 pods" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("option", "value", "want"),
    [
        ("--node-cpu", "many", 'got "many", want a quantity such as 4, 500m or 8Gi'),
        ("--node-memory", "-1Gi", 'got "-1Gi", want a quantity'),
        ("--node-label", "disktype", 'got "disktype", want KEY=VALUE or KEY=VALUE,VALUE,...'),
        ("--node-label", "a b=c", 'got "a b=c", want KEY=VALUE'),
    ],
)
def test_what_nodes_cannot_have(
    capsys: pytest.CaptureFixture[str], option: str, value: str, want: str
) -> None:
    with pytest.raises(SystemExit) as caught:
        main(["simulate", "-", f"{option}={value}"])
    assert caught.value.code == 2
    assert want in capsys.readouterr().err


def scenario(node: str) -> Any:
    (document,) = load_documents(f"{{id: a, until: 5, nodes: 3, objects: [], node: {node}}}")
    return parse_scenario(document)


def test_a_scenario_says_what_nodes_have() -> None:
    shape = (
        "{allocatable: {cpu: 4, example.com/gpu: 1}, labels: {zone: [a, b], disk: ssd}, "
        "taints: [{key: k, effect: NoSchedule}]}"
    )
    nodes = run_scenario(scenario(shape)).cluster.objects(Node)
    assert [n.metadata.labels["zone"] for n in nodes] == ["a", "b", "a"]
    assert {n.metadata.labels["disk"] for n in nodes} == {"ssd"}
    assert all(n.spec.taints[0].key == "k" for n in nodes)
    has = nodes[0].status.allocatable
    assert (has["cpu"], has["example.com/gpu"], has["memory"]) == ("4", "1", "256Gi")


@pytest.mark.parametrize(
    ("shape", "want"),
    [
        ("{allocatable: {cpu: lots}}", "node.allocatable.cpu: got"),
        ("{labels: {zone: 1}}", "node.labels.zone: got 1, want a string"),
        ("{labels: {zone: [a b]}}", "node.labels.zone: got"),
        ("{size: 3}", "node.size"),
        ("{taints: [{key: k}]}", "node.taints[0].effect: the required key"),
    ],
)
def test_a_scenario_that_describes_no_node(shape: str, want: str) -> None:
    with pytest.raises(BadInput) as caught:
        scenario(shape)
    assert want in "\n".join(caught.value.lines())


def test_a_node_written_by_hand_is_registered() -> None:
    cluster = Cluster(0)
    cluster.apply("{apiVersion: v1, kind: Node, metadata: {name: mine, labels: {a: b}}}")
    cluster.run_for(1)
    node = cluster.object("node/mine")
    assert node.metadata.labels["a"] == "b"
    assert node.metadata.labels["kubernetes.io/hostname"] == "mine"
    assert node.status.allocatable["pods"] == "110"
    assert [c.status for c in node.status.conditions if c.type == "Ready"] == ["True"]


@pytest.mark.usefixtures("in_tmp_path")
def test_node_options_apply_to_generated_nodes_and_an_empty_file_is_overwritten():
    Path("out.json").touch()
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "own"}}
    report = simulate(
        [node, pod_with(restartPolicy="Never")], "--nodes=1", "--node-label=disk=ssd", "--until=1"
    )
    generated = report.object("Node", "node-1")
    assert generated["status"]["allocatable"]["pods"] == "1M"
    assert "disk" in generated["metadata"]["labels"]
    assert "disk" not in report.object("Node", "own")["metadata"].get("labels", {})
