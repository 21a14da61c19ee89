"""Stamp the first part's notebooks with their edition, and write it to ``current.json``.

The stamp changes once for each release; see ``kcm_lite/_workbook/editions.py``.
This script also adds the IDs of their plain cells to ``examples.json``, and writes the digests of
the cells that export nothing to ``unedited.json``.

python tools/stamp.py          # part of make export
python tools/stamp.py --check  # part of make lint
"""

from __future__ import annotations

import argparse
import json
import re
import sys
import zipfile
from pathlib import Path

from kcm_lite._workbook import editions, loading, transfer
from kcm_lite._workbook.cells import CHAPTERS, FOLDER, CellError, find_notebook, read_notebook
from kcm_lite._workbook.editions import Edition

RELEASED = Path(__file__).parents[1] / "tests/data/released"
GENERATED_ID = re.compile(r"[-0-9a-f]{8,}")
"""An editor has made up such an ID, so the cell is one that a reader has added to their clone."""


def encode(edition: Edition, previous: Edition | None = None) -> str:
    """Return the text of an edition's file, with a line for each cell so that git can merge it."""
    sources = {cell.id: cell.source for cell in previous.cells} if previous else {}
    cells = [
        json.dumps([c.chapter, c.id, c.tags, None if sources.get(c.id) == c.source else c.source])
        for c in edition.cells
    ]
    # Git reports a conflict between changes to adjacent lines. A release never changes.
    separator = ",\n" if edition.release else ",\n\n"
    parts = [f'"stamp": {json.dumps(edition.stamp)}', f'"cells": [\n{separator.join(cells)}\n]']
    if edition.release:
        texts = previous.files if previous else {}
        files = {path: None if texts.get(path) == t else t for path, t in edition.files.items()}
        about = [f'"release": {json.dumps(edition.release)}', '"warning": ""']
        parts = [*about, *parts, f'"files": {json.dumps(files, indent=0)}']
    return "{\n" + ",\n".join(parts) + "\n}\n"


def outdated_files(folder: Path, current: Path) -> dict[Path, str]:
    """Return the new text of each file that needs one.

    Raises:
        CellError: A notebook is damaged, or the notebooks are from several editions.
    """
    notebooks = [read_notebook(find_notebook(folder, chapter), chapter) for chapter in CHAPTERS]
    stamps = [notebook.stamp for notebook in notebooks]
    usual = max(stamps, key=stamps.count)
    released_ids = {cell.id for edition in editions.released() for cell in edition.cells}
    for notebook in notebooks:
        is_new = released_ids.isdisjoint(cell.id for cell in notebook.cells)
        # Another stamp would hide which lines of an old notebook are the reader's edits.
        if notebook.stamp != usual and not is_new:
            raise CellError(
                f"{notebook.path} has the edition {notebook.stamp!r}, but the other notebooks have "
                f"{usual!r}. Move it to another folder, and restore the book's version with git."
            )
    cells = [cell for notebook in notebooks for cell in notebook.cells if cell.module]
    stamp = f"after-{editions.released()[-1].release}"
    edition = Edition(editions.edition_id(cells), cells, stamp=stamp)
    files = {}
    if not current.exists() or current.read_text(encoding="utf-8") != encode(edition):
        files[current] = encode(edition)
    examples = current.with_name(editions.EXAMPLES.name)
    listed = set(json.loads(examples.read_bytes())) if examples.exists() else set()
    plain = {cell.id for notebook in notebooks for cell in notebook.cells if not cell.module}
    if new := {cell_id for cell_id in plain - listed if not GENERATED_ID.fullmatch(cell_id)}:
        files[examples] = f"{json.dumps(sorted(listed | new), indent=0)}\n"
    for notebook in (each for each in notebooks if each.stamp != stamp):
        content = json.loads(notebook.path.read_bytes())
        content["metadata"]["kcm_lite"] = {"edition": stamp}
        text = json.dumps(content, indent=1, sort_keys=True, ensure_ascii=False)  # as Jupyter does
        files[notebook.path] = f"{text}\n"
    return files


def unedited_digests(folder: Path) -> str:
    """Return the text of ``unedited.json``."""
    paths = filter(None, (find_notebook(folder, chapter) for chapter in CHAPTERS))
    contents = [path.read_bytes() for path in paths]
    for path in RELEASED.glob("first_part-*.zip"):
        with zipfile.ZipFile(path) as archive:
            contents += map(archive.read, archive.namelist())
    digests = set()
    for notebook in map(json.loads, contents):
        exported = {cell.id for cell in transfer.code_of(notebook) if cell.module}
        for cell in notebook["cells"]:
            if cell["id"] not in exported:
                digests.add(loading.digest(cell["id"], transfer.source_of(cell)))
    return f"{json.dumps(sorted(digests), indent=0)}\n"


def main() -> int:
    """Write or check the files, and return the exit status."""
    parser = argparse.ArgumentParser(description="Stamp the first part with its edition.")
    parser.add_argument("--check", action="store_true", help="only report outdated files")
    check = parser.parse_args().check
    try:
        files = outdated_files(FOLDER, editions.CURRENT)
    except CellError as error:
        print(error, file=sys.stderr)
        return 1
    digests = unedited_digests(FOLDER)
    if loading.UNEDITED.read_text(encoding="utf-8") != digests:
        files[loading.UNEDITED] = digests
    for path, text in files.items():
        if check:
            print(f"{path} has an outdated edition; run make export", file=sys.stderr)
        else:
            path.write_text(text, encoding="utf-8", newline="\n")
    return int(check and bool(files))


if __name__ == "__main__":
    sys.exit(main())
