"""Released steps of the small manager's Deployment controller, which now works on a ``Rollout``."""

from __future__ import annotations

from kcm_lite.mini.client import Client
from kcm_lite.mini.controller import Controller, report_unsupported, update_status
from kcm_lite.mini.deployment import REVISION, revision
from kcm_lite.mini.objects import Object, changed, condition, key_of, parse_time, timestamp
from kcm_lite.mini.progress import has_progressed
from kcm_lite.mini.rollout import (
    DESIRED_REPLICAS,
    available,
    has_stopped,
    is_rescaled,
    limits,
    rolling_update,
    size,
)


async def stop_old_pods(controller: Controller, deployment: Object, old: list[Object]) -> bool:
    """Under Recreate, stop the old pods. Return whether new ones may start."""
    if deployment["spec"]["strategy"]["type"] != "Recreate":
        return True
    for rs in old:
        if size(rs) > 0:
            await controller.client.update(changed(rs, "spec", replicas=0))
    return all(has_stopped(controller, rs) for rs in old)


async def roll_out(controller: Controller, deployment: Object, sets: list[Object]) -> None:
    """Take one step toward the last of the ReplicaSets."""
    *old, new = sets
    if not await stop_old_pods(controller, deployment, old):
        return
    if deployment["spec"]["strategy"]["type"] == "Recreate":
        sizes = [0] * len(old) + [size(deployment)]
    else:
        sizes = rolling_update(deployment, old, new)
    for rs, replicas in zip(sets, sizes, strict=True):
        if replicas != size(rs):
            await controller.client.update(changed(rs, "spec", replicas=replicas))


async def resize(client: Client, deployment: Object, rs: Object, replicas: int) -> None:
    """Set the size of a ReplicaSet, and record the Deployment's replica count."""
    if replicas != size(rs) or is_rescaled(deployment, rs):
        count = {DESIRED_REPLICAS: str(size(deployment))}
        rs = rs | {"metadata": changed(rs["metadata"], "annotations", **count)}
        await client.update(changed(rs, "spec", replicas=replicas))


async def scale_only(client: Client, deployment: Object, sets: list[Object]) -> bool:
    """Follow a new replica count, and return whether the rollout must wait."""
    paused = deployment["spec"].get("paused")
    active = [rs for rs in sets if size(rs)]
    rescaled = any(is_rescaled(deployment, rs) for rs in active)
    if not paused and not rescaled:
        return False
    if len(active) <= 1:
        for rs in active or sets[-1:]:
            await resize(client, deployment, rs, size(deployment))
        return True
    _, maximum = limits(deployment)
    is_saturated = available(sets[-1]) == size(deployment)
    if rescaled or is_saturated or sum(map(size, active)) != maximum:
        message = "Not scaling proportionally; only the rollout changes the pod count"
        await report_unsupported(client, deployment, message)
    for rs in active:
        await resize(client, deployment, rs, size(rs))  # only record the count
    return True


async def promote(client: Client, deployment: Object, sets: list[Object]) -> Object:
    """Give the last ReplicaSet the highest revision and the Deployment's settings."""
    *old, new = sets
    highest = max(map(revision, old), default=0)
    number = max(revision(new), highest + 1)
    before = new["metadata"].get("annotations", {})
    after = before | deployment["metadata"].get("annotations", {})
    after[REVISION] = str(number)
    after[DESIRED_REPLICAS] = str(size(deployment))
    after.pop("kubectl.kubernetes.io/last-applied-configuration", None)
    delay = deployment["spec"].get("minReadySeconds", 0)
    if after == before and delay == new["spec"].get("minReadySeconds", 0):
        return new
    new = changed(new, "metadata", annotations=after)
    return await client.update(changed(new, "spec", minReadySeconds=delay))


def count_replicas(deployment: Object, old: list[Object], new: list[Object]) -> Object:
    """Return the counters of the status. `new` is empty or has one ReplicaSet."""
    status = {"observedGeneration": deployment["metadata"]["generation"]}
    for field in ("replicas", "readyReplicas", "availableReplicas"):
        status[field] = sum(rs["status"].get(field, 0) for rs in old + new)
    status["updatedReplicas"] = sum(rs["status"]["replicas"] for rs in new)
    missing = sum(map(size, old + new)) - status["availableReplicas"]
    return status | {"unavailableReplicas": max(missing, 0)}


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


async def report_deployment(controller: Controller, deployment: Object, status: Object) -> Object:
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
