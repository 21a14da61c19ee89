"""Store the notebooks of a release, so that readers' copies of them keep working.

The edition goes into ``kcm_lite/workbook/data/``. The notebooks, and what the first part prints
with that release's package, go into ``releases/``, where ``tests/compat/`` finds them.
"""

import json
import os
from pathlib import Path

import nbformat

from kcm_book.execution.as_reader import execute, printed, solve_exercises
from kcm_book.export.chapters import find_chapters
from kcm_book.export.stamp import encode
from kcm_book.page_lists import ROOT
from kcm_book.releases import archive
from kcm_lite.notebook.downloads import archives, project
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import code_of, stamp_of

NOT_COMPARED = {"widget", "interact", "needs-kernel", "download"}
"""The tags of cells that have only controls, need a socket, or follow the rule for downloads."""


def results(path: Path) -> dict[str, str]:
    """Run a notebook with its exercises solved, and return what each experiment prints, by ID."""
    notebook = nbformat.read(path, as_version=4)
    solve_exercises(notebook)
    notebook.cells = [
        cell
        for cell in notebook.cells
        if cell.source.startswith("#|") or NOT_COMPARED.isdisjoint(cell.metadata.get("tags", ()))
    ]
    execute(notebook, cwd=path.parent)
    # An exported cell prints only the kernel's own messages, whose wording can change.
    experiments = (cell for cell in notebook.cells if not cell.source.startswith("#|"))
    return {cell.id: printed(cell) for cell in experiments if printed(cell)}


def without_outputs(path: Path) -> bytes:
    """Return a notebook's file without its outputs."""
    notebook = nbformat.read(path, as_version=4)
    for cell in notebook.cells:
        if cell.cell_type == "code":
            cell.outputs = []
    return f"{nbformat.writes(notebook)}\n".encode()


def chapters_in(checkout: Path) -> list[Path]:
    """Return the paths of a release's chapters."""
    return [checkout / f"book/{name}.ipynb" for name in find_chapters(checkout / "book")]


def store_edition(commit: str, checkout: Path) -> None:
    """Add a release's exported cells and project files to the package."""
    earlier = editions.released()
    notebooks = {
        n: json.loads(path.read_bytes()) for n, path in enumerate(chapters_in(checkout), 1)
    }
    cells = [cell for n, each in notebooks.items() for cell in code_of(each, n) if cell.module]
    stamp = stamp_of(notebooks[1])
    template = checkout / project.TEMPLATE.relative_to(ROOT)
    files = {
        path.relative_to(template).as_posix(): path.read_text(encoding="utf-8")
        for path in sorted(template.rglob("*"))
        if path.suffix in (".py", ".txt")
    }
    edition = editions.Edition(editions.edition_id(cells), cells, commit, stamp, files)
    path = editions.FOLDER / f"{len(earlier) + 1:03}-{commit}.json"
    path.write_text(encode(edition, *earlier[-1:]), encoding="utf-8", newline="\n")


def record_second_part(commit: str, checkout: Path) -> None:
    """Store the notebooks in the folders of a release's ``book/``, by their paths within it."""
    book = checkout / "book"
    paths = sorted(book.glob("*/*.ipynb"))
    notebooks = {path.relative_to(book).as_posix(): without_outputs(path) for path in paths}
    archive.second_part_of(commit).write_bytes(archives.zipped(notebooks, compress=True))


def record_notebooks(commit: str, checkout: Path) -> None:
    """Store a release's chapters, and what they print."""
    paths = chapters_in(checkout)
    os.environ["PYTHONPATH"] = str(checkout)  # the kernels import that release's package
    record = {path.name: results(path) for path in paths}
    notebooks = {path.name: without_outputs(path) for path in paths}
    archive.notebooks_of(commit).write_bytes(archives.zipped(notebooks, compress=True))
    text = f"{json.dumps(record, indent=1)}\n"
    (archive.folder_of(commit) / "first_part.json").write_text(text, encoding="utf-8", newline="\n")
