"""Keep ResourceQuota status up to date when the quota controller is disabled.

Admission only increases usage. Normally, ``controllers.resourcequota`` lowers ``used`` and copies
changes to ``hard`` into the status. This loop does that job when only other controllers are
enabled.
"""

from collections.abc import Callable

from kcm_lite.api.core import Pod, ResourceQuota
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.api.objects.semantic import semantic_equal
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.admission import quota_status
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.reconcile.podutil import is_pod_terminal

AGENT = "resourcequota-controller"


def count_now(server: APIServer, quota: ResourceQuota) -> ResourceQuota:
    """Initialize a new quota's status so that it applies to objects created in the same instant."""
    if quota.status.hard:
        return quota
    counted = replace(quota, status=quota_status(server.registry, quota))
    return server.update(counted, subresource="status", agent=AGENT)


class _Callback:
    """A `Signal` that calls a function."""

    def __init__(self, function: Callable[[], None]) -> None:
        self._function = function

    def set(self) -> None:
        self._function()


class QuotaLoop:
    """Watches quotas and the objects that they track.

    Args:
        delay: Seconds between a change and the resulting status update.
    """

    def __init__(self, server: APIServer, clock: Clock, *, delay: float) -> None:
        self.server, self.clock, self.delay = server, clock, delay
        self._quotas = server.store.tables[ResourceQuota].objects
        self._due: dict[str, None] = {}
        self._watched = set[type[Object]]()
        self._new_kinds = _Callback(self._watch_kinds)  # the server keeps a weak reference
        server.kinds.tell(self._new_kinds)
        self._watch_kinds()

    def _watch_kinds(self) -> None:
        """Watch every kind that a quota may count and that is not watched yet."""
        for resource in self.server.kinds:
            if resource.type not in self._watched:
                self._watched.add(resource.type)
                if resource.type is ResourceQuota:
                    self.server.subscribe(ResourceQuota, self._on_quota)
                elif resource.namespaced:
                    self.server.subscribe(resource.type, self._on_object)

    def _on_quota(self, event: WatchEvent) -> None:
        quota = event.object
        assert isinstance(quota, ResourceQuota)
        if event.type != "DELETED" and quota.spec.hard != quota.status.hard:
            self._schedule(object_key(quota))

    def _on_object(self, event: WatchEvent) -> None:
        if not self._quotas:
            return
        obj = event.object
        if event.type == "DELETED" or (isinstance(obj, Pod) and is_pod_terminal(obj)):
            for key, quota in self._quotas.items():
                if quota.metadata.namespace == obj.metadata.namespace:
                    self._schedule(key)

    def _schedule(self, key: str) -> None:
        if not self._due:
            self.clock.call_later(self.delay, self._sync)
        self._due[key] = None

    def _sync(self) -> None:
        due, self._due = self._due, {}
        for key in due:
            quota = self._quotas.get(key)
            if not isinstance(quota, ResourceQuota):
                continue
            status = quota_status(self.server.registry, quota)
            if not semantic_equal(status, quota.status, "core.v1.ResourceQuotaStatus"):
                counted = replace(quota, status=status)
                self.server.update(counted, subresource="status", agent=AGENT)
