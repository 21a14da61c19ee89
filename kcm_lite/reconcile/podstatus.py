"""Update pod conditions and patch pod status.

See: upstream ``pkg/api/v1/pod`` (UpdatePodCondition) and ``pkg/util/pod`` (PatchPodStatus).
"""

from datetime import datetime
from typing import Any

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import Pod, PodStatus
from kcm_lite.api.meta import Condition, replace
from kcm_lite.api.objects.conditions import set_conditions
from kcm_lite.client.clientset import Client

DISRUPTION_TARGET = "DisruptionTarget"
"""The condition set on a pod that is deleted due to a disruption. Its reason gives the cause."""

NODE_NAME_INDEX = "spec.nodeName"
"""The name of the index of pods by node."""


def index_by_node_name(pod: Pod) -> tuple[str, ...]:
    """Return a pod's `NODE_NAME_INDEX` keys: its node name, if it has been scheduled."""
    return (pod.spec.node_name,) if pod.spec.node_name else ()


def update_pod_condition(status: PodStatus, condition: Condition, now: datetime) -> PodStatus:
    """Return the status with a condition set, or the same instance if nothing changes.

    ``lastTransitionTime`` is set to ``now`` only if the condition is new or its status changes.
    """
    conditions = set_conditions(status.conditions, condition, now)
    is_unchanged = conditions == tuple(status.conditions)
    return status if is_unchanged else replace(status, conditions=conditions)


async def patch_pod_status(client: Client, pod: Pod, status: PodStatus) -> Pod:
    """Patch the changed fields of a pod's status, using its UID as a precondition.

    Raises:
        Conflict: The pod has been replaced by another with the same name.
        NotFound: The pod no longer exists.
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
