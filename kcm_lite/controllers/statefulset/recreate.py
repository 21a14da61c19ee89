"""The Recreate update strategy: all outdated pods must be gone before any new pod is created.

See: upstream ``recreateDeleteAndWait``, and KEP-3541.
"""

from collections.abc import Sequence

from kcm_lite.api.apps import StatefulSetStatus
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Condition, object_key, replace
from kcm_lite.api.objects.conditions import find_condition, set_conditions
from kcm_lite.controllers.statefulset.identity import ordinal, revision_of
from kcm_lite.controllers.statefulset.pods import delete_pod
from kcm_lite.controllers.statefulset.replicas import manage_replicas
from kcm_lite.controllers.statefulset.status import calculate_status
from kcm_lite.controllers.statefulset.types import StatefulSetController, SyncState, decide
from kcm_lite.reconcile.slowstart import SLOW_START_INITIAL_BATCH_SIZE, slow_start_batch

PROGRESSING, IN_PROGRESS = "Progressing", "RecreateInProgress"


async def recreate_replicas(
    ssc: StatefulSetController, view: SyncState, pods: Sequence[Pod]
) -> tuple[StatefulSetStatus, Exception | None]:
    """Delete the outdated pods, or call `manage_replicas` if there are none.

    Raises:
        ValueError: The strategy's feature gate is disabled.
    """
    sts, update, stored = view.sts, view.update.metadata.name, view.sts.status.conditions
    if not ssc.gates.recreate:
        message = (
            f"statefulset {object_key(sts)} uses Recreate strategy but feature gate "
            "StatefulSetRecreateStrategy is disabled"
        )
        ssc.recorder.event(sts, "Warning", "UnknownStrategy", message)
        raise ValueError(message)
    if sts.metadata.deletion_timestamp is not None:
        return calculate_status(view, pods), None
    outdated = sorted((pod for pod in pods if revision_of(pod) != update), key=ordinal)
    if outdated:
        status, error = calculate_status(view, pods), await _delete_all(ssc, view, outdated)
        message = "" if error else "Deleting old revision pods"
    else:
        status, error = await manage_replicas(ssc, view, pods)
        updating = view.current.metadata.name != update
        message = "Waiting for new-revision pods to be created" if updating else ""
    new = Condition(type=PROGRESSING, status="True", reason=IN_PROGRESS, message=message)
    counts = {status.updated_replicas, status.ready_replicas, status.replicas}
    if counts == {sts.spec.replicas} and (message or find_condition(stored, PROGRESSING)):
        message = "All pods recreated successfully"
        new = replace(new, status="False", reason="RecreateCompleted", message=message)
    if message:
        status = replace(status, conditions=set_conditions(stored, new, ssc.clock.timestamp()))
    return status, error


async def _delete_all(
    ssc: StatefulSetController, view: SyncState, pods: Sequence[Pod]
) -> Exception | None:
    """Delete pods in slow-start batches, whatever the pod management policy. Return any error."""
    running = [pod for pod in pods if pod.metadata.deletion_timestamp is None]
    if not running:
        decide(ssc, view.sts, "wait", pods[0], "it is being deleted, which blocks all new pods")
    remaining = iter(running)

    async def delete() -> None:
        pod = next(remaining)
        reason = f"from {revision_of(pod)} to {view.update.metadata.name}"
        decide(ssc, view.sts, "update", pod, reason)
        await delete_pod(ssc, view.sts, pod)

    return (await slow_start_batch(len(running), SLOW_START_INITIAL_BATCH_SIZE, delete))[1]
