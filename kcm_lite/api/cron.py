"""Cron schedules: ``*/5 8-18 * * MON-FRI``, ``@daily``, ``@every 1h30m``.

Kubernetes parses schedules with the Go library robfig/cron, which differs from other cron
implementations: Sunday must be 0, not 7; a step such as ``5/15`` continues to the end of the range;
and daylight saving time transitions can skip or repeat runs.

See: github.com/robfig/cron ``parser.go``, ``spec.go``; kubernetes ``pkg/util/parsers``.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from functools import lru_cache
from typing import NamedTuple, Protocol
from zoneinfo import ZoneInfo

from kcm_lite.api.golang import parse_duration, parse_int

SECOND, MINUTE, HOUR = timedelta(seconds=1), timedelta(minutes=1), timedelta(hours=1)
YEARS_AHEAD = 5
"""How many years to search before concluding that a schedule never runs."""


class Schedule(Protocol):
    """A schedule that can compute its next run time."""

    def next(self, after: datetime) -> datetime | None:
        """Return the first run later than ``after``, in UTC; None if there is none."""


@lru_cache
def load_location(name: str) -> tzinfo:
    """Return a time zone by its name in the IANA database, such as ``Europe/Berlin``.

    Raises:
        ValueError: The time zone is unknown. The message matches Go's.
    """
    if name in ("", "UTC", "Local"):
        return UTC  # controllers run in UTC
    if ".." in name.split("/") or name[0] in "/\\":
        raise ValueError("time: invalid location name")
    try:
        return ZoneInfo(name)
    except LookupError, ValueError, OSError:
        raise ValueError(f"unknown time zone {name}") from None


@dataclass(frozen=True, slots=True)
class Every:
    """A fixed-interval schedule, measured from the previous run and not aligned to the hour."""

    seconds: int

    def next(self, after: datetime) -> datetime:
        """Return the time one interval later, truncated to whole seconds."""
        return after.replace(microsecond=0) + timedelta(seconds=self.seconds)


@dataclass(frozen=True, slots=True)
class Clock:
    """A schedule that matches calendar dates and wall-clock times in a time zone.

    Attributes:
        any_day: Whether day of month or day of week is ``*``. If so, both fields must match;
            otherwise a match on either is enough.
    """

    minutes: frozenset[int]
    hours: frozenset[int]
    days: frozenset[int]
    months: frozenset[int]
    weekdays: frozenset[int]
    any_day: bool
    zone: tzinfo = UTC

    def next(self, after: datetime) -> datetime | None:
        """Return the first matching time later than ``after``.

        A local time that is skipped when daylight saving time starts has no run that day. A time
        that repeats when daylight saving time ends has two runs.
        """
        at = after.astimezone(UTC).replace(microsecond=0) + SECOND
        last_year = at.astimezone(self.zone).year + YEARS_AHEAD
        if not (self.minutes and self.hours and self.months):
            return None  # a field of just "," matches nothing
        moved = False
        while at.astimezone(self.zone).year <= last_year:
            for step in STEPS:
                at, moved, again = step.seek(self, at, moved)
                if again:
                    break
            else:
                return at
        return None

    def has_day(self, local: datetime) -> bool:
        """Return whether a date matches the day-of-month and day-of-week fields."""
        day, weekday = local.day in self.days, local.isoweekday() % 7 in self.weekdays
        return day and weekday if self.any_day else day or weekday


# --- the search ---------------------------------------------------------------------------------


def local_time(zone: tzinfo, wall: datetime) -> datetime:
    """Convert a wall-clock time to UTC, resolving ambiguous or skipped times as Go does."""
    guess = wall.replace(tzinfo=UTC)
    offset = _offset(zone, guess)
    return guess - (_offset(zone, guess - offset) if offset else offset)


def _offset(zone: tzinfo, at: datetime) -> timedelta:
    return at.astimezone(zone).utcoffset() or timedelta()


def _wall(at: datetime, zone: tzinfo) -> datetime:
    return at.astimezone(zone).replace(tzinfo=None, fold=0)


def _month_start(at: datetime, zone: tzinfo) -> datetime:
    return local_time(zone, _wall(at, zone).replace(day=1, hour=0, minute=0, second=0))


def _next_month(at: datetime, zone: tzinfo) -> datetime:
    wall = _wall(at, zone)
    years, month = divmod(wall.month, 12)
    return local_time(zone, wall.replace(year=wall.year + years, month=month + 1))


def _day_start(at: datetime, zone: tzinfo) -> datetime:
    return local_time(zone, _wall(at, zone).replace(hour=0, minute=0, second=0))


def _next_day(at: datetime, zone: tzinfo) -> datetime:
    """Advance to the next midnight, or to the day's first hour if midnight is skipped."""
    at = local_time(zone, _wall(at, zone) + timedelta(days=1))
    hour = at.astimezone(zone).hour
    return at + (24 - hour if hour > 12 else -hour) * HOUR


def _hour_start(at: datetime, zone: tzinfo) -> datetime:
    return local_time(zone, _wall(at, zone).replace(minute=0, second=0))


class Step(NamedTuple):
    """One stage of the search for the next run, covering one unit such as months or hours.

    Attributes:
        fits: Tests whether this unit of a local time matches the schedule.
        start: Truncates a time to the start of the unit. Applied before the first advance.
        move: Advances a time by one unit.
        value: Extracts this unit from a local time.
        first: The unit's lowest value. After wrapping to it, the search rechecks the larger units.
    """

    fits: Callable[[Clock, datetime], bool]
    start: Callable[[datetime, tzinfo], datetime]
    move: Callable[[datetime, tzinfo], datetime]
    value: Callable[[datetime], int]
    first: int = 0

    def seek(self, clock: Clock, at: datetime, moved: bool) -> tuple[datetime, bool, bool]:
        """Advance a time until this unit matches the schedule or wraps around.

        Return the new time, whether the search has advanced so far, and whether it must restart.
        """
        local = at.astimezone(clock.zone)
        while not self.fits(clock, local):
            at = self.move(at if moved else self.start(at, clock.zone), clock.zone)
            moved, local = True, at.astimezone(clock.zone)
            if self.value(local) == self.first:
                return at, moved, True
        return at, moved, False


STEPS = (
    Step(lambda c, t: t.month in c.months, _month_start, _next_month, lambda t: t.month, 1),
    Step(Clock.has_day, _day_start, _next_day, lambda t: t.day, 1),
    Step(lambda c, t: t.hour in c.hours, _hour_start, lambda t, _: t + HOUR, lambda t: t.hour),
    Step(
        lambda c, t: t.minute in c.minutes,
        lambda t, _: t.replace(second=0),
        lambda t, _: t + MINUTE,
        lambda t: t.minute,
    ),
    Step(
        lambda c, t: t.second == 0,
        lambda t, _: t,
        lambda t, _: t.replace(second=0) + MINUTE,
        lambda t: t.second,
    ),
)
"""The search stages, from the largest unit to the smallest."""


# --- reading ------------------------------------------------------------------------------------


class Field(NamedTuple):
    """The allowed range and symbolic names of a schedule field."""

    least: int
    most: int
    names: Mapping[str, int] = {}


def _names(text: str, first: int) -> dict[str, int]:
    return {name: i for i, name in enumerate(text.split(), first)}


FIELDS = (
    Field(0, 59),
    Field(0, 23),
    Field(1, 31),
    Field(1, 12, _names("jan feb mar apr may jun jul aug sep oct nov dec", 1)),
    Field(0, 6, _names("sun mon tue wed thu fri sat", 0)),
)
"""Minute, hour, day of the month, month, day of the week."""

DESCRIPTORS = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
EVERY = "@every "

_ZONE = re.compile(r"(?:CRON_)?TZ=")


@lru_cache(maxsize=4096)
def parse_schedule(text: str) -> Schedule:
    """Parse a cron schedule. A ``TZ=`` prefix is supported, although CronJobs now reject it.

    Raises:
        ValueError: The schedule is invalid. The message matches upstream's.
    """
    if not text:
        raise ValueError("empty spec string")
    zone: tzinfo = UTC
    if prefix := _ZONE.match(text):
        name, space, text = text[prefix.end() :].partition(" ")
        if not space:  # robfig/cron panics here, and Kubernetes reports the panic as an error
            crash = "runtime error: slice bounds out of range [:-1]"
            raise ValueError(f"invalid schedule format: {crash}")
        try:
            zone = load_location(name)
        except ValueError as error:
            raise ValueError(f"provided bad location {name}: {error}") from None
        text = text.strip()
    if text.startswith(EVERY):
        try:
            seconds = parse_duration(text.removeprefix(EVERY))
        except ValueError as error:
            raise ValueError(f"failed to parse duration {text}: {error}") from None
        return Every(max(int(seconds), 1))
    if text.startswith("@"):
        if text not in DESCRIPTORS:
            raise ValueError(f"unrecognized descriptor: {text}")
        text = DESCRIPTORS[text]
    parts = text.split()
    if len(parts) != len(FIELDS):
        found = f"found {len(parts)}: [{' '.join(parts)}]"
        raise ValueError(f"expected exactly {len(FIELDS)} fields, {found}")
    parsed = [parse_field(part, field) for part, field in zip(parts, FIELDS, strict=True)]
    (minutes, _), (hours, _), (days, star), (months, _), (weekdays, other) = parsed
    return Clock(minutes, hours, days, months, weekdays, star or other, zone)


def parse_field(text: str, field: Field) -> tuple[frozenset[int], bool]:
    """Return the values matched by a field such as ``1-5,*/10``, and whether it is a wildcard."""
    numbers: set[int] = set()
    star = False
    for part in filter(None, text.split(",")):
        found, every = _parse_range(part, field)
        numbers.update(found)
        star = star or every
    return frozenset(numbers), star


def _parse_range(text: str, field: Field) -> tuple[range, bool]:
    """Parse ``5``, ``1-5`` or ``*``, with an optional step."""
    span, *steps = text.split("/")
    low, *high = span.split("-")
    star = low in ("*", "?")
    if star:
        start, end = field.least, field.most
    else:
        start = end = _parse_number(low, field.names)
        if len(high) > 1:
            raise ValueError(f"too many hyphens: {text}")
        if high:
            end = _parse_number(high[0], field.names)
    if len(steps) > 1:
        raise ValueError(f"too many slashes: {text}")
    step = _parse_number(steps[0]) if steps else 1
    if steps and not high:
        end = field.most
    if start < field.least:
        problem = f"beginning of range ({start}) below minimum ({field.least})"
    elif end > field.most:
        problem = f"end of range ({end}) above maximum ({field.most})"
    elif start > end:
        problem = f"beginning of range ({start}) beyond end of range ({end})"
    elif step == 0:
        problem = "step of range should be a positive number"
    else:
        return range(start, end + 1, step), star and step == 1
    raise ValueError(f"{problem}: {text}")


def _parse_number(text: str, names: Mapping[str, int] = {}) -> int:
    if (named := names.get(text.lower())) is not None:
        return named
    try:
        number = parse_int(text, function="Atoi")
    except ValueError as error:
        raise ValueError(f"failed to parse int from {text}: {error}") from None
    if number < 0:
        raise ValueError(f"negative number ({number}) not allowed: {text}")
    return number
