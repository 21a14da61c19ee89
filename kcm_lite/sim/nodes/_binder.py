"""Bind pods to nodes, and retry unschedulable pods when the cluster changes."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress

from kcm_lite.api.core import Binding, Namespace, ObjectReference, Pod
from kcm_lite.api.errors import Conflict, Forbidden, NotFound
from kcm_lite.api.meta import Condition, ObjectMeta, object_key
from kcm_lite.api.request import Request
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.subresources import with_condition
from kcm_lite.client.events import EventLog, EventNames, Occurrence, make_event
from kcm_lite.clock import Clock
from kcm_lite.reconcile.podutil import TERMINAL
from kcm_lite.sim.nodes._podstatus import PodState
from kcm_lite.sim.nodes._scheduler import Scheduler
from kcm_lite.sim.nodes.demands import demands_of
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.sim.nodes.occupancy import Occupancy
from kcm_lite.trace import Decision

RETRY = 1.0  # minimum seconds between scheduling attempts for a pod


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
        self.scheduler = Scheduler(machines, self.occupancy)
        self._plan, self._watch = plan, watch
        self._unscheduled = UnschedulableReporter(server, clock)
        self._waiting: dict[
            str, tuple[PodState, float]
        ] = {}  # by UID, with the last attempt's time
        machines.on_change = self.look_again
        server.subscribe(Namespace, self.occupancy.on_namespace)

    def begin(self, seen: PodState, now: float) -> None:
        """Queue a pod for scheduling, unless a scheduling gate or the profile prevents it."""
        if seen.behaviour.never_schedule:
            self._unscheduled.record(seen.pod, "the profile says neverSchedule")
        elif not seen.pod.spec.scheduling_gates:  # the API server reports gated pods itself
            self._plan(now + seen.behaviour.schedule_after, seen)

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
        elif seen.place is None:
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
        if seen.place is not None:
            self.occupancy.remove(seen, seen.pod)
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
        self._plan(tried + RETRY * (1 + max(0, math.floor(passed / RETRY))), seen)

    def bind(self, seen: PodState, due: float) -> None:
        """Bind a pod to a node, or report why it is unschedulable."""
        pod, meta = seen.pod, seen.pod.metadata
        node = self.scheduler.pick(pod, seen.behaviour.node, seen.demands)
        if node is None:
            self._waiting[meta.uid] = seen, due
            self._unscheduled.report(pod, self.scheduler.why_none(pod, seen.behaviour.node))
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
                agent="scheduler",
            )
        )


AGENT, COMPONENT = "scheduler", "default-scheduler"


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

    def report(self, pod: Pod, why: str) -> None:
        """Update the pod's status and emit an Event if the reason has changed."""
        if not self.record(pod, why):
            return
        now = self.clock.timestamp()
        condition = Condition(
            type="PodScheduled",
            status="False",
            reason="Unschedulable",
            message=why,
            last_transition_time=now,
        )
        about = (COMPONENT, pod.KIND, pod.metadata.namespace, pod.metadata.name)
        name = self._names.next(pod.metadata.name)
        told = Occurrence(about, pod, "Warning", "FailedScheduling", why, name, now)
        with suppress(NotFound, Conflict, Forbidden):  # the pod or its namespace is being deleted
            self.server.update(with_condition(pod, condition), subresource="status", agent=AGENT)
            self.server.create(make_event(COMPONENT, told, EventLog(1, now, name)), agent=AGENT)
