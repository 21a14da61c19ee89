"""Controllers that handle every kind of the server, and the metrics API."""

from datetime import UTC, datetime

from tests.fidelity.controllers.adapter import api_service, metrics_adapter
from tests.fidelity.controllers.cluster import conditions, names, status_is
from tests.fidelity.controllers.story import story
from tests.support.dependents import ingress, owned, with_meta
from tests.support.manifests import (
    autoscaler,
    config_map,
    crd,
    deployment,
    manifest,
    pod,
    secret,
    widget,
)

DISCOVERY = 60
"""Extra seconds to wait, because upstream repeats discovery every 30 seconds."""

ANYTHING = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
SCALE = {
    "specReplicasPath": ".spec.replicas",
    "statusReplicasPath": ".status.replicas",
    "labelSelectorPath": ".status.selector",
}
RBAC, NETWORKING = "rbac.authorization.k8s.io/v1", "networking.k8s.io/v1"


def define_widget(cluster, **version):
    """Define a kind while the manager is running, and return its name."""
    definition = crd(cluster.namespace, {}, **version)
    definition["spec"]["versions"][0]["schema"] = {"openAPIV3Schema": ANYTHING}
    cluster.create(definition)
    return f"{cluster.namespace}.example.com/v1/Widget"


def untyped_objects(cluster):
    """One object of each of seven kinds for which kcm-lite has no class."""
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "admin"}
    return [
        secret(),
        manifest(RBAC, "Role"),
        manifest(RBAC, "RoleBinding", roleRef=role, subjects=[{"kind": "User", "name": "tenant"}]),
        ingress(),
        manifest(NETWORKING, "NetworkPolicy", spec={"podSelector": {}}),
        manifest("v1", "PodTemplate", template={"spec": pod()["spec"]}),
        widget(cluster.namespace),
    ]


def kind_of(raw):
    return f"{raw['apiVersion']}/{raw['kind']}"


def wait_until_collected(cluster, kind):
    """Wait until the garbage collector watches Widgets."""
    absent = config_map("absent") | {"metadata": {"name": "absent", "uid": cluster.namespace}}
    cluster.create(owned(widget(cluster.namespace, "probe"), absent))
    cluster.wait_gone(kind, "probe", timeout=DISCOVERY)


def messages(found):
    return {c["type"]: c["message"] for c in found["status"]["conditions"] if c["status"] == "True"}


@story("namespace-controller", ci=True)
def namespace_is_emptied_of_every_kind(cluster):
    """A namespace is deleted only after its Secrets, RBAC objects and custom resources."""
    kind, name = define_widget(cluster), f"{cluster.namespace}-x"
    cluster.add_namespace(name)
    objects = untyped_objects(cluster)
    held = with_meta(widget(cluster.namespace, "held"), finalizers=["example.com/hold"])
    for raw in (*objects, held):
        cluster.create(with_meta(raw, namespace=name))
    cluster.delete("Namespace", name)
    waiting = cluster.wait_for("Namespace", name, lambda n: len(messages(n)) == 2)
    cluster.patch(kind, "held", {"metadata": {"finalizers": None}}, namespace=name)
    cluster.wait_gone("Namespace", name)
    left = [found for raw in objects for found in cluster.list(kind_of(raw), namespace=name)]
    assert not left
    return conditions(waiting), messages(waiting)


@story("garbage-collector-controller")
def dependents_of_every_kind_are_collected(cluster):
    """Objects of any kind are collected, and so are the dependents of a new custom resource."""
    kind, objects = define_widget(cluster), untyped_objects(cluster)
    operator = cluster.create(widget(cluster.namespace, "operator"))
    cluster.create(owned(deployment(1), operator))
    owner = cluster.create(config_map("owner"))
    for raw in objects:
        cluster.create(owned(raw, owner))
    cluster.create(owned(widget(cluster.namespace, "shared"), owner, operator))
    cluster.delete("ConfigMap", "owner")
    for raw in objects:
        cluster.wait_gone(kind_of(raw), "a", timeout=DISCOVERY)
    kept = cluster.wait_for(kind, "shared", lambda w: len(w["metadata"]["ownerReferences"]) == 1)
    cluster.delete(kind, "operator")
    cluster.wait_gone("Deployment", "web")
    cluster.wait_gone(kind, "shared")
    return kept["metadata"]["ownerReferences"][0]["name"]


@story("garbage-collector-controller")
def finalizers_of_untyped_kinds_are_removed(cluster):
    """Foreground and orphan deletion work with Roles, Secrets and custom resources."""
    kind, outcome = define_widget(cluster), {}
    wait_until_collected(cluster, kind)
    for raw in (widget(cluster.namespace), manifest(RBAC, "Role"), config_map()):
        for policy in ("Foreground", "Orphan"):
            name = f"{raw['kind']}-{policy}".lower()
            owner = cluster.create(with_meta(raw, name=name))
            dependents = (secret(f"of-{name}"), widget(cluster.namespace, f"of-{name}"))
            for dependent in dependents:
                cluster.create(owned(dependent, owner, blockOwnerDeletion=True))
            wait_until_collected(cluster, kind)
            cluster.delete(kind_of(raw), name, propagationPolicy=policy)
            cluster.wait_gone(kind_of(raw), name)
            left = [cluster.get(kind_of(each), f"of-{name}") for each in dependents]
            outcome[name] = [d["metadata"].get("ownerReferences", []) for d in left if d]
            assert outcome[name] == ([[], []] if policy == "Orphan" else [])
    return outcome


@story("garbage-collector-controller")
def collection_follows_a_changing_definition(cluster):
    """The collector follows a custom resource to a new version, and after it is redefined."""
    first = define_widget(cluster)
    wait_until_collected(cluster, first)
    definition = f"widgets.{cluster.namespace}.example.com"
    owner = cluster.create(config_map("owner"))
    cluster.create(owned(widget(cluster.namespace), owner))
    [v1] = cluster.get("CustomResourceDefinition", definition)["spec"]["versions"]
    versions = [v1 | {"served": False}, v1 | {"name": "v2", "storage": False}]
    cluster.patch("CustomResourceDefinition", definition, {"spec": {"versions": versions}})
    second = first.replace("/v1/", "/v2/")
    absent = config_map("absent") | {"metadata": {"name": "absent", "uid": f"{definition}-2"}}
    cluster.create(owned(manifest(second.removesuffix("/Widget"), "Widget", "probe"), absent))
    cluster.wait_gone(second, "probe", timeout=DISCOVERY)
    survivors = names(cluster.list(second))
    cluster.delete("CustomResourceDefinition", definition)
    cluster.wait_gone("CustomResourceDefinition", definition)
    define_widget(cluster)
    cluster.wait(lambda: cluster.request("GET", cluster.path(first)).status == 200)
    wait_until_collected(cluster, first)
    return survivors


@story("resourcequota-controller")
def quota_counts_every_kind(cluster):
    """A quota counts Ingresses, devices and custom resources, and lists all of its limits."""
    kind, widgets = define_widget(cluster), f"count/widgets.{cluster.namespace}.example.com"
    ingresses = "count/ingresses.networking.k8s.io"
    devices = "gpu.deviceclass.resource.k8s.io/devices"
    hard = {widgets: "1", ingresses: "2", devices: "4", "count/absent.example.org": "1"}
    requests = [{"name": "a", "exactly": {"deviceClassName": "gpu", "count": 3}}]
    spec = {"devices": {"requests": requests}}
    cluster.create(manifest("resource.k8s.io/v1", "ResourceClaim", spec=spec))
    cluster.create(widget(cluster.namespace))
    cluster.create(ingress())
    cluster.create(manifest("v1", "ResourceQuota", "q", spec={"hard": hard}))
    # Upstream counts a newly discovered kind only when something enqueues the quota.
    counted = cluster.wait(
        lambda: recount(cluster, widgets), "the count of Widgets", timeout=DISCOVERY
    )
    rejected = cluster.request("POST", cluster.path(kind), widget(cluster.namespace, "b")).status
    cluster.delete(kind, "a")
    cluster.delete("Ingress", "a")
    used = {widgets: "0", ingresses: "0", devices: "3"}
    status = cluster.wait_for("ResourceQuota", "q", status_is(used=used))["status"]
    return counted, rejected, status["used"], sorted(status["hard"])


def recount(cluster, name):
    """Return the usage in the quota once it includes a resource; until then, change a limit."""
    quota = cluster.get("ResourceQuota", "q")
    if name in (used := quota.get("status", {}).get("used", {})):
        return used
    limit = int(quota["spec"]["hard"]["count/absent.example.org"]) % 2 + 1
    cluster.patch("ResourceQuota", "q", {"spec": {"hard": {"count/absent.example.org": limit}}})
    return None


@story("horizontal-pod-autoscaler-controller", "disruption-controller")
def scale_subresource_of_a_custom_resource(cluster):
    """An HPA scales a custom resource, and a PDB takes its expected pod count from it."""
    kind = define_widget(cluster, subresources={"scale": SCALE})
    fields = {"spec": {"replicas": 1}, "status": {"replicas": 1, "selector": "app=web"}}
    owner = cluster.create(widget(cluster.namespace, **fields))
    target = {"apiVersion": owner["apiVersion"], "kind": "Widget", "name": "a"}
    cluster.create(autoscaler(scaleTargetRef=target, minReplicas=3))
    scaled = cluster.wait_for(kind, "a", lambda w: w["spec"]["replicas"] > 1, timeout=DISCOVERY)
    for name in "abc":
        cluster.create(owned(pod(name, labels={"app": "web"}), owner, controller=True))
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    cluster.create(manifest("policy/v1", "PodDisruptionBudget", spec=spec))
    budget = cluster.wait_for("PodDisruptionBudget", "a", status_is(disruptionsAllowed=1))
    return scaled["spec"], budget["status"]["expectedPods"], conditions(budget)


@story("horizontal-pod-autoscaler-controller", exclusive=True)
def autoscaler_reads_the_metrics_api(cluster):
    """An HPA reports that there is no metrics API, and scales up once there is one."""
    cluster.create(deployment(1))
    target = {"type": "AverageValue", "averageValue": "100Mi"}
    metric = {"type": "Resource", "resource": {"name": "memory", "target": target}}
    [running] = cluster.wait_for_list("Pod", lambda pods: pods[0]["status"]["phase"] == "Running")
    cluster.create(autoscaler(metrics=[metric], maxReplicas=3))
    absent = cluster.wait_for_event("HorizontalPodAutoscaler", "web", "FailedGetResourceMetric")
    version = {"name": "v1beta1", "served": True, "storage": True}
    spec = {
        "group": "metrics.k8s.io",
        "scope": "Namespaced",
        "names": {"plural": "pods", "kind": "PodMetrics"},
        "versions": [version | {"schema": {"openAPIV3Schema": ANYTHING}}],
    }
    name = "pods.metrics.k8s.io"
    definition = manifest("apiextensions.k8s.io/v1", "CustomResourceDefinition", name, spec=spec)
    unapproved = {"api-approved.kubernetes.io": "unapproved"}
    cluster.create(with_meta(definition, annotations=unapproved))
    try:
        sample = manifest(
            "metrics.k8s.io/v1beta1",
            "PodMetrics",
            running["metadata"]["name"],
            timestamp=f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}",
            window="30s",
            containers=[{"name": "c", "usage": {"memory": "900Mi"}}],
        )
        cluster.create(with_meta(sample, labels=running["metadata"]["labels"]))
        scaled = cluster.wait_for("Deployment", "web", lambda d: d["spec"]["replicas"] > 1)
    finally:
        cluster.delete("HorizontalPodAutoscaler", "web")
        cluster.delete("CustomResourceDefinition", name)
        cluster.wait_gone("CustomResourceDefinition", name)
    return absent, scaled["spec"]["replicas"]


@story("namespace-controller", "garbage-collector-controller", exclusive=True)
def unavailable_api_service_holds_a_namespace(cluster):
    """While an aggregated API is down, garbage is collected but no namespace is finalized."""
    name = f"{cluster.namespace}-x"
    cluster.add_namespace(name)
    cluster.create(with_meta(secret(), namespace=name))
    with api_service(cluster, "custom.metrics.k8s.io/v1beta1", "absent") as service:
        cluster.wait_for("APIService", service, lambda s: "False" in conditions(s)["Available"])
        cluster.delete("Namespace", name)
        waiting = cluster.wait_for("Namespace", name, messages)
        left = names(cluster.list("Secret", namespace=name))
        owner = cluster.create(config_map("owner"))
        cluster.create(owned(secret(), owner, blockOwnerDeletion=True))
        cluster.delete("ConfigMap", "owner", propagationPolicy="Foreground")
        cluster.wait_gone("ConfigMap", "owner")
        cluster.wait_gone("Secret", "a")
    cluster.wait_gone("Namespace", name, timeout=DISCOVERY)
    return conditions(waiting), messages(waiting), left


@story("horizontal-pod-autoscaler-controller", exclusive=True)
def autoscaler_reads_custom_and_external_metrics(cluster):
    """An HPA reads pod, object and external metrics from an aggregated API server."""
    cluster.create(deployment(1))
    cluster.wait_for("Deployment", "web", status_is(readyReplicas=1))
    [name] = names(cluster.list("Pod"))
    metric = {"name": "rps", "selector": {"matchLabels": {"verb": "GET"}}}
    average = {"metric": metric, "target": {"type": "AverageValue", "averageValue": "5"}}
    described = [
        {"apiVersion": NETWORKING, "kind": "Ingress", "name": "a"},
        {"apiVersion": "v1", "kind": "Namespace", "name": "other"},
    ]
    metrics = [
        {"type": "Pods", "pods": average},
        {"type": "External", "external": average},
        *({"type": "Object", "object": average | {"describedObject": d}} for d in described),
    ]
    with metrics_adapter(cluster, "4800m", name) as requests:
        cluster.create(autoscaler(metrics=metrics))
        status = cluster.wait_for(
            "HorizontalPodAutoscaler",
            "web",
            lambda hpa: sum(bool(m["type"]) for m in hpa["status"]["currentMetrics"] or ()) == 4,
            timeout=DISCOVERY,
        )["status"]
        cluster.delete("HorizontalPodAutoscaler", "web")
    return sorted(requests), status["currentMetrics"], status["desiredReplicas"]


@story("garbage-collector-controller", exclusive=True)
def a_kind_that_cannot_be_listed_blocks_no_other(cluster):
    """Garbage is collected although the conversion webhook of another kind is down."""
    kind, definition = define_widget(cluster), f"widgets.{cluster.namespace}.example.com"
    cluster.create(widget(cluster.namespace))
    [v1] = cluster.get("CustomResourceDefinition", definition)["spec"]["versions"]
    webhook = {
        "conversionReviewVersions": ["v1"],
        "clientConfig": {"service": {"namespace": cluster.namespace, "name": "absent"}},
    }
    spec = {
        "versions": [v1, v1 | {"name": "v2", "storage": False}],
        "conversion": {"strategy": "Webhook", "webhook": webhook},
    }
    cluster.patch("CustomResourceDefinition", definition, {"spec": spec})
    try:
        path = cluster.path(kind.replace("/v1/", "/v2/"))
        cluster.wait(lambda: cluster.request("GET", path).status >= 429, "the list to fail")
        cluster.managers.restart()
        cluster.create(owned(secret(), cluster.create(config_map("owner"))))
        cluster.delete("ConfigMap", "owner")
        cluster.wait_gone("Secret", "a", timeout=DISCOVERY)
        return {"secrets": names(cluster.list("Secret")), "widgets": names(cluster.list(kind))}
    finally:
        repaired = {"conversion": {"strategy": "None", "webhook": None}}
        cluster.patch("CustomResourceDefinition", definition, {"spec": repaired})
