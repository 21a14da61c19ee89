"""Read numbers and Kubernetes quantities as amounts that can be compared with each other."""

from typing import Any

from kcm_lite.api.quantity import parse_quantity


def amount_of(value: Any) -> float | None:
    """Return the value of a number or of a quantity such as ``250m``, or else None."""
    if isinstance(value, int | float):
        return None if isinstance(value, bool) else value
    # Kubernetes reads a bare suffix, such as "M", as 0.
    if not isinstance(value, str) or not value.lstrip("+-.")[:1].isdigit():
        return None
    try:
        return parse_quantity(value).nanos / 10**9
    except ValueError, OverflowError:
        return None
