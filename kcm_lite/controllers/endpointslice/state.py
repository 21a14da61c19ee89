"""The EndpointSlice controller's state."""

from dataclasses import dataclass, field

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.services import EndpointSlice, Service
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.endpointslice.tracker import SliceTracker
from kcm_lite.controllers.endpointslice.types import Entry, Written
from kcm_lite.reconcile.servicepods import PerPod, TriggerTimes
from kcm_lite.trace import Trace


@dataclass(frozen=True, slots=True, eq=False)
class EndpointSliceController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        most: The maximum number of endpoints per slice.
        period: Seconds to delay a sync after a pod change, to batch changes into one write.
    """

    client: Client
    services: Cache[Service]
    pods: Cache[Pod]
    nodes: Cache[Node]
    slices: Cache[EndpointSlice]
    queue: RateLimitingQueue[str]
    recorder: EventRecorder
    clock: Clock
    most: int = 100
    period: float = 0.0
    trace: Trace | None = None
    written: Written = field(default_factory=Written)
    triggers: TriggerTimes = field(default_factory=TriggerTimes)
    entries: PerPod[Entry | None] = field(default_factory=PerPod)
    _trackers: dict[str, dict[str, SliceTracker]] = field(
        default_factory=dict, init=False, repr=False
    )
