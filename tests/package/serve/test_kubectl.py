"""What kubectl shows and says: columns, warnings, refused patches, what the server fills in."""

import asyncio
import json
from base64 import b64encode
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from kcm_lite.api.services import Service
from kcm_lite.serve.command import begin
from kcm_lite.serve.http import protobuf
from kcm_lite.sim.scenario.parse import Scenario
from tests.support.certificates import csr
from tests.support.serve import Wire, served

pytestmark = pytest.mark.slow

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
CONTAINER: dict[str, Any] = {"name": "app", "image": "shop:1"}
DEPLOYMENT: dict[str, Any] = {
    "metadata": {"name": "shop"},
    "spec": {
        "replicas": 3,
        "selector": {"matchLabels": {"app": "shop"}},
        "template": {"metadata": {"labels": {"app": "shop"}}, "spec": {"containers": [CONTAINER]}},
    },
}
TABLE = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
STRATEGIC = "application/strategic-merge-patch+json"
MERGE = "application/merge-patch+json"
JSON_PATCH = "application/json-patch+json"


def run(test: Callable[[Wire], Awaitable[None]]) -> None:
    async def main() -> None:
        async with served() as wire:
            await test(wire)

    asyncio.run(main())


async def shown(wire: Wire, path: str) -> tuple[list[str], list[list[Any]]]:
    """Return the headings and the rows that ``kubectl get`` prints."""
    table = await (await wire.ask("GET", path, headers=TABLE)).json()
    return [c["name"] for c in table["columnDefinitions"]], [row["cells"] for row in table["rows"]]


# ---- columns

STORED: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
    (
        "/apis/storage.k8s.io/v1/storageclasses",
        {
            "provisioner": "a/b",
            "metadata": {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        },
        {"Name": "x (default)", "Provisioner": "a/b", "ReclaimPolicy": "Delete"},
    ),
    (
        "/apis/networking.k8s.io/v1/ingressclasses",
        {"spec": {"controller": "a/b", "parameters": {"apiGroup": "g", "kind": "K", "name": "n"}}},
        {"Name": "x", "Controller": "a/b", "Parameters": "K.g/n"},
    ),
    (
        "/apis/certificates.k8s.io/v1/certificatesigningrequests",
        {
            "spec": csr("x", "a.io/b")["spec"],
        },
        {"SignerName": "a.io/b", "RequestedDuration": "<none>", "Condition": "Pending"},
    ),
    (
        "/apis/networking.k8s.io/v1/ipaddresses",
        {
            "metadata": {"name": "10.0.0.1"},
            "spec": {"parentRef": {"resource": "services", "namespace": "default", "name": "web"}},
        },
        {"ParentRef": "services/default/web"},
    ),
    (
        "/apis/networking.k8s.io/v1/servicecidrs",
        {"spec": {"cidrs": ["10.0.0.0/24", "fd00::/64"]}},
        {"CIDRs": "10.0.0.0/24,fd00::/64"},
    ),
    (
        "/apis/storage.k8s.io/v1/csidrivers",
        {"spec": {"podInfoOnMount": True}},
        {"AttachRequired": True, "PodInfoOnMount": True, "TokenRequests": "<unset>"},
    ),
    ("/apis/node.k8s.io/v1/runtimeclasses", {"handler": "runc"}, {"Handler": "runc"}),
    (
        "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations",
        {"spec": {"type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}}},
        {"Type": "Limited", "Queues": "<none>"},
    ),
    (
        "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings",
        {
            "spec": {
                "policyName": "p",
                "paramRef": {"name": "n", "parameterNotFoundAction": "Deny"},
                "validationActions": ["Deny"],
            }
        },
        {"PolicyName": "p", "ParamRef": "*/n"},
    ),
    (
        "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims",
        {"spec": {}},
        {"State": "pending"},
    ),
    (
        "/api/v1/namespaces/default/podtemplates",
        {"template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [CONTAINER]}}},
        {"Containers": "app", "Images": "shop:1", "Pod Labels": "a=b"},
    ),
]


@pytest.mark.parametrize(("path", "body", "want"), STORED, ids=lambda value: str(value)[-24:])
def test_kinds_that_are_only_stored_have_their_columns(
    path: str, body: dict[str, Any], want: dict[str, Any]
) -> None:
    async def test(wire: Wire) -> None:
        named = {**body, "metadata": {"name": "x", **body.get("metadata", {})}}
        made = await wire.ask("POST", path, named)
        assert made.status == 201, await made.text()
        columns, rows = await shown(wire, path)
        cells = dict(zip(columns, rows[0], strict=True))
        assert cells | want == cells

    run(test)


def test_a_scale_has_columns_of_its_own() -> None:
    async def test(wire: Wire) -> None:
        await wire.ask("POST", DEPLOYMENTS, DEPLOYMENT)
        columns, rows = await shown(wire, f"{DEPLOYMENTS}/shop/scale")
        assert columns == ["Name", "Desired", "Available", "Age"]
        assert rows[0][:3] == ["shop", 3, 0]

    run(test)


# ---- warnings and refusals


@pytest.mark.parametrize("watch", ["", "?watch=true&timeoutSeconds=1"])
def test_whoever_uses_a_deprecated_kind_is_warned(watch: str) -> None:
    async def test(wire: Wire) -> None:
        answer = await wire.ask("GET", f"/api/v1/endpoints{watch}")
        assert "v1 Endpoints is deprecated in v1.33+" in answer.headers["Warning"]
        assert "Warning" not in (await wire.ask("GET", "/api/v1/pods")).headers
        answer.close()

    run(test)


@pytest.mark.parametrize(
    ("media", "body", "shows"),
    [
        (STRATEGIC, {"spec": {"foo": 1, "paused": None}}, "map[spec:map[foo:1 paused:<nil>]]"),
        (MERGE, {"spec": {"foo": 1}}, '\\"foo\\":1'),
        (JSON_PATCH, [{"op": "add", "path": "/spec/foo", "value": 1}], '\\"foo\\":1'),
    ],
)
def test_a_patch_with_an_unknown_field_is_a_mistake(media: str, body: Any, shows: str) -> None:
    """So is a typing error in a manifest that is applied for the second time."""

    async def test(wire: Wire) -> None:
        await wire.ask("POST", DEPLOYMENTS, DEPLOYMENT)
        headers, path = {"Content-Type": media}, f"{DEPLOYMENTS}/shop"
        done = await wire.ask("PATCH", path, body, headers)
        assert (done.status, done.headers["Warning"]) == (
            200,
            '299 - "unknown field \\"spec.foo\\""',
        )
        ignored = await wire.ask("PATCH", f"{path}?fieldValidation=Ignore", body, headers)
        assert ignored.status == 200 and "Warning" not in ignored.headers
        refused = await wire.ask("PATCH", f"{path}?fieldValidation=Strict", body, headers)
        message = (await refused.json())["message"]
        assert refused.status == 422
        assert message.endswith('strict decoding error: unknown field "spec.foo"')
        assert shows in message

    run(test)


def test_a_patch_may_remove_what_is_not_known() -> None:
    async def test(wire: Wire) -> None:
        await wire.ask("POST", DEPLOYMENTS, DEPLOYMENT)
        for media in (STRATEGIC, MERGE):
            path = f"{DEPLOYMENTS}/shop?fieldValidation=Strict"
            done = await wire.ask("PATCH", path, {"spec": {"foo": None}}, {"Content-Type": media})
            assert done.status == 200

    run(test)


@pytest.mark.parametrize(
    ("media", "body", "problem"),
    [
        (STRATEGIC, {"spec": {"replicas": "x"}}, "unrecognized type: int32"),
        (STRATEGIC, {"spec": {"replicas": 1.5}}, "cannot convert float64 to int32"),
        (STRATEGIC, {"spec": {"selector": 3}}, "cannot restore struct from: int64"),
        (STRATEGIC, {"spec": {"template": {"spec": {"containers": {}}}}}, "slice from map"),
        (STRATEGIC, [], "cannot unmarshal array into Go value of type map[string]interface {}"),
        (MERGE, {"spec": {"replicas": "x"}}, "DeploymentSpec.spec.replicas of type int32"),
        (JSON_PATCH, {}, "cannot unmarshal object into Go value of type []handlers.jsonPatchOp"),
    ],
)
def test_a_patch_that_does_not_fit_is_refused_in_kubernetes_words(
    media: str, body: Any, problem: str
) -> None:
    async def test(wire: Wire) -> None:
        await wire.ask("POST", DEPLOYMENTS, DEPLOYMENT)
        headers = {"Content-Type": media}
        refused = await wire.ask("PATCH", f"{DEPLOYMENTS}/shop", body, headers)
        assert refused.status == (422 if isinstance(body, dict) and body else 400)
        assert (await refused.json())["message"].endswith(problem)

    run(test)


ODD: list[tuple[dict[str, Any], dict[str, Any], str]] = [
    ({"env": [{"name": "A", "value": "1"}, {"name": "A", "value": "2"}]}, {}, "env[1]: hides"),
    ({"env": [{"name": "A", "value": "1"}, {"name": "A", "value": "$(A)2"}]}, {}, ""),
    ({"ports": [{"containerPort": 80}] * 2}, {}, "ports[1]: duplicate port definition"),
    ({"ports": [{"containerPort": 80}, {"containerPort": 81}]}, {}, ""),
    ({"resources": {"limits": {"memory": "100m"}}}, {}, 'limits[memory]: fractional byte value "1'),
    (
        {},
        {"nodeSelector": {"beta.kubernetes.io/os": "linux"}},
        "nodeSelector[beta.kubernetes.io/os]",
    ),
    ({}, {"imagePullSecrets": [{"name": "a"}] * 2}, 'imagePullSecrets[1].name: duplicate name "a"'),
]


@pytest.mark.parametrize(("container", "spec", "text"), ODD)
def test_a_strange_template_is_taken_with_a_warning(
    container: dict[str, Any], spec: dict[str, Any], text: str
) -> None:
    async def test(wire: Wire) -> None:
        body = json.loads(json.dumps(DEPLOYMENT))
        body["spec"]["template"]["spec"] = {"containers": [{**CONTAINER, **container}], **spec}
        made = await wire.ask("POST", DEPLOYMENTS, body)
        warning = made.headers.get("Warning", "").replace('\\"', '"')
        assert made.status == 201 and text in warning and bool(text) is bool(warning)
        path, headers = f"{DEPLOYMENTS}/shop", {"Content-Type": MERGE}
        labelled = await wire.ask("PATCH", path, {"metadata": {"labels": {"a": "b"}}}, headers)
        assert "Warning" not in labelled.headers  # the template is as before
        changed = await wire.ask("PATCH", path, {"spec": {"paused": True}}, headers)
        assert text in changed.headers.get("Warning", "").replace('\\"', '"')

    run(test)


ROLES = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
INGRESSES = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
BACKEND = {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}}


@pytest.mark.parametrize(
    ("path", "name", "spec", "status"),
    [
        (ROLES, "system:node:Reader", None, 201),
        (ROLES, "a%b", None, 422),
        (ROLES.replace("clusterroles", "clusterrolebindings"), "a:b", None, 422),  # of no role
        (
            INGRESSES,
            "a:b",
            {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}},
            422,
        ),
        (
            INGRESSES,
            "a",
            {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}},
            201,
        ),
        (INGRESSES, "a", {}, 422),
        (INGRESSES, "a", {"rules": [{"http": {"paths": [{"path": "/", "backend": {}}]}}]}, 422),
    ],
)
def test_names_and_values_of_stored_kinds_are_checked(
    path: str, name: str, spec: dict[str, Any] | None, status: int
) -> None:
    async def test(wire: Wire) -> None:
        body = {"metadata": {"name": name}} | ({} if spec is None else {"spec": spec})
        made = await wire.ask("POST", path, body)
        assert made.status == status, await made.text()

    run(test)


def test_a_secret_holds_a_megabyte() -> None:
    async def test(wire: Wire) -> None:
        path = "/api/v1/namespaces/default/secrets"
        for name, size, status in (("a", 1 << 20, 201), ("b", (1 << 20) + 3, 422)):
            data = {"k": b64encode(b"x" * size).decode()}
            made = await wire.ask("POST", path, {"metadata": {"name": name}, "data": data})
            assert made.status == status
        assert "data: Too long" in (await made.json())["message"]

    run(test)


def test_a_certificate_is_asked_for_by_name_and_then_approved() -> None:
    async def test(wire: Wire) -> None:
        path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
        approved = {"conditions": [{"type": "Approved", "status": "True"}]}
        spec = csr("x", "a.io/b", username="root")["spec"]
        body = {"metadata": {"name": "x"}, "spec": spec, "status": approved}
        made = await (await wire.ask("POST", path, body)).json()
        assert made["spec"]["username"] == "kcm-lite"
        assert "conditions" not in made["status"]
        done = await wire.ask("PUT", f"{path}/x/approval", {**made, "status": approved})
        assert done.status == 200
        columns, rows = await shown(wire, path)
        assert dict(zip(columns, rows[0], strict=True))["Condition"] == "Approved"

    run(test)


# ---- what the server fills in, and describes


def test_parts_of_a_pod_that_are_carried_have_their_defaults() -> None:
    async def test(wire: Wire) -> None:
        probe = {"httpGet": {"port": 80}, "periodSeconds": 5}
        env = [{"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}]
        volumes = [{"name": "a", "configMap": {"name": "a"}}, {"name": "b"}]
        spec = {
            "volumes": volumes,
            "containers": [{**CONTAINER, "readinessProbe": probe, "env": env}],
        }
        made = await wire.ask(
            "POST", "/api/v1/namespaces/default/pods", {"metadata": {"name": "a"}, "spec": spec}
        )
        found = (await made.json())["spec"]
        assert found["containers"][0]["readinessProbe"] == {
            "httpGet": {"path": "/", "port": 80, "scheme": "HTTP"},
            "timeoutSeconds": 1,
            "periodSeconds": 5,
            "successThreshold": 1,
            "failureThreshold": 3,
        }
        assert found["containers"][0]["env"][0]["valueFrom"]["fieldRef"]["apiVersion"] == "v1"
        assert found["volumes"] == [
            {"name": "a", "configMap": {"name": "a", "defaultMode": 420}},
            {"name": "b", "emptyDir": {}},
        ]

    run(test)


def test_a_deployment_that_is_sent_back_as_it_was_read_does_not_change() -> None:
    async def test(wire: Wire) -> None:
        probed = {**CONTAINER, "livenessProbe": {"grpc": {"port": 80}}}
        body = json.loads(json.dumps(DEPLOYMENT))
        body["spec"]["template"]["spec"]["containers"] = [probed]
        made = await (await wire.ask("POST", DEPLOYMENTS, body)).json()
        again = await (await wire.ask("PUT", f"{DEPLOYMENTS}/shop", made)).json()
        assert again["metadata"]["generation"] == 1
        assert again["spec"] == made["spec"]

    run(test)


def test_schemas_name_the_types_that_explain_prints() -> None:
    async def test(wire: Wire) -> None:
        schemas = (await (await wire.ask("GET", "/openapi/v3/apis/apps/v1")).json())["components"]
        surge = schemas["schemas"]["io.k8s.api.apps.v1.RollingUpdateDeployment"]["properties"]
        name = "io.k8s.apimachinery.pkg.util.intstr.IntOrString"
        assert surge["maxSurge"] == {"allOf": [{"$ref": f"#/components/schemas/{name}"}]}
        assert schemas["schemas"][name]["format"] == "int-or-string"

    run(test)


def test_kubectl_finds_no_unknown_kind_in_the_older_document() -> None:
    """With an answer that it cannot read, it would not say that the definition is missing."""

    async def test(wire: Wire) -> None:
        kind = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
        asked = {"Accept": "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"}
        answer = await wire.ask("GET", "/openapi/v2", headers=asked)
        assert (answer.status, answer.headers["Content-Type"]) == (200, kind)
        document = dict(protobuf.fields(await answer.read()))
        assert document[1] == b"2.0"
        assert dict(protobuf.fields(document[2])) == {1: b"Kubernetes", 2: b"v1.36.2"}
        assert (await (await wire.ask("GET", "/openapi/v2")).json())["swagger"] == "2.0"

    run(test)


def test_a_served_cluster_has_the_service_of_its_api_server() -> None:
    cluster = begin(Scenario("default"), ())
    services = cluster.server.store.tables[Service].objects
    assert list(services) == ["default/kubernetes"]
    cluster.close()
