"""Assign node IP addresses, which appear in ``kubectl get nodes -o wide`` and as pod host IPs."""

import itertools
from contextlib import suppress

from kcm_lite.api.codec.addresses import parse_ip
from kcm_lite.api.core import Node, PodIP
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock

MAX_ADDRESSES = 62_500
"""The number of node addresses. They start at 10.0.0.1, and pod addresses start at 10.1.0.1."""


class NodeAddresses:
    """Gives an address to every node that has none.

    Args:
        by_node: The mapping in which to store internal addresses, by node name.
    """

    def __init__(
        self, server: APIServer, clock: Clock, by_node: dict[str, tuple[PodIP, ...]]
    ) -> None:
        self.server, self.clock, self.by_node = server, clock, by_node
        self._numbers = itertools.count()

    def begin(self) -> None:
        """Start assigning addresses to existing and future nodes."""
        self.server.subscribe(Node, self.on_node)

    def on_node(self, event: WatchEvent) -> None:
        """Handle a Node watch event."""
        node = event.object
        assert isinstance(node, Node)
        name = node.metadata.name
        if event.type == "DELETED":
            self.by_node.pop(name, None)
        elif (address := internal_ip(node)) is not None:
            self.by_node[name] = (PodIP(ip=address),)
        elif event.type == "ADDED":
            self.clock.call_at(self.clock.time(), self._complete, name)

    def _complete(self, name: str) -> None:
        """Report a node's address, as its kubelet does."""
        node = self.server.store.tables[Node].objects.get(name)
        if not isinstance(node, Node) or node.status.extra.get("addresses"):
            return
        high, low = divmod(next(self._numbers) % MAX_ADDRESSES, 250)
        addresses = [
            {"type": "InternalIP", "address": f"10.0.{high}.{low + 1}"},
            {"type": "Hostname", "address": name},
        ]
        status = replace(node.status, extra={**node.status.extra, "addresses": addresses})
        with suppress(StatusError):
            self.server.update(replace(node, status=status), subresource="status", agent="kubelet")


def internal_ip(node: Node) -> str | None:
    """Return the first valid internal address that a node reports, if there is one."""
    for entry in node.status.extra.get("addresses") or ():
        if entry.get("type") == "InternalIP" and (ip := parse_ip(entry.get("address") or "")):
            return str(ip)
    return None
