"""CronJobs in a cluster: runs, missed runs, policies, history, and what they report."""

import random
from datetime import UTC, datetime
from typing import Any

import pytest

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Event
from kcm_lite.api.errors import Invalid
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import SyncEnd

START = datetime(2026, 1, 1, 0, 0, 0, 200_000, tzinfo=UTC)


def cron_job(**spec: Any) -> dict[str, Any]:
    pod = {"containers": [{"name": "c", "image": "app:1"}], "restartPolicy": "Never"}
    template = {"spec": {"template": {"spec": pod}}}
    spec = {"schedule": "* * * * *", "jobTemplate": template} | spec
    meta = {"name": "cj", "namespace": "default"}
    return {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": meta, "spec": spec}


def cluster_with(duration: float = 5, start: datetime = START, **spec: Any) -> Cluster:
    exit_after = {"exit": {"after": duration, "code": 0}}
    cluster = Cluster(profile=exit_after, start=start)
    cluster.apply(cron_job(**spec))
    return cluster


def jobs(cluster: Cluster) -> list[str]:
    return [job.metadata.name for job in cluster.objects(Job)]


def reasons(cluster: Cluster) -> list[str]:
    events = cluster.objects(Event)
    return [e.reason for e in events if e.involved_object.kind == "CronJob"]


def test_a_job_at_every_minute_named_after_it() -> None:
    cluster = cluster_with()
    cluster.run_until(130)
    minute = int(START.timestamp()) // 60
    assert jobs(cluster) == [f"cj-{minute + 1}", f"cj-{minute + 2}"]
    status = cluster.object("cj/cj").status
    assert status.last_schedule_time == datetime(2026, 1, 1, 0, 2, tzinfo=UTC)
    assert status.last_successful_time is not None


def test_history_limits_keep_the_newest() -> None:
    cluster = cluster_with(successfulJobsHistoryLimit=1)
    cluster.run_until(200)
    assert len(jobs(cluster)) == 1
    assert reasons(cluster).count("SuccessfulDelete") == 2


@pytest.mark.parametrize(
    ("policy", "at_150", "reason"),
    [("Allow", 2, "SuccessfulCreate"), ("Forbid", 1, "JobAlreadyActive"), ("Replace", 1, "")],
)
def test_concurrency(policy: str, at_150: int, reason: str) -> None:
    cluster = cluster_with(duration=300, concurrencyPolicy=policy)
    cluster.run_until(150)
    assert len(jobs(cluster)) == at_150
    assert reason in [*reasons(cluster), ""]
    assert len(cluster.object("cj/cj").status.active) == at_150


def test_after_a_long_outage_one_run_and_a_warning() -> None:
    cluster = cluster_with(startingDeadlineSeconds=None)
    cluster.run_until(90)
    cluster.manager.kill()
    cluster.run_until(120 * 60 + 5)
    cluster.manager.start()
    cluster.run_until(120 * 60 + 30)
    assert reasons(cluster).count("SuccessfulCreate") == 2
    assert "TooManyMissedTimes" in reasons(cluster)


def test_a_change_of_the_schedule_counts_at_once() -> None:
    cluster = cluster_with(schedule="0 12 * * *")
    cluster.run_until(30)
    cluster.patch("cj/cj", {"spec": {"schedule": "*/2 * * * *"}})
    cluster.run_until(125)
    assert len(jobs(cluster)) == 1


def test_a_job_made_by_hand_is_seen_and_kept_beside_the_others() -> None:
    cluster = cluster_with(suspend=True)
    cluster.run_until(10)
    owner = cluster.object("cj/cj")
    pod = {"containers": [{"name": "c", "image": "app:1"}], "restartPolicy": "Never"}
    ref = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "cj", "uid": owner.metadata.uid}
    meta = {"name": "by-hand", "ownerReferences": [{**ref, "controller": True}]}
    spec = {"template": {"spec": pod}}
    cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": meta, "spec": spec})
    cluster.run_until(40)
    assert reasons(cluster) == ["UnexpectedJob"]
    assert cluster.object("cj/cj").status.last_successful_time is not None


@pytest.mark.parametrize(("version", "confused"), [("1.36", True), ("1.37", False)])
def test_a_job_of_another_owner_with_the_same_name(version: str, confused: bool) -> None:
    cluster = Cluster(profile={"exit": {"after": 5, "code": 0}}, start=START, release=version)
    cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "cj"}})
    uid = cluster.object("configmap/cj").metadata.uid
    ref = {"apiVersion": "v1", "kind": "ConfigMap", "name": "cj", "uid": uid, "controller": True}
    meta = {"name": "other", "ownerReferences": [ref]}
    spec = cron_job()["spec"]["jobTemplate"]["spec"]
    cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": meta, "spec": spec})
    cluster.run_until(1)
    cluster.apply(cron_job(successfulJobsHistoryLimit=0))
    cluster.run_until(130)
    assert ("UnexpectedJob" in reasons(cluster)) is confused
    assert jobs(cluster) == ([] if confused else ["other"])


def test_what_the_server_refuses() -> None:
    with pytest.raises(Exception, match="expected exactly 5 fields, found 1"):
        cluster_with(schedule="hourly")
    with pytest.raises(Exception, match="use timeZone field instead"):
        cluster_with(schedule="TZ=Europe/Berlin 0 2 * * *")
    cluster = cluster_with()
    with pytest.raises(Invalid, match="unknown time zone Europe/Atlantis"):
        cluster.patch("cj/cj", {"spec": {"timeZone": "Europe/Atlantis"}})


def test_a_deadline_longer_than_any_run_is_as_good_as_none() -> None:
    cluster = cluster_with(startingDeadlineSeconds=10**15)
    cluster.run_until(70)
    assert len(jobs(cluster)) == 1


def test_a_run_beside_a_manual_job_breaks_no_promise() -> None:
    cluster = cluster_with(duration=300, concurrencyPolicy="Forbid")
    uid = cluster.object("cj/cj").metadata.uid
    ref = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "cj", "uid": uid}
    meta = {"name": "manual", "ownerReferences": [{**ref, "controller": True}]}
    template = cron_job()["spec"]["jobTemplate"]
    cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": meta, **template})
    cluster.run_until(130)
    assert len(jobs(cluster)) == 2
    assert [str(v) for v in violations(cluster.trace)] == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_random_restarts_neither_lose_nor_duplicate_a_run(seed):
    rng, cluster = random.Random(seed), cluster_with(successfulJobsHistoryLimit=50)
    for _ in range(6):
        cluster.run_for(rng.uniform(5, 100))
        cluster.manager.kill()
        cluster.run_for(rng.uniform(0, 40))
        cluster.manager.start()
    cluster.run_for(1)
    assert len(jobs(cluster)) == cluster.now // 60


def test_a_run_that_misses_its_deadline_leaves_no_event():
    cluster = cluster_with(startingDeadlineSeconds=10)
    cluster.run_until(30)
    cluster.manager.kill()
    cluster.run_until(90)
    cluster.manager.start()
    cluster.run_until(110)
    assert jobs(cluster) == reasons(cluster) == []
    cluster.run_until(121)
    assert reasons(cluster) == ["SuccessfulCreate"]


@pytest.mark.parametrize(("schedule", "jobs"), [("0 * * * *", 1), ("0 9-17 * * *", 0)])
def test_an_uneven_schedule_can_lose_its_last_missed_run(schedule, jobs):
    with Cluster(controllers=["cronjob"]) as cluster:
        cluster.run_until(12 * 3600)
        cluster.apply(cron_job(suspend=True, schedule=schedule))
        cluster.run_until(20 * 3600)
        cluster.patch("cronjob/cj", {"spec": {"suspend": False}})
        cluster.run_for(60)
        assert len(cluster.objects(Job)) == jobs


@pytest.mark.parametrize(("suspend", "requeued"), [(False, True), (True, False)])
def test_a_suspended_cronjob_is_not_requeued(suspend, requeued):
    with Cluster(controllers=["cronjob"]) as cluster:
        cluster.apply(cron_job(suspend=suspend))
        cluster.run_until(70)
        assert any(sync.t > 10 for sync in cluster.trace.of(SyncEnd)) == requeued


@pytest.mark.parametrize(("deadline", "jobs"), [(None, 2), (10, 1)])
def test_a_forbidden_run_stays_due_only_until_its_deadline(deadline, jobs):
    spec = {
        "schedule": "* * * * *",
        "concurrencyPolicy": "Forbid",
        "startingDeadlineSeconds": deadline,
    }
    with Cluster(controllers=["cronjob", "job"], profile={"exit": {"after": 90}}) as cluster:
        cluster.apply(cron_job(**spec))
        cluster.run_until(170)
        assert len(cluster.objects(Job)) == jobs


@pytest.mark.parametrize(
    ("schedule", "deadline", "jobs"),
    [("@every 1h", 200, 0), ("@every 1h", 3700, 2), ("0 * * * *", 200, 2)],
)
def test_an_interval_that_is_longer_than_the_deadline_never_comes_due(schedule, deadline, jobs):
    with Cluster(controllers=["cronjob"]) as cluster:
        cluster.apply(cron_job(schedule=schedule, startingDeadlineSeconds=deadline))
        cluster.run_until(2.5 * 3600)
        assert len(cluster.objects(Job)) == jobs


def test_a_rejected_job_leaves_an_event():
    fault = {"fault": "callError", "error": "internal", "resource": "jobs", "verb": "create"}
    with Cluster(controllers=["cronjob"], faults=[fault]) as cluster:
        cluster.apply(cron_job())
        cluster.run_until(61)
        assert "FailedCreate" in {event.reason for event in cluster.objects(Event)}
