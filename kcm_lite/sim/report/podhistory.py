"""Count the pods of any object over time. Reports, checks and assertions all use this count.

Suppose that a ReplicaSet has three pods at 0 s, a Deployment adopts it at 10 s, and a new label
releases one of the pods at 20 s. The ReplicaSet's changes are +3 at 0 s and -1 at 20 s. The
Deployment gets a child's changes only for the period in which it owns that child, so its own are +3
at 10 s and -1 at 20 s. The same rule carries them further up, to a custom resource for example.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import datetime
from itertools import groupby
from operator import itemgetter

import msgspec

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_available
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.manifests.workloadkinds import REPLICA_CONTROLLERS
from kcm_lite.sim.report.history import accepted_writes, owner_uid
from kcm_lite.trace import ApiWrite, Trace

FRACTION = START.microsecond / 1e6  # fractional second of the wall clock at t=0


type Counts = tuple[float, int, int, int]
"""A time, and the active, terminating and available pods, either as totals or as changes."""


class _PodState(msgspec.Struct):
    """A pod whose owner and ``minReadySeconds`` have been the same since ``counted_since``."""

    pod: Pod
    owner: str
    counted_since: float
    terminating: bool = False
    ready_since: float | None = None


class _Ownership(msgspec.Struct):
    """A period in which an object that is not a pod has had one owner."""

    child: str
    owner: str
    start: float
    end: float = math.inf


class PodHistory:
    """The pods of every object in a trace, by the object's UID.

    Args:
        end: The end of the run, in seconds.
        min_ready: Whether ``minReadySeconds`` applies. If not, every ready pod is available.
    """

    def __init__(self, trace: Trace, end: float, *, min_ready: bool = True) -> None:
        self._pods: dict[str, _PodState] = {}
        self._changes: dict[str, list[Counts]] = defaultdict(list)  # of the directly owned pods
        self._min_ready: dict[str, int] = {}
        self._created: dict[str, datetime | None] = {}  # of the owners in _min_ready
        self._ownership: dict[str, _Ownership] = {}  # the current one, by child
        self._children: dict[str, list[_Ownership]] = defaultdict(list)
        for write, obj in accepted_writes(trace):
            if isinstance(obj, Pod):
                self._read_pod(write, obj)
                continue
            if min_ready and isinstance(obj, REPLICA_CONTROLLERS):
                self._read_min_ready(obj.metadata.uid, obj.spec.min_ready_seconds, write.t)
                self._created[obj.metadata.uid] = obj.metadata.creation_timestamp
            self._read_owner(write, obj)
        for state in self._pods.values():
            self._begin_availability(state, end)

    def totals(self, created: dict[str, float]) -> list[Counts]:
        """Return the pods of some objects after each change, given the objects' creation times."""
        changes: list[Counts] = []
        for uid, t in created.items():
            changes += _between(self._changes_below(uid, ()), t, math.inf)
        totals: list[Counts] = []
        for t, group in groupby(sorted(changes), key=itemgetter(0)):
            totals.append(_sum(t, [*totals[-1:], *group]))
        return totals

    def _changes_below(self, uid: str, ancestors: tuple[str, ...]) -> list[Counts]:
        if uid in ancestors:  # the API server accepts a cycle of owner references
            return []
        changes = list(self._changes.get(uid, ()))
        for period in self._children.get(uid, ()):
            if below := self._changes_below(period.child, (*ancestors, uid)):
                changes += _between(below, period.start, period.end)
        return changes

    def _read_min_ready(self, owner: str, seconds: int, t: float) -> None:
        """Apply an owner's ``minReadySeconds`` from time ``t``, without changing the past."""
        if self._min_ready.get(owner, seconds) != seconds:
            for state in self._pods.values():
                if state.owner == owner:
                    ready_since = state.ready_since
                    self._end_availability(state, t)
                    state.ready_since, state.counted_since = ready_since, t
        self._min_ready[owner] = seconds

    def _read_owner(self, write: ApiWrite, obj: Object) -> None:
        uid = obj.metadata.uid
        owner = "" if write.new is None else _owner_of(obj)
        if current := self._ownership.get(uid):
            if current.owner == owner:
                return
            self._ownership.pop(uid).end = write.t
        if owner:
            self._ownership[uid] = _Ownership(uid, owner, write.t)
            self._children[owner].append(self._ownership[uid])

    def _read_pod(self, write: ApiWrite, pod: Pod) -> None:
        t = write.t
        uid = pod.metadata.uid
        state = self._pods.get(uid)
        if write.new is None:
            if state is not None:
                self._release(self._pods.pop(uid), t)
            return
        owner = _owner_of(pod)
        if state is None or state.owner != owner:
            ready_since = None
            if state is not None:
                ready_since = state.ready_since
                self._release(state, t)
            state = self._pods[uid] = _PodState(pod, owner, t, ready_since=ready_since)
            self._changes[owner].append((t, 1, 0, 0))
        if not state.terminating and not is_pod_active(pod):
            state.terminating = True
            self._changes[owner].append((t, -1, 1, 0))
        if state.terminating or not is_ready(pod):
            self._end_availability(state, t)
            return
        if state.ready_since is None:
            state.ready_since = t
        state.pod = pod

    def _release(self, state: _PodState, t: float) -> None:
        """Stop counting a pod for its owner."""
        self._end_availability(state, t)
        self._changes[state.owner].append((t, 0, -1, 0) if state.terminating else (t, -1, 0, 0))

    def _end_availability(self, state: _PodState, t: float) -> None:
        if self._begin_availability(state, t):
            self._changes[state.owner].append((t, 0, 0, -1))
        state.ready_since = None

    def _begin_availability(self, state: _PodState, t: float) -> bool:
        """Record when a ready pod became available, if it has by time ``t``.

        No write marks that moment, so it is recorded only when the period or the run ends.
        """
        since = state.ready_since
        if since is None:
            return False
        delay = self._min_ready.get(state.owner)
        created = self._created.get(state.owner)
        # A pod that is older than its owner, such as an exported one, may have waited already.
        if delay and not (created and is_pod_available(state.pod, delay, created)):
            # It is counted from the time of the condition, which is in whole seconds.
            since = max(since, math.floor(since + FRACTION) - FRACTION + delay)
        since = max(since, state.counted_since)
        if since <= t:
            self._changes[state.owner].append((since, 0, 0, 1))
        return since <= t


def _owner_of(obj: Object) -> str:
    """Return the UID of the controller, or else of the first owner, as some operators set it."""
    references = obj.metadata.owner_references
    return (owner_uid(obj) or references[0].uid) if references else ""


def _between(changes: list[Counts], start: float, end: float) -> Iterator[Counts]:
    """Yield the changes of a count that is 0 outside a period, and follows ``changes`` in it."""
    until = [change for change in changes if change[0] < end]
    yield _sum(start, (change for change in until if change[0] <= start))
    yield from (change for change in until if change[0] > start)
    if end < math.inf:
        _, pods, terminating, available = _sum(end, until)
        yield end, -pods, -terminating, -available


def _sum(t: float, changes: Iterable[Counts]) -> Counts:
    pods = terminating = available = 0
    for change in changes:
        pods += change[1]
        terminating += change[2]
        available += change[3]
    return t, pods, terminating, available
