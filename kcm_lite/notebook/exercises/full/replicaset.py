"""Checks for the exercises of the ReplicaSet chapter."""

import inspect
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any
from unittest.mock import patch

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Forbidden, StatusError
from kcm_lite.apiserver.transport import Latency
from kcm_lite.client.workqueue import WorkQueue
from kcm_lite.controllers.replicaset import manage, sync
from kcm_lite.controllers.replicaset.types import Found, ReplicaSetController
from kcm_lite.notebook.answers import Answer, Feedback, Mistake
from kcm_lite.notebook.plots import Plot
from kcm_lite.reconcile.podcontrol import get_pod_from_template, new_controller_ref
from kcm_lite.reconcile.podutil import filter_active_pods
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.trace import ApiWrite

KEY = "default/web"
MAX_REQUESTS = 60
"""Pod requests after which a check stops a runaway answer."""


def active_pods(cluster: Cluster) -> list[Pod]:
    """Return the pods on the API server that are neither finished nor terminating."""
    return filter_active_pods(cluster.objects(Pod))


def plot_pods(cluster: Cluster) -> Plot:
    """Plot the desired and the active pods of a run."""
    desired, active = [(0.0, 0.0)], [(0.0, 0.0)]
    for write in cluster.trace.of(ApiWrite):
        if isinstance(write.new, ReplicaSet):
            desired.append((write.t, write.new.spec.replicas or 0))
        elif write.resource == "pods" and write.code < 300:
            before, after = (
                len(filter_active_pods([pod])) if isinstance(pod, Pod) else 0
                for pod in (write.old, write.new)
            )
            if after != before:
                active.append((write.t, active[-1][1] + after - before))
    active.append((cluster.now, active[-1][1]))
    caption = f"The run ends with {active[-1][1]:g} active pods for {desired[-1][1]:g} replicas."
    return Plot.lines({"desired": desired, "active pods": active}, caption)


def _describe(pod: Pod) -> str:
    return "terminating" if pod.metadata.deletion_timestamp is not None else pod.status.phase


def _is_inactive_twice(pod: Pod) -> bool:
    return _describe(pod) == "terminating" and pod.status.phase in ("Failed", "Succeeded")


def _explain_count(pods: list[Pod], count: object) -> str:
    """Return what is wrong with ``count``, or an empty string if it is correct."""
    if isinstance(count, bool) or not isinstance(count, int):
        return f"the function returned {type(count).__name__}. Return the number of pods, an int."
    correct = len(filter_active_pods(pods))
    if count == correct:
        return ""
    states = sorted(map(_describe, pods))
    cache = ", ".join(f"{states.count(state)} {state}" for state in dict.fromkeys(states))
    if not 0 <= count <= len(pods):
        cause = "The count must be between 0 and the number of pods."
    elif count < correct and count == correct - sum(map(_is_inactive_twice, pods)):
        cause = "A terminating pod can also be Failed or Succeeded. Subtract it only once."
    elif count < correct and any(p.status.phase == "Pending" for p in filter_active_pods(pods)):
        cause = (
            "A pod counts even if it is not running or ready yet. Otherwise, the controller "
            "creates more pods while the first ones start."
        )
    elif count < correct:
        cause = "Count every active pod, even if there are more than you expect."
    elif "terminating" in states and {"Failed", "Succeeded"}.isdisjoint(states):
        cause = "Counting a pod that has a deletion timestamp delays its replacement."
    else:
        cause = "A Failed or Succeeded pod never runs again, so no such pod counts."
        if "terminating" in states:
            cause += " Neither does a pod that has a deletion timestamp."
    return f"counted {count} instead of {correct} (pods in the cache: {cache or 'none'}). {cause}"


def check_count(function: Answer) -> Feedback:
    """Let the reader's count decide how many pods the full controller creates."""
    plot = _count_replicas(function, 4, ("deleted", "Failed", "Succeeded"), pause=3)
    # Several pods are in each state, and one is deleted before it starts.
    fates = ("deleted", "Failed", "deleted", "Succeeded", "Failed", "Succeeded", "deleted")
    _count_replicas(function, 11, fates, pause=0.3)
    message = "the deleted, the failed and the succeeded pod were each replaced immediately."
    return Feedback(True, message, plot)


def _count_replicas(function: Answer, desired: int, fates: tuple[str, ...], pause: float) -> Plot:
    mistakes: list[str] = []

    async def manage_replicas(
        rsc: ReplicaSetController[ReplicaSet], rs: ReplicaSet, found: Found
    ) -> Exception | None:
        pods = list(rsc.pods.indexer.list())
        count = function(list(pods))
        if mistake := _explain_count(pods, count):
            mistakes.append(mistake)
        replicas = rs.spec.replicas or 0
        if isinstance(count, int) and 0 <= count < replicas and len(pods) < MAX_REQUESTS:
            return await manage.create_missing(rsc, rs, replicas - count)
        return None

    with (
        patch.object(sync, "manage_replicas", manage_replicas),
        closing(Cluster(controllers=["replicaset"], qps=0, profile={"readyAfter": 1})) as cluster,
    ):
        cluster.apply(workload("ReplicaSet", "web", replicas=desired))
        cluster.run_for(pause)
        for pod, fate in zip(active_pods(cluster), fates, strict=False):
            name = pod.metadata.name
            if fate == "deleted":
                cluster.delete(f"pod/{name}")
            else:
                body = {"status": {"phase": fate}}
                cluster.server.patch(Pod, "default", name, body, subresource="status")
            cluster.run_for(pause)
        if mistakes:
            raise Mistake(mistakes[0], plot_pods(cluster))
        return plot_pods(cluster)


@dataclass
class _Sync:
    """What one call of the reader's sync saw and did."""

    cached: list[str]
    undelivered: int
    created: int = 0
    deleted: list[object] = field(default_factory=list)


class _PodAPI:
    """The ``api`` argument of the reader's sync. It records the requests of that sync."""

    def __init__(self, cluster: Cluster, syncs: list[_Sync]) -> None:
        self._cluster, self._syncs, self._sync = cluster, syncs, syncs[-1]
        self._client = cluster.client_for("your-controller")

    async def create_pod(self) -> str:
        """Create a pod from the template and return its name."""
        await self._stop_runaway()
        self._sync.created += 1
        rs = self._cluster.object("rs/web")
        pod = get_pod_from_template("default", rs.spec.template, rs, new_controller_ref(rs))
        return (await self._client.create(pod)).metadata.name

    async def delete_pod(self, name: str) -> None:
        """Delete a pod."""
        await self._stop_runaway()
        self._sync.deleted.append(name)
        await self._client.delete(Pod, "default", str(name))

    async def _stop_runaway(self) -> None:
        if sum(s.created + len(s.deleted) for s in self._syncs) >= MAX_REQUESTS:
            # Time must pass, or a loop that retries on errors would hang the simulation.
            await self._cluster.clock.sleep(1)
            raise Forbidden("too many requests for one exercise")


def _start_sync_loop(cluster: Cluster, function: Answer) -> list[_Sync]:
    """Call ``function`` after every watch event; return the list that records the calls."""
    replica_sets, pods = cluster.informers.informer(ReplicaSet), cluster.informers.informer(Pod)
    queue: WorkQueue[str] = WorkQueue()
    syncs: list[_Sync] = []
    memory: dict[Any, Any] = {}

    def enqueue(*_: object) -> None:
        if replica_sets.indexer.get(KEY):  # pods can exist before the ReplicaSet does
            queue.add(KEY)

    async def worker() -> None:
        while (rs := replica_sets.indexer.get(await queue.get())) is not None:
            cached = [pod.metadata.name for pod in filter_active_pods(pods.indexer.list())]
            stored = {pod.metadata.name for pod in active_pods(cluster)}
            syncs.append(_Sync(cached, len(stored.symmetric_difference(cached))))
            try:
                result = function(rs.spec.replicas, list(cached), _PodAPI(cluster, syncs), memory)
                if inspect.isawaitable(result):
                    await result
            except StatusError:
                return  # only a wrong request fails, and _explain_syncs reports it
            queue.done(KEY)

    replica_sets.add_event_handler(enqueue, enqueue, enqueue)
    pods.add_event_handler(enqueue, enqueue, enqueue)
    cluster.informers.start()
    cluster.clock.spawn(worker(), name="your-controller")
    cluster.run_for(0.1)
    return syncs


def _explain_syncs(syncs: list[_Sync], before: int, desired: int) -> str:
    """Return what went wrong on the way from ``before`` to ``desired`` pods, if anything."""
    missing, surplus = max(desired - before, 0), max(before - desired, 0)
    created, deleted = sum(s.created for s in syncs), [n for s in syncs for n in s.deleted]
    if unknown := [name for s in syncs for name in s.deleted if name not in s.cached]:
        return f"delete_pod received {unknown[0]!r:.60}. Pass one of the names in `cached`."
    if created > missing or len(deleted) > surplus:
        if created > missing:
            existing = f" when {before} already existed" if before else ""
            result = f"created {created} pods for {desired} replicas{existing}"
        else:
            result = f"sent {len(deleted)} delete requests for {surplus} surplus pods"
        for number, s in enumerate(syncs, 1):
            missing, surplus = missing - s.created, surplus - len(s.deleted)
            if min(missing, surplus) >= 0:
                continue
            if not s.undelivered:
                break
            which = "the second sync" if number == 2 else f"sync {number}"
            changes = "new pods" if desired > before else "deletions"
            return (
                f"{result}: {which} ran before the watch delivered {s.undelivered} of the "
                f"{changes}, so it saw {len(s.cached)} pods in the cache. Record the {changes} "
                "in `memory` until the cache shows them."
            )
        return (
            f"{result}, although the cache was up to date. Act only on the difference between "
            "`desired` and `len(cached)`, and note that `cached` does not change during a sync."
        )
    if created < missing:
        cause = (
            "Create one pod for each missing replica, and remove entries from `memory` as soon "
            "as the cache confirms them."
            if before
            else "Call `await api.create_pod()` once for each missing pod."
        )
        return f"only {before + created} pods are active for {desired} replicas. {cause}"
    if (left := before - len(set(deleted))) > desired:
        return (
            f"{left} pods are still active after scaling down to {desired}. Call "
            "`await api.delete_pod(name)` for each surplus pod, and remove entries from `memory` "
            "as soon as the cache confirms them."
        )
    return ""


def check_sync(function: Answer) -> Feedback:
    """Run the reader's sync through scaling and a deleted pod, with a stale cache."""
    _scale(function, 0, [(10, False), (3, False), (3, True), (0, False), (7, False)])
    plot = _scale(function, 5, [(6, False), (19, False), (19, True), (1, False), (2, False)])
    message = "scaled up and down and replaced deleted pods, with no duplicate requests."
    return Feedback(True, message, plot)


def _scale(function: Answer, existing: int, steps: list[tuple[int, bool]]) -> Plot:
    """Start with some pods. Each step is a replica count, and whether a user deletes a pod."""
    with closing(Cluster(controllers=[], qps=0, latency=Latency(0.010, 0.050))) as cluster:
        template = workload("ReplicaSet", "web", replicas=0)["spec"]["template"]
        for number in range(existing):
            metadata = template["metadata"] | {"name": f"old-{number}"}
            cluster.apply(template | {"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
        syncs = _start_sync_loop(cluster, function)
        for desired, delete_one in steps:
            syncs.clear()
            cluster.apply(workload("ReplicaSet", "web", replicas=desired))
            if delete_one:
                cluster.delete(f"pod/{active_pods(cluster)[0].metadata.name}")
            before = len(active_pods(cluster))
            cluster.run_for(2)
            if mistake := _explain_syncs(syncs, before, desired):
                context = "after a user deleted a pod, " if delete_one else ""
                raise Mistake(context + mistake, plot_pods(cluster))
        return plot_pods(cluster)


EXERCISES = {"count": check_count, "sync": check_sync}
