"""Count a workload's pods over time. The pods themselves are counted, because a status lags."""

from collections import Counter, defaultdict
from typing import Any

from kcm_lite.api.apps import DaemonSet, ReplicaSet
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import Pod
from kcm_lite.controllers.deployment.revisions import revision
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.containers import CRASH_LOOP, statuses_of, waiting_reason
from kcm_lite.sim.manifests.workloadkinds import Rolling
from kcm_lite.sim.report.deployments import courses
from kcm_lite.sim.report.history import accepted_writes, owner_uid
from kcm_lite.trace import ApiWrite
from kcm_lite.viz.rows import pod_state

type Steps = dict[float, int]
"""A count, by the time from which it holds."""

COLUMNS: dict[str, tuple[str, ...]] = {
    "ready": ("existing", "ready"),
    "terminating": ("terminating",),
    "succeeded": (),
    "failed": (),
}
"""The columns in which a pod counts, by its state. In any other state, it merely exists."""


class Counts:
    """The history of a workload.

    Attributes:
        created: When the workload was created.
        columns: Each of its counts.
        crashes: Its container ``restarts`` so far, and the pods that are in ``backoff``.
        revisions: The revisions that each of a Deployment's ReplicaSets has had, by its UID.
        deployed: The UIDs of those ReplicaSets that have had at least one desired replica.
        existing: The existing pods of each owner, by its UID.
    """

    def __init__(self, cluster: Cluster, workload: Any) -> None:
        self.created = 0.0
        self.columns: dict[str, Steps] = defaultdict(dict)
        self.revisions: dict[str, dict[int, None]] = defaultdict(dict)
        self.deployed: set[str] = set()
        self.existing: dict[str, Steps] = defaultdict(dict)
        self._uid = workload.metadata.uid
        self._owners = {self._uid}  # the workload, and its ReplicaSets or Jobs
        self._totals = Counter[str]()
        # Other owners are counted too, because a ReplicaSet can be adopted with its pods.
        self._by_owner: dict[str, Counter[str]] = defaultdict(Counter)
        self._pods: dict[str, tuple[str, tuple[str, ...]]] = {}
        self._restarts = Counter[str]()  # by pod
        for write, obj in accepted_writes(cluster.trace):
            if isinstance(obj, Pod):
                self._read_pod(write, obj)
            elif obj.metadata.uid == self._uid or isinstance(obj, ReplicaSet | Job):
                self._read_owner(write, obj)
        names = ["desired", "existing", "ready", "terminating"]
        if isinstance(workload, Job | CronJob):
            self.columns["active"] = self.columns["existing"]
            names = ["active", "ready", "terminating", "succeeded", "failed"]
        elif isinstance(workload, Rolling):
            self._read_limits(cluster)
            names += ["available", "min_available", "max_pods"]
        self.crashes = {n: {self.created: 0} | self.columns[n] for n in ("restarts", "backoff")}
        self.columns = {name: {self.created: 0} | self.columns[name] for name in names}

    def _add(self, t: float, column: str, change: int) -> None:
        if change:
            self._totals[column] += change
            self.columns[column][t] = self._totals[column]

    def _set(self, t: float, column: str, value: int) -> None:
        self._add(t, column, value - self._totals[column])

    def _read_pod(self, write: ApiWrite, pod: Pod) -> None:
        before = self._pods.get(pod.metadata.uid, ("", ()))
        owner = owner_uid(pod)
        columns = COLUMNS.get(pod_state(pod), ("existing",)) if write.new else ()
        statuses = statuses_of(pod)
        if restarts := sum(status.restart_count for status in statuses):
            if owner in self._owners:
                self._add(write.t, "restarts", restarts - self._restarts[pod.metadata.uid])
            self._restarts[pod.metadata.uid] = restarts
            if "existing" in columns and CRASH_LOOP in map(waiting_reason, statuses):
                columns = (*columns, "backoff")
        after = owner, columns
        if after == before:
            return
        self._pods[pod.metadata.uid] = after
        for (owner, columns), change in ((before, -1), (after, 1)):
            counts = self._by_owner[owner]
            for column in columns:
                counts[column] += change
                if owner in self._owners:
                    self._add(write.t, column, change)
            self.existing[owner][write.t] = counts["existing"]

    def _read_owner(self, write: ApiWrite, obj: Any) -> None:
        uid = obj.metadata.uid
        belongs = self._uid in (uid, owner_uid(obj))
        if belongs != (uid in self._owners):
            self._owners ^= {uid}
            for column, count in self._by_owner[uid].items():
                self._add(write.t, column, count if belongs else -count)
        if uid == self._uid:
            if write.old is None:
                self.created = write.t
            desired = getattr(obj.spec, "replicas", 0)
            if isinstance(obj, DaemonSet):
                desired = obj.status.desired_number_scheduled
            self._set(write.t, "desired", desired if write.new else 0)
        elif belongs and isinstance(obj, ReplicaSet):
            self.revisions[uid][revision(obj) or 0] = None
            if obj.spec.replicas:
                self.deployed.add(uid)
        if belongs and isinstance(write.old, Job):
            self._add(write.t, "succeeded", obj.status.succeeded - write.old.status.succeeded)
            self._add(write.t, "failed", obj.status.failed - write.old.status.failed)

    def _read_limits(self, cluster: Cluster) -> None:
        for course in courses(cluster.trace, cluster.now, all_kinds=True):
            for point in course.points if course.last.metadata.uid == self._uid else ():
                self._set(point.t, "available", point.available)
                self._set(point.t, "min_available", point.floor)
                self._set(point.t, "max_pods", point.ceiling)
