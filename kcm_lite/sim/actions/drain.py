"""Simulate ``kubectl cordon`` and ``kubectl drain``, respecting PodDisruptionBudgets.

A drain behaves as with ``--ignore-daemonsets --delete-emptydir-data``: DaemonSet pods and mirror
pods stay, and emptyDir data is lost. See: upstream ``k8s.io/kubectl/pkg/drain``.
"""

from asyncio import Task
from dataclasses import dataclass, field

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import NotFound, StatusError, TooManyRequests
from kcm_lite.api.meta import DeleteOptions, controller_of, object_key, replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.validation.builtin.core.pods import MIRROR_POD
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.faults.target import evict
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.kubelet.podstatus import PodState
from kcm_lite.sim.report.history import noted
from kcm_lite.trace import Note, Trace

AGAIN = 5.0
"""Seconds to wait before retrying an eviction that a PodDisruptionBudget blocked."""

SOURCE = "kubectl drain"


@dataclass
class Drain:
    """The progress of a node drain.

    Attributes:
        node: The node's name.
        began: The start time, in seconds.
        refused: The latest eviction error for each pod, by name.
        left: The UIDs of the pods that have not been deleted yet.
        failed: Whether an eviction failed permanently or the drain timed out.
        ended: The end time, or None while the drain is in progress.
    """

    node: str
    began: float
    refused: dict[str, str] = field(default_factory=dict)
    left: set[str] = field(default_factory=set)
    failed: bool = False
    ended: float | None = None


def cordon(cluster: Engine, name: str, unschedulable: bool = True) -> None:
    """Cordon or uncordon a node.

    Raises:
        NotFound: There is no such node.
    """
    node = cluster.server.get(Node, "", name)
    cluster.server.update(replace(node, spec=replace(node.spec, unschedulable=unschedulable)))


def drain(
    cluster: Engine,
    name: str,
    *,
    force: bool = False,
    grace_period_seconds: int | None = None,
    timeout: float = 0.0,
) -> None:
    """Cordon a node and evict its pods, retrying evictions that a PodDisruptionBudget blocks.

    Args:
        force: Also evict pods that have no controller.
        grace_period_seconds: Overrides each pod's termination grace period.
        timeout: Seconds to wait before giving up, or 0 to wait forever.

    Raises:
        NotFound: There is no such node.
        CommandError: A pod has no controller and ``force`` is not set. The node stays cordoned.
    """
    job, task = begin_drain(cluster, name, force, grace_period_seconds)
    if timeout:
        cluster.clock.call_later(timeout, give_up_drain, cluster, job, task)


def begin_drain(
    cluster: Engine, name: str, force: bool, grace_period_seconds: int | None
) -> tuple[Drain, Task[None]]:
    """Start a drain without a timeout, and return its progress and its task."""
    cordon(cluster, name)
    pods = [state for state in cluster.kubelets.pods.values() if is_drained(state.pod, name)]
    standalone = [object_key(state.pod) for state in pods if is_lone(state.pod)]
    if standalone and not force:
        why = "cannot delete Pods that declare no controller (use --force to override)"
        raise CommandError(f'unable to drain node "{name}": {why}: {", ".join(standalone)}')
    options = DeleteOptions(grace_period_seconds=grace_period_seconds)
    cluster.draining.add(name)
    job = Drain(name, cluster.now)
    return job, cluster.clock.spawn(_evict_all(cluster, job, pods, options), name=f"drain {name}")


def is_drained(pod: Pod, node: str) -> bool:
    """Return whether draining the node evicts this pod."""
    if MIRROR_POD in pod.metadata.annotations:  # only its kubelet can remove a static pod
        return False
    ref = controller_of(pod)
    return pod.spec.node_name == node and (ref is None or ref.kind != "DaemonSet")


def is_lone(pod: Pod) -> bool:
    """Return whether a pod is unfinished and has no controller to replace it."""
    return controller_of(pod) is None and not is_pod_terminal(pod)


async def _evict_all(
    cluster: Engine, job: Drain, pods: list[PodState], options: DeleteOptions
) -> None:
    """Evict the pods, and end the drain when the last one has been deleted."""
    if not pods:
        _end(cluster, job, "drained")
        return
    job.left = {state.pod.metadata.uid for state in pods}

    def on_pod(event: WatchEvent) -> None:
        if event.type == "DELETED":
            _stop_waiting(cluster, job, event.object.metadata.uid)
            if job.ended is not None:  # an upgrade drains every node, so watches must not pile up
                cluster.clock.call_later(0, unsubscribe)

    unsubscribe = cluster.server.subscribe(Pod, on_pod)
    waiting = pods
    while waiting:
        waiting = [state for state in waiting if not _evicted(cluster, job, state, options)]
        if waiting:
            await cluster.clock.sleep(AGAIN)


def _evicted(cluster: Engine, job: Drain, state: PodState, options: DeleteOptions) -> bool:
    """Try to evict a pod. Return False if the eviction should be retried."""
    meta = state.pod.metadata
    what = f'error when evicting pods/"{meta.name}" -n "{meta.namespace}"'
    try:
        evict(cluster, state, options=options)
    except NotFound:
        return True
    except TooManyRequests as error:
        why = " ".join(dict.fromkeys([error.message, *(c.message for c in error.causes)]))
        known = meta.name in job.refused
        job.refused[meta.name] = why  # the reason can change between attempts
        if not known:
            # kubectl does not print the causes, so only our reports have them.
            _note(cluster, job, f"{what} (will retry after {AGAIN:g}s): {error.message}")
        return False
    except StatusError as error:
        job.refused[meta.name], job.failed = error.message, True
        _note(cluster, job, f"{what}: {error.message}")
        _stop_waiting(cluster, job, meta.uid)
    return True


def _stop_waiting(cluster: Engine, job: Drain, uid: str) -> None:
    """Stop waiting for a pod, and end the drain if it was the last one."""
    if uid in job.left:
        job.left.discard(uid)
        if not job.left:
            _end(cluster, job, "could not be drained" if job.failed else "drained")


def give_up_drain(cluster: Engine, job: Drain, task: Task[None]) -> None:
    if job.ended is None:
        task.cancel()
        job.failed = True
        _end(cluster, job, "drain did not complete within its timeout")


def _end(cluster: Engine, job: Drain, what: str) -> None:
    if job.ended is None:
        job.ended = cluster.now
        cluster.draining.discard(job.node)
        _note(cluster, job, f"node/{job.node} {what}")


def _note(cluster: Engine, job: Drain, text: str) -> None:
    cluster.trace.write(Note(cluster.now, SOURCE, text, job))


def drains(trace: Trace) -> list[Drain]:
    """Return the drains that have ended or have had an eviction rejected."""
    return noted(trace, Drain)
