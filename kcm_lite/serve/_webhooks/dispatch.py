"""Pass an API server's requests to its webhooks."""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from functools import reduce
from typing import Any

from kcm_lite.api._codec.serial import convert, to_wire
from kcm_lite.api._custom.versions import version_of
from kcm_lite.api._kinds.strategy import STRATEGIES
from kcm_lite.api.core import Namespace
from kcm_lite.api.meta import DeleteOptions, Object, ObjectMeta, OpenObject, object_key, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.apiserver._plugins.chain import WRITE, enable
from kcm_lite.apiserver._plugins.matching import PHASES, TYPES
from kcm_lite.apiserver.deletion import begin, check_preconditions
from kcm_lite.apiserver.extensions import AGENT, DEFINITIONS
from kcm_lite.apiserver.registry import Plugin, Registry, chain, key_of
from kcm_lite.apiserver.server import APIServer, route
from kcm_lite.apiserver.subresources import scale_of, with_replicas
from kcm_lite.serve._webhooks.admission import Admission
from kcm_lite.serve._webhooks.client import Services, WebhookClient
from kcm_lite.serve._webhooks.conversion import Converter, converter_of, serve_converted
from kcm_lite.serve._webhooks.exchange import Exchange, Suspended

_WITH_PLUGINS = frozenset({"", "status", "approval"})
"""The subresources for which the verbs run admission plugins. Scaling counts as an update."""


class Eviction(OpenObject, frozen=True):
    """The body of a request to the eviction subresource."""

    API_VERSION = "policy/v1"


class Progress(Exchange):
    """What a request keeps between its attempts.

    Attributes:
        seed: Gives every attempt the same generated name and UID.
        deletions: The objects that a deletecollection has yet to delete, and those it has deleted.
    """

    def __init__(self, request: Request, seed: int) -> None:
        super().__init__()
        self.seed = seed
        self.dry_run = request.dry_run  # --skipped-checks=error adds a dry run of its own
        self.deletions: dict[bool, tuple[list[Object], list[Object]]] = {}


class Webhooks:
    """Adds webhooks to an API server.

    Only a request that `attempt` runs can wait for a webhook. The simulated kubelets, the scheduler
    and the initial manifests call the server directly, so their webhooks are skipped checks.

    Args:
        server: The API server, whose ``handle`` method is wrapped.
        services: The Services whose webhooks can be called.
        report: Logs a webhook that is not called.
        log: Logs a failed call that the failure policy ignores.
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
        self._progress: Progress | None = None
        self._admission: Admission | None = None
        kinds = *(TYPES[f"{phase}WebhookConfiguration"] for phase in PHASES), DEFINITIONS.type
        self._tables = [server.store.tables[kind] for kind in kinds]
        self._next = server.handle
        server.handle = self._handle  # type: ignore[method-assign]
        enable(
            server.registry,
            Plugin(
                "MutatingAdmissionWebhook", WRITE, subresources=_WITH_PLUGINS, admit=self._admit
            ),
            Plugin(
                "ValidatingAdmissionWebhook", WRITE, subresources=_WITH_PLUGINS, check=self._check
            ),
        )

    def converter(self, kind: type[Object]) -> Converter | None:
        """Return the conversion webhook of a kind, if it has one."""
        if (resource := BY_TYPE.get(kind)) is None:
            return None
        return converter_of(self._server.store, resource, self._services)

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

    def begin(self, request: Request) -> Progress:
        """Return the state for the attempts of a new request."""
        return Progress(request, self._server.registry.rng.getrandbits(64))

    def attempt(
        self, progress: Progress, handler: Callable[[Request], Any], request: Request
    ) -> Any:
        """Run a handler that passes a request to the server.

        Raises:
            Suspended: Run it again after the calls have been sent.
        """
        self._progress = progress
        try:
            return handler(request)
        finally:
            self._progress = None

    async def in_version(
        self, converter: Converter, objects: Sequence[Object], api_version: str
    ) -> list[Object]:
        """Convert stored objects for a response."""
        exchange = Exchange()
        try:
            return converter.convert(exchange, objects, api_version)
        except Suspended as suspended:
            await exchange.send(self.client, suspended.calls)
        return converter.convert(exchange, objects, api_version)

    def _handle(self, request: Request) -> Any:
        progress, outer = self._progress, self._admission
        if outer is None and progress is None and not self.may_apply(request):
            return self._next(request)
        reg, converter = self._server.registry, self.converter(request.type)
        if converter and not converter.endpoint:
            converter = None
        dry_run = progress.dry_run if progress else request.dry_run
        admission = Admission(
            self._server,
            self._services,
            request,
            converter,
            progress,
            dry_run,
            self._report,
            self._log,
        )
        # A watcher's nested request cannot wait, because the outer one has been stored.
        self._progress, self._admission, rng = None, admission, reg.rng
        if progress and request.verb != "deletecollection":
            reg.rng = random.Random(progress.seed)
        try:
            return self._serve(admission, progress)
        finally:
            self._progress, self._admission, reg.rng = progress, outer, rng

    def _serve(self, admission: Admission, progress: Progress | None) -> Any:
        """Admit the requests that admission plugins do not see, and handle the request."""
        request = admission.request
        route(request.type, request.verb, request.subresource)
        if request.verb == "deletecollection":
            return self._delete_collection(admission, progress.deletions if progress else {})
        old = self._stored(request.type, key_of(request.namespace, request.name))
        if request.verb == "delete" and old is not None:
            self._admit_delete(admission, old)
        elif request.subresource == "finalize" and old is not None:
            request = replace(request, body=admission.admit(request.body, old))
        elif request.subresource == "binding":
            request = replace(request, body=admission.admit(request.body, None))
        elif request.subresource == "eviction":
            request = replace(request, options=_admit_eviction(admission))
        elif admission.converter and request.verb != "delete" and self.may_apply(request):
            version = request.api_version or admission.converter.storage_version
            if progress is None and old is not None and version_of(old) != version:
                self._report(admission.converter.skipped())
            return serve_converted(self._server.registry, admission.converter, progress, request)
        return self._next(request)

    def _stored(self, kind: type[Object], key: str) -> Object | None:
        return self._server.store.tables[kind].objects.get(key)

    def _admit_delete(self, admission: Admission, old: Object) -> None:
        request = admission.request
        options = request.options or DeleteOptions()
        if request.type is not Namespace:
            check_preconditions(old, options.preconditions)
        _, _, is_pending = begin(self._server.registry, STRATEGIES[request.type], old, options)
        if not is_pending and request.agent != AGENT:  # the server's own cleanup is exempt
            admission.admit(None, old)

    def _delete_collection(
        self, admission: Admission, deletions: dict[bool, tuple[list[Object], list[Object]]]
    ) -> tuple[Object, ...]:
        """Admit and delete one object after another, and stop at the first rejection."""
        request = admission.request
        if request.dry_run not in deletions:
            listed = self._next(replace(request, verb="list")).items
            if not listed:
                return tuple(self._next(request))
            deletions[request.dry_run] = list(reversed(listed)), []
        remaining, deleted = deletions[request.dry_run]
        while remaining:
            if (old := self._stored(request.type, object_key(remaining[-1]))) is not None:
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
            return reduce(lambda obj, plugin: plugin(reg, request, obj, old), earlier, obj)

        mutated: Object = admission.mutate(new, old, readmit)
        return mutated

    def _check(self, reg: Registry, request: Request, new: Object, old: Object | None) -> None:
        if self._admission is None:
            return
        if request.subresource == "scale":
            new, old = (scale_of(obj, request.api_version) for obj in (new, old))
        self._admission.validate(new, old)


def _admit_eviction(admission: Admission) -> DeleteOptions:
    """Admit an eviction, and return its options as the webhooks left them."""
    request = admission.request
    options = to_wire(request.options or DeleteOptions())
    eviction = Eviction(
        metadata=ObjectMeta(namespace=request.namespace, name=request.name),
        extra={"deleteOptions": options} if options else {},
    )
    return convert(admission.admit(eviction, None).extra.get("deleteOptions") or {}, DeleteOptions)
