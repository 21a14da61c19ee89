"""The labels of EndpointSlices, and the record of the controller's own writes."""

from dataclasses import dataclass, field

from kcm_lite.api.core import Node
from kcm_lite.api.services import Endpoint, EndpointPort, EndpointSlice

AGENT = "endpointslice-controller"
MANAGER = "endpointslice-controller.k8s.io"
SERVICE_NAME = "kubernetes.io/service-name"
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
IS_HEADLESS = "service.kubernetes.io/headless"

GOING = -1
"""The generation of a slice that the controller has deleted."""


@dataclass(slots=True)
class Entry:
    """Cached data for one of a Service's pods: its ports, node and endpoint per IP family."""

    ports: tuple[EndpointPort, ...]
    node: Node | None = None
    endpoints: dict[str, Endpoint] = field(default_factory=dict)


def service_key(found: EndpointSlice) -> str:
    """Return the key of the service that a slice belongs to."""
    return f"{found.metadata.namespace}/{found.metadata.labels.get(SERVICE_NAME, '')}"


def is_ours(found: EndpointSlice, manager: str = MANAGER) -> bool:
    """Whether a slice is managed by ``manager``. Other clients can also create slices."""
    return found.metadata.labels.get(MANAGED_BY) == manager


class Written:
    """The generations of the slices that the controller wrote, by service and uid.

    The controller must not act on a cache that does not reflect these writes yet.
    """

    def __init__(self) -> None:
        self._of: dict[str, dict[str, int]] = {}

    def note(self, found: EndpointSlice, generation: int | None = None) -> None:
        """Record a write. Pass `GOING` as the generation for a deletion."""
        meta = found.metadata
        own = self._of.setdefault(service_key(found), {})
        own[meta.uid] = meta.generation if generation is None else generation

    def is_news(self, found: EndpointSlice) -> bool:
        """Whether another client created or modified a slice."""
        known = self._of.get(service_key(found), {}).get(found.metadata.uid)
        return known is None or found.metadata.generation > known

    def is_behind(self, key: str, slices: list[EndpointSlice]) -> bool:
        """Whether the cached slices are older than the controller's own writes."""
        written = self._of.get(key, {})
        cached = {s.metadata.uid: s.metadata.generation for s in slices}
        for uid, generation in written.items():
            if generation == GOING:
                if uid in cached:
                    return True
            elif cached.get(uid, GOING) < generation:
                return True
        return False

    def was_deleted_by_others(self, found: EndpointSlice) -> bool:
        """Stop tracking a deleted slice, and return whether another client deleted it."""
        known = self._of.get(service_key(found), {}).pop(found.metadata.uid, None)
        return known is not None and known != GOING

    def forget(self, key: str) -> None:
        """Stop tracking a deleted Service."""
        self._of.pop(key, None)
