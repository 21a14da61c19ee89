"""Long runs do no needless work: these tests count syncs, ReplicaSets and list scans."""

import pytest

from kcm_lite import Cluster, SimulationWarning, workload
from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.batch import Job
from kcm_lite.controllers.cronjob import jobs
from kcm_lite.sim.diagnosis import blockers
from kcm_lite.testing import assert_converges
from kcm_lite.trace import SyncEnd

WEB = "deployment/web"


def syncs(cluster, since):
    ends = (record for record in cluster.trace.records if isinstance(record, SyncEnd))
    return sum(end.t > since and end.key == "default/web" for end in ends)


def progressing(cluster):
    conditions = cluster.read(WEB)["status"]["conditions"]
    return next(c["reason"] for c in conditions if c["type"] == "Progressing")


def test_a_crash_loop_after_a_rollout_costs_only_a_few_syncs_per_restart():
    cluster = Cluster()
    cluster.apply(workload("Deployment", "web", command="sleep 5; exit 1"))
    cluster.run_for(1200)
    assert progressing(cluster) == "NewReplicaSetAvailable"
    assert 0 < syncs(cluster, since=610) < 40


def test_a_wait_in_a_late_crash_loop_still_ends_at_the_next_restart():
    cluster = Cluster()
    cluster.apply(workload("Deployment", "web", command="sleep 5; exit 1"))
    cluster.run_for(700)
    with pytest.warns(SimulationWarning):
        assert cluster.wait(WEB) == 253.042


def test_pending_pods_after_a_rollout_cost_a_sync_per_minute_and_the_next_rollout_times_out():
    cluster = Cluster(nodes=1, node={"allocatable": {"pods": 2}})
    cluster.apply(workload("Deployment", "web"))
    cluster.wait(WEB)
    cluster.scale(WEB, 3)
    with pytest.raises(TimeoutError):
        cluster.wait(WEB, timeout=910)
    assert progressing(cluster) == "NewReplicaSetAvailable"
    assert syncs(cluster, since=610) == 5
    cluster.set_image(WEB, "app:2")
    cluster.run_for(610)
    assert progressing(cluster) == "ProgressDeadlineExceeded"


def test_a_cron_job_does_not_scan_its_active_list_for_each_job(monkeypatch):
    scans, is_active = [], jobs.is_active
    monkeypatch.setattr(jobs, "is_active", lambda *both: scans.append(both) or is_active(*both))
    job = workload("Job", "report", command="sleep infinity")
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": job["spec"]}}
    cluster = Cluster()
    cluster.apply(job | {"kind": "CronJob", "spec": spec})
    cluster.run_for("20m30s")
    assert len(cluster.read("cronjob/report")["status"]["active"]) == 20
    assert len(scans) <= len(cluster.objects(Job))


def roll_out(cluster, number, history, **options):
    cluster.apply(
        workload("Deployment", "web", image=f"app:{number}", revisionHistoryLimit=history)
    )
    return cluster.wait(WEB, **options)


@pytest.mark.parametrize("history", [0, 2])
def test_a_loop_of_rollouts_keeps_the_history_limit_and_takes_the_same_seconds(history):
    limited, unlimited = Cluster(), Cluster()
    for number in range(8):
        assert roll_out(limited, number, history) == roll_out(unlimited, number, 100)
        assert len(limited.objects(ReplicaSet)) == min(number, history) + 1


def test_without_a_cleanup_the_clock_stops_at_the_rollout():
    cluster = Cluster()
    seconds = [roll_out(cluster, number, 2) for number in range(3)]
    assert cluster.now == pytest.approx(sum(seconds))


def test_the_cleanup_neither_causes_nor_outlasts_a_timeout():
    measured, cluster = Cluster(), Cluster()
    start, seconds = (roll_out(measured, number, 0) for number in range(2))
    roll_out(cluster, 0, 0)
    assert roll_out(cluster, 1, 0, timeout=seconds) == seconds
    assert cluster.now == pytest.approx(start + seconds)


def test_a_cleanup_that_fails_does_not_hold_up_the_wait():
    fault = {"fault": "callError", "error": "internal", "verb": "delete", "resource": "replicasets"}
    cluster = Cluster(faults=[fault])
    seconds = [roll_out(cluster, number, 0) for number in range(2)]
    assert len(cluster.objects(ReplicaSet)) == 2
    assert cluster.now - sum(seconds) < 3


def test_many_failed_jobs_are_explained_from_one_reading_of_the_trace(monkeypatch):
    readings, read = [], blockers.unstarted_pods
    monkeypatch.setattr(blockers, "unstarted_pods", lambda c: readings.append(c) or read(c))
    cluster = Cluster()
    cluster.apply([workload("Job", name, image="App:", activeDeadlineSeconds=9) for name in "abc"])
    with pytest.raises(AssertionError) as error:
        assert_converges(cluster, within=60)
    assert str(error.value).count("never started") == 3
    assert len(readings) == 1
