"""Explain the controllers' decisions about an object, including retries and delays.

Explanations are built from the trace, which records controller decisions, work queue operations,
rejected requests and lease updates. Each line gives the time, the decision, the affected object (if
different) and the reason. The controllers record these decisions:

============ =========================== =========================================================
decision     controller                  details
============ =========================== =========================================================
victim       ReplicaSet                  the criterion that selected this pod for deletion
all go       ReplicaSet                  the pod count, when all are deleted without ranking
batch        ReplicaSet, Job             the slow-start batch size and the number of failures
burst        ReplicaSet                  the number of pods to delete and the limit per sync
wait         ReplicaSet, Job, GC         unmet expectations, terminating pods or dependents
wait         CronJob                     which Job is still running
requeue      ReplicaSet, Deployment      the delay and its reason
adopt        ReplicaSet, Deployment, Job the selector that matches
release      ReplicaSet, Deployment, Job the selector that no longer matches
create       Deployment                  why a ReplicaSet is needed, and its initial replicas
create       CronJob                     the Job and its scheduled time
scale        Deployment                  old and new replicas, and the limit or proportion used
scale        autoscaler                  old and new replicas, and the deciding metric
hold         Deployment, Job             the limit or condition that blocks progress
hold         autoscaler                  the recommended replicas, and why they are not applied
paused       Deployment                  the work that continues while paused
rollback     Deployment                  the target revision, or why the rollback was skipped
collision    Deployment                  the next attempt after a hash collision
clean up     Deployment                  how many old ReplicaSets exist and how many are kept
deadline     Deployment, Job             the time without progress, or the time remaining
give up      Deployment, Endpoints       the number of failed attempts
index        Job                         the indexes that get a pod
back-off     Job                         the number of failures and the delay
policy       Job                         the matching pod failure policy rule and its action
remove       Job                         how many pods are deleted without being counted, and why
finalizer    Job, GC                     why the finalizer can be removed
suspended    Job, CronJob                the setting in the spec
resumed      Job                         the setting in the spec
end          Job                         why the Job finished, and the policy rule if any
skip         Job                         the controller that manages the Job instead
ttl          TTL                         the time until or since the TTL expires
absent owner GC                          the owner that no longer exists
collect      GC                          why the object is deleted, and the propagation policy
keep         GC                          the number of live owners and of removed references
orphan       GC                          the number of orphaned dependents
unblock      GC                          the number of owners unblocked to break a cycle
unknown      node lifecycle              the time since the node's last heartbeat
wait         node lifecycle              why an expired Lease cannot be confirmed
disruption   node lifecycle              the number of unhealthy nodes and the eviction rate
eviction     taint eviction              the toleration period; why eviction runs or is canceled
collected    pod GC                      why no kubelet will terminate the pod
budget       disruption                  the current and required numbers of healthy pods
delete       StatefulSet, DaemonSet      why a pod is removed or replaced
update       StatefulSet, DaemonSet      the old revision, and how many pods may be unavailable
claim        StatefulSet                 the owner whose deletion also deletes the PVC
place        DaemonSet                   the nodes that get no pod, and why
slice        EndpointSlice               the numbers of total and ready endpoints
addresses    Endpoints                   the numbers of ready and unready addresses
count        ResourceQuota               the namespace's resource usage
pending      scheduler                   why the pod does not fit on each node
preempt      scheduler                   the pod that needs the room, and both priorities
============ =========================== =========================================================

Explanations also include these details from other trace records:

- Syncs: the worker, the trigger, any error and the requeue delay. This includes syncs that were
  deferred because the cache had not yet observed the controller's own writes.
- Rejected requests, such as those that exceed a quota: the Event that the controller emitted.
- Leases: acquisitions, takeovers after missed renewals, releases and failed updates.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.scheme import BY_KIND, Resource
from kcm_lite.controllers.registry import REGISTERED
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.report.timeline import TOLD_ANYWAY, happenings, is_furniture
from kcm_lite.sim.report.wording import omitted
from kcm_lite.trace import ApiWrite, Decision, Delivery, QueueOp, SyncEnd, SyncStart, Trace
from kcm_lite.util.escaping import escape

BEHIND = re.compile(r"read version: (\d+) is not as new as written version: (\d+) .* (\S+)")

# Programs search the text of an explanation, so only one that nobody would read is shortened.
_MOST_PRINTED = 500
_SHORTENED = 40

type Reasons = Iterator[tuple[float, str]]


@dataclass(frozen=True)
class Explanation:
    """The recorded decisions and events for an object.

    If there are more than 500, the text is shortened like that of ``--explain``.

    Attributes:
        subject: ``Kind/name``.
        reasons: (time in seconds, message) pairs, oldest first.
        hint: A suggested name, if the object was not found.
        home: If the object was not found, the only other namespace that contains that name.
    """

    subject: str
    reasons: tuple[tuple[float, str], ...]
    hint: str = ""
    home: str = ""

    def __str__(self) -> str:
        if len(self.reasons) <= _MOST_PRINTED:
            return "\n".join(map(escape, self._lines()))
        *lines, _ = in_short(self, _SHORTENED)  # its last line names an option of the command
        count = len(self.reasons)
        return "\n".join(
            [*map(escape, lines), f"  ... shortened from {count} lines, which .reasons has"]
        )

    def _lines(self) -> list[str]:
        if not self.reasons:
            return [f"{self.subject}: not found in the trace{self.hint}"]
        return [self.subject, *(f"  {stamp(t)}  {text}" for t, text in self.reasons)]

    def __repr__(self) -> str:
        return str(self)


ROUTINE = (
    ("sync by ", "requeued ", "requeue: ", "sync failed: Operation cannot be fulfilled"),
    ("status: ",),
    ("hold", "wait"),
)
"""Prefixes of the lines to drop from a long explanation, least important first."""

REPEATED = re.compile(r"(.*) \((\d+) times, last at (\S+)\)", re.DOTALL)


def in_short(explanation: Explanation, most: int) -> list[str]:
    """Truncate an explanation to about ``most`` lines, dropping routine messages first."""
    reasons = [*explanation.reasons]
    if len(reasons) <= most:
        return explanation._lines()
    for words in ROUTINE:
        if len(reasons) > most:
            reasons = _merge_repeats([r for r in reasons if not r[1].startswith(words)])
    lines = [f"  {stamp(t)}  {text}" for t, text in reasons]
    if len(lines) > most:
        half = most // 2
        lines = [*lines[:half], "  ...", *lines[-half:]]
    return [explanation.subject, *lines, f"  {omitted(len(explanation.reasons) - len(lines))}"]


def _merge_repeats(reasons: list[tuple[float, str]]) -> list[tuple[float, str]]:
    """Merge adjacent identical messages, including those that were merged before."""
    out: list[tuple[float, str, int, str]] = []
    for t, text in reasons:
        found = REPEATED.fullmatch(text)
        bare, n, last = (found[1], int(found[2]), found[3]) if found else (text, 1, stamp(t))
        if out and out[-1][1] == bare:
            out[-1] = out[-1][0], bare, out[-1][2] + n, last
        else:
            out.append((t, bare, n, last))
    return [
        (t, text if n == 1 else f"{text} ({n} times, last at {last})") for t, text, n, last in out
    ]


def explain(trace: Trace, resource: Resource, namespace: str, name: str) -> Explanation:
    """Collect all decisions and events for an object from the trace."""
    key = f"{namespace}/{name}" if namespace else name
    if resource.type is Pod:
        reasons = _pod(trace, key, namespace, name)
    elif resource.type is Lease:
        reasons = _lease(trace, namespace, name)
    else:
        reasons = _workload(trace, resource, key)
    subject = f"{resource.kind}/{name}"
    if merged := tuple(_merge_repeats(sorted(reasons, key=lambda r: r[0]))):
        return Explanation(subject, merged)
    writes = trace.of(ApiWrite, resource=resource.name)
    known = {(w.namespace, w.name): None for w in writes if w.code < 300 and w.name}
    others = {where for where, other in known if other == name} - {namespace}
    hint = "" if (namespace, name) in known else _hint(resource, namespace, name, known)
    return Explanation(subject, (), hint, others.pop() if len(others) == 1 else "")


def _hint(resource: Resource, namespace: str, name: str, known: Iterable[tuple[str, str]]) -> str:
    """Suggest a similarly named object among the known namespaces and names."""
    kind = resource.kind.lower()
    names = [f"{kind}/{n}" if w == namespace else f"{kind}/{w}/{n}" for w, n in known]
    if len(names) == 1:
        return f' (did you mean "{names[0]}"?)'
    return nearest(f"{kind}/{name}", names)


# ---- pods


def _pod(trace: Trace, key: str, namespace: str, name: str) -> Reasons:
    for w, pod in accepted_writes(trace, resource="pods", namespace=namespace, name=name):
        if w.old is None:
            yield w.t, f"created by {w.agent}{_slow_start_batch(trace, pod, w.t)}"
        elif w.subresource == "binding" and isinstance(w.new, Pod):
            yield w.t, f"assigned to {w.new.spec.node_name} by the scheduler"
        else:
            for happening in happenings(w):
                text = happening.what.replace("{pods} ", "")
                yield w.t, text if "{pods}" in happening.what else f"{happening.subject} {text}"
    for decision in trace.of(Decision):
        if decision.subject in (key, f"Pod/{key}"):
            yield decision.t, _indirect_decision(decision)


def _slow_start_batch(trace: Trace, pod: Object, t: float) -> str:
    """Describe the slow-start batch in which a pod was created."""
    ref = controller_of(pod)
    if ref is None:
        return ""
    owner = f"{pod.metadata.namespace}/{ref.name}"
    _, agents = _workers(BY_KIND.get((ref.api_version, ref.kind)))
    for decision in trace.of(Decision, what="batch", key=owner):
        if decision.t >= t and decision.controller in agents:
            return f" for {ref.kind}/{ref.name}, in a batch of {decision.reason}"
    return f" for {ref.kind}/{ref.name}"


def _indirect_decision(decision: Decision) -> str:
    """Describe a decision about this object that was made while syncing another one."""
    name = decision.key.partition("/")[2] or decision.key
    if decision.what == "victim":
        return f"selected for deletion by {name}: {decision.reason}"
    return f"{decision.what} ({decision.controller}): {decision.reason}"


# ---- workloads


def _workers(resource: Resource | None) -> tuple[str, tuple[str, ...]]:
    """Return the work queue name and the controllers' user agents for a kind."""
    found = [c for c in REGISTERED.values() if resource and c.kind is resource.type]
    return next((c.queue for c in found if c.queue), ""), tuple(c.agent for c in found)


def _workload(trace: Trace, resource: Resource, key: str) -> Reasons:
    queue, agents = _workers(resource)
    if queue:
        yield from _syncs(trace, queue, agents, key)
    me = f"{resource.kind}/{key}"
    for decision in trace.of(Decision):
        if decision.key == key and decision.controller in agents:
            whom = "" if decision.subject in (key, me) else f" {_short(decision.subject)}"
            yield decision.t, f"{decision.what}{whom}: {decision.reason}"
        elif decision.subject == me:
            yield decision.t, _indirect_decision(decision)
    for w, obj in accepted_writes(trace, resource=resource.name):
        if object_key(obj) == key:
            yield from ((w.t, happening.what) for happening in happenings(w))
            if (w.old is None or w.new is None) and is_furniture(obj) and w.agent != "user":
                # Timelines omit these writes.
                yield w.t, f"{'created' if w.old is None else 'deleted'} by {w.agent}"
    for w in trace.of(ApiWrite, resource="events"):
        event = w.new
        if isinstance(event, Event) and event.reason in TOLD_ANYWAY:
            involved = event.involved_object
            if me == f"{involved.kind}/{involved.namespace}/{involved.name}":
                yield w.t, f"{event.reason}: {event.message}"


def _short(subject: str) -> str:
    """Return ``Kind/name``; a subject without a kind is a pod."""
    parts = subject.split("/")
    return f"{parts[0]}/{parts[2]}" if len(parts) == 3 else f"Pod/{parts[-1]}"


def _syncs(trace: Trace, queue: str, agents: tuple[str, ...], key: str) -> Reasons:
    """Yield the trigger of each sync of a key, along with failures and requeues."""
    causes: dict[str, None] = {}
    planned: dict[str, float] = {}  # when each is due
    deliveries = _Deliveries(key)
    own, failed = [(agent, key) for agent in agents], False
    for record in trace.records:
        if isinstance(record, Delivery):
            deliveries.add(record)
        elif isinstance(record, QueueOp) and record.queue == queue and record.key == key:
            if record.op == "add" or (record.op == "add_after" and not record.delay):
                causes[deliveries.describe(record.t)] = None
            elif record.op == "add_after":
                planned[f"a requeue scheduled {record.delay:g} s earlier"] = record.t + record.delay
            elif record.op == "add_rate_limited":
                why = " because the sync failed" if failed else ""
                yield record.t, f"requeued with a delay of {record.delay:g} s{why}"
                planned["a retry"] = record.t + record.delay
        elif isinstance(record, SyncStart) and (record.controller, record.key) in own:
            due = [text for text, t in planned.items() if t <= record.t + 1e-9]
            why = ", ".join(c for c in [*causes, *due] if c) or "a timer"
            yield record.t, f"sync by worker {record.worker}, triggered by {why}"
            causes.clear()
            for text in due:
                del planned[text]
            failed = False
        elif (
            isinstance(record, SyncEnd) and (record.controller, record.key) in own and record.error
        ):
            failed = True
            yield record.t, _failure(record.error)


def _failure(error: str) -> str:
    if (behind := BEHIND.fullmatch(error)) is not None:
        read, wrote, resource = behind.groups()
        return (
            f"sync deferred: the {resource} cache is at resourceVersion {read}, but the "
            f"controller wrote {wrote}"
        )
    return f"sync failed: {error}"


class _Deliveries:
    """Counts the watch events of the latest instant, which explain why a key is enqueued.

    Many events can arrive together, especially at startup, so prefer those whose key starts with
    the object's name.
    """

    def __init__(self, key: str) -> None:
        self._key = key
        self._t = 0.0
        self._all = Counter[str]()
        self._related = Counter[str]()

    def add(self, delivery: Delivery) -> None:
        if delivery.t != self._t:
            self._t = delivery.t
            self._all.clear()
            self._related.clear()
        if delivery.type != "BOOKMARK":
            what = f"{delivery.type} {delivery.resource}"
            self._all[what] += 1
            if delivery.key == self._key or delivery.key.startswith(f"{self._key}-"):
                self._related[what] += 1

    def describe(self, t: float) -> str:
        """Describe the watch events that enqueued the key at time ``t``."""
        if t != self._t:
            return ""
        return ", ".join(f"{n} x {what}" for what, n in (self._related or self._all).items())


# ---- leases


def _lease(trace: Trace, namespace: str, name: str) -> Reasons:
    """Yield a lease's renewals and changes of holder."""
    renewed = 0.0
    for w in trace.of(ApiWrite, resource="leases", namespace=namespace, name=name):
        if w.code >= 300:
            yield w.t, f"{w.agent} fails to update the lease: {w.message}"
            continue
        if not isinstance(w.new, Lease):
            yield w.t, f"deleted by {w.agent}"
            continue
        before = w.old.spec.holder_identity if isinstance(w.old, Lease) else None
        spec = w.new.spec
        if not spec.holder_identity:
            yield w.t, f"{before} releases the lease"
        elif spec.holder_identity == before:
            yield w.t, f"{before} renews the lease"
        elif not before:
            yield w.t, f"{spec.holder_identity} acquires the lease, which had no holder"
        else:
            assert isinstance(w.old, Lease)
            text = f"not renewed for {w.t - renewed:.1f} s, lease duration"
            seconds = w.old.spec.lease_duration_seconds
            yield w.t, f"{spec.holder_identity} takes over from {before}: {text} {seconds} s"
        renewed = w.t
