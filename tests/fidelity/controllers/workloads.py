"""Steps that several stories take with workloads."""

from tests.fidelity.controllers.cluster import conditions


def with_pod_spec(workload, container=None, **spec):
    """Add fields to a workload's pod template and its container, and return the workload."""
    template = workload["spec"]["template"]["spec"]
    template |= spec
    template["containers"][0] |= container or {}
    return workload


def set_image(cluster, kind, name, image):
    patch = {"spec": {"template": {"spec": {"containers": [{"name": "c", "image": image}]}}}}
    cluster.patch(kind, name, patch, strategic=True)


def observed(found):
    return found["status"]["observedGeneration"] == found["metadata"]["generation"]


def rolled_out(cluster, kind, name, pods):
    """Wait until a workload has this many pods, all up to date and available, and return it."""
    counts = ("replicas", "updatedReplicas", "availableReplicas")
    if kind == "DaemonSet":
        counts = ("desiredNumberScheduled", "updatedNumberScheduled", "numberAvailable")

    def complete(found):
        status = found["status"]
        if (
            kind == "Deployment"
            and conditions(found)["Progressing"] != "True NewReplicaSetAvailable"
        ):
            return False
        if kind == "StatefulSet" and status["currentRevision"] != status["updateRevision"]:
            return False
        return observed(found) and all(status.get(count, 0) == pods for count in counts)

    found = cluster.wait_for(kind, name, complete)
    cluster.wait_for_list("Pod", lambda all: len(all) == pods, f"app={name}")
    return found


def revisions(cluster):
    """Return the owner, number and image of each ReplicaSet and ControllerRevision.

    Their names are left out, because kcm-lite computes other pod template hashes than upstream.
    """
    found = [(r, r["revision"], r["data"]) for r in cluster.list("ControllerRevision")]
    found += [
        (r, int(r["metadata"]["annotations"]["deployment.kubernetes.io/revision"]), r)
        for r in cluster.list("ReplicaSet")
    ]
    return sorted(
        (r["metadata"]["ownerReferences"][0]["name"], number, *images([data["spec"]["template"]]))
        for r, number, data in found
    )


def images(pods):
    return [pod["spec"]["containers"][0]["image"] for pod in pods]


def is_ready(pod):
    return conditions(pod).get("Ready") == "True"


def ready_pods(cluster, count, labels=""):
    """Wait until there are exactly this many pods, all ready, and return them."""
    return cluster.wait_for_list(
        "Pod", lambda pods: len(pods) == count and all(map(is_ready, pods)), labels
    )


def pod_writes(cluster):
    """Count the manager's successful pod creations and the pods that it deleted."""
    writes = [w for w in cluster.writes() if w[1] == "pods" and w[3] < 300]
    deleted = {name for verb, _, name, _ in writes if verb == "delete"}
    return {"created": sum(verb == "create" for verb, *_ in writes), "deleted": len(deleted)}
