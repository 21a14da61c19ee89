"""The tables of gated fields by class, which the field table has replaced."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeVar

import msgspec

from kcm_lite.api.apps import (
    DaemonSet,
    DaemonSetSpec,
    Deployment,
    DeploymentSpec,
    ReplicaSet,
    ReplicaSetSpec,
    RollingUpdateStatefulSet,
    StatefulSet,
    StatefulSetSpec,
    StatefulSetUpdateStrategy,
)
from kcm_lite.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    HorizontalPodAutoscalerSpec,
    HPAScalingRules,
)
from kcm_lite.api.batch import CronJob, CronJobSpec, Job, JobSpec, JobTemplateSpec
from kcm_lite.api.core import (
    Container,
    Pod,
    PodSpec,
    PodTemplateSpec,
    ReplicationController,
    ReplicationControllerSpec,
)
from kcm_lite.api.meta import Object
from kcm_lite.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec

S = TypeVar("S", bound=msgspec.Struct)

GATED: Mapping[type[msgspec.Struct], Mapping[str, str]] = {
    HPAScalingRules: {"tolerance": "HPAConfigurableTolerance"},
    JobSpec: {
        "backoff_limit_per_index": "JobBackoffLimitPerIndex",
        "managed_by": "JobManagedBy",
        "max_failed_indexes": "JobBackoffLimitPerIndex",
        "pod_failure_policy": "1.26",
        "pod_replacement_policy": "JobPodReplacementPolicy",
        "success_policy": "JobSuccessPolicy",
    },
    PodSpec: {"scheduling_gates": "PodSchedulingReadiness"},
    Container: {"restart_policy": "SidecarContainers"},
    RollingUpdateStatefulSet: {"max_unavailable": "MaxUnavailableStatefulSet"},
    StatefulSetSpec: {"persistent_volume_claim_retention_policy": "1.27"},
    PodDisruptionBudgetSpec: {"unhealthy_pod_eviction_policy": "1.27"},
}
"""Each field's feature gate, or the release that enabled it if v1.36 no longer has the gate."""

WORKLOADS = (
    CronJob,
    DaemonSet,
    Deployment,
    Job,
    Pod,
    ReplicaSet,
    ReplicationController,
    StatefulSet,
)

HOLDERS: Mapping[type[msgspec.Struct], tuple[type[Object], ...]] = {
    HPAScalingRules: (HorizontalPodAutoscaler,),
    JobSpec: (CronJob, Job),
    PodSpec: WORKLOADS,
    Container: WORKLOADS,
    RollingUpdateStatefulSet: (StatefulSet,),
    StatefulSetSpec: (StatefulSet,),
    PodDisruptionBudgetSpec: (PodDisruptionBudget,),
}
"""The kinds that contain each struct with gated fields."""

PARTS: Mapping[type[msgspec.Struct], tuple[str, ...]] = {
    **dict.fromkeys(WORKLOADS, ("spec",)),
    HorizontalPodAutoscaler: ("spec",),
    PodDisruptionBudget: ("spec",),
    HorizontalPodAutoscalerSpec: ("behavior",),
    HorizontalPodAutoscalerBehavior: ("scale_up", "scale_down"),
    CronJobSpec: ("job_template",),
    JobTemplateSpec: ("spec",),
    **dict.fromkeys(
        (DaemonSetSpec, DeploymentSpec, JobSpec, ReplicaSetSpec, ReplicationControllerSpec),
        ("template",),
    ),
    StatefulSetSpec: ("template", "update_strategy"),
    StatefulSetUpdateStrategy: ("rolling_update",),
    PodTemplateSpec: ("spec",),
    PodSpec: ("containers", "init_containers"),
}
"""The fields to descend into when looking for gated fields."""
