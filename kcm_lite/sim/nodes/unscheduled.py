"""Report unschedulable pods with a PodScheduled condition and a FailedScheduling Event."""

from __future__ import annotations

from contextlib import suppress

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Conflict, Forbidden, NotFound
from kcm_lite.api.meta import Condition, object_key
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.subresources import with_condition
from kcm_lite.client.events import EventLog, EventNames, Told, make_event
from kcm_lite.clock import Clock
from kcm_lite.trace import Decision

AGENT, COMPONENT = "scheduler", "default-scheduler"


class Unscheduled:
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
        told = Told(about, pod, "Warning", "FailedScheduling", why, name, now)
        with suppress(NotFound, Conflict, Forbidden):  # the pod or its namespace is being deleted
            self.server.update(with_condition(pod, condition), subresource="status", agent=AGENT)
            self.server.create(make_event(COMPONENT, told, EventLog(1, now, name)), agent=AGENT)
