"""Apply a set of manifests as ``kubectl apply -f`` does, and record what happens to each object."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from kcm_lite.api.batch import Job
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.kinds.catalog import BUILT_IN_GROUPS
from kcm_lite.api.meta import Object
from kcm_lite.api.validation.builtin.immutability import changes_in
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.sim.actions.running import assume_bound
from kcm_lite.sim.engine.engine import CLUSTER, Engine
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.kubectl import UNSUPPORTED, CommandError, complaint
from kcm_lite.sim.manifests.acceptances import Ref as Ref
from kcm_lite.sim.manifests.files import (
    Skipped,
    is_scenario,
    skip_notes,
    without_test_hooks,
)
from kcm_lite.sim.manifests.reading import Key, Loaded, key_of, read_documents
from kcm_lite.sim.report.history import noted
from kcm_lite.trace import Note, Refusal

FIRST_KINDS = ("Namespace", DEFINITIONS.kind)
"""The kinds that other objects depend on, in the order in which they are applied."""

type Item = tuple[Loaded, Document]
type Put = Callable[[Engine, Loaded, Mapping[str, Any]], Object | None]
"""Writes an object, given its manifest."""

UPGRADE = "--apply"  # the ``where`` of the release, the step and the rejections of an upgrade
MAX_FIELDS = 10  # in one rejection, because reordering a list changes all of its items


class Obstacle(NamedTuple):
    """Why Helm rejects an object. Unless the input makes that certain, it is only a warning."""

    key: Key
    text: str
    certain: bool


class HelmPlan(NamedTuple):
    """How the manifests of a Helm upgrade relate to the old release.

    Attributes:
        install_hooks: The hooks of the old manifests.
        previous: The old release's other manifests, unless they are exported.
        owner: The release's name and namespace, if an export shows them.
        server_side: Whether Helm uses server-side apply instead of a three-way merge.
        added: The objects, other than hooks, that the old release does not contain.
        removed: The objects that only the old release contains.
        absent: The new objects and hooks that cannot exist unless the simulation has created them.
        obstacles: What can stop the upgrade before its first hook.
        verb: Helm's command, which is ``install`` if there is no old version.
    """

    install_hooks: tuple[Item, ...]
    previous: Mapping[Key, Document]
    owner: tuple[str, str] | None
    server_side: bool
    added: tuple[Key, ...]
    removed: tuple[Key, ...]
    absent: tuple[Loaded, ...]
    obstacles: tuple[Obstacle, ...]
    verb: str

    @property
    def events(self) -> tuple[str, str]:
        """The events whose hooks run before and after the new manifests are applied."""
        return f"pre-{self.verb}", f"post-{self.verb}"


@dataclass(frozen=True)
class Release:
    """Validated manifests that are applied together.

    Attributes:
        source: The paths that they were read from.
        where: The option or action that applies them.
        items: Each object and the document that defines it, in the order of application.
        notes: Messages for the report about what was left out.
        omitted: The objects of the previous release that this one no longer contains.
        skipped: The files and folders that were not read.
        helm: Set if Helm applies the manifests, and not kubectl.
    """

    source: str
    where: str
    items: tuple[Item, ...]
    notes: tuple[str, ...] = ()
    omitted: tuple[Key, ...] = ()
    skipped: tuple[Skipped, ...] = ()
    helm: HelmPlan | None = None

    @property
    def objects(self) -> list[Loaded]:
        """The objects, in the order of application."""
        return [obj for obj, _ in self.items]

    @property
    def documents(self) -> list[Document]:
        """The documents that define the objects."""
        return [document for _, document in self.items]


class Result(NamedTuple):
    """The stored object before and after its manifest was applied, and kubectl's error, if any."""

    key: Key
    document: Document
    before: Object | None
    after: Object | None
    error: str


class AppliedRelease(NamedTuple):
    """A release, the time at which it was applied, and the result for each of its objects."""

    release: Release
    t: float
    results: list[Result]


type Files = tuple[list[Document], list[Skipped]]
"""The result of `read_files`."""


def read_release(
    paths: Sequence[str], files: Files, where: str, *, namespace: str, release: str
) -> Release:
    """Validate the manifests in files and directories.

    Args:
        files: The content of ``paths``.
        where: The option or action that applies them.
        namespace: The default namespace.
        release: The Kubernetes version to validate against.

    Raises:
        BadInput: A manifest is invalid, or there is none.
    """
    documents, unread = files
    notes = skip_notes(unread)
    source = ", ".join(paths)
    if scenario := next((d for d in documents if is_scenario(d.raw)), None):
        text = "this document is a scenario, but only manifests can be applied; remove it"
        raise BadInput([Problem("", text)], scenario)
    if not documents:
        raise BadInput([Problem(source, "no manifests found; pass the manifests to apply")])
    documents, hooks = without_test_hooks(documents)
    objects = read_documents(documents, namespace, release=release)
    written = [
        _portable(obj, d)
        for obj, d in zip(objects, documents, strict=True)
        if not _is_generated(d.raw)
    ]
    if skipped := len(documents) - len(written):
        notes.append(f"{source}: skipped exported objects that controllers manage: {skipped}")
    if any(is_export(d.raw) for d in documents):
        objects = read_documents(written, namespace, release=release)
    items = sorted(zip(objects, written, strict=True), key=lambda item: _rank(item[1]))
    return Release(source, where, tuple(items), (*notes, *hooks), skipped=tuple(unread))


def _rank(document: Document) -> int:
    kind = document.raw["kind"]
    return FIRST_KINDS.index(kind) if kind in FIRST_KINDS else len(FIRST_KINDS)


# ---- exported manifests


def is_export(raw: Mapping[str, Any]) -> bool:
    """Return whether a manifest was exported from a cluster."""
    return bool(raw["metadata"].get("uid"))


def _is_generated(raw: Mapping[str, Any]) -> bool:
    """Return whether a built-in controller created an exported object, as it does a pod."""
    return is_export(raw) and any(
        ref.get("controller") and ref["apiVersion"].rpartition("/")[0] in BUILT_IN_GROUPS
        for ref in raw["metadata"].get("ownerReferences") or ()
    )


def _portable(obj: Loaded, document: Document) -> Document:
    """Drop another cluster's UIDs from an export: its owners, and the selector of a Job."""
    if not is_export(document.raw):
        return document
    raw = encode(obj) if isinstance(obj, Job) else document.raw  # decoding removed the selector
    meta = {k: v for k, v in raw["metadata"].items() if k != "ownerReferences"}
    return replace(document, raw={**raw, "metadata": meta})


def last_applied(
    objects: Iterable[Loaded], documents: Iterable[Document]
) -> tuple[tuple[Key, str | None], ...]:
    """Return the manifest that kubectl last applied to each exported object, if any."""
    return tuple(
        (key_of(obj), (d.raw["metadata"].get("annotations") or {}).get(LAST_APPLIED))
        for obj, d in zip(objects, documents, strict=True)
        if is_export(d.raw) and not _is_generated(d.raw)
    )


def restore_last_applied(cluster: Engine, manifests: Iterable[tuple[Key, str | None]]) -> None:
    """Give exported objects their original annotation back.

    Loading an export records all of it as applied. The next apply would then remove the fields that
    other clients had set, such as the replica count of an autoscaled Deployment.
    """
    for key, text in manifests:
        if (obj := stored(cluster, key)) is not None:
            meta, patch = obj.metadata, {"metadata": {"annotations": {LAST_APPLIED: text}}}
            cluster.server.patch(type(obj), meta.namespace, meta.name, patch, agent=CLUSTER)


# ---- applying


def apply_release(cluster: Engine, release: Release) -> list[Result]:
    """Apply every object. A rejected object is recorded, and does not stop the others."""
    results: list[Result] = []
    applied = AppliedRelease(release, cluster.now, results)
    cluster.trace.write(Note(cluster.now, "kubectl apply", release.source, applied))
    results += (apply_item(cluster, item, release.where) for item in release.items)
    return results


def apply_item(cluster: Engine, item: Item, where: str, put: Put = Engine.put) -> Result:
    """Apply one object. If ``where`` names an option or action, trace a rejection under it."""
    obj, document = item
    key, text = key_of(obj), ""
    before, after = stored(cluster, key), None
    if where == UPGRADE:
        assume_bound(cluster, before, obj)
    try:
        after = put(cluster, obj, document.raw)
    except (StatusError, CommandError) as error:
        text = _explained(error)
        if where:
            cluster.trace.write(refusal_of(error, cluster.now, where, "apply", key))
    return Result(key, document, before, after or stored(cluster, key), text)


def refusal_of(
    error: Exception, t: float, where: str, action: str, key: Key | None = None
) -> Refusal:
    """Return the trace record for an action that the API server or kubectl rejected."""
    code, reason = (error.code, error.reason) if isinstance(error, StatusError) else (0, "")
    texts = str(error.args[0]), _explained(error)
    return Refusal(t, where, action, code, reason, *texts, key, isinstance(error, UNSUPPORTED))


def _explained(error: Exception) -> str:
    """Return kubectl's error, followed by the immutable fields that have changed."""
    paths = changes_in(error.causes) if isinstance(error, StatusError) else []
    if (more := len(paths) - MAX_FIELDS) > 1:
        paths[MAX_FIELDS:] = [f"and {more} more"]
    return complaint(error) + (f"; changed: {', '.join(paths)}" if paths else "")


def stored(cluster: Engine, key: Key) -> Object | None:
    """Return the live object with a key, if there is one."""
    api_version, kind, namespace, name = key
    resource = cluster.server.kinds.find(api_version, kind)
    if resource is None or not name:
        return None
    try:
        return cluster.server.get(resource.type, namespace if resource.namespaced else "", name)
    except NotFound:
        return None


def upgrade_time(cluster: Engine) -> float | None:
    """Return when the manifests of ``--apply`` were applied, if they were."""
    found = (a.t for a in noted(cluster.trace, AppliedRelease) if a.release.where == UPGRADE)
    return next(found, None)
