"""Check the controllers' invariants against every write in a trace.

>>> [str(v) for v in violations(cluster.trace)]                       # doctest: +SKIP
['t=12.4 size: ReplicaSet/web has 4 active pods, maximum 3']

`RULES` describes the invariants. Each one checks a single write against the preceding cluster
state.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import (
    FORBID,
    SCHEDULED_AT,
    TRACKING_FINALIZER,
    CronJob,
    Job,
    is_condition_true,
    is_indexed,
    is_job_finished,
)
from kcm_lite.api.core import Namespace, Node, Pod, ResourceQuota
from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.api.services import Endpoints, EndpointSlice, Service
from kcm_lite.controllers.cronjob.types import AGENT as CRON_JOB
from kcm_lite.controllers.daemonset.manage import surge_count
from kcm_lite.controllers.daemonset.placement import target_node
from kcm_lite.controllers.daemonset.types import AGENT as DAEMON_SET
from kcm_lite.controllers.deployment.limits import (
    is_rolling_update,
    max_surge,
    min_available,
    wanted,
)
from kcm_lite.controllers.deployment.types import AGENT as DEPLOYMENT
from kcm_lite.controllers.endpoints import AGENT as ENDPOINTS
from kcm_lite.controllers.garbagecollector.attempts import NAME as COLLECTOR
from kcm_lite.controllers.horizontalpodautoscaler.types import AGENT as AUTOSCALER
from kcm_lite.controllers.job.indexes import completion_index, has_index, parse_indexes
from kcm_lite.controllers.job.pods import has_valid_index
from kcm_lite.controllers.job.policies import match_pod_failure_policy
from kcm_lite.controllers.job.types import AGENT as JOB
from kcm_lite.controllers.job.types import NOTHING
from kcm_lite.controllers.nodelifecycle.types import AGENT as NODE_LIFECYCLE
from kcm_lite.controllers.podgc import AGENT as POD_GC
from kcm_lite.controllers.podgc import OUT_OF_SERVICE
from kcm_lite.controllers.replicaset.types import REPLICA_SET
from kcm_lite.controllers.replication import REPLICATION_CONTROLLER
from kcm_lite.controllers.serviceaccount import AGENT as ACCOUNTS
from kcm_lite.controllers.statefulset.identity import first_ordinal, ordinal, ordinals
from kcm_lite.controllers.statefulset.types import AGENT as STATEFUL_SET
from kcm_lite.controllers.tainteviction import AGENT as TAINT_EVICTION
from kcm_lite.controllers.tainteviction import min_toleration_seconds, no_execute_taints
from kcm_lite.controllers.ttlafterfinished import AGENT as TTL
from kcm_lite.controllers.ttlafterfinished import needs_cleanup
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_terminal
from kcm_lite.sim.checks.state import LAG, ClusterState, Rule, apply_write, is_ready
from kcm_lite.trace import ApiWrite, Trace

KIND_OF = {
    REPLICA_SET.agent: "ReplicaSet",
    REPLICATION_CONTROLLER.agent: "ReplicationController",
    DEPLOYMENT: "Deployment",
    JOB: "Job",
    STATEFUL_SET: "StatefulSet",
    DAEMON_SET: "DaemonSet",
}
"""Maps each controller's user agent to the kind whose dependents it may delete."""

CONTROLLERS = frozenset({*KIND_OF, COLLECTOR, TTL})

REVISION = "deployment.kubernetes.io/revision"
DESIRED = "deployment.kubernetes.io/desired-replicas"
SECOND = 1.0  # times in objects are whole seconds

RULES: dict[str, tuple[str, Rule]] = {}
"""The description and check function of each invariant, by name."""


class Violation(NamedTuple):
    """An invariant violation."""

    t: float
    rule: str
    subject: str  # such as ReplicaSet/web
    text: str

    def __str__(self) -> str:
        return f"t={self.t:g} {self.rule}: {self.subject} {self.text}"


def violations(trace: Trace) -> list[Violation]:
    """Return all invariant violations in chronological order."""
    state, out = ClusterState(), []
    for w in trace.of(ApiWrite):
        if w.code >= 300 or w.old is w.new:
            continue
        for name, (_, rule) in RULES.items():
            for obj, text in rule(state, w):
                subject = f"{obj.KIND}/{obj.metadata.name}"
                out.append(Violation(w.t, name, subject, text))
        apply_write(state, w)
    return out


def _rule(name: str, description: str) -> Callable[[Rule], Rule]:
    """Return a decorator that adds a check to `RULES`."""

    def register(check: Rule) -> Rule:
        RULES[name] = description, check
        return check

    return register


def _objects[O: Object](state: ClusterState, kind: type[O]) -> Iterator[O]:
    return (obj for obj in state.objects.values() if isinstance(obj, kind))


def _find[O: Object](state: ClusterState, kind: type[O], key: str) -> O | None:
    return next((obj for obj in _objects(state, kind) if object_key(obj) == key), None)


def _owned[O: Object](state: ClusterState, kind: type[O], owner: Object) -> list[O]:
    return [obj for obj in _objects(state, kind) if state.owner(obj) is owner]


# ---- ownership


@_rule("owned", "a controller deletes only objects owned by the kind it manages")
def _check_deletion_ownership(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.verb == "delete" and w.agent in KIND_OF and w.old is not None:
        ref, kind = controller_of(w.old), KIND_OF[w.agent]
        if w.old.metadata.deletion_timestamp is None and (ref is None or ref.kind != kind):
            owner = "nobody" if ref is None else f"{ref.kind}/{ref.name}"
            yield w.old, f"belongs to {owner}, was deleted by {w.agent}"


@_rule("orphaned", "an object is never garbage collected while it has a live owner")
def _check_garbage_collection(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.verb != "delete" or w.agent != COLLECTOR or w.old is None:
        return
    for ref in w.old.metadata.owner_references:
        owner = state.objects.get(ref.uid)
        if owner is None or owner.metadata.namespace not in ("", w.namespace):
            continue  # owner references cannot cross namespaces
        waits = "foregroundDeletion" in owner.metadata.finalizers
        if owner.metadata.deletion_timestamp is None or not waits:
            yield w.old, f"was garbage collected although {ref.kind}/{ref.name} still exists"


@_rule("adopted", "a terminating object never adopts and is never adopted")
def _check_adoption(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.old is None or w.new is None or w.agent not in CONTROLLERS:
        return
    ref = controller_of(w.new)
    if ref is not None and controller_of(w.old) is None:
        if w.old.metadata.deletion_timestamp is not None:
            yield w.new, f"was adopted by {ref.kind}/{ref.name} while it was being deleted"
        owner = state.objects.get(ref.uid)
        if owner is None or owner.metadata.deletion_timestamp is not None:
            yield w.new, f"was adopted by {ref.kind}/{ref.name}, which is deleted or terminating"


# ---- pod counts


@_rule("size", "no pod is created in excess of replicas or parallelism")
def _check_max_pods(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.resource != "pods" or w.old is not None or w.agent not in KIND_OF:
        return
    owner = state.owner(w.new)
    if owner is not None and owner.metadata.uid in state.limits:
        uid = owner.metadata.uid
        now, maximum = state.active(uid) + 1, state.limits[uid].at(w.t)[0]
        if now > maximum:
            yield owner, f"has {now} active pods, maximum {maximum}"


@_rule("enough", "a ReplicaSet deletes only surplus pods")
def _check_min_pods(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    sets = (REPLICA_SET.agent, REPLICATION_CONTROLLER.agent)
    if w.resource != "pods" or w.verb != "delete" or w.agent not in sets:
        return
    owner = state.owner(w.old)
    if owner is not None and isinstance(w.old, Pod) and is_pod_active(w.old):
        uid = owner.metadata.uid
        left, minimum = state.active(uid) - 1, state.limits[uid].at(w.t)[1]
        if left < minimum:
            yield owner, f"has {left} active pods left, minimum {minimum}"


def _scaling_write(
    state: ClusterState, w: ApiWrite
) -> tuple[Deployment, ReplicaSet, int, int] | None:
    """Return the Deployment, ReplicaSet, and old and new replicas for a scaling write."""
    d = state.owner(w.new)
    if w.agent != DEPLOYMENT or not isinstance(w.new, ReplicaSet) or not isinstance(d, Deployment):
        return None
    return d, w.new, wanted(w.old) if isinstance(w.old, ReplicaSet) else 0, wanted(w.new)


@_rule("surge", "a Deployment's ReplicaSets never scale up beyond replicas + maxSurge")
def _check_max_surge(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _scaling_write(state, w)
    if found is None or found[3] <= found[2]:
        return
    d, _, before, after = found
    total = sum(map(wanted, _owned(state, ReplicaSet, d))) + after - before
    if total > (maximum := wanted(d) + max_surge(d)):
        yield d, f"has {total} replicas across its ReplicaSets, maximum {maximum}"


@_rule("floor", "a rolling update never reduces availability below replicas - maxUnavailable")
def _check_min_available(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _scaling_write(state, w)
    if found is None or found[3] >= found[2] or not is_rolling_update(found[0]):
        return
    d, rs, _, after = found
    if w.old is None or w.old.metadata.annotations.get(DESIRED) != str(wanted(d)):
        return  # the Deployment was scaled, so its ReplicaSets scale proportionally
    kept = now = 0
    for other in _owned(state, ReplicaSet, d):
        wait = other.spec.min_ready_seconds
        ages = [w.t - t for t in state.pods.get(other.metadata.uid, {}).values() if t is not None]
        now += sum(age >= wait + LAG for age in ages)  # available even in a stale cache
        available = sum(age >= wait - SECOND for age in ages)  # timestamps are whole seconds
        kept += min(available, after if other.metadata.uid == rs.metadata.uid else wanted(other))
    if kept < min(min_available(d), now):
        yield d, f"keeps {kept} of {now} available pods, minimum {min_available(d)}"


# ---- monotonic fields


@_rule("forward", "revisions and observed generations never decrease")
def _check_monotonic(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent not in CONTROLLERS or w.old is None or w.new is None:
        return
    old: Any = w.old
    new: Any = w.new
    before, after = (int(o.metadata.annotations.get(REVISION, 0)) for o in (old, new))
    if after < before:
        yield new, f"goes from revision {before} back to {after}"
    if w.subresource == "status" and hasattr(new.status, "observed_generation"):
        before, after = old.status.observed_generation, new.status.observed_generation
        if after < before:
            yield new, f"has observed generation {before}, then {after}"


@_rule("ends", "a finished Job keeps its result, and only finished Jobs are cleaned up")
def _check_finished_job(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if isinstance(w.old, Job) and isinstance(w.new, Job):
        for type in ("Complete", "Failed"):
            if is_condition_true(w.old, type) and not is_condition_true(w.new, type):
                yield w.new, f"is no longer {type}"
        if is_condition_true(w.new, "Complete") and is_condition_true(w.new, "Failed"):
            yield w.new, "is both Complete and Failed"
    expires = isinstance(w.old, Job) and needs_cleanup(w.old)
    if w.agent == TTL and w.verb == "delete" and w.old is not None and not expires:
        yield w.old, "was deleted although it is unfinished or has no TTL"


@_rule("counts", "a Job counts each pod in uncountedTerminatedPods exactly once")
def _check_job_counts(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old, new = w.old, w.new
    if w.agent != JOB or not isinstance(old, Job) or not isinstance(new, Job):
        return
    was, now = old.status.uncounted_terminated_pods, new.status.uncounted_terminated_pods
    if was is None and now is None:
        return  # legacy tracking without finalizers gives no such guarantee
    was, now = was or NOTHING, now or NOTHING
    moved = [uid for uid in was.failed if uid not in now.failed]
    if new.status.failed - old.status.failed != len(moved):
        yield new, f"counts {new.status.failed - old.status.failed} failures, expected {len(moved)}"
    if is_indexed(new):
        completions = new.spec.completions or 0
        done = parse_indexes(new.status.completed_indexes, completions)
        lost = [i for i in _indexes(old) if i < completions and not has_index(done, i)]
        if lost:
            yield new, f"has lost the completed indexes {lost}"
    else:
        good = [uid for uid in was.succeeded if uid not in now.succeeded]
        moved += good
        if (more := new.status.succeeded - old.status.succeeded) != len(good):
            yield new, f"counts {more} successes, expected {len(good)}"
    state.counted.update(moved)
    for uid, n in Counter((*now.succeeded, *now.failed)).items():
        if n > 1 or uid in state.counted:
            yield new, f"counts a pod twice: {uid}"


def _indexes(job: Job) -> Iterator[int]:
    for first, last in parse_indexes(job.status.completed_indexes, job.spec.completions or 0):
        yield from range(first, last + 1)


@_rule("freed", "a finished pod keeps its finalizer until the Job status records it")
def _check_job_finalizer(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old, new = w.old, w.new
    if w.agent != JOB or not isinstance(old, Pod) or not is_pod_terminal(old):
        return
    if TRACKING_FINALIZER not in old.metadata.finalizers or w.verb == "delete":
        return
    if new is not None and TRACKING_FINALIZER in new.metadata.finalizers:
        return
    if w.t - state.ended.get(old.metadata.uid, w.t) <= LAG:
        return  # it was active when the sync began
    job = state.owner(old)
    if not isinstance(job, Job) or job.metadata.deletion_timestamp or is_job_finished(job):
        return
    uncounted = job.status.uncounted_terminated_pods or NOTHING
    recorded = old.metadata.uid in (*uncounted.succeeded, *uncounted.failed)
    if recorded or not has_valid_index(old, job):
        return
    if old.status.phase == "Succeeded" and is_indexed(job):
        done = parse_indexes(job.status.completed_indexes, job.spec.completions or 0)
        if has_index(done, completion_index(old)):
            return
    elif not match_pod_failure_policy(job.spec.pod_failure_policy, old).counts:
        return
    yield job, f"released pod {old.metadata.name} ({old.status.phase}) before it was counted"


# ---- CronJobs and HorizontalPodAutoscalers


@_rule("once", "a CronJob creates one Job per scheduled time and respects concurrencyPolicy Forbid")
def _check_cron_job_runs(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    owner = state.owner(w.new)
    if w.agent != CRON_JOB or w.old is not None or not isinstance(owner, CronJob):
        return
    assert w.new is not None
    run, others = w.new.metadata.annotations.get(SCHEDULED_AT), _owned(state, Job, owner)
    if run and any(job.metadata.annotations.get(SCHEDULED_AT) == run for job in others):
        yield owner, f"has two Jobs scheduled for {run}"
    # Forbid does not cover Jobs that a user has created from the CronJob.
    scheduled = [job for job in others if SCHEDULED_AT in job.metadata.annotations]
    running = [job.metadata.name for job in scheduled if not is_job_finished(job)]
    if owner.spec.concurrency_policy == FORBID and running:
        yield owner, f"starts a Job while {running[0]} is active, despite concurrencyPolicy Forbid"


@_rule("bounds", "an autoscaler keeps its target between minReplicas and maxReplicas")
def _check_hpa_bounds(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent != AUTOSCALER or w.subresource != "scale" or w.new is None:
        return
    replicas = getattr(w.new.spec, "replicas", 0)  # type: ignore[attr-defined]
    bounds = [
        (hpa.spec.min_replicas or 0, hpa.spec.max_replicas)
        for hpa in _objects(state, HorizontalPodAutoscaler)
        if hpa.metadata.namespace == w.namespace
        if (hpa.spec.scale_target_ref.kind, hpa.spec.scale_target_ref.name) == (w.new.KIND, w.name)
    ]
    if bounds and not any(minimum <= replicas <= maximum for minimum, maximum in bounds):
        minimum, maximum = bounds[0]
        yield w.new, f"is scaled to {replicas} pods, but its HPA allows {minimum} to {maximum}"


# ---- namespaces and ServiceAccounts


@_rule("emptied", "a namespace is removed only when it is empty")
def _check_namespace_empty(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if isinstance(w.old, Namespace) and w.new is None:
        name = w.old.metadata.name
        left = [o for o in state.objects.values() if o.metadata.namespace == name]
        if left:
            yield w.old, f"was removed while it still contained {len(left)} objects"


@_rule("account", "the ServiceAccount controller only creates missing default accounts")
def _check_default_account(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    account = w.old or w.new
    if w.agent == ACCOUNTS and account and (w.old or account.metadata.name != "default"):
        yield account, "was written by a controller that only adds missing default accounts"


# ---- StatefulSets and DaemonSets


def _created[O: Object](
    state: ClusterState, w: ApiWrite, agent: str, kind: type[O]
) -> tuple[Pod, O] | None:
    """Return a newly created pod and its owner, unless the owner's spec has just changed."""
    if w.agent != agent or w.old is not None or not isinstance(w.new, Pod):
        return None
    owner = state.owner(w.new)
    if not isinstance(owner, kind):
        return None
    if w.t - state.changed.get(owner.metadata.uid, -math.inf) <= LAG:
        return None  # the sync may have used the previous spec
    return w.new, owner


def _active_pods(state: ClusterState, owner: Object) -> Iterator[Pod]:
    pods = map(state.objects.get, state.pods.get(owner.metadata.uid, ()))
    return (pod for pod in pods if isinstance(pod, Pod))


@_rule("numbered", "a StatefulSet creates pods only within its ordinal range")
def _check_ordinal_range(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _created(state, w, STATEFUL_SET, StatefulSet)
    if found is None:
        return
    pod, sts = found
    if ordinal(pod) not in ordinals(sts):
        last = first_ordinal(sts) + (sts.spec.replicas or 0) - 1
        yield sts, f"creates {pod.metadata.name}, although its highest ordinal is {last}"


@_rule("in order", "an OrderedReady StatefulSet never skips an ordinal")
def _check_ordinal_order(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _created(state, w, STATEFUL_SET, StatefulSet)
    if found is None:
        return
    pod, sts = found
    if sts.spec.pod_management_policy == "Parallel":
        return
    names = {other.metadata.name for other in _active_pods(state, sts)}
    for number in range(first_ordinal(sts), ordinal(pod)):
        name = f"{sts.metadata.name}-{number}"
        if name not in names and w.t - state.left.get(sts.metadata.uid, -math.inf) > LAG:
            yield sts, f"creates {pod.metadata.name} while there is no {name}"
            return


@_rule("one a node", "a DaemonSet has one active pod per node, or two with surge")
def _check_pods_per_node(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _created(state, w, DAEMON_SET, DaemonSet)
    if found is None:
        return
    pod, ds = found
    node, maximum = target_node(pod), 1 + (surge_count(ds, 1) > 0)
    existing = sum(target_node(other) == node for other in _active_pods(state, ds))
    if existing + 1 > maximum:
        yield ds, f"has {existing + 1} active pods on {node}, maximum {maximum}"


# ---- node health and eviction


@_rule("vouched", "the node controller never declares a node ready")
def _check_node_readiness(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent != NODE_LIFECYCLE or not isinstance(w.new, Node):
        return
    if is_ready(w.new) and not is_ready(w.old):
        yield w.new, "was declared ready without a heartbeat from its kubelet"


@_rule("evicted", "no pod is evicted for taints that it tolerates forever")
def _check_taint_eviction(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent != TAINT_EVICTION or w.verb != "delete" or not isinstance(w.old, Pod):
        return
    taints = no_execute_taints(_find(state, Node, w.old.spec.node_name))
    if taints and min_toleration_seconds(taints, w.old.spec.tolerations) is None:
        yield w.old, f"was evicted from {w.old.spec.node_name}, whose taints it tolerates forever"


@_rule("forced", "a pod is never force-deleted while its node exists and is in service")
def _check_force_deletion(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old = w.old
    if w.agent != POD_GC or not isinstance(old, Pod) or is_pod_terminal(old):
        return
    node = _find(state, Node, old.spec.node_name)
    if old.metadata.deletion_timestamp is not None and not old.spec.node_name:
        return
    if node is not None and not any(t.key == OUT_OF_SERVICE for t in node.spec.taints):
        yield old, f"was force-deleted although its node {old.spec.node_name} exists"


@_rule("noted", "a ready pod is evicted only if its PodDisruptionBudget allows it")
def _check_disruption_budget(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old = w.old
    if w.subresource != "eviction" or not isinstance(old, Pod) or not is_ready(old):
        return
    if old.metadata.deletion_timestamp is not None or old.status.phase != "Running":
        return
    for pdb in _objects(state, PodDisruptionBudget):
        covers = pdb.metadata.namespace == w.namespace and _selects(pdb, old)
        if covers and old.metadata.name not in pdb.status.disrupted_pods:
            yield old, f"was evicted without being recorded in {pdb.metadata.name}"


def _selects(pdb: PodDisruptionBudget, pod: Pod) -> bool:
    try:
        return label_selector_as_selector(pdb.spec.selector).matches(pod.metadata.labels)
    except SelectorError:
        return False


# ---- endpoints and quotas


@_rule("reachable", "a pod receives no traffic before it first becomes ready")
def _check_endpoints(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    new = w.new
    if isinstance(new, EndpointSlice):
        pods = [e.target_ref for e in new.endpoints if e.conditions.ready]
    elif isinstance(new, Endpoints) and w.agent == ENDPOINTS:
        pods = [a.target_ref for subset in new.subsets for a in subset.addresses]
    else:
        return
    for pod in pods:
        if pod is not None and pod.uid not in state.served:
            service = _service(state, new)  # manually managed endpoints may point anywhere
            if not isinstance(service, Service) or service.spec.publish_not_ready_addresses:
                return
            yield service, f"sends traffic to {pod.name}, which has never been ready"


def _service(state: ClusterState, found: EndpointSlice | Endpoints) -> Object | None:
    if isinstance(found, EndpointSlice):
        return state.owner(found)
    return _find(state, Service, object_key(found))


@_rule("within", "no request that exceeds the remaining quota is admitted")
def _check_quota(state: ClusterState, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old, new = w.old, w.new
    if w.agent != "kube-apiserver" or not isinstance(old, ResourceQuota):
        return  # the controller reports actual usage, even above the limit
    assert isinstance(new, ResourceQuota)
    for name, amount in new.status.used.items():
        used, hard = parse_quantity(amount), parse_quantity(new.status.hard[name])
        if used > hard and used > parse_quantity(old.status.used[name]):
            yield new, f"admits {amount} {name}, maximum {new.status.hard[name]}"
