"""Select and disrupt pods, for pod actions and the ``podChaos`` fault."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import DeleteOptions
from kcm_lite.api.request import Request
from kcm_lite.sim.faults.target import Parts
from kcm_lite.sim.nodes.podstatus import Seen

CHAOS = "chaos"
"""The user agent with which ``podChaos`` deletes and evicts pods."""


def matching(cluster: Parts, selector: Mapping[str, str], namespace: str = "") -> Iterator[Seen]:
    """Yield the pods that match a selector, in creation order.

    Args:
        cluster: The cluster to search.
        selector: Labels that the pods must have.
        namespace: The namespace to search. Defaults to the cluster's namespace.
    """
    where = namespace or cluster.namespace
    for seen in cluster.kubelets.pods.values():
        meta = seen.pod.metadata
        if meta.namespace == where and selector.items() <= meta.labels.items():
            yield seen


def hittable(cluster: Parts, selector: Mapping[str, str], namespace: str = "") -> Iterator[Seen]:
    """Yield the matching pods that are running and not terminating."""
    for seen in matching(cluster, selector, namespace):
        if seen.started is not None and not seen.done and not seen.deleting:
            yield seen


def evict(
    cluster: Parts, seen: Seen, agent: str = "user", options: DeleteOptions | None = None
) -> None:
    """Evict a pod.

    Raises:
        StatusError: The eviction is rejected, for example because of a PodDisruptionBudget.
    """
    meta = seen.pod.metadata
    cluster.server.handle(
        Request(
            verb="create",
            type=Pod,
            namespace=meta.namespace,
            name=meta.name,
            subresource="eviction",
            agent=agent,
            options=options,
        )
    )


def hit(cluster: Parts, seen: Seen, effect: str) -> None:
    """Apply a ``podChaos`` effect to a pod."""
    meta = seen.pod.metadata
    match effect:
        case "fail":
            cluster.kubelets.set_phase(seen, "Failed", reason="Chaos")
        case "notReady":
            cluster.kubelets.set_ready(seen, False)
        case "delete":
            cluster.server.delete(Pod, meta.namespace, meta.name, agent=CHAOS)
        case _:
            with suppress(StatusError):
                evict(cluster, seen, CHAOS)
