"""Role-based access control: decide whether a user's roles allow a request.

See: kubernetes ``plugin/pkg/auth/authorizer/rbac`` and ``pkg/registry/rbac/validation``.
"""

import html
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcm_lite.api.errors import Forbidden, NotFound
from kcm_lite.api.golang import aggregate, quote
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.auth.users import MASTERS, User, account_username
from kcm_lite.apiserver.registry import key_of
from kcm_lite.apiserver.store import Store

GROUP = "rbac.authorization.k8s.io"

KINDS = {
    kind: resource_of(untyped(f"{GROUP}/v1", kind))
    for kind in ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding")
}

Rule = Mapping[str, Sequence[str]]
"""A PolicyRule in wire format."""


class Attributes(NamedTuple):
    """What a request wants to do. ``path`` is set only for a non-resource URL."""

    verb: str
    group: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    path: str | None = None

    @property
    def full_resource(self) -> str:
        """The resource as a rule names it, such as ``pods/status``."""
        return f"{self.resource}/{self.subresource}" if self.subresource else self.resource


class Decision(NamedTuple):
    """Whether a request is allowed, and the binding that allows it or the roles that are absent."""

    allowed: bool
    reason: str = ""


class Grant(NamedTuple):
    """The rules that one binding gives to a user, or the error if its role does not exist."""

    binding: OpenObject
    subject: Mapping[str, str]
    rules: Sequence[Rule] = ()
    error: str = ""


class Denied(Forbidden):
    """The user lacks a permission.

    Attributes:
        details: The ``details`` of the Status, which identify the resource.
    """

    def __init__(self, attributes: Attributes, why: str) -> None:
        _, group, resource, _, _, name, _ = attributes
        subject = f"{resource}.{group}" if group else resource
        subject += f" {quote(name)}" if name else ""
        super().__init__(f"{subject} is forbidden: {why}" if resource else f"forbidden: {why}")
        details = {"name": name, "group": group, "kind": resource}
        self.details = {key: value for key, value in details.items() if value}


def authorize(store: Store, user: User, attributes: Attributes) -> Decision:
    """Decide whether a user may make a request."""
    if MASTERS in user.groups:
        return Decision(True)
    errors = []
    for grant in grants(store, user, attributes.namespace):
        if any(allows(rule, attributes) for rule in grant.rules):
            return Decision(True, f"RBAC: allowed by {_describe(grant)}")
        if grant.error:
            errors.append(grant.error)
    return Decision(False, f"RBAC: {aggregate(errors)}" if errors else "")


def require(store: Store, user: User, attributes: Attributes) -> None:
    """Raise `Denied` unless a user may make a request."""
    allowed, reason = authorize(store, user, attributes)
    if allowed:
        return
    verb, group, _, _, namespace, _, path = attributes
    if path is not None:
        target = f"path {quote(path)}"
    else:
        scope = f"in the namespace {quote(namespace)}" if namespace else "at the cluster scope"
        target = f"resource {quote(attributes.full_resource)} in API group {quote(group)} {scope}"
    why = html.escape(f"User {quote(user.name)} cannot {verb} {target}", quote=False)
    raise Denied(attributes, f"{why}: {reason}" if reason else why)


def allows(rule: Rule, attributes: Attributes) -> bool:
    """Return whether a rule matches a request."""
    verb, group, _, subresource, _, name, path = attributes
    if not _lists(rule, "verbs", verb):
        return False
    if path is not None:
        return any(
            url == path or (url.endswith("*") and path.startswith(url.rstrip("*")))
            for url in rule.get("nonResourceURLs") or ()
        )
    resources, names = rule.get("resources") or (), rule.get("resourceNames")
    of_any_resource = bool(subresource) and f"*/{subresource}" in resources
    return (
        _lists(rule, "apiGroups", group)
        and (of_any_resource or _lists(rule, "resources", attributes.full_resource))
        and (not names or name in names)
    )


def _lists(rule: Rule, field: str, value: str) -> bool:
    values = rule.get(field) or ()
    return value in values or "*" in values


def grants(store: Store, user: User, namespace: str) -> Iterator[Grant]:
    """Yield what each binding gives to a user in a namespace, or cluster-wide if it is empty."""
    bindings = list(_objects(store, "ClusterRoleBinding").values())
    if namespace:
        local = _objects(store, "RoleBinding").values()
        bindings += [binding for binding in local if binding.metadata.namespace == namespace]
    for binding in bindings:
        scope, subjects = binding.metadata.namespace, binding.extra.get("subjects") or ()
        if subject := next((s for s in subjects if _is_user(s, scope, user)), None):
            try:
                yield Grant(binding, subject, role_rules(store, binding.extra["roleRef"], scope))
            except NotFound as error:
                yield Grant(binding, subject, error=error.message)


def role_rules(store: Store, ref: Mapping[str, str], namespace: str) -> Sequence[Rule]:
    """Return the rules of the role that a binding in a namespace refers to.

    Raises:
        NotFound: The role does not exist.
    """
    kind, name = ref["kind"], ref["name"]
    role = _objects(store, kind).get(key_of(namespace if kind == "Role" else "", name))
    if role is None:
        raise NotFound(f"{kind.lower()}.{GROUP} {quote(name)} not found")
    return role.extra.get("rules") or ()


def _objects(store: Store, kind: str) -> Mapping[str, OpenObject]:
    objects: Mapping[str, Any] = store.tables[KINDS[kind].type].objects
    return objects


def _is_user(subject: Mapping[str, str], namespace: str, user: User) -> bool:
    match subject["kind"]:
        case "Group":
            return subject["name"] in user.groups
        case "ServiceAccount":
            scope = subject.get("namespace") or namespace
            return account_username(scope, subject["name"]) == user.name
        case _:
            return subject["name"] == user.name


def _describe(grant: Grant) -> str:
    meta, subject, role = grant.binding.metadata, grant.subject, grant.binding.extra["roleRef"]
    binding, subject_name = f"{meta.name}/{meta.namespace}".rstrip("/"), subject["name"]
    if subject["kind"] == "ServiceAccount":
        subject_name += f"/{subject.get('namespace') or meta.namespace}"
    return (
        f"{grant.binding.KIND} {quote(binding)} of {role['kind']} {quote(role['name'])}"
        f" to {subject['kind']} {quote(subject_name)}"
    )
