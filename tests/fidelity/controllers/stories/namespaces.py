"""Namespaces, their service accounts, and garbage collection of built-in kinds."""

from base64 import b64decode

from tests.fidelity.controllers.cluster import conditions, names, stable
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import ready_pods, rolled_out, with_pod_spec
from tests.support.manifests import config_map, deployment, manifest, pod

HOLD = "example.com/hold"
RELEASE = {"metadata": {"finalizers": None}}


@story("serviceaccount-controller", ci=True)
def default_service_account(cluster):
    """The default service account is recreated after it is deleted."""
    cluster.delete("ServiceAccount", "default")
    return stable(cluster.wait_for("ServiceAccount", "default"))


@story("root-ca-certificate-publisher-controller", ci=True)
def root_ca_is_published(cluster):
    """Each namespace gets the root CA certificate, which is restored after an edit."""
    data = {"ca.crt": (cluster.folder / "ca.crt").read_text()}
    cluster.wait_for("ConfigMap", "kube-root-ca.crt")
    cluster.patch("ConfigMap", "kube-root-ca.crt", {"data": {"ca.crt": "wrong", "more": "x"}})
    return stable(
        cluster.wait_for("ConfigMap", "kube-root-ca.crt", lambda c: c["data"] == data), "data"
    )


@story("serviceaccount-token-controller", ci=True)
def token_secret_is_populated(cluster):
    """A token Secret gets a token that authenticates, and is deleted with its service account."""
    cluster.create(manifest("v1", "ServiceAccount", "robot"))
    secret = manifest("v1", "Secret", "token", type="kubernetes.io/service-account-token")
    secret["metadata"]["annotations"] = {"kubernetes.io/service-account.name": "robot"}
    cluster.create(secret)
    found = cluster.wait_for("Secret", "token", lambda s: s["data"]["token"])
    spec = {"token": b64decode(found["data"]["token"]).decode()}
    review = manifest("authentication.k8s.io/v1", "TokenReview", "", spec=spec)
    user = cluster.wait(lambda: cluster.create(review)["status"]["user"], "a valid token")
    cluster.delete("ServiceAccount", "robot")
    cluster.wait_gone("Secret", "token")
    return sorted(found["data"]), sorted(found["metadata"]["annotations"]), stable(user)


@story("namespace-controller", ci=True)
def namespace_waits_for_finalizers(cluster):
    """A deleted namespace is emptied, and reports the finalizers that it is waiting for."""
    cluster.create(with_pod_spec(deployment(1), terminationGracePeriodSeconds=1))
    ready_pods(cluster, 1)
    held = config_map("held")
    held["metadata"]["finalizers"] = [HOLD]
    cluster.create(held)
    cluster.delete("Namespace", cluster.namespace)

    def only_config_map_remains(found):
        messages = [condition["message"] for condition in found["status"]["conditions"]]
        return "Some resources are remaining: configmaps. has 1 resource instances" in messages

    waiting = cluster.wait_for("Namespace", cluster.namespace, only_config_map_remains)
    cluster.patch("ConfigMap", "held", RELEASE)
    cluster.wait_gone("Namespace", cluster.namespace)
    return stable(waiting["status"]), cluster.list("Deployment"), cluster.list("Pod")


@story("garbage-collector-controller", ci=True)
def deletion_propagates(cluster):
    """A Deployment is deleted with background, foreground and orphan propagation."""
    for name in ("background", "foreground", "orphan"):
        cluster.create(deployment(1, name))
        rolled_out(cluster, "Deployment", name, 1)
    (held,) = names(cluster.list("Pod", "app=foreground"))
    cluster.patch("Pod", held, {"metadata": {"finalizers": [HOLD]}})
    for name in ("background", "orphan", "foreground"):
        cluster.delete("Deployment", name, propagationPolicy=name.title())
    cluster.wait_for("Pod", held, lambda found: found["metadata"]["deletionTimestamp"])
    cluster.patch("Pod", held, RELEASE)
    cluster.wait_for_list("Deployment", lambda found: not found)
    (survivor,) = ready_pods(cluster, 1)
    (orphan,) = cluster.wait_for_list("ReplicaSet", lambda found: len(found) == 1)
    return stable([orphan["metadata"], survivor["metadata"]["labels"]], "name", "pod-template-hash")


@story("garbage-collector-controller")
def dependent_with_two_owners(cluster):
    """An object is collected only after its last owner is deleted."""
    owners = [cluster.create(config_map(name))["metadata"] for name in "ab"]
    references = [
        {"apiVersion": "v1", "kind": "ConfigMap", "name": o["name"], "uid": o["uid"]}
        for o in owners
    ]
    cluster.create(pod(ownerReferences=references))
    cluster.delete("ConfigMap", "a")
    found = cluster.wait_for("Pod", "lone", lambda p: len(p["metadata"]["ownerReferences"]) == 1)
    cluster.delete("ConfigMap", "b")
    cluster.wait_gone("Pod", "lone")
    return stable(found["metadata"])


@story("persistentvolumeclaim-protection-controller", ci=True)
def claim_in_use_is_protected(cluster):
    """A deleted PVC stays until no pod uses it."""
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "storageClassName": cluster.namespace,
        "resources": {"requests": {"storage": "1Gi"}},
    }
    for name in ("used", "unused"):
        cluster.create(manifest("v1", "PersistentVolumeClaim", name, spec=spec))
    user = pod()
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "used"}}
    user["spec"] |= {"nodeName": "node-1", "volumes": [volume]}
    cluster.create(user)
    for name in ("used", "unused"):
        cluster.delete("PersistentVolumeClaim", name)
    cluster.wait_gone("PersistentVolumeClaim", "unused")
    protected = cluster.get("PersistentVolumeClaim", "used")
    cluster.delete("Pod", "lone")
    cluster.wait_gone("PersistentVolumeClaim", "used")
    return protected["metadata"]["finalizers"], conditions(protected)
