# Generated from book/kubernetes/10_scale_down.ipynb by tools/tangle.py; edit it there.

"""The order in which pods are deleted during a scale-down.

See: chapter *Scale-down: which pod is deleted first*; upstream ``controller.ActivePodsWithRanks``
and ``getPodsToDelete``.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import cmp_to_key

import msgspec

from kcm_lite.api.core import Pod
from kcm_lite.api.golang import parse_int
from kcm_lite.reconcile.podutil import filter_active_pods, is_pod_ready, pod_ready_condition

# %% book/kubernetes/10_scale_down.ipynb#5a122a68
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
PHASES = {"Pending": 0, "Unknown": 1, "Running": 2}


def deletion_cost(pod: Pod) -> int:
    """Return the pod's deletion cost, or 0 if the annotation is missing or is not an int32.

    Values such as ``+10`` and ``008``, and values with surrounding spaces, are invalid.
    """
    text = pod.metadata.annotations.get(DELETION_COST)
    if not text or not (text[0] in "-123456789" or text == "0"):
        return 0
    try:
        return parse_int(text, 32)
    except ValueError:
        return 0


def max_container_restarts(pod: Pod) -> tuple[int, int]:
    """Return the highest restart count among the regular containers, and among the sidecars.

    A sidecar is an init container whose own restart policy is Always.
    """
    status = pod.status
    regular = max([0, *[c.restart_count for c in status.container_statuses]])
    if not status.init_container_statuses:
        return regular, 0
    sidecars = {c.name for c in pod.spec.init_containers if c.restart_policy == "Always"}
    counts = [c.restart_count for c in status.init_container_statuses if c.name in sidecars]
    return regular, max(counts, default=0)


# %% book/kubernetes/10_scale_down.ipynb#go-log2
def _go_log2(number: int) -> float:
    """Return the base-2 logarithm as Go's ``math.Log2`` computes it, with the same rounding."""
    fraction, exponent = math.frexp(float(number))
    if fraction == 0.5:  # a power of two has an exact result
        return exponent - 1
    return math.log(fraction) * (1 / math.log(2)) + exponent


# %% book/kubernetes/10_scale_down.ipynb#b54a7144
def logarithmic_rank(age_ns: int) -> int:
    """Return log2 of an age in nanoseconds, rounded down, or -1 if the age is not positive.

    The UID decides between different ages of the same rank. This randomizes the choice,
    so that repeated scale-downs do not always delete the youngest pod.
    """
    if age_ns <= 0:
        return -1
    return int(_go_log2(age_ns))


def nanoseconds(span: timedelta) -> int:
    """Convert a duration to integer nanoseconds, the unit of Go's ``time.Duration``."""
    return ((span.days * 86400 + span.seconds) * 1_000_000 + span.microseconds) * 1000


# %% book/kubernetes/10_scale_down.ipynb#b9f6f1da
@dataclass(frozen=True, slots=True)
class VictimRules:
    """Settings that affect the deletion order.

    Attributes:
        now: The time at which ages are measured. If None, timestamps are compared exactly.
        pod_deletion_cost: Use the deletion cost annotation (feature gate PodDeletionCost).
        logarithmic_scale_down: Compare ages by log2 rank (feature gate LogarithmicScaleDown).
        sidecar_restarts: Use sidecar restarts to break a tie in container restarts (not in 1.22).
    """

    now: datetime | None
    pod_deletion_cost: bool = True
    logarithmic_scale_down: bool = True
    sidecar_restarts: bool = True


class Candidate(msgspec.Struct, frozen=True, gc=False):
    """A pod and its sort keys. Pods with smaller keys are deleted first.

    Attributes:
        head: The first five keys: whether the pod is scheduled, its phase, whether it is ready,
            its deletion cost, and the negated number of related pods on its node.
        restarts: The negated restart counts of its regular containers and of its sidecars.
        ready_rank: The rank of the time since it became ready, or None to compare exact times.
        created_rank: The rank of its age, or None to compare exact times.
    """

    pod: Pod
    head: tuple[bool, int, bool, int, int]
    restarts: tuple[int, int]
    ready_since: datetime | None
    ready_rank: int | None
    created: datetime | None
    created_rank: int | None
    uid: str


# %% book/kubernetes/10_scale_down.ipynb#39e352cc
def candidates(pods: Sequence[Pod], ranks: Sequence[int], rules: VictimRules) -> list[Candidate]:
    """Compute the sort keys of each pod. `compare` applies them in order.

    Args:
        pods: The pods to order.
        ranks: For each pod, how many related pods share its node. Upstream calls this its rank.
        rules: See `VictimRules`.
    """
    known: dict[datetime, int] = {}  # many pods have the same timestamp

    def age_rank(timestamp: datetime | None) -> int | None:
        if timestamp is None or rules.now is None or not rules.logarithmic_scale_down:
            return None
        if timestamp not in known:
            known[timestamp] = logarithmic_rank(nanoseconds(rules.now - timestamp))
        return known[timestamp]

    found = []
    for pod, pods_on_node in zip(pods, ranks, strict=True):
        condition = pod_ready_condition(pod)
        is_ready = False
        ready_since = None
        if condition is not None and condition.status == "True":
            is_ready = True
            ready_since = condition.last_transition_time
        restarts, sidecar_restarts = max_container_restarts(pod)
        if not rules.sidecar_restarts:
            sidecar_restarts = 0

        # Smaller keys are deleted first, so a minus sign means "the most first".
        first_five_keys = (
            pod.spec.node_name != "",  # unscheduled first
            PHASES.get(pod.status.phase, 0),  # Pending, then Unknown, then Running
            is_ready,  # unready first
            deletion_cost(pod) if rules.pod_deletion_cost else 0,
            -pods_on_node,
        )
        candidate = Candidate(
            pod=pod,
            head=first_five_keys,
            ready_since=ready_since,
            ready_rank=age_rank(ready_since),
            restarts=(-restarts, -sidecar_restarts),
            created=pod.metadata.creation_timestamp,
            created_rank=age_rank(pod.metadata.creation_timestamp),
            uid=pod.metadata.uid,
        )
        found.append(candidate)
    return found


# %% book/kubernetes/10_scale_down.ipynb#7d175ed2
def compare(a: Candidate, b: Candidate) -> int:
    """Return a negative number to delete ``a`` first, a positive one for ``b``, or 0 for a tie."""
    if a.head != b.head:
        return -1 if a.head < b.head else 1
    if a.ready_since != b.ready_since:  # only ready pods have this timestamp
        return _younger_first(a, b, a.ready_since, a.ready_rank, b.ready_since, b.ready_rank)
    if a.restarts != b.restarts:
        return -1 if a.restarts < b.restarts else 1
    if a.created != b.created:
        return _younger_first(a, b, a.created, a.created_rank, b.created, b.created_rank)
    return 0


def _younger_first(
    a: Candidate,
    b: Candidate,
    a_time: datetime | None,
    a_rank: int | None,
    b_time: datetime | None,
    b_rank: int | None,
) -> int:
    """Put a missing timestamp first, then the lower rank, then the lower UID.

    Without ranks, the later timestamp comes first.
    """
    if a_time is None or b_time is None:
        return -1 if a_time is None else 1
    if a_rank is None or b_rank is None:
        return -1 if a_time > b_time else 1
    if a_rank != b_rank:
        return a_rank - b_rank
    if a.uid != b.uid:
        return -1 if a.uid < b.uid else 1
    return 0


def order_of_victims(candidates: Iterable[Candidate]) -> list[Candidate]:
    """Sort the candidates in deletion order.

    The comparison is not transitive, because the UID decides for some pairs of pods but not for
    others. The result may therefore depend on the input order.
    """
    return sorted(candidates, key=cmp_to_key(compare))


# %% book/kubernetes/10_scale_down.ipynb#b2d11463
def ranks_of_pods_on_same_node(pods: Iterable[Pod], related: Iterable[Pod]) -> list[int]:
    """Return the number of active related pods on each pod's node."""
    on_node = Counter([pod.spec.node_name for pod in filter_active_pods(related)])
    return [on_node[pod.spec.node_name] for pod in pods]


def select_pods_to_delete(
    pods: Sequence[Pod],
    related: Iterable[Pod],
    diff: int,
    rules: VictimRules,
    on_sorted: Callable[[list[Candidate]], None] | None = None,
) -> list[Pod]:
    """Choose ``diff`` pods to delete. Sorting is skipped if all pods are to be deleted.

    Upstream calls this function ``getPodsToDelete``.

    Args:
        pods: The ReplicaSet's active pods. There must be at least ``diff`` of them.
        related: The pods of all ReplicaSets with the same controller, including ``pods``.
        diff: The number of excess pods.
        rules: See `VictimRules`.
        on_sorted: Receives all candidates in deletion order, to explain the choice.
    """
    if diff >= len(pods):
        return list(pods)
    order = order_of_victims(candidates(pods, ranks_of_pods_on_same_node(pods, related), rules))
    if on_sorted is not None:
        on_sorted(order)
    return [candidate.pod for candidate in order[:diff]]


# %% book/kubernetes/10_scale_down.ipynb#c8b1933b
def age_ratios(pods: Iterable[Pod], victims: Iterable[Pod], now: datetime) -> list[int]:
    """Return each ready victim's age divided by that of the youngest ready pod, rounded down.

    The result is empty if the youngest ready pod is less than a millisecond old.
    """

    def ages(some: Iterable[Pod]) -> list[int]:
        created = [pod.metadata.creation_timestamp for pod in some if is_pod_ready(pod)]
        return [(now - t) // timedelta(milliseconds=1) for t in created if t is not None]

    youngest = min(ages(pods), default=0)
    return [age // youngest for age in ages(victims)] if youngest else []


# %% book/kubernetes/10_scale_down.ipynb#533f350f
@dataclass(frozen=True, slots=True)
class Reason:
    """The reason why one candidate is deleted before another.

    Attributes:
        criterion: The deciding criterion, from 1 to 8, or 0 for a tie.
        text: A human-readable explanation.
    """

    criterion: int
    text: str


def reason(a: Candidate, b: Candidate, now: datetime) -> Reason:
    """Explain why ``a`` is deleted before ``b``.

    Args:
        a: The candidate that is deleted first.
        b: The candidate that is kept, or deleted later.
        now: The time at which ages are measured.
    """
    other = b.pod.metadata.name
    if a.head != b.head:
        return _reason_of_head(a, b, other)
    if a.ready_since != b.ready_since:
        tie = a.ready_rank is not None and a.ready_rank == b.ready_rank
        return Reason(6, _times("ready", other, a.ready_since, b.ready_since, tie, now))
    if a.restarts != b.restarts:
        i = 0 if a.restarts[0] != b.restarts[0] else 1
        what = ("restarts", "sidecar restarts")[i]
        return Reason(7, f"{-a.restarts[i]} {what}; {other} has {-b.restarts[i]}")
    if a.created != b.created:
        tie = a.created_rank is not None and a.created_rank == b.created_rank
        return Reason(8, _times("alive", other, a.created, b.created, tie, now))
    return Reason(0, f"tied with {other} on every criterion, so cache order decides")


# %% book/kubernetes/10_scale_down.ipynb#6c50a74b
def _reason_of_head(a: Candidate, b: Candidate, other: str) -> Reason:
    """Explain a choice that was made by one of the first five criteria."""
    i = next(i for i, (x, y) in enumerate(zip(a.head, b.head, strict=True)) if x != y)
    texts = (
        f"has no node; {other} has one",
        f"is {a.pod.status.phase or 'without phase'}; {other} is {b.pod.status.phase}",
        f"is not ready; {other} is",
        f"deletion cost {a.head[3]}; {other} costs {b.head[3]}",
        f"{-a.head[4]} related pods on its node; {other} has {-b.head[4]}",
    )
    return Reason(i + 1, texts[i])


def _times(
    what: str, other: str, a: datetime | None, b: datetime | None, tie: bool, now: datetime
) -> str:
    """Explain a choice that was made by comparing two timestamps."""
    if a is None or b is None:
        return f"{what} since an unknown time; {other} has a timestamp"
    age_a, age_b = ((now - t).total_seconds() for t in (a, b))
    rest = ": same log2 bucket, lower UID first" if tie else ""
    return f"{what} for {age_a:.0f} s; {other} for {age_b:.0f} s{rest}"
