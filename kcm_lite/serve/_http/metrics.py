"""The API server's ``/metrics`` endpoint."""

from __future__ import annotations

from kcm_lite.apiserver.server import APIServer
from kcm_lite.client.metrics import Registry


def metrics_text(server: APIServer) -> str:
    """Return the number of stored objects of each resource, in the Prometheus text format."""
    metrics = Registry()
    stored = metrics.gauge("apiserver_storage_objects", "Number of stored objects.", ["resource"])
    for resource in server.kinds:
        count = len(server.store.tables[resource.type].objects)
        stored.with_labels(resource.group_resource).set(count)
    return metrics.expose()
