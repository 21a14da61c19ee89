"""Limit the number of pods that exist at the same time.

Suppose that a cluster has a Deployment of 150,000 replicas, and the user applies a DaemonSet for
50,000 nodes and then a Job. Only the Job is refused, because it takes the sum past the limit. That
happens before any pod exists.

The specs do not always tell how many pods will exist: a quota can hold them back, a rolling update
adds some, and finished pods remain. So the run also stops if the pods themselves reach the limit.
"""

from collections.abc import Container, Iterable
from typing import Any, NoReturn

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import JOB_CONTROLLER, Job, is_job_finished
from kcm_lite.api.core import Node, Pod, ReplicationController, ResourceQuota
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.quota import limited_resource
from kcm_lite.api.request import Request
from kcm_lite.apiserver.plugins.chain import CREATE, PODS, WRITE, enable, forbidden
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.daemonset.placement import node_should_run
from kcm_lite.sim.limits.error import LimitError
from kcm_lite.sim.report.history import is_owned_by

MAX_PODS = 200_000
"""Bounds the memory. Kubernetes supports 150,000 pods; the rest is room for rollouts."""

_REMEDIES: dict[type[Object], str] = {
    Deployment: "lower spec.replicas",
    ReplicaSet: "lower spec.replicas",
    ReplicationController: "lower spec.replicas",
    StatefulSet: "lower spec.replicas",
    DaemonSet: "use fewer nodes or DaemonSets",
    Job: "lower spec.parallelism",
}


class PodLimit:
    """Checks the workloads and the pods of a cluster.

    Args:
        controllers: The names of the running controllers, or None if the user supplies them.
    """

    def __init__(
        self, registry: Registry, clock: VirtualClock, controllers: Container[str] | None
    ) -> None:
        self._registry = registry
        self._clock = clock
        self._controllers = controllers
        self._expected_quotas: set[str] = set()  # their namespaces
        # An upper bound of the desired pods, so that few writes have to examine every workload.
        self._bound = 0
        self._has_stopped = False

    def enforce(self) -> None:
        """Start checking writes."""
        enable(
            self._registry,
            Plugin("PodLimit", WRITE, frozenset(_REMEDIES), check=self._check_workload),
            Plugin("PodLimit", CREATE, PODS, check=self._check_pod),
        )

    def expect(self, objects: Iterable[object]) -> None:
        """Take the quotas in ``objects`` into account, although they will be created later."""
        self._expected_quotas |= _namespaces_with_pod_quota(objects)

    def _check_workload(
        self, reg: Registry, request: Request, obj: Any, old: Object | None
    ) -> None:
        desired = self._desired(obj)
        added = desired - (self._desired(old) if old else 0)
        if added <= 0 or request.dry_run:
            return
        self._bound += added
        if self._bound <= MAX_PODS:
            return
        quotas = reg.store.tables[ResourceQuota].objects.values()
        exempt = self._expected_quotas | _namespaces_with_pod_quota(quotas)
        meta = obj.metadata
        if meta.namespace in exempt:
            return
        others = sum(
            self._desired(other)
            for kind in _REMEDIES
            for other in reg.store.tables[kind].objects.values()
            if other is not old and other.metadata.namespace not in exempt
        )
        if others + desired <= MAX_PODS:
            self._bound = others + desired
            return
        total = f", {others + desired:,} together with the other workloads" if others else ""
        why = (
            f"{obj.KIND}/{meta.name} in {meta.namespace} needs {desired:,} "
            f"{'pod' if desired == 1 else 'pods'}{total}, but a simulated cluster holds at most "
            f"{MAX_PODS:,}; {_REMEDIES[type(obj)]}, or first apply a ResourceQuota that limits pods"
        )
        self._refuse(request, obj, why)

    def _desired(self, obj: Any) -> int:
        """Return how many pods a workload would run at the same time."""
        controller = f"{obj.KIND.lower()}-controller"
        if self._controllers is not None and controller not in self._controllers:
            return 0
        if obj.metadata.deletion_timestamp is not None:
            return 0
        if isinstance(obj, Job):
            return _parallel_pods(obj)
        if isinstance(obj, DaemonSet):
            nodes: Iterable[Any] = self._registry.store.tables[Node].objects.values()
            return sum(node_should_run(node, obj).run for node in nodes)
        if isinstance(obj, ReplicaSet) and is_owned_by(obj, Deployment):
            return 0  # its Deployment counts instead
        if isinstance(obj, Deployment) and obj.spec.paused and not obj.status.replicas:
            return 0
        return obj.spec.replicas or 0

    def _check_pod(self, reg: Registry, request: Request, pod: Object, old: Object | None) -> None:
        if len(reg.store.tables[Pod].objects) < MAX_PODS:
            self._has_stopped = False
            return
        why = (
            f"the simulated cluster has reached its limit of {MAX_PODS:,} pods, including finished "
            "and terminating ones; scale down or delete a workload, or lower its ResourceQuota"
        )
        self._refuse(request, pod, why)

    def _refuse(self, request: Request, obj: Object, why: str) -> NoReturn:
        """Raise the error from the user's call, which can be the one that advances the clock."""
        if request.agent == "user" or not self._clock.is_running():
            raise LimitError.of(why)
        # A controller needs a response, or it would not work again after the user's remedy. Its
        # retries must not stop the run again while that remedy takes effect.
        if not self._has_stopped:
            self._has_stopped = True
            self._clock.call_soon(_stop, f"at t={self._clock.time():g} s, {why}")
        raise forbidden(obj, why)


def _stop(why: str) -> None:
    raise LimitError.of(why)


def _parallel_pods(job: Job) -> int:
    spec = job.spec
    if spec.suspend or is_job_finished(job) or spec.managed_by not in (None, JOB_CONTROLLER):
        return 0
    parallelism = spec.parallelism or 0
    if spec.completions is None:
        return parallelism
    return min(parallelism, max(spec.completions - job.status.succeeded, 0))


def _namespaces_with_pod_quota(objects: Iterable[object]) -> set[str]:
    return {
        obj.metadata.namespace
        for obj in objects
        if isinstance(obj, ResourceQuota) and "pods" in map(limited_resource, obj.spec.hard)
    }
