"""Remember which notebooks' saved outputs are up to date, so that ``make export`` can skip them.

A notebook's fingerprint covers its code cells with their outputs, and the code and data that it
can use. As in the book's cache, a comment or docstring elsewhere counts only if the notebook reads
source files. For example, a docstring in chapter 4 does not run chapter 5, but a constant does.
Players quote the source too, but their saved text does not.

A fresh clone has no fingerprints, so it computes them from the commit that it started from. CI has
checked that commit's outputs.
"""

from __future__ import annotations

import io
import json
import subprocess
import tempfile
import zipfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import nbformat
from kcm_book.execution.cache import shown_sources

from kcm_lite._workbook.cells import read_cells
from kcm_lite.reconcile._incremental.digests import code_digest, file_digest

FOLDERS = ("kcm_lite", "examples", "book/data", "book/cases")
TOOLS = ("requirements.txt", "tools/outputs.py", "_ext/kcm_book/**/*.py")


def inputs_of(root: Path) -> dict[str, bytes]:
    """Return everything that the saved outputs depend on. The name of code ends with ``.py``."""
    inputs = {
        path.relative_to(root).as_posix(): path.read_bytes()
        for pattern in (*(f"{folder}/**/*" for folder in FOLDERS), *TOOLS)
        for path in sorted(root.glob(pattern))
        if path.is_file() and "__pycache__" not in path.parts
    }
    # This file changes with any docstring, so the cells themselves take its place.
    inputs.pop("kcm_lite/_editions/current.json", None)
    for cell in read_cells(root / "book"):
        if cell.module:
            inputs[f"{cell.filename} {cell.module}.py"] = cell.source.encode()
    return inputs


def start_from_git(root: Path, file: Path, paths: Sequence[Path]) -> str:
    """Record the notebooks as they were before any local work, and return that commit, if any."""
    # Without a remote, local commits cannot be told from the others.
    commit = _git(root, "merge-base", "HEAD", "origin/HEAD") or _git(root, "rev-parse", "HEAD")
    name = commit.decode().strip()
    if not name or not (root / ".git").exists():
        return ""
    if not (archive := _git(root, "archive", "--format=zip", "-0", name)):
        return ""
    with tempfile.TemporaryDirectory() as folder, zipfile.ZipFile(io.BytesIO(archive)) as files:
        files.extractall(folder)
        fresh = FreshOutputs(file, inputs_of(Path(folder)))
        for path in paths:
            if (committed := folder / path.relative_to(root)).exists():
                fresh.add(path, committed)
    return name


def _git(root: Path, *arguments: str) -> bytes:
    """Return git's output, which is empty if git is missing or fails."""
    with suppress(OSError, subprocess.CalledProcessError):
        return subprocess.check_output(["git", *arguments], cwd=root, stderr=subprocess.DEVNULL)
    return b""


class FreshOutputs:
    """The fingerprints that the notebooks had when their outputs were last saved.

    Args:
        file: Keeps them between runs. If it is missing or damaged, no notebook is up to date.
        inputs: The result of `inputs_of`.
    """

    def __init__(self, file: Path, inputs: dict[str, bytes]) -> None:
        stored = {}
        with suppress(OSError, ValueError):
            stored = json.loads(file.read_bytes())
        self._file = file
        self._fingerprints: dict[str, str] = stored.get("notebooks", {})
        self._texts = {name: file_digest(content) for name, content in inputs.items()}
        # Parsing every module would take seconds, so the digest of each text's code is kept too.
        self._parsed = {
            digest: stored.get("parsed", {}).get(digest) or code_digest(inputs[name])
            for name, digest in self._texts.items()
            if name.endswith(".py")
        }
        self._code = {name: self._parsed.get(text, text) for name, text in self._texts.items()}

    def __contains__(self, path: Path) -> bool:
        return self._fingerprints.get(str(path)) == self._fingerprint(path)

    def add(self, path: Path, version: Path | None = None) -> None:
        """Record that the saved outputs of a notebook, or of another version of it, are current."""
        self._fingerprints[str(path)] = self._fingerprint(version or path)
        self._file.parent.mkdir(parents=True, exist_ok=True)
        content = {"notebooks": self._fingerprints, "parsed": self._parsed}
        self._file.write_text(json.dumps(content), encoding="utf-8")

    def _fingerprint(self, path: Path) -> str:
        notebook = nbformat.read(path, as_version=4)
        cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
        reads_source = "" in shown_sources(path, notebook)
        inputs = self._texts if reads_source else self._code
        return file_digest(json.dumps([cells, inputs]).encode())
