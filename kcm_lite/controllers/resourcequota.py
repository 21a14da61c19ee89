"""Reconcile each ResourceQuota's status with the actual usage in its namespace.

Admission only ever increases ``used``. This controller decreases it, and copies changes to ``hard``
from the spec to the status. See: upstream ``pkg/controller/resourcequota``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial

from kcm_lite.api._kinds import plain
from kcm_lite.api._quota import calculate_status, is_charged, resource_matcher
from kcm_lite.api.core import Event, PersistentVolumeClaim, Pod, ResourceQuota
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.api.scheme import RESOURCES
from kcm_lite.api.services import Service
from kcm_lite.client.cache import NAMESPACE_INDEX, Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile._decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.trace import Trace

AGENT, QUEUE = "resourcequota-controller", "resourcequota_primary"
PAUSE = 0.001
"""Seconds to delay a sync, so that simultaneous changes can reach all caches."""


@dataclass(frozen=True, slots=True, eq=False)
class QuotaController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        watched: The watched kinds. Kinds registered later are added when a quota next changes.
        stirred: Set when usage may have changed since the last periodic recalculation.
    """

    client: Client
    informers: SharedInformerFactory
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None
    watched: set[type[Object]] = field(default_factory=set)
    stirred: asyncio.Event = field(default_factory=asyncio.Event)


async def sync_quota(qc: QuotaController, key: str) -> None:
    """Recalculate a quota's usage, and update its status if the usage changed."""
    for kind, informer in [*qc.informers.informers.items()]:
        if kind in qc.watched:  # an unsynced cache would report zero usage
            await informer.processor.synced.wait()
    quota = qc.informers.informer(ResourceQuota).indexer.get(key)
    if quota is None:
        return
    status = calculate_status(quota, objects_of(qc, quota.metadata.namespace), qc.clock.now())
    if status == quota.status:
        return
    await qc.client.update_status(replace(quota, status=status))
    used = ", ".join(f"{name} {amount}" for name, amount in status.used.items())
    record_decision(qc, AGENT, key, "count", used or "nothing")


def objects_of(qc: QuotaController, namespace: str) -> Iterator[Object]:
    """Yield all cached objects in a namespace that can count against a quota."""
    secret = plain("v1", "Secret")
    for resource in (*RESOURCES, secret) if secret else RESOURCES:
        if resource.type in qc.watched:
            yield from qc.informers.informer(resource.type).indexer.by_index(
                NAMESPACE_INDEX, namespace
            )


# ---- event handlers


def watch_kinds(qc: QuotaController) -> None:
    """Start watching every kind that can count against a quota and is not watched yet."""
    for resource in RESOURCES:
        kind = resource.type
        if resource.namespaced and kind is not Event and kind not in qc.watched:
            qc.watched.add(kind)
            informer = qc.informers.informer(kind)
            _track_changes(qc, kind)
            if kind is Pod:
                quotas = qc.informers.informer(ResourceQuota).indexer
                informer.add_event_handler(
                    None, partial(on_pod, qc), partial(_on_delete, qc), needs=quotas
                )
            elif kind is ResourceQuota:
                informer.add_event_handler(
                    partial(on_quota, qc, None), partial(on_quota, qc), partial(_on_delete, qc)
                )
            elif kind in (Service, PersistentVolumeClaim):
                informer.add_event_handler(None, partial(on_change, qc), partial(_on_delete, qc))
            else:
                informer.add_event_handler(on_delete=partial(_on_delete, qc))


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


def watch_secrets(qc: QuotaController, quota: ResourceQuota) -> None:
    """Start watching Secrets once a quota limits them. Otherwise, kcm-lite only stores Secrets."""
    secret = plain("v1", "Secret")
    if secret is None or secret.type in qc.watched:
        return
    if any(map(resource_matcher(secret.type), quota.spec.hard)):
        qc.watched.add(secret.type)
        _track_changes(qc, secret.type)
        qc.informers.informer(secret.type).add_event_handler(on_delete=partial(_on_delete, qc))


def on_quota(
    qc: QuotaController, old: ResourceQuota | None, quota: ResourceQuota, initial: bool = False
) -> None:
    """Enqueue a quota that is new or has new limits. Status-only changes are ignored."""
    if old is None or old.spec.hard != quota.spec.hard:
        watch_kinds(qc)
        watch_secrets(qc, quota)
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
            there = pods.list(quota.metadata.namespace)
            if any(pod.metadata.deletion_timestamp and is_charged(pod, now) for pod in there):
                qc.stirred.set()  # such a pod stops counting without an event


WORKERS = "concurrent-resource-quota-syncs"
PERIOD = "resource-quota-sync-period"


def build(context: ControllerContext) -> Run:
    """Build the quota controller."""
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    qc = QuotaController(loop.client, context.informers, loop.queue, loop.clock, loop.trace)
    watch_kinds(qc)
    loop.add_workers(partial(sync_quota, qc), context.setting(WORKERS, 5))
    if (period := context.setting(PERIOD, 300.0)) > 0:
        loop.on_start(partial(_resync_quotas, qc, period))
    return loop.run
