"""A rule for a write holds whichever verb brings the object: POST, PUT, a patch or an apply."""

import itertools
import json
import re

import pytest

from tests.fidelity.apiserver.client import GENERATED
from tests.support.certificates import csr, decision
from tests.support.manifests import config_map, crd, manifest, widget
from tests.support.rbac import GROUP, binding, grant, role, rule, user
from tests.support.serve import APPLY, JSON_PATCH, MERGE, collection_of

pytestmark = pytest.mark.slow

CREATING = ("create", "apply")
CHANGING = ("update", "merge", "json", "apply")
SIGNER = "example.com/signer"
UUID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"


def outcome(response):
    """Return the status code, the warnings, and the error message or the object."""

    def stable(fields):
        return {k: v for k, v in fields.items() if k not in GENERATED and not k.endswith("Time")}

    body = json.loads(re.sub(UUID, "UID", response.text), object_hook=stable)
    result = body["message"] if response.status >= 300 else body
    return response.status, response.headers.get_all("Warning", []), result


def write(clients, verb, obj, namespace, subresource="", query=""):
    """Send an object to both servers with a verb, and return our response if they agree."""
    collection = collection_of(obj, namespace)
    path = f"{collection}/{obj['metadata']['name']}{subresource}"
    fields = [key for key in obj if key not in ("apiVersion", "kind", "metadata")]
    operations = [{"op": "add", "path": f"/{key}", "value": obj[key]} for key in fields]
    method, url, body, headers = {
        "create": ("POST", f"{collection}?", obj, None),
        "update": ("PUT", f"{path}?", obj, None),
        "merge": ("PATCH", f"{path}?", obj, MERGE),
        "json": ("PATCH", f"{path}?", operations, JSON_PATCH),
        "apply": ("PATCH", f"{path}?force=true&", obj, APPLY),
    }[verb]
    return clients.compare(method, f"{url}fieldManager=test{query}", body, headers, view=outcome)


def create(both, namespace, *objects):
    for client, obj in itertools.product(both, objects):
        client.create(obj, namespace)


def with_metadata(obj, **fields):
    return obj | {"metadata": obj["metadata"] | fields}


def pod(image="a", **spec):
    return manifest("v1", "Pod", spec={"containers": [{"name": "a", "image": image}], **spec})


def pod_template(**spec):
    return manifest("v1", "PodTemplate", template={"spec": pod(**spec)["spec"]})


def job():
    return manifest(
        "batch/v1", "Job", spec={"template": {"spec": pod(restartPolicy="Never")["spec"]}}
    )


def event(**fields):
    required = {"eventTime": "2026-01-01T00:00:00.000000Z", "type": "Normal", "reason": "A"}
    required |= {"action": "A", "reportingController": "a", "reportingInstance": "a"}
    return manifest("events.k8s.io/v1", "Event", **required | fields)


def label_namespace(both, namespace, mode):
    labels = {f"pod-security.kubernetes.io/{mode}": "baseline"}
    both.compare(
        "PATCH", f"/api/v1/namespaces/{namespace}", {"metadata": {"labels": labels}}, MERGE
    )
    probe = f"/api/v1/namespaces/{namespace}/pods?dryRun=All"

    def observed(_):  # the real plugin reads namespaces from a cache
        response = both.real.request("POST", probe, pod(hostPID=True))
        return "PodSecurity" in response.text + response.headers.get("Warning", "")

    both.real.wait_for("/version", observed)


NEW_OBJECTS = {
    "defaults-and-status": (201, pod() | {"status": {"phase": "Running"}}),
    "generated-selector": (201, job()),
    "generation": (201, with_metadata(pod(), generation=7)),
    "warning": (201, pod(nodeSelector={"beta.kubernetes.io/os": "linux"})),
    "invalid": (422, pod(restartPolicy="Sometimes")),
    "invalid-name": (422, config_map("Not_A_Name")),
    "other-namespace": (400, with_metadata(config_map(), namespace="default")),
    "priority": (403, pod(priorityClassName="missing")),
    "service-account": (403, pod(serviceAccountName="missing")),
    "runtime-class": (403, pod(runtimeClassName="missing")),
    "dual-stack": (
        422,
        manifest(
            "v1", "Service", spec={"ipFamilyPolicy": "RequireDualStack", "ports": [{"port": 1}]}
        ),
    ),
    "event": (422, event(action="")),
}


@pytest.mark.parametrize("verb", CREATING)
@pytest.mark.parametrize("case", NEW_OBJECTS)
def test_a_new_object(both, namespace, verb, case):
    status, obj = NEW_OBJECTS[case]
    assert write(both, verb, obj, namespace, query="&dryRun=All").status == status
    assert write(both, verb, obj, namespace).status == status


@pytest.mark.parametrize("verb", ["update", "apply"])
@pytest.mark.parametrize("metadata", [{"uid": "a"}, {"resourceVersion": "1"}], ids=str)
def test_preconditions_for_a_missing_object(both, namespace, verb, metadata):
    lease = with_metadata(manifest("coordination.k8s.io/v1", "Lease"), **metadata)
    assert write(both, verb, lease, namespace).status == (409 if "uid" in metadata else 201)


@pytest.mark.parametrize("verb", CREATING)
def test_a_new_object_needs_its_namespace(both, verb):
    assert write(both, verb, config_map(), "missing").status == 404


@pytest.mark.parametrize("verb", CREATING)
def test_a_new_object_is_charged_to_a_quota(both, namespace, verb):
    hard = {"configmaps": "1"}
    create(both, namespace, manifest("v1", "ResourceQuota", spec={"hard": hard}))
    path = f"/api/v1/namespaces/{namespace}/resourcequotas/a"
    both.compare(
        "PATCH", f"{path}/status", {"status": {"hard": hard, "used": {"configmaps": "0"}}}, MERGE
    )

    def charged(response):  # until the real plugin has observed the quota, it charges nothing
        both.real.request("DELETE", collection_of(config_map(), namespace))
        both.real.request("POST", collection_of(config_map(), namespace), config_map())
        return response.json()["status"]["used"] == hard

    both.real.wait_for(path, charged)
    both.ours.create(config_map(), namespace)
    assert write(both, verb, config_map("b"), namespace).status == 403


@pytest.mark.parametrize("verb", CREATING)
def test_a_new_pod_must_meet_the_enforced_level(both, namespace, verb):
    label_namespace(both, namespace, "enforce")
    assert write(both, verb, pod(hostPID=True), namespace).status == 403


@pytest.mark.parametrize("verb", CHANGING)
def test_admission_runs_even_if_nothing_changes(both, namespace, verb):
    label_namespace(both, namespace, "warn")
    write(both, "apply", pod_template(hostPID=True), namespace)
    response = write(both, verb, pod_template(hostPID=True), namespace)
    assert "would violate PodSecurity" in response.headers["Warning"]


@pytest.mark.parametrize("verb", CREATING)
def test_a_new_custom_resource_is_defaulted_and_validated(both, namespace, verb):
    size = {"type": "integer", "default": 3, "maximum": 5}
    create(both, namespace, crd(namespace, {"type": "object", "properties": {"size": size}}))
    assert write(both, verb, widget(namespace, size=6), namespace).status == 422
    assert write(both, verb, widget(namespace), namespace).json()["size"] == 3


@pytest.mark.parametrize("verb", CHANGING)
def test_an_update_is_validated(both, namespace, verb):
    regarding = {"namespace": namespace}
    create(both, namespace, config_map(a="b") | {"immutable": True}, event(regarding=regarding))
    assert write(both, verb, config_map(a="c") | {"immutable": True}, namespace).status == 422
    assert write(both, verb, event(regarding=regarding, reason="B"), namespace).status == 422


@pytest.mark.parametrize(("verb", "status"), [("update", 409), ("merge", 422), ("apply", 422)])
def test_an_update_cannot_change_the_uid(api, namespace, verb, status):
    path = api.create(config_map(), namespace)
    method, headers = {
        "update": ("PUT", None),
        "merge": ("PATCH", MERGE),
        "apply": ("PATCH", APPLY),
    }[verb]
    body = with_metadata(config_map(), uid="a")
    assert api.request(method, f"{path}?fieldManager=test", body, headers).status == status


@pytest.mark.parametrize("verb", ["update", "merge", "apply"])
def test_an_update_cannot_change_the_namespace(both, namespace, verb):
    create(both, namespace, config_map())
    assert write(both, verb, with_metadata(config_map(), namespace="a"), namespace).status == 400


# ---- rules that depend on the user


@pytest.mark.parametrize("verb", CREATING)
@pytest.mark.parametrize("claimed", [{}, {"username": "a", "groups": ["b"], "uid": "c"}], ids=str)
def test_the_server_records_who_requested_a_certificate(both, namespace, verb, claimed):
    permissions = rule("create patch", "certificatesigningrequests", "certificates.k8s.io")
    clients = grant(both, namespace, permissions, cluster=True)
    request = csr(namespace, SIGNER, **claimed) | decision("Approved")
    stored = write(clients, verb, request, namespace).json()
    assert (stored["spec"]["username"], stored["status"]) == (namespace, {})
    assert stored["spec"]["groups"] == ["system:authenticated"]


@pytest.mark.parametrize("verb", CHANGING)
def test_the_requester_of_a_certificate_cannot_change(both, namespace, verb):
    permissions = rule("*", "certificatesigningrequests", "certificates.k8s.io")
    clients, request = grant(both, namespace, permissions, cluster=True), csr(namespace, SIGNER)
    create(clients, namespace, request)
    request["spec"]["username"] = "someone"
    assert write(clients, verb, request, namespace).json()["spec"]["username"] == namespace


@pytest.mark.parametrize("verb", CHANGING)
@pytest.mark.parametrize(
    ("subresource", "condition"), [("/approval", "Approved"), ("/status", "Failed")]
)
def test_a_decision_needs_a_permission_for_the_signer(
    both, namespace, verb, subresource, condition
):
    permissions = rule("*", f"certificatesigningrequests{subresource}", "certificates.k8s.io")
    clients, request = grant(both, namespace, permissions, cluster=True), csr(namespace, SIGNER)
    create(both, namespace, request)
    assert write(clients, verb, request | decision(condition), namespace, subresource).status == 403


@pytest.mark.parametrize("verb", CREATING + CHANGING[:-1])
@pytest.mark.parametrize("kind", ["Role", "RoleBinding"])
def test_no_verb_escalates_privileges(both, namespace, verb, kind):
    clients = grant(both, namespace, rule("create update patch", "roles rolebindings", GROUP))
    create(both, namespace, role("secrets", rule("get", "secrets")))
    before, after = {
        "Role": (role("a"), role("a", rule("get", "secrets"))),
        "RoleBinding": (binding("a", "secrets", user("a")), binding("a", "secrets", user("b"))),
    }[kind]
    if verb in CREATING:
        assert write(clients, verb, after, namespace).status == 403
    if verb in CHANGING:
        create(both, namespace, before)
        assert write(clients, verb, after, namespace).status == 403


@pytest.mark.parametrize("verb", ["update", "apply"])
@pytest.mark.parametrize("query", ["", "&dryRun=All"])
def test_creating_needs_the_create_verb(both, namespace, verb, query):
    clients = grant(both, namespace, rule("update patch", "leases", "coordination.k8s.io"))
    lease = manifest("coordination.k8s.io/v1", "Lease")
    assert write(clients, verb, lease, namespace, query=query).status == 403


@pytest.mark.parametrize(
    ("obj", "status"),
    [
        (role("a", rule("get", "pods")), 201),
        (binding("a", "a", user("a")), 201),
        (manifest("v1", "LimitRange", spec={"limits": []}), 201),
        (manifest("v1", "Endpoints"), 201),
        (manifest("v1", "Service", spec={"type": "ExternalName", "externalName": "a"}), 201),
        (manifest("node.k8s.io/v1", "RuntimeClass", "missing", handler="a"), 201),
        (config_map(), 404),
    ],
    ids=lambda value: value["kind"] if isinstance(value, dict) else "",
)
def test_an_update_creates_only_some_kinds(both, namespace, obj, status):
    assert write(both, "update", obj, namespace, query="&dryRun=All").status == status
