"""Scaling during a rollout keeps the proportions of the ReplicaSets."""

import math
from typing import Any

from kcm_lite.notebook.rules.chapters.deployment import deploy
from kcm_lite.notebook.rules.expected import (
    Range,
    between,
    in_words,
)
from kcm_lite.notebook.rules.objects import (
    DEPLOYMENT,
    NEVER_READY,
    crash,
    deployment,
    lag,
    rolling,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story

SECTION = "Scale proportionally"


def stuck(start: Start, replicas: int, **options: Any) -> Story:
    """Return a story at 80 s, in which a rollout with the default limits is stuck."""
    story = deploy(start, deployment(replicas), **options)
    story.roll_out("app:broken", seconds=20)
    old = replicas - replicas // 4
    story.expect_sizes({"app:1": old, "app:broken": maximum(replicas) - old})
    return story


def maximum(replicas: int) -> int:
    return replicas + math.ceil(replicas / 4)


def is_started(start: Start) -> bool:
    story = stuck(start, 4)
    story.scale(DEPLOYMENT, 8)
    story.run_for(5)
    return story.sizes().get("app:1") != 3 or not story.events(DEPLOYMENT, "Warning")


GROUP = Group(
    "proportional",
    "Proportional scaling",
    7,
    is_started,
    "When a rollout is scaled, your manager records a warning and leaves the old ReplicaSet alone.",
)
rule = GROUP.rule


def scale_and_expect_shares(story: Story, replicas: int, surge: int | None = None) -> None:
    """Each ReplicaSet may round its share either way, as long as the sum is right."""
    total = maximum(replicas) if surge is None else replicas + surge
    before = story.sizes()
    story.scale(DEPLOYMENT, replicas)
    story.run_for(20)
    expected: dict[str, int | Range] = {}
    for image, size in before.items():
        share, remainder = divmod(size * total, sum(before.values()))
        expected[image] = between(share, share + 1) if remainder else share
    story.expect_sizes(expected)
    story.expect("the replicas in all", sum(story.sizes().values()), total)


@rule(SECTION)
def scales_up(start: Start) -> None:
    """The ReplicaSets keep their shares of the replicas plus the surge.

    A rollout of 10 replicas is stuck at 8 old and 5 new pods. It is scaled to 20, which allows 25.
    """
    story = stuck(start, 10)
    scale_and_expect_shares(story, 20)
    story.expect("the number of warning Events", len(story.events(DEPLOYMENT, "Warning")), 0)


@rule(SECTION)
def scales_during_a_pause(start: Start) -> None:
    """The shares add up exactly, while paused and when scaling down too.

    A stuck rollout with a maxSurge of 25% is paused, and is then scaled several times.
    """
    for first, *others in (1, 4, 2, 0), (4, 9, 5):
        story = stuck(start, first, case=f"The replicas are {in_words([first, *others])}.")
        story.rollout.pause(DEPLOYMENT)
        for replicas in others:
            scale_and_expect_shares(story, replicas)

    case = "Instead, maxSurge is 2, and three ReplicaSets are active. The replicas are 4, 10, 0."
    pods = dict.fromkeys(range(6, 20), NEVER_READY)
    story = deploy(start, deployment(4, strategy=rolling(2, 0)), pods=pods, case=case)
    story.roll_out("app:2", "app:broken", seconds=20)
    story.rollout.pause(DEPLOYMENT)
    scale_and_expect_shares(story, 10, surge=2)
    story.scale(DEPLOYMENT, 0)
    story.run_for(5)
    left = sum(story.sizes().values())
    story.expect("the replicas after a scale to 0, where maxSurge does not apply", left, 0)


@rule(SECTION)
def lets_the_rollout_continue(start: Start) -> None:
    """After scaling, the rollout continues.

    A stuck rollout of four pods is scaled, and then gets a good image. Each ReplicaSet must record
    the new replica count, even if its own size stays.
    """
    for replicas in 3, 5:
        story = stuck(start, 4, case=f"The new replica count is {replicas}.")
        story.scale(DEPLOYMENT, replicas)
        story.run_for(10)
        story.roll_out("app:3")
        story.expect_sizes({"app:1": 0, "app:3": replicas, "app:broken": 0})


@rule(SECTION)
def drops_old_pods_when_saturated(start: Start) -> None:
    """If the new ReplicaSet has all desired pods available, the old ones get none.

    A rollout of one pod is paused just before its new pod becomes ready.
    """
    story = deploy(start, deployment(1))
    story.roll_out("app:2", seconds=3)
    story.rollout.pause(DEPLOYMENT)
    story.run_for(2)
    story.expect_sizes({"app:1": 1, "app:2": 1})
    story.run_for(18)
    story.expect_sizes({"app:1": 0, "app:2": 1})


@rule(SECTION)
def survives_a_crash(start: Start) -> None:
    """The shares are right even if the manager is interrupted between two updates.

    A paused rollout has 3 old and 2 new pods, and is scaled from 4 to 12, which allows 15.
    """
    for is_crash in True, False:
        case = "The manager crashes after its first update."
        if not is_crash:
            case = "The watch of ReplicaSets lags by two seconds."
        story = stuck(start, 4, case=case)
        story.rollout.pause(DEPLOYMENT)
        story.run_for(5)
        next_write = story.transport.writes + 1
        story.inject(crash(afterWrite=next_write) if is_crash else lag("replicasets", 2))
        scale_and_expect_shares(story, 12)
