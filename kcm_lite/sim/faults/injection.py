"""Schedule faults, apply their effects and record them in the trace."""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from random import Random
from typing import Any

from kcm_lite.api.errors import InternalError, ServerTimeout, TooManyRequests
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.apiserver.admission import NOT_READY, UNREACHABLE
from kcm_lite.apiserver.registry import conflict
from kcm_lite.controllers.nodelifecycle.types import Settings
from kcm_lite.controllers.setup.gates import NodeLifecycleGates
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim.faults import types as faults
from kcm_lite.sim.faults.stalereplica import OlderReplica, version_at
from kcm_lite.sim.faults.target import FaultTarget, disrupt_pod, running_pods
from kcm_lite.sim.faults.wire import Fate, WatchRule
from kcm_lite.sim.input.chance import draw
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.manifests.kinds import CustomKind
from kcm_lite.trace import Note

SOURCE = "fault"
CHANGING = frozenset({"update", "patch", "delete"})
HTTP = {"create": "post", "update": "put", "deletecollection": "delete"}
HTTP_TIMEOUT = "Timeout: request did not complete within the allotted timeout"
type Undo = Callable[[], None]
type End = float | None
"""The time at which a fault ends, or None if it never does."""


class ActiveFault:
    """The runtime state of an injected fault.

    Attributes:
        cluster: The affected cluster.
        fault: The fault's definition.
        number: The fault's position among the cluster's faults, starting at 1.
        plans: The fault's pending timers and tasks.
        fired: Whether the fault has affected anything.
        undo: Ends the fault, if it is in effect and can be ended.
    """

    def __init__(self, cluster: FaultTarget, fault: faults.Fault, number: int) -> None:
        self.cluster, self.fault, self.number = cluster, fault, number
        self.plans: list[asyncio.TimerHandle | asyncio.Task[Any]] = []
        self.fired = False
        self.undo: Undo | None = None

    def fires(self, applies: bool) -> bool:
        """Record whether the fault applies to a request or an event, and return ``applies``."""
        self.fired |= applies
        return applies

    def later(self, delay: float, act: Callable[..., None], *args: Any) -> asyncio.TimerHandle:
        """Schedule a callback, and track its timer in `plans`."""

        def do() -> None:
            self.plans.remove(plan)
            act(*args)

        plan: asyncio.TimerHandle = self.cluster.clock.call_later(delay, do)
        self.plans.append(plan)
        return plan

    def note(self, text: str, **data: Any) -> None:
        """Add a note to the trace.

        Pass ``over=True`` if it marks the end of the fault, and also ``is_undone=True`` if that is
        all that it says, so that a summary can leave it out.
        """
        data = {"fault": self.fault.fault, "number": self.number, **data}
        self.cluster.trace.write(Note(self.cluster.now, SOURCE, text, data))


class Injection:
    """The faults injected into a cluster.

    Attributes:
        waiting: The number of faults that have not started.
        added: All faults, in the order in which they were added.
        begun: The faults that have started.
    """

    def __init__(self, cluster: FaultTarget, seed: int) -> None:
        self.cluster, self.seed = cluster, seed
        self.count = self.waiting = 0
        self.added: list[ActiveFault] = []
        self.begun: list[ActiveFault] = []

    @property
    def busy(self) -> bool:
        """Whether any fault has yet to start, or has a pending timer or task."""
        plans = [plan for active in self.begun for plan in active.plans]
        return self.waiting > 0 or any(not plan.cancelled() for plan in plans)

    def add(self, fault: faults.Fault) -> None:
        """Schedule a fault. It starts immediately if its start time has passed.

        Raises:
            BadInput: The fault's end time has already passed.
        """
        cluster = self.cluster
        over = fault.until if isinstance(fault, faults.Window) else None
        if over is not None and over < cluster.now:
            text = f"got {over:g}, but the current time is already {cluster.now:g}"
            raise BadInput([Problem("until", text)])
        self.count += 1
        active = ActiveFault(cluster, fault, self.count)
        rng = Random(f"{self.seed}/fault/{self.count}")
        self.waiting += 1
        self.added.append(active)
        if fault.after_write is not None:
            cluster.transport.triggers.append((fault.after_write, lambda: self._begin(active, rng)))
        elif fault.at > cluster.now:
            cluster.clock.call_at(fault.at, self._begin, active, rng)
        else:
            self._begin(active, rng)

    def clear(self) -> None:
        """End all faults, cancel those that have not started, and restore what they stopped."""
        begun, self.added, self.begun, self.waiting = self.begun, [], [], 0
        for active in begun:
            _end(active)
            for plan in active.plans:
                plan.cancel()
            if active.fired:
                _recover(self.cluster, active.fault)
            _restart_if_planned(active)

    def _begin(self, active: ActiveFault, rng: Random) -> None:
        if active not in self.added:
            return
        self.waiting -= 1
        self.begun.append(active)
        fault, now = active.fault, self.cluster.now
        end = fault.end(now) if isinstance(fault, faults.Window) else None
        active.undo = BEGIN[type(fault)](active, fault, rng, end)
        if active.undo is not None and end is not None:
            active.later(end - now, _end, active)


def _end(active: ActiveFault) -> None:
    undo, active.undo = active.undo, None
    if undo is not None:
        undo()
        active.note(f"{active.fault.fault} ended", over=True, is_undone=True)


def _recover(cluster: FaultTarget, fault: faults.Fault) -> None:
    """Repair the effects that outlast a fault."""
    match fault:
        case faults.CrashManager() | faults.LoseLease() | faults.StaleCache():
            cluster.manager.terminate(cluster.manager.processes)
            cluster.manager.start()
        case faults.WatchLag() | faults.StallWatch() | faults.Latency():
            # Later events would wait behind those that are already delayed.
            if not isinstance(fault, faults.Latency) or fault.watch is not None:
                cluster.transport.break_watches(watches_of(fault.resource), expired=False)
        case faults.NodeDeath():
            name = cluster.machines.named(fault.node)
            if (machine := cluster.machines.by_name.get(name)) and machine.frozen:
                cluster.kubelets.resume(name)


def chance(rate: float, rng: Random) -> bool:
    """Return True with probability ``rate``."""
    return rate == 1 or rng.random() < rate


def add_rule[T](rules: list[T], rule: T) -> Undo:
    """Add a rule, and return a function that removes it."""
    rules.append(rule)
    return lambda: rules.remove(rule)


def watches_of(resource: str | None) -> WatchRule:
    """Return a predicate that matches the watches of a resource, or all watches for None."""
    return partial(_is_resource, resource)


def _is_resource(name: str | None, kind: type[Object]) -> bool:
    if not name:
        return True
    resource = BY_TYPE[kind]
    if isinstance(name, CustomKind) and resource._served is not None:
        kinds = Kinds()
        kinds.own.append(resource)
        return kinds.named(name) is resource
    return resource.name == name


def format_end(end: End) -> str:
    """Format a fault's end time for the trace."""
    return "" if end is None else f" until {stamp(end)}"


def format_resource(resource: str | None) -> str:
    """Format the affected resource for the trace."""
    return f"for {resource}" if resource else "for all resources"


# ---- calls


def applies_to(fault: faults.CallError | faults.Latency, request: Request) -> bool:
    """Return whether a fault applies to a request."""
    return (
        _is_resource(fault.resource, request.type)
        and (not fault.verb or request.verb == fault.verb)
        and (not fault.agent or request.agent == fault.agent)
    )


def fate_of(fault: faults.CallError, request: Request) -> Fate:
    """Return the injected outcome of a failing request."""
    resource = BY_TYPE[request.type]
    ask = f"({HTTP.get(request.verb, request.verb)} {resource.group_resource})"
    match fault.error:
        case "conflict":
            why = "the object has been modified; please apply your changes to the latest version"
            return Fate(conflict(resource.group_resource, request.name, f"{why} and try again"))
        case "throttled":
            text = "the server has received too many requests and has asked us to try again later"
            return Fate(TooManyRequests(f"{text} {ask}", retry_after=fault.retry_after))
        case "internal":
            text = 'an error on the server ("unknown") has prevented the request from succeeding'
            return Fate(InternalError(f"{text} {ask}"))
        case "unreachable":
            return Fate(ConnectionRefusedError("connection refused"))
        case "reset":
            return Fate(ConnectionResetError("connection reset by peer"), done=True)
        case error:
            done = error == "timeoutAfterWrite"
            return Fate(ServerTimeout(HTTP_TIMEOUT), done, fault.after)


def call_error(harm: ActiveFault, fault: faults.CallError, rng: Random, end: End) -> Undo:
    """Make matching requests fail."""
    left = fault.times

    def outcome(request: Request) -> Fate | None:
        nonlocal left
        if left == 0 or not applies_to(fault, request):
            return None
        if fault.error == "conflict" and request.verb not in CHANGING:
            return None
        if not harm.fires(chance(fault.rate, rng)):
            return None
        left = None if left is None else left - 1
        resource = "/".join(filter(None, (BY_TYPE[request.type].name, request.subresource)))
        text = f"{request.agent}: {request.verb} {resource} fails ({fault.error})"
        harm.note(text, error=fault.error, agent=request.agent, name=request.name)
        return fate_of(fault, request)

    return add_rule(harm.cluster.transport.failing, outcome)


def latency(harm: ActiveFault, fault: faults.Latency, rng: Random, end: End) -> Undo:
    """Change the latency of requests and watch events."""
    wire, undo = harm.cluster.transport, ExitStack()
    if (call := fault.call) is not None:

        def call_time(request: Request) -> float | None:
            return draw(call, rng) if harm.fires(applies_to(fault, request)) else None

        undo.callback(add_rule(wire.call_times, call_time))
    if (watch := fault.watch) is not None:
        matches = watches_of(fault.resource)

        def watch_time(kind: type[Object]) -> float:
            delay = draw(watch, rng) if harm.fires(matches(kind)) else 0.0
            return max(0.0, delay - wire.latency.watch)

        undo.callback(add_rule(wire.watch_times, watch_time))
    harm.note(f"latency changes {format_resource(fault.resource)}{format_end(end)}")
    return undo.close


# ---- watches


def watch_lag(harm: ActiveFault, fault: faults.WatchLag, rng: Random, end: End) -> Undo:
    """Delay watch events."""
    matches = watches_of(fault.resource)

    def late(kind: type[Object]) -> float:
        return draw(fault.seconds, rng) if harm.fires(matches(kind)) else 0.0

    harm.note(f"watches {format_resource(fault.resource)} lag behind{format_end(end)}")
    return add_rule(harm.cluster.transport.watch_times, late)


def stall_watch(harm: ActiveFault, fault: faults.StallWatch, rng: Random, end: End) -> Undo:
    """Hold back watch events until the fault ends."""
    matches, clock = watches_of(fault.resource), harm.cluster.clock
    assert end is not None

    def held(kind: type[Object]) -> float:
        return end - clock.time() if harm.fires(matches(kind)) else 0.0

    which = "open watches" if fault.open_only else "watches"
    harm.note(f"{which} {format_resource(fault.resource)} are stalled{format_end(end)}")
    if fault.open_only:
        harm.fired = harm.cluster.transport.stall_watches(matches, end) > 0
        return lambda: None  # the watches resume by themselves, but the trace must show the end
    return add_rule(harm.cluster.transport.watch_times, held)


def drop_watch(harm: ActiveFault, fault: faults.DropWatch, rng: Random, end: End) -> Undo | None:
    """Close open watch connections."""
    wire, matches = harm.cluster.transport, watches_of(fault.resource)
    broken = wire.break_watches(matches, expired=fault.expired)
    harm.fired = broken > 0
    many = "1 watch" if broken == 1 else f"{broken} watches"
    expired = "; the resourceVersion has expired" if fault.expired else ""
    rejected = f"; new watches are refused{format_end(end)}" if end is not None else ""
    harm.note(f"dropped {many} {format_resource(fault.resource)}{expired}{rejected}", broken=broken)
    return None if end is None else add_rule(wire.refusing, lambda kind: harm.fires(matches(kind)))


def duplicate_events(
    harm: ActiveFault, fault: faults.DuplicateEvents, rng: Random, end: End
) -> Undo:
    """Deliver watch events twice."""
    matches = watches_of(fault.resource)
    harm.note(
        f"watch events {format_resource(fault.resource)} are delivered twice{format_end(end)}"
    )
    rules = harm.cluster.transport.doubling
    return add_rule(rules, lambda kind: harm.fires(matches(kind) and chance(fault.rate, rng)))


# ---- the manager


def stale_cache(harm: ActiveFault, fault: faults.StaleCache, rng: Random, end: End) -> Undo:
    """Make newly started managers read from a lagging API server replica."""
    cluster, store = harm.cluster, harm.cluster.server.store
    version = version_at(store, cluster.trace.records, cluster.now - fault.behind) - fault.versions
    version = max(version, 1)
    assert end is not None
    text = f"new managers read from an API server that is {store.revision - version} changes"
    harm.note(f"{text} behind{format_end(end)}", version=version)

    def connect() -> OlderReplica:
        harm.fired = True
        return OlderReplica(cluster.transport, version, end)

    return add_rule(cluster.manager.ways, connect)


def crash_manager(harm: ActiveFault, fault: faults.CrashManager, rng: Random, end: End) -> None:
    """Kill the manager, and schedule its restart if there is one."""
    manager = harm.cluster.manager
    if not harm.fires(manager.alive):
        harm.note("crash skipped: no manager is running")
        return
    delay = fault.restart_after
    restarts = "" if delay is None else f", a new one starts in {delay:g} s"
    harm.note(f"the manager crashes{restarts}", writes=harm.cluster.transport.writes)
    manager.plan_restart(harm)
    manager.terminate(manager.processes)
    if delay is not None:
        harm.later(delay, _restart_if_planned, harm)


def _restart_if_planned(harm: ActiveFault) -> None:
    if harm.cluster.manager.has_restart(harm):
        restart(harm)


def restart(harm: ActiveFault) -> None:
    """Start each program that a crash has stopped, unless it is already running."""
    manager = harm.cluster.manager
    down = [old for old in manager.take_restart(harm) if not manager.has_successor(old)]
    if down:
        harm.note("the manager starts", over=True)
        manager.start_successors(down)
    elif not manager.alive:  # the caller has killed the manager itself
        harm.note("the manager starts", over=True)
        manager.start()


def lose_lease(harm: ActiveFault, fault: faults.LoseLease, rng: Random, end: End) -> None:
    """Fail over to a new manager."""
    manager = harm.cluster.manager
    if not harm.fires(manager.alive):
        harm.note("lease loss skipped: no manager is running")
        return
    old, overlaps = manager.processes, fault.overlap > 0
    manager.plan_restart(harm)

    def stop() -> None:
        harm.note("the manager that lost its lease exits", over=overlaps)
        manager.terminate(old)

    def take_over() -> None:
        if planned := manager.take_restart(harm):
            harm.note("another manager becomes the leader", over=not overlaps)
            running = [process for process in planned if process.alive]
            manager.start_successors(running or planned)

    later = fault.taken_over_after
    harm.note(f"the manager loses its lease; another one takes over in {later:g} s")
    if not overlaps:
        stop()
    harm.later(later, take_over)
    if overlaps:
        harm.later(later + fault.overlap, stop)


def clock_skew(harm: ActiveFault, fault: faults.ClockSkew, rng: Random, end: End) -> Undo:
    """Shift the manager's wall clock."""
    manager = harm.cluster.manager
    manager.set_ahead(manager.ahead + fault.ahead)
    harm.fired = True
    side = "ahead" if fault.ahead >= 0 else "behind"
    harm.note(f"the manager's clock is {abs(fault.ahead):g} s {side}{format_end(end)}")
    return lambda: manager.set_ahead(manager.ahead - fault.ahead)


# ---- nodes and pods


def node_death(harm: ActiveFault, fault: faults.NodeDeath, rng: Random, end: End) -> None:
    """Simulate a node failure."""
    name = harm.cluster.machines.named(fault.node)
    node = fault.node if name == f"node-{fault.node}" else name
    machine = harm.cluster.machines.by_name.get(name)
    harm.fired = machine is not None and not machine.frozen
    fail_node(harm.cluster, fault, partial(harm.note, node=node), harm.later)


def pod_chaos(harm: ActiveFault, fault: faults.PodChaos, rng: Random, end: End) -> Undo:
    """Disrupt randomly chosen pods."""

    async def disrupt() -> None:
        while True:
            await harm.cluster.clock.sleep(draw(fault.every, rng), background=True)
            if victims := list(running_pods(harm.cluster, fault.selector or {}, fault.namespace)):
                state, harm.fired = rng.choice(victims), True
                name = state.pod.metadata.name
                harm.note(f"Pod/{name}: {fault.effect}", pod=name)
                disrupt_pod(harm.cluster, state, fault.effect)

    harm.note(f"random pod faults: {fault.effect}{format_end(end)}")
    task = harm.cluster.clock.spawn(disrupt(), name="pod chaos")
    harm.plans.append(task)

    def stop() -> None:
        harm.plans.remove(task)
        task.cancel()

    return stop


BEGIN: dict[type[faults.Fault], Callable[..., Undo | None]] = {
    faults.CallError: call_error,
    faults.Latency: latency,
    faults.WatchLag: watch_lag,
    faults.StallWatch: stall_watch,
    faults.DropWatch: drop_watch,
    faults.DuplicateEvents: duplicate_events,
    faults.StaleCache: stale_cache,
    faults.CrashManager: crash_manager,
    faults.LoseLease: lose_lease,
    faults.NodeDeath: node_death,
    faults.ClockSkew: clock_skew,
    faults.PodChaos: pod_chaos,
}
"""The function that starts each type of fault. It may return a function that ends the fault."""


# ---- node failure


NODE_LIFECYCLE_DEFAULTS = Settings()
NODE_FAILURE_TAINTS = frozenset({NOT_READY.key, UNREACHABLE.key})


def fail_node(
    cluster: FaultTarget,
    fault: faults.NodeDeath,
    note: Callable[..., None],
    later: Callable[..., asyncio.TimerHandle],
) -> None:
    """Stop a node's kubelet, and schedule its recovery if the fault has one.

    The controllers do the rest: the node lifecycle controller detects the missing heartbeats and
    taints the node, and the taint eviction controller deletes its pods when their tolerations
    expire. Those pods remain Terminating until the node recovers or is deleted.
    """
    name = cluster.machines.named(fault.node)
    machine = cluster.machines.by_name.get(name)
    if machine is None or machine.frozen:
        note(f"Node/{name} does not exist or has already failed")
        return
    note(f"Node/{name} dies")
    kubelets, grace = cluster.kubelets, cluster.gates.of(NodeLifecycleGates).monitor_grace_period
    if fault.detected_after == NODE_LIFECYCLE_DEFAULTS.monitor_grace_period:
        kubelets.fall_silent(name)
    else:  # shift the last heartbeat so that the failure is detected at the requested time
        last = cluster.now + fault.detected_after - grace - NODE_LIFECYCLE_DEFAULTS.monitor_period
        kubelets.fall_silent(name, last)
    if (stay := fault.evicted_after - fault.detected_after) != NOT_READY.toleration_seconds:
        _set_toleration_seconds(cluster, name, round(stay))

    def come_back() -> None:
        note(f"Node/{name} is back", over=True)
        if name in cluster.machines.by_name:
            cluster.kubelets.resume(name)

    if fault.return_after is not None:
        later(fault.return_after, come_back)


def _set_toleration_seconds(cluster: FaultTarget, name: str, seconds: int) -> None:
    """Override how long a node's pods tolerate the not-ready and unreachable taints."""
    for state in list(cluster.kubelets.pods.values()):
        spec = state.pod.spec
        if spec.node_name == name and is_pod_active(state.pod):
            tolerations = tuple(
                replace(t, toleration_seconds=seconds)
                if t.key in NODE_FAILURE_TAINTS and t.toleration_seconds is not None
                else t
                for t in spec.tolerations
            )
            pod = replace(state.pod, spec=replace(spec, tolerations=tolerations))
            cluster.server.update(pod, agent="cluster")
