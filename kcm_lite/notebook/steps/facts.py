"""Describe an object in a few words. These never include its data, which could be a Secret's."""

from string import ascii_lowercase

from kcm_lite.mini.objects import condition, controller_of, is_terminating
from kcm_lite.notebook.steps.moments import Change, Json
from kcm_lite.sim.report.wording import counted

COST = "controller.kubernetes.io/pod-deletion-cost"
LOST = {"orphan": "adopted", "UID": "UIDs cleared"}
"""The words for some facts that no longer hold."""


class Names:
    """Gives a letter to each object with a generated name, which is easier to follow."""

    def __init__(self) -> None:
        self._letters: dict[str, str] = {}

    def of(self, obj: Json) -> str:
        """Return an object's short name."""
        metadata = obj["metadata"]
        if metadata.get("generateName") and metadata["name"].startswith(metadata["generateName"]):
            number, letter = divmod(len(self._letters), 26)
            default = f"{ascii_lowercase[letter]}{number or ''}"
            return self._letters.setdefault(metadata["uid"], default)
        if obj["kind"] == "ReplicaSet" and controller_of(obj).get("kind") == "Deployment":
            return f"for {obj['spec']['template']['spec']['containers'][0]['image']}"
        return str(metadata["name"])


def state_of(obj: Json) -> str:
    """Return the word for an object's color, or an empty string."""
    phase = obj.get("status", {}).get("phase", "") if obj["kind"] == "Pod" else ""
    if is_terminating(obj):
        return "terminating"
    if phase in ("Succeeded", "Failed"):
        return str(phase.lower())
    if phase == "Running":
        return "ready" if condition(obj, "Ready").get("status") == "True" else "running"
    return "pending" if phase else ""


def facts_of(obj: Json) -> dict[str, str]:
    """Return the facts that the picture shows, by subject."""
    metadata, spec, status = obj["metadata"], _section(obj, "spec"), _section(obj, "status")
    facts = {"state": state_of(obj)}
    if isinstance(spec.get("replicas"), int):
        facts["replicas"] = f"replicas {spec['replicas']}"
    if obj["kind"] == "Deployment":
        facts["image"] = f"image {spec['template']['spec']['containers'][0]['image']}"
    if isinstance(ready := status.get("readyReplicas"), int) and ready:
        facts["ready pods"] = f"{ready} ready"
    if obj["kind"] == "Job":
        recorded = sum(map(len, status.get("uncountedTerminatedPods", {}).values()))
        facts["UID"] = f"{counted(recorded, 'pod UID')} recorded" if recorded else ""
        facts["succeeded"] = (
            f"{status.get('succeeded', 0)} of {spec.get('completions', 1)} succeeded"
        )
        facts["failed"] = f"{status.get('failed')} failed" if "failed" in status else ""
    if obj["kind"] == "Pod":
        facts["orphan"] = "orphan" if "labels" in metadata and not controller_of(obj) else ""
        if cost := metadata.get("annotations", {}).get(COST):
            facts["deletion cost"] = f"deletion cost {cost}"
    finalizers = [name for name in metadata.get("finalizers", ()) if name != "orphan"]
    facts["finalizer"] = "finalizer" if finalizers else ""
    return {subject: text for subject, text in facts.items() if text}


def difference(old: Json, new: Json) -> str:
    """Return the facts of the new version that differ from those of the old one."""
    before, after = facts_of(old), facts_of(new)
    gained = [text for subject, text in after.items() if before.get(subject) != text]
    lost = [LOST.get(s, f"no {s}") for s in before if s not in after]
    return ", ".join(gained + lost)


def verb_of(change: Change) -> str:
    """Return create, update, delete for the start of a deletion, or remove for its end."""
    old, new = change
    if old is None or new is None:
        return "create" if old is None else "remove"
    began = "deletionTimestamp" in new["metadata"].keys() - old["metadata"].keys()
    return "delete" if began else "update"


def _section(obj: Json, name: str) -> Json:
    section = obj.get(name)
    return section if isinstance(section, dict) else {}
