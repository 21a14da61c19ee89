"""Jobs and CronJobs."""

from datetime import UTC, datetime

from tests.fidelity.controllers.cluster import conditions, stable, status_is
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import ready_pods, with_pod_spec
from tests.support.manifests import cron_job, job


def exiting(code, **spec):
    return with_pod_spec(job(**spec), {"image": f"exit:{code}"})


def finished(cluster, name="batch"):
    """Wait until a Job has finished and its pods have no finalizers, and return its status."""
    found = cluster.wait_for("Job", name, lambda j: {"Complete", "Failed"} & conditions(j).keys())
    cluster.wait_for_list("Pod", lambda pods: not any("finalizers" in p["metadata"] for p in pods))
    return stable(found["status"]) | {"times": sorted(k for k in found["status"] if "Time" in k)}


@story("job-controller", ci=True)
def job_completes(cluster):
    """An indexed Job runs one pod per index and completes."""
    cluster.create(exiting(0, completions=4, parallelism=2, completionMode="Indexed"))
    status = finished(cluster)
    pods = [
        [
            stable(pod["metadata"], "name", "controller-uid", "batch.kubernetes.io/controller-uid"),
            pod["spec"]["hostname"],
            pod["spec"]["containers"][0]["env"],
        ]
        for pod in cluster.list("Pod")
    ]
    return status, pods, cluster.wait_for_event("Job", "batch", "Completed")


@story("job-controller")
def job_exceeds_backoff_limit(cluster):
    """A Job retries a failed pod, and fails at its backoff limit."""
    cluster.create(exiting(1, backoffLimit=1))
    return finished(cluster), len(cluster.list("Pod"))


@story("job-controller")
def job_pod_failure_policy(cluster):
    """A pod failure policy fails a Job without a retry."""
    rule = {"action": "FailJob", "onExitCodes": {"operator": "In", "values": [42]}}
    cluster.create(exiting(42, podFailurePolicy={"rules": [rule]}))
    status = finished(cluster)
    (pod,) = cluster.list("Pod")
    for condition in status["conditions"]:
        condition["message"] = condition["message"].replace(pod["metadata"]["name"], "POD")
    return status


@story("job-controller")
def job_fails_per_index(cluster):
    """With a backoff limit per index, one index fails while the others succeed."""
    cluster.create(
        job(completions=3, parallelism=3, completionMode="Indexed", backoffLimitPerIndex=0)
    )
    for pod, code in zip(ready_pods(cluster, 3), (0, 1, 0), strict=True):
        cluster.kubelets.finish(pod, code)
    return finished(cluster)


@story("job-controller")
def job_success_policy(cluster):
    """A success policy completes a Job and terminates its remaining pods."""
    policy = {"rules": [{"succeededIndexes": "0"}]}
    cluster.create(
        job(completions=3, parallelism=3, completionMode="Indexed", successPolicy=policy)
    )
    cluster.kubelets.finish(ready_pods(cluster, 3)[0])
    return finished(cluster)


@story("job-controller")
def job_suspends_and_times_out(cluster):
    """Suspending a Job deletes its pods. After it resumes, it fails at its deadline."""
    cluster.create(job(parallelism=2))
    cluster.wait_for("Job", "batch", status_is(ready=2))
    cluster.patch("Job", "batch", {"spec": {"suspend": True}})
    ready_pods(cluster, 0)
    suspended = cluster.wait_for("Job", "batch", status_is(active=0, ready=0, terminating=0))
    cluster.patch("Job", "batch", {"spec": {"suspend": False}})
    cluster.wait_for("Job", "batch", status_is(ready=2))
    cluster.patch("Job", "batch", {"spec": {"activeDeadlineSeconds": 1}})
    return stable(suspended["status"]), "startTime" in suspended["status"], finished(cluster)


@story("ttl-after-finished-controller", "garbage-collector-controller", ci=True)
def finished_job_expires(cluster):
    """A finished Job and its pod are deleted after the TTL, and a Job without a TTL stays."""
    cluster.create(exiting(0, name="kept"))
    finished(cluster, "kept")
    cluster.create(exiting(0, ttlSecondsAfterFinished=1))
    cluster.wait_gone("Job", "batch")
    return [pod["metadata"]["labels"]["job-name"] for pod in cluster.list("Pod")]


@story("cronjob-controller", ci=True)
def cron_job_catches_up(cluster):
    """A resumed CronJob starts its last missed run, and applies its history limit."""
    # Annual, and half a year away, so that no run becomes due during the story.
    schedule = f"0 0 1 {(datetime.now(UTC).month + 5) % 12 + 1} *"
    cluster.create(cron_job(schedule=schedule, timeZone="Asia/Tokyo", suspend=True))
    cluster.patch(
        "CronJob", "nightly", {"status": {"lastScheduleTime": "2020-01-01T00:00:00Z"}}, "status"
    )
    cluster.patch("CronJob", "nightly", {"spec": {"suspend": False}})
    active = cluster.wait_for("CronJob", "nightly", lambda found: found["status"]["active"])
    (started,) = cluster.list("Job")
    cluster.kubelets.finish(ready_pods(cluster, 1)[0])
    done = cluster.wait_for(
        "CronJob",
        "nightly",
        lambda c: c["status"]["lastSuccessfulTime"] and "active" not in c["status"],
    )
    cluster.patch("CronJob", "nightly", {"spec": {"successfulJobsHistoryLimit": 0}})
    cluster.wait_gone("Job", started["metadata"]["name"])
    meta = stable(started["metadata"], "labels")
    return meta, stable(active["status"]), done["status"]["lastScheduleTime"]


@story("cronjob-controller")
def cron_job_runs_on_schedule(cluster):
    """A CronJob starts a Job at the next minute."""
    cluster.create(cron_job(concurrencyPolicy="Forbid"))
    (started,) = cluster.wait_for_list("Job", bool, timeout=60)
    meta = started["metadata"]
    due = datetime.fromisoformat(
        meta["annotations"]["batch.kubernetes.io/cronjob-scheduled-timestamp"]
    )
    on_time = datetime.fromisoformat(meta["creationTimestamp"]) >= due
    return meta["name"] == f"nightly-{int(due.timestamp()) // 60}", on_time
