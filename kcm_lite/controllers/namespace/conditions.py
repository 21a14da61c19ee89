"""Status conditions that explain what is blocking a namespace's deletion.

See: upstream ``pkg/controller/namespace/deletion/status_condition_utils.go``.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime

from kcm_lite.api.core import NamespaceStatus
from kcm_lite.api.meta import Condition, replace

FINE = {
    "NamespaceDeletionDiscoveryFailure": (
        "ResourcesDiscovered",
        "All resources successfully discovered",
    ),
    "NamespaceDeletionGroupVersionParsingFailure": (
        "ParsedGroupVersions",
        "All legacy kube types successfully parsed",
    ),
    "NamespaceDeletionContentFailure": (
        "ContentDeleted",
        "All content successfully deleted, may be waiting on finalization",
    ),
    "NamespaceContentRemaining": ("ContentRemoved", "All content successfully removed"),
    "NamespaceFinalizersRemaining": (
        "ContentHasNoFinalizers",
        "All content-preserving finalizers finished",
    ),
}
"""The reason and message of each condition when it is false."""

Wrong = dict[str, tuple[str, str]]
"""The reason and message of each condition that is true."""


def failed(errors: Sequence[str]) -> Wrong:
    """Return the condition that reports failed deletions."""
    if not errors:
        return {}
    text = f"Failed to delete all resource types, {len(errors)} remaining: "
    found = "ContentDeletionFailed", text + ", ".join(sorted(errors))
    return {"NamespaceDeletionContentFailure": found}


def remaining(objects: Mapping[str, int], finalizers: Mapping[str, int]) -> Wrong:
    """Return the conditions that report the remaining objects and finalizers.

    Args:
        objects: The number of objects per resource, such as ``pods.`` or ``deployments.apps``.
        finalizers: The number of objects per finalizer.
    """
    out: Wrong = {}
    if objects:
        each = sorted(f"{name} has {n} resource instances" for name, n in objects.items())
        text = f"Some resources are remaining: {', '.join(each)}"
        out["NamespaceContentRemaining"] = "SomeResourcesRemain", text
    if finalizers:
        each = sorted(f"{name} in {n} resource instances" for name, n in finalizers.items())
        text = f"Some content in the namespace has finalizers remaining: {', '.join(each)}"
        out["NamespaceFinalizersRemaining"] = "SomeFinalizersRemain", text
    return out


def with_conditions(status: NamespaceStatus, wrong: Wrong, now: datetime) -> NamespaceStatus:
    """Return a status with all deletion conditions and their transition times updated."""
    old = {c.type: c for c in status.conditions}
    new = dict(old)
    for kind, fine in FINE.items():
        holds = "True" if kind in wrong else "False"
        before = old.get(kind)
        since = before.last_transition_time if before and before.status == holds else now
        reason, message = wrong.get(kind, fine)
        new[kind] = Condition(
            type=kind, status=holds, reason=reason, message=message, last_transition_time=since
        )
    return status if new == old else replace(status, conditions=tuple(new.values()))
