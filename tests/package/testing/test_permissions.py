"""`missing_permissions` judges a sandbox's requests with the API server's authorizer."""

from contextlib import closing

import pytest

from kcm_lite.sim import Sandbox
from kcm_lite.testing import missing_permissions

GROUP = "rbac.authorization.k8s.io"
RBAC = f"/apis/{GROUP}/v1/namespaces/default"
PODS = "/api/v1/namespaces/default/pods"
LIST_PODS = {"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}
WRITE_RBAC = {"apiGroups": [GROUP], "resources": ["roles", "rolebindings"], "verbs": ["create"]}


def rbac(kind, name, **content):
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": {"name": name}, **content}


def binding(kind, role, account="other"):
    reference = {"apiGroup": GROUP, "kind": kind, "name": role}
    subjects = [{"kind": "ServiceAccount", "namespace": "default", "name": account}]
    return rbac("RoleBinding", account, roleRef=reference, subjects=subjects)


def missing(rules, *requests):
    """Send some requests as a manager that has these rules in the default namespace."""

    async def main(connection):
        for method, path, *body in requests:
            if method == "WATCH":
                async for _ in connection.stream(f"{path}?watch=true&timeoutSeconds=1"):
                    pass
            else:
                await connection.request(method, path, *body)

    with closing(Sandbox(controllers=[], nodes=0)) as sandbox:
        sandbox.apply([rbac("Role", "own", rules=rules), binding("Role", "own", "operator")])
        sandbox.start(main).run_for(5)
        return missing_permissions(sandbox, "default/operator")


def test_each_missing_verb_is_reported_and_a_list_needs_no_watch():
    assert missing([LIST_PODS], ("GET", PODS)) == []
    requests = (
        ("GET", "/api/v1/pods"),
        ("WATCH", PODS),
        ("DELETE", f"{PODS}/a"),
        ("GET", "/api/v2/a"),
    )
    (rule,) = missing([LIST_PODS], *requests)
    assert rule == '- {apiGroups: [""], resources: [pods], verbs: [list, watch, delete]}'


def test_an_apply_that_creates_needs_create():
    rule = {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["patch"]}
    path = "/api/v1/namespaces/default/configmaps/a?fieldManager=me&force=true"
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}
    assert "verbs: [create]" in missing([rule], ("PATCH", path, body))[0]


def test_a_role_can_grant_only_what_the_account_holds():
    role = "POST", f"{RBAC}/roles", rbac("Role", "child", rules=[LIST_PODS])
    bind = "POST", f"{RBAC}/rolebindings", binding("Role", "child")
    (problem,) = missing([WRITE_RBAC], role, bind)
    assert 'Resources:["pods"], Verbs:["list"]' in problem
    assert missing([WRITE_RBAC, LIST_PODS], role, bind) == []
    assert "Role child; create that first" in missing([WRITE_RBAC, LIST_PODS], bind, role)[0]


@pytest.mark.parametrize(
    ("method", "suffix", "name"),
    [("POST", "?dryRun=All", "child"), ("PATCH", "/own?dryRun=All", "own"), ("POST", "", "own")],
)
def test_a_role_that_is_not_stored_must_not_escalate_either(method, suffix, name):
    write = WRITE_RBAC | {"verbs": ["create", "patch"]}
    request = method, f"{RBAC}/roles{suffix}", rbac("Role", name, rules=[LIST_PODS])
    (problem,) = missing([write], request)
    assert f"Role {name} grants" in problem
    assert missing([write, LIST_PODS], request, request) == []


def test_a_default_role_needs_a_bind_rule():
    bind = "POST", f"{RBAC}/rolebindings", binding("ClusterRole", "edit")
    assert "resourceNames: [edit], verbs: [bind]" in missing([WRITE_RBAC], bind)[0]
    rule = {"apiGroups": [GROUP], "resources": ["clusterroles"], "verbs": ["bind"]}
    assert missing([WRITE_RBAC, rule], bind) == []


def test_the_account_needs_its_namespace():
    with pytest.raises(ValueError, match="got 'operator', want namespace/name"):
        missing_permissions(Sandbox(controllers=[], nodes=0), "operator")
