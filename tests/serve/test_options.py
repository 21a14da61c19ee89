"""What ``kcm-lite serve`` makes of its command line."""

from __future__ import annotations

from pathlib import Path

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.cli import main, parser
from kcm_lite.cli._serve import controllers_of, scenario_of
from kcm_lite.controllers._setup.builtin import ALL_BUILDS
from kcm_lite.sim.scenario.run import cluster_of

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
