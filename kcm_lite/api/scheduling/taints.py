"""Match a pod's tolerations against a node's taints.

See: k8s.io/api ``core/v1/toleration.go`` and the scheduler's plugin ``TaintToleration``.
"""

from collections.abc import Iterable

from kcm_lite.api.core import Taint, Toleration
from kcm_lite.api.golang import parse_int

HARD_EFFECTS = frozenset({"NoSchedule", "NoExecute"})
"""The taint effects that block scheduling. PreferNoSchedule is only a preference."""

UNSCHEDULABLE = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")
"""The taint that a pod must tolerate to be scheduled on a cordoned node."""

OUT_OF_SERVICE_TAINT = "node.kubernetes.io/out-of-service"
"""The key of the taint by which an administrator declares that a node is shut down."""


def tolerates(toleration: Toleration, taint: Taint, *, comparisons: bool = False) -> bool:
    """Return whether a toleration matches a taint.

    Args:
        toleration: The toleration. An empty effect or key matches all effects or keys.
        taint: The taint.
        comparisons: Enable ``Gt`` and ``Lt`` (feature gate TaintTolerationComparisonOperators).
    """
    if toleration.effect and toleration.effect != taint.effect:
        return False
    if toleration.key and toleration.key != taint.key:
        return False
    if toleration.operator in ("", "Equal"):
        return toleration.value == taint.value
    if toleration.operator == "Exists":
        return True
    if not comparisons or toleration.operator not in ("Gt", "Lt"):
        return False
    try:
        bound, value = parse_int(toleration.value), parse_int(taint.value)
    except ValueError:
        return False
    if (str(bound), str(value)) != (toleration.value, taint.value):
        return False  # a plus sign or a leading zero is invalid
    return value > bound if toleration.operator == "Gt" else value < bound


def tolerated(
    taint: Taint, tolerations: Iterable[Toleration], *, comparisons: bool = False
) -> bool:
    """Return whether any of the tolerations matches a taint."""
    return any(tolerates(t, taint, comparisons=comparisons) for t in tolerations)


def untolerated(taints: Iterable[Taint], tolerations: Iterable[Toleration]) -> Taint | None:
    """Return the first untolerated taint that blocks scheduling, or None."""
    for taint in taints:
        if taint.effect in HARD_EFFECTS and not tolerated(taint, tolerations):
            return taint
    return None


def count_prefer_no_schedule(taints: Iterable[Taint], tolerations: Iterable[Toleration]) -> int:
    """Return the number of untolerated PreferNoSchedule taints."""
    return sum(t.effect == "PreferNoSchedule" and not tolerated(t, tolerations) for t in taints)
