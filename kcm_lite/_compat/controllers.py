"""The released constructors, ``run`` functions and event handlers that `ControlLoop` replaced.

A constructor calls the controller's build function and returns the state that it created. A ``run``
function needs only that state, because programs can also create the state themselves.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields, replace
from functools import partial
from types import SimpleNamespace
from typing import Any, TypedDict

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.meta import Object
from kcm_lite.client.cache import Tombstone, key_of, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers import (
    disruption,
    endpoints,
    namespace,
    podgc,
    replication,
    resourcequota,
    rootcacertpublisher,
    serviceaccount,
    serviceaccounttoken,
    tainteviction,
    ttlafterfinished,
)
from kcm_lite.controllers import endpointslicemirroring as mirroring
from kcm_lite.controllers._setup.builtin import Build
from kcm_lite.controllers._setup.standalone import standalone_context
from kcm_lite.controllers._volume import claimprotection
from kcm_lite.controllers.cronjob import handlers as cronjob
from kcm_lite.controllers.cronjob import sync as cronjob_sync
from kcm_lite.controllers.cronjob import types as cronjob_types
from kcm_lite.controllers.daemonset import sync as daemonset
from kcm_lite.controllers.daemonset import types as daemonset_types
from kcm_lite.controllers.daemonset.handlers import sync_node
from kcm_lite.controllers.deployment import sync as deployment
from kcm_lite.controllers.deployment import types as deployment_types
from kcm_lite.controllers.endpointslice import handlers as endpointslice
from kcm_lite.controllers.endpointslice import types as endpointslice_types
from kcm_lite.controllers.endpointslice.sync import sync_service
from kcm_lite.controllers.garbagecollector import attempts
from kcm_lite.controllers.garbagecollector import sync as garbagecollector
from kcm_lite.controllers.horizontalpodautoscaler import sync as autoscaler
from kcm_lite.controllers.horizontalpodautoscaler import types as autoscaler_types
from kcm_lite.controllers.job import sync as job
from kcm_lite.controllers.job import types as job_types
from kcm_lite.controllers.job.claims import sync_orphan_pod
from kcm_lite.controllers.job.legacy import sync_job_1_22
from kcm_lite.controllers.nodelifecycle import handlers as nodelifecycle
from kcm_lite.controllers.nodelifecycle import types as nodelifecycle_types
from kcm_lite.controllers.nodelifecycle.sync import process_pod
from kcm_lite.controllers.nodelifecycle.taints import process_node
from kcm_lite.controllers.replicaset import sync as replicaset
from kcm_lite.controllers.replicaset import types as replicaset_types
from kcm_lite.controllers.statefulset import sync as statefulset
from kcm_lite.controllers.statefulset import types as statefulset_types
from kcm_lite.reconcile._sync.endpoints import record_slices
from kcm_lite.reconcile._sync.owners import (
    controlling_owner,
    enqueue_adopters,
    enqueue_affected,
    enqueue_owners,
)
from kcm_lite.reconcile._sync.retry import backoff_limiter, sync_or_drop
from kcm_lite.reconcile.loop import ControllerContext, Sign
from kcm_lite.reconcile.servicepods import MAX_RETRIES
from kcm_lite.reconcile.worker import Sync, start_workers
from kcm_lite.trace import Trace

_Informers = SharedInformerFactory


def _state(run: Any) -> Any:
    """Return the state that a build function bound to its sync function or start hook."""
    loop = run.__self__
    return (loop._pools[0].sync if loop._pools else loop._start_hooks[0]).args[0]


def _constructor(build: Build, **flags: str) -> Callable[..., Any]:
    """Return a constructor. ``flags`` maps its keyword arguments to the flags that they set."""

    def new(client: Client, informers: _Informers, clock: Clock, **options: Any) -> Any:
        settings = {flag: options.pop(name) for name, flag in flags.items() if name in options}
        context = standalone_context(client, informers, clock, settings=settings, **options)
        return _state(build(context))

    return new


def _start(state: Any, name: str, workers: int, **syncs: Callable[..., Any]) -> None:
    """Start workers. Each keyword is the field of a queue, and its value is the sync function."""
    start = partial(start_workers, clock=state.clock, trace=state.trace, controller=name)
    for queue, sync in syncs.items():
        start(getattr(state, queue), partial(sync, state), workers)


async def _run(state: Any, name: str, workers: int, **syncs: Callable[..., Any]) -> None:
    for field in fields(state):
        if isinstance(cache := getattr(state, field.name), Cache):
            await cache.processor.synced.wait()
    _start(state, name, workers, **syncs)


# ---- constructors

new_cron_job_controller = _constructor(cronjob.build)
new_claim_protection = _constructor(claimprotection.build)
new_daemon_set_controller = _constructor(daemonset.build)
new_deployment_controller = _constructor(deployment.build)
new_disruption_controller = _constructor(disruption.build)
new_endpoints_controller = _constructor(endpoints.build, period=endpoints.PERIOD)
new_endpoint_slice_controller = _constructor(
    endpointslice.build, most=endpointslice.MOST, period=endpointslice.PERIOD
)
new_mirroring_controller = _constructor(
    mirroring.build, most=mirroring.MOST, period=mirroring.PERIOD
)
new_quota_controller = _constructor(resourcequota.build)
new_service_account_controller = _constructor(serviceaccount.build)
new_stateful_set_controller = _constructor(statefulset.build)
new_taint_eviction_controller = _constructor(tainteviction.build)
new_ttl_controller = _constructor(ttlafterfinished.build)


def new_base_controller(
    kind: Any, client: Client, informers: _Informers, clock: Clock, **options: Any
) -> Any:
    burst = options.pop("burst_replicas", replicaset_types.BURST_REPLICAS)
    rsc = _state(replicaset.build(standalone_context(client, informers, clock, **options), kind))
    rsc.burst_replicas = burst
    return rsc


def new_replication_manager(*args: Any, **options: Any) -> Any:
    return new_base_controller(replication.REPLICATION_CONTROLLER, *args, **options)


def new_horizontal_controller(
    *args: Any, settings: Any = autoscaler_types.DEFAULT, **options: Any
) -> Any:
    new = _constructor(autoscaler.build, period=f"{autoscaler.PREFIX}-sync-period")
    hc = new(*args, period=settings.sync_period, **options)
    hc.settings = settings
    return hc


def new_namespace_controller(
    client: Client, *args: Any, resync: float | None = None, **options: Any
) -> Any:
    new = _constructor(namespace.build, resync=namespace.PERIOD)
    return replace(new(client, *args, resync=resync, **options), client=client)


def new_node_lifecycle_controller(*args: Any, settings: Any, **options: Any) -> Any:
    flags = {flag: getattr(settings, field) for flag, field in nodelifecycle.FLAGS.items()}
    return _state(nodelifecycle.build(standalone_context(*args, settings=flags, **options)))


def new_pod_gc(
    client: Client, informers: _Informers, clock: Clock, threshold: int, **options: Any
) -> Any:
    new = _constructor(podgc.build, threshold=podgc.THRESHOLD)
    return new(client, informers, clock, threshold=threshold, **options)


def new_root_ca_publisher(
    client: Client, informers: _Informers, clock: Clock, certificate: str, **options: Any
) -> Any:
    # Unlike the build function, this one accepts an empty certificate.
    context = standalone_context(
        client, informers, clock, root_ca=lambda: b"placeholder", **options
    )
    return replace(_state(rootcacertpublisher.build(context)), certificate=certificate)


def new_token_controller(
    client: Client, informers: _Informers, clock: Clock, secret: Any, sign: Sign, **options: Any
) -> Any:
    root_ca = options.pop("root_ca", b"")
    context = standalone_context(client, informers, clock, root_ca=lambda: root_ca, **options)
    return _state(serviceaccounttoken._build(context, secret, sign))


# ---- run functions


def _runner(name: str, default_workers: int, **syncs: Callable[..., Any]) -> Callable[..., Any]:
    """Return a ``run`` function. Each controller had its own name for the first argument."""

    async def run(*args: Any, workers: int = default_workers, **named: Any) -> None:
        state, count, *_ = *args, *named.values(), workers
        await _run(state, name, count, **syncs)

    return run


run_cronjob = _runner(cronjob_types.AGENT, 5, queue=cronjob_sync.sync)
run_claimprotection = _runner(claimprotection.AGENT, 1, queue=claimprotection.process_claim)
run_daemonset = _runner(
    daemonset_types.AGENT, 2, queue=daemonset.sync_daemon_set, node_queue=sync_node
)
run_deployment = _runner(deployment_types.AGENT, 5, queue=deployment.sync_or_give_up)
run_disruption = _runner(
    disruption.AGENT, 1, queue=disruption._sync_budget, stale=disruption.sync_stale_pod
)
run_endpointslicemirroring = _runner(mirroring.AGENT, 5, queue=mirroring.sync_endpoints)
run_horizontalpodautoscaler = _runner(autoscaler_types.AGENT, 5, queue=autoscaler.sync)
run_namespace = _runner(namespace.AGENT, 10, queue=namespace.sync_namespace)
run_rootcacertpublisher = _runner(
    rootcacertpublisher.AGENT, 1, queue=rootcacertpublisher.sync_namespace
)
run_serviceaccount = _runner(serviceaccount.AGENT, 1, queue=serviceaccount.sync_namespace)
run_serviceaccounttoken = _runner(
    serviceaccounttoken.AGENT, 5, queue=serviceaccounttoken.sync_token
)
run_statefulset = _runner(statefulset_types.AGENT, 5, queue=statefulset.sync_stateful_set)
run_ttlafterfinished = _runner(ttlafterfinished.AGENT, 5, queue=ttlafterfinished.process_job)


async def _run_services(ec: Any, name: str, workers: int, sync: Callable[..., Any]) -> None:
    limited = giving_up(partial(sync, ec), ec.queue, ec.clock, ec.trace, name)
    await _run(ec, name, workers, queue=lambda _, key: limited(key))


async def run_endpoints(ec: Any, workers: int = 5) -> None:
    await _run_services(ec, endpoints.AGENT, workers, endpoints.sync_service)
    endpoints._check_leftover_endpoints(ec)


async def run_endpointslice(ec: Any, workers: int = 5) -> None:
    await _run_services(ec, endpointslice_types.AGENT, workers, sync_service)


def run_garbagecollector(gc: Any, workers: int = 20) -> None:
    _start(gc, attempts.NAME, workers, attempt_to_delete=attempts.attempt_to_delete)
    _start(gc, attempts.NAME, workers, attempt_to_orphan=attempts.attempt_to_orphan)
    if gc.informers is not None:
        gc.clock.spawn(garbagecollector.discover(gc, gc.informers), name=attempts.NAME)


async def run_job(jc: Any, workers: int = 5) -> None:
    sync = job.sync_job if jc.gates.tracking_with_finalizers else sync_job_1_22
    await _run(jc, job_types.AGENT, workers, queue=sync)
    _start(jc, f"{job_types.AGENT}/orphans", workers, orphan_queue=sync_orphan_pod)


async def run_nodelifecycle(nc: Any) -> None:
    name = nodelifecycle_types.AGENT
    await _run(nc, name, nodelifecycle.NODE_WORKERS, queue=process_node)
    _start(nc, name, nodelifecycle.POD_WORKERS, pod_queue=process_pod)
    nc.clock.spawn(nodelifecycle.run_evictors(nc), name=name)
    nc.clock.spawn(nodelifecycle.run_monitor(nc), name=name)


async def run_podgc(gcc: Any) -> None:
    await _run(gcc, podgc.AGENT, 0)
    gcc.clock.spawn(podgc._collect_periodically(gcc), name=podgc.AGENT)


async def run_replicaset(rsc: Any, workers: int = 5) -> None:
    await _run(rsc, rsc.kind.agent, workers, queue=replicaset.sync_replica_set)


async def run_resourcequota(qc: Any, workers: int = 5, resync: float = 0.0) -> None:
    await qc.informers.wait_for_cache_sync()
    _start(qc, resourcequota.AGENT, workers, queue=resourcequota.sync_quota)
    if resync > 0:
        qc.clock.spawn(resourcequota._resync_quotas(qc, resync), name=resourcequota.AGENT)


async def run_tainteviction(tc: Any) -> None:
    await _run(tc, tainteviction.NAME, tainteviction.WORKERS, queue=tainteviction.handle_node)
    _start(tc, tainteviction.NAME, tainteviction.WORKERS, pod_queue=tainteviction.handle_pod)


# ---- event handlers and helpers


def add_cron_job(cc: Any, cron_job: CronJob, initial: bool = False) -> None:
    cc.queue.add(key_of(cron_job))


def delete_cron_job(cc: Any, obj: CronJob | Tombstone[CronJob]) -> None:
    cc.queue.add(key_of(obj))


def add_job(cc: Any, job: Job, initial: bool = False) -> None:
    enqueue_owners(cc.queue, cc.cron_jobs, job)


def update_job(cc: Any, old: Job, cur: Job) -> None:
    enqueue_owners(cc.queue, cc.cron_jobs, cur, old)


def delete_job(cc: Any, obj: Job | Tombstone[Job]) -> None:
    enqueue_owners(cc.queue, cc.cron_jobs, last_state(obj))


def owner_of(obj: Object, kind: type[Object], cache: Cache[Any]) -> Any:
    return controlling_owner(obj, cache) if kind.KIND == cache.kind.KIND else None


def see_claim(cp: Any, claim: PersistentVolumeClaim, initial: bool = False) -> None:
    if claimprotection.needs_sync(claim):
        cp.queue.add(key_of(claim))


def set_changed(ssc: Any, obj: StatefulSet | Tombstone[StatefulSet]) -> None:
    ssc.queue.add(key_of(obj))


def wake_stateful_set(ssc: Any, obj: Object) -> None:
    enqueue_owners(ssc.queue, ssc.sets, obj)


def wake_stateful_sets_for_orphan(ssc: Any, pod: Object) -> None:
    enqueue_adopters(ssc.queue, ssc.sets, pod)


def wake_daemon_sets_for_orphan(dsc: Any, obj: Object) -> None:
    enqueue_adopters(dsc.queue, dsc.sets, obj)


def wake_owners(dsc: Any, old: Object, cur: Object) -> Any:
    return enqueue_affected(dsc.queue, dsc.sets, old, cur)


def giving_up(
    sync: Sync[str], queue: RateLimitingQueue[str], clock: Clock, trace: Trace | None, agent: str
) -> Sync[str]:
    source = SimpleNamespace(clock=clock, trace=trace)
    return partial(sync_or_drop, source, agent, queue, sync, MAX_RETRIES)


def patient_queue(
    name: str, longest: float, clock: Clock, trace: Trace | None, metrics: Registry | None
) -> RateLimitingQueue[str]:
    limiter = backoff_limiter(clock, 1.0, longest)
    measured = queue_metrics(metrics, name, clock)
    return RateLimitingQueue(name, clock=clock, limiter=limiter, trace=trace, metrics=measured)


class Told(TypedDict):
    """The ``trace`` and ``metrics`` keyword arguments of a controller's constructor."""

    trace: Trace | None
    metrics: Registry | None


def told(context: ControllerContext) -> Told:
    """Return the context's trace and metrics registry as keyword arguments."""
    return {"trace": context.trace, "metrics": context.metrics}


def tell(trace: Trace | None, t: float, agent: str, key: str, plan: Any) -> None:
    source = SimpleNamespace(trace=trace, clock=SimpleNamespace(time=lambda: t))
    record_slices(source, agent, key, plan.create, plan.update, plan.delete)
