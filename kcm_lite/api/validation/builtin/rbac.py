"""Roles and their bindings. See: kubernetes ``pkg/apis/rbac/validation``."""

from kcm_lite.api.meta import OpenObject
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.validation.builtin.formats import indexed, validate_enum
from kcm_lite.api.validation.builtin.notation import (
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    check,
    enum,
    require,
    selector,
    text,
    when,
)
from kcm_lite.api.validation.content import is_path_segment
from kcm_lite.api.validation.field import invalid, not_supported, required

RBAC = "rbac.authorization.k8s.io/v1"
SUBJECTS = ("ServiceAccount", "User", "Group")


_RESOURCE_RULE: Rule = {
    "apiGroups": require("resource rules must supply at least one api group"),
    "resources": require("resource rules must supply at least one resource"),
}


def _validate_role(raw: Raw, path: str) -> Errors:
    """Check that each rule is either for resources or, in a ClusterRole, for non-resource URLs."""
    for rule, at in indexed(raw.get("rules"), "rules"):
        if not (urls := rule.get("nonResourceURLs")):
            yield from check(_RESOURCE_RULE, rule, at)
            continue
        at += ".nonResourceURLs"
        if raw["kind"] == "Role":
            yield invalid(at, urls, "namespaced rules cannot apply to non-resource URLs")
        if any(rule.get(field) for field in ("apiGroups", "resources", "resourceNames")):
            detail = "rules cannot apply to both regular resources and non-resource URLs"
            yield invalid(at, urls, detail)


def _validate_binding(raw: Raw, path: str) -> Errors:
    """Check a binding's role and subjects. Only service accounts are namespaced subjects."""
    cluster_wide = raw["kind"] == "ClusterRoleBinding"
    roles = ("ClusterRole",) if cluster_wide else ("Role", "ClusterRole")
    yield from validate_enum(value_at(raw, "roleRef.kind") or "", roles, "roleRef.kind")
    for subject, at in indexed(raw.get("subjects"), "subjects"):
        kind, group = subject.get("kind", ""), subject.get("apiGroup")
        expected = "" if kind == "ServiceAccount" else RBAC.partition("/")[0]
        if kind not in SUBJECTS:
            yield not_supported(f"{at}.kind", kind, SUBJECTS)
        elif group and group != expected:
            yield not_supported(f"{at}.apiGroup", group, (expected,))
        if kind == "ServiceAccount" and cluster_wide and not subject.get("namespace"):
            yield required(f"{at}.namespace")


def _validate_binding_update(new: OpenObject, old: OpenObject) -> Errors:
    if (ref := new.extra.get("roleRef")) != old.extra.get("roleRef"):
        yield invalid("roleRef", ref, "cannot change roleRef")


_ROLE_BINDING: Rule = {
    "roleRef": {
        "apiGroup": when(bool, enum("rbac.authorization.k8s.io")),
        "name": text(is_path_segment),
    },
    "subjects": [
        when(lambda subject: subject.get("kind") == "ServiceAccount", {"name": SUBDOMAIN})
    ],
}


_BINDING = Checks((_validate_binding, _ROLE_BINDING), _validate_binding_update, is_path_segment)
_AGGREGATION: Rule = {"aggregationRule": {"clusterRoleSelectors!": [selector]}}

KINDS = {
    "ClusterRole": Checks((_validate_role, _AGGREGATION), name=is_path_segment),
    "ClusterRoleBinding": _BINDING,
    "Role": Checks(_validate_role, name=is_path_segment),
    "RoleBinding": _BINDING,
}
