"""Relate the manifests of ``--apply`` to those that are already running."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from kcm_lite.api._codec.yaml import Document
from kcm_lite.api._kinds.catalog import BUILT_IN
from kcm_lite.api.meta import Object
from kcm_lite.sim._manifests.exported import owners_of
from kcm_lite.sim._manifests.reading import Inert, Key, Loaded, key_of
from kcm_lite.sim.scenario._actions.release import Release, read_release
from kcm_lite.sim.scenario.parse import Scenario

NOT_RELEASED = {"Node", "Event"}
"""Kinds that describe the cluster, so nobody expects them in the new manifests."""


def read_upgrade(paths: Sequence[str], running: Sequence[Loaded], scenario: Scenario) -> Release:
    """Read the manifests of ``--apply``.

    An export names its namespace, but the manifests that it came from often do not. If all running
    objects are in one namespace, it is therefore the default.

    Raises:
        ManifestError: A file cannot be read.
        BadInput: A manifest is invalid, or there is none.
    """
    namespaces = {o.metadata.namespace for o in running if isinstance(o, Object)} - {""}
    namespace = namespaces.pop() if len(namespaces) == 1 else scenario.namespace
    release = read_release(paths, "--apply", namespace=namespace, release=scenario.release)
    notes = release.notes
    if namespace != scenario.namespace and any(
        _identity(obj)[2] and not d.raw["metadata"].get("namespace") for obj, d in release.items
    ):
        notes += (
            f"objects without a namespace are applied to {namespace}, like the running objects",
        )
    new = {*map(_identity, release.objects)}
    old = dict.fromkeys(_identity(obj) for obj in running if not owners_of(obj))
    omitted = [key for key in old if key not in new and key[3] and key[1] not in NOT_RELEASED]
    return replace(release, notes=notes, omitted=tuple(omitted))


def _identity(obj: Loaded) -> Key:
    """Return an object's API group, kind, namespace and name, which every version shares."""
    api_version, kind, namespace, name = key_of(obj)
    if (entry := BUILT_IN.get((api_version, kind))) is not None and not entry.namespaced:
        namespace = ""
    if isinstance(obj, Inert) and not obj.raw["metadata"].get("name"):
        name = ""  # each use of generateName creates another object
    return api_version.rpartition("/")[0], kind, namespace, name


def duplicate_warnings(objects: Iterable[Loaded], documents: Iterable[Document]) -> tuple[str, ...]:
    """Point to ``--apply`` if the input defines an object twice."""
    first: dict[Key, Document] = {}
    repeated: dict[Key, Document] = {}
    for obj, document in zip(objects, documents, strict=True):
        key = _identity(obj)
        if key[3] and first.setdefault(key, document) is not document:
            repeated.setdefault(key, document)
    if not repeated:
        return ()
    # Of several repeated objects, name one that differs, because that is the change.
    key = next((k for k in repeated if repeated[k].raw != first[k].raw), next(iter(repeated)))
    old, new = first[key], repeated[key]
    command = (
        "OLD --apply NEW" if old.source == new.source else f"{old.source} --apply {new.source}"
    )
    more = f", as are {len(repeated) - 1} more" if len(repeated) > 1 else ""
    return (
        f"warning: {key[1]}/{key[3]} is defined twice ({old.where} and {new.where}){more}; "
        "both versions were applied at the start, so this run is not an upgrade",
        f"  to simulate the upgrade, run: kcm-lite simulate {command}",
    )
