"""Answer TokenRequests and the reviews of tokens, users and permissions. Nothing is stored.

See: kubernetes ``pkg/registry/authentication`` and ``pkg/registry/authorization``.
"""

from collections.abc import Iterator
from typing import Any

from kcm_lite.api.codec.fieldtable import canonical, normalize, type_of
from kcm_lite.api.codec.wire import check_body
from kcm_lite.api.errors import BadRequest, Cause, Invalid, Unauthorized
from kcm_lite.api.golang import aggregate
from kcm_lite.api.meta import Object, ObjectMeta, OpenObject, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.validation import field
from kcm_lite.apiserver.auth.rbac import Attributes, authorize, grants
from kcm_lite.apiserver.auth.tokens import ISSUER, JSON, authenticate, issue
from kcm_lite.apiserver.auth.users import User
from kcm_lite.apiserver.registry import Registry, in_namespace
from kcm_lite.apiserver.store import Store, Table


def review(reg: Registry, key: str, user: User, request: Request) -> dict[str, Any]:
    """Answer a request whose body is in wire format. ``key`` signs and verifies tokens.

    Raises:
        StatusError: The request is invalid.
    """
    version, kind = request.type.API_VERSION, request.type.KIND
    if request.subresource == "token":
        version, kind = "authentication.k8s.io/v1", "TokenRequest"
    type_name = type_of(version, kind)
    check_body(request.body, type_name)
    raw = normalize(request.body, type_name)
    spec = raw.get("spec") or {}
    match kind:
        case "TokenRequest":
            raw = issue(reg, key, request.namespace, request.name, raw)
        case "TokenReview":
            raw["status"] = _token_status(reg, key, spec)
        case "SelfSubjectReview":
            raw = {"status": {"userInfo": user.info()}}
        case "SelfSubjectRulesReview":
            raw = {"status": _rules_status(reg, user, spec.get("namespace", ""))}
        case _:
            if request.namespace:
                meta = raw.get("metadata", {})
                named = Object(metadata=ObjectMeta(namespace=meta.get("namespace", "")))
                in_namespace(resource_of(request.type), request.namespace, named)
                raw["metadata"] = {**meta, "namespace": request.namespace}
            if causes := tuple(_validate_access_review(kind, request.namespace, spec)):
                message = f'.authorization.k8s.io "" is invalid: {field.aggregate(causes)}'  # sic
                raise Invalid(message, causes=causes)
            own = {"user": user.name, "groups": user.groups} if kind.startswith("Self") else {}
            raw["status"] = _access_status(reg.store, {**spec, **own})
    return {**canonical(raw, type_name), "kind": kind, "apiVersion": version}


def _token_status(reg: Registry, key: str, spec: JSON) -> JSON:
    if not spec.get("token"):
        raise BadRequest("token is required for TokenReview in authentication")
    try:
        user, audiences = authenticate(reg, key, spec["token"], spec.get("audiences") or [ISSUER])
    except Unauthorized as error:
        return {"error": error.message}
    return {"authenticated": True, "user": user.info(), "audiences": audiences}


def _rules_status(reg: Registry, user: User, namespace: str) -> JSON:
    if not namespace:
        raise BadRequest("no namespace on request")
    found = list(grants(reg.store, user, namespace))
    rules = [rule for grant in found for rule in grant.rules]
    errors = [grant.error for grant in found if grant.error]
    return {
        "resourceRules": [rule for rule in rules if rule.get("resources")],
        "nonResourceRules": [rule for rule in rules if rule.get("nonResourceURLs")],
        "evaluationError": aggregate(errors) if errors else "",
    }


def review_access(reg: Registry, table: Table, request: Request) -> OpenObject:
    """Answer the SubjectAccessReview of a controller, which does not go through HTTP."""
    obj: OpenObject = request.body
    return replace(obj, status=_access_status(reg.store, obj.extra.get("spec") or {}))


def _access_status(store: Store, spec: JSON) -> dict[str, Any]:
    """Return the status of a SubjectAccessReview that has a valid spec."""
    if (url := spec.get("nonResourceAttributes")) is not None:
        attributes = Attributes(url.get("verb", ""), path=url.get("path", ""))
    else:
        given = spec["resourceAttributes"]
        attributes = Attributes(*(given.get(name, "") for name in Attributes._fields[:-1]))
    user = User(spec.get("user") or "", spec.get("groups") or ())
    return authorize(store, user, attributes)._asdict()


def _validate_access_review(kind: str, namespace: str, spec: JSON) -> Iterator[Cause]:
    resource, url = spec.get("resourceAttributes"), spec.get("nonResourceAttributes")
    if resource is not None and url is not None:
        why = "cannot be specified in combination with resourceAttributes"
        yield field.invalid("spec.nonResourceAttributes", url, why)
    if resource is None and url is None:
        why = "exactly one of nonResourceAttributes or resourceAttributes must be specified"
        yield field.invalid("spec.resourceAttributes", None, why)
    if kind != "SelfSubjectAccessReview" and not (spec.get("user") or spec.get("groups")):
        yield field.invalid("spec.user", "", "at least one of user or group must be specified")
    if kind == "LocalSubjectAccessReview":
        if resource is not None and (given := resource.get("namespace", "")) != namespace:
            path = "spec.resourceAttributes.namespace"
            yield field.invalid(path, given, "must match metadata.namespace")
        if url is not None:
            why = "disallowed on this kind of request"
            yield field.invalid("spec.nonResourceAttributes", url, why)
