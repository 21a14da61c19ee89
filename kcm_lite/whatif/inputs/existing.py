"""Validate the manifests that a run starts with, which are the old version of an upgrade."""

from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import dataclass

from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.meta import Object
from kcm_lite.sim.actions.helm import (
    RELEASE_NAME,
    annotations_of,
    previous_manifest,
)
from kcm_lite.sim.actions.release import Item, last_applied
from kcm_lite.sim.manifests.deleted import without_deleted
from kcm_lite.sim.manifests.reading import Key, Loaded, key_of, read_documents
from kcm_lite.whatif.context import Unsettled
from kcm_lite.whatif.inputs.sources import Sources
from kcm_lite.whatif.inputs.unsettled import unsettled_objects
from kcm_lite.whatif.inputs.upgrade import (
    duplicate_warnings,
    is_rendered_hook,
    valid_only,
)

FIRST_INSTALL = (
    "warning: the old version has no manifests, so this is checked as a first install, "
    "on nodes that suit the new version"
)


@dataclass(frozen=True)
class Existing:
    """The objects that the input says exist at the start.

    Attributes:
        items: Each object and its document, including Helm's hooks.
        manifests: The objects to create. Helm creates each hook at its event, if at all.
        documents: The document of each of ``manifests``.
        node_evidence: All typed objects, because even the pods of a deleted workload show which
            nodes exist.
        unsettled: The exported objects whose outcome is still open.
        notes: The report's lines about the workloads that were being deleted.
        warnings: The report's lines about what is wrong with the manifests.
    """

    items: list[Item]
    manifests: list[Loaded]
    documents: list[Document]
    node_evidence: list[Object]
    unsettled: tuple[Unsettled, ...]
    notes: list[str]
    warnings: list[str]

    @property
    def typed(self) -> list[Object]:
        """Those of ``manifests`` whose kinds have a class."""
        return [obj for obj in self.manifests if isinstance(obj, Object)]

    @property
    def exported(self) -> tuple[Object, ...]:
        """Those of ``typed`` that come from a running cluster."""
        return tuple(obj for obj in self.typed if obj.metadata.uid)


def read_existing(sources: Sources) -> Existing:
    """Validate the manifests, and leave out those that must not be created.

    Raises:
        BadInput: A manifest is invalid. In the old version of an upgrade, that is only a warning.
    """
    scenario = sources.scenario
    warnings = [FIRST_INSTALL] if sources.is_first_install else []
    if sources.new_paths:
        found, invalid = valid_only(sources.documents, sources.namespace, scenario.release)
        warnings += [*invalid, *(f"warning: {text}" for text in sources.repeats)]
    else:
        objects = read_documents(sources.documents, sources.namespace, release=scenario.release)
        found = [*zip(objects, sources.documents, strict=True)]
    items, deletions = without_deleted(found)
    installed = [(obj, d) for obj, d in items if not (sources.uses_helm and is_rendered_hook(d))]
    manifests, documents = [obj for obj, _ in installed], [d for _, d in installed]
    duplicates = () if sources.new_paths else duplicate_warnings(manifests, documents)
    return Existing(
        items=items,
        manifests=manifests,
        documents=documents,
        node_evidence=[obj for obj, _ in found if isinstance(obj, Object)],
        unsettled=tuple(unsettled_objects(found, scenario.namespace)),
        notes=deletions,
        warnings=[*duplicates, *warnings],
    )


def previous_manifests(existing: Existing, *, uses_helm: bool) -> dict[Key, str | None]:
    """Return the manifest that each exported object was last applied with."""
    previous = dict(last_applied(existing.manifests, existing.documents))
    for obj, document in existing.items if uses_helm else ():
        if key_of(obj) in previous and RELEASE_NAME in annotations_of(document):
            previous[key_of(obj)] = previous_manifest(obj, document)
    return previous


def locations(objects: Iterable[Loaded], existing: Existing) -> tuple[tuple[str, str], ...]:
    """Return the name and location of each object, after `adapted` has reordered the manifests."""
    by_key: dict[Key, deque[str]] = defaultdict(deque)
    for manifest, document in zip(existing.manifests, existing.documents, strict=True):
        by_key[key_of(manifest)].append(document.where)
    keys = map(key_of, objects)
    return tuple((key[3], by_key[key].popleft() if by_key[key] else "") for key in keys)
