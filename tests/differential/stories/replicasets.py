"""ReplicaSets and ReplicationControllers."""

from tests.differential.cluster import names, stable, status_is
from tests.differential.story import story
from tests.support.manifests import replica_set


@story("replicaset-controller", ci=True)
def replica_set_replaces_a_pod(cluster):
    """A ReplicaSet replaces a deleted pod."""
    cluster.create(replica_set(2))
    cluster.wait_for("ReplicaSet", "web", status_is(availableReplicas=2))
    deleted = names(cluster.list("Pod"))[0]
    cluster.delete("Pod", deleted)
    pods = cluster.wait_for_list("Pod", lambda pods: len(pods) == 2 and deleted not in names(pods))
    status = cluster.wait_for("ReplicaSet", "web", status_is(availableReplicas=2))["status"]
    return status, stable(pods[0]["metadata"], "name")
