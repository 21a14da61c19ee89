"""The Endpoints controller lists all of a Service's addresses in one object.

It exists for clients that do not support EndpointSlices yet. Start reading at `sync_service`.
See: upstream ``pkg/controller/endpoint`` and ``pkg/api/v1/endpoints``.
"""

import math
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from hashlib import md5

from kcm_lite.api.core import ObjectReference, Pod
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import ObjectMeta, object_key, replace, split_key
from kcm_lite.api.services import (
    HEADLESS,
    EndpointAddress,
    Endpoints,
    EndpointSubset,
    Service,
    SubsetPort,
    is_headless,
)
from kcm_lite.client.cache import Indexer, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.labelindex import CandidateFeed
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.setup.gates import ENDPOINTS, EndpointsGates
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import is_namespace_terminating
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.reconcile.servicepods import (
    MAX_RETRIES,
    PerPod,
    TriggerTimes,
    addresses_of,
    annotated,
    can_be_reached,
    find_port,
    has_endpoints,
    has_hostname,
    pods_of,
    selects,
    services_to_update,
    stamped,
)
from kcm_lite.reconcile.trackers import Projection, SortedGroups, should_track_selector
from kcm_lite.trace import Trace

# ---- grouping addresses by port

CAPACITY = 1000
"""The maximum number of addresses in an Endpoints object. The rest are truncated."""

type Subsets = tuple[EndpointSubset, ...]
type _AddressesByPort = dict[SubsetPort | None, dict[EndpointAddress, bool]]
"""The addresses for each port, with their readiness. The key None holds those without a port."""
type Entries = list[tuple[SubsetPort | None, EndpointAddress, bool]]
"""The port, address and readiness entries that one pod contributes."""


def subsets_of(
    service: Service, pods: Iterable[Pod], known: PerPod[Entries] | None = None
) -> Subsets:
    """Return the subsets for a Service's pods. Ports with the same addresses share a subset."""
    by_port: _AddressesByPort = defaultdict(dict)
    for entries in (known or PerPod()).of(service, [*pods], partial(_entries, service)):
        for port, address, ready in entries:
            by_port[port][address] = ready
    return _group_ports(by_port)


def _entries(service: Service, pod: Pod) -> Entries:
    found = _listing(service, pod)
    return [] if found is None else [(port, *found) for port in _ports(service, pod)]


def _listing(service: Service, pod: Pod) -> tuple[EndpointAddress, bool] | None:
    """Return a pod's address and whether it is listed as ready, or None if it is not listed."""
    publish_not_ready = service.spec.publish_not_ready_addresses
    ips = addresses_of(pod, (service.spec.ip_families or ("IPv4",))[0])
    if not (can_be_reached(pod, terminating=publish_not_ready) and ips):
        return None
    meta, node = pod.metadata, pod.spec.node_name
    ref = ObjectReference(kind="Pod", namespace=meta.namespace, name=meta.name, uid=meta.uid)
    hostname = pod.spec.hostname if has_hostname(pod, service) else ""
    address = EndpointAddress(ip=ips[0], hostname=hostname, node_name=node, target_ref=ref)
    return address, publish_not_ready or is_pod_ready(pod)


def repacked(subsets: Subsets) -> Subsets:
    """Return subsets in canonical form, without duplicate ports or addresses.

    An address listed as both ready and not ready for a port counts as not ready.
    """
    by_port: _AddressesByPort = {}
    same: dict[tuple[str, str], EndpointAddress] = {}
    for subset in subsets:
        for port in subset.ports or (None,):
            group = by_port.setdefault(port, {})
            for address in subset.addresses:
                group.setdefault(same.setdefault(_order(address), address), True)
            for address in subset.not_ready_addresses:
                group[same.setdefault(_order(address), address)] = False
    return _group_ports(by_port)


def _group_ports(behind: _AddressesByPort) -> Subsets:
    """Return one subset for each group of ports that have the same addresses."""
    groups: dict[object, tuple[dict[EndpointAddress, bool], list[SubsetPort]]] = {}
    for port, addresses in behind.items():
        key = frozenset(addresses.items()) if len(behind) > 1 else None
        groups.setdefault(key, (addresses, []))[1].extend([port] if port else [])
    subsets = [
        EndpointSubset(
            addresses=_sorted(addresses, ready=True),
            not_ready_addresses=_sorted(addresses, ready=False),
            ports=tuple(ports),
        )
        for addresses, ports in groups.values()
    ]
    return tuple(sorted(subsets, key=lambda s: [(p.name, p.port) for p in s.ports]))


def _ports(service: Service, pod: Pod) -> list[SubsetPort | None]:
    """Resolve a Service's target ports on a pod; ``[None]`` if it is headless without ports."""
    if not service.spec.ports:
        return [None] if service.spec.cluster_ip == HEADLESS else []
    found = ((port, find_port(pod, port)) for port in service.spec.ports)
    return [
        SubsetPort(name=p.name, port=number, protocol=p.protocol, app_protocol=p.app_protocol)
        for p, number in found
        if number is not None
    ]


def _sorted(addresses: dict[EndpointAddress, bool], *, ready: bool) -> tuple[EndpointAddress, ...]:
    return tuple(sorted([a for a, is_ready in addresses.items() if is_ready == ready], key=_order))


def _order(address: EndpointAddress) -> tuple[str, str]:
    ref = address.target_ref
    return address.ip, "" if ref is None else ref.uid


def truncated(subsets: Subsets) -> Subsets:
    """Truncate subsets proportionally to `CAPACITY` addresses, preferring ready addresses."""
    ready = sum(len(s.addresses) for s in subsets)
    waiting = sum(len(s.not_ready_addresses) for s in subsets)
    if ready + waiting <= CAPACITY:
        return subsets
    only_ready = ready > CAPACITY
    capacity, total = (CAPACITY, ready) if only_ready else (CAPACITY - ready, waiting)
    left, out = capacity, []
    for subset in subsets:
        own = subset.addresses if only_ready else subset.not_ready_addresses
        kept = own[: min(math.ceil(len(own) / total * capacity), left)]
        left -= len(kept)
        if only_ready:
            out.append(replace(subset, addresses=kept, not_ready_addresses=()))
        else:
            out.append(replace(subset, not_ready_addresses=kept))
    return tuple(out)


class _AddressTracker:
    """The sorted addresses of one version of a Service, grouped by their ports and readiness."""

    def __init__(self, service: Service, pods: Indexer[Pod]) -> None:
        self.service = service
        feed = CandidateFeed(pods, service.metadata.namespace, service.spec.selector)
        self._pods = Projection(feed, self._row)
        self._groups = SortedGroups[EndpointAddress]()

    def _row(self, pod: Pod, rank: int) -> tuple[object, object, EndpointAddress] | None:
        """Return the group, the sort key and the address of a pod that has an address."""
        found = _listing(self.service, pod) if selects(self.service, pod) else None
        if found is None or not (ports := tuple(_ports(self.service, pod))):
            return None
        address, ready = found
        return (ports, ready), (*_order(address), rank), address

    def subsets(self) -> Subsets | None:
        """Return the result of `subsets_of`, or None unless all addresses have the same ports."""
        removed, added = self._pods.update()
        for group, key, _ in removed:
            self._groups.remove(group, key)
        for row in added:
            self._groups.add(*row)
        all_ports = {ports for ports, _ in self._groups}
        if len(all_ports) != 1:
            return None if all_ports else ()
        found = {ready: group.snapshot() for (_, ready), group in self._groups.items()}
        ready, waiting = found.get(True, ()), found.get(False, ())
        ports = tuple(filter(None, all_ports.pop()))
        return (EndpointSubset(addresses=ready, not_ready_addresses=waiting, ports=ports),)


def _port_hash(port: SubsetPort) -> bytes:
    """Hash a port as upstream does, by way of Go's debug representation of the struct."""
    app_protocol = port.app_protocol or "<nil>"
    text = (
        f"(v1.EndpointPort){{Name:(string){port.name} Port:(int32){port.port} "
        f"Protocol:(v1.Protocol){port.protocol} AppProtocol:(*string){app_protocol}}}"
    )
    return md5(text.encode(), usedforsecurity=False).digest()


# ---- the controller

AGENT, QUEUE = "endpoint-controller", "endpoint"
MANAGED_BY = "endpoints.kubernetes.io/managed-by"
IS_HEADLESS = "service.kubernetes.io/headless"
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation on Endpoints that serve as a leader election lock and have no Service."""


@dataclass(frozen=True, slots=True, eq=False)
class EndpointsController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        period: Seconds to delay a sync after a pod change, to batch changes into one write.
        stale: The last ``resourceVersion`` that the controller replaced, by key. It is used to
            detect a stale cache.
    """

    client: Client
    services: Cache[Service]
    pods: Cache[Pod]
    endpoints: Cache[Endpoints]
    queue: RateLimitingQueue[str]
    recorder: EventRecorder
    clock: Clock
    period: float = 0.0
    trace: Trace | None = None
    stale: dict[str, str] = field(default_factory=dict)
    triggers: TriggerTimes = field(default_factory=TriggerTimes)
    entries: PerPod[Entries] = field(default_factory=PerPod)
    _trackers: dict[str, _AddressTracker] = field(default_factory=dict, init=False, repr=False)
    _gates: EndpointsGates = field(default=ENDPOINTS, repr=False)


async def sync_service(ec: EndpointsController, key: str) -> None:
    """Update a Service's Endpoints, or delete them if the Service no longer exists.

    Raises:
        RuntimeError: The cache is behind the controller's own writes.
        StatusError: The API server rejected a write.
    """
    service, old = ec.services.indexer.get(key), ec.endpoints.indexer.get(key)
    if service is None:
        await _delete_endpoints(ec, key)
        return
    if not has_endpoints(service):
        return
    changed = ec.triggers._of_cached(service, ec.pods.indexer)
    if old is not None and ec.stale.get(key) == old.metadata.resource_version:
        raise RuntimeError(f"endpoints informer cache is out of date, {key}")
    desired = _desired_subsets(ec, service)
    if not ec._gates.any_port_order and len(service.spec.ports) > 1:
        desired = tuple(replace(s, ports=tuple(sorted(s.ports, key=_port_hash))) for s in desired)
    if old is not None and is_up_to_date(old, service, desired):
        return
    namespace, name = split_key(key)
    meta = ObjectMeta(name=name, namespace=namespace) if old is None else old.metadata
    annotations = annotated(dict(meta.annotations), changed)
    annotations.pop(OVER_CAPACITY, None)
    subsets = truncated(desired)
    if subsets is not desired:
        annotations[OVER_CAPACITY] = "truncated"
    meta = stamped(meta, labels_of(service), annotations)
    await write(ec, service, old, Endpoints(metadata=meta, subsets=subsets))


def _desired_subsets(ec: EndpointsController, service: Service) -> Subsets:
    """Return the subsets for a Service's cached pods, from its tracker if possible."""
    key, pods = object_key(service), ec.pods.indexer
    if should_track_selector("endpoints", pods, service.metadata.namespace, service.spec.selector):
        if key not in ec._trackers or ec._trackers[key].service is not service:
            ec._trackers[key] = _AddressTracker(service, pods)
        if (subsets := ec._trackers[key].subsets()) is not None:
            return subsets
    return subsets_of(service, pods_of(service, pods), ec.entries)


def is_up_to_date(old: Endpoints, service: Service, whole: Subsets) -> bool:
    """Whether the Endpoints already match the desired state."""
    return (
        (old.subsets == whole or _equal_ignoring_order(old.subsets, whole))
        and old.metadata.labels == labels_of(service)
        and OVER_CAPACITY not in old.metadata.annotations
    )


def _equal_ignoring_order(a: Subsets, b: Subsets) -> bool:
    def unordered(subsets: Subsets) -> set[tuple[frozenset[object], ...]]:
        return {
            (frozenset(s.addresses), frozenset(s.not_ready_addresses), frozenset(s.ports))
            for s in subsets
        }

    return _counts(a) == _counts(b) and unordered(a) == unordered(b)


def _counts(subsets: Subsets) -> tuple[int, int]:
    """Return how many addresses are ready, and how many are not."""
    return sum(len(s.addresses) for s in subsets), sum(len(s.not_ready_addresses) for s in subsets)


def labels_of(service: Service) -> dict[str, str]:
    """Return the Service's labels, plus the managed-by label and the headless label if needed."""
    own = {k: v for k, v in service.metadata.labels.items() if k != IS_HEADLESS}
    return {**own, **({IS_HEADLESS: ""} if is_headless(service) else {}), MANAGED_BY: AGENT}


async def write(
    ec: EndpointsController, service: Service, old: Endpoints | None, new: Endpoints
) -> None:
    """Create or update a Service's Endpoints."""
    key = object_key(service)
    try:
        if old is None:
            await ec.client.create(new)
        else:
            stored = await ec.client.update(new)
            if stored.metadata.resource_version != old.metadata.resource_version:
                ec.stale[key] = old.metadata.resource_version
    except (StatusError, OSError) as error:
        if is_namespace_terminating(error):
            return
        verb, what = ("create", "endpoint for service") if old is None else ("update", "endpoint")
        reason = f"FailedTo{verb.title()}Endpoint"
        ec.recorder.event(new, "Warning", reason, f"Failed to {verb} {what} {key}: {error}")
        raise
    ready, waiting = _counts(new.subsets)
    record_decision(ec, AGENT, key, "addresses", f"{ready} ready, {waiting} not ready")


async def _delete_endpoints(ec: EndpointsController, key: str) -> None:
    """Delete the Endpoints of a deleted Service, and clear its in-memory state."""
    ec.triggers.forget(key)
    ec.entries.forget(key)
    ec._trackers.pop(key, None)
    ec.stale.pop(key, None)
    with suppress(NotFound):
        await ec.client.delete(Endpoints, *split_key(key))


def _check_leftover_endpoints(ec: EndpointsController) -> None:
    """Enqueue all Endpoints, in case their Service was deleted while the controller was down."""
    for endpoints in ec.endpoints.indexer.list():
        if LEADER not in endpoints.metadata.annotations:
            ec.queue.add(object_key(endpoints))


WORKERS = "concurrent-endpoint-syncs"
PERIOD = "endpoint-updates-batch-period"


def build(context: ControllerContext) -> Run:
    """Build the Endpoints controller."""
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    services, pods = loop.reconciles(Service), loop.informer(Pod)
    ec = EndpointsController(
        client=loop.client,
        services=services,
        pods=pods,
        endpoints=loop.watches(Endpoints, object_key, on=("delete",)),
        queue=loop.queue,
        recorder=loop.recorder,
        clock=loop.clock,
        period=context.setting(PERIOD, 0.0),
        trace=loop.trace,
        _gates=context.gates.of(EndpointsGates),
    )

    def on_pod(old: Pod | None, new: Pod | None) -> None:
        for key in services_to_update(old, new, services.indexer):
            ec.queue.add_after(key, ec.period)

    pods.add_event_handler(
        lambda pod, initial: on_pod(None, pod),
        on_pod,
        lambda pod: on_pod(last_state(pod), None),
        needs=services.indexer,
    )
    workers = context.setting(WORKERS, 5)
    loop.add_workers(partial(sync_service, ec), workers, max_retries=MAX_RETRIES)
    loop.on_start(partial(_check_leftover_endpoints, ec))
    return loop.run
