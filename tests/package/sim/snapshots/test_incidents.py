"""The failures of nodes, Jobs and CronJobs that a resumed dump continues."""

from datetime import UTC, datetime

import pytest

from kcm_lite import Cluster, Sandbox, workload
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from tests.support.dumps import dump_after, of_kind
from tests.support.library import cluster_after
from tests.support.manifests import cron_job, deployment, job, manifest
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

STUCK = "--fail-on", "stuck"
FAILS = {"exit": {"after": 1, "code": 1}}


# ---- nodes; tests/fidelity/recorded_runs/test_dead_node_recorded.py has a dead one


def with_unready_pod(**spec):
    """Return a dump whose only pod is unready, although its containers are ready."""
    items = dump_after([pod_spec(deployment(1), **spec)], 20)
    for condition in items[0]["status"]["conditions"]:
        if condition["type"] == "Ready":
            condition["status"] = "False"
    return items


def test_only_a_pod_that_is_unready_without_a_cause_shows_a_dead_node():
    assert simulate(with_unready_pod()).verdict("Deployment/web")["finished"] > 300
    gated = with_unready_pod(readinessGates=[{"conditionType": "example.com/balancer"}])
    assert simulate(gated).verdict("Deployment/web")["finished"] < 30


def test_the_library_says_that_a_lost_pod_starts_on_its_own_node_of_that_name():
    with Cluster() as cluster:
        assert "start again" in str(cluster.apply(with_unready_pod()))
        assert cluster.wait("deployment/web") < 30


@pytest.mark.parametrize("status", ["True", "False"], ids=["back again", "still joining"])
def test_a_node_with_a_kubelet_starts_its_pods(status):
    items = with_unready_pod()
    if status == "False":
        items[0]["status"] = {"phase": "Pending"}
    with cluster_after([], 1, seed=5) as source:
        node = source.read(f"node/{items[0]['spec']['nodeName']}")
    node["status"]["conditions"] = [{"type": "Ready", "status": status}]
    assert simulate([node, *items]).verdict("Deployment/web")["finished"] < 30


# ---- a CronJob whose Job cannot start


def blocked(policy, **profile):
    """Return the dump of a CronJob whose first Job has not finished."""
    start = datetime(2020, 1, 1, tzinfo=UTC)  # the simulated Jobs get other names
    raw = cron_job(concurrencyPolicy=policy)
    return dump_after([raw], 100, profile=profile or {"neverPull": True}, start=start)


def test_a_corrected_cron_job_is_stuck_behind_its_old_job():
    corrected = container(cron_job(concurrencyPolicy="Forbid"), image="app:2")
    report = upgrade(blocked("Forbid"), [corrected], *STUCK)
    assert report.code == 1 and "CronJob/nightly has a Job that cannot start" in report.out


def test_a_long_job_does_not_make_a_cron_job_stuck():
    items = blocked("Forbid", exit={"after": 999})
    corrected = container(cron_job(concurrencyPolicy="Forbid"), image="app:2")
    report = upgrade(items, [corrected], "--duration", "999", "--until", "300", *STUCK)
    assert report.code == 0 and report.verdict("CronJob/nightly")["skipped"]


@pytest.mark.parametrize("policy", ["Replace", "Allow"])
def test_later_jobs_fail_to_start_too(policy):
    report = simulate(blocked(policy), *STUCK)
    verdict = report.verdict("CronJob/nightly")
    assert (report.code, verdict["jobs"], verdict["complete"]) == (1, 4, 0)


def test_later_jobs_do_not_inherit_a_crash():
    start = datetime(2020, 1, 1, tzinfo=UTC)
    raw = pod_spec(cron_job(), restartPolicy="OnFailure")
    report = simulate(dump_after([raw], 85, profile=FAILS, start=start), *STUCK)
    assert (report.code, report.verdict("CronJob/nightly")["complete"]) == (1, 3)


@pytest.mark.parametrize(
    "cured",
    [
        container(cron_job(concurrencyPolicy="Replace"), image="app:2"),
        pod_spec(cron_job(concurrencyPolicy="Replace"), imagePullSecrets=[{"name": "registry"}]),
    ],
    ids=["image", "pull Secret"],
)
def test_a_change_cures_later_jobs(cured):
    report = upgrade(blocked("Replace"), [cured], *STUCK)
    assert report.code == 0 and report.verdict("CronJob/nightly")["complete"] == 3


def test_a_new_image_for_a_cron_job_excuses_the_job_that_it_replaces():
    assert simulate(blocked("Replace"), "--set-image", "app:2", *STUCK).code == 0
    assert simulate(blocked("Forbid"), "--set-image", "app:2", *STUCK).code == 1


def test_a_later_success_shows_that_the_cause_is_gone():
    items = blocked("Allow")
    of_kind(items, "CronJob")[0]["status"]["lastSuccessfulTime"] = "2020-01-01T00:01:30Z"
    assert simulate(items).verdict("CronJob/nightly")["complete"] == 3


# ---- how a Job's pods end


def ending_of(pod):
    return pod["status"]["containerStatuses"][0]["state"]["terminated"]


def test_a_container_that_could_not_start_fails_its_job():
    items = dump_after([job(backoffLimit=2)], 8, profile=FAILS)
    ending_of(items[0]).update(reason="StartError", exitCode=128, startedAt="1970-01-01T00:00:00Z")
    assert simulate(items, "--until", "100").verdict("Job/batch")["state"] == "Failed"


@pytest.mark.parametrize(("code", "state"), [(1, "Failed"), (0, "Complete")])
def test_an_init_container_ends_as_it_did(code, state):
    raw = pod_spec(job(completions=3), initContainers=[{"name": "setup", "image": "tools:1"}])
    profile = {"exits": {"setup": {"after": 1, "code": code}}, "exit": {"after": 3}}
    assert simulate(dump_after([raw], 9, profile=profile)).verdict("Job/batch")["state"] == state


@pytest.mark.parametrize(
    ("options", "seconds"), [([], 40), (["--fail", "0%"], 40), (["--duration", "5"], 5)]
)
def test_a_jobs_pods_take_the_median_time_of_its_successes(options, seconds):
    times = enumerate((10, 30, 50, 200, 999), 1)
    overrides = [{"match": {"index": i}, "exit": {"after": after}} for i, after in times]
    items = dump_after([job(completions=5)], 310, profile={"overrides": overrides})
    finished = simulate(items, *options).verdict("Job/batch")["finished"]
    assert finished == pytest.approx(seconds, abs=3)


@pytest.mark.parametrize(
    ("message", "shown"),
    [
        ("starting\n" * 300 + "disk is full\n", "starting disk is full;"),
        ("no such table\n" + "a frame of the backtrace\n" * 300, "Error: no such table a frame"),
        ("x" * 2400, f"Error: {'x' * 200} ... {'x' * 200};"),
        ("no such table", "Error: no such table;"),
    ],
    ids=["log", "panic", "long line", "short"],
)
def test_a_termination_message_keeps_both_of_its_ends(message, shown):
    items = dump_after([deployment(1)], 20, profile={"neverReady": True})
    ending = {"reason": "Error", "exitCode": 1, "message": message}
    items[0]["status"]["containerStatuses"][0]["state"] = {"terminated": ending}
    assert shown in simulate(items).out


# ---- a Job in backoff, in the library


@pytest.fixture
def in_backoff():
    """The dump of a Job that has just had the third of its four failures."""
    return dump_after([workload("Job", "report", command="sleep 1; exit 1", backoffLimit=3)], 42)


def failures_after(cluster, seconds):
    cluster.run_for(seconds)
    return cluster.read("job/report")["status"].get("failed", 0)


def test_a_job_in_backoff_resumes(in_backoff):
    with cluster_after(in_backoff, 0) as cluster:
        assert (failures_after(cluster, 30), failures_after(cluster, 20)) == (3, 4)


def test_a_job_without_its_pods_starts_again(in_backoff):
    with cluster_after(of_kind(in_backoff, "Job"), 0) as cluster:
        assert failures_after(cluster, 5) == 1


def test_a_manager_that_starts_later_backs_off(in_backoff):
    with Sandbox() as sandbox:
        sandbox.apply(in_backoff, resume=True)
        sandbox.start(run, new_config())
        assert (failures_after(sandbox, 30), failures_after(sandbox, 20)) == (3, 4)


@pytest.mark.parametrize(
    ("manager", "failures"), [("example.com/queue", 3), ("kubernetes.io/job-controller", 4)]
)
def test_a_job_keeps_its_failures_whoever_manages_it(in_backoff, manager, failures):
    *pods, exported = in_backoff
    with Cluster() as cluster:
        cluster.apply([*pods, edited(exported, "spec", managedBy=manager)], resume=True)
        assert failures_after(cluster, 50) == failures


def test_a_note_quotes_why_a_pod_could_not_be_created():
    quota = manifest("v1", "ResourceQuota", spec={"hard": {"pods": "1"}})
    (note,) = simulate(dump_after([quota, deployment(2)], 20)).data["notes"]
    assert "it could not create a pod: " in note and "exceeded quota: a" in note
