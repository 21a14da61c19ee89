"""Remember which notebooks' saved outputs are up to date, so that ``make export`` can skip them.

A notebook's fingerprint covers its code cells with their outputs, and the inputs that it uses; see
``tools/kcm_book/execution/inputs.py``.

A fresh clone has no fingerprints, so it computes them from the commit that it started from. CI has
checked that commit's outputs.
"""

import ast
import io
import json
import subprocess
import tempfile
import zipfile
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path

from kcm_book.execution import inputs
from kcm_book.page_lists import ROOT, WITH_OUTPUTS
from kcm_lite.reconcile.trackers.digests import code_digest, file_digest
from kcm_lite.workbook.cells import Cell, source_of
from kcm_lite.workbook.directives import LOOKS_LIKE_DIRECTIVE

RECORD = ROOT / "_build/fresh_outputs.json"
PATHS = [ROOT / page for page in WITH_OUTPUTS]
TOOLS = (
    *inputs.TOOLS,
    "tools/kcm_book/export/outputs.py",
    "tools/kcm_book/export/rich_outputs.py",
    "tools/kcm_book/pages/cells.py",
)


def inputs_of(root: Path) -> inputs.Files:
    """Return everything that the saved outputs can depend on."""
    return inputs.read_files(root, (*inputs.IN_PACKAGE, *TOOLS)) | inputs.read_book(root)


def read_record() -> FreshOutputs:
    """Return what is known about the book's saved outputs."""
    if not RECORD.exists() and (commit := start_from_git(ROOT, RECORD, PATHS)):
        print(f"Assuming that the outputs in commit {commit[:8]} are up to date.")
        print("To refresh all of them, run: python tools/outputs.py --all")
    return FreshOutputs(RECORD, inputs_of(ROOT))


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
        files.extractall(folder, [n for n in files.namelist() if not n.startswith("tests/")])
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
        files: The result of `inputs_of`.
    """

    def __init__(self, file: Path, files: inputs.Files) -> None:
        self._file = file
        self._inputs = inputs.Inputs(files, file.with_suffix(".pickle"))
        self._fingerprints: dict[str, str] = {}
        with suppress(OSError, ValueError):
            self._fingerprints = json.loads(file.read_bytes())

    def __contains__(self, path: Path) -> bool:
        return self._fingerprints.get(path.name) == self._fingerprint(path)

    def add(self, path: Path, version: Path | None = None) -> None:
        """Record that the saved outputs of a notebook, or of another version of it, are current."""
        self._fingerprints[path.name] = self._fingerprint(version or path)
        self._file.parent.mkdir(parents=True, exist_ok=True)
        self._file.write_text(json.dumps(self._fingerprints), encoding="utf-8")

    def _fingerprint(self, path: Path) -> str:
        notebook = json.loads(path.read_bytes())
        used = self._inputs.used_by(path, notebook)
        cells = [cell for cell in notebook["cells"] if cell["cell_type"] == "code"]
        shows_text = any(part.startswith("text") for part in used)
        for cell in cells:
            source = source_of(cell)
            if not shows_text:
                cell["source"] = _code_of(source)
        return file_digest(json.dumps([cells, used], sort_keys=True).encode())


@cache  # a fresh clone asks twice, for the commit's cell and for the file's
def _code_of(source: str) -> list[str]:
    directives = [match[0] for match in LOOKS_LIKE_DIRECTIVE.finditer(source)]
    return [*directives, _last_value(source), code_digest(source.encode())]


def _last_value(source: str) -> str:
    """A notebook shows a last expression, even if it is a string, unless a semicolon follows."""
    with suppress(SyntaxError):
        for node in ast.parse(source).body[-1:]:
            if isinstance(node, ast.Expr) and not Cell(0, "", source).module:
                return "\n".join(source.split("\n")[node.lineno - 1 :])
    return ""
