"""Jobs and CronJobs.

See: kubernetes ``pkg/apis/batch/validation`` and ``pkg/registry/batch/job``.
"""

import re
from contextlib import suppress
from functools import partial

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
    OnExitCodes,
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
from kcm_lite.api.golang import parse_int, quote
from kcm_lite.api.kinds import defaults, strategy
from kcm_lite.api.kinds.gates import is_enabled
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.objects.semantic import POD_SPEC, POD_TEMPLATE, changed_fields
from kcm_lite.api.scheme import Rules
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.api.validation.builtin.core.pods import validate_pod_template, validate_selected
from kcm_lite.api.validation.builtin.core.podspecdiff import show_internal, show_template
from kcm_lite.api.validation.builtin.formats import (
    indexed,
    validate_domain_prefixed_path,
    validate_enum,
    validate_first_use,
    validate_max_items,
)
from kcm_lite.api.validation.builtin.immutability import with_changes
from kcm_lite.api.validation.builtin.notation import (
    QUALIFIED,
    Errors,
    Rule,
    at_most,
    check,
    reject,
    require,
)
from kcm_lite.api.validation.content import is_dns1123_label, max_len_message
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
_IMMUTABLE_FIELDS = (
    "completionMode",
    "podFailurePolicy",
    "backoffLimitPerIndex",
    "managedBy",
    "successPolicy",
)


def validate_job(job: Job, *, prefixed_labels: bool = True) -> Causes:
    """Check a new Job.

    Args:
        prefixed_labels: Whether to also require the ``batch.kubernetes.io/`` template labels.
    """
    causes = validate_meta(job.metadata)
    causes += _validate_generated_selector(job, prefixed_labels)
    causes += _validate_spec_with_selector(job.spec)
    name, last = job.metadata.name, (job.spec.completions or 0) - 1
    if is_indexed(job) and last >= 0 and is_dns1123_label(longest := f"{name}-{last}"):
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
    for field in _IMMUTABLE_FIELDS:
        if (now := value_at(new.spec, field)) != value_at(old.spec, field):
            if isinstance(now, PodFailurePolicy | SuccessPolicy):
                now = show_internal(now, type(now).__name__)
            causes.append(invalid(f"spec.{field}", now, IMMUTABLE))
    return causes


# ---- selector and labels


def _validate_generated_selector(job: Job, prefixed: bool) -> Errors:
    spec, meta, labels = job.spec, job.metadata, job.spec.template.metadata.labels
    if spec.manual_selector or spec.selector is None:
        return
    if not meta.uid:
        yield required("metadata.uid")
    expected = {LEGACY_CONTROLLER_UID: meta.uid, LEGACY_JOB_NAME: meta.name}
    if prefixed:
        expected |= {CONTROLLER_UID: meta.uid, JOB_NAME: meta.name}
    for key, value in expected.items():
        path, detail = f"spec.template.metadata.labels[{key}]", f"must be '{value}'"
        if labels.get(key) != value:
            yield invalid(path, labels, detail) if key in labels else required(path, detail)
    with suppress(SelectorError):  # reported when the selector itself is validated
        if not label_selector_as_selector(spec.selector).matches(expected):
            yield invalid("spec.selector", spec.selector, "`selector` not auto-generated")


def _validate_spec_with_selector(spec: JobSpec) -> Causes:
    causes = validate_job_spec(spec) + check({"selector!": validate_label_selector}, spec, "spec")
    with suppress(SelectorError):  # reported above
        selector = label_selector_as_selector(spec.selector)
        causes += validate_selected(spec.template, selector, "spec.template")
    return causes


# ---- spec


_PER_INDEX = ("backoffLimitPerIndex", "maxFailedIndexes")
_COUNTS = (
    *("parallelism", "completions", "activeDeadlineSeconds", "backoffLimit"),
    *("ttlSecondsAfterFinished", *_PER_INDEX),
)
_ONLY_INDEXED = "requires indexed completion mode"


def validate_job_spec(spec: JobSpec) -> Causes:
    """Check a Job spec except for its selector. CronJob templates use this check too."""
    causes = check(dict.fromkeys(_COUNTS, nonnegative), spec, "spec")
    if spec.max_failed_indexes is not None and spec.backoff_limit_per_index is None:
        causes.append(required("spec.backoffLimitPerIndex", "when maxFailedIndexes is specified"))
    if (manager := spec.managed_by) is not None:
        causes += validate_domain_prefixed_path(manager, "spec.managedBy")
        if len(manager.encode()) > LONGEST_MANAGED_BY:
            causes.append(too_long("spec.managedBy", LONGEST_MANAGED_BY))
    causes += validate_enum(spec.completion_mode, (NON_INDEXED, INDEXED), "spec.completionMode")
    if spec.completion_mode == INDEXED:
        causes += _validate_indexed(spec)
    elif spec.completion_mode in (None, NON_INDEXED):
        causes += check(dict.fromkeys(_PER_INDEX, reject(_ONLY_INDEXED)), spec, "spec")
    if spec.pod_failure_policy is not None:
        causes += validate_pod_failure_policy(spec, spec.pod_failure_policy)
    if spec.success_policy is not None:
        causes += validate_success_policy(spec, spec.success_policy)
    causes += validate_pod_replacement_policy(spec)
    causes += validate_pod_template(spec.template, "spec.template")
    return [*causes, *_validate_restart_policy(spec)]


def _validate_indexed(spec: JobSpec) -> Errors:
    completions, failed = spec.completions, spec.max_failed_indexes
    when = f"when completion mode is {INDEXED}"
    rule: Rule = {"completions": require(when), "parallelism": at_most(MOST_PARALLEL, f" {when}")}
    yield from check(rule, spec, "spec")
    if completions is not None and failed is not None and failed > completions:
        yield invalid("spec.maxFailedIndexes", failed, "must be less than or equal to completions")
    yield from at_most(MOST_FAILED_INDEXES)(failed or 0, "spec.maxFailedIndexes")
    if (completions or 0) > COMPLETIONS_SOFT_LIMIT and spec.backoff_limit_per_index is not None:
        above = f"above {COMPLETIONS_SOFT_LIMIT}"
        if failed is None:
            detail = f"must be specified when completions is {above}"
            yield required("spec.maxFailedIndexes", detail)
        when = f" when completions are {above} and used with backoff limit per index"
        limit = at_most(LIMIT_FOR_HIGH_COMPLETIONS, when)
        yield from check({"parallelism": limit, "maxFailedIndexes": limit}, spec, "spec")


def _validate_restart_policy(spec: JobSpec) -> Errors:
    path, policy = "spec.template.spec.restartPolicy", spec.template.spec.restart_policy
    if policy in ("", "Always"):
        yield required(path, 'valid values: "OnFailure", "Never"')
    elif policy not in ("OnFailure", "Never"):
        yield not_supported(path, policy, ("OnFailure", "Never"))
    elif spec.pod_failure_policy is not None and policy != "Never":
        yield invalid(path, policy, 'only "Never" is supported when podFailurePolicy is specified')


# ---- updates


def _validate_completions_update(new: JobSpec, old: JobSpec) -> Errors:
    path, completions = "spec.completions", new.completions
    if new.completion_mode != INDEXED:
        yield from immutable(completions, old.completions, path)
    elif completions not in (old.completions, None, new.parallelism):
        yield invalid(path, completions, "can only be modified in tandem with spec.parallelism")


def may_change_template(job: Job) -> bool:
    """Return whether a Job is fully suspended, which makes parts of its template mutable.

    It must have no active pods, and must either have the Suspended condition or never have started.
    """
    status = job.status
    known = status.start_time is None or is_condition_true(job, "Suspended")
    return bool(job.spec.suspend) and known and status.active == 0


def _validate_template_update(new: Job, old: Job) -> Errors:
    template, before = new.spec.template, old.spec.template
    if not may_change_template(old):
        path = "spec.template"
        if changed := [*changed_fields(template, before, POD_TEMPLATE, path)]:
            yield with_changes(invalid(path, show_template(template), IMMUTABLE), changed)
        return
    spec, path = template.spec, "spec.template.spec"
    if changed := [*changed_fields(spec, _with_mutable_fields(before.spec, spec), POD_SPEC, path)]:
        yield with_changes(invalid(path, show_internal(spec, "PodSpec"), IMMUTABLE), changed)


def _with_mutable_fields(old: PodSpec, new: PodSpec) -> PodSpec:
    """Return the old spec with the new one's scheduling directives and container resources."""
    affinity = {k: v for k, v in (old.affinity or {}).items() if k != "nodeAffinity"}
    affinity |= {k: v for k, v in (new.affinity or {}).items() if k == "nodeAffinity"}
    containers = {}
    for name in ("containers", "init_containers"):
        was, now = getattr(old, name), getattr(new, name)
        if len(was) == len(now):
            containers[name] = tuple(
                replace(a, resources=b.resources) if a.name == b.name else a
                for a, b in zip(was, now, strict=True)
            )
    return replace(
        old,
        affinity=None if new.affinity is None and not affinity else affinity,
        node_selector=new.node_selector,
        tolerations=new.tolerations,
        scheduling_gates=new.scheduling_gates,
        **containers,
    )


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


def validate_pod_failure_policy(spec: JobSpec, policy: PodFailurePolicy) -> Causes:
    """Check the rules in a Job's ``podFailurePolicy``."""
    path = "spec.podFailurePolicy.rules"
    causes = validate_max_items(policy.rules, MOST_RULES, path)
    return causes + each(policy.rules, partial(_validate_rule, spec), path)


def _validate_rule(spec: JobSpec, rule: PodFailurePolicyRule, path: str) -> Errors:
    if rule.action != "FailIndex":
        yield from _one_of(rule.action, ACTIONS, f"{path}.action")
    elif spec.backoff_limit_per_index is None:
        yield invalid(f"{path}.action", rule.action, "requires the backoffLimitPerIndex to be set")
    codes, conditions = rule.on_exit_codes, rule.on_pod_conditions
    if codes is not None:
        yield from _validate_exit_codes(spec, codes, f"{path}.onExitCodes")
    yield from validate_max_items(conditions, MOST_PATTERNS, f"{path}.onPodConditions")
    for pattern, at in indexed(conditions, f"{path}.onPodConditions"):
        yield from QUALIFIED(pattern.type, f"{at}.type")
        yield from _one_of(pattern.status, CONDITION_STATUSES, f"{at}.status")
    if codes is not None and conditions:
        yield omitted(path, "specifying both OnExitCodes and OnPodConditions is not supported")
    if codes is None and not conditions:
        yield omitted(path, "specifying one of OnExitCodes and OnPodConditions is required")


def _validate_exit_codes(spec: JobSpec, codes: OnExitCodes, path: str) -> Errors:
    yield from _one_of(codes.operator, OPERATORS, f"{path}.operator")
    pod = spec.template.spec
    names = {container.name for container in (*pod.containers, *pod.init_containers)}
    if codes.container_name is not None and codes.container_name not in names:
        detail = "must be one of the container or initContainer names in the pod template"
        yield invalid(f"{path}.containerName", codes.container_name, detail)
    path, values, used = f"{path}.values", codes.values, set[int]()
    if not values:
        yield invalid(path, values, "at least one value is required")
    yield from validate_max_items(values, MOST_EXIT_CODES, path)
    for value, at in indexed(values, path):
        if codes.operator == "In" and value == 0:
            yield invalid(at, value, "must not be 0 for the In operator")
        yield from validate_first_use(value, used, at)
    if list(values) != sorted(values):
        yield invalid(path, values, "must be ordered")


def validate_pod_replacement_policy(spec: JobSpec) -> Causes:
    """Check ``podReplacementPolicy``, which must be Failed if there is a pod failure policy."""
    allowed = REPLACEMENT_POLICIES if spec.pod_failure_policy is None else ("Failed",)
    return validate_enum(spec.pod_replacement_policy, allowed, "spec.podReplacementPolicy")


def validate_success_policy(spec: JobSpec, policy: SuccessPolicy) -> Causes:
    """Check ``successPolicy``, which is allowed only for Indexed Jobs."""
    path = "spec.successPolicy"
    if spec.completion_mode != INDEXED:
        return [invalid(path, show_internal(policy, "SuccessPolicy"), _ONLY_INDEXED)]
    missing = "at least one rules must be specified when the successPolicy is specified"
    rules = require(missing, [partial(_validate_success_rule, spec)])
    causes = validate_max_items(policy.rules, MOST_RULES, f"{path}.rules")
    return causes + check({"rules": rules}, policy, path)


def _validate_success_rule(spec: JobSpec, rule: SuccessPolicyRule, path: str) -> Errors:
    count, indexes = rule.succeeded_count, rule.succeeded_indexes
    completions, total = spec.completions or 0, 0
    if count is None and indexes is None:
        yield required(path, "at least one of succeededCount or succeededIndexes must be specified")
    limits = [at_most(completions, " (the number of specified completions)")]
    if indexes is not None:
        at = f"{path}.succeededIndexes"
        if len(indexes.encode()) > LONGEST_INDEXES:
            yield too_long(at, LONGEST_INDEXES)
        try:
            total = check_indexes(indexes, completions)
        except ValueError as error:
            yield invalid(at, indexes, f"error parsing succeededIndexes: {error}")
        what = "the number of indexes in the specified succeededIndexes field"
        limits.append(at_most(total, f" ({what})"))
    yield from check({"succeededCount": (nonnegative, *limits)}, rule, path)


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
            with suppress(ValueError):
                found.append(index_interval(part, completions))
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


def _validate_counts(status: JobStatus) -> Errors:
    for name in ("active", "succeeded", "failed", "ready", "terminating"):
        yield from nonnegative(getattr(status, name), f"status.{name}")
    uncounted, uids = status.uncounted_terminated_pods or _NOTHING, set[str]()
    for name in ("succeeded", "failed"):
        for uid, at in indexed(getattr(uncounted, name), f"status.uncountedTerminatedPods.{name}"):
            if not uid:
                yield invalid(at, uid, "must not be empty")
            elif uid in uids:
                yield duplicate(at, uid)
            uids.add(uid)


def _of_end(new: Job, old: Job) -> Errors:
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


def _of_finished(new: Job, old: Job) -> Errors:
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


def _of_indexes(new: Job, old: Job) -> Errors:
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


def _unreadable(text: str, completions: int, name: str) -> Errors:
    try:
        check_indexes(text, completions)
    except ValueError as error:
        yield invalid(f"status.{name}", text, f"error parsing {name}: {error}")


def _of_totals(new: Job, old: Job) -> Errors:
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


def _of_criteria(new: Job, old: Job) -> Errors:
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


def _of_change(new: Job, old: Job) -> Errors:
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
    causes = [*validate_meta(cron_job.metadata), *_validate_cron_job_spec(cron_job.spec, None)]
    if len(name := cron_job.metadata.name) > LONGEST_NAME:
        causes.append(invalid("metadata.name", name, max_len_message(LONGEST_NAME)))
    return causes


def validate_cron_job_update(new: CronJob, old: CronJob) -> Causes:
    """Check a CronJob update. Existing legacy values, such as ``TZ`` in a schedule, are allowed."""
    causes = validate_meta_update(new.metadata, old.metadata)
    return [*causes, *_validate_cron_job_spec(new.spec, old.spec)]


def _validate_cron_job_spec(spec: CronJobSpec, old: CronJobSpec | None) -> Errors:
    if spec.schedule:
        yield from _validate_schedule(spec, allow_zone=old is not None and "TZ" in old.schedule)
    else:
        yield required("spec.schedule")
    yield from nonnegative(spec.starting_deadline_seconds, "spec.startingDeadlineSeconds")
    if spec.time_zone is not None and (old is None or old.time_zone != spec.time_zone):
        yield from _validate_time_zone(spec.time_zone, "spec.timeZone")
    yield from one_of(spec.concurrency_policy, (ALLOW, FORBID, REPLACE), "spec.concurrencyPolicy")
    path, job = "spec.jobTemplate", spec.job_template.spec
    yield from (replace(c, field=f"{path}.{c.field}") for c in validate_job_spec(job))
    if job.selector is not None:
        yield invalid(f"{path}.spec.selector", job.selector, "`selector` will be auto-generated")
    if job.manual_selector:
        yield not_supported(f"{path}.spec.manualSelector", job.manual_selector, ("nil", "false"))
    yield from nonnegative(spec.successful_jobs_history_limit, "spec.successfulJobsHistoryLimit")
    yield from nonnegative(spec.failed_jobs_history_limit, "spec.failedJobsHistoryLimit")


def _validate_schedule(spec: CronJobSpec, allow_zone: bool) -> Errors:
    error = partial(invalid, "spec.schedule", spec.schedule)
    try:
        parse_schedule(spec.schedule)
    except ValueError as problem:
        yield error(str(problem))
    if "TZ" in spec.schedule and not allow_zone:
        yield error("cannot use TZ or CRON_TZ in schedule, use timeZone field instead")
    elif "TZ" in spec.schedule and spec.time_zone is not None:
        yield error("cannot use both timeZone field and TZ or CRON_TZ in schedule")


def _validate_time_zone(zone: str, path: str) -> Errors:
    parts = zone.split("/")
    if not zone:
        yield invalid(path, zone, "timeZone must be nil or non-empty string")
    elif any(p in (".", "..") or p[:1] == "-" or not _ZONE_PART.fullmatch(p) for p in parts):
        yield invalid(path, zone, f"unknown time zone {zone}")
    else:
        if zone.lower() == "local":
            url = "https://www.iana.org/time-zones"
            yield invalid(path, zone, f"timeZone must be an explicit time zone as defined in {url}")
        try:
            load_location(zone)
        except ValueError as error:
            yield invalid(path, zone, str(error))


CRON_JOB = Rules[CronJob](
    default=defaults.default_cron_job,
    validate=validate_cron_job,
    validate_update=validate_cron_job_update,
    validate_status_update=lambda new, old: [],
)
