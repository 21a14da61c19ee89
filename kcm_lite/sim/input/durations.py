"""Parse and format durations, and define the default start time of a simulation."""

import re
from datetime import UTC, datetime

from kcm_lite.sim.input.check import Problem, show

START = datetime(2026, 1, 1, 0, 0, 0, 200_000, tzinfo=UTC)
"""The date and time at t=0: a fifth of a second past a full minute."""

UNITS = {"d": 86400.0, "h": 3600.0, "m": 60.0, "s": 1.0}
PATTERN = re.compile(
    r"(?:(\d+(?:\.\d+)?)d)?(?:(\d+(?:\.\d+)?)h)?(?:(\d+(?:\.\d+)?)m)?(?:(\d+(?:\.\d+)?)s?)?",
    re.ASCII,
)
ALLOWED = "a number of seconds or a duration such as 90s, 5m, 1h30m"

LONGEST_SPAN = 3650 * 86400.0
"""The longest supported duration, ten years, in seconds."""


TOO_LONG = "at most ten years (3650d)"


def parse_duration(text: str, longest: float = LONGEST_SPAN) -> float:
    """Parse a duration such as ``90``, ``1.5``, ``5m``, ``1h30m`` or ``2d`` into seconds.

    Raises:
        ValueError: The format is invalid, or the duration exceeds ``longest``.
    """
    found = PATTERN.fullmatch(text.strip())
    if not found or not any(found.groups()):
        raise ValueError(f"got {show(text)}, want {ALLOWED}")
    units = zip(found.groups(), UNITS.values(), strict=True)
    seconds = sum(float(n) * unit for n, unit in units if n)
    if seconds > longest:
        raise ValueError(f"got {show(text)}, want {TOO_LONG}")
    return seconds


def duration(value: object, path: str, problems: list[Problem]) -> float:
    """Validate a duration given as a number of seconds or as a string."""
    if isinstance(value, int | float) and not isinstance(value, bool) and value >= 0:
        if value <= LONGEST_SPAN:
            return float(value)
        problems.append(Problem(path, f"got {show(value)}, want {TOO_LONG}"))
        return 0.0
    if isinstance(value, str):
        try:
            return parse_duration(value)
        except ValueError as error:
            problems.append(Problem(path, str(error)))
            return 0.0
    problems.append(Problem(path, f"got {show(value)}, want {ALLOWED}"))
    return 0.0


def moment(value: object, path: str, problems: list[Problem]) -> datetime | None:
    """Validate a timestamp such as ``2026-03-29T00:30:00Z``. The default time zone is UTC."""
    try:
        found = datetime.fromisoformat(str(value))
        found = found.replace(tzinfo=UTC) if found.tzinfo is None else found.astimezone(UTC)
    except ValueError, OverflowError:
        found = None
    if found is None or not 1970 <= found.year < 2200:
        want = "a time from 1970 to 2199, such as 2026-03-29T00:30:00Z"
        problems.append(Problem(path, f"got {show(value)}, want {want}"))
        return None
    return found.replace(microsecond=START.microsecond)


def stamp(seconds: float) -> str:
    """Format a simulated time, for example as ``00:02.0`` or ``1:02:03.4``."""
    tenths = round(seconds * 10)
    minutes, tenths = divmod(tenths, 600)
    hours, minutes = divmod(minutes, 60)
    head = f"{hours}:{minutes:02d}" if hours else f"{minutes:02d}"
    return f"{head}:{tenths // 10:02d}.{tenths % 10}"
