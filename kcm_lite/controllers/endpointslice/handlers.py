"""Event handlers for Services, pods and externally modified EndpointSlices."""

from collections.abc import Callable
from functools import partial

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.api.services import EndpointSlice, Service
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.informer import SharedInformer, SharedInformerFactory
from kcm_lite.controllers.endpointslice.state import EndpointSliceController
from kcm_lite.controllers.endpointslice.sync import sync_service
from kcm_lite.controllers.endpointslice.types import AGENT, MANAGER, Written, is_ours, service_key
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.retry import backoff_limiter
from kcm_lite.reconcile.servicepods import MAX_RETRIES, services_to_update

QUEUE = "endpoint_slice"
SLICE_DELAY = 1.0
"""Seconds to delay a sync after another client modifies a slice."""


def subscribe(ec: EndpointSliceController, informers: SharedInformerFactory) -> None:
    """Add the controller's event handlers."""

    def on_service(service: Service | Tombstone[Service], initial: bool = False) -> None:
        ec.queue.add(object_key(last_state(service)))

    def on_pod(old: Pod | None, new: Pod | None) -> None:
        for key in services_to_update(old, new, ec.services.indexer):
            ec.queue.add_after(key, ec.period)

    def look_again(found: EndpointSlice) -> None:
        ec.queue.add_after(service_key(found), max(SLICE_DELAY, ec.period))

    informers.informer(Service).add_event_handler(
        on_service, lambda old, new: on_service(new), on_service
    )
    informers.informer(Pod).add_event_handler(
        lambda pod, initial: on_pod(None, pod),
        on_pod,
        lambda pod: on_pod(last_state(pod), None),
        needs=ec.services.indexer,
    )
    watch_slices(informers.informer(EndpointSlice), ec.written, MANAGER, look_again)


def watch_slices(
    slices: SharedInformer[EndpointSlice],
    written: Written,
    manager: str,
    look_again: Callable[[EndpointSlice], None],
) -> None:
    """Call ``look_again`` when another client modifies a slice that is managed by ``manager``."""

    def on_slice(old: EndpointSlice, new: EndpointSlice) -> None:
        was, is_now = is_ours(old, manager), is_ours(new, manager)
        if service_key(old) != service_key(new):
            look_again(old)
            look_again(new)
        elif was != is_now or (is_now and written.is_news(new)):
            look_again(new)

    def on_slice_gone(gone: EndpointSlice | Tombstone[EndpointSlice]) -> None:
        found = last_state(gone)
        if is_ours(found, manager) and written.was_deleted_by_others(found):
            look_again(found)

    slices.add_event_handler(lambda found, initial: on_slice(found, found), on_slice, on_slice_gone)


WORKERS = "concurrent-service-endpoint-syncs"
MOST = "max-endpoints-per-slice"
PERIOD = "endpointslice-updates-batch-period"


def build(context: ControllerContext) -> Run:
    """Build the EndpointSlice controller.

    Raises:
        ValueError: ``--max-endpoints-per-slice`` is less than 1.
    """
    limit = context.setting(MOST, 100)
    if limit < 1:
        raise ValueError(f"--{MOST}: got {limit}, want a number >= 1")
    # Retries are slow because one sync may write many slices, and every node watches all of them.
    limiter = backoff_limiter(context.clock, 1.0, 1000.0)
    loop = ControlLoop(
        context, AGENT, queue=QUEUE, limiter=limiter, event_source="endpoint-slice-controller"
    )
    ec = EndpointSliceController(
        client=loop.client,
        services=loop.informer(Service),
        pods=loop.informer(Pod),
        nodes=loop.informer(Node),
        slices=loop.informer(EndpointSlice),
        queue=loop.queue,
        recorder=loop.recorder,
        clock=loop.clock,
        most=limit,
        period=context.setting(PERIOD, 0.0),
        trace=loop.trace,
    )
    subscribe(ec, context.informers)
    workers = context.setting(WORKERS, 5)
    loop.add_workers(partial(sync_service, ec), workers, max_retries=MAX_RETRIES)
    return loop.run
