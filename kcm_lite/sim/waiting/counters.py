"""Let the function of a wait read the counters that a status omits because they are 0.

A new Deployment's status has neither ``replicas`` nor ``readyReplicas``. The function
``readyReplicas == 0`` is rightly true for it. ``readyReplicas == replicas`` is true too, but only
because there are no pods yet. The status therefore records which counters the function reads, and
what it compares them with.
"""

import operator
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any

import msgspec

from kcm_lite.api.codec.yaml import dump_as

ZERO_WHEN_HEALTHY = {"unavailableReplicas", "numberUnavailable", "numberMisscheduled"}
"""A function that tests one of these for 0 is not waiting for a workload to have no pods."""


@dataclass
class _Usage:
    """What one call of a function has done with the counters that are 0."""

    has_test: bool = False  # as in "replicas == 0" and "replicas < 2"
    has_ceiling: bool = False  # as in "replicas <= 3" and "min(replicas, 3)"
    has_comparison: bool = False  # as in "readyReplicas == replicas"


class Status(dict[str, Any]):
    """A status whose omitted counters read as 0. ``in`` and ``get`` show that they are absent."""

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        _allow_dumping()
        self._counters: set[str] = set()
        self._read: set[str] = set()
        self._usage = _Usage()
        self.has_supplied_zero = False
        self.requested: set[str] = set()

    def supply_counters(self, kind: type[msgspec.Struct]) -> None:
        """Take the names of the counters from the class of a status."""
        for field in msgspec.structs.fields(kind):
            if type(field.default) is int and field.default == 0:
                self._counters.add(field.encode_name)

    def __getitem__(self, key: str) -> Any:
        if key not in self._counters:
            return super().__getitem__(key)
        self.has_supplied_zero |= key not in self
        return self.get(key, 0)

    def get(self, key: str, default: Any = None) -> Any:
        self.requested.add(key)
        value = super().get(key, default)
        if key not in self._counters or key == "observedGeneration":
            return value
        self._read.add(key)
        if type(value) is int and value == 0:
            return _tracked(0, self._usage, counts_pods=key not in ZERO_WHEN_HEALTHY)
        return value

    def is_inconclusive(self) -> bool:
        """Return whether the function has only compared counters that are all 0."""
        if not self.has_supplied_zero or len(self._read) < 2 or self._read <= ZERO_WHEN_HEALTHY:
            return False
        if self._usage.has_test or any(map(super().get, self._read)):
            return False
        # In "readyReplicas == replicas <= 3", the ceiling only excludes a surge.
        return self._usage.has_comparison or not self._usage.has_ceiling


def _comparison(compare: Callable[[Any, Any], Any]) -> Any:
    def method(self: _Counter, other: Any) -> Any:
        if isinstance(other, _Counter):
            self.usage.has_comparison = True
            return compare(int(self), int(other))
        # A float's arithmetic cannot be tracked, so 0.0 may well be "0.9 * replicas".
        is_number = isinstance(other, int) or (isinstance(other, float) and other != 0)
        if self.counts_pods and is_number:
            if other >= 1 and compare in (operator.le, operator.gt):
                self.usage.has_ceiling = True
            elif other > 0 or compare(0, other) != compare(1, other):
                self.usage.has_test = True
        return compare(int(self), other)

    return method


def _arithmetic(calculate: Callable[[int, Any], Any]) -> Any:
    def method(self: _Counter, other: Any) -> Any:
        result = calculate(self, other)
        if result is NotImplemented:
            return result
        # A sum still counts pods, whereas "replicas - readyReplicas == 0" is a comparison.
        is_sum = calculate is int.__add__ and result == 0
        counts_pods = is_sum and (self.counts_pods or getattr(other, "counts_pods", False))
        return _tracked(result, self.usage, counts_pods=counts_pods)

    return method


class _Counter(int):
    """A counter that is 0, or a number that is calculated from one."""

    usage: _Usage
    counts_pods: bool

    __hash__ = int.__hash__
    __eq__ = _comparison(operator.eq)
    __ne__ = _comparison(operator.ne)
    __lt__ = _comparison(operator.lt)
    __le__ = _comparison(operator.le)
    __gt__ = _comparison(operator.gt)
    __ge__ = _comparison(operator.ge)
    __add__ = __radd__ = _arithmetic(int.__add__)
    __mul__ = __rmul__ = _arithmetic(int.__mul__)
    __sub__ = _arithmetic(int.__sub__)
    __rsub__ = _arithmetic(int.__rsub__)
    __floordiv__ = _arithmetic(int.__floordiv__)

    def __bool__(self) -> bool:
        return bool(self != 0)


def _tracked(value: int, usage: _Usage, *, counts_pods: bool) -> int:
    counter = _Counter(value)
    counter.usage = usage
    counter.counts_pods = counts_pods
    return counter


@cache
def _allow_dumping() -> None:
    """Importing this module must not import PyYAML, so the first status registers both types."""
    dump_as(Status, dict)
    dump_as(_Counter, int)
