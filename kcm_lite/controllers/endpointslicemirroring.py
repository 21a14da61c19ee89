"""The mirroring controller copies user-managed Endpoints to EndpointSlices for kube-proxy.

Most Endpoints belong to a Service with a selector and are not mirrored. A change therefore triggers
a sync only if both a Service without a selector and its Endpoints exist, or existed before the
change. See: upstream ``pkg/controller/endpointslicemirroring``.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from ipaddress import IPv4Address, IPv6Address

from kcm_lite.api.codec.addresses import parse_ip
from kcm_lite.api.errors import Forbidden
from kcm_lite.api.meta import object_key, replace
from kcm_lite.api.services import (
    Endpoint,
    EndpointAddress,
    EndpointConditions,
    EndpointPort,
    Endpoints,
    EndpointSlice,
    Service,
    SubsetPort,
)
from kcm_lite.client.cache import last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.endpoints import repacked
from kcm_lite.controllers.endpointslice.content import Ports, slice_owned_by
from kcm_lite.controllers.endpointslice.handlers import watch_slices
from kcm_lite.controllers.endpointslice.packing import Plan, Wanted, identity, reuse
from kcm_lite.controllers.endpointslice.sync import execute_plan, slices_kept
from kcm_lite.controllers.endpointslice.types import MANAGED_BY, SERVICE_NAME, Written, service_key
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import is_namespace_terminating
from kcm_lite.reconcile.retry import backoff_limiter
from kcm_lite.reconcile.servicepods import TRIGGER_TIME, record_slices
from kcm_lite.trace import Trace

AGENT = "endpointslicemirroring-controller"
MANAGER = "endpointslicemirroring-controller.k8s.io"
SKIP_MIRROR = "endpointslice.kubernetes.io/skip-mirror"
LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation on Endpoints used as a leader election lock, a practice that predates Leases."""


def should_mirror(endpoints: Endpoints) -> bool:
    """Whether an Endpoints object is eligible for mirroring. Its Service must also qualify."""
    meta = endpoints.metadata
    return meta.labels.get(SKIP_MIRROR) != "true" and LEADER not in meta.annotations


def _has_no_selector(service: Service | None) -> bool:
    """Whether a Service has no selector, which means that users manage its Endpoints."""
    return service is not None and not service.spec.selector


@dataclass(frozen=True, slots=True, eq=False)
class MirroringController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        most: The maximum number of addresses to mirror per subset.
        period: Seconds to delay a sync after a slice changes.
    """

    client: Client
    services: Cache[Service]
    endpoints: Cache[Endpoints]
    slices: Cache[EndpointSlice]
    queue: RateLimitingQueue[str]
    recorder: EventRecorder
    clock: Clock
    most: int = 1000
    period: float = 0.0
    trace: Trace | None = None
    written: Written = field(default_factory=Written)


async def sync_endpoints(mc: MirroringController, key: str) -> None:
    """Update the slices that mirror an Endpoints object, and delete obsolete ones.

    Raises:
        RuntimeError: The cache is behind the controller's own writes.
        StatusError: The API server rejected a write.
    """
    slices = slices_kept(mc.slices, key, MANAGER)
    if mc.written.is_behind(key, slices):
        raise RuntimeError("EndpointSlice informer cache is out of date")
    endpoints = mc.endpoints.indexer.get(key)
    if (
        endpoints is None
        or not should_mirror(endpoints)
        or not _has_no_selector(mc.services.indexer.get(key))
    ):
        await write(mc, key, Plan(delete=slices), create=False)
        if not slices:
            mc.written.forget(key)
        return
    content, alive = content_of(endpoints, mc.most), endpoints.metadata.deletion_timestamp is None
    warn(mc, endpoints, content)
    for family, desired in content.groups.items():
        own = [found for found in slices if found.address_type == family]
        await write(mc, key, plan_writes(endpoints, own, desired, family), create=alive)


async def write(mc: MirroringController, key: str, plan: Plan, *, create: bool) -> None:
    """Apply a plan, ignoring creations that are rejected because the namespace is terminating."""
    try:
        await execute_plan(mc.client, mc.written, plan, create=create)
    except Forbidden as error:
        if not is_namespace_terminating(error):
            raise
    else:
        record_slices(mc, AGENT, key, plan.create, plan.update, plan.delete)


def warn(mc: MirroringController, endpoints: Endpoints, content: Content) -> None:
    """Record warning events for addresses that were not mirrored."""
    if content.invalid:
        text = f"Skipped {content.invalid} invalid IP addresses when mirroring to EndpointSlices"
        mc.recorder.event(endpoints, "Warning", "InvalidIPAddress", text)
    if content.skipped > content.invalid:
        text = (
            f"A max of {mc.most} addresses can be mirrored to EndpointSlices per Endpoints subset."
            f" {content.skipped} addresses were skipped"
        )
        mc.recorder.event(endpoints, "Warning", "TooManyAddressesToMirror", text)


# ---- one slice per IP family and group of ports

FAMILIES = ("IPv4", "IPv6")
NOT_COPIED = (TRIGGER_TIME, "kubectl.kubernetes.io/last-applied-configuration")
"""Annotations that describe the Endpoints object itself and are not mirrored."""


@dataclass(slots=True)
class Content:
    """The desired contents of the slices that mirror an Endpoints object.

    Attributes:
        groups: The endpoints, by IP family and ports.
        invalid: The number of invalid addresses.
        skipped: The number of skipped addresses, including invalid ones.
    """

    groups: dict[str, dict[Ports, Wanted]] = field(
        default_factory=lambda: {family: {} for family in FAMILIES}
    )
    invalid: int = 0
    skipped: int = 0


def content_of(endpoints: Endpoints, most: int) -> Content:
    """Return the desired contents of the mirrored slices.

    The ``most`` argument limits the number of addresses per subset. Ready addresses take priority.
    """
    out = Content()
    for subset in repacked(endpoints.subsets):
        ports, added = ports_of(subset.ports), 0
        addresses = [(address, True) for address in subset.addresses]
        addresses += [(address, False) for address in subset.not_ready_addresses]
        for address, ready in addresses:
            if added == most:
                break
            if (ip := parsed(address.ip)) is None:
                out.invalid += 1
                continue
            endpoint = endpoint_of(address, ip, ready)
            out.groups[f"IPv{ip.version}"].setdefault(ports, {})[identity(endpoint)] = endpoint
            added += 1
        out.skipped += len(addresses) - added
    return out


def parsed(text: str) -> IPv4Address | IPv6Address | None:
    """Parse an IP address like upstream, accepting leading zeros and IPv4-mapped addresses."""
    ip = parse_ip(text, sloppy=True)
    return (ip.ipv4_mapped or ip) if isinstance(ip, IPv6Address) else ip


def endpoint_of(address: EndpointAddress, ip: IPv4Address | IPv6Address, ready: bool) -> Endpoint:
    """Convert an Endpoints address to an EndpointSlice endpoint."""
    return Endpoint(
        addresses=(str(ip),),
        conditions=EndpointConditions(ready=ready),
        target_ref=address.target_ref,
        node_name=address.node_name,
        hostname=address.hostname or None,
    )


def ports_of(ports: Iterable[SubsetPort]) -> Ports:
    """Convert ports to EndpointSlice ports, in a canonical order."""
    found = (
        EndpointPort(
            name=p.name, protocol=p.protocol or "TCP", port=p.port, app_protocol=p.app_protocol
        )
        for p in ports
    )
    return tuple(sorted(found, key=lambda p: (p.port, p.protocol, p.name)))


def plan_writes(
    endpoints: Endpoints,
    existing: Iterable[EndpointSlice],
    wanted: Mapping[Ports, Wanted],
    family: str,
) -> Plan:
    """Plan the writes for one IP family, with one slice per group of ports."""
    plan, by_ports = Plan(), dict[Ports, list[EndpointSlice]]()
    for old in existing:
        by_ports.setdefault(old.ports, []).append(old)
    for ports, group in wanted.items():
        new = new_slice(endpoints, ports, family, group)
        if not (same := by_ports.pop(ports, [])):
            plan.create.append(new)
            continue
        first, *others = same
        changed = overwritten(first, new)
        current = {identity(endpoint): endpoint for endpoint in first.endpoints}
        if current != group or changed.metadata != first.metadata:
            plan.update.append(changed)
        plan.delete += others
    for left in by_ports.values():
        plan.delete += left
    reuse(plan, overwritten)
    return plan


def new_slice(endpoints: Endpoints, ports: Ports, family: str, wanted: Wanted) -> EndpointSlice:
    """Return a slice that is owned by an Endpoints object and copies its labels and annotations."""
    meta = endpoints.metadata
    labels = {**meta.labels, SERVICE_NAME: meta.name, MANAGED_BY: MANAGER}
    annotations = {k: v for k, v in meta.annotations.items() if k not in NOT_COPIED}
    blank = slice_owned_by(endpoints, labels, ports, family)
    meta = replace(blank.metadata, annotations=annotations)
    return replace(blank, metadata=meta, endpoints=tuple(wanted.values()))


def overwritten(old: EndpointSlice, new: EndpointSlice) -> EndpointSlice:
    """Return ``old`` with the contents, labels, annotations and owners of ``new``."""
    meta = replace(
        old.metadata,
        labels=new.metadata.labels,
        annotations=new.metadata.annotations,
        owner_references=new.metadata.owner_references,
    )
    return replace(old, metadata=meta, endpoints=new.endpoints, ports=new.ports)


# ---- event handlers and startup

QUEUE = "endpoint_slice_mirroring"


def subscribe(mc: MirroringController, informers: SharedInformerFactory) -> None:
    """Add the controller's event handlers."""

    def on_service(old: Service | None, new: Service | None) -> None:
        service = new if new is not None else old
        if service is None or _has_no_selector(old) == _has_no_selector(new):
            return
        if (key := object_key(service)) in mc.endpoints.indexer:
            mc.queue.add(key)

    def on_endpoints(old: Endpoints, new: Endpoints) -> None:
        key = object_key(new)
        if _has_no_selector(mc.services.indexer.get(key)) and (
            should_mirror(old) or should_mirror(new)
        ):
            mc.queue.add(key)

    def enqueue(found: EndpointSlice) -> None:
        mc.queue.add_after(service_key(found), mc.period)

    informers.informer(Service).add_event_handler(
        lambda service, initial: on_service(None, service),
        on_service,
        lambda service: on_service(last_state(service), None),
    )
    informers.informer(Endpoints).add_event_handler(
        lambda endpoints, initial: on_endpoints(endpoints, endpoints),
        on_endpoints,
        lambda gone: on_endpoints(last_state(gone), last_state(gone)),
    )
    watch_slices(informers.informer(EndpointSlice), mc.written, MANAGER, enqueue)


WORKERS = "mirroring-concurrent-service-endpoint-syncs"
MOST = "mirroring-max-endpoints-per-subset"
PERIOD = "mirroring-endpointslice-updates-batch-period"


def build(context: ControllerContext) -> Run:
    """Build the mirroring controller."""
    # Retries are slow because every node watches the slices.
    limiter = backoff_limiter(context.clock, 1.0, 100.0)
    source = "endpoint-slice-mirroring-controller"
    loop = ControlLoop(context, AGENT, queue=QUEUE, limiter=limiter, event_source=source)
    mc = MirroringController(
        client=loop.client,
        services=loop.informer(Service),
        endpoints=loop.informer(Endpoints),
        slices=loop.informer(EndpointSlice),
        queue=loop.queue,
        recorder=loop.recorder,
        clock=loop.clock,
        most=context.setting(MOST, 1000),
        period=context.setting(PERIOD, 0.0),
        trace=loop.trace,
    )
    subscribe(mc, context.informers)
    loop.add_workers(partial(sync_endpoints, mc), context.setting(WORKERS, 5))
    return loop.run
