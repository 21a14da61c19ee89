"""ReplicaSets and ReplicationControllers."""

from tests.fidelity.controllers.cluster import conditions, names, stable, status_is
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import ready_pods
from tests.support.manifests import manifest, pod, replica_set


@story("replicaset-controller", ci=True)
def replica_set_replaces_a_pod(cluster):
    """A ReplicaSet replaces a deleted pod."""
    cluster.create(replica_set(2))
    deleted = names(ready_pods(cluster, 2))[0]
    cluster.delete("Pod", deleted)
    cluster.wait_gone("Pod", deleted)
    pods = ready_pods(cluster, 2)
    found = cluster.wait_for("ReplicaSet", "web", status_is(replicas=2, availableReplicas=2))
    return found["status"], stable(pods[0]["metadata"], "name")


@story("replicaset-controller")
def replica_set_adopts_and_releases(cluster):
    """A ReplicaSet adopts a matching pod, and releases it when its labels change."""
    cluster.create(pod("stray", labels={"app": "web"}))
    ready_pods(cluster, 1)
    cluster.create(replica_set(1))
    adopted = cluster.wait_for("Pod", "stray", lambda p: p["metadata"]["ownerReferences"])
    cluster.patch("Pod", "stray", {"metadata": {"labels": {"app": "other"}}})
    released = cluster.wait_for("Pod", "stray", lambda p: "ownerReferences" not in p["metadata"])
    ready_pods(cluster, 1, "app=web")
    return stable([adopted["metadata"], released["metadata"]])


@story("replicaset-controller")
def replica_set_scale_down_order(cluster):
    """Scaling down deletes the unready pod first, then the pod with the lowest deletion cost."""
    for name, cost in {"a": "5", "b": "-5", "c": "9", "d": "0"}.items():
        annotations = {"controller.kubernetes.io/pod-deletion-cost": cost}
        cluster.create(pod(name, labels={"app": "web"}, annotations=annotations))
    cluster.kubelets.set_ready(ready_pods(cluster, 4)[2], False)
    cluster.create(replica_set(4))
    cluster.wait_for("ReplicaSet", "web", status_is(replicas=4, readyReplicas=3))
    remaining = []
    for replicas in (3, 2, 1):
        cluster.patch("ReplicaSet", "web", {"spec": {"replicas": replicas}})
        remaining.append(names(ready_pods(cluster, replicas)))
    return remaining


@story("replicaset-controller")
def replica_set_reports_rejected_pods(cluster):
    """A ReplicaSet reports ReplicaFailure while the API server rejects its pods."""
    workload = replica_set(1)
    workload["spec"]["template"]["spec"]["serviceAccountName"] = "missing"
    cluster.create(workload)
    failing = cluster.wait_for("ReplicaSet", "web", conditions)
    event = cluster.wait_for_event("ReplicaSet", "web", "FailedCreate")
    cluster.create(manifest("v1", "ServiceAccount", "missing"))
    recovered = cluster.wait_for("ReplicaSet", "web", status_is(availableReplicas=1))
    return stable(failing["status"]), event, recovered["status"]


@story("replicationcontroller-controller", ci=True)
def replication_controller_scales(cluster):
    """A ReplicationController scales up and down."""
    spec = {"replicas": 3, "template": replica_set()["spec"]["template"]}
    cluster.create(manifest("v1", "ReplicationController", "web", spec=spec))
    up = cluster.wait_for("ReplicationController", "web", status_is(availableReplicas=3))
    cluster.patch("ReplicationController", "web", {"spec": {"replicas": 1}})
    down = cluster.wait_for("ReplicationController", "web", status_is(replicas=1))
    return up["status"], down["status"], stable(ready_pods(cluster, 1)[0]["metadata"], "name")
