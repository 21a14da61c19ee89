"""Pass an API server's requests to its webhooks."""

import random
from collections.abc import Callable, Sequence
from functools import partial, reduce
from typing import Any

from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import Namespace
from kcm_lite.api.custom.versions import version_of
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import DeleteOptions, Object, ObjectMeta, OpenObject, object_key, replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.deletion import begin, check_options, check_preconditions
from kcm_lite.apiserver.extensions import AGENT, DEFINITIONS
from kcm_lite.apiserver.plugins.chain import WRITE, enable
from kcm_lite.apiserver.plugins.matching import PHASES, TYPES
from kcm_lite.apiserver.registry import Plugin, Registry, chain, key_of
from kcm_lite.apiserver.requests.conversion import (
    all_as_requested,
    as_requested,
    requested_version,
    to_storage,
)
from kcm_lite.apiserver.requests.strategies import kind_strategy
from kcm_lite.apiserver.server import APIServer, route
from kcm_lite.apiserver.store import listing
from kcm_lite.apiserver.subresources import scale_of, with_replicas
from kcm_lite.serve.webhooks.admission import Admission
from kcm_lite.serve.webhooks.client import Services, WebhookClient
from kcm_lite.serve.webhooks.conversion import converter_of
from kcm_lite.serve.webhooks.exchange import Exchange, Progress, Suspended
from kcm_lite.sim.faults.wire import Answer

_WITH_PLUGINS = frozenset({"", "status", "approval"})
"""The subresources for which the verbs run admission plugins. Scaling counts as an update."""


class Eviction(OpenObject, frozen=True):
    """The body of a request to the eviction subresource."""

    API_VERSION = "policy/v1"


class Webhooks:
    """Adds webhooks to an API server.

    Only a `suspendable` handler can wait for a webhook. The simulated kubelets, the scheduler and
    the initial manifests call the server directly, so their webhooks are skipped checks.

    Args:
        server: The API server, whose ``handle`` method is wrapped.
        services: The Services whose webhooks can be called.
        report: Logs a webhook that is not called.
        log: Logs a failed call that the failure policy ignores.

    Attributes:
        finished_namespaces: The UIDs of the namespaces that finished tests have deleted. Their
            skipped webhooks are not logged, because the next test would be blamed for them.
        converter: Returns the conversion webhook of a kind, if it has one.
    """

    def __init__(
        self,
        server: APIServer,
        services: Services,
        report: Callable[[str], None],
        log: Callable[[str], None],
    ) -> None:
        self._server, self._services, self._report, self._log = server, services, report, log
        self.client = WebhookClient()
        self.finished_namespaces: set[str] = set()
        self.converter = partial(converter_of, server.store, services)
        self._progress: Progress | None = None
        self._admission: Admission | None = None
        kinds = *(TYPES[f"{phase}WebhookConfiguration"] for phase in PHASES), DEFINITIONS.type
        self._tables = [server.store.tables[kind] for kind in kinds]
        self._next = server.handle
        server.handle = self._handle  # type: ignore[method-assign]
        webhooks = partial(Plugin, verbs=WRITE, subresources=_WITH_PLUGINS)
        enable(server.registry, webhooks("MutatingAdmissionWebhook", admit=self._admit))
        enable(server.registry, webhooks("ValidatingAdmissionWebhook", check=self._check))

    def may_apply(self, request: Request) -> bool:
        """Whether a request could need a webhook. `in_version` converts what is only read."""
        if request.verb in ("get", "list"):
            return request.subresource == "scale" and self.converter(request.type) is not None
        mutating, validating, definitions = self._tables  # this runs for every write
        return bool(
            mutating.objects
            or validating.objects
            or (definitions.objects and self.converter(request.type))
        )

    def suspendable(self, handler: Answer, request: Request) -> Answer:
        """Wrap the handler that passes a new request to the server.

        When the returned function raises `Suspended`, send the calls and run it again.
        """
        seed = self._server.registry.rng.getrandbits(64)
        progress = Progress(self.client, seed, dry_run=request.dry_run)

        def attempt(request: Request) -> Any:
            self._progress = progress
            try:
                return handler(self._converting(request, progress))
            finally:
                self._progress = None

        return attempt

    async def in_version(
        self, kind: type[Object], objects: Sequence[Object], api_version: str
    ) -> Sequence[Object]:
        """Convert stored objects for a response, if their kind has a conversion webhook."""
        if (converter := self.converter(kind)) is None:
            return objects
        call = partial(converter.convert, Exchange(self.client))
        request = Request(verb="list", type=kind, api_version=api_version, _convert=call)
        try:
            return all_as_requested(request, objects)
        except Suspended as suspended:
            await suspended.send()
        return all_as_requested(request, objects)

    def _converting(self, request: Request, progress: Progress | None) -> Request:
        """Give a request the conversion webhook of its kind, if there is one to call."""
        converter = self.converter(request.type)
        if converter is None or converter.endpoint is None:
            return request
        return replace(request, _convert=partial(converter.convert, progress))

    def _handle(self, request: Request) -> Any:
        progress, outer = self._progress, self._admission
        if outer is None and progress is None and not self.may_apply(request):
            return self._next(request)
        reg, request = self._server.registry, self._converting(request, progress)
        namespace = reg.store.tables[Namespace].objects.get(request.namespace or request.name)
        is_cleanup = namespace and namespace.metadata.uid in self.finished_namespaces
        report = (lambda message: None) if is_cleanup else self._report
        admission = Admission(self._server, self._services, request, progress, report, self._log)
        # A watcher's nested request cannot wait, because the outer one has been stored.
        self._progress, self._admission, rng = None, admission, reg.rng
        if progress and request.verb != "deletecollection":
            reg.rng = random.Random(progress.seed)
        try:
            return self._serve(admission)
        finally:
            self._progress, self._admission, reg.rng = progress, outer, rng

    def _serve(self, admission: Admission) -> Any:
        """Admit the requests that admission plugins do not see, and handle the request."""
        request = admission.request
        route(request.type, request.verb, request.subresource)
        if request.verb == "deletecollection":
            return self._delete_collection(admission)
        key = key_of(request.namespace, request.name)
        old = self._server.store.tables[request.type].objects.get(key)
        if request.verb == "delete" and old is not None:
            self._admit_delete(admission, old)
        elif request.subresource == "finalize" and old is not None:
            request = replace(request, body=admission.admit(request.body, old))
        elif request.subresource == "binding":
            request = replace(request, body=admission.admit(request.body, None))
        elif request.subresource == "eviction":
            request = replace(request, options=_admit_eviction(admission))
        elif request._convert and admission.exchange is None and old is not None:
            self._report_unconverted(request, old)
        return self._next(request)

    def _report_unconverted(self, request: Request, old: Object) -> None:
        converter = self.converter(request.type)
        if converter and self.may_apply(request) and version_of(old) != requested_version(request):
            self._report(converter.skipped())

    def _admit_delete(self, admission: Admission, old: Object) -> None:
        request = admission.request
        check_options(options := request.options or DeleteOptions())
        old = as_requested(request, old)
        if request.type is not Namespace:
            check_preconditions(old, options.preconditions)
        _, _, is_pending = begin(self._server.registry, STRATEGIES[request.type], old, options)
        if not is_pending and request.agent != AGENT:  # the server's own cleanup is exempt
            admission.admit(None, old)

    def _delete_collection(self, admission: Admission) -> tuple[Object, ...]:
        """Admit and delete one object after another, and stop at the first rejection."""
        request, table = admission.request, self._server.store.tables[admission.request.type]
        deletions = admission.exchange.deletions if admission.exchange else {}
        if request.dry_run not in deletions:
            if request._convert:  # upstream reads every object before it applies the selectors
                all_as_requested(request, listing(table, request.namespace))
            listed = self._next(replace(request, verb="list")).items
            if not listed:
                return tuple(self._next(request))
            deletions[request.dry_run] = list(reversed(listed)), []
        remaining, deleted = deletions[request.dry_run]
        while remaining:
            if (old := table.objects.get(object_key(remaining[-1]))) is not None:
                self._admit_delete(admission, old)
                namespace, name = old.metadata.namespace, old.metadata.name
                single = replace(request, verb="delete", namespace=namespace, name=name)
                deleted.append(self._next(single))
            remaining.pop()
        return tuple(deleted)

    def _admit(self, reg: Registry, request: Request, new: Object, old: Object | None) -> Object:
        if (admission := self._admission) is None:
            return new
        if request.subresource == "scale":
            before, current = (scale_of(obj, request.api_version) for obj in (old, new))
            replicas = admission.mutate(current, before).spec.replicas
            scaled: Object = with_replicas(new, replicas, request.api_version)
            return scaled

        def readmit(obj: Object) -> Object:
            part = request.subresource if request.subresource in _WITH_PLUGINS else ""
            plugins = chain(reg, "update" if old else "create", request.type, part)[0]
            earlier = plugins[: plugins.index(self._admit)]
            again = replace(request, patch_type="")  # applying it again would undo the webhooks
            return reduce(lambda obj, plugin: plugin(reg, again, obj, old), earlier, obj)

        mutated: Object = admission.mutate(new, old, readmit)
        return mutated

    def _check(self, reg: Registry, request: Request, new: Object, old: Object | None) -> None:
        if self._admission is None:
            return
        if request.subresource == "scale":
            new, old = (scale_of(obj, request.api_version) for obj in (new, old))
        self._admission.validate(new, old)
        if old is None and request._convert:
            # Wait for the conversion now, because a quota would be charged for every attempt.
            to_storage(request, kind_strategy(request).default(new))


def _admit_eviction(admission: Admission) -> DeleteOptions:
    """Admit an eviction, and return its options as the webhooks left them."""
    request = admission.request
    options = to_wire(request.options or DeleteOptions())
    eviction = Eviction(
        metadata=ObjectMeta(namespace=request.namespace, name=request.name),
        extra={"deleteOptions": options} if options else {},
    )
    return convert(admission.admit(eviction, None).extra.get("deleteOptions") or {}, DeleteOptions)
