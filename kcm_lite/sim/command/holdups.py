"""Diagnose what blocks a workload at the end of a run, such as unready or rejected pods.

A status condition can be out of date, so the diagnosis uses the final objects and the trace.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.controllers.deployment.limits import by_creation, is_rolling_update, wanted
from kcm_lite.controllers.deployment.templates import find_new_replica_set
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_available, is_pod_terminal
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.nodes.probes import impatience
from kcm_lite.sim.report.verdicts import is_ready
from kcm_lite.trace import ApiWrite

SIMILAR = "(combined from similar events): "
MOST_PODS = 3  # maximum number of pod names to list


def plural(pods: int) -> str:
    """Return "pod" or "pods" to match a count."""
    return "pod" if pods == 1 else "pods"


@dataclass(frozen=True)
class Scene:
    """The final state of a cluster, with ownership indexes shared by all workloads."""

    cluster: Cluster

    @cached_property
    def pods(self) -> dict[str, list[Pod]]:
        """All pods by the uid of their controller, the oldest first."""
        out: dict[str, list[Pod]] = {}
        rank = {uid: i for i, uid in enumerate(self.cluster.kubelets.pods)}
        every = self.cluster.objects(Pod, namespace="")
        for pod in sorted(every, key=lambda p: rank.get(p.metadata.uid, 0)):
            if (ref := controller_of(pod)) is not None:
                out.setdefault(ref.uid, []).append(pod)
        return out

    @cached_property
    def sets(self) -> dict[str, list[ReplicaSet]]:
        """All ReplicaSets, indexed by the UID of their Deployment."""
        out: dict[str, list[ReplicaSet]] = {}
        for rs in self.cluster.objects(ReplicaSet, namespace=""):
            if (ref := controller_of(rs)) is not None:
                out.setdefault(ref.uid, []).append(rs)
        return out

    @cached_property
    def refused(self) -> dict[str, str]:
        """The error from the last attempt to create a pod, indexed by the owner's UID."""
        out: dict[str, tuple[float, str]] = {}
        for w in self.cluster.trace.of(ApiWrite):
            if isinstance(w.new, Event) and w.new.reason == "FailedCreate":
                out[w.new.involved_object.uid] = w.t, w.new.message.removeprefix(SIMILAR)
            elif isinstance(w.new, Pod) and w.old is None:
                ref = controller_of(w.new)
                if ref is not None and w.t > out.get(ref.uid, (w.t, ""))[0]:
                    del out[ref.uid]
        return {uid: message for uid, (_, message) in out.items()}


def missing(scene: Scene, d: Deployment) -> list[Pod]:
    """Return the unavailable pods of a Deployment's new ReplicaSet, oldest first."""
    new = find_new_replica_set(d, by_creation(scene.sets.get(d.metadata.uid, [])))
    if new is None:
        return []
    return _unavailable(scene, new.metadata.uid, new.spec.min_ready_seconds)


def _unavailable(scene: Scene, uid: str, min_ready: int) -> list[Pod]:
    now = scene.cluster.clock.now()
    return [
        pod
        for pod in scene.pods.get(uid, [])
        if pod.metadata.deletion_timestamp is None
        if not is_pod_available(pod, min_ready, now) or _silence(scene, pod)
    ]


def holdups(scene: Scene, obj: Object) -> list[str]:
    """Return the reasons that a workload is blocked, most important first."""
    if not scene.cluster.manager.alive:
        return ["the controller manager is no longer running"]
    if isinstance(obj, Deployment):
        return _of_deployment(scene, obj)
    if isinstance(obj, Job):
        pods = [p for p in scene.pods.get(obj.metadata.uid, []) if not is_pod_terminal(p)]
        short = (obj.spec.parallelism or 0) > len(pods)
        return [*_refusal(scene, obj, short=short), *described(scene, pods)]
    if isinstance(obj, DaemonSet):
        return _of_set(scene, obj, obj.status.desired_number_scheduled)
    replicas = getattr(obj.spec, "replicas", None)  # type: ignore[attr-defined]
    return _of_set(scene, obj, 1 if replicas is None else replicas)


def _of_deployment(scene: Scene, d: Deployment) -> list[str]:
    """Diagnose the new ReplicaSet, and any old pods that must terminate first."""
    sets = by_creation(scene.sets.get(d.metadata.uid, []))
    new = find_new_replica_set(d, sets)
    old = [p for rs in sets if rs is not new for p in scene.pods.get(rs.metadata.uid, [])]
    out = []
    if not is_rolling_update(d) and (left := [p for p in old if not is_pod_terminal(p)]):
        out = described(scene, left, "old ")
    if new is None:
        return out or ["no pods have been created from the new template yet"]
    return out + _of_set(scene, new, wanted(d)) or ["the Deployment's status is not up to date yet"]


def _of_set(scene: Scene, rs: Object, replicas: int) -> list[str]:
    pods = scene.pods.get(rs.metadata.uid, [])
    short = replicas - sum(map(is_pod_active, pods))
    min_ready = getattr(rs.spec, "min_ready_seconds", 0)  # type: ignore[attr-defined]
    out = _refusal(scene, rs, short=short > 0)
    out += described(scene, _unavailable(scene, rs.metadata.uid, min_ready))
    if isinstance(rs, StatefulSet | DaemonSet) and (short > 0 or not out):  # these block new pods
        out += described(scene, [p for p in pods if p.metadata.deletion_timestamp is not None])
    if short > 0 and not out:
        out.append(f"{short} {plural(short)} not created yet")
    return out


def _refusal(scene: Scene, obj: Object, *, short: bool) -> list[str]:
    """Return the API server's error if a rejected create left the workload short of pods."""
    message = scene.refused.get(obj.metadata.uid) if short else None
    if message is None:
        return []
    _, told, why = message.partition(" failed error: ")  # a StatefulSet names the pod before it
    return [why if told else message.removeprefix("Error creating: ")]


# ---- pods


def described(scene: Scene, pods: Iterable[Pod], adjective: str = "") -> list[str]:
    """Return one line per pod state, with a count and the first few pod names."""
    by_state: dict[str, list[str]] = {}
    for pod in pods:
        by_state.setdefault(_state(scene, pod), []).append(pod.metadata.name)
    return [
        f"{len(names)} {adjective}{plural(len(names))} {state} ({_first(names)})"
        for state, names in by_state.items()
    ]


def _first(names: list[str]) -> str:
    return ", ".join(names[:MOST_PODS]) + (", ..." if len(names) > MOST_PODS else "")


def _silence(scene: Scene, pod: Pod) -> str:
    """Describe a pod's node if it is unreachable or has been deleted."""
    name = pod.spec.node_name
    machine = scene.cluster.machines.by_name.get(name)
    if not name or (machine is not None and not machine.frozen):
        return ""
    return f"on {name}, which {'no longer exists' if machine is None else 'is unreachable'}"


def _state(scene: Scene, pod: Pod) -> str:
    """Describe what a pod is waiting for."""
    where = _silence(scene, pod)
    if pod.metadata.deletion_timestamp is not None:
        held = f"held by the finalizer {pod.metadata.finalizers[0]}" if _held(pod) else ""
        return " ".join(filter(None, ("being deleted", where or held)))
    if where:
        return where
    if not pod.spec.node_name:
        why = _unplaced(pod)
        return f"not scheduled: {why}" if why else "not scheduled"
    if pod.status.phase == "Pending":
        return _unstarted(pod)
    if pod.status.phase != "Running":
        return pod.status.phase.lower()
    again = any(s.restart_count for s in pod.status.container_statuses)
    more = ", after restarts" if again else ""
    if (ref := controller_of(pod)) is not None and ref.kind == "Job":
        return f"running{more}"
    if is_ready(pod):
        return "ready but waiting for minReadySeconds"
    seen = scene.cluster.kubelets.pods.get(pod.metadata.uid)
    if seen is not None and (why := impatience(pod.spec, seen.behaviour.ready_after)):
        return f"restarting repeatedly: {why}"
    return f"running but not ready{more}"


def _held(pod: Pod) -> bool:
    return is_pod_terminal(pod) and bool(pod.metadata.finalizers)


def _unplaced(pod: Pod) -> str:
    """Return the scheduler's message without the preemption details."""
    for c in pod.status.conditions:
        if c.type == "PodScheduled" and c.status == "False":
            return c.message.partition(" preemption:")[0]
    return ""


def _unstarted(pod: Pod) -> str:
    """Describe a scheduled but pending pod by its waiting reason, or else by its images."""
    for status in (*pod.status.init_container_statuses, *pod.status.container_statuses):
        if waiting := status.state.waiting:
            said = filter(None, (waiting.get("reason"), waiting.get("message")))
            return f"not started on {pod.spec.node_name}: {': '.join(said)}"
    images = ", ".join(dict.fromkeys(c.image for c in pod.spec.containers))
    return f"not started on {pod.spec.node_name}, image {images}"
