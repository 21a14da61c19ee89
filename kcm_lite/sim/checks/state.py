"""The cluster state before each write, which the rules in `invariants` check against."""

import math
from collections.abc import Callable, Iterator
from typing import Any

import msgspec

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Node, Pod, ReplicationController
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_terminal
from kcm_lite.trace import ApiWrite

LAG = 0.1  # tolerated cache staleness, in seconds


class PodCountBounds(msgspec.Struct):
    """Bounds on an object's active pod count, allowing for scaling that is in progress.

    A running sync keeps using the replica count that it read. A new bound therefore takes effect
    only `LAG` seconds after the pod count first satisfies it.
    """

    most: float = -math.inf
    least: float = math.inf
    before: tuple[float, float] = (-math.inf, math.inf)
    changed: float = -math.inf

    def note(self, t: float, wanted: int, active: int) -> None:
        """Update the bounds from the current desired and active pod counts."""
        old = self.most, self.least
        self.most = wanted if active <= wanted else max(self.most, wanted)
        self.least = wanted if active >= wanted else min(self.least, wanted)
        if (self.most, self.least) != old:
            self.before, self.changed = old, t

    def at(self, t: float) -> tuple[float, float]:
        """Return the maximum and minimum pod counts allowed at time ``t``."""
        if t - self.changed > LAG:
            return self.most, self.least
        return max(self.most, self.before[0]), min(self.least, self.before[1])


class ClusterState(msgspec.Struct):
    """The cluster state just before the write that is being checked.

    Attributes:
        objects: All objects, by UID.
        pods: The active pods, by their controller's UID, with the time at which each became ready
            (None if it is not ready).
        limits: The pod count bounds of ReplicaSets, ReplicationControllers and Jobs, by UID.
        counted: UIDs of pods that a Job has added to its status counters.
        ended: When each pod finished, by UID.
        left: When an object last lost an active pod, by its uid.
        changed: When each object's spec last changed, by its uid.
        served: UIDs of pods that are or were ready.
    """

    objects: dict[str, Object] = {}
    pods: dict[str, dict[str, float | None]] = {}
    limits: dict[str, PodCountBounds] = {}
    counted: set[str] = set()
    ended: dict[str, float] = {}
    left: dict[str, float] = {}
    changed: dict[str, float] = {}
    served: set[str] = set()

    def owner(self, obj: Object | None) -> Object | None:
        """Return an object's controlling owner, if it exists."""
        ref = controller_of(obj) if obj is not None else None
        return self.objects.get(ref.uid) if ref is not None else None

    def active(self, uid: str) -> int:
        """Return how many active pods an object has."""
        return len(self.pods.get(uid, ()))


type Rule = Callable[[ClusterState, ApiWrite], Iterator[tuple[Object, str]]]
"""An invariant check, which yields an (object, message) pair for each violation in a write."""


def is_ready(obj: Object | None) -> bool:
    """Return whether an object is a ready pod or node."""
    # Not the controllers' lookup, because a bug in it would then go unnoticed.
    conditions = obj.status.conditions if isinstance(obj, Pod | Node) else ()
    return any(c.type == "Ready" and c.status == "True" for c in conditions)


def apply_write(world: ClusterState, w: ApiWrite) -> None:
    """Update the tracked state with a write."""
    obj: Any = w.new if w.new is not None else w.old
    uid = obj.metadata.uid
    if w.new is None:
        world.objects.pop(uid, None)
    else:
        world.objects[uid] = obj
        if w.old is not None and w.old.metadata.generation != obj.metadata.generation:
            world.changed[uid] = w.t
    if isinstance(obj, Pod):
        _apply_pod(world, w, obj)
    elif isinstance(obj, ReplicaSet | ReplicationController | Job):
        _update_bounds(world, w.t, uid)


def _apply_pod(state: ClusterState, w: ApiWrite, pod: Pod) -> None:
    uid = pod.metadata.uid
    if is_pod_terminal(pod):
        state.ended.setdefault(uid, w.t)
    if is_ready(pod):
        state.served.add(uid)
    before, after = controller_of(w.old) if w.old is not None else None, controller_of(pod)
    since = None
    if before is not None:
        since = state.pods.get(before.uid, {}).pop(uid, None)
        _update_bounds(state, w.t, before.uid)
    if after is not None and w.new is not None and is_pod_active(pod):
        ready = (since if since is not None else w.t) if is_ready(pod) else None
        state.pods.setdefault(after.uid, {})[uid] = ready
    elif before is not None:
        state.left[before.uid] = w.t
    if after is not None:
        _update_bounds(state, w.t, after.uid)


def _update_bounds(state: ClusterState, t: float, uid: str) -> None:
    obj: Any = state.objects.get(uid)
    if isinstance(obj, Job):
        number = 0 if obj.spec.suspend else obj.spec.parallelism or 0
    elif isinstance(obj, ReplicaSet | ReplicationController):
        number = obj.spec.replicas or 0
    else:
        return
    state.limits.setdefault(uid, PodCountBounds()).note(t, number, state.active(uid))
