"""Webhook configurations and admission policies.

See: kubernetes ``pkg/apis/admissionregistration/validation`` and k8s.io/apiserver
``pkg/util/webhook``.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from kcm_lite.api.validation.builtin.formats import (
    indexed,
    is_dns1035_label,
    validate_first_use,
    validate_kind,
    validate_max_items,
    validate_service_port,
)
from kcm_lite.api.validation.builtin.notation import (
    ANY,
    QUALIFIED,
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    between,
    check,
    default,
    enum,
    in_spec,
    must,
    one_field,
    require,
    selector,
    text,
    unique,
    when,
    wildcard_alone,
)
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, invalid, required
from kcm_lite.api.validation.meta import all_invalid

# --- matching requests ---------------------------------------------------------------------------

_NOT_EMPTY: Rule = [require("")]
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

_MAX_CONDITIONS = 64


def _validate_match_conditions(owner: Raw, path: str) -> Errors:
    """Check the ``matchConditions`` of a webhook or of a policy's spec."""
    conditions, path = owner.get("matchConditions", ()), f"{path}.matchConditions"
    yield from validate_max_items(conditions, _MAX_CONDITIONS, path)
    names: set[str] = set()
    variables = ("authorizer", *_params(owner))
    for condition, at in indexed(conditions, path):
        source, name = condition.get("expression", "").strip(), condition.get("name", "")
        yield from _expression(source, f"{at}.expression", variables, "bool")
        yield from QUALIFIED(name, f"{at}.name")
        yield from validate_first_use(name, names, f"{at}.name")


def _params(spec: Raw) -> tuple[str, ...]:
    return () if spec.get("paramKind") is None else ("params",)


def _expression(
    source: str | None, path: str, variables: tuple[str, ...], result: str = "", missing: str = ""
) -> Causes:
    if not source or source.isspace():
        return [required(path, missing)]
    # Imported here, so that a program without expressions starts faster.
    from kcm_lite.api.custom.cel.admission import validate_expression

    return validate_expression(source, path, variables, result)


# --- webhooks ------------------------------------------------------------------------------------


def _validate_webhooks(webhooks: Sequence[Raw], path: str) -> Errors:
    """Check the names, side effects, timeouts, addresses and conditions of webhooks."""
    names: set[str] = set()
    for webhook, at in indexed(webhooks, path):
        name = webhook.get("name", "")
        messages = is_dns1123_subdomain(name)
        if not messages and name.count(".") < 2:
            messages = ["should be a domain with at least three segments separated by dots"]
        yield from all_invalid(f"{at}.name", name, messages)
        yield from validate_first_use(name, names, f"{at}.name")
        yield from check(_CALL, webhook, at)
        yield from _validate_match_conditions(webhook, at)


_FORM = "desired format: https://host[/path]"


def validate_client_config(config: Mapping[str, Any], path: str) -> Errors:
    """Check a ``clientConfig``."""
    url, service = config.get("url"), config.get("service")
    if (url is None) == (service is None):
        yield required(path, "exactly one of url or service is required")
    elif url is not None:
        yield from _validate_url(url, f"{path}.url")
    else:
        yield from check(_SERVICE, service, f"{path}.service")


def _validate_url(text: str, path: str) -> Errors:
    try:
        url = urlsplit(text)
    except ValueError as error:
        yield required(path, f"url must be a valid URL: {error}; {_FORM}")
        return
    user, _, host = url.netloc.rpartition("@")
    if url.scheme != "https":
        yield invalid(path, url.scheme, f"'https' is the only allowed URL scheme; {_FORM}")
    if not host:
        yield invalid(path, host, f"host must be specified; {_FORM}")
    for part, subject in (
        (user, "user information is"),
        (url.fragment, "fragments are"),
        (url.query, "query parameters are"),
    ):
        if part:
            yield invalid(path, part, f"{subject} not permitted in the URL")


def _url_path(target: str, path: str) -> Errors:
    if target in ("", "/"):
        return
    if not target.startswith("/"):
        yield invalid(path, target, "must start with a '/'")
    for i, segment in enumerate(target[1:].removesuffix("/").split("/")):
        if not segment:
            yield invalid(path, target, f"segment[{i}] may not be empty")
        for message in is_dns1123_subdomain(segment) if segment else ():
            yield invalid(path, target, f"segment[{i}]: {message}")


_SERVICE: Rule = {"name!": ANY, "namespace!": ANY, "port": validate_service_port, "path": _url_path}
_CALL: Rule = {
    "sideEffects!": enum("None", "NoneOnDryRun"),
    "timeoutSeconds": between(1, 30, "the timeout value must be between 1 and 30 seconds"),
    "clientConfig": default({}, validate_client_config),
}
_WEBHOOK: Rule = {
    **_MATCHING,
    "admissionReviewVersions": (
        unique(),
        [text(is_dns1035_label, optional=False)],
        must({"v1", "v1beta1"}.intersection, "must include at least one of v1, v1beta1"),
    ),
    "reinvocationPolicy": _REINVOCATION,
    "rules": _RULES,
}


# --- policies ------------------------------------------------------------------------------------


def _validate_expressions(spec: Raw, path: str) -> Errors:
    """Check the expressions of a validating or mutating admission policy."""
    yield from _validate_match_conditions(spec, path)
    composed = ("variables",) if spec.get("variables") or spec.get("mutations") else ()
    for_messages = _params(spec) + composed
    variables = (*for_messages, "authorizer")
    for field, key, result in (
        ("variables", "expression", ""),
        ("validations", "expression", "bool"),
        ("auditAnnotations", "valueExpression", ""),
    ):
        for item, at in indexed(spec.get(field), f"{path}.{field}"):
            missing = f"{key} is not specified"
            yield from _expression(item.get(key), f"{at}.{key}", variables, result, missing)
    message = when(bool, partial(_expression, variables=for_messages, result="string"))
    yield from check({"validations": [{"messageExpression": message}]}, spec, path)
    patch = {"expression": default("", partial(_expression, variables=variables))}
    yield from check({"mutations": [{"applyConfiguration": patch, "jsonPatch": patch}]}, spec, path)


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
        {"validations": require("validations or auditAnnotations must contain at least one item")},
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


_WEBHOOKS = Checks({"webhooks": (_validate_webhooks, [_WEBHOOK])})
_EXPRESSIONS = in_spec(_validate_expressions)
_MUTATIONS: Rule = {"mutations!": ANY, "reinvocationPolicy!": _REINVOCATION}

KINDS = {
    "MutatingAdmissionPolicy": Checks((_EXPRESSIONS, {"spec!": (_POLICY, _MUTATIONS)})),
    "MutatingAdmissionPolicyBinding": Checks({"spec!": _BINDING}),
    "MutatingWebhookConfiguration": _WEBHOOKS,
    "ValidatingAdmissionPolicy": Checks((_EXPRESSIONS, {"spec!": (_POLICY, _VALIDATIONS)})),
    "ValidatingAdmissionPolicyBinding": Checks(
        {"spec!": (_BINDING, {"validationActions!": _ACTIONS})}
    ),
    "ValidatingWebhookConfiguration": _WEBHOOKS,
}
