"""A dry run answers like the write and changes nothing, for every verb and subresource."""

import os
import subprocess
from base64 import b64encode

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kcm_lite.api.kinds.catalog import BUILT_IN
from tests.support.manifests import bound_pod, config_map, crd, manifest, widget, workload
from tests.support.programs import require
from tests.support.serve import APPLY, JSON_PATCH, MERGE, STRATEGIC, collection_of

pytestmark = pytest.mark.slow

DRY = {"dryRun": ["All"]}
OPEN = {"x-kubernetes-preserve-unknown-fields": True}
SCALE = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}


def new_object(api, namespace, kind):
    definition = crd(namespace, OPEN, subresources={"status": {}, "scale": SCALE})
    if kind == "Widget":
        api.create(definition)
    return {
        "ConfigMap": config_map(),
        "CustomResourceDefinition": definition,
        "Deployment": workload("Deployment"),
        "Namespace": manifest("v1", "Namespace", f"{namespace}-other"),
        "Pod": bound_pod(),
        "Secret": manifest("v1", "Secret"),
        "Service": manifest("v1", "Service", spec={"ports": [{"port": 80}]}),
        "Widget": widget(namespace, spec={"replicas": 1}),
    }[kind]


def dry_run(api, watched, method, path, body=None, headers=None):
    """Send a request that must succeed and leave the watched object as it is."""
    before = api.request("GET", watched)
    response = api.request(method, path, body, headers)
    assert response.status in (200, 201, 202), f"{method} {path}: {response.text}"
    assert api.request("GET", watched).text == before.text, f"{method} {path}"
    return response.json()


def check_updates(api, path, subresource, part, field, value):
    """Set one field with PUT and with every type of patch."""
    current = api.request("GET", path + subresource).json()
    head = manifest(current["apiVersion"], current["kind"], current["metadata"]["name"])
    changed = {**current.get(part, {}), field: value}
    writes = [
        ("PUT", "", {**current, part: changed}, None),
        ("PATCH", "", {part: {field: value}}, MERGE),
        ("PATCH", "", [{"op": "add", "path": f"/{part}", "value": changed}], JSON_PATCH),
    ]
    if subresource != "/scale":  # serve does not support server-side apply there
        applied = {**head, part: {**head.get(part, {}), field: value}}
        writes.append(("PATCH", "&force=true", applied, APPLY))
    if "/widgets/" not in path:
        writes.append(("PATCH", "", {part: {field: value}}, STRATEGIC))
    for method, more, body, headers in writes:
        url = f"{path}{subresource}?dryRun=All&fieldManager=test{more}"
        result = dry_run(api, path, method, url, body, headers)
        assert result[part][field], headers
        assert result[part][field] != current.get(part, {}).get(field), headers
        assert result["metadata"]["resourceVersion"] == current["metadata"]["resourceVersion"]


def test_every_subresource_is_covered_here():
    served = {name for entry in BUILT_IN.values() for name in entry.subresources} - {"log"}
    of_pods = {"binding", "ephemeralcontainers", "eviction", "resize"}
    assert served == {"approval", "finalize", "scale", "status", "token", *of_pods}


@pytest.mark.parametrize(
    "kind",
    [
        "ConfigMap",
        "CustomResourceDefinition",
        "Deployment",
        "Namespace",
        "Pod",
        "Secret",
        "Service",
        "Widget",
    ],
)
def test_verbs(api, namespace, kind):
    obj = new_object(api, namespace, kind)
    collection, name = collection_of(obj, namespace), obj["metadata"]["name"]
    path = f"{collection}/{name}"
    dry_run(api, path, "POST", f"{collection}?dryRun=All", obj)
    dry_run(api, path, "PATCH", f"{path}?dryRun=All&fieldManager=test", obj, APPLY)
    api.create(obj, namespace)
    check_updates(api, path, "", "metadata", "annotations", {"a": "b"})
    dry_run(api, path, "DELETE", f"{path}?dryRun=All")
    for options in ({"gracePeriodSeconds": 0}, {"propagationPolicy": "Foreground"}):
        dry_run(api, path, "DELETE", path, DRY | options)
    if kind != "Namespace":
        selected = f"{collection}?fieldSelector=metadata.name={name}"
        assert len(dry_run(api, path, "DELETE", f"{selected}&dryRun=All")["items"]) == 1
        assert len(dry_run(api, path, "DELETE", selected, DRY)["items"]) == 1
    predicted = dry_run(api, path, "DELETE", path, DRY)
    assert predicted["kind"] == api.request("DELETE", path).json()["kind"]


@pytest.mark.parametrize("kind", ["Deployment", "Widget"])
def test_status_and_scale(api, namespace, kind):
    path = api.create(new_object(api, namespace, kind), namespace)
    check_updates(api, path, "/status", "status", "replicas", 7)
    check_updates(api, path, "/scale", "spec", "replicas", 7)


def test_apply_to_scale(api, namespace):
    path = api.create(workload("Deployment"), namespace)
    scale = manifest("autoscaling/v1", "Scale", spec={"replicas": 7})
    url = f"{path}/scale?dryRun=All&fieldManager=test&force=true"
    assert api.request("PATCH", url, scale, APPLY).json()["spec"]["replicas"] == 7
    assert api.request("GET", path).json()["spec"]["replicas"] == 1


def test_approval(api, namespace):
    builder = x509.CertificateSigningRequestBuilder(x509.Name.from_rfc4514_string("CN=a"))
    request = builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256())
    pem = b64encode(request.public_bytes(serialization.Encoding.PEM)).decode()
    spec = {"request": pem, "signerName": "example.com/a", "usages": ["client auth"]}
    csr = manifest("certificates.k8s.io/v1", "CertificateSigningRequest", namespace, spec=spec)
    approved = [{"type": "Approved", "status": "True"}]
    check_updates(api, api.create(csr), "/approval", "status", "conditions", approved)


def test_finalize(api, namespace):
    path = f"/api/v1/namespaces/{namespace}"
    terminating = api.request("DELETE", path).json()
    dry_run(api, path, "PUT", f"{path}/finalize?dryRun=All", {**terminating, "spec": {}})


def test_binding(api, namespace):
    path = api.create(bound_pod(nodeName=""), namespace)
    binding = manifest("v1", "Binding", target={"name": "absent"})
    for query, node in (("?dryRun=All", None), ("", "absent")):
        assert api.request("POST", f"{path}/binding{query}", binding).status == 201
        assert api.request("GET", path).json()["spec"].get("nodeName") == node


def test_resize_and_ephemeral_containers(api, namespace):
    def sized(cpu):
        return [{"name": "a", "image": "a", "resources": {"requests": {"cpu": cpu}}}]

    path = api.create(bound_pod(containers=sized("1")), namespace)
    for subresource, field, containers in (
        ("resize", "containers", sized("2")),
        ("ephemeralcontainers", "ephemeralContainers", [{"name": "debug", "image": "a"}]),
    ):
        url, patch = f"{path}/{subresource}?dryRun=All", {"spec": {field: containers}}
        (result,) = dry_run(api, path, "PATCH", url, patch, STRATEGIC)["spec"][field]
        assert containers[0].items() <= result.items()


def test_eviction_leaves_the_pod_and_its_budget_alone(api, namespace):
    path = api.create(bound_pod(), namespace)
    ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    api.request("PATCH", f"{path}/status", {"status": ready}, MERGE)
    spec = {"selector": {}, "maxUnavailable": 1}
    budget = api.create(manifest("policy/v1", "PodDisruptionBudget", spec=spec), namespace)
    allowed = {"observedGeneration": 1, "disruptionsAllowed": 1}
    api.request("PATCH", f"{budget}/status", {"status": allowed}, MERGE)
    eviction = manifest("policy/v1", "Eviction")
    for watched in (path, budget):
        dry_run(api, watched, "POST", f"{path}/eviction?dryRun=All", eviction)
        dry_run(api, watched, "POST", f"{path}/eviction", {**eviction, "deleteOptions": DRY})
    assert api.request("POST", f"{path}/eviction", eviction).status == 201
    assert api.request("GET", budget).json()["status"]["disruptionsAllowed"] == 0


def test_token(api, namespace):
    path = f"/api/v1/namespaces/{namespace}/serviceaccounts/default"
    assert dry_run(api, path, "POST", f"{path}/token?dryRun=All", {"spec": {}})["status"]["token"]


def test_quota_is_not_charged(api, namespace):
    hard = {"hard": {"configmaps": "1"}}
    quota = api.create(manifest("v1", "ResourceQuota", spec=hard), namespace)
    api.request("PATCH", f"{quota}/status", {"status": hard | {"used": {"configmaps": "0"}}}, MERGE)
    url = f"{collection_of(config_map(), namespace)}?dryRun=All"
    api.wait_for(f"{quota}?resourceVersion=0", lambda response: "used" in response.json()["status"])
    # Admission has its own cache, and rejects requests while the quota in it has no status.
    api.wait_for(quota, lambda _: api.request("POST", url, config_map()).status == 201)
    dry_run(api, quota, "POST", url, config_map())


@pytest.mark.parametrize(
    ("query", "body", "status"),
    [
        ("?dryRun=true", None, 422),
        ("?dryRun=", None, 422),
        ("", {"dryRun": ["all"]}, 422),
        ("", {"dryRun": [None]}, 422),
        ("", {"dryRun": ["All", "x"]}, 422),
        ("", {"dryRun": "All"}, 400),
        ("", {"dryRun": True}, 400),
    ],
)
def test_a_malformed_dry_run_deletes_nothing(api, namespace, query, body, status):
    path = api.create(config_map(), namespace)
    response = api.request("DELETE", path + query, body)
    # Kubernetes 1.34 reports a body that it cannot decode with 500, and 1.36 with 400.
    assert response.status == status or (status == 400 and "cannot unmarshal" in response.text)
    assert api.request("GET", path).status == 200


def test_a_body_overrides_the_query_with_a_warning(api, namespace, simulated_server):
    path = api.create(config_map(), namespace)
    response = api.request("DELETE", f"{path}?dryRun=All", {"gracePeriodSeconds": 0})
    assert api.request("GET", path).status == 404
    if api is simulated_server:
        assert "this was not a dry run" in response.headers["Warning"]


def test_kubectl_delete(api, namespace, tmp_path):
    path = api.create(config_map(), namespace)
    command = [require("kubectl"), "-n", namespace, "delete", "cm", "a", "--dry-run=server"]
    env = {**os.environ, "HOME": str(tmp_path), "KUBECONFIG": str(api.kubeconfig)}
    assert "(server dry run)" in subprocess.check_output(command, env=env, text=True)
    assert api.request("GET", path).status == 200
