"""Bind pods in priority order, preempt pods for those that do not fit, and retry the rest."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress

from kcm_lite.api._conditions import find_condition
from kcm_lite.api.core import Binding, Namespace, ObjectReference, Pod
from kcm_lite.api.errors import Conflict, Forbidden, NotFound
from kcm_lite.api.meta import (
    Condition,
    DeleteOptions,
    ObjectMeta,
    Preconditions,
    object_key,
    replace,
)
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.request import Request
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.subresources import with_condition
from kcm_lite.client.events import EventLog, EventNames, Occurrence, make_event
from kcm_lite.clock import Clock
from kcm_lite.reconcile.podutil import TERMINAL
from kcm_lite.sim.nodes._occupancy import Occupancy
from kcm_lite.sim.nodes._podstatus import PodState
from kcm_lite.sim.nodes._preemption import PREEMPTED, Preemption
from kcm_lite.sim.nodes._scheduler import Scheduler
from kcm_lite.sim.nodes._siblings import Siblings
from kcm_lite.sim.nodes.demands import demands_of
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.trace import Decision

RETRY = 1.0  # minimum seconds between scheduling attempts for a pod
PATIENCE = 10.0  # seconds until a pod that another scheduler has not touched gets an Event
ROUNDING = 1e-6  # planned times come back rounded
AGENT, COMPONENT = "scheduler", "default-scheduler"


class Binder:
    """Schedules and performs pod bindings.

    Args:
        server: The API server.
        clock: The cluster's clock.
        machines: The nodes.
        plan: Schedules a binding attempt for a given time.
        watch: The watch latency, in seconds.
    """

    def __init__(
        self,
        server: APIServer,
        clock: Clock,
        machines: Machines,
        plan: Callable[[float, PodState], None],
        *,
        watch: float,
    ) -> None:
        self.server, self.clock = server, clock
        self.occupancy = Occupancy(machines)
        self.scheduler = Scheduler(machines, self.occupancy, Siblings(server), self._budgets)
        self._plan, self._watch = plan, watch
        self._unscheduled = UnschedulableReporter(server, clock)
        self._waiting: dict[str, tuple[PodState, float]] = {}  # by UID, with the last attempt
        # The pods with a planned attempt: its time, and whether it is a retry. By priority.
        self._queued: dict[int, dict[PodState, tuple[float, bool]]] = {}
        machines.on_change = self.look_again
        server.subscribe(Namespace, self.occupancy.on_namespace)

    def _budgets(self) -> list[PodDisruptionBudget]:
        return list(self.server.list(PodDisruptionBudget).items)

    def begin(self, seen: PodState, now: float) -> None:
        """Queue a pod for scheduling, unless it is gated or is not this scheduler's to place."""
        spec = seen.pod.spec
        if seen.behaviour.never_schedule:
            self._unscheduled.record(seen.pod, "the profile says neverSchedule")
        elif spec.scheduling_gates:
            return  # the API server reports gated pods itself
        elif why := other_scheduler(seen.pod):
            self._unscheduled.record(seen.pod, why)
            self._plan(now + PATIENCE, seen)
        else:
            self._enqueue(seen, now + seen.behaviour.schedule_after, retry=False)

    def _enqueue(self, seen: PodState, due: float, *, retry: bool) -> None:
        self._queued.setdefault(seen.demands.priority, {})[seen] = due, retry
        self._plan(due, seen)

    def _dequeue(self, seen: PodState) -> None:
        queue = self._queued.get(seen.demands.priority)
        if queue is not None and seen in queue:
            del queue[seen]
            if not queue:
                del self._queued[seen.demands.priority]

    def follow(self, seen: PodState, before: Pod, now: float) -> None:
        """Handle a pod update. For a new pod, ``before`` is the pod itself."""
        pod = seen.pod
        if not pod.spec.node_name:
            if pod.spec is not before.spec and pod.spec != before.spec:
                seen.demands = demands_of(pod.spec)
                if before.spec.scheduling_gates and not pod.spec.scheduling_gates:
                    self.begin(seen, now)
                elif pod.metadata.uid in self._waiting:
                    self._retry(seen)
            if pod is not before:
                leaving = pod.metadata.deletion_timestamp or pod.status.phase in TERMINAL
                if self.occupancy.nominate(seen, "" if leaving else pod.status.nominated_node_name):
                    self.look_again()
        elif seen.place is None:
            if self.occupancy.nominated and self.occupancy.nominate(seen, ""):
                self.look_again()
            if pod.status.phase not in TERMINAL:
                self.occupancy.add(seen)
                if self._waiting:
                    self._waiting.pop(pod.metadata.uid, None)
                    self.look_again(neighbours=True)
        elif pod.status.phase in TERMINAL:
            self.occupancy.remove(seen, before)
            self.look_again()
        elif self.occupancy.change(before, pod):
            self.look_again(neighbours=True)

    def forget(self, seen: PodState) -> None:
        """Stop tracking a deleted pod."""
        self._waiting.pop(seen.pod.metadata.uid, None)
        self._unscheduled.forget(seen.pod)
        self._dequeue(seen)
        if seen.place is not None:
            self.occupancy.remove(seen, seen.pod)
            self.look_again()
        elif self.occupancy.nominate(seen, ""):
            self.look_again()

    def look_again(self, *, neighbours: bool = False) -> None:
        """Retry unschedulable pods after a change that may make them schedulable.

        Args:
            neighbours: Retry only pods with inter-pod affinity, anti-affinity or spread
                constraints.
        """
        if self._waiting:
            for seen, _ in list(self._waiting.values()):
                if seen.demands.neighbours or not neighbours:
                    self._retry(seen)

    def _retry(self, seen: PodState) -> None:
        """Schedule the next attempt at a multiple of `RETRY` after the previous one."""
        _, tried = self._waiting.pop(seen.pod.metadata.uid)
        passed = self.clock.time() + self._watch - tried
        self._enqueue(seen, tried + RETRY * (1 + max(0, math.floor(passed / RETRY))), retry=True)

    def bind(self, seen: PodState, due: float) -> None:
        """Run a planned attempt, after those of the pods with a higher priority."""
        priority = seen.demands.priority
        planned = self._queued[priority].get(seen) if priority in self._queued else None
        if planned is None:
            if why := other_scheduler(seen.pod):
                self._unscheduled.report_unclaimed(seen.pod, why)
            return
        if planned[0] > due + ROUNDING:
            return  # this attempt was brought forward, and the pod now has a later one
        if len(self._queued) > 1:
            for higher in sorted((p for p in self._queued if p > priority), reverse=True):
                for other, (time, retry) in list(self._queued.get(higher, {}).items()):
                    if retry or time <= due + ROUNDING:
                        with suppress(NotFound, Conflict):  # a watch event will follow
                            self._attempt(other, due)
        self._attempt(seen, due)

    def _attempt(self, seen: PodState, due: float) -> None:
        """Bind a pod to a node, or else report why it is unschedulable and preempt others."""
        self._dequeue(seen)
        pod, meta = seen.pod, seen.pod.metadata
        if pod.spec.node_name or meta.deletion_timestamp is not None:
            return
        node = self.scheduler.pick(pod, seen.behaviour.node, seen.demands)
        if node is None:
            self._waiting[meta.uid] = seen, due
            diagnosis = self.scheduler.diagnose(pod, seen.behaviour.node)
            self._unscheduled.report(pod, diagnosis.message, diagnosis.nominated)
            if diagnosis.preemption is not None:
                self._preempt(seen, diagnosis.preemption)
            return
        binding = Binding(
            metadata=ObjectMeta(name=meta.name, namespace=meta.namespace, uid=meta.uid),
            target=ObjectReference(api_version="v1", kind="Node", name=node),
        )
        self.server.handle(
            Request(
                verb="create",
                type=Pod,
                namespace=meta.namespace,
                name=meta.name,
                subresource="binding",
                body=binding,
                agent=AGENT,
            )
        )

    def _preempt(self, seen: PodState, preemption: Preemption) -> None:
        """Delete the victims, and cancel the nominations of lower-priority pods on their node."""
        node, meta = preemption.node, seen.pod.metadata
        condition = Condition(
            type="DisruptionTarget",
            status="True",
            reason=PREEMPTED,
            message=f"{COMPONENT}: preempting to accommodate a higher priority pod",
            last_transition_time=self.clock.timestamp(),
        )
        for victim in [each.pod for each in preemption.victims]:
            its = victim.metadata
            if its.deletion_timestamp is not None:
                continue
            why = (
                f"{meta.name} (priority {seen.demands.priority}) needs the room on {node}, "
                f"and this pod has priority {victim.spec.priority or 0}"
            )
            if (trace := self.server.registry.trace) is not None and trace.detail:
                key = object_key(victim)
                trace.write(Decision(self.clock.time(), AGENT, key, "preempt", key, why))
            options = DeleteOptions(preconditions=Preconditions(uid=its.uid))
            self.server.update(with_condition(victim, condition), subresource="status", agent=AGENT)
            self.server.delete(Pod, its.namespace, its.name, options, agent=AGENT)
            text = f"Preempted by pod {meta.uid} on node {node}"
            self._unscheduled.emit(victim, "Normal", "Preempted", text)
        for other in list(self.occupancy.nominated.get(node, {}).values()):
            if other.demands.priority < seen.demands.priority:
                self.server.update(_nominated(other.pod, ""), subresource="status", agent=AGENT)


def other_scheduler(pod: Pod) -> str:
    """Return an explanation if a pod is left to another scheduler, or else an empty string."""
    name = pod.spec.scheduler_name
    if name in ("", COMPONENT):
        return ""
    return f'waiting for the scheduler "{name}" (spec.schedulerName); only {COMPONENT} is simulated'


def _nominated(pod: Pod, node: str) -> Pod:
    return replace(pod, status=replace(pod.status, nominated_node_name=node))


class UnschedulableReporter:
    """Reports why a pod is unschedulable whenever the reason changes."""

    def __init__(self, server: APIServer, clock: Clock) -> None:
        self.server, self.clock = server, clock
        self._names = EventNames(clock, COMPONENT)
        self._said: dict[str, str] = {}  # by uid

    def forget(self, pod: Pod) -> None:
        """Stop tracking a deleted pod."""
        self._said.pop(pod.metadata.uid, None)

    def record(self, pod: Pod, why: str) -> bool:
        """Record a reason in the trace if it has changed, and return whether it has."""
        uid, key, trace = pod.metadata.uid, object_key(pod), self.server.registry.trace
        if self._said.get(uid) == why:
            return False
        self._said[uid] = why
        if trace is not None and trace.detail:
            trace.write(Decision(self.clock.time(), AGENT, key, "pending", key, why))
        return True

    def report(self, pod: Pod, why: str, nominated: str = "") -> None:
        """Update the pod's status and emit an Event if the reason or nominated node has changed."""
        if not self.record(pod, why) and nominated == pod.status.nominated_node_name:
            return
        now = self.clock.timestamp()
        condition = Condition(
            type="PodScheduled",
            status="False",
            reason="Unschedulable",
            message=why,
            last_transition_time=now,
        )
        pod = _nominated(pod, nominated)
        with suppress(NotFound, Conflict, Forbidden):  # the pod or its namespace is being deleted
            self.server.update(with_condition(pod, condition), subresource="status", agent=AGENT)
            self.emit(pod, "Warning", "FailedScheduling", why)

    def report_unclaimed(self, pod: Pod, why: str) -> None:
        """Emit an Event for a pod of another scheduler, unless that scheduler has looked at it."""
        condition = find_condition(pod.status.conditions, "PodScheduled")
        if not pod.spec.node_name and (condition is None or condition.reason == "SchedulingGated"):
            self.emit(pod, "Warning", "WaitingForScheduler", why)

    def emit(self, pod: Pod, kind: str, reason: str, message: str) -> None:
        """Create an Event about a pod."""
        meta, now = pod.metadata, self.clock.timestamp()
        about, name = (COMPONENT, pod.KIND, meta.namespace, meta.name), self._names.next(meta.name)
        told = Occurrence(about, pod, kind, reason, message, name, now)
        with suppress(NotFound, Forbidden):  # the namespace is being deleted
            self.server.create(make_event(COMPONENT, told, EventLog(1, now, name)), agent=AGENT)
