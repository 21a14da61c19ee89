"""Bind pods in priority order, preempt pods for those that do not fit, and retry the rest."""

import math
from collections.abc import Callable
from contextlib import suppress
from copy import copy
from functools import partial
from typing import Any

from kcm_lite.api.core import Binding, Namespace, ObjectReference, Pod
from kcm_lite.api.errors import Conflict, Forbidden, NotFound, StatusError
from kcm_lite.api.meta import (
    Condition,
    DeleteOptions,
    ObjectMeta,
    Preconditions,
    object_key,
    replace,
)
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.api.objects.storage import claims_of as claim_keys
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.request import Request
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.subresources import with_condition
from kcm_lite.client.events import EventLog, EventNames, Occurrence, make_event
from kcm_lite.clock import Clock
from kcm_lite.reconcile.podcontrol import is_namespace_terminating
from kcm_lite.reconcile.podutil import TERMINAL
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.sim.scheduler.occupancy import Occupancy
from kcm_lite.sim.scheduler.podinfo import Demands, PodInfo, demands_of
from kcm_lite.sim.scheduler.preemption import PREEMPTED, Preemption
from kcm_lite.sim.scheduler.scheduler import Diagnosis, Scheduler
from kcm_lite.sim.scheduler.siblings import Siblings
from kcm_lite.sim.storage.scheduling import Claims, VolumeRules, claims_of
from kcm_lite.sim.storage.state import BINDER, CLASSES, VOLUMES, Storage
from kcm_lite.sim.storage.waiting import Waiting
from kcm_lite.trace import Decision

RETRY = 1.0  # minimum seconds between scheduling attempts for a pod
UNCLAIMED_TIMEOUT = 10.0  # seconds until a pod that another scheduler has not touched gets an Event
ROUNDING = 1e-6  # planned times come back rounded
AGENT, COMPONENT = "scheduler", "default-scheduler"


class Binder:
    """Schedules and performs pod bindings.

    Args:
        plan: Schedules a call of `bind` for a given time. `Kubelets` replaces it, so that bindings
            and the other transitions of pods run in one order.
        watch: The watch latency, in seconds.
        enabled: Whether to schedule pods. If not, another process has to bind them.

    Attributes:
        assumed: By UID, a copy of each pod that holds its place on a node until its PVCs are bound.
        names: The values of ``schedulerName`` that this scheduler answers to.
    """

    def __init__(
        self,
        server: APIServer,
        clock: Clock,
        machines: Machines,
        plan: Callable[[float, Any], None] = lambda due, pod: None,
        *,
        watch: float,
        storage: Storage | None = None,
        enabled: bool = True,
    ) -> None:
        self.server, self.clock = server, clock
        self.occupancy = Occupancy(machines)
        self.scheduler = Scheduler(machines, self.occupancy, Siblings(server), self._budgets)
        self.plan, self._watch, self.enabled = plan, watch, enabled
        self.diagnoses: dict[str, Diagnosis] = {}  # the latest for each pod, by UID
        self._unscheduled = UnschedulableReporter(server, clock)
        self._waiting: dict[str, tuple[PodInfo, float]] = {}  # by UID, with the last attempt
        # The pods with a planned attempt: its time, and whether it is a retry. By priority.
        self._queued: dict[int, dict[PodInfo, tuple[float, bool]]] = {}
        self.storage = storage or Storage(server)
        self.volumes = VolumeRules(self.storage, machines)
        self._for_storage = Waiting()
        self.assumed: dict[str, PodInfo] = {}
        self.names = {"", COMPONENT}
        self.storage.on_change.append(self._for_storage.notify)
        machines.on_change = self.look_again
        server.subscribe(Namespace, self.occupancy.on_namespace)

    def _budgets(self) -> list[PodDisruptionBudget]:
        return list(self.server.list(PodDisruptionBudget).items)

    def begin(self, seen: PodInfo, now: float) -> None:
        """Queue a pod for scheduling, unless it is gated or is not this scheduler's to place."""
        spec = seen.pod.spec
        if not self.enabled:
            return
        if seen.behaviour.never_schedule:
            self._unscheduled.record(seen.pod, "the profile says neverSchedule")
        elif spec.scheduling_gates:
            return  # the API server reports gated pods itself
        elif why := other_scheduler(seen.pod, self.names):
            self._unscheduled.record(seen.pod, why)
            self.plan(now + UNCLAIMED_TIMEOUT, seen)
        else:
            self._enqueue(seen, now + seen.behaviour.schedule_after, retry=False)

    def _enqueue(self, info: PodInfo, due: float, *, retry: bool) -> None:
        self._queued.setdefault(info.demands.priority, {})[info] = due, retry
        self.plan(due, info)

    def _dequeue(self, info: PodInfo) -> None:
        queue = self._queued.get(info.demands.priority)
        if queue is not None and info in queue:
            del queue[info]
            if not queue:
                del self._queued[info.demands.priority]

    def follow(self, seen: PodInfo, before: Pod, now: float) -> None:
        """Handle a pod update. For a new pod, ``before`` is the pod itself."""
        pod = seen.pod
        if not pod.spec.node_name:
            if pod.spec is not before.spec and pod.spec != before.spec:
                seen.demands = demands_of(pod.spec)
                if before.spec.scheduling_gates and not pod.spec.scheduling_gates:
                    self.begin(seen, now)
                elif pod.metadata.uid in self._waiting:
                    self._retry(seen)
            if pod is not before and pod.metadata.uid in self.assumed:
                self._assume(seen, self.assumed[pod.metadata.uid].pod.spec.node_name)
            elif pod is not before:
                leaving = pod.metadata.deletion_timestamp or pod.status.phase in TERMINAL
                if self.occupancy.nominate(seen, "" if leaving else pod.status.nominated_node_name):
                    self.look_again()
        elif seen.place is None:
            if seen.demands.claims:
                self._release(seen)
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

    def forget(self, seen: PodInfo) -> None:
        """Stop tracking a deleted pod."""
        self._waiting.pop(seen.pod.metadata.uid, None)
        self.diagnoses.pop(seen.pod.metadata.uid, None)
        self._unscheduled.forget(seen.pod)
        self._dequeue(seen)
        if seen.demands.claims and self._release(seen):
            self.look_again()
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
            for info, _ in list(self._waiting.values()):
                if info.demands.neighbours or not neighbours:
                    self._retry(info)

    def _retry(self, info: PodInfo) -> None:
        self._retry_after(info, self._waiting[info.pod.metadata.uid][1])

    def _retry_after(self, info: PodInfo, tried: float) -> None:
        """Schedule the next attempt at a multiple of `RETRY` after the previous one."""
        self._waiting.pop(info.pod.metadata.uid, None)
        self._for_storage.discard(info.pod.metadata.uid)
        passed = self.clock.time() + self._watch - tried
        self._enqueue(info, tried + RETRY * (1 + max(0, math.floor(passed / RETRY))), retry=True)

    def bind(self, seen: PodInfo, due: float) -> None:
        """Run a planned attempt, after those of the pods with a higher priority."""
        priority = seen.demands.priority
        planned = self._queued[priority].get(seen) if priority in self._queued else None
        if planned is None:
            if why := other_scheduler(seen.pod, self.names):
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

    def _attempt(self, info: PodInfo, due: float) -> None:
        """Bind a pod to a node, or else report why it is unschedulable and preempt others."""
        self._dequeue(info)
        pod, meta = info.pod, info.pod.metadata
        if pod.spec.node_name or meta.deletion_timestamp is not None:
            return
        if info.demands.claims:
            node = self._pick_with_claims(info, due)
        elif (node := self.scheduler.pick(pod, info.behaviour.node, info.demands)) is None:
            self._fail(info, due, info.demands)
        if node is None:
            return
        binding = Binding(
            metadata=ObjectMeta(name=meta.name, namespace=meta.namespace, uid=meta.uid),
            target=ObjectReference(api_version="v1", kind="Node", name=node),
        )
        request = Request(
            verb="create",
            type=Pod,
            namespace=meta.namespace,
            name=meta.name,
            subresource="binding",
            body=binding,
            agent=AGENT,
        )
        try:
            self.server.handle(request)
        except Forbidden as error:
            if not is_namespace_terminating(error):  # which deletes the pod, so no retry is needed
                raise

    def _fail(self, info: PodInfo, due: float, demands: Demands) -> None:
        """Report why a pod fits nowhere, and preempt others if that helps."""
        if not (demands.volumes and demands.volumes.problem):  # no node or pod can solve that
            self._waiting[info.pod.metadata.uid] = info, due
        diagnosis = self.scheduler.diagnose(info.pod, info.behaviour.node, demands)
        self.diagnoses[info.pod.metadata.uid] = diagnosis
        self._unscheduled.report(info.pod, diagnosis.message, diagnosis.nominated)
        if diagnosis.preemption is not None:
            self._preempt(info, diagnosis.preemption)

    # ---- pods with PVCs

    def _pick_with_claims(self, info: PodInfo, due: float) -> str | None:
        """Choose a node and reserve volumes there. Return it once all the PVCs are bound."""
        pod = info.pod
        claims = claims_of(self.storage, pod)
        demands = replace(info.demands, volumes=self.volumes.demands(claims))
        node = self._assumed_node(info, claims, demands) if self.assumed else None
        if node is None:
            node = self.scheduler.pick(pod, info.behaviour.node, demands)
        if node is None:
            self._wait_for_storage(info, due, (VOLUMES,) if claims.competes else ())
            self._fail(info, due, demands)
            return None
        if not claims.delayed:
            return node
        for update in self.volumes.reservations(claims.delayed, node):
            with suppress(StatusError):  # an admission policy can reject it; the pod then waits
                self.server.update(update, agent=AGENT)
        if BINDER not in self.storage.controllers:
            return node
        self._assume(info, node)
        self._wait_for_storage(info, due, () if self._is_reserved(pod) else (VOLUMES,))
        names = ", ".join(claim.metadata.name for claim in claims.delayed)
        self._unscheduled.record(pod, f"chose {node}, and waits for the binding of {names}")
        return None

    def _is_reserved(self, pod: Pod) -> bool:
        return all(map(self.volumes.is_reserved, claims_of(self.storage, pod).delayed))

    def _assumed_node(self, info: PodInfo, claims: Claims, demands: Demands) -> str | None:
        """Return the node that an earlier attempt chose, unless the choice no longer holds."""
        if (assumed := self.assumed.get(info.pod.metadata.uid)) is None:
            return None
        node = assumed.pod.spec.node_name
        allowed = demands.volumes.nodes if demands.volumes else None
        usable = node in (self.occupancy.machines.by_name if allowed is None else allowed)
        if usable and not claims.problem and self._is_reserved(info.pod):
            return node
        self._release(info)
        self.look_again()
        return None

    def _wait_for_storage(self, info: PodInfo, due: float, more: tuple[str, ...]) -> None:
        keys = *claim_keys(info.pod), CLASSES, *more
        self._for_storage.add(info.pod.metadata.uid, keys, partial(self._retry_after, info, due))

    def _assume(self, info: PodInfo, node: str) -> None:
        """Count an unbound pod on a node."""
        pod, uid = info.pod, info.pod.metadata.uid
        if (before := self.assumed.get(uid)) is not None:
            self.occupancy.remove(before, before.pod)
        self.occupancy.nominate(info, "")
        assumed = self.assumed[uid] = copy(info)
        assumed.pod = replace(pod, spec=replace(pod.spec, node_name=node))
        self.occupancy.add(assumed)

    def _release(self, info: PodInfo) -> bool:
        """Stop waiting for a pod's PVCs, and return whether that frees a place on a node."""
        self._for_storage.discard(info.pod.metadata.uid)
        if (assumed := self.assumed.pop(info.pod.metadata.uid, None)) is not None:
            self.occupancy.remove(assumed, assumed.pod)
        return assumed is not None

    # ---- preemption

    def _preempt(self, info: PodInfo, preemption: Preemption) -> None:
        """Delete the victims, and cancel the nominations of lower-priority pods on their node."""
        node, meta = preemption.node, info.pod.metadata
        condition = Condition(
            type="DisruptionTarget",
            status="True",
            reason=PREEMPTED,
            message=f"{COMPONENT}: preempting to accommodate a higher priority pod",
            last_transition_time=self.clock.timestamp(),
        )
        for victim in [each.pod for each in preemption.victims]:
            target = victim.metadata
            if target.deletion_timestamp is not None:
                continue
            why = (
                f"{meta.name} (priority {info.demands.priority}) needs the room on {node}, "
                f"and this pod has priority {victim.spec.priority or 0}"
            )
            if (trace := self.server.registry.trace) is not None and trace.detail:
                key = object_key(victim)
                trace.write(Decision(self.clock.time(), AGENT, key, "preempt", key, why))
            options = DeleteOptions(preconditions=Preconditions(uid=target.uid))
            self.server.update(with_condition(victim, condition), subresource="status", agent=AGENT)
            self.server.delete(Pod, target.namespace, target.name, options, agent=AGENT)
            text = f"Preempted by pod {meta.uid} on node {node}"
            self._unscheduled.emit(victim, "Normal", "Preempted", text)
        for other in list(self.occupancy.nominated.get(node, {}).values()):
            if other.demands.priority < info.demands.priority:
                self.server.update(_nominated(other.pod, ""), subresource="status", agent=AGENT)


def other_scheduler(pod: Pod, names: set[str]) -> str:
    """Return an explanation if a pod is left to another scheduler, or else an empty string."""
    name = pod.spec.scheduler_name
    if name in names:
        return ""
    return f'waiting for the scheduler "{name}" (spec.schedulerName); only {COMPONENT} is simulated'


def _nominated(pod: Pod, node: str) -> Pod:
    return replace(pod, status=replace(pod.status, nominated_node_name=node))


class UnschedulableReporter:
    """Reports why a pod is unschedulable whenever the reason changes."""

    def __init__(self, server: APIServer, clock: Clock) -> None:
        self.server, self.clock = server, clock
        self._names = EventNames(clock, COMPONENT)
        self._reasons: dict[str, str] = {}  # by uid

    def forget(self, pod: Pod) -> None:
        """Stop tracking a deleted pod."""
        self._reasons.pop(pod.metadata.uid, None)

    def record(self, pod: Pod, why: str) -> bool:
        """Record a reason in the trace if it has changed, and return whether it has."""
        uid, key, trace = pod.metadata.uid, object_key(pod), self.server.registry.trace
        if self._reasons.get(uid) == why:
            return False
        self._reasons[uid] = why
        if trace is not None and trace.detail:
            trace.write(Decision(self.clock.time(), AGENT, key, "pending", key, why))
        return True

    def report(self, pod: Pod, why: str, nominated: str = "") -> None:
        """Update the pod's status and emit an Event if the reason or nominated node has changed."""
        if not self.record(pod, why) and nominated == pod.status.nominated_node_name:
            return
        condition = Condition(
            type="PodScheduled",
            status="False",
            reason="Unschedulable",
            message=why,
            last_transition_time=self.clock.timestamp(),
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
        name, now = self._names.next(pod.metadata.name), self.clock.timestamp()
        occurrence = Occurrence((), pod, kind, reason, message, name, now)
        event = make_event(COMPONENT, occurrence, EventLog(1, now, name))
        with suppress(NotFound, Forbidden):  # the namespace is being deleted
            self.server.create(event, agent=AGENT)
