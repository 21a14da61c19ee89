"""Run stories under kube-controller-manager and kcm_lite.mini, and compare the outcomes.

The small manager runs beside a kube-controller-manager whose ReplicaSet, Deployment and Job
controllers are disabled, because the stories need service accounts and garbage collection.
"""

import argparse
import json
import sys
import tempfile
import time
from pathlib import Path

from kcm_lite import __version__
from tests.fidelity.controllers.__main__ import compare
from tests.fidelity.controllers.cluster import conditions, status_is
from tests.fidelity.controllers.managers import MINI
from tests.fidelity.controllers.run import failure, run_both
from tests.fidelity.controllers.stories.jobs import exiting, finished
from tests.fidelity.controllers.story import Story, all_stories
from tests.fidelity.controllers.workloads import pod_writes, ready_pods, rolled_out
from tests.support.manifests import deployment, job, replica_set

SHARED = (
    "replica_set_replaces_a_pod",
    "replica_set_adopts_and_releases",
    "replica_set_scale_down_order",
    "deployment_rolls_and_rolls_back",
    "deployment_recreates",
    "deployment_pauses",
    "updates_keep_field_ownership",
    "job_exceeds_backoff_limit",
    "finished_job_expires",
    "cron_job_catches_up",
    "quota_tracks_usage",
    "autoscaler_enforces_its_range",
    "lease_of_upstream_expires",
    "failover",
)
"""The stories of the full manager that need no feature that the small one leaves out."""

OMITTED = (
    "deployment.kubernetes.io/desired-replicas",
    "deployment.kubernetes.io/max-replicas",
    "deployment.kubernetes.io/revision-history",
    "message",
    "terminating",
    "terminatingReplicas",
)
"""The keys that the small manager does not write. They are removed from both outcomes."""


def plain_job_completes(cluster):
    """A Job runs five pods, two at a time, and completes."""
    cluster.create(exiting(0, completions=5, parallelism=2))
    return finished(cluster), pod_writes(cluster)


def work_queue_job_completes(cluster):
    """A Job without completions starts no pod after the first success."""
    cluster.create(job(parallelism=2))
    first, second = ready_pods(cluster, 2)
    cluster.kubelets.finish(first)
    cluster.wait_for("Job", "batch", status_is(succeeded=1, active=1))
    cluster.kubelets.finish(second, 1)
    return finished(cluster), pod_writes(cluster)


def job_scales_down_and_times_out(cluster):
    """A Job does not count a surplus pod as failed, and fails at its deadline."""
    cluster.create(job(parallelism=3, completions=3))
    cluster.wait_for("Job", "batch", status_is(ready=3))
    cluster.patch("Job", "batch", {"spec": {"parallelism": 2}})
    ready_pods(cluster, 2)
    cluster.patch("Job", "batch", {"spec": {"activeDeadlineSeconds": 1}})
    return finished(cluster), pod_writes(cluster)


def rollout_from_zero_stalls(cluster):
    """A Deployment without pods gets replicas and a broken image, and exceeds its deadline."""
    cluster.create(deployment(0))
    rolled_out(cluster, "Deployment", "web", 0)
    edit = deployment(3, image="unready:2", progressDeadlineSeconds=2)
    cluster.patch("Deployment", "web", {"spec": edit["spec"]})
    cluster.wait_for("Deployment", "web", status_is(updatedReplicas=3))
    stalled = cluster.wait_for(
        "Deployment", "web", lambda found: "False" in conditions(found)["Progressing"]
    )
    return conditions(stalled), pod_writes(cluster)


def oldest_matching_replica_set_is_new(cluster):
    """A Deployment adopts two ReplicaSets with its template, and keeps the older one's pods."""
    for name, replicas in (("older", 2), ("newer", 0)):
        orphan = replica_set(replicas)
        labels = {"app": "web", "pod-template-hash": name}
        orphan["metadata"] = {"name": name, "labels": labels}
        orphan["spec"]["selector"] = {"matchLabels": labels}
        orphan["spec"]["template"]["metadata"] = {"labels": labels}
        cluster.create(orphan)
        ready_pods(cluster, 2)
        time.sleep(1)  # a creationTimestamp has whole seconds
    cluster.create(deployment(2))
    rolled_out(cluster, "Deployment", "web", 2)
    sizes = {rs["metadata"]["name"]: rs["spec"]["replicas"] for rs in cluster.list("ReplicaSet")}
    return sizes, pod_writes(cluster)


OWN = {
    plain_job_completes: "job-controller",
    work_queue_job_completes: "job-controller",
    job_scales_down_and_times_out: "job-controller",
    rollout_from_zero_stalls: "deployment-controller",
    oldest_matching_replica_set_is_new: "deployment-controller",
}
"""The stories that only the small manager plays, each with its controller."""


def stories():
    by_name = {story.name: story for story in all_stories()}
    return [by_name[name] for name in SHARED] + [
        Story(play.__name__, "mini", (controller,), False, False, play)
        for play, controller in OWN.items()
    ]


def comparable(run):
    """Return a run without the `OMITTED` keys in its outcomes."""

    def strip(value):
        if isinstance(value, dict):
            return {key: strip(item) for key, item in value.items() if key not in OMITTED}
        return [strip(item) for item in value] if isinstance(value, list) else value

    results = {name: r._replace(outcome=strip(r.outcome)) for name, r in run.results.items()}
    return run._replace(results=results)


def write_report(path, played, upstream, mini):
    rows = [
        {
            "name": story.name,
            "description": story.play.__doc__.splitlines()[0],
            "ci": story.ci,
            "agree": not failure(story, upstream, mini),
        }
        for story in played
    ]
    document = {"kubernetes": upstream.version, "kcm_lite": __version__, "omitted": OMITTED}
    document |= {"denied_requests": len(mini.denied), "stories": rows}
    path.write_text(json.dumps(document, indent=1) + "\n", encoding="utf-8")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    add = parser.add_argument
    add("--timeout", type=float, default=120, help="seconds to wait for a condition (default: 120)")
    add("--report", type=Path, metavar="FILE", help="write the results for the Fidelity page")
    options, played = parser.parse_args(), stories()
    with tempfile.TemporaryDirectory() as scratch:
        runs = [comparable(run) for run in run_both(played, Path(scratch), options.timeout, MINI)]
    if options.report:
        write_report(options.report, played, *runs)
    return compare(played, *runs)


if __name__ == "__main__":
    sys.exit(not main())
