# Generated from the book's first part by tools/tangle.py; edit it there.
"""The status of a Deployment, which tells users whether a rollout is stuck."""

from .controller import Controller, update_status
from .objects import Object, condition, key_of, parse_time, timestamp
from .rollout import limits, size


def count_replicas(deployment: Object, old: list[Object], new: list[Object]) -> Object:
    """Return the counters of the status. `new` is empty or has one ReplicaSet."""
    status = {"observedGeneration": deployment["metadata"]["generation"]}
    for field in ("replicas", "readyReplicas", "availableReplicas"):
        status[field] = sum(rs["status"].get(field, 0) for rs in old + new)
    status["updatedReplicas"] = sum(rs["status"]["replicas"] for rs in new)
    missing = sum(map(size, old + new)) - status["availableReplicas"]
    return status | {"unavailableReplicas": max(missing, 0)}


def has_progressed(before: Object, after: Object) -> bool:
    """Compare two statuses. A change to the spec also counts as progress."""
    change = {field: after[field] - before.get(field, 0) for field in after}
    fewer_old_pods = change["replicas"] < change["updatedReplicas"]
    gains = ("updatedReplicas", "readyReplicas", "availableReplicas")
    more_pods = any(change[field] > 0 for field in gains)
    return bool(fewer_old_pods or more_pods or change["observedGeneration"])


def progressing(controller: Controller, deployment: Object, status: Object) -> Object:
    """Return the fields of the Progressing condition."""
    previous = condition(deployment, "Progressing")
    now = controller.client.now()
    if deployment["spec"].get("paused"):
        return {"status": "Unknown", "reason": "DeploymentPaused"}
    complete = status["replicas"] == status["availableReplicas"] == size(deployment)
    was_complete = previous.get("reason") == "NewReplicaSetAvailable"
    if status["replicas"] == status["updatedReplicas"] and (complete or was_complete):
        return {"status": "True", "reason": "NewReplicaSetAvailable"}
    since = previous.get("lastUpdateTime")
    if not since or has_progressed(deployment["status"], status):
        since = timestamp(now)
    deadline = parse_time(since) + deployment["spec"]["progressDeadlineSeconds"]
    if deadline <= now:
        return {"status": "False", "reason": "ProgressDeadlineExceeded"}
    controller.queue.add_after(key_of(deployment), deadline - now)
    return {"status": "True", "reason": "ReplicaSetUpdated", "lastUpdateTime": since}


async def report_deployment(
    controller: Controller, deployment: Object, status: Object
) -> Object:
    """Write the counters, with the Available and Progressing conditions."""
    enough = status["availableReplicas"] >= limits(deployment)[0]
    reason = "MinimumReplicasAvailable" if enough else "MinimumReplicasUnavailable"
    updates = {
        "Available": {"status": str(enough), "reason": reason},
        "Progressing": progressing(controller, deployment, status),
    }
    existing = deployment["status"].get("conditions", [])
    conditions = {each["type"]: each for each in existing}
    for name, fields in updates.items():
        if condition(deployment, name).get("status") != fields["status"]:
            fields["lastTransitionTime"] = timestamp(controller.client.now())
        conditions[name] = condition(deployment, name) | {"type": name} | fields
    status = status | {"conditions": list(conditions.values())}
    return await update_status(controller, deployment, **status)
