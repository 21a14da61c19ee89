"""Run the mutating and validating webhooks that match a write.

See: k8s.io/apiserver ``pkg/admission/plugin/webhook``.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from kcm_lite.api.codec.serial import convert, decode, encode
from kcm_lite.api.codec.wire import read_object, wire_form, with_empty_lists
from kcm_lite.api.custom.versions import marked
from kcm_lite.api.errors import BadRequest, StatusError
from kcm_lite.api.golang import aggregate, quote
from kcm_lite.api.kinds.conversion import from_storage_version, to_storage_version
from kcm_lite.api.kinds.notices import skip, warn
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.auth.users import UserRequest
from kcm_lite.apiserver.plugins.chain import forbidden
from kcm_lite.apiserver.plugins.crdschema import as_document, crd_of
from kcm_lite.apiserver.plugins.matching import (
    JSON,
    Write,
    configured,
    fields_of,
    matching_version,
    selects,
    unless_conditions,
)
from kcm_lite.apiserver.registry import in_namespace
from kcm_lite.apiserver.requests.conversion import as_requested, to_version
from kcm_lite.apiserver.requests.fieldvalidation import preview
from kcm_lite.apiserver.requests.jsonpatch import JSONPatchError, edit_wire_form, json_patch
from kcm_lite.apiserver.requests.strategies import kind_strategy
from kcm_lite.apiserver.server import APIServer
from kcm_lite.serve.webhooks.client import CallError, Services, endpoint_of
from kcm_lite.serve.webhooks.exchange import Call, Progress, internal_error, review_version
from kcm_lite.serve.webhooks.review import Verdict, admission_request


class _Invocation(NamedTuple):
    """A webhook that matches a write, and the API version in which it gets the objects."""

    webhook: JSON
    api_version: str
    call: Call


@dataclass
class Admission:
    """The webhook admission of one request. ``new`` is None for a delete, ``old`` for a create.

    Attributes:
        request: The request as it arrived. Verbs change it before they pass it to plugins.
        exchange: The answers so far, or None if the request cannot wait for webhooks.
        report: Logs a webhook that is not called.
        log: Logs a failed call that the failure policy ignores.
        submitted: The new object as the client or the last webhook wrote it, once that is known.
    """

    server: APIServer
    services: Services
    request: Request
    exchange: Progress | None
    report: Callable[[str], None]
    log: Callable[[str], None]
    submitted: Any = None

    def mutate(
        self, new: Any, old: Object | None, readmit: Callable[[Any], Object] | None = None
    ) -> Any:
        """Call the mutating webhooks in order, and return the changed object.

        After a change, ``readmit`` runs the built-in plugins again, and each webhook with the
        policy ``IfNeeded`` is called once more if the object has changed since its first call.
        """
        reinvocable, outdated, original = set[str](), set[str](), new
        for repeated in (False, True):
            for description, webhook in self._webhooks("Mutating"):
                if repeated and description not in outdated:
                    continue
                if (invocation := self._match(description, webhook, new, old, repeated)) is None:
                    continue
                before, patch = new, self._verdict(invocation, mutating=True)
                if patch and not json_equal(new := self._patched(invocation, new, patch), before):
                    outdated |= reinvocable
                if webhook.get("reinvocationPolicy") == "IfNeeded":
                    reinvocable.add(description)
            if repeated or json_equal(before := new, original):
                break
            if readmit and not json_equal(new := readmit(new), before):
                outdated |= reinvocable
        return new

    def validate(self, new: Object | None, old: Object | None) -> None:
        """Call the validating webhooks concurrently, and raise the first rejection."""
        matches = (self._match(*each, new, old) for each in self._webhooks("Validating"))
        invocations = list(filter(None, matches))
        if self.exchange is not None:
            self.exchange.require([invocation.call for invocation in invocations])
        errors = []
        for invocation in invocations:
            try:
                self._verdict(invocation, mutating=False)
            except StatusError as error:  # the client still gets the warnings of the others
                errors.append(error)
        if errors:
            raise errors[0]

    def admit(self, new: Any, old: Object | None) -> Any:
        """Run both phases, for a request that does not pass through the admission plugins."""
        new = self.mutate(new, old)
        self.validate(new, old)
        return new

    def _webhooks(self, phase: str) -> Iterator[tuple[str, JSON]]:
        configurations = configured(self.server, self.request, f"{phase}WebhookConfiguration")
        for name, configuration in sorted(configurations.items()):
            for webhook in fields_of(configuration).get("webhooks", ()):
                owner = f"{configuration.KIND} {quote(name)}"
                yield f"the webhook {quote(webhook.get('name', ''))} of the {owner}", webhook

    def _match(
        self,
        description: str,
        webhook: JSON,
        new: Object | None,
        old: Object | None,
        repeated: bool = False,
    ) -> _Invocation | None:
        """Return how to call a webhook, or None if it does not apply or cannot be called."""
        operation = "CREATE" if old is None else "DELETE" if new is None else "UPDATE"
        write = Write(self.server, self.request, operation, tuple(filter(None, (new, old))))
        version = matching_version(webhook, "rules", write)
        if not version or not selects(webhook, write):
            return None
        endpoint = endpoint_of(webhook.get("clientConfig", {}), self.services)
        if endpoint is None or self.exchange is None:
            cause = f" for a write by {quote(self.request.agent)}" if endpoint else ""
            self._skip(f"{description}{cause}{unless_conditions(webhook)}")
            return None
        request = admission_request(write, version, self.exchange.dry_run)
        request["object"] = new and self._new_document(new, old, version)
        request["oldObject"] = old and self._document(old, version)
        if not self._conditions_hold(description, webhook, write, request):
            return None
        # If the stored object changes while the request waits, the webhook is called again.
        key = description, repeated, old and (old.metadata.uid, old.metadata.resource_version)
        review = f"admission.k8s.io/{review_version(webhook.get('admissionReviewVersions', ()))}"
        call = Call(key, endpoint, review, "AdmissionReview", request, webhook["timeoutSeconds"])
        return _Invocation(webhook, version, call)

    def _skip(self, webhook: str) -> None:
        self.report(message := f"kcm-lite did not call {webhook}")
        if isinstance(self.request, UserRequest):
            skip(message)

    def _conditions_hold(
        self, description: str, webhook: JSON, write: Write, request: JSON
    ) -> bool:
        if not (conditions := webhook.get("matchConditions")):
            return True
        from kcm_lite.api.custom.cel.admission import evaluate_conditions  # slow to import

        holds, errors, unsupported = evaluate_conditions(conditions, request)
        if holds and unsupported:
            self._skip(f"{description}: {unsupported}")
        elif holds and errors and webhook["failurePolicy"] != "Ignore":
            name = replace(write.objects[0].metadata, generate_name="")
            raise forbidden(self.request.type(metadata=name), aggregate(errors))
        return holds and not errors and not unsupported

    def _verdict(self, invocation: _Invocation, *, mutating: bool) -> list[JSON]:
        """Return the webhook's JSON patch, which may be empty.

        Raises:
            StatusError: The webhook denied the request, or failed with the policy ``Fail``.
        """
        assert self.exchange is not None
        name, call = invocation.webhook["name"], invocation.call
        try:
            verdict = self.exchange.response(call, Verdict)
            if call.api_version.endswith("/v1"):
                verdict.check_patch(mutating=mutating)
            for warning in filter(None, verdict.warnings or ()):
                warn(warning)
            if not verdict.allowed:
                raise verdict.denial(name)
            return verdict.operations() if mutating else []
        except CallError as error:
            problem = f"failed calling webhook {quote(name)}: {error.context}: {error}"
        if invocation.webhook["failurePolicy"] != "Ignore":
            raise internal_error(problem)
        self.log(problem)
        return []

    def _document(self, obj: Object, version: str) -> dict[str, Any]:
        """Return an object as a webhook for an API version receives it."""
        if type(obj) is not self.request.type:
            return wire_form(obj)
        if self.request._convert:
            obj = marked(to_version(self.request, obj, version), obj.API_VERSION)
        return from_storage_version(resource_of(obj), version, wire_form(obj))

    def _new_document(self, new: Object, old: Object | None, version: str) -> JSON:
        """Return the new object, which keeps its empty lists until it is stored."""
        request = self.request
        if self.submitted is None:
            if request.patch_type == "apply":
                self.submitted = request.body
            elif request.patch_type and old is not None:
                self.submitted = preview(old, request.patch_type, request.body)
            else:
                self.submitted = request._manifest or encode(new)
        document: JSON = with_empty_lists(self._document(new, version), self.submitted)
        return document

    def _patched(self, invocation: _Invocation, obj: Object | None, patch: list[JSON]) -> Object:
        """Apply a webhook's patch, and set the defaults of any fields that it added."""
        if obj is None:
            name = quote(invocation.webhook["name"])
            what = "attempted to modify the object, which is not supported for this operation"
            raise internal_error(f"admission webhook {name} {what}")
        resource, version = resource_of(self.request.type), invocation.api_version
        crd, sent = crd_of(self.server, obj), invocation.call.request["object"]
        try:
            if not isinstance(document := json_patch(sent, patch), Mapping):
                raise JSONPatchError("the patched document is not an object")
            self.submitted = document
            if type(obj) is not resource.type:
                return decode(document, type(obj))
            before, after = (to_storage_version(resource, version, x) for x in (sent, document))
            if not self.request._convert:  # an older version may lack fields of an unchanged part
                after = edit_wire_form(obj, lambda wire: _keep_unchanged(wire, before, after))
            if crd:  # a registered class, which is decoded after validation
                new = convert(after, crd.type)
            else:
                new = read_object(after, type(obj), "Ignore", version)[0]
        except (JSONPatchError, BadRequest) as error:
            raise internal_error(str(error)) from None
        if self.request._convert:
            new = as_requested(self.request, marked(new, version))
        new = in_namespace(resource, obj.metadata.namespace, new)
        # These were checked before admission, so a webhook must not change them.
        kept = {field: getattr(obj.metadata, field) for field in _SYSTEM_FIELDS}
        new = replace(new, metadata=replace(new.metadata, **kept))
        if crd:
            return as_document(type(obj), crd, new)
        defaulted: Object = kind_strategy(self.request).default(new)
        return defaulted


_SYSTEM_FIELDS = ("uid", "resource_version", "generation", "creation_timestamp")


def _keep_unchanged(original: JSON, before: JSON, after: JSON) -> JSON:
    return {
        key: original.get(key, value) if json_equal(before.get(key), value) else value
        for key, value in after.items()
    }
