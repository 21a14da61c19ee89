"""What a run takes for granted or ignores is said, and only that."""

import json
from pathlib import Path
from typing import Any

import pytest

from kcm_lite import workload
from kcm_lite.cli import main
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.assumptions import assumption_lines, assumptions_of
from tests.support.manifests import deployment, pod_with, secret
from tests.support.simulate import container, pod_spec, simulate, upgrade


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


PROBE = {"httpGet": {"port": 80}}


@pytest.mark.parametrize(
    ("probes", "options", "granted"),
    [
        (["readiness", "liveness"], [], ["probes succeed"]),
        (["readiness"], ["--set-image", "app:2", "--fail-ready", "100%"], []),
        (["readiness", "liveness"], ["--fail-ready", "50%"], ["liveness probes succeed"]),
        (["startup"], ["--ready", "60s", "--until", "2m"], []),
        (["liveness"], ["--do", "failProbe, probe: liveness, for: 60, pick: newest"], []),
    ],
)
def test_no_probe_that_fails_is_assumed_to_succeed(probes, options, granted, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    made = container(deployment(2), **{f"{kind}Probe": PROBE for kind in probes})
    report = simulate([made], *options)
    assert report.data["assumed"]["granted"] == granted, report.err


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


def reading(name, manifest):
    return container(manifest, envFrom=[{"secretRef": {"name": name}}])


def test_the_assumptions_of_deleted_pods_are_listed(in_tmp_path):
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    scratch = {"volumeClaimTemplate": {"spec": claim | {"storageClassName": "fast"}}}
    job = reading("db", workload("Job", "work", command="true", ttlSecondsAfterFinished=0))
    job = pod_spec(job, serviceAccountName="runner", volumes=[{"name": "v", "ephemeral": scratch}])
    report = simulate([job])
    assert not [obj for obj in report.data["objects"] if obj["kind"] == "Pod"]
    missing = ["StorageClass/fast", "ServiceAccount/runner", "Secret/db"]
    assert report.data["assumed"]["missing"] == missing
    assert f"{', '.join(missing)} exist" in report.out


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
def test_the_assumptions_of_every_revision_are_listed(kind, in_tmp_path):
    old, new = (reading(name, workload("Deployment", "web") | {"kind": kind}) for name in "ab")
    assert upgrade([old], [new]).data["assumed"]["missing"] == ["Secret/a", "Secret/b"]
    report = upgrade([old], [new, secret("a"), secret("b")])
    assert report.data["assumed"]["missing"] == ["Secret/a"]


def test_an_object_that_was_deleted_with_its_pods_was_not_assumed(in_tmp_path):
    def in_shop(raw):
        return raw | {"metadata": raw["metadata"] | {"namespace": "shop"}}

    web = pod_spec(reading("db", workload("Deployment", "web")), serviceAccountName="runner")
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "runner"}}
    shop = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
    manifests = [shop, *map(in_shop, (web, account, secret("db")))]
    report = simulate(manifests, "--do", "delete, kind: Namespace, name: shop")
    assert not [obj for obj in report.data["objects"] if obj["kind"] == "Pod"]
    assert report.data["assumed"]["missing"] == []
