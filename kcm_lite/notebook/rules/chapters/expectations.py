"""Chapter 6: a controller does not act until its cache shows its own writes."""

from kcm_lite.notebook.rules.chapters.deployment import deploy, expect_one_version
from kcm_lite.notebook.rules.chapters.job import COMPLETE, expect_conditions
from kcm_lite.notebook.rules.expected import (
    at_least,
    at_most,
    between,
)
from kcm_lite.notebook.rules.objects import (
    JOB,
    RECREATE,
    REPLICA_SET,
    deletion_cost,
    deployment,
    exits,
    is_serving,
    job,
    lag,
    orphan,
    rejected,
    replica_set,
    slow,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story
from kcm_lite.notebook.stories import is_active

GROUP = Group("expectations", "Expectations", 6)
rule = GROUP.rule


@rule(
    "Expect creations", "Expectations.creations_satisfied", "watch_children", "create_pod", "worker"
)
def creates_no_duplicates(start: Start) -> None:
    """A stale cache causes no duplicate pods.

    A workload asks for three pods, and the pod watch lags by five seconds. It gets a label at 3 s.
    """
    for ref, manifest in (REPLICA_SET, replica_set(3)), (JOB, job(parallelism=3)):
        faults = [lag("pods", 5), slow("create", "pods", 0.5)]
        story = start(manifest, faults=faults, case=f"The workload is a {manifest['kind']}.")
        story.run_for(3)
        story.patch(ref, {"metadata": {"labels": {"edit": "1"}}})
        story.run_while(lambda: story.created("pods") <= 3, 20)
        story.expect_created(3)


@rule(
    "Expect creations", "watch_children", "Expectations.lower_creations", "Expectations.satisfied"
)
def waits_no_longer_than_needed(start: Start) -> None:
    """A key waits only until its own pods have arrived.

    The pod watch lags by five seconds. At 12 s, a new ReplicaSet of two pods is scaled to three,
    and another ReplicaSet asks for one pod.
    """
    story = start(faults=[lag("pods", 5)])
    story.run_for(10)
    story.apply(replica_set(2))
    story.run_for(2)
    story.scale(REPLICA_SET, 3)
    story.apply(replica_set(1, "api"))
    story.run_for(2)
    story.expect_created(between(3, 4))
    story.run_for(4)
    story.expect_created(4)


@rule("Expect creations", "watch_children", "observe_creation", "Expectations.satisfied")
def counts_only_new_pods(start: Start) -> None:
    """An update to an older pod does not count as the expected creation.

    The pod watch lags by five seconds. A pod gets a label at 30 s, and its ReplicaSet is scaled up
    at 32 s.
    """
    story = start(replica_set(1))
    story.run_for(30)
    story.inject(lag("pods", 5))
    story.patch(story.pod(1), {"metadata": {"labels": {"edit": "1"}}})
    story.run_for(2)
    story.scale(REPLICA_SET, 2)
    story.run_for(8)
    story.expect_created(2)


@rule("Expect creations", "create_pod", "Expectations.lower_creations", "concurrently")
def does_not_expect_a_rejected_pod(start: Start) -> None:
    """A rejected pod is not expected, but the rest of its batch still is.

    A ReplicaSet asks for three pods, and the pod watch lags by five seconds. The second request
    fails.
    """
    faults = [lag("pods", 5), slow("create", "pods", 4), rejected("create", "pods", at=5, times=1)]
    story = start(replica_set(3), faults=faults)
    story.run_for(40)
    story.expect_created(3)


@rule(
    "Expect changes",
    "delete_pod",
    "Expectations.expect",
    "Expectations.change_observed",
    "Expectations.satisfied",
)
def deletes_no_second_pod(start: Start) -> None:
    """A stale cache does not make a scale-down delete a second pod.

    The pod watch lags by five seconds. At 30 s, pod 1 becomes cheaper to delete than pod 3. At
    32 s, the ReplicaSet is scaled from three pods to two.
    """
    story = start(replica_set(3))
    story.run_for(10)
    story.patch(story.pod(3), deletion_cost(-1))
    story.run_until(30)
    story.inject(lag("pods", 5))
    story.patch(story.pod(1), deletion_cost(-2))
    story.run_for(2)
    story.scale(REPLICA_SET, 2)
    story.run_for(12)
    story.expect_always("active pods", story.history("pods", is_active), at_least(2), since=25)
    story.expect("the number of active pods", len(story.active_pods()), 2)


@rule("Expect changes", "remove_finalizer", "newer_than", "Expectations.satisfied")
def counts_once_with_stale_pods(start: Start) -> None:
    """A stale pod is not counted twice.

    The pod watch lags by five seconds. A Job's first pod fails, and its only retry succeeds.
    """
    pods = {1: exits(20, 1), 2: exits(20)}
    story = start(job(backoffLimit=1), faults=[lag("pods", 5)], pods=pods)
    story.run_while(lambda: len(story.true_conditions(JOB)) < 2, 300)
    story.expect_status(JOB, succeeded=1, failed=1)
    story.expect_created(2)
    expect_conditions(story, COMPLETE)


@rule("Expect changes", "update_status", "newer_than", "Expectations.satisfied")
def repeats_no_work_with_a_stale_job(start: Start) -> None:
    """A stale cache of Jobs does not make completed work run again.

    The watch of Jobs lags by five seconds, and a Job needs one completion.
    """
    for seconds in 1, 7, 20:
        manifest = job(command=f"sleep {seconds}")
        story = start(case=f"Its pod runs for {seconds} s.", faults=[lag("jobs", 5)])
        story.apply(manifest)
        story.run_for(80)
        story.expect_created(1)
        story.expect_status(JOB, succeeded=1)
        expect_conditions(story, COMPLETE)


@rule("Expect changes", "new_replica_set", "available", "rolling_update", "Client.update")
def rolls_out_with_a_stale_cache(start: Start) -> None:
    """With a stale cache, a rolling update still keeps its limits.

    A Deployment of four pods gets a new image at 60 s.
    """
    for resource in "replicasets", "pods":
        case = f"The watch of {resource} lags by two seconds."
        story = deploy(start, deployment(4), faults=[lag(resource, 2)], case=case)
        story.roll_out("app:2", seconds=100)
        available = story.history("pods", is_serving)
        story.expect_always("available pods", available, at_least(3), since=55)
        story.expect_sizes({"app:1": 0, "app:2": 4})
        story.expect("the number of ReplicaSets created", story.created("replicasets"), 2)


@rule("Expect changes", "has_stopped")
def recreate_waits_for_unseen_pods(start: Start) -> None:
    """Recreate waits until the ReplicaSet controller has observed the scale-down.

    Creating a pod takes eight seconds. A new Deployment gets another image in the meantime, so the
    cache has no pod of the first image yet.
    """
    faults = [slow("create", "pods", 8)]
    story = start(deployment(1, strategy=RECREATE), faults=faults)
    story.run_while(lambda: not story.sent("create", "pods"), 10)
    story.roll_out("app:2", seconds=30)
    expect_one_version(story)
    story.expect_sizes({"app:1": 0, "app:2": 1})


@rule("Expect changes", "Client.update", "claim")
def does_not_overwrite_newer_objects(start: Start) -> None:
    """A write from a stale cache does not undo a newer change.

    The pod watch lags by five seconds. An orphan gets a label just before it is adopted.
    """
    story = start(orphan())
    story.run_for(10)
    story.inject(lag("pods", 5))
    story.run_for(1)
    story.patch("pod/orphan", {"metadata": {"labels": {"team": "shop"}}})
    story.apply(replica_set(1))
    story.run_for(3)
    labels = story.read("pod/orphan")["metadata"].get("labels", {})
    story.expect("the pod's label team", labels.get("team"), "shop")
    story.run_while(lambda: not story.writes("pods"), 20)
    story.expect("the number of attempts to adopt it", len(story.writes("pods")), at_least(1))


def lose_a_pod(start: Start) -> Story:
    """Return a story at 8 s, in which the event of a pod from 5 s will never arrive."""
    outage = {"at": 4, "until": 10}
    dropped = {"fault": "dropWatch", "resource": "pods", "expired": True, **outage}
    story = start(replica_set(0), faults=[dropped, rejected("list", "pods", **outage)])
    story.run_until(5)
    story.scale(REPLICA_SET, 1)
    story.run_until(8)
    story.delete(story.pod(1), grace_period_seconds=0)
    return story


@rule(
    "The timeout is a trade-off",
    "Expectations.creations_satisfied",
    "requeue_at_deadline",
    "worker",
)
def expires(start: Start) -> None:
    """An expectation whose event is lost expires, and triggers a sync.

    A pod is created and removed while pods can be neither watched nor listed.
    """
    story = lose_a_pod(start)
    story.run_while(lambda: story.created("pods") < 2, 4000)
    story.expect_created(at_least(2))


@rule("The timeout is a trade-off", "EXPECTATIONS_TIMEOUT", "Expectations.raise_creations")
def has_the_timeout_of_kubernetes(start: Start) -> None:
    """The timeout has Kubernetes' value: an expectation lasts five minutes.

    The event of a pod from 5 s is lost. Its ReplicaSet gets a label at 295 s and at 310 s. If you
    have changed the timeout on purpose, only this rule fails.
    """
    story = lose_a_pod(start)
    for time, created in (295, 1), (310, 2):
        story.run_until(time)
        story.patch(REPLICA_SET, {"metadata": {"labels": {"edit": str(time)}}})
        story.run_for(2)
        story.expect_created(created)


@rule("Do not lose events", "follow", "watch")
def resumes_its_watches(start: Start) -> None:
    """A watch that ends is resumed where it has stopped, without a new list.

    A ReplicaSet's first pod is replaced, and then nothing changes for ten minutes.
    """
    story = start(replica_set(1))
    story.run_for(10)
    story.delete(story.pod(1))
    story.run_for(600)
    lists = [sent.time for sent in story.sent("list", "pods")]
    story.expect_always("lists of all pods", story.running_total(lists), at_most(1))
    story.expect_created(2)
    latest = story.writes_to("pods")[-1].old
    for sent in story.sent("watch", "pods"):
        if latest and sent.time > 20:
            version = int(sent.request.resource_version or 0)
            subject = "the resourceVersion from which the watch has resumed"
            story.expect(subject, version, at_least(int(latest.metadata.resource_version)))


@rule("Do not lose events", "follow", "WATCH_TIMEOUT")
def replaces_a_dead_watch(start: Start) -> None:
    """A watch that dies without an error is replaced within five minutes.

    The connection of the pod watch dies at 10 s, and then a pod is removed. After five minutes, an
    expectation could expire, and cause duplicates.
    """
    story = start(replica_set(1))
    story.run_for(10)
    story.inject({"fault": "stallWatch", "resource": "pods", "for": 1000, "openOnly": True})
    story.run_for(1)
    story.delete(story.pod(1), grace_period_seconds=0)
    story.run_until(299)
    story.expect_created(2)
