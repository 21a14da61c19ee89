"""Find the checks that apply to a request but are not run, such as webhooks and policies.

See: k8s.io/apiserver ``pkg/admission/plugin/webhook/predicates`` and ``policy/matching``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any, NamedTuple

from kcm_lite.api._codec.fieldtable import normalize, type_of
from kcm_lite.api._codec.serial import convert
from kcm_lite.api._custom.definition import skipped_checks
from kcm_lite.api._custom.versions import in_version
from kcm_lite.api._kinds.lookup import untyped
from kcm_lite.api._objects.memo import by_identity
from kcm_lite.api.core import Namespace
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import LabelSelector, Object, OpenObject
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.apiserver._plugins.chain import WRITE, enable
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.registry import Plugin, Registry, key_of
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import listing

JSON = Mapping[str, Any]

_VERSION = "admissionregistration.k8s.io/v1"
_PHASES = ("Mutating", "Validating")
_TYPES = {
    phase + kind: untyped(_VERSION, phase + kind)
    for phase in _PHASES
    for kind in ("WebhookConfiguration", "AdmissionPolicy", "AdmissionPolicyBinding")
}


class _Write(NamedTuple):
    """A request as admission sees it. ``objects`` has the new object, the old one, or both."""

    server: APIServer
    request: Request
    operation: str
    objects: tuple[Object, ...]


def report_skipped_admission(server: APIServer, report: Callable[[str], None]) -> None:
    """Report what applies to each create and update, including those of the controllers."""

    def notice(phase: str, reg: Registry, request: Request, new: Object, old: Object | None) -> Any:
        operation, objects = ("CREATE", (new,)) if old is None else ("UPDATE", (new, old))
        if not request.subresource:
            for message in _skipped(phase, _Write(server, request, operation, objects)):
                report(message)
        return new

    enable(
        server.registry,
        Plugin("MutatingAdmissionWebhook", WRITE, admit=partial(notice, "Mutating")),
        Plugin("ValidatingAdmissionWebhook", WRITE, check=partial(notice, "Validating")),
    )


def skipped_outside_admission(server: APIServer, request: Request) -> Iterator[str]:
    """Yield what applies to a delete or a subresource, which admission plugins do not see."""
    table = server.store.tables[request.type]
    if request.verb == "deletecollection":
        found = listing(table, request.namespace, request.label_selector, request.field_selector)
    elif request.verb == "delete" or (request.subresource and request.verb != "get"):
        stored = table.objects.get(key_of(request.namespace, request.name))
        found = [] if stored is None else [stored]
    else:
        return
    operation = {"patch": "UPDATE", "deletecollection": "DELETE"}.get(request.verb, request.verb)
    for obj in found:
        for phase in _PHASES:
            yield from _skipped(phase, _Write(server, request, operation.upper(), (obj,)))


def skipped_conversion(server: APIServer, resource: Resource, api_version: str) -> Iterator[str]:
    """Yield a message if a webhook converts the stored objects to an API version."""
    if api_version in ("", resource.api_version):
        return
    crd = server.store.tables[DEFINITIONS.type].objects.get(name := resource.group_resource)
    conversion = crd.extra["spec"].get("conversion") if isinstance(crd, OpenObject) else None
    if conversion and conversion.get("strategy") == "Webhook":
        yield f"kcm-lite did not call the conversion webhook of the CRD {quote(name)}"


def _skipped(phase: str, write: _Write) -> Iterator[str]:
    if write.request.type.API_VERSION == _VERSION:  # exempt, so that they can always be repaired
        return
    resource = resource_of(write.request.type)
    if resource.schema and phase == "Validating" and write.operation != "DELETE":
        yield from skipped_checks(in_version(resource, write.request.api_version).schema)
    webhooks, policies, bindings = (
        write.server.store.tables[_TYPES[phase + kind]].objects
        for kind in ("WebhookConfiguration", "AdmissionPolicy", "AdmissionPolicyBinding")
    )
    for name, configuration in webhooks.items():
        for hook in _fields(configuration).get("webhooks", ()):
            if _any_rule(hook, "rules", write) and _selects(hook, write):
                which = f"{quote(hook.get('name', ''))} of the {configuration.KIND} {quote(name)}"
                yield f"kcm-lite did not call the webhook {which}{_conditions(hook)}"
    for binding in bindings.values():
        bound = _fields(binding).get("spec", {})
        if (policy := policies.get(name := bound.get("policyName", ""))) is None:
            continue
        spec = _fields(policy).get("spec", {})
        scopes = spec.get("matchConstraints", {}), bound.get("matchResources", {})
        if all(_matches(scope, write) for scope in scopes):
            yield f"kcm-lite did not evaluate the {policy.KIND} {quote(name)}{_conditions(spec)}"


@by_identity
def _fields(obj: Object) -> JSON:
    assert isinstance(obj, OpenObject)
    fields: JSON = normalize(obj.extra, type_of(obj.API_VERSION, obj.KIND))
    return fields


def _conditions(spec: JSON) -> str:
    return ", which applies if its matchConditions hold" if spec.get("matchConditions") else ""


def _matches(scope: JSON, write: _Write) -> bool:
    """Return whether the MatchResources of a policy or a binding include a write."""
    included = not scope.get("resourceRules") or _any_rule(scope, "resourceRules", write)
    excluded = _any_rule(scope, "excludeResourceRules", write)
    return included and not excluded and _selects(scope, write)


def _any_rule(scope: JSON, field: str, write: _Write) -> bool:
    exact = scope.get("matchPolicy") == "Exact"
    return any(_rule_matches(rule, write, exact) for rule in scope.get(field, ()))


def _rule_matches(rule: JSON, write: _Write, exact: bool) -> bool:
    server, request, operation, (obj, *_) = write
    resource = resource_of(request.type)

    def lists(field: str, value: str) -> bool:
        return not {"*", value}.isdisjoint(rule.get(field, ()))

    def lists_version(api_version: str) -> bool:
        group, _, version = api_version.rpartition("/")
        return lists("apiGroups", group) and lists("apiVersions", version)

    patterns = (text.partition("/")[::2] for text in rule.get("resources", ()))
    if not (
        lists("operations", operation)
        and rule.get("scope", "*") in ("*", "Namespaced" if resource.namespaced else "Cluster")
        and any(
            r in ("*", resource.plural) and s in ("*", request.subresource) for r, s in patterns
        )
        and obj.metadata.name in (rule.get("resourceNames") or (obj.metadata.name,))
    ):
        return False
    if lists_version(request.api_version or resource.api_version):
        return True
    return not exact and any(
        lists_version(entry.api_version)
        for entry in server.kinds.entries()
        if entry.plural == resource.plural
        and server.kinds.find(entry.api_version, entry.kind) is resource
    )


def _selects(scope: JSON, write: _Write) -> bool:
    """Return whether both the namespace selector and the object selector match."""
    obj = write.objects[0]
    namespaces = write.server.store.tables[Namespace].objects
    namespace = obj if isinstance(obj, Namespace) else namespaces.get(obj.metadata.namespace)
    if namespace is not None and not _selected(scope.get("namespaceSelector"), namespace):
        return False
    return any(_selected(scope.get("objectSelector"), obj) for obj in write.objects)


def _selected(selector: JSON | None, obj: Object) -> bool:
    try:
        parsed = label_selector_as_selector(convert(selector or {}, LabelSelector))
    except SelectorError:  # a real server would have rejected it, so err on the side of reporting
        return True
    return parsed.matches(obj.metadata.labels)
