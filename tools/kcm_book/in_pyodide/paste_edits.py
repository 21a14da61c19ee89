"""Say which pod templates and replica counts a run of "Paste your Deployment" has changed.

The lines come from the trace, and not from the form. So they also cover a new version and the
actions under *More options*, and omit a change that the API server has rejected.
"""

from collections.abc import Iterable, Iterator

from kcm_lite.api.meta import Object
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.diagnosis.workloads import WorkloadOutcome
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.trace import Trace


def edits_of(trace: Trace, outcomes: Iterable[WorkloadOutcome]) -> dict[Ref, str]:
    """Return a line for each changed workload, such as "Deployment/web: replicas 3 → 5"."""
    labels = {outcome.ref: outcome.label or outcome.subject for outcome in outcomes}
    found: dict[Ref, list[str]] = {}
    for write, obj in accepted_writes(trace, agent="user"):
        ref = obj.KIND, obj.metadata.namespace, obj.metadata.name
        if ref in labels and write.old is not None:
            for difference in _differences(write.old, obj):
                found.setdefault(ref, []).append(difference)
    return {ref: f"{labels[ref]}: {'; '.join(parts)}" for ref, parts in found.items()}


def _differences(old: Object, new: Object) -> Iterator[str]:
    before, after = _images(old), _images(new)
    for name, image in after.items():
        if name not in before:
            yield f"new container {name}, image {image}"
        elif image != before[name]:
            yield f"container {name}, image {before[name]} → {image}"
    yield from (f"removed container {name}" for name in before if name not in after)
    if after == before and pod_template(old) != pod_template(new):
        yield "new pod template"
    if _replicas(old) != _replicas(new):
        yield f"replicas {_replicas(old)} → {_replicas(new)}"


def _images(obj: Object) -> dict[str, str]:
    template = pod_template(obj)
    containers = (*template.spec.init_containers, *template.spec.containers) if template else ()
    return {container.name: container.image for container in containers}


def _replicas(obj: Object) -> int | None:
    return getattr(getattr(obj, "spec", None), "replicas", None)
