"""Host port conflicts: two pods on the same node cannot use the same host port.

See: the scheduler's plugin ``NodePorts``.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kcm_lite.api.core import PodSpec
from kcm_lite.api.objects.memo import by_identity

EVERY_ADDRESS = "0.0.0.0"


class HostPort(NamedTuple):
    """A port that a container binds on its node."""

    ip: str
    protocol: str
    port: int


@by_identity
def host_ports(spec: PodSpec) -> tuple[HostPort, ...]:
    """Return the host ports of a pod's app containers and sidecar containers."""
    running = [c for c in spec.init_containers if c.restart_policy == "Always"]
    return tuple(
        HostPort(port.host_ip or EVERY_ADDRESS, port.protocol or "TCP", port.host_port)
        for container in (*running, *spec.containers)
        for port in container.ports
        if port.host_port > 0
    )


def collide(wanted: Iterable[HostPort], taken: Iterable[HostPort]) -> bool:
    """Return whether any requested port is in use. ``0.0.0.0`` conflicts with every address."""
    used = list(taken)
    return any(
        w.port == t.port
        and w.protocol == t.protocol
        and (w.ip == t.ip or EVERY_ADDRESS in (w.ip, t.ip))
        for w in wanted
        for t in used
    )
