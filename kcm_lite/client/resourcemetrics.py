"""The client interface for the metrics that a HorizontalPodAutoscaler uses.

A cluster exposes these metrics through three APIs: metrics.k8s.io (served by metrics-server),
custom.metrics.k8s.io and external.metrics.k8s.io.

See: kubernetes ``pkg/controller/podautoscaler/metrics``.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import NamedTuple, Protocol

from kcm_lite.api.autoscaling import CrossVersionObjectReference
from kcm_lite.api.selectors import Selector


class PodMetric(NamedTuple):
    """A metric sample for one pod.

    Attributes:
        value: The value in milli-units.
        timestamp: The end of the measurement window.
        window: The length of the window in seconds.
    """

    value: int
    timestamp: datetime
    window: float


class MetricsError(ValueError):
    """A metric is unavailable."""


class MetricsClient(Protocol):
    """A source of metrics. Every method raises `MetricsError` if the metric is unavailable."""

    async def resource(
        self, name: str, namespace: str, selector: Selector, container: str = ""
    ) -> Mapping[str, PodMetric]:
        """Return the CPU or memory usage of each pod, or of the named container in each pod."""

    async def pods(
        self, name: str, namespace: str, selector: Selector, labels: Selector
    ) -> Mapping[str, PodMetric]:
        """Return the value of a custom metric for each pod."""

    async def object(
        self, name: str, namespace: str, ref: CrossVersionObjectReference, labels: Selector
    ) -> int:
        """Return the value of an object metric, in milli-units."""

    async def external(self, name: str, namespace: str, labels: Selector) -> list[int]:
        """Return the values of an external metric, in milli-units."""


class NoMetrics:
    """The metrics client for a cluster that serves none of the metrics APIs."""

    async def resource(
        self, name: str, namespace: str, selector: Selector, container: str = ""
    ) -> Mapping[str, PodMetric]:
        """Raise `MetricsError`, because there is no metrics server."""
        raise _absent("resource", "get pods.metrics.k8s.io")

    async def pods(
        self, name: str, namespace: str, selector: Selector, labels: Selector
    ) -> Mapping[str, PodMetric]:
        """Raise `MetricsError`, because there is no custom metrics adapter."""
        raise _absent("custom", "get pods.custom.metrics.k8s.io")

    async def object(
        self, name: str, namespace: str, ref: CrossVersionObjectReference, labels: Selector
    ) -> int:
        """Raise `MetricsError`, because there is no custom metrics adapter."""
        raise _absent("custom", f"get {ref.kind.lower()}.custom.metrics.k8s.io")

    async def external(self, name: str, namespace: str, labels: Selector) -> list[int]:
        """Raise `MetricsError`, because there is no external metrics adapter."""
        raise _absent("external", f"get {name}.external.metrics.k8s.io")


def _absent(api: str, call: str) -> MetricsError:
    problem = f"the server could not find the requested resource ({call})"
    return MetricsError(f"unable to fetch metrics from {api} metrics API: {problem}")


NO_METRICS = NoMetrics()
