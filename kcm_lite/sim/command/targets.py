"""The workload kinds that the what-if options can target."""

from __future__ import annotations

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import PodTemplateSpec, ReplicationController
from kcm_lite.api.meta import Object

ROLLING: tuple[type[Object], ...] = (Deployment, StatefulSet, DaemonSet)
SIZED: tuple[type[Object], ...] = (Deployment, ReplicaSet, ReplicationController, StatefulSet)
SERVING: tuple[type[Object], ...] = (*SIZED, DaemonSet)
ENDING: tuple[type[Object], ...] = (Job, CronJob)
WORKLOADS = (*SERVING, *ENDING)

Workload = Deployment | ReplicaSet | ReplicationController | StatefulSet | DaemonSet | Job | CronJob
FIRST: tuple[type[Object], ...] = (Deployment, ReplicaSet, ReplicationController, Job)
"""The preferred kinds when several workloads match and ``--target`` is not set."""


def name_of(obj: Object, namespace: str = "") -> str:
    """Return ``kind/name``, or ``kind/namespace/name`` for an object in another namespace."""
    meta = obj.metadata
    where = f"{meta.namespace}/" if namespace and meta.namespace != namespace else ""
    return f"{obj.KIND.lower()}/{where}{meta.name or meta.generate_name}"


def template_of(target: Workload) -> PodTemplateSpec:
    """Return a workload's pod template."""
    made = target.spec.job_template if isinstance(target, CronJob) else target
    return made.spec.template or PodTemplateSpec()
