"""Relate the manifests of ``--apply`` to those that are already running."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from kcm_lite.api.codec.redaction import valueless_keys
from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.kinds.catalog import BUILT_IN
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.sim.actions.helm import (
    annotations_of,
    install_rank,
    is_hook,
    is_kept,
    release_of,
    runs_at,
)
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.actions.release import (
    UPGRADE,
    Files,
    HelmPlan,
    Item,
    Release,
    is_export,
    read_release,
)
from kcm_lite.sim.actions.running import ABSENT
from kcm_lite.sim.actions.serverside import why_not_on_server
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.manifests.exported import owners_of
from kcm_lite.sim.manifests.files import HELM_HOOK
from kcm_lite.sim.manifests.reading import (
    Inert,
    Key,
    Loaded,
    crds_of_classes,
    custom_kinds,
    key_of,
    read_documents,
)
from kcm_lite.sim.manifests.rejections import QUOTE
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.whatif.inputs.helmchecks import (
    already_unnamed,
    changed_crds,
    unknown_kinds,
    unowned_namespaces,
)
from kcm_lite.whatif.inputs.rendered import (
    POST_RENDERED,
    source_chart,
    source_folder,
)

NOT_RELEASED = {"Node", "Event"}
"""Kinds that describe the cluster, so nobody expects them in the new manifests."""

INSTANCE = "app.kubernetes.io/instance"
"""The label in which most charts name their release."""

ARGO_CD = {"argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave"}


def release_namespace(*versions: Sequence[Document]) -> str:
    """Return the namespace of a Helm release, or an empty string if its versions do not show it.

    ``helm template`` adds no namespace, so only some objects of a chart may name it.
    """
    fields = "metadata.namespace", "kind", "metadata.name"
    found = [[[value_at(d.raw, f) for f in fields] for d in version] for version in versions]
    named = {own for rows in found for own, *_ in rows if isinstance(own, str)}
    named = {own for own in named if not is_dns1123_label(own)}  # the others are input errors
    named = named - {"kube-system"} or named  # many charts put a RoleBinding there
    if len(named) != 1:
        return ""
    for rows in found:  # a chart may repeat a Role in a namespace that it watches
        there = {str(rest) for own, *rest in rows if own and str(own) in named}
        if any(not own and str(rest) in there for own, *rest in rows):
            return ""
    return named.pop()


def valid_only(
    documents: Sequence[Document], namespace: str, release: str
) -> tuple[list[Item], list[str]]:
    """Return the valid manifests of the old version, and a warning for each of the others."""
    items: list[Item] = []
    warnings = []
    with custom_kinds(crds_of_classes(document.raw for document in documents)):
        for document in documents:
            try:
                items += (
                    (o, document) for o in read_documents([document], namespace, release=release)
                )
            except BadInput as error:
                warnings.append(f"warning: {ABSENT}: {error.lines()[0]}")
    return items, warnings


def read_upgrade(
    paths: Sequence[str], files: Files, running: Sequence[Loaded], scenario: Scenario, default: str
) -> Release:
    """Validate the manifests of ``--apply``.

    An export names its namespace, but the manifests that it came from often do not. If all running
    objects are in one namespace, it therefore replaces ``default``.

    Raises:
        BadInput: A manifest is invalid, or there is none.
    """
    namespaces = {o.metadata.namespace for o in running if isinstance(o, Object)} - {""}
    namespace = namespaces.pop() if len(namespaces) == 1 else default
    release = read_release(paths, files, UPGRADE, namespace=namespace, release=scenario.release)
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


def with_helm(
    release: Release, running: Sequence[Item], verb: str, *, server_side: bool
) -> Release:
    """Return a release that Helm applies, given the old objects and hooks.

    The old objects can include other releases, and objects that Helm does not manage.
    """
    new = {_identity(obj): obj for obj, document in release.items if not is_hook(document)}
    old = {_identity(obj): (obj, d) for obj, d in running if not is_hook(d) and not owners_of(obj)}
    owner = _upgraded_release(old, release)
    own = [*_in_release(running, release, owner)]
    members = {_identity(obj): (obj, d) for obj, d in own if not is_hook(d) and not owners_of(obj)}
    notes = release.notes
    for obj, d in own if server_side else ():
        if why := why_not_on_server(obj, d.raw):
            server_side = False
            notes += (
                f"server-side apply rejects the old {key_of(obj)[1]}/{key_of(obj)[3]} ({why}), so "
                "the release is assumed to use the three-way merge of Helm 3, which Helm 4 keeps",
            )
            break
    removed = [key for key in members if key not in new and key[3] and key[1] not in NOT_RELEASED]
    removed = [key for key in removed if source_folder(members[key][1]) != "crds"]
    # An export such as that of "kubectl get all" says nothing about the kinds that it leaves out.
    exported = {d.raw["kind"] for _, d in running if is_export(d.raw)}
    plan = HelmPlan(
        install_hooks=tuple(item for item in running if is_rendered_hook(item[1])),
        previous={key_of(obj): d for obj, d in members.values() if not is_export(d.raw)},
        owner=owner,
        server_side=server_side,
        added=tuple(key_of(obj) for key, obj in new.items() if key not in members),
        removed=tuple(map(key_of, sorted((members[key][0] for key in removed), key=install_rank))),
        absent=tuple(o for o in release.objects if not exported or key_of(o)[1] in exported),
        obstacles=(
            *unknown_kinds(running, release.items, verb),
            *changed_crds(running, release.items),
            *unowned_namespaces(running, release.items),
            *already_unnamed(running, server_side=server_side),
        ),
        verb=verb,
    )
    if idle := [
        f"{key_of(obj)[1]}/{key_of(obj)[3]} ({annotations_of(d)[HELM_HOOK]})"
        for obj, d in release.items
        if is_hook(d) and not runs_at(d, *plan.events)
    ]:
        notes += (f"hooks that helm {verb} does not run: {', '.join(idle)}",)
    if exported:
        notes += (
            "an export does not contain Helm's previous manifests, so they are assumed to be the "
            "exported objects without the fields that the cluster usually sets, such as replicas",
        )
    others = tuple(key for key in release.omitted if key in old and key not in removed)
    return replace(release, notes=notes, omitted=others, helm=plan)


def _in_release(
    running: Sequence[Item], new: Release, owner: tuple[str, str] | None
) -> Iterator[Item]:
    """Yield the old objects and hooks that belong to the upgraded release.

    Args:
        owner: The release's name and namespace, if an export shows them.
    """
    charts = _charts_of_release(running, new)
    # A document without Helm's comment belongs to the release if the new version applies it too.
    applied = {_identity(obj) for obj, d in new.items if not (charts and source_folder(d))}
    for obj, d in running:
        is_owned = owner is not None and release_of(annotations_of(d)) == owner
        if is_export(d.raw):
            is_member = is_owned
        elif source_folder(d):
            is_member = source_chart(d) in charts or source_folder(d) == POST_RENDERED
        else:
            is_member = is_owned or _identity(obj) in applied or not (charts or owner)
        if is_member:
            yield obj, d


def _charts_of_release(running: Sequence[Item], new: Release) -> set[str]:
    """Return the charts of the old release, or none if its objects lack Helm's comment.

    After kustomize or a post-renderer, the comments that remain belong to hooks or other charts.
    """
    charts = _upgraded_charts(running, new)
    old = {_identity(obj): d for obj, d in running if not is_hook(d)}
    with_objects = charts & {source_chart(d) for d in old.values() if source_folder(d)}
    if with_objects.intersection(filter(None, map(source_chart, new.documents))):
        return charts
    items = [(obj, d) for obj, d in new.items if not is_hook(d)]
    rendered = [obj for obj, d in items if source_folder(d)]
    if items and not rendered and not with_objects:  # both versions have comments only on hooks
        return set()
    objects = rendered or [obj for obj, _ in items]
    # Workloads decide, because an object such as a quota is often beside both versions.
    workloads = [obj for obj in objects if isinstance(obj, Object) and pod_template(obj)]
    shared = [old[key] for key in map(_identity, workloads or objects) if key in old]
    return set() if shared and not any(map(source_folder, shared)) else charts


def _upgraded_charts(running: Sequence[Item], new: Release) -> set[str]:
    """Return the old charts that the new version names too, or has renamed or replaced."""
    before = _traits_by_chart(item for item in running if not is_export(item[1].raw))
    after = _traits_by_chart(item for item in new.items if source_chart(item[1]))
    named = before.keys() & after.keys()
    former = [{old for old in before if before[old] & after[name]} for name in after.keys() - named]
    if named or (former and all(former)):
        return named.union(*former)
    return {*before}  # any of them may have been replaced


def _traits_by_chart(items: Iterable[Item]) -> dict[str, set[Key | str]]:
    """Return each chart's objects and release names, by which it is recognized after a rename."""
    traits = defaultdict[str, set[Key | str]](set)
    for obj, d in (item for item in items if source_folder(item[1])):
        own = traits[source_chart(d)]
        if source_folder(d) != "crds" and not is_hook(d):  # unrelated charts can share those
            own.add(_identity(obj))
        instance = (d.raw["metadata"].get("labels") or {}).get(INSTANCE)
        if instance and instance != "release-name":  # the default of helm template
            own.add(instance)
    return traits


def check_tool_is_clear(release: Release, running: Sequence[Item], verb: str) -> None:
    """Ask for ``--apply-with`` if only some documents are rendered, and the tool matters.

    Raises:
        BadInput: Helm would delete a rendered object, or run a hook after a change to a chart.
    """
    for key, document, why in _steps_of_helm(release, running, verb):
        text = (
            f"{key[1]}/{key[3]} ({document.where}) {why}; only some new documents have a "
            "# Source: comment, so pass --apply-with helm or --apply-with kubectl"
        )
        raise BadInput([Problem(UPGRADE, text)])


def _steps_of_helm(
    release: Release, running: Sequence[Item], verb: str
) -> Iterator[tuple[Key, Document, str]]:
    """Yield the rendered objects that Helm would delete or run, unlike kubectl."""
    if not (rendered := [(obj, d) for obj, d in release.items if source_folder(d)]):
        return
    plan = with_helm(release, running, verb, server_side=False).helm
    assert plan is not None
    old, new = {_content(d) for _, d in running}, {_content(d) for _, d in rendered}
    for key in plan.removed:
        d = plan.previous.get(key)
        # An unchanged document can get another default namespace, and so another key.
        if d and source_folder(d) and not is_kept(annotations_of(d)) and _content(d) not in new:
            yield key, d, "has left the chart, so Helm would delete it, but kubectl would keep it"
    if new - old:
        why = "is a hook that Helm would run, but kubectl would apply it like any other object"
        yield from ((key_of(obj), d, why) for obj, d in rendered if runs_at(d, *plan.events))


def _content(document: Document) -> str:
    """Return a string that is equal for equal documents, whatever the order of their keys."""
    return json.dumps(document.raw, sort_keys=True)


def _upgraded_release(old: Mapping[Key, Item], new: Release) -> tuple[str, str] | None:
    """Return which release of an export the new manifests belong to, which they do not state.

    It is the only one, or else the one that their labels name, or that shares the most workloads
    and then the most objects with them.
    """
    owners = {key: r for key, (_, d) in old.items() if (r := release_of(annotations_of(d)))}
    if len(releases := [*dict.fromkeys(owners.values())]) < 2:
        return next(iter(releases), None)
    labels = (d.raw["metadata"].get("labels") or {} for d in new.documents)
    named = Counter(own.get(INSTANCE) for own in labels)
    shared = [obj for obj in new.objects if _identity(obj) in owners]
    objects = Counter(owners[_identity(obj)] for obj in shared)
    workloads = Counter(
        owners[_identity(obj)] for obj in shared if isinstance(obj, Object) and pod_template(obj)
    )
    best = max(releases, key=lambda own: (named[own[0]], workloads[own], objects[own]))
    return best if named[best[0]] or objects[best] else ("", "")


def is_rendered_hook(document: Document) -> bool:
    """Return whether a document defines a hook. An exported hook, in contrast, has already run."""
    return is_hook(document) and not is_export(document.raw)


def tool_warnings(documents: Sequence[Document], upgrade: Release | None) -> Iterator[str]:
    """Say so if the manifests are meant for a tool whose rules the simulation does not follow."""
    documents = [*documents, *(upgrade.documents if upgrade else ())]
    if upgrade and not upgrade.helm and any(map(_is_from_helm, documents)):
        yield (
            "note: these manifests come from Helm, but were applied as by kubectl; "
            "to run hooks and delete removed objects, add --apply-with helm"
        )
    if names := dict.fromkeys(
        f"{d.raw['kind']}/{d.raw['metadata'].get('name') or d.raw['metadata'].get('generateName')}"
        for d in documents
        if not ARGO_CD.isdisjoint(annotations_of(d)) and not is_export(d.raw)
    ):
        more = f" and {len(names) - 1} more" if len(names) > 1 else ""
        yield f"warning: Argo CD's hooks and sync waves are ignored: {next(iter(names))}{more}"


def secret_warnings(documents: Iterable[Document]) -> Iterator[str]:
    """Warn about each Secret in which a comma may have split an unquoted value."""
    for document in documents:
        if valueless_keys(document.raw):
            yield f"warning: {document.where}: a key of this Secret has no value; {QUOTE}"


def _is_from_helm(document: Document) -> bool:
    labels = document.raw["metadata"].get("labels") or {}
    return (
        "Helm" in (labels.get("app.kubernetes.io/managed-by"), labels.get("heritage"))
        or "helm.sh/chart" in labels
        or any(key.startswith(("helm.sh/", "meta.helm.sh/")) for key in annotations_of(document))
    )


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
