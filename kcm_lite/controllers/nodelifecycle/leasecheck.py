"""Confirm with the API server that a Lease has expired, in case the informer cache is stale.

See: upstream ``tryUpdateNodeHealth`` with the feature gate NodeControllerLeaseCircuitBreaker.
"""

from kcm_lite.api.coordination import Lease
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.controllers.nodelifecycle.types import AGENT, NodeLifecycleController
from kcm_lite.reconcile.consistency import ConsistencyError
from kcm_lite.reconcile.decisions import record_decision

LEASES = "leases.coordination.k8s.io"
ALL_NODES = ""  # a stale cache affects every node, so they share one key


class UnconfirmedLeaseError(Exception):
    """The cached Lease cannot be trusted, so the node is skipped until the next check."""


async def confirm_lease(
    nc: NodeLifecycleController, namespace: str, name: str, *, expired: bool
) -> None:
    """Check that the cache is not known to be stale, and that an expired Lease is current.

    Raises:
        UnconfirmedLeaseError: The cache is stale, or the Lease could not be read.
    """
    if nc._consistency is None:
        return
    try:
        nc._consistency.ensure_ready(ALL_NODES)
        live = await nc.client.get(Lease, namespace, name) if expired else None
    except NotFound:
        return
    except ConsistencyError as error:
        raise UnconfirmedLeaseError(str(error)) from error
    except (StatusError, OSError) as error:
        record_decision(nc, AGENT, name, "wait", f"its Lease cannot be read: {error}")
        raise UnconfirmedLeaseError(str(error)) from error
    seen = nc.health[name].lease
    if live is None or (seen and seen.metadata.resource_version == live.metadata.resource_version):
        return
    nc._consistency.wrote_at(ALL_NODES, "", LEASES, live.metadata.resource_version)
    reason = "the API server has a newer Lease, so all nodes are skipped until the cache catches up"
    record_decision(nc, AGENT, name, "wait", reason)
    raise UnconfirmedLeaseError(reason)
