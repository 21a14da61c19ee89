"""Validate StatefulSets.

See: kubernetes ``pkg/apis/apps/validation`` (``ValidateStatefulSet``).
"""

from __future__ import annotations

from typing import Any

from kcm_lite.api.apps import RollingUpdateStatefulSet, StatefulSet, StatefulSetSpec
from kcm_lite.api.core import PodTemplateSpec
from kcm_lite.api.meta import replace
from kcm_lite.api.selectors import Selector, SelectorError, label_selector_as_selector
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.core import check_claim_spec
from kcm_lite.api.validation.deployment import (
    number_of,
    validate_not_more_than_100_percent,
    validate_positive_int_or_percent,
)
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import (
    NEGATIVE,
    all_invalid,
    nonnegative,
    validate_annotations,
    validate_label_selector,
    validate_labels,
    validate_meta,
    validate_meta_update,
)
from kcm_lite.api.validation.pod import validate_pod_annotations, validate_pod_template
from kcm_lite.api.validation.podspecdiff import show_internal

ORDERED_READY, PARALLEL = "OrderedReady", "Parallel"
ROLLING_UPDATE, ON_DELETE = "RollingUpdate", "OnDelete"
RETAIN, DELETE = "Retain", "Delete"

CHANGEABLE = (
    "replicas",
    "template",
    "update_strategy",
    "min_ready_seconds",
    "ordinals",
    "revision_history_limit",
    "persistent_volume_claim_retention_policy",
)
"""The fields of the spec that an update may change."""


def validate_stateful_set(sts: StatefulSet) -> Causes:
    """Check a new StatefulSet. Its name is used in pod hostnames, so it cannot contain dots."""
    spec = sts.spec
    causes = validate_meta(sts.metadata, rule=is_dns1123_label) + _check_policies(spec)
    for i, claim in enumerate(spec.volume_claim_templates):
        causes += check_claim_spec(claim.spec, f"spec.volumeClaimTemplates[{i}].spec")
    causes += _check_numbers(spec)
    if spec.service_name:
        causes += all_invalid(
            "spec.serviceName", spec.service_name, is_dns1123_label(spec.service_name)
        )
    return causes + _check_pods(spec, whole=True)


def validate_stateful_set_update(new: StatefulSet, old: StatefulSet) -> Causes:
    """Check a StatefulSet update. Fields that determine pod identity and storage are immutable.

    Full template validation is skipped if the stored spec was already invalid.
    """
    causes = validate_meta_update(new.metadata, old.metadata)
    whole = not _check_spec(old.spec, whole=True)
    causes += _check_spec(new.spec, whole=whole)
    kept = {name: getattr(old.spec, name) for name in CHANGEABLE}
    if replace(new.spec, **kept) != old.spec:
        detail = (
            "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template',"
            " 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy'"
            " and 'minReadySeconds' are forbidden"
        )
        causes.append(forbidden("spec", detail))
    return causes


def _check_spec(spec: StatefulSetSpec, *, whole: bool) -> Causes:
    return _check_policies(spec) + _check_numbers(spec) + _check_pods(spec, whole=whole)


def _check_policies(spec: StatefulSetSpec) -> Causes:
    causes: Causes = []
    order, strategy = spec.pod_management_policy, spec.update_strategy
    if order not in (ORDERED_READY, PARALLEL):
        detail = f"must be '{ORDERED_READY}' or '{PARALLEL}'"
        causes.append(invalid("spec.podManagementPolicy", order, detail))
    rolling, path = strategy.rolling_update, "spec.updateStrategy"
    if strategy.type not in (ROLLING_UPDATE, ON_DELETE):
        shown = show_internal(strategy, "StatefulSetUpdateStrategy")
        causes.append(invalid(path, shown, f"must be '{ROLLING_UPDATE}' or '{ON_DELETE}'"))
    elif rolling is not None and strategy.type == ON_DELETE:
        shown = show_internal(rolling, "RollingUpdateStatefulSetStrategy")
        detail = f"only allowed for updateStrategy '{ROLLING_UPDATE}'"
        causes.append(invalid(f"{path}.rollingUpdate", shown, detail))
    elif rolling is not None:
        causes += _check_rolling_update(rolling, f"{path}.rollingUpdate")
    if (policy := spec.persistent_volume_claim_retention_policy) is not None:
        path = "spec.persistentVolumeClaimRetentionPolicy"
        for value, field in (
            (policy.when_deleted, "whenDeleted"),
            (policy.when_scaled, "whenScaled"),
        ):
            if value not in (RETAIN, DELETE):
                causes.append(not_supported(f"{path}.{field}", value, (RETAIN, DELETE)))
    return causes


def _check_rolling_update(rolling: RollingUpdateStatefulSet, path: str) -> Causes:
    causes = nonnegative(rolling.partition, f"{path}.partition")
    if (away := rolling.max_unavailable) is None:
        return causes
    causes += validate_positive_int_or_percent(away, f"{path}.maxUnavailable")
    if number_of(away) == 0:
        causes.append(invalid(f"{path}.maxUnavailable", away, "cannot be 0"))
    return causes + validate_not_more_than_100_percent(away, f"{path}.maxUnavailable")


def _check_numbers(spec: StatefulSetSpec) -> Causes:
    causes = nonnegative(spec.replicas, "spec.replicas")
    causes += nonnegative(spec.min_ready_seconds, "spec.minReadySeconds")
    first = None if spec.ordinals is None else spec.ordinals.start
    return causes + nonnegative(first, "spec.ordinals.start")


def _check_pods(spec: StatefulSetSpec, *, whole: bool) -> Causes:
    """Check the selector and template. ``whole`` enables full validation of the pod spec."""
    causes: Causes = []
    wanted, template, path = spec.selector, spec.template, "spec.template"
    if wanted is None:
        causes.append(required("spec.selector"))
    else:
        causes += validate_label_selector(wanted, "spec.selector")
        if not wanted.match_labels and not wanted.match_expressions:
            detail = "empty selector is invalid for statefulset"
            causes.append(invalid("spec.selector", wanted, detail))
    try:
        selector = label_selector_as_selector(wanted)
    except SelectorError:
        causes.append(invalid("spec.selector", wanted))
    else:
        causes += _check_template(_as_made(spec), selector, path, whole=whole)
    policy = template.spec.restart_policy
    if policy != "Always":
        causes.append(not_supported(f"{path}.spec.restartPolicy", policy, ("Always",)))
    if template.spec.active_deadline_seconds is not None:
        detail = "activeDeadlineSeconds in StatefulSet is not Supported"
        causes.append(forbidden(f"{path}.spec.activeDeadlineSeconds", detail))
    return causes


def _as_made(spec: StatefulSetSpec) -> PodTemplateSpec:
    """Return the effective pod template, in which claim templates override same-named volumes."""
    claims: dict[str, Any] = {c.metadata.name: c for c in spec.volume_claim_templates}
    claimed = [{"name": n, "persistentVolumeClaim": {"claimName": n}} for n in claims]
    pod = spec.template.spec
    if not (claims or pod.hostname or pod.subdomain):
        return spec.template
    others = [volume for volume in pod.volumes if volume.get("name") not in claims]
    pod = replace(pod, hostname="", subdomain="", volumes=(*claimed, *others))
    return replace(spec.template, spec=pod)


def _check_template(
    template: PodTemplateSpec, selector: Selector, path: str, *, whole: bool
) -> Causes:
    """Check a pod template. Metadata errors are reported twice, as they are upstream."""
    causes: Causes = []
    labels, annotations = template.metadata.labels, template.metadata.annotations
    if not selector.empty and not selector.matches(labels):
        detail = "`selector` does not match template `labels`"
        causes.append(invalid(f"{path}.metadata.labels", labels or None, detail))
    if whole:
        causes += validate_pod_template(template, path)
    causes += validate_labels(labels, f"{path}.labels")
    causes += validate_annotations(annotations, f"{path}.annotations")
    return causes + validate_pod_annotations(annotations, template.spec, f"{path}.annotations")


def validate_stateful_set_status_update(new: StatefulSet, old: StatefulSet) -> Causes:
    """Check that status counts are consistent and ``collisionCount`` does not decrease."""
    status = new.status
    total, ready, available = status.replicas, status.ready_replicas, status.available_replicas
    parts = {
        "readyReplicas": ready,
        "currentReplicas": status.current_replicas,
        "updatedReplicas": status.updated_replicas,
        "availableReplicas": available,
    }
    rest = {
        "observedGeneration": status.observed_generation,
        "collisionCount": status.collision_count or 0,
    }
    every = {"replicas": total, **parts, **rest}
    causes = [invalid(f"status.{k}", v, NEGATIVE) for k, v in every.items() if v < 0]
    detail = "cannot be greater than status.replicas"
    causes += [invalid(f"status.{k}", v, detail) for k, v in parts.items() if v > total]
    if available > ready:
        detail = "cannot be greater than status.readyReplicas"
        causes.append(invalid("status.availableReplicas", available, detail))
    causes += validate_meta_update(new.metadata, old.metadata)
    return causes + not_decremented(status.collision_count, old.status.collision_count)


def not_decremented(now: int | None, before: int | None) -> Causes:
    """Check that ``collisionCount`` does not decrease."""
    if before is None or (now or 0) >= before:
        return []
    return [invalid("status.collisionCount", now or 0, "cannot be decremented")]
