"""Create missing DaemonSet pods, and delete excess, failed and misscheduled ones.

See: upstream ``podsShouldBeOnNode``, ``manage`` and ``syncNodes``.
"""

import asyncio
from collections.abc import Iterable, Sequence
from datetime import datetime

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.intstr import get_scaled_value_from_int_or_percent
from kcm_lite.api.meta import object_key
from kcm_lite.controllers.daemonset.placement import (
    Verdict,
    for_node,
    node_should_run,
    pod_template,
)
from kcm_lite.controllers.daemonset.types import (
    BURST_REPLICAS,
    DaemonSetController,
    PodsByNode,
    SyncState,
    decide,
)
from kcm_lite.reconcile.podcontrol import is_namespace_terminating, new_controller_ref
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_available, is_pod_ready
from kcm_lite.reconcile.revisions import REVISION_LABEL
from kcm_lite.reconcile.slowstart import SLOW_START_INITIAL_BATCH_SIZE, slow_start_batch


async def manage(
    dsc: DaemonSetController, view: SyncState, pods: PodsByNode, omitted: tuple[int, int] = (0, 0)
) -> None:
    """Ensure that every eligible node has a pod, and delete pods that should not be running.

    Args:
        omitted: The numbers of eligible and ineligible nodes that the tracker has left out.

    Raises:
        Exception: A pod could not be created or deleted.
    """
    to_create: list[str] = []
    to_delete: list[str] = []
    ineligible: dict[str, str] = {}
    for node in view.nodes:
        name, verdict = node.metadata.name, node_should_run(node, view.ds)
        if not verdict.run:
            ineligible[name] = verdict.why
        needs, surplus = pods_should_be_on_node(dsc, view, node, pods.get(name), verdict)
        to_create += [name] if needs else []
        to_delete += surplus
    known = {node.metadata.name for node in view.nodes}
    to_delete += [  # nothing else deletes an unscheduled pod whose target node is gone
        pod.metadata.name
        for name, node_pods in pods.items()
        if name not in known
        for pod in node_pods
        if not pod.spec.node_name
    ]
    if ineligible:
        examples = "; ".join(f"not {name}: {why}" for name, why in [*ineligible.items()][:3])
        eligible, total = len(known) - len(ineligible) + omitted[0], len(known) + sum(omitted)
        fit = f"{eligible} of {total} nodes should run a pod"
        decide(dsc, view.ds, "place", object_key(view.ds), f"{fit}; {examples}")
    await sync_nodes(dsc, view, to_delete, to_create)


def pods_should_be_on_node(
    dsc: DaemonSetController,
    view: SyncState,
    node: Node,
    pods: Sequence[Pod] | None,
    verdict: Verdict,
) -> tuple[bool, list[str]]:
    """Return whether a node needs a pod, and the names of the pods to delete from it.

    Args:
        pods: The DaemonSet's pods on the node, or None if it has none.
        verdict: Whether the node should run a pod.
    """
    ds, (run, stay, why) = view.ds, verdict
    if run and pods is None:
        return True, []
    if stay and pods and len(pods) == 1 and is_pod_active(pods[0]):
        return False, []
    node_pods = [pod for pod in pods or () if pod.metadata.deletion_timestamp is None]
    if not stay:
        for pod in node_pods:
            decide(dsc, ds, "delete", f"Pod/{object_key(pod)}", why)
        return False, [pod.metadata.name for pod in node_pods]
    now, to_delete, active = dsc.clock.now(), list[str](), list[Pod]()
    for pod in node_pods:
        if pod.status.phase not in ("Failed", "Succeeded"):
            active.append(pod)
        elif may_replace(dsc, ds, node, pod, now):
            to_delete.append(pod.metadata.name)
    active.sort(key=seniority)
    if surge_count(ds, 1) == 0:
        return False, to_delete + [pod.metadata.name for pod in active[1:]]
    if len(active) <= 1:
        return run and not active, to_delete
    return False, to_delete + _surplus(ds, active, view.digest, now)


def seniority(pod: Pod) -> tuple[bool, float, str]:
    """Return a sort key that puts scheduled pods first, then older pods."""
    created = pod.metadata.creation_timestamp
    return not pod.spec.node_name, created.timestamp() if created else 0.0, pod.metadata.name


def may_replace(
    dsc: DaemonSetController, ds: DaemonSet, node: Node, pod: Pod, now: datetime
) -> bool:
    """Whether a finished pod can be deleted now. Failed pods are subject to backoff."""
    name, subject = node.metadata.name, f"Pod/{object_key(pod)}"
    if pod.status.phase == "Succeeded":
        text = f"Found succeeded daemon pod {object_key(pod)} on node {name}, will try to delete it"
        dsc.recorder.event(ds, "Normal", "SucceededDaemonPod", text)
        return True
    key = f"{ds.metadata.uid}/{ds.status.observed_generation}/{name}"
    if delay := dsc.backoff.waiting(key, now):
        why = f"the previous failed pod was deleted less than {delay:g} s ago"
        decide(dsc, ds, "back-off", subject, why)
        dsc.queue.add_after(object_key(ds), delay)
        return False
    delay = dsc.backoff.next(key, now)
    decide(dsc, ds, "delete", subject, f"it failed; the backoff on {name} is now {delay:g} s")
    text = f"Found failed daemon pod {object_key(pod)} on node {name}, will try to kill it"
    dsc.recorder.event(ds, "Warning", "FailedDaemonPod", text)
    return True


def _surplus(ds: DaemonSet, active: Sequence[Pod], digest: str, now: datetime) -> list[str]:
    """Return the pods to delete from a node when surge allows one old and one new pod.

    The old pod is deleted if it is not ready, or once the new pod is available.
    """
    new = [pod for pod in active if pod.metadata.labels.get(REVISION_LABEL) == digest]
    old = [pod for pod in active if pod not in new]
    to_delete = [pod.metadata.name for pod in active if pod not in new[:1] + old[:1]]
    wait = ds.spec.min_ready_seconds
    if new and old and (not is_pod_ready(old[0]) or is_pod_available(new[0], wait, now)):
        to_delete.append(old[0].metadata.name)
    return to_delete


def surge_count(ds: DaemonSet, nodes: int) -> int:
    """Resolve ``maxSurge`` to the number of nodes that may run both an old and a new pod."""
    strategy = ds.spec.update_strategy
    rolling = strategy.rolling_update if strategy.type == "RollingUpdate" else None
    if rolling is None or rolling.max_surge is None:
        return 0
    return get_scaled_value_from_int_or_percent(rolling.max_surge, nodes, True)


async def sync_nodes(
    dsc: DaemonSetController, view: SyncState, leaving: Sequence[str], needing: Sequence[str]
) -> None:
    """Set expectations, create pods in slow-start batches, and then delete pods.

    Raises:
        Exception: The first error from a create or delete request.
    """
    ds, key = view.ds, object_key(view.ds)
    needing, leaving = needing[:BURST_REPLICAS], leaving[:BURST_REPLICAS]
    dsc.expectations.set_expectations(key, len(needing), len(leaving))
    template, ref, rest = pod_template(ds, view.digest), new_controller_ref(ds), iter(needing)

    async def create() -> None:
        target = for_node(template, next(rest))
        try:
            await dsc.pod_control.create_pods(ds.metadata.namespace, target, ds, ref)
        except Exception as error:
            if is_namespace_terminating(error):
                return  # all others would fail, too
            dsc.expectations.creation_observed(key)
            raise

    _, error = await slow_start_batch(len(needing), SLOW_START_INITIAL_BATCH_SIZE, create)
    if skipped := len([*rest]):  # the nodes that slow start never tried
        dsc.expectations.lower_expectations(key, skipped, 0)
    failures = await delete_pods(dsc, ds, leaving)
    if error is not None or failures:
        raise error or failures[0]


async def delete_pods(
    dsc: DaemonSetController, ds: DaemonSet, names: Iterable[str]
) -> list[Exception]:
    """Delete pods concurrently and return the errors."""
    key, errors = object_key(ds), list[Exception]()

    async def delete(name: str) -> None:
        try:
            await dsc.pod_control.delete_pod(ds.metadata.namespace, name, ds)
        except Exception as error:
            dsc.expectations.deletion_observed(key)
            if not isinstance(error, NotFound):
                errors.append(error)

    await asyncio.gather(*map(delete, names))
    return errors
