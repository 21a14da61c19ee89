"""Say why a workload that has rolled out in the simulator may not work as its user expects.

`wait` warns about these, so they must be cheap to find, and a healthy run must have none.
"""

from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import Any

from kcm_lite.api.apps import DaemonSet, Deployment, StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.sim.diagnosis.assumptions import assumptions_of
from kcm_lite.sim.diagnosis.workloads import outdated_pods
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.waiting.goals import is_canary, is_overdue, pods_of
from kcm_lite.trace import ApiWrite


def caveats(cluster: Engine, obj: Any, pods: list[Pod] | None = None) -> Iterator[str]:
    """Yield the caveats of a workload or a pod. Each continues a sentence after its name."""
    if pods is None:
        pods = [obj] if isinstance(obj, Pod) else pods_of(cluster, obj)
    if verdict_of(obj) == "complete":
        yield from _coming_exits(cluster, pods)
        yield from _rollout_caveats(cluster, obj)
    if missing := assumptions_of(cluster, _pods=pods)["missing"]:
        remedy = "apply it first" if len(missing) == 1 else "apply them first"
        yield f"needs {', '.join(missing)}, which the simulator assumed to exist; {remedy}"
    images = sorted({c.image for p in pods for c in (*p.spec.init_containers, *p.spec.containers)})
    for override in cluster.kubelets.profile.overrides:
        pattern = override.match.image or ""
        for image in images if pattern and pattern not in images else ():
            if fnmatchcase(image, pattern) or image.startswith(f"{pattern}:"):
                yield f'misses the override for "{pattern}"; write the whole image, "{image}"'


def _coming_exits(cluster: Engine, pods: list[Pod]) -> Iterator[str]:
    """Describe the first pod that is not going to stay ready."""
    kubelets = cluster.kubelets
    for pod in pods:
        state = kubelets.pods.get(pod.metadata.uid)
        if state is None or state.deleting or state.done or pod.spec.restart_policy != "Always":
            continue
        if state.runtime and (why := state.runtime.coming_crash):
            yield f"is ready now, but will be in a crash loop: {why}"
            return


def _rollout_caveats(cluster: Engine, obj: Any) -> Iterator[str]:
    if isinstance(obj, Deployment) and (t := _missed_deadline(cluster, obj)) is not None:
        yield (
            f"has rolled out, but kubectl rollout status fails at {t:.0f} s with "
            "ProgressDeadlineExceeded; if the delay is expected, raise progressDeadlineSeconds"
        )
    if isinstance(obj, DaemonSet) and not obj.status.desired_number_scheduled:
        yield "has no pods, because no node is eligible"
    if isinstance(obj, StatefulSet | DaemonSet) and not is_canary(obj):
        yield from (f"keeps {text}" for text in outdated_pods(obj))


def _missed_deadline(cluster: Engine, deployment: Deployment) -> float | None:
    """Return when the latest rollout or scaling first exceeded its progress deadline."""
    missed = None
    meta = deployment.metadata
    writes = cluster.trace.of(
        ApiWrite, resource="deployments", namespace=meta.namespace, name=meta.name
    )
    for write in reversed([*writes]):
        if write.code >= 300 or type(write.new) is not Deployment:
            continue
        if write.new.metadata.uid != meta.uid:
            continue
        if (
            not isinstance(write.old, Deployment)
            or write.old.spec.template != write.new.spec.template
        ):
            break
        if verdict_of(write.old) == "complete" and verdict_of(write.new) != "complete":
            break  # the rollout had ended before this change
        if is_overdue(write.new) and not is_overdue(write.old):
            missed = write.t
    return missed
