"""A sandbox answers requests as a real API server does. ``sequences.py`` has the random ones."""

import pytest

from tests.fidelity.apiserver import sequences
from tests.fidelity.apiserver.samples import NAME, manifests
from tests.fidelity.apiserver.sequences import (
    WIDGETS,
    first_difference,
    outcome,
    real_sender,
    sandbox_sender,
)
from tests.support.manifests import config_map, deployment, manifest, widget
from tests.support.serve import collection_of
from tests.support.trials import trials

pytestmark = pytest.mark.slow

APPLY = "?force=false&fieldManager=me"
MAP = config_map(color="red")
WEB = deployment(name="a")
POD = sequences.pod() | {"metadata": {"name": "a"}}
SECRET = manifest("v1", "Secret")
WIDGET = widget("sequences", spec={"replicas": 1})
SCALE = manifest("autoscaling/v1", "Scale", spec={"replicas": 5})
EVICTION = manifest("policy/v1", "Eviction")
BINDING = manifest("v1", "Binding", target={"name": "absent"})
ELSEWHERE = {"metadata": {"name": "a", "namespace": "other"}}
ANOTHER = {"metadata": {"name": "b"}}
FLOAT = {"spec": {"replicas": 4 / 2}}


@pytest.fixture(scope="module")
def real(control_plane):
    control_plane.create(WIDGETS)
    return control_plane


@pytest.fixture(scope="module")
def served(simulated_server):
    simulated_server.create(WIDGETS)
    return simulated_server


@pytest.fixture(params=["sandbox", "served", "real"])
def send(request, namespace):
    """Send a request to each server in turn, and return its response and its warnings."""
    if request.param == "sandbox":
        with sandbox_sender(namespace) as sender:
            yield sender
    else:
        yield real_sender(request.getfixturevalue(request.param), namespace)


def created(send, namespace, obj):
    collection = collection_of(obj, namespace)
    assert send("POST", collection, obj)[0]["kind"] == obj["kind"]
    return collection


def without(obj, key):
    return {name: value for name, value in obj.items() if name != key}


def test_random_sequences_get_the_same_answers(real):
    seeds = trials(range(30), full=range(5000, 5500))
    differences = []
    for seed in seeds:
        if found := first_difference(real, seed, f"sequence-{seed}"):
            differences.append(found)
    # About one sequence in 100 meets a quirk of field ownership that "Use the sandbox" lists.
    assert len(differences) <= trials(2, full=5), "\n\n".join(differences)


def test_the_comparison_notices_a_dry_run_that_is_stored(real, monkeypatch):
    monkeypatch.setattr("kcm_lite.apiserver.requests.rest._is_dry_run", lambda *_: False)
    assert any(first_difference(real, seed, f"planted-{seed}") for seed in range(2, 20))


NOT_COMPARED = {
    "Pod": "a sandbox adds no token; the random sequences have pods without one",
    "Event": "the sample is valid only in its own namespace",
}
SAMPLES = [
    obj
    for obj in manifests(1)
    if "/namespaces/a/" in collection_of(obj, "a") and obj["kind"] not in NOT_COMPARED
]
SAMPLES += [
    manifest("networking.k8s.io/v1", kind, NAME, spec=spec)
    for kind, spec in {
        "Ingress": {"tls": [], "rules": [{"host": "example.com"}]},
        "NetworkPolicy": {"podSelector": {}, "ingress": [{"from": []}]},
    }.items()
]


@pytest.mark.parametrize("obj", SAMPLES, ids=lambda obj: obj["kind"])
@pytest.mark.parametrize("server", ["served", "real"])
def test_each_kind_has_the_same_empty_fields(request, namespace, server, obj):
    collection = collection_of(obj, namespace)
    requests = [
        ("POST", collection, obj),
        ("GET", f"{collection}/{NAME}", None),
        ("GET", f"{collection}?fieldSelector=metadata.name%3D{NAME}", None),
        ("DELETE", f"{collection}/{NAME}", None),
    ]
    theirs = real_sender(request.getfixturevalue(server), namespace)
    with sandbox_sender(namespace) as ours:
        for each in requests:
            expected = outcome(*theirs(*each), {})
            assert outcome(*ours(*each), {}) == expected != "rejected"


REJECTED = {
    "no resourceVersion": (WIDGET, "PUT", "/a", WIDGET, 422, "must be specified"),
    "status without one": (WIDGET, "PUT", "/a/status", WIDGET, 422, "must be specified"),
    "no kind": (WIDGET, "POST", "", without(WIDGET, "kind"), 400, "'Kind' is missing"),
    "conflict": (MAP, "PATCH", f"/a{APPLY}", config_map(color="blue"), 409, ".data.color"),
    "created float": (WEB, "POST", "", deployment(2.0), 400, "unmarshal number 2.0"),
    "updated float": (WEB, "PUT", "/a", deployment(2.0, "a"), 400, "unmarshal number 2.0"),
    "patched float": (WEB, "PATCH", "/a", FLOAT, 422, "unmarshal number 2.0"),
    "scaled float": (WEB, "PUT", "/a/scale", SCALE | FLOAT, 400, "unmarshal number 2.0"),
    "custom float": (WIDGET, "PATCH", "/a", FLOAT, 422, "of the type float64"),
    "applied no kind": (MAP, "PATCH", f"/a{APPLY}", without(MAP, "kind"), 400, "/v1, Kind="),
    "applied no version": (MAP, "PATCH", f"/b{APPLY}", without(MAP, "apiVersion"), 400, "/, Kind"),
    "applied no name": (MAP, "PATCH", f"/b{APPLY}", without(MAP, "metadata"), 400, "name must be"),
    "scaled name": (WEB, "PUT", "/a/scale", SCALE | ANOTHER, 400, "does not match"),
    "scaled no name": (WEB, "PUT", "/a/scale", without(SCALE, "metadata"), 400, "name must be"),
    "scaled namespace": (WEB, "PATCH", "/a/scale", ELSEWHERE, 400, "does not match"),
    "evicted name": (POD, "POST", "/a/eviction", EVICTION | ANOTHER, 400, "does not match"),
    "evicted namespace": (POD, "POST", "/a/eviction", EVICTION | ELSEWHERE, 400, "does not match"),
    "bound namespace": (POD, "POST", "/a/binding", BINDING | ELSEWHERE, 400, "does not match"),
    "evicted kind": (POD, "POST", "/a/eviction", POD, 400, "cannot be handled"),
    "read eviction": (POD, "GET", "/a/eviction", None, 405, "does not allow"),
}


@pytest.mark.parametrize("case", REJECTED)
def test_a_mistake_is_rejected(send, namespace, case):
    obj, method, suffix, body, code, message = REJECTED[case]
    response, _ = send(method, created(send, namespace, obj) + suffix, body)
    assert response.get("code") == code, response
    assert message in response["message"]


def test_invalid_base64_is_named_for_each_verb(send, namespace):
    secrets = created(send, namespace, SECRET)
    body = SECRET | {"data": {"password": "s3cret!"}}
    for method, suffix in ("POST", ""), ("PUT", "/a"), ("PATCH", "/a"), ("PATCH", f"/a{APPLY}"):
        assert "illegal base64 data" in send(method, secrets + suffix, body)[0]["message"]


def test_an_apply_and_a_custom_resource_turn_a_whole_float_into_an_integer(send, namespace):
    applied, _ = send("PATCH", f"{collection_of(WEB, namespace)}/a{APPLY}", deployment(2.0, "a"))
    assert repr(applied["spec"]["replicas"]) == "2"
    patched, _ = send("PATCH", f"{created(send, namespace, WIDGET)}/a", {"spec": {"size": 3.0}})
    assert repr(patched["spec"]["size"]) == "3"


@pytest.mark.parametrize(
    ("method", "media_type", "body", "code"),
    [
        ("PUT", "application/yaml", deployment(2.0, "a"), 200),
        ("PATCH", "application/strategic-merge-patch+json", FLOAT, 200),
        (
            "PATCH",
            "application/json-patch+json",
            [{"op": "replace", "path": "/spec/replicas", "value": 2.0}],
            422,
        ),
    ],
)
def test_a_whole_float_in_the_other_media_types(api, namespace, method, media_type, body, code):
    path = api.create(WEB, namespace)
    assert api.request(method, path, body, {"Content-Type": media_type}).status == code


def test_an_unknown_field_is_dropped_with_a_warning(send, namespace):
    pods = collection_of(POD, namespace)
    typo = {"spec": {"nodeselector": {"disk": "ssd"}}}
    warnings = ['unknown field "spec.nodeselector"']
    for request in ("POST", pods, sequences.merged(POD, typo)), ("PATCH", f"{pods}/a", typo):
        pod, logged = send(*request)
        assert "nodeselector" not in pod["spec"] and logged == warnings
    assert send("PUT", f"{pods}/a", pod)[0]["kind"] == "Pod"
    pod, logged = send("PATCH", f"{pods}/a/status", {"status": {"phaze": "x"}})
    assert "phaze" not in pod["status"] and logged == ['unknown field "status.phaze"']


def test_a_json_patch_drops_an_unknown_field_too(api, namespace):
    patch = [{"op": "add", "path": "/spec/nodeselector", "value": {"disk": "ssd"}}]
    headers = {"Content-Type": "application/json-patch+json"}
    path = f"{api.create(POD, namespace)}?fieldValidation=Ignore"
    assert api.request("PATCH", path, patch, headers).status == 200


def test_subresources(send, namespace):
    widgets = created(send, namespace, WIDGET)
    scale, _ = send("PUT", f"{widgets}/a/scale", SCALE)
    assert (scale["spec"], scale["status"]) == ({"replicas": 5}, {"replicas": 0})
    pod = f"{created(send, namespace, POD)}/a"
    assert send("POST", f"{pod}/binding", BINDING)[0]["status"] == "Success"
    assert send("POST", f"{pod}/eviction", EVICTION)[0]["status"] == "Success"
    assert "deletionTimestamp" in send("GET", pod, None)[0]["metadata"]


def test_the_collection_of_bindings_binds_a_pod_too(send, namespace):
    pods = created(send, namespace, POD)
    assert send("POST", pods.replace("/pods", "/bindings"), BINDING)[0]["status"] == "Success"
    assert send("GET", f"{pods}/a", None)[0]["spec"]["nodeName"] == "absent"


def test_a_count_of_zero_from_the_scale_subresource_has_no_owner(send, namespace):
    path = f"{created(send, namespace, WEB)}/a"
    send("PATCH", f"{path}/scale", {"spec": {"replicas": 0}})
    assert send("PATCH", path + APPLY, WEB)[0]["spec"]["replicas"] == 3


def test_lists_and_deletions(send, namespace):
    maps = created(send, namespace, MAP)
    created(send, namespace, MAP | ANOTHER)
    assert send("DELETE", f"{maps}/a", {"dryRun": ["All"]})[0]["kind"] == "Status"
    page, _ = send("GET", f"{maps}?limit=1", None)
    assert (page["kind"], page["items"][0]["metadata"]["name"]) == ("ConfigMapList", "a")
    held, _ = send("DELETE", f"{maps}/a?propagationPolicy=Foreground", None)
    assert held["metadata"]["finalizers"] == ["foregroundDeletion"]
    assert send("DELETE", f"{maps}/a?propagationPolicy=Background", None)[0]["kind"] == "Status"
    before, _ = send("GET", f"{maps}?fieldSelector=metadata.name%3Db", None)
    assert send("DELETE", maps, {"propagationPolicy": "Orphan"})[0]["items"] == before["items"]
    assert send("DELETE", "/api/v1/configmaps?dryRun=All", None)[0]["code"] == 405
