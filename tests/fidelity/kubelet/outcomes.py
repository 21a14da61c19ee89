"""Reduce what a cluster shows of its pods to outcomes that do not depend on timing."""

SETTLE, SAMPLES, INTERVAL = 60, 8, 3
"""After ``SETTLE`` seconds, the pods are read ``SAMPLES`` times, ``INTERVAL`` seconds apart."""

IGNORED_EVENTS = {"MissingClusterDNS"}  # the real node has no DNS

KNOWN_DIFFERENCES = {
    "syntax-error": "The simulator lacks a full shell parser, so it assumes that the script runs.",
}


def outcomes(samples, events):
    """Return each pod's outcome by name, from successive lists of pods and the final Events."""
    found = {}
    for pod in samples[-1]:
        name, status = pod["metadata"]["name"], pod["status"]
        history = [p for pods in samples for p in pods if p["metadata"]["name"] == name]
        containers = status.get("initContainerStatuses", []) + status.get("containerStatuses", [])
        own = (e for e in events if e["involvedObject"]["name"] == name)
        restarted = any(c["restartCount"] for c in containers)
        found[name] = {
            "phase": status["phase"],
            # A container in a crash loop can be ready for a moment.
            "ready": all(map(_is_ready, history)),
            "restarted": restarted,
            "reasons": [status["reason"]] if "reason" in status else [*map(_reason, containers)],
            "warnings": sorted(
                {e["reason"] for e in own if e["type"] == "Warning"} - IGNORED_EVENTS
            ),
        }
    return found


def _is_ready(pod):
    conditions = pod["status"].get("conditions", [])
    return any((c["type"], c["status"]) == ("Ready", "True") for c in conditions)


def _reason(container):
    """Return why a container last exited, or else why it is waiting."""
    state = container["state"]
    ended = state.get("terminated") or container.get("lastState", {}).get("terminated")
    return (ended or state.get("waiting") or {"reason": "Running"})["reason"]
