"""Validate a CronJob's schedule, time zone and Job template.

See: kubernetes ``pkg/apis/batch/validation``.
"""

from __future__ import annotations

import re

from kcm_lite.api.batch import ALLOW, FORBID, REPLACE, CronJob, CronJobSpec, JobTemplateSpec
from kcm_lite.api.cron import load_location, parse_schedule
from kcm_lite.api.meta import replace
from kcm_lite.api.validation.field import Causes, invalid, not_supported, one_of, required
from kcm_lite.api.validation.job import validate_job_spec
from kcm_lite.api.validation.meta import nonnegative, validate_meta, validate_meta_update

LONGEST_NAME = 52
"""The maximum CronJob name length. Job names add 11 characters and are limited to 63."""

_ZONE_PART = re.compile(r"[A-Za-z.\-_0-9+]{1,14}")


def validate_cron_job(cron_job: CronJob) -> Causes:
    """Check a new CronJob."""
    causes = validate_meta(cron_job.metadata) + _validate_spec(cron_job.spec, None)
    name = cron_job.metadata.name
    if len(name) > LONGEST_NAME:
        detail = f"must be no more than {LONGEST_NAME} characters"
        causes.append(invalid("metadata.name", name, detail))
    return causes


def validate_cron_job_update(new: CronJob, old: CronJob) -> Causes:
    """Check a CronJob update. Existing legacy values, such as ``TZ`` in a schedule, are allowed."""
    return validate_meta_update(new.metadata, old.metadata) + _validate_spec(new.spec, old.spec)


def _validate_spec(spec: CronJobSpec, old: CronJobSpec | None) -> Causes:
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
