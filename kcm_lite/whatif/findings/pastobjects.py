"""Remember the pods of a run and what they could refer to, because any of those may be gone."""

from __future__ import annotations

from math import inf

from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.sim._analysis.findings import Ref, ref_to
from kcm_lite.sim.report._common.history import accepted_writes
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
