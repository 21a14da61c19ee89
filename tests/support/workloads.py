"""A cluster with one workload, ``web``, and only the three controllers of the small manager."""

from kcm_lite import Cluster, workload
from kcm_lite.api.core import Pod
from kcm_lite.trace import ApiWrite

SLOW = {"exit": {"after": 500}}
INDEXED = {"completionMode": "Indexed", "completions": 2}


def start_workload(kind, profile=None, **spec):
    """Return the cluster at t=10."""
    cluster = Cluster(profile=profile, controllers=["replicaset", "deployment", "job"])
    cluster.apply(workload(kind, "web", **spec))
    cluster.run_for(10)
    return cluster


def first_pod(cluster):
    return f"pod/{cluster.objects(Pod)[0].metadata.name}"


def pod_creations(cluster):
    return list(cluster.trace.of(ApiWrite, resource="pods", verb="create", subresource=""))


def condition_reasons(cluster, ref):
    conditions = cluster.read(ref)["status"].get("conditions", ())
    return {condition["type"]: condition["reason"] for condition in conditions}
