"""Roles and their bindings. See: kubernetes ``pkg/apis/rbac/validation``."""

from __future__ import annotations

from kcm_lite.api._rules.notation import SUBDOMAIN, Checks, Raw, Rule, enum, selector, text, when
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.validation.content import is_path_segment
from kcm_lite.api.validation.field import Causes, invalid, not_supported, required

RBAC = "rbac.authorization.k8s.io/v1"
SUBJECTS = ("ServiceAccount", "User", "Group")
"""Name validators for kinds whose names are not DNS subdomains."""
"""Spec validators, by API version and kind."""
"""Validators that need the whole object, because they check fields outside the spec."""


def _validate_role(raw: Raw, path: str) -> Causes:
    """Check that each rule is either for resources or, in a ClusterRole, for non-resource URLs."""
    causes: Causes = []
    for i, rule in enumerate(raw.get("rules") or ()):
        if urls := rule.get("nonResourceURLs"):
            at = f"rules[{i}].nonResourceURLs"
            if raw["kind"] == "Role":
                detail = "namespaced rules cannot apply to non-resource URLs"
                causes.append(invalid(at, urls, detail))
            if any(rule.get(field) for field in ("apiGroups", "resources", "resourceNames")):
                detail = "rules cannot apply to both regular resources and non-resource URLs"
                causes.append(invalid(at, urls, detail))
            continue
        for field, item in (("apiGroups", "api group"), ("resources", "resource")):
            if not rule.get(field):
                detail = f"resource rules must supply at least one {item}"
                causes.append(required(f"rules[{i}].{field}", detail))
    return causes


def _validate_binding(raw: Raw, path: str) -> Causes:
    """Check a binding's role and subjects. Only service accounts are namespaced subjects."""
    role = (raw.get("roleRef") or {}).get("kind") or ""
    roles = ("Role", "ClusterRole") if raw["kind"] == "RoleBinding" else ("ClusterRole",)
    causes = [] if role in roles else [not_supported("roleRef.kind", role, roles)]
    for i, subject in enumerate(raw.get("subjects") or ()):
        at, kind, group = f"subjects[{i}]", subject.get("kind") or "", subject.get("apiGroup")
        expected = "" if kind == "ServiceAccount" else RBAC.partition("/")[0]
        if kind not in SUBJECTS:
            causes.append(not_supported(f"{at}.kind", kind, SUBJECTS))
        elif group and group != expected:
            causes.append(not_supported(f"{at}.apiGroup", group, (expected,)))
        cluster_wide = raw["kind"] == "ClusterRoleBinding"
        if kind == "ServiceAccount" and cluster_wide and not subject.get("namespace"):
            causes.append(required(f"{at}.namespace"))
    return causes


def _validate_binding_update(new: OpenObject, old: OpenObject) -> list[Cause]:
    ref = new.extra.get("roleRef")
    if ref == old.extra.get("roleRef"):
        return []
    return [invalid("roleRef", ref, "cannot change roleRef")]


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
