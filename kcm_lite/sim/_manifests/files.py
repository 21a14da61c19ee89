"""Find the manifests and scenarios in files and directories."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from kcm_lite.api._codec.yaml import SUFFIXES, Document, NoMap, load_documents, read_text
from kcm_lite.sim._manifests.foreign import folder_to_render, foreign
from kcm_lite.sim.input.check import BadInput, Problem


def is_scenario(raw: Any) -> bool:
    """Report whether a document is a scenario and not a manifest."""
    return (
        isinstance(raw, Mapping) and "kind" not in raw and bool({"objects", "until"} & raw.keys())
    )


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
            texts = [_non_manifest_reason(document) for document in found]
            if found and all(texts):  # a mixed file fails manifest validation later
                raise BadInput([Problem("", texts[0])], found[0])
        else:
            found, skipped = _read_directory(Path(path))
            if not found:
                nothing = f"{path}: no file named *{', *'.join(SUFFIXES)} in this directory"
                raise BadInput([Problem("", line) for line in skipped or [nothing]])
            notes += [f"skipped {line}" for line in skipped]
        documents += found
    return documents, notes


def _read_directory(folder: Path) -> tuple[list[Document], list[str]]:
    """Return the documents below a folder, and a line about every file that is not a manifest."""
    if what := folder_to_render(folder):
        return [], [f"{folder}: {what}"]
    documents: list[Document] = []
    skipped: list[str] = []
    inside = sorted(folder.iterdir())
    for file in inside:
        if file.suffix not in SUFFIXES or not file.is_file():
            continue
        if is_report(file):  # without a note, so that a repeated run prints the same
            continue
        try:
            found = load_documents(read_text(str(file)), str(file))
        except NoMap as error:
            skipped.append(str(error))
            continue
        texts = [_non_manifest_reason(document) for document in found]
        documents += [d for d, text in zip(found, texts, strict=True) if not text]
        skipped += [f"{file}: {text}" for text in dict.fromkeys(texts) if text]
    for inner in inside:
        if inner.is_dir() and not inner.name.startswith("."):
            found, more = _read_directory(inner)
            documents, skipped = documents + found, skipped + more
    return documents, skipped


def _non_manifest_reason(document: Document) -> str:
    return "" if is_scenario(document.raw) else foreign(document.raw, document.source)


_JSON_KEYS = {"scenario", "ok", "verdicts", "timeline", "expect", "objects"}
_HTML_START = b"<!doctype html>"
_HTML_END = re.compile(
    rb'<footer>kcm-lite [^<]*</footer></main>\s*<script type="application/json" id="figures">'
)


def is_report(path: Path) -> bool:
    """Return whether a regular file is one of our reports; False if it cannot be read."""
    try:
        with path.open("rb") as file:
            start = file.read(len(_HTML_START))
            if start == _HTML_START:
                return _HTML_END.search(file.read()) is not None
            return start.startswith(b"{") and json.loads(start + file.read()).keys() >= _JSON_KEYS
    except (OSError, ValueError, RecursionError):
        return False


HELM_HOOK = "helm.sh/hook"
TEST_HOOKS = {"test", "test-success", "test-failure"}


def without_test_hooks(documents: Iterable[Document]) -> tuple[list[Document], list[str]]:
    """Return the documents except those that only ``helm test`` creates, and a note about those."""
    kept, hooks = [], []
    for document in documents:
        meta = document.raw.get("metadata")
        if isinstance(meta, Mapping) and _is_test_hook(meta):
            hooks.append(f"{document.raw.get('kind')}/{meta.get('name', meta.get('generateName'))}")
        else:
            kept.append(document)
    note = f"skipped Helm test hooks, which only helm test creates: {', '.join(hooks)}"
    return kept, [note] if hooks else []


def _is_test_hook(meta: Mapping[str, Any]) -> bool:
    annotations = meta.get("annotations")
    if meta.get("uid") or not isinstance(annotations, Mapping):  # an exported hook does exist
        return False
    return {event.strip() for event in str(annotations.get(HELM_HOOK)).split(",")} <= TEST_HOOKS
