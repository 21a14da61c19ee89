"""Report what applying a set of manifests created, changed, restarted and left alone.

The report names fields but never their values, because the object can be a Secret.
"""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcm_lite.api.apps import TEMPLATE_GENERATION, DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.codec.redaction import hide_empty_keys
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.sim.actions.newpods import has_new_template, pod_template
from kcm_lite.sim.actions.release import AppliedRelease, Result
from kcm_lite.sim.apply import SERVERS_OWN
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.kubelet.config import references
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.sim.manifests.files import HELM_HOOK
from kcm_lite.sim.manifests.unserved import skipped_by_reason
from kcm_lite.sim.manifests.workloadkinds import LONG_RUNNING
from kcm_lite.sim.report.history import noted
from kcm_lite.sim.report.wording import counted
from kcm_lite.whatif.findings.helmchanges import helm_report
from kcm_lite.whatif.findings.labels import Labels, abridged, subject_entry
from kcm_lite.whatif.findings.leftovers import leftovers

KEPT_DEFAULT = (
    "server-side apply keeps the defaulted rollingUpdate, so first release a version that sets "
    "rollingUpdate.maxSurge, or use Helm with --server-side=false and --apply-with helm3"
)
OUTCOMES = ("created", "changed", "unchanged", "rejected", "skipped")
CONFIGURATION = ("ConfigMap", "Secret")

type Entries = Sequence[tuple[Ref, dict[str, Any]]]
"""Each applied object, and its entry in the JSON report."""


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
    entries = [(ref_of(result), _entry(result)) for result in results]
    omitted = [key[1:] for key in release.omitted]
    removed = [key[1:] for key in release.helm.removed] if release.helm else []
    labels = Labels([*map(ref_of, results), *omitted, *removed], every_line=every_line)
    restarting = dict.fromkeys(ref for ref, entry in entries if entry["restarts"])
    warnings = [
        *_template_warnings(results, labels),
        *_leftover_warnings(applied, labels),
        *_configuration_warnings(cluster, entries, restarting, labels),
    ]
    facts = [
        *_applied_facts(entries, labels),
        *_unapplied_facts(results, entries, labels),
        f"restarts: {labels.objects(restarting) or 'no workload'}",
        *(f"warning: {text}" for text in warnings),
    ]
    if omitted:
        why = "not a part of the release" if release.helm else "not deleted by kubectl apply"
        facts.append(f"not in the new manifests, and {why}: {labels.objects(omitted)}")
    data: dict[str, Any] = {
        "source": release.source,
        "t": applied.t,
        "applied": [entry for _, entry in entries],
        "notDeleted": [*map(subject_entry, release.omitted)],
        "warnings": warnings,
    }
    if release.helm is None:
        return Change(_summary(applied, entries, deleted=0), facts, data)
    helm = helm_report(cluster, applied, labels)
    facts = [helm.status, *facts, *helm.facts, *(f"warning: {text}" for text in helm.warnings)]
    data["notDeleted"] += map(subject_entry, helm.not_deleted)
    data["warnings"] += helm.warnings
    data["helm"] = helm.data
    return Change(_summary(applied, entries, deleted=len(helm.deleted)), facts, data)


def _summary(applied: AppliedRelease, entries: Entries, *, deleted: int) -> str:
    release = applied.release
    source = "standard input" if release.source == "-" else release.source
    tool = " with Helm" if release.helm else ""
    counts = {outcome: len(_with_outcome(entries, outcome)) for outcome in OUTCOMES}
    counts["deleted"] = deleted
    listed = ", ".join(f"{count} {outcome}" for outcome, count in counts.items() if count)
    return f"applied {source}{tool} at {stamp(applied.t)}: {listed or 'no objects'}"


def _with_outcome(entries: Entries, outcome: str) -> list[Ref]:
    return [ref for ref, entry in entries if entry["result"] == outcome]


def _applied_facts(entries: Entries, labels: Labels) -> Iterator[str]:
    """List the objects that were created, changed or left unchanged."""
    hidden = () if labels.every_line else ("metadata.labels",)  # every chart version changes them
    changed = [
        f"{labels.of(ref)} ({labels.listed(fields)})"
        for ref, entry in entries
        if (fields := [field for field in entry["fields"] if field not in hidden])
    ]
    if created := _with_outcome(entries, "created"):
        yield f"created: {labels.objects(created)}"
    if changed:
        yield f"changed: {labels.listed(changed)}"
    if unchanged := _with_outcome(entries, "unchanged"):
        yield f"unchanged: {labels.objects(unchanged)}"
    if relabeled := len(_with_outcome(entries, "changed")) - len(changed):
        yield f"changed only in labels: {counted(relabeled, 'object')}"


def _unapplied_facts(results: Sequence[Result], entries: Entries, labels: Labels) -> Iterator[str]:
    """List the objects that were rejected or skipped, with the reasons."""
    skipped = []
    for result, (ref, entry) in zip(results, entries, strict=True):
        if result.error:
            yield f"rejected: {labels.of(ref)} ({result.document.where}): {_why(result)}"
        elif entry["result"] == "skipped":
            skipped.append((result.key[0], ref[0], labels.of(ref)))
    for why, names in skipped_by_reason(skipped).items():
        yield f"{why}: {labels.listed(names)}"


def _template_warnings(results: Iterable[Result], labels: Labels) -> Iterator[str]:
    for result in results:
        if why := _keeps_pods(result):
            label = labels.of(ref_of(result))
            yield f"{label} has a new pod template, but its pods are not replaced: {why}"


def _leftover_warnings(applied: AppliedRelease, labels: Labels) -> Iterator[str]:
    if applied.release.helm:  # Helm compares with its own copy of the previous manifests
        return
    for manifest, result in zip(applied.release.objects, applied.results, strict=True):
        if paths := leftovers(manifest, result):
            yield (
                f"kubectl apply keeps {labels.listed(paths)} in {labels.of(ref_of(result))}, "
                "because it removes only what the annotation last-applied-configuration lists; "
                "apply the old version first to update that annotation"
            )


def _configuration_warnings(
    cluster: Cluster, entries: Entries, restarting: Container[Ref], labels: Labels
) -> Iterator[str]:
    """Warn about each ConfigMap or Secret whose new data restarts no pod, or not all its users."""
    users = _configuration_users(cluster)
    for ref, entry in entries:
        new_data = any(field.startswith(("data", "binary")) for field in entry["fields"])
        if ref[0] not in CONFIGURATION or not new_data:
            continue
        # A restart would hang if the change has removed a key, which is reported as damage.
        if stale := [user for user, fine in users.get(ref, ()) if fine and user not in restarting]:
            yield (
                f"{labels.of(ref)} changed, but the pods that use it do not restart: "
                f"{labels.objects(stale)}; environment variables keep their old values until you "
                "change the pod template or run kubectl rollout restart"
            )
        elif ref not in users:
            yield f"{labels.of(ref)} changed, but no running pod uses it, so none restarts"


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
