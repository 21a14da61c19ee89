"""Simulate node heartbeats without writing every Lease renewal.

While a kubelet is running, an annotation on its Lease gives the renewal interval (10 seconds by
default), and the node lifecycle controller treats the Lease as renewed. See
`kcm_lite.controllers.nodelifecycle.health`. When the kubelet stops, the Lease is updated with the
time of its last renewal, as it would appear in a real cluster.
"""

import math
from contextlib import suppress
from datetime import timedelta

from kcm_lite.api.coordination import Lease, LeaseSpec
from kcm_lite.api.core import Node
from kcm_lite.api.errors import Forbidden, NotFound, StatusError
from kcm_lite.api.meta import ObjectMeta, OwnerReference, replace
from kcm_lite.api.objects.storage import with_annotations
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.controllers.nodelifecycle.health import NODE_LEASES, RENEWED_EVERY

INTERVAL = 10.0
KUBELET = "kubelet"


class Heartbeats:
    """Maintains the Leases of all nodes, which are renewed every ``interval`` seconds."""

    def __init__(self, server: APIServer, clock: Clock, interval: float = INTERVAL) -> None:
        self.server, self.clock, self.interval = server, clock, interval
        self._since: dict[str, float] = {}  # when each node's heartbeats started

    def begin_all(self) -> None:
        """Start heartbeats for all current and future nodes."""
        for node in self.server.list(Node).items:
            self.begin(node)
        self.server.subscribe(Node, self.on_node)

    def on_node(self, event: WatchEvent) -> None:
        """Start heartbeats for a new node, or stop tracking a deleted node.

        A deleted node's Lease is left in place.
        """
        node = event.object
        assert isinstance(node, Node)
        if event.type == "ADDED" and node.metadata.name not in self._since:
            self.clock.call_at(self.clock.time(), self.begin, node)
        elif event.type == "DELETED":
            self._since.pop(node.metadata.name, None)

    def begin(self, node: Node) -> None:
        """Create a node's Lease and start its heartbeats."""
        meta = node.metadata
        if meta.name in self._since:
            return
        self._since[meta.name] = self.clock.time()
        owner = OwnerReference(api_version="v1", kind="Node", name=meta.name, uid=meta.uid)
        old = self._lease(meta.name)  # a node of the same name may have left one
        lease = Lease(
            metadata=ObjectMeta(
                name=meta.name,
                namespace=NODE_LEASES,
                resource_version=old.metadata.resource_version if old else "",
                annotations={RENEWED_EVERY: f"{self.interval:g}"},
                owner_references=(owner,),
            ),
            spec=LeaseSpec(
                holder_identity=meta.name,
                lease_duration_seconds=math.ceil(4 * self.interval),
                renew_time=self.clock.now(),
            ),
        )
        with suppress(NotFound, Forbidden):  # the namespace has been deleted
            self.server.update(lease, agent=KUBELET)  # updating a missing Lease creates it

    def stop(self, name: str, last: float | None = None) -> None:
        """Stop a node's heartbeats.

        Args:
            name: The node's name.
            last: The time to record as the last renewal. Defaults to the most recent heartbeat.
        """
        if name in self._since:
            now, since = self.clock.time(), self._since[name]
            if last is None:
                last = since + (now - since) // self.interval * self.interval
            self._set(name, None, last - now)

    def resume(self, name: str) -> None:
        """Resume a node's heartbeats."""
        if name in self._since:
            self._since[name] = self.clock.time()
            self._set(name, f"{self.interval:g}", 0.0)

    async def _renew_forever(self) -> None:
        """Write every renewal, for a node lifecycle controller that ignores the annotation."""
        while True:
            await self.clock.sleep(self.interval, background=True)
            for name in self._since:
                lease = self._lease(name)
                if lease is not None and RENEWED_EVERY in lease.metadata.annotations:
                    with suppress(StatusError):  # an admission policy can reject it
                        self._set(name, f"{self.interval:g}", 0.0)

    def _lease(self, name: str) -> Lease | None:
        lease = self.server.store.tables[Lease].objects.get(f"{NODE_LEASES}/{name}")
        return lease if isinstance(lease, Lease) else None

    def _set(self, name: str, every: str | None, offset: float) -> None:
        if (lease := self._lease(name)) is not None:
            spec = replace(lease.spec, renew_time=self.clock.now() + timedelta(seconds=offset))
            lease = with_annotations(replace(lease, spec=spec), {RENEWED_EVERY: every})
            self.server.update(lease, agent=KUBELET)
