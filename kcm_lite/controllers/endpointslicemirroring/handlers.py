"""Event handlers for Endpoints, Services and externally modified mirrored slices.

Most Endpoints belong to a Service with a selector and are not mirrored. A change therefore triggers
a sync only if both a Service without a selector and its Endpoints exist, or existed before the
change.
"""

from __future__ import annotations

from kcm_lite.api.meta import object_key
from kcm_lite.api.services import Endpoints, EndpointSlice, Service
from kcm_lite.client.cache import last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry
from kcm_lite.clock import Clock
from kcm_lite.controllers.endpointslice.handlers import patient_queue, watch_slices
from kcm_lite.controllers.endpointslice.types import service_key
from kcm_lite.controllers.endpointslicemirroring.types import (
    MANAGER,
    MirroringController,
    is_by_hand,
    should_mirror,
)
from kcm_lite.trace import Trace

QUEUE = "endpoint_slice_mirroring"


def new_mirroring_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    most: int = 1000,
    period: float = 0.0,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> MirroringController:
    """Build the controller and add its event handlers. ``sync.run`` starts it.

    Args:
        most: The maximum number of addresses to mirror per subset.
        period: Seconds to delay a sync after a slice changes.
    """
    mc = MirroringController(
        client,
        informers.informer(Service),
        informers.informer(Endpoints),
        informers.informer(EndpointSlice),
        patient_queue(QUEUE, 100.0, clock, trace, metrics),
        EventRecorder(client, clock, "endpoint-slice-mirroring-controller"),
        clock,
        most,
        period,
        trace,
    )
    subscribe(mc, informers)
    return mc


def subscribe(mc: MirroringController, informers: SharedInformerFactory) -> None:
    """Add the controller's event handlers."""

    def on_service(old: Service | None, new: Service | None) -> None:
        service = new if new is not None else old
        if service is None or is_by_hand(old) == is_by_hand(new):
            return
        if (key := object_key(service)) in mc.endpoints.indexer:
            mc.queue.add(key)

    def on_endpoints(old: Endpoints, new: Endpoints) -> None:
        key = object_key(new)
        if is_by_hand(mc.services.indexer.get(key)) and (should_mirror(old) or should_mirror(new)):
            mc.queue.add(key)

    def look_again(found: EndpointSlice) -> None:
        mc.queue.add_after(service_key(found), mc.period)

    informers.informer(Service).add_event_handler(
        lambda service, initial: on_service(None, service),
        on_service,
        lambda service: on_service(last_state(service), None),
    )
    informers.informer(Endpoints).add_event_handler(
        lambda endpoints, initial: on_endpoints(endpoints, endpoints),
        on_endpoints,
        lambda gone: on_endpoints(last_state(gone), last_state(gone)),
    )
    watch_slices(informers.informer(EndpointSlice), mc.written, MANAGER, look_again)
