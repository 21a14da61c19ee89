"""Ensure that every active namespace has a ServiceAccount named ``default``.

See: upstream ``pkg/controller/serviceaccount/serviceaccounts_controller.go``.
"""

from dataclasses import dataclass
from functools import partial

from kcm_lite.api.core import Namespace
from kcm_lite.api.errors import AlreadyExists, Forbidden
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.services import ServiceAccount
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import is_namespace_terminating

AGENT, QUEUE = "service-account-controller", "serviceaccount"
DEFAULT = "default"


@dataclass(frozen=True, slots=True, eq=False)
class ServiceAccountController:
    """The controller's state, passed as the first argument to its functions."""

    client: Client
    namespaces: Cache[Namespace]
    accounts: Cache[ServiceAccount]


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
        if not is_namespace_terminating(error):
            raise


def build(context: ControllerContext) -> Run:
    """Build the ServiceAccount controller."""
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    namespaces = loop.reconciles(Namespace, on=("add", "update"))
    accounts = loop.watches(ServiceAccount, lambda sa: sa.metadata.namespace, on=("delete",))
    sc = ServiceAccountController(loop.client, namespaces, accounts)
    loop.add_workers(partial(sync_namespace, sc))
    return loop.run
