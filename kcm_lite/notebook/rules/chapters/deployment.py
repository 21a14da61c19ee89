"""Chapter 5: a Deployment moves its pods to a new template, within limits."""

from typing import Any

from kcm_lite.api.codec.serial import encode
from kcm_lite.notebook.rules.expected import (
    about,
    at_least,
    at_most,
    in_words,
)
from kcm_lite.notebook.rules.objects import (
    DEPLOYMENT,
    KEEP,
    NEVER_READY,
    RECREATE,
    Json,
    deployment,
    image_of,
    is_serving,
    rolling,
    with_sidecar,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story

GROUP = Group("deployment", "Deployment", 5)
rule = GROUP.rule

REVISION = "deployment.kubernetes.io/revision"
HASH = "pod-template-hash"
STATUS = "Is it done, or is it stuck?"
COMPLETE = "NewReplicaSetAvailable"
EXCEEDED = "ProgressDeadlineExceeded"


def deploy(start: Start, manifest: Json, **options: Any) -> Story:
    """Return a story at 60 s, in which a Deployment has rolled out ``app:1``."""
    story = start(manifest, **options)
    story.run_for(60)
    story.expect_sizes({"app:1": manifest["spec"]["replicas"]})
    return story


def total_replicas(story: Story) -> list[tuple[float, float]]:
    return story.history("replicasets", lambda each: each["spec"]["replicas"])


def expect_condition(story: Story, name: str, status: str, reason: str = "") -> None:
    condition = story.conditions(DEPLOYMENT).get(name, {})
    expected = {"status": status, "reason": reason} if reason else {"status": status}
    story.expect(f"the condition {name}", {key: condition.get(key) for key in expected}, expected)


def expect_one_version(story: Story) -> None:
    """Check that the pods of two images have never run together."""
    images: dict[str, str] = {}
    history = [(0.0, 0.0)]
    for write in story.writes_to("pods"):
        images.pop(write.name, None)
        if write.new and (pod := encode(write.new))["status"]["phase"] in ("Pending", "Running"):
            images[write.name] = image_of(pod)
        history.append((write.t, len(set(images.values()))))
    story.expect_always("versions that have pods", history, at_most(1))


@rule(
    "One ReplicaSet for each version",
    "new_replica_set",
    "template_hash",
    "template_of",
    "find_rollout",
    "ensure_new",
    "sync_deployment",
    "roll",
    "set_size",
)
def has_a_replica_set_for_each_template(start: Start) -> None:
    """Each template gets its own ReplicaSet, which selects a hash of it.

    A Deployment of two pods in the namespace shop changes its image, and the manager restarts.
    """
    story = deploy(start, deployment(2), namespace="shop")
    story.roll_out("app:2")
    story.restart()
    story.run_for(3)
    story.expect_sizes({"app:1": 0, "app:2": 2})
    hashes = set()
    for each in story.replica_sets().values():
        selected = each["spec"]["selector"].get("matchLabels", {}).get(HASH)
        labeled = each["metadata"].get("labels", {}).get(HASH)
        story.expect(f"the {HASH} in a ReplicaSet's selector", selected, labeled or "a hash")
        hashes.add(selected)
    story.expect("the number of different hashes", len(hashes), 2)

    case = "Instead, a second container's arguments change, and then an annotation of the template."
    story = deploy(start, with_sidecar(deployment(0)), case=case)
    story.apply(with_sidecar(deployment(0), args=["--verbose"]))
    story.run_for(3)
    story.patch(DEPLOYMENT, {"spec": {"template": {"metadata": {"annotations": {"edit": "1"}}}}})
    story.run_for(3)
    story.expect("the number of ReplicaSets", len(story.read_all("replicasets")), 3)


@rule("One ReplicaSet for each version", "sync_deployment", "template_hash", "new_replica_set")
def stops_when_it_is_deleted(start: Start) -> None:
    """A deleted Deployment neither rolls out nor blocks a new one with its name.

    A terminating Deployment gets a new image. It is then removed and created again, while its
    ReplicaSet remains.
    """
    story = deploy(start, deployment(1))
    story.patch(DEPLOYMENT, {"metadata": {"finalizers": [KEEP]}})
    story.delete(DEPLOYMENT)
    story.roll_out("app:2", seconds=10)
    story.expect_sizes({"app:1": 1})
    story.patch(DEPLOYMENT, {"metadata": {"finalizers": None}})
    story.run_for(2)
    story.apply(deployment(1))
    story.run_for(10)
    story.expect("the number of ReplicaSets", len(story.read_all("replicasets")), 2)


@rule("Rolling update", "limits", "in_pods", "rolling_update", "available", "roll")
def keeps_its_limits(start: Start) -> None:
    """A rolling update keeps enough pods available, and stays within its surge.

    A Deployment gets a new image at 60 s. The surge is rounded up, and maxUnavailable down. If
    both are 0, one pod may be unavailable.
    """
    cases: list[tuple[int, int | str, int | str, int, int]] = [
        (10, "25%", "25%", 8, 13),
        (3, 1, 0, 3, 4),
        (4, 0, 2, 2, 4),
        (3, 0, "5%", 2, 3),
    ]
    for replicas, surge, unavailable, minimum, maximum in cases:
        case = f"replicas={replicas}, maxSurge={surge}, maxUnavailable={unavailable}"
        story = deploy(start, deployment(replicas, strategy=rolling(surge, unavailable)), case=case)
        story.roll_out("app:2", seconds=0)
        story.run_while(lambda: story.sizes() != {"app:1": 0, "app:2": replicas}, 100)
        story.run_for(8)
        available = story.history("pods", is_serving)
        story.expect_always("available pods", available, at_least(minimum), since=55)
        story.expect_always("replicas in all", total_replicas(story), at_most(maximum), since=55)
        story.expect_sizes({"app:1": 0, "app:2": replicas})


@rule("Rolling update", "limits", "in_pods", "rolling_update")
def stops_at_a_broken_image(start: Start) -> None:
    """A rollout of a broken image goes as far as its limits allow, and stops.

    A Deployment gets an image that never becomes ready. The surge is rounded up, and maxUnavailable
    down.
    """
    cases: list[tuple[int, int | str, int | str, int, int]] = [
        (6, "25%", "25%", 5, 3),
        (2, "100%", "50%", 1, 2),
        (2, 0, 3, 0, 2),
    ]
    for replicas, surge, unavailable, old, new in cases:
        case = f"replicas={replicas}, maxSurge={surge}, maxUnavailable={unavailable}"
        story = deploy(start, deployment(replicas, strategy=rolling(surge, unavailable)), case=case)
        story.roll_out("app:broken")
        story.expect_sizes({"app:1": old, "app:broken": new})


@rule("Rolling update", "rolling_update", "available")
def rolls_forward(start: Start) -> None:
    """A good image replaces the unavailable pods first.

    A rollout of four pods is stuck on a broken image, and gets a third image at 120 s.
    """
    story = deploy(start, deployment(4))
    story.roll_out("app:broken", "app:3")
    story.expect_always("available pods", story.history("pods", is_serving), at_least(3), since=55)
    story.expect_always("replicas in all", total_replicas(story), at_most(5), since=55)
    story.expect_sizes({"app:1": 0, "app:3": 4, "app:broken": 0})


@rule("Recreate", "has_stopped", "recreate", "sync_deployment")
def recreate_never_runs_two_versions(start: Start) -> None:
    """Recreate starts no new pod until the last old pod has stopped.

    A Deployment of two pods gets new images at 60 s and 120 s, and then its first image again. Pods
    2, 4 and 6 need 20 seconds to stop.
    """
    pods = {number: {"terminationGrace": 20} for number in (2, 4, 6)}
    story = deploy(start, deployment(2, strategy=RECREATE), pods=pods)
    story.roll_out("app:2", "app:3", "app:1")
    expect_one_version(story)


@rule("Recreate", "new_deployment_controller", "has_stopped", "recreate")
def recreate_continues(start: Start) -> None:
    """Recreate continues as soon as the last old pod has stopped.

    A Deployment of one pod gets a new image at 60 s. The old pod needs 20 seconds to stop.
    """
    for fate in "stops", "is force-deleted at 70 s", "stops, but has a finalizer":
        manifest = deployment(1, strategy=RECREATE)
        story = deploy(start, manifest, pods={1: {"terminationGrace": 20}}, case=f"It {fate}.")
        if "finalizer" in fate:
            story.patch(story.pod(1), {"metadata": {"finalizers": [KEEP]}})
        story.roll_out("app:2", seconds=10)
        if "force-deleted" in fate:
            story.delete(story.pod(1), grace_period_seconds=0)
        story.run_until(85)
        story.expect_sizes({"app:1": 0, "app:2": 1})


@rule("Recreate", "recreate", "sync_deployment")
def recreate_creates_the_replica_set_last(start: Start) -> None:
    """Recreate creates the new ReplicaSet only after the old pods have stopped.

    A Deployment gets a new image at 60 s, and its pod needs 20 seconds to stop. A pause at that
    point would scale up the newest ReplicaSet.
    """
    story = deploy(start, deployment(1, strategy=RECREATE), pods={1: {"terminationGrace": 20}})
    story.roll_out("app:2", seconds=10)
    story.expect_sizes({"app:1": 0})


def revision_of(obj: Json) -> str | None:
    annotations: dict[str, str] = obj["metadata"].get("annotations", {})
    return annotations.get(REVISION)


@rule("Revisions", "with_highest_revision", "revision", "update_new", "ensure_new")
def numbers_its_revisions(start: Start) -> None:
    """The new ReplicaSet has the highest revision, even after a rollback.

    The images are app:1, app:2 and app:broken. Then kubectl rollout undo runs.
    """

    def expect_revisions(expected: dict[str, str]) -> None:
        actual = {image: revision_of(each) for image, each in story.replica_sets().items()}
        story.expect("the revision of each image's ReplicaSet", actual, expected)
        own = revision_of(story.read(DEPLOYMENT))
        story.expect("the Deployment's revision", own, max(expected.values(), key=int))

    story = deploy(start, deployment(1))
    story.roll_out("app:2", "app:broken", seconds=20)
    expect_revisions({"app:1": "1", "app:2": "2", "app:broken": "3"})
    story.rollout.undo(DEPLOYMENT)
    story.run_for(10)
    story.expect_sizes({"app:1": 0, "app:2": 1, "app:broken": 0})
    expect_revisions({"app:1": "1", "app:2": "4", "app:broken": "3"})

    story = deploy(start, deployment(0), case="Instead, the images are app:1 to app:11.")
    story.roll_out(*(f"app:{number}" for number in range(2, 12)), seconds=2)
    expect_revisions({f"app:{number}": str(number) for number in range(1, 12)})


@rule("Inherited settings", "with_settings_of", "update_new", "with_annotations")
def copies_its_annotations(start: Start) -> None:
    """The new ReplicaSet gets the Deployment's annotations, and keeps its own.

    The ReplicaSet gets the annotation team. The Deployment gets the annotation cause, and that of
    kubectl apply, which must not be copied.
    """
    applied = "kubectl.kubernetes.io/last-applied-configuration"
    story = deploy(start, deployment(1))
    ref = f"replicaset/{story.replica_sets()['app:1']['metadata']['name']}"
    story.patch(ref, {"metadata": {"annotations": {"team": "shop"}}})
    story.patch(DEPLOYMENT, {"metadata": {"annotations": {"cause": "a fix", applied: "{}"}}})
    story.run_for(3)
    annotations = story.read(ref)["metadata"].get("annotations", {})
    found = [name for name in ("cause", "team", applied) if name in annotations]
    story.expect("the ReplicaSet's annotations among those three", found, ["cause", "team"])


@rule("Inherited settings", "with_settings_of", "update_new", "available")
def waits_for_min_ready_seconds(start: Start) -> None:
    """A rollout waits until a new pod has been ready for minReadySeconds.

    A Deployment of one pod with minReadySeconds=20 gets a new image. Its pod is ready at 66 s.
    """
    story = deploy(start, deployment(1, minReadySeconds=20))
    story.roll_out("app:2", seconds=24)
    story.expect_sizes({"app:1": 1, "app:2": 1})
    story.run_for(7)
    story.expect_sizes({"app:1": 0, "app:2": 1})
    story.patch(DEPLOYMENT, {"spec": {"minReadySeconds": 0}})
    story.run_for(2)
    copied = story.replica_sets()["app:2"]["spec"].get("minReadySeconds", 0)
    story.expect("the ReplicaSet's minReadySeconds, after a change to 0", copied, 0)


@rule("Pause", "scale", "set_size", "sync_deployment")
def pauses(start: Start) -> None:
    """A paused Deployment scales, but does not roll out.

    A Deployment with app:2 is paused, gets app:3, is scaled to 3, 0 and 2, and is resumed.
    """
    story = deploy(start, deployment(1))
    story.roll_out("app:2", seconds=20)
    story.rollout.pause(DEPLOYMENT)
    story.roll_out("app:3", seconds=10)
    for replicas in 3, 0, 2:
        story.scale(DEPLOYMENT, replicas)
        story.run_for(10)
        story.expect_sizes({"app:1": 0, "app:2": replicas})
    story.rollout.resume(DEPLOYMENT)
    story.run_for(30)
    story.expect_sizes({"app:1": 0, "app:2": 0, "app:3": 2})


@rule(
    "Scale first", "scale", "is_scaling_event", "is_rescaled", "set_size", "with_desired_replicas"
)
def scales_before_it_rolls_out(start: Start) -> None:
    """A new replica count applies immediately, and before a new template.

    A Deployment is scaled to 3, 0 and 1. Then one change sets four replicas and a broken image.
    """
    cases = [(rolling(1, 1), 3, 2), (RECREATE, 0, 4)]
    for strategy, old, new in cases:
        story = deploy(start, deployment(1, strategy=strategy), case=in_words(strategy))
        for replicas in 3, 0, 1:
            story.scale(DEPLOYMENT, replicas)
            story.run_for(3)
            story.expect_sizes({"app:1": replicas})
        story.apply(deployment(4, strategy=strategy, image="app:broken"))
        story.run_for(30)
        story.expect_sizes({"app:1": old, "app:broken": new})

    case = "Instead, it is scaled from 0 to 1, while updates of ReplicaSets fail for a second."
    story = deploy(start, deployment(0), case=case)
    story.reject_updates("replicasets", 1)
    story.scale(DEPLOYMENT, 1)
    story.run_while(lambda: story.sizes() != {"app:1": 1}, 100)
    story.expect_sizes({"app:1": 1})


@rule(
    "The other cases of scaling",
    "scale",
    "needs_proportional_scaling",
    "record_desired_replicas",
    "report_unsupported",
)
def never_ignores_scaling_in_a_rollout(start: Start) -> None:
    """Scaling during a rollout is proportional, or else it gets a warning Event.

    A rollout of four pods is stuck on a broken image. It is paused and resumed, which needs no
    warning. It is then scaled to eight, and gets its first image again.
    """
    story = deploy(start, deployment(4))
    story.roll_out("app:broken", seconds=10)
    before = story.sizes()
    story.rollout.pause(DEPLOYMENT)
    story.run_for(5)
    story.expect_sizes(before)
    story.expect("the number of warning Events", len(story.events(DEPLOYMENT, "Warning")), 0)
    story.rollout.resume(DEPLOYMENT)
    story.scale(DEPLOYMENT, 8)
    story.run_for(10)
    if story.sizes()["app:1"] <= before["app:1"]:
        warnings = story.events(DEPLOYMENT, "Warning")
        story.expect("the number of warning Events", len(warnings), at_least(1))
    story.roll_out("app:1")
    story.expect_sizes({"app:1": 8, "app:broken": 0})


@rule(STATUS, "status_counters", "report_rollout", "sync_deployment")
def sums_its_replica_sets(start: Start) -> None:
    """The counters in the status are sums over the ReplicaSets.

    A rollout of four pods is stuck, with three old pods and two that never become ready.
    """
    story = deploy(start, deployment(4))
    story.expect_status(DEPLOYMENT, replicas=4, updatedReplicas=4, unavailableReplicas=0)
    story.roll_out("app:broken", seconds=20)
    story.expect_status(DEPLOYMENT, replicas=5, updatedReplicas=2, readyReplicas=3)
    story.expect_status(DEPLOYMENT, availableReplicas=3, unavailableReplicas=2)
    story.expect_status(DEPLOYMENT, observedGeneration=story.object(DEPLOYMENT).metadata.generation)
    story.patch(DEPLOYMENT, {"metadata": {"labels": {"edit": "1"}}})
    story.run_for(3)
    writes = story.writes("deployments", "replicasets", since=80)
    story.expect("the writes, including the status, after a new label", len(writes), 0)


@rule(STATUS, "available_condition", "is_complete", "report_rollout", "limits")
def reports_whether_it_is_available(start: Start) -> None:
    """With too few pods, Available is false, but a complete rollout stays complete.

    Of four pods, two are deleted in turn, and their replacements never become ready. The progress
    deadline is 30 s.
    """
    cases = [(rolling(1, 1), [True, True, False]), (RECREATE, [True, False])]
    for strategy, expected in cases:
        manifest = deployment(4, progressDeadlineSeconds=30, strategy=strategy)
        pods = {5: NEVER_READY, 6: NEVER_READY}
        story = deploy(start, manifest, pods=pods, case=in_words(strategy))
        for deleted, is_available in enumerate(expected):
            if deleted:
                story.delete(story.pod(deleted))
                story.run_for(40)
            reason = "MinimumReplicasAvailable" if is_available else "MinimumReplicasUnavailable"
            expect_condition(story, "Available", str(is_available), reason)
            expect_condition(story, "Progressing", "True", COMPLETE)


@rule("The times of conditions", "merge_conditions", "report_rollout")
def keeps_its_conditions(start: Start) -> None:
    """A transition time changes only with its status, and other conditions stay.

    A Deployment is available from 6 s on. Another program adds the condition Audited, and then a
    rollout succeeds.
    """
    story = deploy(start, deployment(1))
    audited = {"type": "Audited", "status": "True"}
    story.patch_status(DEPLOYMENT, conditions=[*story.conditions(DEPLOYMENT).values(), audited])
    story.roll_out("app:2", seconds=20)
    expected = ["Audited", "Available", "Progressing"]
    story.expect("the true conditions", story.true_conditions(DEPLOYMENT), expected)
    for name, time in ("Progressing", 0), ("Available", 7):
        actual = story.seconds(story.conditions(DEPLOYMENT)[name].get("lastTransitionTime"))
        story.expect(f"the lastTransitionTime of the condition {name}", actual, about(time, 3))


@rule(STATUS, "progressing_condition", "progress_deadline", "has_progressed", "report_rollout")
def exceeds_its_progress_deadline(start: Start) -> None:
    """A rollout without progress exceeds its deadline, unless it is paused.

    A Deployment with progressDeadlineSeconds=30 gets a broken image at 60 s. That is only reported,
    and never undone.
    """
    for pause in 0, 60:
        case = "It is paused from 70 s to 130 s." if pause else ""
        story = deploy(start, deployment(1, progressDeadlineSeconds=30), case=case)
        story.roll_out("app:broken", seconds=10)
        expect_condition(story, "Progressing", "True", "ReplicaSetUpdated")
        if pause:
            story.rollout.pause(DEPLOYMENT)
            story.run_for(pause)
            expect_condition(story, "Progressing", "Unknown", "DeploymentPaused")
            story.rollout.resume(DEPLOYMENT)
            story.run_for(10)
        story.run_for(18)
        reason = story.conditions(DEPLOYMENT)["Progressing"].get("reason")
        story.expect(f"whether the condition already says {EXCEEDED}", reason == EXCEEDED, False)
        story.run_for(7)
        expect_condition(story, "Progressing", "False", EXCEEDED)
        story.expect_sizes({"app:1": 1, "app:broken": 1})


@rule(STATUS, "has_progressed", "progressing_condition")
def progress_restarts_the_deadline(start: Start) -> None:
    """Each pod that becomes ready or available restarts the progress deadline.

    The deadline is 30 s. Two pods become ready at 21 s and 61 s, and available 20 seconds later.
    """
    manifest = deployment(2, progressDeadlineSeconds=30, minReadySeconds=20)
    story = start(manifest, pods={1: {"readyAfter": 20}, 2: {"readyAfter": 60}})
    for time in 39, 59, 79:
        story.run_until(time)
        expect_condition(story, "Progressing", "True", "ReplicaSetUpdated")
    story.run_until(86)
    expect_condition(story, "Progressing", "True", COMPLETE)


@rule("Prune the history", "prune_history", "may_prune", "sync_deployment")
def prunes_its_history(start: Start) -> None:
    """The lowest revisions beyond revisionHistoryLimit are deleted.

    With a limit of 2, the images are app:1, app:2, app:1, app:3 and app:4. Then the limit is 0.
    """
    story = deploy(start, deployment(1, revisionHistoryLimit=2))
    story.roll_out("app:2", "app:1", "app:3", seconds=15)
    story.expect_sizes({"app:1": 0, "app:2": 0, "app:3": 1})
    story.roll_out("app:4", seconds=15)
    story.expect_sizes({"app:1": 0, "app:3": 0, "app:4": 1})
    story.patch(DEPLOYMENT, {"spec": {"revisionHistoryLimit": 0}})
    story.run_for(3)
    story.expect_sizes({"app:4": 1})

    case = "Instead, the limit is 1, and the images are app:1 to app:11."
    story = deploy(start, deployment(0, revisionHistoryLimit=1), case=case)
    story.roll_out(*(f"app:{number}" for number in range(2, 12)), seconds=2)
    story.expect_sizes({"app:10": 0, "app:11": 0})


@rule("Prune the history", "may_prune", "prune_history", "sync_deployment")
def prunes_nothing_that_is_needed(start: Start) -> None:
    """History stays during a rollout, and a pause prunes only empty ReplicaSets.

    The images are app:1, app:2 and app:broken. Then revisionHistoryLimit becomes 0, and the
    Deployment is paused.
    """
    story = deploy(start, deployment(1))
    story.roll_out("app:2", "app:broken", seconds=15)
    story.patch(DEPLOYMENT, {"spec": {"revisionHistoryLimit": 0}})
    story.run_for(5)
    story.expect_sizes({"app:1": 0, "app:2": 1, "app:broken": 1})
    story.rollout.pause(DEPLOYMENT)
    story.run_for(5)
    story.expect_sizes({"app:2": 1, "app:broken": 1})
