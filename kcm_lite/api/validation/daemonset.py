"""Validate DaemonSets.

See: kubernetes ``pkg/apis/apps/validation`` (``ValidateDaemonSet``).
"""

from __future__ import annotations

from kcm_lite.api.apps import (
    TEMPLATE_GENERATION,
    DaemonSet,
    DaemonSetUpdateStrategy,
    RollingUpdateDaemonSet,
    template_generation,
)
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.api.validation.apps import same_selector
from kcm_lite.api.validation.deployment import (
    number_of,
    validate_not_more_than_100_percent,
    validate_positive_int_or_percent,
)
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import (
    NEGATIVE,
    nonnegative,
    validate_label_selector,
    validate_meta_update,
)
from kcm_lite.api.validation.pod import validate_pod_template
from kcm_lite.api.validation.podspecdiff import show_internal
from kcm_lite.api.validation.statefulset import ON_DELETE, ROLLING_UPDATE, not_decremented


def validate_daemon_set_update(new: DaemonSet, old: DaemonSet) -> Causes:
    """Check a DaemonSet update. The selector is immutable."""
    causes = validate_meta_update(new.metadata, old.metadata)
    return causes + same_selector(new, old) + check_daemon_set(new)


def check_daemon_set(ds: DaemonSet) -> Causes:
    """Check the spec of a DaemonSet."""
    spec, path = ds.spec, "spec.template"
    wanted, labels = spec.selector, spec.template.metadata.labels
    causes = validate_label_selector(wanted, "spec.selector")
    try:
        matches = label_selector_as_selector(wanted).matches(labels)
    except SelectorError:
        matches = True  # the invalid selector was reported above
    if not matches:
        detail = "`selector` does not match template `labels`"
        causes.append(invalid(f"{path}.metadata.labels", labels or None, detail))
    if wanted is not None and not wanted.match_labels and not wanted.match_expressions:
        detail = "empty selector is invalid for daemonset"
        causes.append(invalid("spec.selector", wanted, detail))
    causes += validate_pod_template(spec.template, path)
    policy = spec.template.spec.restart_policy
    if policy != "Always":
        causes.append(not_supported(f"{path}.spec.restartPolicy", policy, ("Always",)))
    if spec.template.spec.active_deadline_seconds is not None:
        detail = "activeDeadlineSeconds in DaemonSet is not Supported"
        causes.append(forbidden(f"{path}.spec.activeDeadlineSeconds", detail))
    causes += nonnegative(spec.min_ready_seconds, "spec.minReadySeconds")
    if template_generation(ds) is None:
        text = ds.metadata.annotations[TEMPLATE_GENERATION]
        where = f"metadata.annotations[{TEMPLATE_GENERATION}]"
        causes.append(invalid(where, text, "must be a number"))
    causes += _check_strategy(spec.update_strategy, "spec.updateStrategy")
    return causes + nonnegative(spec.revision_history_limit, "spec.revisionHistoryLimit")


def _check_strategy(strategy: DaemonSetUpdateStrategy, path: str) -> Causes:
    if strategy.type == ON_DELETE:
        return []
    if strategy.type != ROLLING_UPDATE:
        shown = show_internal(strategy, "DaemonSetUpdateStrategy")
        return [not_supported(path, shown, (ROLLING_UPDATE, ON_DELETE))]
    if strategy.rolling_update is None:
        return [required(f"{path}.rollingUpdate")]
    return _check_rolling_update(strategy.rolling_update, f"{path}.rollingUpdate")


def _check_rolling_update(rolling: RollingUpdateDaemonSet, path: str) -> Causes:
    """Check ``maxUnavailable`` and ``maxSurge``. Exactly one of them must be nonzero."""
    away, twice = rolling.max_unavailable or 0, rolling.max_surge or 0
    limits = ((away, f"{path}.maxUnavailable"), (twice, f"{path}.maxSurge"))
    causes: Causes = []
    for rule in (validate_positive_int_or_percent, validate_not_more_than_100_percent):
        for value, where in limits:
            causes += rule(value, where)
    if number_of(away) and number_of(twice):
        detail = "may not be set when maxUnavailable is non-zero"
        causes.append(invalid(f"{path}.maxSurge", twice, detail))
    elif not number_of(away) and not number_of(twice):
        causes.append(required(f"{path}.maxUnavailable", "cannot be 0 when maxSurge is 0"))
    return causes


def validate_daemon_set_status_update(new: DaemonSet, old: DaemonSet) -> Causes:
    """Check that status counts are non-negative and ``collisionCount`` does not decrease."""
    status = new.status
    numbers = {
        "currentNumberScheduled": status.current_number_scheduled,
        "numberMisscheduled": status.number_misscheduled,
        "desiredNumberScheduled": status.desired_number_scheduled,
        "numberReady": status.number_ready,
        "observedGeneration": status.observed_generation,
        "updatedNumberScheduled": status.updated_number_scheduled,
        "numberAvailable": status.number_available,
        "numberUnavailable": status.number_unavailable,
        "collisionCount": status.collision_count or 0,
    }
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += [invalid(f"status.{k}", v, NEGATIVE) for k, v in numbers.items() if v < 0]
    return causes + not_decremented(status.collision_count, old.status.collision_count)
