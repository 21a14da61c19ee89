# Generated from book/kubernetes/17_expectations_in_depth.ipynb by tools/tangle.py; edit it there.

"""Expectations: the creations and deletions that a controller has not observed yet.

>>> from kcm_lite.clock import VirtualClock
>>> expectations = ControllerExpectations(VirtualClock())
>>> expectations.expect_creations("default/web", 2)
>>> expectations.satisfied_expectations("default/web")
False
>>> expectations.creation_observed("default/web")
>>> expectations.creation_observed("default/web")
>>> expectations.satisfied_expectations("default/web")
True

See: chapter *Expectations in depth*; upstream ``pkg/controller/controller_utils.go``.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from kcm_lite.clock import Clock
from kcm_lite.trace import ExpectationChange, Trace


# %% book/kubernetes/17_expectations_in_depth.ipynb#55afbc66
@dataclass(slots=True)
class ControlleeExpectations:
    """The creations and deletions that one object, such as a ReplicaSet, is waiting for.

    Attributes:
        add: Pending creations. Negative if more were observed than expected.
        dele: Pending deletions (``del`` in Go).
        timestamp: When the expectations were set, in seconds on the controller's clock.
    """

    add: int
    dele: int
    timestamp: float

    @property
    def fulfilled(self) -> bool:
        """Whether every expected creation and deletion has been observed."""
        return self.add <= 0 and self.dele <= 0


# %% book/kubernetes/17_expectations_in_depth.ipynb#17f74e31
class ExpectationStore:
    """Stores expectations under the owning object's key, and records changes in the trace."""

    __slots__ = ("_clock", "_controller", "_counts", "_trace")

    def __init__(self, clock: Clock, *, trace: Trace | None = None, controller: str = "") -> None:
        self._clock, self._trace, self._controller = clock, trace, controller
        self._counts: dict[str, ControlleeExpectations] = {}

    def get(self, key: str) -> ControlleeExpectations | None:
        """Return the expectations for ``key``, or None if there are none."""
        return self._counts.get(key)

    def set_expectations(self, key: str, add: int, dele: int) -> None:
        """Replace the expectations for ``key`` and restart their timeout."""
        self._counts[key] = ControlleeExpectations(add, dele, self._clock.time())
        self._record(key, "expect")

    def delete_expectations(self, key: str) -> None:
        """Remove ``key``, so that a new object with the same name starts without expectations."""
        if key in self._counts:
            self._record(key, "delete")
            del self._counts[key]

    def _change(self, key: str, add: int, dele: int, op: str) -> None:
        counts = self._counts.get(key)
        if counts is not None:
            counts.add += add
            counts.dele += dele
            self._record(key, op)

    def _record(self, key: str, op: str) -> None:
        if self._trace is not None and self._trace.detail:
            t, counts = self._clock.time(), self._counts[key]
            self._trace.write(
                ExpectationChange(t, self._controller, key, op, counts.add, counts.dele)
            )


# %% book/kubernetes/17_expectations_in_depth.ipynb#af36792b
class CreationExpectations(ExpectationStore):
    """Expectations for creations, and the check that every sync makes before it acts."""

    __slots__ = ()

    def expect_creations(self, key: str, n: int) -> None:
        """Expect ``n`` creations and no deletions."""
        self.set_expectations(key, n, 0)

    def creation_observed(self, key: str) -> None:
        """Record that the watch delivered one creation."""
        self._change(key, -1, 0, "creation_observed")

    def raise_expectations(self, key: str, add: int, dele: int) -> None:
        """Expect additional creations and deletions."""
        self._change(key, add, dele, "raise")

    def lower_expectations(self, key: str, add: int, dele: int) -> None:
        """Stop expecting creations and deletions that will not happen."""
        self._change(key, -add, -dele, "lower")

    def satisfied_expectations(self, key: str) -> bool:
        """Return whether a sync of ``key`` may create and delete pods.

        This is true if the expectations are absent, fulfilled, or more than `EXPECTATIONS_TIMEOUT`
        seconds old. Expiry does not trigger a sync; the next sync detects it.
        """
        counts = self._counts.get(key)
        if counts is None or counts.fulfilled:
            return True
        if round(self._clock.time() - counts.timestamp, 9) > EXPECTATIONS_TIMEOUT:
            self._record(key, "expired")
            return True
        return False


# %% book/kubernetes/17_expectations_in_depth.ipynb#4f3543e8
class ControllerExpectations(CreationExpectations):
    """Expectations that count deletions."""

    __slots__ = ()

    def expect_deletions(self, key: str, n: int) -> None:
        """Expect ``n`` deletions and no creations."""
        self.set_expectations(key, 0, n)

    def deletion_observed(self, key: str) -> None:
        """Record that the watch delivered one deletion."""
        self._change(key, 0, -1, "deletion_observed")


# %% book/kubernetes/17_expectations_in_depth.ipynb#7477b974
class UIDTrackingControllerExpectations(CreationExpectations):
    """Expectations that track which objects are being deleted, so that each counts only once.

    Despite the class name, objects are identified by their namespace/name keys.
    """

    __slots__ = ("_deletions",)

    def __init__(self, clock: Clock, *, trace: Trace | None = None, controller: str = "") -> None:
        super().__init__(clock, trace=trace, controller=controller)
        self._deletions: dict[str, dict[str, None]] = {}  # a dict keeps order, unlike a set

    def get_uids(self, key: str) -> list[str] | None:
        """Return the pending deletions for ``key``, or None if it has no record of any."""
        uids = self._deletions.get(key)
        return None if uids is None else list(uids)

    def expect_deletions(self, key: str, uids: Iterable[str]) -> None:
        """Expect the deletion of these objects, and no creations."""
        self._deletions[key] = expected = dict.fromkeys(uids)
        self.set_expectations(key, 0, len(expected))

    def deletion_observed(self, key: str, uid: str) -> None:
        """Record an object's deletion. Repeated and unexpected deletions are ignored."""
        expected = self._deletions.get(key)
        if expected is not None and uid in expected:
            del expected[uid]
            self._change(key, 0, -1, "deletion_observed")

    def delete_expectations(self, key: str) -> None:
        """Remove the counts and the pending deletions for ``key``."""
        super().delete_expectations(key)
        self._deletions.pop(key, None)


# %% book/kubernetes/17_expectations_in_depth.ipynb#ex-timeout
#: Seconds after which unfulfilled expectations no longer block a sync.
EXPECTATIONS_TIMEOUT = 300.0
