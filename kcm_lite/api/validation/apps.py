"""Validate ReplicaSets and ControllerRevisions.

See: kubernetes ``pkg/apis/apps/validation``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.apps import ControllerRevision, DeploymentStatus, ReplicaSet, ReplicaSetStatus
from kcm_lite.api.core import PodTemplateSpec, ReplicationController, ReplicationControllerStatus
from kcm_lite.api.meta import LabelSelector
from kcm_lite.api.selectors import Selector, SelectorError, label_selector_as_selector
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import (
    NEGATIVE,
    immutable,
    nonnegative,
    validate_label_selector,
    validate_meta,
    validate_meta_update,
)
from kcm_lite.api.validation.pod import validate_pod_template


def check_replica_set(rs: ReplicaSet) -> Causes:
    """Check the spec of a ReplicaSet."""
    causes = nonnegative(rs.spec.replicas, "spec.replicas")
    causes += nonnegative(rs.spec.min_ready_seconds, "spec.minReadySeconds")
    return causes + validate_selector_and_template(rs.spec.selector, rs.spec.template)


def same_selector(new: Any, old: Any) -> Causes:
    """Check that a ReplicaSet or Deployment update does not change the selector."""
    return immutable(new.spec.selector, old.spec.selector, "spec.selector")


def check_replica_counts(obj: ReplicaSet | ReplicationController) -> Causes:
    """Check the replica counts in a ReplicaSet or ReplicationController status."""
    status = obj.status
    parts = {"fullyLabeledReplicas": status.fully_labeled_replicas}
    rest: dict[str, int | None] = {"observedGeneration": status.observed_generation}
    if isinstance(status, ReplicaSetStatus):
        rest["terminatingReplicas"] = status.terminating_replicas
    return validate_counts(status, parts, rest)


def validate_counts(
    status: ReplicaSetStatus | ReplicationControllerStatus | DeploymentStatus,
    parts: Mapping[str, int],
    rest: Mapping[str, int | None],
) -> Causes:
    """Check that no count is negative and that no subtotal exceeds ``status.replicas``.

    Args:
        status: Provides the total, ready and available replica counts.
        parts: Other subtotals of ``replicas``, keyed by status field name.
        rest: Values that only need to be non-negative, keyed by status field name.
    """
    total, ready, available = status.replicas, status.ready_replicas, status.available_replicas
    parts = {**parts, "readyReplicas": ready, "availableReplicas": available}
    every = {"replicas": total, **parts, **rest}
    causes = [invalid(f"status.{k}", v, NEGATIVE) for k, v in every.items() if (v or 0) < 0]
    detail = "cannot be greater than status.replicas"
    causes += [invalid(f"status.{k}", v, detail) for k, v in parts.items() if v > total]
    if available > ready:
        detail = "cannot be greater than readyReplicas"
        causes.append(invalid("status.availableReplicas", available, detail))
    return causes


def validate_selector_and_template(
    wanted: LabelSelector | None, template: PodTemplateSpec
) -> Causes:
    """Check the selector and pod template of a ReplicaSet or Deployment."""
    causes: Causes = []
    if wanted is None:
        causes.append(required("spec.selector"))
    else:
        causes += validate_label_selector(wanted, "spec.selector")
        if not wanted.match_labels and not wanted.match_expressions:
            # upstream uses this message for ReplicaSets too
            detail = "empty selector is invalid for deployment"
            causes.append(invalid("spec.selector", wanted, detail))
    try:
        selector = label_selector_as_selector(wanted)
    except SelectorError:
        causes.append(invalid("spec.selector", wanted, "invalid label selector"))
        return causes
    return causes + validate_template_of(template, selector, "spec.template", "ReplicaSet")


def validate_template_of(
    template: PodTemplateSpec, selector: Selector, path: str, kind: str
) -> Causes:
    """Check the pod template of a long-running workload."""
    causes: Causes = []
    labels = template.metadata.labels
    if not selector.empty and not selector.matches(labels):
        detail = "`selector` does not match template `labels`"
        causes.append(invalid(f"{path}.metadata.labels", labels or None, detail))
    causes += validate_pod_template(template, path)
    policy = template.spec.restart_policy
    if policy != "Always":
        causes.append(not_supported(f"{path}.spec.restartPolicy", policy, ("Always",)))
    if template.spec.active_deadline_seconds is not None:
        detail = f"activeDeadlineSeconds in {kind} is not Supported"
        causes.append(forbidden(f"{path}.spec.activeDeadlineSeconds", detail))
    return causes


def _validate_revision(revision: ControllerRevision) -> Causes:
    return validate_meta(revision.metadata) + nonnegative(revision.revision, "revision")


def validate_controller_revision(revision: ControllerRevision) -> Causes:
    """Check a new ControllerRevision, which must have ``data``."""
    causes = _validate_revision(revision)
    if revision.data is None:
        causes.append(required("data", "data is mandatory"))
    elif not isinstance(revision.data, Mapping):
        causes.append(required("data", "data must be a valid JSON object"))
    return causes


def validate_controller_revision_update(new: ControllerRevision, old: ControllerRevision) -> Causes:
    """Check a ControllerRevision update. ``revision`` can change, but ``data`` is immutable."""
    causes = validate_meta_update(new.metadata, old.metadata) + _validate_revision(new)
    return causes + immutable(new.data, old.data, "data")
