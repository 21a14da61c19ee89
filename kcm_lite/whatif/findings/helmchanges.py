"""Report what Helm did besides applying objects: its status, its hooks and its deletions."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from kcm_lite.api.services import Service
from kcm_lite.sim.actions.helm import Hook, Operation, is_hook
from kcm_lite.sim.actions.release import AppliedRelease
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.manifests.reading import Key, key_of
from kcm_lite.sim.report.history import grouped, noted
from kcm_lite.whatif.findings.labels import Labels, abridged, subject_entry

HELM_HEADINGS = {
    "deleted": "deleted",
    "kept": "not in the new manifests, but kept by helm.sh/resource-policy",
    "notApplied": "not applied, because the {verb} did not get that far",
    "notDeleted": "not deleted, because the upgrade did not get that far",
}


class HelmReport(NamedTuple):
    """Helm's part of the report on an apply.

    Attributes:
        status: How the upgrade ended.
        facts: The objects that were deleted or left out, and the hooks.
        deleted: The objects that the upgrade deleted.
        not_deleted: Those that it would have deleted if it had got that far.
        data: The value of the key ``helm`` in the JSON report.
    """

    status: str
    facts: list[str]
    warnings: list[str]
    deleted: list[Key]
    not_deleted: list[Key]
    data: dict[str, Any]


def helm_report(cluster: Cluster, applied: AppliedRelease, labels: Labels) -> HelmReport:
    """Return the report on a release that Helm has applied."""
    *_, upgrade = operations = noted(cluster.trace, Operation)
    keys, hooks = _helm_keys(applied, upgrade), [hook for each in operations for hook in each.hooks]
    facts = [
        f"{heading.format(verb=upgrade.verb)}: {labels.objects(key[1:] for key in keys[name])}"
        for name, heading in HELM_HEADINGS.items()
        if keys[name]
    ]
    notable = (hook for hook in hooks if labels.every_line or _is_notable(hook, upgrade))
    for event, group in grouped(notable, lambda hook: hook.event).items():
        facts.append(f"{event} hooks: {labels.listed([*map(_hook_text, group)])}")
    not_deleted = keys.pop("notDeleted")
    data = {
        "status": upgrade.status,
        "message": upgrade.error,
        "hooks": [*map(_hook_entry, hooks)],
        **{name: [*map(subject_entry, found)] for name, found in keys.items()},
    }
    warnings = [*_warnings(cluster, applied, labels)]
    return HelmReport(helm_status(upgrade), facts, warnings, upgrade.deleted, not_deleted, data)


def _warnings(cluster: Cluster, applied: AppliedRelease, labels: Labels) -> Iterator[str]:
    *old, upgrade = noted(cluster.trace, Operation)
    plan = applied.release.helm
    assert plan is not None
    for key in upgrade.forced:
        yield (
            f"{labels.of(key[1:])} has a field conflict that the old manifests have too, so the "
            "rest of the run assumes --force-conflicts"
        )
    yield from (obstacle.text for obstacle in plan.obstacles if not obstacle.certain)
    if old and (error := abridged(old[0].error)):
        yield f"the old manifests were installed although their {error}"
    remaining = {key_of(service) for service in cluster.objects(Service, namespace="")}
    gone = (key[1:] for key in upgrade.deleted if key not in remaining)
    if services := [ref for ref in gone if ref[0] == Service.KIND]:
        yield f"the clients of deleted Services are not checked: {labels.objects(services)}"


def _helm_keys(applied: AppliedRelease, upgrade: Operation) -> dict[str, list[Key]]:
    """Return the objects that belong under each of `HELM_HEADINGS`."""
    release = applied.release
    assert release.helm is not None
    done = {*(result.key for result in applied.results), *upgrade.deleted, *upgrade.kept}
    new = (key_of(obj) for obj, document in release.items if not is_hook(document))
    return {
        "deleted": upgrade.deleted,
        "kept": upgrade.kept,
        "notApplied": [key for key in new if key not in done],
        "notDeleted": [key for key in release.helm.removed if key not in done],
    }


def helm_status(operation: Operation) -> str:
    """Describe how an installation or an upgrade ended."""
    command = f"helm {operation.verb}"
    if operation.ended is None:
        return f"{command} is still waiting for a hook at the end of the run"
    if operation.error:
        return f"{command} failed at {stamp(operation.ended)}: {abridged(operation.error)}"
    return f"{command} returned at {stamp(operation.ended)}, without waiting for rollouts"


def unfinished_installation(cluster: Cluster) -> list[str]:
    """Return a message if the run ended before Helm had installed the old release."""
    return [
        f"{helm_status(operation)}, so the upgrade has not started"
        for operation in noted(cluster.trace, Operation)
        if operation.is_old and operation.ended is None
    ]


def _is_notable(hook: Hook, upgrade: Operation) -> bool:
    """Return whether a hook has not succeeded, or has run a pod in the upgrade."""
    runs_a_pod = hook.key[1] in ("Job", "Pod") and hook.event.endswith(upgrade.verb)
    return runs_a_pod or hook.state != "succeeded"


def _hook_text(hook: Hook) -> str:
    return f"{subject_entry(hook.key)['subject']} ({hook.state}{', deleted' * hook.deleted})"


def _hook_entry(hook: Hook) -> dict[str, Any]:
    names = "event", "state", "started", "ended", "deleted"
    return subject_entry(hook.key) | {name: getattr(hook, name) for name in names}
