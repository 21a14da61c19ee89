"""What the API server does only for external clients: warnings, logs and safeguards.

The built-in controllers need none of this, so they call ``APIServer.handle`` directly.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Event, Node, Pod
from kcm_lite.api.errors import BadRequest, Forbidden, Invalid, NotFound
from kcm_lite.api.kinds.warnings import warnings_for
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.validation.builtin.events import validate_strictly
from kcm_lite.apiserver.plugins.chain import CREATE, PODS, WRITE, enable
from kcm_lite.apiserver.registry import Plugin, Registry, invalid
from kcm_lite.apiserver.requests.fieldvalidation import (
    current_object,
    patch_error,
    validate_fields,
)
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import Sink

ORPHANED_PODS = (
    "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background"
    " to remove them or set propagationPolicy=Orphan to suppress this warning"
)


_WRITES = "create", "update", "patch"


class Response(NamedTuple):
    """The result of a request, whether it created an object, and warnings for the client."""

    result: Any
    created: bool = False
    warnings: Sequence[str] = ()


def respond(server: APIServer, request: Request) -> Response:
    """Handle a request as `execute` does, and also warn about valid but doubtful content."""
    old = None
    if request.verb in _WRITES:
        old = current_object(server.store.tables[request.type], request)
    response = execute(server, request)
    return response._replace(warnings=[*response.warnings, *_advice(request, response.result, old)])


def execute(server: APIServer, request: Request) -> Response:
    """Handle a request, and warn only about unknown fields.

    The result of a deletecollection is a list, and that of a log a string.
    """
    if request.subresource == "log":
        return Response(_pod_log(server, request))
    if request.verb in _WRITES:
        return _write(server, request)
    if request.verb == "deletecollection":
        # As upstream, the client gets the objects as they were before the deletion.
        listed = server.handle(replace(request, verb="list", options=None, dry_run=False))
        server.handle(request)
        return Response(listed)
    return Response(server.handle(request))


def _write(server: APIServer, request: Request) -> Response:
    old = current_object(server.store.tables[request.type], request)
    unknown: list[str] = []
    if request.patch_type == "apply":
        if old is None and not request.subresource:
            require_name(request.body, request.name)
    elif request.verb == "patch":
        unknown = validate_fields(replace(request, field_validation="Warn"), old)
        if unknown:
            request = replace(request, _has_unknown_fields=True)
    try:
        result = server.handle(request)
    except Invalid as error:
        if old is None or request.verb != "patch":
            raise
        raise patch_error(old, request.patch_type, request.body, error) from None
    if request.field_validation != "Warn":
        unknown = []
    elif request.patch_type in ("", "apply"):
        unknown = validate_fields(request, old)
    return Response(result, old is None or request.verb == "create", unknown)


def require_name(body: Any, name_in_url: str) -> None:
    """Raise `BadRequest` if a body has no ``metadata.name``."""
    if not value_at(body, "metadata.name"):
        about = f"the name of the object ({name_in_url} based on URL)"
        raise BadRequest(f"{about} was undeterminable: name must be provided")


def _advice(request: Request, result: Any, old: Object | None) -> list[str]:
    if request.verb == "delete" and request.type is Job:
        policy = request.options.propagation_policy if request.options else None
        return [ORPHANED_PODS] if policy is None else []
    if request.verb not in _WRITES:
        return []
    if not request.subresource:
        return list(warnings_for(result, old))
    if request.subresource == "ephemeralcontainers" and result.spec.node_name:
        return ["kcm-lite stores ephemeral containers, but its kubelets do not start them"]
    return []


def _check_event(reg: Registry, request: Request, event: Object, old: Object | None) -> Object:
    """Apply the rules of events.k8s.io. They are not in the strategy, which controllers share."""
    assert isinstance(event, Event) and isinstance(old, Event | None)
    if request.api_version == "events.k8s.io/v1" and (causes := validate_strictly(event, old)):
        raise invalid(Event, event.metadata.name, causes)
    return event


STRICT_EVENTS = Plugin("StrictEvents", WRITE, frozenset({Event}), admit=_check_event)


def _pod_log(server: APIServer, request: Request) -> str:
    name = request.name
    node = server.get(Pod, request.namespace, name).spec.node_name
    if not node:
        return ""
    if node not in server.store.tables[Node].objects:
        raise NotFound(f'pods "{node}" not found')  # sic
    return f"{name} is simulated: it runs no program, so there is no output.\n"


# ---- safeguards


def limit_pods(server: APIServer, limit: int) -> None:
    """Reject new pods while the server holds ``limit`` pods."""

    def check(reg: Registry, request: Request, pod: Object, old: Object | None) -> None:
        if len(reg.store.tables[Pod].objects) >= limit:
            why = f"kcm-lite serve holds at most {limit:,} pods; scale down or delete a workload"
            raise Forbidden(f'pods "{pod.metadata.name}" is forbidden: {why}')

    enable(server.registry, Plugin("PodLimit", CREATE, PODS, check=check))


def isolate_watchers(server: APIServer, report: Callable[[Exception, str], object]) -> None:
    """Report exceptions in the current watchers, so that the others still get the event."""

    def notify(sink: Sink, event: WatchEvent) -> None:
        try:
            sink(event)
        except Exception as error:
            report(error, f"a handler of {event.object.KIND} events")

    for table in server.store.tables.values():
        for watcher in table.watchers:
            watcher.sink = partial(notify, watcher.sink)
