"""Format counts, names and taints in the same way in every report."""

from collections.abc import Sequence

from kcm_lite.api.core import Taint

MAX_NAMES = 3  # maximum number of names to list


def counted(count: int, noun: str = "pod") -> str:
    """Return a count and its noun, such as ``1 pod`` or ``3 nodes``."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def first_names(names: Sequence[str], separator: str = ", ") -> str:
    """List the first few names, followed by an ellipsis if there are more."""
    return separator.join([*names[:MAX_NAMES], "..."] if len(names) > MAX_NAMES else names)


def omitted(count: int, noun: str = "lines") -> str:
    """Return the line that replaces the truncated part of a report."""
    return f"... {count} {noun} omitted; use --all to show them"


def format_taint(taint: Taint) -> str:
    """Format a taint as kubectl does."""
    return f"{taint.key}{'=' if taint.value else ''}{taint.value}:{taint.effect}"
