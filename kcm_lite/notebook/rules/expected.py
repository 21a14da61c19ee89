"""What a rule expects, and the exception for a manager that does something else."""

import math
from dataclasses import dataclass

from kcm_lite.notebook.plots import Plot


@dataclass
class Broken(Exception):
    """The manager has broken a rule.

    Attributes:
        subject: What the rule has measured, such as "the number of active pods".
        expected: The value that would have passed.
        actual: The value that it has found.
        time: When that was, if it was before the end of the story.
        plot: The value over time.
    """

    subject: str
    expected: object
    actual: object
    time: float | None = None
    plot: Plot | None = None


@dataclass(frozen=True, eq=False)
class Range:
    """Equals any number within its bounds, so that it also works in a list or a dictionary."""

    low: float
    high: float
    text: str

    def __eq__(self, other: object) -> bool:
        return isinstance(other, int | float) and self.low <= other <= self.high

    def __repr__(self) -> str:
        return self.text


def at_least(low: float) -> Range:
    return Range(low, math.inf, f"at least {in_words(low)}")


def at_most(high: float) -> Range:
    return Range(-math.inf, high, f"at most {in_words(high)}")


def between(low: float, high: float) -> Range:
    return Range(low, high, f"{in_words(low)} to {in_words(high)}")


def about(value: float, tolerance: float = 2) -> Range:
    """By default, allow for timestamps in whole seconds, and for a sync a second late."""
    return Range(value - tolerance, value + tolerance, f"about {in_words(value)}")


def in_words(value: object) -> str:
    """Format a value for a reader, without Python's quotes and brackets."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{round(value, 3 if abs(value) < 1 else 1):g}"
    if isinstance(value, dict):
        value = [f"{name}={_nested(each)}" for name, each in value.items()]
    if isinstance(value, list | tuple):
        return ", ".join(map(_nested, value)) or "none"
    return "none" if value is None else str(value)


def _nested(value: object) -> str:
    if value and isinstance(value, dict | list):
        return f"({in_words(value)})"
    return in_words(value)
