# Generated from the book's first part by tools/tangle.py; edit it there.
"""The Deployment controller keeps one ReplicaSet for each pod template."""

import hashlib
import json

from .client import Client
from .controller import Controller
from .informer import Informers
from .objects import Object, annotation, changed, is_terminating, owner_key
from .ownership import claim, owner_reference, watch_children
from .pods import has_finished
from .progress import count_replicas, report_deployment
from .rollout import DESIRED_REPLICAS, roll_out, scale_only, size, stop_old_pods

HASH_LABEL = "pod-template-hash"


def template_of(obj: Object) -> Object:
    """Return the pod template of a Deployment or ReplicaSet, without the hash label."""
    template = obj["spec"]["template"]
    labels = dict(template["metadata"].get("labels", {}))
    labels.pop(HASH_LABEL, None)
    return changed(template, "metadata", labels=labels)


def new_replica_set(deployment: Object) -> Object:
    """Return an empty ReplicaSet for the Deployment's current template."""
    owner = deployment["metadata"]
    template = template_of(deployment)
    text = json.dumps([owner["uid"], template], sort_keys=True)
    digest = hashlib.sha256(text.encode()).hexdigest()[:10]
    label = {HASH_LABEL: digest}
    labels = template["metadata"]["labels"] | label
    metadata = {
        "namespace": owner["namespace"],
        "name": f"{owner['name'][:242].rstrip('.')}-{digest}",  # at most 253 characters
        "labels": labels,
        "ownerReferences": [owner_reference(deployment)],
    }
    selector = changed(deployment["spec"]["selector"], "matchLabels", **label)
    template = changed(template, "metadata", labels=labels)
    spec = {"replicas": 0, "selector": selector, "template": template}
    return {"metadata": metadata, "spec": spec}


async def prune_history(client: Client, deployment: Object, old: list[Object]) -> None:
    """Delete the oldest ReplicaSets, beyond those that are kept for rollbacks."""
    surplus = max(len(old) - deployment["spec"]["revisionHistoryLimit"], 0)
    for rs in sorted(old, key=revision)[:surplus]:
        observed = rs["status"].get("observedGeneration")
        is_empty = size(rs) == 0 and rs["status"]["replicas"] == 0
        if is_empty and observed == rs["metadata"]["generation"]:
            await client.delete(rs)


async def sync_deployment(controller: Controller, key: str) -> None:
    """Move one Deployment toward its desired state."""
    client = controller.client
    deployment = controller.cache.get(key)
    if deployment is None or is_terminating(deployment):
        return
    sets = sorted(await claim(controller, deployment, "ReplicaSet"), key=creation_order)
    new = [rs for rs in sets if template_of(rs) == template_of(deployment)][-1:]
    old = [rs for rs in sets if rs not in new]
    may_roll_out = not await scale_only(client, deployment, old + new)
    if may_roll_out and not new:
        may_roll_out = await stop_old_pods(controller, deployment, old)
    if may_roll_out:
        if not new:
            new = [await client.create("ReplicaSet", new_replica_set(deployment))]
        new = [await promote(client, deployment, old + new)]
        if revision(deployment) != revision(new[0]):
            number = {REVISION: str(revision(new[0]))}
            metadata = changed(deployment["metadata"], "annotations", **number)
            deployment = await client.update(deployment | {"metadata": metadata})
        await roll_out(controller, deployment, old + new)
    status = count_replicas(deployment, old, new)
    deployment = await report_deployment(controller, deployment, status)
    counters = ("replicas", "updatedReplicas", "availableReplicas")
    is_complete = all(status[name] == size(deployment) for name in counters)
    if deployment["spec"].get("paused") or (is_complete and may_roll_out):
        await prune_history(client, deployment, old)


def new_deployment_controller(client: Client, informers: Informers) -> Controller:
    """Build the controller, and subscribe it to Deployments, ReplicaSets and pods."""
    controller = Controller(client, informers, "Deployment", sync_deployment)
    watch_children(controller, "ReplicaSet")

    def enqueue_stopped(old: Object | None, new: Object | None) -> None:
        if old is None:
            return
        rs = informers["ReplicaSet"].cache.get(owner_key(old))
        if rs and (new is None or has_finished(new)):  # Recreate waits for this
            controller.queue.add(owner_key(rs))

    informers["Pod"].handlers.append(enqueue_stopped)
    return controller


REVISION = "deployment.kubernetes.io/revision"


def revision(obj: Object) -> int:
    """Return the revision number, which is 0 if there is none yet."""
    return annotation(obj, REVISION)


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


def creation_order(rs: Object) -> tuple[str, int]:
    """Return a sort key. Timestamps have whole seconds, so the revision breaks ties."""
    return rs["metadata"]["creationTimestamp"], revision(rs)
