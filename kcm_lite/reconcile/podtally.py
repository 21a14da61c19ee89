"""Count each owner's pods by state, so that a sync does not have to iterate over them.

See: chapter *ReplicaSet in depth*.
"""

from collections import defaultdict
from collections.abc import Mapping
from datetime import datetime
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import OwnerReference, controller_of, object_key
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.client.cache import key_of
from kcm_lite.client.informer import SharedInformer
from kcm_lite.reconcile.podutil import TERMINAL, pod_controller_index_key, pod_ready_condition

ACTIVE, TERMINATING, ENDED = "active", "terminating", "ended"


class PodState(NamedTuple):
    """The properties of a pod that affect its owner's status.

    Attributes:
        labels: The pod's labels.
        phase: ACTIVE, TERMINATING (marked for deletion) or ENDED (Succeeded or Failed).
        ready: Whether the pod is ready.
        since: When the pod became ready, or None if it is not ready or the time is unknown.
    """

    labels: frozenset[tuple[str, str]]
    phase: str
    ready: bool
    since: datetime | None


@by_identity
def _label_set(labels: Mapping[str, str]) -> frozenset[tuple[str, str]]:
    return frozenset(labels.items())  # pods of one template share their labels


def state_of(pod: Pod) -> PodState:
    """Return the state under which a pod is counted."""
    meta, condition = pod.metadata, pod_ready_condition(pod)
    phase = ENDED
    if pod.status.phase not in TERMINAL:
        phase = ACTIVE if meta.deletion_timestamp is None else TERMINATING
    ready = condition is not None and condition.status == "True"
    since = condition.last_transition_time if condition is not None and ready else None
    return PodState(_label_set(meta.labels), phase, ready, since)


class PodTally:
    """Counts pods by state for each owner of this ``kind``. Orphans are counted by namespace."""

    __slots__ = ("_counts", "_facts", "_kind", "_place", "_pods")

    def __init__(self, kind: str) -> None:
        self._kind = kind
        # indexed by the owner's key in the pod index
        self._counts: defaultdict[str, dict[PodState, int]] = defaultdict(dict)
        self._pods: dict[str, tuple[str, PodState]] = {}  # where each pod was counted
        self._facts: object = None  # memoized, because consecutive pods are usually alike
        self._place: tuple[str, PodState] | None = None

    def put(self, pod: Pod) -> None:
        """Count a pod under its current state, replacing any previous state."""
        meta, status = pod.metadata, pod.status
        owners, deleted = meta.owner_references, meta.deletion_timestamp
        facts = meta.namespace, owners, meta.labels, deleted, status.phase, status.conditions
        if facts != self._facts:
            self._facts, self._place, ref = facts, None, controller_of(pod)
            if ref is None or ref.kind == self._kind:
                self._place = pod_controller_index_key(meta.namespace, ref), state_of(pod)
        self._move(object_key(pod), self._place)

    def remove(self, key: str) -> None:
        """Remove a pod from the counts."""
        self._move(key, None)

    def _move(self, key: str, now: tuple[str, PodState] | None) -> None:
        before = self._pods.get(key)
        if before == now:
            return
        if now is None:
            del self._pods[key]
        else:
            self._pods[key] = now
            counts = self._counts[now[0]]
            counts[now[1]] = counts.get(now[1], 0) + 1
        if before is not None:
            counts = self._counts[before[0]]
            left = counts[before[1]] = counts[before[1]] - 1
            if not left:
                del counts[before[1]]
            if not counts:
                del self._counts[before[0]]

    def of(self, namespace: str, ref: OwnerReference | None) -> Mapping[PodState, int]:
        """Return the counts of one owner's pods, or of a namespace's orphans."""
        return self._counts.get(pod_controller_index_key(namespace, ref), {})


def keep_tally(informer: SharedInformer[Pod], kind: str) -> PodTally:
    """Return a tally that tracks an informer. Call this before adding handlers that read it."""
    tally = PodTally(kind)
    informer.add_event_handler(
        lambda pod, initial: tally.put(pod),
        lambda old, cur: tally.put(cur),
        lambda gone: tally.remove(key_of(gone)),
        owner=kind,
    )
    return tally
