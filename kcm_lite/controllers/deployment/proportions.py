# Generated from book/kubernetes/15_revisions_and_scaling.ipynb by tools/tangle.py; edit it there.

"""Pure functions that distribute replicas when a Deployment is scaled during a rollout.

See: chapter *Revisions and scaling*; upstream ``GetReplicaSetProportion`` and ``scale``.
"""

import math
from collections.abc import Sequence

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.golang import parse_int
from kcm_lite.controllers.deployment.limits import (
    active,
    by_creation,
    int32,
    max_surge,
    total,
    wanted,
)
from kcm_lite.controllers.deployment.revisions import DESIRED_REPLICAS, MAX_REPLICAS, number_of


# %% book/kubernetes/15_revisions_and_scaling.ipynb#839bc2c7
def find_active_or_latest(new: ReplicaSet | None, old: Sequence[ReplicaSet]) -> ReplicaSet | None:
    """Return the only ReplicaSet with replicas, or the latest one if none has any.

    Return None if several ReplicaSets have replicas, or if there are no ReplicaSets.
    """
    every = [*old] if new is None else [*old, new]
    busy = active(every)
    if len(busy) > 1 or not every:
        return None
    return busy[0] if busy else new or by_creation(old)[-1]


def is_saturated(d: Deployment, new: ReplicaSet | None) -> bool:
    """Return whether the new ReplicaSet is fully scaled up and fully available.

    Its ``desired-replicas`` annotation must also match the Deployment's replica count.
    """
    if new is None:
        return False
    try:
        recorded = int32(parse_int(new.metadata.annotations.get(DESIRED_REPLICAS, "")))
    except ValueError:
        return False
    return wanted(new) == recorded == new.status.available_replicas == wanted(d)


# %% book/kubernetes/15_revisions_and_scaling.ipynb#f6d8f9fe
def replica_set_fraction(d: Deployment, rs: ReplicaSet) -> int:
    """Return the change in replicas that would preserve a ReplicaSet's share of the total."""
    current = wanted(rs)
    if wanted(d) == 0:
        return -current
    old_maximum = number_of(rs, MAX_REPLICAS) or d.status.replicas
    if old_maximum == 0:
        return 0
    new_maximum = int32(wanted(d) + max_surge(d))
    share = int32(current * new_maximum) / old_maximum
    rounded = math.trunc(share - 0.5 if share < 0 else share + 0.5)  # half away from 0, as in Go
    return rounded - current


def replica_set_proportion(d: Deployment, rs: ReplicaSet, to_add: int, added: int) -> int:
    """Return a ReplicaSet's change in replicas, capped at the remaining ``to_add - added``.

    Args:
        d: The Deployment.
        rs: One of its ReplicaSets.
        to_add: The total change across all ReplicaSets, which is negative for a scale-down.
        added: The part of that change that is already assigned to other ReplicaSets.
    """
    if wanted(rs) == 0 or to_add == 0 or to_add == added:
        return 0
    change = replica_set_fraction(d, rs)
    left = to_add - added
    if to_add > 0:
        return min(change, left)
    return max(change, left)  # in a scale-down, the larger number is the smaller step


# %% book/kubernetes/15_revisions_and_scaling.ipynb#3e8d9138
def proportional_sizes(d: Deployment, sets: Sequence[ReplicaSet]) -> list[tuple[ReplicaSet, int]]:
    """Return each ReplicaSet with its new replica count, in the order of the updates.

    The largest ReplicaSet comes first and absorbs the rounding remainder. In a tie, the newer
    one comes first for a scale-up, and the older one for a scale-down.
    """
    most = int32(wanted(d) + max_surge(d)) if wanted(d) > 0 else 0
    to_add = int32(most - total(sets))
    if to_add == 0 or not sets:
        return [(rs, wanted(rs)) for rs in sets]
    by_age = by_creation(sets)
    order = sorted(by_age[::-1] if to_add > 0 else by_age, key=wanted, reverse=True)
    sizes, added = [], 0
    for rs in order:
        share = replica_set_proportion(d, rs, to_add, added)
        sizes.append(int32(wanted(rs) + share))
        added += share
    sizes[0] = max(int32(sizes[0] + to_add - added), 0)
    return list(zip(order, sizes, strict=True))
