"""Roles and bindings are enforced as on a real API server."""

import json
import random

import pytest

from tests.fidelity.apiserver.client import Pair
from tests.support.manifests import config_map, manifest
from tests.support.rbac import (
    GROUP,
    RBAC,
    acting_as,
    bind,
    binding,
    denial,
    grant,
    role,
    rule,
    user,
)
from tests.support.serve import APPLY, MERGE, collection_of
from tools.default_roles import table

pytestmark = pytest.mark.slow

REVIEWS = "/apis/authorization.k8s.io/v1"


def test_the_default_roles_and_bindings(both):
    selector = "labelSelector=kubernetes.io/bootstrapping"

    def rows(response):
        kind = response.json()["kind"].removesuffix("List")
        found = table({**item, "kind": kind} for item in response.json()["items"])
        # This real server has no controller to fill in the aggregated roles.
        return {
            k: row | {"rules": []} if "aggregationRule" in row else row for k, row in found.items()
        }

    for plural in ("clusterroles", "clusterrolebindings", "roles", "rolebindings"):
        assert rows(both.compare("GET", f"/apis/{RBAC}/{plural}?{selector}", view=rows))
    both.compare("GET", f"/apis/{RBAC}/clusterroles/cluster-admin")
    assert "pods/log" in both.ours.request("GET", f"/apis/{RBAC}/clusterroles/view").text


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("GET", "/api/v1/namespaces/{}/secrets", 403),
        ("GET", "/api/v1/secrets?watch=1", 403),
        ("GET", "/api/v1/watch/namespaces/{}/secrets/a", 403),
        ("GET", "/api/v1/namespaces/{}/pods?fieldSelector=metadata.name=a", 403),
        ("GET", "/api/v1/namespaces/{}/pods/a/log", 403),
        ("POST", "/api/v1/namespaces/{}/pods/a/exec", 403),
        ("POST", "/api/v1/namespaces/{}/serviceaccounts/default/token", 403),
        ("GET", "/api/v1/namespaces/{}", 403),
        ("PUT", "/api/v1/namespaces/{}/finalize", 403),
        ("DELETE", "/api/v1/nodes", 403),
        ("PATCH", "/apis/apps/v1/namespaces/{}/deployments/a/scale", 403),
        ("GET", "/apis/absent.example.com/v1/things/a", 403),
        ("POST", f"{REVIEWS}/subjectaccessreviews", 403),
        ("GET", "/metrics", 403),
        ("GET", "/kcm-lite/denied", 403),
        ("POST", "/version", 403),
        ("GET", "/version", 200),
        ("GET", "/apis/apps/v1", 200),
        ("GET", "/openapi/v3", 200),
    ],
)
def test_a_user_without_roles(both, namespace, method, path, status):
    nobody = acting_as(both, "no<body>")
    assert nobody.compare(method, path.format(namespace), view=denial).status == status


def test_verbs_subresources_and_names(both, namespace):
    me = grant(
        both,
        namespace,
        rule("get list watch", "configmaps", resourceNames=["a"]),
        rule("list", "pods"),
        rule("get", "*/scale", "*"),
        rule("get", "namespaces"),
    )
    here = f"/api/v1/namespaces/{namespace}"
    for path, status in {
        f"{here}/configmaps/a": 404,
        f"{here}/configmaps/b": 403,
        f"{here}/configmaps": 403,
        f"{here}/configmaps?fieldSelector=metadata.name=a": 200,
        f"{here}/configmaps?fieldSelector=metadata.name!=a": 403,
        f"{here}/configmaps?fieldSelector=metadata.name=a&watch=1&timeoutSeconds=1": 200,
        f"{here}/pods": 200,
        f"{here}/pods?watch=True": 403,
        "/api/v1/pods": 403,
        "/api/v1/namespaces/default/pods": 403,
        f"/apis/apps/v1/namespaces/{namespace}/deployments/a/scale": 404,
        f"/apis/apps/v1/namespaces/{namespace}/deployments/a": 403,
        here: 200,
        "/api/v1/namespaces/default": 403,
    }.items():
        assert me.compare("GET", path, view=denial).status == status, path


def test_a_binding_to_a_missing_role_is_named(both, namespace):
    bind(both, namespace, binding("a", "typo", user("a")))
    response = acting_as(both, "a").compare("GET", f"/api/v1/namespaces/{namespace}/pods")
    assert f'role.{GROUP} "typo" not found' in response.json()["message"]


def test_a_write_that_creates_needs_the_create_verb(both, namespace):
    me = grant(both, namespace, rule("patch update", "*", "*"))
    maps = collection_of(config_map(), namespace)
    apply = ("PATCH", f"{maps}/a?fieldManager=test", config_map(), APPLY)
    assert me.compare(*apply).status == 403
    assert me.compare("PUT", f"{maps}/a", config_map()).status == 404
    lease = manifest("coordination.k8s.io/v1", "Lease")
    assert me.compare("PUT", f"{collection_of(lease, namespace)}/a", lease).status == 403
    both.compare("POST", maps, config_map())
    assert me.compare(*apply).status == 200


def test_impersonation_needs_a_permission_for_each_attribute(both, namespace):
    account = {"kind": "ServiceAccount", "name": "default", "namespace": namespace}
    names = ["a", "default"]
    allowed = rule("impersonate", "users groups serviceaccounts", resourceNames=names)
    for client in both:
        client.create(role(namespace, allowed, kind="ClusterRole"))
    bind(
        both, namespace, binding(namespace, namespace, account, "ClusterRole", "ClusterRoleBinding")
    )
    path = f"/api/v1/namespaces/{namespace}/serviceaccounts/default/token"
    tokens = [client.request("POST", path, {}).json()["status"]["token"] for client in both]
    whoami = ("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {})
    for headers, status in [
        ({"Impersonate_User": "a"}, 201),
        ({"Impersonate_User": "a", "Impersonate_Group": "a"}, 201),
        ({"Impersonate_User": "system:serviceaccount:x:default"}, 201),
        ({"Impersonate_User": "system:serviceaccount:x:other"}, 403),
        ({"Impersonate_User": "b"}, 403),
        ({"Impersonate_User": "a", "Impersonate_Group": "system:masters"}, 403),
        ({"Impersonate_User": "a", "Impersonate_Uid": "1"}, 403),
        ({"Impersonate_User": "a", "Impersonate_Extra_Scopes": "all"}, 403),
    ]:
        me = Pair(*(c.using(token, **headers) for c, token in zip(both, tokens, strict=True)))
        assert me.compare(*whoami).status == status, headers
    more = {"Impersonate_Uid": "1", "Impersonate_Extra_a%2Fb": "c", "Impersonate_Group": "g"}
    assert acting_as(both, "a", **more).compare(*whoami).status == 201
    assert acting_as(both, "system:anonymous").compare(*whoami).status == 403
    # Version 1.34 responds with 500.
    assert both.ours.using(Impersonate_Group="a").request(*whoami).status == 400


def test_a_role_cannot_grant_more_than_its_author_holds(both, namespace):
    me = grant(both, namespace, rule("create update patch", "*", GROUP), rule("get list", "pods"))
    roles = f"/apis/{RBAC}/namespaces/{namespace}/roles"
    assert (
        me.compare("POST", roles, role("a", rule("get", "pods", resourceNames=["x"]))).status == 201
    )
    wider = role(
        "a", rule("get delete watch", "pods pods/log"), rule("*", "a", resourceNames=["x"])
    )
    assert me.compare("POST", roles, wider).status == 403
    assert me.compare("PUT", f"{roles}/a", wider).status == 403
    assert me.compare("PATCH", f"{roles}/a", {"rules": wider["rules"]}, MERGE).status == 403
    assert (
        me.compare("PATCH", f"{roles}/b?fieldManager=t", role("b", *wider["rules"]), APPLY).status
        == 403
    )
    both.compare("PUT", f"{roles}/a", wider)
    for metadata, status in [({"finalizers": ["a.io/b"]}, 200), ({"labels": {"a": "b"}}, 403)]:
        assert me.compare("PATCH", f"{roles}/a", {"metadata": metadata}, MERGE).status == status


def test_a_binding_cannot_grant_more_than_its_author_holds(both, namespace):
    binder = rule("bind", "clusterroles", GROUP, resourceNames=["system:node"])
    me = grant(both, namespace, rule("create", "rolebindings", GROUP), binder)
    bindings = f"/apis/{RBAC}/namespaces/{namespace}/rolebindings"
    for name, kind, status in [
        (namespace, "Role", 201),
        ("system:node", "ClusterRole", 201),
        ("cluster-admin", "ClusterRole", 403),
        ("absent", "Role", 404),
    ]:
        obj = binding(f"to-{name}", name, user("b"), kind)
        assert me.compare("POST", bindings, obj).status == status


def test_escalate_and_aggregation(both, namespace):
    escalate = rule("escalate", "clusterroles", GROUP, resourceNames=[f"{namespace}-a"])
    me = grant(
        both, namespace, rule("create update", "clusterroles", GROUP), escalate, cluster=True
    )
    roles = f"/apis/{RBAC}/clusterroles"
    selectors = {"clusterRoleSelectors": [{"matchLabels": {"a": "b"}}]}
    aggregated = role(f"{namespace}-a", kind="ClusterRole", aggregationRule=selectors)
    assert me.compare("POST", roles, aggregated).status == 403
    both.compare("POST", roles, role(f"{namespace}-a", kind="ClusterRole"), view=denial)
    wide = role(f"{namespace}-a", rule("*", "*", "*"), kind="ClusterRole")
    assert me.compare("PUT", f"{roles}/{namespace}-a", wide).status == 200


def test_access_reviews_of_random_rules(both, namespace):
    rng = random.Random(0)
    verbs, groups = ["get", "list", "*"], ["", "apps", "*"]
    resources = ["pods", "pods/log", "*/log", "pods/*", "nodes", "*"]
    rules = [
        rule(rng.choice(verbs), resource, rng.choice(groups), resourceNames=rng.choice([[], ["a"]]))
        for resource in resources
    ]
    urls = {"verbs": ["get"], "nonResourceURLs": ["/a", "/b/*"]}
    grant(both, namespace, *rules, urls, cluster=True)
    specs = [
        {"nonResourceAttributes": {"verb": "get", "path": p}} for p in ("/a", "/a/", "/b/c", "/b")
    ]
    for _ in range(60):
        choices = {
            "verb": verbs,
            "group": groups,
            "resource": ["pods", "nodes", "*"],
            "subresource": ["", "log"],
            "name": ["", "a"],
        }
        specs.append({"resourceAttributes": {k: rng.choice(v) for k, v in choices.items()}})
    path = f"{REVIEWS}/subjectaccessreviews"
    answers = [both.compare("POST", path, {"spec": {"user": namespace, **spec}}) for spec in specs]
    assert {answer.json()["status"]["allowed"] for answer in answers} == {True, False}


def test_self_and_local_reviews(both, namespace):
    me = grant(both, namespace, rule("get", "pods", resourceNames=["a"]))
    bind(both, namespace, binding("b", "typo", user(namespace)))
    for name in ("a", "b"):
        wanted = {"verb": "get", "resource": "pods", "name": name, "namespace": namespace}
        spec = {"resourceAttributes": wanted}
        own = me.compare("POST", f"{REVIEWS}/selfsubjectaccessreviews", {"spec": spec})
        path = f"{REVIEWS}/namespaces/{namespace}/localsubjectaccessreviews"
        local = both.compare("POST", path, {"spec": {"user": namespace, **spec}})
        assert own.json()["status"] == local.json()["status"]
        assert own.json()["status"]["allowed"] is (name == "a")

    def unordered(response):
        status = response.json()["status"]
        return {k: sorted(map(json.dumps, v)) if "Rules" in k else v for k, v in status.items()}

    body = {"spec": {"namespace": namespace}}
    me.compare("POST", f"{REVIEWS}/selfsubjectrulesreviews", body, view=unordered)


@pytest.mark.parametrize(
    ("path", "spec"),
    [
        ("subjectaccessreviews", {}),
        (
            "subjectaccessreviews",
            {"user": "a", "resourceAttributes": {}, "nonResourceAttributes": {}},
        ),
        ("selfsubjectaccessreviews", {}),
        ("selfsubjectrulesreviews", {}),
        ("namespaces/default/localsubjectaccessreviews", {"user": "a", "resourceAttributes": {}}),
    ],
)
def test_invalid_reviews(both, path, spec):
    def fields(response):
        causes = response.json().get("details", {}).get("causes", ())
        return response.status, [cause["field"] for cause in causes]

    assert both.compare("POST", f"{REVIEWS}/{path}", {"spec": spec}, view=fields).status >= 400


def test_null_items_in_a_role_grant_nothing(api, namespace):
    roles = f"/apis/{RBAC}/namespaces/{namespace}/roles"
    urls = {"verbs": [None], "apiGroups": [None], "resources": [None]}
    assert api.request("POST", roles, role("a", urls)).status == 201
    api.create(binding("a", "a", user("a")), namespace)
    assert api.using(Impersonate_User="a").request("GET", roles).status == 403


@pytest.mark.parametrize("bad", [{"resources": ["a"]}, {"nonResourceURLs": ["/"]}])
def test_invalid_rules(both, namespace, bad):
    path = f"/apis/{RBAC}/namespaces/{namespace}/roles"
    assert both.compare("POST", path, role("a", {"verbs": ["get"], **bad})).status == 422


def test_the_role_of_a_binding_is_immutable(api, namespace):
    path = api.create(binding("a", "a", user("a")), namespace)
    response = api.request("PATCH", path, {"roleRef": {"name": "b"}}, MERGE)
    assert response.status == 422 and "cannot change roleRef" in response.text


def test_a_local_review_must_name_the_namespace_of_its_url(both, namespace):
    path = f"/apis/authorization.k8s.io/v1/namespaces/{namespace}/localsubjectaccessreviews"
    spec = {"user": "a", "resourceAttributes": {"namespace": namespace}}
    body = {"metadata": {"namespace": "default"}, "spec": spec}
    assert both.compare("POST", path, body).status == 400
