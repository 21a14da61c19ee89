"""Deployments, StatefulSets and DaemonSets."""

from datetime import UTC, datetime, timedelta

from tests.fidelity.controllers.cluster import conditions, names, stable, status_is
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import (
    images,
    observed,
    pod_writes,
    ready_pods,
    revisions,
    rolled_out,
    set_image,
    with_pod_spec,
)
from tests.support.manifests import daemon_set, deployment, stateful_set


def replica_sets(cluster):
    """Return the replica count and annotations of each ReplicaSet, by image."""
    return {
        images([r["spec"]["template"]])[0]: [r["spec"]["replicas"], r["metadata"]["annotations"]]
        for r in cluster.list("ReplicaSet")
    }


@story("deployment-controller", "replicaset-controller", ci=True)
def deployment_rolls_and_rolls_back(cluster):
    """A Deployment completes a rolling update and a rollback."""
    cluster.create(deployment(3))
    rolled_out(cluster, "Deployment", "web", 3)
    set_image(cluster, "Deployment", "web", "app:2")
    rolled_out(cluster, "Deployment", "web", 3)
    updated = replica_sets(cluster)
    cluster.kubectl("rollout", "undo", "deployment/web")
    done = rolled_out(cluster, "Deployment", "web", 3)
    return updated, replica_sets(cluster), conditions(done), images(cluster.list("Pod"))


@story("deployment-controller")
def deployment_recreates(cluster):
    """The Recreate strategy replaces all pods, and the history limit removes old ReplicaSets."""
    cluster.create(deployment(2, strategy={"type": "Recreate"}, revisionHistoryLimit=1))
    for image in ("app:2", "app:3"):
        rolled_out(cluster, "Deployment", "web", 2)
        set_image(cluster, "Deployment", "web", image)
    rolled_out(cluster, "Deployment", "web", 2)
    cluster.wait_for_list("ReplicaSet", lambda found: len(found) == 2)
    return replica_sets(cluster), pod_writes(cluster)


@story("deployment-controller")
def deployment_stalls_and_scales(cluster):
    """A stalled rollout exceeds its progress deadline, and is scaled proportionally."""
    strategy = {"rollingUpdate": {"maxSurge": 3, "maxUnavailable": 2}}
    cluster.create(deployment(10, strategy=strategy))
    rolled_out(cluster, "Deployment", "web", 10)
    set_image(cluster, "Deployment", "web", "unready:2")
    cluster.wait_for("Deployment", "web", status_is(updatedReplicas=5, availableReplicas=8))
    cluster.patch("Deployment", "web", {"spec": {"replicas": 15}})
    cluster.wait_for("Deployment", "web", status_is(replicas=18, availableReplicas=11))
    cluster.patch("Deployment", "web", {"spec": {"progressDeadlineSeconds": 2}})
    stalled = cluster.wait_for(
        "Deployment", "web", lambda d: "False" in conditions(d)["Progressing"]
    )
    return replica_sets(cluster), conditions(stalled)


@story("deployment-controller")
def deployment_pauses(cluster):
    """A paused Deployment scales, but starts no rollout until it is resumed."""
    cluster.create(deployment(1))
    rolled_out(cluster, "Deployment", "web", 1)
    cluster.patch("Deployment", "web", {"spec": {"paused": True}})
    set_image(cluster, "Deployment", "web", "app:2")
    cluster.patch("Deployment", "web", {"spec": {"replicas": 2}})
    paused = cluster.wait_for("Deployment", "web", status_is(availableReplicas=2))
    before = replica_sets(cluster)
    cluster.patch("Deployment", "web", {"spec": {"paused": False}})
    rolled_out(cluster, "Deployment", "web", 2)
    return conditions(paused), before, replica_sets(cluster)


@story("statefulset-controller", ci=True)
def stateful_set_rolls_by_partition(cluster):
    """A StatefulSet updates the pods above its partition, and then the others."""
    cluster.create(stateful_set(3, updateStrategy={"rollingUpdate": {"partition": 2}}))
    rolled_out(cluster, "StatefulSet", "db", 3)
    set_image(cluster, "StatefulSet", "db", "app:2")
    cluster.wait_for("Pod", "db-2", lambda pod: images([pod]) == ["app:2"])
    canary = images(ready_pods(cluster, 3))
    cluster.patch(
        "StatefulSet", "db", {"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}}
    )
    done = rolled_out(cluster, "StatefulSet", "db", 3)
    pods = [stable(pod["metadata"]) for pod in cluster.list("Pod")]
    return canary, stable(done["status"], "currentReplicas"), pods, revisions(cluster)


@story("statefulset-controller")
def stateful_set_waits_in_order(cluster):
    """An ordered StatefulSet waits for each pod to become ready before it creates the next."""
    workload = stateful_set(2, serviceName="db", ordinals={"start": 5})
    cluster.create(with_pod_spec(workload, {"image": "unready:1"}))
    first = cluster.wait_for("Pod", "db-5", status_is(phase="Running"))
    waiting = cluster.wait_for("StatefulSet", "db", status_is(replicas=1))
    before = names(cluster.list("Pod"))
    cluster.kubelets.set_ready(first, True)
    second = cluster.wait_for("Pod", "db-6")
    return before, waiting["status"], second["spec"]["hostname"], second["spec"]["subdomain"]


@story("statefulset-controller", "garbage-collector-controller")
def stateful_set_claim_retention(cluster):
    """A StatefulSet creates PVCs, and deletes them according to its retention policy."""
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "storageClassName": cluster.namespace,
        "resources": {"requests": {"storage": "1Gi"}},
    }
    workload = stateful_set(
        2,
        podManagementPolicy="Parallel",
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": spec}],
        persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete", "whenScaled": "Delete"},
    )
    cluster.create(workload)
    claims = cluster.wait_for_list(
        "PersistentVolumeClaim",
        lambda found: len(found) == 2 and all(c["metadata"]["ownerReferences"] for c in found),
    )
    cluster.wait_for("StatefulSet", "db", status_is(replicas=2))
    cluster.patch("StatefulSet", "db", {"spec": {"replicas": 1}})
    cluster.wait_gone("PersistentVolumeClaim", "data-db-1")
    remaining = names(cluster.list("PersistentVolumeClaim"))
    cluster.delete("StatefulSet", "db")
    cluster.wait_gone("PersistentVolumeClaim", "data-db-0")
    return stable([claim["metadata"] for claim in claims]), remaining


@story("daemonset-controller", ci=True)
def daemon_set_follows_nodes(cluster):
    """A DaemonSet runs on each matching node, rolls out, and leaves a node that stops matching."""
    first = cluster.add_node("a")
    cluster.create(with_pod_spec(daemon_set(), **cluster.on_own_nodes))
    rolled_out(cluster, "DaemonSet", "agent", 1)
    cluster.add_node("b")
    rolled_out(cluster, "DaemonSet", "agent", 2)
    set_image(cluster, "DaemonSet", "agent", "app:2")
    status = rolled_out(cluster, "DaemonSet", "agent", 2)["status"]
    cluster.patch("Node", first, {"metadata": {"labels": {"story": None}}})
    rolled_out(cluster, "DaemonSet", "agent", 1)
    (pod,) = cluster.list("Pod")
    spec = {key: pod["spec"][key] for key in ("nodeName", "affinity", "tolerations")}
    return (
        status,
        stable(pod["metadata"], "name", "controller-revision-hash"),
        spec,
        revisions(cluster),
    )


@story("daemonset-controller")
def daemon_set_surges(cluster):
    """With maxSurge, a DaemonSet keeps the old pod until the new pod is ready."""
    cluster.add_node("a")
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    cluster.create(with_pod_spec(daemon_set(updateStrategy=strategy), **cluster.on_own_nodes))
    rolled_out(cluster, "DaemonSet", "agent", 1)
    # The status counts a node's oldest pod. Within one second, the pods' random names decide.
    (old,) = cluster.list("Pod")
    created = datetime.fromisoformat(old["metadata"]["creationTimestamp"])
    cluster.wait(lambda: datetime.now(UTC) > created + timedelta(seconds=1), "the next second")
    set_image(cluster, "DaemonSet", "agent", "unready:2")
    pods = cluster.wait_for_list(
        "Pod", lambda found: [pod["status"]["phase"] for pod in found] == ["Running"] * 2
    )
    surging = cluster.wait_for("DaemonSet", "agent", observed)
    cluster.kubelets.set_ready(pods[images(pods).index("unready:2")], True)
    rolled_out(cluster, "DaemonSet", "agent", 1)
    return surging["status"], images(cluster.list("Pod")), pod_writes(cluster)


@story("deployment-controller")
def updates_keep_field_ownership(cluster):
    """A controller's update keeps the field ownership that server-side apply recorded."""
    path = cluster.path("Deployment", "web") + "?fieldManager=pipeline"
    cluster.call("PATCH", path, deployment(1), [("Content-Type", "application/apply-patch+yaml")])
    meta = rolled_out(cluster, "Deployment", "web", 1)["metadata"]
    (applied,) = (entry for entry in meta["managedFields"] if entry["manager"] == "pipeline")
    return meta["annotations"], applied["fieldsV1"]


@story("deployment-controller", "statefulset-controller", "daemonset-controller", ci=True)
def a_quantity_changes_its_unit(cluster):
    """Writing 1Mi as 1048576 replaces the pod of a StatefulSet, but not of the other workloads."""
    cluster.add_node("a")

    def requesting(workload, memory):
        resources = {"resources": {"requests": {"memory": memory}}}
        return with_pod_spec(workload, resources, **cluster.on_own_nodes)

    for workload in (deployment(1), daemon_set(), stateful_set(1)):
        target = workload["kind"], workload["metadata"]["name"]
        cluster.create(requesting(workload, "1Mi"))
        rolled_out(cluster, *target, 1)
        cluster.patch(*target, requesting(workload, "1048576"))
        # A new generation shows when the controller has observed the change.
        cluster.patch(*target, {"spec": {"revisionHistoryLimit": 5}})
        rolled_out(cluster, *target, 1)
    requests = [pod["spec"]["containers"][0]["resources"] for pod in cluster.list("Pod")]
    return revisions(cluster), requests, pod_writes(cluster)
