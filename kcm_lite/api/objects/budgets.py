"""The number of pods that a PodDisruptionBudget requires."""

from kcm_lite.api.intstr import get_scaled_value_from_int_or_percent
from kcm_lite.api.policy import PodDisruptionBudget


def desired_healthy(pdb: PodDisruptionBudget, expected: int) -> int:
    """Return how many of the expected pods must stay healthy.

    Raises:
        ValueError: The limit is neither a number nor a percentage.
    """
    if pdb.spec.max_unavailable is None:
        return get_scaled_value_from_int_or_percent(pdb.spec.min_available, expected, True)
    missing = get_scaled_value_from_int_or_percent(pdb.spec.max_unavailable, expected, True)
    return max(expected - missing, 0)
