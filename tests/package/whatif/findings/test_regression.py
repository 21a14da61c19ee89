"""``--fail-on regression``: what a change breaks, as opposed to what every restart does."""

import copy
import re
from pathlib import Path

import pytest

from tests.support.manifests import (
    config_map,
    cron_job,
    deployment,
    helm_hook,
    job,
    manifest,
    service,
    stateful_set,
)
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

REGRESSION = ("--fail-on", "regression")
RECREATE = {"strategy": {"type": "Recreate"}}
ALL_AT_ONCE = {"strategy": {"rollingUpdate": {"maxUnavailable": "100%"}}}
ONE_POD = service(selector={"statefulset.kubernetes.io/pod-name": "web-0"})
HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def updated(workload):
    return container(workload, image="app:2")


def checks(report):
    return [finding["check"] for finding in report.data["regressions"]]


def apart(key):
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": "web"}}}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


@pytest.mark.parametrize("tool", ["kubectl", "helm"])
@pytest.mark.parametrize(
    ("workload", "front"),
    [
        (stateful_set(1, "web"), service()),
        (deployment(**RECREATE), service()),
        (deployment(**ALL_AT_ONCE), service()),
        (stateful_set(3, "web"), ONE_POD),
    ],
)
def test_a_gap_that_every_restart_has_is_reported_and_passes(workload, front, tool):
    versions = [workload, front], [updated(workload), front], "--apply-with", tool
    report = upgrade(*versions, *REGRESSION)
    assert (report.code, report.err, report.data["passed"]) == (0, "", True)
    assert report.out.startswith("PASSED (regression)\nnot a regression, because the old version")
    assert "  outage: Service/web had no ready endpoint for " in report.out
    assert upgrade(*versions, "--fail-on", "any").code == 1


@pytest.mark.parametrize("tool", ["kubectl", "helm3"])
def test_a_new_service_shares_the_gap_of_its_pods(tool):
    metrics, flags = (
        service("metrics", selector={"app": "web"}),
        ("--apply-with", tool, *REGRESSION),
    )
    old = stateful_set(1, "web")
    report = upgrade([old], [updated(old), metrics], *flags)
    assert report.code == 0
    assert "  outage: Service/metrics had no ready endpoint for " in report.out
    report = upgrade([deployment()], [deployment(image="app:2", **RECREATE), metrics], *flags)
    assert "Service/metrics had no ready endpoint for " in report.err


def versioned(version):
    workload = deployment(image=f"app:{version}")
    workload["spec"]["template"]["metadata"] = {"labels": {"app": "web", "version": version}}
    return [workload, service(selector={"app": "web", "version": version})]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (versioned("1"), versioned("2")),
        ([deployment(), service()], [deployment(image="app:2", **RECREATE), service()]),
        ([stateful_set(2, "web"), service()], [updated(stateful_set(1, "web")), service()]),
        (
            [stateful_set(1, "web"), service()],
            [stateful_set(1, "web"), service(selector={"a": "b"})],
        ),
    ],
    ids=["version label", "new strategy", "fewer replicas", "never ends"],
)
def test_a_gap_that_the_change_introduces_fails(old, new):
    report = upgrade(old, new, *REGRESSION)
    assert (report.code, report.data["passed"], report.data["ok"]) == (1, False, True)
    assert report.err.startswith("kcm-lite: --fail-on regression: Service/web had no ready")
    assert set(checks(report)) == {"outage"}


def test_a_stuck_rollout_fails_and_names_its_cause():
    report = upgrade([deployment()], [deployment(image="app:")], *REGRESSION)
    assert report.code == 1
    headline, reason = report.out.splitlines()[:2]
    assert headline == "FAILED (regression): 1 finding"
    assert reason.startswith("  stuck: Deployment/web is stuck") and "InvalidImageName" in reason


def test_a_gap_that_never_ends_is_not_excused_by_one_that_does():
    report = upgrade([deployment(**RECREATE)], [deployment(image="app:", **RECREATE)], *REGRESSION)
    assert checks(report) == ["stuck", "outage"]


def test_a_rejection_fails():
    report = upgrade([job()], [updated(job())], *REGRESSION)
    assert (report.code, checks(report)) == (1, ["rejected"])


def test_a_workload_that_was_already_stuck_passes_even_if_it_changes():
    old = deployment(image="app:")
    report = upgrade([old], [edited(old, "metadata", labels={"chart": "2"})], *REGRESSION)
    assert (report.code, checks(report)) == (0, [])
    assert "old version has it too:\n  stuck: Deployment/web is stuck" in report.out


def test_a_cron_job_that_already_failed_passes():
    healthy = cron_job(schedule="*/20 * * * *")
    failing = container(healthy, command=["false"])
    assert checks(upgrade([failing], [updated(failing)], *REGRESSION)) == []
    assert checks(upgrade([healthy], [failing], *REGRESSION)) == ["stuck"]


def scheduled(restart="Never", limit=6, **spec):
    return cron_job(jobTemplate={"spec": job(restart=restart, backoffLimit=limit)["spec"]}, **spec)


CRON_JOBS = {
    "default": scheduled(),
    "many retries": scheduled(limit=1000),
    "restarts": scheduled("OnFailure", limit=1000, schedule="@hourly"),
    "forbid": scheduled(concurrencyPolicy="Forbid"),
    "replace": scheduled(concurrencyPolicy="Replace"),
    "not due": scheduled(schedule="@daily"),
}


@pytest.mark.parametrize("script", ["false", "sleep 600; exit 3"])
@pytest.mark.parametrize("name", CRON_JOBS)
def test_a_cron_job_fails_before_its_jobs_have_used_up_their_retries(name, script):
    old = CRON_JOBS[name]
    new = container(old, command=["sh", "-c", script])
    report = upgrade([deployment(1), old], [deployment(1), new], "--fail-on", "any")
    assert (report.code, checks(report)) == (1, ["stuck"])
    assert "--fail-on stuck: CronJob/nightly " in report.err
    assert "failing: the command of container c exits with status " in report.out


@pytest.mark.parametrize("name", CRON_JOBS)
def test_a_cron_job_whose_pods_fail_for_another_reason(name):
    old = CRON_JOBS[name]
    report = upgrade([old], [updated(old)], "--exit-code", "1", *REGRESSION)
    assert (report.code, checks(report)) == (1, ["stuck"])
    assert "failing: its pods have failed, and no Job has completed" in report.out


def test_a_completed_job_of_the_old_template_does_not_hide_a_failing_cron_job():
    old = scheduled()
    report = upgrade([old], [container(old, command=["false"])], "--at", "100", *REGRESSION)
    assert (report.code, report.verdict("CronJob/nightly")["complete"]) == (1, 1)


REPLACED = CRON_JOBS["replace"]
FAILING = container(scheduled(), command=["false"])
SLOW = container(scheduled(schedule="@hourly"), command=["sleep", "600"])


@pytest.mark.parametrize(
    ("old", "new", "flags"),
    [
        (scheduled(), updated(scheduled()), ()),
        (SLOW, SLOW, ()),
        (SLOW, SLOW, ("--at", "30", "--do", "drain, node: 1, at: 3610")),
        (FAILING, scheduled(), ()),
        (FAILING, edited(FAILING, "spec", suspend=True), ()),
        (scheduled(), FAILING, ("--exit-code", "0")),
        (scheduled(), updated(scheduled()), ("--fail", "30%")),
        (SLOW, SLOW, ("--at", "30", "--do", "removeNode, node: 1, at: 3610")),
        (REPLACED, container(REPLACED, command=["false"]), ("--exit-code", "0", "--until", "65")),
    ],
    ids=[
        "new image",
        "slow",
        "evicted",
        "fixed",
        "suspended",
        "overridden",
        "flaky",
        "lost",
        "pending",
    ],
)
def test_a_harmless_cron_job_passes(old, new, flags):
    assert upgrade([old], [new], *flags, "--fail-on", "any,regression").code == 0


def test_a_cron_job_that_replaces_each_job_before_it_completes():
    report = upgrade([REPLACED], [container(REPLACED, command=["sleep", "600"])], *REGRESSION)
    assert (report.code, checks(report)) == (1, ["stuck"])
    assert "failing: each Job is replaced before it completes" in report.out


def test_arguments_without_a_command_do_not_fail_a_cron_job_that_never_ran():
    old = CRON_JOBS["not due"]
    new = container(old, args=["false"])
    assert upgrade([deployment(1), old], [deployment(1), new], *REGRESSION).code == 0


def test_a_drain_that_the_old_version_blocks_too_passes():
    spec = {"selector": {"matchLabels": {"app": "web"}}, "maxUnavailable": 0}
    blocked = [deployment(), manifest("policy/v1", "PodDisruptionBudget", spec=spec)]
    flags = "--do", "drain, node: 1, at: 60", "--until", "100", *REGRESSION
    assert checks(upgrade(blocked, blocked, *flags)) == []
    assert checks(upgrade([deployment()], blocked, *flags)) == ["stuck", "damage"]


def test_a_first_rollout_that_is_still_in_progress_excuses_nothing():
    report = upgrade([deployment()], [deployment(image="app:")], *REGRESSION, "--at", "1")
    assert (report.code, checks(report)) == (1, ["stuck"])


def test_other_actions_happen_to_the_old_version_too():
    old, new = [deployment(1), service()], [deployment(1, image="app:2"), service()]
    action = "--do", "deleteOwned, kind: Pod, at: 60"
    assert upgrade(old, new, *action, "--fail-on", "outage").code == 1
    assert upgrade(old, new, *action, *REGRESSION).code == 0


def test_a_rollout_that_needs_a_spare_node_fails_only_if_the_nodes_are_known():
    old = pod_spec(deployment(), affinity=apart(HOSTNAME))
    assert upgrade([old], [updated(old)], *REGRESSION).code == 0
    assert upgrade([old], [updated(old)], *REGRESSION, "--nodes", "3").code == 1
    assert upgrade([deployment()], [old], *REGRESSION).code == 1
    assert upgrade([old], [pod_spec(old, nodeSelector={"a": "b"})], *REGRESSION).code == 1


@pytest.mark.parametrize("name", ["regression", "damage"])
def test_a_check_that_compares_versions_requires_apply(name):
    report = simulate([deployment()], "--fail-on", f"any,{name}")
    assert report.code == 2
    assert (
        f"--fail-on: the check {name} compares two versions, so it requires --apply" in report.err
    )


# ---- the nodes of the running version


def nodes(report):
    return {o["metadata"]["name"]: o for o in report.data["objects"] if o["kind"] == "Node"}


def required(key, operator, *values):
    term = {"matchExpressions": [{"key": key, "operator": operator, "values": [*values]}]}
    terms = {"nodeSelectorTerms": [term]}
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}


def spread(key, **fields):
    selector = {"labelSelector": {"matchLabels": {"app": "web"}}}
    own = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule"}
    return [own | selector | fields]


@pytest.mark.parametrize(
    "workloads",
    [
        [
            pod_spec(
                deployment(), nodeSelector={"pool": "a"}, topologySpreadConstraints=spread("rack")
            )
        ],
        [pod_spec(deployment(), topologySpreadConstraints=spread(ZONE, minDomains=4))],
        [pod_spec(deployment(), affinity=required(ZONE, "In", "eu-1a", "eu-1b"))],
        [pod_spec(deployment(), nodeSelector={"kubernetes.io/arch": "arm64"})],
        [pod_spec(stateful_set(3, "web"), affinity=apart(ZONE))],
        [pod_spec(deployment(5), affinity=apart(HOSTNAME))],
        [
            pod_spec(deployment(), nodeSelector={"pool": "a", "disk": "ssd"}),
            pod_spec(deployment(name="api"), nodeSelector={"pool": "b", "disk": "hdd"}),
        ],
        [
            pod_spec(deployment(), affinity=required("gpu", "DoesNotExist")),
            pod_spec(deployment(name="api"), affinity=required("gpu", "Exists")),
        ],
    ],
)
def test_the_nodes_suit_the_running_version_and_the_report_says_so(workloads):
    report = upgrade(workloads, [*map(updated, workloads)], "--fail-on", "any")
    assert (report.code, report.err) == (0, "")
    assert ", which the running version needs; to change this" in report.out
    assert any(note.startswith("assumed ") for note in report.data["notes"])


def test_a_label_that_only_the_new_version_needs_is_not_assumed():
    old = pod_spec(deployment(), nodeSelector={"pool": "general"})
    report = upgrade([old], [pod_spec(old, nodeSelector={"pool": "genral"})], *REGRESSION)
    assert (report.code, checks(report)) == (1, ["stuck"])
    assert "assumed 3 nodes with the labels pool=general," in report.out


def test_the_assumed_nodes_stay_within_the_limit(monkeypatch):
    monkeypatch.setattr("kcm_lite.whatif.inputs.assumednodes.MOST_NODES", 4)
    pools = [pod_spec(deployment(name=name), nodeSelector={"pool": name}) for name in "abc"]
    assert len(nodes(upgrade(pools, pools))) == 4


def test_the_users_nodes_and_labels_take_precedence():
    old = pod_spec(deployment(), nodeSelector={"pool": "a", "disk": "ssd"})
    report = upgrade([old], [updated(old)], "--nodes", "2", "--node-label", "pool=a,b")
    labels = [node["metadata"]["labels"] for node in nodes(report).values()]
    assert [(own["pool"], own["disk"]) for own in labels] == [("a", "ssd"), ("b", "ssd")]
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "mine"}}
    assert "assumed 3" not in upgrade([old, node], [updated(old)]).out
    assert simulate([old], "--fail-on", "stuck").code == 1  # nothing says that this one runs


# ---- the namespace of a Helm release


def in_namespace(raw, namespace):
    return edited(copy.deepcopy(raw), "metadata", namespace=namespace)


def test_objects_without_a_namespace_join_those_that_name_the_releases():
    old = [deployment(), service(), in_namespace(service("dns"), "kube-system")]
    new = [in_namespace(deployment(image="app:2"), "shop"), *old[1:]]
    report = upgrade(old, new, "--apply-with", "helm", "--fail-on", "any")
    assert report.code == 0
    assert "applied new.yaml with Helm at 00:30.0: 1 changed, 2 unchanged\n" in report.out
    assert report.object("Service", "web")["metadata"]["namespace"] == "shop"


def test_an_invalid_namespace_is_reported_where_it_is_written():
    report = upgrade([deployment()], [in_namespace(service(), "A b")], "--apply-with", "helm")
    assert report.code == 2
    assert report.err.startswith("kcm-lite: new.yaml: document 1")


def test_a_namespace_in_which_a_chart_repeats_an_object_is_not_the_releases():
    chart = [service(), in_namespace(service(), "watched")]
    report = upgrade(chart, chart, "--apply-with", "helm")
    found = [o["metadata"]["namespace"] for o in report.data["objects"] if o["kind"] == "Service"]
    assert sorted(found) == ["default", "watched"]


RESTART_FIRST = "--do", "restart, kind: Deployment, name: web, at: 10", "--at", "60"


@pytest.mark.parametrize("volumes", [[], [{"name": "data", "hostPath": {"path": "/data"}}]])
def test_an_earlier_or_planned_gap_excuses_no_outage_that_lasts(volumes):
    workload = pod_spec(deployment(1, **RECREATE), volumes=volumes)
    old = [workload, service()]
    report = upgrade(old, [workload, service(selector={"app": "wbe"})], *RESTART_FIRST)
    assert report.code == 1
    assert "from 00:10.0 to " in report.err and "from 01:00.0 to the end" in report.err
    assert upgrade(old, [updated(workload), service()], *RESTART_FIRST).code == 0


def test_an_earlier_gap_excuses_no_workload_that_stays_unavailable():
    workload = deployment(1, **RECREATE)
    report = upgrade([workload], [container(workload, image="App:")], *RESTART_FIRST)
    assert checks(report) == ["stuck", "outage"]


@pytest.mark.parametrize("length", [(), ("--until", "4m")])
def test_a_run_can_end_in_a_gap_of_an_old_crash_loop(length):
    old = [container(deployment(1), command=["sh", "-c", "sleep 45; exit 1"]), service()]
    report = upgrade(old, [*old, manifest("v1", "ConfigMap")], "--at", "100", *length)
    assert report.code == 0
    assert report.data["outages"][0]["periods"][-1][1] is None


# ---- the length of a gap


def starting_in(seconds, workload):
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": seconds}
    return [container(workload, readinessProbe=probe), service()]


ALONE = stateful_set(1, "web")


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [(10, 500, 1), (10, 90, 1), (10, 60, 0), (100, 190, 0), (100, 220, 1), (500, 10, 0)],
)
def test_a_gap_fails_if_it_is_twice_as_long_and_a_minute_longer(old, new, code):
    report = upgrade(starting_in(old, ALONE), starting_in(new, ALONE))
    assert (report.code, checks(report)) == (code, ["outage"] * 2 * code)
    lengths = re.findall(r"longest gap: (\S+) s; in the old version: (\S+) s", report.out)
    assert [tuple(map(float, pair)) for pair in lengths] == [pytest.approx((new, old), abs=10)] * 2


def test_the_summary_names_a_longer_gap_once():
    upgrade(starting_in(10, ALONE), starting_in(60, ALONE), "--markdown", "out.md")
    assert Path("out.md").read_text("utf-8").count("had no ready endpoint") == 1


@pytest.mark.parametrize(
    "options",
    [
        ("--ready", "300"),
        ("--start", "200", "--apply-with", "helm"),
        ("--ready", "1..500", "--seed", "1"),
        ("--ready", "1..500", "--seed", "2", "--apply-with", "helm"),
        ("--ready", "1..5000", "--seed", "1"),
        ("--ready", "1..500", "--seed", "3", "--until", "400"),  # the old gap lasts to the end
    ],
    ids=" ".join,
)
def test_a_delay_that_an_option_adds_is_no_regression(options):
    hook = helm_hook(job(), "pre-upgrade") if "helm" in options else config_map()
    report = upgrade([ALONE, service(), hook], [updated(ALONE), service(), hook], *options)
    assert (report.code, "the old version has it too" in report.out) == (0, True)


def test_such_a_delay_hides_no_gap_that_is_much_longer():
    assert upgrade(starting_in(10, ALONE), starting_in(500, ALONE), "--start", "30").code == 1


def test_a_pod_that_waits_for_min_ready_seconds_is_no_gap():
    patient = updated(edited(ALONE, "spec", minReadySeconds=300))
    report = upgrade([ALONE, service()], [patient, service()])
    assert (report.code, "longest gap" in report.out) == (0, False)


def test_only_the_longest_of_several_gaps_counts():
    old, new = starting_in(10, ALONE), starting_in(50, ALONE)
    deletions = (f"--do=deleteOwned, kind: Pod, at: {t}" for t in (200, 300, 400))
    report = upgrade(old, new, *deletions)
    assert (report.code, len(report.data["outages"][0]["periods"])) == (0, 4)


@pytest.mark.parametrize("length", [(), ("--until", "20m")])
@pytest.mark.parametrize("workload", [deployment(1), ALONE], ids=["Deployment", "StatefulSet"])
def test_the_gaps_of_a_crash_loop_in_both_versions_pass(workload, length):
    old = container(workload, command=["sh", "-c", "sleep 45; exit 1"])
    report = upgrade([old, service()], [updated(old), service()], "--at", "100", *length)
    assert (report.code, "has it too" in report.out) == (0, True)


def test_a_single_writer_may_have_a_new_gap_but_not_a_much_longer_one():
    volumes = [{"name": "data", "hostPath": {"path": "/data"}}]
    writer = pod_spec(deployment(1, **RECREATE), volumes=volumes)
    report = upgrade(starting_in(10, writer), starting_in(500, writer))
    assert (report.code, checks(report)) == (1, ["outage", "outage"])  # the Service has one too
    assert "longest gap: 50" in report.out
    assert upgrade(starting_in(10, writer), starting_in(60, writer)).code == 0
    rolling = pod_spec(deployment(1), volumes=volumes)
    report = upgrade(starting_in(10, rolling), starting_in(500, writer))
    assert (report.code, "plans this gap" in report.out) == (0, True)


def test_an_unchanged_recreate_workload_has_no_gap():
    same = starting_in(500, deployment(1, **RECREATE))
    other = deployment(1, "api")
    report = upgrade([*same, other], [*same, updated(other)], "--ready", "100")
    assert (report.code, report.data["failures"]) == (0, [])
