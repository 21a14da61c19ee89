"""``kubectl rollout`` for StatefulSets and DaemonSets, whose history is in ControllerRevisions.

See: k8s.io/kubectl ``pkg/polymorphichelpers``.
"""

from __future__ import annotations

from typing import Any

from kcm_lite.api.apps import ControllerRevision, DaemonSet, StatefulSet
from kcm_lite.api.meta import controller_of
from kcm_lite.api.serial import to_wire
from kcm_lite.apiserver.server import APIServer
from kcm_lite.reconcile.revisions import in_order, template_data

ROLLING_UPDATE = "RollingUpdate"


def revisions_of(server: APIServer, obj: StatefulSet | DaemonSet) -> list[ControllerRevision]:
    """Return the revisions of an object, the oldest first."""
    every = server.list(ControllerRevision, obj.metadata.namespace).items
    uid = obj.metadata.uid
    return in_order(r for r in every if (ref := controller_of(r)) and ref.uid == uid)


def rollback_patch(
    server: APIServer, obj: StatefulSet | DaemonSet, number: int
) -> dict[str, Any] | None:
    """Return the patch that restores a revision's template, or None if it already matches.

    Args:
        number: The revision number, or 0 for the previous revision.

    Raises:
        LookupError: The revision does not exist.
    """
    history = revisions_of(server, obj)
    if number:
        found = [revision for revision in history if revision.revision == number]
    else:
        found = history[-2:-1]
        if not found:
            raise LookupError("no last revision to roll back to")
    if not found:
        raise LookupError(f"unable to find specified revision {number} in history")
    data: dict[str, Any] = to_wire(found[0].data)
    return None if found[0].data == template_data(obj.spec.template) else data


def status_text(obj: StatefulSet | DaemonSet) -> str:
    """Return the rollout status message.

    Raises:
        ValueError: The update strategy is not RollingUpdate.
    """
    if obj.spec.update_strategy.type != ROLLING_UPDATE:
        raise ValueError(f"rollout status is only available for {ROLLING_UPDATE} strategy type")
    seen = obj.status.observed_generation
    if obj.metadata.generation > seen or not seen:
        kind = "statefulset" if isinstance(obj, StatefulSet) else "daemon set"
        return f"Waiting for {kind} spec update to be observed..."
    return _of_stateful_set(obj) if isinstance(obj, StatefulSet) else _of_daemon_set(obj)


def _of_stateful_set(sts: StatefulSet) -> str:
    status, wanted = sts.status, sts.spec.replicas or 0
    if status.ready_replicas < wanted:
        return f"Waiting for {wanted - status.ready_replicas} pods to be ready..."
    rolling = sts.spec.update_strategy.rolling_update
    if rolling is not None:
        new, due = status.updated_replicas, wanted - (rolling.partition or 0)
        if new < due:
            done = f"{new} out of {due} new pods have been updated..."
            return f"Waiting for partitioned roll out to finish: {done}"
        return f"partitioned roll out complete: {new} new pods have been updated..."
    if status.update_revision != status.current_revision:
        done = f"{status.updated_replicas} pods at revision {status.update_revision}..."
        return f"waiting for statefulset rolling update to complete {done}"
    done = f"{status.current_replicas} pods at revision {status.current_revision}..."
    return f"statefulset rolling update complete {done}"


def _of_daemon_set(ds: DaemonSet) -> str:
    status, wanted = ds.status, ds.status.desired_number_scheduled
    waiting = f'Waiting for daemon set "{ds.metadata.name}" rollout to finish:'
    if status.updated_number_scheduled < wanted:
        new = status.updated_number_scheduled
        return f"{waiting} {new} out of {wanted} new pods have been updated..."
    if status.number_available < wanted:
        return f"{waiting} {status.number_available} of {wanted} updated pods are available..."
    return f'daemon set "{ds.metadata.name}" successfully rolled out'
