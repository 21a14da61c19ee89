"""Webhook configurations and admission policies.

See: kubernetes ``pkg/apis/admissionregistration/validation`` and k8s.io/apiserver
``pkg/util/webhook``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import urlsplit

from kcm_lite.api._rules.formats import (
    is_dns1035_label,
    validate_first_use,
    validate_format,
    validate_kind,
)
from kcm_lite.api._rules.notation import (
    ANY,
    SUBDOMAIN,
    Checks,
    Raw,
    Rule,
    enum,
    in_spec,
    must,
    needs,
    one_field,
    selector,
    text,
    unique,
    when,
    wildcard_alone,
)
from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.content import (
    is_dns1123_subdomain,
    is_qualified_name,
    is_valid_port_num,
)
from kcm_lite.api.validation.field import Causes, duplicate, invalid, one_of, required, too_many
from kcm_lite.api.validation.meta import all_invalid

# --- matching requests ---------------------------------------------------------------------------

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

_MAX_CONDITIONS = 64


def _validate_match_conditions(owner: Raw, path: str) -> Iterator[Cause]:
    """Check the ``matchConditions`` of a webhook or of a policy's spec."""
    conditions, path = owner.get("matchConditions") or (), f"{path}.matchConditions"
    if len(conditions) > _MAX_CONDITIONS:
        yield too_many(path, len(conditions), _MAX_CONDITIONS)
    names: set[str] = set()
    variables = ("authorizer", *_params(owner))
    for i, condition in enumerate(conditions):
        at, condition = f"{path}[{i}]", condition or {}
        source, name = (condition.get("expression") or "").strip(), condition.get("name") or ""
        yield from _expression(source, f"{at}.expression", variables, "bool")
        yield from validate_format(name, is_qualified_name, f"{at}.name")
        if name in names:
            yield duplicate(f"{at}.name", name)
        names.add(name)


def _params(spec: Raw) -> tuple[str, ...]:
    return () if spec.get("paramKind") is None else ("params",)


def _items(spec: Raw, field: str, path: str) -> Iterator[tuple[Raw, str]]:
    for i, item in enumerate(spec.get(field) or ()):
        yield item or {}, f"{path}.{field}[{i}]"


def _expression(
    source: str | None, path: str, variables: tuple[str, ...], result: str = "", missing: str = ""
) -> Causes:
    if not source or source.isspace():
        return [required(path, missing)]
    # Imported here, so that a program without expressions starts faster.
    from kcm_lite.api._custom.cel.admission import validate_expression

    return validate_expression(source, path, variables, result)


# --- webhooks ------------------------------------------------------------------------------------


def _validate_webhooks(raw: Raw, path: str) -> Causes:
    """Check the names, side effects, timeouts, addresses and conditions of webhooks."""
    causes: Causes = []
    names: set[str] = set()
    for i, webhook in enumerate(raw.get("webhooks") or ()):
        at, webhook = f"webhooks[{i}]", webhook or {}
        name = webhook.get("name") or ""
        messages = is_dns1123_subdomain(name)
        if not messages and name.count(".") < 2:
            messages = ["should be a domain with at least three segments separated by dots"]
        causes += all_invalid(f"{at}.name", name, messages)
        causes += validate_first_use(name, names, f"{at}.name")
        effects = webhook.get("sideEffects") or ""
        causes += one_of(effects, ("None", "NoneOnDryRun"), f"{at}.sideEffects")
        if (seconds := webhook.get("timeoutSeconds")) is not None and not 1 <= seconds <= 30:
            detail = "the timeout value must be between 1 and 30 seconds"
            causes.append(invalid(f"{at}.timeoutSeconds", seconds, detail))
        causes += validate_client_config(webhook.get("clientConfig") or {}, f"{at}.clientConfig")
        causes += _validate_match_conditions(webhook, at)
    return causes


_FORM = "desired format: https://host[/path]"


def validate_client_config(config: Mapping[str, Any], path: str) -> Iterator[Cause]:
    """Check a ``clientConfig``."""
    url, service = config.get("url"), config.get("service")
    if (url is None) == (service is None):
        yield required(path, "exactly one of url or service is required")
    elif url is not None:
        yield from _validate_url(url, f"{path}.url")
    else:
        yield from _validate_service(service or {}, f"{path}.service")


def _validate_url(text: str, path: str) -> Iterator[Cause]:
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


def _validate_service(service: Mapping[str, Any], path: str) -> Iterator[Cause]:
    yield from (required(f"{path}.{key}") for key in ("name", "namespace") if not service.get(key))
    if (port := service.get("port")) is not None:
        for message in is_valid_port_num(port):
            yield invalid(f"{path}.port", port, f"port is not valid: {message}")
    if (target := service.get("path") or "/") == "/":
        return
    if not target.startswith("/"):
        yield invalid(f"{path}.path", target, "must start with a '/'")
    for i, segment in enumerate(target[1:].removesuffix("/").split("/")):
        if not segment:
            yield invalid(f"{path}.path", target, f"segment[{i}] may not be empty")
        for message in is_dns1123_subdomain(segment) if segment else ():
            yield invalid(f"{path}.path", target, f"segment[{i}]: {message}")


_WEBHOOK_VALUES: Rule = {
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


# --- policies ------------------------------------------------------------------------------------


def _validate_policy_spec(spec: Raw, path: str) -> Causes:
    """Check the expressions of a validating or mutating admission policy."""
    causes = list(_validate_match_conditions(spec, path))
    composed = ("variables",) if spec.get("variables") or spec.get("mutations") else ()
    for_messages = _params(spec) + composed
    variables = (*for_messages, "authorizer")
    for field, key, result in (
        ("variables", "expression", ""),
        ("validations", "expression", "bool"),
        ("auditAnnotations", "valueExpression", ""),
    ):
        for item, at in _items(spec, field, path):
            missing = f"{key} is not specified"
            causes += _expression(item.get(key), f"{at}.{key}", variables, result, missing)
    for item, at in _items(spec, "validations", path):
        if source := item.get("messageExpression"):
            causes += _expression(source, f"{at}.messageExpression", for_messages, "string")
    for item, at in _items(spec, "mutations", path):
        for key in ("applyConfiguration", "jsonPatch"):
            if (patch := item.get(key)) is not None:
                causes += _expression(patch.get("expression"), f"{at}.{key}.expression", variables)
    return causes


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


_WEBHOOKS = Checks((_validate_webhooks, _WEBHOOK_VALUES))
_EXPRESSIONS = in_spec(_validate_policy_spec)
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
