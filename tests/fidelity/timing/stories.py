"""The stories' manifests, and the outcome that ends each step."""

from pathlib import Path

import yaml

STORIES = yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text(encoding="utf-8"))
NAME = "w"
TIMEOUT = 240  # seconds for one step


def api_version_of(kind):
    return "batch/v1" if kind == "Job" else "apps/v1"


def manifests_of(story):
    """Yield each step's manifest, or None for a step that deletes the workload.

    A step has changes to the workload's ``spec``, its ``pod`` and its ``container``, where ``sh``
    is a shell script.
    """
    kind = story["kind"]
    labels = {"app": NAME}
    parts = {"spec": {}, "pod": {}, "container": {"name": "c", "image": "busybox:1"}}
    if kind == "Job":
        parts["pod"]["restartPolicy"] = "Never"
    else:
        parts["spec"]["selector"] = {"matchLabels": labels}
    for step in story["steps"]:
        if step == "delete":
            yield None
            continue
        parts = {key: fields | step.get(key, {}) for key, fields in parts.items()}
        container = dict(parts["container"])
        if script := container.pop("sh", None):
            container["command"] = ["sh", "-c", script]
        pod = {"containers": [container], **parts["pod"]}
        yield {
            "apiVersion": api_version_of(kind),
            "kind": kind,
            "metadata": {"name": NAME},
            "spec": {"template": {"metadata": {"labels": labels}, "spec": pod}, **parts["spec"]},
        }


def outcome_of(obj):
    """Return how a Job or a rollout has finished, or None if it is in progress."""
    status = obj.get("status", {})
    reasons = {(c["type"], c["status"]): c.get("reason") for c in status.get("conditions", [])}
    if obj["kind"] == "Job":
        return "Complete" if ("Complete", "True") in reasons else reasons.get(("Failed", "True"))
    if status.get("observedGeneration") != obj["metadata"]["generation"]:
        return None
    counters = ["replicas", "availableReplicas"]
    if obj["kind"] != "ReplicaSet":
        counters.append("updatedReplicas")
    if all(status.get(counter, 0) == obj["spec"]["replicas"] for counter in counters):
        return "rolled out"
    return reasons.get(("Progressing", "False"))


def observe(record, pod, seconds, *, deleted):
    """Add a version of a pod to its record, which has the time at which it reached each state."""
    status = pod.get("status", {})
    conditions = {c["type"]: c["status"] for c in status.get("conditions", [])}
    record["phase"] = status.get("phase")
    states = {
        "created": True,
        "ready": conditions.get("Ready") == "True",
        "terminating": "deletionTimestamp" in pod["metadata"],
        "finished": record["phase"] in ("Failed", "Succeeded"),
        "deleted": deleted,
    }
    for state in filter(states.get, states):
        record.setdefault(state, round(seconds, 1))
