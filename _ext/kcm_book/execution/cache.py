"""Decide which notebooks run again after a change to the files that they use.

jupyter-cache compares only a notebook's own cells. In addition, a change to code or data runs all
notebooks, and a change to a comment or docstring runs those whose output can show it.
"""

from __future__ import annotations

import hashlib
import pickle
import re
import shutil
from pathlib import Path

from jupyter_cache import get_cache
from nbformat import NotebookNode
from sphinx.application import Sphinx
from sphinx.config import Config

import kcm_lite
from kcm_book.pages import part_one
from kcm_lite._workbook.cells import NOTEBOOKS
from kcm_lite.reconcile._incremental.digests import code_digest
from kcm_lite.sim._loader import examples

PACKAGE = Path(kcm_lite.__file__).parent
FIRST_PART = "kcm_lite/mini/<cells>"
"""The input that represents the first part's exported cells, which its later chapters run."""
READS_SOURCE = re.compile(
    r"""__(doc|file|path)__ | getdoc | getsource | linecache | pydoc | traceback\. | \.py["']
    | \b(help|download_manager|download_project|export_package)\(
    | ^%p(doc|info|source) | ^[\w.]+\?\??$""",
    re.MULTILINE | re.VERBOSE,
)
"""Matches a cell that may read source files. Any other such cell needs the tag ``shows-source``."""

Inputs = dict[str, bytes]


def read_inputs(book: Path) -> Inputs:
    """Return the content of everything that notebooks use, by its path in the repository."""
    folders = {
        "kcm_lite": PACKAGE,
        "examples": examples.FOLDER,
        "book/data": book / "book/data",
        "book/cases": book / "book/cases",
    }
    files = {
        f"{name}/{path.relative_to(folder).as_posix()}": path.read_bytes()
        for name, folder in folders.items()
        for path in sorted(folder.rglob("*"))
        if path.is_file() and "__pycache__" not in path.parts
    }
    # It changes with any cell of the first part, and tells the book's own notebooks nothing new.
    files.pop("kcm_lite/_editions/outlines.json", None)
    return {**files, FIRST_PART: part_one.digest(book).encode()}


def shown_sources(path: Path, notebook: NotebookNode) -> list[str]:
    """Return the prefixes of the inputs whose comments and docstrings a notebook can show."""
    shown = ["kcm_lite/mini/"] if path.stem in NOTEBOOKS else []
    for cell in notebook.cells:
        tags = cell.metadata.get("tags", ())
        if cell.cell_type != "code" or "skip-execution" in tags:
            continue
        if "shows-source" in tags or READS_SOURCE.search(cell.source):
            return [""]
        if "step_through" in cell.source:  # it quotes the small manager
            shown = ["kcm_lite/mini/"]
    return shown


def remove_outdated(folder: Path, inputs: Inputs) -> None:
    """Remove the notebooks from a cache whose outputs may differ with these inputs."""
    # A copy of the inputs saves parsing the unchanged modules, which would take seconds.
    copy = folder / "inputs.pickle"
    before: Inputs = pickle.loads(copy.read_bytes()) if copy.exists() else {}
    changed = [name for name in before | inputs if before.get(name) != inputs.get(name)]
    if not changed:
        return
    if before.keys() == inputs.keys() and all(
        _has_same_code(name, before[name], inputs[name]) for name in changed
    ):
        cache = get_cache(folder)
        for record in cache.list_cache_records():
            # A notebook that MyST-NB has executed by itself could show anything.
            prefixes = tuple(record.data.get("shown_sources", [""]))
            if any(name.startswith(prefixes) for name in changed):
                cache.remove_cache(record.pk)
    elif folder.exists():
        copy.unlink(missing_ok=True)  # so that the next build finishes an interrupted removal
        shutil.rmtree(folder)
    folder.mkdir(parents=True, exist_ok=True)
    unfinished = copy.with_suffix(".tmp")
    unfinished.write_bytes(pickle.dumps(inputs))
    unfinished.replace(copy)


def _has_same_code(name: str, old: bytes, new: bytes) -> bool:
    if name == FIRST_PART:  # other notebooks see a change only when it is exported
        return True
    return name.endswith((".py", ".pyi")) and code_digest(old) == code_digest(new)


def _prepare(app: Sphinx, config: Config) -> None:
    folder = Path(app.outdir).parent / f".jupyter_cache-{kcm_lite.__version__}"
    for old in folder.parent.glob(".jupyter_cache-*"):
        if old != folder:
            shutil.rmtree(old)
    inputs = read_inputs(Path(app.srcdir))
    remove_outdated(folder, inputs)
    config.nb_execution_cache_path = str(folder)
    digest = hashlib.sha256()
    for name, content in inputs.items():
        digest.update(f"{name}\0{len(content)}\0".encode() + content)
    config.kcm_inputs = digest.hexdigest()


def setup(app: Sphinx) -> None:
    """Register the event handler."""
    # When this value changes, Sphinx reads all pages again. That updates the reference, which
    # shows docstrings, and runs the notebooks that have been removed from the cache.
    app.add_config_value("kcm_inputs", "", "env")
    app.connect("config-inited", _prepare)
