"""Which pods a service means, which services a change of a pod concerns, and what both ends share.

See: upstream ``k8s.io/endpointslice/util``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import datetime
from ipaddress import ip_address
from typing import Generic, TypeVar

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import object_key
from kcm_lite.api.services import Service, ServicePort
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.podutil import is_pod_ready, is_pod_terminal, pod_ready_condition
from kcm_lite.reconcile.worker import Sync, is_panic
from kcm_lite.trace import Decision, Trace

V = TypeVar("V")

TRIGGER_TIME = "endpoints.kubernetes.io/last-change-trigger-time"
"""Says when that happened which the last change of the endpoints answers."""


# ---- pods of a service


def selects(service: Service, pod: Pod) -> bool:
    """Whether a service means a pod; without a selector it means none."""
    wanted = service.spec.selector
    return bool(wanted) and wanted.items() <= pod.metadata.labels.items()


def pods_of(service: Service, pods: Indexer[Pod]) -> list[Pod]:
    """Return the pods that a service means, oldest first."""
    found, labels, meant = [], None, False
    for pod in pods.by_index(NAMESPACE_INDEX, service.metadata.namespace):
        if pod.metadata.labels is not labels:  # pods of one template share them
            labels, meant = pod.metadata.labels, selects(service, pod)
        if meant:
            found.append(pod)
    return found


class PerPod(Generic[V]):
    """What each pod is to a service, kept from sync to sync: as a rule only one pod has changed."""

    def __init__(self) -> None:
        self._known: dict[str, tuple[Service, dict[str, tuple[Pod, V]]]] = {}

    def of(self, service: Service, pods: list[Pod], work_out: Callable[[Pod], V]) -> list[V]:
        """Return ``work_out`` of each pod; it may depend only on the service and the pod."""
        key = object_key(service)
        before, known = self._known.get(key, (None, {}))
        if before is not service or len(known) > 2 * len(pods):  # or most of those pods are gone
            known = {}
        self._known[key] = service, known
        out = []
        for pod in pods:
            found = known.get(pod.metadata.name)
            if found is None or found[0] is not pod:
                found = known[pod.metadata.name] = pod, work_out(pod)
            out.append(found[1])
        return out

    def forget(self, key: str) -> None:
        """Forget a service that is gone."""
        self._known.pop(key, None)


def has_endpoints(service: Service) -> bool:
    """Whether a controller keeps the endpoints of a service: it has a selector and is no alias."""
    return bool(service.spec.selector) and service.spec.type != "ExternalName"


def can_be_reached(pod: Pod, *, terminating: bool) -> bool:
    """Whether a pod belongs into endpoints: it runs or will, and has an address.

    Args:
        terminating: Whether pods that are being deleted belong there, too.
    """
    if is_pod_terminal(pod) or not (pod.status.pod_ip or pod.status.pod_ips):
        return False
    return terminating or pod.metadata.deletion_timestamp is None


def has_hostname(pod: Pod, service: Service) -> bool:
    """Whether a pod can be found by a name of its own behind that of the service."""
    return bool(pod.spec.hostname) and pod.spec.subdomain == service.metadata.name


def addresses_of(pod: Pod, family: str) -> list[str]:
    """Return the addresses of a pod that are ``IPv4``, or ``IPv6``."""
    found = [ip_address(ip.ip) for ip in pod.status.pod_ips]
    return [str(ip) for ip in found if f"IPv{ip.version}" == family]


def find_port(pod: Pod, port: ServicePort) -> int | None:
    """Return the pod's port that a service's port leads to; None if it has none of that name."""
    if not isinstance(port.target_port, str):
        return port.target_port or port.port
    sidecars = (c for c in pod.spec.init_containers if c.restart_policy == "Always")
    for container in (*pod.spec.containers, *sidecars):
        for own in container.ports:
            if own.name == port.target_port and own.protocol == port.protocol:
                return own.container_port
    return None


# ---- services of a pod


def services_of(pod: Pod, services: Indexer[Service]) -> dict[str, None]:
    """Return the keys of the services that mean a pod."""
    namespace = pod.metadata.namespace
    found = services.by_index(NAMESPACE_INDEX, namespace)
    return {f"{namespace}/{s.metadata.name}": None for s in found if selects(s, pod)}


def services_to_update(
    old: Pod | None, new: Pod | None, services: Indexer[Service]
) -> Iterable[str]:
    """Return the keys of the services whose endpoints a change of a pod may change.

    Args:
        old: The pod before; None if it is new.
        new: The pod now; None if it is gone.
    """
    if not services.items:
        return ()
    if old is None or new is None:
        pod = new if new is not None else old
        return () if pod is None else services_of(pod, services)
    changed = _reached_otherwise(old, new)
    if old.metadata.labels == new.metadata.labels and _host(old) == _host(new):
        return services_of(new, services) if changed else ()
    before, now = services_of(old, services), services_of(new, services)
    if changed:
        return before | now
    return [key for key in before | now if (key in before) != (key in now)]


def _reached_otherwise(old: Pod, new: Pod) -> bool:
    if new.metadata.deletion_timestamp is not None:
        return old is not new  # upstream compares the two times as pointers: every change counts
    return (
        old.metadata.deletion_timestamp is not None
        or old.status.pod_ips != new.status.pod_ips
        or is_pod_ready(old) != is_pod_ready(new)
    )


def _host(pod: Pod) -> tuple[str, str]:
    return pod.spec.hostname, pod.spec.subdomain


# ---- since when


class TriggerTimes:
    """Remembers, by service, what it has seen: so it knows what the next change answers."""

    def __init__(self) -> None:
        self._seen: dict[str, dict[str, datetime]] = {}

    def of(self, service: Service, pods: Iterable[Pod]) -> datetime | None:
        """Return when the earliest change happened that was not seen before; None: none was.

        What counts is the creation of the service and each pod's last change between ready and not.
        """
        meta = service.metadata
        key, born = f"{meta.namespace}/{meta.name}", meta.creation_timestamp
        now: dict[str, datetime] = {}
        for pod in pods:
            ready = pod_ready_condition(pod)
            if ready is not None and ready.last_transition_time is not None:
                now[pod.metadata.name] = ready.last_transition_time
        before, self._seen[key] = self._seen.get(key), now
        if before is None:
            return born
        changed = [t for name, t in now.items() if name not in before or t > before[name]]
        return min(changed, default=None)

    def forget(self, key: str) -> None:
        """Forget a service that is gone."""
        self._seen.pop(key, None)


def annotated(annotations: dict[str, str], changed: datetime | None) -> dict[str, str]:
    """Return annotations that say since when a change was due, or that nobody knows."""
    out = {k: v for k, v in annotations.items() if k != TRIGGER_TIME}
    if changed is not None:
        out[TRIGGER_TIME] = changed.isoformat().replace("+00:00", "Z")
    return out


# ---- for how long

MAX_RETRIES = 15
"""Retries in a row after which a service is left alone until something happens to it."""


def giving_up(
    sync: Sync[str], queue: RateLimitingQueue[str], clock: Clock, trace: Trace | None, agent: str
) -> Sync[str]:
    """Return a sync that drops its key after `MAX_RETRIES` retries."""

    async def limited(key: str) -> None:
        try:
            await sync(key)
        except Exception as error:
            if is_panic(error) or queue.num_requeues(key) < MAX_RETRIES:
                raise
            if trace is not None and trace.detail:
                why = f"failed {MAX_RETRIES + 1} times in a row: {error}"
                trace.write(Decision(clock.time(), agent, key, "give up", key, why))

    return limited
