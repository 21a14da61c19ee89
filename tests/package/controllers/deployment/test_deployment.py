"""The Deployment controller: handlers, one sync at a time, and whole runs."""

import itertools
import re
from dataclasses import dataclass, field
from typing import Any, cast

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite.api.apps import Deployment, DeploymentStatus, ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import AlreadyExists, Cause, Conflict, Forbidden, NotFound
from kcm_lite.api.meta import (
    Condition,
    LabelSelector,
    LabelSelectorRequirement,
    ObjectMeta,
    OwnerReference,
    controller_of,
    replace,
)
from kcm_lite.apiserver.transport import Latency
from kcm_lite.client.cache import CONTROLLER_UID_INDEX, Tombstone, index_by_controller_uid
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.context import RELEASE_1_22, Gates
from kcm_lite.controllers.deployment import handlers
from kcm_lite.controllers.deployment.limits import min_available
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED, REVISION, REVISION_HISTORY
from kcm_lite.controllers.deployment.sync import (
    MAX_RETRIES,
    ORPHAN_INDEX,
    index_orphans,
    sync_deployment,
    sync_or_give_up,
)
from kcm_lite.controllers.deployment.types import TODAY, DeploymentController, DeploymentGates
from kcm_lite.reconcile.podutil import POD_CONTROLLER_INDEX, index_by_pod_controller
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.report.deployments import measure
from kcm_lite.trace import ApiWrite, Decision, SyncEnd, Trace
from tests.support.rollout import MANIFEST, START, deployment, replica_set, set_image, template
from tests.support.trials import trials

KEY = "ns/web"
TERMINATING = Forbidden("going", causes=(Cause(reason="NamespaceTerminating"),))
HASH = {"pod-template-hash": "x"}


def owned(rs: ReplicaSet, owner: str = "d", kind: str = "Deployment", **meta: Any) -> ReplicaSet:
    """A set of a Deployment, or of nobody if ``owner`` is empty."""
    ref = OwnerReference(kind=kind, name="web", uid=owner, controller=True)
    changes = {"namespace": "ns", "labels": {"app": "web"}, "resource_version": "5", **meta}
    changes["owner_references"] = (ref,) if owner else ()
    return replace(rs, metadata=replace(rs.metadata, **changes))


def of_image(rs: ReplicaSet, image: str) -> ReplicaSet:
    return replace(rs, spec=replace(rs.spec, template=template(image)))


def pod_of(rs: ReplicaSet, name: str = "p", phase: str = "Running") -> Pod:
    ref = OwnerReference(
        kind="ReplicaSet", name=rs.metadata.name, uid=rs.metadata.uid, controller=True
    )
    meta = ObjectMeta(name=name, namespace="ns", uid=name, owner_references=(ref,))
    pod = Pod(metadata=meta)
    return replace(pod, status=replace(pod.status, phase=phase))


@dataclass
class World:
    """A controller over caches filled by hand; its writes are noted, and fail as told.

    ``fails`` maps a verb to the errors of its next calls; None lets a call pass.
    """

    gates: DeploymentGates = TODAY
    calls: list[str] = field(default_factory=list)
    statuses: list[DeploymentStatus] = field(default_factory=list)
    events: list[str] = field(default_factory=list)
    fails: dict[str, list[Exception | None]] = field(default_factory=dict)
    live: Any = None

    def __post_init__(self) -> None:
        self.clock, self.trace = VirtualClock(START), Trace()
        self.deployments, self.sets = Cache(Deployment), Cache(ReplicaSet)
        self.pods = Cache(Pod)
        self.sets.add_indexers(
            {CONTROLLER_UID_INDEX: index_by_controller_uid, ORPHAN_INDEX: index_orphans}
        )
        self.pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
        self.queue: RateLimitingQueue[str] = RateLimitingQueue("q", clock=self.clock)
        self.dc = DeploymentController(
            client=cast(Client, self),
            recorder=cast(EventRecorder, self),
            deployments=self.deployments,
            sets=self.sets,
            pods=self.pods,
            queue=self.queue,
            clock=self.clock,
            gates=self.gates,
            trace=self.trace,
        )

    def _call(self, verb: str, obj: Any, what: str = "") -> Any:
        name = obj if isinstance(obj, str) else obj.metadata.name
        self.calls.append(f"{verb} {name}{what}")
        errors = self.fails.get(verb, [])
        if errors and (error := errors.pop(0)) is not None:
            raise error
        return obj

    def event(self, obj: Any, type: str, reason: str, message: str) -> None:
        self.events.append(f"{type} {reason} {message}")

    async def create(self, rs: ReplicaSet) -> ReplicaSet:
        return cast(ReplicaSet, self._call("create", rs, f" {rs.spec.replicas}"))

    async def update(self, obj: Any) -> Any:
        size = f" {obj.spec.replicas}" if isinstance(obj, ReplicaSet) else ""
        return self._call("update", obj, size)

    async def update_status(self, d: Deployment) -> Deployment:
        self.statuses.append(d.status)
        return cast(Deployment, self._call("status", d))

    async def patch(self, kind: type, namespace: str, name: str, *rest: Any, **more: Any) -> None:
        self._call("patch", name)

    async def delete(self, kind: type, namespace: str, name: str) -> None:
        self._call("delete", name)

    async def get(self, kind: type, namespace: str, name: str) -> Any:
        self._call("get", name)
        return self.live or self.deployments.indexer.get(f"{namespace}/{name}")

    def have(self, *objects: Any) -> World:
        for obj in objects:
            caches: dict[type, Cache[Any]] = {
                Deployment: self.deployments,
                ReplicaSet: self.sets,
                Pod: self.pods,
            }
            caches[type(obj)].indexer.add(obj)
        return self

    def queued(self) -> list[str]:
        """Take everything off the queue."""
        found = []
        while len(self.queue):
            found.append(key := self.queue.get_nowait())
            self.queue.done(key)
        return found

    def sync(self, key: str = KEY) -> None:
        self.clock.run(sync_deployment(self.dc, key))

    def decisions(self, what: str) -> list[str]:
        return [d.reason for d in self.trace.of(Decision, what=what)]

    def condition(self, type: str) -> Condition | None:
        found = [c for c in self.statuses[-1].conditions if c.type == type]
        return found[0] if found else None


def world(*objects: Any, **options: Any) -> World:
    return World(**options).have(*objects)


# --- what happens in the cluster -> which Deployment is looked at


def test_every_news_of_a_deployment_queues_it() -> None:
    w, d = world(), deployment()
    handlers.add_deployment(w.dc, d, True)
    assert w.queued() == [KEY]
    handlers.update_deployment(w.dc, d, d)
    assert w.queued() == [KEY]
    handlers.delete_deployment(w.dc, Tombstone(KEY, d))
    assert w.queued() == [KEY]


@pytest.mark.parametrize("wrap", [lambda obj: obj, lambda obj: Tombstone("ns/web-1", obj)])
def test_news_of_a_set_queues_its_deployment(wrap: Any) -> None:
    w, rs = world(deployment()), owned(replica_set(1, age=1))
    handlers.add_replica_set(w.dc, rs)
    assert w.queued() == [KEY]
    handlers.update_replica_set(w.dc, rs, owned(rs, resource_version="6"))
    assert w.queued() == [KEY]
    handlers.delete_replica_set(w.dc, wrap(rs))
    assert w.queued() == [KEY]
    handlers.add_replica_set(w.dc, owned(rs, deletion_timestamp=START))
    assert w.queued() == [KEY]


@pytest.mark.parametrize(
    "stranger",
    [
        owned(replica_set(1), owner="another"),  # a Deployment that had this name before
        owned(replica_set(1), kind="Widget"),
    ],
)
def test_a_set_of_somebody_else_wakes_nobody(stranger: ReplicaSet) -> None:
    w = world(deployment())
    handlers.add_replica_set(w.dc, stranger)
    newer = replace(stranger, metadata=replace(stranger.metadata, resource_version="6"))
    handlers.update_replica_set(w.dc, stranger, newer)
    handlers.delete_replica_set(w.dc, stranger)
    assert w.queued() == []


def other(name: str, **labels: str) -> Deployment:
    d = deployment()
    meta = replace(d.metadata, name=name, uid=name)
    return replace(
        d, metadata=meta, spec=replace(d.spec, selector=LabelSelector(match_labels=labels))
    )


def test_an_orphan_wakes_whoever_would_take_it() -> None:
    broken = LabelSelector(match_expressions=(LabelSelectorRequirement(key="a", operator="Is"),))
    bad = replace(other("bad"), spec=replace(other("bad").spec, selector=broken))
    w = world(deployment(), other("twin", app="web"), other("db", app="db"), other("all"), bad)
    orphan = owned(replica_set(1), "")
    handlers.add_replica_set(w.dc, orphan)
    assert w.queued() == [KEY, "ns/twin"]
    handlers.update_replica_set(w.dc, orphan, owned(orphan, "", resource_version="6"))
    assert w.queued() == []  # neither labels nor owner have changed
    relabelled = owned(orphan, "", resource_version="6", labels={"app": "db"})
    handlers.update_replica_set(w.dc, orphan, relabelled)
    assert w.queued() == ["ns/db"]
    handlers.add_replica_set(w.dc, owned(orphan, "", labels={}))
    handlers.delete_replica_set(w.dc, orphan)
    assert w.queued() == []


def test_a_set_that_changes_hands_wakes_both() -> None:
    w = world(deployment(), other("twin", app="web"))
    rs = owned(replica_set(1))
    ref = OwnerReference(kind="Deployment", name="twin", uid="twin", controller=True)
    moved = replace(
        rs, metadata=replace(rs.metadata, owner_references=(ref,), resource_version="6")
    )
    handlers.update_replica_set(w.dc, rs, moved)
    assert w.queued() == [KEY, "ns/twin"]
    handlers.update_replica_set(w.dc, rs, owned(rs, "", resource_version="6"))  # released
    assert w.queued() == [KEY, "ns/twin"]


def test_a_reminder_of_a_set_wakes_nobody() -> None:
    w, rs = world(deployment()), owned(replica_set(1))
    handlers.update_replica_set(w.dc, rs, owned(rs, labels={}))
    assert w.queued() == []


def test_only_the_last_pod_of_a_deployment_that_recreates_wakes_it() -> None:
    rs, twin = owned(replica_set(1, age=1)), owned(replica_set(0, age=9))
    first, last = pod_of(rs), pod_of(twin, "q", "Failed")
    w = world(deployment(kind="Recreate"), rs, twin, last)
    handlers.delete_pod(w.dc, first)
    assert w.queued() == []  # an ended pod is a pod, too
    w.pods.indexer.delete(last)
    handlers.delete_pod(w.dc, Tombstone("ns/q", last))
    assert w.queued() == [KEY]
    w.have(deployment())
    handlers.delete_pod(w.dc, first)
    assert w.queued() == []  # a rolling one does not wait for pods


def test_pods_that_belong_to_no_deployment_wake_nobody() -> None:
    w = world(deployment(kind="Recreate"), owned(replica_set(1), ""), owned(replica_set(1, age=3)))
    bare = Pod(metadata=ObjectMeta(name="p", namespace="ns"))
    stale = pod_of(replica_set(1, age=3, name=""))
    stale = replace(
        stale,
        metadata=replace(
            stale.metadata,
            owner_references=(replace(stale.metadata.owner_references[0], uid="old"),),
        ),
    )
    for pod in (bare, stale, pod_of(replica_set(1)), pod_of(replica_set(1, age=77))):
        handlers.delete_pod(w.dc, pod)
    assert w.queued() == []


# --- one sync


def test_a_deployment_that_is_gone_needs_nothing() -> None:
    w = world()
    w.sync()
    assert w.calls == []


def test_the_first_sync_makes_the_set_and_notes_it_in_the_status_twice() -> None:
    """The second write of the status comes from the version that was read: a conflict, there."""
    w = world(deployment(3))
    w.sync()
    name = w.calls[0].split()[1]
    assert w.calls == [f"create {name} 3", "status web", "status web"]
    assert w.events == [f"Normal ScalingReplicaSet Scaled up replica set {name} from 0 to 3"]
    assert [c.reason for c in w.statuses[0].conditions] == []  # no deadline: nothing to note


def with_deadline(d: Deployment, seconds: int = 600) -> Deployment:
    return replace(d, spec=replace(d.spec, progress_deadline_seconds=seconds))


def test_a_set_that_cannot_be_made_is_a_condition_and_an_event() -> None:
    w = world(with_deadline(deployment(3)), fails={"create": [Forbidden("no room")]})
    with pytest.raises(Forbidden, match="no room"):
        w.sync()
    found = w.condition("Progressing")
    assert found is not None
    assert (found.status, found.reason) == ("False", "ReplicaSetCreateError")
    assert found.message.endswith('": no room')
    assert w.events == [f"Warning ReplicaSetCreateError {found.message}"]


def test_a_failure_is_told_even_if_the_status_cannot_be_written() -> None:
    fails: dict[str, list[Exception | None]]
    fails = {"create": [Forbidden("no room")], "status": [Conflict("stale")]}
    w = world(with_deadline(deployment(3)), fails=fails)
    with pytest.raises(Forbidden):
        w.sync()
    assert len(w.events) == 1


def test_in_a_namespace_that_is_going_nobody_is_told() -> None:
    w = world(with_deadline(deployment(3)), fails={"create": [TERMINATING]})
    with pytest.raises(Forbidden):
        w.sync()
    assert (w.events, w.statuses) == ([], [])
    w.fails = {"create": [TERMINATING]}
    w.clock.run(sync_or_give_up(w.dc, KEY))  # forgotten, not retried


def taken(w: World, mine: bool, image: str = "app:1") -> ReplicaSet:
    """A set that has the name of the next one and is not among the Deployment's when it looks."""
    w.sync()
    name = w.calls[0].split()[1]
    rs = owned(of_image(replica_set(3, name=name), image), "d" if mine else "")
    w.calls.clear()
    w.statuses.clear()
    w.events.clear()
    w.fails = {"create": [AlreadyExists("taken")]}
    return replace(rs, metadata=replace(rs.metadata, labels={"else": "where"}))


def test_a_name_that_another_set_has_counts_as_a_collision() -> None:
    w = world(with_deadline(deployment(3)))
    w.have(taken(w, mine=False))
    with pytest.raises(AlreadyExists, match="taken"):
        w.sync()
    assert [s.collision_count for s in w.statuses] == [1]
    assert w.events == []


def test_a_set_of_ours_that_the_index_does_not_have_yet_is_taken_as_it_is() -> None:
    """The create of an earlier sync went through, but its answer or its watch event did not."""
    w = world(with_deadline(deployment(3)))
    rs = taken(w, mine=True)
    w.sets.indexer.items["ns/" + rs.metadata.name] = rs  # known by name, not by owner
    w.sync()
    assert w.calls == [f"create {rs.metadata.name} 3", "status web", "status web"]
    assert w.events == []
    assert w.statuses[0].conditions == ()  # it is not new: nothing to note


def test_a_set_that_the_cache_does_not_have_is_waited_for() -> None:
    w = world(with_deadline(deployment(3)))
    taken(w, mine=True)
    with pytest.raises(NotFound, match="not found"):
        w.sync()
    assert w.statuses == []


SECOND: dict[str, Any] = {
    "annotations": {REVISION: "2"}
}  # of a Deployment whose status knows its new set


def test_a_refused_step_up_fails_the_sync_a_refused_step_down_does_not() -> None:
    new = owned(replica_set(1, age=1, revision="2"))
    old = owned(of_image(replica_set(10, 10, age=9, revision="1"), "app:0"))
    w = world(deployment(10, **SECOND), new, old, fails={"update": [Conflict("stale")]})
    with pytest.raises(Conflict):
        w.sync()
    assert w.calls == ["update web-1 3"]
    old = owned(of_image(replica_set(9, 9, age=9, revision="1"), "app:0"))
    w = world(deployment(10, 0, 2, **SECOND), new, old, fails={"update": [Conflict("stale")]})
    w.sync()
    assert w.calls == ["update web-9 8", "status web"]


def test_up_before_down_and_one_direction_a_sync() -> None:
    new = owned(replica_set(1, 1, age=1, revision="2"))
    old = owned(of_image(replica_set(10, 10, age=9, revision="1"), "app:0"))
    w = world(deployment(10), new, old)
    w.sync()
    assert [c for c in w.calls if c.startswith("update")] == ["update web-1 3"]
    w = world(deployment(10), owned(replica_set(3, 3, age=1, revision="2")), old)
    w.sync()
    assert [c for c in w.calls if c.startswith("update")] == ["update web-9 5"]
    assert w.decisions("scale") == ["from 10 to 5: 5 available above the minimum of 8"]


def test_another_number_of_replicas_is_no_rollout() -> None:
    """The set remembers 10; its share grows, though the old set could go down."""
    known = {"desired_replicas": "10", "max_replicas": "13"}
    new = owned(replica_set(5, 0, age=1, revision="2", **known))
    old = owned(of_image(replica_set(8, 8, age=9, revision="1", **known), "app:0"))
    w = world(deployment(20, 3, 2, **SECOND), new, old)
    w.sync()
    assert w.calls == ["update web-9 14", "update web-1 9", "status web"]


def test_recreate_takes_all_waits_and_makes() -> None:
    d = deployment(3, kind="Recreate")
    old = owned(of_image(replica_set(3, age=9, revision="1"), "app:0"))
    w = world(d, old)
    w.sync()
    assert w.calls[0] == "update web-9 0"
    assert [c.split()[0] for c in w.calls] == ["update", "status"]
    empty = owned(of_image(replica_set(0, age=9, revision="1"), "app:0"))
    w = world(d, empty, pod_of(empty))
    w.sync()
    assert w.calls == ["status web"]  # the pod is still there
    for phase in ("Failed", "Succeeded"):
        w = world(d, empty, pod_of(empty, phase=phase))
        w.sync()
        assert w.calls[0].startswith("create web-")
    counting = replace(empty, status=replace(empty.status, replicas=1))
    w = world(d, counting)
    w.sync()
    assert w.calls == ["status web"]  # the set still counts a pod


def test_only_the_status_of_a_deployment_that_is_being_deleted() -> None:
    w = world(deployment(3, deletion_timestamp=START))
    w.sync()
    assert w.calls == ["status web"]
    assert w.statuses[0].observed_generation == 1


def test_an_empty_selector_is_told_once_and_never_served() -> None:
    d = deployment(3)
    d = replace(d, spec=replace(d.spec, selector=LabelSelector()))
    w = world(d, owned(replica_set(1), ""), fails={"status": [Conflict("stale")]})
    w.sync()
    assert w.calls == ["status web"]
    assert w.events == [
        "Warning SelectingAll This deployment is selecting all pods. "
        "A non-empty selector is required."
    ]
    w = world(replace(d, status=DeploymentStatus(observed_generation=1)))
    w.sync()
    assert w.calls == []


def test_what_validation_keeps_away_is_an_error() -> None:
    broken = LabelSelector(match_expressions=(LabelSelectorRequirement(key="a", operator="Is"),))
    d = deployment(3)
    w = world(replace(d, spec=replace(d.spec, selector=broken)))
    with pytest.raises(ValueError, match=r'deployment ns/web has invalid label selector: "Is"'):
        w.sync()
    with pytest.raises(ValueError, match="unexpected deployment strategy type: Bogus"):
        world(deployment(3, kind="Bogus"), owned(replica_set(3, revision="1"))).sync()


def test_adoption_asks_the_server_first() -> None:
    orphan = owned(replica_set(2, age=1), "", labels={"app": "web", **HASH})
    w = world(deployment(3), orphan)
    w.sync()
    assert w.calls[:2] == ["get web", "patch web-1"]
    assert w.decisions("adopt") == ["by the selector app=web"]
    w = world(deployment(3), orphan, live=deployment(3, deletion_timestamp=START))
    with pytest.raises(Exception, match="can't adopt ReplicaSet ns/web-1"):
        w.sync()
    assert w.calls == ["get web"]


def test_a_set_whose_labels_no_longer_match_is_released() -> None:
    w = world(deployment(3), owned(replica_set(2, age=1, revision="1"), labels={"app": "x"}))
    w.sync()
    assert w.calls[0] == "patch web-1"
    assert w.calls[1].startswith("create web-")


# --- conditions and deadlines


def progressing(reason: str, status: str = "True") -> Condition:
    return Condition(
        type="Progressing", status=status, reason=reason, last_update_time=START,
        last_transition_time=START,
    )  # fmt: skip


def stuck(*conditions: Condition, deadline: int = 10) -> World:
    """A rollout of three whose one new pod does not get available; its status says so already."""
    new = owned(replica_set(1, 0, age=1, revision="2"))
    new = replace(
        new,
        status=replace(new.status, replicas=1, observed_generation=1, terminating_replicas=0),
    )
    old = owned(of_image(replica_set(3, 3, age=9, revision="1"), "app:0"))
    old = replace(old, status=replace(old.status, replicas=3, ready_replicas=3))
    available = Condition(
        type="Available", status="True", reason="MinimumReplicasAvailable",
        message="Deployment has minimum availability.", last_update_time=START,
        last_transition_time=START,
    )  # fmt: skip
    d = with_deadline(deployment(3, annotations={REVISION: "2"}), deadline)
    status = DeploymentStatus(
        observed_generation=1, replicas=4, updated_replicas=1, ready_replicas=3,
        available_replicas=3, unavailable_replicas=1, terminating_replicas=0,
        conditions=(*conditions, available),
    )  # fmt: skip
    return world(replace(d, status=status), new, old)


def test_a_rollout_that_stands_still_is_looked_at_again_after_the_deadline() -> None:
    w = stuck(progressing("ReplicaSetUpdated"))
    w.sync()
    assert w.calls == []
    assert w.decisions("requeue") == ["no progress: the progress deadline expires in 10 s"]
    w.clock.run_for(10.9)
    assert w.queued() == []
    w.clock.run_for(0.1)
    assert w.queued() == [KEY]
    w.sync()
    found = w.condition("Progressing")
    assert found is not None
    assert (found.status, found.reason) == ("False", "ProgressDeadlineExceeded")
    assert found.message == 'ReplicaSet "web-1" has timed out progressing.'


def test_within_the_last_second_the_look_comes_at_once() -> None:
    w = stuck(progressing("ReplicaSetUpdated"))
    w.clock.run_for(9.5)
    w.sync()
    assert w.queue.num_requeues(KEY) == 1
    w.clock.run_for(0.006)
    assert w.queued() == [KEY]


@pytest.mark.parametrize("reason", ["ProgressDeadlineExceeded", "NewReplicaSetAvailable"])
def test_what_has_timed_out_or_was_done_is_not_timed(reason: str) -> None:
    status = "False" if reason[0] == "P" else "True"
    w = stuck(progressing(reason, status))
    w.clock.run_for(100)
    w.sync()
    assert w.calls == []
    w.clock.run_for(59)
    assert w.queued() == []
    w.clock.run_for(1000)
    assert w.queued() == ([KEY] if reason[0] == "N" else [])


def test_without_a_deadline_there_is_no_progress_to_tell() -> None:
    w = stuck(progressing("ReplicaSetUpdated"), deadline=2**31 - 1)
    w.sync()
    assert w.condition("Progressing") is None
    w.clock.run_for(10_000)
    assert w.queued() == []


def test_an_old_deployment_without_the_condition_gets_one() -> None:
    w = stuck()
    w.sync()
    found = w.condition("Progressing")
    assert found is not None and found.reason == "FoundNewReplicaSet"
    assert found.message == 'Found new replica set "web-1"'


def test_pausing_and_resuming_are_noted_unless_the_deadline_has_passed() -> None:
    w = stuck(progressing("ReplicaSetUpdated"))
    d = w.deployments.indexer.items[KEY]
    w.have(replace(d, spec=replace(d.spec, paused=True)))
    w.sync()
    found = w.condition("Progressing")
    assert found is not None
    assert (found.status, found.reason, found.message) == (
        "Unknown", "DeploymentPaused", "Deployment is paused",
    )  # fmt: skip
    w.have(replace(d, status=w.statuses[-1]))
    w.statuses.clear()
    w.sync()
    found = w.condition("Progressing")
    assert found is not None
    assert (found.status, found.reason) == ("Unknown", "DeploymentResumed")
    w = stuck(progressing("ProgressDeadlineExceeded", "False"))
    d = w.deployments.indexer.items[KEY]
    w.have(replace(d, spec=replace(d.spec, paused=True)))
    w.sync()
    assert w.statuses == []


def test_the_failure_of_the_new_set_comes_first_and_goes_when_it_is_gone() -> None:
    w = stuck(progressing("ReplicaSetUpdated"))
    for name, text in (("web-9", "old trouble"), ("web-1", "new trouble")):
        rs = w.sets.indexer.items[f"ns/{name}"]
        failure = Condition(type="ReplicaFailure", status="True", reason="F", message=text)
        w.have(replace(rs, status=replace(rs.status, conditions=(failure,))))
        w.sync()
        found = w.condition("ReplicaFailure")
        assert found is not None and found.message == text
    d = w.deployments.indexer.items[KEY]
    w.have(replace(d, status=w.statuses[-1]))
    for name in ("web-9", "web-1"):
        rs = w.sets.indexer.items[f"ns/{name}"]
        w.have(replace(rs, status=replace(rs.status, conditions=())))
    w.sync()
    assert w.condition("ReplicaFailure") is None


def test_terminating_pods_are_unknown_if_one_set_does_not_say() -> None:
    w = stuck(progressing("ReplicaSetUpdated"))
    w.sync()
    assert w.statuses == []  # 0: one never synced, one says nothing and is not asked
    rs = w.sets.indexer.items["ns/web-9"]
    w.have(replace(rs, status=replace(rs.status, observed_generation=1)))
    w.sync()
    assert w.statuses[-1].terminating_replicas is None


# --- giving up


def test_after_fifteen_retries_a_key_is_dropped() -> None:
    w = world(deployment(3))
    for _ in range(MAX_RETRIES):
        w.fails = {"create": [Forbidden("no")]}
        with pytest.raises(Forbidden):
            w.clock.run(sync_or_give_up(w.dc, KEY))
        w.queue.add_rate_limited(KEY)
    w.fails = {"create": [Forbidden("no")]}
    w.clock.run(sync_or_give_up(w.dc, KEY))
    assert w.decisions("give up") == ["failed 16 times in a row: no"]


def test_a_bug_is_never_swallowed() -> None:
    w = world(deployment(3))
    for _ in range(MAX_RETRIES + 5):
        w.queue.add_rate_limited(KEY)
    w.fails = {"create": [ZeroDivisionError("bug")]}
    with pytest.raises(ZeroDivisionError):
        w.clock.run(sync_or_give_up(w.dc, KEY))


def test_a_deployment_that_went_while_it_failed_is_dropped_silently() -> None:
    w = world(deployment(3), fails={"create": [Forbidden("no")]})
    for _ in range(MAX_RETRIES):
        w.queue.add_rate_limited(KEY)

    async def fail_late(rs: ReplicaSet) -> ReplicaSet:
        w.deployments.indexer.delete(deployment(3))
        raise Forbidden("no")

    w.create = fail_late  # type: ignore[method-assign]
    w.clock.run(sync_or_give_up(w.dc, KEY))
    assert w.decisions("give up") == []


# --- whole runs


QUICK = {"startAfter": 0.2, "readyAfter": 0.2, "terminationGrace": 0.2}
BAD = {**QUICK, "overrides": [{"match": {"image": "app:bad"}, "neverReady": True}]}


def running(replicas: int = 3, profile: Any = BAD, **options: Any) -> Cluster:
    """A cluster with a Deployment that is complete."""
    cluster = Cluster(qps=0, profile=profile, **options)
    cluster.apply(MANIFEST % replicas)
    cluster.run_for(5)
    return cluster


def patch(cluster: Cluster, **spec: Any) -> None:
    cluster.patch("deploy/web", {"spec": spec})


def sets_of(cluster: Cluster) -> dict[str, ReplicaSet]:
    """The replica sets by the image of their template."""
    return {rs.spec.template.spec.containers[0].image: rs for rs in cluster.objects(ReplicaSet)}


def sizes_of(cluster: Cluster) -> dict[str, int | None]:
    return {image: rs.spec.replicas for image, rs in sets_of(cluster).items()}


def reason(cluster: Cluster, type: str = "Progressing") -> tuple[str, str] | None:
    status = cluster.object("deploy/web").status
    return next(((c.status, c.reason) for c in status.conditions if c.type == type), None)


def messages(cluster: Cluster, resource: str = "events") -> list[str]:
    return [w.new.message for w in cluster.trace.of(ApiWrite, resource=resource, verb="create")]  # type: ignore[union-attr]


def test_a_rollout_ends_complete_and_keeps_the_old_set_empty() -> None:
    cluster = running()
    set_image(cluster, "app:2", 10)
    assert sizes_of(cluster) == {"app:1": 0, "app:2": 3}
    status = cluster.object("deploy/web").status
    assert (status.replicas, status.updated_replicas, status.available_replicas) == (3, 3, 3)
    assert reason(cluster) == ("True", "NewReplicaSetAvailable")
    assert str(cluster.get("deploy")).splitlines()[1].split()[:4] == ["web", "3/3", "3", "3"]


def test_a_change_in_the_middle_rolls_over() -> None:
    cluster = running(6)
    set_image(cluster, "app:bad", 5)
    assert sizes_of(cluster) == {"app:1": 5, "app:bad": 3}
    set_image(cluster, "app:3", 10)
    assert sizes_of(cluster) == {"app:1": 0, "app:bad": 0, "app:3": 6}


def test_undo_by_annotation_brings_the_old_set_back_with_a_new_number() -> None:
    cluster = running(2)
    set_image(cluster, "app:2", 8)
    rollback = {"deprecated.deployment.rollback.to": "1"}
    cluster.patch("deploy/web", {"metadata": {"annotations": rollback}})
    cluster.run_for(8)
    assert sizes_of(cluster) == {"app:1": 2, "app:2": 0}
    annotations = sets_of(cluster)["app:1"].metadata.annotations
    assert (annotations[REVISION], annotations[REVISION_HISTORY]) == ("3", "1")
    d = cluster.object("deploy/web")
    assert d.metadata.annotations.keys() == {REVISION, LAST_APPLIED}
    assert d.metadata.annotations[REVISION] == "3"
    assert 'Rolled back deployment "web" to revision 1' in messages(cluster)


@pytest.mark.parametrize(
    ("wish", "event"),
    [
        ("9", "Unable to find the revision to rollback to."),
        ("0", "Unable to find last revision."),
        ("1", 'The rollback revision contains the same template as current deployment "web"'),
    ],
)
def test_a_rollback_that_is_not_possible_is_told_and_dropped(wish: str, event: str) -> None:
    cluster = running(1)
    rollback = {"deprecated.deployment.rollback.to": wish}
    cluster.patch("deploy/web", {"metadata": {"annotations": rollback}})
    cluster.run_for(5)
    assert event in messages(cluster)
    annotations = cluster.object("deploy/web").metadata.annotations
    assert annotations.keys() == {REVISION, LAST_APPLIED}
    assert annotations[REVISION] == "1"
    assert sizes_of(cluster) == {"app:1": 1}


def test_undo_without_a_number_goes_to_the_one_before() -> None:
    cluster = running(1)
    for image in ("app:2", "app:3"):
        set_image(cluster, image, 6)
    rollback = {"deprecated.deployment.rollback.to": "0"}
    cluster.patch("deploy/web", {"metadata": {"annotations": rollback}})
    cluster.run_for(6)
    assert sizes_of(cluster) == {"app:1": 0, "app:2": 1, "app:3": 0}


def test_a_paused_deployment_scales_and_makes_no_set_until_it_goes_on() -> None:
    cluster = running()
    patch(cluster, paused=True)
    cluster.run_for(1)
    assert reason(cluster) == ("Unknown", "DeploymentPaused")
    set_image(cluster, "app:2", 2)
    cluster.scale("deploy/web", 5)
    cluster.run_for(3)
    assert sizes_of(cluster) == {"app:1": 5}
    patch(cluster, paused=False)
    cluster.run_for(0.1)
    assert ("Unknown", "DeploymentResumed") in {
        (c.status, c.reason)
        for w in cluster.trace.of(ApiWrite, resource="deployments", subresource="status")
        if w.code < 300
        for c in w.new.status.conditions  # type: ignore[union-attr]
    }
    cluster.run_for(10)
    assert sizes_of(cluster) == {"app:1": 0, "app:2": 5}


def test_a_paused_rollout_stands_still_and_the_deadline_does_not_pass() -> None:
    cluster = running(6)
    patch(cluster, progressDeadlineSeconds=5)
    set_image(cluster, "app:2", 0.3)
    patch(cluster, paused=True)
    cluster.run_for(60)
    before = sizes_of(cluster)
    assert 0 < (before["app:2"] or 0) < 6
    assert reason(cluster) == ("Unknown", "DeploymentPaused")
    patch(cluster, paused=False)
    cluster.run_for(10)
    assert sizes_of(cluster) == {"app:1": 0, "app:2": 6}


def test_history_is_cut_to_the_limit_and_zero_keeps_nothing() -> None:
    cluster = running(1)
    patch(cluster, revisionHistoryLimit=2)
    for image in ("app:2", "app:3", "app:4", "app:5"):
        set_image(cluster, image, 5)
    assert set(sizes_of(cluster)) == {"app:3", "app:4", "app:5"}
    patch(cluster, revisionHistoryLimit=0)
    cluster.run_for(3)
    assert set(sizes_of(cluster)) == {"app:5"}


def test_an_annotation_of_the_deployment_goes_to_its_set_and_raises_the_generation() -> None:
    cluster = running(1)
    cluster.patch("deploy/web", {"metadata": {"annotations": {"team": "blue"}}})
    cluster.run_for(2)
    assert sets_of(cluster)["app:1"].metadata.annotations["team"] == "blue"
    d = cluster.object("deploy/web")
    assert (d.metadata.generation, d.status.observed_generation) == (2, 2)


def test_min_ready_seconds_go_to_the_set() -> None:
    cluster = running(1)
    patch(cluster, minReadySeconds=3)
    cluster.run_for(5)
    assert sets_of(cluster)["app:1"].spec.min_ready_seconds == 3


def test_nobody_takes_the_sets_of_another() -> None:
    cluster = running(2)
    cluster.apply(MANIFEST.replace("name: web}", "name: twin}", 1) % 3)
    cluster.run_for(5)
    owners = sorted(ref.name for rs in cluster.objects(ReplicaSet) if (ref := controller_of(rs)))
    assert owners == ["twin", "web"]
    cluster.delete("deploy/web")
    cluster.run_for(5)
    assert len(cluster.objects(Pod)) == 3


def test_a_deployment_at_rest_is_synced_no_more() -> None:
    cluster = running()
    set_image(cluster, "app:2", 20)
    before = len(list(cluster.trace.of(SyncEnd)))
    cluster.run_for(3600)
    ends = list(cluster.trace.of(SyncEnd))
    assert len(ends) - before <= 1  # the look after the deadline, planned in the middle


def test_two_runs_are_alike() -> None:
    def run() -> list[str]:
        cluster = running(6)
        set_image(cluster, "app:bad", 3)
        set_image(cluster, "app:2", 8)
        return [repr(record) for record in cluster.trace.records]

    assert run() == run()


def test_in_1_22_events_tell_less_and_terminating_pods_are_not_counted() -> None:
    cluster = running(3, gates=RELEASE_1_22)
    set_image(cluster, "app:2", 10)
    told = [m for m in messages(cluster) if m.startswith("Scaled")]
    assert told and all(" from " not in message for message in told)
    assert cluster.object("deploy/web").status.terminating_replicas is None
    today = running(3, gates=Gates())
    assert today.object("deploy/web").status.terminating_replicas == 0


def test_explain_tells_why_a_set_was_scaled() -> None:
    cluster = running(4)
    set_image(cluster, "app:2", 10)
    text = str(cluster.explain("deploy/web"))
    assert re.search(r"create \S+: new pod template; initial replica count 1", text)
    assert "available above the minimum of 3" in text


# --- whatever happens


LIMITS = st.sampled_from([0, 1, 2, 5, "0%", "1%", "25%", "50%", "100%"])
EDITS = st.one_of(
    st.tuples(st.just("image"), st.sampled_from(["app:1", "app:2", "app:3"])),
    st.tuples(st.just("scale"), st.integers(0, 9)),
    st.tuples(st.just("paused"), st.booleans()),
    st.tuples(st.just("limits"), st.tuples(LIMITS, LIMITS)),
    st.tuples(st.just("kill"), st.integers(0, 8)),
    st.tuples(st.just("break"), st.integers(0, 8)),
    st.tuples(st.just("annotate"), st.sampled_from("ab")),
)
STEPS = st.lists(st.tuples(st.sampled_from([0.0, 0.05, 0.3, 1.0, 3.0]), EDITS), max_size=8)


def edit(cluster: Cluster, what: str, value: Any) -> None:
    """Change the Deployment or hurt a pod."""
    match what:
        case "image":
            set_image(cluster, value)
        case "scale":
            cluster.scale("deploy/web", value)
        case "paused":
            patch(cluster, paused=value)
        case "annotate":
            cluster.patch("deploy/web", {"metadata": {"annotations": {"note": value}}})
        case "limits":
            surge, unavailable = value
            if surge in (0, "0%") and unavailable in (0, "0%"):
                return
            limits = {"maxSurge": surge, "maxUnavailable": unavailable}
            patch(cluster, strategy={"rollingUpdate": limits})
        case _:
            pods = cluster.objects(Pod)
            if value < len(pods):
                if what == "kill":
                    cluster.delete(f"pod/{pods[value].metadata.name}")
                else:
                    seen = cluster.kubelets.pods[pods[value].metadata.uid]
                    cluster.kubelets.set_ready(seen, False)


@settings(max_examples=trials(20, full=60))
@given(
    st.integers(0, 8), LIMITS, LIMITS, STEPS, st.sampled_from([0.001, 0.02, 0.2]),
    st.sampled_from([0.0, 0.4]), st.integers(0, 3),
)  # fmt: skip
def test_rollouts_keep_their_promises(
    replicas: int, surge: Any, unavailable: Any, steps: list[Any], lag: float, grace: float,
    seed: int,
) -> None:  # fmt: skip
    if surge in (0, "0%") and unavailable in (0, "0%"):
        surge = 1
    profile = {"startAfter": 0.1, "readyAfter": 0.3, "terminationGrace": grace}
    cluster = Cluster(
        qps=0, seed=seed, profile=profile, latency=Latency(call=0.01, watch=lag), detail=False
    )
    cluster.apply(MANIFEST % replicas)
    patch(cluster, strategy={"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}})
    for wait, (what, value) in steps:
        cluster.run_for(wait)
        edit(cluster, what, value)
    cluster.run_for(1)
    patch(cluster, paused=False)
    cluster.settle(until=cluster.now + 500)
    check_writes(cluster, lag)
    check_end(cluster)


@settings(max_examples=trials(15, full=40))
@given(
    st.integers(1, 12), LIMITS, LIMITS, st.sampled_from([0.001, 0.02, 0.2]),
    st.sampled_from(["0%", "20%"]), st.integers(0, 5),
)  # fmt: skip
def test_pods_stay_between_floor_and_limit(
    replicas: int, surge: Any, unavailable: Any, lag: float, broken: str, seed: int
) -> None:
    """One change of the image. Over the limit are at most pods that their set no longer wants."""
    if surge in (0, "0%") and unavailable in (0, "0%"):
        surge = 1
    never = {"match": {"image": "app:2", "share": broken}, "neverReady": True}
    profile = {"startAfter": 0.1, "readyAfter": "0..2", "overrides": [never]}
    cluster = Cluster(
        qps=0, seed=seed, profile=profile, latency=Latency(call=0.01, watch=lag), detail=False
    )
    cluster.apply(MANIFEST % replicas)
    limits = {"maxSurge": surge, "maxUnavailable": unavailable}
    patch(cluster, strategy={"rollingUpdate": limits})
    cluster.run_for(15)
    set_image(cluster, "app:2", 60)
    measured = measure(cluster.trace, "default/web", start=15)
    over = 0.0
    for now, then in itertools.pairwise(measured.points):
        assert now.available >= now.floor
        over += (then.t - now.t) * (now.pods > now.ceiling)
    for _, sizes in measured.sizes:
        assert sum(sizes.values()) <= measured.points[-1].ceiling
    assert over <= 4 * (lag + 0.02), "pods over the limit that somebody wants"
    if broken == "0%":
        assert measured.finished is not None


def check_writes(cluster: Cluster, lag: float) -> None:
    """Follow every write of the Deployment controller, and hold it against its promises.

    What it could not know yet does not count: of a set it may have seen any size, and any number
    of available pods, that was true within the last ``lag`` seconds and the time of two calls.
    """
    window = lag + 0.05
    deployments: list[tuple[float, Deployment]] = []
    history: dict[str, list[tuple[float, ReplicaSet]]] = {}
    highest = 0
    for w in cluster.trace.of(ApiWrite):
        if w.code >= 300:
            continue
        if isinstance(w.new, Deployment):
            deployments.append((w.t, w.new))
            number = int(w.new.metadata.annotations.get(REVISION, "0"))
            assert number >= highest, "the revision went down"
            highest = number
        if not isinstance(w.new or w.old, ReplicaSet):
            continue
        if isinstance(w.old, ReplicaSet) and isinstance(w.new, ReplicaSet):
            numbers = [int(rs.metadata.annotations.get(REVISION, "0")) for rs in (w.old, w.new)]
            assert numbers == sorted(numbers), "a set's revision went down"
        if w.agent == "deployment-controller" and isinstance(w.new, ReplicaSet):
            check_step(w, recent(history, w.t - window), [d for t, d in deployments])
        if isinstance(w.new, ReplicaSet):
            history.setdefault(w.name, []).append((w.t, w.new))
        else:
            assert isinstance(w.old, ReplicaSet) and not w.old.spec.replicas, "pods were lost"
            history.pop(w.name, None)


def recent(
    history: dict[str, list[tuple[float, ReplicaSet]]], since: float
) -> dict[str, tuple[ReplicaSet, int, int]]:
    """Every set as it is, its smallest size since then, and the most available pods."""
    out = {}
    for name, versions in history.items():
        before = [i for i, (t, _) in enumerate(versions) if t <= since]
        seen = [rs for _, rs in versions[before[-1] if before else 0 :]]
        least = min(rs.spec.replicas or 0 for rs in seen) if before else 0
        out[name] = seen[-1], least, max(rs.status.available_replicas for rs in seen)
    return out


def check_step(
    w: ApiWrite, sets: dict[str, tuple[ReplicaSet, int, int]], deployments: list[Deployment]
) -> None:
    """More pods stay under the limit, fewer stay above the floor."""
    assert isinstance(w.new, ReplicaSet)
    was = w.old.spec.replicas or 0 if isinstance(w.old, ReplicaSet) else 0
    size, known = w.new.spec.replicas or 0, w.new.metadata.annotations
    others = sum(least for name, (_, least, _) in sets.items() if name != w.name)
    if size > was:
        limit = int(known["deployment.kubernetes.io/max-replicas"])
        assert others + size <= limit, f"{others + size} pods, {limit} allowed"
    if size >= was or not isinstance(w.old, ReplicaSet):
        return
    desired = "deployment.kubernetes.io/desired-replicas"
    if w.old.metadata.annotations.get(desired) != known[desired]:
        return  # the user wants another number: shares, not steps
    possible = [d for d in deployments if str(d.spec.replicas) == known[desired]]
    floor = min(min_available(d) for d in possible)
    before = sum(available for _, _, available in sets.values())
    left = sum(
        min(size if name == w.name else rs.spec.replicas or 0, available)
        for name, (rs, _, available) in sets.items()
    )
    assert left >= min(floor, before), f"{left} may stay available, {floor} are promised"


def check_end(cluster: Cluster) -> None:
    """All is quiet, and all pods are of the last template."""
    d = cluster.object("deploy/web")
    broken = any(not seen.ready for seen in cluster.kubelets.pods.values())
    quiet = len(cluster.trace.records)
    cluster.run_for(50)
    assert len(cluster.trace.records) == quiet, "writes go on"
    if broken:
        return  # a pod that stays unready holds the rollout up, as it must
    image = d.spec.template.spec.containers[0].image
    assert {k: v for k, v in sizes_of(cluster).items() if v} in (
        {image: d.spec.replicas} if d.spec.replicas else {},
    )
    status = d.status
    assert status.replicas == status.available_replicas == status.updated_replicas
    assert status.replicas == d.spec.replicas


@settings(max_examples=25)
@given(st.integers(1, 5), STEPS)
def test_recreate_never_has_pods_of_two_templates(replicas: int, steps: list[Any]) -> None:
    """Provided that its cache sees a new set before the next change of the template comes."""
    cluster = Cluster(qps=0, profile=QUICK, detail=False)
    cluster.apply(MANIFEST % replicas)
    patch(cluster, strategy={"type": "Recreate", "rollingUpdate": None})
    for wait, (what, value) in steps:
        cluster.run_for(wait)
        if what != "limits":
            edit(cluster, what, value)
    cluster.run_for(1)
    patch(cluster, paused=False)
    cluster.settle(until=cluster.now + 500)
    alive: dict[str, str] = {}
    for w in cluster.trace.of(ApiWrite, resource="pods"):
        pod = w.new
        if not isinstance(pod, Pod) or pod.status.phase in ("Failed", "Succeeded"):
            alive.pop(w.name, None)
            continue
        if w.name not in alive:
            image = pod.spec.containers[0].image
            assert set(alive.values()) <= {image}, "two templates at a time"
            alive[pod.metadata.name] = image
    check_end(cluster)


def test_two_changes_within_the_lag_of_the_watch_fool_recreate() -> None:
    """As upstream: there are no expectations here, so a set that is not seen yet is not there."""
    cluster = Cluster(qps=0, profile=QUICK, latency=Latency(call=0.01, watch=0.2))
    cluster.apply(MANIFEST % 1)
    patch(cluster, strategy={"type": "Recreate", "rollingUpdate": None})
    cluster.run_for(0.05)
    set_image(cluster, "app:2", 0.5)
    assert sizes_of(cluster) == {"app:1": 0, "app:2": 1}
    created = [w.new for w in cluster.trace.of(ApiWrite, resource="pods", verb="create")]
    images = {pod.spec.containers[0].image for pod in created if isinstance(pod, Pod)}
    assert images == {"app:1", "app:2"}
