"""Mutating and validating webhooks get the same reviews, with the same effects, as upstream."""

import itertools
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.extras import needs_cel
from tests.support.manifests import config_map, manifest
from tests.support.serve import MERGE, collection_of
from tests.support.webhooks import (
    Raw,
    add,
    allow,
    converted_crd,
    deny,
    patch,
    rule,
    warnings_of,
    webhook_server,
)

pytestmark = pytest.mark.slow

MAPS = rule("configmaps")
APPLY = {"Content-Type": "application/apply-patch+yaml"}
JSON_PATCH = {"Content-Type": "application/json-patch+json"}
PHASES = pytest.mark.parametrize("phase", ["Mutating", "Validating"])
DENIED = 'admission webhook "a.example.com" denied the request'
FAILED = 'Internal error occurred: failed calling webhook "a.example.com": '
POD_SPEC = {"containers": [{"name": "a", "image": "a"}]}


@pytest.fixture
def maps(namespace):
    return collection_of(config_map(), namespace)


def append(letter):
    """Return a webhook that appends a letter to a ConfigMap's data."""

    def mutate(request):
        return patch(
            add("/data", {"log": request["object"].get("data", {}).get("log", "") + letter})
        )

    return mutate


def outcome(response):
    return response.status, response.json().get("message")


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (deny(), {"code": 400, "message": f"{DENIED}: no"}),
        ({"allowed": False}, {"code": 400, "message": f"{DENIED} without explanation"}),
        (
            deny("", reason="Odd", code=200),
            {"code": 400, "message": f"{DENIED}: Odd", "reason": "Odd"},
        ),
        (deny(code=418), {"code": 418, "message": f"{DENIED}: no"}),
        (
            deny(code=422, reason="Invalid", details={"causes": [{"field": "a"}]}),
            {
                "code": 422,
                "message": f"{DENIED}: no",
                "reason": "Invalid",
                "details": {"causes": [{"field": "a"}]},
            },
        ),
    ],
)
def test_a_denial_keeps_the_status_of_the_webhook(api, hooks, install, maps, answer, expected):
    install("Validating", hooks.hook("a", lambda _: answer | {"warnings": ["careful"]}, MAPS))
    response = api.request("POST", maps, config_map())
    head = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure"}
    assert (response.status, response.json()) == (expected["code"], head | expected)
    assert warnings_of(response) == ["careful"]
    assert api.request("GET", maps).json()["items"] == []


@PHASES
def test_the_review_of_each_verb(api, hooks, install, maps, namespace, phase):
    install(phase, hooks.hook("a", lambda _: allow(warnings=["one", "two", "one"]), MAPS))
    body = config_map("a") | {"data": {"k": "1"}}
    responses = [
        api.request("POST", f"{maps}?dryRun=All&fieldManager=me", body),
        api.request("PATCH", f"{maps}/a?fieldManager=me", body, APPLY),
        api.request("PUT", f"{maps}/a", body | {"data": {"k": "2"}}),
        api.request("PATCH", f"{maps}/a", {"data": {"k": "3"}}, MERGE),
        api.request("DELETE", f"{maps}/a?dryRun=All&propagationPolicy=Background"),
        api.request("DELETE", maps),
    ]
    assert [warnings_of(response) for response in responses] == [["one", "two"]] * 6

    def summary(request):
        options = {k: v for k, v in request["options"].items() if k != "apiVersion"}
        values = [request[key] and request[key]["data"]["k"] for key in ("oldObject", "object")]
        return request["operation"], request.get("name"), *values, request["dryRun"], options

    dry, me, background = {"dryRun": ["All"]}, {"fieldManager": "me"}, "Background"
    assert [summary(request) for request in hooks.requests("a")] == [
        ("CREATE", "a", None, "1", True, {"kind": "CreateOptions", **dry, **me}),
        ("CREATE", "a", None, "1", False, {"kind": "CreateOptions", **me}),
        ("UPDATE", "a", "1", "2", False, {"kind": "UpdateOptions"}),
        ("UPDATE", "a", "2", "3", False, {"kind": "UpdateOptions"}),
        (
            "DELETE",
            "a",
            "3",
            None,
            True,
            {"kind": "DeleteOptions", **dry, "propagationPolicy": background},
        ),
        ("DELETE", None, "3", None, False, {"kind": "DeleteOptions"}),
    ]
    for request in hooks.requests("a"):
        version = {"group": "", "version": "v1"}
        assert request["kind"] == request["requestKind"] == version | {"kind": "ConfigMap"}
        assert (
            request["resource"]
            == request["requestResource"]
            == version | {"resource": "configmaps"}
        )
        assert request["namespace"] == namespace
        assert "system:masters" in request["userInfo"]["groups"]


def test_only_validating_webhooks_see_the_generated_name_and_uid(api, hooks, install, maps):
    install("Mutating", hooks.hook("a", append("a"), MAPS))
    install("Validating", hooks.hook("b", allow, MAPS), hooks.hook("c", allow, MAPS))
    body = config_map() | {"metadata": {"generateName": "x-"}}
    stored = [api.request("POST", maps, body).json()["metadata"] for _ in range(2)]
    assert len(hooks.calls) == 6
    assert {"name", "uid"}.isdisjoint(hooks.requests("a")[0]["object"]["metadata"])
    seen = [(r["name"], r["object"]["metadata"]["uid"]) for r in hooks.requests("b")]
    assert seen == [(meta["name"], meta["uid"]) for meta in stored]
    assert stored[0]["uid"] != stored[1]["uid"]


def test_order_and_reinvocation(api, hooks, install, maps):
    again = {"reinvocationPolicy": "IfNeeded"}
    install(
        "Mutating",
        hooks.hook("c", append("c"), MAPS),
        hooks.hook("d", allow, MAPS, **again),
        suffix="2",
    )
    install(
        "Mutating",
        hooks.hook("b", append("b"), MAPS, **again),
        hooks.hook("a", append("a"), MAPS),
        suffix="1",
    )
    assert api.request("POST", maps, config_map()).json()["data"] == {"log": "bacb"}
    assert [name for name, _ in hooks.calls] == list("bacdbd")


def test_an_injected_container_gets_defaults_from_the_built_in_plugins(
    api, hooks, install, namespace
):
    limits = {"limits": [{"type": "Container", "default": {"cpu": "1"}}]}
    api.create(manifest("v1", "LimitRange", spec=limits), namespace)
    sidecar = add("/spec/containers/-", {"name": "b", "image": "b:1", "unknown": 1})
    install("Mutating", hooks.hook("a", lambda _: patch(sidecar), rule("pods", "CREATE")))
    pod = api.request("GET", api.create(manifest("v1", "Pod", spec=POD_SPEC), namespace)).json()
    assert pod["spec"]["containers"][1] == {
        "name": "b",
        "image": "b:1",
        "imagePullPolicy": "IfNotPresent",
        "resources": {"limits": {"cpu": "1"}, "requests": {"cpu": "1"}},
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "File",
    }


def test_the_client_does_not_own_what_a_webhook_sets(api, hooks, install, maps):
    install("Mutating", hooks.hook("a", lambda _: patch(add("/data/set", "1")), MAPS))
    created = api.request("POST", maps, config_map("a") | {"data": {"k": "1"}})
    updated = api.request("PUT", f"{maps}/a", config_map("a") | {"data": {"k": "2"}})
    for obj in (created.json(), updated.json()):
        assert obj["data"]["set"] == "1"
        (entry,) = obj["metadata"]["managedFields"]
        assert entry["fieldsV1"] == {"f:data": {".": {}, "f:k": {}}}


@pytest.mark.parametrize(
    ("operation", "status", "text"),
    [
        (add("/metadata/name", "A"), 422, "metadata.name: Invalid value"),
        (add("/metadata/namespace", "default"), 400, "does not match the namespace"),
        (add("/absent/a", 1), 500, "Internal error occurred: "),
        (add("/data", 1), 500, "cannot unmarshal number"),
    ],
)
def test_a_bad_patch_fails_despite_the_policy(api, hooks, install, maps, operation, status, text):
    install("Mutating", hooks.hook("a", lambda _: patch(operation), MAPS, failurePolicy="Ignore"))
    response = api.request("POST", maps, config_map())
    assert response.status == status
    assert text in response.json()["message"]


def test_failures_and_the_failure_policy(api, hooks, install, maps):
    call, invalid = "failed to call webhook: ", "received invalid webhook response: "
    review = b'{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview"}'
    released = threading.Event()
    url = f"https://127.0.0.1:{hooks.server_port}/a?timeout=1s"
    with socket.socket() as closed, webhook_server() as other:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        cases = [
            (Raw(404), {}, f"{call}the server could not find the requested resource"),
            (Raw(500, b"oops"), {}, f'{call}an error on the server ("oops") has prevented the'),
            (Raw(200, b"text"), {}, f"{call}couldn't get version/kind; json parse error"),
            (Raw(200, review), {}, f"{invalid}webhook response was absent"),
            (allow(uid="1"), {}, f"{invalid}expected response.uid="),
            (patch(), {}, f"{invalid}validating webhook may not return response.patch"),
            (None, {}, f'{call}Post "{url}": context deadline exceeded'),
            (
                allow(),
                {"caBundle": other.ca_bundle},
                "x509: certificate signed by unknown authority",
            ),
            (allow(), {"caBundle": "YQ=="}, "unable to parse bytes as PEM block"),
            (
                allow(),
                {"url": f"https://{address}"},
                f"dial tcp {address}: connect: connection refused",
            ),
        ]

        def answer(request):
            number = int(request["object"]["metadata"]["labels"]["case"])
            return cases[number][0] or (released.wait() and allow())

        for policy, (i, (response, config, _)) in itertools.product(
            ("Fail", "Ignore"), enumerate(cases)
        ):
            selector = {"matchLabels": {"case": str(i), "policy": policy}}
            hook = hooks.hook("a", answer, MAPS, objectSelector=selector, failurePolicy=policy)
            hook["clientConfig"] |= config
            hook["timeoutSeconds"] = 30 if response else 1
            install("Validating", hook, suffix=f"{policy.lower()}{i}")
            body = config_map() | {
                "metadata": {"generateName": "a", "labels": selector["matchLabels"]}
            }
            status, message = outcome(api.request("POST", maps, body))
            if policy == "Ignore":
                assert status == 201
            else:
                assert (status, message[: len(FAILED)]) == (500, FAILED)
                assert cases[i][2] in message
        released.set()


def test_a_v1beta1_review_needs_no_uid_or_patch_type(api, hooks, install, maps):
    answer = {"allowed": True, "uid": "", "patch": patch(add("/data", {"k": "1"}))["patch"]}
    install(
        "Mutating",
        hooks.hook("a", lambda _: answer, MAPS, admissionReviewVersions=["v9", "v1beta1"]),
    )
    assert api.request("POST", maps, config_map()).json()["data"] == {"k": "1"}


def test_the_path_of_a_url_is_cleaned(api, hooks, install, maps):
    hook = hooks.hook("a/b", lambda _: deny(), MAPS) | {"name": "a.example.com"}
    hook["clientConfig"]["url"] = hook["clientConfig"]["url"].replace("/a/b", "//a//b/")
    install("Validating", hook)
    assert outcome(api.request("POST", maps, config_map())) == (400, f"{DENIED}: no")


def test_a_custom_resource_is_pruned_and_defaulted_after_a_patch(api, hooks, install, namespace):
    group = f"{namespace}.example.com"
    definition = converted_crd(group, {})
    definition["spec"]["conversion"] = {"strategy": "None"}
    api.create(definition)
    change = patch(add("/spec", {"unknown": 1}), add("/metadata/labels", {"a": "b"}))
    install("Mutating", hooks.hook("a", lambda _: change, rule("widgets", group=group)))
    install("Validating", hooks.hook("b", allow, rule("widgets", group=group)))
    path = api.create(manifest(f"{group}/v2", "Widget"), namespace)
    (request,) = hooks.requests("b")
    assert request["object"]["apiVersion"] == f"{group}/v2"
    assert request["object"]["metadata"]["labels"] == {"a": "b"}
    assert request["object"]["spec"]["color"] == "red"
    assert api.request("GET", path).json()["spec"] == {}  # v1 is stored, and has no color


@needs_cel
def test_match_conditions(api, hooks, install, maps):
    expressions = ["request.name != 'exempt'", "oldObject == null && object.data.k.startsWith('y')"]
    conditions = [{"name": f"c{i}", "expression": text} for i, text in enumerate(expressions)]
    install(
        "Validating",
        hooks.hook("a", lambda _: deny(), MAPS, matchConditions=conditions),
        hooks.hook("b", allow, MAPS, matchConditions=conditions, failurePolicy="Ignore"),
    )

    def create(name, **data):
        return outcome(api.request("POST", maps, config_map(name) | {"data": data}))

    assert create("exempt", other="") == create("a", k="no") == (201, None)
    problem = f"expression '{expressions[1]}' resulted in error: no such key: k"
    assert create("b", other="") == (403, f'configmaps "b" is forbidden: {problem}')
    assert hooks.calls == []
    assert create("c", k="yes") == (400, f"{DENIED}: no")


def test_a_collection_is_deleted_up_to_the_first_denial(api, hooks, install, maps, namespace):
    for name in "abc":
        api.create(config_map(name), namespace)

    def protect(request):
        return deny() if request["oldObject"]["metadata"]["name"] == "c" else allow()

    install("Validating", hooks.hook("a", protect, rule("configmaps", "DELETE")))
    assert outcome(api.request("DELETE", maps)) == (400, f"{DENIED}: no")
    assert [item["metadata"]["name"] for item in api.request("GET", maps).json()["items"]] == ["c"]
    assert len(hooks.calls) == 3
    install("Mutating", hooks.hook("b", lambda _: patch(add("/data", {})), MAPS))
    status, message = outcome(api.request("DELETE", f"{maps}/c"))
    assert (status, "attempted to modify the object" in message) == (500, True)


def test_subresources(api, hooks, install, namespace):
    labels = {"a": "b"}
    template = {"metadata": {"labels": labels}, "spec": POD_SPEC}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    workload = api.create(manifest("apps/v1", "Deployment", spec=spec), namespace)
    pod = api.create(manifest("v1", "Pod", "p", spec=POD_SPEC), namespace)
    changes = {
        "scale": add("/spec/replicas", 7),
        "status": add("/status/message", "mutated"),
        "binding": add("/target/name", "chosen"),
        "eviction": add("/deleteOptions", {"gracePeriodSeconds": 77}),
    }
    everything = rule("pods/* deployments/*", group="*")
    install(
        "Mutating",
        hooks.hook(
            "a",
            lambda r: patch(changes[r["subResource"]]),
            *(rule(f"*/{name}", group="*") for name in changes),
        ),
    )
    install("Validating", hooks.hook("b", allow, everything))
    scale = api.request("PATCH", f"{workload}/scale", {"spec": {"replicas": 2}}, MERGE)
    api.request("PATCH", f"{pod}/status", {"status": {"reason": "A"}}, MERGE)
    api.request("POST", f"{pod}/binding", manifest("v1", "Binding", "p", target={"name": "n"}))
    api.request("POST", f"{pod}/eviction", manifest("policy/v1", "Eviction", "p"))
    stored = api.request("GET", pod).json()
    assert scale.json()["spec"]["replicas"] == 7
    assert (stored["status"]["message"], stored["spec"]["nodeName"]) == ("mutated", "chosen")
    assert stored["metadata"]["deletionGracePeriodSeconds"] == 77
    assert [
        (
            r["operation"],
            r["resource"]["resource"],
            r["subResource"],
            r["kind"]["group"],
            r["object"]["kind"],
        )
        for r in hooks.requests("b")
    ] == [
        ("UPDATE", "deployments", "scale", "autoscaling", "Scale"),
        ("UPDATE", "pods", "status", "", "Pod"),
        ("CREATE", "pods", "binding", "", "Binding"),
        ("CREATE", "pods", "eviction", "policy", "Eviction"),
    ]


def test_namespaces_are_cluster_scoped(api, hooks, install, namespace):
    install(
        "Validating",
        hooks.hook("a", lambda _: deny(), rule("namespaces namespaces/finalize", scope="Cluster")),
        hooks.hook("b", allow, rule("*/*", scope="Namespaced")),
    )
    path = f"/api/v1/namespaces/{namespace}"
    assert api.request("DELETE", path).status == 400
    assert api.request("PUT", f"{path}/finalize", api.request("GET", path).json()).status == 400
    assert [(name, r["namespace"]) for name, r in hooks.calls] == [("a", namespace)] * 2


def test_an_equivalent_version_is_converted(api, hooks, install, namespace):
    v1 = rule("horizontalpodautoscalers", group="autoscaling", version="v1")
    change = patch(add("/spec/targetCPUUtilizationPercentage", 33))
    install(
        "Mutating",
        hooks.hook("a", lambda _: change, v1),
        hooks.hook("b", allow, v1, matchPolicy="Exact"),
    )
    spec = {"maxReplicas": 2, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "A", "name": "a"}}
    path = api.create(manifest("autoscaling/v2", "HorizontalPodAutoscaler", spec=spec), namespace)
    (metric,) = api.request("GET", path).json()["spec"]["metrics"]
    assert metric["resource"]["target"]["averageUtilization"] == 33
    ((_, request),) = hooks.calls
    assert (request["kind"]["version"], request["requestKind"]["version"]) == ("v1", "v2")
    assert request["object"]["spec"]["targetCPUUtilizationPercentage"] == 80


def test_a_webhook_that_changes_the_object_is_called_again(api, hooks, install, maps, namespace):
    path = api.create(config_map() | {"data": {"k": "0"}}, namespace)

    def interfere(request):
        if "first" in request["object"]["data"] and "second" not in request["object"]["data"]:
            api.request("PATCH", path, {"data": {"second": ""}}, MERGE)
        return allow()

    install("Validating", hooks.hook("a", interfere, MAPS))
    response = api.request("PATCH", path, {"data": {"first": ""}}, MERGE)
    assert list(response.json()["data"]) == ["first", "k", "second"]
    assert hooks.requests("a")[-1]["object"]["data"] == response.json()["data"]


def test_waiting_requests_block_nothing_and_share_no_address_or_quota(
    api, hooks, install, namespace
):
    quota = api.create(manifest("v1", "ResourceQuota", spec={"hard": {"services": "3"}}), namespace)
    status = {"status": {"hard": {"services": "3"}, "used": {"services": "0"}}}
    api.request("PATCH", f"{quota}/status", status, MERGE)
    service = manifest("v1", "Service", spec={"ports": [{"port": 80}]})
    service["metadata"], services = {"generateName": "s"}, collection_of(service, namespace)
    arrived = threading.Barrier(8, timeout=25)  # two concurrent webhooks for each of four requests

    def wait(request):
        arrived.wait()
        return allow()

    install(
        "Validating",
        *(hooks.hook(name, wait, rule("services"), timeoutSeconds=30) for name in "ab"),
    )
    with ThreadPoolExecutor(4) as pool:
        codes = pool.map(lambda _: api.request("POST", services, service).status, range(4))
    assert sorted(codes) == [201, 201, 201, 403]
    items = api.request("GET", services).json()["items"]
    assert len({item["spec"]["clusterIP"] for item in items}) == 3
    assert api.request("GET", quota).json()["status"]["used"] == {"services": "3"}


def test_a_submitted_list_stays_empty_until_it_is_stored(api, hooks, install, namespace):
    read = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
    first, last = [], []
    kinds = rule("roles endpointslices limitranges", "CREATE UPDATE", "*")
    install(
        "Mutating",
        hooks.hook("a", lambda _: patch(*first), kinds),
        hooks.hook("b", lambda _: patch(*last), kinds),
    )
    install("Validating", hooks.hook("c", allow, kinds))

    def role(name, **fields):
        return manifest("rbac.authorization.k8s.io/v1", "Role", name, **fields)

    def create(obj):
        return api.request("POST", collection_of(obj, namespace), obj)

    roles = collection_of(role("a"), namespace)
    assert create(role("empty", rules=[])).json()["rules"] is None
    assert hooks.requests("c")[-1]["object"]["rules"] == []
    last[:] = [add("/rules/-", read)]
    for method, rest, body, headers in [
        ("POST", "", role("a", rules=[]), None),
        ("PUT", "/a", role("a", rules=[]), None),
        ("PATCH", "/a", {"rules": []}, MERGE),
        ("PATCH", "/a", [{"op": "remove", "path": "/rules/0"}], JSON_PATCH),
        ("PATCH", "/b?fieldManager=me", role("b", rules=[]), APPLY),
    ]:
        assert api.request(method, roles + rest, body, headers).json()["rules"] == [read], body
    assert create(role("omitted")).status == 500
    assert api.request("PATCH", f"{roles}/empty", {}, MERGE).status == 500
    assert api.request("PATCH", f"{roles}/empty", last, JSON_PATCH).status == 422
    first[:] = [add("/rules", [])]
    assert create(role("added")).json()["rules"] == [read]

    first[:], last[:] = [], [add("/ports/-", {"port": 80})]
    endpoints = manifest("discovery.k8s.io/v1", "EndpointSlice", addressType="IPv4", ports=[])
    assert create(endpoints).json()["ports"][0]["port"] == 80
    last[:] = [add("/spec/limits/-", {"type": "Pod"})]
    assert create(manifest("v1", "LimitRange", spec={"limits": []})).status == 201
