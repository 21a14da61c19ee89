"""The kinds that run pods, grouped by how they end and whether they scale."""

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import ReplicationController
from kcm_lite.api.meta import Object

SCALABLE = (Deployment, ReplicaSet, ReplicationController, StatefulSet)
LONG_RUNNING = (Deployment, StatefulSet, DaemonSet, ReplicaSet, ReplicationController)
BATCH = (Job, CronJob)
WORKLOADS = (*LONG_RUNNING, *BATCH)

ROLLING = (Deployment, StatefulSet, DaemonSet)
"""The kinds that replace their pods when the template changes."""

REPLICA_CONTROLLERS = (ReplicaSet, ReplicationController, StatefulSet, DaemonSet)
"""The kinds that own pods directly and have ``minReadySeconds``."""

CONVERGING = (*LONG_RUNNING, Job)
"""The kinds that reach a desired state, unlike a CronJob, which keeps creating Jobs."""

Workload = Deployment | ReplicaSet | ReplicationController | StatefulSet | DaemonSet | Job | CronJob
Rolling = Deployment | StatefulSet | DaemonSet


def name_of(obj: Object, namespace: str = "") -> str:
    """Return ``kind/name``, or ``kind/namespace/name`` for an object in another namespace."""
    meta = obj.metadata
    where = f"{meta.namespace}/" if namespace and meta.namespace != namespace else ""
    return f"{obj.KIND.lower()}/{where}{meta.name or meta.generate_name}"
