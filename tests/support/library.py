"""Clusters and manifests for the tests that use the Python library as its users do."""

from kcm_lite import Cluster, Sandbox, workload
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config

WEB = "deployment/web"
JOB = "job/report"


def new_cluster(manifests, manager="full", **options):
    is_full = manager == "full"
    cluster = Cluster(**options) if is_full else Sandbox(**options).start(run, new_config())
    cluster.apply(manifests)
    return cluster


def web(replicas=3, **spec):
    return workload("Deployment", "web", replicas=replicas, **spec)


def job(command="", **spec):
    return workload("Job", "report", command=command, **spec)


def cron_job(command, schedule="0 2 * * *"):
    spec = {"schedule": schedule, "jobTemplate": {"spec": job(command)["spec"]}}
    return {
        "apiVersion": "batch/v1",
        "kind": "CronJob",
        "metadata": {"name": "nightly"},
        "spec": spec,
    }


def with_pod_spec(manifest, **fields):
    manifest["spec"]["template"]["spec"] |= fields
    return manifest


def scheduled(job, schedule="* * * * *", **more):
    """Return a CronJob with the name and the spec of a Job."""
    spec = {"schedule": schedule, "jobTemplate": {"spec": job["spec"]}}
    return job | {"kind": "CronJob", "spec": spec | more}


def cluster_after(manifests, seconds, manager="full", **options):
    cluster = new_cluster(manifests, manager, **options)
    cluster.run_for(seconds)
    return cluster


def first_pod_status(manifests, seconds, **options):
    with cluster_after(manifests, seconds, **options) as cluster:
        return cluster.read_all("pods")[0]["status"]
