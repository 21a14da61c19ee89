"""Seeded random durations and percentages, such as ``5s..20s`` and ``20%``.

Each call site has its own random stream, so changing one range does not affect the others.
"""

import random
from fractions import Fraction
from math import exp, log
from typing import Any

from kcm_lite.api.meta import Struct
from kcm_lite.sim.input.check import Problem, number, record, show
from kcm_lite.sim.input.durations import ALLOWED, parse_duration


class Range(Struct, frozen=True):
    """A uniform distribution from ``low`` to ``high`` seconds."""

    low: float
    high: float


class Exponential(Struct, frozen=True):
    """An exponential distribution with a mean of ``mean`` seconds."""

    mean: float


class LogNormal(Struct, frozen=True):
    """A log-normal distribution, defined by its median and 99th percentile in seconds."""

    median: float
    p99: float


type Times = float | Range | Exponential | LogNormal
"""A constant duration in seconds, or a distribution of durations."""


def draw(times: Times, rng: random.Random) -> float:
    """Sample a duration, rounded to microseconds."""
    match times:
        case Range(low, high):
            seconds = rng.uniform(low, high)
        case Exponential(mean):
            seconds = rng.expovariate(1 / mean) if mean else 0.0
        case LogNormal(median, p99):
            sigma = log(p99 / median) / 2.3263478740408408  # z-score of the 99th percentile
            seconds = median * exp(rng.gauss(0.0, sigma))
        case constant:
            return constant
    return round(seconds, 6)


class Chance:
    """The independent random streams of a run.

    Args:
        seed: The seed from which all streams are derived.
    """

    def __init__(self, seed: str) -> None:
        self._seed = seed
        self._random: dict[str, random.Random] = {}
        self._batches: dict[str, tuple[int, int]] = {}  # remaining (successes, samples) per stream

    def _of(self, stream: str) -> random.Random:
        if stream not in self._random:
            self._random[stream] = random.Random(f"{self._seed}/{stream}")
        return self._random[stream]

    def seconds(self, place: str, values: Range) -> float:
        """Sample a duration, rounded to milliseconds."""
        return round(self._of(place).uniform(values.low, values.high), 3)

    def wins(self, place: str, share: Fraction) -> bool:
        """Return True for a fraction of the calls, sampling without replacement.

        For example, at 20%, exactly one randomly chosen call in each batch of five returns True.
        """
        winning, left = self._batches.get(place, (0, 0))
        if left == 0:
            winning, left = share.numerator, share.denominator
        won = self._of(place).randrange(left) < winning
        self._batches[place] = winning - won, left - 1
        return won

    def _happens(self, place: str, probability: Fraction) -> bool:
        """Return True with a probability, whatever the earlier calls have returned."""
        return self._of(place).random() < probability

    def _streak(self, place: str, probability: Fraction) -> int:
        """Return how often an event happens in a row, given its probability between 0 and 1."""
        return int(log(1 - self._of(place).random()) / log(probability))


def parse_span(text: str) -> float | Range:
    """Parse a duration such as ``5s`` or a range such as ``5s..20s``.

    Raises:
        ValueError: The format is invalid, or the lower bound exceeds the upper bound.
    """
    low, dots, high = text.partition("..")
    try:
        if not dots:
            return parse_duration(text)
        both = Range(parse_duration(low), parse_duration(high))
    except ValueError:
        raise ValueError(f"got {show(text)}, want {ALLOWED}, or a range such as 5s..20s") from None
    if both.low > both.high:
        raise ValueError(f"got {show(text)}, want a range with the lower bound first")
    return both if both.low < both.high else both.low


def parse_share(text: str) -> Fraction:
    """Parse a fraction written as ``20%`` or ``0.2``.

    Raises:
        ValueError: The format is invalid, or the value is not between 0% and 100%.
    """
    number, percent, rest = text.strip().partition("%")
    plain = number.replace(".", "", 1)
    if not rest and plain.isascii() and plain.isdigit() and len(plain) < 10:
        part = Fraction(number) / (100 if percent else 1)
        if part <= 1:
            return part
    raise ValueError(f"got {show(text)}, want a percentage from 0% to 100%, such as 20%")


def span(value: Any, path: str, problems: list[Problem]) -> float | Range:
    """Validate a duration or a range of durations."""
    if isinstance(value, int | float) and not isinstance(value, bool) and 0 <= value < 1e9:
        return float(value)
    try:
        return parse_span(value if isinstance(value, str) else "")
    except ValueError as error:
        text = str(error)
        if not isinstance(value, str):
            text = f"got {show(value)}, want 0 or more seconds, or a range such as 5s..20s"
        problems.append(Problem(path, text))
        return 0.0


def share(value: Any, path: str, problems: list[Problem]) -> Fraction:
    """Validate a fraction written as ``20%`` or ``0.2``."""
    plain = isinstance(value, int | float) and not isinstance(value, bool)
    try:
        return parse_share(str(value) if plain or isinstance(value, str) else "")
    except ValueError:
        text = f"got {show(value)}, want a percentage from 0% to 100%, such as 20%"
        problems.append(Problem(path, text))
        return Fraction(0)


def rate(value: Any, path: str, problems: list[Problem]) -> float:
    """Validate a probability."""
    return float(share(value, path, problems))


def times(value: Any, path: str, problems: list[Problem]) -> Times:
    """Validate ``2``, ``2s..5s``, ``[2, 5]``, ``{mean: 2}`` or ``{median: 1, p99: 9}``."""
    if isinstance(value, Range | Exponential | LogNormal):
        return value
    if isinstance(value, list | tuple) and len(value) == 2:
        low, high = (number(v, f"{path}[{i}]", problems) for i, v in enumerate(value))
        if low > high:
            problems.append(Problem(path, f"got {show(value)}, want the lower bound first"))
        return Range(low, high)
    if not isinstance(value, dict):
        return span(value, path, problems)
    before, tailed = len(problems), "mean" not in value
    names = ("median", "p99") if tailed else ("mean",)
    given = record(dict.fromkeys(names, number), required=names)(value, path, problems)
    if len(problems) > before:
        return 0.0
    if not tailed:
        return Exponential(given["mean"])
    if not 0 < given["median"] <= given["p99"]:
        problems.append(Problem(path, f"got {show(value)}, want 0 < median <= p99"))
        return 0.0
    return LogNormal(given["median"], given["p99"])
