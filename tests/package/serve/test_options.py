"""What ``kcm-lite serve`` makes of its command line."""

import json
from argparse import Namespace
from pathlib import Path

import pytest

from kcm_lite import workload
from kcm_lite.api.core import Pod
from kcm_lite.cli import main, parser
from kcm_lite.cli.serve import controllers_of, scenario_of
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.serve.command import begin
from kcm_lite.sim.scenario.run import cluster_of
from tests.support.library import first_pod_status
from tests.support.manifests import manifest, pod_with
from tests.support.simulate import save

JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: hello}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: busybox}]}}}
"""


def test_controllers_are_chosen_as_the_manager_does() -> None:
    assert controllers_of("*,bootstrapsigner,tokencleaner") == list(ALL_BUILDS)
    off = {"bootstrap-signer-controller", "token-cleaner-controller"}
    assert controllers_of("-*") == []
    assert controllers_of("job, replicaset-controller") == [
        "job-controller",
        "replicaset-controller",
    ]
    assert {*ALL_BUILDS} - {*controllers_of("*,-deployment")} == {"deployment-controller", *off}


@pytest.mark.parametrize(
    ("given", "told"), [("deploymnt", 'did you mean "deployment"'), ("", 'unknown controller ""')]
)
def test_a_controller_that_does_not_exist_is_named(
    given: str, told: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["serve", f"--controllers={given}"]) == 2
    assert told in capsys.readouterr().err


@pytest.mark.parametrize(
    ("scenario", "phase"),
    [
        (None, "Succeeded"),
        ("{id: faults, until: 1h, faults: [{fault: dropWatch, at: 3}]}", "Succeeded"),
        ("{id: slow, until: 1h, kubelet: {exit: {after: 5, code: 1}}}", "Failed"),
        ("{id: slow, until: 1h, kubelet: {readyAfter: 2}}", "Running"),
    ],
)
def test_pods_of_jobs_succeed_unless_a_scenario_says_what_pods_do(
    scenario: str | None, phase: str, tmp_path: Path
) -> None:
    options = []
    if scenario is not None:
        (tmp_path / "scenario.yaml").write_text(scenario)
        options = ["--scenario", str(tmp_path / "scenario.yaml")]
    cluster = cluster_of(scenario_of(parser().parse_args(["serve", *options])))
    cluster.apply(JOB)
    cluster.run_for(20)
    assert phase in [pod.status.phase for pod in cluster.objects(Pod)]


def test_a_number_can_have_a_sign_and_underscores():
    assert parser().parse_args(["serve", "--seed=1_000", "--nodes=+2"]).seed == 1000


@pytest.mark.usefixtures("in_tmp_path")
def test_any_kubelet_setting_replaces_the_assumptions():
    path = save("in.yaml", [{"id": "demo", "until": 1, "kubelet": {"initialRestartCount": 1}}])
    profile = scenario_of(parser().parse_args(["serve", "--scenario", path])).profile
    assert not first_pod_status(workload("Job", "report", backoffLimit=0), 1.5, profile=profile)[
        "containerStatuses"
    ][0]["ready"]
    assert (
        first_pod_status(workload("Job", "report", backoffLimit=0), 20, profile=profile)["phase"]
        == "Running"
    )


def served(*paths, scenario=None):
    """Return the cluster that `serve` would start, without its HTTP server."""
    return begin(
        scenario_of(Namespace(nodes=None, seed=None, release=None, paths=paths, scenario=scenario))
    )


@pytest.mark.parametrize(
    ("more", "phase"), [({"command": ["migrate"]}, "Succeeded"), ({}, "Running")]
)
def test_a_pod_finishes_only_if_every_container_has_a_command(more, phase):
    first = {"name": "first", "image": "app:1", "command": ["migrate"]}
    second = {"name": "second", "image": "app:1"} | more
    with served() as cluster:
        cluster.apply(pod_with(restartPolicy="Never", containers=[first, second]))
        cluster.run_for(30)
        assert cluster.object("pod/p").status.phase == phase


def test_a_class_named_standard_prevents_the_default(tmp_path):
    path = tmp_path / "class.json"
    path.write_text(
        json.dumps(manifest("storage.k8s.io/v1", "StorageClass", "standard", provisioner="a.b"))
    )
    with served(str(path)) as cluster:
        assert [each["provisioner"] for each in cluster.read_all("sc")] == ["a.b"]


@pytest.mark.parametrize(("settings", "ready"), [("", True), ("kubelet: {startAfter: 1.1}", False)])
def test_kubelet_settings_make_serve_wait_for_ready_after(tmp_path, settings, ready):
    path = tmp_path / "scenario.yaml"
    path.write_text(f"version: 2\nid: test\nuntil: 1h\n{settings}")
    with served(scenario=str(path)) as cluster:
        cluster.apply(pod_with())
        cluster.wait("pod/p", lambda web: web["status"]["phase"] == "Running")
        assert cluster.object("pod/p").status.container_statuses[0].ready is ready
