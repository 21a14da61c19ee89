"""A suspended Job has no active pods, and continues when it is resumed."""

from kcm_lite.notebook.rules.chapters.job import COMPLETE, FAILED, expect_conditions
from kcm_lite.notebook.rules.expected import (
    about,
    in_words,
)
from kcm_lite.notebook.rules.objects import (
    JOB,
    Json,
    exits,
    job,
    lag,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story

SECTION = "Suspend a Job"


def is_started(start: Start) -> bool:
    story = start(job(suspend=True))
    story.run_for(5)
    return bool(story.writes("jobs", "pods"))


GROUP = Group(
    "suspend",
    "Suspending a Job",
    7,
    is_started,
    'Your manager leaves a suspended Job alone. It does so until SUPPORTED has "suspend".',
)
rule = GROUP.rule


def set_suspended(story: Story, suspend: bool, seconds: float) -> None:
    story.patch(JOB, {"spec": {"suspend": suspend}})
    story.run_for(seconds)


@rule(SECTION)
def waits_until_it_is_resumed(start: Start) -> None:
    """A Job that is created suspended gets its pods when it is resumed.

    The Job is in the namespace shop, has activeDeadlineSeconds=15, and is resumed at 20 s.
    """
    story = start(job(command="sleep 5", suspend=True, activeDeadlineSeconds=15), namespace="shop")
    story.run_for(20)
    story.expect_created(0)
    expect_conditions(story, ["Suspended"])
    set_suspended(story, False, 20)
    story.expect_created(1)
    story.expect_status(JOB, succeeded=1)


@rule(SECTION)
def stops_its_pods(start: Start) -> None:
    """Suspension deletes the active pods, and they do not count as failures.

    Of three parallel pods, the first has succeeded when the Job is suspended at 15 s.
    """
    cases: list[Json] = [{"parallelism": 3, "completions": 3}, {"parallelism": 3}]
    for spec in cases:
        story = start(job(**spec), pods={1: exits(5)}, case=in_words(spec))
        story.run_for(15)
        set_suspended(story, True, 15)
        story.expect_active()
        story.expect_status(JOB, active=0, succeeded=1, failed=0)
        story.expect("the number of pods that remain", len(story.read_all("pods")), 1)


@rule(SECTION)
def reports_the_suspension(start: Start) -> None:
    """The condition Suspended says whether the Job is suspended, and since when.

    The Job is suspended at 10 s, resumed at 30 s, and suspended again at 50 s. Ten seconds after
    each change, the manager restarts.
    """
    story = start(job())
    story.run_for(10)
    story.expect("the conditions before the first suspension", list(story.conditions(JOB)), [])
    for suspend in True, False, True:
        expected = {"type": "Suspended", "status": str(suspend), "since": about(story.now)}
        set_suspended(story, suspend, 10)
        story.restart()
        story.run_for(10)
        actual = [
            {
                "type": each["type"],
                "status": each["status"],
                "since": story.seconds(each.get("lastTransitionTime")),
            }
            for each in story.status(JOB).get("conditions", [])
        ]
        story.expect("the Job's conditions", actual, [expected])


@rule(SECTION)
def restarts_the_deadline(start: Start) -> None:
    """The deadline does not run during a suspension, and starts again afterward.

    A Job with activeDeadlineSeconds=30 is suspended at 20 s. It is resumed at 100 s, just as the
    manager restarts.
    """
    story = start(job(activeDeadlineSeconds=30))
    story.run_for(20)
    set_suspended(story, True, 80)
    expect_conditions(story, ["Suspended"])
    story.restart()
    set_suspended(story, False, 28)
    story.expect("status.startTime", story.seconds(story.status(JOB).get("startTime")), about(100))
    story.expect_active(2)
    story.run_for(12)
    expect_conditions(story, FAILED, "DeadlineExceeded")


@rule(SECTION)
def keeps_its_count_with_a_stale_cache(start: Start) -> None:
    """With a stale cache, a resumed Job runs only the remaining completions.

    A Job needs two completions, and allows no failure. It is suspended during its second pod, and
    resumed 20 seconds later.
    """
    for resource in "pods", "jobs":
        story = start(
            job(completions=2, backoffLimit=0),
            pods={1: exits(5), 3: exits(5)},
            faults=[lag(resource, 3)],
            case=f"The watch of {resource} lags by three seconds.",
        )
        story.run_for(30)
        set_suspended(story, True, 20)
        set_suspended(story, False, 40)
        story.expect_status(JOB, succeeded=2, failed=0)
        story.expect_created(3)
        expect_conditions(story, COMPLETE)
