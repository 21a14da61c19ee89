"""Reconcile each ResourceQuota's status with the actual usage in its namespace.

Admission only ever increases ``used``. This controller decreases it, and copies changes to ``hard``
from the spec to the status. See: upstream ``pkg/controller/resourcequota``.
"""

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial

from kcm_lite.api.core import Event, PersistentVolumeClaim, Pod, ResourceQuota
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.api.objects.quota import (
    DEVICE_CLAIMS,
    calculate_status,
    is_charged,
    limited_resource,
    resource_matcher,
)
from kcm_lite.api.objects.semantic import semantic_equal
from kcm_lite.api.scheme import RESOURCES, Resource, resource_of
from kcm_lite.api.services import Service
from kcm_lite.client.cache import NAMESPACE_INDEX, Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, Run
from kcm_lite.reconcile.monitors import (
    MonitoringLoop,
    monitored_type,
    stop_unserved,
    unreliable,
    wait_for_new,
)
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.trace import Trace

AGENT, QUEUE = "resourcequota-controller", "resourcequota_primary"
PAUSE = 0.001
"""Seconds to delay a sync, so that simultaneous changes can reach all caches."""

_EVALUATED = (Pod, ResourceQuota, PersistentVolumeClaim, Service)
"""The kinds of which the controller needs more than the metadata."""

_RETRY_SECONDS = 10.0
"""How often to recalculate a quota that limits a kind that cannot be listed."""


@dataclass(frozen=True, slots=True, eq=False)
class QuotaController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        watched: The watched kinds. Most are added when a quota first limits them.
        stirred: Set when usage may have changed since the last periodic recalculation.
    """

    client: Client
    informers: SharedInformerFactory
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None
    watched: set[type[Object]] = field(default_factory=set)
    stirred: asyncio.Event = field(default_factory=asyncio.Event)
    kinds: Kinds = field(default_factory=Kinds)


async def sync_quota(qc: QuotaController, key: str) -> None:
    """Recalculate a quota's usage, and update its status if the usage changed.

    A kind that is unknown or cannot be listed keeps its recorded usage.
    """
    quotas = qc.informers.informer(ResourceQuota).indexer
    if (quota := quotas.get(key)) is not None:
        await wait_for_new(qc.informers, _counted_kinds(qc, quota))
    if (quota := quotas.get(key)) is None:
        return
    limited, watched = set(map(limited_resource, quota.spec.hard)), _counted_kinds(qc, quota)
    if unsynced := unreliable(qc.informers, watched):  # such a cache would report too little usage
        qc.queue.add_after(key, _RETRY_SECONDS)
    unknown = (limited - {resource_of(kind).group_resource for kind in watched}) | set(unsynced)
    objects = objects_of(qc, quota.metadata.namespace)
    status = calculate_status(quota, objects, qc.clock.now(), unknown)
    if semantic_equal(status, quota.status, "core.v1.ResourceQuotaStatus"):
        return
    await qc.client.update_status(replace(quota, status=status))
    used = ", ".join(f"{name} {amount}" for name, amount in status.used.items())
    record_decision(qc, AGENT, key, "count", used or "nothing")


def _counted_kinds(qc: QuotaController, quota: ResourceQuota) -> list[type[Object]]:
    """Return the watched kinds that a quota limits."""
    limited = set(map(limited_resource, quota.spec.hard))
    watched = (kind for kind in qc.informers.informers if kind in qc.watched)
    return [kind for kind in watched if resource_of(kind).group_resource in limited]


def objects_of(qc: QuotaController, namespace: str) -> Iterator[Object]:
    """Yield all cached objects in a namespace that can count against a quota."""
    for kind, informer in qc.informers.informers.items():
        if kind in qc.watched:
            yield from informer.indexer.by_index(NAMESPACE_INDEX, namespace)


# ---- event handlers


def watch_kinds(qc: QuotaController) -> None:
    """Start watching the kinds whose usage depends on more than their number."""
    for resource in RESOURCES:
        # In a simulation, the order in which all informers are created is part of the trace.
        eager = resource.namespaced and resource.type is not Event and not qc.kinds.polled
        if eager or resource.type in _EVALUATED:
            _watch(qc, resource.type)


def _watch(qc: QuotaController, kind: type[Object]) -> None:
    """Register the event handlers for a kind, unless it is already watched."""
    if kind in qc.watched:
        return
    qc.watched.add(kind)
    informer, on_delete = qc.informers.informer(kind), partial(_on_delete, qc)
    _track_changes(qc, kind)
    if kind is Pod:
        quotas = qc.informers.informer(ResourceQuota).indexer
        informer.add_event_handler(None, partial(on_pod, qc), on_delete, needs=quotas)
    elif kind is ResourceQuota:
        informer.add_event_handler(partial(on_quota, qc, None), partial(on_quota, qc), on_delete)
    elif kind in (Service, PersistentVolumeClaim):
        informer.add_event_handler(None, partial(on_change, qc), on_delete)
    else:
        informer.add_event_handler(on_delete=on_delete)


def _track_changes(qc: QuotaController, kind: type[Object]) -> None:
    """Watch a kind, so that the next periodic recalculation is not skipped if its objects change.

    Changes are ignored while no ResourceQuota exists.
    """

    def request_recount(*_: object) -> None:
        qc.stirred.set()

    quotas = qc.informers.informer(ResourceQuota).indexer
    qc.informers.informer(kind).add_event_handler(
        request_recount, request_recount, request_recount, resync=0, needs=quotas
    )


def _watch_limited_kinds(qc: QuotaController, quota: ResourceQuota) -> bool:
    """Start watching the kinds that a quota limits, and return whether any of them is new."""
    before = len(qc.watched)
    for name in dict.fromkeys(map(limited_resource, quota.spec.hard)):
        if (resource := _find_quotable(qc.kinds, name)) is not None:
            full = name == DEVICE_CLAIMS or resource.type in qc.watched
            _watch(qc, resource.type if full else monitored_type(qc.informers, qc.kinds, resource))
    return len(qc.watched) > before


def _find_quotable(kinds: Kinds, name: str) -> Resource | None:
    """Look up a resource such as ``jobs.batch``, if its objects can count against a quota."""
    plural, _, group = name.partition(".")
    entry = next((e for e in kinds.entries() if (e.plural, e.group) == (plural, group)), None)
    resource = kinds.find(entry.api_version, entry.kind) if entry else None
    if entry is None or resource is None or not resource.namespaced or resource.type is Event:
        return None
    return resource if {"create", "delete", "list", "watch"} <= set(entry.verbs) else None


def _on_kinds(qc: QuotaController) -> None:
    """Follow a change to the server's kinds, and enqueue the quotas that limit a new kind."""
    stop_unserved(qc.informers, qc.kinds, qc.watched)
    quotas = qc.informers.informer(ResourceQuota).indexer.list()
    if sum(_watch_limited_kinds(qc, quota) for quota in quotas):
        for quota in quotas:
            qc.queue.add_after(object_key(quota), PAUSE)


def on_quota(
    qc: QuotaController, old: ResourceQuota | None, quota: ResourceQuota, initial: bool = False
) -> None:
    """Enqueue a quota that is new or has new limits. Status-only changes are ignored."""
    if old is None or old.spec.hard != quota.spec.hard:
        _watch_limited_kinds(qc, quota)
        qc.informers.start()
        qc.queue.add_after(object_key(quota), PAUSE)


def on_pod(qc: QuotaController, old: Pod, new: Pod) -> None:
    """Recalculate usage when a pod finishes or its ``activeDeadlineSeconds`` changes."""
    if old is new:
        return
    ended = is_pod_terminal(new) and not is_pod_terminal(old)
    if ended or old.spec.active_deadline_seconds != new.spec.active_deadline_seconds:
        _replenish_quota(qc, new)


def on_change(qc: QuotaController, old: Object, new: Object) -> None:
    """Recalculate usage when a PersistentVolumeClaim or a Service's type changes.

    As in upstream, removing a port from a Service frees no quota until the next recalculation.
    """
    if isinstance(old, Service) and isinstance(new, Service) and old.spec.type == new.spec.type:
        return
    if old is not new:
        _replenish_quota(qc, new)


def _on_delete(qc: QuotaController, gone: Object | Tombstone[Object]) -> None:
    """Recalculate usage when an object is deleted."""
    if qc.informers.informer(ResourceQuota).indexer.items:
        _replenish_quota(qc, last_state(gone))


def _replenish_quota(qc: QuotaController, obj: Object) -> None:
    """Enqueue the quotas that limit a resource consumed by this kind of object."""
    names = resource_matcher(type(obj))
    quotas = qc.informers.informer(ResourceQuota).indexer
    for quota in quotas.by_index(NAMESPACE_INDEX, obj.metadata.namespace):
        if any(map(names, quota.status.hard)):
            qc.queue.add_after(object_key(quota), PAUSE)


async def _resync_quotas(qc: QuotaController, period: float) -> None:
    """Enqueue every quota once per period, skipping periods in which nothing changed."""
    start = qc.clock.time()
    while True:
        await qc.stirred.wait()
        left = period - round(qc.clock.time() - start, 6) % period
        await qc.clock.sleep(left if left > 1e-6 else period, background=True)
        qc.stirred.clear()
        now, pods = qc.clock.now(), qc.informers.informer(Pod).lister()
        for quota in qc.informers.informer(ResourceQuota).indexer.list():
            qc.queue.add(object_key(quota))
            namespace_pods = pods.list(quota.metadata.namespace)
            if any(
                pod.metadata.deletion_timestamp and is_charged(pod, now) for pod in namespace_pods
            ):
                qc.stirred.set()  # such a pod stops counting without an event


WORKERS = "concurrent-resource-quota-syncs"
PERIOD = "resource-quota-sync-period"


def build(context: ControllerContext) -> Run:
    """Build the quota controller."""
    loop = MonitoringLoop(context, AGENT, queue=QUEUE)
    informers, kinds = context.informers, context.kinds
    qc = QuotaController(loop.client, informers, loop.queue, loop.clock, loop.trace, kinds=kinds)
    watch_kinds(qc)
    loop.add_workers(partial(sync_quota, qc), context.setting(WORKERS, 5))
    if (period := context.setting(PERIOD, 300.0)) > 0:
        loop.on_start(partial(_resync_quotas, qc, period))
    loop.monitors(partial(_on_kinds, qc))
    return loop.run
