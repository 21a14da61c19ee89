"""Node lifecycle, taint-based eviction and pod garbage collection."""

from tests.fidelity.controllers.cluster import conditions, names, stable, status_is
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import is_ready, ready_pods
from tests.support.manifests import pod

HOLD = "example.com/hold"  # a finalizer that keeps a deleted pod readable


def pod_on(node, name, *tolerations, **meta):
    made = pod(name, **meta)
    made["spec"] |= {"nodeName": node, "tolerations": list(tolerations)}
    return made


def taints(node):
    found = (f"{taint['key']}:{taint['effect']}" for taint in node["spec"]["taints"])
    return sorted(taint for taint in found if not taint.startswith("story"))


def disruption(found):
    return stable([c for c in found["status"]["conditions"] if c["type"] == "DisruptionTarget"])


@story("node-lifecycle-controller", "taint-eviction-controller", ci=True)
def node_fails_and_recovers(cluster):
    """A node without heartbeats is tainted and its pods are evicted, until it recovers."""
    node = cluster.add_node("a")
    cluster.add_node("b")
    toleration = {
        "key": "node.kubernetes.io/unreachable",
        "operator": "Exists",
        "effect": "NoExecute",
    }
    cluster.create(pod_on(node, "evicted", toleration | {"tolerationSeconds": 1}))
    cluster.create(pod_on(node, "tolerant", toleration))
    ready_pods(cluster, 2)
    cluster.kubelets.stop(node)
    failed = cluster.wait_for("Node", node, lambda found: len(taints(found)) == 2, timeout=30)
    evicted = cluster.wait_for("Pod", "evicted", lambda p: p["metadata"]["deletionTimestamp"])
    cluster.wait_for("Pod", "tolerant", lambda found: not is_ready(found))
    cluster.kubelets.start(node)
    cluster.wait_for("Node", node, lambda found: not taints(found))
    cluster.wait_gone("Pod", "evicted")
    status = stable(failed["status"]["conditions"])
    return taints(failed), status, disruption(evicted), names(cluster.list("Pod"))


@story("node-lifecycle-controller")
def node_conditions_become_taints(cluster):
    """Cordoning and pressure conditions add NoSchedule taints to a node."""
    node = cluster.add_node("a")
    pressure = [{"type": f"{what}Pressure", "status": "True"} for what in ("Memory", "Disk", "PID")]
    cluster.patch("Node", node, {"status": {"conditions": pressure}}, "status", strategic=True)
    cluster.kubectl("cordon", node)
    tainted = cluster.wait_for("Node", node, lambda found: len(taints(found)) == 4)
    cluster.kubectl("uncordon", node)
    uncordoned = cluster.wait_for("Node", node, lambda found: len(taints(found)) == 3)
    return taints(tainted), taints(uncordoned), uncordoned["metadata"]["labels"]


@story("taint-eviction-controller", ci=True)
def taint_evicts_pods(cluster):
    """A NoExecute taint evicts the pods that do not tolerate it."""
    node = cluster.add_node("a")
    toleration = {"key": "maintenance", "operator": "Exists", "effect": "NoExecute"}
    cluster.create(pod_on(node, "now", finalizers=[HOLD]))
    cluster.create(pod_on(node, "later", toleration | {"tolerationSeconds": 2}))
    cluster.create(pod_on(node, "never", toleration))
    ready_pods(cluster, 3)
    cluster.kubectl("taint", "node", node, "maintenance:NoExecute")
    evicted = cluster.wait_for("Pod", "now", lambda found: found["metadata"]["deletionTimestamp"])
    cluster.wait_gone("Pod", "later")
    event = cluster.wait_for_event("Pod", "now", "TaintManagerEviction")
    return disruption(evicted), event, names(cluster.list("Pod"))


@story("pod-garbage-collector-controller")
def orphaned_pod_is_collected(cluster):
    """A pod on a deleted node fails and is deleted."""
    node = cluster.add_node("a")
    cluster.create(pod_on(node, "orphan", finalizers=[HOLD]))
    ready_pods(cluster, 1)
    cluster.kubelets.stop(node)
    cluster.delete("Node", node)
    found = cluster.wait_for(
        "Pod", "orphan", lambda p: p["metadata"]["deletionTimestamp"], timeout=80
    )
    return found["status"]["phase"], disruption(found)


@story("pod-garbage-collector-controller", ci=True)
def unscheduled_pod_is_collected(cluster):
    """A terminating pod that was never scheduled is marked as failed."""
    unschedulable = pod(finalizers=[HOLD])
    unschedulable["spec"]["schedulerName"] = "none"
    cluster.create(unschedulable)
    cluster.delete("Pod", "lone")
    found = cluster.wait_for("Pod", "lone", status_is(phase="Failed"), timeout=20)
    return found["status"]["phase"], conditions(found)
