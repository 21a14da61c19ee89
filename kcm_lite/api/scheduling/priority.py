"""The built-in PriorityClasses.

See: k8s.io/kubernetes ``pkg/apis/scheduling``.
"""

PRIORITY_CLASS = "scheduling.k8s.io/v1", "PriorityClass"

DEFAULT_POLICY = "PreemptLowerPriority"
"""The preemption policy of a class or pod that sets none."""

HIGHEST = 1_000_000_000
"""The highest value of a user-defined class."""

SYSTEM_CLASSES = {
    "system-cluster-critical": 2 * HIGHEST,
    "system-node-critical": 2 * HIGHEST + 1000,
}
"""The value of each class that every cluster has."""
