"""Cron schedules: how they are read, and what clock changes do to them."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.cron import Schedule, load_location, parse_schedule
from kcm_lite.api.kinds.strategy import STRATEGIES


def runs(schedule: Schedule, after: str, count: int = 3) -> list[str]:
    found: list[str] = []
    at = schedule.next(datetime.fromisoformat(after).replace(tzinfo=UTC))
    while at is not None and len(found) < count:
        found.append(f"{at:%m-%d %H:%M}")
        at = schedule.next(at)
    return found


@pytest.mark.parametrize(
    ("text", "after", "want"),
    [
        ("*/20 * * * *", "2026-01-01 00:00:00.5", ["01-01 00:20", "01-01 00:40", "01-01 01:00"]),
        ("0 8 * * mon-FRI", "2026-01-02 08:00", ["01-05 08:00", "01-06 08:00", "01-07 08:00"]),
        ("0 0 13 * 5", "2026-02-10", ["02-13 00:00", "02-20 00:00", "02-27 00:00"]),
        ("0 0 */7 * 5", "2026-01-01", ["01-02 00:00", "01-08 00:00", "01-09 00:00"]),
        ("0 0 */1 * 5", "2026-01-01", ["01-02 00:00", "01-09 00:00", "01-16 00:00"]),
        ("@every 90m", "2026-01-01 00:07", ["01-01 01:37", "01-01 03:07", "01-01 04:37"]),
        ("0 0 31 2 *", "2026-01-01", []),
        (", * * * *", "2026-01-01", []),
    ],
)
def test_next_runs(text: str, after: str, want: list[str]) -> None:
    assert runs(parse_schedule(text), after) == want


@pytest.mark.parametrize(
    ("zone", "text", "after", "want"),
    [
        # shown twice: two runs; skipped: none
        ("Europe/Berlin", "0 2 * * *", "2026-10-24 12:00", ["10-25 00:00", "10-25 01:00"]),
        ("Europe/Berlin", "30 2 * * *", "2026-03-28 12:00", ["03-30 00:30", "03-31 00:30"]),
        # midnight itself is skipped: the search goes on past it
        ("America/Santiago", "0 0 * * *", "2026-09-05 12:00", ["09-07 03:00", "09-08 03:00"]),
        ("America/Havana", "0 0 * * 0", "2026-10-31 12:00", ["11-01 04:00", "11-01 05:00"]),
    ],
)
def test_clock_changes(zone: str, text: str, after: str, want: list[str]) -> None:
    assert runs(parse_schedule(f"TZ={zone} {text}"), after, 2) == want


def test_runs_come_in_order_whatever_the_clock_does() -> None:
    for zone in ("Europe/Berlin", "Australia/Lord_Howe", "Africa/Cairo", "Pacific/Apia"):
        schedule = parse_schedule(f"TZ={zone} 7,37 * * * *")
        at = datetime(2026, 1, 1, tzinfo=UTC)
        for _ in range(3000):
            following = schedule.next(at)
            assert following is not None
            assert timedelta() < following - at <= timedelta(hours=2)
            at = following


@pytest.mark.parametrize("zone", ["Bogus", "utc", "../etc/passwd", "/etc/passwd", "Europe", "a\0b"])
def test_what_is_not_a_time_zone(zone: str) -> None:
    with pytest.raises(ValueError, match=r"unknown time zone|invalid location name"):
        load_location(zone)


def causes(**spec: Any) -> list[str]:
    template = {"spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}
    spec = {"schedule": "@daily", "jobTemplate": {"spec": {"template": template}}} | spec
    meta = {"name": "x", "namespace": "default"}
    raw = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": meta, "spec": spec}
    obj = decode(raw)
    rules = STRATEGIES[type(obj)]
    return [f"{cause.field}: {cause.message}" for cause in rules.validate(rules.default(obj))]


def test_a_cron_job_is_checked_with_the_job_inside_it() -> None:
    assert causes() == []
    assert causes(timeZone="Europe/Berlin", concurrencyPolicy="Replace") == []
    (text,) = causes(schedule="* * * *")
    assert text.endswith("expected exactly 5 fields, found 4: [* * * *]")
    (text, _) = causes(jobTemplate={"spec": {"template": {"spec": {}}}})
    assert text.startswith("spec.jobTemplate.spec.template.spec.containers: Required value")
