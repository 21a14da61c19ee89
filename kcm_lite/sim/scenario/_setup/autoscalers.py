"""Tell an autoscaler that waits for the metrics of new pods from one that is broken."""

from __future__ import annotations

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.sim.nodes.load import SCRAPE

METRICS_DELAY = 3 * SCRAPE
"""The longest wait for a new pod's first sample window, the next scrape and the next sync."""

_NO_METRICS = ("no metrics returned", "did not receive metrics")


def lacks_metrics(autoscaler: HorizontalPodAutoscaler) -> bool:
    """Return whether the last sync found no metrics. Only the condition's message says so."""
    failed = (c.message for c in autoscaler.status.conditions if c.status == "False")
    return any(text in message for message in failed for text in _NO_METRICS)
