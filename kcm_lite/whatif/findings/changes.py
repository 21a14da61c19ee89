"""Report what applying a set of manifests created, changed, restarted and left alone.

The report names fields but never their values, because the object can be a Secret.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcm_lite.api.apps import TEMPLATE_GENERATION, DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.codec.redaction import hide_empty_keys
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.services import Service
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.sim.actions.helm import Hook, Operation, is_hook
from kcm_lite.sim.actions.newpods import has_new_template, pod_template
from kcm_lite.sim.actions.release import AppliedRelease, Result
from kcm_lite.sim.apply import SERVERS_OWN
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.kubelet.config import references
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.sim.manifests.files import HELM_HOOK
from kcm_lite.sim.manifests.reading import Key, key_of
from kcm_lite.sim.manifests.unserved import skipped_by_reason
from kcm_lite.sim.manifests.workloadkinds import LONG_RUNNING
from kcm_lite.sim.report.history import grouped, noted
from kcm_lite.sim.report.wording import counted
from kcm_lite.trace import ApiWrite, Note, Record

MAX_LISTED = 10
KEPT_DEFAULT = (
    "server-side apply keeps the defaulted rollingUpdate, so first release a version that sets "
    "rollingUpdate.maxSurge, or use Helm with --server-side=false and --apply-with helm3"
)
OUTCOMES = ("created", "changed", "unchanged", "rejected", "skipped")
CONFIGURATION = ("ConfigMap", "Secret")


class Change(NamedTuple):
    """The report on one apply: a summary, its details, and the same as JSON-compatible data."""

    line: str
    facts: list[str]
    data: dict[str, Any]

    def lines(self) -> list[str]:
        """Return the summary followed by the indented details."""
        return [self.line, *(f"  {fact}" for fact in self.facts)]


def changes_of(cluster: Cluster, *, every_line: bool = False) -> list[Change]:
    """Return a report for each set of files that was applied during the run."""
    return [_change(cluster, a, every_line) for a in noted(cluster.trace, AppliedRelease)]


def _change(cluster: Cluster, applied: AppliedRelease, every_line: bool) -> Change:
    release, results = applied.release, applied.results
    omitted = [key[1:] for key in release.omitted]
    removed = [key[1:] for key in release.helm.removed] if release.helm else []
    refs = {*map(ref_of, results), *omitted, *removed}
    namespaces = Counter((kind, name) for kind, _, name in refs)

    def label(ref: Ref) -> str:
        kind, namespace, name = ref
        return f"{kind}/{name}" + (f" in {namespace}" if namespaces[kind, name] > 1 else "")

    def listed(names: Sequence[str]) -> str:
        shown = names if every_line else names[:MAX_LISTED]
        more = len(names) - len(shown)
        return ", ".join(shown) + (f" and {more} more (--all lists them)" if more else "")

    entries = [(ref_of(result), _entry(result)) for result in results]
    groups = {o: [label(ref) for ref, entry in entries if entry["result"] == o] for o in OUTCOMES}
    changed = [  # a new chart version changes a label of every object
        f"{label(ref)} ({listed(fields)})"
        for ref, entry in entries
        if (fields := [f for f in entry["fields"] if every_line or f != "metadata.labels"])
    ]
    shown = {"created": groups["created"], "changed": changed, "unchanged": groups["unchanged"]}
    facts = [f"{outcome}: {listed(names)}" for outcome, names in shown.items() if names]
    if relabeled := len(groups["changed"]) - len(changed):
        facts.append(f"changed only in labels: {counted(relabeled, 'object')}")
    facts += [
        f"rejected: {label(ref_of(r))} ({r.document.where}): {_why(r)}" for r in results if r.error
    ]
    skipped = []
    for result, (ref, entry) in zip(results, entries, strict=True):
        if entry["result"] == "skipped":
            skipped.append((result.key[0], ref[0], label(ref)))
    facts += [f"{why}: {listed(names)}" for why, names in skipped_by_reason(skipped).items()]
    restarting = dict.fromkeys(ref for ref, entry in entries if entry["restarts"])
    facts.append(f"restarts: {listed([*map(label, restarting)]) or 'no workload'}")
    warnings = [
        f"{label(ref_of(result))} has a new pod template, but its pods are not replaced: {why}"
        for result in results
        if (why := _keeps_pods(result))
    ]
    users = _configuration_users(cluster)
    for ref, entry in entries:
        new_data = any(field.startswith(("data", "binary")) for field in entry["fields"])
        if ref[0] not in CONFIGURATION or not new_data:
            continue
        # A restart would hang if the change has removed a key, which is reported as damage.
        if stale := [label(u) for u, fine in users.get(ref, ()) if fine and u not in restarting]:
            warnings.append(
                f"{label(ref)} changed, but the pods that use it do not restart: {listed(stale)}; "
                "environment variables keep their old values until you change the pod template "
                "or run kubectl rollout restart"
            )
        elif ref not in users:
            warnings.append(f"{label(ref)} changed, but no running pod uses it, so none restarts")
    facts += [f"warning: {text}" for text in warnings]
    if omitted:
        why = "not a part of the release" if release.helm else "not deleted by kubectl apply"
        facts.append(f"not in the new manifests, and {why}: {listed([*map(label, omitted)])}")
    data: dict[str, Any] = {
        "source": release.source,
        "t": applied.t,
        "applied": [entry for _, entry in entries],
        "notDeleted": [*map(_subject, release.omitted)],
        "warnings": warnings,
    }
    source = "standard input" if release.source == "-" else release.source
    if release.helm:
        install, upgrade = noted(cluster.trace, Operation)
        keys, hooks = _helm_keys(applied, upgrade), [*install.hooks, *upgrade.hooks]
        groups["deleted"] = [label(key[1:]) for key in upgrade.deleted]
        facts.insert(0, helm_status(upgrade))
        for name, heading in HELM_HEADINGS.items():
            if keys[name]:
                facts.append(f"{heading}: {listed([label(key[1:]) for key in keys[name]])}")
        notable = (hook for hook in hooks if every_line or _is_notable(hook))
        for event, group in grouped(notable, lambda hook: hook.event).items():
            facts.append(f"{event} hooks: {listed([*map(_hook_text, group)])}")
        more = [
            f"{label(key[1:])} has a field conflict that the old manifests have too, so the rest "
            "of the run assumes --force-conflicts"
            for key in upgrade.forced
        ]
        more += (obstacle.text for obstacle in release.helm.obstacles if not obstacle.certain)
        if error := abridged(install.error):
            more.append(f"the old manifests were installed although their {error}")
        remaining = {key_of(service) for service in cluster.objects(Service, namespace="")}
        gone = (key[1:] for key in upgrade.deleted if key not in remaining)
        if services := [label(ref) for ref in gone if ref[0] == Service.KIND]:
            more.append(f"the clients of deleted Services are not checked: {listed(services)}")
        warnings += more
        facts += [f"warning: {text}" for text in more]
        data["notDeleted"] += map(_subject, keys.pop("notDeleted"))
        data["helm"] = {
            "status": upgrade.status,
            "message": upgrade.error,
            "hooks": [*map(_hook_entry, hooks)],
            **{name: [*map(_subject, found)] for name, found in keys.items()},
        }
        source += " with Helm"
    counts = ", ".join(f"{len(names)} {outcome}" for outcome, names in groups.items() if names)
    return Change(f"applied {source} at {stamp(applied.t)}: {counts or 'no objects'}", facts, data)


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


HELM_HEADINGS = {
    "deleted": "deleted",
    "kept": "not in the new manifests, but kept by helm.sh/resource-policy",
    "notApplied": "not applied, because the upgrade did not get that far",
    "notDeleted": "not deleted, because the upgrade did not get that far",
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
        if operation.verb == "install" and operation.ended is None
    ]


def _subject(key: Key) -> dict[str, Any]:
    return {"subject": f"{key[1]}/{key[3]}", "namespace": key[2]}


def _is_notable(hook: Hook) -> bool:
    """Return whether a hook has not succeeded, or has run a pod in the upgrade."""
    runs_a_pod = hook.key[1] in ("Job", "Pod") and hook.event.endswith("upgrade")
    return runs_a_pod or hook.state != "succeeded"


def _hook_text(hook: Hook) -> str:
    return f"{_subject(hook.key)['subject']} ({hook.state}{', deleted' * hook.deleted})"


def _hook_entry(hook: Hook) -> dict[str, Any]:
    names = "event", "state", "started", "ended", "deleted"
    return _subject(hook.key) | {name: getattr(hook, name) for name in names}


def objects_before_upgrade(cluster: Cluster) -> dict[Ref, Object]:
    """Return the objects that existed when ``--apply`` began; none in a run without it."""
    for i, record in enumerate(cluster.trace.records):
        applied = record.data if isinstance(record, Note) else None
        if isinstance(applied, AppliedRelease) and applied.release.where == "--apply":
            return objects_after(cluster.trace.records[:i])
    return {}


def objects_after(records: Iterable[Record]) -> dict[Ref, Object]:
    """Return the objects of all kinds that exist after the given trace records."""
    objects: dict[Ref, Object] = {}
    for record in records:
        if isinstance(record, ApiWrite) and record.code < 300:
            if (new := record.new) is not None:
                objects[new.KIND, record.namespace, new.metadata.name] = new
            elif (old := record.old) is not None:
                objects.pop((old.KIND, record.namespace, old.metadata.name), None)
    return objects


def changed_objects(cluster: Cluster) -> set[Ref]:
    """Return the objects that applying files has created or changed."""
    results = (r for applied in noted(cluster.trace, AppliedRelease) for r in applied.results)
    return {ref_of(r) for r in results if _entry(r)["result"] in ("created", "changed")}


def ref_of(result: Result) -> Ref:
    """Return the kind, namespace and name of an applied object."""
    _, kind, namespace, name = result.key
    if result.after is not None:
        namespace, name = result.after.metadata.namespace, result.after.metadata.name
    return kind, namespace, name


def _entry(result: Result) -> dict[str, Any]:
    kind, namespace, name = ref_of(result)
    fields: list[str] = []
    if result.error:
        outcome = "rejected"
    elif result.after is None:
        outcome = "created" if not result.document.raw["metadata"].get("name") else "skipped"
    elif result.before is None:
        outcome = "created"
    else:
        fields = [*_differences(_comparable(result.before), _comparable(result.after))]
        outcome = "changed" if fields else "unchanged"
    return {
        "subject": f"{kind}/{name}",
        "namespace": namespace,
        "result": outcome,
        "fields": fields,
        "restarts": _updates_template(result) and not _keeps_pods(result),
        "message": result.error,
    }


def abridged(error: str) -> str:
    """Omit the large objects that an error quotes, such as the whole pod template of a Job."""
    return re.sub(r"(?<=Invalid value: )\{.{200,}?\}(?=: )", "{...}", error)


def _why(result: Result) -> str:
    """Return kubectl's error, with a hint for a strategy change or a changed Helm hook."""
    text = abridged(result.error)
    if "spec.strategy.rollingUpdate: Forbidden" in text:
        return f"{text}; {KEPT_DEFAULT}"
    if result.before is None or HELM_HOOK not in result.before.metadata.annotations:
        return text
    return f"{text}; helm upgrade would by default delete this hook and create it again"


def _comparable(obj: Object) -> dict[str, Any]:
    """Return an object without the fields that change whenever it is applied."""
    wire = {key: value for key, value in hide_empty_keys(encode(obj)).items() if key != "status"}
    meta = {key: value for key, value in wire["metadata"].items() if key not in SERVERS_OWN}
    own = LAST_APPLIED, TEMPLATE_GENERATION
    meta["annotations"] = {k: v for k, v in obj.metadata.annotations.items() if k not in own}
    return {**wire, "metadata": meta}


def _differences(old: Mapping[str, Any], new: Mapping[str, Any], depth: int = 2) -> Iterator[str]:
    """Yield the paths of the fields that differ, down to a depth such as ``spec.template``."""
    for key in {**old, **new}:
        a, b = old.get(key), new.get(key)
        if a != b and depth > 1 and isinstance(a, Mapping) and isinstance(b, Mapping):
            yield from (f"{key}.{path}" for path in _differences(a, b, depth - 1))
        elif a != b:
            yield key


def _updates_template(result: Result) -> bool:
    return isinstance(result.before, LONG_RUNNING) and has_new_template(result)


def _keeps_pods(result: Result) -> str:
    """Return why a workload whose template changed replaces no pods, or an empty string."""
    obj = result.after
    if obj is None or not _updates_template(result):
        return ""
    if isinstance(obj, ReplicaSet | ReplicationController):
        return f"a {obj.KIND} does not roll out changes"
    if isinstance(obj, Deployment) and obj.spec.paused:
        return "it is paused"
    if isinstance(obj, Deployment | StatefulSet) and obj.spec.replicas == 0:
        return "it has no replicas"
    if isinstance(obj, StatefulSet | DaemonSet) and obj.spec.update_strategy.type == "OnDelete":
        return "updateStrategy.type is OnDelete"
    if isinstance(obj, StatefulSet) and (rolling := obj.spec.update_strategy.rolling_update):
        partition = rolling.partition or 0
        return f"its partition is {partition}" if partition >= (obj.spec.replicas or 0) else ""
    return ""


def _configuration_users(cluster: Cluster) -> dict[Ref, list[tuple[Ref, bool]]]:
    """Return the workloads and standalone pods that use each ConfigMap or Secret.

    Each is paired with whether a new pod would find all the objects and keys that it needs.
    """
    out: dict[Ref, list[tuple[Ref, bool]]] = {}
    kinds: tuple[type[Object], ...] = (*LONG_RUNNING, Pod)
    for kind in kinds:
        objects: Iterable[Any] = cluster.objects(kind, namespace="")
        for obj in objects:
            if kind in (ReplicaSet, Pod) and controller_of(obj) is not None:
                continue
            namespace, spec = obj.metadata.namespace, (pod_template(obj) or obj).spec
            used = {(ref.kind, namespace, ref.name) for ref in references(spec)}
            fine = not cluster.kubelets.config.problem(namespace, references(spec))
            for ref in used:
                out.setdefault(ref, []).append(((obj.KIND, namespace, obj.metadata.name), fine))
    return out
