"""The summary must not hide a slow start, an outage or work that never happens."""

import pytest

from tests.support.manifests import (
    cron_job,
    daemon_set,
    deployment,
    job,
    manifest,
    pod,
    service,
    stateful_set,
)
from tests.support.simulate import container, edited, simulate

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]


def slow(workload, seconds):
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": seconds}
    return container(workload, readinessProbe=probe)


def test_a_run_continues_until_the_workloads_settle():
    assert simulate([deployment()]).data["until"] == 60
    report = simulate([slow(deployment(), 90)])
    assert (report.verdict("Deployment/web")["state"], report.data["until"]) == ("finished", 92)
    assert "has not finished" in simulate([slow(deployment(), 90)], "--until", "60").out


@pytest.mark.parametrize(
    ("options", "started"),
    [
        ([], 92),
        (["--at", "40"], 40),
        (["--until", "500"], 92),
        (["--until", "80"], 30),
        (["--do", "status, at: 50"], 30),
        (["--do", "status, at: 5", "--do", "status, at: 200"], 92),
    ],
)
def test_the_change_waits_for_the_first_rollout_but_not_past_an_explicit_time(options, started):
    report = simulate([slow(deployment(), 90)], "--set-image", "app:2", *options)
    assert report.verdict("Deployment/web")["started"] == started


def test_a_fault_waits_too():
    report = simulate([slow(deployment(), 90)], "--do", "nodeDeath, node: 1")
    assert report.verdict("Deployment/web")["shortage"]["from"] > 92 + 40


@pytest.mark.parametrize("make", [stateful_set, daemon_set])
def test_sets_report_duration_and_availability(make):
    (found,) = simulate([make()], "--set-image", "app:2", "--ready", "5").data["verdicts"]
    assert (found["state"], found["started"]) == ("complete", 30)
    assert 21 <= found["seconds"] < 24
    assert (found["lowestAvailable"], found["promised"], found["secondsBelow"]) == (2, 2, 0)
    (found,) = simulate([make()], "--do", "nodeDeath, node: 1, returnAfter: 100").data["verdicts"]
    assert (found["shortage"]["available"], found["shortage"]["wanted"]) == (2, 3)


def test_a_new_node_is_no_loss_of_availability():
    assert "availability" not in simulate([daemon_set()], "--do", "addNode").out


def test_every_period_without_a_ready_endpoint_is_reported():
    objects = [slow(stateful_set(1, "web"), 10), service()]
    assert simulate(objects).data["outages"] == []
    report = simulate(objects, "--do", "restart", "--do", "scale, replicas: 0, at: 100")
    (outage,) = report.data["outages"]
    (start, stop), (_, never) = outage["periods"]
    assert (round(start), round(stop), never) == (30, 42, None)
    assert "from 00:30.0 to 00:42.1, from 01:40.0 to the end" in report.out


def crashing():
    return container(deployment(), command=["false"])


@pytest.mark.parametrize(
    "objects",
    [
        [crashing()],
        [
            container(
                deployment(),
                resources={"limits": {"example.com/gpu": 1}},
            )
        ],
        [manifest("v1", "ResourceQuota", "none", spec={"hard": {"pods": "0"}}), deployment()],
    ],
    ids=["crashing", "unschedulable", "rejected"],
)
def test_a_service_whose_pods_never_become_ready_is_an_outage(objects):
    report = simulate([*objects, service()], "--fail-on", "outage")
    assert "Service/web never had a ready endpoint" in report.out
    assert report.data["outages"][0]["periods"] == [[0, None]]
    assert report.code == 1


@pytest.mark.parametrize("objects", [[], [deployment(0)], [deployment(name="other")]])
def test_a_service_that_needs_no_pods_of_the_input_has_no_outage(objects):
    assert simulate([*objects, pod(), service()]).data["outages"] == []


def test_a_deleted_service_has_no_outage():
    report = simulate([deployment(), service()], "--do", "delete, kind: Service, name: web")
    assert report.data["outages"] == []


@pytest.mark.parametrize(
    ("hook", "created"), [("test", False), ("test-success", False), ("post-install, test", True)]
)
def test_helm_test_hooks_are_left_out(hook, created):
    report = simulate([deployment(), pod(annotations={"helm.sh/hook": hook})])
    assert any(o["metadata"]["name"] == "lone" for o in report.data["objects"]) == created
    assert ("only helm test creates: Pod/lone" in report.out) != created


def test_workloads_that_share_a_name_get_their_namespace():
    objects = [edited(deployment(), "metadata", namespace=name) for name in "ab"]
    out = simulate([*objects, deployment(1, "api")]).out
    for label in ("Deployment/web in a", "Deployment/web in b", "Deployment/api"):
        assert f"\n{label} finished" in out


def test_a_namespace_that_is_stuck_in_terminating_is_named():
    held = pod(namespace="shop", finalizers=["example.com/hold"])
    report = simulate([held], "--do", "delete, kind: Namespace, name: shop", "--fail-on", "stuck")
    assert report.code == 1
    assert "Namespace/shop is stuck in Terminating" in report.out
    assert "held by the finalizer example.com/hold (lone)" in report.out


def test_a_cron_job_reports_skipped_runs_and_pods_that_never_start():
    healthy = simulate([cron_job()]).verdict("CronJob/nightly")
    assert (healthy["skipped"], healthy["neverStarted"], len(healthy["text"])) == (0, 0, 1)
    big = container(cron_job(concurrencyPolicy="Forbid"), resources={"requests": {"cpu": "100"}})
    text = simulate([big], "--until", "330").verdict("CronJob/nightly")["text"]
    assert text[1].startswith("  4 of 5 scheduled runs skipped: the previous Job was still")
    assert text[2] == "  1 pod never started"
    assert text[3].startswith("  held up by: 1 pod not scheduled")


def test_a_suspended_cron_job_skips_nothing():
    suspend = "patch, patch: {spec: {suspend: true}}, at: 90"
    found = simulate([cron_job()], "--do", suspend, "--until", "600").verdict("CronJob/nightly")
    assert (found["jobs"], found["skipped"]) == (1, 0)


# ---- node upgrades


def budget(least):
    spec = {"minAvailable": least, "selector": {"matchLabels": {"app": "web"}}}
    return manifest("policy/v1", "PodDisruptionBudget", "web", spec=spec)


def test_nodes_are_upgraded_one_at_a_time_however_long_it_takes():
    objects = [slow(deployment(), 20), budget(2), daemon_set()]
    report = simulate(objects, "--do", "upgradeNodes, downtime: 40m", "--fail-on", "any")
    assert report.code == 0
    (upgrade,) = report.data["nodeUpgrades"]
    assert upgrade["upgraded"] == ["node-1", "node-2", "node-3"] and upgrade["seconds"] > 7200
    assert [v["shortage"]["available"] for v in report.data["verdicts"]] == [2, 2]
    steps = [line["text"] for line in report.data["timeline"] if "node/node-" in line["text"]]
    assert [text.split("node/")[1].split()[0] for text in steps] == sorted(upgrade["nodes"] * 3)
    assert not any(
        report.object("Node", name).get("spec", {}).get("taints") for name in upgrade["nodes"]
    )


def test_a_blocked_drain_stops_the_upgrade():
    report = simulate([deployment(), budget(3)], "--do", "upgradeNodes", "--fail-on", "stuck")
    assert report.code == 1
    assert "stopped after 3600.0 s with 0 of 3 nodes upgraded: node-1 could not" in report.out
    assert "disruption budget" in report.data["drains"][0]["heldUpBy"][0]
    assert [drain["node"] for drain in report.data["drains"]] == ["node-1"]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (["upgradeNodes"], "cannot delete Pods that declare no controller"),
        (["upgradeNodes, force: true, nodes: [node-2, 1]"], "2 of 2 nodes upgraded"),
        (["upgradeNodes, nodes: [9]"], 'nodes "node-9" not found'),
        (["upgradeNodes, force: true", "--until", "50"], "upgraded, node-1 in progress"),
        (["upgradeNodes, force: true", "--do", "upgradeNodes"], "another upgrade is in progress"),
        (["upgradeNodes, force: true", "--do", "removeNode, node: 1, at: 50"], "upgrade stopped"),
    ],
)
def test_other_endings_of_an_upgrade(options, text):
    assert text in simulate([pod()], "--do", *options).out


@pytest.mark.parametrize(
    ("late", "options", "helps"),
    [
        (slow(deployment(1), 90), ["--until", "10"], True),
        (container(job(), command=["sleep", "90"]), ["--until", "10"], True),
        (container(job(), command=["sleep", "inf"]), [], False),
        (container(job(), image="app:"), ["--until", "10"], False),
    ],
    ids=["starting", "running", "endless", "invalid image"],
)
def test_a_summary_suggests_more_time_only_if_that_can_help(late, options, helps):
    out = simulate([late, *(deployment(0, f"idle-{n}") for n in range(10))], *options).out
    assert "10 finished, 1 unfinished" in out
    assert ("increase --until" in out) == helps
