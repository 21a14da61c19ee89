"""Decide whether a change to a pod template calls for new pods."""

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.core import PodTemplateSpec
from kcm_lite.api.objects.semantic import POD_TEMPLATE, semantic_equal


def is_new_template(
    owner: object, new: PodTemplateSpec | None, old: PodTemplateSpec | None
) -> bool:
    """Return whether a workload's controller considers the pods of the old template outdated.

    A quantity in another unit creates a ControllerRevision, which a StatefulSet rolls out. A
    DaemonSet keeps its pods, because their template generation still matches.
    """
    return (
        new != old if isinstance(owner, StatefulSet) else not semantic_equal(new, old, POD_TEMPLATE)
    )
