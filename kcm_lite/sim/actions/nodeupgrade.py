"""Upgrade a cluster one node at a time: drain it, take it down, bring it back and uncordon it."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from kcm_lite.api.core import Node
from kcm_lite.api.errors import StatusError
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.sim.actions.drain import begin_drain, cordon, give_up_drain
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.kubectl import CommandError, complaint
from kcm_lite.sim.nodes.machines import report_node
from kcm_lite.trace import Note

POLL = 1.0
DOWN_TAINTS = {
    f"node.kubernetes.io/{name}" for name in ("not-ready", "unreachable", "unschedulable")
}


@dataclass
class NodeUpgrade:
    """The settings and progress of an upgrade.

    Attributes:
        nodes: The names of the nodes, in the order of their upgrade.
        began: The start time, in seconds.
        downtime: Seconds for which each node is down.
        force: See `drain`, as for ``grace_period_seconds`` and ``timeout``.
        upgraded: The nodes that are back in service.
        error: Why the upgrade stopped, if it did.
        ended: The end time, or None while the upgrade is in progress.
    """

    nodes: Sequence[str]
    began: float
    downtime: float = 60.0
    force: bool = False
    grace_period_seconds: int | None = None
    timeout: float = 3600.0
    upgraded: list[str] = field(default_factory=list)
    error: str = ""
    ended: float | None = None


def begin_upgrade(cluster: Engine, job: NodeUpgrade) -> None:
    """Start an upgrade, which continues as the clock advances.

    Raises:
        NotFound: One of the nodes does not exist.
        CommandError: Another upgrade is in progress.
    """
    if cluster.operations.is_upgrading_nodes:
        raise CommandError("another upgrade is in progress; start this one later")
    for name in job.nodes:
        cluster.server.get(Node, "", name)
    cluster.operations.is_upgrading_nodes = True
    _note(cluster, job, f"started, nodes: {len(job.nodes)}")
    cluster.clock.spawn(_upgrade(cluster, job), name="upgrade nodes")


async def _upgrade(cluster: Engine, job: NodeUpgrade) -> None:
    for name in job.nodes:
        cluster.operations.node_due = cluster.now + job.timeout + job.downtime
        try:
            await _drain(cluster, job, name)
            await _reboot(cluster, job, name)
        except (StatusError, CommandError) as error:
            job.error = complaint(error).removeprefix("error: ")
            break
        job.upgraded.append(name)
    job.ended, cluster.operations.is_upgrading_nodes = cluster.now, False
    _note(cluster, job, f"stopped: {job.error}" if job.error else "finished")


async def _drain(cluster: Engine, job: NodeUpgrade, name: str) -> None:
    # The drain's own timer would keep the cluster busy long after the drain has finished.
    drain, task = begin_drain(cluster, name, job.force, job.grace_period_seconds)
    while drain.ended is None:
        await cluster.clock.sleep(POLL)
        if job.timeout and cluster.now >= drain.began + job.timeout:
            give_up_drain(cluster, drain, task)
    if drain.failed:
        raise CommandError(f"{name} could not be drained")


async def _reboot(cluster: Engine, job: NodeUpgrade, name: str) -> None:
    """Take a node down, and return when pods can be scheduled on it again.

    Raises:
        NotFound: The node was removed in the meantime.
    """
    kubelets = cluster.kubelets
    staying = [
        s for s in kubelets.pods.values() if s.pod.spec.node_name == name and is_ready(s.pod)
    ]
    for state in staying:  # DaemonSet pods, which the drain leaves in place
        kubelets.set_ready(state, False)
    report_node(cluster.server, name, False, cluster.clock.timestamp())
    kubelets.fall_silent(name)
    _note(cluster, job, f"node/{name} is down for {job.downtime:g} s")
    await cluster.clock.sleep(job.downtime)
    cluster.server.get(Node, "", name)
    kubelets.resume(name)
    for state in staying:
        if not (state.gone or state.deleting):
            kubelets.set_ready(state, True)
    cordon(cluster, name, False)
    while any(t.key in DOWN_TAINTS for t in cluster.server.get(Node, "", name).spec.taints):
        await cluster.clock.sleep(POLL)
    _note(cluster, job, f"node/{name} is back and uncordoned")


def _note(cluster: Engine, job: NodeUpgrade, text: str) -> None:
    cluster.trace.write(Note(cluster.now, "node upgrade", text, job))
