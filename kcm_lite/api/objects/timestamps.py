"""Date arithmetic on values from API objects, which may be as large as their types allow."""

from datetime import UTC, datetime, timedelta

_NANOSECONDS = 10**9
_EARLIEST = datetime.min.replace(tzinfo=UTC)
_LATEST = datetime.max.replace(microsecond=0, tzinfo=UTC)


def add_seconds(time: datetime, seconds: int) -> datetime:
    """Return ``time`` plus ``seconds``, limited to the years 1 to 9999.

    Go stores durations as 64-bit nanoseconds, which overflow after 292 years. This function wraps
    around in the same way.
    """
    wrapped = ((seconds * _NANOSECONDS + 2**63) % 2**64 - 2**63) // _NANOSECONDS
    try:
        return time + timedelta(seconds=wrapped)
    except OverflowError:
        return _LATEST if wrapped > 0 else _EARLIEST
