"""API Priority and Fairness. See: kubernetes ``pkg/apis/flowcontrol/validation``."""

from kcm_lite.api.validation.builtin.notation import (
    ANY,
    LABEL,
    SUBDOMAIN,
    Check,
    Checks,
    Rule,
    between,
    enum,
    must,
    never,
    require,
    text,
    when,
    wildcard_alone,
)
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.meta import nonnegative


def _member(field: str, kind: str, rule: Rule = ANY, by: str = "kind") -> Check:
    """Require the field that belongs to a union's discriminator, and reject it otherwise."""
    return when(
        lambda union: union.get(by) == kind,
        {f"{field}!": rule},
        {field: never(f"must be nil if the {by} is not {kind}")},
    )


_API_VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update")
_VERBS: Rule = (wildcard_alone("verbs"), [enum("*", *_API_VERBS, "watch")])
_SUBJECT: Rule = (
    {"kind": enum("Group", "ServiceAccount", "User")},
    _member("group", "Group"),
    _member(
        "serviceAccount",
        "ServiceAccount",
        {"namespace": LABEL, "name": when("*".__ne__, SUBDOMAIN)},
    ),
    _member("user", "User"),
)
_NAMESPACE = when("*".__ne__, text(is_dns1123_label, optional=False))
_NAMESPACED = require(
    "resource rules that are not cluster scoped must supply at least one namespace"
)
_RESOURCE_RULE: Rule = (
    {"verbs": _VERBS, "namespaces": [_NAMESPACE]},
    when(lambda rule: not rule.get("clusterScope"), {"namespaces": _NAMESPACED}),
)
_URL = must(lambda url: url == "*" or url[:1] == "/", "must start with slash")
_FLOW_RULE: Rule = {
    "subjects": [_SUBJECT],
    "resourceRules": [_RESOURCE_RULE],
    "nonResourceRules": [{"verbs": _VERBS, "nonResourceURLs": [_URL]}],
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


_LEVEL: Rule = (
    {"type": enum("Exempt", "Limited")},
    _member("limited", "Limited", _LIMITED, "type"),
    when(
        lambda spec: spec.get("type") == "Limited",
        {"exempt": never("must be nil if the type is Limited")},
    ),
)
_SCHEMA: Rule = {
    "distinguisherMethod": {"type": enum("ByNamespace", "ByUser")},
    "matchingPrecedence": between(0, 10_000, "must be between 1 and 10000, inclusive"),
    "priorityLevelConfiguration": {"name": SUBDOMAIN},
    "rules": [_FLOW_RULE],
}
_NOT_FIRST = must((1).__ne__, "only the schema named 'exempt' may have matchingPrecedence 1")
_PRECEDENCE = when(
    lambda raw: raw["metadata"].get("name") != "exempt",
    {"spec": {"matchingPrecedence": _NOT_FIRST}},
)

KINDS = {
    "FlowSchema": Checks(({"spec!": _SCHEMA}, _PRECEDENCE)),
    "PriorityLevelConfiguration": Checks({"spec!": _LEVEL}),
}
