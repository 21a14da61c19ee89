"""Replay upstream's recorded stories in the simulator, and check the comparison itself."""

import pytest

from tests.fidelity.controllers.managers import MINI, OURS
from tests.fidelity.controllers.random_stories.compare import (
    AGREES,
    DIFFERS,
    EVENT,
    RACE,
    STALL,
    explain,
    judge,
)
from tests.fidelity.controllers.random_stories.recording import (
    REPLAYED,
    Recording,
    replayed_stories,
)
from tests.fidelity.controllers.random_stories.simulated import play_simulated

RECORDED = Recording.load(REPLAYED)
MINI_ENDINGS = {
    "paused-until-complete": EVENT,
    "scaled-while-stuck": EVENT,
    "scaled-to-its-size": STALL,
    "failed-old-pod": STALL,
    "s6": EVENT,
    "s31": EVENT,
    "s43": STALL,
}


def replay(name, manager):
    steps = RECORDED.stories[name]
    run = play_simulated({name: steps}, manager)[name]
    return steps, RECORDED.runs[name], run, manager


@pytest.mark.slow
@pytest.mark.parametrize("name", RECORDED.stories)
def test_the_full_manager_does_what_upstream_did(name):
    played = replay(name, OURS)
    assert judge(*played).ending == AGREES, explain(name, *played)


@pytest.mark.slow
@pytest.mark.parametrize("name", RECORDED.stories)
def test_the_small_manager_does_what_upstream_did_or_has_a_reason(name):
    played = replay(name, MINI)
    ending = judge(*played).ending
    assert ending == AGREES or name in MINI_ENDINGS, explain(name, *played)
    assert ending == MINI_ENDINGS.get(name, AGREES)


def test_a_seed_still_gives_the_recorded_stories():
    assert replayed_stories() == RECORDED.stories


def seen(pods, **more):
    return {"pods": {"v1 Pending": pods}, "sets": ["v1=1"]} | more


@pytest.mark.parametrize(
    ("step", "theirs", "ours", "endings"),
    [
        ("reap", [seen(1)], seen(2), (DIFFERS, DIFFERS)),
        ("reap", [seen(1)], seen(1, sets=[]), (DIFFERS, AGREES)),
        ("reap", [seen(1)], seen(1) | {"status.failed": 1}, (DIFFERS, DIFFERS)),
        ("reap", [seen(1)], seen(2, unsupported=["scaling"]), (DIFFERS, EVENT)),
        ("reap", [seen(1, stall="waits")], seen(2), (DIFFERS, STALL)),
        ("reap", [seen(1)], seen(2, stall="waits"), (DIFFERS, DIFFERS)),
        ("reap", [seen(1), seen(2)], seen(2), (RACE, RACE)),
        ("reap", [seen(1), seen(3)], seen(2), (DIFFERS, DIFFERS)),
        ("scale-set", [seen(1)], seen(1) | {"pods": {"v1 Running": 1}}, (RACE, RACE)),
        ("scale-set", [seen(1)], seen(2, sets=["v1=2"]), (DIFFERS, DIFFERS)),
    ],
)
def test_only_the_stated_rules_excuse_a_difference(step, theirs, ours, endings):
    runs = [[each] for each in theirs]
    assert tuple(judge([[step]], runs, [ours], each).ending for each in (OURS, MINI)) == endings


def test_a_failure_shows_the_story_up_to_the_step_that_differs():
    steps = [["all-ready"], ["image", "v2"], ["reap"]]
    text = explain("s1", steps, [[seen(1)] * 3], [seen(1), seen(2), seen(3)], MINI)
    assert text.splitlines() == [
        "s1 differs under mini after step 2:",
        '   1. ["all-ready"] -> 1 v1 Pending',
        '   2. ["image", "v2"] -> 1 v1 Pending',
        "  pods: upstream {'v1 Pending': 1}, mini {'v1 Pending': 2}",
    ]
