"""Match Services to pods, and other helpers for the Endpoints and EndpointSlice controllers.

See: upstream ``k8s.io/endpointslice/util``.
"""

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from functools import lru_cache
from ipaddress import ip_address

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta, object_key, replace
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.objects.memo import MOST_KNOWN
from kcm_lite.api.services import EndpointSlice, Service, ServicePort
from kcm_lite.client.cache import Indexer
from kcm_lite.client.feed import Feed
from kcm_lite.client.labelindex import CandidateFeed, candidate_selectors, candidates
from kcm_lite.reconcile.decisions import Traced, record_decision
from kcm_lite.reconcile.podutil import is_pod_ready, is_pod_terminal, pod_ready_condition
from kcm_lite.reconcile.trackers import should_track_selector

TRIGGER_TIME = "endpoints.kubernetes.io/last-change-trigger-time"
"""The annotation that records the time of the change that triggered the last endpoints update."""


# ---- pods selected by a Service


def selects(service: Service, pod: Pod) -> bool:
    """Return whether a Service selects a pod. A Service without a selector selects no pods."""
    selector = service.spec.selector
    return bool(selector) and selector.items() <= pod.metadata.labels.items()


def pods_of(service: Service, pods: Indexer[Pod]) -> list[Pod]:
    """Return the pods that a Service selects, oldest first."""
    found = candidates(pods, service.metadata.namespace, service.spec.selector)
    return [pod for pod in found if selects(service, pod)]


class PerPod[V]:
    """A cache of per-pod results for each Service. Usually only one pod changes between syncs."""

    def __init__(self) -> None:
        self._known: dict[str, tuple[Service, dict[str, tuple[Pod, V]]]] = {}

    def of(self, service: Service, pods: list[Pod], work_out: Callable[[Pod], V]) -> list[V]:
        """Return ``work_out(pod)`` for each pod.

        Results are cached, so they must depend only on the Service and the pod.
        """
        key = object_key(service)
        before, known = self._known.get(key, (None, {}))
        if before is not service or len(known) > 2 * len(pods):  # or most entries are stale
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
        """Drop the cached results for a deleted Service."""
        self._known.pop(key, None)


def has_endpoints(service: Service) -> bool:
    """Return whether a Service has managed endpoints: it has a selector and is not ExternalName."""
    return bool(service.spec.selector) and service.spec.type != "ExternalName"


def can_be_reached(pod: Pod, *, terminating: bool) -> bool:
    """Return whether a pod belongs in endpoints: it has an IP address and has not finished.

    Args:
        terminating: Whether to include terminating pods.
    """
    if is_pod_terminal(pod) or not (pod.status.pod_ip or pod.status.pod_ips):
        return False
    return terminating or pod.metadata.deletion_timestamp is None


def has_hostname(pod: Pod, service: Service) -> bool:
    """Return whether a pod has its own DNS hostname under the Service's domain."""
    return bool(pod.spec.hostname) and pod.spec.subdomain == service.metadata.name


def addresses_of(pod: Pod, family: str) -> list[str]:
    """Return a pod's IP addresses in the given family, ``IPv4`` or ``IPv6``."""
    found = [_parse_address(ip.ip) for ip in pod.status.pod_ips]
    return [address for own_family, address in found if own_family == family]


@lru_cache(maxsize=MOST_KNOWN)  # both controllers parse it after every change to the pod
def _parse_address(text: str) -> tuple[str, str]:
    """Return an IP address's family and canonical form."""
    address = ip_address(text)
    return f"IPv{address.version}", str(address)


def find_port(pod: Pod, port: ServicePort) -> int | None:
    """Resolve a Service's target port on a pod, or return None if the named port is missing."""
    if not isinstance(port.target_port, str):
        return port.target_port or port.port
    sidecars = (c for c in pod.spec.init_containers if c.restart_policy == "Always")
    for container in (*pod.spec.containers, *sidecars):
        for own in container.ports:
            if own.name == port.target_port and own.protocol == port.protocol:
                return own.container_port
    return None


# ---- Services that select a pod


def services_of(pod: Pod, services: Indexer[Service]) -> dict[str, None]:
    """Return the keys of the Services that select a pod."""
    found = candidate_selectors(services, pod)
    return {key: None for key, service in found.items() if selects(service, pod)}


def services_to_update(
    old: Pod | None, new: Pod | None, services: Indexer[Service]
) -> Iterable[str]:
    """Return the keys of the Services whose endpoints a pod event may affect.

    Args:
        old: The previous pod, or None if it was just created.
        new: The current pod, or None if it was deleted.
    """
    if not services.items:
        return ()
    if old is None or new is None:
        pod = new if new is not None else old
        return () if pod is None else services_of(pod, services)
    changed = _reachability_changed(old, new)
    same_host = old.spec.hostname == new.spec.hostname and old.spec.subdomain == new.spec.subdomain
    if same_host and old.metadata.labels == new.metadata.labels:
        return services_of(new, services) if changed else ()
    before, now = services_of(old, services), services_of(new, services)
    if changed:
        return before | now
    return [key for key in before | now if (key in before) != (key in now)]


def _reachability_changed(old: Pod, new: Pod) -> bool:
    if new.metadata.deletion_timestamp is not None:
        return old is not new  # upstream compares timestamp pointers, so any update counts
    return (
        old.metadata.deletion_timestamp is not None
        or old.status.pod_ips != new.status.pod_ips
        or is_pod_ready(old) != is_pod_ready(new)
    )


# ---- trigger times


class TriggerTimes:
    """Track the changes observed for each Service, to find what triggered an endpoints update."""

    def __init__(self) -> None:
        self._transitions: dict[str, dict[str, datetime]] = {}
        self._feeds: dict[str, tuple[Service, Feed[Pod]]] = {}

    def of(self, service: Service, pods: Iterable[Pod]) -> datetime | None:
        """Return the time of the earliest newly observed change, or None if there is none.

        The changes considered are the Service's creation and each pod's last readiness transition.
        """
        meta = service.metadata
        key, now = f"{meta.namespace}/{meta.name}", _transition_times(pods)
        before, self._transitions[key] = self._transitions.get(key), now
        return meta.creation_timestamp if before is None else _earliest_change(before, now)

    def _of_cached(self, service: Service, pods: Indexer[Pod]) -> datetime | None:
        """Return the result of `of` for the selected pods, examining only those that changed."""
        key, namespace = object_key(service), service.metadata.namespace
        if not should_track_selector("endpoints", pods, namespace, service.spec.selector):
            self._feeds.pop(key, None)
            return self.of(service, pods_of(service, pods))
        if key not in self._feeds or self._feeds[key][0] is not service:
            self._feeds[key] = service, CandidateFeed(pods, namespace, service.spec.selector)
        changed = self._feeds[key][1].read()
        if changed is None:
            return self.of(service, pods_of(service, pods))
        recorded, before, selected = self._transitions[key], {}, []
        for pod_key in changed:
            if (name := pod_key[len(namespace) + 1 :]) in recorded:
                before[name] = recorded.pop(name)
            if (pod := pods.items.get(pod_key)) is not None and selects(service, pod):
                selected.append(pod)
        if not selected:
            return None
        now = _transition_times(selected)
        recorded.update(now)
        return _earliest_change(before, now)

    def forget(self, key: str) -> None:
        """Stop tracking a deleted Service."""
        self._transitions.pop(key, None)
        self._feeds.pop(key, None)


def _transition_times(pods: Iterable[Pod]) -> dict[str, datetime]:
    """Return the time of each pod's last readiness transition, by name."""
    times = {}
    for pod in pods:
        ready = pod_ready_condition(pod)
        if ready is not None and ready.last_transition_time is not None:
            times[pod.metadata.name] = ready.last_transition_time
    return times


def _earliest_change(before: dict[str, datetime], now: dict[str, datetime]) -> datetime | None:
    changed = [t for name, t in now.items() if name not in before or t > before[name]]
    return min(changed, default=None)


def annotated(annotations: dict[str, str], changed: datetime | None) -> dict[str, str]:
    """Return the annotations with the trigger time set, or removed if it is unknown."""
    out = {k: v for k, v in annotations.items() if k != TRIGGER_TIME}
    if changed is not None:
        out[TRIGGER_TIME] = changed.isoformat().replace("+00:00", "Z")
    return out


# ---- retries

MAX_RETRIES = 15
"""The number of consecutive retries before a Service is dropped until its next event."""


def stamped(meta: ObjectMeta, labels: Mapping[str, str], annotations: dict[str, str]) -> ObjectMeta:
    """Return ``meta`` with these labels and annotations, in maps that consecutive writes share.

    The API server does not have to validate or copy a frozen map that it has seen before.
    """
    shared = _shared_maps(tuple(labels.items()), tuple(annotations.items()))
    if shared.labels is meta.labels and shared.annotations is meta.annotations:
        return meta
    return replace(meta, labels=shared.labels, annotations=shared.annotations)


@lru_cache(maxsize=1024)
def _shared_maps(
    labels: tuple[tuple[str, str], ...], annotations: tuple[tuple[str, str], ...]
) -> ObjectMeta:
    return frozen(ObjectMeta(labels=dict(labels), annotations=dict(annotations)))


def record_slices(source: Traced, agent: str, key: str, *slices: Iterable[EndpointSlice]) -> None:
    """Record in the trace which slices a controller created, updated and deleted, in this order."""
    if source.trace is None or not source.trace.detail:
        return  # counting the endpoints is expensive
    for what, group in zip(("new", "changed", "deleted"), slices, strict=True):
        for written in group:
            ready = sum(bool(e.conditions.ready) for e in written.endpoints)
            text = f"{what}: {len(written.endpoints)} endpoints, {ready} ready"
            record_decision(source, agent, key, "slice", text)
