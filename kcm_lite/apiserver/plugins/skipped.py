"""Find the admission policies and CRD rules that apply to a request but are not run."""

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any

from kcm_lite.api.custom.definition import skipped_checks
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.plugins.chain import WRITE, enable
from kcm_lite.apiserver.plugins.matching import (
    PHASES,
    Write,
    configured,
    fields_of,
    matching_version,
    selects,
    unless_conditions,
)
from kcm_lite.apiserver.registry import Plugin, Registry, key_of
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import listing


def report_skipped_admission(server: APIServer, report: Callable[[str], None]) -> None:
    """Report what applies to each create and update, including those of the controllers."""

    def notice(phase: str, reg: Registry, request: Request, new: Object, old: Object | None) -> Any:
        operation, objects = ("CREATE", (new,)) if old is None else ("UPDATE", (new, old))
        if not request.subresource:
            for message in _skipped(phase, Write(server, request, operation, objects)):
                report(message)
        return new

    enable(
        server.registry,
        Plugin("MutatingAdmissionPolicy", WRITE, admit=partial(notice, "Mutating")),
        Plugin("ValidatingAdmissionPolicy", WRITE, check=partial(notice, "Validating")),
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
        for phase in PHASES:
            yield from _skipped(phase, Write(server, request, operation.upper(), (obj,)))


def _skipped(phase: str, write: Write) -> Iterator[str]:
    server, request, *_ = write
    resource = resource_of(request.type)
    if resource.schema and phase == "Validating" and write.operation != "DELETE":
        yield from skipped_checks(in_version(resource, request.api_version).schema)
    for binding in configured(server, request, f"{phase}AdmissionPolicyBinding").values():
        bound = fields_of(binding).get("spec", {})
        name = bound.get("policyName", "")
        if (policy := configured(server, request, f"{phase}AdmissionPolicy").get(name)) is None:
            continue
        spec = fields_of(policy).get("spec", {})
        scopes = spec.get("matchConstraints", {}), bound.get("matchResources", {})
        if all(_matches(scope, write) for scope in scopes):
            what = f"{policy.KIND} {quote(name)}{unless_conditions(spec)}"
            yield f"kcm-lite did not evaluate the {what}"


def _matches(scope: Mapping[str, Any], write: Write) -> bool:
    """Return whether the MatchResources of a policy or a binding include a write."""
    included = not scope.get("resourceRules") or matching_version(scope, "resourceRules", write)
    excluded = matching_version(scope, "excludeResourceRules", write)
    return bool(included) and not excluded and selects(scope, write)
