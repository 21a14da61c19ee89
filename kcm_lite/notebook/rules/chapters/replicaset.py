"""Chapter 3: a ReplicaSet keeps its number of pods running."""

from kcm_lite.notebook.rules.expected import (
    at_least,
    at_most,
    in_words,
)
from kcm_lite.notebook.rules.objects import (
    KEEP,
    LABELS,
    NEVER_READY,
    REPLICA_SET,
    Json,
    deletion_cost,
    orphan,
    quota,
    rejected,
    replica_set,
    slow,
    with_sidecar,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story

GROUP = Group("replicaset", "ReplicaSet", 3)
rule = GROUP.rule


def expect_owners(story: Story, ref: str, *expected: str, namespace: str = "") -> None:
    references = story.read(ref, namespace=namespace)["metadata"].get("ownerReferences", [])
    names = sorted(reference["name"] for reference in references)
    story.expect(f"the owners of {ref}", names, list(expected))


def other_owner(**fields: bool) -> list[Json]:
    return [{"apiVersion": "v1", "kind": "ConfigMap", "name": "other", "uid": "1", **fields}]


@rule("Whose pod is it?", "owner_reference", "new_pod")
def builds_pods_from_the_template(start: Start) -> None:
    """A new pod is a copy of the template, and names its controller.

    A ReplicaSet in the namespace shop has a template with an annotation, a finalizer and two
    containers.
    """
    manifest = with_sidecar(replica_set(1))
    expected = manifest["spec"]["template"]["metadata"]
    expected |= {"annotations": {"team": "shop"}, "finalizers": [KEEP]}
    story = start(manifest, namespace="shop")
    story.run_for(2)
    story.expect_created(at_least(1))
    story.functions = ["new_pod"]
    story.expect("the pod's namespace", story.creations()[0].namespace, "shop")
    pod = story.read(story.pod(1))
    metadata = pod["metadata"]
    copied = {
        "labels": {"app": metadata.get("labels", {}).get("app")},
        "annotations": {"team": metadata.get("annotations", {}).get("team")},
        "finalizers": metadata.get("finalizers"),
    }
    story.expect("the pod's metadata", copied, expected)
    images = [container["image"] for container in pod["spec"]["containers"]]
    story.expect("the pod's images", images, ["app:1", "sidecar:1"])
    story.expect("the start of the pod's name", metadata["name"][:4], "web-")
    story.functions = ()
    owner: Json = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}
    owner["uid"] = story.read(REPLICA_SET)["metadata"]["uid"]
    owner |= {"controller": True, "blockOwnerDeletion": True}
    story.expect("the pod's owner references", metadata.get("ownerReferences"), [owner])


@rule("Whose pod is it?", "is_owned_by", "claim", "owner_key", "key_of")
def counts_only_its_own_pods(start: Start) -> None:
    """A ReplicaSet counts only the pods that have its UID as their owner.

    A ReplicaSet of one pod gets a twin with the same selector, and a namesake in another namespace.
    It is then deleted and created again, while its old pod remains.
    """
    story = start(replica_set(1))
    story.run_for(10)
    story.apply(replica_set(1) | {"metadata": {"name": "twin"}})
    story.run_for(10)
    story.expect_active(1, 2)
    story.apply(replica_set(1) | {"metadata": {"name": "web", "namespace": "shop"}})
    story.run_for(10)
    story.expect_created(3)
    story.delete(REPLICA_SET)
    story.apply(replica_set(1))
    story.run_for(10)
    story.expect_active(1, 2, 4)


@rule("Create and delete pods", "manage_replicas", "create_pods", "delete_pod", "is_active")
def follows_the_replica_count(start: Start) -> None:
    """A ReplicaSet creates the missing pods, and deletes the surplus.

    It has 3, 5, 4, 1 and then 0 replicas. Its template changes too, which must replace no pod.
    """
    story = start(replica_set(3))
    story.run_for(10)
    story.set_image(REPLICA_SET, {"app": "app:2"})
    for replicas in 5, 4, 1, 0:
        story.scale(REPLICA_SET, replicas)
        story.run_for(10)
        story.expect("the number of active pods", len(story.active_pods()), replicas)
        story.expect_created(5)


@rule(
    "Create and delete pods",
    "is_active",
    "has_finished",
    "is_terminating",
    "watch_children",
    "enqueue_owner",
)
def replaces_inactive_pods(start: Start) -> None:
    """A pod that is terminating or has finished is replaced immediately.

    The only pod of a ReplicaSet is deleted, and needs three seconds to stop. Its replacement fails,
    and the next one succeeds.
    """
    story = start(replica_set(1))
    story.run_for(10)
    story.delete(story.pod(1))
    story.run_for(2)
    story.expect_active(2)
    for number, phase in (2, "Failed"), (3, "Succeeded"):
        story.run_for(10)
        story.patch_status(story.pod(number), phase=phase)
        story.run_for(2)
        story.expect_active(number + 1)


@rule("Create and delete pods", "sync_replica_set")
def stops_when_it_is_deleted(start: Start) -> None:
    """A ReplicaSet that has been deleted creates no pods.

    A ReplicaSet is deleted, and then its pod.
    """
    for finalizers in [], [KEEP]:
        manifest = replica_set(1)
        manifest["metadata"]["finalizers"] = finalizers
        story = start(manifest, case="A finalizer keeps it terminating." if finalizers else "")
        story.run_for(10)
        story.delete(REPLICA_SET)
        story.run_for(1)
        story.delete(story.pod(1))
        story.run_for(10)
        story.expect_created(1)


def batches(story: Story) -> list[int]:
    """Return how many pods the manager has requested together, if each request takes a second."""
    sizes: list[int] = []
    began = -1.0
    for sent in story.sent("create", "pods"):
        if sent.time > began + 0.5:
            began = sent.time
            sizes.append(0)
        sizes[-1] += 1
    return sizes


@rule("Slow start", "create_pods", "concurrently")
def starts_slowly(start: Start) -> None:
    """When a quota is exhausted, a sync stops at the first batch that fails.

    A quota allows four pods, and a ReplicaSet asks for 100. Each request takes a second.
    """
    story = start(
        quota(4),
        replica_set(100),
        faults=[slow("create", "pods", 1)],
        controllers=["garbage-collector"],
    )
    story.run_for(8)
    requests = [sent.time for sent in story.sent("create", "pods")]
    story.expect_always("requests for pods", story.running_total(requests), at_most(40))
    story.expect_created(4)


@rule("Slow start", "create_pods", "concurrently")
def has_the_batches_of_kubernetes(start: Start) -> None:
    """The batches have Kubernetes' values: they double from one pod.

    A ReplicaSet asks for 20 pods. If you have changed the batches on purpose, only this rule fails.
    """
    story = start(replica_set(20, image="app:pending"), faults=[slow("create", "pods", 1)])
    story.run_for(25)
    story.expect("the sizes of the batches", batches(story), [1, 2, 4, 8, 5])


@rule("Slow start", "create_pods")
def creates_at_most_500_pods_in_a_sync(start: Start) -> None:
    """One sync creates at most 500 pods, so that it notices a new desired state.

    A ReplicaSet asks for 505 pods. During the first sync, it is scaled down to 500.
    """
    story = start(replica_set(505, image="app:pending"), faults=[slow("create", "pods", 2)])
    story.run_while(lambda: not story.sent("create", "pods"), 5)
    story.scale(REPLICA_SET, 500)
    story.run_while(lambda: len(story.sent("create", "pods")) < 500, 30)
    requests = [sent.time for sent in story.sent("create", "pods")]
    story.expect_always("requests for pods", story.running_total(requests), at_most(500))
    story.expect("the number of requests for pods", len(requests), at_least(1))


@rule("Which pod should be deleted?", "deletion_rank", "manage_replicas", "is_ready")
def deletes_the_least_ready_pod(start: Start) -> None:
    """Scale-down deletes the pod that is furthest from being ready.

    Pod 1 is not ready, pod 2 has no node, pod 3 is not running, and pod 4 is ready. Their deletion
    costs suggest the opposite order. The ReplicaSet scales down by one pod at a time.
    """
    pods: dict[int, Json] = {1: NEVER_READY, 2: {"neverSchedule": True}, 3: {"neverStart": True}}
    story = start(replica_set(4), pods=pods)
    story.run_for(10)
    for number, cost in (2, 30), (3, 20), (1, 10):
        story.patch(story.pod(number), deletion_cost(cost))
    for remaining in (1, 3, 4), (1, 4), (4,):
        story.run_for(2)
        story.scale(REPLICA_SET, len(remaining))
        story.run_for(2)
        story.expect_active(*remaining)


@rule("Which pod should be deleted?", "deletion_rank", "annotation")
def deletes_the_cheapest_and_newest_pod(start: Start) -> None:
    """Among ready pods, the lowest deletion cost goes first, and then the newest.

    Pods 1 to 5 are created in that order, and get the deletion costs 9, -1, none, none and 10. The
    ReplicaSet scales down by one pod at a time.
    """
    story = start(replica_set(0))
    # Kubernetes compares the logarithms of the ages, so those of pods 3 and 4 must differ greatly.
    for replicas, seconds in (1, 2), (2, 2), (3, 80), (4, 2), (5, 8):
        story.scale(REPLICA_SET, replicas)
        story.run_for(seconds)
    for number, cost in (1, 9), (2, -1), (5, 10):
        story.patch(story.pod(number), deletion_cost(cost))
    for remaining in (1, 3, 4, 5), (1, 3, 5), (1, 5), (5,):
        story.run_for(2)
        story.scale(REPLICA_SET, len(remaining))
        story.run_for(2)
        story.expect_active(*remaining)


@rule(
    "Adopt and release",
    "claim",
    "adoptable",
    "with_owner",
    "watch_children",
    "enqueue_adopters",
    "sync_replica_set",
)
def adopts_orphans(start: Start) -> None:
    """An orphan that matches the selector is adopted.

    A ReplicaSet of one pod finds such an orphan. Later, a second one appears, which is surplus.
    """
    story = start(orphan(), replica_set(1))
    story.run_for(10)
    story.expect_created(1)
    expect_owners(story, "pod/orphan", "web")
    story.apply(orphan("second"))
    story.run_for(2)
    story.expect("the number of active pods", len(story.active_pods()), 1)


@rule("Selector expressions", "selects", "satisfies", "has_selector")
def honors_match_expressions(start: Start) -> None:
    """A pod must match all labels and all expressions of the selector.

    The orphans a and b have that value in their label tier, and the orphan plain lacks that label.
    The orphan api belongs to another app.
    """
    cases: list[tuple[Json, Json, list[str]]] = [
        ({"operator": "In", "values": ["a", "c"]}, {"tier": "c"}, ["a"]),
        ({"operator": "NotIn", "values": ["a"]}, {}, ["b", "plain"]),
        ({"operator": "Exists"}, {"tier": "c"}, ["a", "b"]),
        ({"operator": "DoesNotExist"}, {}, ["plain"]),
    ]
    for expression, own_labels, expected in cases:
        selector: Json = {"matchExpressions": [{"key": "tier", **expression}]}
        if "values" in expression:
            selector["matchLabels"] = LABELS
        else:
            selector["matchExpressions"].append({"key": "app", "operator": "In", "values": ["web"]})
        manifest = replica_set(4, selector=selector, image="app:pending")
        manifest["spec"]["template"]["metadata"]["labels"] |= own_labels
        labels = {"a": {"tier": "a"}, "b": {"tier": "b"}, "plain": {}}
        labels["api"] = own_labels | {"app": "api"}
        orphans = [orphan(name, labels=LABELS | labels[name]) for name in labels]
        story = start(*orphans, manifest, case=f"The selector is {in_words(selector)}.")
        story.run_for(2)
        adopted = [name for name in labels if story.object(f"pod/{name}").metadata.owner_references]
        story.expect("the adopted pods", adopted, expected)


@rule("Adopt and release", "claim", "without_owner", "watch_children")
def releases_pods(start: Start) -> None:
    """A pod that stops matching is released and replaced.

    An adopted pod, which also has a ConfigMap as an owner, gets another label. Then someone takes
    away the labels and the owner of its replacement.
    """
    story = start(orphan(), replica_set(1))
    story.patch("pod/orphan", {"metadata": {"ownerReferences": other_owner()}})
    story.run_for(10)
    expect_owners(story, "pod/orphan", "other", "web")
    story.patch("pod/orphan", {"metadata": {"labels": {"app": "debug"}}})
    story.run_for(10)
    story.expect_active(1, 2)
    expect_owners(story, "pod/orphan", "other")
    story.patch(story.pod(2), {"metadata": {"labels": None, "ownerReferences": None}})
    story.run_for(2)
    story.expect_active(1, 2, 3)


@rule("Adopt and release", "claim", "adoptable", "controller_of")
def leaves_other_pods_alone(start: Start) -> None:
    """It adopts no pod that is taken, terminating or in another namespace.

    One such pod of each type matches the selector of a new ReplicaSet.
    """
    story = start(
        orphan("taken"), orphan("terminating", finalizers=[KEEP]), orphan("far", namespace="shop")
    )
    story.patch("pod/taken", {"metadata": {"ownerReferences": other_owner(controller=True)}})
    story.delete("pod/terminating")
    story.apply(replica_set(3))
    story.run_for(2)
    expect_owners(story, "pod/taken", "other")
    expect_owners(story, "pod/terminating")
    expect_owners(story, "pod/far", namespace="shop")
    story.expect_created(6)


@rule("Adopt and release", "may_adopt", "claim")
def checks_the_owner_before_an_adoption(start: Start) -> None:
    """An owner that exists only in a stale cache adopts nothing.

    The watch of ReplicaSets stalls at 10 s. The ReplicaSet is deleted, and an orphan appears.
    """
    for fate in "gone", "terminating", "created again":
        manifest = replica_set(1)
        manifest["metadata"]["finalizers"] = [KEEP] if fate == "terminating" else []
        story = start(manifest, case=f"The ReplicaSet is {fate}.")
        story.run_for(10)
        story.expect_created(1)
        story.inject({"fault": "stallWatch", "resource": "replicasets", "for": 60})
        story.run_for(1)
        story.delete(REPLICA_SET)
        if fate == "created again":
            story.apply(manifest)
        story.apply(orphan())
        story.run_for(2)
        story.expect("the writes to the orphan", len(story.writes("pods", since=11)), 0)


@rule("Report the status", "report_replicas", "update_status", "status_differs")
def reports_its_pods(start: Start) -> None:
    """The status counts the active and ready pods, for the current generation.

    One of three pods never becomes ready. The ReplicaSet is then scaled to zero.
    """
    story = start(replica_set(3), pods={3: NEVER_READY})
    story.run_for(10)
    story.expect_status(REPLICA_SET, replicas=3, fullyLabeledReplicas=3, readyReplicas=2)
    story.expect_status(REPLICA_SET, availableReplicas=2, observedGeneration=1)
    story.scale(REPLICA_SET, 0)
    story.run_for(2)
    story.expect_status(REPLICA_SET, replicas=0, readyReplicas=0, observedGeneration=2)

    case = "Instead, its only pod becomes ready at 6 s, while status updates fail for a moment."
    story = start(replica_set(1), case=case)
    story.functions = "update_status", "changed", "report_replicas"
    story.run_until(5)
    story.reject_updates("replicasets", 2)
    story.run_while(lambda: not story.status(REPLICA_SET).get("readyReplicas"), 100)
    story.expect_status(REPLICA_SET, readyReplicas=1)


@rule("Report the status", "sync_replica_set")
def reports_despite_a_rejected_pod(start: Start) -> None:
    """A rejected pod does not prevent the status update.

    A ReplicaSet is scaled from one pod to two, but the API server rejects the second.
    """
    story = start(replica_set(1), faults=[rejected("create", "pods", at=3)])
    story.run_for(4)
    story.scale(REPLICA_SET, 2)
    story.run_for(6)
    story.expect_status(REPLICA_SET, replicas=1, readyReplicas=1, observedGeneration=2)


@rule("Report the status", "report_replicas", "RetryQueue.add_after")
def waits_for_min_ready_seconds(start: Start) -> None:
    """A pod is available once it has been ready for minReadySeconds.

    The pods become ready at 6 s and at 16 s. At 20 s, minReadySeconds changes from 100 to 20.
    """
    story = start(replica_set(2, minReadySeconds=100), pods={2: {"readyAfter": 15}})
    story.run_until(20)
    story.patch(REPLICA_SET, {"spec": {"minReadySeconds": 20}})
    for time, available in (25, 0), (29, 1), (35, 1), (39, 2):
        story.run_until(time)
        story.expect_status(REPLICA_SET, readyReplicas=2, availableReplicas=available)


@rule("Report the status", "status_differs", "update_status")
def writes_only_changes(start: Start) -> None:
    """A sync that changes nothing writes nothing.

    A ReplicaSet whose status has zeros gets a new label at 10 s.
    """
    story = start(replica_set(1, image="app:broken"))
    story.run_for(10)
    story.expect_created(1)
    story.patch(REPLICA_SET, {"metadata": {"labels": {"edit": "1"}}})
    story.run_for(3)
    writes = story.writes("replicasets", "pods", since=10)
    story.expect("the number of writes to the status or the pods since 10 s", len(writes), 0)
