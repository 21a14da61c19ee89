"""Workload objects of the ``batch`` group. See: k8s.io/api ``batch/v1``."""

from typing import ClassVar

from kcm_lite.api.core import ObjectReference, PodTemplateSpec
from kcm_lite.api.meta import Condition, Int32, LabelSelector, Object, ObjectMeta, Struct, Time

INDEXED, NON_INDEXED = "Indexed", "NonIndexed"
TRACKING_FINALIZER = "batch.kubernetes.io/job-tracking"
COMPLETION_INDEX = "batch.kubernetes.io/job-completion-index"
INDEX_FAILURE_COUNT = "batch.kubernetes.io/job-index-failure-count"
INDEX_IGNORED_FAILURE_COUNT = "batch.kubernetes.io/job-index-ignored-failure-count"
CONTROLLER_UID, LEGACY_CONTROLLER_UID = "batch.kubernetes.io/controller-uid", "controller-uid"
JOB_NAME, LEGACY_JOB_NAME = "batch.kubernetes.io/job-name", "job-name"
JOB_CONTROLLER = "kubernetes.io/job-controller"
"""The ``managedBy`` value that selects the built-in Job controller."""

ALLOW, FORBID, REPLACE = "Allow", "Forbid", "Replace"
"""Concurrency policies, which apply when a CronJob is due while an earlier Job is running."""

SCHEDULED_AT = "batch.kubernetes.io/cronjob-scheduled-timestamp"
"""The annotation that records the scheduled time of a Job created by a CronJob."""


class OnExitCodes(Struct, frozen=True, kw_only=True):
    """The exit codes that a rule matches, in one container or in any. Exit code 0 is ignored."""

    KEPT: ClassVar[tuple[str, ...]] = ("operator", "values")

    container_name: str | None = None
    operator: str = ""  # In or NotIn
    values: tuple[Int32, ...] = ()


class OnPodCondition(Struct, frozen=True, kw_only=True):
    """A pod condition that a pod failure policy rule matches."""

    KEPT: ClassVar[tuple[str, ...]] = ("type", "status")

    type: str = ""
    status: str = ""


class PodFailurePolicyRule(Struct, frozen=True, kw_only=True):
    """The action to take for a matching failed pod: FailJob, FailIndex, Ignore or Count."""

    KEPT: ClassVar[tuple[str, ...]] = ("action",)

    action: str = ""
    on_exit_codes: OnExitCodes | None = None
    on_pod_conditions: tuple[OnPodCondition, ...] = ()


class PodFailurePolicy(Struct, frozen=True, kw_only=True):
    """Rules for handling failed pods. The first matching rule applies."""

    KEPT: ClassVar[tuple[str, ...]] = ("rules",)

    rules: tuple[PodFailurePolicyRule, ...] = ()


class SuccessPolicyRule(Struct, frozen=True, kw_only=True):
    """Which indexes, or how many, must succeed for the Job to succeed."""

    succeeded_indexes: str | None = None
    succeeded_count: Int32 | None = None


class SuccessPolicy(Struct, frozen=True, kw_only=True):
    """Rules that let an Indexed Job succeed before all of its indexes have completed."""

    KEPT: ClassVar[tuple[str, ...]] = ("rules",)

    rules: tuple[SuccessPolicyRule, ...] = ()


class JobSpec(Struct, frozen=True, kw_only=True):
    """The desired state of a Job: pod template, completions, parallelism and failure limits."""

    parallelism: Int32 | None = None
    completions: Int32 | None = None
    active_deadline_seconds: int | None = None
    pod_failure_policy: PodFailurePolicy | None = None
    success_policy: SuccessPolicy | None = None
    backoff_limit: Int32 | None = None
    backoff_limit_per_index: Int32 | None = None
    max_failed_indexes: Int32 | None = None
    selector: LabelSelector | None = None
    manual_selector: bool | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    ttl_seconds_after_finished: Int32 | None = None
    completion_mode: str | None = None
    suspend: bool | None = None
    pod_replacement_policy: str | None = None
    managed_by: str | None = None


class UncountedTerminatedPods(Struct, frozen=True, kw_only=True):
    """UIDs of finished pods that have not yet been added to the Job's status counters."""

    succeeded: tuple[str, ...] = ()
    failed: tuple[str, ...] = ()


class JobStatus(Struct, frozen=True, kw_only=True):
    """The observed state of a Job, including its pod counts and conditions."""

    conditions: tuple[Condition, ...] = ()
    start_time: Time | None = None
    completion_time: Time | None = None
    active: Int32 = 0
    succeeded: Int32 = 0
    failed: Int32 = 0
    terminating: Int32 | None = None
    completed_indexes: str = ""
    failed_indexes: str | None = None
    uncounted_terminated_pods: UncountedTerminatedPods | None = None
    ready: Int32 | None = None


class Job(Object, frozen=True, kw_only=True):
    """A workload that runs pods to completion until enough succeed or too many fail."""

    API_VERSION: ClassVar[str] = "batch/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: JobSpec = JobSpec()
    status: JobStatus = JobStatus()


class JobTemplateSpec(Struct, frozen=True, kw_only=True):
    """The template from which a CronJob creates Jobs."""

    metadata: ObjectMeta = ObjectMeta()
    spec: JobSpec = JobSpec()


class CronJobSpec(Struct, frozen=True, kw_only=True):
    """A CronJob's schedule, Job template, concurrency policy and history limits."""

    KEPT: ClassVar[tuple[str, ...]] = ("schedule", "job_template")

    schedule: str = ""
    time_zone: str | None = None
    starting_deadline_seconds: int | None = None
    concurrency_policy: str = ""
    suspend: bool | None = None
    job_template: JobTemplateSpec = JobTemplateSpec()
    successful_jobs_history_limit: Int32 | None = None
    failed_jobs_history_limit: Int32 | None = None


class CronJobStatus(Struct, frozen=True, kw_only=True):
    """A CronJob's active Jobs, last scheduled time and last successful completion time."""

    active: tuple[ObjectReference, ...] = ()
    last_schedule_time: Time | None = None
    last_successful_time: Time | None = None


class CronJob(Object, frozen=True, kw_only=True):
    """A workload that creates Jobs on a repeating schedule."""

    API_VERSION: ClassVar[str] = "batch/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: CronJobSpec = CronJobSpec()
    status: CronJobStatus = CronJobStatus()


def is_condition_true(job: Job, type: str) -> bool:
    """Return whether the Job has a condition of this type with status True."""
    return any(c.type == type and c.status == "True" for c in job.status.conditions)


def is_job_finished(job: Job) -> bool:
    """Return whether the Job has a terminal condition: Complete or Failed."""
    return is_condition_true(job, "Complete") or is_condition_true(job, "Failed")


def is_indexed(job: Job) -> bool:
    """Return whether the Job uses the Indexed completion mode."""
    return job.spec.completion_mode == INDEXED
