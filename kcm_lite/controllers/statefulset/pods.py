"""Create, update and delete StatefulSet pods, and record an event for each operation.

See: upstream ``stateful_pod_control.go``.
"""

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import AlreadyExists, NotFound, StatusError
from kcm_lite.api.meta import object_key
from kcm_lite.controllers.statefulset.claims import create_claims, owners_match, set_owners
from kcm_lite.controllers.statefulset.identity import (
    identity_matches,
    storage_matches,
    with_identity,
    with_storage,
)
from kcm_lite.controllers.statefulset.types import StatefulSetController, wrote
from kcm_lite.reconcile.retry import DEFAULT_BACKOFF, retry_on_conflict


async def create_pod(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> None:
    """Create a pod's PVCs and then the pod.

    Raises:
        Exception: The pod or one of its PVCs could not be created.
    """
    try:
        await create_claims(ssc, sts, pod)
    except RuntimeError as error:
        record_pod_event(ssc, sts, "Create", pod, error)
        raise
    failure: Exception | None = None
    try:
        wrote(ssc, sts, "pods", await ssc.client.create(pod))
    except AlreadyExists:
        raise
    except (StatusError, OSError) as error:
        failure = error
    await update_owners(ssc, sts, pod)
    record_pod_event(ssc, sts, "Create", pod, failure)
    if failure is not None:
        raise failure


async def update_owners(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> None:
    """Update the owner references of a pod's PVCs, and record an event on failure."""
    try:
        await set_owners(ssc, sts, pod)
    except RuntimeError as error:
        record_pod_event(ssc, sts, "Update", pod, error)
        raise


async def update_pod(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> None:
    """Reconcile a pod's labels, volumes and PVCs, retrying on conflict.

    Raises:
        Exception: The error from the last attempt.
    """

    async def attempt(retrying: bool) -> bool:
        nonlocal pod
        if retrying:
            pod = ssc.pods.indexer.get(object_key(pod)) or pod
        repaired = pod if identity_matches(sts, pod) else with_identity(pod)
        if not storage_matches(sts, repaired):
            repaired = with_storage(sts, repaired)
            await create_claims(ssc, sts, repaired)
        if not owners_match(ssc, sts, repaired):
            await update_owners(ssc, sts, repaired)
        elif repaired is pod:
            return False
        wrote(ssc, sts, "pods", await ssc.client.update(repaired))
        return True

    try:
        if await retry_on_conflict(ssc.clock, DEFAULT_BACKOFF, attempt):
            record_pod_event(ssc, sts, "Update", pod)
    except (StatusError, OSError) as error:
        record_pod_event(ssc, sts, "Update", pod, error)
        raise


async def delete_pod(ssc: StatefulSetController, sts: StatefulSet, pod: Pod) -> None:
    """Delete a pod, treating NotFound as success.

    Raises:
        Exception: The delete request failed.
    """
    try:
        await ssc.client.delete(Pod, pod.metadata.namespace, pod.metadata.name)
    except NotFound:
        pass
    except (StatusError, OSError) as error:
        record_pod_event(ssc, sts, "Delete", pod, error)
        raise
    record_pod_event(ssc, sts, "Delete", pod)


def record_pod_event(
    ssc: StatefulSetController,
    sts: StatefulSet,
    verb: str,
    pod: Pod,
    error: Exception | None = None,
) -> None:
    """Record an event for a pod operation."""
    text = f"{verb} Pod {pod.metadata.name} in StatefulSet {sts.metadata.name}"
    if error is None:
        ssc.recorder.event(sts, "Normal", f"Successful{verb}", f"{text} successful")
    else:
        ssc.recorder.event(sts, "Warning", f"Failed{verb}", f"{text} failed error: {error}")
