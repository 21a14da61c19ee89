"""The annotation in which the API server counts changes to a DaemonSet's pod template.

See: kubernetes ``pkg/registry/apps/daemonset``.
"""

from __future__ import annotations

from kcm_lite.api.apps import DaemonSet, DaemonSetStatus
from kcm_lite.api.golang import parse_int
from kcm_lite.api.meta import replace

TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"


def template_generation(ds: DaemonSet) -> int | None:
    """Return the template generation: 0 if it is unset, or None if it is not an integer."""
    text = ds.metadata.annotations.get(TEMPLATE_GENERATION)
    try:
        return 0 if text is None else parse_int(text)
    except ValueError:
        return None


def _counted(ds: DaemonSet, template: int, generation: int) -> DaemonSet:
    annotations = {**ds.metadata.annotations, TEMPLATE_GENERATION: str(template)}
    meta = replace(ds.metadata, annotations=annotations, generation=generation)
    return replace(ds, metadata=meta)


def prepare_daemon_set_for_create(ds: DaemonSet) -> DaemonSet:
    """Clear the status and initialize both generations.

    A malformed annotation is kept so that validation rejects it.
    """
    ds, number = replace(ds, status=DaemonSetStatus()), template_generation(ds)
    if number is None:
        return replace(ds, metadata=replace(ds.metadata, generation=1))
    return _counted(ds, max(1, number), 1)


def prepare_daemon_set_for_update(new: DaemonSet, old: DaemonSet) -> DaemonSet:
    """Preserve the status, and increment the template and object generations as needed."""
    new = replace(new, status=old.status)
    template, generation = template_generation(old) or 0, old.metadata.generation
    if new.spec.template != old.spec.template:
        template += 1
    return _counted(new, template, generation + (new.spec != old.spec))
