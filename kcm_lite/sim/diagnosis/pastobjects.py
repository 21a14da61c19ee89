"""Remember the pods of a run and what they could refer to, because any of those may be gone."""

from collections.abc import Iterator
from math import inf

from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.input.chance import Chance
from kcm_lite.sim.kubelet.containers import (
    with_job_index,
)
from kcm_lite.sim.manifests.acceptances import Ref, ref_to
from kcm_lite.sim.nodes.profile import COMPLETION_INDEX, Behaviour, behaviour_of
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.trace import Trace


class PastObjects:
    """The objects of a trace.

    Attributes:
        pods: The last version of each pod, by UID.
        claims: The last version of each PersistentVolumeClaim, by namespace and name.
        created: When an object of each kind, namespace and name first existed.
    """

    def __init__(self, trace: Trace) -> None:
        self.pods: dict[str, Pod] = {}
        self.claims: dict[str, PersistentVolumeClaim] = {}
        self.created: dict[Ref, float] = {}
        self._started: dict[str, float] = {}
        for write, obj in accepted_writes(trace):
            if isinstance(obj, Pod):
                self.pods[obj.metadata.uid] = obj
                if obj.status.phase in ("Running", "Succeeded"):
                    self._started.setdefault(obj.metadata.uid, write.t)
            elif write.old is None:
                self.created.setdefault(ref_to(obj), write.t)
            if isinstance(obj, PersistentVolumeClaim):
                self.claims[object_key(obj)] = obj

    def ran_without(self, pod: Pod, ref: Ref) -> bool:
        """Return whether a pod was running before an object had been created."""
        return self._started.get(pod.metadata.uid, inf) < self.created.get(ref, inf)


def started_pods(cluster: Engine) -> Iterator[tuple[Pod, Behaviour]]:
    """Yield the pods that have run. The kubelets forget deleted pods, so repeat their choices."""
    chance = Chance(f"{cluster.seed}/kubelets")
    chosen: dict[str, Behaviour] = {}
    for _, pod in accepted_writes(cluster.trace, resource="pods"):
        assert isinstance(pod, Pod)
        uid = pod.metadata.uid
        if uid not in chosen:
            chosen[uid] = behaviour_of(cluster.kubelets.profile, pod, len(chosen) + 1, chance)
        if pod.status.phase in ("Running", "Succeeded"):
            index = pod.metadata.annotations.get(COMPLETION_INDEX, "")
            yield pod, with_job_index(chosen[uid], pod.spec, index)
