"""Ensure that every active namespace has a ConfigMap with the cluster's root CA certificate.

The kubelet mounts the ConfigMap in each pod's service account token volume, so containers cannot
start without it. See: upstream ``pkg/controller/certificates/rootcacertpublisher``.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from kcm_lite.api.core import ConfigMap, Namespace
from kcm_lite.api.errors import Forbidden, NotFound
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Trace

AGENT, QUEUE = "root-ca-cert-publisher", "root_ca_cert_publisher"
NAME, KEY = "kube-root-ca.crt", "ca.crt"
ANNOTATION = "kubernetes.io/description"
DESCRIPTION = (
    "Contains a CA bundle that can be used to verify the kube-apiserver when using internal "
    "endpoints such as the internal service IP or kubernetes.default.svc. "
    "No other usage is guaranteed across distributions of Kubernetes clusters."
)
"""The description annotation that upstream uses."""


@dataclass(frozen=True, slots=True, eq=False)
class RootCAPublisher:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        certificate: The PEM-encoded certificate to publish.
    """

    client: Client
    namespaces: Cache[Namespace]
    config_maps: Cache[ConfigMap]
    queue: RateLimitingQueue[str]
    clock: Clock
    certificate: str
    trace: Trace | None = None


async def sync_namespace(publisher: RootCAPublisher, name: str) -> None:
    """Create or repair the root CA ConfigMap in a namespace.

    Raises:
        StatusError: The API server rejected the write.
    """
    namespace = publisher.namespaces.indexer.get(name)
    if namespace is None or namespace.status.phase != "Active":
        return
    old, data = publisher.config_maps.indexer.get(f"{name}/{NAME}"), {KEY: publisher.certificate}
    if old is None:
        meta = ObjectMeta(name=NAME, namespace=name, annotations={ANNOTATION: DESCRIPTION})
        try:
            await publisher.client.create(ConfigMap(metadata=meta, data=data))
        except NotFound:  # the namespace was deleted
            return
        except Forbidden as error:
            if "is being terminated" not in error.message:
                raise
    elif old.data != data or not old.metadata.annotations.get(ANNOTATION):
        annotations = {**old.metadata.annotations, ANNOTATION: DESCRIPTION}
        meta = replace(old.metadata, annotations=annotations)
        await publisher.client.update(replace(old, metadata=meta, data=data))


def new_root_ca_publisher(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    certificate: str,
    *,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> RootCAPublisher:
    """Build the controller and add its event handlers. ``run`` starts it."""
    measured = queue_metrics(metrics, QUEUE, clock)
    queue: RateLimitingQueue[str] = RateLimitingQueue(
        QUEUE, clock=clock, trace=trace, metrics=measured
    )
    namespaces, config_maps = informers.informer(Namespace), informers.informer(ConfigMap)

    def on_config_map(found: ConfigMap | Tombstone[ConfigMap]) -> None:
        meta = last_state(found).metadata
        if meta.name == NAME:
            queue.add(meta.namespace)

    namespaces.add_event_handler(
        lambda namespace, initial: queue.add(namespace.metadata.name),
        lambda old, new: queue.add(new.metadata.name),
    )
    config_maps.add_event_handler(
        on_update=lambda old, new: on_config_map(new), on_delete=on_config_map
    )
    return RootCAPublisher(client, namespaces, config_maps, queue, clock, certificate, trace)


async def run(publisher: RootCAPublisher) -> None:
    """Start a single worker once the caches have synced."""
    await publisher.namespaces.processor.synced.wait()
    await publisher.config_maps.processor.synced.wait()
    sync = partial(sync_namespace, publisher)
    start_workers(
        publisher.queue, sync, 1, clock=publisher.clock, trace=publisher.trace, controller=AGENT
    )
