# Generated from book/kubernetes/01_startup_in_depth.ipynb by tools/tangle.py; edit it there.

"""Build, start and stop the controllers that a completed config enables.

See: chapter *Startup in depth*; upstream ``CreateControllerContext``, ``BuildControllers`` and
``RunControllers``.
"""

import asyncio
import random
from collections.abc import Callable, Coroutine, Mapping
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, fields, replace
from typing import Any, TypeVar

from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import ClientMetrics, Registry
from kcm_lite.client.resourcelock import timeout
from kcm_lite.client.transport import Transport
from kcm_lite.clock import Clock
from kcm_lite.controllers.context import RELEASE_1_22, TODAY, Gates
from kcm_lite.manager.config import CompletedConfig, Config
from kcm_lite.manager.context import create_controller_context
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.files import refuse
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.options import NAME
from kcm_lite.manager.pki import load_root_ca, load_token_signer
from kcm_lite.manager.registry import (
    ControllerDescriptor,
    disabled_by_default,
    is_controller_enabled,
    new_controller_descriptors,
)
from kcm_lite.reconcile.flags import InvalidFlag
from kcm_lite.reconcile.loop import ControllerContext, Idle, Run
from kcm_lite.trace import Note, Trace


# %% book/kubernetes/01_startup_in_depth.ipynb#ab75ed9f
async def run(
    context: ManagerContext,
    descriptors: Mapping[str, ControllerDescriptor] | None = None,
    add_health_check: Callable[[str], None] = lambda name: None,
) -> None:
    """Build all controllers, start the informers, and then run the controllers.

    Returns while the controllers run in the background; `shut_down` stops them.
    The arguments are the same as for `build_controllers`.
    """
    built = build_controllers(context, descriptors, add_health_check)
    _trace_built(context, built)
    start_informers(context)
    run_controllers(context, built)


# %% book/kubernetes/01_startup_in_depth.ipynb#a3efc025
def build_controllers(
    context: ManagerContext,
    descriptors: Mapping[str, ControllerDescriptor] | None = None,
    add_health_check: Callable[[str], None] = lambda name: None,
) -> dict[str, Run]:
    """Build the token controller and every enabled controller, without starting them.

    Args:
        context: The manager's context.
        descriptors: The controllers to consider; by default, all known controllers.
        add_health_check: Called with each controller's name once all are built.

    Raises:
        InvalidOptions: A controller cannot be built.
    """
    if descriptors is None:
        descriptors = new_controller_descriptors()
    off = disabled_by_default(descriptors)
    selected = context.config.component.generic.controllers
    special = {name: each for name, each in descriptors.items() if each.special_handling}
    ordinary = {name: each for name, each in descriptors.items() if name not in special}

    built: dict[str, Run] = {}
    for name, descriptor in [*special.items(), *ordinary.items()]:
        if name in special or is_controller_enabled(name, off, selected):
            start = new_controller(descriptor, context)
            if start is not None:
                built[name] = start
        else:
            context.skipped[name] = "disabled"
    for name in built:
        add_health_check(name)
    return built


# %% book/kubernetes/01_startup_in_depth.ipynb#525e9337
def new_controller(descriptor: ControllerDescriptor, context: ManagerContext) -> Run | None:
    """Build one controller and return its start function.

    Returns:
        None if the controller is skipped; ``context.skipped`` then has the reason.

    Raises:
        InvalidOptions: A flag or file that the controller needs is invalid.
    """
    reason = _skip(descriptor, context.config)
    if reason:
        context.skipped[descriptor.name] = reason
        return None
    if descriptor.constructor is None:  # _skip has already given this a reason
        return None

    try:
        start = descriptor.constructor(context.controllers)
    except InvalidFlag as error:
        refuse(str(error), error.flag)  # raises InvalidOptions
    if isinstance(start, Idle):
        context.skipped[descriptor.name] = start.reason
        return None
    return start


# %% book/kubernetes/01_startup_in_depth.ipynb#6f87e6b5
NOT_BUILT = "not implemented in kcm-lite"


def _skip(descriptor: ControllerDescriptor, config: Config) -> str:
    """Return the reason to skip a controller, or an empty string to build it."""
    gates, component = descriptor.required_feature_gates, config.component
    # Before v1.29, taint eviction was part of the node lifecycle controller and had no gate.
    if descriptor.name == "taint-eviction-controller" and not config.feature_gates.since("1.29"):
        gates = ()
    if not all(map(config.feature_gates.enabled, gates)):
        return f"disabled by a feature gate ({', '.join(gates)})"
    if descriptor.cloud_provider:
        return "a cloud provider's controller"
    collects = component.garbage_collector_controller.enable_garbage_collector
    if descriptor.name == "garbage-collector-controller" and not collects:
        return "--enable-garbage-collector=false"
    return "" if descriptor.constructor else NOT_BUILT


# %% book/kubernetes/01_startup_in_depth.ipynb#trace-built
def _trace_built(context: ManagerContext, built: Mapping[str, Run]) -> None:
    """Record how many controllers were built, and why the others were skipped."""
    shared = context.controllers
    if shared.trace is not None:
        text = f"{len(built)} controllers built, {len(context.skipped)} skipped"
        shared.trace.write(Note(shared.clock.time(), NAME, text, {**context.skipped}))


# %% book/kubernetes/01_startup_in_depth.ipynb#start-informers
def start_informers(context: ManagerContext) -> None:
    """Start every requested informer, without waiting for its cache to sync."""
    context.controllers.informers.start()
    context.informers_started.set()


# %% book/kubernetes/01_startup_in_depth.ipynb#e1c6a9db
START_JITTER = 1.0
"""The maximum extra start delay, as a multiple of the start interval."""


def run_controllers(context: ManagerContext, built: Mapping[str, Run]) -> None:
    """Start each controller after a jittered delay; it then waits for its own caches."""
    interval = context.config.component.generic.controller_start_interval

    async def start(name: str) -> None:
        delay = interval * (1 + START_JITTER * context.controllers.rng.random())
        await context.crew.sleep(delay)
        await built[name]()

    for name in built:
        context.crew.spawn(start(name), name=name)


# %% book/kubernetes/01_startup_in_depth.ipynb#b84b5518
T = TypeVar("T")


class TaskTrackingClock:
    """A ``Clock`` that tracks the tasks spawned through it.

    Attributes:
        tasks: The unfinished tasks, oldest first.
    """

    def __init__(self, clock: Clock) -> None:
        self.time, self.now, self.timestamp = clock.time, clock.now, clock.timestamp
        self.sleep, self.call_soon = clock.sleep, clock.call_soon
        self.call_later, self.call_at = clock.call_later, clock.call_at
        self._spawn = clock.spawn
        self.tasks: dict[asyncio.Task[Any], None] = {}

    def spawn(self, coro: Coroutine[Any, Any, T], *, name: str) -> asyncio.Task[T]:
        """Start a background task and track it until it finishes."""
        task = self._spawn(coro, name=name)
        self.tasks[task] = None
        task.add_done_callback(self.tasks.pop)
        return task


# %% book/kubernetes/01_startup_in_depth.ipynb#e475e9e0
async def shut_down(context: ManagerContext) -> None:
    """Cancel all of the manager's tasks and wait for them to finish.

    Raises:
        RuntimeError: A task was still running when the shutdown timeout expired.
            If the timeout is 0, the function waits indefinitely.
    """
    tasks, seconds = list(context.crew.tasks), context.config.controller_shutdown_timeout
    for task in tasks:
        task.cancel()
    with suppress(TimeoutError):
        async with timeout(context.crew, seconds) if seconds else nullcontext():
            for task in tasks:
                await asyncio.wait([task])
    if running := ", ".join(task.get_name() for task in tasks if not task.done()):
        raise RuntimeError(f"controller shutdown timeout reached, still running: {running}")


# %% book/kubernetes/01_startup_in_depth.ipynb#c820ebcf
@dataclass(frozen=True)
class ManagerContext:
    """The state that a manager needs to build, run and stop its controllers.

    Attributes:
        config: The completed config.
        controllers: The context that is passed to each controller's builder.
        crew: The clock that tracks all of the manager's tasks.
        informers_started: Set once the informers have been started.
        skipped: The reason why each skipped controller was not built, by controller name.
    """

    config: Config
    controllers: ControllerContext
    crew: TaskTrackingClock
    informers_started: asyncio.Event = field(default_factory=asyncio.Event)
    skipped: dict[str, str] = field(default_factory=dict)


# %% book/kubernetes/01_startup_in_depth.ipynb#9c016b28
def new_context(
    completed: CompletedConfig,
    transport: Transport,
    clock: Clock,
    *,
    rng: random.Random,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> ManagerContext:
    """Connect a config to a cluster, without starting tasks or sending requests."""
    config, crew = completed.config, TaskTrackingClock(clock)
    requests = None if metrics is None else ClientMetrics(metrics, config.client.host)
    accounts, ipam = config.component.sa_controller, config.component.node_ipam_controller
    settings = {name: flag.value for name, flag in flags_of(config.component).items()}
    if ipam.secondary_service_cidr:  # the config splits this flag's value into two fields
        settings["service-cluster-ip-range"] += f",{ipam.secondary_service_cidr}"
    controllers = create_controller_context(
        transport,
        crew,
        trace,
        lambda agent: config.client.new_client(transport, crew, agent, requests),
        _new_informers(config, transport, crew, rng, trace, requests),
        gates_for(config.feature_gates),
        rng,
        settings,
        metrics,
        root_ca=lambda: load_root_ca(accounts.root_ca_file, config.client.authority),
        token_signer=lambda: load_token_signer(accounts.service_account_key_file),
    )
    return ManagerContext(config, controllers, crew)


# %% book/kubernetes/01_startup_in_depth.ipynb#d8adb160
def _new_informers(
    config: Config,
    transport: Transport,
    clock: Clock,
    rng: random.Random,
    trace: Trace | None,
    requests: ClientMetrics | None,
) -> SharedInformerFactory:
    name, resync = "shared-informers", config.component.generic.min_resync_period
    client = config.client.new_client(transport, clock, name, requests)
    resync *= 1 + rng.random()
    return SharedInformerFactory(client, clock, resync=resync, rng=rng, name=name, trace=trace)


# %% book/kubernetes/01_startup_in_depth.ipynb#faab9f23
# The feature gate that controls each switch. If the behavior never had a gate, or v1.36 no longer
# has that gate, the entry is the release that made the behavior the default.
BEHAVIOURS = {
    "replica_set.pod_deletion_cost": "PodDeletionCost",
    "replica_set.logarithmic_scale_down": "LogarithmicScaleDown",
    "replica_set.terminating_replicas": "DeploymentReplicaSetTerminatingReplicas",
    "replica_set.stale_controller_consistency": "StaleControllerConsistencyReplicaSet",
    "replica_set.next_availability_check": "1.34",
    "replica_set.sidecar_restarts": "1.32",
    "deployment.terminating_replicas": "DeploymentReplicaSetTerminatingReplicas",
    "deployment.scaled_from": "1.25",
    "deployment._previous_count_first": "1.32",
    "job.indexed_job": "1.22",
    "job.tracking_with_finalizers": "1.25",
    "job.pod_failure_backoff": "1.27",
    "job._active_during_backoff": "1.34",  # in its later patch releases
    "job.queue_base": "1.28",
    "job.queue_maximum": "1.28",
    "job.clear_start_time": "MutableSchedulingDirectivesForSuspendedJobs",
    "job.stale_controller_consistency": "StaleControllerConsistencyJob",
    "stateful_set.max_unavailable": "MaxUnavailableStatefulSet",
    "stateful_set.stale_controller_consistency": "StaleControllerConsistencyStatefulSet",
    "stateful_set.semantic_revisions": "StatefulSetSemanticRevisionComparison",
    "stateful_set.unavailable_first": "1.37",
    "stateful_set.any_strategy_completes": "1.37",
    "stateful_set.keep_conditions": "1.37",
    "stateful_set.recreate": "StatefulSetRecreateStrategy",
    "stateful_set.omit_creation_timestamp": "1.34",
    "daemon_set.stale_controller_consistency": "StaleControllerConsistencyDaemonSet",
    "daemon_set.omit_creation_timestamp": "1.34",
    "metrics.limiter": "1.26",
    "_endpoints.any_port_order": "1.35",
    "namespace.ordered_deletion": "OrderedNamespaceDeletion",
    "autoscaler.configurable_tolerance": "HPAConfigurableTolerance",
    "autoscaler.scale_to_zero": "HPAScaleToZero",
    "autoscaler.sync_new_immediately": "1.37",
    "autoscaler.generation": "HPAGeneration",
    "autoscaler.stale_controller_consistency": "StaleControllerConsistencyHPA",
    "autoscaler.fixed_object_error": "1.37",
    "_cron_job.jobs_by_uid": "1.37",
    "_node_lifecycle.monitor_grace_period": "1.32",
    "_node_lifecycle.live_lease_check": "NodeControllerLeaseCircuitBreaker",
    "_claim_protection.unused_condition": "PersistentVolumeClaimUnusedSinceTime",
}


# %% book/kubernetes/01_startup_in_depth.ipynb#61e5e76f
def gates_for(gates: FeatureGates) -> Gates:
    """Translate feature gates into the switches that the controllers read.

    A Boolean switch has the same value as its feature gate. A switch of any other type uses
    the value from Kubernetes 1.22 if its feature gate is disabled.
    """

    def chosen(controller: str) -> Any:
        new, old = getattr(TODAY, controller), getattr(RELEASE_1_22, controller)
        values = {}
        for switch in fields(new):
            source = BEHAVIOURS.get(f"{controller}.{switch.name}", "1.0")
            on = gates.since(source) if source[0].isdigit() else gates.enabled(source)
            value = getattr(new if on else old, switch.name)
            values[switch.name] = on if isinstance(value, bool) else value
        return replace(new, **values)

    return Gates(**{part.name: chosen(part.name) for part in fields(Gates)})
