"""An assertion or a check that passes without evidence gets a note, and an ordinary one none."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing import assert_expected
from tests.support.library import cluster_after, cron_job, job, new_cluster, web
from tests.support.manifests import config_map, crd, stateful_set, widget
from tests.support.simulate import container, simulate, simulate_scenario, upgrade

pytestmark = pytest.mark.usefixtures("intended_notes")

WEB = {"object": "Deployment/web"}
JOB = {"object": "Job/work"}
WIDGET = {"object": "Widget/a"}
CONTAINERS = "spec.template.spec.containers"
CPU = WEB | {"path": f"{CONTAINERS}[0].resources.requests.cpu"}
UNAVAILABLE = {"object": "Deployment/broken", "path": "status.unavailableReplicas", "equals": 0}


@pytest.fixture(scope="module")
def cluster():
    """At 20 s. A pod of web was deleted at 10 s, and the failed Job work at about 7 s."""
    manifests = [
        container(web(), resources={"requests": {"cpu": "250m"}}),
        container(workload("Deployment", "broken", replicas=1), image="Bad:1"),
        workload("Job", "work", command="false", backoffLimit=0, ttlSecondsAfterFinished=5),
        workload("Job", "held", suspend=True),
        crd("test", {"x-kubernetes-preserve-unknown-fields": True}),
        widget("test", spec={"size": 2}),
    ]
    with cluster_after(manifests, 10, controllers=["*", "-cronjob"]) as cluster:
        pod = next(p for p in cluster.read_all("pods") if p["metadata"]["labels"]["app"] == "web")
        cluster.delete(f"pod/{pod['metadata']['name']}")
        cluster.run_for(10)
        yield cluster


@pytest.mark.parametrize(
    ("entry", "note"),
    [
        # The time
        ({"always": [5, 600], "pods": {}, "atLeast": 1}, "the interval ends at 10:00.0"),
        ({"writes": {"since": 600}, "count": 0}, "10:00.0 is after the time of the check"),
        ({"within": 20, "pods": {"ready": False}, "count": 0}, "before the first match"),
        ({"within": 20, "event": {"type": "Warning"}, "count": 0}, "before the first match"),
        # The measurement
        (JOB | {"path": "status.failed", "equals": 0}, "while the object did not exist"),
        (JOB | {"path": "status.failed", "exists": False, "always": [15, 20]}, "did not exist"),
        (UNAVAILABLE | {"within": 20}, "before the controller had updated the status"),
        (WEB | {"path": f"{CONTAINERS}[0].resources.limits.cpu", "atMost": 1}, "never set"),
        (WEB | {"path": f"{CONTAINERS}[name=ap].image", "notEquals": "a"}, 'mean "app"'),
        (WEB | {"path": f"{CONTAINERS}[name=x].livenessProbe", "exists": False}, "never set"),
        (WEB | {"path": "status.conditions[type=Ready]", "exists": False}, 'no condition "Ready"'),
        (WEB | {"path": "spec.selector.matchLabels.App", "exists": False}, 'mean "app"'),
        ({"object": "Job/held", "path": "spec.activeDeadlineSeconds", "atMost": 60}, "never set"),
        (WIDGET | {"path": "spec.sise", "atMost": 1}, 'did you mean "size"'),
        (
            {"always": [5, 10.005], "pods": {"labels": {"app": "web"}, "ready": True}, "count": 3},
            "terminating pods count as ready",
        ),
        ({"at": 10, "pods": {"ready": True}, "count": 3}, "terminating pods count as ready"),
        ({"syncs": {"controller": "cronjob-controller"}, "count": 0}, "did not run"),
        ({"writes": {"agent": "cronjob-controller"}, "count": 0}, "did not run"),
        ({"refused": {}, "count": 0}, "counts a scenario's actions"),
        # The name
        ({"object": "Job/wrok", "exists": False}, 'did you mean "work"'),
        ({"object": "Deployment/other/web", "exists": False}, 'did you mean "default/web"'),
        ({"pods": {"labels": {"app": "wbe"}}, "count": 0}, 'did you mean "app: web"'),
        ({"pods": {"owner": "web"}, "count": 0}, "use labels instead"),
        ({"pods": {"owner": "wrok"}, "count": 0}, 'did you mean "work"'),
        ({"pods": {"name": "db-0"}, "count": 0}, 'no pod named "db-0"'),
        ({"event": {"object": "Job/wrok"}, "count": 0}, 'did you mean "work"'),
        ({"event": {"type": "Error"}, "count": 0}, "use Normal or Warning"),
        ({"event": {"reason": "BackOffLimitExceeded"}, "count": 0}, '"BackoffLimitExceeded"'),
        ({"event": {"message": "job has reached"}, "count": 0}, "in another case"),
        ({"writes": {"resource": "pods/staus"}, "count": 0}, 'did you mean "status"'),
        ({"writes": {"resource": "pods", "name": "web"}, "count": 0}, 'no Pod named "web"'),
        ({"syncs": {"controller": "job-controller", "name": "web"}, "count": 0}, "no Job named"),
        ({"writes": {"name": "wbe"}, "count": 0}, 'did you mean "web"'),
    ],
)
def test_a_pass_without_evidence_gets_one_note(cluster, caplog, entry, note):
    assert_expected(cluster, entry)
    (message,) = caplog.messages
    assert note in message


@pytest.mark.parametrize(
    "entry",
    [
        {"within": 600, "pods": {"ready": True}, "atLeast": 3},
        {"at": 20, "pods": {"node": "$NODE1"}, "atLeast": 1},
        {"within": 20, "pods": {"labels": {"app": "web"}, "ready": False}, "count": 0},
        {"within": [5, 20], "pods": {"labels": {"app": "web"}, "ready": False}, "count": 0},
        JOB | {"exists": False},
        JOB | {"always": True, "path": "status.succeeded", "equals": 0},
        JOB | {"within": 20, "path": "status.failed", "equals": 1},
        JOB | {"at": 4, "path": "status.conditions[type=Complete].status", "notEquals": "True"},
        WEB | {"within": 20, "path": "status.unavailableReplicas", "equals": 0},
        WEB | {"within": [10, 20], "verdict": "complete"},
        WEB | {"always": [5, 10], "verdict": "complete"},
        WEB | {"path": "metadata.annotations['example.com/debug']", "exists": False},
        WEB | {"path": f"{CONTAINERS}[0].env[name=DEBUG].value", "exists": False},
        WEB | {"path": "spec.template.spec.hostNetwork", "notEquals": True},
        CPU | {"atLeast": 0.25, "atMost": 1},
        CPU | {"atLeast": "200m", "atMost": "250m", "equals": "0.25"},
        WIDGET | {"path": "spec.size", "equals": 2},
        {"always": [5, 10], "pods": {"labels": {"app": "web"}, "ready": True}, "count": 3},
        {"pods": {"labels": {"app": "held"}}, "count": 0},
        {"pods": {"owner": "held"}, "count": 0},
        {"pods": {"phase": "Unknown"}, "count": 0},
        {"event": {"reason": "FailedCreate"}, "count": 0},
        {"event": {"reason": "SuccessfulDelete"}, "count": 0},
        {"writes": {"resource": "deployments/scale", "name": "web"}, "count": 0},
        {"syncs": {"controller": "job-controller", "name": "held", "failed": True}, "count": 0},
        {"writes": {"resource": "pods/eviction"}, "count": 0},
        {"syncs": {"controller": "daemonset-controller"}, "count": 0},
    ],
)
def test_an_ordinary_pass_gets_no_note(cluster, caplog, entry):
    assert_expected(cluster, entry)
    assert caplog.messages == []


@pytest.mark.parametrize(
    "entry",
    [
        {"event": {"type": "warning"}, "count": 0},
        {"pods": {"labels": {"app": "web"}}, "count": 3, "equals": 4},
        CPU | {"atMost": "249m"},
        CPU | {"atLeast": 1},
        CPU | {"notEquals": "0.25"},
        WEB | {"path": "metadata.name", "atMost": 1},
        WIDGET | {"path": "spec.size", "equals": 3},
    ],
)
def test_a_false_statement_fails(cluster, entry):
    with pytest.raises(AssertionError):
        assert_expected(cluster, entry)


def test_a_failure_names_a_misspelling(cluster):
    with pytest.raises(AssertionError, match='did you mean "app: web"'):
        assert_expected(cluster, {"pods": {"labels": {"app": "wbe"}}, "count": 3})


@pytest.mark.parametrize("when", [{"at": 600}, {"within": [21, 30]}, {"always": [21, 30]}])
def test_a_time_in_the_future_is_an_error(cluster, when):
    with pytest.raises(BadInput, match="starts after the end"):
        assert_expected(cluster, when | {"pods": {}, "atLeast": 0})


@pytest.mark.parametrize(
    ("entries", "note"),
    [
        ([], "nothing was checked"),
        ([{"pods": {"phase": "Failed"}, "count": 0}], "the run had no pods"),
        ([{"syncs": {"controller": "job-controller"}, "count": 0}], "detail=True"),
    ],
)
def test_an_empty_run_proves_nothing(caplog, entries, note):
    with Cluster(detail=False) as cluster:
        assert_expected(cluster, *entries)
    assert note in caplog.text


@pytest.mark.usefixtures("in_tmp_path")
def test_the_report_has_the_notes_and_keeps_its_exit_code():
    actions = [{"at": 1, "do": "scale", "kind": "Deployment", "name": "web", "replicas": 1}]
    expect = [{"refused": {"action": action}, "count": 0} for action in ("scale", "scael")]
    report = simulate_scenario(web(), actions=actions, expect=expect)
    (note,) = (note for note in report.data["notes"] if note.startswith("expect"))
    assert note.startswith("expect[1].refused.action") and 'did you mean "scale"' in note
    assert note in report.out and report.code == 0
    assert report.out.endswith("2 of 2 assertions passed, with 1 note\n")


@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(
    ("manifest", "options", "note"),
    [
        (config_map(), ["--fail-on=any"], "no rollout was checked"),
        (cron_job("true"), ["--fail-on=stuck", "--until=1m"], "CronJob/nightly created no Job"),
        (workload("ReplicaSet", "web"), ["--fail-on=outage"], "nothing was checked"),
        (workload("Job", "work"), ["--fail-on=any"], None),
        (config_map(), [], None),
    ],
)
def test_a_check_that_has_nothing_to_judge_gets_a_note(manifest, options, note):
    report = simulate([manifest], *options)
    notes = [line for line in report.data["notes"] if line.startswith("--fail-on")]
    assert report.code == 0
    assert [note in line for line in notes] == ([True] if note else [])


@pytest.mark.usefixtures("in_tmp_path")
def test_an_upgrade_without_workloads_gets_a_note():
    report = upgrade([config_map(a="1")], [config_map(a="2")], "--fail-on=regression")
    assert "--fail-on regression: no rollout was checked" in report.out


def test_the_error_for_a_long_path_shows_its_misspelled_end(cluster):
    path = f"{CONTAINERS}[0].securityContext.priviledged"
    with pytest.raises(BadInput, match="priviledged"):
        assert_expected(cluster, WEB | {"path": path, "equals": True})


@pytest.mark.parametrize(
    ("function", "notes"),
    [
        (lambda job: job["status"]["active"] == 0, 1),
        (lambda job: not job.get("status", {}).get("active"), 1),
        (lambda job: job["status"]["active"] == 1, 0),
        (lambda job: job["status"]["succeeded"] == 1, 0),
        (lambda job: job["status"]["startTime"], 0),
        (lambda job: job["metadata"]["uid"], 0),
    ],
)
def test_a_wait_that_counts_a_jobs_pods_before_any_has_run_gets_a_note(caplog, function, notes):
    with new_cluster(job("sleep 5"), "small") as sandbox:
        sandbox.wait("job/report", function)
    assert caplog.text.count("before a pod of Job/report had run") == notes


def test_a_failed_wait_has_the_reason_and_the_message_of_a_condition():
    ready = {"type": "Ready", "status": "False", "reason": "NoPods", "message": "no such image"}
    manifests = [
        crd("test", {"x-kubernetes-preserve-unknown-fields": True}),
        widget("test"),
    ]
    with new_cluster(manifests) as cluster:
        cluster.patch("widget/a", {"status": {"conditions": [ready]}})
        with pytest.raises(RuntimeError, match=r"Ready=False \(NoPods: no such image\)"):
            cluster.wait("widget/a", "Ready", timeout=1)


@pytest.mark.parametrize(
    ("names", "message"),
    [
        ({"labels": {"app": "wbe"}}, 'had the labels "app: wbe"'),
        ({"owner": "web"}, "owns its pods only through a ReplicaSet"),
        ({"name": "web-0"}, 'no pod named "web-0"'),
        ({"node": "node1"}, 'no node named "node1"'),
    ],
)
def test_a_limit_on_unknown_pods_fails(cluster, names, message, in_tmp_path):
    limits = [{"pods": names | {"ready": False}, "count": 0}, {"pods": names, "atMost": 3}]
    for entry in limits:
        with pytest.raises(AssertionError, match=message):
            assert_expected(cluster, entry)
    report = simulate_scenario(web(), expect=[*limits, {"pods": names, "count": 0}])
    assert report.code == 1
    assert [entry["ok"] for entry in report.data["expect"]] == [False, False, True]
    assert all(message in entry["found"] for entry in report.data["expect"][:2])
    (note,) = report.data["notes"]
    assert note.startswith("expect[2]") and message in note


def test_a_limit_on_known_pods_passes_although_none_matches(cluster):
    for names in ({"labels": {"app": "held"}}, {"owner": "held"}, {"node": "node-3"}):
        assert_expected(cluster, {"pods": names | {"phase": "Succeeded"}, "count": 0})


@pytest.fixture(scope="module")
def held_up():
    """Only the first pod of each workload exists."""
    indexed = workload("Job", "work", completionMode="Indexed", completions=3, command="sleep 99")
    manifests = [stateful_set(3), stateful_set(2, "late", ordinals={"start": 5}), indexed]
    with cluster_after(manifests, 10, profile={"neverReady": True}) as cluster:
        yield cluster


@pytest.mark.parametrize(
    ("pods", "is_desired"),
    [
        ({"name": "db-1"}, True),
        ({"name": "late-6"}, True),
        ({"labels": {"app": "db", "apps.kubernetes.io/pod-index": "2"}}, True),
        ({"labels": {"statefulset.kubernetes.io/pod-name": "db-2"}}, True),
        ({"labels": {"job-name": "work", "batch.kubernetes.io/job-completion-index": "2"}}, True),
        ({"name": "bd-1"}, False),
        ({"name": "db-3"}, False),
        ({"name": "db-01"}, False),
        ({"name": "late-1"}, False),
        ({"name": "work-1"}, False),
        ({"labels": {"app": "late", "apps.kubernetes.io/pod-index": "2"}}, False),
        ({"labels": {"batch.kubernetes.io/job-completion-index": "3"}}, False),
    ],
)
def test_a_filter_can_name_a_pod_that_a_workload_would_create(held_up, pods, is_desired):
    entry = {"pods": pods | {"phase": "Running"}, "count": 0}
    if is_desired:
        assert_expected(held_up, entry)
    else:
        with pytest.raises(AssertionError, match="use count: 0 without phase, ready or deleting"):
            assert_expected(held_up, entry)
