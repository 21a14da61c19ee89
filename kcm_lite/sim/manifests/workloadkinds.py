"""The kinds that run pods, grouped by how they end and whether they scale."""

from __future__ import annotations

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import ReplicationController
from kcm_lite.api.meta import Object

SCALABLE: tuple[type[Object], ...] = (Deployment, ReplicaSet, ReplicationController, StatefulSet)
LONG_RUNNING: tuple[type[Object], ...] = (
    Deployment,
    StatefulSet,
    DaemonSet,
    ReplicaSet,
    ReplicationController,
)
BATCH: tuple[type[Object], ...] = (Job, CronJob)
WORKLOADS = (*LONG_RUNNING, *BATCH)

Workload = Deployment | ReplicaSet | ReplicationController | StatefulSet | DaemonSet | Job | CronJob


def name_of(obj: Object, namespace: str = "") -> str:
    """Return ``kind/name``, or ``kind/namespace/name`` for an object in another namespace."""
    meta = obj.metadata
    where = f"{meta.namespace}/" if namespace and meta.namespace != namespace else ""
    return f"{obj.KIND.lower()}/{where}{meta.name or meta.generate_name}"
