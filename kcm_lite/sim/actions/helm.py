"""Install and upgrade a release as Helm does, without ``--wait``.

See: helm ``pkg/action`` (install.go, upgrade.go, hooks.go) and ``pkg/kube/client.go``.
"""

import json
import re
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from kcm_lite.api.batch import Job, is_condition_true, is_job_finished
from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Conflict, StatusError
from kcm_lite.api.meta import DeleteOptions, Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import Request
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.plugins.chain import enable
from kcm_lite.apiserver.plugins.podreferences import SERVICE_ACCOUNT
from kcm_lite.apiserver.registry import Registry
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.actions.newpods import describe_new_pods
from kcm_lite.sim.actions.release import (
    AppliedRelease,
    HelmPlan,
    Item,
    Release,
    Result,
    apply_item,
    refusal_of,
    stored,
)
from kcm_lite.sim.actions.serverside import apply_on_server
from kcm_lite.sim.apply import configuration
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.kubectl import RESTARTED_AT, CommandError, complaint
from kcm_lite.sim.kubelet.config import references
from kcm_lite.sim.manifests.files import HELM_HOOK
from kcm_lite.sim.manifests.reading import Key, Loaded, key_of
from kcm_lite.sim.nodes.profile import Override
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.trace import Note

RELEASE_NAME, RELEASE_NAMESPACE = "meta.helm.sh/release-name", "meta.helm.sh/release-namespace"
TIMEOUT = 300.0  # the default of helm --timeout, which applies to each wait
POLL_INTERVAL = 0.25

INSTALL_ORDER = (
    *("PriorityClass", "Namespace", "NetworkPolicy", "ResourceQuota", "LimitRange"),
    *("PodSecurityPolicy", "PodDisruptionBudget", "ServiceAccount", "Secret", "ConfigMap"),
    *("StorageClass", "PersistentVolume", "PersistentVolumeClaim", DEFINITIONS.kind),
    *("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "Service"),
    *("DaemonSet", "Pod", "ReplicationController", "ReplicaSet", "Deployment"),
    *("HorizontalPodAutoscaler", "StatefulSet", "Job", "CronJob", "IngressClass", "Ingress"),
    *("APIService", "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
)
EVENTS = {
    *(f"{p}-{verb}" for p in ("pre", "post") for verb in ("install", "upgrade", "rollback")),
    *("pre-delete", "post-delete", "test", "test-success"),
}

CONTENTS = {
    "PersistentVolumeClaim": "by default its data",
    "Namespace": "everything in it, including objects outside the manifests",
    "CustomResourceDefinition": "its custom resources, including those outside the manifests",
}
"""The kinds whose deletion destroys more than a manifest can restore."""

Steps = Generator[None, None, str]
"""Yields whenever Helm waits, and returns an error message or an empty string."""


@dataclass
class Hook:
    """One execution of a hook.

    Attributes:
        state: ``running``, ``succeeded``, ``failed``, ``rejected`` or ``timed out``.
        deleted: Whether its delete policy removed the object afterward.
    """

    key: Key
    event: str
    started: float
    ended: float | None = None
    state: str = "running"
    deleted: bool = False


@dataclass
class Operation:
    """The progress of ``helm install`` or ``helm upgrade``.

    Attributes:
        is_old: Whether it installs the old manifests, as opposed to those of ``--apply``.
        ended: The end time, or None while the operation is in progress.
        error: Why the operation failed, if it did.
        kept: The removed objects that their resource policy protects.
        forced: The objects with a field conflict that the old manifests have too.
    """

    verb: str
    is_old: bool = False
    hooks: list[Hook] = field(default_factory=list)
    deleted: list[Key] = field(default_factory=list)
    kept: list[Key] = field(default_factory=list)
    forced: list[Key] = field(default_factory=list)
    error: str = ""
    ended: float | None = None

    @property
    def status(self) -> str:
        """The status of the release, as ``helm status`` prints it."""
        if self.ended is None:
            return f"pending-{self.verb}"
        return "failed" if self.error else "deployed"


# ---- manifests


def annotations_of(document: Document) -> Mapping[str, str]:
    """Return the annotations of a validated manifest."""
    return document.raw["metadata"].get("annotations") or {}


def release_of(annotations: Mapping[str, str]) -> tuple[str, str] | None:
    """Return the name and namespace of the release that owns an object, if one does."""
    name = annotations.get(RELEASE_NAME)
    return (name, annotations.get(RELEASE_NAMESPACE, "")) if name else None


def is_kept(annotations: Mapping[str, str]) -> bool:
    """Return whether Helm keeps an object that leaves its release."""
    return annotations.get("helm.sh/resource-policy") == "keep"


def is_hook(document: Document) -> bool:
    """Return whether a manifest is a hook, and so not a part of the release."""
    return HELM_HOOK in annotations_of(document)


def _values(document: Document, annotation: str, default: str = "") -> set[str]:
    text = annotations_of(document).get(annotation, default) or ""
    return {value.strip().lower() for value in text.split(",")}


def delete_policies(document: Document) -> set[str]:
    """Return when Helm deletes a hook."""
    return _values(document, "helm.sh/hook-delete-policy", "before-hook-creation")


def unnamed_key(item: Item, *, server_side: bool) -> Key | None:
    """Return the key of an object by its ``generateName``, if Helm needs a name that it lacks."""
    obj, document = item
    only_created = is_hook(document) and "before-hook-creation" not in delete_policies(document)
    if (meta := document.raw["metadata"]).get("name") or (only_created and not server_side):
        return None
    return *key_of(obj)[:3], meta["generateName"]


def runs_at(document: Document, *events: str) -> bool:
    """Return whether a hook has one of the events. Helm skips a hook with an unknown event."""
    own = _values(document, HELM_HOOK)
    return own <= EVENTS and not own.isdisjoint(events)


def install_rank(obj: Loaded) -> tuple[int, str]:
    """Return the sort key for Helm's install order, in which unknown kinds come last."""
    kind = key_of(obj)[1]
    return INSTALL_ORDER.index(kind) if kind in INSTALL_ORDER else len(INSTALL_ORDER), kind


def _hook_rank(item: Item) -> tuple[int, str, tuple[int, str]]:
    obj, document = item
    weight = annotations_of(document).get("helm.sh/hook-weight") or ""
    number = int(weight) if re.fullmatch(r"[+-]?[0-9]{1,18}", weight) else 0
    return number, key_of(obj)[3], install_rank(obj)


def previous_manifest(obj: Loaded, document: Document) -> str:
    """Estimate the manifest of an exported object, which Helm keeps in its release record.

    It is the object without the fields that controllers and kubectl usually set.
    """
    if key_of(obj)[1] in _COMPLETED_BY_THE_CLUSTER:
        return "{}"
    raw = configuration(obj, {}) if isinstance(obj, Object) else document.raw
    manifest = json.loads(json.dumps(raw), object_hook=_without_default_protocol)
    manifest.pop("status", None)
    manifest["metadata"] = {"labels": manifest["metadata"].get("labels") or {}}
    if isinstance(spec := manifest.get("spec"), dict) and isinstance(obj, Object):
        for name in ("replicas", "clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"):
            spec.pop(name, None)
        annotations = spec.get("template", {}).get("metadata", {}).get("annotations", {})
        annotations.pop(RESTARTED_AT, None)
    return json.dumps(manifest)


def _without_default_protocol(fields: dict[str, object]) -> dict[str, object]:
    """Drop TCP from a port, because a patch that removes it can hit the UDP port of that number."""
    if fields.get("protocol") == "TCP" and not fields.keys().isdisjoint(("port", "containerPort")):
        del fields["protocol"]
    return fields


_COMPLETED_BY_THE_CLUSTER = {"Job", "Namespace", "PersistentVolume", "PersistentVolumeClaim", "Pod"}
"""The kinds in which the cluster sets immutable fields, which must not be removed."""


# ---- installing and upgrading


def install(
    cluster: Engine, plan: HelmPlan, objects: Sequence[Loaded], create: Callable[[], None]
) -> None:
    """Start to install the old release: call ``create`` between its install hooks.

    That release is known to be running, so a failed hook is recorded but does not stop it.
    """
    helm, hooks = _Helm(cluster, plan, Operation("install", is_old=True)), plan.install_hooks

    def steps() -> Steps:
        before = yield from helm.run_hooks(hooks, "pre-install")
        create()
        after = yield from helm.run_hooks(hooks, "post-install")
        return before or after

    installed = [obj for obj, d in hooks if runs_at(d, "pre-install", "post-install")]
    _require_service_accounts(cluster)
    _expect(cluster, [*objects, *installed])
    if plan.verb == "upgrade":  # otherwise, there is no old release
        helm.start(steps())


def own_exported(cluster: Engine, manifests: Iterable[tuple[Key, str | None]]) -> None:
    """Make Helm the owner of the fields in the `previous_manifest` of each exported object."""
    for key, text in manifests:
        obj = stored(cluster, key)
        if obj and release_of(obj.metadata.annotations) and (manifest := json.loads(text or "{}")):
            meta, options = obj.metadata, {"field_manager": "helm", "force": True}
            cluster.server.patch(
                type(obj), meta.namespace, meta.name, manifest, patch_type="apply", **options
            )


def upgrade(cluster: Engine, release: Release, overrides: Mapping[Key, Sequence[Override]]) -> None:
    """Start an upgrade or a first install, which continues as the clock advances.

    Args:
        overrides: The pod behavior of each new workload; see `describe_new_pods`.
    """
    if cluster.operations.helm_is_running:  # --at is before the end of the installation
        cluster.clock.call_later(POLL_INTERVAL, upgrade, cluster, release, overrides)
        return
    assert release.helm is not None
    helm = _Helm(cluster, release.helm, Operation(release.helm.verb), release.where, overrides)
    helm.start(helm.upgrade(release))


def _expect(cluster: Engine, objects: Iterable[Loaded]) -> None:
    """Stop assuming that objects exist before Helm creates them, unless a pod relies on that."""
    used: set[tuple[str, str, str]] = set()
    for pod in cluster.objects(Pod, namespace=""):
        claims = (volume.get("persistentVolumeClaim") or {} for volume in pod.spec.volumes)
        names = [
            ("ServiceAccount", pod.spec.service_account_name),
            *((ref.kind, ref.name) for ref in references(pod.spec)),
            *(("PersistentVolumeClaim", claim.get("claimName", "")) for claim in claims),
        ]
        if not is_pod_terminal(pod):
            used.update((kind, pod.metadata.namespace, name) for kind, name in names)
    planned = [obj for obj in objects if key_of(obj)[1:] not in used]
    cluster.kubelets.config.absent.update(key_of(obj)[1:] for obj in planned)
    cluster.storage.expect(planned)


def _require_service_accounts(cluster: Engine) -> None:
    """Reject a pod while its ServiceAccount is missing, if Helm manages that account."""

    def admit(reg: Registry, request: Request, pod: Object, old: Object | None) -> Object:
        assert isinstance(pod, Pod) and SERVICE_ACCOUNT.admit is not None
        account = "ServiceAccount", pod.metadata.namespace, pod.spec.service_account_name
        if account in cluster.kubelets.config.absent:
            SERVICE_ACCOUNT.admit(reg, request, pod, old)  # only a check; it adds no token volume
        return pod

    enable(cluster.server.registry, replace(SERVICE_ACCOUNT, admit=admit))


def _name(key: Key) -> str:
    return f"{key[1]}/{key[3]}"


@dataclass
class _Helm:
    """Performs one operation. Rejections are recorded as such only if ``where`` is set."""

    cluster: Engine
    plan: HelmPlan
    operation: Operation
    where: str = ""
    overrides: Mapping[Key, Sequence[Override]] = field(default_factory=dict)

    def start(self, steps: Steps) -> None:
        self.cluster.operations.helm_is_running = True
        self._note("started")
        self._resume(steps)

    def _resume(self, steps: Steps) -> None:
        try:
            next(steps)
        except StopIteration as stop:
            self.cluster.operations.helm_is_running = False
            self.operation.error, self.operation.ended = stop.value, self.cluster.now
            self._note(f"failed: {stop.value}" if stop.value else "finished")
        else:
            self.cluster.clock.call_later(POLL_INTERVAL, self._resume, steps)

    def _note(self, text: str, data: object = None) -> None:
        source = f"helm {self.operation.verb}"
        self.cluster.trace.write(Note(self.cluster.now, source, text, data or self.operation))

    def _wait(self, done: Callable[[], bool]) -> Generator[None, None, bool]:
        deadline = self.cluster.now + TIMEOUT
        while not done() and self.cluster.now < deadline:
            yield
        return done()

    def upgrade(self, release: Release) -> Steps:
        applied = AppliedRelease(release, self.cluster.now, [])
        self._note(f"read {release.source}", applied)
        errors = [
            self._reject(CommandError(o.text), o.key) for o in self.plan.obstacles if o.certain
        ]
        errors += (self._require_name(item) for item in release.items if not is_hook(item[1]))
        if errors := [*filter(None, errors), *self._ownership_errors()]:
            return "; ".join(errors)
        _expect(self.cluster, self.plan.absent)
        hooks = [item for item in release.items if is_hook(item[1])]
        before, after = self.plan.events
        return (
            (yield from self.run_hooks(hooks, before))
            or self._update(release, applied.results)
            or self._prune(self.plan.removed)
            or (yield from self.run_hooks(hooks, after))
        )

    def _ownership_errors(self) -> Iterator[str]:
        """Reject each new object of the release that exists, but does not belong to it."""
        for key in self.plan.added:
            if (obj := stored(self.cluster, key)) is None:
                continue
            text = "invalid ownership metadata: Helm does not adopt objects outside the release"
            text += f": {_name(key)}"
            if owner := release_of(obj.metadata.annotations):
                if self.plan.owner not in (None, owner):
                    where = f" in {owner[1]}" if owner[1] else ""
                    text += f" belongs to the release {owner[0]}{where}"
                    yield self._reject(CommandError(text), key)
            # A simulation creates namespaces on demand, and a CRD may come from the crds directory.
            elif key[1] not in ("Namespace", DEFINITIONS.kind):
                yield self._reject(CommandError(text), key)

    def _require_name(self, item: Item) -> str:
        """Reject an object that has only a ``generateName``, because Helm cannot address it."""
        key = unnamed_key(item, server_side=self.plan.server_side)
        if key is None or any(o.key == key and not o.certain for o in self.plan.obstacles):
            return ""
        text = f"resource name may not be empty: {_name(key)} ({item[1].where}) has only"
        return self._reject(CommandError(f"{text} generateName; set metadata.name"), key)

    def _reject(self, error: Exception, key: Key) -> str:
        if self.where:
            self.cluster.trace.write(refusal_of(error, self.cluster.now, self.where, "apply", key))
        return complaint(error).removeprefix("error: ")

    def _put(self, cluster: Engine, obj: Loaded, manifest: Mapping[str, Any]) -> Object | None:
        if not self.plan.server_side:
            return cluster.put(obj, manifest)
        try:
            return apply_on_server(cluster, obj, manifest)
        except Conflict as conflict:
            if not self._had(conflict, key_of(obj)):
                raise
            # Every upgrade has this conflict, and giving up would leave the change unchecked.
            self._reject(conflict, key_of(obj))
            self.operation.forced.append(key_of(obj))
            return apply_on_server(cluster, obj, manifest, force=True)

    def _had(self, conflict: Conflict, key: Key) -> bool:
        """Return whether the old manifest would change the contested fields too."""
        if (old := self.plan.previous.get(key)) is None or not conflict.causes:
            return False
        live, fields = stored(self.cluster, key), (cause.field[1:] for cause in conflict.causes)
        return all(value_at(old.raw, path) not in (None, value_at(live, path)) for path in fields)

    def _describe_pods(self, results: Sequence[Result]) -> None:
        own = {r.key: self.overrides[r.key] for r in results if r.key in self.overrides}
        describe_new_pods(self.cluster, results, own)

    def _update(self, release: Release, results: list[Result]) -> str:
        """Apply the release. Helm continues after a rejected update, but not after a creation."""
        for item in sorted(release.items, key=lambda item: install_rank(item[0])):
            if not is_hook(item[1]):
                results.append(result := apply_item(self.cluster, item, self.where, self._put))
                if result.error and result.before is None:
                    break
        self._describe_pods(results)
        rejected = ", ".join(_name(result.key) for result in results if result.error)
        return rejected and f"the API server rejected {rejected}"

    def _prune(self, removed: Iterable[Key]) -> str:
        errors = []
        for key in removed:
            obj = stored(self.cluster, key)
            if obj and is_kept(obj.metadata.annotations):
                self.operation.kept.append(key)
            elif error := self._delete(key):
                errors.append(error)
            else:
                self.operation.deleted.append(key)
        return "; ".join(errors)

    def _delete(self, key: Key) -> str:
        cluster = self.cluster
        if (obj := stored(cluster, key)) is not None:
            meta, options = obj.metadata, DeleteOptions(propagation_policy="Background")
            try:
                cluster.server.delete(type(obj), meta.namespace, meta.name, options)
            except StatusError as error:
                return self._reject(error, key)
        cluster.kubelets.config.absent.add(key[1:])
        cluster.inert[:] = [inert for inert in cluster.inert if key_of(inert) != key]
        return ""

    # ---- hooks

    def run_hooks(self, hooks: Iterable[Item], event: str) -> Steps:
        """Run an event's hooks in order, until one fails. They are cleaned up only at the end."""
        succeeded: list[tuple[Hook, Document]] = []
        error = ""
        for item in sorted((item for item in hooks if runs_at(item[1], event)), key=_hook_rank):
            hook = Hook(key_of(item[0]), event, self.cluster.now)
            self.operation.hooks.append(hook)
            error = yield from self._run_hook(hook, item)
            hook.ended = self.cluster.now
            if error:
                error = f"{event} hook {_name(hook.key)} {error}"
                if hook.state == "rejected":
                    return error
                yield from self._clean_up(hook, item[1], "hook-failed")
                break
            succeeded.append((hook, item[1]))
        for hook, document in succeeded if error else reversed(succeeded):
            problem = yield from self._clean_up(hook, document, "hook-succeeded")
            error = error or (problem and f"{event} hook {_name(hook.key)} {problem}")
        return error

    def _run_hook(self, hook: Hook, item: Item) -> Steps:
        if error := self._require_name(item):
            hook.key = *hook.key[:3], item[1].raw["metadata"]["generateName"]
            hook.state = "rejected"
            return f"was rejected: {error}"
        if error := (yield from self._clean_up(hook, item[1], "before-hook-creation")):
            hook.state = "rejected"
            return error
        result = apply_item(self.cluster, item, self.where, self._put)
        hook.deleted = False
        if result.error:
            hook.state = "rejected"
            return f"was rejected: {result.error}"
        self._describe_pods([result])
        if isinstance(obj := result.after, Job | Pod):
            hook.key = key_of(obj)  # the name may be generated
            if not (yield from self._wait(lambda: self._state(obj) != "running")):
                hook.state = "timed out"
                return f"did not finish within Helm's default timeout of {TIMEOUT / 60:g} minutes"
        hook.state = self._state(obj) if isinstance(obj, Job | Pod) else "succeeded"
        return "failed" if hook.state == "failed" else ""

    def _state(self, created: Job | Pod) -> str:
        obj = live = stored(self.cluster, key_of(created))
        if obj is None:  # the TTL controller can delete a Job as soon as it has finished
            uid = created.metadata.uid
            obj = [o for _, o in accepted_writes(self.cluster.trace) if o.metadata.uid == uid][-1]
        if isinstance(obj, Job) and is_job_finished(obj):
            return "succeeded" if is_condition_true(obj, "Complete") else "failed"
        if isinstance(obj, Pod) and is_pod_terminal(obj):
            return obj.status.phase.lower()
        return "running" if live else "failed"

    def _clean_up(self, hook: Hook, document: Document, policy: str) -> Steps:
        """Delete a hook's object if it has the policy, and wait for that. CRDs always remain."""
        if policy not in delete_policies(document) or hook.key[1] == DEFINITIONS.kind:
            return ""
        if error := self._delete(hook.key):
            return f"could not be deleted: {error}"
        hook.deleted = yield from self._wait(lambda: stored(self.cluster, hook.key) is None)
        return "" if hook.deleted else "could not be deleted: it is still terminating"
