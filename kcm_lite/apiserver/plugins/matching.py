"""Decide which webhooks and admission policies apply to a request.

See: k8s.io/apiserver ``pkg/admission/plugin/webhook/predicates`` and ``policy/matching``.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import normalize, type_of
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Namespace
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import LabelSelector, Object, OpenObject
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.apiserver.server import APIServer

JSON = Mapping[str, Any]

PHASES = ("Mutating", "Validating")
_VERSION = "admissionregistration.k8s.io/v1"
TYPES = {
    phase + kind: untyped(_VERSION, phase + kind)
    for phase in PHASES
    for kind in ("WebhookConfiguration", "AdmissionPolicy", "AdmissionPolicyBinding")
}


class Write(NamedTuple):
    """A request as admission sees it. ``objects`` has the new object, the old one, or both."""

    server: APIServer
    request: Request
    operation: str
    objects: tuple[Object, ...]


def configured(server: APIServer, request: Request, kind: str) -> Mapping[str, Object]:
    """Return the webhook configurations, policies or bindings that may apply, by name."""
    if request.type.API_VERSION == _VERSION:  # exempt, so that they can always be repaired
        return {}
    return server.store.tables[TYPES[kind]].objects


@by_identity
def fields_of(obj: Object) -> JSON:
    """Return the fields of a configuration, a policy or a binding, without nulls."""
    assert isinstance(obj, OpenObject)
    fields: JSON = normalize(obj.extra, type_of(obj.API_VERSION, obj.KIND))
    return fields


def unless_conditions(spec: JSON) -> str:
    """Return the end of a message about a skipped check whose conditions were not evaluated."""
    return ", which applies if its matchConditions hold" if spec.get("matchConditions") else ""


def matching_version(scope: JSON, field: str, write: Write) -> str:
    """Return the API version in which a list of rules matches a write, or an empty string.

    The version of the request is preferred to an equivalent one.
    """
    server, request, *_ = write
    resource = resource_of(request.type)
    rules = [rule for rule in scope.get(field, ()) if _rule_matches(rule, write)]
    requested = request.api_version or resource.api_version
    if any(_lists_version(rule, requested) for rule in rules):
        return requested
    equivalent = (
        entry.api_version
        for rule in (() if scope.get("matchPolicy") == "Exact" else rules)
        for entry in server.kinds.entries()
        if entry.plural == resource.plural
        and server.kinds.find(entry.api_version, entry.kind) is resource
        and _lists_version(rule, entry.api_version)
    )
    return next(equivalent, "")


def _lists(rule: JSON, field: str, value: str) -> bool:
    return not {"*", value}.isdisjoint(rule.get(field, ()))


def _lists_version(rule: JSON, api_version: str) -> bool:
    group, _, version = api_version.rpartition("/")
    return _lists(rule, "apiGroups", group) and _lists(rule, "apiVersions", version)


def _rule_matches(rule: JSON, write: Write) -> bool:
    """Return whether a rule matches a write, apart from its API group and version."""
    _, request, operation, (obj, *_) = write
    resource = resource_of(request.type)
    patterns = (text.partition("/")[::2] for text in rule.get("resources", ()))
    return (
        _lists(rule, "operations", operation)
        and rule.get("scope", "*") in ("*", "Namespaced" if resource.namespaced else "Cluster")
        and any(
            r in ("*", resource.plural) and s in ("*", request.subresource) for r, s in patterns
        )
        and obj.metadata.name in (rule.get("resourceNames") or (obj.metadata.name,))
    )


def selects(scope: JSON, write: Write) -> bool:
    """Return whether both the namespace selector and the object selector match."""
    obj = write.objects[0]
    name = obj.metadata.namespace or write.request.namespace
    namespaces = write.server.store.tables[Namespace].objects
    namespace = obj if isinstance(obj, Namespace) else namespaces.get(name)
    if namespace is not None and not _selected(scope.get("namespaceSelector"), namespace):
        return False
    return any(_selected(scope.get("objectSelector"), obj) for obj in write.objects)


def _selected(selector: JSON | None, obj: Object) -> bool:
    try:
        parsed = label_selector_as_selector(convert(selector or {}, LabelSelector))
    except SelectorError:  # a real server would have rejected it, so err on the side of reporting
        return True
    return parsed.matches(obj.metadata.labels)
