"""Reconcile a Service's Endpoints with the pods that it selects.

See: upstream ``pkg/controller/endpoint``.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import ObjectMeta, object_key, replace, split_key
from kcm_lite.api.services import Endpoints, Service, is_headless
from kcm_lite.client.cache import Tombstone, key_of, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.endpoints.subsets import Entries, Subsets, subsets_of, truncated
from kcm_lite.reconcile.podcontrol import is_namespace_terminating
from kcm_lite.reconcile.servicepods import (
    PerPod,
    TriggerTimes,
    annotated,
    giving_up,
    has_endpoints,
    pods_of,
    services_to_update,
)
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Decision, Trace

AGENT, QUEUE = "endpoint-controller", "endpoint"
MANAGED_BY = "endpoints.kubernetes.io/managed-by"
IS_HEADLESS = "service.kubernetes.io/headless"
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation on Endpoints that serve as a leader election lock and have no Service."""


@dataclass(frozen=True, slots=True, eq=False)
class EndpointsController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        period: Seconds to delay a sync after a pod change, to batch changes into one write.
        stale: The last ``resourceVersion`` that the controller replaced, by key. It is used to
            detect a stale cache.
    """

    client: Client
    services: Cache[Service]
    pods: Cache[Pod]
    endpoints: Cache[Endpoints]
    queue: RateLimitingQueue[str]
    recorder: EventRecorder
    clock: Clock
    period: float = 0.0
    trace: Trace | None = None
    stale: dict[str, str] = field(default_factory=dict)
    triggers: TriggerTimes = field(default_factory=TriggerTimes)
    entries: PerPod[Entries] = field(default_factory=PerPod)


async def sync_service(ec: EndpointsController, key: str) -> None:
    """Update a Service's Endpoints, or delete them if the Service no longer exists.

    Raises:
        RuntimeError: The cache is behind the controller's own writes.
        StatusError: The API server rejected a write.
    """
    service, old = ec.services.indexer.get(key), ec.endpoints.indexer.get(key)
    if service is None:
        await forget(ec, key)
        return
    if not has_endpoints(service):
        return
    pods = pods_of(service, ec.pods.indexer)
    changed = ec.triggers.of(service, pods)
    if old is not None and ec.stale.get(key) == old.metadata.resource_version:
        raise RuntimeError(f"endpoints informer cache is out of date, {key}")
    whole = subsets_of(service, pods, ec.entries)
    if old is not None and is_up_to_date(old, service, whole):
        return
    meta = old.metadata if old is not None else _meta(service)
    annotations = annotated(dict(meta.annotations), changed)
    annotations.pop(OVER_CAPACITY, None)
    subsets = truncated(whole)
    if subsets is not whole:
        annotations[OVER_CAPACITY] = "truncated"
    meta = replace(meta, labels=labels_of(service), annotations=annotations)
    await write(ec, service, old, Endpoints(metadata=meta, subsets=subsets))


def _meta(service: Service) -> ObjectMeta:
    return ObjectMeta(name=service.metadata.name, namespace=service.metadata.namespace)


def is_up_to_date(old: Endpoints, service: Service, whole: Subsets) -> bool:
    """Whether the Endpoints already match the desired state."""
    return (
        (old.subsets == whole or _same_but_for_order(old.subsets, whole))
        and old.metadata.labels == labels_of(service)
        and OVER_CAPACITY not in old.metadata.annotations
    )


def _same_but_for_order(a: Subsets, b: Subsets) -> bool:
    def unordered(subsets: Subsets) -> set[tuple[frozenset[object], ...]]:
        return {
            (frozenset(s.addresses), frozenset(s.not_ready_addresses), frozenset(s.ports))
            for s in subsets
        }

    return _counts(a) == _counts(b) and unordered(a) == unordered(b)


def _counts(subsets: Subsets) -> tuple[int, int]:
    """Return how many addresses are ready, and how many are not."""
    return sum(len(s.addresses) for s in subsets), sum(len(s.not_ready_addresses) for s in subsets)


def labels_of(service: Service) -> dict[str, str]:
    """Return the Service's labels, plus the managed-by label and the headless label if needed."""
    own = {k: v for k, v in service.metadata.labels.items() if k != IS_HEADLESS}
    return {**own, **({IS_HEADLESS: ""} if is_headless(service) else {}), MANAGED_BY: AGENT}


async def write(
    ec: EndpointsController, service: Service, old: Endpoints | None, new: Endpoints
) -> None:
    """Create or update a Service's Endpoints."""
    key = object_key(service)
    try:
        if old is None:
            await ec.client.create(new)
        else:
            stored = await ec.client.update(new)
            if stored.metadata.resource_version != old.metadata.resource_version:
                ec.stale[key] = old.metadata.resource_version
    except (StatusError, OSError) as error:
        if is_namespace_terminating(error):
            return
        verb, what = ("create", "endpoint for service") if old is None else ("update", "endpoint")
        reason = f"FailedTo{verb.title()}Endpoint"
        ec.recorder.event(new, "Warning", reason, f"Failed to {verb} {what} {key}: {error}")
        raise
    if ec.trace is not None and ec.trace.detail:
        ready, waiting = _counts(new.subsets)
        text = f"{ready} ready, {waiting} not ready"
        ec.trace.write(Decision(ec.clock.time(), AGENT, key, "addresses", key, text))


async def forget(ec: EndpointsController, key: str) -> None:
    """Delete the Endpoints of a deleted Service, and clear its in-memory state."""
    ec.triggers.forget(key)
    ec.entries.forget(key)
    ec.stale.pop(key, None)
    try:
        await ec.client.delete(Endpoints, *split_key(key))
    except NotFound:
        return


def new_endpoints_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    period: float = 0.0,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> EndpointsController:
    """Build the controller and add its event handlers. ``run`` starts it."""
    measured = queue_metrics(metrics, QUEUE, clock)
    ec = EndpointsController(
        client,
        informers.informer(Service),
        informers.informer(Pod),
        informers.informer(Endpoints),
        RateLimitingQueue(QUEUE, clock=clock, trace=trace, metrics=measured),
        EventRecorder(client, clock, AGENT),
        clock,
        period,
        trace,
    )

    def see(obj: Service | Endpoints | Tombstone[Any]) -> None:
        ec.queue.add(key_of(obj))

    def on_pod(old: Pod | None, new: Pod | None) -> None:
        for key in services_to_update(old, new, ec.services.indexer):
            ec.queue.add_after(key, ec.period)

    informers.informer(Service).add_event_handler(
        lambda service, initial: see(service), lambda old, new: see(new), see
    )
    informers.informer(Pod).add_event_handler(
        lambda pod, initial: on_pod(None, pod),
        on_pod,
        lambda pod: on_pod(last_state(pod), None),
        needs=ec.services.indexer,
    )
    informers.informer(Endpoints).add_event_handler(on_delete=see)
    return ec


async def run(ec: EndpointsController, workers: int = 5) -> None:
    """Start the workers, and enqueue existing Endpoints in case their Service was deleted."""
    for cache in (ec.services, ec.pods, ec.endpoints):
        await cache.processor.synced.wait()
    sync = giving_up(partial(sync_service, ec), ec.queue, ec.clock, ec.trace, AGENT)
    start_workers(ec.queue, sync, workers, clock=ec.clock, trace=ec.trace, controller=AGENT)
    for left in ec.endpoints.indexer.list():
        if LEADER not in left.metadata.annotations:
            ec.queue.add(object_key(left))
