"""Check the controllers' invariants against every write in a trace.

>>> [str(v) for v in violations(cluster.trace)]                       # doctest: +SKIP
['t=12.4 size: ReplicaSet/web has 4 active pods, maximum 3']

`RULES` describes the invariants. Each one checks a single write against the preceding cluster
state.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.batch import TRACKING_FINALIZER, Job, is_condition_true, is_indexed
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.controllers.deployment.limits import (
    is_rolling_update,
    max_surge,
    min_available,
    wanted,
)
from kcm_lite.controllers.deployment.types import AGENT as DEPLOYMENT
from kcm_lite.controllers.garbagecollector.attempts import NAME as COLLECTOR
from kcm_lite.controllers.job.indexes import completion_index, has_index, parse_indexes
from kcm_lite.controllers.job.pods import has_valid_index
from kcm_lite.controllers.job.policies import match_pod_failure_policy
from kcm_lite.controllers.job.types import AGENT as JOB
from kcm_lite.controllers.job.types import NOTHING
from kcm_lite.controllers.replicaset.types import REPLICA_SET
from kcm_lite.controllers.replication import REPLICATION_CONTROLLER
from kcm_lite.controllers.ttlafterfinished import AGENT as TTL
from kcm_lite.controllers.ttlafterfinished import needs_cleanup
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_terminal
from kcm_lite.sim.checks import clockwork, namespaces, nodes, services, sets
from kcm_lite.sim.checks.agents import CONTROLLERS, KIND_OF
from kcm_lite.sim.checks.world import LAG, Rule, World, apply
from kcm_lite.trace import ApiWrite, Trace

REVISION = "deployment.kubernetes.io/revision"
DESIRED = "deployment.kubernetes.io/desired-replicas"
SECOND = 1.0  # times in objects are whole seconds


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
    world, out = World(), []
    for w in trace.of(ApiWrite):
        if w.code >= 300 or w.old is w.new:
            continue
        for name, (_, rule) in RULES.items():
            for obj, text in rule(world, w):
                subject = f"{obj.KIND}/{obj.metadata.name}"
                out.append(Violation(w.t, name, subject, text))
        apply(world, w)
    return out


# ---- ownership


def _owned(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.verb == "delete" and w.agent in KIND_OF and w.old is not None:
        ref, kind = controller_of(w.old), KIND_OF[w.agent]
        if w.old.metadata.deletion_timestamp is None and (ref is None or ref.kind != kind):
            whose = "nobody" if ref is None else f"{ref.kind}/{ref.name}"
            yield w.old, f"belongs to {whose}, was deleted by {w.agent}"


def _orphaned(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.verb != "delete" or w.agent != COLLECTOR or w.old is None:
        return
    for ref in w.old.metadata.owner_references:
        owner = world.objects.get(ref.uid)
        if owner is None or owner.metadata.namespace not in ("", w.namespace):
            continue  # owner references cannot cross namespaces
        waits = "foregroundDeletion" in owner.metadata.finalizers
        if owner.metadata.deletion_timestamp is None or not waits:
            yield w.old, f"was garbage collected although {ref.kind}/{ref.name} still exists"


def _adopted(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.old is None or w.new is None or w.agent not in CONTROLLERS:
        return
    ref = controller_of(w.new)
    if ref is not None and controller_of(w.old) is None:
        if w.old.metadata.deletion_timestamp is not None:
            yield w.new, f"was adopted by {ref.kind}/{ref.name} while it was being deleted"
        owner = world.objects.get(ref.uid)
        if owner is None or owner.metadata.deletion_timestamp is not None:
            yield w.new, f"was adopted by {ref.kind}/{ref.name}, which is deleted or terminating"


# ---- pod counts


def _size(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.resource != "pods" or w.old is not None or w.agent not in KIND_OF:
        return
    owner = world.owner(w.new)
    if owner is not None and owner.metadata.uid in world.limits:
        uid = owner.metadata.uid
        now, most = world.active(uid) + 1, world.limits[uid].at(w.t)[0]
        if now > most:
            yield owner, f"has {now} active pods, maximum {most}"


def _enough(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    sets = (REPLICA_SET.agent, REPLICATION_CONTROLLER.agent)
    if w.resource != "pods" or w.verb != "delete" or w.agent not in sets:
        return
    owner = world.owner(w.old)
    if owner is not None and isinstance(w.old, Pod) and is_pod_active(w.old):
        uid = owner.metadata.uid
        left, least = world.active(uid) - 1, world.limits[uid].at(w.t)[1]
        if left < least:
            yield owner, f"has {left} active pods left, minimum {least}"


def _sets_of(world: World, d: Deployment) -> list[ReplicaSet]:
    uid = d.metadata.uid
    return [
        obj
        for obj in world.objects.values()
        if isinstance(obj, ReplicaSet)
        and (ref := controller_of(obj)) is not None
        and ref.uid == uid
    ]


def _sizes(world: World, w: ApiWrite) -> tuple[Deployment, ReplicaSet, int, int] | None:
    """Return the Deployment, ReplicaSet, and old and new replicas for a scaling write."""
    d = world.owner(w.new)
    if w.agent != DEPLOYMENT or not isinstance(w.new, ReplicaSet) or not isinstance(d, Deployment):
        return None
    return d, w.new, wanted(w.old) if isinstance(w.old, ReplicaSet) else 0, wanted(w.new)


def _surge(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _sizes(world, w)
    if found is None or found[3] <= found[2]:
        return
    d, _, before, after = found
    most, total = wanted(d) + max_surge(d), sum(map(wanted, _sets_of(world, d))) + after - before
    if total > most:
        yield d, f"has {total} replicas across its ReplicaSets, maximum {most}"


def _floor(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _sizes(world, w)
    if found is None or found[3] >= found[2] or not is_rolling_update(found[0]):
        return
    d, rs, _, after = found
    if w.old is None or w.old.metadata.annotations.get(DESIRED) != str(wanted(d)):
        return  # the Deployment was scaled, so its ReplicaSets scale proportionally
    kept = now = 0
    for other in _sets_of(world, d):
        wait = other.spec.min_ready_seconds
        ages = [w.t - t for t in world.pods.get(other.metadata.uid, {}).values() if t is not None]
        now += sum(age >= wait + LAG for age in ages)  # available even in a stale cache
        available = sum(age >= wait - SECOND for age in ages)  # timestamps are whole seconds
        kept += min(available, after if other.metadata.uid == rs.metadata.uid else wanted(other))
    if kept < min(min_available(d), now):
        yield d, f"keeps {kept} of {now} available pods, minimum {min_available(d)}"


# ---- monotonic fields


def _forward(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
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


def _ends(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if isinstance(w.old, Job) and isinstance(w.new, Job):
        for type in ("Complete", "Failed"):
            if is_condition_true(w.old, type) and not is_condition_true(w.new, type):
                yield w.new, f"is no longer {type}"
        if is_condition_true(w.new, "Complete") and is_condition_true(w.new, "Failed"):
            yield w.new, "is both Complete and Failed"
    if (
        w.agent == TTL
        and w.verb == "delete"
        and not (isinstance(w.old, Job) and needs_cleanup(w.old))
    ):
        assert w.old is not None
        yield w.old, "was deleted although it is unfinished or has no TTL"


def _counts(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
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
        if new.status.succeeded - old.status.succeeded != len(good):
            more = new.status.succeeded - old.status.succeeded
            yield new, f"counts {more} successes, expected {len(good)}"
    world.counted.update(moved)
    for uid, n in Counter((*now.succeeded, *now.failed)).items():
        if n > 1 or uid in world.counted:
            yield new, f"counts a pod twice: {uid}"


def _indexes(job: Job) -> Iterator[int]:
    for first, last in parse_indexes(job.status.completed_indexes, job.spec.completions or 0):
        yield from range(first, last + 1)


def _freed(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old, new = w.old, w.new
    if w.agent != JOB or not isinstance(old, Pod) or not is_pod_terminal(old):
        return
    if TRACKING_FINALIZER not in old.metadata.finalizers or w.verb == "delete":
        return
    if new is not None and TRACKING_FINALIZER in new.metadata.finalizers:
        return
    if w.t - world.ended.get(old.metadata.uid, w.t) <= LAG:
        return  # it was active when the sync began
    job = world.owner(old)
    if not isinstance(job, Job) or job.metadata.deletion_timestamp is not None or _over(job):
        return
    noted = job.status.uncounted_terminated_pods or NOTHING
    if old.metadata.uid in (*noted.succeeded, *noted.failed) or not has_valid_index(old, job):
        return
    if old.status.phase == "Succeeded" and is_indexed(job):
        done = parse_indexes(job.status.completed_indexes, job.spec.completions or 0)
        if has_index(done, completion_index(old)):
            return
    elif not match_pod_failure_policy(job.spec.pod_failure_policy, old).counts:
        return
    yield job, f"released pod {old.metadata.name} ({old.status.phase}) before it was counted"


def _over(job: Job) -> bool:
    return is_condition_true(job, "Complete") or is_condition_true(job, "Failed")


RULES: Mapping[str, tuple[str, Rule]] = {
    "owned": ("a controller deletes only objects owned by the kind it manages", _owned),
    "orphaned": ("an object is never garbage collected while it has a live owner", _orphaned),
    "adopted": ("a terminating object never adopts and is never adopted", _adopted),
    "size": ("no pod is created in excess of replicas or parallelism", _size),
    "enough": ("a ReplicaSet deletes only surplus pods", _enough),
    "surge": ("a Deployment's ReplicaSets never scale up beyond replicas + maxSurge", _surge),
    "floor": (
        "a rolling update never reduces availability below replicas - maxUnavailable",
        _floor,
    ),
    "forward": ("revisions and observed generations never decrease", _forward),
    "ends": ("a finished Job keeps its result, and only finished Jobs are cleaned up", _ends),
    "counts": ("a Job counts each pod in uncountedTerminatedPods exactly once", _counts),
    "freed": ("a finished pod keeps its finalizer until the Job status records it", _freed),
    **clockwork.RULES,
    **namespaces.RULES,
    **sets.RULES,
    **nodes.RULES,
    **services.RULES,
}
"""The description and check function of each invariant, by name."""
