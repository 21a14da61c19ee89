"""Chapter 2: the rate limit, and flags that are validated and then take effect.

The chapter's toy controllers send one request for each object, and so do the real ones for an
object that needs no pods. These stories count those requests.
"""

from kcm_lite.notebook.rules.chapters.startup import most_concurrent
from kcm_lite.notebook.rules.expected import (
    Broken,
    about,
    at_least,
    at_most,
)
from kcm_lite.notebook.rules.objects import (
    Json,
    job,
    replica_set,
)
from kcm_lite.notebook.rules.rule import Group
from kcm_lite.notebook.rules.story import FAST, NO_ELECTION, Start, Story
from kcm_lite.notebook.rules.traffic import Sent

GROUP = Group("options", "Options", 2)
rule = GROUP.rule

TOLERANCE = 2  # requests


def replica_sets(count: int) -> list[Json]:
    return [replica_set(0, f"web-{number}") for number in range(count)]


def syncs(story: Story, resource: str = "replicasets") -> list[Sent]:
    """Return the requests for single objects, which leaves out those of the informers."""
    return [sent for sent in story.traffic.sent if sent.resource == resource and sent.request.name]


def expect_rate(story: Story, qps: int, burst: int, seconds: int) -> None:
    """Check that the manager uses its token bucket, and never overdraws it."""
    story.run_for(seconds + 1)
    times = [sent.time for sent in syncs(story)]
    story.expect("the number of requests for ReplicaSets", len(times), at_least(1))
    for elapsed in 0.2, seconds:
        sent = [time for time in times if time <= times[0] + elapsed]
        allowed = int(burst + qps * elapsed)
        counted = f"requests within {elapsed} s"
        story.expect_always(
            counted, story.running_total(sent), at_most(allowed + TOLERANCE), times[0] - 0.5
        )
        story.expect(f"the number of {counted}", len(sent), about(allowed, TOLERANCE))


@rule("Limit the request rate", "RateLimitedClient.wait_for_token", "run_controllers", "new_config")
def limits_the_rate(start: Start) -> None:
    """A controller sends at most its burst immediately, and then its QPS.

    The QPS is 2, and the burst is 6. After 20 idle seconds, 20 ReplicaSets need a request each.
    The counts may be off by two.
    """
    story = start(flags=[NO_ELECTION, "--kube-api-qps=2", "--kube-api-burst=6"])
    story.run_for(20)
    story.apply(replica_sets(20))
    expect_rate(story, qps=2, burst=6, seconds=5)


@rule("Add the other flags", "new_parser", "parse_flags")
def has_the_defaults_of_kubernetes(start: Start) -> None:
    """The defaults have Kubernetes' values: 20 QPS, a burst of 30, and 5 workers.

    60 ReplicaSets need a request each. If you have changed a default on purpose, only this rule
    fails.
    """
    story = start(flags=[NO_ELECTION])
    story.run_for(5)
    story.apply(replica_sets(60))
    expect_rate(story, qps=20, burst=30, seconds=1)
    story.expect("the most concurrent requests", most_concurrent(syncs(story)), 5)


@rule("Add the other flags", "problems", "new_config", "parse_flags")
def rejects_invalid_flags(start: Start) -> None:
    """An invalid flag is rejected before the manager starts.

    new_config gets one mistake at a time.
    """
    start.new_config()
    for flag in (
        "--kube-api-qps=fast",
        "--kube-api-qps=-1",
        "--kube-api-burst=0",
        "--concurrent-replicaset-syncs=0",
        "--controllers=replicaste",
        "--leader-elect=maybe",
        "--leader-elect-resource-name=My_Lease",
        "--no-such-flag",
    ):
        if start.rejection(flag) is None:
            raise Broken(f"the result of {flag}", "an error", "a config")


@rule("Add the other flags", "problems", "new_config")
def reports_all_problems(start: Start) -> None:
    """One error names all flags that fail validation, with their values.

    new_config gets --controllers=replicaste and --kube-api-burst=-7.
    """
    start.new_config()
    message = start.rejection("--controllers=replicaste", "--kube-api-burst=-7")
    words = "controllers", "replicaste", "kube-api-burst", "-7"
    if not all(word in (message or "") for word in words):
        raise Broken("the error", "a message with both flags and both values", message)


@rule("Run with the config", "new_config", "run_controllers")
def starts_its_workers(start: Start) -> None:
    """A controller has as many workers as its flag says.

    Eight ReplicaSets need a request each.
    """
    for workers in 1, 7:
        flag = f"--concurrent-replicaset-syncs={workers}"
        story = start(*replica_sets(8), flags=[*FAST, flag], case=flag)
        story.run_for(3)
        story.expect("the most concurrent requests", most_concurrent(syncs(story)), workers)


@rule("Add the other flags", "new_config", "CONTROLLERS")
def runs_the_selected_controllers(start: Start) -> None:
    """Only the controllers in --controllers run.

    The cluster has a ReplicaSet and a Job.
    """
    for names in ["replicaset"], ["job"], ["replicaset", "job"]:
        flag = f"--controllers={','.join(names)}"
        story = start(replica_set(0), job(), flags=[*FAST, flag], case=flag)
        story.run_for(3)
        acted = [name for name in ("replicaset", "job") if syncs(story, f"{name}s")]
        story.expect("the controllers that have sent a request", acted, names)


@rule("Run with the config", "run_controllers", "run")
def has_separate_buckets(start: Start) -> None:
    """A busy controller slows down neither other controllers nor the election.

    With a QPS of 1 and 20 workers, 20 ReplicaSets use up their controller's tokens for a long
    time. A Job is created at 3 s.
    """
    flags = "--kube-api-qps=1", "--kube-api-burst=2", "--concurrent-replicaset-syncs=20"
    story = start(*replica_sets(20), flags=flags)
    story.run_for(3)
    story.apply(job(parallelism=0))
    story.run_for(2)
    story.expect("the number of requests for the Job", len(syncs(story, "jobs")), at_least(1))
    story.run_for(40)  # a manager that loses its Lease exits, which ends the story


@rule("Add the other flags", "run", "new_config", "Elector")
def follows_the_election_flags(start: Start) -> None:
    """The flags name the Lease, or turn the election off.

    The manager starts in a cluster that has one ReplicaSet.
    """
    named = ["--leader-elect-resource-namespace=default", "--leader-elect-resource-name=mine"]
    for flags, expected in (["--leader-elect", *named], ["default/mine"]), ([NO_ELECTION], []):
        story = start(replica_set(0), flags=flags, case=" ".join(flags))
        story.run_for(5)
        leases = {
            f"{sent.request.namespace}/{sent.request.name}" for sent in syncs(story, "leases")
        }
        story.expect("the Leases that the manager has used", sorted(leases), expected)
        story.expect("the number of requests for the ReplicaSet", len(syncs(story)), at_least(1))
