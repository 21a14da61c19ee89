"""The TTL controller deletes a Job some time after it has finished."""

from typing import Any

from kcm_lite.notebook.rules.chapters.job import FAILING
from kcm_lite.notebook.rules.expected import (
    Range,
    at_least,
    at_most,
    between,
    in_words,
)
from kcm_lite.notebook.rules.objects import (
    JOB,
    Json,
    crash,
    job,
    lag,
    rejected,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story

SECTION = "Write a controller from a blank page"
TTL = "ttlSecondsAfterFinished"


def is_started(start: Start) -> bool:
    is_registered = start.rejection("--controllers=ttl-after-finished") is None
    if is_registered and start.rejection("--controllers=unknown") is not None:
        return True
    story = start(expiring(1))
    story.run_for(100)
    return bool(story.sent("delete", "jobs"))


GROUP = Group(
    "ttl",
    "TTL controller",
    7,
    is_started,
    'Your manager has no controller named "ttl-after-finished", and deletes no Job.',
)
rule = GROUP.rule


def expiring(ttl: int | None, **spec: Any) -> Json:
    """Return a Job that finishes at about 6 s."""
    spec = {"command": "sleep 5", "backoffLimit": 0, **spec}
    if ttl is not None:
        spec[TTL] = ttl
    return job(**spec)


def expect_deletion(story: Story, expected: Range | None) -> None:
    deletions = [sent.time for sent in story.sent("delete", "jobs") if not sent.error]
    actual = deletions[0] if deletions else "never"
    story.expect("the time at which the Job was deleted", actual, expected or "never")


def after(time: float) -> Range:
    """Timestamps have whole seconds, and the Job controller may finish a Job a second late."""
    return between(time - 0.5, time + 3.5)


@rule(SECTION)
def deletes_on_time(start: Start) -> None:
    """A Job and its pods are deleted when its TTL has passed since it finished.

    The Job finishes at 6 s.
    """
    for ttl, command in (20, "sleep 5"), (20, FAILING), (0, "sleep 5"):
        case = f"It {'fails' if command == FAILING else 'completes'}, and its TTL is {ttl}."
        story = start(expiring(ttl, command=command), case=case, controllers=["garbage-collector"])
        story.run_for(40)
        expect_deletion(story, after(6 + ttl))
        story.expect("the number of pods that remain", len(story.read_all("pods")), 0)

    case = (
        "Instead, it is in the namespace shop, and exceeds its deadline at 10 s. It fails when its "
        "pod has stopped at 30 s, and its TTL is 20."
    )
    manifest = expiring(20, command="", activeDeadlineSeconds=10)
    story = start(manifest, case=case, pods={1: {"terminationGrace": 20}}, namespace="shop")
    story.run_for(60)
    expect_deletion(story, after(50))


@rule(SECTION)
def keeps_other_jobs(start: Start) -> None:
    """A Job that has no TTL, or has not finished, is kept.

    The story lasts 25 seconds.
    """
    cases = {
        "The Job is complete, but has no TTL.": expiring(None),
        "The Job has a TTL of 0, and is running.": expiring(0, completions=100),
        "The Job has a TTL of 0 and the condition FailureTarget, but its pod is still stopping.": (
            expiring(0, command="", activeDeadlineSeconds=10)
        ),
    }
    for case, manifest in cases.items():
        story = start(manifest, case=case, pods={1: {"terminationGrace": 25}})
        story.run_for(25)
        expect_deletion(story, None)
        story.expect_created(at_least(1))


@rule(SECTION)
def follows_a_new_ttl(start: Start) -> None:
    """A change of the TTL takes effect, without polling.

    The Job finishes at 6 s, and its TTL changes at 15 s.
    """
    for old, new in (20, 60), (86_405, 20), (None, 20), (20, None):
        case = f"The TTL changes from {in_words(old)} to {in_words(new)}."
        story = start(expiring(old), case=case)
        story.run_until(15)
        expect_deletion(story, None)
        story.patch(JOB, {"spec": {TTL: new}})
        story.run_until(80)
        expect_deletion(story, after(6 + new) if new else None)
        reads = sorted(sent.time for verb in ("get", "list") for sent in story.sent(verb, "jobs"))
        story.expect_always("read requests for Jobs", story.running_total(reads), at_most(15))


@rule(SECTION)
def survives_a_restart_and_an_error(start: Start) -> None:
    """A restart does not move the expiry, and a failed deletion is retried.

    The Job finishes at 6 s, and has a TTL of 30.
    """
    story = start(expiring(30), faults=[crash(at=20)], case="The manager restarts at 20 s.")
    story.run_for(60)
    expect_deletion(story, after(36))
    faults = [rejected("delete", "jobs", times=2)]
    story = start(expiring(30), faults=faults, case="The first two deletions fail.")
    story.run_for(100)
    expect_deletion(story, between(35.5, 100))


@rule(SECTION)
def does_not_trust_a_stale_cache(start: Start) -> None:
    """A Job is not deleted because of a stale copy in the cache.

    The Job would expire at 26 s. It changes at 25 s, but that watch event takes six seconds.
    """
    for is_replaced in False, True:
        case = "A running Job replaces it." if is_replaced else "Its TTL is raised from 20 to 40."
        story = start(expiring(20), case=case)
        story.run_until(20)
        story.inject(lag("jobs", 6))
        story.run_until(25)
        expect_deletion(story, None)
        if is_replaced:
            story.delete(JOB)
            story.apply(expiring(20, command=""))
        else:
            story.patch(JOB, {"spec": {TTL: 40}})
        story.run_until(60)
        expect_deletion(story, None if is_replaced else after(46))
