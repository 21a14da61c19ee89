"""Read what `Cluster.apply` and `Cluster.set_image` are given, as the command line does."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from io import TextIOBase
from typing import TYPE_CHECKING, Any, NamedTuple

from kcm_lite.api._codec.yaml import Document, load_documents
from kcm_lite.api.meta import Object
from kcm_lite.sim._manifests.reading import (
    Loaded,
    crds_of_classes,
    custom_kinds,
    in_namespace,
    read_documents,
    read_manifest,
)
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.kubectl import CommandError, pod_spec_of

if TYPE_CHECKING:
    from kcm_lite.sim.cluster import Cluster


class Item(NamedTuple):
    """An object to apply, with its manifest and its place in a file, if it has them."""

    obj: Loaded
    manifest: Mapping[str, Any] | None = None
    location: str = ""


def read_sources(cluster: Cluster, what: Any) -> tuple[list[Item], list[str]]:
    """Return the validated objects, and notes about what was skipped."""
    if isinstance(what, TextIOBase):
        what = what.read() + "\n"
    is_several = isinstance(what, Iterable) and not isinstance(what, str | bytes | Mapping)
    sources = list(what) if is_several else [what]
    if sources and all(map(_is_path, sources)):
        return _read_paths(cluster, sources)
    items: list[Item] = []
    notes: list[str] = []
    with custom_kinds(crds_of_classes(sources), cluster.server.kinds.own):
        for i, source in enumerate(sources):
            if isinstance(source, Object):
                items.append(Item(in_namespace(source, cluster.namespace)))
            elif isinstance(source, Mapping):
                obj = read_manifest(
                    source, namespace=cluster.namespace, where=f"[{i}]", release=cluster.release
                )
                items.append(Item(obj, source))
            elif _is_path(source):
                found, skipped = _read_paths(cluster, [source])
                items += found
                notes += skipped
            elif isinstance(source, str):
                found = _decode(cluster, load_documents(source))
                items += [item._replace(location="") for item in found]
            else:
                raise TypeError(
                    f"cannot apply a value of type {type(source).__name__}; "
                    "pass a path, YAML text, a dictionary or a list of them"
                )
    return items, notes


def _is_path(source: object) -> bool:
    """Tell a path from YAML text, even if the file is missing."""
    if not isinstance(source, str):
        return isinstance(source, os.PathLike)
    if "\n" in source or not source.strip():
        return False
    is_yaml = ": " in source or source.lstrip().startswith(("{", "[", "#", "---"))
    return not is_yaml or os.path.exists(source)


def _decode(cluster: Cluster, documents: list[Document]) -> list[Item]:
    with custom_kinds((), cluster.server.kinds.own):
        objects = read_documents(documents, cluster.namespace, release=cluster.release)
    return [Item(obj, d.raw, d.where) for obj, d in zip(objects, documents, strict=True)]


def _read_paths(cluster: Cluster, sources: list[Any]) -> tuple[list[Item], list[str]]:
    # The site downloads modules when they are imported, and its cells read no files.
    from kcm_lite.sim._loader import examples
    from kcm_lite.sim._manifests import exported, files

    paths = [examples.resolve(os.path.expanduser(source)) for source in sources]
    documents, skipped = files.read_files(paths)
    if not documents:
        raise BadInput([Problem(", ".join(paths), "no manifests found")])
    for document in documents:
        if files.is_scenario(document.raw):
            text = "this is a scenario, not a manifest; run it with kcm-lite simulate"
            raise BadInput([Problem("", text)], document)
    documents, hooks = files.without_test_hooks(documents)
    items = _decode(cluster, documents)
    notes = [*files.skip_notes(skipped), *hooks]
    if any(isinstance(item.obj, Object) and item.obj.metadata.uid for item in items):
        objects, changes = exported.adapted((item.obj for item in items), cluster.machines.by_name)
        items = [Item(obj) for obj in objects]
        notes += [*changes, "exported objects start without their status"]
    return items, notes


def read_image(obj: Object, text: str) -> dict[str, str]:
    """Parse ``[NAME=]IMAGE`` as ``--set-image`` does."""
    from kcm_lite.sim._loader.whatif import new_images

    pod_spec_of(obj)  # rejects an object that has no containers
    problems: list[Problem] = []
    images = new_images(obj, [text], problems)
    if problems:
        raise CommandError(problems[0].message)
    return images
