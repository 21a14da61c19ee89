"""Events tell ``kubectl describe`` what the Deployment controller has done."""

from collections import Counter

from kcm_lite.api.codec.serial import encode
from kcm_lite.notebook.rules.chapters.deployment import deploy
from kcm_lite.notebook.rules.expected import (
    about,
    at_least,
)
from kcm_lite.notebook.rules.objects import (
    DEPLOYMENT,
    RECREATE,
    deployment,
    lag,
    rejected,
    replica_set,
    rolling,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story

SECTION = "Record Events"


def is_started(start: Start) -> bool:
    if tries_to_record(start):
        return True
    # An Event that is never awaited leaves only Python's warning, but so does a mistake in another
    # function. The warning counts if it comes whenever a Deployment scales, and not otherwise.
    if suspects := take_missing_awaits(start):
        run_without_scaling(start)
        suspects -= take_missing_awaits(start)
        tries_to_record(start)
        if suspects & start.output.warnings.keys():
            return True
    assert start.story
    start.story.expect_sizes({"app:1": 0, "app:2": 2})
    return False


def tries_to_record(start: Start) -> bool:
    """Return whether a manager sends such an Event, even if that is invalid."""
    story = start(deployment(1))
    story.run_for(10)
    story.scale(DEPLOYMENT, 2)
    story.run_for(10)
    story.roll_out("app:2", seconds=30)
    for sent in story.sent("create", "events"):
        event = sent.request.body
        is_about_pods = event.involved_object.kind in ("ReplicaSet", "Pod")
        if not is_about_pods or event.reason == "ScalingReplicaSet":
            return True
    return any("/events" in each.request for each in story.traffic.invalid)


def run_without_scaling(start: Start) -> None:
    story = start(deployment(0), replica_set(2, "api"))
    story.run_for(10)
    story.scale("replicaset/api", 1)
    story.roll_out("app:2", seconds=10)


def take_missing_awaits(start: Start) -> set[str]:
    found = {text for text in start.output.warnings if "never awaited" in text}
    for text in found:
        del start.output.warnings[text]
    return found


GROUP = Group(
    "events", "Events", 7, is_started, "Your manager records no Event when it scales a ReplicaSet."
)
rule = GROUP.rule


def expect_an_event_for_each_change(story: Story) -> None:
    changes: Counter[str] = Counter()
    for write in story.writes_to("replicasets"):
        old, new = (encode(rs)["spec"]["replicas"] if rs else 0 for rs in (write.old, write.new))
        if old != new:
            direction = "up" if new > old else "down"
            changes[f"Scaled {direction} replica set {write.name} from {old} to {new}"] += 1
    messages: Counter[str] = Counter()
    for event in story.events(DEPLOYMENT, "Normal"):
        if event.get("reason") == "ScalingReplicaSet":
            messages[event.get("message", "")] += event.get("count") or 1
    missing = list((changes - messages).elements())
    surplus = list((messages - changes).elements())
    if missing and surplus:
        story.expect("an Event's message", surplus[0], missing[0])
    story.expect("the changes that have no Event", missing, [])
    story.expect("the Events for changes that have not happened, or not as often", surplus, [])


@rule(SECTION)
def describes_the_deployment(start: Start) -> None:
    """kubectl describe finds the Event, with its type, reason and time.

    A Deployment in the namespace shop is scaled from 0 to 2 at 60 s.
    """
    story = deploy(start, deployment(0), namespace="shop")
    story.scale(DEPLOYMENT, 2)
    story.run_for(3)
    subjects = [(each["involvedObject"], each) for each in story.read_all("events")]
    events = [each for subject, each in subjects if subject.get("kind") == "Deployment"]
    story.expect("the number of Events about the Deployment", len(events), at_least(1))
    event = next((each for each in events if each.get("reason") == "ScalingReplicaSet"), events[0])
    metadata = story.read(DEPLOYMENT)["metadata"]
    for name in "namespace", "name", "uid":
        story.expect(f"involvedObject.{name}", event["involvedObject"].get(name), metadata[name])
    story.expect("the Event's type", event.get("type"), "Normal")
    story.expect("the Event's reason", event.get("reason"), "ScalingReplicaSet")
    for name in "firstTimestamp", "lastTimestamp":
        story.expect(f"the Event's {name}", story.seconds(event.get(name)), about(60))


@rule(SECTION)
def records_each_change(start: Start) -> None:
    """Each change to the size of a ReplicaSet gets one Event.

    A Deployment is created, scaled from 1 to 2, 1 and 2, and gets a new image.
    """
    for strategy in rolling(1, 0), RECREATE:
        story = deploy(start, deployment(1, strategy=strategy), case=strategy["type"])
        for replicas in 2, 1, 2:
            story.scale(DEPLOYMENT, replicas)
            story.run_for(10)
        story.roll_out("app:2")
        expect_an_event_for_each_change(story)


@rule(SECTION)
def records_nothing_else(start: Start) -> None:
    """A stale cache or a restart causes no Event for a change that did not happen.

    The watch of ReplicaSets lags by two seconds, so updates get conflicts. The manager restarts,
    and the Deployment is scaled during a stuck rollout.
    """
    story = deploy(start, deployment(2), faults=[lag("replicasets", 2)])
    story.restart()
    story.roll_out("app:broken", seconds=30)
    story.scale(DEPLOYMENT, 3)
    story.run_for(30)
    expect_an_event_for_each_change(story)

    case = "Instead, updates fail for a second while a Deployment scales, and while it recreates."
    story = deploy(start, deployment(1, strategy=RECREATE), case=case)
    for image in "app:1", "app:2":
        story.reject_updates("replicasets", 1)
        story.apply(deployment(2, strategy=RECREATE, image=image))
        story.run_for(20)
    expect_an_event_for_each_change(story)


@rule(SECTION)
def continues_without_events(start: Start) -> None:
    """A rollout continues if its Events are rejected.

    The API server rejects all Events, and a Deployment gets a new image.
    """
    story = deploy(start, deployment(2), faults=[rejected("create", "events")])
    story.roll_out("app:2", seconds=30)
    story.expect_sizes({"app:1": 0, "app:2": 2})
