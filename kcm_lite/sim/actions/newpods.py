"""Apply kubelet settings to the pods of a release's new templates, and to no other pods.

Old and new pods can have the same labels and images. Only the revision label tells them apart, and
its value is not known until the controller creates the ReplicaSet or ControllerRevision.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from kcm_lite.api.apps import ControllerRevision, ReplicaSet
from kcm_lite.api.batch import CronJob
from kcm_lite.api.core import PodTemplateSpec
from kcm_lite.api.meta import Object, controller_of, replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.controllers.deployment.templates import HASH_LABEL, equal_ignore_hash
from kcm_lite.reconcile.revisions import REVISION_LABEL, holds_template
from kcm_lite.sim.actions.release import Result
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.manifests.reading import Key
from kcm_lite.sim.manifests.workloadkinds import ROLLING, Workload
from kcm_lite.sim.nodes.profile import Override
from kcm_lite.sim.report.templates import is_new_template


def pod_template(obj: Object | None) -> PodTemplateSpec | None:
    """Return an object's pod template, or None if it is not a workload."""
    workload = obj.spec.job_template if isinstance(obj, CronJob) else obj
    template = getattr(getattr(workload, "spec", None), "template", None)
    return template if isinstance(template, PodTemplateSpec) else None


def has_new_template(result: Result) -> bool:
    """Return whether applying a manifest created a workload or changed its pod template."""
    return is_new_template(result.after, pod_template(result.after), pod_template(result.before))


def describe_new_pods(
    cluster: Engine, results: Iterable[Result], overrides: Mapping[Key, Sequence[Override]]
) -> None:
    """Apply each workload's overrides to the pods of the templates that it gets from now on."""
    if not overrides:
        return
    changed = {result.key for result in results if has_new_template(result)}
    current: dict[tuple[str, str, str], Any] = {}
    rolling: dict[tuple[str, str, str], Sequence[Override]] = {}
    for key, settings in overrides.items():
        _, kind, namespace, name = key
        if any(kind == known.KIND for known in ROLLING):
            rolling[kind, namespace, name] = settings
            if key in changed:
                obj = cluster.object(f"{kind}/{name}", namespace=namespace)
                current[kind, namespace, name] = obj.spec.template
        elif key in changed:
            _add(cluster, settings)

    kinds = ReplicaSet, ControllerRevision
    known = {obj.metadata.uid for kind in kinds for obj in cluster.objects(kind, namespace="")}

    def on_revision(event: WatchEvent) -> None:
        revision, ref = event.object, controller_of(event.object)
        owner = (ref.kind, revision.metadata.namespace, ref.name) if ref else ("", "", "")
        if event.type != "ADDED" or owner not in rolling:
            return
        # A watch begins with the existing revisions, and a rollback reuses one of them.
        reused = owner in current and _holds(revision, current[owner])
        if reused or revision.metadata.uid not in known:
            _add(cluster, _narrowed(rolling[owner], revision))

    for kind_of_revision in kinds:
        cluster.server.subscribe(kind_of_revision, on_revision)


def _holds(revision: Any, template: PodTemplateSpec) -> bool:
    if isinstance(revision, ReplicaSet):
        return equal_ignore_hash(revision.spec.template, template)
    return holds_template(revision, template)


def _narrowed(overrides: Iterable[Override], revision: Object) -> list[Override]:
    """Restrict a workload's overrides to the pods of one ReplicaSet or ControllerRevision."""
    meta = revision.metadata
    if isinstance(revision, ReplicaSet):
        labels = {HASH_LABEL: meta.labels.get(HASH_LABEL, "")}
    else:  # a DaemonSet labels its pods with the hash, and a StatefulSet with the whole name
        labels = {REVISION_LABEL: meta.labels.get(REVISION_LABEL, meta.name)}
    return [replace(o, match=replace(o.match, labels=labels)) for o in overrides]


def _add(cluster: Engine, overrides: Iterable[Override]) -> None:
    profile = cluster.kubelets.profile
    cluster.kubelets.profile = replace(profile, overrides=(*profile.overrides, *overrides))


def template_of(target: Workload) -> PodTemplateSpec:
    """Return a workload's pod template."""
    return pod_template(target) or PodTemplateSpec()
