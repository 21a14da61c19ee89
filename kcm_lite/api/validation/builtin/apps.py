"""Workloads that keep pods running, including the ReplicationControllers of the core group.

See: kubernetes ``pkg/apis/apps/validation``.
"""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from kcm_lite.api.apps import (
    RECREATE,
    ROLLBACK_TO,
    ROLLING_UPDATE,
    TEMPLATE_GENERATION,
    ControllerRevision,
    DaemonSet,
    DaemonSetUpdateStrategy,
    Deployment,
    DeploymentStatus,
    DeploymentStrategy,
    ReplicaSet,
    ReplicaSetStatus,
    RollingUpdateDaemonSet,
    RollingUpdateDeployment,
    StatefulSet,
    StatefulSetSpec,
    StatefulSetUpdateStrategy,
    template_generation,
)
from kcm_lite.api.core import PodTemplateSpec, ReplicationController, ReplicationControllerStatus
from kcm_lite.api.golang import parse_int
from kcm_lite.api.intstr import IntOrString
from kcm_lite.api.kinds import defaults, strategy
from kcm_lite.api.kinds.gates import gated, is_enabled
from kcm_lite.api.kinds.strategy import (
    prepare_daemon_set_for_create,
    prepare_daemon_set_for_update,
)
from kcm_lite.api.meta import LabelSelector, replace
from kcm_lite.api.objects.semantic import changed_fields
from kcm_lite.api.scheme import Rules
from kcm_lite.api.selectors import (
    Selector,
    SelectorError,
    label_selector_as_selector,
    selector_from_set,
)
from kcm_lite.api.validation.builtin.core.persistentvolumes import check_claim_spec
from kcm_lite.api.validation.builtin.core.pods import (
    validate_pod_template,
    validate_selected,
    validate_template_meta,
)
from kcm_lite.api.validation.builtin.core.podspecdiff import show_internal
from kcm_lite.api.validation.builtin.formats import validate_enum, validate_format
from kcm_lite.api.validation.builtin.immutability import with_changes
from kcm_lite.api.validation.builtin.notation import (
    LABEL,
    Errors,
    Rule,
    check,
    enum,
    must,
    never,
    require,
)
from kcm_lite.api.validation.content import is_dns1123_label, is_dns1123_subdomain, is_valid_percent
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import (
    NEGATIVE,
    immutable,
    new,
    nonnegative,
    updated,
    validate_label_selector,
    validate_meta,
    validate_meta_update,
)

# --- shared rules --------------------------------------------------------------------------------


def same_selector(new: Any, old: Any) -> Causes:
    """Check that a ReplicaSet or Deployment update does not change the selector."""
    return immutable(new.spec.selector, old.spec.selector, "spec.selector")


def _validate_selector(selector: LabelSelector | None, kind: str) -> Causes:
    if selector is None:
        return [required("spec.selector")]
    if selector.match_labels or selector.match_expressions:
        return validate_label_selector(selector, "spec.selector")
    return [invalid("spec.selector", selector, f"empty selector is invalid for {kind}")]


def _validate_restarts(template: PodTemplateSpec, path: str, kind: str) -> Causes:
    """Check that the pods of a long-running workload never finish."""
    causes = validate_enum(template.spec.restart_policy, ("Always",), f"{path}.spec.restartPolicy")
    if template.spec.active_deadline_seconds is not None:
        detail = f"activeDeadlineSeconds in {kind} is not Supported"
        causes.append(forbidden(f"{path}.spec.activeDeadlineSeconds", detail))
    return causes


def validate_selector_and_template(
    wanted: LabelSelector | None, template: PodTemplateSpec
) -> Causes:
    """Check the selector and pod template of a ReplicaSet or Deployment."""
    causes = _validate_selector(wanted, "deployment")  # upstream says so for ReplicaSets too
    try:
        selector = label_selector_as_selector(wanted)
    except SelectorError:
        return [*causes, invalid("spec.selector", wanted, "invalid label selector")]
    return causes + validate_template_of(template, selector, "spec.template", "ReplicaSet")


def validate_template_of(
    template: PodTemplateSpec, selector: Selector, path: str, kind: str
) -> Causes:
    """Check the pod template of a long-running workload."""
    causes = validate_selected(template, selector, path) + validate_pod_template(template, path)
    return causes + _validate_restarts(template, path, kind)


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
    ready, available = status.ready_replicas, status.available_replicas
    parts = {**parts, "readyReplicas": ready, "availableReplicas": available}
    return _validate_subtotals(status.replicas, parts, rest, "readyReplicas")


def _validate_subtotals(
    total: int, parts: Mapping[str, int], rest: Mapping[str, int | None], ready_field: str
) -> Causes:
    every = {"replicas": total, **parts, **rest}
    causes = [invalid(f"status.{k}", v, NEGATIVE) for k, v in every.items() if (v or 0) < 0]
    detail = "cannot be greater than status.replicas"
    causes += [invalid(f"status.{k}", v, detail) for k, v in parts.items() if v > total]
    if (available := parts["availableReplicas"]) > parts["readyReplicas"]:
        detail = f"cannot be greater than {ready_field}"
        causes.append(invalid("status.availableReplicas", available, detail))
    return causes


def not_decremented(now: int | None, before: int | None) -> Causes:
    """Check that ``collisionCount`` does not decrease."""
    if before is None or (now or 0) >= before:
        return []
    return [invalid("status.collisionCount", now or 0, "cannot be decremented")]


def validate_positive_int_or_percent(value: IntOrString, path: str) -> Causes:
    """Check that a value is a non-negative integer or a percentage."""
    if isinstance(value, int):
        return nonnegative(value, path)
    return validate_format(value, is_valid_percent, path)


def validate_not_more_than_100_percent(value: IntOrString, path: str) -> Causes:
    """Check that a percentage is at most 100%. Integers have no upper limit."""
    if isinstance(value, int) or is_valid_percent(value):
        return []
    digits = value[:-1].lstrip("0")
    too_high = len(digits) > 3 or int(digits or "0") > 100
    return [invalid(path, value, "must not be greater than 100%")] if too_high else []


def number_of(value: IntOrString) -> int:
    """Return the numeric part of an integer or percentage, or 0 if it is malformed."""
    if isinstance(value, int):
        return value
    try:
        return parse_int(value.removesuffix("%"))
    except ValueError:
        return 0


# --- ReplicaSets and ReplicationControllers ------------------------------------------------------


def check_replica_set(rs: ReplicaSet) -> Causes:
    """Check the spec of a ReplicaSet."""
    causes = nonnegative(rs.spec.replicas, "spec.replicas")
    causes += nonnegative(rs.spec.min_ready_seconds, "spec.minReadySeconds")
    return causes + validate_selector_and_template(rs.spec.selector, rs.spec.template)


def check_replica_counts(obj: ReplicaSet | ReplicationController) -> Causes:
    """Check the replica counts in a ReplicaSet or ReplicationController status."""
    status = obj.status
    parts = {"fullyLabeledReplicas": status.fully_labeled_replicas}
    rest: dict[str, int | None] = {"observedGeneration": status.observed_generation}
    if isinstance(status, ReplicaSetStatus):
        rest["terminatingReplicas"] = status.terminating_replicas
    return validate_counts(status, parts, rest)


def is_long_name(name: str) -> list[str]:
    """Check a DNS subdomain name, reporting the length limit in bytes instead of characters."""
    return is_dns1123_subdomain(name, "bytes")


def check_replication_controller(rc: ReplicationController) -> Causes:
    """Check the spec of a ReplicationController; unlike a ReplicaSet's, its selector may change."""
    spec = rc.spec
    causes = nonnegative(spec.min_ready_seconds, "spec.minReadySeconds")
    if not spec.selector:
        causes.append(required("spec.selector"))
    if spec.replicas is None:
        causes.append(required("spec.replicas"))
    causes += nonnegative(spec.replicas, "spec.replicas")
    if spec.template is None:
        return [*causes, required("spec.template")]
    selector = selector_from_set(spec.selector)
    return causes + validate_template_of(
        spec.template, selector, "spec.template", "ReplicationController"
    )


REPLICA_SET = Rules[ReplicaSet](
    default=defaults.default_replica_set,
    check=check_replica_set,
    validate_update=updated(check_replica_set, same_selector),
    validate_status_update=updated(check_replica_counts),
)
REPLICATION_CONTROLLER = Rules[ReplicationController](
    default=defaults.default_replication_controller,
    check=check_replication_controller,
    validate=new(check_replication_controller, rule=is_long_name),
    validate_status_update=updated(check_replica_counts),
    orphan_dependents=True,
)


# --- Deployments ---------------------------------------------------------------------------------


def check_deployment(d: Deployment) -> Causes:
    """Check a Deployment's spec and rollback annotation."""
    spec = d.spec
    causes = nonnegative(spec.replicas, "spec.replicas")
    causes += validate_selector_and_template(spec.selector, spec.template)
    causes += validate_strategy(spec.strategy, "spec.strategy")
    causes += nonnegative(spec.min_ready_seconds, "spec.minReadySeconds")
    causes += nonnegative(spec.revision_history_limit, "spec.revisionHistoryLimit")
    causes += _validate_rollback(d.metadata.annotations.get(ROLLBACK_TO, ""))
    deadline = spec.progress_deadline_seconds
    causes += nonnegative(deadline, "spec.progressDeadlineSeconds")
    if deadline is not None and deadline <= spec.min_ready_seconds:
        detail = "must be greater than minReadySeconds"
        causes.append(invalid("spec.progressDeadlineSeconds", deadline, detail))
    return causes


def _validate_rollback(revision: str) -> Causes:
    """Check the rollback annotation, which upstream converts to an internal spec field."""
    try:
        return nonnegative(parse_int(revision), "spec.rollback.version") if revision else []
    except ValueError as error:
        return [invalid(f"metadata.annotations[{ROLLBACK_TO}]", revision, str(error))]


def validate_strategy(strategy: DeploymentStrategy, path: str) -> Causes:
    """Check the strategy type, and that ``rollingUpdate`` is set only for rolling updates."""
    if strategy.type == RECREATE:
        rule = never(f"may not be specified when strategy `type` is '{RECREATE}'")
    elif strategy.type == ROLLING_UPDATE:
        rule = require("this should be defaulted and never be nil", _validate_rolling_update)
    else:
        shown = show_internal(strategy, "DeploymentStrategy")
        return [not_supported(path, shown, (RECREATE, ROLLING_UPDATE))]
    return check({"rollingUpdate": rule}, strategy, path)


def _validate_rolling_update(rolling: RollingUpdateDeployment, path: str) -> Errors:
    unavailable, surge = rolling.max_unavailable or 0, rolling.max_surge or 0
    yield from validate_positive_int_or_percent(unavailable, f"{path}.maxUnavailable")
    yield from validate_positive_int_or_percent(surge, f"{path}.maxSurge")
    if not number_of(unavailable) and not number_of(surge):
        yield invalid(f"{path}.maxUnavailable", unavailable, "may not be 0 when `maxSurge` is 0")
    yield from validate_not_more_than_100_percent(unavailable, f"{path}.maxUnavailable")


def validate_deployment_status_update(new: Deployment, old: Deployment) -> Causes:
    """Check that status counts are consistent and ``collisionCount`` does not decrease."""
    causes, status = validate_meta_update(new.metadata, old.metadata), new.status
    causes += nonnegative(status.observed_generation, "status.observedGeneration")
    rest = {
        "unavailableReplicas": status.unavailable_replicas,
        "terminatingReplicas": status.terminating_replicas,
        "collisionCount": status.collision_count,
    }
    causes += validate_counts(status, {"updatedReplicas": status.updated_replicas}, rest)
    return causes + not_decremented(status.collision_count, old.status.collision_count)


DEPLOYMENT = Rules[Deployment](
    default=defaults.default_deployment,
    prepare_for_update=strategy.prepare_deployment_for_update,
    prepare_for_status_update=strategy.prepare_deployment_for_status_update,
    check=check_deployment,
    validate_update=updated(check_deployment, same_selector),
    validate_status_update=validate_deployment_status_update,
)


# --- StatefulSets --------------------------------------------------------------------------------


ORDERED_READY, PARALLEL = "OrderedReady", "Parallel"
ON_DELETE = "OnDelete"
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
    claims: Rule = {"volumeClaimTemplates": [{"spec": check_claim_spec}]}
    rule: Rule = (_POLICIES, claims, _NUMBERS, {"serviceName": LABEL}, _check_pods)
    return validate_meta(sts.metadata, rule=is_dns1123_label) + check(rule, sts.spec, "spec")


def validate_stateful_set_update(new: StatefulSet, old: StatefulSet) -> Causes:
    """Check a StatefulSet update. Fields that determine pod identity and storage are immutable.

    Full template validation is skipped if the stored spec was already invalid.
    """
    causes = validate_meta_update(new.metadata, old.metadata)
    full = not check((_POLICIES, _NUMBERS, _check_pods), old.spec, "spec")
    causes += check((_POLICIES, _NUMBERS, partial(_check_pods, full=full)), new.spec, "spec")
    kept = {name: getattr(old.spec, name) for name in CHANGEABLE}
    fixed = replace(new.spec, **kept)
    if changed := [*changed_fields(fixed, old.spec, "apps.v1.StatefulSetSpec", "spec")]:
        detail = (
            "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template',"
            " 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy'"
            " and 'minReadySeconds' are forbidden"
        )
        causes.append(with_changes(forbidden("spec", detail), changed))
    return causes


def _check_stateful_strategy(strategy: StatefulSetUpdateStrategy, path: str) -> Errors:
    types, detail = [ROLLING_UPDATE, ON_DELETE], f"must be '{ROLLING_UPDATE}' or '{ON_DELETE}'"
    if is_enabled("StatefulSetRecreateStrategy"):
        types.append(RECREATE)
        detail = f"must be '{ROLLING_UPDATE}', '{ON_DELETE}', or '{RECREATE}'"
    if strategy.type not in types:
        cause = invalid(path, show_internal(strategy, "StatefulSetUpdateStrategy"), detail)
        yield gated(cause, "StatefulSetRecreateStrategy") if strategy.type == RECREATE else cause
    elif (rolling := strategy.rolling_update) is not None and strategy.type != ROLLING_UPDATE:
        shown = show_internal(rolling, "RollingUpdateStatefulSetStrategy")
        detail = f"only allowed for updateStrategy '{ROLLING_UPDATE}'"
        yield invalid(f"{path}.rollingUpdate", shown, detail)
    else:
        yield from check(_ROLLING_UPDATE, rolling, f"{path}.rollingUpdate")


_ROLLING_UPDATE: Rule = {
    "partition": nonnegative,
    "maxUnavailable": (
        validate_positive_int_or_percent,
        must(number_of, "cannot be 0"),
        validate_not_more_than_100_percent,
    ),
}
_POLICIES: Rule = {
    "podManagementPolicy": must(
        lambda order: order in (ORDERED_READY, PARALLEL),
        f"must be '{ORDERED_READY}' or '{PARALLEL}'",
    ),
    "updateStrategy": _check_stateful_strategy,
    "persistentVolumeClaimRetentionPolicy": {
        "whenDeleted": enum(RETAIN, DELETE),
        "whenScaled": enum(RETAIN, DELETE),
    },
}
_NUMBERS: Rule = {
    "replicas": nonnegative,
    "minReadySeconds": nonnegative,
    "ordinals": {"start": nonnegative},
}


def _check_pods(spec: StatefulSetSpec, path: str, full: bool = True) -> Errors:
    """Check the selector and template. ``full`` enables full validation of the pod spec."""
    yield from _validate_selector(spec.selector, "statefulset")
    template, path = _effective_template(spec), f"{path}.template"
    try:
        selector = label_selector_as_selector(spec.selector)
    except SelectorError:
        yield invalid("spec.selector", spec.selector)
    else:
        yield from validate_selected(template, selector, path)
        if full:
            yield from validate_pod_template(template, path)
        yield from validate_template_meta(template, path)  # a second time, as upstream does
    yield from _validate_restarts(spec.template, path, "StatefulSet")


def _effective_template(spec: StatefulSetSpec) -> PodTemplateSpec:
    """Return the effective pod template, in which claim templates override same-named volumes."""
    claims: dict[str, Any] = {c.metadata.name: c for c in spec.volume_claim_templates}
    claimed = [{"name": n, "persistentVolumeClaim": {"claimName": n}} for n in claims]
    pod = spec.template.spec
    if not (claims or pod.hostname or pod.subdomain):
        return spec.template
    others = [volume for volume in pod.volumes if volume.get("name") not in claims]
    pod = replace(pod, hostname="", subdomain="", volumes=(*claimed, *others))
    return replace(spec.template, spec=pod)


def validate_stateful_set_status_update(new: StatefulSet, old: StatefulSet) -> Causes:
    """Check that status counts are consistent and ``collisionCount`` does not decrease."""
    status = new.status
    parts = {
        "readyReplicas": status.ready_replicas,
        "currentReplicas": status.current_replicas,
        "updatedReplicas": status.updated_replicas,
        "availableReplicas": status.available_replicas,
    }
    rest = {
        "observedGeneration": status.observed_generation,
        "collisionCount": status.collision_count,
    }
    causes = _validate_subtotals(status.replicas, parts, rest, "status.readyReplicas")
    causes += validate_meta_update(new.metadata, old.metadata)
    return causes + not_decremented(status.collision_count, old.status.collision_count)


STATEFUL_SET = Rules[StatefulSet](
    default=defaults.default_stateful_set,
    validate=validate_stateful_set,
    validate_update=validate_stateful_set_update,
    validate_status_update=validate_stateful_set_status_update,
)


# --- DaemonSets ----------------------------------------------------------------------------------


def validate_daemon_set_update(new: DaemonSet, old: DaemonSet) -> Causes:
    """Check a DaemonSet update. The selector is immutable."""
    causes = validate_meta_update(new.metadata, old.metadata)
    return causes + same_selector(new, old) + check_daemon_set(new)


def check_daemon_set(ds: DaemonSet) -> Causes:
    """Check the spec of a DaemonSet."""
    spec, path = ds.spec, "spec.template"
    causes = [] if spec.selector is None else _validate_selector(spec.selector, "daemonset")
    with suppress(SelectorError):  # reported above
        causes += validate_selected(spec.template, label_selector_as_selector(spec.selector), path)
    causes += validate_pod_template(spec.template, path)
    causes += _validate_restarts(spec.template, path, "DaemonSet")
    causes += nonnegative(spec.min_ready_seconds, "spec.minReadySeconds")
    if template_generation(ds) is None:
        text = ds.metadata.annotations[TEMPLATE_GENERATION]
        where = f"metadata.annotations[{TEMPLATE_GENERATION}]"
        causes.append(invalid(where, text, "must be a number"))
    causes += _check_daemon_strategy(spec.update_strategy, "spec.updateStrategy")
    return causes + nonnegative(spec.revision_history_limit, "spec.revisionHistoryLimit")


def _check_daemon_strategy(strategy: DaemonSetUpdateStrategy, path: str) -> Errors:
    if strategy.type == ROLLING_UPDATE:
        yield from check({"rollingUpdate!": _check_daemon_rolling_update}, strategy, path)
    elif strategy.type != ON_DELETE:
        shown = show_internal(strategy, "DaemonSetUpdateStrategy")
        yield not_supported(path, shown, (ROLLING_UPDATE, ON_DELETE))


def _check_daemon_rolling_update(rolling: RollingUpdateDaemonSet, path: str) -> Errors:
    """Check ``maxUnavailable`` and ``maxSurge``. Exactly one of them must be nonzero."""
    unavailable, surge = rolling.max_unavailable or 0, rolling.max_surge or 0
    for rule in (validate_positive_int_or_percent, validate_not_more_than_100_percent):
        yield from rule(unavailable, f"{path}.maxUnavailable")
        yield from rule(surge, f"{path}.maxSurge")
    if number_of(unavailable) and number_of(surge):
        yield invalid(f"{path}.maxSurge", surge, "may not be set when maxUnavailable is non-zero")
    elif not number_of(unavailable) and not number_of(surge):
        yield required(f"{path}.maxUnavailable", "cannot be 0 when maxSurge is 0")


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


DAEMON_SET = Rules[DaemonSet](
    default=defaults.default_daemon_set,
    prepare_for_create=prepare_daemon_set_for_create,
    prepare_for_update=prepare_daemon_set_for_update,
    check=check_daemon_set,
    validate_update=validate_daemon_set_update,
    validate_status_update=validate_daemon_set_status_update,
)


# --- ControllerRevisions -------------------------------------------------------------------------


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


CONTROLLER_REVISION = Rules[ControllerRevision](
    validate=validate_controller_revision,
    validate_update=validate_controller_revision_update,
)
