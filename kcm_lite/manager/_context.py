"""Build the controller context of a simulated cluster or a controller manager."""

from __future__ import annotations

from typing import Any, Protocol, runtime_checkable

from kcm_lite.api._kinds.lookup import Kinds
from kcm_lite.client.resourcemetrics import MetricsClient
from kcm_lite.client.transport import Transport
from kcm_lite.reconcile.loop import ControllerContext


@runtime_checkable
class _Discovering(Protocol):
    """A connection that also provides the cluster's kinds and its metrics APIs."""

    kinds: Kinds
    metrics: MetricsClient


class DiscoveryTransport:
    """Adds the kinds and the metrics of a simulated cluster to a connection."""

    def __init__(self, transport: Transport, kinds: Kinds, metrics: MetricsClient) -> None:
        self.call, self.watch = transport.call, transport.watch
        self.kinds, self.metrics = kinds, metrics


def create_controller_context(transport: Transport, *args: Any, **fields: Any) -> ControllerContext:
    """Return a context with the given fields, and the kinds and metrics of the connection."""
    if isinstance(transport, _Discovering):
        fields.update(kinds=transport.kinds, resource_metrics=transport.metrics)
    return ControllerContext(*args, **fields)
