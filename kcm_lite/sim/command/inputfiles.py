"""Load manifests from files and directories, and report the files that were skipped."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from kcm_lite.api.yaml import SUFFIXES, Document, NoMap, load_documents, read_text
from kcm_lite.sim.command._reportfiles import is_report
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.foreign import folder_to_render, foreign
from kcm_lite.sim.scenario.parse import is_scenario


def read_files(paths: Iterable[str]) -> tuple[list[Document], list[str]]:
    """Read files, directories (recursively) and standard input (``-``).

    Helm charts, kustomizations and Compose files in a directory are skipped. A directory that
    contains no manifests is an error.

    Returns:
        The documents, and a note for each skipped item. Documents are sorted by file name, with a
        directory's files before its subdirectories.

    Raises:
        ManifestError: A file cannot be read.
        BadInput: A file is not a manifest. The message identifies its type and suggests a fix.
    """
    documents: list[Document] = []
    notes: list[str] = []
    for path in paths:
        if path == "-" or not Path(path).is_dir():
            found = load_documents(read_text(path), path)
            texts = [_foreign(document) for document in found]
            if found and all(texts):  # a mixed file fails manifest validation later
                raise BadInput([Problem("", texts[0])], found[0])
        else:
            found, passed = _folder(Path(path))
            if not found:
                nothing = f"{path}: no file named *{', *'.join(SUFFIXES)} in this directory"
                raise BadInput([Problem("", line) for line in passed or [nothing]])
            notes += [f"skipped {line}" for line in passed]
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
