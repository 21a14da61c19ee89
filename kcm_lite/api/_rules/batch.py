"""Jobs and CronJobs.

See: kubernetes ``pkg/apis/batch/validation`` and ``pkg/registry/batch/job``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sized
from contextlib import suppress
from functools import partial
from typing import Any

from kcm_lite.api._kinds import defaults, strategy
from kcm_lite.api._kinds.gates import is_enabled
from kcm_lite.api._rules.core.pods import validate_pod_template, validate_selected
from kcm_lite.api._rules.core.podspecdiff import show_internal, show_template
from kcm_lite.api._rules.formats import (
    validate_domain_prefixed_path,
    validate_enum,
    validate_format,
)
from kcm_lite.api.batch import (
    ALLOW,
    CONTROLLER_UID,
    FORBID,
    INDEXED,
    JOB_NAME,
    LEGACY_CONTROLLER_UID,
    LEGACY_JOB_NAME,
    NON_INDEXED,
    REPLACE,
    CronJob,
    CronJobSpec,
    Job,
    JobSpec,
    JobStatus,
    JobTemplateSpec,
    OnExitCodes,
    OnPodCondition,
    PodFailurePolicy,
    PodFailurePolicyRule,
    SuccessPolicy,
    SuccessPolicyRule,
    UncountedTerminatedPods,
    is_condition_true,
    is_indexed,
    is_job_finished,
)
from kcm_lite.api.core import PodSpec
from kcm_lite.api.cron import load_location, parse_schedule
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import parse_int, quote
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.scheme import Rules
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.api.validation.content import is_dns1123_label, is_qualified_name
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    each,
    invalid,
    not_supported,
    omitted,
    one_of,
    required,
    too_long,
    too_many,
)
from kcm_lite.api.validation.meta import (
    IMMUTABLE,
    immutable,
    nonnegative,
    validate_label_selector,
    validate_meta,
    validate_meta_update,
)

MOST_PARALLEL = MOST_FAILED_INDEXES = COMPLETIONS_SOFT_LIMIT = 100_000
LIMIT_FOR_HIGH_COMPLETIONS = 10_000
LONGEST_MANAGED_BY = 63


def validate_job(job: Job, *, prefixed_labels: bool = True) -> Causes:
    """Check a new Job.

    Args:
        prefixed_labels: Whether to also require the ``batch.kubernetes.io/`` template labels.
    """
    causes = validate_meta(job.metadata)
    causes += _validate_generated_selector(job, prefixed_labels)
    causes += _validate_spec_with_selector(job.spec)
    if job.spec.completion_mode == INDEXED and (job.spec.completions or 0) > 0:
        name = job.metadata.name
        longest = f"{name}-{(job.spec.completions or 0) - 1}"
        if is_dns1123_label(longest):
            detail = f"will not able to create pod with invalid DNS label: {longest}"
            causes.append(invalid("metadata.name", name, detail))
    return causes


def validate_job_update(new: Job, old: Job) -> Causes:
    """Check a Job update. A few template fields can change, but only while the Job is suspended."""
    labels = old.spec.template.metadata.labels
    causes = validate_job(new, prefixed_labels=JOB_NAME in labels and CONTROLLER_UID in labels)
    causes += validate_meta_update(new.metadata, old.metadata)
    causes += _validate_spec_with_selector(new.spec)
    causes += _validate_completions_update(new.spec, old.spec)
    causes += immutable(new.spec.selector, old.spec.selector, "spec.selector")
    causes += _validate_template_update(new, old)
    for name, path, kind in (
        ("completion_mode", "completionMode", ""),
        ("pod_failure_policy", "podFailurePolicy", "PodFailurePolicy"),
        ("backoff_limit_per_index", "backoffLimitPerIndex", ""),
        ("managed_by", "managedBy", ""),
        ("success_policy", "successPolicy", "SuccessPolicy"),
    ):
        now = getattr(new.spec, name)
        if now != getattr(old.spec, name):
            shown = show_internal(now, kind) if kind and now is not None else now
            causes.append(invalid(f"spec.{path}", shown, IMMUTABLE))
    return causes


# ---- selector and labels


def _validate_generated_selector(job: Job, prefixed: bool) -> Causes:
    spec, meta = job.spec, job.metadata
    if spec.manual_selector or spec.selector is None:
        return []
    causes: Causes = [] if meta.uid else [required("metadata.uid")]
    expected = {LEGACY_CONTROLLER_UID: meta.uid, LEGACY_JOB_NAME: meta.name}
    if prefixed:
        expected |= {CONTROLLER_UID: meta.uid, JOB_NAME: meta.name}
    for key, value in expected.items():
        causes += _has_label(spec.template.metadata, key, value)
    try:
        if not label_selector_as_selector(spec.selector).matches(expected):
            detail = "`selector` not auto-generated"
            causes.append(invalid("spec.selector", spec.selector, detail))
    except SelectorError:
        pass  # reported when the selector itself is validated
    return causes


def _has_label(meta: ObjectMeta, key: str, value: str) -> Causes:
    path, detail = f"spec.template.metadata.labels[{key}]", f"must be '{value}'"
    if key not in meta.labels:
        return [required(path, detail)]
    return [] if meta.labels[key] == value else [invalid(path, meta.labels, detail)]


def _validate_spec_with_selector(spec: JobSpec) -> Causes:
    causes = validate_job_spec(spec)
    if spec.selector is None:
        causes.append(required("spec.selector"))
    else:
        causes += validate_label_selector(spec.selector, "spec.selector")
    with suppress(SelectorError):  # reported above
        selector = label_selector_as_selector(spec.selector)
        causes += validate_selected(spec.template, selector, "spec.template")
    return causes


# ---- spec


def validate_job_spec(spec: JobSpec) -> Causes:
    """Check a Job spec except for its selector. CronJob templates use this check too."""
    causes: Causes = []
    for value, name in (
        (spec.parallelism, "parallelism"),
        (spec.completions, "completions"),
        (spec.active_deadline_seconds, "activeDeadlineSeconds"),
        (spec.backoff_limit, "backoffLimit"),
        (spec.ttl_seconds_after_finished, "ttlSecondsAfterFinished"),
        (spec.backoff_limit_per_index, "backoffLimitPerIndex"),
        (spec.max_failed_indexes, "maxFailedIndexes"),
    ):
        causes += nonnegative(value, f"spec.{name}")
    if spec.max_failed_indexes is not None and spec.backoff_limit_per_index is None:
        detail = "when maxFailedIndexes is specified"
        causes.append(required("spec.backoffLimitPerIndex", detail))
    if spec.managed_by is not None:
        causes += _validate_managed_by(spec.managed_by)
    causes += _validate_completion_mode(spec)
    if spec.pod_failure_policy is not None:
        causes += validate_pod_failure_policy(spec, spec.pod_failure_policy)
    if spec.success_policy is not None:
        causes += validate_success_policy(spec, spec.success_policy)
    causes += validate_pod_replacement_policy(spec)
    causes += validate_pod_template(spec.template, "spec.template")
    return causes + _validate_restart_policy(spec)


def _validate_managed_by(name: str) -> Causes:
    path = "spec.managedBy"
    causes = validate_domain_prefixed_path(name, path)
    if len(name.encode()) > LONGEST_MANAGED_BY:
        causes.append(too_long(path, LONGEST_MANAGED_BY))
    return causes


def _validate_completion_mode(spec: JobSpec) -> Causes:
    mode = spec.completion_mode
    causes = validate_enum(mode, (NON_INDEXED, INDEXED), "spec.completionMode")
    if mode == INDEXED:
        causes += _validate_indexed(spec)
    elif mode in (None, NON_INDEXED):
        for value, name in (
            (spec.backoff_limit_per_index, "backoffLimitPerIndex"),
            (spec.max_failed_indexes, "maxFailedIndexes"),
        ):
            if value is not None:
                detail = "requires indexed completion mode"
                causes.append(invalid(f"spec.{name}", value, detail))
    return causes


def _at_most(value: int | None, limit: int, name: str, when: str = "") -> Causes:
    if value is None or value <= limit:
        return []
    return [invalid(f"spec.{name}", value, f"must be less than or equal to {limit}{when}")]


def _validate_indexed(spec: JobSpec) -> Causes:
    causes: Causes = []
    completions, failed = spec.completions, spec.max_failed_indexes
    if completions is None:
        causes.append(required("spec.completions", f"when completion mode is {INDEXED}"))
    when = f" when completion mode is {INDEXED}"
    causes += _at_most(spec.parallelism, MOST_PARALLEL, "parallelism", when)
    if completions is not None and failed is not None and failed > completions:
        detail = "must be less than or equal to completions"
        causes.append(invalid("spec.maxFailedIndexes", failed, detail))
    causes += _at_most(failed, MOST_FAILED_INDEXES, "maxFailedIndexes")
    if (completions or 0) > COMPLETIONS_SOFT_LIMIT and spec.backoff_limit_per_index is not None:
        if failed is None:
            detail = f"must be specified when completions is above {COMPLETIONS_SOFT_LIMIT}"
            causes.append(required("spec.maxFailedIndexes", detail))
        when = (
            f" when completions are above {COMPLETIONS_SOFT_LIMIT}"
            " and used with backoff limit per index"
        )
        causes += _at_most(spec.parallelism, LIMIT_FOR_HIGH_COMPLETIONS, "parallelism", when)
        causes += _at_most(failed, LIMIT_FOR_HIGH_COMPLETIONS, "maxFailedIndexes", when)
    return causes


def _validate_restart_policy(spec: JobSpec) -> Causes:
    path, policy = "spec.template.spec.restartPolicy", spec.template.spec.restart_policy
    if policy in ("", "Always"):
        return [required(path, 'valid values: "OnFailure", "Never"')]
    if policy not in ("OnFailure", "Never"):
        return [not_supported(path, policy, ("OnFailure", "Never"))]
    if spec.pod_failure_policy is not None and policy != "Never":
        detail = 'only "Never" is supported when podFailurePolicy is specified'
        return [invalid(path, policy, detail)]
    return []


# ---- updates


def _validate_completions_update(new: JobSpec, old: JobSpec) -> Causes:
    path, completions = "spec.completions", new.completions
    if new.completion_mode != INDEXED:
        return immutable(completions, old.completions, path)
    if completions in (old.completions, None) or completions == new.parallelism:
        return []
    detail = "can only be modified in tandem with spec.parallelism"
    return [invalid(path, completions, detail)]


def may_change_template(job: Job) -> bool:
    """Return whether a Job is fully suspended, which makes parts of its template mutable.

    It must have no active pods, and must either have the Suspended condition or never have started.
    """
    status = job.status
    known = status.start_time is None or is_condition_true(job, "Suspended")
    return bool(job.spec.suspend) and known and status.active == 0


def _validate_template_update(new: Job, old: Job) -> Causes:
    template, before = new.spec.template, old.spec.template
    if not may_change_template(old):
        if template == before:
            return []
        return [invalid("spec.template", show_template(template), IMMUTABLE)]
    spec = _with_resources(_with_directives(before.spec, template.spec), template.spec)
    if spec == template.spec:
        return []
    shown = show_internal(template.spec, "PodSpec")
    return [invalid("spec.template.spec", shown, IMMUTABLE)]


def _with_directives(old: PodSpec, new: PodSpec) -> PodSpec:
    """Return the old spec with the scheduling directives copied from the new spec."""
    return replace(
        old,
        affinity=_node_affinity_of(new.affinity, old.affinity),
        node_selector=new.node_selector,
        tolerations=new.tolerations,
        scheduling_gates=new.scheduling_gates,
    )


def _node_affinity_of(
    new: Mapping[str, Any] | None, old: Mapping[str, Any] | None
) -> Mapping[str, Any] | None:
    """Return the old affinity with the new one's node affinity."""
    rest = {k: v for k, v in (old or {}).items() if k != "nodeAffinity"}
    if new is None:
        return rest or None
    return rest | {k: v for k, v in new.items() if k == "nodeAffinity"}


def _with_resources(old: PodSpec, new: PodSpec) -> PodSpec:
    """Return the old spec with the container resources copied from the new spec."""
    changes = {}
    for name in ("containers", "init_containers"):
        was, now = getattr(old, name), getattr(new, name)
        if len(was) == len(now):
            changes[name] = tuple(
                replace(a, resources=b.resources) if a.name == b.name else a
                for a, b in zip(was, now, strict=True)
            )
    return replace(old, **changes)


# --- failure policies, success policies and indexes ----------------------------------------------


ACTIONS = ("Count", "FailIndex", "FailJob", "Ignore")
OPERATORS = ("In", "NotIn")
CONDITION_STATUSES = ("False", "True", "Unknown")
REPLACEMENT_POLICIES = ("Failed", "TerminatingOrFailed")
MOST_RULES = MOST_PATTERNS = 20
MOST_EXIT_CODES = 255
LONGEST_INDEXES = 64 * 1024


def _one_of(value: str, allowed: tuple[str, ...], path: str) -> Causes:
    """Check a required enum value, listing the valid values if it is missing."""
    return one_of(value, allowed, path, f"valid values: [{' '.join(map(quote, allowed))}]")


def _max_items(items: Sized, limit: int, path: str) -> Causes:
    return [too_many(path, len(items), limit)] if len(items) > limit else []


def validate_pod_failure_policy(spec: JobSpec, policy: PodFailurePolicy) -> Causes:
    """Check the rules in a Job's ``podFailurePolicy``."""
    path = "spec.podFailurePolicy.rules"
    causes = _max_items(policy.rules, MOST_RULES, path)
    return causes + each(policy.rules, partial(_validate_rule, spec), path)


def _validate_rule(spec: JobSpec, rule: PodFailurePolicyRule, path: str) -> Causes:
    causes: Causes = []
    if rule.action != "FailIndex":
        causes += _one_of(rule.action, ACTIONS, f"{path}.action")
    elif spec.backoff_limit_per_index is None:
        detail = "requires the backoffLimitPerIndex to be set"
        causes.append(invalid(f"{path}.action", rule.action, detail))
    codes, conditions = rule.on_exit_codes, rule.on_pod_conditions
    if codes is not None:
        causes += _validate_exit_codes(spec, codes, f"{path}.onExitCodes")
    if conditions:
        causes += _validate_conditions(conditions, f"{path}.onPodConditions")
    if codes is not None and conditions:
        detail = "specifying both OnExitCodes and OnPodConditions is not supported"
        causes.append(omitted(path, detail))
    if codes is None and not conditions:
        detail = "specifying one of OnExitCodes and OnPodConditions is required"
        causes.append(omitted(path, detail))
    return causes


def _validate_conditions(patterns: tuple[OnPodCondition, ...], path: str) -> Causes:
    causes = _max_items(patterns, MOST_PATTERNS, path)
    for i, pattern in enumerate(patterns):
        name = pattern.type
        causes += validate_format(name, is_qualified_name, f"{path}[{i}].type")
        causes += _one_of(pattern.status, CONDITION_STATUSES, f"{path}[{i}].status")
    return causes


def _validate_exit_codes(spec: JobSpec, codes: OnExitCodes, path: str) -> Causes:
    causes = _one_of(codes.operator, OPERATORS, f"{path}.operator")
    pod = spec.template.spec
    names = {container.name for container in (*pod.containers, *pod.init_containers)}
    if codes.container_name is not None and codes.container_name not in names:
        detail = "must be one of the container or initContainer names in the pod template"
        causes.append(invalid(f"{path}.containerName", codes.container_name, detail))
    path, values = f"{path}.values", codes.values
    if not values:
        causes.append(invalid(path, values, "at least one value is required"))
    causes += _max_items(values, MOST_EXIT_CODES, path)
    for i, value in enumerate(values):
        if codes.operator == "In" and value == 0:
            causes.append(invalid(f"{path}[{i}]", value, "must not be 0 for the In operator"))
        if value in values[:i]:
            causes.append(duplicate(f"{path}[{i}]", value))
    if list(values) != sorted(values):
        causes.append(invalid(path, values, "must be ordered"))
    return causes


def validate_pod_replacement_policy(spec: JobSpec) -> Causes:
    """Check ``podReplacementPolicy``, which must be Failed if there is a pod failure policy."""
    allowed = REPLACEMENT_POLICIES if spec.pod_failure_policy is None else ("Failed",)
    return validate_enum(spec.pod_replacement_policy, allowed, "spec.podReplacementPolicy")


def validate_success_policy(spec: JobSpec, policy: SuccessPolicy) -> Causes:
    """Check ``successPolicy``, which is allowed only for Indexed Jobs."""
    path = "spec.successPolicy"
    if spec.completion_mode != INDEXED:
        shown = show_internal(policy, "SuccessPolicy")
        return [invalid(path, shown, "requires indexed completion mode")]
    path = f"{path}.rules"
    causes: Causes = []
    if not policy.rules:
        detail = "at least one rules must be specified when the successPolicy is specified"
        causes.append(required(path, detail))
    causes += _max_items(policy.rules, MOST_RULES, path)
    return causes + each(policy.rules, partial(_validate_success_rule, spec), path)


def _validate_success_rule(spec: JobSpec, rule: SuccessPolicyRule, path: str) -> Causes:
    causes: Causes = []
    count, indexes, completions = rule.succeeded_count, rule.succeeded_indexes, spec.completions
    if count is None and indexes is None:
        detail = "at least one of succeededCount or succeededIndexes must be specified"
        causes.append(required(path, detail))
    total = 0
    if indexes is not None:
        if len(indexes.encode()) > LONGEST_INDEXES:
            causes.append(too_long(f"{path}.succeededIndexes", LONGEST_INDEXES))
        try:
            total = check_indexes(indexes, completions or 0)
        except ValueError as error:
            detail = f"error parsing succeededIndexes: {error}"
            causes.append(invalid(f"{path}.succeededIndexes", indexes, detail))
    if count is not None:
        path = f"{path}.succeededCount"
        causes += nonnegative(count, path)
        for limit, what in (
            (completions or 0, "the number of specified completions"),
            (total, "the number of indexes in the specified succeededIndexes field"),
        ):
            if count > limit and (indexes is not None or what.endswith("completions")):
                detail = f"must be less than or equal to {limit} ({what})"
                causes.append(invalid(path, count, detail))
    return causes


def check_indexes(text: str, completions: int) -> int:
    """Validate an index list such as ``1,3-5``, and return the number of indexes in it.

    Raises:
        ValueError: An index is out of order, not an integer, or too large.
    """
    total, last = 0, -(2**31)
    for part in text.split(",") if text else ():
        first, end = index_interval(part, completions)
        if last >= first:
            raise ValueError(f"non-increasing order, previous: {last}, current: {first}")
        total, last = total + end - first + 1, end
    return total


def index_interval(text: str, completions: int) -> tuple[int, int]:
    """Parse an index interval: ``3-5`` becomes (3, 5), and ``3`` becomes (3, 3).

    Raises:
        ValueError: See `check_indexes`.
    """
    parts = text.split("-")
    if len(parts) > 2:
        raise ValueError(
            f"the fragment {quote(text)} violates the requirement that an index interval can have"
            " at most two parts separated by '-'"
        )
    ends = []
    for part in parts:
        try:
            ends.append(parse_int(part))
        except ValueError:
            raise ValueError(f"cannot convert string to integer for index: {quote(part)}") from None
        if ends[-1] >= completions:
            raise ValueError(f"too large index: {quote(part)}")
    if len(ends) == 2 and ends[0] >= ends[1]:
        raise ValueError(f"non-increasing order, previous: {ends[0]}, current: {ends[1]}")
    return ends[0], ends[-1]


def overlap_of(completed: str, failed: str, completions: int) -> int | None:
    """Return the first index that appears in both lists, ignoring malformed intervals."""

    def intervals(text: str) -> list[tuple[int, int]]:
        found = []
        for part in text.split(","):
            try:
                found.append(index_interval(part, completions))
            except ValueError:
                continue
        return found

    done, bad = intervals(completed), intervals(failed)
    i = j = 0
    while i < len(done) and j < len(bad):
        if done[i][0] <= bad[j][1] and bad[j][0] <= done[i][1]:
            return max(done[i][0], bad[j][0])
        if done[i][0] <= bad[j][0]:
            i += 1
        else:
            j += 1
    return None


# --- status updates ------------------------------------------------------------------------------


COMPLETE, FAILED, FINISHED = "Complete", "Failed", "Finished"
MET, TARGET, SUSPENDED = "SuccessCriteriaMet", "FailureTarget", "Suspended"
_NOTHING = UncountedTerminatedPods()
_CONDITIONS, _COMPLETION_TIME = "status.conditions", "status.completionTime"


def validate_job_status_update(new: Job, old: Job) -> Causes:
    """Check a status update from the Job controller or an external controller."""
    causes = validate_meta_update(new.metadata, old.metadata)
    if new.status is old.status:
        return causes
    causes += _validate_counts(new.status)
    for rules in (_of_end, _of_finished, _of_indexes, _of_totals, _of_criteria, _of_change):
        causes += rules(new, old)
    return causes


def _holds(job: Job, name: str) -> bool:
    """Return whether a condition is True. Finished means either Complete or Failed."""
    return is_job_finished(job) if name == FINISHED else is_condition_true(job, name)


def _changed(new: Job, old: Job, *names: str) -> bool:
    """Return whether any of the named fields or conditions changed."""
    return any(
        getattr(new.status, name) != getattr(old.status, name)
        if name in JobStatus.__struct_fields__
        else _holds(new, name) != _holds(old, name)
        for name in names
    )


def _validate_counts(status: JobStatus) -> Causes:
    causes: Causes = []
    for name in ("active", "succeeded", "failed", "ready", "terminating"):
        causes += nonnegative(getattr(status, name), f"status.{name}")
    uncounted, uids = status.uncounted_terminated_pods or _NOTHING, set[str]()
    for name in ("succeeded", "failed"):
        for i, uid in enumerate(getattr(uncounted, name)):
            path = f"status.uncountedTerminatedPods.{name}[{i}]"
            if not uid:
                causes.append(invalid(path, uid, "must not be empty"))
            elif uid in uids:
                causes.append(duplicate(path, uid))
            uids.add(uid)
    return causes


def _of_end(new: Job, old: Job) -> Iterator[Cause]:
    """Check Complete and Failed: mutual exclusion, interim conditions and ``completionTime``."""
    status, complete, failed = new.status, _holds(new, COMPLETE), _holds(new, FAILED)
    end = status.completion_time
    if _changed(new, old, COMPLETE, FAILED) and complete and failed:
        yield omitted(_CONDITIONS, "cannot set Complete=True and Failed=true conditions")
    if _changed(new, old, COMPLETE, TARGET) and complete and _holds(new, TARGET):
        yield omitted(_CONDITIONS, "cannot set Complete=True and FailureTarget=true conditions")
    if _changed(new, old, COMPLETE, "completion_time"):
        if end is not None and not complete:
            detail = "cannot set completionTime when there is no Complete=True condition"
            yield invalid(_COMPLETION_TIME, end, detail)
        if end is None and complete:
            yield required(_COMPLETION_TIME, "completionTime is required for Complete jobs")
    early = end is not None and status.start_time is not None and end < status.start_time
    if _changed(new, old, "start_time", "completion_time") and early:
        yield invalid(_COMPLETION_TIME, end, "must be equal to or after `startTime`")
    if _changed(new, old, FAILED, "failed_indexes") and failed and not _holds(new, TARGET):
        detail = "cannot set Failed=True condition without the FailureTarget=true condition"
        yield omitted(_CONDITIONS, detail)
    if _changed(new, old, COMPLETE, MET) and complete and not _holds(new, MET):
        detail = "cannot set Complete=True condition without the SuccessCriteriaMet=true condition"
        yield omitted(_CONDITIONS, detail)


def _of_finished(new: Job, old: Job) -> Iterator[Cause]:
    """Check that a finished Job has a start time and no active or uncounted pods."""
    status = new.status
    if not is_job_finished(new):
        return
    if _changed(new, old, FINISHED, "active") and status.active > 0:
        yield invalid("status.active", status.active, "active>0 is invalid for finished job")
    never_ran = new.spec.suspend is True and new.spec.completions == 0
    if _changed(new, old, FINISHED, "start_time") and status.start_time is None and not never_ran:
        yield required("status.startTime", "startTime is required for finished job")
    uncounted = status.uncounted_terminated_pods
    has_uncounted = uncounted not in (None, _NOTHING)
    if _changed(new, old, FINISHED, "uncounted_terminated_pods") and has_uncounted:
        path = "status.uncountedTerminatedPods"
        yield invalid(path, uncounted, "must be empty for finished job")


def _of_indexes(new: Job, old: Job) -> Iterator[Cause]:
    """Check that index lists are well-formed, disjoint and used only by Indexed Jobs."""
    status, spec = new.status, new.spec
    done, failed, completions = status.completed_indexes, status.failed_indexes, spec.completions
    per_index = spec.backoff_limit_per_index is not None
    done_changed = _changed(new, old, "completed_indexes")
    failed_changed = _changed(new, old, "failed_indexes")
    if done_changed and completions is not None:
        yield from _unreadable(done, completions, "completedIndexes")
    if failed_changed and completions is not None and per_index and failed is not None:
        yield from _unreadable(failed, completions, "failedIndexes")
    if done_changed and done and not is_indexed(new):
        detail = "cannot set non-empty completedIndexes when non-indexed completion mode"
        yield invalid("status.completedIndexes", done, detail)
    if failed is None:
        return
    if failed_changed and not per_index:
        detail = "cannot set non-null failedIndexes when backoffLimitPerIndex is null"
        yield invalid("status.failedIndexes", failed, detail)
    if (done_changed or failed_changed) and completions is not None:
        both = overlap_of(done, failed, completions)
        if both is not None:
            detail = f"failedIndexes and completedIndexes overlap at index: {both}"
            yield invalid("status.failedIndexes", failed, detail)


def _unreadable(text: str, completions: int, name: str) -> Iterator[Cause]:
    try:
        check_indexes(text, completions)
    except ValueError as error:
        yield invalid(f"status.{name}", text, f"error parsing {name}: {error}")


def _of_totals(new: Job, old: Job) -> Iterator[Cause]:
    """Check that a finished Job has no terminating pods, and that ``ready <= active``."""
    if not is_enabled("JobManagedBy"):
        return
    status = new.status
    ready, terminating = status.ready or 0, status.terminating or 0
    if _changed(new, old, FINISHED, "terminating") and terminating > 0 and is_job_finished(new):
        detail = "terminating>0 is invalid for finished job"
        yield invalid("status.terminating", terminating, detail)
    if _changed(new, old, "ready", "active") and ready > status.active:
        yield invalid("status.ready", ready, "cannot set more ready pods than active")


def _of_criteria(new: Job, old: Job) -> Iterator[Cause]:
    """Check that SuccessCriteriaMet is consistent with the other conditions."""
    met = _holds(new, MET)
    if met and _holds(new, FAILED):
        yield omitted(_CONDITIONS, "cannot set SuccessCriteriaMet=True and Failed=true conditions")
    if met and _holds(new, TARGET):
        detail = "cannot set SuccessCriteriaMet=True and FailureTarget=true conditions"
        yield omitted(_CONDITIONS, detail)
    if new.spec.success_policy is not None and not met and _holds(new, COMPLETE):
        detail = (
            "cannot set Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True"
        )
        yield omitted(_CONDITIONS, detail)


def _of_change(new: Job, old: Job) -> Iterator[Cause]:
    """Check that terminal conditions and timestamps are kept, and counters do not decrease."""
    now, was = new.status, old.status
    for name in (FAILED, COMPLETE, TARGET):
        if _holds(old, name) and not _holds(new, name):
            yield omitted(_CONDITIONS, f"cannot disable the terminal {name}=True condition")
    if now.failed < was.failed:
        yield invalid("status.failed", now.failed, "cannot decrease the failed counter")
    elastic = is_indexed(new) and new.spec.completions == new.spec.parallelism
    if now.succeeded < was.succeeded and not elastic:
        yield invalid("status.succeeded", now.succeeded, "cannot decrease the succeeded counter")
    end, before = now.completion_time, was.completion_time
    if end is not None and before is not None and end != before:
        yield invalid(_COMPLETION_TIME, end, IMMUTABLE)
    resuming = _holds(old, SUSPENDED) and any(
        c.type == SUSPENDED and c.status == "False" for c in now.conditions
    )
    if was.start_time not in (None, now.start_time) and not new.spec.suspend and not resuming:
        detail = "field is immutable for unsuspended job once set"
        yield invalid("status.startTime", now.start_time, detail)
    if _holds(old, MET) and not _holds(new, MET):
        yield omitted(_CONDITIONS, "cannot disable the SuccessCriteriaMet=True condition")
    if _holds(old, COMPLETE) and not _holds(old, MET) and _holds(new, MET):
        detail = "cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions"
        yield omitted(_CONDITIONS, detail)


JOB = Rules[Job](
    default=defaults.default_job,
    prepare_for_create=strategy.prepare_job_for_create,
    validate=validate_job,
    validate_update=validate_job_update,
    validate_status_update=validate_job_status_update,
    orphan_dependents=True,
)


# --- CronJobs ------------------------------------------------------------------------------------


LONGEST_NAME = 52
"""The maximum CronJob name length. Job names add 11 characters and are limited to 63."""

_ZONE_PART = re.compile(r"[A-Za-z.\-_0-9+]{1,14}")


def validate_cron_job(cron_job: CronJob) -> Causes:
    """Check a new CronJob."""
    causes = validate_meta(cron_job.metadata) + _validate_cron_job_spec(cron_job.spec, None)
    name = cron_job.metadata.name
    if len(name) > LONGEST_NAME:
        detail = f"must be no more than {LONGEST_NAME} characters"
        causes.append(invalid("metadata.name", name, detail))
    return causes


def validate_cron_job_update(new: CronJob, old: CronJob) -> Causes:
    """Check a CronJob update. Existing legacy values, such as ``TZ`` in a schedule, are allowed."""
    return validate_meta_update(new.metadata, old.metadata) + _validate_cron_job_spec(
        new.spec, old.spec
    )


def _validate_cron_job_spec(spec: CronJobSpec, old: CronJobSpec | None) -> Causes:
    causes: Causes = []
    if spec.schedule:
        causes += _validate_schedule(spec, allow_zone=old is not None and "TZ" in old.schedule)
    else:
        causes.append(required("spec.schedule"))
    causes += nonnegative(spec.starting_deadline_seconds, "spec.startingDeadlineSeconds")
    if spec.time_zone is not None and (old is None or old.time_zone != spec.time_zone):
        causes += _validate_time_zone(spec.time_zone)
    allowed = (ALLOW, FORBID, REPLACE)
    causes += one_of(spec.concurrency_policy, allowed, "spec.concurrencyPolicy")
    causes += _validate_job_template(spec.job_template)
    causes += nonnegative(spec.successful_jobs_history_limit, "spec.successfulJobsHistoryLimit")
    return causes + nonnegative(spec.failed_jobs_history_limit, "spec.failedJobsHistoryLimit")


def _validate_schedule(spec: CronJobSpec, allow_zone: bool) -> Causes:
    path, schedule, causes = "spec.schedule", spec.schedule, list[str]()
    try:
        parse_schedule(schedule)
    except ValueError as error:
        causes.append(str(error))
    if "TZ" in schedule and not allow_zone:
        causes.append("cannot use TZ or CRON_TZ in schedule, use timeZone field instead")
    elif "TZ" in schedule and spec.time_zone is not None:
        causes.append("cannot use both timeZone field and TZ or CRON_TZ in schedule")
    return [invalid(path, schedule, detail) for detail in causes]


def _validate_time_zone(zone: str) -> Causes:
    path = "spec.timeZone"
    if not zone:
        return [invalid(path, zone, "timeZone must be nil or non-empty string")]
    parts = zone.split("/")
    if any(p in (".", "..") or p[:1] == "-" or not _ZONE_PART.fullmatch(p) for p in parts):
        return [invalid(path, zone, f"unknown time zone {zone}")]
    causes: Causes = []
    if zone.lower() == "local":
        detail = (
            "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"
        )
        causes.append(invalid(path, zone, detail))
    try:
        load_location(zone)
    except ValueError as error:
        causes.append(invalid(path, zone, str(error)))
    return causes


def _validate_job_template(template: JobTemplateSpec) -> Causes:
    path, spec = "spec.jobTemplate", template.spec
    causes = [replace(c, field=f"{path}.{c.field}") for c in validate_job_spec(spec)]
    if spec.selector is not None:
        detail = "`selector` will be auto-generated"
        causes.append(invalid(f"{path}.spec.selector", spec.selector, detail))
    if spec.manual_selector:
        where = f"{path}.spec.manualSelector"
        causes.append(not_supported(where, spec.manual_selector, ("nil", "false")))
    return causes


CRON_JOB = Rules[CronJob](
    default=defaults.default_cron_job,
    validate=validate_cron_job,
    validate_update=validate_cron_job_update,
    validate_status_update=lambda new, old: [],
)
