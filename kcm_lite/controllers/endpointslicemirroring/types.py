"""The mirroring controller's state, and the rules for which Endpoints it mirrors."""

from __future__ import annotations

from dataclasses import dataclass, field

from kcm_lite.api.services import Endpoints, EndpointSlice, Service
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.endpointslice.types import Written
from kcm_lite.trace import Trace

AGENT = "endpointslicemirroring-controller"
MANAGER = "endpointslicemirroring-controller.k8s.io"
SKIP_MIRROR = "endpointslice.kubernetes.io/skip-mirror"
LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation on Endpoints used as a leader election lock, a practice that predates Leases."""


def should_mirror(endpoints: Endpoints) -> bool:
    """Whether an Endpoints object is eligible for mirroring. Its Service must also qualify."""
    meta = endpoints.metadata
    return meta.labels.get(SKIP_MIRROR) != "true" and LEADER not in meta.annotations


def is_by_hand(service: Service | None) -> bool:
    """Whether a Service has no selector, which means that users manage its Endpoints."""
    return service is not None and not service.spec.selector


@dataclass(frozen=True, slots=True, eq=False)
class MirroringController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        most: The maximum number of addresses to mirror per subset.
        period: Seconds to delay a sync after a slice changes.
    """

    client: Client
    services: Cache[Service]
    endpoints: Cache[Endpoints]
    slices: Cache[EndpointSlice]
    queue: RateLimitingQueue[str]
    recorder: EventRecorder
    clock: Clock
    most: int = 1000
    period: float = 0.0
    trace: Trace | None = None
    written: Written = field(default_factory=Written)
