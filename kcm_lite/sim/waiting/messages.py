"""What `wait`, `plot` and `explain` say about an object.

`wait` warns about its caveats, or raises an error with its causes and what was assumed. `plot` and
`explain` have all three, with the causes in brief. The findings come from the analysis behind
``kcm-lite simulate``, so a cause that is added there appears in all of them.
"""

from collections.abc import Iterator
from typing import Any

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.core import Pod
from kcm_lite.sim.diagnosis.workloads import autoscaler_outcomes
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.input.notes import log_note
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.manifests.kinds import resource_named
from kcm_lite.sim.manifests.workloadkinds import WORKLOADS
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.waiting.causes import causes, main_causes
from kcm_lite.sim.waiting.caveats import caveats
from kcm_lite.sim.waiting.durations import assumed_durations, expired_durations, unknown_durations
from kcm_lite.util.escaping import escape


def warn_about_caveats(cluster: Engine, obj: Any) -> None:
    """Warn once about each caveat of a workload or a pod."""
    if difference := _difference_from_export(cluster, obj):
        log_note(f"{obj.KIND}/{obj.metadata.name} {difference}")
    for caveat in caveats(cluster, obj):
        cluster.warn_once(f"{obj.KIND}/{obj.metadata.name} {caveat}")


def log_expired_durations(cluster: Engine, obj: Any) -> None:
    """Say if a Job met a deadline only because its command was assumed to run forever."""
    for note in expired_durations(cluster, obj):
        log_note(f"{obj.KIND}/{obj.metadata.name} exceeded a deadline: {note}")


def error_lines(cluster: Engine, target: Target, obj: Any, *, settled: bool) -> list[str]:
    """Return the details of a `WaitError`."""
    lines = [*causes(cluster, target, obj, settled=settled), *_assumptions(cluster, target, obj)]
    return [escape(line) for line in lines]


def notes(cluster: Engine, target: Target, obj: Any) -> list[str]:
    """Return the notes of a plot or an explanation, given the object's last state."""
    if not isinstance(obj, (*WORKLOADS, Pod)):
        return list(_autoscaling(cluster, target))
    found = list(main_causes(cluster, target, obj))
    if cluster.stored(target) is not None:
        found += (f"it {caveat}" for caveat in caveats(cluster, obj))
        if difference := _difference_from_export(cluster, obj):
            found.append(f"it {difference}")
    return [*found, *_assumptions(cluster, target, obj)]


def _difference_from_export(cluster: Engine, obj: Any) -> str:
    """Say if a resumed workload looks healthier than it was. A broken one shows its own cause."""
    compare = cluster.comparisons.get(obj.metadata.uid)
    return compare(obj) if compare and verdict_of(obj) == "complete" else ""


def _assumptions(cluster: Engine, target: Target, obj: Any) -> Iterator[str]:
    yield from unknown_durations(cluster, target) or expired_durations(cluster, obj)
    yield from assumed_durations(cluster, obj)
    yield from _autoscaling(cluster, target)


def _autoscaling(cluster: Engine, target: Target) -> Iterator[str]:
    """Say why an HPA, or the HPA of a workload, cannot scale."""
    resource, namespace, name = target
    if not resource.has_scale and resource.type is not HorizontalPodAutoscaler:
        return
    for outcome in autoscaler_outcomes(cluster):
        is_related = f"{resource.kind}/{name}" in (outcome.subject, outcome.data["target"])
        if not is_related or outcome.data["namespace"] != namespace:
            continue
        if cluster.load is None:
            yield f"{outcome.subject} has no metrics; pass load= to the cluster"
        elif outcome.state == "stuck":
            yield outcome.line
    for load in cluster.load.loads if cluster.load else ():
        if load.target is not None:
            kind, wanted = load.target
            objects = cluster.objects(resource_named(kind).type, namespace=load.namespace)
            names = [obj.metadata.name for obj in objects]
            if wanted not in names:
                yield f"the load's target {kind}/{wanted} does not exist{nearest(wanted, names)}"
