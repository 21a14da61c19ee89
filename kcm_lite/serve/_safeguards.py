"""Keep a served cluster usable after a controller crashes or a workload asks for too many pods."""

from __future__ import annotations

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Forbidden
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.serve.live import NO_LATENCY, Live
from kcm_lite.sim.cluster import Cluster

MAX_PODS = 200_000
"""Bounds the server's memory. Kubernetes supports 150,000 pods; the rest is room for rollouts."""

RESTART_DELAY = 10.0
"""Simulated seconds from an unexpected exception to the restart of the controller manager."""


class GuardedLive(Live):
    """Runs a whole cluster in real time, with a pod limit and a supervised controller manager."""

    def __init__(self, cluster: Cluster, speed: float) -> None:
        wire = cluster.transport.another(NO_LATENCY)
        super().__init__(cluster.clock, wire, cluster.extensions, speed=speed)
        self._manager, self._restart_pending = cluster.manager, False
        registry = cluster.server.registry
        limit = Plugin("PodLimit", frozenset({"create"}), frozenset({Pod}), check=_check_pod_limit)
        registry.plugins = (limit, *registry.plugins)  # before a quota is charged
        registry.chains.clear()

    def _recover(self, error: Exception) -> None:
        # The exception may have ended a worker or an informer. The others keep running until the
        # restart, so that one object that always crashes its controller does not stop them all.
        super()._recover(error)
        if not self._restart_pending:
            self._restart_pending = True
            self.clock.call_later(RESTART_DELAY, self._restart)

    def _restart(self) -> None:
        self._restart_pending = False
        if self._manager.alive:  # otherwise an injected fault decides when it starts again
            self._manager.kill()
            self._manager.start()


def _check_pod_limit(reg: Registry, request: Request, pod: Object, old: Object | None) -> None:
    if len(reg.store.tables[Pod].objects) >= MAX_PODS:
        raise Forbidden(
            f'pods "{pod.metadata.name}" is forbidden: kcm-lite serve holds at most'
            f" {MAX_PODS:,} pods; scale down or delete a workload"
        )
