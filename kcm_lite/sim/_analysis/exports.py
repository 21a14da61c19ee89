"""Compare the simulated workloads with the status that they were exported with.

The loader reproduces only the usual failures, on nodes that it may have to assume. This comparison
knows none of those rules, so it reports whatever they miss.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from kcm_lite.api._objects.conditions import find_condition, is_ready
from kcm_lite.api.apps import DaemonSet, Deployment
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, replace
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim._analysis.containers import container_problem
from kcm_lite.sim.report._common.history import grouped, owner_uid
from kcm_lite.sim.report._common.status import REPLICATED, has_finished, reported_ready
from kcm_lite.sim.report._common.wording import counted
from kcm_lite.sim.report.verdicts import verdict_of

_WORKLOADS = (*REPLICATED, Job)


class Remedies(NamedTuple):
    """How the user of the command or of the library describes nodes, and makes pods fail."""

    nodes: str
    pods: str


class _Health(NamedTuple):
    ready: int
    desired: int
    is_healthy: bool

    @property
    def missing(self) -> int:
        return max(self.desired - self.ready, 0)


class Exported(NamedTuple):
    """An exported workload or standalone pod, with the pods that were exported for it."""

    obj: Any
    pods: list[Pod]

    def difference(self, simulated: Any, remedies: Remedies, *, is_looping: bool = False) -> str:
        """Describe how the simulated object is healthier or more broken, if it is.

        A crash loop must be passed in, because its pods are ready at times.
        """
        if isinstance(simulated, Job) and verdict_of(simulated) == "failing":
            return ""  # the status of an unfinished Job does not tell how it ends
        before, after = _health(self.obj), _health(simulated)
        ending = _described(simulated)
        if is_looping and after.is_healthy:
            after, ending = before._replace(is_healthy=False), "a crash loop"
        # A DaemonSet that no node suits is complete, because it desires no pods.
        has_lost_pods = isinstance(simulated, DaemonSet) and after.desired < before.desired
        is_same = (before.is_healthy, before.missing) == (after.is_healthy, after.missing)
        if is_same and not has_lost_pods:
            return ""
        advice = f"if the simulated nodes are the cause, {remedies.nodes}"
        if is_looping and before.is_healthy:
            advice = "check the simulator's assumptions about its command and probes"
        elif after.missing < before.missing or after.is_healthy > before.is_healthy:
            advice = self._cause(remedies)
        start = _described(self.obj)
        return f"was exported with {start}, but simulating that ends with {ending}; {advice}"

    def _cause(self, remedies: Remedies) -> str:
        """Say what the export knows about the failure, and how to simulate it."""
        unready = [pod for pod in self.pods if is_pod_active(pod) and not is_ready(pod)]
        for pod in unready:
            scheduled = find_condition(pod.status.conditions, "PodScheduled")
            if scheduled and scheduled.status == "False":
                why = (scheduled.message or scheduled.reason).partition(". ")[0]
                cause = f"Pod/{pod.metadata.name} was unschedulable ({why.rstrip('.')})"
                return f"{cause}; to simulate that, {remedies.nodes}"
        if unready:
            state = container_problem(unready[0]) or f"{unready[0].status.phase} but not ready"
            return f"Pod/{unready[0].metadata.name} was {state}; if that lasts, {remedies.pods}"
        if not self.pods:
            return "to see why, export its pods too: kubectl get all -o yaml"
        return "no exported pod shows why, so look at its Events, and export any quotas too"


def exported_workloads(objects: Sequence[Object]) -> Iterator[Exported]:
    """Yield the workloads and standalone pods that have a status to compare with."""
    saved = [obj for obj in objects if obj.metadata.uid]
    children = grouped(saved, owner_uid)
    workloads = {obj.metadata.uid for obj in saved if isinstance(obj, _WORKLOADS)}
    for obj in saved:
        if owner_uid(obj) in workloads:
            continue
        family = [obj, *children.get(obj.metadata.uid, ())]
        if isinstance(obj, Deployment):
            family += [pod for rs in family[1:] for pod in children.get(rs.metadata.uid, ())]
        if isinstance(obj, Pod):
            has_status = is_pod_active(obj) and bool(obj.status.conditions)
        else:
            has_status = isinstance(obj, _WORKLOADS) and obj.status != type(obj.status)()
        if has_status:
            # The counts describe the pods, even if the controller has yet to observe an edit.
            current = replace(obj, metadata=replace(obj.metadata, generation=0))
            yield Exported(current, [pod for pod in family if isinstance(pod, Pod)])


def _health(obj: Any) -> _Health:
    if isinstance(obj, Job):  # it is meant to finish, so only pods that do not run count
        ready = obj.status.active if obj.status.ready is None else obj.status.ready
        return _Health(ready, obj.status.active, ready >= obj.status.active)
    is_complete = verdict_of(obj) == "complete"
    if isinstance(obj, Pod):
        return _Health(int(is_complete), 1, is_complete)
    if isinstance(obj, DaemonSet):
        return _Health(reported_ready(obj), obj.status.desired_number_scheduled, is_complete)
    desired = 1 if obj.spec.replicas is None else obj.spec.replicas
    return _Health(reported_ready(obj), desired, is_complete)


def _described(obj: Any) -> str:
    if has_finished(obj):
        return "a success" if verdict_of(obj) == "complete" else "a failure"
    health = _health(obj)
    text = f"{health.ready} of {counted(health.desired)} ready"
    return text if health.is_healthy or health.missing else f"{text} in an unfinished rollout"
