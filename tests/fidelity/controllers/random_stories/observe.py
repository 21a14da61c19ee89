"""Describe a story's objects without generated names or times."""

from collections import Counter

INDEX = "batch.kubernetes.io/job-completion-index"
REVISION = "deployment.kubernetes.io/revision"
DESIRED = "deployment.kubernetes.io/desired-replicas"


def image(obj):
    return obj["spec"].get("template", obj)["spec"]["containers"][0]["image"]


def has_finished(pod):
    return pod["status"]["phase"] in ("Succeeded", "Failed")


def state(pod):
    """Return words such as ``v2 Running ready``. Pods with the same words are interchangeable."""
    metadata = pod["metadata"]
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", [])}
    words = [
        image(pod),
        _annotation(pod, INDEX),
        pod["status"]["phase"],
        conditions.get("Ready") == "True" and "ready",
        "deletionTimestamp" in metadata and "terminating",
        metadata.get("finalizers") and "tracked",
        not metadata.get("ownerReferences") and "orphan",
    ]
    return " ".join(filter(None, words))


def observe(objects):
    """Return a flat description of one namespace, given its objects by resource."""
    (workload,) = objects["deployments"] + objects["jobs"]
    seen = {"pods": dict(sorted(Counter(map(state, objects["pods"])).items()))}
    for field, value in workload.get("status", {}).items():
        if field == "conditions":
            seen |= {f"condition.{c['type']}": f"{c['status']} {c.get('reason')}" for c in value}
        elif field.endswith("Time"):
            seen[field] = True
        elif value and field != "observedGeneration":
            seen[f"status.{field}"] = value
    if objects["deployments"]:
        seen["sets"] = sorted(f"{image(rs)}={_size(rs)}" for rs in objects["replicasets"])
        revisions = [f"{image(rs)}#{_annotation(rs, REVISION)}" for rs in objects["replicasets"]]
        seen["revisions"] = [*sorted(revisions), _annotation(workload, REVISION)]
        if reason := _stall(workload, objects["replicasets"], objects["pods"]):
            seen["stall"] = reason
    if messages := {e["message"] for e in objects["events"] if e["reason"] == "Unsupported"}:
        seen["unsupported"] = sorted(messages)
    return seen


def _stall(deployment, replica_sets, pods):
    """Return the work that an idle manager has left undone, if any."""
    if deployment["spec"].get("paused"):
        return None
    desired = _size(deployment)
    if any(_size(rs) and _annotation(rs, DESIRED) != str(desired) for rs in replica_sets):
        return "a scaling event never ends"
    if deployment["spec"]["strategy"]["type"] != "Recreate":
        return None
    old = {rs["metadata"]["uid"] for rs in replica_sets if image(rs) != image(deployment)}
    running = [pod["metadata"] for pod in pods if not has_finished(pod)]
    owners = {owner["uid"] for each in running for owner in each.get("ownerReferences", [])}
    new_sizes = [_size(rs) for rs in replica_sets if image(rs) == image(deployment)]
    if old.isdisjoint(owners) and new_sizes != [desired]:
        return "Recreate waits although the old pods have stopped"
    return None


def _size(obj):
    return obj["spec"]["replicas"]


def _annotation(obj, name):
    return obj["metadata"].get("annotations", {}).get(name)
