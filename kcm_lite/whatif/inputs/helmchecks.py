"""Find the objects that make Helm give up before it changes anything.

Rendered manifests do not always show enough, so such a problem may only be a warning.
"""

from collections.abc import Iterator, Sequence

from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.objects.paths import value_at
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.server import NAMESPACES
from kcm_lite.sim.actions.helm import (
    annotations_of,
    delete_policies,
    is_hook,
    release_of,
    runs_at,
    unnamed_key,
)
from kcm_lite.sim.actions.release import Item, Obstacle, is_export
from kcm_lite.sim.manifests.reading import key_of
from kcm_lite.whatif.inputs.rendered import source_folder

_INSTALL = "pre-install", "post-install"


def unknown_kinds(old: Sequence[Item], new: Sequence[Item], verb: str) -> Iterator[Obstacle]:
    """Yield a custom resource of each kind or version that the upgrade itself introduces."""
    known = {*_served(old), *(key_of(obj)[:2] for obj, _ in old)}
    added = {kind: crd for kind, crd in _served(new).items() if kind not in known}
    # An export such as that of "kubectl get all" says nothing about CRDs.
    complete = bool(_served(old)) or not any(is_export(d.raw) for _, d in old)
    for obj, document in new:
        key = api_version, kind, _, name = key_of(obj)
        crd = added.get((api_version, kind))
        if crd is None or (verb == "install" and source_folder(crd) == "crds"):
            continue
        if is_hook(document) and (
            runs_at(crd, f"pre-{verb}") or not runs_at(document, f"pre-{verb}")
        ):
            continue  # Helm looks up the kind of a hook only when it runs
        del added[api_version, kind]
        certain = complete and source_folder(crd) == "templates" and not is_hook(crd)
        text = f'no matches for kind "{kind}" in version "{api_version}"'
        if certain:
            text += (
                f": Helm looks up {kind}/{name} before it applies the CRD; release the CRD first"
            )
        else:
            text = (
                f"Helm rejects {kind}/{name} ({text}) unless its CRD is applied first; only helm "
                "install does that, and only for the chart's crds directory"
            )
        yield Obstacle(key, text, certain)


def changed_crds(old: Sequence[Item], new: Sequence[Item]) -> Iterator[Obstacle]:
    """Yield the changed documents of a crds directory, which their users apply in another way."""
    before = {key_of(obj): d.raw for obj, d in old if source_folder(d) == "crds"}
    for obj, d in new:
        if source_folder(d) == "crds" and before.get(key := key_of(obj), d.raw) != d.raw:
            text = (
                f"Helm does not update {key[1]}/{key[3]}, so the run assumes that this CRD is "
                "applied first; only helm install applies the chart's crds directory"
            )
            yield Obstacle(key, text, certain=False)


def _served(items: Sequence[Item]) -> dict[tuple[str, str], Document]:
    """Return the CRDs by the API versions and kinds that they serve."""
    return {
        (f"{d.raw['spec']['group']}/{version['name']}", value_at(d.raw, "spec.names.kind")): d
        for obj, d in items
        if key_of(obj)[:2] == (DEFINITIONS.api_version, DEFINITIONS.kind)
        for version in d.raw["spec"]["versions"]
        if version.get("served")
    }


def unowned_namespaces(old: Sequence[Item], new: Sequence[Item]) -> Iterator[Obstacle]:
    """Yield the Namespaces that the upgrade starts to define, although they may exist."""
    defined = {key_of(obj): d for obj, d in old}
    used = {*NAMESPACES, *(key[2] for key in defined)}
    # An object without a namespace is in that of the release, which can have any name.
    anywhere = any(
        key[2] and not value_at(d.raw, "metadata.namespace") for key, d in defined.items()
    )
    for obj, document in new:
        if (key := key_of(obj))[:2] != ("v1", "Namespace") or is_hook(document):
            continue
        remedy = "remove it from the chart, or upgrade with --take-ownership"
        if (before := defined.get(key)) is not None:
            exists = is_export(before.raw) or (
                runs_at(before, *_INSTALL) and "hook-succeeded" not in delete_policies(before)
            )
            if exists and not release_of(annotations_of(before)):
                text = f"invalid ownership metadata: Namespace/{key[3]} exists outside the release"
                yield Obstacle(key, f"{text}; {remedy}", certain=True)
        elif anywhere or key[3] in used:
            text = (
                f"Helm rejects Namespace/{key[3]} if it exists without the release's ownership "
                f"metadata, as it does after --create-namespace; in that case, {remedy}"
            )
            yield Obstacle(key, text, certain=False)


def already_unnamed(old: Sequence[Item], *, server_side: bool) -> Iterator[Obstacle]:
    """Yield the objects without a name that would have stopped the old version's installation.

    That version runs, so rejecting them would fail every change to the chart.
    """
    for item in old:
        installed = not is_hook(item[1]) or runs_at(item[1], *_INSTALL)
        if installed and (key := unnamed_key(item, server_side=server_side)):
            text = (
                f"Helm rejects {key[1]}/{key[3]}, which has only generateName; the old version has "
                "it, so another tool, such as Argo CD, is assumed to create it"
            )
            yield Obstacle(key, text, certain=False)
