"""Let the function of a wait read the counters that a status omits because they are 0.

A new Deployment's status has neither ``replicas`` nor ``readyReplicas``. The function
``readyReplicas == 0`` is rightly true for it. ``readyReplicas == replicas`` is true too, but only
because there are no pods yet. The status therefore records which counters the function reads, and
which of those it tests for 0.
"""

from __future__ import annotations

from functools import cache
from typing import Any

import msgspec

from kcm_lite.api._codec.yaml import dump_as


class Status(dict[str, Any]):
    """A status whose omitted counters read as 0. ``in`` and ``get`` show that they are absent."""

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        _allow_dumping()
        self._counters: set[str] = set()
        self._read: dict[str, int] = {}
        self.has_supplied_zero = False

    def supply_counters(self, kind: type[msgspec.Struct]) -> None:
        """Take the names of the counters from the class of a status."""
        for field in msgspec.structs.fields(kind):
            if type(field.default) is int and field.default == 0:
                self._counters.add(field.encode_name)

    def __getitem__(self, key: str) -> Any:
        if key not in self._counters:
            return super().__getitem__(key)
        self.has_supplied_zero |= key not in self
        return self.get(key) or self._read[key]

    def get(self, key: str, default: Any = None) -> Any:
        if key in self._counters:
            self._read.setdefault(key, super().get(key) or _Zero())
        return super().get(key, default)

    def is_inconclusive(self) -> bool:
        """Return whether the function has only compared counters that are all 0."""
        values = [value for key, value in self._read.items() if key != "observedGeneration"]
        zeros = [value for value in values if isinstance(value, _Zero)]
        if not self.has_supplied_zero or len(zeros) < max(len(values), 2):
            return False
        return not all(zero.is_tested for zero in zeros)


class _Zero(int):
    """A counter that records a test such as ``== 0``, as opposed to one against another counter."""

    is_tested = False
    __hash__ = int.__hash__

    def __eq__(self, other: object) -> bool:
        self.is_tested |= not isinstance(other, _Zero)
        return int(self) == (int(other) if isinstance(other, _Zero) else other)

    def __bool__(self) -> bool:
        self.is_tested = True
        return False


@cache
def _allow_dumping() -> None:
    """Importing this module must not import PyYAML, so the first status registers both types."""
    dump_as(Status, dict)
    dump_as(_Zero, int)
