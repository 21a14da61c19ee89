"""Clusters and manifests for the tests of `wait`, `plot` and `to_pandas`."""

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
