"""Find the selector for default spreading: that of a pod's Services and of its controller.

See: the scheduler's ``helper.DefaultSelector``.
"""

from contextlib import suppress

from kcm_lite.api.apps import ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import controller_of
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.selectors import Selector, label_selector_as_selector, selector_from_set
from kcm_lite.api.services import Service
from kcm_lite.apiserver.server import APIServer
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.servicepods import services_of

OWNERS = {(k.API_VERSION, k.KIND): k for k in (ReplicaSet, StatefulSet, ReplicationController)}
"""The controllers whose pods are spread. Other pods are spread only if they have a Service."""


class Siblings:
    """Selects the pods from which a pod is spread by default.

    Attributes:
        version: Incremented whenever a Service changes.
    """

    def __init__(self, server: APIServer) -> None:
        self.server, self.version = server, 0
        self._services = Cache(Service).indexer
        server.subscribe(Service, self._on_service)

    def _on_service(self, event: WatchEvent) -> None:
        service = event.object
        assert isinstance(service, Service)
        (self._services.delete if event.type == "DELETED" else self._services.add)(service)
        self.version += 1

    def selector(self, pod: Pod) -> Selector:
        """Return the selector for a pod's siblings. It is empty if the pod is not spread."""
        meta, owner = pod.metadata, None
        shared: dict[str, str] = {}
        for key in services_of(pod, self._services):
            shared.update(self._services.items[key].spec.selector)
        if (ref := controller_of(pod)) and (kind := OWNERS.get((ref.api_version, ref.kind))):
            with suppress(NotFound):
                owner = self.server.get(kind, meta.namespace, ref.name)
        if isinstance(owner, ReplicationController):
            shared.update(owner.spec.selector)
        requirements = selector_from_set(shared).requirements or ()
        if isinstance(owner, ReplicaSet | StatefulSet):
            requirements += label_selector_as_selector(owner.spec.selector).requirements or ()
        return Selector(requirements)
