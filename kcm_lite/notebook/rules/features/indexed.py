"""An Indexed Job runs each index until it has succeeded once."""

from typing import Any

from kcm_lite.api import Pod
from kcm_lite.api.codec.serial import encode
from kcm_lite.notebook.rules.chapters.job import (
    COMPLETE,
    FAILED,
    FAILING,
    INDEX,
    crashing_after_each_write,
    delays,
    expect_conditions,
    run_to_pod,
)
from kcm_lite.notebook.rules.expected import (
    at_least,
    at_most,
)
from kcm_lite.notebook.rules.objects import (
    JOB,
    Json,
    exits,
    job,
    lag,
    with_sidecar,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import Start, Story
from kcm_lite.notebook.stories import is_active

SECTION = "Run Indexed Jobs"


def indexed(completions: int, parallelism: int, **spec: Any) -> Json:
    return job(completionMode="Indexed", completions=completions, parallelism=parallelism, **spec)


def is_started(start: Start) -> bool:
    story = start(indexed(2, 2))
    story.run_for(5)
    return bool(story.writes("jobs", "pods"))


GROUP = Group(
    "indexed",
    "Indexed Jobs",
    7,
    is_started,
    'Your manager leaves an Indexed Job alone. It does so until SUPPORTED has "completionMode".',
)
rule = GROUP.rule


def indexes(story: Story) -> list[str]:
    """Return the index of each pod, in the order of their creation."""
    pods = [encode(write.new) for write in story.creations() if write.new]
    return [pod["metadata"].get("annotations", {}).get(INDEX, "none") for pod in pods]


def expect_runs(story: Story, *expected: int) -> None:
    actual = sorted(indexes(story), key=lambda text: (len(text), text))
    story.expect("the indexes of all pods so far", actual, [str(index) for index in expected])


def expect_completed(story: Story, *expected: int) -> None:
    """Accept ``0-2`` as well as ``0,1,2``."""
    actual: list[int] = []
    for part in filter(None, story.status(JOB).get("completedIndexes", "").split(",")):
        first, _, last = part.partition("-")
        actual += range(int(first), int(last or first) + 1)
    story.expect("status.completedIndexes", actual, list(expected))
    story.expect_status(JOB, succeeded=len(expected))


@rule(SECTION)
def tells_each_pod_its_index(start: Start) -> None:
    """Each pod has its index in an annotation, and in JOB_COMPLETION_INDEX.

    A Job has five completions and a parallelism of two. Its template has an annotation and two
    containers. The first has an environment variable of its own.
    """
    manifest = with_sidecar(indexed(5, 2))
    template = manifest["spec"]["template"]
    template["metadata"]["annotations"] = {"team": "shop"}
    template["spec"]["containers"][0]["env"] = [{"name": "MODE", "value": "fast"}]
    story = start(manifest, namespace="shop")
    story.run_for(5)
    expect_runs(story, 0, 1)
    for pod in story.read_all("pods"):
        annotations = pod["metadata"]["annotations"]
        story.expect("the template's annotation", annotations.get("team"), "shop")
        for container in pod["spec"]["containers"]:
            environment = container.get("env", [])
            actual = sorted(f"{each['name']}={_value(each, pod)}" for each in environment)
            expected = [f"JOB_COMPLETION_INDEX={annotations[INDEX]}"]
            if container["name"] == "app":
                expected.append("MODE=fast")
            story.expect(f"the {container['name']} container's environment", actual, expected)


def _value(variable: Json, pod: Json) -> object:
    """Return a variable's value, which may come from the index in the pod's metadata."""
    path = variable.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath")
    for field in "annotations", "labels":
        if path == f"metadata.{field}['{INDEX}']":
            return pod["metadata"].get(field, {}).get(INDEX)
    return variable.get("value")


@rule(SECTION)
def runs_each_index_once(start: Start) -> None:
    """Each index runs once, and completedIndexes lists it in increasing order.

    A Job has 11 completions and a parallelism of four. Its first pod takes longest.
    """
    story = start(indexed(11, 4, command="sleep 3"), pods={1: exits(40)})
    story.run_for(3)
    expect_runs(story, 0, 1, 2, 3)
    story.run_until(35)
    story.expect_always("active pods", story.history("pods", is_active), at_most(4))
    expect_completed(story, *range(1, 11))
    expect_conditions(story, [])
    story.run_for(15)
    expect_runs(story, *range(11))
    expect_completed(story, *range(11))
    expect_conditions(story, COMPLETE)

    story = start(indexed(11, 4), case="Its parallelism drops to two at 10 s.")
    story.run_for(10)
    story.patch(JOB, {"spec": {"parallelism": 2}})
    story.run_for(10)
    story.expect("the number of active pods", len(story.active_pods()), 2)
    story.expect_status(JOB, succeeded=0, failed=0)


@rule(SECTION)
def retries_a_failed_index(start: Start) -> None:
    """A failed index is retried after the backoff, and counts as a failure.

    A Job runs two indexes in turn. The first three pods fail.
    """
    pods = {number: exits(5, 1) for number in (1, 2, 3)}
    story = start(indexed(2, 1, command="sleep 5"), pods=pods)
    run_to_pod(story, 5)
    story.run_for(15)
    expect_runs(story, 0, 0, 0, 0, 1)
    story.expect("the delay after the third failure", delays(story)[2], at_least(1.5))
    story.expect_status(JOB, succeeded=2, failed=3)

    story = start(indexed(2, 1, command=FAILING, backoffLimit=1), case="Its backoffLimit is 1.")
    run_to_pod(story, 2)
    story.run_for(60)
    expect_runs(story, 0, 0)
    expect_conditions(story, FAILED, "BackoffLimitExceeded")

    case = "Instead, two of three indexes run together, and only the first pod fails."
    story = start(indexed(3, 2), pods={1: exits(5, 1)}, case=case)
    run_to_pod(story, 3)
    story.expect("the index of the third pod", indexes(story)[2], indexes(story)[0])


@rule(SECTION)
def remembers_deleted_pods(start: Start) -> None:
    """An index stays complete when its pod is deleted, even after a crash.

    A Job runs two indexes in turn. A user deletes each pod as soon as it has succeeded.
    """
    for story in crashing_after_each_write(start, indexed(2, 1, command="sleep 2")):
        for _ in range(30):
            story.run_for(0.5)
            for pod in story.objects(Pod):
                if pod.status.phase == "Succeeded" and not pod.metadata.deletion_timestamp:
                    story.delete(f"pod/{pod.metadata.name}")
        expect_runs(story, 0, 1)
        expect_completed(story, 0, 1)
        expect_conditions(story, COMPLETE)


@rule(SECTION)
def runs_once_with_a_stale_cache(start: Start) -> None:
    """A stale cache does not make an index run twice.

    A Job has four completions and a parallelism of two.
    """
    for resource in "pods", "jobs":
        case = f"The watch of {resource} lags by three seconds."
        story = start(indexed(4, 2, command="sleep 5"), faults=[lag(resource, 3)], case=case)
        story.run_for(60)
        expect_runs(story, 0, 1, 2, 3)
        expect_completed(story, 0, 1, 2, 3)


@rule(SECTION)
def leaves_other_jobs_unchanged(start: Start) -> None:
    """A Job that is not Indexed has no indexes.

    An ordinary Job has two completions.
    """
    story = start(job(command="sleep 3", completions=2))
    story.run_for(20)
    story.expect("the indexes of its pods", indexes(story), ["none", "none"])
    story.expect("status.completedIndexes", story.status(JOB).get("completedIndexes") or None, None)
    expect_conditions(story, COMPLETE)
