"""Quotas, disruption budgets and autoscaler limits for built-in kinds."""

from tests.fidelity.controllers.cluster import conditions, names, stable, status_is
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import ready_pods, rolled_out, with_pod_spec
from tests.support.manifests import autoscaler, deployment, manifest, service


@story("resourcequota-controller", ci=True)
def quota_tracks_usage(cluster):
    """A quota counts existing objects, and releases the usage of deleted pods."""
    resources = {"requests": {"cpu": "250m", "memory": "64Mi"}, "limits": {"memory": "1Gi"}}
    cluster.create(with_pod_spec(deployment(3), {"resources": resources}))
    cluster.create(service(type="NodePort"))
    rolled_out(cluster, "Deployment", "web", 3)
    hard = {"requests.cpu": "2", "limits.memory": "8Gi", "requests.memory": "1Gi"}
    hard |= dict.fromkeys(("pods", "services.nodeports", "count/deployments.apps"), "5")
    cluster.create(manifest("v1", "ResourceQuota", "quota", spec={"hard": hard}))

    def status_with(pods):
        def counted(quota):
            used = quota["status"]["used"]
            return used.keys() == hard.keys() and used["pods"] == pods

        return cluster.wait_for("ResourceQuota", "quota", counted)["status"]

    before = status_with("3")
    cluster.patch("Deployment", "web", {"spec": {"replicas": 1}})
    return before, status_with("1")


@story("disruption-controller", ci=True)
def budget_limits_evictions(cluster):
    """A PDB allows one eviction, and no other until the replacement pod is ready."""
    cluster.create(with_pod_spec(deployment(2), {"image": "unready:1"}))
    pods = cluster.wait_for_list(
        "Pod", lambda all: [p["status"]["phase"] for p in all] == ["Running"] * 2
    )
    spec = {"maxUnavailable": "50%", "selector": {"matchLabels": {"app": "web"}}}
    cluster.create(manifest("policy/v1", "PodDisruptionBudget", "web", spec=spec))
    for pod in pods:
        cluster.kubelets.set_ready(pod, True)
    healthy = cluster.wait_for("PodDisruptionBudget", "web", status_is(disruptionsAllowed=1))
    codes = []
    for name in names(pods):
        eviction = manifest("policy/v1", "Eviction", name)
        codes.append(
            cluster.request("POST", cluster.path("Pod", name, "eviction"), eviction).status
        )
    settled = status_is(currentHealthy=1, expectedPods=2, disruptedPods=0)
    disrupted = cluster.wait_for("PodDisruptionBudget", "web", settled)
    return stable(healthy["status"]), codes, stable(disrupted["status"])


@story("horizontal-pod-autoscaler-controller", ci=True)
def autoscaler_enforces_its_range(cluster):
    """An HPA scales a Deployment into its replica range, and is inactive at zero replicas."""
    cluster.create(deployment(1))
    cluster.create(autoscaler(minReplicas=2, maxReplicas=3))
    ready_pods(cluster, 2)
    cluster.patch("Deployment", "web", {"spec": {"replicas": 5}})
    scaled = cluster.wait_for("Deployment", "web", lambda found: found["spec"]["replicas"] < 5)
    cluster.patch("Deployment", "web", {"spec": {"replicas": 0}})
    disabled = cluster.wait_for(
        "HorizontalPodAutoscaler", "web", lambda h: "Disabled" in conditions(h)["ScalingActive"]
    )
    return scaled["spec"]["replicas"], conditions(disabled), disabled["status"]["desiredReplicas"]
