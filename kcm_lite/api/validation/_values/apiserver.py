"""The kinds that configure the API server: admission, aggregation, RBAC and flow control.

See: kubernetes ``pkg/apis/*/validation`` and kube-aggregator ``pkg/apis/apiregistration``.
"""

from __future__ import annotations

from kcm_lite.api.validation._names import is_dns1035_label, validate_kind
from kcm_lite.api.validation._values.rules import (
    ANY,
    LABEL,
    SUBDOMAIN,
    Check,
    Errors,
    Raw,
    Rule,
    between,
    enum,
    must,
    needs,
    never,
    one_field,
    selector,
    text,
    unique,
    when,
    wildcard_alone,
)
from kcm_lite.api.validation.content import is_dns1123_label, is_path_segment
from kcm_lite.api.validation.field import invalid, required
from kcm_lite.api.validation.meta import all_invalid, nonnegative

# --- admission ----------------------------------------------------------------------------------

_PORT = between(1, 65535, "port is not valid: must be between 1 and 65535, inclusive")
_NOT_EMPTY: Rule = [lambda name, path: () if name else [required(path)]]
_RULES: Rule = [
    {
        "operations!": (
            wildcard_alone("operations"),
            [enum("*", "CONNECT", "CREATE", "DELETE", "UPDATE")],
        ),
        "apiGroups!": wildcard_alone("API groups"),
        "apiVersions!": (wildcard_alone("API versions"), _NOT_EMPTY),
        "resources!": (
            _NOT_EMPTY,
            must(
                lambda names: "*/*" not in names or len(names) == 1,
                "if '*/*' is present, must not specify other resources",
            ),
            must(
                lambda names: "*" not in names or all("/" in name or name == "*" for name in names),
                "if '*' is present, must not specify other resources without subresources",
            ),
        ),
        "scope": enum("*", "Cluster", "Namespaced"),
    }
]
_MATCHING: dict[str, Rule] = {
    "matchPolicy": enum("Equivalent", "Exact"),
    "namespaceSelector": selector,
    "objectSelector": selector,
}
_RESOURCES: Rule = {**_MATCHING, "resourceRules": _RULES, "excludeResourceRules": _RULES}
_REINVOCATION = enum("IfNeeded", "Never")
_WEBHOOKS: Rule = {
    "webhooks": [
        {
            **_MATCHING,
            "admissionReviewVersions": (
                unique(),
                [text(is_dns1035_label, optional=False)],
                must({"v1", "v1beta1"}.intersection, "must include at least one of v1, v1beta1"),
            ),
            "reinvocationPolicy": _REINVOCATION,
            "rules": _RULES,
        }
    ]
}
_POLICY: Rule = {
    "failurePolicy": enum("Fail", "Ignore"),
    "matchConstraints!": (_RESOURCES, {"resourceRules!": ANY}),
    "paramKind": {
        "apiVersion!": text(lambda name: is_dns1035_label(name.rpartition("/")[2])),
        "kind!": validate_kind,
    },
}
_BINDING: Rule = {
    "matchResources": _RESOURCES,
    "paramRef": (
        one_field("name", "selector", detail="one of name or selector must be specified"),
        {"parameterNotFoundAction!": enum("Deny", "Allow"), "selector": selector},
    ),
    "policyName!": SUBDOMAIN,
}
_VALIDATIONS: Rule = (
    {"validations": [{"reason": enum("Forbidden", "Invalid", "RequestEntityTooLarge")}]},
    when(
        lambda spec: not spec.get("auditAnnotations"),
        needs("validations", "validations or auditAnnotations must contain at least one item"),
    ),
)
_ACTIONS: Rule = (
    unique(),
    [enum("Audit", "Deny", "Warn")],
    must(
        lambda actions: not {"Deny", "Warn"} <= set(actions),
        "must not contain both Deny and Warn (repeating the same validation failure information"
        " in the API response and headers serves no purpose)",
    ),
)

# --- aggregation and RBAC -----------------------------------------------------------------------


def _api_service(raw: Raw, path: str) -> Errors:
    spec, name = raw.get("spec", {}), raw.get("metadata", {}).get("name", "")
    version, group = spec.get("version", ""), spec.get("group", "")
    if name != (expected := f"{version}.{group}"):
        yield invalid("metadata.name", name, f'must be `spec.version+"."+spec.group`: "{expected}"')
    if not group and version != "v1":
        yield required("spec.group", "only v1 may have an empty group and it better be legacy kube")
    yield from all_invalid("spec.version", version, is_dns1035_label(version))
    if spec.get("insecureSkipTLSVerify"):
        if "service" not in spec:
            yield invalid(
                "spec.insecureSkipTLSVerify",
                True,
                "local APIServices may not have insecureSkipTLSVerify",
            )
        elif spec.get("caBundle"):
            yield invalid(
                "spec.insecureSkipTLSVerify", True, "may not be true if caBundle is present"
            )


_ROLE_BINDING: Rule = {
    "roleRef": {
        "apiGroup": when(bool, enum("rbac.authorization.k8s.io")),
        "name": text(is_path_segment),
    },
    "subjects": [
        when(lambda subject: subject.get("kind") == "ServiceAccount", {"name": SUBDOMAIN})
    ],
}

# --- flow control -------------------------------------------------------------------------------


def _member(field: str, kind: str, rule: Rule = ANY, by: str = "kind") -> Check:
    """Require the field that belongs to a union's discriminator, and reject it otherwise."""
    return when(
        lambda union: union.get(by) == kind,
        {f"{field}!": rule},
        {field: never(f"must be nil if the {by} is not {kind}")},
    )


_VERBS: Rule = (
    wildcard_alone("verbs"),
    [
        enum(
            "*",
            "create",
            "delete",
            "deletecollection",
            "get",
            "list",
            "patch",
            "proxy",
            "update",
            "watch",
        )
    ],
)
_FLOW_RULE: Rule = {
    "subjects": [
        (
            {"kind": enum("Group", "ServiceAccount", "User")},
            _member("group", "Group"),
            _member(
                "serviceAccount",
                "ServiceAccount",
                {"namespace": LABEL, "name": when("*".__ne__, SUBDOMAIN)},
            ),
            _member("user", "User"),
        )
    ],
    "resourceRules": [
        (
            {
                "verbs": _VERBS,
                "namespaces": [when("*".__ne__, text(is_dns1123_label, optional=False))],
            },
            when(
                lambda rule: not rule.get("clusterScope"),
                needs(
                    "namespaces",
                    "resource rules that are not cluster scoped must supply at least one namespace",
                ),
            ),
        )
    ],
    "nonResourceRules": [
        {
            "verbs": _VERBS,
            "nonResourceURLs": [
                must(lambda url: url == "*" or url[:1] == "/", "must start with slash")
            ],
        }
    ],
}
_QUEUING: Rule = (
    dict.fromkeys(
        ("queues", "handSize", "queueLengthLimit"), must(lambda n: n >= 0, "must be positive")
    ),
    must(
        lambda q: (q.get("handSize") or 8) <= (q.get("queues") or 64),
        "handSize should not be greater than queues",
    ),
)
_LIMITED: Rule = {
    "borrowingLimitPercent": nonnegative,
    "lendablePercent": between(0, 100),
    "limitResponse!": (
        {"type!": enum("Queue", "Reject")},
        _member("queuing", "Queue", _QUEUING, "type"),
    ),
    "nominalConcurrencyShares": nonnegative,
}

KINDS: dict[str, Rule] = {
    "APIService": (
        _api_service,
        {
            "spec": {
                "group": SUBDOMAIN,
                "groupPriorityMinimum": between(1, 20_000, "must be positive and less than 20000"),
                "service": {"namespace!": ANY, "name!": ANY, "port": _PORT},
                "versionPriority": between(1, 1000, "must be positive and less than 1000"),
            }
        },
    ),
    "ClusterRole": {"aggregationRule": {"clusterRoleSelectors!": [selector]}},
    "ClusterRoleBinding": _ROLE_BINDING,
    "FlowSchema": (
        {
            "spec!": {
                "distinguisherMethod": {"type": enum("ByNamespace", "ByUser")},
                "matchingPrecedence": between(0, 10_000, "must be between 1 and 10000, inclusive"),
                "priorityLevelConfiguration": {"name": SUBDOMAIN},
                "rules": [_FLOW_RULE],
            }
        },
        when(
            lambda raw: raw.get("metadata", {}).get("name") != "exempt",
            {
                "spec": {
                    "matchingPrecedence": must(
                        (1).__ne__, "only the schema named 'exempt' may have matchingPrecedence 1"
                    )
                }
            },
        ),
    ),
    "MutatingAdmissionPolicy": {
        "spec!": (_POLICY, {"mutations!": ANY, "reinvocationPolicy!": _REINVOCATION})
    },
    "MutatingAdmissionPolicyBinding": {"spec!": _BINDING},
    "MutatingWebhookConfiguration": _WEBHOOKS,
    "PriorityLevelConfiguration": {
        "spec!": (
            {"type": enum("Exempt", "Limited")},
            _member("limited", "Limited", _LIMITED, "type"),
            when(
                lambda spec: spec.get("type") == "Limited",
                {"exempt": never("must be nil if the type is Limited")},
            ),
        )
    },
    "RoleBinding": _ROLE_BINDING,
    "ValidatingAdmissionPolicy": {"spec!": (_POLICY, _VALIDATIONS)},
    "ValidatingAdmissionPolicyBinding": {"spec!": (_BINDING, {"validationActions!": _ACTIONS})},
    "ValidatingWebhookConfiguration": _WEBHOOKS,
}
