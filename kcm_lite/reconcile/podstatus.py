"""Conditions of pods, and the patch that writes them.

See: upstream ``pkg/api/v1/pod`` (UpdatePodCondition) and ``pkg/util/pod`` (PatchPodStatus).
"""

from __future__ import annotations

from datetime import datetime
from functools import cache
from typing import Any

from kcm_lite.api.core import Pod, PodStatus
from kcm_lite.api.meta import Condition, replace
from kcm_lite.api.serial import to_wire
from kcm_lite.client.clientset import Client

DISRUPTION_TARGET = "DisruptionTarget"
"""The condition of a pod that is deleted because of a disruption; its reason says by whom."""

NODE_NAME_INDEX = "spec.nodeName"
"""Name of the index that finds the pods of a node."""


@cache
def _under(node: str) -> tuple[str, ...]:
    return (node,) if node else ()  # one for all pods of a node


def index_by_node_name(pod: Pod) -> tuple[str, ...]:
    """Give the index `NODE_NAME_INDEX` the node of a pod, if it has one."""
    return _under(pod.spec.node_name)


def update_pod_condition(status: PodStatus, condition: Condition, now: datetime) -> PodStatus:
    """Return a status with a condition set; the same one if that changes nothing.

    The time of transition is ``now``, or the old one if ``status`` of the condition stays.
    """
    condition = replace(condition, last_transition_time=now)
    for i, before in enumerate(status.conditions):
        if before.type == condition.type:
            if before.status == condition.status:
                since = before.last_transition_time
                condition = replace(condition, last_transition_time=since)
            if condition == before:
                return status
            conditions = (*status.conditions[:i], condition, *status.conditions[i + 1 :])
            return replace(status, conditions=conditions)
    return replace(status, conditions=(*status.conditions, condition))


async def patch_pod_status(client: Client, pod: Pod, status: PodStatus) -> Pod:
    """Write what differs between a pod's status and a new one, if it is still the same pod.

    Raises:
        Conflict: Another pod has its name now.
        NotFound: It is gone.
    """
    meta, old = pod.metadata, pod.status
    changes: dict[str, Any] = {}
    if changed := [c for c in status.conditions if c not in old.conditions]:
        changes["conditions"] = to_wire(changed)
    if status.phase != old.phase:
        changes["phase"] = status.phase
    if status.observed_generation != old.observed_generation:
        changes["observedGeneration"] = status.observed_generation
    patch = {"metadata": {"uid": meta.uid}, "status": changes}
    return await client.patch(
        Pod, meta.namespace, meta.name, patch, patch_type="strategic", subresource="status"
    )
