"""Read the state of a sandbox, without the help of the code under test."""

from kcm_lite.trace import ApiWrite
from tests.support.manifests import manifest


def quota(pods):
    return manifest("v1", "ResourceQuota", "pods", spec={"hard": {"pods": str(pods)}})


def creations(sandbox):
    """Return the write that created each pod, in order."""
    writes = sandbox.trace.of(ApiWrite, resource="pods")
    return [write for write in writes if write.old is None and write.code < 300]


def nth_pod(sandbox, n):
    """Return a reference to the nth pod that was created, from 1."""
    return f"pod/{creations(sandbox)[n - 1].name}"


def is_active(pod):
    has_finished = pod["status"]["phase"] in ("Succeeded", "Failed")
    return not has_finished and "deletionTimestamp" not in pod["metadata"]


def active_pods(sandbox):
    """Return the numbers of the active pods, as for `nth_pod`."""
    names = {pod["metadata"]["name"] for pod in sandbox.read_all("pods") if is_active(pod)}
    return [n for n, write in enumerate(creations(sandbox), 1) if write.name in names]


def peak(sandbox, kind, value):
    """Return the highest sum of ``value`` over the objects of a kind so far."""
    return max(total for _, total in sandbox.history(kind, value))


def status(sandbox, ref, *fields):
    """Return counters of the status, in which the API server omits zeros."""
    values = [sandbox.read(ref)["status"].get(field, 0) for field in fields]
    return values[0] if len(fields) == 1 else tuple(values)


def conditions(sandbox, ref):
    """Return the status and the reason of each condition, by type."""
    found = sandbox.read(ref)["status"].get("conditions", [])
    return {each["type"]: (each["status"], each.get("reason")) for each in found}
