"""Calculate and update a DaemonSet's status.

See: upstream ``updateDaemonSetStatus``.
"""

from __future__ import annotations

from typing import Any

from kcm_lite.api.apps import DaemonSet, DaemonSetStatus
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import object_key, replace
from kcm_lite.controllers.daemonset.manage import seniority
from kcm_lite.controllers.daemonset.placement import is_updated, node_should_run
from kcm_lite.controllers.daemonset.types import DaemonSetController, PodsByNode, SyncState
from kcm_lite.reconcile.podutil import is_pod_available, is_pod_ready

STATUS_UPDATE_RETRIES = 1


def calculate_status(
    dsc: DaemonSetController, view: SyncState, pods: PodsByNode
) -> DaemonSetStatus:
    """Calculate the status. On a node with several pods, only the oldest counts."""
    ds, now = view.ds, dsc.clock.now()
    counts: dict[str, Any] = dict.fromkeys(
        (
            *("desired_number_scheduled", "current_number_scheduled", "number_misscheduled"),
            *("number_ready", "number_available", "updated_number_scheduled"),
        ),
        0,
    )
    for node in view.nodes:
        there = pods.get(node.metadata.name)
        if not node_should_run(node, ds).run:
            counts["number_misscheduled"] += bool(there)
            continue
        counts["desired_number_scheduled"] += 1
        if not there:
            continue
        pod = there[0] if len(there) == 1 else min(there, key=seniority)
        counts["current_number_scheduled"] += 1
        if is_pod_ready(pod):
            counts["number_ready"] += 1
            available = is_pod_available(pod, ds.spec.min_ready_seconds, now)
            counts["number_available"] += available
        counts["updated_number_scheduled"] += is_updated(pod, ds, view.digest)
    away = counts["desired_number_scheduled"] - counts["number_available"]
    return replace(ds.status, number_unavailable=away, **counts)


async def update_status(
    dsc: DaemonSetController, view: SyncState, pods: PodsByNode, *, processed: bool
) -> None:
    """Write the status if it changed. On failure, reread the DaemonSet and retry once.

    Args:
        processed: Whether this sync acted on the current spec.

    Raises:
        StatusError: The fresh read or the second write failed.
    """
    ds, status = view.ds, calculate_status(dsc, view, pods)
    generation, seen = ds.metadata.generation, ds.status.observed_generation
    if status != ds.status or seen < generation:
        live = ds
        for attempt in range(STATUS_UPDATE_RETRIES + 1):
            kept = generation if processed else live.status.observed_generation
            collisions = live.status.collision_count
            new = replace(status, observed_generation=kept, collision_count=collisions)
            try:
                stored = await dsc.client.update_status(replace(live, status=new))
                break
            except (StatusError, OSError):
                if attempt == STATUS_UPDATE_RETRIES:
                    raise
                live = await dsc.client.get(DaemonSet, ds.metadata.namespace, ds.metadata.name)
        meta = stored.metadata
        dsc.consistency.wrote_at(object_key(ds), meta.uid, "daemonsets.apps", meta.resource_version)
    wait = ds.spec.min_ready_seconds
    if wait > 0 and status.number_ready != status.number_available:
        dsc.queue.add_after(object_key(ds), wait)
