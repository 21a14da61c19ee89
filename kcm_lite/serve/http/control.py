"""The routes under ``/kcm-lite/``, through which the pytest plugin controls a served cluster.

They act on the cluster directly, so injected faults do not affect them.
"""

import asyncio
import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

from aiohttp import web

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.errors import BadRequest, Conflict, Forbidden, NotFound
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.services import ServiceAccount
from kcm_lite.apiserver.auth.users import MASTERS, User
from kcm_lite.apiserver.requests.rest import UnknownPath
from kcm_lite.eventloop import entered
from kcm_lite.serve.cluster.live import Live
from kcm_lite.serve.cluster.notices import Notices
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.plans import entry_of, read_plan, unfired
from kcm_lite.sim.faults.target import matching_pods
from kcm_lite.sim.faults.types import Fault, Window
from kcm_lite.sim.input.check import BadInput, Check, Problem, anything, integer, record, string
from kcm_lite.sim.input.durations import duration

CONTROL_PREFIX = "/kcm-lite/"


async def handle_control(
    request: web.Request, user: User, live: Live, cluster: Cluster | None, denied: Notices
) -> Any:
    """Handle a request to a control route, and return the body of the response.

    Raises:
        StatusError: The user is not the administrator, or the request is invalid.
    """
    if MASTERS not in user.groups:  # a role may grant every non-resource URL
        raise Forbidden(f"only the administrator can use {CONTROL_PREFIX}")
    route = request.method, request.path.removeprefix(CONTROL_PREFIX)
    if route == ("GET", "denied"):
        return denied.messages()
    if cluster is None:
        raise UnknownPath
    action: Callable[..., Any]
    try:
        match route:
            case "GET", "faults":
                return unfired(cluster.faults)
            case "POST", "advance":
                await _advance(live, (await _body(request, seconds=duration))["seconds"])
                return {}
            case "POST", "faults":
                action, arguments = _inject, await _body(request, plan=anything, later=anything)
            case "POST", "fail-pod":
                checks = {"namespace": string, "name": string, "exit_code": integer(1, 255)}
                action, arguments = _fail_pod, await _body(request, **checks)
            case "POST", "namespaces":
                action, arguments = _create_namespace, {}
            case "POST", "end-test":
                arguments = await _body(request, namespace=anything)
                action, arguments = _end_test, arguments | {"live": live, "denied": denied}
            case _:
                raise UnknownPath
        live.catch_up()
        with entered(cluster.clock):
            return action(cluster, **arguments)
    except BadInput as error:
        raise BadRequest(str(error)) from None


async def _body(request: web.Request, **checks: Check) -> dict[str, Any]:
    try:
        raw = json.loads(await request.read())
    except ValueError as error:
        raise BadRequest(f"the request body is not JSON: {error}") from None
    problems: list[Problem] = []
    body = record(checks, required=tuple(checks))(raw, "", problems)
    if problems:
        raise BadInput(problems)
    return dict(body)


async def _advance(live: Live, seconds: float) -> None:
    """Move the clock ahead of the wall clock, and wait until the cluster has caught up."""
    live.catch_up()
    end = live.clock.time() + seconds
    live.pacer.skip(seconds)
    while live.clock.time() < end:
        live.catch_up()
        await asyncio.sleep(0)  # serves other requests and watches between time slices


def _inject(cluster: Cluster, plan: Any, later: bool) -> list[dict[str, Any]]:
    """Inject faults, and return them as scheduled. ``later`` allows kinds that have no CRD yet."""
    faults = read_plan(plan, None if later else cluster.server.kinds)
    scheduled = [_from_now(cluster, fault) for fault in faults]
    cluster.inject(scheduled)
    return [entry_of(fault) for fault in scheduled]


def _from_now(cluster: Cluster, fault: Fault) -> Fault:
    """Shift a fault's schedule, because a client does not know when the cluster started."""
    changes: dict[str, Any] = {}
    if fault.after_write is not None:
        changes["after_write"] = cluster.transport.writes + fault.after_write
    elif fault.at:
        changes["at"] = cluster.now + fault.at
    if isinstance(fault, Window) and fault.until is not None:
        changes["until"] = cluster.now + fault.until
    return replace(fault, **changes)


def _fail_pod(cluster: Cluster, namespace: str, name: str, exit_code: int) -> None:
    phase = cluster.server.get(Pod, namespace, name).status.phase
    for state in matching_pods(cluster, {}, namespace):
        if state.pod.metadata.name == name and not state.done:
            cluster.kubelets.finish(state, exit_code)
            return
    raise BadRequest(f'pod "{name}" cannot fail, because it has already finished ({phase})')


def _create_namespace(cluster: Cluster) -> str:
    """Create a namespace in which pods can be created immediately, and return its name."""
    namespace = cluster.server.create(Namespace(metadata=ObjectMeta(generate_name="test-")))
    name = namespace.metadata.name
    cluster.server.create(ServiceAccount(metadata=ObjectMeta(namespace=name, name="default")))
    return name


def _end_test(cluster: Cluster, namespace: Any, live: Live, denied: Notices) -> Any:
    """Prepare a shared cluster for the next test, and return what the last one has to report."""
    report = unfired(cluster.faults)
    report |= {"denied": denied.take(), "skipped": live.skipped.log.take()}
    cluster.faults.clear()
    existing = (obj.metadata for obj in cluster.server.list(Namespace).items)
    finished = {meta.uid for meta in existing if meta.name == namespace or meta.deletion_timestamp}
    live.skipped.webhooks.finished_namespaces = finished
    if namespace:
        with suppress(NotFound, Conflict):  # the test has deleted it
            cluster.server.delete(Namespace, "", str(namespace))
    return report
