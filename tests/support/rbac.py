"""Build roles and bindings, and grant them on both servers of a parity test."""

from tests.fidelity.apiserver.client import Pair, comparable
from tests.support.manifests import manifest

GROUP = "rbac.authorization.k8s.io"
RBAC = f"{GROUP}/v1"


def rule(verbs, resources, groups="", **more):
    lists = {"verbs": verbs.split(), "resources": resources.split()}
    return {"apiGroups": groups.split(" "), **lists, **more}


def role(name, *rules, kind="Role", **more):
    return manifest(RBAC, kind, name, rules=list(rules), **more)


def binding(name, role_name, subject, role_kind="Role", kind="RoleBinding"):
    ref = {"apiGroup": GROUP, "kind": role_kind, "name": role_name}
    return manifest(RBAC, kind, name, roleRef=ref, subjects=[subject])


def user(name):
    return {"kind": "User", "name": name}


def acting_as(both, name, **headers):
    return Pair(*(client.using(Impersonate_User=name, **headers) for client in both))


def bind(both, namespace, obj):
    """Create a binding, and wait until the real server's authorizer has observed it."""
    name = f"{namespace}-{obj['metadata']['name']}"
    scope = "Cluster" if obj["kind"].startswith("Cluster") else ""
    # Roles and bindings are watched in order, so a later pair shows that the earlier ones arrived.
    markers = [role(name, rule("get", "markers"), kind=k) for k in ("Role", "ClusterRole")]
    kinds = ("ClusterRole", "ClusterRole" if scope else "Role")
    for client in both:
        client.create(obj, namespace)
    for marker in markers:
        both.real.create(marker, namespace)
    for i, kind in enumerate(kinds):
        who = f"{name}-{i}"
        both.real.create(binding(who, name, user(who), kind, f"{scope}RoleBinding"), namespace)
        path = f"/api/v1/namespaces/{namespace}/markers/a"
        both.real.using(Impersonate_User=who).wait_for(path, lambda r: r.status != 403)


def grant(both, namespace, *rules, cluster=False):
    """Give rules to a user with the name of the namespace, and return clients that act as it."""
    kind = "ClusterRole" if cluster else "Role"
    for client in both:
        client.create(role(namespace, *rules, kind=kind), namespace)
    bind(both, namespace, binding(namespace, namespace, user(namespace), kind, f"{kind}Binding"))
    return acting_as(both, namespace)


def denial(response):
    """Compare a 403 in full, and only the status code of anything else."""
    return comparable(response) if response.status == 403 else response.status
