"""Chapter 1: informers, the work queue and leader election.

The chapter has no flags, and only a toy controller. These stories therefore have one ReplicaSet,
which never scales down, and they read nothing but the number of pods.
"""

from kcm_lite.notebook.rules.expected import (
    about,
    at_least,
    at_most,
    between,
)
from kcm_lite.notebook.rules.objects import (
    REPLICA_SET,
    lag,
    rejected,
    replica_set,
    slow,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story
from kcm_lite.notebook.rules.traffic import Sent

GROUP = Group("startup", "Startup", 1)
rule = GROUP.rule


@rule("An informer", "run_controllers", "run_informer", "worker", "WorkQueue.add", "create_pods")
def syncs_existing_objects(start: Start) -> None:
    """The manager starts, and syncs the objects that already exist.

    The cluster has a ReplicaSet of three pods when the manager starts, without any flags.
    """
    story = start(replica_set(3), flags=())
    story.run_while(lambda: story.created("pods") < 3, 20)
    story.expect_created(at_least(3))


@rule("An informer", "follow", "Informer.store", "Controller.enqueue", "WorkQueue.done")
def follows_changes(start: Start) -> None:
    """A watch event updates the cache, and triggers a sync.

    A ReplicaSet of one pod is created, and scaled to two. Then a pod is removed.
    """
    story = start()
    story.run_for(5)
    story.apply(replica_set(1))
    story.run_for(10)
    story.scale(REPLICA_SET, 2)
    story.run_for(2)
    story.expect_created(2)
    story.run_for(10)
    story.delete(story.pod(1), grace_period_seconds=0)
    story.run_for(2)
    story.expect_created(3)

    story = start(case="The ReplicaSet is in the namespace shop.", namespace="shop")
    story.functions = "Controller.enqueue", "key_of", "path_of"
    story.run_for(5)
    story.apply(replica_set(1))
    story.run_while(lambda: not attempts(story), 10)
    story.expect("the number of requests for pods", len(attempts(story)), at_least(1))


@rule("An informer", "run_informer", "follow", "watch")
def does_not_poll(start: Start) -> None:
    """The manager reads its caches instead of polling the API server.

    Nothing changes for 100 seconds, apart from a label on a ReplicaSet that has its pod.
    """
    story = start(replica_set(1))
    story.run_for(10)
    story.expect_created(at_least(1))
    for number in range(10):
        story.patch(REPLICA_SET, {"metadata": {"labels": {"edit": str(number)}}})
        story.run_for(10)
    reads = [
        sent.time
        for sent in story.traffic.sent
        if sent.time >= 10
        and sent.request.verb in ("list", "watch")
        and sent.resource in ("pods", "replicasets")
    ]
    story.expect_always("lists and watches", story.running_total(reads), at_most(8))


@rule("An informer", "run_informer", "watch")
def lists_again(start: Start) -> None:
    """After a broken watch, the informer finds the changes that it has missed.

    From 10 s to 14 s, pods can be neither listed nor watched, and the watch cannot resume
    afterward. In that time, one of a ReplicaSet's two pods is removed.
    """
    outage = {"at": 10, "until": 14}
    dropped = {"fault": "dropWatch", "resource": "pods", "expired": True, **outage}
    story = start(replica_set(2), faults=[dropped, rejected("list", "pods", **outage)])
    story.run_until(11)
    story.delete(story.pod(1), grace_period_seconds=0)
    story.run_until(60)
    story.expect_created(3)
    lists = [sent.time for sent in story.sent("list", "pods")]
    story.expect_always("list requests", story.running_total(lists), at_most(50))


@rule("A work queue", "WorkQueue.add", "WorkQueue.get", "worker")
def one_worker_for_a_key(start: Start) -> None:
    """A key is never synced by two workers concurrently.

    Each request takes a second, and a ReplicaSet of one pod is edited several times during its
    first sync.
    """
    story = start()
    story.run_for(5)
    story.inject({"fault": "latency", "call": 1})
    story.apply(replica_set(1))
    for number in range(3):
        story.run_for(0.1)
        story.patch(REPLICA_SET, {"metadata": {"labels": {"edit": str(number)}}})
    story.run_for(15)
    story.expect_created(1)
    story.expect(
        "the most concurrent writes to the ReplicaSet",
        most_concurrent(story.writes("replicasets")),
        at_most(1),
    )


def most_concurrent(requests: list[Sent]) -> int:
    """Return the highest number of requests that have been in flight together."""
    counts = (sum(r.time <= each.time < r.answered for r in requests) for each in requests)
    return max(counts, default=0)


@rule("A work queue", "WorkQueue.add", "WorkQueue.done", "worker")
def syncs_a_dirty_key_again(start: Start) -> None:
    """A key that is added during its own sync is synced again afterward.

    Creating a pod takes 20 seconds. Meanwhile, the ReplicaSet is scaled from one pod to two. All
    watch events arrive before the response does.
    """
    story = start(replica_set(1), faults=[slow("create", "pods", 20)])
    story.run_for(5)
    story.scale(REPLICA_SET, 2)
    story.run_for(40)
    story.expect_created(2)


def attempts(story: Story, since: float = 0) -> list[float]:
    """Return the times at which the manager has tried to create a pod."""
    return [sent.time for sent in story.sent("create", "pods") if sent.time >= since]


@rule("Retries with backoff", "worker", "RetryQueue", "create_pod", "concurrently")
def retries_a_failed_sync(start: Start) -> None:
    """A sync that fails is retried.

    The first four requests for a pod fail, and no event follows.
    """
    for error in "internal", "unreachable":
        fault = rejected("create", "pods", times=4) | {"error": error}
        story = start(replica_set(1), faults=[fault], case=f"The error is {error}.")
        story.run_while(lambda: not story.created("pods"), 200)
        story.expect_created(1)


@rule("Retries with backoff", "retry_delay", "RetryQueue.add_rate_limited", "worker")
def backs_off(start: Start) -> None:
    """The retries of a failing sync become less frequent.

    The API server rejects every pod for 10 seconds.
    """
    story = start(replica_set(1), faults=[rejected("create", "pods")])
    story.run_while(lambda: len(attempts(story)) <= 60, 10)
    story.expect_always("requests for the pod", story.running_total(attempts(story)), at_most(60))
    story.run_while(lambda: len(attempts(story)) < 2, 200)
    story.expect("the number of requests for the pod", len(attempts(story)), at_least(2))


@rule("Retries with backoff", "RetryQueue.forget", "worker")
def a_success_resets_the_backoff(start: Start) -> None:
    """A successful sync resets the backoff of its key.

    The API server rejects a pod for 20 seconds, and then accepts it. Later, the ReplicaSet is
    scaled up, and the same happens again.
    """
    story = start(replica_set(1), faults=[rejected("create", "pods", until=20)])
    story.run_until(20)
    first = len(attempts(story))
    story.expect("the attempts in the first outage", first, at_least(1))
    story.run_until(100)
    story.inject(rejected("create", "pods"))
    story.scale(REPLICA_SET, 2)
    story.run_for(20)
    subject = f"the attempts in the second outage, after {first} in the first"
    story.expect(subject, len(attempts(story, 100)), at_least(first // 2))


@rule("Retries with backoff", "RETRY_BASE", "RETRY_CAP", "retry_delay")
def has_the_retry_delays_of_kubernetes(start: Start) -> None:
    """The retry delay has Kubernetes' values: it doubles from 5 ms to 1,000 s.

    The API server rejects every pod. An event also triggers a sync, and so counts as a failure. If
    you have changed the base or the cap on purpose, only this rule fails.
    """
    story = start(replica_set(1), faults=[rejected("create", "pods")])
    story.run_for(60)
    failures = story.sent("create", "pods")
    subject = "the attempts in the first minute"
    story.expect(subject, len(failures), between(13, 17))
    story.run_until(130)
    if len(story.sent("list", "replicasets")) > 1:
        return  # until chapter 6, each new list triggers a sync, which hides the cap
    story.run_while(lambda: len(attempts(story, 1400)) < 6, 3500)
    first, *later = attempts(story, 1400) or [0.0]
    # Until page 7, a key can have several timers, so the next retry may belong to another one.
    delays = [time - first for time in later[:3]]
    if about(1000, 250) not in delays:
        story.expect("the seconds between two late retries", delays[:1], [about(1000, 250)])


@rule("Wait for the caches", "start_informers", "run_controllers", "run_informer")
def waits_for_the_caches(start: Start) -> None:
    """No worker starts until all caches have synced.

    A ReplicaSet has its three pods, and the manager restarts. Its first list of the pods fails, and
    each takes two seconds.
    """
    story = start(replica_set(3))
    story.run_for(10)
    story.inject([slow("list", "pods", 2), rejected("list", "pods", times=1), lag("pods", 2)])
    story.restart()
    story.run_for(60)
    story.expect_created(3)


def two_managers(start: Start, case: str = "") -> Story:
    """Return a story at 10 s, in which the first manager leads and the second stands by."""
    story = start(replica_set(1), flags=(), case=case)
    story.run_for(3)
    story.manager.start()
    story.run_until(10)
    return story


def renewals(story: Story, manager: int) -> list[Sent]:
    """Return a manager's successful writes to its Lease."""
    return [sent for sent in story.writes("leases") if sent.manager == manager and sent.response]


def lease_duration(story: Story) -> int:
    story.expect("the first manager's writes to a Lease", len(renewals(story, 1)), at_least(1))
    return int(renewals(story, 1)[0].response.spec.lease_duration_seconds or 0)


@rule("Leader election", "Elector.try_acquire", "Elector.may_take", "acquire", "renew", "run")
def has_one_leader(start: Start) -> None:
    """Of several managers, only the one that holds the Lease acts.

    Two managers start together, and a third a second later. Then the ReplicaSet is scaled up.
    """
    story = start(replica_set(1), flags=())
    story.manager.start()
    story.run_for(1)
    story.manager.start()
    story.run_for(60)
    story.scale(REPLICA_SET, 2)
    story.run_for(5)
    writers = {sent.manager for sent in story.writes("pods", "replicasets")}
    story.expect("the number of managers that have run controllers", len(writers), 1)
    holders = [manager for manager in (1, 2, 3) if renewals(story, manager)]
    story.expect("the managers that have held the Lease", holders, list(writers))


@rule("Leader election", "Elector.try_acquire", "Elector.may_take", "acquire")
def fails_over(start: Start) -> None:
    """A standby takes over when the Lease has expired, and no sooner.

    The leader crashes at 10 s, and the ReplicaSet is scaled up.
    """
    story = two_managers(start)
    duration = lease_duration(story)
    story.manager.kill(story.manager.processes[:1])
    story.scale(REPLICA_SET, 2)
    story.run_for(3 * duration + 5)
    story.expect("whether the standby has taken the Lease", bool(renewals(story, 2)), True)
    waited = renewals(story, 2)[0].time - renewals(story, 1)[-1].time
    subject = "the seconds from the last renewal to the takeover"
    story.expect(subject, waited, between(duration - 0.1, 1.5 * duration + 5))
    story.expect_created(2)


@rule("Leader election", "renew", "RENEW_DEADLINE", "run")
def stops_without_the_lease(start: Start) -> None:
    """A leader that cannot renew its Lease stops before a standby takes over.

    From 10 s on, the leader cannot reach its Lease. Later, the ReplicaSet is scaled up.
    """
    for hangs in False, True:
        story = two_managers(start, "Its requests hang." if hangs else "Its requests fail.")
        story.may_exit = True
        leader = story.manager.processes[0]
        story.traffic.unreachable = 1, "leases"
        leader.cut_off_network(hangs)
        story.run_while(lambda: not renewals(story, 2), 3 * lease_duration(story))
        leader.cut_off_network(False)
        story.scale(REPLICA_SET, 2)
        story.run_for(0.5)
        story.expect("whether the standby has taken the Lease", bool(renewals(story, 2)), True)
        takeover = renewals(story, 2)[0].time
        late = [sent for sent in story.writes("pods", since=takeover) if sent.manager == 1]
        story.expect("the old leader's requests for pods since the takeover", len(late), 0)
        for time in story.exits:
            story.expect("the time at which the old leader has exited", time, at_most(takeover))


@rule("Leader election", "renew", "is_still_leader")
def survives_a_failed_renewal(start: Start) -> None:
    """A leader keeps its Lease if a single renewal fails.

    After 10 s, the leader cannot reach the API server for one renewal.
    """
    story = two_managers(start)
    story.traffic.unreachable = 1, "leases"
    before = len(story.traffic.sent)
    story.run_while(lambda: not any(sent.error for sent in story.traffic.sent[before:]), 30)
    story.traffic.unreachable = None
    story.run_for(2 * lease_duration(story))
    story.expect("whether the standby has taken the Lease", bool(renewals(story, 2)), False)


@rule("Leader election", "LEASE", "LEASE_DURATION", "RETRY_PERIOD", "RENEW_DEADLINE")
def has_the_lease_of_kubernetes(start: Start) -> None:
    """The Lease has Kubernetes' values: it lasts 15 s, and is renewed every 2 s.

    A leader renews its Lease for 21 seconds, and then cannot reach it. If you have changed these
    values on purpose, only this rule fails.
    """
    story = start(flags=())
    story.run_for(21)
    story.expect("leaseDurationSeconds", lease_duration(story), 15)
    last = renewals(story, 1)[-1]
    key = f"{last.request.namespace}/{last.request.name}"
    story.expect("the Lease", key, "kube-system/kube-controller-manager")
    story.expect("the writes to the Lease", len(renewals(story, 1)), between(9, 13))
    story.may_exit = True
    story.traffic.unreachable = 1, "leases"
    story.run_for(20)
    for time in story.exits:  # a manager may also stand by again
        subject = "the seconds from the last renewal to the exit"
        story.expect(subject, time - last.time, between(9.9, 12.9))
