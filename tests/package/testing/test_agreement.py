"""The plugin, a scenario, `wait` and ``--fail-on`` judge the same situation in the same way."""

import warnings

import pytest

from kcm_lite import SimulationWarning, WaitError, workload
from kcm_lite.testing import assert_converges, assert_expected, assert_never_fewer
from tests.support.manifests import pod_with
from tests.support.sim import run
from tests.support.simulate import pod_spec, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path", "intended_notes")

WEB = workload("Deployment", "web", replicas=1)
DB = workload("StatefulSet", "web", replicas=1)
AGENT = workload("DaemonSet", "web")
LOSE_POD = {"at": 10, "do": "deletePod", "pick": "oldest"}
CRASH = {"at": 9, "do": "crashManager", "restartAfter": "1d"}
RELABEL = {"at": 10, "do": "relabelPod", "pick": "oldest", "labels": {"app": "debug"}}
NOWHERE = {"nodeSelector": {"disk": "none"}}


def job(command, **spec):
    return workload("Job", "web", command=command, backoffLimit=0, **spec)


def on(manifest, do, at=10, **keys):
    return {"at": at, "do": do, "kind": manifest["kind"], "name": "web"} | keys


def recreated(manifest):
    return [on(manifest, "delete"), {"at": 15, "do": "apply", "object": manifest}]


def scenario(manifest, actions, **keys):
    base = {"version": 2, "id": "test", "nodes": 1, "until": 20}
    return base | {"objects": [manifest], "actions": actions} | keys


def by_library(check, raw, caplog):
    """Return "pass", "note" or "fail". What is a note elsewhere is a warning of wait."""
    caplog.clear()
    with run(**raw).cluster as cluster, warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", SimulationWarning)
        try:
            check(cluster)
        except AssertionError, WaitError:
            return "fail"
    return "note" if caplog.messages or caught else "pass"


def by_command(raw, *options):
    report = simulate([raw], *options)
    assert report.code < 2, report.err
    has_note = any(note.startswith(("expect[", "--fail-on")) for note in report.data["notes"])
    return "fail" if report.code else "note" if has_note else "pass"


# The results are those of assert_converges, wait, a verdict and --fail-on stuck.
HEALTH = {
    "healthy": (WEB, [], "pass pass pass pass"),
    "a lost pod is replaced": (WEB, [LOSE_POD], "pass pass pass pass"),
    "a complete Job": (job("true"), [], "pass pass pass pass"),
    "pods fit on no node": (pod_spec(WEB, **NOWHERE), [], "fail fail fail fail"),
    "an endless Job": (job("sleep infinity"), [], "fail fail fail fail"),
    "minReadySeconds": (workload("StatefulSet", "web", minReadySeconds=300), [], "fail " * 4),
    # A verdict reads only the status.
    "Deployment without a manager": (WEB, [CRASH, LOSE_POD], "fail fail note fail"),
    "StatefulSet without a manager": (DB, [CRASH, LOSE_POD], "fail fail note fail"),
    "DaemonSet without a manager": (AGENT, [CRASH, LOSE_POD], "fail fail note fail"),
    "ReplicaSet without a manager": (
        workload("ReplicaSet", "web"),
        [CRASH, LOSE_POD],
        "fail fail note fail",
    ),
    "a failed Job": (job("false"), [], "fail fail fail fail"),
    "an expired failed Job": (job("false", ttlSecondsAfterFinished=1), [], "fail fail fail fail"),
    # assert_converges does not wait for a standalone pod.
    "a Pod fits on no node": (pod_with(**NOWHERE), [], "note fail fail fail"),
    "a Pod can never start": (pod_with({"image": "App:"}), [], "fail fail fail fail"),
    # wait only warns about what follows the moment at which the pods are ready.
    "a crash loop": (
        workload("Deployment", "web", replicas=1, command="sleep 8; exit 1"),
        [],
        "fail note fail fail",
    ),
    # --fail-on accepts what the user has halted.
    "a suspended Job": (job("true", suspend=True), [], "fail fail fail note"),
    "a paused rollout": (
        WEB,
        [on(WEB, "pause"), on(WEB, "setImage", image="app:2")],
        "fail fail fail note",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("situation", HEALTH)
def test_whether_a_workload_is_healthy(situation, caplog):
    manifest, actions, results = HEALTH[situation]
    ref = f"{manifest['kind']}/{manifest['metadata']['name']}"
    raw = scenario(manifest, actions)
    assert [
        by_library(lambda cluster: assert_converges(cluster, within=60), raw, caplog),
        by_library(lambda cluster: cluster.wait(ref, timeout=60), raw, caplog),
        by_command(raw | {"expect": [{"object": ref, "verdict": "complete"}]}),
        by_command(raw, "--fail-on", "stuck"),
    ] == results.split()


# The results are those of assert_never_fewer, assert_expected, a scenario and --fail-on outage.
AVAILABILITY = {
    "a rolling update": (WEB, [on(WEB, "setImage", image="app:2")], "pass pass pass pass"),
    "a lost pod": (WEB, [LOSE_POD], "fail fail fail fail"),
    "a relabeled pod": (WEB, [RELABEL], "fail fail fail fail"),
    "a StatefulSet's update": (DB, [on(DB, "setImage", image="app:2")], "fail fail fail fail"),
    # An outage is the loss of pods that were available, and are still desired.
    "never available": (pod_spec(WEB, **NOWHERE), [], "fail fail fail note"),
    "a recreated Deployment": (WEB, recreated(WEB), "fail fail fail pass"),
    "a recreated StatefulSet": (DB, recreated(DB), "fail fail fail pass"),
}


@pytest.mark.slow
@pytest.mark.parametrize("situation", AVAILABILITY)
def test_whether_a_workload_has_stayed_available(situation, caplog):
    manifest, actions, results = AVAILABILITY[situation]
    ref = f"{manifest['kind']}/web"
    pods = {"labels": {"app": "web"}, "ready": True, "deleting": False}
    entry = {"always": [5, 20], "pods": pods, "atLeast": 1}
    raw = scenario(manifest, actions)
    assert [
        by_library(lambda cluster: assert_never_fewer(cluster, ref, 1, start=5), raw, caplog),
        by_library(lambda cluster: assert_expected(cluster, entry), raw, caplog),
        by_command(raw | {"expect": [entry]}),
        by_command(raw, "--fail-on", "outage"),
    ] == results.split()
