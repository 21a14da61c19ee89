"""Events from the scheduler and the kubelets, as ``kubectl describe pod`` shows them.

Every cluster records the events about failures. Routine events, such as Scheduled and Started, are
derived from pod changes, and only in a served cluster, so they do not slow down other simulations.
Upstream: ``pkg/scheduler/schedule_one.go``,
``pkg/kubelet/kuberuntime`` and ``pkg/kubelet/images``.
"""

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from typing import NamedTuple

import msgspec

from kcm_lite.api.core import Container, Event, EventSource, Pod, PodStatus
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import object_key, replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.server import APIServer
from kcm_lite.client.events import (
    Correlator,
    EventNames,
    Occurrence,
    combine,
    count,
    is_spam,
    make_event,
)
from kcm_lite.clock import Clock
from kcm_lite.sim.kubelet.runtime import BACKOFF_RESET, backoff_message
from kcm_lite.sim.kubelet.startchecks import START_ERROR
from kcm_lite.sim.nodes.machines import Machines

SCHEDULER, KUBELET = "default-scheduler", "kubelet"

BATCH_SIZE = 20
"""The number of events written per batch."""

PAUSE = 0.1
"""Seconds between batches. Events are batched because thousands of pods may start together."""

MAX_EVENTS = 10_000
"""The limit on both queued and stored events. New events are dropped while the queue is full."""

DEADLINE = "DeadlineExceeded"


class ObservedPod(msgspec.Struct, eq=False):
    """The last observed version of a pod, and what has been reported about it.

    Attributes:
        stopped: Its kubelet has begun to stop the containers.
        restarted: When each container was last restarted, by name.
    """

    pod: Pod
    stopped: bool = False
    restarted: dict[str, float] = {}


class PendingEvent(NamedTuple):
    """An event that has not been written to the API server yet."""

    pod: Pod
    reason: str
    message: str
    container: Container | None
    type: str
    source: str
    stamp: datetime


class PodEvents:
    """Records scheduler and kubelet events for all pods.

    Args:
        machines: The simulated nodes. An unresponsive kubelet does not stop containers.
        schedules: Whether the simulated scheduler is the default scheduler.
        runs_pods: Whether the simulated kubelets are the ones that write pod statuses.
        fails_readiness: Returns whether a running container's readiness probe always fails.

    Attributes:
        routine: Whether routine events are recorded.
    """

    def __init__(
        self,
        server: APIServer,
        clock: Clock,
        machines: Machines,
        *,
        schedules: bool = True,
        runs_pods: bool = True,
        fails_readiness: Callable[[Pod, Container], bool] = lambda pod, container: False,
    ) -> None:
        self.server, self.clock, self.machines = server, clock, machines
        self._pods: dict[str, ObservedPod] = {}  # by uid
        self._correlator = Correlator(clock, EventNames(clock, KUBELET))
        self._waiting: deque[PendingEvent] = deque()
        self.schedules, self._runs_pods = schedules, runs_pods
        self._fails_readiness = fails_readiness
        self._writing = self.routine = False
        self._stored: dict[tuple[str, str], None] = {}  # by namespace and name, oldest first

    def begin(self) -> None:
        """Start watching pods. Earlier changes do not produce events."""
        self.routine = True
        self.server.subscribe(Pod, self.on_pod)

    def on_pod(self, event: WatchEvent) -> None:
        """Handle a Pod watch event."""
        pod = event.object
        assert isinstance(pod, Pod)
        uid, deleted = pod.metadata.uid, event.type == "DELETED"
        observed = self._pods.pop(uid, None) if deleted else self._pods.get(uid)
        if observed is None:
            if not deleted:
                self._pods[uid] = ObservedPod(pod)
            return
        before, observed.pod = observed.pod, pod
        if not pod.spec.node_name:
            return
        # Other schedulers record their own events.
        if not before.spec.node_name and self.schedules and pod.spec.scheduler_name == SCHEDULER:
            text = f"Successfully assigned {object_key(pod)} to {pod.spec.node_name}"
            self.record(pod, "Scheduled", text, source=SCHEDULER)
        if not self._runs_pods:
            return
        if pod.status is not before.status:
            self._follow(observed, before.status)
        if (deleted or pod.metadata.deletion_timestamp is not None) and not observed.stopped:
            self._stop(observed, before.status)

    def _follow(self, observed: ObservedPod, before: PodStatus) -> None:
        """Report containers that have started or been restarted, and a missed deadline."""
        pod, status = observed.pod, observed.pod.status
        earlier = {c.name: c for c in (*before.init_container_statuses, *before.container_statuses)}
        specs = {c.name: c for c in (*pod.spec.init_containers, *pod.spec.containers)}
        for now in (*status.init_container_statuses, *status.container_statuses):
            old, container = earlier.get(now.name), specs.get(now.name)
            if container is None or now.state.waiting is not None:
                continue
            if now.state.terminated and now.state.terminated.reason == START_ERROR:
                continue
            if old is None or (old.state.waiting is not None and not old.last_state.terminated):
                if status.phase != "Failed" or pod.metadata.deletion_timestamp is None:
                    self._start(pod, container)
            elif now.restart_count > old.restart_count:
                # With a last state, the kubelet has applied a real backoff and reported it.
                if not now.last_state.terminated:
                    self._back_off(observed, container)
                self._start(pod, container)
        if status.reason == DEADLINE and before.reason != DEADLINE:
            self.record(pod, DEADLINE, status.message)
            self._stop(observed, before)

    def _start(self, pod: Pod, container: Container) -> None:
        present = "already present on machine and can be accessed by the pod"
        self.record(pod, "Pulled", f'Container image "{container.image}" {present}', container)
        self.record(pod, "Created", "Container created", container)
        self.record(pod, "Started", "Container started", container)
        if self._fails_readiness(pod, container):
            self.record(pod, "Unhealthy", "Readiness probe failed", container, "Warning")

    def _back_off(self, observed: ObservedPod, container: Container) -> None:
        """Report the backoff of a restart in place. The first failure does not cause one."""
        pod, name, now = observed.pod, container.name, self.clock.time()
        if now - observed.restarted.get(name, -BACKOFF_RESET) < BACKOFF_RESET:
            self.record(pod, "BackOff", backoff_message(pod, name), container, "Warning")
        observed.restarted[name] = now

    def _stop(self, observed: ObservedPod, before: PodStatus) -> None:
        """Report that running containers are being stopped, unless the kubelet is unresponsive."""
        pod = observed.pod
        machine = self.machines.by_name.get(pod.spec.node_name)
        if machine is None or machine.frozen:
            return
        observed.stopped = True
        statuses = (*before.init_container_statuses, *before.container_statuses)
        running = {c.name for c in statuses if c.state.running is not None}
        for container in (*pod.spec.init_containers, *pod.spec.containers):
            if container.name in running:
                self.record(pod, "Killing", f"Stopping container {container.name}", container)

    def record(
        self,
        pod: Pod,
        reason: str,
        message: str,
        container: Container | None = None,
        type: str = "Normal",
        source: str = KUBELET,
    ) -> None:
        """Queue an event about a pod or one of its containers."""
        if len(self._waiting) < MAX_EVENTS:
            now = self.clock.timestamp()
            self._waiting.append(PendingEvent(pod, reason, message, container, type, source, now))
            if not self._writing:
                self._writing = True
                self.clock.call_at(self.clock.time(), self._write_some)

    def _write_some(self) -> None:
        """Write a batch of events, if any are queued, and schedule the next batch."""
        self._writing = bool(self._waiting)
        if self._writing:
            for _ in range(min(BATCH_SIZE, len(self._waiting))):
                self._write(self._waiting.popleft())
            self.clock.call_later(PAUSE, self._write_some)

    def _write(self, pending: PendingEvent) -> None:
        """Create an event or increment its count, following upstream's correlation rules."""
        pod, meta, source = pending.pod, pending.pod.metadata, pending.source
        host = pod.spec.node_name if source == KUBELET else ""
        path = path_of(pod, pending.container)
        about = (source, host, pod.KIND, meta.namespace, meta.name, meta.uid, pending.type)
        name = self._correlator.names.next(meta.name)
        occurrence = Occurrence(
            about, pod, pending.type, pending.reason, pending.message, name, pending.stamp
        )
        occurrence, key = combine(self._correlator, occurrence)
        log = count(self._correlator, occurrence, key if occurrence.combined else (key, path))
        if is_spam(self._correlator, occurrence):
            return
        event = make_event(source, occurrence, log)
        event = replace(
            event,
            involved_object=replace(event.involved_object, field_path=path),
            source=EventSource(component=source, host=host),
            reporting_instance=host,
        )
        stored = event.metadata.namespace, event.metadata.name
        try:
            self.server.update(event, agent=source)  # creates the event if necessary
        except StatusError:
            return  # the namespace is being deleted, for example
        self._stored.pop(stored, None)
        self._stored[stored] = None
        if len(self._stored) > MAX_EVENTS:
            namespace, name = oldest = next(iter(self._stored))
            del self._stored[oldest]
            with suppress(StatusError):  # already deleted
                self.server.delete(Event, namespace, name, agent="kube-apiserver")


def path_of(pod: Pod, container: Container | None) -> str:
    """Return the field path that identifies a container in an event."""
    if container is None:
        return ""
    field = "containers" if container in pod.spec.containers else "initContainers"
    return f"spec.{field}{{{container.name}}}"
