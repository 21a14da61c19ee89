# Generated from book/kubernetes/13_deployment_in_depth.ipynb by tools/tangle.py; edit it there.

"""The arithmetic of a rolling update. Nothing in this module calls the API server.

>>> resolve_fenceposts("25%", "25%", 10)
(3, 2)

See: chapter *Deployment in depth*; upstream ``pkg/controller/deployment/util`` and ``rolling.go``.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime

from kcm_lite.api.apps import RECREATE, ROLLING_UPDATE, Deployment, DeploymentStatus, ReplicaSet
from kcm_lite.api.intstr import IntOrString, get_scaled_value_from_int_or_percent


# %% book/kubernetes/13_deployment_in_depth.ipynb#b3a2ff8f
def int32(number: int) -> int:
    """Wrap a number to 32 bits, so that huge values overflow as they do in Go."""
    return (number + 2**31) % 2**32 - 2**31


def total(sets: Iterable[ReplicaSet]) -> int:
    """Return the sum of the ReplicaSets' desired replica counts."""
    return int32(sum(wanted(rs) for rs in sets))


def new_rs_new_replicas(d: Deployment, sets: Iterable[ReplicaSet], new: ReplicaSet) -> int:
    """Return the replica count that the new ReplicaSet should have now.

    Args:
        d: The Deployment.
        sets: All of its ReplicaSets, including the new one.
        new: The ReplicaSet that has the Deployment's current template.

    Raises:
        ValueError: The strategy or maxSurge is invalid, which validation normally prevents.
    """
    desired = wanted(d)
    if d.spec.strategy.type == RECREATE:
        return desired
    rolling = d.spec.strategy.rolling_update
    if not is_rolling_update(d) or rolling is None:
        raise ValueError(f"deployment type {d.spec.strategy.type} isn't supported")
    surge = get_scaled_value_from_int_or_percent(rolling.max_surge, desired, round_up=True)
    headroom = int32(desired + int32(surge)) - total(sets)
    if headroom <= 0:
        return wanted(new)
    return min(wanted(new) + headroom, desired)


# %% book/kubernetes/13_deployment_in_depth.ipynb#f112e5e7
def available(sets: Iterable[ReplicaSet]) -> int:
    """Return the number of available pods that the ReplicaSets report in their status."""
    return sum(rs.status.available_replicas for rs in sets)


def scale_down_steps(
    d: Deployment, old: Sequence[ReplicaSet], new: ReplicaSet
) -> Iterator[tuple[int, int, str]]:
    """Yield each scale-down that is safe now, as (index in ``old``, replica count, reason).

    Args:
        d: A Deployment that uses the RollingUpdate strategy.
        old: Its old ReplicaSets that still have replicas, oldest first.
        new: The ReplicaSet that has its current template.

    Raises:
        ValueError: A ReplicaSet reports more available pods than desired, so its status is
            stale. The steps that were already yielded remain valid.
    """
    minimum = wanted(d) - max_unavailable(d)
    remaining = [wanted(rs) for rs in old]  # the replica counts after the steps so far
    spare = sum(remaining) + available([new]) - minimum  # as if every old replica were available
    if spare <= 0:
        return

    # Pass 1: remove unavailable replicas, but no more than are spare.
    for index, rs in enumerate(old):
        if spare == 0:
            break
        unavailable = remaining[index] - rs.status.available_replicas
        if unavailable < 0:
            raise ValueError(f"{rs.metadata.name} has {-unavailable} pods more than it wants")
        remove = min(unavailable, spare)
        if remove > 0:
            spare -= remove
            remaining[index] -= remove
            yield index, remaining[index], f"{unavailable} of its pods are already unavailable"

    # Pass 2: remove available replicas, as long as the minimum stays available.
    above_minimum = available([*old, new]) - minimum
    for index, replicas in enumerate(remaining):
        remove = min(replicas, above_minimum)
        if remove > 0:
            reason = f"{above_minimum} available above the minimum of {minimum}"
            yield index, replicas - remove, reason
            above_minimum -= remove


# %% book/kubernetes/13_deployment_in_depth.ipynb#a84f8119
def resolve_fenceposts(
    max_surge: IntOrString | None, max_unavailable: IntOrString | None, desired: int
) -> tuple[int, int]:
    """Convert maxSurge and maxUnavailable to numbers of pods, at least one of which is nonzero.

    Raises:
        ValueError: A limit is a string but not a percentage.
    """

    def to_pods(limit: IntOrString | None, *, round_up: bool) -> int:
        value = 0 if limit is None else limit
        return int32(get_scaled_value_from_int_or_percent(value, desired, round_up))

    surge = to_pods(max_surge, round_up=True)
    unavailable = to_pods(max_unavailable, round_up=False)
    if surge == 0 and unavailable == 0:
        unavailable = 1
    return surge, unavailable


# %% book/kubernetes/13_deployment_in_depth.ipynb#59ea5c6b
def wanted(obj: Deployment | ReplicaSet) -> int:
    """Return the desired replica count, ``spec.replicas``."""
    return obj.spec.replicas or 0


def is_rolling_update(d: Deployment) -> bool:
    """Report whether the Deployment uses the RollingUpdate strategy."""
    return d.spec.strategy.type == ROLLING_UPDATE


def fenceposts(d: Deployment) -> tuple[int, int]:
    """Return maxSurge and maxUnavailable in pods, or zeros for Recreate or invalid limits."""
    rolling = d.spec.strategy.rolling_update
    if not is_rolling_update(d) or rolling is None:
        return 0, 0
    try:
        return resolve_fenceposts(rolling.max_surge, rolling.max_unavailable, wanted(d))
    except ValueError:
        return 0, 0  # the API server rejects such a Deployment


def max_surge(d: Deployment) -> int:
    """Return how many pods a rolling update may add above the desired count."""
    return fenceposts(d)[0]


def min_available(d: Deployment) -> int:
    """Return how many pods a rolling update must keep available."""
    return wanted(d) - max_unavailable(d) if is_rolling_update(d) else 0


def max_unavailable(d: Deployment) -> int:
    """Return how many of the desired pods may be unavailable during a rolling update."""
    return min(fenceposts(d)[1], wanted(d))


# %% book/kubernetes/13_deployment_in_depth.ipynb#1fdac613
def deployment_complete(d: Deployment, status: DeploymentStatus) -> bool:
    """Report whether all desired replicas are updated and available, and no old ones remain."""
    counts = (status.updated_replicas, status.replicas, status.available_replicas)
    observed = status.observed_generation >= d.metadata.generation
    return observed and counts == (wanted(d),) * 3


def deployment_progressing(d: Deployment, status: DeploymentStatus) -> bool:
    """Report whether ``status`` has more new, ready or available pods, or fewer old ones."""
    old = d.status
    return (
        status.updated_replicas > old.updated_replicas
        or status.replicas - status.updated_replicas < old.replicas - old.updated_replicas
        or status.ready_replicas > old.ready_replicas
        or status.available_replicas > old.available_replicas
    )


# %% book/kubernetes/13_deployment_in_depth.ipynb#690ef2e2
UNLIMITED = 2**31 - 1  # disables revisionHistoryLimit or progressDeadlineSeconds
EPOCH = datetime.fromtimestamp(0, UTC)


def age(rs: ReplicaSet) -> tuple[datetime, str]:
    """Return a key that sorts ReplicaSets by creation time, then by name."""
    meta = rs.metadata
    return meta.creation_timestamp or EPOCH, meta.name


def by_creation(sets: Iterable[ReplicaSet]) -> list[ReplicaSet]:
    """Return the ReplicaSets, oldest first."""
    return sorted(sets, key=age)


def active(sets: Iterable[ReplicaSet]) -> list[ReplicaSet]:
    """Return the ReplicaSets whose desired replica count is above zero."""
    return [rs for rs in sets if wanted(rs) > 0]


# %% book/kubernetes/13_deployment_in_depth.ipynb#f112e501
def held_by(d: Deployment, old: Sequence[ReplicaSet], new: ReplicaSet) -> str:
    """Describe what blocks the rollout's next step, or return "" if nothing does."""
    sets, limits = [*old, new], []
    if wanted(new) < wanted(d):
        most = wanted(d) + max_surge(d)
        limits.append(f"maxSurge: {total(sets)} replicas in total, limit {most}")
    if active(old):
        least, current = wanted(d) - max_unavailable(d), total(old) + available([new])
        limits.append(f"maxUnavailable: {current} old or available pods, minimum {least}")
    if not limits and available([new]) < wanted(d):
        limits.append(f"{available([new])} of {wanted(d)} new pods are available")
    return "; ".join(limits)
