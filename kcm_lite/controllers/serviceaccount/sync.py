"""Ensure that every active namespace has a ServiceAccount named ``default``.

See: upstream ``pkg/controller/serviceaccount/serviceaccounts_controller.go``.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from kcm_lite.api.core import Namespace
from kcm_lite.api.errors import AlreadyExists, Forbidden
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.services import ServiceAccount
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Trace

AGENT, QUEUE = "service-account-controller", "serviceaccount"
DEFAULT = "default"


@dataclass(frozen=True, slots=True, eq=False)
class ServiceAccountController:
    """The controller's state, passed as the first argument to its functions."""

    client: Client
    namespaces: Cache[Namespace]
    accounts: Cache[ServiceAccount]
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None


async def sync_namespace(sc: ServiceAccountController, name: str) -> None:
    """Create a namespace's default ServiceAccount if it is missing."""
    namespace = sc.namespaces.indexer.get(name)
    if namespace is None or namespace.status.phase != "Active":
        return
    if f"{name}/{DEFAULT}" in sc.accounts.indexer:
        return
    try:
        await sc.client.create(ServiceAccount(metadata=ObjectMeta(name=DEFAULT, namespace=name)))
    except AlreadyExists:
        return
    except Forbidden as error:
        if "is being terminated" not in error.message:
            raise


def new_service_account_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> ServiceAccountController:
    """Build the controller and add its event handlers. ``run`` starts it."""
    measured = queue_metrics(metrics, QUEUE, clock)
    queue: RateLimitingQueue[str] = RateLimitingQueue(
        QUEUE, clock=clock, trace=trace, metrics=measured
    )
    namespaces, accounts = informers.informer(Namespace), informers.informer(ServiceAccount)

    def on_delete(account: ServiceAccount | Tombstone[ServiceAccount]) -> None:
        queue.add(last_state(account).metadata.namespace)

    namespaces.add_event_handler(
        lambda namespace, initial: queue.add(namespace.metadata.name),
        lambda old, new: queue.add(new.metadata.name),
    )
    accounts.add_event_handler(on_delete=on_delete)
    return ServiceAccountController(client, namespaces, accounts, queue, clock, trace)


async def run(sc: ServiceAccountController) -> None:
    """Start a single worker once the caches have synced."""
    await sc.namespaces.processor.synced.wait()
    await sc.accounts.processor.synced.wait()
    sync = partial(sync_namespace, sc)
    start_workers(sc.queue, sync, 1, clock=sc.clock, trace=sc.trace, controller=AGENT)
