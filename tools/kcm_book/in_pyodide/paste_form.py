"""Translate between the form of "Paste your Deployment" and the options of ``kcm-lite simulate``.

Suppose that a reader pastes two Deployments, chooses ``web`` and its container ``proxy``, and types
``envoy:2`` as the new image. The options are ``--set-image=proxy=envoy:2 --target=deployment/web``.
If a message then names ``--set-image``, the reader sees "New image" in its place.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress

import msgspec

from kcm_lite.api.apps import Deployment
from kcm_lite.api.codec.documents import Document
from kcm_lite.api.codec.yaml import ManifestError, load_documents
from kcm_lite.api.core import Container
from kcm_lite.api.kinds.notices import collect
from kcm_lite.sim.actions.newpods import template_of
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.kubelet.containers import helpers
from kcm_lite.sim.manifests.reading import read_documents
from kcm_lite.sim.manifests.workloadkinds import ROLLING, WORKLOADS, Workload, name_of
from kcm_lite.whatif.findings.versions import repository_of

FILE, AFTER = "manifest.yaml", "after.yaml"
NAMESPACE = "default"
LABELS = {
    FILE: "Your manifest",
    AFTER: "New version",
    "--apply": "New version",
    "--target": "Workload",
    "--set-image": "New image",
    "--scale": "Number of pods",
    "--fail-ready": "Pods never ready",
    "--do nodeDeath": "A node dies",
}
"""The label in ``paste.html`` for each file and option that the form sets."""
MENTION = re.compile(
    r"""
    "(\\.|[^"\\])*"  # a quotation is the reader's own text, so match it as a whole
    | (?<![\w./-]) (--do[ ]nodeDeath | --[\w-]+ | \w+\.yaml)
    """,
    re.VERBOSE,
)


class Form(msgspec.Struct, rename="camel"):
    """The values of the form's fields. One that is empty or disabled changes nothing.

    Attributes:
        is_example_image: Whether the reader has left the new image as it was.
    """

    manifest: str
    after: str = ""
    workload: str = ""
    container: str = ""
    image: str = ""
    is_example_image: bool = False
    scale: str = ""
    never_ready: str = ""
    node_dies: str = ""
    more: str = ""


class Choice(msgspec.Struct):
    """A workload that the reader can choose.

    Attributes:
        target: Its name for ``--target``, or an empty string for all workloads of a new version.
        containers: The names of its containers, with the most likely choice first.
        rolls_out: Whether a new image replaces its pods.
    """

    target: str
    containers: list[str]
    rolls_out: bool = False


def choices(form: Form) -> list[Choice]:
    """Return the workloads of both versions, with the most likely choice first."""
    workloads = {name_of(each, NAMESPACE): each for each in _workloads(form.manifest, form.after)}
    new = Container(image=form.image.strip().rpartition("=")[2])
    found = []
    for target, workload in sorted(workloads.items(), key=lambda item: _rank(item[1], new)):
        pod = template_of(workload).spec
        containers = sorted(pod.containers, key=lambda each: each.name in helpers(pod))
        containers += pod.init_containers
        containers.sort(key=lambda each: repository_of(each) != repository_of(new))
        containers.sort(key=lambda each: _whole_repository(each) != _whole_repository(new))
        names = [each.name for each in containers]
        found.append(Choice(target, names, isinstance(workload, ROLLING)))
    return [Choice("", []), *found] if form.after.strip() and len(found) > 1 else found


def _rank(workload: Workload, new: Container) -> tuple[bool, int]:
    pod = template_of(workload).spec
    repositories = map(_whole_repository, (*pod.containers, *pod.init_containers))
    kind = 0 if isinstance(workload, Deployment) else 1 if isinstance(workload, ROLLING) else 2
    return _whole_repository(new) not in repositories, kind


def _whole_repository(container: Container) -> str:
    """Return an image without its tag, its digest and the prefixes that Docker Hub implies."""
    return re.sub(r"^(docker\.io/)?(library/)?|(:[^:/@]*)?(@.*)?$", "", container.image)


def _workloads(*texts: str) -> Iterator[Workload]:
    """Yield the valid workloads without an owner. The run reports any mistakes."""
    kinds = [kind.KIND for kind in WORKLOADS]
    documents: list[Document] = []
    for text in texts:
        with suppress(ManifestError):
            documents += (each for each in load_documents(text) if each.raw.get("kind") in kinds)
    for document in documents:
        objects = []
        with suppress(BadInput, ManifestError), collect():
            objects = read_documents([document], NAMESPACE)
        yield from (
            obj
            for obj in objects
            if isinstance(obj, Workload) and not obj.metadata.owner_references
        )


def options(form: Form) -> tuple[list[str], str]:
    """Return the arguments for the fields, and the target if there is a choice of workloads."""
    offered = choices(form)
    chosen = next((each for each in offered if each.target == form.workload), None)
    chosen = chosen or next(iter(offered), Choice("", []))
    image = form.image.strip()
    if form.is_example_image and not chosen.rolls_out:  # the reader has not asked for it
        image = ""
    if image and "=" not in image and len(chosen.containers) > 1:
        is_known = form.container in chosen.containers
        image = f"{form.container if is_known else chosen.containers[0]}={image}"
    values = {
        "--apply": AFTER if form.after.strip() else "",
        "--set-image": image,
        "--scale": form.scale.strip(),
        "--fail-ready": form.never_ready,
        "--do": "nodeDeath, node: 1" if form.node_dies else "",
    }
    words = [FILE, *(f"{flag}={value}" for flag, value in values.items() if value)]
    return words, chosen.target if len(offered) > 1 else ""


def in_words_of_form(text: str, form: Form, flags: Collection[str]) -> str:
    """Name the form's fields in a message, and say where any other option goes.

    Args:
        text: A message of the command.
        form: An option that the reader has typed under *More options* keeps its name.
        flags: The command's options. A message can also name those of kubectl or Helm.
    """
    if text.startswith("usage:"):  # --help describes the command, and not the form
        return text
    text = text.removeprefix("argument ")
    typed = {match[0] for match in MENTION.finditer(form.more)}
    mentioned = {match[0] for match in MENTION.finditer(text)} - typed

    def label(match: re.Match[str]) -> str:
        if match[0] not in LABELS or match[0] in typed:
            return match[0]
        is_place = match.start() == 0 and text[match.end() :].startswith(":")
        return LABELS[match[0]] if is_place else f"“{LABELS[match[0]]}”"

    has_other_flag = any(name in flags and name not in LABELS for name in mentioned)
    return MENTION.sub(label, text) + (" (under “More options”)" if has_other_flag else "")
