"""The manifests and faults of the stories. They share no code with a manager."""

from typing import Any

from kcm_lite.notebook.stories import is_active
from kcm_lite.sim.manifests.workloads import workload

type Json = dict[str, Any]

REPLICA_SET = "replicaset/web"
JOB = "job/batch"
DEPLOYMENT = "deployment/web"
LABELS = {"app": "web"}
KEEP = "example.com/keep"
"""A finalizer that nobody removes."""
TRACKING = "batch.kubernetes.io/job-tracking"
RECREATE = {"type": "Recreate"}
NEVER_READY = {"neverReady": True}


def replica_set(replicas: int, name: str = "web", **spec: Any) -> Json:
    return workload("ReplicaSet", name, replicas=replicas, **spec)


def job(name: str = "batch", **spec: Any) -> Json:
    return workload("Job", name, **spec)


def deployment(replicas: int, **spec: Any) -> Json:
    return workload("Deployment", "web", replicas=replicas, **spec)


def with_sidecar(manifest: Json, **fields: Any) -> Json:
    """Add a second container to a workload's template, and return the workload."""
    sidecar = {"name": "sidecar", "image": "sidecar:1", **fields}
    manifest["spec"]["template"]["spec"]["containers"].append(sidecar)
    return manifest


def rolling(surge: int | str, unavailable: int | str) -> Json:
    limits = {"maxSurge": surge, "maxUnavailable": unavailable}
    return {"type": "RollingUpdate", "rollingUpdate": limits}


def orphan(name: str = "orphan", **metadata: Any) -> Json:
    """Return a pod that matches the selector of `replica_set`, unless it gets other labels."""
    metadata = {"name": name, "labels": LABELS} | metadata
    spec = replica_set(1)["spec"]["template"]["spec"]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def quota(pods: int) -> Json:
    spec = {"hard": {"pods": str(pods)}}
    return {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}, "spec": spec}


def deletion_cost(cost: int) -> Json:
    """Return a patch for a pod."""
    return {"metadata": {"annotations": {"controller.kubernetes.io/pod-deletion-cost": str(cost)}}}


def exits(after: float, code: int = 0) -> Json:
    """Return the behavior of a pod."""
    return {"exit": {"after": after, "code": code}}


def lag(resource: str, seconds: float) -> Json:
    return {"fault": "watchLag", "resource": resource, "seconds": seconds}


def slow(verb: str, resource: str, seconds: float) -> Json:
    return {"fault": "latency", "verb": verb, "resource": resource, "call": seconds}


def rejected(verb: str, resource: str, **when: float) -> Json:
    return {"fault": "callError", "error": "internal", "verb": verb, "resource": resource, **when}


def crash(**when: float) -> Json:
    return {"fault": "crashManager", **when}


def is_serving(pod: Json) -> bool:
    conditions = pod["status"].get("conditions", [])
    is_ready = any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)
    return is_ready and is_active(pod)


def image_of(obj: Json) -> str:
    """Return the image of a pod, or of a workload's template."""
    return str(obj["spec"].get("template", obj)["spec"]["containers"][0]["image"])
