"""Validate PodDisruptionBudgets (PDBs). See: kubernetes ``pkg/apis/policy/validation``."""

from kcm_lite.api.policy import ALWAYS_ALLOW, IF_HEALTHY_BUDGET, PodDisruptionBudget
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.apps import (
    validate_not_more_than_100_percent,
    validate_positive_int_or_percent,
)
from kcm_lite.api.validation.builtin.formats import validate_enum
from kcm_lite.api.validation.builtin.notation import check
from kcm_lite.api.validation.content import is_path_segment
from kcm_lite.api.validation.field import Causes, invalid
from kcm_lite.api.validation.meta import new, nonnegative, updated, validate_label_selector


def check_budget(pdb: PodDisruptionBudget) -> Causes:
    """Check a PDB's spec. ``minAvailable`` and ``maxUnavailable`` are mutually exclusive."""
    spec, causes = pdb.spec, Causes()
    if spec.min_available is not None and spec.max_unavailable is not None:
        causes.append(invalid("spec", spec, "minAvailable and maxUnavailable cannot be both set"))
    limit = validate_positive_int_or_percent, validate_not_more_than_100_percent
    causes += check({"minAvailable": limit, "maxUnavailable": limit}, spec, "spec")
    causes += validate_label_selector(spec.selector, "spec.selector")
    policy, known = spec.unhealthy_pod_eviction_policy, (ALWAYS_ALLOW, IF_HEALTHY_BUDGET)
    return causes + validate_enum(policy, known, "spec.unhealthyPodEvictionPolicy")


def check_budget_status(pdb: PodDisruptionBudget) -> Causes:
    """Check that the counts in a PDB's status are non-negative."""
    counts = ("disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods")
    return check(dict.fromkeys(counts, nonnegative), pdb.status, "status")


POD_DISRUPTION_BUDGET = Rules[PodDisruptionBudget](
    validate=new(check_budget, rule=is_path_segment),
    validate_update=updated(check_budget),
    validate_status_update=updated(check_budget_status),
    unconditional_update=False,
)
