"""Simulate a node failure and an optional recovery.

The kubelet stops reporting status and defers all pod transitions until it recovers. The controllers
do the rest: the node lifecycle controller detects the missing heartbeats and taints the node, and
the taint eviction controller deletes its pods when their tolerations expire. Those pods remain
Terminating until the node recovers or is deleted.
"""

from __future__ import annotations

from asyncio import TimerHandle
from collections.abc import Callable

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import replace
from kcm_lite.apiserver.admission import NOT_READY, UNREACHABLE
from kcm_lite.controllers.nodelifecycle.types import AGENT, Settings
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim.faults.target import Parts
from kcm_lite.sim.faults.types import NodeDeath

LIFECYCLE = EVICTION = AGENT  # aliases kept for compatibility
USUAL = Settings()
KEYS = frozenset({NOT_READY.key, UNREACHABLE.key})


def die(
    cluster: Parts, fault: NodeDeath, note: Callable[..., None], later: Callable[..., TimerHandle]
) -> None:
    """Stop a node's kubelet, and schedule its recovery if the fault has one."""
    name = cluster.machines.named(fault.node)
    machine = cluster.machines.by_name.get(name)
    if machine is None or machine.frozen:
        note(f"Node/{name} does not exist or has already failed")
        return
    note(f"Node/{name} dies")
    kubelets, grace = cluster.kubelets, USUAL.monitor_grace_period
    if fault.detected_after == grace:
        kubelets.fall_silent(name)
    else:  # shift the last heartbeat so that the failure is detected at the requested time
        last = cluster.now + fault.detected_after - grace - USUAL.monitor_period
        kubelets.fall_silent(name, last)
    if (stay := fault.evicted_after - fault.detected_after) != NOT_READY.toleration_seconds:
        _tolerate(cluster, name, round(stay))

    def come_back() -> None:
        note(f"Node/{name} is back", over=True)
        if name in cluster.machines.by_name:
            cluster.kubelets.resume(name)

    if fault.return_after is not None:
        later(fault.return_after, come_back)


def _tolerate(cluster: Parts, name: str, seconds: int) -> None:
    """Override how long a node's pods tolerate the not-ready and unreachable taints."""
    for seen in list(cluster.kubelets.pods.values()):
        spec = seen.pod.spec
        if spec.node_name == name and is_pod_active(seen.pod):
            tolerations = tuple(
                replace(t, toleration_seconds=seconds)
                if t.key in KEYS and t.toleration_seconds is not None
                else t
                for t in spec.tolerations
            )
            pod: Pod = replace(seen.pod, spec=replace(spec, tolerations=tolerations))
            cluster.server.update(pod, agent="cluster")
