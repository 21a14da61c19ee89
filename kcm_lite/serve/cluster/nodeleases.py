"""Restore deleted node Leases and their namespace, as the kubelets and kube-apiserver do.

Otherwise, ``kubectl delete namespaces --all`` would leave every node NotReady.
"""

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Namespace, Node
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.request import WatchEvent
from kcm_lite.controllers.nodelifecycle.health import NODE_LEASES
from kcm_lite.sim.cluster import Cluster


def restore_node_leases(cluster: Cluster) -> None:
    """Start watching for deletions. Polling would slow down a clock that skips idle time."""
    server, clock, heartbeats = cluster.server, cluster.clock, cluster.kubelets.heartbeats
    tables, restoring = server.store.tables, False

    def on_event(event: WatchEvent) -> None:
        nonlocal restoring
        meta = event.object.metadata
        affected = event.type == "DELETED" and (meta.namespace or meta.name) == NODE_LEASES
        if affected and not restoring:
            restoring = True
            clock.spawn(restore(), name="restore-node-leases")

    def without_lease() -> list[Node]:
        nodes, leases = server.list(Node).items, tables[Lease].objects
        return [node for node in nodes if f"{NODE_LEASES}/{node.metadata.name}" not in leases]

    async def restore() -> None:
        nonlocal restoring
        while without_lease() or NODE_LEASES not in tables[Namespace].objects:
            await clock.sleep(heartbeats.interval, background=True)
            if NODE_LEASES not in tables[Namespace].objects:
                server.create(Namespace(metadata=ObjectMeta(name=NODE_LEASES)))
            for node in without_lease():
                machine = cluster.kubelets.machines.by_name.get(node.metadata.name)
                if machine is not None and not machine.frozen:
                    heartbeats._since.pop(machine.name, None)
                    heartbeats.begin(node)
        restoring = False

    server.subscribe(Lease, on_event)
    server.subscribe(Namespace, on_event)
