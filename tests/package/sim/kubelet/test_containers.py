"""Containers that end one by one, deadlines of pods, and probes that take their time."""

from typing import Any

import pytest

from kcm_lite import workload
from kcm_lite.api.core import Container, PodSpec
from kcm_lite.cli import main
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.workloads import workload_outcomes
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.kubelet.containers import helpers
from kcm_lite.sim.kubelet.probes import ready_time
from kcm_lite.sim.nodes.profile import parse_profile
from tests.support.library import first_pod_status
from tests.support.simulate import pod_spec

POD = """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  restartPolicy: %s
  %s
  containers: [{name: work, image: "app:1"}, {name: log, image: "app:1"}]
"""
JOB = workload("Job", "report", backoffLimit=0)


def run(seconds: float, *, policy: str = "Never", more: str = "", **profile: Any) -> Any:
    cluster = Cluster(profile=profile)
    cluster.apply(POD % (policy, more))
    cluster.run_for(seconds)
    return cluster.object("pod/p").status


def codes(status: Any) -> dict[str, int | None]:
    ended = {c.name: c.state.terminated for c in status.container_statuses}
    return {name: state and state.exit_code for name, state in ended.items()}


def test_a_pod_ends_with_its_last_container() -> None:
    exits = {"work": {"after": 5}, "log": {"after": 9, "code": 3}}
    status = run(8, exits=exits)
    assert (status.phase, codes(status)) == ("Running", {"work": 0, "log": None})
    assert [c.ready for c in status.container_statuses] == [False, True]
    assert next(c.status for c in status.conditions if c.type == "Ready") == "False"
    status = run(12, exits=exits)
    assert (status.phase, codes(status)) == ("Failed", {"work": 0, "log": 3})


def test_one_failed_container_fails_the_pod_although_the_last_succeeds() -> None:
    assert run(12, exits={"work": {"after": 5, "code": 1}, "log": {"after": 9}}).phase == "Failed"


def test_a_container_that_never_ends_keeps_the_pod() -> None:
    status = run(600, exit={"after": 5}, exits={"log": None})
    assert (status.phase, codes(status)) == ("Running", {"work": 0, "log": None})


def test_a_container_that_fails_is_restarted_alone() -> None:
    status = run(
        20,
        policy="OnFailure",
        exits={"work": {"after": 4, "code": 1}, "log": None},
        restarts=2,
        version=1,
    )
    assert [c.restart_count for c in status.container_statuses] == [2, 0]
    assert codes(status) == {"work": 0, "log": None}


def test_a_sidecar_ends_with_the_others() -> None:
    sidecar = "initContainers: [{name: s, image: a, restartPolicy: Always}, {name: i, image: a}]"
    status = run(3, more=sidecar, exit={"after": 5})
    assert [(c.name, c.ready, c.started) for c in status.init_container_statuses] == [
        ("s", True, True),
        ("i", True, False),
    ]
    status = run(9, more=sidecar, exit={"after": 5})
    assert status.phase == "Succeeded"
    assert all(c.state.terminated for c in status.init_container_statuses)


@pytest.mark.parametrize("more", [{}, {"neverStart": True}, {"terminationExitCode": 0}])
def test_a_pod_past_its_deadline_fails(more: dict[str, Any]) -> None:
    status = run(19.9, more="activeDeadlineSeconds: 20", **more)
    assert status.phase == ("Pending" if "neverStart" in more else "Running")
    status = run(20.1, more="activeDeadlineSeconds: 20", **more)
    assert (status.phase, status.reason) == ("Failed", "DeadlineExceeded")


def probed(readiness: dict[str, int] | None, startup: dict[str, int] | None = None) -> PodSpec:
    extra = {"readinessProbe": readiness, "startupProbe": startup}
    return PodSpec(containers=(Container(extra={k: v for k, v in extra.items() if v is not None}),))


@pytest.mark.parametrize(
    ("spec", "alone", "ready"),
    [
        (probed(None), 1, 1),
        (probed({}), 0, 0),  # asked at the start
        (probed({}), 1, 10),  # and again after a period
        (probed({"periodSeconds": 2}), 3, 4),
        (probed({"initialDelaySeconds": 30}), 1, 30),
        (probed({"initialDelaySeconds": 5, "periodSeconds": 3}), 1, 6),
        (probed({"periodSeconds": 5, "successThreshold": 3}), 1, 15),
        (probed({}, {"periodSeconds": 4}), 5, 8),  # ready as soon as it has started
        (probed({"initialDelaySeconds": 20}, {"periodSeconds": 4}), 5, 20),
        (probed(None, {"initialDelaySeconds": 7, "periodSeconds": 1}), 1, 7),
    ],
)
def test_a_pod_is_ready_when_its_probes_have_seen_it(
    spec: PodSpec, alone: float, ready: float
) -> None:
    assert ready_time(spec.containers[0], alone, alone) == ready


def test_a_probe_delays_a_pod() -> None:
    cluster = Cluster()
    probe = "{name: a, image: a, readinessProbe: {exec: {command: [a]}, initialDelaySeconds: 30}}"
    cluster.apply(
        f"{{apiVersion: v1, kind: Pod, metadata: {{name: p}}, spec: {{containers: [{probe}]}}}}"
    )
    cluster.run_until(30.9)
    assert not cluster.object("pod/p").status.container_statuses[0].ready
    cluster.run_until(31.1)
    assert cluster.object("pod/p").status.container_statuses[0].ready


SLOW = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: slow}
spec:
  selector: {matchLabels: {app: slow}}
  template:
    metadata: {labels: {app: slow}}
    spec: {containers: [{name: java, image: a, PROBES}]}
"""
ASK = "{httpGet: {port: 80}, periodSeconds: 5, initialDelaySeconds: 10}"
OTHER = "{httpGet: {port: 81}}"


@pytest.mark.parametrize(
    ("probes", "answers", "why"),
    [
        (f"startupProbe: {ASK}", 30, "the startup probe of java gives up after 25 s"),
        (f"startupProbe: {ASK}", 20, ""),
        (f"livenessProbe: {ASK}, readinessProbe: {ASK}", 30, "the liveness probe of java gives up"),
        (f"livenessProbe: {ASK}, readinessProbe: {OTHER}", 30, ""),
        (f"startupProbe: {OTHER}, livenessProbe: {ASK}, readinessProbe: {ASK}", 30, ""),
    ],
)
def test_an_impatient_probe_never_lets_a_program_get_ready(
    probes: str, answers: int, why: str
) -> None:
    cluster = Cluster(profile={"readyAfter": answers})
    cluster.apply(SLOW.replace("PROBES", probes))
    cluster.run_until(300)
    (answer,) = workload_outcomes(cluster, 300.0)
    assert why in answer.line and answer.state == ("unfinished" if why else "finished")


@pytest.mark.parametrize(
    ("names", "found"),
    [
        (["work:app", "istio-proxy:istio/proxyv2:1.20"], ("istio-proxy",)),
        (["work:app", "sql:gcr.io/cloudsql-docker/gce-proxy:1.33"], ("sql",)),
        (["work:app", "second:agentic/app"], ()),
        (["proxy:haproxy"], ()),  # it is all that there is
    ],
)
def test_helpers_are_known_by_their_names(names: list[str], found: tuple[str, ...]) -> None:
    pairs = [name.split(":", 1) for name in names]
    containers = tuple(Container(name=name, image=image) for name, image in pairs)
    assert helpers(PodSpec(containers=containers)) == found


def test_a_job_waits_for_a_proxy_and_the_answer_says_so(
    tmp_path: Any, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "job.yaml"
    path.write_text(
        "{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {template: {spec: {"
        "restartPolicy: Never, containers: [{name: w, image: a}, {name: envoy, image: a}]}}}}"
    )
    assert main(["simulate", str(path)]) == 0
    out = capsys.readouterr().out
    assert "job/j: envoy is assumed to run forever" in out
    assert "1 active" in out


def test_exits_are_checked() -> None:
    with pytest.raises(BadInput) as caught:
        parse_profile({"exits": {"a": {"after": "5s..9s"}, "b": {"code": 1}, "c": 3}})
    text = str(caught.value)
    assert "exits.a.after: the value must be a duration" in text
    assert "exits.b" in text and "exits.c" in text


@pytest.mark.slow
@pytest.mark.parametrize(("name", "phase"), [("load", "Succeeded"), ("proxy", "Running")])
def test_a_container_that_looks_like_a_sidecar_keeps_running(name, phase):
    containers = [{"name": each, "image": "app:1"} for each in ("app", name)]
    status = first_pod_status(pod_spec(JOB, containers=containers), 30, job_duration=10)
    assert status["phase"] == phase


def test_one_failed_container_fails_the_pod():
    containers = [{"name": each, "image": "app:1"} for each in ("app", "load")]
    profile = {
        "version": 2,
        "exits": {"load": {"after": 8, "code": 0}},
        "exit": {"after": 5, "code": 1},
    }
    status = first_pod_status(pod_spec(JOB, containers=containers), 15, profile=profile)
    assert [each["state"]["terminated"]["exitCode"] for each in status["containerStatuses"]] == [
        1,
        0,
    ]
    assert status["phase"] == "Failed"
