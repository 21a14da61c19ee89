"""Find the manifests and scenarios in files and directories."""

import json
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from kcm_lite.api.codec.yaml import SUFFIXES, Document, NoMap, load_documents, read_text
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.manifests.foreign import folder_to_render, foreign


def is_scenario(raw: Any) -> bool:
    """Report whether a document is a scenario and not a manifest."""
    return (
        isinstance(raw, Mapping) and "kind" not in raw and bool({"objects", "until"} & raw.keys())
    )


class Skipped(NamedTuple):
    """A file, folder or document that was not read.

    Attributes:
        routine: Whether nobody expects it to be read, so that only the JSON report lists it.
    """

    path: str
    reason: str
    routine: bool = False


def skip_notes(skipped: Iterable[Skipped]) -> list[str]:
    """Return the text report's lines about what was not read."""
    return [f"skipped {item.path}: {item.reason}" for item in skipped if not item.routine]


def read_files(
    paths: Iterable[str], repeats: list[str] | None = None, *, may_be_empty: bool = False
) -> tuple[list[Document], list[Skipped]]:
    """Read files, directories (recursively) and standard input (``-``).

    A file with a manifest is read whole or rejected. In a directory, other files are skipped, as
    are Helm charts and kustomizations. A directory that contains no manifests is an error.

    Args:
        repeats: If provided, collects a message for each repeated key, which is otherwise an error.
        may_be_empty: Whether to accept a directory that has no YAML or JSON files.

    Returns:
        The documents, and what was skipped. Documents are sorted by file name, with a directory's
        files before its subdirectories.

    Raises:
        ManifestError: A file cannot be read.
        BadInput: A file is not a manifest. The message identifies its type and suggests a fix.
    """
    documents: list[Document] = []
    skipped: list[Skipped] = []
    for path in paths:
        if not path:  # an unset shell variable, which would mean the current directory
            raise BadInput([Problem("", "a path is empty; name a file or directory")])
        if path == "-" or not Path(path).is_dir():
            found, more = _read_file(path, repeats, named=True)
        else:
            found, more = _read_directory(Path(path), repeats)
            if not found:
                problems = [Problem(item.path, item.reason) for item in more if not item.routine]
                nothing = Problem(path, f"no file named {_PATTERNS} in this directory")
                if problems or not may_be_empty:
                    raise BadInput(problems or [nothing])
        documents += found
        skipped += more
    return documents, skipped


_PATTERNS = f"*{', *'.join(SUFFIXES)}"


def _read_file(
    path: str, repeats: list[str] | None, *, named: bool
) -> tuple[list[Document], list[Skipped]]:
    """Read a file. Without any manifest, it is an error if the user named it, else skipped."""
    strays: list[NoMap] = []
    found = load_documents(read_text(path), path, strays=strays, _repeats=repeats)
    # Helm prints these lines to standard output when it pulls a chart from an OCI registry.
    documents = [d for d in found if not (d.raw and d.raw.keys() <= {"Pulled", "Digest"})]
    reasons = ["" if is_scenario(d.raw) else foreign(d.raw, d.source) for d in documents]
    if strays and (named or not all(reasons)):
        raise strays[0]
    if not all(reasons):  # any other document in the file fails validation later
        pulled = Skipped(path, 'the "Pulled:" and "Digest:" lines that Helm printed')
        return documents, [pulled] if len(documents) < len(found) else []
    if named and documents:
        raise BadInput([Problem("", reasons[0])], documents[0])
    reasons += [str(stray).removeprefix(f"{path}: ") for stray in strays]
    return [], [Skipped(path, text) for text in dict.fromkeys(reasons or ["it has no objects"])]


def _read_directory(
    folder: Path, repeats: list[str] | None, parents: tuple[Path, ...] = ()
) -> tuple[list[Document], list[Skipped]]:
    if folder.resolve() in parents:
        return [], [Skipped(str(folder), "a link to a directory that contains it")]
    if what := folder_to_render(folder):
        return [], [Skipped(str(folder), what)]
    documents: list[Document] = []
    skipped: list[Skipped] = []
    for path in sorted(folder.iterdir(), key=lambda path: (path.is_dir(), path)):
        found: list[Document] = []
        if path.is_dir() and path.name.startswith("."):
            more = [Skipped(str(path), "a hidden directory", routine=True)]
        elif path.is_dir():
            found, more = _read_directory(path, repeats, (*parents, folder.resolve()))
        elif path.is_file() and is_report(path):
            more = []  # so that a repeated run gives the same output
        elif path.suffix not in SUFFIXES:
            more = [Skipped(str(path), f"not named {_PATTERNS}", routine=True)]
        elif path.exists() and not path.is_file():
            more = [Skipped(str(path), "not a regular file")]
        else:
            found, more = _read_file(str(path), repeats, named=False)
        documents += found
        skipped += more
    return documents, skipped


_JSON_KEYS = {"scenario", "ok", "verdicts", "timeline", "expect", "objects"}
_HTML_START = b"<!doctype html>"
MARKDOWN_START = "<!--kcm-lite-->"  # as long as `_HTML_START`
_HTML_END = re.compile(
    rb'<footer>kcm-lite [^<]*</footer></main>\s*<script type="application/json" id="figures">'
)


def is_report(path: Path) -> bool:
    """Return whether a regular file is one of our reports; False if it cannot be read."""
    try:
        with path.open("rb") as file:
            start = file.read(len(_HTML_START))
            if start == MARKDOWN_START.encode():
                return True
            if start == _HTML_START:
                return _HTML_END.search(file.read()) is not None
            return start.startswith(b"{") and json.loads(start + file.read()).keys() >= _JSON_KEYS
    except OSError, ValueError, RecursionError:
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
