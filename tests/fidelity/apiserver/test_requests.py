"""Query parameters, request bodies and unusual values."""

import json
from datetime import datetime

import pytest

from tests.support.manifests import CONTAINER, bound_pod, config_map, manifest, workload
from tests.support.serve import APPLY, JSON_PATCH, MERGE, TABLE, collection_of

pytestmark = pytest.mark.slow


@pytest.fixture
def config_maps(namespace):
    return collection_of(config_map(), namespace)


def events(response):
    lines = map(json.loads, response.text.splitlines())
    return [(event["type"], event["object"]["metadata"].get("name")) for event in lines]


@pytest.mark.parametrize("value", ["True", "no", ""])
def test_any_other_value_starts_a_watch(api, namespace, config_maps, value):
    api.create(config_map(), namespace)
    response = api.watch(f"{config_maps}?watch={value}&timeoutSeconds=1", at_least=1)
    assert events(response) == [("ADDED", "a")]


@pytest.mark.parametrize("value", ["False", "fAlSe", "0"])
def test_false_and_zero_do_not(api, config_maps, value):
    assert api.request("GET", f"{config_maps}?watch={value}").json()["kind"] == "ConfigMapList"


def test_initial_events_in_pythons_spelling(simulated_server):
    query = "sendInitialEvents=True&allowWatchBookmarks=True&resourceVersionMatch=NotOlderThan"
    response = simulated_server.watch(f"/api/v1/nodes?watch=1&timeoutSeconds=1&{query}", at_least=1)
    assert events(response)[-1] == ("BOOKMARK", None)


def test_deprecated_watch_paths(api, namespace):
    for name in "ab":
        api.create(config_map(name), namespace)
    path = f"/api/v1/watch/namespaces/{namespace}/configmaps"
    assert len(events(api.watch(f"{path}?timeoutSeconds=1", at_least=2))) == 2
    assert events(api.watch(f"{path}/b?timeoutSeconds=1", at_least=1)) == [("ADDED", "b")]
    assert api.request("DELETE", f"{path}/b").status == 405


def test_force(api, namespace):
    url = api.create(config_map(key="old"), namespace) + "?fieldManager=other&force="
    assert api.request("PATCH", f"{url}False", config_map(key="new"), APPLY).status == 409
    assert api.request("PATCH", f"{url}True", config_map(key="new"), APPLY).status == 200


@pytest.mark.parametrize(
    "query", ["limit=x", "timeoutSeconds=x", "limit=%C2%B2", "watch=1&limit=1.5"]
)
def test_malformed_numbers(api, config_maps, query):
    assert api.request("GET", f"{config_maps}?{query}").status == 400


def test_an_error_is_compact_json(api, config_maps):
    response = api.request("GET", f"{config_maps}/absent")
    assert response.headers["Content-Type"] == "application/json"
    assert response.text == json.dumps(response.json(), separators=(",", ":")) + "\n"


@pytest.mark.parametrize(
    ("sent", "stored"),
    [(rb"\ud83d", "\ufffd"), (b"caf\xe9", "caf\ufffd"), (rb"\ud83d\ude00", "\U0001f600")],
)
def test_invalid_unicode_is_replaced(api, config_maps, sent, stored):
    body = b'{"metadata": {"name": "a"}, "data": {"%s": "%s"}}'
    assert api.request("POST", config_maps, body % (b"x", sent)).status == 201
    patched = api.request("PATCH", f"{config_maps}/a", body % (b"y", sent), MERGE)
    assert patched.json()["data"] == {"x": stored, "y": stored}


@pytest.mark.parametrize("value", [b"NaN", b"-Infinity", b"[" * 20_000 + b"]" * 20_000], ids=len)
def test_what_go_cannot_parse_is_rejected(api, config_maps, value):
    body = b'{"metadata": {"name": "a"}, "other": %s}' % value
    assert api.request("POST", config_maps, body).status == 400


SPREAD = {
    "maxSkew": 1,
    "topologyKey": "a",
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {},
}
NULLS = {
    "account": (manifest("v1", "ServiceAccount", imagePullSecrets=[None]), 201),
    "matchLabelKeys": (
        bound_pod(topologySpreadConstraints=[SPREAD | {"matchLabelKeys": [None]}]),
        422,
    ),
    "peer": (
        manifest("networking.k8s.io/v1", "NetworkPolicy", spec={"egress": [{"to": [None]}]}),
        422,
    ),
    "scope": (
        manifest("v1", "ResourceQuota", spec={"scopeSelector": {"matchExpressions": [None]}}),
        422,
    ),
    "imagePullSecrets": (bound_pod(imagePullSecrets=[None]), 201),
    "args": (bound_pod(containers=[CONTAINER | {"args": [None]}]), 201),
    "limits": (bound_pod(containers=[CONTAINER | {"resources": {"limits": {"cpu": None}}}]), 201),
    "env": (bound_pod(containers=[CONTAINER | {"env": [None]}]), 422),
    "volumeMounts": (bound_pod(containers=[CONTAINER | {"volumeMounts": [None]}]), 422),
    "volumes": (bound_pod(volumes=[None]), 422),
    "spread": (bound_pod(topologySpreadConstraints=[None]), 422),
    "rules": (manifest("networking.k8s.io/v1", "Ingress", spec={"rules": [None]}), 201),
    "stringData": (manifest("v1", "Secret", stringData={"a": None}), 201),
}


@pytest.mark.parametrize("field", NULLS)
def test_a_null_item_is_an_empty_item(api, namespace, field):
    obj, status = NULLS[field]
    collection = collection_of(obj, namespace)
    assert api.request("POST", collection, obj).status == status
    assert api.request("GET", collection, None, TABLE).status == 200


def test_a_patch_of_the_wrong_type_is_rejected(api, namespace):
    path = api.create(NULLS["rules"][0], namespace)
    assert api.request("PATCH", path, {"spec": {"rules": 1}}, MERGE).status == 422
    status = {"status": {"loadBalancer": "x"}}
    assert api.request("PATCH", f"{path}/status", status, MERGE).status == 422


def test_the_work_of_a_json_patch_is_limited(api, namespace):
    path = api.create(config_map(a="b"), namespace)
    doubling = [{"op": "copy", "from": "/data", "path": f"/data/{i}"} for i in range(60)]
    assert api.request("PATCH", path, doubling, JSON_PATCH).status == 422
    many = [{"op": "test", "path": "/data/a", "value": "b"}] * 10_001
    assert api.request("PATCH", path, many, JSON_PATCH).status == 413
    for malformed in ([None], [{"op": "add", "path": "", "value": 0}]):
        assert api.request("PATCH", path, malformed, JSON_PATCH).status in (400, 422)


def test_a_huge_grace_period_wraps_around(api, namespace):
    path = api.create(bound_pod(terminationGracePeriodSeconds=999_999_999_999), namespace)
    meta = api.request("DELETE", path).json()["metadata"]
    created, due = (datetime.fromisoformat(meta[f"{k}Timestamp"]) for k in ("creation", "deletion"))
    assert ((due - created).days // 365, meta["deletionGracePeriodSeconds"]) == (122, 10**12 - 1)
    api.request("DELETE", f"{path}?gracePeriodSeconds=0")
    assert api.request("GET", path).status == 404


@pytest.mark.parametrize(
    "obj",
    [config_map(a="b"), workload("Deployment"), NULLS["rules"][0], NULLS["stringData"][0]],
    ids=lambda obj: obj["kind"],
)
def test_whole_responses_agree(both, namespace, obj):
    collection = collection_of(obj, namespace)
    assert both.compare("POST", collection, obj).status == 201
    assert both.compare("POST", collection, obj).status == 409
    both.compare("GET", f"{collection}?limit=x")
    both.compare("DELETE", f"{collection}/a?dryRun=All")
    both.compare("PATCH", f"{collection}/a", {"metadata": {"labels": {"a": "b"}}}, MERGE)
    both.compare("DELETE", f"{collection}/a")
    assert both.compare("GET", f"{collection}/a").status == 404


def test_the_comparison_reports_a_difference(both, namespace):
    both.ours.create(config_map(a="1"), namespace)
    path = both.real.create(config_map(a="2"), namespace)
    with pytest.raises(AssertionError, match=r'real: .*"a":"2"'):
        both.compare("GET", path)


@pytest.mark.parametrize(("fallback", "code"), [("", 406), (",application/json", 201)])
def test_a_review_has_no_table(both, fallback, code):
    body = {"spec": {"nonResourceAttributes": {"path": "/", "verb": "get"}}}
    path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
    accept = {"Accept": TABLE["Accept"] + fallback}
    assert both.compare("POST", path, body, accept).status == code
