"""Reconcile a Service's EndpointSlices with the pods that it selects.

See: chapter *Endpoints*; upstream ``pkg/controller/endpointslice`` and ``k8s.io/endpointslice``.
"""

from datetime import datetime
from functools import partial

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.golang import aggregate
from kcm_lite.api.meta import object_key, replace, split_key
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.services import EndpointSlice, Service
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.labelindex import candidates
from kcm_lite.controllers.endpointslice.content import Ports, endpoint_of, ports_of
from kcm_lite.controllers.endpointslice.packing import Plan, Wanted, identity, plan_writes
from kcm_lite.controllers.endpointslice.state import EndpointSliceController
from kcm_lite.controllers.endpointslice.tracker import SliceTracker
from kcm_lite.controllers.endpointslice.types import (
    AGENT,
    GOING,
    MANAGER,
    SERVICE_NAME,
    Entry,
    Written,
    is_ours,
)
from kcm_lite.reconcile.podcontrol import is_namespace_terminating
from kcm_lite.reconcile.servicepods import (
    annotated,
    can_be_reached,
    has_endpoints,
    pods_of,
    record_slices,
    stamped,
)
from kcm_lite.reconcile.trackers import should_track_selector


async def sync_service(ec: EndpointSliceController, key: str) -> None:
    """Bring the slices of a service up to date.

    Raises:
        RuntimeError: The cache is behind the controller's own writes, a pod's node is unknown, or
            a write has failed.
    """
    service = ec.services.indexer.get(key)
    if service is None:
        ec.written.forget(key)
        ec.triggers.forget(key)
        ec.entries.forget(key)
        ec._trackers.pop(key, None)
        return
    if not has_endpoints(service):
        return
    slices = slices_of(ec, service)
    if ec.written.is_behind(key, slices):
        raise RuntimeError("EndpointSlice informer cache is out of date")
    if errors := await reconcile(ec, service, slices):
        why = aggregate(errors)
        text = f"Error updating Endpoint Slices for Service {key}: {why}"
        ec.recorder.event(service, "Warning", "FailedToUpdateEndpointSlices", text)
        raise RuntimeError(why)


async def reconcile(
    ec: EndpointSliceController, service: Service, slices: list[EndpointSlice]
) -> list[str]:
    """Reconcile the EndpointSlices for each of a Service's IP families, and return any errors.

    Slices with any other address type are deleted.
    """
    key, families = object_key(service), service.spec.ip_families or ("IPv4",)
    changed = ec.triggers._of_cached(service, ec.pods.indexer)
    plans, errors = [], []
    for family in families:
        own = [s for s in slices if s.address_type == family]
        if (plan := _tracked_plan(ec, service, own, family)) is not None:
            plans.append(plan)
            continue
        desired, lost = wanted_endpoints(ec, service, pods_of(service, ec.pods.indexer), family)
        for name in lost:
            node = ec.pods.indexer.items[f"{service.metadata.namespace}/{name}"].spec.node_name
            errors.append(f"skipping Pod {name} for Service {key}: Node {node} Not Found")
        plans.append(plan_writes(service, own, desired, family, ec.most))
    plans += [Plan(delete=[s]) for s in slices if s.address_type not in families]
    for plan in plans:
        try:
            await write(ec, service, plan, changed)
        except ConnectionError as error:
            errors.append(str(error))
    return [*dict.fromkeys(errors)]


def _tracked_plan(
    ec: EndpointSliceController, service: Service, slices: list[EndpointSlice], family: str
) -> Plan | None:
    """Plan the writes from what has changed, or return None if all pods must be examined."""
    namespace, labels = service.metadata.namespace, service.spec.selector
    if not should_track_selector("endpoints", ec.pods.indexer, namespace, labels):
        return None
    trackers = ec._trackers.setdefault(object_key(service), {})
    if family not in trackers or trackers[family].service is not service:
        trackers[family] = SliceTracker(service, family, ec.pods.indexer, ec.nodes.indexer)
    return trackers[family].plan(slices, ec.most)


def slices_of(ec: EndpointSliceController, service: Service) -> list[EndpointSlice]:
    """Return this controller's slices for a Service, excluding those being deleted."""
    return slices_kept(ec.slices, object_key(service), MANAGER)


def slices_kept(slices: Cache[EndpointSlice], key: str, manager: str) -> list[EndpointSlice]:
    """Return a Service's slices that are managed by ``manager`` and are not being deleted."""
    namespace, name = split_key(key)
    return [
        found
        for found in candidates(slices.indexer, namespace, {SERVICE_NAME: name})
        if found.metadata.labels.get(SERVICE_NAME, "") == name
        and is_ours(found, manager)
        and found.metadata.deletion_timestamp is None
    ]


def wanted_endpoints(
    ec: EndpointSliceController, service: Service, pods: list[Pod], family: str
) -> tuple[dict[Ports, Wanted], list[str]]:
    """Return a Service's desired endpoints, grouped by port.

    Returns:
        The endpoints, and the pods that were left out because their node is not known.
    """
    desired: dict[Ports, Wanted] = {}
    lost, nodes = [], ec.nodes.indexer.items
    entries = ec.entries.of(service, pods, partial(_entry, service))
    for pod, entry in zip(pods, entries, strict=True):
        if entry is None:
            continue
        group, node = desired.setdefault(entry.ports, {}), nodes.get(pod.spec.node_name)
        if node is None and not service.spec.publish_not_ready_addresses:
            lost.append(pod.metadata.name)
            continue
        if entry.node is not node:  # its zone may have changed
            entry.node, entry.endpoints = node, {}
        endpoint = entry.endpoints.get(family)
        if endpoint is None:
            endpoint = entry.endpoints[family] = frozen(endpoint_of(pod, node, service, family))
        if endpoint.addresses:
            group[identity(endpoint)] = endpoint
    return desired, lost


def _entry(service: Service, pod: Pod) -> Entry | None:
    return Entry(ports_of(service, pod)) if can_be_reached(pod, terminating=True) else None


async def write(
    ec: EndpointSliceController, service: Service, plan: Plan, changed: datetime | None
) -> None:
    """Apply a plan, annotating the slices with the time of the change that triggered it.

    Raises:
        ConnectionError: A write failed. The message identifies it, and later writes are skipped.
    """
    steps = [("create", Plan(create=[_since(s, changed)])) for s in plan.create]
    steps += [(f"update {s.metadata.name}", Plan(update=[_since(s, changed)])) for s in plan.update]
    steps += [(f"delete {s.metadata.name}", Plan(delete=[s])) for s in plan.delete]
    alive = service.metadata.deletion_timestamp is None
    for what, step in steps:
        try:
            await execute_plan(ec.client, ec.written, step, create=alive)
        except (StatusError, OSError) as error:
            if is_namespace_terminating(error):
                return
            why = f"failed to {what} EndpointSlice for Service {object_key(service)}: {error}"
            raise ConnectionError(why) from error
    record_slices(ec, AGENT, object_key(service), plan.create, plan.update, plan.delete)


async def execute_plan(client: Client, written: Written, plan: Plan, *, create: bool) -> None:
    """Perform the writes in a plan, and record them in ``written``.

    Args:
        create: Whether to create new slices. Pass False if the owner is being deleted.

    Raises:
        StatusError: The API server rejected a write; the rest of the plan was not tried.
    """
    for found in plan.create if create else ():
        written.note(await client.create(found))
    for found in plan.update:
        written.note(await client.update(found))
    for found in plan.delete:
        await client.delete(EndpointSlice, found.metadata.namespace, found.metadata.name)
        written.note(found, GOING)


def _since(found: EndpointSlice, changed: datetime | None) -> EndpointSlice:
    meta = found.metadata
    annotations = annotated(dict(meta.annotations), changed)
    return replace(found, metadata=stamped(meta, meta.labels, annotations))
