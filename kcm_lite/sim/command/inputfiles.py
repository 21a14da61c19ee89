"""Files and folders as people have them: the manifests, and a line on what was passed over."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from kcm_lite.api.yaml import SUFFIXES, Document, NoMap, load_documents, read_text
from kcm_lite.sim.command._reportfiles import is_report
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.foreign import folder_to_render, foreign
from kcm_lite.sim.scenario.parse import is_scenario


def read_files(paths: Iterable[str]) -> tuple[list[Document], list[str]]:
    """Read files, folders with everything in them, and ``-``, the standard input.

    A folder may hold other things beside manifests: charts, kustomizations, Compose files. They are
    passed over there, and refused if they are all that there is.

    Returns:
        The documents, by file name, those of a folder before those of its folders; and a line about
        each thing that was passed over.

    Raises:
        ManifestError: A file cannot be read.
        BadInput: It is something else than a manifest; the message says what, and what to do.
    """
    documents: list[Document] = []
    notes: list[str] = []
    for path in paths:
        if path == "-" or not Path(path).is_dir():
            found = load_documents(read_text(path), path)
            texts = [_foreign(document) for document in found]
            if found and all(texts):  # else it is a mistake among manifests, and told as one
                raise BadInput([Problem("", texts[0])], found[0])
        else:
            found, passed = _folder(Path(path))
            if not found:
                nothing = f"{path}: no file named *{', *'.join(SUFFIXES)} in this directory"
                raise BadInput([Problem("", line) for line in passed or [nothing]])
            notes += [f"passed over {line}" for line in passed]
        documents += found
    return documents, notes


def _folder(folder: Path) -> tuple[list[Document], list[str]]:
    """Return the documents below a folder, and a line about every file that is not a manifest."""
    if what := folder_to_render(folder):
        return [], [f"{folder}: {what}"]
    documents: list[Document] = []
    passed: list[str] = []
    inside = sorted(folder.iterdir())
    for file in inside:
        if file.suffix not in SUFFIXES or not file.is_file():
            continue
        if is_report(file):  # without a note, so that a repeated run prints the same
            continue
        try:
            found = load_documents(read_text(str(file)), str(file))
        except NoMap as error:
            passed.append(str(error))
            continue
        texts = [_foreign(document) for document in found]
        documents += [d for d, text in zip(found, texts, strict=True) if not text]
        passed += [f"{file}: {text}" for text in dict.fromkeys(texts) if text]
    for inner in inside:
        if inner.is_dir() and not inner.name.startswith("."):
            found, more = _folder(inner)
            documents, passed = documents + found, passed + more
    return documents, passed


def _foreign(document: Document) -> str:
    return "" if is_scenario(document.raw) else foreign(document.raw, document.source)
