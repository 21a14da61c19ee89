"""Build the controller context of a simulated cluster or a controller manager."""

from typing import Any

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.client.resourcemetrics import MetricsClient
from kcm_lite.client.transport import Transport
from kcm_lite.reconcile.loop import ControllerContext


class DiscoveryTransport:
    """Adds the kinds and the metrics of a simulated cluster to a connection."""

    def __init__(self, transport: Transport, kinds: Kinds, metrics: MetricsClient) -> None:
        self.call, self.watch = transport.call, transport.watch
        self.kinds, self.metrics = kinds, metrics


def create_controller_context(transport: Transport, *args: Any, **fields: Any) -> ControllerContext:
    """Return a context with the given fields, and the kinds and metrics of the connection."""
    if hasattr(transport, "kinds") and hasattr(transport, "metrics"):
        fields.update(kinds=transport.kinds, resource_metrics=transport.metrics)
    return ControllerContext(*args, **fields)
