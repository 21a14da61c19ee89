"""One manager replaces another.

Under upstream's manager, these stories replace it with itself, which shows what a restart changes.
"""

import time

from tests.fidelity.controllers.cluster import status_is
from tests.fidelity.controllers.managers import UPSTREAM
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import (
    images,
    pod_writes,
    revisions,
    rolled_out,
    set_image,
    with_pod_spec,
)
from tests.support.manifests import (
    cron_job,
    daemon_set,
    deployment,
    job,
    manifest,
    service,
    stateful_set,
)

CONTROLLERS = ("deployment-controller", "statefulset-controller", "daemonset-controller")
WORKLOADS = {"Deployment": "web", "StatefulSet": "db", "DaemonSet": "agent"}
# Go escapes these characters in JSON, and the API server compares revisions byte by byte.
CONTAINER = {"args": ["setup && run <in >log", "café \u2028"], "ports": [{"containerPort": 80}]}
PORTS = [{"name": name, "port": port} for name, port in (("http", 80), ("dns", 53), ("sql", 5432))]
QUIET_SECONDS = 3


def all_rolled_out(cluster):
    for kind, name in WORKLOADS.items():
        rolled_out(cluster, kind, name, 2)


def install(cluster):
    """Create workloads with two revisions each, and the objects that usually accompany them."""
    for suffix in "ab":
        cluster.add_node(suffix)
    for workload in (deployment(2), stateful_set(2), daemon_set(), job()):
        cluster.create(with_pod_spec(workload, CONTAINER, **cluster.on_own_nodes))
    cluster.create(cron_job(suspend=True))
    all_rolled_out(cluster)
    for kind, name in WORKLOADS.items():
        set_image(cluster, kind, name, "app:2")
    all_rolled_out(cluster)
    cluster.create(service(ports=PORTS))
    budget = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    cluster.create(manifest("policy/v1", "PodDisruptionBudget", "web", spec=budget))
    hard = {"pods": "50", "count/roles.rbac.authorization.k8s.io": "5"}
    cluster.create(manifest("v1", "ResourceQuota", "quota", spec={"hard": hard}))
    cluster.wait_for("PodDisruptionBudget", "web", status_is(disruptionsAllowed=1))
    cluster.wait_for("ResourceQuota", "quota", lambda q: q["status"]["used"].keys() == hard.keys())
    cluster.wait_for("Job", "batch", status_is(ready=1))
    cluster.wait_for("Endpoints", "web", lambda found: len(found["subsets"][0]["addresses"]) == 2)
    cluster.wait_for_list(
        "EndpointSlice", lambda all: [len(s["endpoints"] or ()) for s in all] == [2]
    )


def wait_until_idle(cluster, probe):
    """Wait until the controllers have synced and then stopped writing.

    A work queue is first in, first out. So a controller that has handled a new object has also
    started on every older one.
    """
    namespace = f"{cluster.namespace}-{probe}"
    cluster.add_namespace(namespace)
    probes = [
        deployment(1),
        stateful_set(1),
        with_pod_spec(daemon_set(), nodeSelector={"no": "node"}),
    ]
    for new in (*probes, service()):
        cluster.create(new | {"metadata": new["metadata"] | {"namespace": namespace}})
    for kind, name in WORKLOADS.items():
        cluster.wait_for(kind, name, status_is(observedGeneration=1), namespace)
    cluster.wait_for("Endpoints", "web", lambda found: found["subsets"], namespace)

    def quiet():
        before = cluster.writes()
        time.sleep(QUIET_SECONDS)
        return cluster.writes() == before

    cluster.wait(quiet, "the manager to stop writing")


def pod_uids(cluster):
    return {pod["metadata"]["uid"] for pod in cluster.list("Pod")}


def hand_over(cluster, successor=None):
    install(cluster)
    wait_until_idle(cluster, "before")
    cluster.managers.stop()
    pods, history, before = pod_uids(cluster), revisions(cluster), len(cluster.writes())
    cluster.managers.restart(implementation=successor)
    wait_until_idle(cluster, "after")
    writes = sorted({write[:2] for write in cluster.writes()[before:] if write[1] != "events"})
    assert pod_uids(cluster) == pods, "pods were replaced"
    assert revisions(cluster) == history, f"revisions changed: {history}, {revisions(cluster)}"
    for kind, name in WORKLOADS.items():
        cluster.kubectl("rollout", "undo", f"{kind}/{name}")
    all_rolled_out(cluster)
    return {
        "writes": writes,
        "revisions": revisions(cluster),
        "images": images(cluster.list("Pod")),
    }


@story(*CONTROLLERS, ci=True, exclusive=True)
def handover_from_upstream(cluster):
    """Taking over from upstream restarts no pod and adds no writes, and rollbacks work."""
    cluster.managers.restart(implementation=UPSTREAM)
    return hand_over(cluster)


@story(*CONTROLLERS, exclusive=True)
def handover_to_upstream(cluster):
    """Handing back to upstream restarts no pod and adds no writes, and rollbacks work."""
    return hand_over(cluster, UPSTREAM)


@story("replicaset-controller", exclusive=True)
def lease_of_upstream_expires(cluster):
    """A manager that starts just after upstream's has stopped waits for the lease, then leads."""
    managers = cluster.managers
    managers.restart(implementation=UPSTREAM)
    managers.stop()
    previous = managers.leader()
    managers.start()
    managers.wait_for_leader(other_than=previous)
    cluster.create(deployment(1))
    rolled_out(cluster, "Deployment", "web", 1)
    return {"lease transitions": cluster.get(**managers.lease)["spec"]["leaseTransitions"]}


@story("deployment-controller", "replicaset-controller", exclusive=True)
def failover(cluster):
    """A standby replica completes a rollout after the leader is killed, without extra pods."""
    managers = cluster.managers
    leader, identity = managers.restart(), managers.leader()
    managers.start()
    cluster.create(
        deployment(4, minReadySeconds=3, strategy={"rollingUpdate": {"maxUnavailable": 0}})
    )
    rolled_out(cluster, "Deployment", "web", 4)
    set_image(cluster, "Deployment", "web", "app:2")
    cluster.wait_for("Deployment", "web", lambda d: 0 < d["status"]["updatedReplicas"] < 4)
    assert managers.leader() == identity
    managers.kill(leader)
    managers.wait_for_leader(other_than=identity)
    rolled_out(cluster, "Deployment", "web", 4)
    transitions = cluster.get(**managers.lease)["spec"].get("leaseTransitions")
    return pod_writes(cluster), revisions(cluster), {"lease transitions": transitions}
