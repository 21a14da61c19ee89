# Generated from the book's first part by tools/tangle.py; edit it there.
"""How many pods each ReplicaSet of a Deployment should have next."""

import math

from .client import Client
from .controller import Controller, report_unsupported
from .objects import Object, changed, key_of
from .ownership import children, is_owned_by
from .pods import has_finished


def size(obj: Object) -> int:
    """Return the desired replica count of a Deployment or ReplicaSet."""
    return int(obj["spec"]["replicas"])


def has_stopped(controller: Controller, rs: Object) -> bool:
    """Return whether the ReplicaSet is scaled to zero and all its pods have stopped."""
    pods = [p for p in children(controller, "Pod", key_of(rs)) if is_owned_by(p, rs)]
    is_current = rs["status"].get("observedGeneration") == rs["metadata"]["generation"]
    return size(rs) == 0 and is_current and all(map(has_finished, pods))


async def stop_old_pods(
    controller: Controller, deployment: Object, old: list[Object]
) -> bool:
    """Under Recreate, stop the old pods. Return whether new ones may start."""
    if deployment["spec"]["strategy"]["type"] != "Recreate":
        return True
    for rs in old:
        if size(rs) > 0:
            await controller.client.update(changed(rs, "spec", replicas=0))
    return all(has_stopped(controller, rs) for rs in old)


async def roll_out(
    controller: Controller, deployment: Object, sets: list[Object]
) -> None:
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


def limits(deployment: Object) -> tuple[int, int]:
    """Return the minimum number of available pods, and the maximum number of pods."""
    desired = size(deployment)
    strategy = deployment["spec"]["strategy"]
    if strategy["type"] == "Recreate":
        return desired, desired

    def pods(name: str) -> float:
        value: int | str = strategy["rollingUpdate"][name]
        if isinstance(value, str):
            return desired * int(value.removesuffix("%")) / 100
        return value

    surge = math.ceil(pods("maxSurge"))
    unavailable = math.floor(pods("maxUnavailable"))
    if surge == unavailable == 0:  # otherwise the rollout could never take a step
        unavailable = 1
    return max(desired - unavailable, 0), desired + surge


def available(rs: Object) -> int:
    """Return how many pods are available and are not about to be deleted."""
    return int(min(rs["status"].get("availableReplicas", 0), size(rs)))


def rolling_update(deployment: Object, old: list[Object], new: Object) -> list[int]:
    """Return the next sizes of the old ReplicaSets, followed by that of the new one."""
    minimum, maximum = limits(deployment)
    sizes = [size(rs) for rs in old]
    allowed = max(size(new), maximum - sum(sizes))
    target = min(size(deployment), allowed)
    if target != size(new):
        return [*sizes, target]
    # This many old pods can be removed. The first pass takes the unavailable ones.
    spare = max(sum(sizes) + available(new) - minimum, 0)
    for unavailable_only in (True, False):
        for index, rs in enumerate(old):
            keep = available(rs) if unavailable_only else 0
            removed = min(spare, sizes[index] - keep)
            sizes[index] -= removed
            spare -= removed
    return [*sizes, target]


DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas"


def is_rescaled(deployment: Object, rs: Object) -> bool:
    """Return whether `replicas` has changed since the ReplicaSet recorded it."""
    recorded = rs["metadata"].get("annotations", {}).get(DESIRED_REPLICAS)
    return recorded is not None and recorded != str(size(deployment))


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
