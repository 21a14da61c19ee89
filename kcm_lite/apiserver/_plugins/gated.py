"""Feature-gated fields, which the API server silently drops when their gate is disabled.

Only fields that affect a simulation are covered.

See: kubernetes ``pkg/registry/batch/job`` (``PrepareForCreate``) and ``pkg/api/pod``
(``dropDisabledFields``).
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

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
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from kcm_lite.apiserver._plugins.chain import WRITE
from kcm_lite.apiserver.registry import Plugin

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

DEFAULT_BACKOFF_LIMIT, NO_LIMIT = 6, 2**31 - 1


def disabled_fields(is_on: Callable[[str], bool]) -> Plugin | None:
    """Return an admission plugin that drops disabled fields, or None if all are enabled.

    Args:
        is_on: Takes a feature gate or release, and returns whether its features are enabled.
    """
    disabled = {
        struct: [name for name, source in fields.items() if not is_on(source)]
        for struct, fields in GATED.items()
    }
    kinds = frozenset(
        kind for struct, names in disabled.items() if names for kind in HOLDERS[struct]
    )
    if not kinds:
        return None
    return Plugin(
        "DisabledFields", WRITE, kinds, admit=lambda reg, request, new, old: _without(new, disabled)
    )


def _without(part: S, disabled: Mapping[type[msgspec.Struct], list[str]]) -> S:
    """Return a struct without its disabled fields, or the same instance if none are set."""
    kind, changes = type(part), dict[str, Any]()
    blank = kind()
    for name in disabled.get(kind, ()):
        if getattr(part, name) != getattr(blank, name):
            changes[name] = getattr(blank, name)
    for name in PARTS.get(kind, ()):
        inner = getattr(part, name)
        if isinstance(inner, tuple):
            stripped: Any = tuple(_without(item, disabled) for item in inner)
            same = all(map(operator.is_, stripped, inner))
        else:
            stripped = inner if inner is None else _without(inner, disabled)
            same = stripped is inner
        if not same:
            changes[name] = stripped
    if isinstance(part, JobSpec) and "backoff_limit_per_index" in disabled[JobSpec]:
        changes |= _without_indexes(part, changes)
    return replace(part, **changes) if changes else part


def _without_indexes(spec: JobSpec, changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return the other Job spec changes required when ``backoffLimitPerIndex`` is disabled."""
    out: dict[str, Any] = {}
    if "backoff_limit_per_index" in changes and spec.backoff_limit == NO_LIMIT:
        out["backoff_limit"] = DEFAULT_BACKOFF_LIMIT  # undo the default for per-index limits
    policy = changes.get("pod_failure_policy", spec.pod_failure_policy)
    if policy is not None:
        rules = tuple(rule for rule in policy.rules if rule.action != "FailIndex")
        if len(rules) < len(policy.rules):
            out["pod_failure_policy"] = replace(policy, rules=rules)
    return out
